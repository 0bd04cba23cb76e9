"""Build the responses of a Supervisor's HTTP gateway, with only the keys that this project reads.

They show the state at the last run of the main loop, up to a second ago.
"""

from collections.abc import Collection, Mapping
from typing import Any

from testbed.supervisor.running.election import Election, Status
from testbed.supervisor.running.gossip import AppliedEntry, Known, ServiceEntry
from testbed.supervisor.running.peersfile import GOSSIP_PORT
from testbed.supervisor.running.service import ProcessStatus

HEALTH = ("Alive", "Suspect", "Confirmed", "Departed")
HOOKS = ("file-updated", "health-check", "init", "reconfigure", "suitability")
STATUS = {Status.RUNNING: "Running", Status.NO_QUORUM: "NoQuorum", Status.FINISHED: "Finished"}
CENSUS_STATUS = {
    Status.RUNNING: "ElectionInProgress",
    Status.NO_QUORUM: "ElectionNoQuorum",
    Status.FINISHED: "ElectionFinished",
}


def butterfly(
    known_members: Mapping[str, Known],
    known_elections: Mapping[str, Election],
    services: Mapping[str, Mapping[str, ServiceEntry]],
) -> dict[str, Any]:
    """Return the response to GET /butterfly. `services` has the Service rumors by member and group."""
    members = {identity: _member(identity, known) for identity, known in known_members.items()}
    health = {identity: HEALTH[known.health] for identity, known in known_members.items()}
    elections = {group: {"election": _election(election)} for group, election in known_elections.items()}
    rumors: dict[str, dict[str, Any]] = {}
    for entry in (entry for entries in services.values() for entry in entries.values()):
        fields = {"incarnation": entry.incarnation, "package": entry.package, "cfg": entry.exports, "sys": entry.sys}
        rumors.setdefault(entry.group, {})[entry.member] = fields
    return {
        "member": {"members": members, "health": health},
        "membership": {identity: member | {"health": health[identity]} for identity, member in members.items()},
        "service": {"list": rumors},
        "election": {"list": elections},
    }


def applied_stores(entries: Collection[AppliedEntry]) -> dict[str, Any]:
    """Return the part of that response with configurations and files."""
    configs, files = dict[str, Any](), dict[str, Any]()
    for entry in entries:
        fields = {"from_id": entry.sender, "incarnation": entry.incarnation, "encrypted": entry.encrypted}
        if entry.file is None:
            configs[entry.group] = {"service_config": fields | {"config": list(entry.content)}}
        else:
            files.setdefault(entry.group, {})[entry.file] = fields | {"body": list(entry.content)}
    return {"service_config": {"list": configs}, "service_file": {"list": files}}


def _member(identity: str, known: Known) -> dict[str, Any]:
    address, _, port = known.address.partition(":")
    ports = dict.fromkeys(("swim_port", "gossip_port"), int(port or GOSSIP_PORT))
    return {"id": identity, "incarnation": known.incarnation, "address": address, **ports}


def _election(election: Election) -> dict[str, Any]:
    return {
        "member_id": election.leader,
        "service_group": election.group,
        "term": election.term,
        "suitability": election.suitability,
        "status": STATUS[election.status],
        "votes": list(election.votes),
    }


def services(
    group: str, sys: Mapping[str, Any], hooks: Collection[str], status: ProcessStatus, epoch: float, **fields: Any
) -> list[dict[str, Any]]:
    """Return the response to GET /services. `epoch` is the time at which the clock started."""
    last_state = None
    if (last := status.last_exit) is not None:
        last_state = {"pid": last.pid, "termination_reason": last.reason, "terminated_at": int(epoch + last.noticed_at)}
    is_up = status.pid is not None
    return [
        {
            "service_group": group,
            "initialized": is_up,
            "sys": {**sys, "gossip_port": GOSSIP_PORT},
            "hooks": {name.replace("-", "_"): {} if name in hooks else None for name in HOOKS},
            "process": {
                "pid": status.pid,
                "state": "up" if is_up else "down",
                "state_entered": int(epoch + status.since),
            },
            "restart_count": status.restart_count,
            "last_process_state": last_state,
            **fields,
        }
    ]


def census(identity: str, group: str, election: Election | None, leader: str | None) -> dict[str, Any]:
    """Return the response to GET /census. `leader` is the winner of the last election that has finished."""
    status = CENSUS_STATUS[election.status] if election else "None"
    return {
        "local_member_id": identity,
        "census_groups": {group: {"service_group": group, "election_status": status, "leader_id": leader}},
    }
