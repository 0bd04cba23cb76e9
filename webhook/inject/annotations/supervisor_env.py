"""Name the environment variables that the Supervisor reads."""

from webhook.inject.annotations.config_from_env import LAUNCHER_VARIABLE

STRICT_ENV = frozenset(
    {
        "HAB_LISTEN_GOSSIP",
        "HAB_LISTEN_HTTP",
        "HAB_LISTEN_CTL",
        "HAB_RING",
        "HAB_RING_KEY",
        "HAB_CACHE_KEY_PATH",
        "HAB_KEEP_LATEST_PACKAGES",
        "HAB_EVENT_STREAM_CONNECT_TIMEOUT",
        "HAB_AUTOMATE_AUTH_TOKEN",
    }
)
"""Variables that must not be empty: the Supervisor would exit (testbed/supervisor.md#environment)."""
SUPERVISOR_VARIABLES = STRICT_ENV | {
    LAUNCHER_VARIABLE,
    "HAB_LICENSE",
    "HAB_AUTH_TOKEN",
    "HAB_BLDR_URL",
    "HAB_BLDR_CHANNEL",
    "HAB_ORG",
    "HAB_SUP_GATEWAY_AUTH_TOKEN",
    "HAB_CTL_SECRET",
    "HAB_TOKIO_THREAD_COUNT",
}


def config_variable(service: str) -> str:
    """Return the variable that configures a package, such as HAB_MY_APP (testbed/supervisor.md#configuration)."""
    return "HAB_" + service.upper().replace("-", "_")
