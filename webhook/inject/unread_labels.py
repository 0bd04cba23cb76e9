"""Find settings that were written as labels, where nothing reads them."""

from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import INJECTED, PREFIX
from webhook.common.objects.raw import annotations_of, mapping
from webhook.inject.annotations.options import BY_NAME, WORKLOAD_OPTIONS
from webhook.inject.membership import DISCOVERY_LABEL, INJECTED_LABELS, RING_LABEL

_KEYS = frozenset({*(PREFIX + name for name in BY_NAME), *WORKLOAD_OPTIONS})
_OPT_INS = frozenset(PREFIX + name for name in ("service", "package", "inject"))


def settings_in_labels(pod: Mapping[str, Any], workload: Mapping[str, Any]) -> list[str]:
    """Return the labels of a pod or its workload that have the name of an annotation that neither of them has.

    A template may repeat the injected labels for a selector. The engine refuses those whose value is not in effect.
    """
    labels, own = (mapping(mapping(each, "metadata"), "labels") for each in (pod, workload))
    annotations = {**annotations_of(workload), **annotations_of(pod)}
    checked = INJECTED_LABELS if INJECTED in annotations else INJECTED_LABELS - {DISCOVERY_LABEL}
    if _OPT_INS.isdisjoint(annotations) and RING_LABEL not in labels:  # A hand-written Supervisor has the ring's label.
        checked -= _OPT_INS
    keys = (key for key in {**labels, **own} if key in _KEYS and key not in annotations)
    return [key for key in keys if key not in checked or key not in labels]
