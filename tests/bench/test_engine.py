"""Test that the benchmark runs, and that it measures real injections. No figure is asserted."""

import json
import subprocess
import sys

import pytest

from bench.reviews import SIZES, reviews
from testbed import ROOT
from testbed.samples.reviews import review_in_process


def test_reviews_have_the_size_they_claim_and_are_injected() -> None:
    for size, length in SIZES.items():
        for review in reviews(size):
            assert len(review.content) == length
            assert review_in_process(review.content).decision.reason == "Injected"


@pytest.mark.nightly
def test_quick_engine_benchmark_prints_one_table() -> None:
    command = [sys.executable, "-m", "bench", "--quick", "--only", "a", "-o", "json"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=120)
    assert result.returncode == 0, result.stderr
    assert json.loads(result.stdout)
