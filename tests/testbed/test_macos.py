"""`make run` and a sample of `make test` work on a simulated Mac (tests/support/macos)."""

import os
import subprocess
import sys

from testbed import ROOT


def run_on_macos(module: str, *arguments: str) -> str:
    environment = os.environ | {"PYTHONPATH": str(ROOT / "tests/support/macos")}
    command = [sys.executable, "-m", module, *arguments]
    result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    return " ".join(result.stdout.split())


def test_suite_skips_only_what_needs_linux_and_says_why() -> None:
    """The sample runs in a worker of pytest-xdist, as in `make test`."""
    sample = ("tests/common/runtime/test_health.py", "tests/common/kube/test_tls.py")
    output = run_on_macos("pytest", "-q", "-n1", "-pno:cacheprovider", *sample)
    assert "needs Linux for a second loopback address" in output
    assert output.count("SKIPPED") == 1


def test_demo_shows_an_injection_and_says_why_it_has_no_cluster() -> None:
    output = run_on_macos("testbed.demo", "--once")
    assert "Simulated Supervisors need Linux, and this is darwin." in output
    assert "--bind=database:" in output
