"""A bind to a Service has one member that does not change, whatever happens to the pods behind it."""

import pytest

from tests.rings.binds.application import CLUSTER_IP, Application
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.core.selectable import selectable

BIND = "backend:service/web"
SECRET = 'port = 8080\npassword = "one"'
SUPPLIED = '[bind_exports.backend]\npassword = "mine"'


def only(address, **exports):
    """Return the history of a consumer whose templates have only ever read one member."""
    return [{"first": (address, exports), "members": {address: exports}, "leader": address}]


def started(config=SECRET, seed=1, **options):
    application = Application(seed)
    application.service()
    for _ in range(2):
        application.provider(config)
    consumer = application.consumer(BIND, **options)
    application.run(15)
    return application, consumer


@pytest.mark.parametrize("seed", range(3))
def test_consumer_reads_the_same_through_rollouts_and_restarts_of_the_controller(seed):
    application, consumer = started(seed=seed)
    other = application.consumer(BIND)
    application.roll_out(config=SECRET)
    application.start_controller()
    application.roll_out(config=SECRET)
    application.delete(other)
    application.stop_controller()
    application.roll_out(config=SECRET)
    application.start_controller()
    for address in application.providers():
        application.delete(address)
    application.run(60)
    assert application.rendered[consumer] == only(CLUSTER_IP, port=80, password="one")
    assert len([repair for repair in application.sent if repair.kind == "service-bind"]) == 2


@pytest.mark.parametrize("member_id", ["1" * 32, "e" * 32])
def test_restarted_container_gets_the_bind_again_and_ignores_that_of_its_predecessor(member_id):
    application, consumer = started()
    application.restart_container(consumer, member_id)
    application.run(60)
    assert application.rendered[consumer] == only(CLUSTER_IP, port=80, password="one")


def external(**options):
    """Return an application whose only pod binds to an external name, and that pod."""
    application = Application()
    application.service(type="ExternalName", externalName="db.example.com", clusterIP="", ports=[{"port": 5432}])
    return application, application.consumer(BIND, ("port", "password"), SUPPLIED, **options)


def serves(application, consumer):
    bind = application.bind(consumer)
    return bind and bind.leader and bind.members and application.lab.listening[consumer].healthy


@pytest.mark.parametrize("has_leader_topology", [False, True])
@pytest.mark.parametrize("start", [external, started], ids=["alone", "with peers"])
def test_consumer_starts_again_whatever_its_supervisor_has_saved(start, has_leader_topology):
    application, consumer = start(has_leader_topology=has_leader_topology)
    application.run(15)
    expected = application.rendered[consumer][-1]
    restarts = [("kill", 0, ""), ("terminate", 0, ""), ("terminate", 1, ""), ("kill", 1, "10.9.0.1")]
    for stop, downtime, new_address in [*restarts, ("terminate", 1, "10.9.0.2"), ("terminate", 1, "")]:
        application.restart_container(consumer, stop=stop, downtime=downtime, new_address=new_address)
        consumer = new_address or consumer
        application.run(15)
        assert serves(application, consumer), (stop, downtime, new_address)
        assert application.rendered[consumer][-1] == expected


def test_supervisor_that_has_lost_the_bind_in_a_restart_gets_it_again():
    application, consumer = started()
    application.lab.listening[consumer].panic(1)  # It has not stored its rumors yet.
    application.run(3)
    application.change(consumer, ready=False, unready_since=application.now)
    assert application.seconds_until(lambda: application.bind(consumer) and application.bind(consumer).leader) <= 6


@pytest.mark.parametrize("has_leader_topology", [False, True])
def test_pod_that_is_alone_in_its_ring_binds_to_an_external_name(has_leader_topology):
    application, consumer = external(has_leader_topology=has_leader_topology)
    application.run(60)
    assert application.rendered[consumer] == only("db.example.com", port=5432, password="mine")


def test_exports_change_once_when_no_ready_pod_has_the_old_ones():
    application, consumer = started()
    broken = application.provider('port = 8080\npassword = "broken"', ready_after=None)
    application.run(20)
    application.delete(broken)
    application.roll_out(config='port = 8080\npassword = "two"')
    assert [exports["password"] for _, exports in application.firsts(consumer)] == ["one", "two"]


def test_exports_follow_a_live_change_of_the_provider_and_of_the_consumer():
    application, consumer = started()
    for address in application.providers():
        application.configs[address] = 'port = 8080\npassword = "two"'
    assert application.seconds_until(lambda: application.first(consumer)[1]["password"] == "two") <= 25
    application.configs[consumer] = SUPPLIED
    application.change(consumer, config_generation="new")
    assert application.seconds_until(lambda: application.first(consumer)[1]["password"] == "mine") <= 6


@pytest.mark.parametrize(
    ("ports", "config", "port"),
    [
        ([{"port": 81, "targetPort": 9090}, {"port": 80, "targetPort": "http"}], "port = 8080", 80),
        ([{"port": 81, "targetPort": 9090}, {"port": 80, "targetPort": 8080}], 'port = "8080"', "80"),
        ([{"port": 443, "targetPort": "sidecar"}], "port = 8080", 443),
        ([{"port": 81}, {"port": 82}], "port = 8080", 8080),
    ],
)
def test_exported_port_becomes_the_port_of_the_service(ports, config, port):
    application = Application()
    application.service(ports=ports)
    application.provider(config)
    consumer = application.consumer(BIND)
    application.run(15)
    assert application.rendered[consumer] == only(CLUSTER_IP, port=port)


@pytest.mark.parametrize(
    ("spec", "problem"),
    [
        (None, BindProblem("backend", BindCause.SERVICE_MISSING, "web")),
        ({"clusterIP": "None"}, BindProblem("backend", BindCause.SERVICE_HEADLESS, "web")),
    ],
)
def test_broken_service_is_reported_and_stops_only_new_consumers(spec, problem):
    application, running = started()
    application.service(**spec) if spec else application.services.clear()
    new = application.consumer(BIND)
    application.run(30)
    assert (application.problems(running), application.problems(new)) == ([problem], [problem])
    assert (application.rendered[running], application.bind(new)) == (only(CLUSTER_IP, port=80, password="one"), None)
    application.service(clusterIP="10.96.0.81")
    application.run(3)
    assert application.first(running) == application.first(new) == ("10.96.0.81", {"port": 80, "password": "one"})


def test_missing_export_is_reported_and_stops_only_new_consumers():
    application, running = started(required=("port", "password"))
    application.roll_out()
    new = application.consumer(BIND, ("port", "password"))
    application.run(15)
    problem = BindProblem("backend", BindCause.EXPORT_MISSING, "web", ("password",))
    assert (application.problems(running), application.problems(new)) == ([problem], [problem])
    assert (application.rendered[running], application.bind(new)) == (only(CLUSTER_IP, port=80, password="one"), None)


@pytest.mark.parametrize(("seconds", "passwords"), [(10, ["one"]), (25, [None, "one"])])
def test_consumer_waits_for_a_pending_provider_for_a_while_and_no_export_is_called_missing(seconds, passwords):
    application = Application()
    application.service()
    application.pending_provider()
    consumer, needy = application.consumer(BIND), application.consumer(BIND, ("port", "password"))
    application.run(seconds)
    assert (application.result.bind_problems, application.bind(needy)) == ({}, None)
    application.provider(SECRET)
    application.run(8)
    assert [exports.get("password") for _, exports in application.firsts(consumer)] == passwords
    assert application.rendered[needy] == only(CLUSTER_IP, port=80, password="one")


@pytest.mark.parametrize("exists", [True, False])
def test_consumer_learns_nothing_about_a_service_of_another_namespace(exists):
    application = Application()
    if exists:
        application.service(namespace="other")
    application.provider(SECRET)  # It has the same labels, in the consumer's namespace.
    waiting = application.consumer(f"{BIND}.other")
    supplied = application.consumer(f"{BIND}.other", config="[bind_exports.backend]\nport = 81")
    application.run(15)
    assert application.problems(waiting) == [BindProblem("backend", BindCause.EXPORT_MISSING, "web", ("port",))]
    assert application.rendered[supplied] == only("web.other.svc.cluster.local", port=81)


def test_exports_cross_namespaces_within_a_shared_ring():
    application = Application()
    application.service(namespace="other")
    application.provider(SECRET, namespace="other")
    consumer = application.consumer(f"{BIND}.other")
    application.run(15)
    assert application.rendered[consumer] == only("web.other.svc.cluster.local", port=80, password="one")


@pytest.mark.parametrize("key", [None, b"b" * 32])
def test_exports_never_reach_a_pod_with_another_key(key):
    application = Application()
    application.service()
    application.provider(SECRET, key=b"a" * 32)
    consumers = [application.consumer(BIND, key=key), application.consumer(key=key)]
    application.make_old(100)
    application.run(30)
    assert [application.first(consumer) for consumer in consumers] == [(CLUSTER_IP, {"port": 80}), None]


def test_pod_with_too_many_labels_takes_no_memory():
    assert not selectable({f"label-{number}": "value" for number in range(10_000)}, []).labels
