"""Note the groups that have values or files which only their ring stores."""

from __future__ import annotations

from collections.abc import Iterator

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import PREFIX
from webhook.common.text import join_names, pluralize
from webhook.diagnosis.status.facts import RingFacts
from webhook.rings.core.pods import full_name


def check_applied(facts: RingFacts) -> Iterator[Finding]:
    for group, has_values, files in facts.reported_health.applied if facts.reported_health else ():
        pods = [pod for pod in facts.active_pods if pod.service_group == group and pod.gossips]
        if not pods:
            continue
        stored = ["values from hab config apply"] if has_values else []
        stored += [f"{pluralize(files, 'file')} from hab file upload"] if files else []
        message = f"{group} has {' and '.join(stored)}; these override the manifest, and end with the ring's last pod"
        advice = RingCode.STORED_ONLY_IN_RING.advice
        if early := sorted({p.workload.argument for p in pods if not (p.waits_for_ring or p.has_leader_topology)}):
            cure = f'set {PREFIX}wait-for-ring: "true" on the pod template'
            risk = "can serve before they have them, and keep the defaults if an init hook copies the configuration"
            advice = f"New pods of {join_names(early)} {risk}: {cure}. {advice}"
        yield Finding(RingCode.STORED_ONLY_IN_RING, message, tuple(map(full_name, pods)), advice=advice)
