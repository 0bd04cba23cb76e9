"""Run the runner beside simulated Supervisors that bind to each other, in virtual time."""

from dataclasses import replace
from functools import cache
from unittest.mock import Mock

from testbed.rings.model.client import ModelClient
from testbed.rings.model.pods import NOW, RING, numbered_pod
from testbed.samples.ring_pods import with_fields
from testbed.supervisor.age import former_members
from testbed.supervisor.lab import Lab
from testbed.supervisor.running.supervisor import Supervisor
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.ring_wait import WAIT_SECONDS
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.core.awaited import awaited_hosts
from webhook.rings.core.selectable import selectable
from webhook.rings.gossip.rumors import frame
from webhook.rings.observation.client import Disconnect, ProbeError
from webhook.rings.rounds.result import RoundResult
from webhook.rings.rounds.runner import RoundRunner

CLUSTER_IP = "10.96.0.80"
WEB = selectable({"app": "web"}, [{"ports": [{"name": "http", "containerPort": 8080}]}])
SWEEP_SECONDS, STEP = 15, 0.25


def _first(bind):
    return bind and (bind.first.sys["ip"], bind.first.exports)


def _members(bind):
    return {member.sys["ip"]: member.exports for member in bind.members} if bind else {}


@cache
def _frames_of_former_members(count, binds, key):
    return [frame(rumor, key) for rumor in former_members(count, binds)]


class Client(ModelClient):
    """Connections to the addresses in `silent` time out. The pods whose uids are in `keys` have those ring keys."""

    def __init__(self, lab):
        self.silent, self.keys, self.unknown_keys = set(), {}, set()
        super().__init__(lab.listening.get, lambda pod: self.keys.get(pod.uid))

    def connect(self, target):
        return ProbeError.UNREACHABLE if target.address in self.silent else super().connect(target)

    def can_send(self, target):
        return target.uid not in self.unknown_keys


class Application:
    """One ring, its kubelets, and a controller that runs a round after each change, on request, and in sweeps.

    `rendered` has each different thing that the templates of a consumer have read, in order.
    """

    def __init__(self, seed=1):
        self.lab, self.pods, self.services, self.configs = Lab(seed), {}, {}, {}
        self.client = Mock(wraps=Client(self.lab))
        self.network = self.client._mock_wraps
        self.rendered, self.sent, self.result = {}, [], RoundResult()
        self.pending, self._number, self._due = [], 0, 0.0
        self.start_controller()

    @property
    def now(self):
        return NOW + self.lab.clock.now

    def start_controller(self):
        self.runner = RoundRunner(
            self.client, neighbors=Neighbors(lambda namespace, name: self.services.get((namespace, name)))
        )
        self._due = 0.0

    def stop_controller(self):
        self.runner = None

    def service(self, name="web", namespace="shop", **spec):
        """Create or replace a Service. By default, it leads from port 80 to the providers."""
        defaults = {"clusterIP": CLUSTER_IP, "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}]}
        raw = {"metadata": {"namespace": namespace, "name": name}, "spec": defaults | spec}
        self.services[namespace, name], self._due = bound_service(raw), 0.0

    def provider(self, config="port = 8080", **options):
        """Start a pod of web.default, which exports `port` and `password`, and return its address."""
        return self._start("web.default", config, selectable=WEB, **options)

    def consumer(self, bind="backend:web.default", required=("port",), config="", **options):
        """Start a pod of proxy.default, and return its address."""
        uid, target = numbered_pod(self._number + 1).uid, ServiceBind.parse(bind)
        if target:
            options |= {"service_binds": (replace(target, namespace=target.namespace or "shop"),)}
        process = {"binds": {"backend": target.group(uid) if target else bind.partition(":")[2]}}
        process["required"] = {"backend": required}
        return self._start("proxy.default", config, process, cluster_domain="cluster.local", **options)

    def _start(self, group, config, process=None, *, identity="", key=None, ready_after=4, sys_ip="", **fields):
        self._number += 1
        process = (process or {}) | {key: fields.pop(key) for key in ("package", "waits_for_binds") if key in fields}
        in_ring = (pod for pod in self.pods.values() if pod.ring == fields.get("ring", RING))
        peers = tuple(pod.address for pod in in_ring if pod.live and pod.gossips)[:3]
        if not fields.get("gossips", True):
            peers = ()
            fields = {"address": f"{numbered_pod(self._number).address}:9639", "has_peers_file": False} | fields
        fields |= {"service_group": group, "ready": False, "unready_since": self.now, "running_since": self.now}
        pod = numbered_pod(self._number, peers=peers, key_present=key is not None, **fields)
        self.pods[pod.address], self.configs[pod.address], self._due = pod, config, 0.0
        self.network.keys[pod.uid] = key
        options = {
            "group": group,
            "hostname": pod.name,
            "key": key,
            "sys_ip": sys_ip,
            "exported": ("port", "password"),
            **process,
        }

        def launch(address, member_id="", saved=None):
            self.lab.listening[address] = Supervisor(
                self.lab.clock,
                self.lab,
                self.lab.random,
                identity=member_id or f"{self.lab.random.getrandbits(128):032x}",
                address=address,
                saved=saved,
                file=lambda: "\n".join(peers),
                read_config=lambda: self.configs[pod.address],
                is_desired_up=lambda: not pod.waits_for_ring or self._has_heard_ring(address),
                leads=pod.has_leader_topology,
                **options,
            )
            self.lab.listening[address].launch_again = launch

        launch(pod.address, identity)
        if ready_after is not None:
            self.lab.clock.after(ready_after, lambda: self.change(pod.address, ready=True, unready_since=None))
        return pod.address

    def _has_heard_ring(self, address):
        """Decide as launch-wait.sh does."""
        awaited = awaited_hosts(list(self.pods.values()), self.now).get(self.pods[address].uid, ())
        has_given_up = self.now - self.pods[address].running_since >= WAIT_SECONDS
        return has_given_up or self.lab.listening[address].addresses_in_census().issuperset(awaited)

    def change(self, address, **fields):
        if address in self.pods:
            self.pods[address], self._due = with_fields(self.pods[address], **fields), 0.0

    def delete(self, address):
        """Delete a pod. It keeps running for the two seconds of its preStop hook."""
        self.change(address, terminating_or_finished=True)
        self.run(2)
        self.lab.listening[address].terminate()
        del self.pods[address]
        self._due = 0.0

    def restart_container(self, address, member_id="", stop="kill", new_address="", downtime=1):
        """Restart a container. It keeps its saved state, unless it gets another `member_id`."""
        ended = self.lab.listening[address]
        getattr(ended, stop)()
        self.change(address, running_since=None)
        self.run(downtime)
        self.rendered.pop(address, None)
        if new_address:
            self.pods[new_address], address = replace(self.pods.pop(address), address=new_address), new_address
        ended.launch_again(address, member_id, None if member_id else ended.saved)
        self.change(address, running_since=self.now)

    def pending_provider(self):
        """Add a pod of the provider that has no container."""
        self._number += 1
        self.pending.append(numbered_pod(self._number, address="", running_since=None, ready=False, selectable=WEB))

    def power_off(self, address):
        """End a pod without a word to anyone. Kubernetes still reports it as Ready."""
        self.lab.listening[address].kill()
        self.network.silent.add(address)
        if self.pods[address] in self.result.watched:
            self._round({self.pods[address].uid: Disconnect(0, by_peer=False)})

    def providers(self):
        return [address for address, pod in self.pods.items() if pod.service_group == "web.default"]

    def roll_out(self, **options):
        """Replace the providers one at a time."""
        for old in self.providers():
            self.provider(**options)
            self.run(8)
            self.delete(old)
        self.run(5)

    def make_old(self, count, binds=()):
        for supervisor in (self.lab.listening[address] for address, pod in self.pods.items() if pod.gossips):
            for message in _frames_of_former_members(count, binds, supervisor.key):
                supervisor.receive(message)
        self.run(2 * SWEEP_SECONDS)

    def bind(self, address):
        return self.lab.listening[address].bind("backend")

    def first(self, address):
        """Return the address and the exports that a consumer reads as `first`, or None while it has no bind."""
        return _first(self.bind(address))

    def members(self, address):
        return _members(self.bind(address))

    def problems(self, address):
        return list(self.result.bind_problems.get(self.pods[address].uid, ()))

    def run(self, seconds):
        for _ in range(round(seconds / STEP)):
            if self.runner and self.lab.clock.now >= self._due:
                self._round({})
            self.lab.run(STEP)
            for address in self.pods:
                if self.lab.listening[address].binds and ((bind := self.bind(address)) or address in self.rendered):
                    self._record(address, bind)

    def seconds_until(self, condition, limit=60):
        began = self.lab.clock.now
        while not condition() and self.lab.clock.now - began < limit:
            self.run(STEP)
        return self.lab.clock.now - began

    def _record(self, address, bind):
        history = self.rendered.setdefault(address, [])
        leader = bind and bind.leader and bind.leader.sys["ip"]
        data = {"first": _first(bind), "members": _members(bind), "leader": leader}
        history += [] if history[-1:] == [data] else [data]

    def firsts(self, address):
        """Return each `first` that a consumer has had. A package that reads it restarts for each but the first."""
        values = [data["first"] for data in self.rendered[address]]
        return [value for number, value in enumerate(values) if values[number - 1 : number] != [value]]

    def _round(self, disconnected):
        self.result = self.runner.run([*self.pods.values(), *self.pending], self.now, disconnected=disconnected)
        self.sent += self.result.sent
        delay = self.result.requeue_after
        self._due = self.lab.clock.now + (SWEEP_SECONDS if delay is None else delay)
