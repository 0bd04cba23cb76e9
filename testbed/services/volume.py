"""Test the fix that docs/data-volumes.md gives for a volume that belongs to root and ignores fsGroup."""

import json
import time

import yaml

from testbed.manual.page import files
from testbed.services.clients import ResponseError, redis
from testbed.services.packages import REDIS
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, host_volumes, until


def _saves(workload: Workload) -> bool:
    (pod,) = workload.pods()

    def responds() -> object:
        try:
            return redis(pod.address, "PING")
        except OSError:
            return None

    until("Redis to respond", responds, 30)
    try:
        redis(pod.address, "SAVE")
    except ResponseError:
        return False
    return True


def _scenario(run: Run) -> None:
    workload = run.new(REDIS, "--storage=1Gi")
    workload.spec["replicas"] = 1
    patch = yaml.safe_load(files("data-volumes.md")["data-owner.yaml"])
    patch["spec"]["template"]["spec"]["initContainers"][0]["image"] = workload.container["image"]
    with host_volumes(workload, run.scratch, 0o755):
        result = Result("volume-owner")
        result.require(not _saves(workload.start()), "Redis can save without the fix, so the test proves nothing")
        began = time.monotonic()
        workload.kubectl("patch", workload.reference, "--patch", json.dumps(patch))
        workload.wait_for_rollout()
        result.seconds = time.monotonic() - began
        result.require(_saves(workload), "Redis cannot save with the fix")
        run.record(result)


SCENARIOS = [Scenario("volume-owner", ["volume-owner"], _scenario)]
