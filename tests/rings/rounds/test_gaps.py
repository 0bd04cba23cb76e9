"""A Supervisor gets a change only at a time when it acts on it."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import numbered_pod
from testbed.supervisor.running.service import Package
from tests.rings.newcomers.test_newcomers import CONFIG, FILE, OF_PROXY, OLD, VALUE, has_everything, ring
from webhook.rings.gossip.reported import Election, Process, ReportedState, SupervisorIdentity
from webhook.rings.gossip.reported_applied import MAX_CONTENT_BYTES
from webhook.rings.gossip.reported_services import LoadedService, parse_loaded_service
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor
from webhook.rings.messages import applied_copies
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.rounds.gaps import would_be_missed

SLOW_INIT = Package(hooks=frozenset({"init", "file-updated"}), init_steps=3)
ENDLESS_INIT = replace(SLOW_INIT, init_steps=10_000)


def start(application, create="provider", package=SLOW_INIT, ready_after=None, **options):
    return application.lab.listening[getattr(application, create)(package=package, ready_after=ready_after, **options)]


def has_acted(supervisor):
    return VALUE in supervisor.config_at_init and supervisor.service.runs and supervisor.file_updates == 1


@pytest.mark.parametrize(("init_steps", "ready_after"), [(0, 4), (3, 0), (12, None)])
def test_value_and_file_follow_the_start_whenever_the_pod_is_ready(init_steps, ready_after):
    application = ring(OLD, size=1)
    new = start(application, package=replace(SLOW_INIT, init_steps=init_steps), ready_after=ready_after)
    assert application.seconds_until(lambda: has_acted(new)) <= 2 * init_steps + 9


def test_reload_hook_of_supervisor_1_counts_as_a_reconfigure_hook():
    hooks = {"init": {}, "reconfigure": None}
    services = [{"service_group": "web.default", "hooks": hooks | {"reload": hook}} for hook in ({}, None)]
    assert [parse_loaded_service(service).has_reconfigure_hook for service in services] == [True, False]


def test_value_precedes_the_start_if_no_restart_would_follow_it():
    application = ring(OLD, size=1)
    new = start(application, package=Package(hooks=frozenset({"init", "reconfigure"}), init_steps=12))
    application.seconds_until(lambda: new.service.runs)
    assert VALUE in new.service.config


def test_value_follows_the_start_if_it_has_restarted_another_member_in_spite_of_its_hook():
    package = Package(hooks=frozenset({"init", "reconfigure"}), init_steps=12, has_config_in_init=True)
    application = ring(OLD, entries=(), size=1, package=package)
    application.lab.listening[application.providers()[0]].receive_applied(CONFIG)
    application.run(60)
    new = start(application, package=package)
    assert application.seconds_until(lambda: VALUE in new.config_at_init) < 20


def test_value_does_not_precede_the_file_that_it_may_name():
    application = ring(OLD, size=1)
    new = start(application, package=replace(SLOW_INIT, hooks=SLOW_INIT.hooks | {"reconfigure"}, init_steps=12))
    assert application.seconds_until(lambda: VALUE in new.service.config) < 20
    assert (new.applied_census.files, new.file_updates) == ({"page": FILE.content}, 1)


@pytest.mark.parametrize("former_members", [0, OLD])
@pytest.mark.parametrize("hooks", [(), ("init",), ("reconfigure",), ("init", "reconfigure")])
@pytest.mark.parametrize("waits", [False, True])
def test_round_names_each_pod_whose_hooks_may_have_missed_the_value(former_members, hooks, waits):
    application = ring(former_members, size=1, waits_for_ring=True)
    package = Package(hooks=frozenset(hooks), init_steps=12 if "init" in hooks else 0)
    new = [start(application, package=package, waits_for_ring=waits) for _ in range(10)]
    application.run(90)
    # Only a service that has had the value in its last `init` hook has it for certain.
    unsure = [s for s in new if hooks and VALUE not in s.config_at_init]
    assert {pod.address for pod in application.result.without_values} == {s.address for s in unsure}
    assert bool(unsure) == (not waits and ("reconfigure" in hooks or (bool(hooks) and not former_members)))


@pytest.mark.parametrize("is_strict", [True, False])
@pytest.mark.parametrize("bind", ["backend:service/web", "backend:web.default"])
def test_consumer_acts_on_both_and_starts_once_if_it_waits_for_its_bind(bind, is_strict):
    application = ring(OLD, OF_PROXY, size=1)
    application.service()
    new = start(application, "consumer", bind=bind, waits_for_binds=is_strict)
    assert application.seconds_until(lambda: new.bind("backend")) <= 3
    assert application.seconds_until(lambda: has_acted(new)) <= 15
    assert (new.service.status.last_exit is None) == is_strict


@pytest.mark.parametrize("option", ["waits_for_ring", "has_leader_topology"])
def test_service_that_waits_has_everything_in_its_first_init_hook(option):
    application = ring(OLD, **{option: True})
    new = start(application, **{option: True})
    assert application.seconds_until(lambda: new.config_at_init) < 10
    assert (VALUE in new.config_at_init, new.applied_census.files) == (True, {"page": FILE.content})


@pytest.mark.parametrize(
    ("package", "seconds"),
    [
        (replace(SLOW_INIT, exits_after=0), 9),
        (replace(ENDLESS_INIT, hooks=frozenset({"init"})), 3),
        (ENDLESS_INIT, 36),
    ],
)
def test_service_that_cannot_start_without_its_file_gets_it(package, seconds):
    application = ring(OLD, size=1)
    application.lab.listening[application.providers()[0]].push = lambda: None
    new = start(application, package=package)
    assert application.seconds_until(lambda: new.applied_census.files) <= seconds


def test_wait_does_not_begin_again_when_a_probe_restarts_the_container():
    application = ring(OLD, size=1)
    application.lab.listening[application.providers()[0]].push = lambda: None
    address = start(application, package=ENDLESS_INIT).address
    application.run(20)
    application.restart_container(address, "b" * 32)
    assert application.seconds_until(lambda: len(application.lab.listening[address].applied) == 2) <= 15


@pytest.mark.parametrize("large_files", [0, 40])
def test_nothing_is_lost_if_the_only_holder_ends_during_the_init_hook(large_files):
    large = [replace(FILE, file=f"z{n}", content=bytes([n]) * MAX_CONTENT_BYTES) for n in range(large_files)]
    application = ring(OLD, [CONFIG, FILE, *large], size=1)
    new = start(application, package=replace(SLOW_INIT, init_steps=10))
    application.run(4)
    application.delete(application.providers()[0])
    application.run(30)
    assert (has_everything(new), VALUE in new.config_at_init, len(new.applied)) == (True, True, 2 + large_files)


@pytest.mark.parametrize(
    ("finished", "file", "is_missed"), [(False, None, True), (False, "a", False), (True, None, False)]
)
def test_running_service_misses_a_value_during_an_election(finished, file, is_missed):
    report = ReportedState({}, {"web.default": Election("web.default", 2, "a", finished)})
    member = LiveSupervisor(numbered_pod(1, has_leader_topology=True), "a", reported=report)
    [message] = applied_copies(member, [AppliedRumor(AppliedName("web.default", file), 1, "b", False, b"")])
    identity = SupervisorIdentity("a", process=Process(30, 0, False), service=LoadedService("web.default"))
    assert would_be_missed(message, identity) == is_missed


@pytest.mark.parametrize("change", ["first", "members", "service"])
def test_change_of_a_bind_follows_the_start(change):
    application = ring(OLD, entries=(), size=2)
    application.service()
    bind = "backend:service/web" if change == "service" else "backend:web.default"
    new = start(application, "consumer", replace(SLOW_INIT, init_steps=8), bind=bind)
    application.run(4)
    read = application.members if change == "members" else application.first
    at_init = read(new.address)
    if change == "first":
        application.change(at_init[0], terminating_or_finished=True)
    elif change == "members":
        application.provider()
    else:
        application.service(clusterIP="10.96.0.81")
    assert application.seconds_until(lambda: read(new.address) != at_init) < 15
    assert new.service.runs
