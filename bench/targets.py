"""Define the targets that bench/README.md#targets lists."""

CPU_TIMES_OTHER = 1.0
"""CPU time of a review at CONNECTIONS connections, as a multiple of that of another injector, such as vault-k8s."""

CPU_TIMES_EARLIER = 1.05
"""The same as a multiple of that of an earlier commit. The margin allows for the noise between rounds."""

CONNECTIONS = 16

SERVE_MIB = CONTROLLER_MIB = 80.0
"""The maximum Pss of each role. The controller is measured with CONTROLLER_PODS pods."""

CONTROLLER_PODS = 1000

FLAT_MB = 2.0
"""Memory counts as flat if it grows by no more than this over the last nine tenths of the reviews."""

PEERS_P99_S = 1.0
WRITES_PER_POD = 1.2
CONTROLLER_MB = 150.0
PEERS_P50_S = 0.4
"""A tenth of the 4 s that a Supervisor takes to contact its first peer, so that the delay is not noticeable.

See testbed/supervisor.md#peers.
"""

STEADY_CPU_PERCENT = 5.0
"""The share of one core that a controller may use while its rings are quiet."""
