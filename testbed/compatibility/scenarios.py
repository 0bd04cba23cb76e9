"""The commands whose exit codes and JSON fields are recorded, and the servers that they talk to."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from testbed import ROOT
from testbed.compatibility.certificates import certificate_objects
from testbed.servers.apiserver import fake_api_server
from testbed.servers.builder import fake_builder
from webhook.common.names.keys import FOLLOWED

INPUTS = Path(__file__).parent / "inputs"

_COMMANDS = {
    "unknown flag": "inject --help=1",
    "version": "version -o json",
    "annotations": "annotations -o json",
    "one annotation": "annotations topology -o json",
    "unknown annotation": "annotations topologie",
    "inject": "inject valid.yaml",
    "inject as a patch": "inject valid.yaml -o patch",
    "inject an invalid workload": "inject invalid.yaml",
    "inject a valid and an invalid file": "inject -f valid.yaml -f invalid.yaml",
    "inject a missing file": "inject missing.yaml",
    "uninject": "uninject valid.yaml",
    "convert": "convert habitat.yaml",
    "explain offline": "explain valid.yaml --offline -o json",
    "explain an invalid workload": "explain invalid.yaml --offline -o json",
    "explain a pod": "explain pod/web-0 -o json",
    "policy check": "policy check policy.yaml -o json",
    "policy check of an invalid file": "policy check valid.yaml -o json",
    "policy explain": "policy explain -f valid.yaml --policy policy.yaml -o json",
    "policy test": "policy test policy-test.yaml -o json",
    "outdated": "outdated valid.yaml -o json",
    "status": "status -o json",
    "ring graph": "ring graph",
    "doctor": "doctor -o json",
    "check": "check -o json",
    "check before installing": "check --pre -o json",
    "certs status": "certs status -o json",
    "status without a cluster": "status --kubeconfig missing",
    "serve with an invalid setting": "serve --threads 0",
}


@contextmanager
def running_scenarios(directory: Path) -> Iterator[tuple[dict[str, list[str]], dict[str, str]]]:
    """Start the servers. Yield the arguments of each scenario, and the environment variables that name the servers."""
    with fake_api_server(directory) as api, fake_builder() as builder:
        api.update(certificate_objects(rotating=True))
        [configuration] = api["mutatingwebhookconfigurations"]
        api.update(json.loads((ROOT / "tests/stored/samples/cluster-0.1.0.json").read_text()))
        for webhook in api["mutatingwebhookconfigurations"][0]["webhooks"]:
            webhook["clientConfig"] |= configuration["webhooks"][0]["clientConfig"]
        api["shop/deployments"][0]["metadata"]["labels"] = {FOLLOWED: "1.0.0"}  # The controller labels each follower.
        builder.promote("acme/web/1.1.0/20260201000000")
        variables = {"KUBECONFIG": str(api.kubeconfig), "HAB_BLDR_URL": builder.url}
        yield {name: command.split() for name, command in _COMMANDS.items()}, variables
