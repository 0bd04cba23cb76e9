"""Choose the length of random searches. CI checks a sample with fixed seeds, and searches.yaml runs the long ones."""

import os

PROFILE = os.environ.get("HYPOTHESIS_PROFILE", "quick")


def tries(*, quick: int, ci: int, thorough: int) -> int:
    """Return the number of seeds or examples for the profile of this run (tests/conftest.py)."""
    return {"quick": quick, "ci": ci, "thorough": thorough}[PROFILE]
