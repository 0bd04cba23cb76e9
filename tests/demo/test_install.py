"""In an existing cluster, the demo confines the controller to its own namespace."""

from typing import Any

from testbed.demo.cluster.install import confined
from testbed.installation.rights import RIGHTS, shipped


def test_confined_rights_write_in_the_named_namespaces_only() -> None:
    given = shipped(RIGHTS)
    result = confined(given, ["one", "two"])
    everywhere = {v for d in result if d["kind"] == "ClusterRole" for rule in d["rules"] for v in rule["verbs"]}
    assert everywhere == {"list", "watch"}
    bound = {
        (d["roleRef"]["kind"], d["roleRef"]["name"], d["metadata"].get("namespace")) for d in result if "roleRef" in d
    }
    roles = {(d["kind"], d["metadata"]["name"], d["metadata"].get("namespace")) for d in result if "rules" in d}
    assert bound == roles
    for name in ("one", "two"):
        assert rights(result, name) == rights(given, None)


def rights(documents: list[dict[str, Any]], namespace: str | None) -> set[tuple[str, ...]]:
    """Return what the ClusterRoles and the Roles of a namespace allow, as single rights."""
    return {
        (verb, group, resource, name)
        for d in documents
        if d["kind"] == "ClusterRole" or (d["kind"] == "Role" and d["metadata"]["namespace"] == namespace)
        for rule in d["rules"]
        for verb in rule["verbs"]
        for group in rule["apiGroups"]
        for resource in rule["resources"]
        for name in rule.get("resourceNames", [""])
    }
