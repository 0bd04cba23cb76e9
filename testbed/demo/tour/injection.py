"""Describe the scene's web Deployment, and what the webhook has added to one of its pods."""

import re
from collections.abc import Mapping
from typing import Any

from testbed.demo import scene
from testbed.demo.state import Exhibit
from testbed.installation.manifests import named, parse
from webhook.common.names.keys import PEERS
from webhook.diagnosis.explain.parts import injected_parts

_SHOWN_PEERS = _SHOWN_VARIABLES = 3
"""This many addresses or names fit on one line of the terminal."""


def web_template(manifest: str) -> dict[str, Any]:
    """Return the pod template of the web Deployment in a manifest."""
    return dict(named(parse(manifest), "Deployment", scene.WEB)["spec"]["template"])


def describe_workload(command: str = "") -> Exhibit:
    """Return the lines of the web Deployment that concern the webhook. `command` has applied it."""
    template = web_template(scene.MANIFEST.read_text())
    [container] = template["spec"]["containers"]
    annotations = (f"  {name}: {value}" for name, value in template["metadata"]["annotations"].items())
    return Exhibit(
        "The pod template of a plain Deployment, whose image contains Habitat:",
        source=("annotations:", *annotations, f"image: {container['image']}"),
        command=command,
    )


def describe_injection(pod: Mapping[str, Any]) -> Exhibit:
    """Return what was added to an injected pod, or to an injected pod template."""
    [container] = pod["spec"]["containers"]
    parts = injected_parts(pod, container["name"])
    added = {part: _summarize(part, items) for part, items in parts.items() if items}
    if peers := pod["metadata"]["annotations"].get(PEERS, "").split():
        shown = peers if len(peers) <= _SHOWN_PEERS else [*peers[:_SHOWN_PEERS], "…"]
        added["peers"] = f"{', '.join(shown)} (written by the controller)"
    return Exhibit(
        "To configure the image's Supervisor, Habitat's process manager, the webhook has added to the pod:",
        added=added,
    )


def _summarize(part: str, items: list[str]) -> str:
    """Return short items in full, and only the names of the others."""
    if part == "args":
        return " ".join(items)
    if part in ("ports", "preStop"):
        return ", ".join(items)
    names = [re.split(r"[ =:]", item)[0] for item in items]
    if part == "env" and len(names) > _SHOWN_VARIABLES:
        # The last ones depend on the pod's settings.
        return f"{', '.join(names[-_SHOWN_VARIABLES:])}, and {len(names) - _SHOWN_VARIABLES} more"
    return ", ".join(names)
