"""Name the objects of scene.yaml, the application that the demo deploys."""

import re
from collections.abc import Mapping
from pathlib import Path

from testbed import ROOT
from testbed.demo.cluster.target import DEMO_NAMESPACE

MANIFEST = Path(__file__).with_name("scene.yaml")
POLICY = Path(__file__).with_name("policy.yaml")
APPLY_COMMAND = f"kubectl apply -n {DEMO_NAMESPACE} -f {MANIFEST.relative_to(ROOT)}"

RING_NAME = "demo"
RING = f"{DEMO_NAMESPACE}/{RING_NAME}"
PROXY, WEB, DATABASE = "demo-proxy", "demo-web", "demo-db"
"""The Deployments. The Services of the first two, and the ConfigMap of the web pods, have the same names."""

DATABASE_GROUP = "db.default"
LEADER_SERVICE = "demo-db-leader"
REPLICAS = {PROXY: 2, WEB: 2, DATABASE: 3}

_GREETING = re.compile(r'greeting = "([^"\n]*)"')


def greeting_in(config: str) -> str:
    """Return the greeting in the text of a user.toml, or "" if it has none."""
    match = _GREETING.search(config)
    return match[1] if match else ""


def current_manifest(images: Mapping[str, str], greeting: str) -> str:
    """Return scene.yaml with the images that the Deployments have now, and with the current greeting."""
    text = MANIFEST.read_text()
    for deployment, image in images.items():
        text = re.sub(rf"\S+/{deployment.replace('-', '/')}:\S+", image.replace("\\", ""), text)
    return _GREETING.sub(lambda _: f'greeting = "{greeting}"', text) if greeting else text
