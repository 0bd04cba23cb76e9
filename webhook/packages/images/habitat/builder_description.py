"""Describe a service from Builder's metadata, as `inspection.py` does from the files of a package."""

from collections.abc import Mapping, Sequence
from typing import Any

from webhook.common.objects.raw import sequence, string
from webhook.packages.images.habitat.data_folder_use import names_data_folder, uses_data_folder
from webhook.packages.images.habitat.data_hints import template_with_data_in_var
from webhook.packages.images.habitat.declared_values import parse_config, shutdown_timeout
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.plan_source import PlanSource
from webhook.packages.images.habitat.ports import Port, find_ports, port_number
from webhook.packages.images.habitat.release import Package, Release


def parse_description(metadata: Mapping[str, Any], package: Package) -> Description:
    """Parse Builder's metadata for a release. Raises ValueError like `Release.read`."""
    plan = PlanSource.from_manifest(string(metadata, "manifest"))
    default_toml = string(metadata, "config")
    is_known = bool(string(metadata, "manifest") or default_toml)  # Builder accepts no package without a manifest.
    config, exports = parse_config(default_toml) if is_known else None, plan.entries("pkg_exports") or {}
    ports = find_ports(_exposed_ports(sequence(metadata, "exposes"), plan, exports), exports, config)
    hints = (metadata.get("is_a_service") is True, ports, default_toml.strip(), plan.has("pkg_svc_run"))
    source, texts = f"{plan.source}\n{default_toml}", {"default.toml": default_toml, "plan": plan.source}
    keeps_data = uses_data_folder(source, package.name)
    return Description(
        package,
        Release.read(metadata, package),
        string(metadata, "target"),
        ports,
        plan.entries("pkg_binds"),
        plan.entries("pkg_binds_optional"),
        config,
        default_toml if is_known else None,
        plan.word("pkg_svc_user") or "",
        any(hints),
        keeps_data,
        template_with_data_in_var=template_with_data_in_var(texts, package.name),
        composes_data_path=keeps_data and not names_data_folder(source, package.name),
        shutdown_timeout=shutdown_timeout(
            plan.word("pkg_shutdown_timeout_sec") or "", has_signal=plan.has("pkg_shutdown_signal")
        ),
    )


def _exposed_ports(numbers: Sequence[Any], plan: PlanSource, exports: Mapping[str, str]) -> list[Port]:
    """Return the exposed ports. Builder lists their numbers in the order in which the plan lists their names."""
    names = plan.words("pkg_exposes") or ()
    if len(names) != len(numbers):
        names = ("",) * len(numbers)
    pairs = zip(numbers, names, strict=True)
    return [Port(number, name, exports.get(name, "")) for number, name in pairs if port_number(number) == number != 0]
