"""Test what is read from a ConfigMap or Secret, and about the Supervisors that have to read it."""

import base64

import pytest

from testbed.samples.ring_pods import a_ring_pod
from webhook.rings.configuration.sources import SourceVersion, generation
from webhook.rings.gossip.reported_services import parse_loaded_service
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting import service_state
from webhook.rings.rounds.result import RoundResult


def test_generation_depends_on_name_and_content_and_is_that_of_earlier_releases() -> None:
    source = {"metadata": {"name": "web", "uid": "1", "resourceVersion": "2"}, "data": {"user.toml": "a = 1", "b": "c"}}
    assert generation("ConfigMap", source | {"binaryData": None}) == "0c6f559d058443a2"
    others = [{}, {"metadata": {"name": "other"}}, {"data": {"b": "c"}}, {"data": None}, {"binaryData": {"d": "YQ=="}}]
    assert len({generation("ConfigMap", source | other) for other in others}) == len(others)


def test_generation_of_a_secret_cannot_be_computed_without_its_uid() -> None:
    first, second = ({"metadata": {"name": "web", "uid": uid}, "data": {"user.toml": "cA=="}} for uid in "12")
    assert generation("Secret", first) == "60cee655ca5d1d31" != generation("Secret", second)


@pytest.mark.parametrize(
    ("key", "content", "is_readable"),
    [("user.toml", b"", True), ("user.toml", b"a = {b = 1,}", True), ("user.toml", b"#\xe9", False), ("a", b"", False)],
)
def test_version_knows_whether_its_user_toml_can_be_read(key, content, is_readable):
    metadata, data = {"name": "web", "uid": "1"}, {key: base64.b64encode(content).decode()}
    assert SourceVersion.read("Secret", {"metadata": metadata, "data": data}).is_readable == is_readable
    assert SourceVersion.read("ConfigMap", {"metadata": metadata, "binaryData": data}).is_readable == is_readable


def test_version_has_the_time_of_the_last_change_by_a_manager_of_the_content():
    managers = [
        {"time": "1970-01-01T00:00:20Z", "fieldsV1": {"f:data": {}}},
        {"time": "1970-01-01T00:00:30Z", "fieldsV1": {"f:metadata": {}}},
    ]
    metadata = {"name": "web", "creationTimestamp": "1970-01-01T00:00:10Z"}
    for entries, expected in ([], (10, True)), (managers, (20, False)):
        version = SourceVersion.read("ConfigMap", {"metadata": metadata | {"managedFields": entries}})
        assert (version.changed_at, version.is_original) == expected


@pytest.mark.parametrize(("version", "majors"), [("1.6.1247/2025", {1}), ("2.1.78", {2}), ("", set()), (2, set())])
def test_state_of_a_ring_has_the_generation_of_its_supervisors(version, majors):
    member = a_ring_pod("a")
    loaded = parse_loaded_service({"service_group": member.service_group, "sys": {"version": version}})
    supervisor = LiveSupervisor(member, "id", frozenset(), service=loaded)
    text = service_state.to_text(service_state.summarize_services(member.ring, RoundResult([supervisor])))
    assert service_state.from_text(text)[member.service_group].supervisors == majors
