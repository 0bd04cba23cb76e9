"""The members of a StatefulSet resolve each other through the cluster's DNS."""

from testbed.node.pods import Pods, deployment, inject, pod, temporary_namespace


def test_members_resolve_each_other_before_they_are_ready(cluster):
    template = pod("web", resolve_members="true", discovery="none")
    template["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 1}}
    members = deployment(template, replicas=2) | {"kind": "StatefulSet"}
    members["spec"] |= {"serviceName": "web-members", "podManagementPolicy": "Parallel"}
    spec = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": "web"}}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web-members"}, "spec": spec}
    with temporary_namespace(cluster) as namespace:
        pods = Pods(cluster, namespace)
        pods.apply(inject([service, members], namespace))

        def resolves(name, other):
            # wget prints the address before it connects, and uses the resolver of the C library, as services do.
            output = cluster.run_kubectl("exec", "-n", namespace, name, "--", "wget", f"http://{other}:1/").stderr
            found = cluster.get("pods", "-n", namespace)["items"]
            return any(f"({p['status'].get('podIP')}:1)" in output for p in found if p["metadata"]["name"] == other)

        cluster.wait("both names", lambda: resolves("web-0", "web-1") and resolves("web-1", "web-0"), seconds=120)
        assert not pods.is_ready("web-0")
        assert not pods.is_ready("web-1")
