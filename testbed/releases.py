"""The commit of each release, the oldest first. Records, scenarios, and the chart use only the names."""

COMMITS = {
    "0.1.0": "d3daaa0",
    "0.2.0-dev1": "d957f710",
    "0.2.0-dev2": "7f94014b",
    "0.2.0-dev3": "5e1d6617",
    "0.2.0-dev4": "2baf9306",
    "0.2.0-dev5": "2abf734c",
    "0.2.0": "699f5069",
    "0.3.0": "69c80f48",
    "0.4.0": "7900565e",
    "0.5.0": "204d4028",
    "0.6.0": "b77fff5e",
    "0.7.0": "4472fe54",
    "0.8.0": "a2102c37",
    "0.9.0": "8164cbad",
    "0.10.0": "f5b31fea",
}
"""Five releases called themselves 0.2.0.dev0, so they are numbered here."""

LAST_RELEASE = list(COMMITS)[-1]

_NAMES = {commit: name for name, commit in COMMITS.items()}


def commit_of(release: str) -> str:
    """Return the commit of a release. Any other revision of Git stays as it is."""
    return COMMITS.get(release, release)


def releases_from(first: str) -> list[str]:
    """Return the names of a release and of all later ones."""
    names = list(COMMITS)
    return names[names.index(first) :]


def with_release_names(path: str) -> str:
    """Replace the commits of releases in a path, such as the name of a scenario, with their names."""
    return "/".join(_NAMES.get(part, part) for part in path.split("/"))
