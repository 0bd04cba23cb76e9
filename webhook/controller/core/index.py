"""Index the pods of every ring, as of the last watch event or the last response to a write, whichever is newer."""

import threading
import time
from collections import defaultdict
from itertools import islice

from webhook.common.names.rings import Ring, may_join
from webhook.rings.core.pods import RingPod

_Key = tuple[str, ...]

MAX_SEPARATE_PODS = 50


class PodIndex:
    """Maps rings to their injected pods. Any thread may call it.

    `shared` is the setting --shared-rings. Pods that name a ring which their namespace may not join, and pods without a
    ring, are filed under the placeholder of their namespace. They get no key, token, or peers.
    """

    def __init__(self, shared: frozenset[str]) -> None:
        self._shared = shared
        self._lock = threading.Lock()
        self._rings: dict[Ring, dict[str, RingPod]] = defaultdict(dict)
        self._pods: dict[str, RingPod] = {}
        self._newer_than_watch: dict[str, float] = {}  # When each uid was stored from the response to a write.
        self._uids_by_key: dict[_Key, set[str]] = defaultdict(set)  # uids, by each of `_lookup_keys`

    def admits(self, ring: Ring, namespace: str) -> bool:
        """Return whether pods of a namespace may be in a ring."""
        return may_join(self._shared, ring, namespace)

    def put(self, pod: RingPod) -> set[Ring]:
        """Store a pod from the watch, unless a newer version is known.

        Return the rings that are affected, including one that the pod has left.
        """
        with self._lock:
            cached = self._pods.get(pod.uid)
            if (
                cached is not None
                and pod.uid in self._newer_than_watch
                and cached.resource_version > pod.resource_version
            ):
                # The response to one of our writes already had this change, but no ring was reconciled for it.
                return {self.ring_of(cached), self.ring_of(pod)}
            # Any other version of the watch counts, also a lower one: a cluster may have been restored from a backup.
            self._newer_than_watch.pop(pod.uid, None)
            return self._put(pod)

    def put_written(self, pod: RingPod) -> None:
        """Store a pod from the response to a write, unless a newer version is known or the pod is gone.

        The watch may have reported its deletion already, and would not report it again.
        """
        with self._lock:
            cached = self._pods.get(pod.uid)
            if cached is not None and cached.resource_version < pod.resource_version and pod.injected:
                self._newer_than_watch[pod.uid] = time.monotonic()
                self._put(pod)

    def expire_writes(self, listed_at: float, namespace: str = "") -> list[RingPod]:
        """Let `put` replace the responses to writes from before a list of one namespace or all. Return their pods.

        A restore of etcd may have undone these writes, and their versions would then hide all later changes.
        """
        with self._lock:
            older = (uid for uid, written_at in self._newer_than_watch.items() if written_at < listed_at)
            uids = [uid for uid in older if namespace in ("", self._pods[uid].namespace)]
            for uid in uids:
                del self._newer_than_watch[uid]
            return [self._pods[uid] for uid in uids]

    def remove(self, pod: RingPod) -> set[Ring]:
        """Forget a pod that no longer exists, and return the ring that it was in."""
        with self._lock:
            self._newer_than_watch.pop(pod.uid, None)
            return self._drop(pod.uid)

    def _put(self, pod: RingPod) -> set[Ring]:
        unchanged, ring = self._pods.get(pod.uid) == pod, self.ring_of(pod)
        before = self._drop(pod.uid)
        self._pods[pod.uid] = self._rings[ring][pod.uid] = pod
        for key in _lookup_keys(pod):
            self._uids_by_key[key].add(pod.uid)
        return set() if unchanged else {ring} | before

    def ring_of(self, pod: RingPod) -> Ring:
        """Return the ring that a pod is filed under."""
        return pod.ring if pod.ring and self.admits(pod.ring, pod.namespace) else Ring.placeholder(pod.namespace)

    def _drop(self, uid: str) -> set[Ring]:
        cached = self._pods.pop(uid, None)
        if cached is None:
            return set()
        for key in _lookup_keys(cached):
            self._uids_by_key[key].discard(uid)
            if not self._uids_by_key[key]:
                del self._uids_by_key[key]
        ring = self.ring_of(cached)
        del self._rings[ring][uid]
        if not self._rings[ring]:
            del self._rings[ring]
        return {ring}

    def pods(self, ring: Ring) -> list[RingPod]:
        with self._lock:
            return list(self._rings[ring].values()) if ring in self._rings else []

    def runs_at_address(self, pod: RingPod) -> bool:
        """Return whether the latest version of a pod still has this address, and a running Supervisor's container."""
        with self._lock:
            latest = self._pods.get(pod.uid)
        if latest is None or latest.finished:
            return False
        return latest.address == pod.address and latest.running_since is not None

    def electing_separately(self, pod: RingPod) -> list[RingPod]:
        """Return the pods of the same workload that elect another leader."""
        others = self.in_other_groups(pod)
        return [p for p in others if p.elects_separately_from(pod) and not self.ring_of(p).is_placeholder]

    def in_other_groups(self, pod: RingPod) -> list[RingPod]:
        """Return the pods of the same workload that have another ring, service group, or topology.

        The result is limited, because pods can claim to belong to a workload that has thousands of rings.
        """
        with self._lock:
            pods = (self._pods[uid] for uid in self._uids_by_key.get(("workload", *pod.workload), ()))
            others = (p for p in pods if p.identity != pod.identity)
            return list(islice(others, MAX_SEPARATE_PODS))

    def size(self, ring: Ring) -> int:
        with self._lock:
            return len(self._rings[ring]) if ring in self._rings else 0

    def rings(self) -> list[Ring]:
        """Return all rings, including the placeholders of namespaces that have pods without a ring."""
        with self._lock:
            return list(self._rings)

    def pods_in(self, namespace: str) -> list[RingPod]:
        """Return the pods of a namespace that are in a ring."""
        return self._in_rings(("pods", namespace))

    def consumers_in(self, namespace: str) -> list[RingPod]:
        """Return those of them that bind to Services."""
        return self._in_rings(("consumers", namespace))

    def _in_rings(self, key: _Key) -> list[RingPod]:
        with self._lock:
            pods = [self._pods[uid] for uid in self._uids_by_key.get(key, ())]
        return [pod for pod in pods if pod.ring and self.admits(pod.ring, pod.namespace)]

    def using(self, kind: str, namespace: str, name: str) -> set[Ring]:
        """Return the rings with a pod that uses this "ConfigMap", "Secret", "Service", or foreign "key or token"."""
        with self._lock:
            return {self.ring_of(self._pods[uid]) for uid in self._uids_by_key.get((kind, namespace, name), ())}


def _lookup_keys(pod: RingPod) -> list[_Key]:
    """Return what a pod is looked up by: its namespace, the objects that it uses, and its workload if it has data."""
    config = pod.config
    mounted = {("ConfigMap", config.map), ("Secret", config.secret), ("Secret", config.files)}
    keys: list[_Key] = [(kind, pod.namespace, name) for kind, name in mounted if name]
    keys += {("Service", bind.namespace, bind.service) for bind in pod.service_binds}
    keys += [("pods", pod.namespace), ("consumers", pod.namespace)] if pod.service_binds else [("pods", pod.namespace)]
    if pod.key.secret and not (pod.ring and pod.key.secret == pod.ring.key_secret_in(pod.namespace)):
        keys.append(("key or token", pod.namespace, pod.key.secret))
    if pod.gateway.own_secret and pod.gateway.own_secret != pod.key.secret:
        keys.append(("key or token", pod.namespace, pod.gateway.own_secret))
    return [*keys, ("workload", *pod.workload)] if pod.has_leader_topology or pod.keeps_data else keys
