"""Read the Events of the ring controller."""

from testbed.node.pods import Manifest
from testbed.services.results import report
from testbed.services.scenario import Run
from webhook.common.findings.writes import RING_CONTROLLER


def controller_events(run: Run, namespace: str = "") -> list[Manifest]:
    """Return the Events in a namespace, by default in that of the scenario, oldest first."""
    events = run.product.cluster.get("events", "-n", namespace or run.namespace)["items"]
    ours = (event for event in events if event.get("reportingComponent") == RING_CONTROLLER)
    return sorted(ours, key=lambda event: event["eventTime"])


def print_events(run: Run) -> set[str]:
    """Print the Events in the scenario's namespace, and return their reasons."""
    events = controller_events(run)
    # An Event about a ring is repeated for its workloads.
    lines = dict.fromkeys(f"  {event['eventTime'][11:19]} {event['reason']}: {event['message']}" for event in events)
    report("\n".join([f"{run.scenario.name}: the controller's Events", *lines]))
    return {event["reason"] for event in events}
