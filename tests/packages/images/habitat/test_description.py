"""Describe a service from its plan and from Builder's metadata, even if these are incomplete or invalid."""

from typing import Any

import pytest

from webhook.packages.images.habitat.builder_description import parse_description
from webhook.packages.images.habitat.description import Description, Port
from webhook.packages.images.habitat.plan_source import PlanSource
from webhook.packages.images.habitat.release import Package

IDENT = {"origin": "acme", "name": "web", "version": "1.0.0", "release": "20261102120000"}


def describe(**metadata: Any) -> Description:
    plan = metadata.pop("plan", "")
    manifest = f"# acme / web\n\n## Plan Source\n\n```bash\n{plan}\n```\n"
    return parse_description({"ident": IDENT, "manifest": manifest, **metadata}, Package("acme", "web"))


@pytest.mark.parametrize(
    ("source", "binds"),
    [
        ("pkg_name=web", {}),
        ("", None),
        ("pkg_scaffolding=core/scaffolding-ruby", None),
        ("pkg_binds=([a]=x)\npkg_binds[b]=y", None),
        ("declare -A pkg_binds=([a]=x)", None),
        ("[[ -n $DB ]] && pkg_binds=([a]=x)", None),
        ("pkg_binds_optional[b]=y", {}),
        ("pkg_binds=()", {}),
        ("pkg_binds=([a]=port)", {"a": "port"}),
        (
            "  pkg_binds=(\n  # a comment with a quote: don't\n  [a]=\"port host\"  # and )\n  ['b']='x'\n)",
            {"a": "port host"},
        ),
        ("pkg_binds=([a]=x)\npkg_binds+=([b]=y)", {"a": "x", "b": "y"}),
        ("pkg_binds=([a]=x)\npkg_binds=([b]=y)", {"b": "y"}),
        ("#pkg_binds=([a]=x)", {}),
        ("source ../web/plan.sh", None),
        ("source ../web/plan.sh\npkg_binds=([a]=x)", {"a": "x"}),
        ("pkg_binds=([a]=$port)", None),
        ("pkg_binds=([a]=x $(names))", None),
        ("pkg_binds=([a]=x", None),
        ('pkg_binds=([a]="x)', None),
    ],
)
def test_binds_are_read_or_unknown(source: str, binds: dict[str, str] | None) -> None:
    entries = PlanSource(source).entries("pkg_binds")
    assert entries is None if binds is None else entries is not None and binds.items() <= entries.items()


@pytest.mark.parametrize(
    ("source", "user"),
    [
        ("pkg_svc_user=root", "root"),
        ('pkg_svc_user="app" # a comment', "app"),
        ("pkg_svc_user=$pkg_name", ""),
        ("", ""),
    ],
)
def test_user_is_read_or_unknown(source: str, user: str) -> None:
    assert describe(plan=source).user == user


def test_ports_have_the_names_of_their_exports() -> None:
    plan = "pkg_exports=([http]=server.port [admin]=admin)\npkg_exposes=(http admin)"
    assert describe(plan=plan, exposes=[80, 81]).ports == (Port(80, "http", "server.port"), Port(81, "admin", "admin"))
    assert describe(plan=plan, exposes=[80]).ports == (Port(80),)
    assert describe(exposes=[80, 80, 0, "x", 99999, True, None]).ports == (Port(80),)
    assert describe(exposes="80").ports == ()


@pytest.mark.parametrize(
    ("metadata", "is_service"),
    [
        ({}, False),
        ({"is_a_service": True}, True),
        ({"exposes": [80]}, True),
        ({"config": "workers = 4"}, True),
        ({"plan": 'pkg_svc_run="web $pkg_svc_config_path"'}, True),
        ({"plan": 'pkg_svc_run=""'}, False),
    ],
)
def test_service_is_recognized_without_the_list_of_its_files(metadata: dict[str, Any], is_service: bool) -> None:
    assert describe(**metadata).is_service is is_service


def test_invalid_configuration_is_tolerated() -> None:
    description = describe(config="workers =")
    assert (description.config, description.default_toml) == (None, "workers =")
