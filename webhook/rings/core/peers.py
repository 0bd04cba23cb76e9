"""Choose the peer list of each pod in a ring.

Peer lists form a ring if the controller cannot introduce its members by gossip. They have to be right at the first
attempt, because a Supervisor stops reading its list when it knows another member (testbed/supervisor.md#peers).
Hence these rules:

1. A list has addresses of other live members. The first pod of a ring gets none until there is a second.
2. In a ring of up to MAX_PEERS + 1 pods, each list names all others. In a larger one, it has PEERS_PER_POD names.
3. A member is *settled* when its list was written SETTLED_SECONDS ago and its Supervisor has run for RUNNING_SECONDS.
   By then it has joined the ring. If more than three members are settled, lists name only those, the least listed
   first.
4. Otherwise all lists name the same three *seeds*: settled members, then those that most lists name already, then
   those that run, then the oldest. The lists of seeds have MAX_PEERS names.
5. A list keeps its live entries. It is written again only if an entry has died, or if it is short and can be filled.

So all lists lead to one ring, in whatever order the kubelets deliver the files: settled members are in it, and a
Supervisor contacts at least two of three seeds, so any two pods share one. A new pod costs one write, or one per member
in a small ring. When a pod ends, the lists that name it are written again, three on average.

tests/controller/rings/test_model.py shows what lists cannot repair.
"""

from collections import Counter
from collections.abc import Container, Iterable
from dataclasses import dataclass, field
from heapq import heapify, heappop, heappush, nsmallest

from webhook.rings.core.pods import RingPod

PEERS_PER_POD = 3
"""A list in a large ring has this many addresses. With three, a Supervisor keeps trying until it knows two."""

MAX_PEERS = 8
"""The lists of a small ring, and those of the seeds of a new ring, have up to this many addresses."""

SETTLED_SECONDS = 120.0
"""A pod joins its ring at most this long after its annotation was written. The kubelet takes up to 90 s to deliver
the file, because it does nothing else while it pulls an image. The Supervisor takes 5.2 s to read it and contact a
peer (testbed/supervisor.md#kubelet). The rest allows for clock skew."""

RUNNING_SECONDS = 10.0
"""A Supervisor whose file has peers contacts them 4.2 s after its start (testbed/supervisor.md#kubelet)."""


def plan_peers(pods: Iterable[RingPod], now: float) -> dict[str, tuple[str, ...]]:
    """Return the lists that have to change, by pod uid. An empty tuple empties a list.

    Pass the injected pods of one ring that have a peers file. Those that are terminating or have no address are
    ignored. `now` is in seconds since the epoch. This takes a few microseconds for each pod.
    """
    live = [pod for pod in pods if pod.live]
    addresses = {pod.address for pod in live}
    size = MAX_PEERS if len(live) <= MAX_PEERS + 1 else PEERS_PER_POD
    kept = {pod.uid: _live_peers(pod, addresses) for pod in live}
    full_length = min(size, len(addresses) - 1)  # Pods on the node's network share its address.
    incomplete = [pod for pod in live if len(kept[pod.uid]) < max(full_length, len(pod.peers or ()))]
    if not incomplete:
        return {}
    picker = _PeerPicker(live, kept, size, now)
    # The oldest pods choose first, so that the result does not depend on the order of the input.
    lists = {pod.uid: picker.fill(pod, kept[pod.uid]) for pod in sorted(incomplete, key=_oldest_first)}
    return {pod.uid: lists[pod.uid] for pod in incomplete if lists[pod.uid] != (pod.peers or ())}


def has_live_peer(pod: RingPod, addresses: frozenset[str] | set[str]) -> bool:
    """Return whether the pod's list names one of the addresses, which are those of the live pods of its ring."""
    return any(address in addresses and address != pod.address for address in pod.peers or ())


def _live_peers(pod: RingPod, addresses: Container[str]) -> list[str]:
    return [address for address in dict.fromkeys(pod.peers or ()) if address in addresses and address != pod.address]


def _oldest_first(pod: RingPod) -> tuple[float, str]:
    return pod.created, pod.uid


def is_settled(pod: RingPod, now: float) -> bool:
    """Return whether the pod has read its list and joined, as far as that can be known from outside."""
    return (
        bool(pod.peers)
        and 0 < pod.peers_written_at <= now - SETTLED_SECONDS
        and pod.running_since is not None
        and pod.running_since <= now - RUNNING_SECONDS
    )


@dataclass(slots=True)
class _PeerPicker:
    """Fills lists up to `size` entries, and counts how many lists name each address."""

    live: list[RingPod]
    kept: dict[str, list[str]]
    size: int
    now: float
    listed: Counter[str] = field(default_factory=Counter)
    seeds: list[RingPod] = field(default_factory=list)
    _heap: list[tuple[int, bool, float, str]] = field(default_factory=list)

    def __post_init__(self) -> None:
        for addresses in self.kept.values():
            self.listed.update(addresses)
        joined = [m for m in self.live if is_settled(m, self.now)]
        if len(joined) > PEERS_PER_POD and self.size == PEERS_PER_POD:
            self._heap = [self._heap_entry(m) for m in joined]
            heapify(self._heap)
        else:
            self.seeds = nsmallest(PEERS_PER_POD, self.live, key=self._seed_rank)

    def fill(self, pod: RingPod, kept: list[str]) -> tuple[str, ...]:
        is_seed = pod in self.seeds
        missing, taken = (MAX_PEERS if is_seed else self.size) - len(kept), {pod.address, *kept}
        if missing <= 0:
            return tuple(kept)
        if self._heap:
            picked = self._least_listed(missing, taken)
        else:
            picked = self._seeds_first(missing, taken, include_others=is_seed or self.size == MAX_PEERS)
        self.listed.update(picked)
        return (*kept, *picked)

    def _seed_rank(self, pod: RingPod) -> tuple[bool, int, bool, float, str]:
        joined = is_settled(pod, self.now)
        return not joined, -self.listed[pod.address], pod.running_since is None, *_oldest_first(pod)

    def _seeds_first(self, missing: int, taken: set[str], *, include_others: bool) -> list[str]:
        """Return the seeds, followed by the other members if `include_others` is set, the least listed first."""
        picked = [m.address for m in self.seeds]
        if include_others:
            picked += [m.address for m in sorted(self.live, key=lambda m: (self.listed[m.address], *_oldest_first(m)))]
        return [address for address in dict.fromkeys(picked) if address not in taken][:missing]

    def _heap_entry(self, pod: RingPod) -> tuple[int, bool, float, str]:
        return self.listed[pod.address], not pod.ready, pod.created, pod.address

    def _least_listed(self, missing: int, taken: set[str]) -> list[str]:
        """Take addresses from the heap. An entry with a stale count is pushed back with the current count."""
        picked: list[str] = []
        push_back = []
        while self._heap and len(picked) < missing:
            entry = heappop(self._heap)
            count, unready, created, address = entry
            if count != self.listed[address]:
                heappush(self._heap, (self.listed[address], unready, created, address))
            elif address in taken:
                push_back.append(entry)
            else:
                picked.append(address)
                push_back.append((count + 1, unready, created, address))
        for entry in push_back:
            heappush(self._heap, entry)
        return picked
