"""`habitat-webhook uninject`: back to the original, to the letter where comments allow."""

from __future__ import annotations

import json

import jsonpatch

from tests.cli.running import DEPLOYMENT, SERVICE, inject, jsons, uninject, values


def test_text_comes_back_to_the_letter_with_its_comments() -> None:
    text = f"# licence\n---\n{SERVICE}---\n# the ring\n{DEPLOYMENT}# the end\n"
    injected = inject(text).stdout
    assert "habitat.sh/injected" in injected
    result = uninject(injected)
    assert result.stdout == text
    assert result.stderr.splitlines() == [
        "Service/redis: skipped: NotAWorkload: a Service has no pod template.",
        "Deployment/redis: uninjected",
        "2 objects: 1 uninjected, 1 skipped",
    ]


def test_uninject_keeps_later_additions() -> None:
    (injected,) = values(inject(DEPLOYMENT).stdout)
    container = injected["spec"]["template"]["spec"]["containers"][0]
    container["args"].append("--verbose")
    container["env"].append({"name": "MINE", "value": "1"})
    (bare,) = jsons(uninject(json.dumps(injected)).stdout)
    (expected,) = values(DEPLOYMENT)
    expected["spec"]["template"]["spec"]["containers"][0] |= {
        "args": ["--verbose"],
        "env": [{"name": "MINE", "value": "1"}],
    }
    assert bare == expected


def test_object_that_was_not_injected_passes_untouched() -> None:
    result = uninject(DEPLOYMENT)
    assert result.stdout == DEPLOYMENT
    assert result.stderr == "Deployment/redis: skipped: NotInjected: it has no annotation habitat.sh/injected.\n"


def test_record_that_nobody_wrote_is_said_and_nothing_is_taken_out() -> None:
    text = DEPLOYMENT.replace("# who it is", "habitat.sh/injected: 'true'")
    result = uninject(text)
    assert result.stdout == text
    assert "skipped: UnknownRecord: its annotation habitat.sh/injected cannot be read." in (result.stderr)


def test_patch_takes_the_injected_object_back() -> None:
    injected = inject(DEPLOYMENT).stdout
    (patch,) = jsons(uninject(injected, "-o", "patch").stdout)
    assert (patch["kind"], patch["name"], patch["namespace"]) == ("Deployment", "redis", "shop")
    assert jsonpatch.apply_patch(values(injected)[0], patch["patch"]) == values(DEPLOYMENT)[0]
