"""Render the init containers, and the fields that they share with the container of the service."""

from __future__ import annotations

from collections.abc import Iterator

from webhook.common.manifests.scalars import render_scalar
from webhook.common.manifests.write import flow_entry, flow_text, item_lines
from webhook.packages.generator import volume_owner
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.resources import plan_requests
from webhook.packages.generator.var_folder import var_mount
from webhook.packages.images.habitat.description import Description

_COMMAND_INDENT = 12


def init_container_lines(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the field `initContainers`, if the workload needs one."""
    lines: list[str] = []
    if workload.prepares_volume:
        lines += _volume_preparer(description, workload)
    if workload.storage and workload.database and workload.database.needs_empty_volume:
        lines += _volume_cleaner(workload)
    if workload.cluster and workload.cluster.start_delay:
        lines += _start_delay(description, workload, workload.cluster.start_delay)
    if lines:
        yield "      initContainers:"
    yield from lines


def _volume_preparer(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    yield "        # Hooks expect to own their directories, but a new volume belongs to root. Data keeps its owner."
    yield f"        - name: {volume_owner.CONTAINER}"
    yield f"          image: {render_scalar(workload.image)}"
    yield "          command:"
    for word in ("/bin/sh", "-c", volume_owner.SCRIPT):
        yield from item_lines(word, _COMMAND_INDENT)
    yield "          volumeMounts:"
    yield "            - {name: data, mountPath: /volume/data}"
    if workload.keeps_var:
        yield f"            - {flow_text(var_mount(description) | {'mountPath': '/volume/var'})}"


def _volume_cleaner(workload: WorkloadOptions) -> Iterator[str]:
    yield "        # The service initializes only an empty folder. This keeps a lost+found that has recovered files."
    yield "        - name: remove-lost-found"
    yield f"          image: {render_scalar(workload.image)}"
    yield '          command: [/bin/sh, -c, "rmdir /data/lost+found || true"]'
    yield "          volumeMounts:"
    yield "            - {name: data, mountPath: /data}"
    yield from security_lines(workload)


def _start_delay(description: Description, workload: WorkloadOptions, seconds: int) -> Iterator[str]:
    yield "        # The service can hang at its start while DNS still gives the other members its old address."
    yield "        - name: wait-for-dns"
    yield f"          image: {render_scalar(workload.image)}"
    yield f'          command: [/bin/sh, -c, "sleep {seconds}"]'
    yield from resource_lines(description, workload)
    yield from security_lines(workload)


def resource_lines(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the field `resources`, or comments that suggest it."""
    reason = "a node evicts pods without requests first; raise them as the data grows"
    if workload.resources:
        yield f"          resources:  # {reason}"
        yield from (f"            {flow_entry(key, value)}" for key, value in workload.resources.items())
    elif requests := plan_requests(description, workload):
        yield f"          # resources:  # {reason}"
        yield f"          #   {flow_entry('requests', requests)}"


def security_lines(workload: WorkloadOptions) -> Iterator[str]:
    """Yield the field `securityContext` of a restricted workload."""
    if workload.restricted:
        yield "          securityContext:"
        yield "            allowPrivilegeEscalation: false"
        yield "            capabilities: {drop: [ALL]}"
