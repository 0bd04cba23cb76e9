"""Configure an API server that writes an audit log, and presents a client certificate to webhooks."""

from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.cluster import RunningControlPlane
from testbed.controlplane.pki import Authority
from testbed.installation import audit
from testbed.installation.rights import NAMESPACE, SERVE_ACCOUNT, user_name

USER = user_name(NAMESPACE, SERVE_ACCOUNT)
CREATOR = user_name("kube-system", "replicaset-controller")

ADMISSION = """\
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: MutatingAdmissionWebhook
    configuration:
      apiVersion: apiserver.config.k8s.io/v1
      kind: WebhookAdmissionConfiguration
      kubeConfigFile: {directory}/webhooks.kubeconfig
"""
"""The configuration that docs/security.md recommends."""

KUBECONFIG = """\
apiVersion: v1
kind: Config
users:
  - name: "*"
    user: {{client-certificate: {pair.certificate}, client-key: {pair.key}}}
"""


@dataclass(frozen=True, slots=True)
class Audited:
    """The control plane. `directory` has the audit log, and the `ca.crt` that verifies the client certificate."""

    cluster: RunningControlPlane
    directory: Path


def flags(directory: Path) -> list[str]:
    pair = Authority(directory).client("api-server", user="api-server")
    (directory / "admission.yaml").write_text(ADMISSION.format(directory=directory))
    (directory / "webhooks.kubeconfig").write_text(KUBECONFIG.format(pair=pair))
    return [f"--admission-control-config-file={directory}/admission.yaml", *audit.flags(directory, USER, CREATOR)]
