"""Choose the resource requests of a public plan, and say so if its memory does not fit its Java heap."""

import math
import re
from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import mapping
from webhook.common.text import join_names
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import config_value

_JAVA_SIZE = re.compile(r"([0-9]{1,15})([KMGT]?)")
_MIB = 2**20
_MIN_BYTES_BESIDE_HEAP = 512 * _MIB


def plan_requests(description: Description, workload: WorkloadOptions) -> Mapping[str, str]:
    """Return the resources that a small instance is known to need."""
    if not (workload.database or workload.cluster or workload.is_recommended):
        return {}
    memory = _memory_for_heap(description, workload)
    return {**workload.plan.requests, "memory": memory} if memory else workload.plan.requests


def choose_resources(description: Description, workload: WorkloadOptions, existing: Existing) -> Mapping[str, Any]:
    """Request resources only for a new group: a pod that is bound to the node of its volume might no longer fit."""
    needed = plan_requests(description, workload)
    if not (workload.database or needed):
        return {}  # `own_edits` keeps those of a running workload.
    if (limited := existing.limited_resources) is None:
        return mapping(existing.workload.container, "resources")
    requests = {name: amount for name, amount in needed.items() if name not in limited}
    return {"requests": requests} if requests else {}


def request_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Name the requests that the manifest lacks only because it could be applied to any namespace."""
    if (limited := existing.limited_resources) is None:
        return
    requests = mapping(workload.resources, "requests")
    if omitted := [name for name in plan_requests(description, workload) if name not in {*limited, *requests}]:
        yield (
            f"the manifest requests no {' or '.join(omitted)}, because it could be applied to another namespace, whose "
            f"LimitRange may refuse the pods: add --namespace {existing.namespace}"
        )


def memory_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    memory = _memory_for_heap(description, workload)
    resources = workload.resources or mapping(existing.workload.container, "resources")
    limit = mapping(resources, "limits").get("memory")
    amounts = {"requests": mapping(resources, "requests").get("memory", limit), "limits": limit or memory}
    if low := [key for key, amount in amounts.items() if parse_quantity(amount) < parse_quantity(memory)]:
        fields = join_names([f"resources.{key}.memory" for key in low])
        yield f"to make room for the heap of {workload.plan.heap_setting}, set {fields} to {memory}"


def _memory_for_heap(description: Description, workload: WorkloadOptions) -> str:
    """Return twice the heap (Elasticsearch's reference, "Setting the heap size"), or "" if no heap is known."""
    setting = workload.plan.heap_setting
    size = setting and _JAVA_SIZE.fullmatch(str(config_value(workload.effective_config(description), setting)).upper())
    if not size:
        return ""
    heap = parse_quantity(f"{size[0]}i" if size[2] else size[0])
    mebibytes = math.ceil((heap + max(heap, _MIN_BYTES_BESIDE_HEAP)) / _MIB)
    return f"{mebibytes}Mi" if mebibytes % 1024 else f"{mebibytes // 1024}Gi"
