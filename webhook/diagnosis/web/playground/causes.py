"""Explain an injected value: by an annotation, a default, a policy rule, or a need of the Supervisor."""

from collections.abc import Mapping
from dataclasses import dataclass

from webhook.common.names.keys import EVICTABLE_VOLUMES, INJECTED, LAUNCH_SCRIPT, PREFIX
from webhook.common.objects.volumes import data_folder
from webhook.diagnosis.explain.explanation import effective_settings
from webhook.diagnosis.web.playground.added import Added
from webhook.inject import fs_group, image_files
from webhook.inject.annotations.binds import BINDS_VARIABLE, UID_VARIABLE
from webhook.inject.annotations.config_from_env import LAUNCHER_VARIABLE
from webhook.inject.annotations.context import ARGS, BUILT_IN, ENV, POD
from webhook.inject.annotations.options import BY_NAME, FLAG_OPTIONS, LISTEN_OPTIONS, REGISTRY
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.files import CONFIG_COPY_VOLUME, CONFIG_VOLUME, COPIER, FILES_VOLUME
from webhook.inject.filesystem import WRITABLE_PATHS
from webhook.inject.launch_obstacles import SCRIPT_VOLUME
from webhook.inject.membership import INJECTED_LABELS, JOINS_LABEL, PEERS_VOLUME
from webhook.inject.pod_data import Declaration

ANNOTATED = "Set by an annotation of the pod template."
_SOURCES = {
    POD: ANNOTATED,
    ARGS: "Set by the container's own arguments.",
    ENV: "Set by the container's own environment.",
    BUILT_IN: "Built-in default.",
}

_OPTIONS: Mapping[str, tuple[str, ...]] = {
    **{name: (option.name,) for option, flag in FLAG_OPTIONS for name in flag.names},
    **{name: (option.name,) for option in REGISTRY for name in option.variables},
    **{listen.variable: (option.name,) for option, listen in LISTEN_OPTIONS},
    # The other parts come from code of their own.
    "--peer-watch-file": ("discovery",),
    "--local-gossip-mode": ("discovery",),
    "HABITAT_RING": ("ring",),
    "HABITAT_RING_SERVICE": ("ring",),
    "HAB_SUP_GATEWAY_AUTH_TOKEN": ("gateway-auth-secret", "gateway-auth"),
    "HAB_SUP_HTTP_THREADS": ("gateway-auth",),
    "RUST_LOG": ("gateway-auth",),
    "hab-gossip-udp": ("gossip-port",),
    "hab-gossip-tcp": ("gossip-port",),
    "hab-http": ("http-port",),
    "readinessProbe": ("probes",),
    "startupProbe": ("ready-port",),
    "lifecycle": ("pre-stop-sleep", "shutdown-timeout"),
    "preStop": ("pre-stop-sleep",),
    "livenessProbe": ("probes",),
    PEERS_VOLUME: ("discovery",),
    CONFIG_VOLUME: ("config-secret", "config-map"),
    CONFIG_COPY_VOLUME: ("config-update",),
    COPIER: ("files-secret", "config-update"),
    FILES_VOLUME: ("files-secret",),
    **dict.fromkeys((BINDS_VARIABLE, UID_VARIABLE), ("bind",)),
    "dnsConfig": ("resolve-members",),
    "searches": ("resolve-members",),
    "habitat-data": ("data-claim",),
    **{label: (label.removeprefix(PREFIX),) for label in INJECTED_LABELS},
    JOINS_LABEL: ("ring",),
}
"""The options that can cause each injected value."""


@dataclass(frozen=True, slots=True)
class InjectionCause:
    """Why something was injected.

    `title` is the setting with its value, or the purpose of the lines. `source` says where the setting comes from.
    `page` is a page of the documentation, and `option` is the name of the setting, if there is one.
    """

    title: str
    source: str
    text: str
    page: str
    option: str = ""


_ADDRESS = InjectionCause(
    "The pod's own address and name",
    "Every injected pod has this.",
    "The Supervisor tells the other members of its ring where to reach it.",
    "what-is-injected.md#environment",
)
_RECORD = InjectionCause(
    "Record of the injection",
    "Every injected pod has this.",
    "Lists what was added, so that `habitat-webhook uninject` can undo it and a second injection changes nothing.",
    "what-is-injected.md#labels-and-annotations",
)
_HIDDEN = InjectionCause(
    "Limited by the policy",
    "A rule of the policy limits this setting.",
    "The empty variable keeps `envFrom` from setting it.",
    "policy.md#how-rules-work",
)
_WRITABLE = InjectionCause(
    "The pod's security context",
    "Needed by the user, group or read-only root file system of the pod.",
    "The Supervisor writes to a few folders, and this user could not write there otherwise.",
    "what-is-injected.md#users-and-security-contexts",
)
_RESTARTS = InjectionCause(
    "Restarts of the container",
    "Needed in a leader group with data.",
    "A script lets a restarted container join its ring as a new member, so that it does not lead without the data.",
    "leader-packages.md#restarts-of-the-container",
)
_LAUNCH = InjectionCause(
    "Launch script",
    "Needed by the pod's volumes, by its own preStop hook, or by a native sidecar.",
    "A script runs before the Supervisor. It prepares the volumes for each start, or gives the service time to stop.",
    "what-is-injected.md",
)
_IMAGE_FILES = InjectionCause(
    "Copy of the image's files",
    "Needed by the injected emptyDir volumes.",
    "These volumes would hide files of the image, so an init container copies those files into them.",
    "what-is-injected.md#volumes",
)
_GROUP = InjectionCause(
    "Group of the volumes",
    "Needed by a data volume, or by a pod that runs with a group other than 0.",
    "The service can then write to its volumes.",
    "what-is-injected.md#users-and-security-contexts",
)
UNEXPLAINED = InjectionCause("Added by the webhook", "", "", "what-is-injected.md")
_EVICTABLE = InjectionCause(
    "Scratch volumes",
    "Needed by the injected emptyDir volumes.",
    "The cluster autoscaler may otherwise never remove the pod's node.",
    "what-is-injected.md#volumes",
)
_START = InjectionCause(
    "Startup timeout",
    "Every injected pod has this.",
    "The Supervisor would otherwise have to start within 5 seconds, which is too short on a busy node.",
    "what-is-injected.md#environment",
)
_STARTUP = InjectionCause(
    "Startup probe",
    "The default. habitat.sh/ready-port changes it.",
    "The pod is not Ready before its service has started and listens on the ports that the container declares.",
    "start-and-stop.md#probes-and-readiness",
)
_PRE_STOP = InjectionCause(
    "Graceful shutdown",
    "The default. habitat.sh/pre-stop-sleep changes it.",
    "The service keeps running for a moment after the pod is deleted, until no new request reaches it.",
    "start-and-stop.md#stopping-a-pod",
)
_DEFAULTS = {
    "startupProbe": _STARTUP,
    "lifecycle": _PRE_STOP,
    "preStop": _PRE_STOP,
}
"""The causes of values whose option is not set."""

_OTHERS = {
    "--sys-ip-address": _ADDRESS,
    "POD_IP": _ADDRESS,
    "POD_NAME": _ADDRESS,
    "HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS": _START,
    INJECTED: _RECORD,
    EVICTABLE_VOLUMES: _EVICTABLE,
    image_files.CONTAINER: _IMAGE_FILES,
    **dict.fromkeys((*WRITABLE_PATHS, "habitat-sup-default", "habitat-service", "HOME"), _WRITABLE),
    **dict.fromkeys(
        (fs_group.CONTAINER, "securityContext", "fsGroup", "fsGroupChangePolicy", "supplementalGroups"), _GROUP
    ),
}
_LAUNCH_PARTS = (LAUNCHER_VARIABLE, LAUNCH_SCRIPT, SCRIPT_VOLUME)


class Causes:
    """Explains what was injected for one spec."""

    def __init__(self, spec: SupervisorSpec) -> None:
        self._spec = spec
        self._settings = {
            setting.option: setting
            for setting in effective_settings(spec)
            if (setting.source, setting.value) != (BUILT_IN, BY_NAME[setting.option].off_value)
        }

    def explain(self, added: Added) -> InjectionCause:
        name = _value_name(added)
        if name in _OTHERS:
            return _OTHERS[name]
        option = next((option for option in self._candidate_options(added, name) if option in self._settings), None)
        if option is not None:
            return self._cause_of_setting(option)
        if name in _LAUNCH_PARTS:
            return _RESTARTS if Declaration.of(self._spec.options).is_replicated else _LAUNCH
        return _HIDDEN if name in self._spec.masked_variables else _DEFAULTS.get(name, UNEXPLAINED)

    def _candidate_options(self, added: Added, name: str) -> tuple[str, ...]:
        if added.place == "args" and not name.startswith("-"):
            return ("package",)
        if name == "--peer" and self._spec.options.discovery == "dns":
            return ("discovery",)
        if name in _LAUNCH_PARTS:
            return ("config-from-env", "wait-for-ring") if self._spec.waits_for_ring else ("config-from-env",)
        if name == config_variable(self._spec.service):
            return ("config-from-env", "config")
        if isinstance(added.value, dict) and added.value.get("mountPath") == data_folder(self._spec.service):
            return ("data-claim", "data-volume")
        return _OPTIONS.get(name, ())

    def _cause_of_setting(self, name: str) -> InjectionCause:
        setting, option = self._settings[name], BY_NAME[name]
        source = _SOURCES.get(setting.source) or f"Set by {setting.source}."
        return InjectionCause(
            f"{option.key}: {setting.value}", source, option.doc, f"reference/annotations.md#{name}", name
        )


def _value_name(added: Added) -> str:
    """Return the name of an injected value: the flag, the name, the key, or the field."""
    value = added.value
    if isinstance(value, str) and added.place == "args":
        return value.partition("=")[0]
    if isinstance(value, dict) and isinstance(value.get("name"), str):
        return str(value["name"])
    return added.name or added.place
