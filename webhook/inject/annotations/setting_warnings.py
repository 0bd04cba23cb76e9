"""Warn about settings of a pod that are valid, but risky or without effect."""

from collections.abc import Mapping

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import POD
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import RING_DISCOVERY
from webhook.inject.annotations.variables import is_unresolved

_EVENT_STREAM_FIELDS = (
    "event_stream_application",
    "event_stream_environment",
    "event_stream_site",
    "event_stream_token_secret",
)
_LICENSE_ACCEPTED = ("accept", "accept-no-persist")


def add_warnings(
    options: Options, sources: Mapping[str, str], container: ContainerSettings, collector: ProblemCollector
) -> None:
    """Warn about settings that are valid, but probably not what the user intends."""
    if container.config_file_field:
        collector.warn(PodWarning.SUPERVISOR_CONFIG_FILE, field=container.config_file_field)
    _warn_about_license(options, container, collector)
    no_key = options.ring_key == "none" and not container.has_own_key
    if no_key and "ring_key" in sources and options.discovery in RING_DISCOVERY:
        collector.warn(PodWarning.RING_WITHOUT_KEY)
    if any(bind.partition(":")[2].lower().startswith(("service.", "svc.")) for bind in options.bind):
        collector.advise(PodWarning.BIND_WITH_DOT)
    _warn_about_updates(options, container, collector)
    if container.command.subcommand == "start" and not container.command.has_wrapper:  # A script may have its own word.
        collector.advise(PodWarning.REMOVED_SUBCOMMAND)
    if options.discovery in ("external", "none") and sources.get("ring") == POD:
        collector.warn(PodWarning.RING_IGNORED, discovery=options.discovery)
    if options.event_stream_url is None:
        for field in _EVENT_STREAM_FIELDS:
            if field in sources:
                collector.warn(PodWarning.EVENT_STREAM_MISSING, key=PREFIX + field.replace("_", "-"))
                break


def _warn_about_license(options: Options, container: ContainerSettings, collector: ProblemCollector) -> None:
    license_value = container.env.get("HAB_LICENSE")
    if license_value is not None and license_value not in _LICENSE_ACCEPTED and not is_unresolved(license_value):
        collector.warn(PodWarning.LICENSE_VARIABLE_INVALID)
    missing = (
        options.license is None and "HAB_LICENSE" not in container.env and not container.env_from_may_set("HAB_LICENSE")
    )
    if missing and not collector.has_problem(PREFIX + "license"):
        collector.warn(PodWarning.LICENSE_MISSING)


def _warn_about_updates(options: Options, container: ContainerSettings, collector: ProblemCollector) -> None:
    if options.update_strategy in ("at-once", "rolling"):
        collector.warn(PodWarning.UPDATES_IN_PLACE, strategy=options.update_strategy)
        if options.channel is None and "--channel" not in container.command.flags:
            collector.warn(PodWarning.UPDATE_CHANNEL_MISSING)
    if "--auto-update" in container.command.flags or "--auto-update" in container.command.wrapper_flags:
        collector.advise(PodWarning.SUPERVISOR_UPDATES_ITSELF)
