"""Test which pods have a copy that differs from what a new pod would get."""

from dataclasses import replace

import pytest

from testbed.samples.ring_pods import a_ring_pod, injected_pod, stored, with_fields
from webhook.rings.configuration.copies import (
    copied_generations,
    outdated_sources,
    pods_needing_rollout,
    updated_digests,
)
from webhook.rings.configuration.sources import Source, SourceVersion
from webhook.rings.core.pod_parser import ring_pod

MAP, FILES = Source("ConfigMap", "shop", "web"), Source("Secret", "shop", "files")
A, B, C, ZEROS = "a" * 16, "b" * 16, "c" * 16, "0" * 16


def version(generation, changed_at, **fields):
    return SourceVersion(generation, changed_at, **{"toml_digest": b"toml", "files_digest": b"files"} | fields)


def pod(name="a", mode="rollout", generation=None, copied_at=100.0, **fields):
    member = a_ring_pod(name, config_map="web", files_secret="files", config_update=mode, generation=generation)
    return with_fields(member, **{"config_copied_at": copied_at, "accepted_at": copied_at, "created": 1.0} | fields)


@pytest.mark.parametrize(
    ("mode", "restarts", "exit_code", "copied_at"),
    [("rollout", 0, 0, 20), ("rollout", 1, 0, 10), ("live", 1, 0, 20), ("rollout", 0, 1, None)],
)
def test_pod_knows_when_its_copies_were_made(mode, restarts, exit_code, copied_at):
    raw = stored(injected_pod("a", "shop", files_secret="files", config_update=mode))
    message = "habitat-files-source=..1970_01_01_00_00_15.1 habitat-config=..1970_13_01_00_00_15.1\n"
    state = {"terminated": {"exitCode": exit_code, "startedAt": "1970-01-01T00:00:20Z", "message": message}}
    copier = {"name": "habitat-files", "restartCount": restarts, "state": state}
    raw["status"] |= {"startTime": "1970-01-01T00:00:10Z", "initContainerStatuses": [copier]}
    config = ring_pod(raw).config
    assert (config.copied_at, config.files_filled_at, config.filled_at) == (copied_at, 15, None)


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
        (pod(created=150.0), []),
    ],
)
def test_copy_is_judged_by_its_generation_or_else_by_its_time(member, outdated):
    assert outdated_sources(member, {MAP: version(A, 150), FILES: version(B, 150)}) == outdated


def test_change_while_a_pod_starts_is_judged_by_when_its_volume_was_filled():
    versions, slow = {MAP: version(A, 150), FILES: version(B, 150)}, pod(copied_at=200.0, accepted_at=100.0)
    reporting = with_fields(slow, config_filled_at=101.0, config_files_filled_at=151.0)
    assert outdated_sources(reporting, versions) == [MAP]
    assert copied_generations(reporting, versions, {}) == ZEROS + B
    assert outdated_sources(slow, versions) == [MAP, FILES]
    assert outdated_sources(slow, versions | {FILES: version(B, 150, is_original=True)}) == [MAP], "it has waited"


def test_generations_are_recorded_only_for_versions_that_a_pod_can_have_copied():
    assert copied_generations(pod(), {MAP: version(A, 100), FILES: version(B, 5)}, {}) == A + B
    assert copied_generations(pod(), {MAP: version(A, 100), FILES: None}, {}) == A + ZEROS
    assert copied_generations(pod(), {MAP: version(A, 101)}, {}) is None
    assert copied_generations(pod(), {MAP: version(A, 5, toml_digest=b"")}, {}) is None
    assert copied_generations(pod(copied_at=None), {MAP: version(A, 5)}, {}) is None


@pytest.mark.parametrize(
    ("change", "generations"), [({}, C + C), ({"toml_digest": b"other"}, A + C), ({"files_digest": b"other"}, C + B)]
)
def test_copy_gets_a_new_generation_with_the_same_content_also_after_its_source_was_missing(change, generations):
    member, digests, recreated = pod(generation=A + B), {}, replace(version(C, 150), **change)
    for config, files in (version(A, 5), version(B, 5)), (None, None), (recreated, recreated):
        digests = updated_digests([member], {MAP: config, FILES: files}, digests)
    assert copied_generations(member, {MAP: recreated, FILES: recreated}, digests) == generations


def test_pods_that_a_rollout_is_replacing_need_no_other():
    versions, old = {MAP: version(A, 150)}, pod(template_hash="1")
    assert pods_needing_rollout([old, pod("b", template_hash="2", created=2.0, copied_at=None)], versions) == []
    replacement, broken = pod("b", template_hash="1", created=160.0), pod("c", template_hash="2", created=2.0)
    assert pods_needing_rollout([old, replacement], versions) == [old]
    assert pods_needing_rollout([old, replacement, broken], versions) == [broken]
