"""A model of how an exported Habitat image starts in a pod, as docs/notes/supervisor.md has it.

`start` parses one container's words and variables; `judge` says whether its service comes up.
tests/controller/rings/model continues from there: the peers file, gossip and elections.
"""

from tests.support.supervisor.configuration import ring_key_name
from tests.support.supervisor.gateway import Request, answer, probe_passes
from tests.support.supervisor.judge import container_named, judge
from tests.support.supervisor.start import start
from tests.support.supervisor.verdict import Exit, Foreign, NeverReady, Ready, Running
from tests.support.supervisor.world import RING_KEY, Image, World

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
