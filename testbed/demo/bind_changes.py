"""Judge what a rollout does to the proxy, from what its simulated Supervisors have for their binds."""

from collections import Counter
from collections.abc import Iterator

from testbed.demo import scene
from testbed.demo.snapshot import BindView, Snapshot
from webhook.common.text import join_names


class BindChanges:
    """Counts how often the addresses of each bind of the proxy's Ready pods change after a snapshot."""

    def __init__(self, before: Snapshot) -> None:
        self._latest: dict[tuple[str, str], BindView] = {
            (pod.nickname, name): bind
            for pod in before.pods_of(scene.PROXY)
            if pod.phase == "ready"
            for name, bind in pod.binds.items()
        }
        self._changes = Counter[tuple[str, str]]()

    def observe(self, snapshot: Snapshot) -> None:
        for pod in snapshot.pods_of(scene.PROXY):
            for name, bind in pod.binds.items():
                key = pod.nickname, name
                if key in self._latest and bind.addresses != self._latest[key].addresses:
                    self._latest[key] = bind
                    self._changes[key] += 1

    def describe(self) -> Iterator[str]:
        """Yield the outcome for each bind."""
        for name, bind in {name: bind for (_, name), bind in self._latest.items()}.items():
            changes = {pod: self._changes[pod, name] for pod, other in self._latest if other == name}
            subject = f"In {join_names(list(changes))}, the bind {name} to {bind.target}"
            if most := max(changes.values()):
                times = "once" if most == 1 else f"{most} times"
                yield f"{subject} has changed {times}. Each change restarts a service that has no reconfigure hook."
            else:
                address = ", ".join(bind.addresses)
                yield f"{subject} has kept the address {address}, so the proxy needed no restart."
