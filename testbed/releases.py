"""The last release, which is the baseline of all comparisons."""

LAST_RELEASE, LAST_COMMIT = "0.12.0", "54fe3c02"


def commit_of(revision: str) -> str:
    """Return the commit of the last release for its version. Any other revision of Git stays as it is."""
    return LAST_COMMIT if revision == LAST_RELEASE else revision
