"""How an exported Habitat image starts in a pod.

`start` parses one container's words and variables; `judge` says whether its service comes up.
"""

from tests.supervisor.startup.configuration import ring_key_name
from tests.supervisor.startup.gateway import Request, answer, probe_passes
from tests.supervisor.startup.start import container_named, judge, start
from tests.supervisor.startup.verdict import Exit, Foreign, NeverReady, Ready, Running
from tests.supervisor.startup.world import RING_KEY, Image, World

__all__ = [
    "RING_KEY",
    "Exit",
    "Foreign",
    "Image",
    "NeverReady",
    "Ready",
    "Request",
    "Running",
    "World",
    "answer",
    "container_named",
    "judge",
    "probe_passes",
    "ring_key_name",
    "start",
]
