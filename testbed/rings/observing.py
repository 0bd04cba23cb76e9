"""Read what controllers have done on a real API server: their Events, their requests, and every version of a pod."""

import base64
import contextlib
import json
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from testbed.controlplane.client import WaitError
from testbed.installation import audit
from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import USER, Installation
from testbed.samples import ring_keys

Object = dict[str, Any]


@contextlib.contextmanager
def leading(rings: Installation, *flags: str) -> Iterator[ControllerProcess]:
    """Run a controller that leads. Afterwards, assert that it has exited cleanly and logged no error."""
    with rings.controller("flags", *flags) as process:
        rings.wait("the controller to lead", lambda: process.leads)
        yield process
        assert process.stop() == 0
        assert [line for line in process.lines() if line["level"] == "error"] == []


class Leader:
    """A leading controller that a test can restart with other flags."""

    def __init__(self, rings: Installation, stack: contextlib.ExitStack, *flags: str) -> None:
        self._rings, self._stack, self._flags = rings, stack, flags
        self.restart()

    def stop(self) -> None:
        """Stop the controller without starting another one."""
        self._stack.close()

    def restart(self, *extra_flags: str) -> None:
        """Replace the controller with one that has these flags in addition to the original ones."""
        self.stop()
        self.process: ControllerProcess = self._stack.enter_context(leading(self._rings, *self._flags, *extra_flags))


def admin_request(
    rings: Installation, method: str, path: str, body: Object | None = None, *, expected: int = 200
) -> Object:
    """Send a request as the administrator, assert that it has the expected status, and return the response."""
    status, response = rings.cluster.request(method, path, body)
    assert status == expected, response
    return dict(response)


def get_object(rings: Installation, path: str) -> Object:
    """Return the object at a path, or {} if it does not exist."""
    status, response = rings.cluster.request("GET", path)
    assert status in (200, 404), response
    return dict(response) if status == 200 else {}


def events(rings: Installation, namespace: str, reason: str, kind: str) -> list[Object]:
    """Return the Events with a reason that regard objects of a kind, such as "Service"."""
    items = admin_request(rings, "GET", f"/apis/events.k8s.io/v1/namespaces/{namespace}/events")["items"]
    return [e for e in items if e.get("reason") == reason and e["regarding"]["kind"] == kind]


def wait_for_event(rings: Installation, namespace: str, reason: str, kind: str, *, note: str = "") -> Object:
    """Wait for an Event with a reason that regards an object of a kind, and whose text contains `note`."""

    notes: list[str] = []

    def attempt() -> Object | None:
        matching = events(rings, namespace, reason, kind)
        notes[:] = [e["note"] for e in matching]
        return next((e for e in matching if note in e["note"]), None)

    try:
        return rings.wait(f"an event {reason} about a {kind}", attempt, seconds=120)
    except WaitError:
        raise AssertionError(f"no event {reason} about a {kind} contains {note!r}; the notes are {notes}") from None


def leaked_key_parts(
    rings: Installation, process: ControllerProcess, namespace: str, secrets: list[Object]
) -> list[str]:
    """Return the parts of these keys and tokens in the controller's log or metrics, or in Events, pods, or Services."""
    output = process.output.read_text() + process.get("/metrics")[1]
    paths = [f"/api/v1/namespaces/{namespace}/{resource}" for resource in ("pods", "services")]
    for path in ("/apis/events.k8s.io/v1/events", "/api/v1/events", *paths):
        output += json.dumps(admin_request(rings, "GET", path))
    encodings = []
    for secret in secrets:
        if token := secret["data"].get("token"):
            encodings += [token, base64.b64decode(token).decode()]
        else:
            material = ring_keys.read(secret).material
            encodings += [base64.b64encode(material).decode(), material.hex(), secret["data"]["ring-key"]]
    return [part for text in encodings for part in (text[:12], text[-12:]) if part in output]


@dataclass(frozen=True, slots=True)
class Request:
    """One request in the audit log."""

    received_at: float
    """When the API server received it, in seconds since the epoch."""
    name: str
    query: dict[str, str]
    """The query parameters, such as {"dryRun": "All"}."""
    code: int


def requests(rings: Installation, namespace: str, verb: str, resource: str) -> list[Request]:
    """Return the controllers' requests for a resource in a namespace, in the order of their arrival."""
    matching = []
    for line in audit.text(rings.directory).splitlines(keepends=True):
        if not line.endswith("\n") or f'"{namespace}"' not in line:
            continue
        event = json.loads(line)
        target = event.get("objectRef", {})
        actual = (event["user"].get("username"), event["verb"], target.get("resource"), target.get("namespace"))
        if actual == (USER, verb, resource, namespace) and "responseStatus" in event:
            received_at = datetime.fromisoformat(event["requestReceivedTimestamp"]).timestamp()
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(event["requestURI"]).query))
            matching.append(Request(received_at, target.get("name", ""), query, event["responseStatus"]["code"]))
    return sorted(matching, key=lambda r: r.received_at)


def resource_version(rings: Installation, namespace: str) -> str:
    """Return the current resourceVersion of the list of pods."""
    return str(
        admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/pods?limit=1")["metadata"]["resourceVersion"]
    )


def pod_versions(rings: Installation, namespace: str, since: str) -> list[Object]:
    """Return every version of every pod after a resourceVersion, oldest first."""
    return [event["object"] for event in pod_watch_events(rings, namespace, since)]


def pod_watch_events(rings: Installation, namespace: str, since: str) -> list[Object]:
    """Return the watch events of all pods from a resourceVersion until now.

    The API server replays them, so they also show states that lasted only a moment.
    """
    pods = admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/pods")["items"]
    last = max((int(p["metadata"]["resourceVersion"]) for p in pods), default=0)
    watch_events: list[Object] = []
    with contextlib.closing(rings.cluster.connect()) as connection:
        connection.request("GET", f"/api/v1/namespaces/{namespace}/pods?watch=true&resourceVersion={since}")
        response = connection.getresponse()
        while not watch_events or int(watch_events[-1]["object"]["metadata"]["resourceVersion"]) < last:
            line = response.readline()
            assert line, f"the watch ended before version {last}"
            watch_events.append(json.loads(line))
    return watch_events


def service_names(rings: Installation, namespace: str) -> set[str]:
    """Return the names of the Services in a namespace."""
    return {
        s["metadata"]["name"] for s in admin_request(rings, "GET", f"/api/v1/namespaces/{namespace}/services")["items"]
    }
