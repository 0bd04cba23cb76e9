"""Warn about ports that the proxy of a service mesh intercepts.

The proxy accepts every connection, even if nothing listens behind it (testbed/admission.md#service-meshes).
"""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.objects.raw import mapping
from webhook.inject.annotations.spec import listen_port
from webhook.inject.mesh import find_bypass, has_proxy


def _check_supervisor_ports(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a proxy between the controller and the Supervisor."""
    spec, bypass = reviewed.outcome.spec, find_bypass(reviewed.template, reviewed.context)
    if spec and spec.in_ring and bypass:
        ports = (spec.options.http_port, listen_port(spec.options))
        if proxied := [str(port) for port in ports if not bypass.includes(port)]:
            yield {"ports": ",".join(proxied), "annotation": bypass.annotation}


def _check_ready_port(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find an injected `tcpSocket` probe that reaches a proxy which only the namespace requests.

    The engine warns when it sees the proxy. In this case, that is only in the pods, whose warnings no person reads.
    """
    spec, bypass = reviewed.outcome.spec, find_bypass(reviewed.template, reviewed.context)
    if not (spec and bypass) or spec.options.ready_port == "auto" or has_proxy(reviewed.template):
        return
    if reviewed.container.get("startupProbe") or (reviewed.outcome.shell and reviewed.outcome.shell.path):
        return
    port = mapping(mapping(reviewed.injected_container, "startupProbe"), "tcpSocket").get("port")
    if port and not bypass.includes(port):
        yield {}


MESH_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.SUPERVISOR_BEHIND_PROXY: _check_supervisor_ports,
    ApplyWarning.READY_PORT_BEHIND_PROXY: _check_ready_port,
}
