"""Write the scripts of probes that query the gateway from inside the container (testbed/supervisor.md#gateway)."""

import re

from webhook.inject.scripts import Script

WATCH_SECONDS = 30
"""How long one run of the readiness probe watches a healthy service."""

WATCH_TIMEOUT_SECONDS = WATCH_SECONDS + 10
"""The kubelet's limit for that run. It matters only if the script itself is frozen."""

REQUEST_SECONDS = 4.5
"""The limit for one request. It ends with the fifth pause, just before an HTTP probe would time out."""

_SETUP = Script("gateway.sh").render()
_ONCE = Script("gateway-once.sh")
_WATCH = Script("gateway-watch.sh")
_REQUEST = re.compile(r"^ *(wget .*) &$", re.MULTILINE)


def query_once(request: str, seconds: int) -> str:
    """Return a script that runs a `wget` command once, and fails if that takes longer than `seconds`."""
    return _SETUP + _ONCE.render(request=request, seconds=seconds)


def watch(request: str) -> str:
    """Return a script that repeats a `wget` command about once a second, and fails as soon as that does."""
    return _SETUP + _WATCH.render(request=request, limit=round(REQUEST_SECONDS * 100), watch=WATCH_SECONDS * 100)


def request_in(script: str) -> str | None:
    """Return the command that was passed to `query_once` or `watch`, or None for another script."""
    match = _REQUEST.search(script)
    return match and match[1]
