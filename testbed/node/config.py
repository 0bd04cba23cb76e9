"""Write the certificates and configuration files of a cluster with real kubelets.

A node's programs run in its folder, so relative paths refer to it.
"""

import json
from collections.abc import Sequence
from pathlib import Path

from testbed.controlplane import config
from testbed.controlplane.pki import Authority, signing_key
from testbed.node import network
from testbed.node.busybox import SANDBOX_IMAGE
from testbed.node.network import CONTROL_PLANE_ADDRESS
from testbed.node.requirements import CNI_PLUGINS

API_PORT, REGISTRY_PORT = 6443, 5000
API_URL = f"https://{CONTROL_PLANE_ADDRESS}:{API_PORT}"
REGISTRY = f"127.0.0.1:{REGISTRY_PORT}"
"""The registry's name. On the control plane's node, it is an address, and the workers have a mirror for it."""
DOMAIN = "cluster.local"

_CONTAINERD = """\
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{sandbox}"
disable_apparmor = true
restrict_oom_score_adj = true  # Root may lack CAP_SYS_RESOURCE in a sandbox.
cni = {{ bin_dir = "{plugins}", conf_dir = "{folder}/cni" }}
registry = {{ config_path = "{folder}/registries" }}
"""
_COREFILE = """\
.:53 {{
    bind {address}
    errors
    kubernetes {domain} in-addr.arpa ip6.arpa {{
        kubeconfig {kubeconfig} habitat-test
        pods insecure
    }}
}}
"""


def write_user(authority: Authority, path: Path, user: str, *groups: str) -> Path:
    """Write the kubeconfig of a user."""
    client = authority.client(f"{path.parent.name}-{path.stem}", user=user, groups=groups)
    return config.write_kubeconfig(path, url=API_URL, ca=authority.certificate, client=client)


def write_node(authority: Authority, folder: Path, number: int, cgroup: str) -> None:
    """Write the files of containerd, the kubelet, and kube-proxy."""
    name, address = folder.name, network.address(number)
    serving = authority.server(name, names=[name], addresses=[address])
    write_user(authority, folder / "kubelet.kubeconfig", f"system:node:{name}", "system:nodes")
    kubelet = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": address,
        "cgroupRoot": f"/{cgroup}",
        "clusterDomain": DOMAIN,
        "clusterDNS": [CONTROL_PLANE_ADDRESS],
        "resolvConf": "",
        "tlsCertFile": str(serving.certificate),
        "tlsPrivateKeyFile": str(serving.key),
        "authentication": {"x509": {"clientCAFile": str(authority.certificate)}},
        "failSwapOn": False,
        "failCgroupV1": False,  # From 1.35, the kubelet otherwise refuses to start on a machine with cgroup v1.
        # The disk belongs to the real machine, so its free space must neither evict pods nor delete images.
        "evictionHard": {"memory.available": "100Mi"},
        "imageGCHighThresholdPercent": 100,
        "registerWithTaints": []
        if number
        else [{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}],
    }
    proxy = {
        "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
        "kind": "KubeProxyConfiguration",
        "mode": "nftables",
        "featureGates": {"NFTablesProxyMode": True},  # It is off by default in Kubernetes 1.30.
        "clusterCIDR": network.POD_ADDRESSES,
        "clientConnection": {
            "kubeconfig": str(write_user(authority, folder / "proxy.kubeconfig", "system:kube-proxy"))
        },
        # With zeros, kube-proxy leaves the kernel's parameters alone.
        "conntrack": {"maxPerCore": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"},
    }
    addresses = {
        "type": "host-local",
        "subnet": network.pod_addresses(number),
        "routes": [{"dst": "0.0.0.0/0"}],
        "dataDir": "/run/cni-addresses",  # A boot frees all addresses.
    }
    bridge = {"type": "bridge", "bridge": "cni0", "isGateway": True, "hairpinMode": True, "ipam": addresses}
    mirror = f'[host."http://{CONTROL_PLANE_ADDRESS}:{REGISTRY_PORT}"]\n'
    files = {
        "kubelet.json": json.dumps(kubelet),
        "proxy.json": json.dumps(proxy),
        "containerd.toml": _CONTAINERD.format(sandbox=SANDBOX_IMAGE, plugins=CNI_PLUGINS, folder=folder),
        "cni/pods.conflist": json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]}),
        f"registries/{REGISTRY}/hosts.toml": mirror,
        f"registries/{CONTROL_PLANE_ADDRESS}:{REGISTRY_PORT}/hosts.toml": mirror,
    }
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)


def apiserver_flags(authority: Authority, folder: Path, extra: Sequence[str]) -> list[str]:
    serving = authority.server(
        "apiserver",
        names=["kubernetes", "kubernetes.default", "kubernetes.default.svc", f"kubernetes.default.svc.{DOMAIN}"],
        addresses=[CONTROL_PLANE_ADDRESS, config.FIRST_SERVICE_ADDRESS],
    )
    client = authority.client("apiserver-client", user="kube-apiserver", groups=["system:masters"])
    for_nodes = [
        f"--bind-address={CONTROL_PLANE_ADDRESS}",
        f"--advertise-address={CONTROL_PLANE_ADDRESS}",
        "--endpoint-reconciler-type=lease",
        "--enable-admission-plugins=NodeRestriction",
        f"--kubelet-certificate-authority={authority.certificate}",
        f"--kubelet-client-certificate={client.certificate}",
        f"--kubelet-client-key={client.key}",
        "--kubelet-preferred-address-types=InternalIP",
    ]
    token_key = signing_key(folder / "service-account.key")
    return config.apiserver_flags(
        port=API_PORT, ca=authority.certificate, serving=serving, token_key=token_key, extra=[*for_nodes, *extra]
    )


def client_flags(authority: Authority, folder: Path, controllers_flags: Sequence[str]) -> dict[str, list[str]]:
    """Return the flags of the control plane's programs that need the API server, by program.

    CoreDNS is one of them instead of a pod, so that names resolve whichever worker a test turns off.
    """
    controllers = write_user(authority, folder / "controllers.kubeconfig", "system:kube-controller-manager")
    scheduler = write_user(authority, folder / "scheduler.kubeconfig", "system:kube-scheduler")
    dns = write_user(authority, folder / "coredns.kubeconfig", "coredns", "system:masters")
    (folder / "Corefile").write_text(_COREFILE.format(address=CONTROL_PLANE_ADDRESS, domain=DOMAIN, kubeconfig=dns))
    return {
        "kube-controller-manager": config.controller_manager_flags(
            kubeconfig=controllers, ca=authority.certificate, extra=controllers_flags
        ),
        "kube-scheduler": config.scheduler_flags(
            config=config.write_scheduler_config(folder / "scheduler.json", kubeconfig=scheduler)
        ),
        "coredns": ["-conf", "Corefile"],
    }


def registry_arguments(folder: Path, storage: Path) -> list[str]:
    settings = {
        "version": 0.1,
        "log": {"level": "warn"},
        "storage": {"filesystem": {"rootdirectory": str(storage)}},
        "http": {"addr": f":{REGISTRY_PORT}"},
    }
    (folder / "registry.json").write_text(json.dumps(settings))  # JSON is YAML.
    return ["serve", "registry.json"]
