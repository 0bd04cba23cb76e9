"""Test what is read from a ConfigMap or Secret, and which pods have an older copy of it."""

from __future__ import annotations

import base64

import pytest

from testbed.samples.ring_pods import a_ring_pod, injected_pod, stored, with_fields
from webhook.rings.config_sources import (
    Source,
    SourceVersion,
    copied_generations,
    generation,
    outdated_sources,
    pods_needing_rollout,
)
from webhook.rings.pod_parser import ring_pod

MAP, FILES = Source("ConfigMap", "shop", "web"), Source("Secret", "shop", "files")
A, B, ZEROS = "a" * 16, "b" * 16, "0" * 16


def pod(name="a", mode="rollout", generation=None, copied_at=100.0, **fields):
    member = a_ring_pod(name, config_map="web", files_secret="files", config_update=mode, generation=generation)
    return with_fields(member, config_copied_at=copied_at, **fields)


def test_generation_depends_on_name_and_content_and_is_that_of_earlier_releases() -> None:
    source = {"metadata": {"name": "web", "uid": "1", "resourceVersion": "2"}, "data": {"user.toml": "a = 1", "b": "c"}}
    assert generation("ConfigMap", source | {"binaryData": None}) == "0c6f559d058443a2"
    others = [{}, {"metadata": {"name": "other"}}, {"data": {"b": "c"}}, {"data": None}, {"binaryData": {"d": "YQ=="}}]
    assert len({generation("ConfigMap", source | other) for other in others}) == len(others)


def test_generation_of_a_secret_cannot_be_computed_without_its_uid() -> None:
    first, second = ({"metadata": {"name": "web", "uid": uid}, "data": {"user.toml": "cA=="}} for uid in "12")
    assert generation("Secret", first) == "60cee655ca5d1d31" != generation("Secret", second)


@pytest.mark.parametrize(
    ("content", "error"),
    [
        (b"a = 1", ""),
        (b"", ""),
        (b"\xef\xbb\xbfa = 1\r\nb = 2\r\n", ""),
        (b'a = 1\npassword = "s3cret\n', "is not valid TOML at line 2, column 19"),
        (b"s3cret = 1\ns3cret = 2", "is not valid TOML at line 2, column 1"),
        (b'{"a": 1}', "is not valid TOML at line 1, column 1"),
        (b"a" + b".a" * 300_000 + b" = 1", "is not valid TOML"),
        ("a = 1".encode("utf-16"), "is not encoded in UTF-8"),
    ],
    ids=range(8),
)
def test_version_names_the_position_of_an_error_and_no_value(content, error):
    metadata, data = {"name": "web", "uid": "1"}, {"user.toml": base64.b64encode(content).decode()}
    assert SourceVersion.read("Secret", {"metadata": metadata, "data": data}).toml_error == error
    assert SourceVersion.read("ConfigMap", {"metadata": metadata, "binaryData": data}).toml_error == error


def test_version_has_the_time_of_the_last_change_by_a_manager_of_the_content():
    managers = [
        {"time": "1970-01-01T00:00:20Z", "fieldsV1": {"f:data": {}}},
        {"time": "1970-01-01T00:00:30Z", "fieldsV1": {"f:metadata": {}}},
    ]
    metadata = {"name": "web", "creationTimestamp": "1970-01-01T00:00:10Z"}
    assert SourceVersion.read("ConfigMap", {"metadata": metadata}).changed_at == 10
    assert SourceVersion.read("ConfigMap", {"metadata": metadata | {"managedFields": managers}}).changed_at == 20


@pytest.mark.parametrize(
    ("mode", "restarts", "exit_code", "copied_at"),
    [("rollout", 0, 0, 20), ("rollout", 1, 0, 10), ("live", 1, 0, 20), ("rollout", 0, 1, None)],
)
def test_pod_knows_when_its_copies_were_made(mode, restarts, exit_code, copied_at):
    raw = stored(injected_pod("a", "shop", files_secret="files", config_update=mode))
    state = {"terminated": {"exitCode": exit_code, "startedAt": "1970-01-01T00:00:20Z"}}
    copier = {"name": "habitat-files", "restartCount": restarts, "state": state}
    raw["status"] |= {"startTime": "1970-01-01T00:00:10Z", "initContainerStatuses": [copier]}
    assert ring_pod(raw).config.copied_at == copied_at


def test_generations_are_recorded_only_for_sources_that_have_not_changed_since_the_copy():
    assert copied_generations(pod(), {MAP: SourceVersion(A, 100), FILES: SourceVersion(B, 5)}) == A + B
    assert copied_generations(pod(), {MAP: SourceVersion(A, 100)}) == A + ZEROS
    assert copied_generations(pod(), {MAP: SourceVersion(A, 101)}) is None
    assert copied_generations(pod(copied_at=None), {MAP: SourceVersion(A, 5)}) is None


@pytest.mark.parametrize(
    ("member", "outdated"),
    [
        (pod(), [MAP, FILES]),
        (pod(generation=A + ZEROS), [FILES]),
        (pod(generation=A + B), []),
        (pod(generation=B + B, copied_at=200.0), [MAP]),
        (pod(copied_at=150.0), []),
        (pod(copied_at=None), []),
        (pod(mode="live", generation=B), [FILES]),
    ],
)
def test_copy_is_judged_by_its_generation_or_else_by_its_time(member, outdated):
    assert outdated_sources(member, {MAP: SourceVersion(A, 150), FILES: SourceVersion(B, 150)}) == outdated


def test_pods_that_a_rollout_is_replacing_need_no_other():
    versions, old = {MAP: SourceVersion(A, 150)}, pod(template_hash="1", created=1.0)
    assert pods_needing_rollout([old, pod("b", template_hash="2", created=2.0, copied_at=None)], versions) == []
    assert pods_needing_rollout([old, pod("b", template_hash="1", created=2.0, copied_at=160.0)], versions) == [old]
