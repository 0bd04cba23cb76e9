"""Find out what a script in a pod does.

The record of the injection has the answer. Pods from before 0.11.0 lack it there, and so does a script that a user has
edited or copied. These are recognized by commands that all of those releases have written.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any

from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.inject.record import InjectionRecord
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts, key_of

_PORTS = re.compile(r"^for port in ((?:\d{1,5} )*\d{1,5});", re.MULTILINE)
_SLEEP = re.compile(r"sleep ([0-9]{1,9})\n")
_STOP = re.compile(r" --shutdown-timeout ([0-9]{1,19}) &&")
_HANDOVER = re.compile(r"\(now - since\)\) -lt ([0-9]{1,9}) ")
_LAST_REQUEST_SECONDS = 3
"""In those releases, the wait for a handover could end with one more request."""


def of_startup_probe(probe: Mapping[str, Any], record: InjectionRecord | None) -> ScriptFacts:
    return _look_up(_script_in(probe), record, _recognize_startup_script)


def of_pre_stop_hook(hook: Mapping[str, Any], record: InjectionRecord | None) -> ScriptFacts:
    return _look_up(_script_in(hook), record, _recognize_stop_script)


def of_launch_script(pod: Mapping[str, Any], record: InjectionRecord | None) -> ScriptFacts:
    return _look_up(string(annotations_of(pod), LAUNCH_SCRIPT), record, _recognize_launch_script)


def _script_in(handler: Mapping[str, Any]) -> str:
    return str(next(reversed(sequence(mapping(handler, "exec"), "command")), ""))


def _look_up(script: str, record: InjectionRecord | None, recognize: Callable[[str], ScriptFacts]) -> ScriptFacts:
    if not script:
        return NO_SCRIPT
    return (record and ScriptFacts.from_json(record.scripts.get(key_of(script)))) or recognize(script)


def _recognize_startup_script(script: str) -> ScriptFacts:
    if not script.startswith("exec 2>/dev/null"):
        return NO_SCRIPT
    match = _PORTS.search(script)
    ports = tuple(map(int, match[1].split())) if match else ()
    return ScriptFacts(checks_process=True, ports=ports, requires_ports=bool(ports) and "[ $age -lt " not in script)


def _recognize_stop_script(script: str) -> ScriptFacts:
    sleep, handover, stop = _SLEEP.match(script), _HANDOVER.search(script), _STOP.search(script)
    if not sleep or not (handover or stop):
        return NO_SCRIPT
    return ScriptFacts(
        sleep_seconds=int(sleep[1]),
        handover_seconds=int(handover[1]) + _LAST_REQUEST_SECONDS if handover else 0,
        stop_seconds=int(stop[1]) if stop else 0,
    )


def _recognize_launch_script(script: str) -> ScriptFacts:
    return ScriptFacts(
        renews_member_id="rm -f MEMBER_ID " in script,
        rejoins="unnoticed()" in script,
        orders_member_ids="|| fresh=yes" in script,
        fills_config="habitat.sh/config-from-env" in script,
        waits_for_ring="awaited-members" in script,
    )
