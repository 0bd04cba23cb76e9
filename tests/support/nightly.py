"""Choose the cases of a test that only the nightly workflow runs. CONTRIBUTING.md says which tests may wait for it."""

import pytest


def nightly(*values, **options):
    """Return a case for `parametrize`. The other cases of the same test run for each commit."""
    return pytest.param(*values, marks=pytest.mark.nightly, **options)
