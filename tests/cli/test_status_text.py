"""Test the complete text and JSON of a report, at a fixed time."""

import json
import re
from dataclasses import replace
from typing import Any

import click
import pytest

from testbed import ROOT
from testbed.manual.page import DOCS
from testbed.samples.clusters import with_ring_state
from testbed.samples.ring_pods import NOW, a_ring_pod, labeled_pod, stored
from webhook.cli.output.ring_tree import Style, format_age, ring_lines
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import render
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.status.examine import Secrets, build_report
from webhook.diagnosis.status.report import RingReport, Scope
from webhook.diagnosis.status.workloads import with_workloads
from webhook.diagnosis.unchecked import Unchecked
from webhook.packages.images.follow_record import FollowRecord
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import to_text

HEALTH = RingHealth(3, {"redis.default": "cache-1"}, external=NameSample(1, ("192.168.0.7",)))
STYLE = Style(now=NOW.timestamp())
PAGE = ROOT / "docs" / "troubleshooting.md"


def checked_report(*arguments: Any) -> RingReport:
    return with_workloads(build_report(*arguments), [])


def shop() -> RingReport:
    """Return a report on two rings: a healthy one during a rollout, and one with many errors."""
    drifted = service.desired_service(Ring("shop", "default"))
    drifted["spec"]["publishNotReadyAddresses"] = True
    cache = with_ring_state(service.desired_service(Ring("shop", "cache")), to_text(HEALTH))
    secrets: Secrets = {("shop", f"habitat-ring-{name}-key"): True for name in ("cache", "default")}
    return checked_report(
        [
            cache_pod("cache-0", "10.0.1.1", peers=["10.0.1.2"], generation="0123456789abcdef", age=90_000),
            cache_pod("cache-1", "10.0.1.2", peers=["10.0.1.1"], generation="fedcba9876543210", age=65),
            a_ring_pod("web-1", "10.0.0.1", peers=["10.0.0.2", "10.0.0.9"], owner="web-6d8f"),
            a_ring_pod("web-2", "10.0.0.2", peers=["10.0.0.1"], owner="web-6d8f", ready=False),
            a_ring_pod("web-3", "10.0.0.3", peers=["10.0.0.3"], node="node-2"),
            a_ring_pod("web-4", running=False, age=3),
            a_ring_pod("web-5", "10.0.0.5", peers=["10.0.0.1"], going=True),
            a_ring_pod("dns-1", "10.0.0.6", discovery="dns"),
            ring_pod(stored(labeled_pod("hand"), "10.0.0.7")),
            a_ring_pod("lone", "10.0.0.8", discovery="none"),
        ],
        [drifted, cache],
        secrets,
        Scope("shop"),
    )


def cache_pod(name: str, address: str, **facts: Any) -> RingPod:
    return a_ring_pod(
        name,
        address,
        ring="cache",
        ring_key="managed",
        config_map="cache",
        config_update="live",
        owner="cache",
        **facts,
    )


EXPECTED_TEXT = """\
WORKLOAD             PACKAGE  RELEASE  READY  RESTARTS  LEADER  ROLLOUT
pod/dns-1            -        -        1/1    0         -       -
pod/lone             -        -        1/1    0         -       -
pod/web-3            -        -        1/1    0         -       -
pod/web-4            -        -        0/1    0         -       -
replicaset/cache     -        -        2/2    0         -       -
replicaset/web-6d8f  -        -        1/2    0         -       -

error ServiceDrifted: Ring/default in namespace shop: the Service shop/habitat-ring-default: \
spec.publishNotReadyAddresses is true: the name leads to pods that end, or whose node is dead
  The controller repairs this within seconds: check that it runs. If it keeps changing, look for the cause, such as \
a GitOps tool.
error NotInjected: Ring/default in namespace shop: hand: labeled habitat.sh/ring, but not injected
  Remove the label, and set the annotation habitat.sh/ring on the pod template.
error NoPeer: Ring/default in namespace shop: web-3: no live peer in the list, though the ring has 3 live pods
  The controller repairs this within seconds: check that it runs. Until then, the Supervisor waits, and does not \
start its own ring.
error OwnAddress: Ring/default in namespace shop: web-3: the list names the pod itself
  The controller repairs this within seconds: check that it runs. Delete the pod if its list had no other address.
error DeadPeer: Ring/default in namespace shop: 10.0.0.9 (no live pod of the ring) is listed by web-1
  The controller repairs this within seconds: check that it runs. A ring key keeps the next pod with that address \
from joining.
note  NoReadyPod: Pod/web-4 in namespace shop: no pod is Ready
  Run the command again in a minute. It names the cause if a pod takes longer than usual.
note  ConfigurationRollsOut: Ring/cache in namespace shop: 2 versions of the ConfigMap cache (0123456789abcdef: \
cache-0, fedcba9876543210: cache-1)

ring default in namespace shop: 5 pods, 2 seeded, 3 ready
├─ Service habitat-ring-default: drifted
├─ ring key: managed, Secret habitat-ring-default-key: present
│  POD    STATE         READY  RELEASE  RESTARTS  SEEDED  AGE  IP        PEERS
├─ dns-1  running       yes    -        0         -       5m   10.0.0.6  by DNS
├─ hand   not injected  yes    -        0         -       5m   10.0.0.7  -
├─ web-1  running       yes    -        0         yes     5m   10.0.0.1  10.0.0.2,10.0.0.9(no pod)
├─ web-2  running       no     -        0         yes     5m   10.0.0.2  10.0.0.1
├─ web-3  running       yes    -        0         no      5m   10.0.0.3  10.0.0.3(itself)
├─ web-4  starting      no     -        0         -       3s   -         -
└─ web-5  going         -      -        0         -       5m   10.0.0.5  -

6 workloads, 10 pods: 5 errors, 2 notes"""


def test_report_begins_with_workloads_and_shows_only_the_ring_that_is_wrong() -> None:
    assert render(shop(), STYLE) == EXPECTED_TEXT


def test_wide_has_every_ring_with_group_owner_and_node_and_nothing_shortened() -> None:
    text = render(shop(), replace(STYLE, wide=True))
    rows = {line.split()[1]: line.split() for line in text.splitlines() if line}
    assert rows["POD"][-3:] == ["GROUP", "OWNER", "NODE"]
    assert rows["cache-0"][-4:] == ["0123456789abcdef", "web.default", "ReplicaSet/cache", "node-1"]
    assert rows["web-3"][-3:] == ["web.default", "-", "node-2"]
    assert rows["hand"][-3:] == ["-", "-", "node-1"]
    assert "├─ gossip: 3 members, all know each other; cache-1 leads redis.default; from outside: 192.168.0.7" in text
    assert "\nin no ring: 1 pod\n" in text


def test_narrow_terminal_gets_wrapped_sentences_and_peers_counted() -> None:
    text = render(shop(), Style(now=NOW.timestamp(), width=80))
    assert max(map(len, text.splitlines())) <= 80
    assert "10.0.0.1  1 of 2\n" in text
    assert "the name leads to pods that end, or whose node is dead" in " ".join(text.split())
    assert "10.0.0.2,10.0.0.9(no pod)" in render(shop(), replace(STYLE, width=120))


def test_status_color_changes_no_text() -> None:
    colored = render(shop(), Style(now=NOW.timestamp(), color=True))
    assert "\x1b[31merror NoPeer:\x1b[0m" in colored
    assert "\x1b[33mnote  ConfigurationRollsOut:\x1b[0m" in colored
    assert re.sub("\x1b\\[[0-9;]*m", "", colored) == EXPECTED_TEXT


def test_status_names_what_it_could_not_read() -> None:
    guest = a_ring_pod("g", "10.0.0.1", ring="shared.infra", peers=["10.0.0.2"])
    text = render(checked_report([guest], None, {}, Scope("shop")), replace(STYLE, wide=True))
    assert "├─ Service habitat-ring-shared: not checked (it is in namespace infra)\n" in text
    assert "├─ ring key: managed, Secret shop/habitat-ring-shared.infra-key: not checked\n" in text
    assert "10.0.0.2(not seen)" in text
    own = checked_report([a_ring_pod("a", "10.0.0.1", ring_key="mine")], None, {}, Scope("shop"))
    assert "ring key: Secret mine: your own, not checked" in render(own, replace(STYLE, wide=True))
    assert render(replace(own, unchecked=(Unchecked("nodes"), Unchecked("services"))), STYLE).splitlines()[-2:] == [
        "not checked, because you lack permission: nodes, services",
        "1 workload, 1 pod: nothing is wrong in what could be checked",
    ]


def test_status_without_pods_suggests_other_namespaces() -> None:
    assert render(build_report([], [], {}, Scope("shop")), STYLE) == (
        "namespace shop has no injected pods; "
        "-n NAME selects another namespace, -A all of them: habitat-webhook status -A"
    )
    assert render(build_report([], [], {}, Scope()), STYLE) == "no namespace has injected pods"


def test_empty_ring_has_no_table() -> None:
    report = build_report([], [service.desired_service(Ring("shop", "default"))], {}, Scope("shop"))
    assert render(report, replace(STYLE, wide=True)).splitlines()[-4:] == [
        "ring default in namespace shop: 0 pods, 0 seeded, 0 ready",
        "└─ Service habitat-ring-default: present",
        "",
        "0 workloads, 0 pods: 1 note",
    ]


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        *((-5, "0s"), (0, "0s"), (119, "119s"), (120, "2m"), (190, "3m10s"), (600, "10m"), (10_799, "179m")),
        *((10_800, "3h"), (18_300, "5h5m"), (28_800, "8h"), (172_799, "47h"), (172_800, "2d"), (190_800, "2d5h")),
        *((691_200, "8d"), (34_560_000, "400d")),
    ],
)
def test_age_is_written_as_kubectl_writes_it(seconds: float, text: str) -> None:
    assert format_age(seconds) == text


def test_json_holds_everything_that_the_text_shows() -> None:
    document = json.loads(json.dumps(as_json(shop(), NOW.timestamp())))
    assert document.keys() == {
        "version",
        "time",
        "namespace",
        "ok",
        "workloads",
        "unchecked",
        "rings",
        "outside",
        "findings",
        "followers",
        "controllerUnchecked",
        "permissionsUnchecked",
        "refusalsUnchecked",
        "unlistedKinds",
    }
    assert (document["version"], document["time"], document["namespace"]) == (1, "2026-03-01T12:00:00Z", "shop")
    assert document["ok"] is False
    cache, default = document["rings"]
    assert (cache["namespace"], cache["name"], cache["inPart"]) == ("shop", "cache", False)
    assert cache["service"] == {"name": "habitat-ring-cache", "state": "present", "drift": []}
    assert cache["keys"] == [
        {"namespace": "shop", "secret": "habitat-ring-cache-key", "managed": True, "state": "present"}
    ]
    assert cache["pods"][0] == {
        "namespace": "shop",
        "name": "cache-0",
        "uid": "uid-shop-cache-0",
        "state": "running",
        "ready": True,
        "release": None,
        "restarts": 0,
        "seeded": "yes",
        "created": "2026-02-28T11:00:00Z",
        "address": "10.0.1.1",
        "peers": [{"address": "10.0.1.2", "pod": "shop/cache-1", "alive": True}],
        "generation": "0123456789abcdef",
        "group": "web.default",
        "role": None,
        "serviceBinds": [],
        "owner": {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "cache"},
        "node": "node-1",
    }
    assert cache["findings"] == [
        {
            "code": "ConfigurationRollsOut",
            "severity": "note",
            "namespace": None,
            "object": None,
            "message": "2 versions of the ConfigMap cache (0123456789abcdef: cache-0, fedcba9876543210: cache-1)",
            "meaning": RingCode.ROLLOUT.meaning,
            "advice": "",
            "log": None,
            "healthCheck": None,
            "containerLog": None,
            "kubernetes": None,
            "pods": ["shop/cache-0", "shop/cache-1"],
        }
    ]
    assert [f["code"] for f in default["findings"]] == [
        *("ServiceDrifted", "NotInjected", "NoPeer", "OwnAddress", "DeadPeer")
    ]
    pods = {pod["name"]: pod for pod in default["pods"]}
    assert pods["web-1"]["peers"][1] == {"address": "10.0.0.9", "pod": None, "alive": False}
    seeded = {"dns-1": None, "hand": None, "web-1": "yes", "web-2": "yes", "web-3": "no", "web-4": None, "web-5": None}
    assert {name: pod["seeded"] for name, pod in pods.items()} == seeded
    assert (pods["web-4"]["address"], pods["hand"]["group"], pods["hand"]["owner"]) == (None, None, None)
    assert [pod["name"] for pod in document["outside"]] == ["lone"]


def test_json_does_not_call_an_address_dead_that_it_cannot_judge() -> None:
    guest = a_ring_pod("g", "10.0.0.1", ring="shared.infra", peers=["10.0.0.2"])
    document = as_json(build_report([guest], [], {}, Scope("shop")), NOW.timestamp())
    (ring,) = document["rings"]
    assert ring["inPart"] is True
    assert ring["pods"][0]["peers"] == [{"address": "10.0.0.2", "pod": None, "alive": None}]
    assert document["ok"] is True
    assert as_json(build_report([], [], {}, Scope()), NOW.timestamp())["namespace"] is None


def test_status_prints_the_documented_example() -> None:
    settings = {"ring": "web", "ring_key": "managed", "config_map": "web", "generation": "5d41402abc4b2a76"}
    members = [
        a_ring_pod("web-1", "10.244.1.4", peers=["10.244.2.7", "10.244.1.9"], age=259_200, **settings),
        a_ring_pod("web-2", "10.244.2.7", peers=["10.244.1.4", "10.244.2.8"], age=259_200, **settings),
        a_ring_pod("web-3", "10.244.2.8", peers=["10.244.1.4", "10.244.2.7"], age=65, **settings),
        a_ring_pod("web-4", age=3, running=False, ring="web", ring_key="managed", config_map="web"),
    ]
    secrets: Secrets = {("shop", "habitat-ring-web-key"): True}
    state = to_text(RingHealth(3, {"web.default": "web-1"}))
    ring_service = with_ring_state(service.desired_service(Ring("shop", "web")), state)
    report = checked_report(members, [ring_service], secrets, Scope("shop"))
    [ring] = report.rings
    ring = replace(ring, pods=tuple(replace(pod, release="1.4.0") for pod in ring.pods))
    assert f"\n```\n{click.unstyle('\n'.join(ring_lines(ring, STYLE)))}\n```\n" in PAGE.read_text()


def test_workloads_that_follow_a_channel_are_shown_as_the_documentation_says() -> None:
    records = {
        "api": FollowRecord("2.0.1-20261102120000", latest="2.0.1-20261102120000", state="current"),
        "web": FollowRecord("1.3.2-20261020083000", latest="1.4.0-20261201101500", state="waiting"),
    }
    followers = tuple(FollowerStatus("Deployment", "shop", name, "stable", record) for name, record in records.items())
    text = render(replace(shop(), followers=followers), STYLE)
    [example] = re.findall(r"```\n(channels.*?)\n```", (DOCS / "releases.md").read_text(), re.DOTALL)
    assert f"\n\n{example}\n\n" in text


def test_status_escapes_control_characters() -> None:
    """Owners of pods and workloads can write any text into these annotations."""
    hostile = "\x1b]0;title\x07\x1b[2J\nall rings are well"
    members = [a_ring_pod("a", "10.0.0.1", peers=["10.0.0.2", hostile], generation=hostile, config_map="a")]
    ring_service = with_ring_state(
        service.desired_service(Ring("shop", "default")), to_text(RingHealth(1, {hostile: hostile}))
    )
    written = {"state": hostile, "latest": hostile, "message": hostile}
    metadata = {"namespace": "shop", "name": "web", "labels": {"habitat.sh/followed": "1"}}
    metadata["annotations"] = {"habitat.sh/follow": hostile, "habitat.sh/follow-status": json.dumps(written)}
    follower = FollowerStatus.read("Deployment", {"metadata": metadata})
    assert follower
    report = replace(checked_report(members, [ring_service], {}, Scope("shop")), followers=(follower,))
    summary = replace(report.workloads[0], package=hostile, releases=(hostile,))
    report = replace(report, workloads=(summary,), unchecked=(Unchecked("nodes", hostile, has_failed=True),))
    for color in (False, True):
        lines = render(report, Style(now=NOW.timestamp(), wide=True, color=color)).split("\n")
        assert all(re.sub("\x1b\\[[0-9;]*m", "", line).isprintable() for line in lines)
        assert not any("well" in line[:10] for line in lines)


def test_every_field_of_the_json_is_in_the_documentation() -> None:
    described = set(re.findall("`([^`]+)`", (DOCS / "reference/json.md").read_text()))
    words = {word for text in described for word in re.findall(r"\w+", text)}

    def names(value: Any) -> set[str]:
        if isinstance(value, dict):
            return set(value).union(*map(names, value.values()))
        return set().union(*map(names, value)) if isinstance(value, list) else set()

    report = replace(shop(), followers=(FollowerStatus("Deployment", "shop", "web", "stable", FollowRecord("1")),))
    report = replace(report, unchecked=(Unchecked("nodes"),))
    assert names(as_json(report, NOW.timestamp())) - words == set()
