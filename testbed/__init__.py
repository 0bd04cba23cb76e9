"""Run habitat-webhook without a production cluster: for the demo, the tests, and the benchmarks.

README.md says what each folder is, and which parts are real.
"""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
"""The folder of the repository."""
