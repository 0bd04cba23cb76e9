"""Live configuration on a real API server: what pods run is in an annotation. test_controller.py has the waves."""

from __future__ import annotations

import pytest

from tests.controller.rings.live.installation import Installation
from tests.controller.rings.live.observing import Leader, Object, Request, ask, find, requests, version, versions
from webhook.annotations.options import CONFIG_GENERATION, PEERS
from webhook.controller.rings import rollout
from webhook.controller.rings.pods import PEERS_MANAGER
from webhook.controller.rings.reconcile.writes import CONFIG_MANAGER

FLAGS = ("--wave-seconds=0.2",)
pytestmark = pytest.mark.usefixtures("leader")


class Maps:
    """The objects that pods mount. kind: "ConfigMap" or "Secret"."""

    def __init__(self, rings: Installation, namespace: str, kind: str = "ConfigMap") -> None:
        self._rings = rings
        self._kind = kind
        self._path = f"/api/v1/namespaces/{namespace}/{kind.lower()}s"

    def make(self, name: str, text: str) -> str:
        """Its generation."""
        data = "stringData" if self._kind == "Secret" else "data"
        body = {"metadata": {"name": name}, data: {"user.toml": text}}
        return self._generation(ask(self._rings, "POST", self._path, body, expected=201))

    def change(self, name: str, text: str) -> str:
        found = find(self._rings, f"{self._path}/{name}")
        data = {"stringData": {"user.toml": text}} if self._kind == "Secret" else {"data": {"user.toml": text}}
        return self._generation(ask(self._rings, "PUT", f"{self._path}/{name}", found | data))

    def _generation(self, found: Object) -> str:
        return rollout.generation(self._kind, found)


def generations(rings: Installation, namespace: str, selector: str = "habitat.sh/service") -> list[str | None]:
    return [p["metadata"]["annotations"].get(CONFIG_GENERATION) for p in rings.pods(namespace, selector)]


def told(
    rings: Installation, namespace: str, generation: str, count: int, selector: str = "habitat.sh/service"
) -> None:
    """Waits until so many pods are there and all say this generation."""
    wanted: list[str | None] = [generation] * count
    rings.wait("all pods to say it", lambda: generations(rings, namespace, selector) == wanted)


def patches(rings: Installation, namespace: str, manager: str) -> list[Request]:
    asked = requests(rings, namespace, "patch", "pods")
    return [r for r in asked if r.query["fieldManager"] == manager and r.code == 200]


def test_generation_comes_with_the_first_peers_and_follows_the_config_map(rings: Installation, namespace: str) -> None:
    generation = Maps(rings, namespace).make("settings", "a = 1")
    since = version(rings, namespace)
    rings.deploy(namespace, "redis", 1, ring="payments", config_map="settings")
    told(rings, namespace, generation, 1)
    [alone] = patches(rings, namespace, CONFIG_MANAGER)
    rings.scale(namespace, "redis", 4)
    rings.ring(namespace, 4)
    assert generations(rings, namespace) == [generation] * 4
    # The first pod had nobody to be told of; all others have got both at once, and no write for the generation alone.
    assert patches(rings, namespace, CONFIG_MANAGER) == [alone]
    seen = [p["metadata"].get("annotations", {}) for p in versions(rings, namespace, since)]
    assert [a for a in seen if PEERS in a and a.get(CONFIG_GENERATION) != generation] == []
    assert [a for a in seen if CONFIG_GENERATION in a]
    assert {r.name for r in patches(rings, namespace, PEERS_MANAGER)} == {
        p["metadata"]["name"] for p in rings.pods(namespace)
    }
    told(rings, namespace, Maps(rings, namespace).change("settings", "a = 2"), 4)


def test_secret_is_followed_with_the_setting_only(rings: Installation, namespace: str, leader: Leader) -> None:
    maps = Maps(rings, namespace, "Secret")
    maps.make("settings", "a = 1")
    rings.deploy(namespace, "redis", 4, ring="payments", ring_key="none", config_secret="settings")
    rings.ring(namespace, 4)
    second = maps.change("settings", "a = 2")
    # Something that is followed, after the Secret: by then that would have been seen.
    other = Maps(rings, namespace).make("other", "b = 1")
    rings.deploy(namespace, "other", 1, discovery="none", config_map="other")
    told(rings, namespace, other, 1, "app=other")
    assert generations(rings, namespace, "app=redis") == [None] * 4
    assert not requests(rings, namespace, "get", "secrets")

    leader.restart("--watch-secrets")
    told(rings, namespace, second, 4, "app=redis")
    told(rings, namespace, maps.change("settings", "a = 3"), 4, "app=redis")
