"""Test the gunicorn worker, and the application without it."""

import contextlib
import http.client
import json
import re
import sys
from pathlib import Path

from testbed.controlplane.client import wait_for
from testbed.controlplane.processes import Process
from testbed.processes.role import TIMEOUT_SECONDS
from testbed.processes.server import WebhookServer, patched_program
from testbed.samples.reviews import encode_json, review

FAILING_TICK = """
from webhook.admission.server.service import WebhookService
WebhookService.on_tick = lambda self: 1 / 0
"""


def test_exception_in_periodic_work_is_logged_and_the_work_is_repeated(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, program=patched_program(FAILING_TICK)) as server:
        failures = wait_for("two failures", lambda: [line for line in server.lines() if "exception" in line][1:])
        assert failures[0]["exception"].endswith("ZeroDivisionError")
        assert server.serves_review()


def test_application_runs_under_an_unmodified_gunicorn_worker(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "gunicorn", "--bind=127.0.0.1:0", "--no-control-socket"]
    gunicorn = Process("gunicorn", [*command, "webhook.admission.server.app:create_app()"], directory=tmp_path)
    gunicorn.start()
    try:
        address = wait_for("its port", lambda: re.search(r"Listening at: http://(\S+)", gunicorn.log.read_text()))[1]
        with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as client:
            client.request("POST", "/mutate", encode_json(review()), {"Content-Type": "application/json"})
            assert json.loads(client.getresponse().read())["response"]["patchType"] == "JSONPatch"
    finally:
        gunicorn.stop(grace_seconds=TIMEOUT_SECONDS)
