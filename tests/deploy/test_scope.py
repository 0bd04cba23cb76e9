"""The chart grants only what its features need, and only in the namespaces that it watches."""

import pytest

from testbed.installation import permissions_page
from testbed.installation.chart import CONTROLLER, NAMESPACE, SERVE, container, template
from testbed.installation.manifests import DEPLOY, named, parse
from testbed.installation.permissions_page import EVERYTHING, TEAM, rules
from testbed.manual.page import passage
from webhook.common.objects.selectors import parse_selector
from webhook.diagnosis.explain.entries import watched_namespaces, webhook_entries
from webhook.diagnosis.explain.installed import engine_settings

pytestmark = pytest.mark.usefixtures("programs")


def test_page_of_permissions_is_current() -> None:
    assert permissions_page.PAGE.read_text() == permissions_page.page(), (
        "permissions.md is stale: run make install-yaml"
    )


def test_limited_installation_with_every_feature_has_no_access_to_other_namespaces() -> None:
    granted = rules(template(*EVERYTHING))
    assert {rule.namespace for rule in granted} == {"", TEAM, NAMESPACE}
    everywhere = {resource for rule in granted if not rule.namespace for resource in rule.resources}
    assert everywhere == {"namespaces", "mutatingwebhookconfigurations", "validatingwebhookconfigurations"}


def test_limited_installation_is_called_for_no_other_namespace() -> None:
    webhooks = [webhook for document in parse(template(*EVERYTHING)) for webhook in document.get("webhooks", ())]

    def called(name: str) -> set[str]:
        labels = [{"kubernetes.io/metadata.name": name} | more for more in ({}, {"habitat.sh/injection": "enabled"})]
        return {w["name"] for w in webhooks if any(map(parse_selector(w["namespaceSelector"]).matches, labels))}

    assert (called(TEAM), called("other")) == ({webhook["name"] for webhook in webhooks}, set())
    assert watched_namespaces(webhook_entries(parse(template(*EVERYTHING)))) == {TEAM}


def test_core_reads_only_pods_and_services_of_a_team() -> None:
    rendered = template(f"--values={DEPLOY}/examples/values/core.yaml", f"--set=watchNamespaces={{{TEAM}}}")
    granted = {}
    for rule in (rule for rule in rules(rendered) if rule.namespace == TEAM):
        key = (rule.account == "controller", *rule.resources)
        granted[key] = granted.get(key, ()) + rule.verbs
    assert granted == {
        (True, "pods"): ("list", "watch", "patch"),
        (True, "services"): ("list", "watch", "create", "update", "delete"),
        (True, "secrets"): ("create", "delete"),
        (False, "services"): ("list", "watch"),
        (True, "events"): ("create", "patch"),
    }
    for role in (SERVE, CONTROLLER):
        flags = set(container(parse(rendered), role)["args"])
        assert flags >= {"--gossip=none", "--ignore-config-maps", f"--watch-namespaces={TEAM}"}
    settings = engine_settings(named(parse(rendered), "Deployment", "habitat-webhook"))
    assert (settings.talks_to_supervisors, settings.watches_config_maps) == (False, False)
    assert settings.watch_namespaces == {TEAM}


def test_manual_lists_the_permissions_of_the_core() -> None:
    rows = (line.split(" | ") for line in passage("install.md", "install-only-the-core").splitlines())
    listed = {
        (row[0] == "| controller", resource, verb)
        for row in rows
        if len(row) == 4
        for resource in row[2].split("`")[1::2]
        for verb in row[3].split("`")[1::2]
    }
    assert listed == {
        (rule.account == "controller", resource, verb)
        for rule in rules(template(f"--values={DEPLOY}/examples/values/core.yaml"))
        for resource in rule.resources
        for verb in rule.verbs
    }


def test_chart_renders_for_kube_system_without_a_quota() -> None:
    assert "kind: ResourceQuota" not in template(namespace="kube-system")
