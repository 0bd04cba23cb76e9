"""Render the volumes through which a known plan gets our own hooks, and the passwords that they read."""

from __future__ import annotations

from collections.abc import Iterator

from webhook.cli.commands.new.model import WorkloadOptions

_HOOKS_FOLDER = "/etc/service-hooks"


def config_map_key(path: str) -> str:
    """Return the key of a file in a ConfigMap, which cannot contain a slash."""
    return path.replace("/", ".")


def plan_mounts(workload: WorkloadOptions) -> Iterator[str]:
    """Yield the last fields of the container, and then the volumes of the pod."""
    if not workload.setup.hooks:
        return
    folders = sorted({password.folder for password in workload.passwords if password.folder})
    yield f"          args: [--config-from={_HOOKS_FOLDER}]  # the Supervisor uses these hooks instead of the package's"
    yield "          volumeMounts:"
    yield f"            - {{name: hooks, mountPath: {_HOOKS_FOLDER}, readOnly: true}}"
    yield from (f"            - {{name: passwords, mountPath: {folder}, readOnly: true}}" for folder in folders)
    yield "      volumes:"
    yield "        - name: hooks"
    yield "          configMap:"
    yield f"            name: {workload.hooks_name}"
    yield "            items:"
    yield from (
        f"              - {{key: {config_map_key(path)}, path: {path}}}" for path in workload.setup.hook_files()
    )
    if folders:
        yield "        - name: passwords"
        yield f"          secret: {{secretName: {workload.secret_name}}}"
