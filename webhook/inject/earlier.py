"""The choices of an earlier injection that a new one keeps, whatever other webhooks have done to the pod since."""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping
from webhook.inject import known_scripts
from webhook.inject.record import InjectionRecord
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.uninject import PROBES, has_edited_timing, is_emptied


class EarlierChoices(NamedTuple):
    """What a new injection must know about the earlier one. The defaults describe a pod that was never injected."""

    container: str = ""
    probes: frozenset[str] = frozenset()
    """The fields of the injected probes. After a service mesh has rewritten one, it looks like the user's own."""

    startup_probe: Mapping[str, Any] = MappingProxyType({})
    """The container's present startup probe."""

    startup_script: ScriptFacts = NO_SCRIPT
    """What the command of that probe does."""

    avoids_sleep_action: bool = False
    """Whether another webhook has dropped the `sleep` action of the injected hook, in this call or an earlier one."""

    wrapper: tuple[str, ...] = ()
    """The words that another webhook has put before the container's command."""

    edited_timeouts: Mapping[str, int] = MappingProxyType({})
    """The timeout of each injected probe whose timing the user has edited, by its field."""

    waits_for_ring: bool = False

    @classmethod
    def from_container(
        cls, container: Mapping[str, Any], record: InjectionRecord, wrapper: tuple[str, ...]
    ) -> EarlierChoices:
        hook = mapping(mapping(container, "lifecycle"), "preStop")
        has_hook = "preStop" in mapping(container, "lifecycle") and "preStop" in record.added.get("lifecycle", ())
        only_sleeps = "exec" in hook and known_scripts.of_pre_stop_hook(hook, record) == NO_SCRIPT
        startup_probe = mapping(container, "startupProbe")
        edited = [name for name in PROBES if has_edited_timing(container, name, record)]
        return cls(
            container=record.container,
            probes=frozenset(filter(record.has_created, PROBES)),
            startup_probe=startup_probe,
            startup_script=known_scripts.of_startup_probe(startup_probe, record),
            avoids_sleep_action=has_hook and (is_emptied(hook) or only_sleeps),
            wrapper=wrapper,
            edited_timeouts={name: _timeout(container[name]) for name in edited},
            waits_for_ring=any(
                facts and facts.waits_for_ring for facts in map(ScriptFacts.from_json, record.scripts.values())
            ),
        )


def _timeout(probe: Mapping[str, Any]) -> int:
    """Return the timeout that the kubelet applies. The API server replaces a missing one, or 0, by one second."""
    seconds = probe.get("timeoutSeconds")
    return max(1, seconds) if type(seconds) is int else 1


NO_EARLIER_CHOICES = EarlierChoices()
