"""Build Supervisors with their reports. The one in pod N has the member id "idN", and a higher N is a newer pod."""

from dataclasses import replace

import orjson

from testbed.rings.model.pods import NOW, numbered_pod
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.binds.views import View, Views
from webhook.rings.core.selectable import selectable
from webhook.rings.gossip.reported import MembershipEntry, ReportedState
from webhook.rings.gossip.reported_services import Bind, LoadedService, ReportedGroup
from webhook.rings.gossip.rumors import Health, ServiceRumor, SysInfo
from webhook.rings.observation.supervisors import LiveSupervisor

WEB, PROXY, CLUSTER_IP = "web.default", "proxy.default", "10.96.0.80"
HTTP = {"name": "http", "port": 80, "targetPort": "http"}
METRICS = {"name": "metrics", "port": 9100}


def labels(port_name="http", **values):
    return selectable({"app": "web", **values}, [{"ports": [{"name": port_name, "containerPort": 8080}]}])


def service(**spec):
    defaults = {"clusterIP": CLUSTER_IP, "selector": {"app": "web"}, "ports": [HTTP]}
    return bound_service({"metadata": {"namespace": "shop", "name": "web"}, "spec": defaults | spec})


def rumor(number, group=WEB, exports=None, **fields):
    """Return the Service rumor of the Supervisor in a pod."""
    pod = numbered_pod(number)
    text = orjson.dumps({"port": 8080} if exports is None else exports)
    return replace(ServiceRumor(f"id{number}", group, 1, "acme/web", SysInfo(pod.address, pod.name), text), **fields)


def entry(number, health=Health.ALIVE, incarnation=0):
    """Return a member list with one entry."""
    return {f"id{number}": MembershipEntry(numbered_pod(number).address, incarnation, health)}


def member(number, group=WEB, *, binds=(), exports=None, knows=(), members=None, elections=(), **fields):
    """Return a probed Supervisor that has announced its service, and has the rumors in `knows`."""
    defaults = {"running_since": NOW - 1000 + number, "service_group": group}
    pod = numbered_pod(number, **defaults | ({"selectable": labels()} if group == WEB else {}) | fields)
    rumors, member_id = [rumor(number, group, exports), *knows], f"id{number}"
    groups = {}
    for name in {known.group for known in rumors}:
        by_member = {known.member: known for known in rumors if known.group == name}
        incarnations = {known.member: known.incarnation for known in by_member.values()}
        groups[name] = ReportedGroup(incarnations, by_member[min(by_member)], by_member.get(member_id))
    report = ReportedState(members or {}, {election.group: election for election in elections}, services=groups)
    return LiveSupervisor(pod, member_id, reported=report, service=LoadedService(group, tuple(binds)))


def group_consumer(number=9, **options):
    """Return a Supervisor that binds to the group of the providers."""
    return member(number, PROXY, binds=[Bind("backend", WEB)], **options)


TARGET = ServiceBind("backend", "web", "shop")
BIND = Bind("backend", TARGET.group(numbered_pod(9).uid), ("port",))


def service_consumer(**options):
    """Return the Supervisor in pod 9, which binds to the Service of the providers."""
    return member(9, PROXY, binds=[BIND], service_binds=(TARGET,), cluster_domain="cluster.local", **options)


def unprobed(supervisor):
    return replace(supervisor, reported=None)


def with_report(supervisor, **fields):
    return replace(supervisor, reported=replace(supervisor.reported, **fields))


def with_digest(supervisor, digest):
    """Return a Supervisor whose service has another configuration."""
    return replace(supervisor, service=replace(supervisor.service, digest=digest))


def view_of(supervisor):
    return View.from_report(supervisor, supervisor.reported, NOW)


def views_of(*supervisors):
    views = Views()
    views.update(supervisors, NOW)
    return views
