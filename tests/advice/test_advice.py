"""Keep advice.yaml complete, so that no message names a step whose other effects have not been considered."""

import re

import pytest
import yaml

from tests.advice.collect import ROOT, collect, steps_in

LIST = yaml.safe_load((ROOT / "tests/advice/advice.yaml").read_text())

QUESTIONS = """
Read the code that each new step triggers, and ask what else it changes:
- Does it replace pods whose data is not on a claim? Every edit of a pod template does.
- Does it create another kind of workload beside the running one?
- Does it open the gateway, or make the webhook ignore another default of the policy?
- Does it turn off the protection of data, or move pods to another group or ring?
- Has it been followed until a client was served?
Reword or remove advice that harms."""


def test_every_advice_is_listed_with_its_steps():
    found = collect()
    listed = {name: set(steps) for name, steps in LIST["advice"].items()}
    edits = [f"remove {name}" for name in listed if name not in found]
    edits += [
        f"write  {name}: [{', '.join(sorted(steps))}]" for name, steps in found.items() if steps != listed.get(name)
    ]
    if edits:
        pytest.fail("\n".join(["In tests/advice/advice.yaml, below `advice`:", *edits, QUESTIONS]), pytrace=False)


def test_every_step_is_judged_once():
    named = {step for steps in LIST["advice"].values() for step in steps}
    judged = [*LIST["changes"], *(step for steps in LIST["harmless"].values() for step in steps)]
    assert not named - set(judged), f"Add these steps to `changes` or `harmless` in advice.yaml.{QUESTIONS}"
    assert sorted(judged) == sorted(named), "Remove the steps that no advice names, or that are judged twice."


@pytest.mark.parametrize("step", LIST["changes"])
def test_step_says_what_it_changes_and_where_it_was_followed(step):
    entry = LIST["changes"][step]
    assert entry.keys() == {"also", "followed"}
    assert re.match(r"testbed/|once on nodes(, |$)|never, \w", entry["followed"])
    for path in re.findall(r"testbed/\S+", entry["followed"]):
        assert (ROOT / path).is_file()


@pytest.mark.parametrize(
    ("text", "steps"),
    [
        ("add --storage SIZE, or set habitat.sh/stateless", {"--storage", "habitat.sh/stateless"}),
        ("run: kubectl -n {} delete pod {} --force", {"kubectl delete", "--force"}),
        ("set ready-port: none, or use discovery dns", {"habitat.sh/ready-port", "habitat.sh/discovery"}),
        ("kubectl refuses it, see https://habitat.sh/docs--old", set()),
    ],
)
def test_steps_are_found_in_each_spelling(text, steps):
    assert steps_in(text) == steps
