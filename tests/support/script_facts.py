"""Read what the record of an injected pod says about the scripts of its Supervisor's container."""

from webhook.common.objects.raw import containers_of
from webhook.inject import known_scripts, record


def _read(pod):
    injection = record.read(pod["metadata"]["annotations"])
    return next(container for container in containers_of(pod) if container["name"] == injection.container), injection


def startup_facts(pod):
    container, injection = _read(pod)
    return known_scripts.of_startup_probe(container.get("startupProbe", {}), injection)


def hook_facts(pod):
    container, injection = _read(pod)
    return known_scripts.of_pre_stop_hook(container.get("lifecycle", {}).get("preStop", {}), injection)


def launch_facts(pod):
    return known_scripts.of_launch_script(pod, _read(pod)[1])
