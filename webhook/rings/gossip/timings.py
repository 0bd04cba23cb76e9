"""State the Supervisor's own timings, from which the controller's are derived (testbed/supervisor.md#membership)."""

PROBE_SECONDS = 3.1
"""A Supervisor probes one member of its ring in this time."""

SUSPECT_PROBES = 3
"""It confirms a suspect as dead after this many probes, and then skips it."""

MAIN_LOOP_SECONDS = 1.0
"""It updates its census and its gateway, and runs the hooks of its service, once in this time."""
