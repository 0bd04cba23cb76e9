"""What bench/README.md#targets asks for."""

from __future__ import annotations

CPU_TIMES_BARE = {"3 KiB": 5.0, "7 KiB": 3.5, "47 KiB": 1.3}
"""CPU time of a review at CPU_CONNECTIONS connections, as a multiple of the bare handler's."""

CPU_CONNECTIONS = 16
P99_CONNECTIONS = 16

P50_SIZE, P50_CONNECTIONS, P50_MS = "3 KiB", 1, 0.5
ENGINE_SIZE, ENGINE_US = "7 KiB", 100.0
POD_CREATE_MS = 0.8
"""More than with the bare handler as the webhook."""

SERVE_MIB, CONTROLLER_MIB = 60.0, 50.0
"""Pss. The controller's is for CONTROLLER_PODS pods."""

CONTROLLER_PODS = 1000

FLAT_MB = 2.0
"""What "flat" is taken to mean: no more growth than this over the last nine tenths of the reviews."""

PEERS_P99_S = 1.0
WRITES_PER_POD = 1.2
CONTROLLER_MB = 150.0
PEERS_P50_S = 0.4
"""A tenth of the 4 s that a Supervisor takes to ask its first peer: nobody notices less.

See docs/notes/supervisor.md#peers.
"""

STEADY_CPU_PERCENT = 5.0
"""Of a core, for a controller to whose rings nothing happens."""
