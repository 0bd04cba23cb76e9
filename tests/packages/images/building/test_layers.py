"""Reproducible layers, the grouping of packages into layers, and the system layer."""

import io
import subprocess
import tarfile
from pathlib import Path

import pytest

from testbed.samples.harts import BUSYBOX
from webhook.packages.images.building.layers import group_into_layers
from webhook.packages.images.building.system import render_entrypoint, service_accounts
from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.oci.tarball import FILE, SYMBOLIC_LINK, Tarball


def test_tarball_has_the_same_bytes_everywhere():
    """If this digest changes, so do those of all images, and each registry gets every layer again."""
    content = io.BytesIO()
    tarball = Tarball(content)
    tarball.add_folders("hab/pkgs", 0o775)
    tarball.add_text("init.sh", 0o755, "#!/bin/sh\n")
    tarball.add("long/" + "é" * 60, SYMBOLIC_LINK, 0o777, time=1793620800, link="x" * 101)
    layer = tarball.finish(Path("layer.tar"))
    assert layer.digest == "sha256:043688640a3b5c7cb7aeabafc2325db91d9db1a6f9a2887aad0c62f0da8f73c2"
    assert layer.size == len(content.getvalue())
    content.seek(0)
    with tarfile.open(fileobj=content) as tar:
        assert [(entry.name, entry.linkname) for entry in tar][-1] == ("long/" + "é" * 60, "x" * 101)


def test_tarball_has_files_above_8_gib():
    content = io.BytesIO()
    tarball = Tarball(content)
    tarball.add("large", FILE, 0o644, size=2**34)
    with tarfile.open(fileobj=io.BytesIO(content.getvalue())) as tar:
        assert tar.next().size == 2**34


def idents(count: int) -> dict[Ident, int]:
    """Packages whose size rises with their number. Every fifth is from another month."""
    return {Ident("core", f"p{n:03}", "1", f"2026{1 + n % 5:02}01000000"): n for n in range(count)}


def test_each_package_has_its_own_layer():
    sizes = idents(90)
    assert group_into_layers(sizes, 90) == [(ident,) for ident in sorted(sizes)]


def test_small_packages_of_a_month_share_a_layer():
    sizes = idents(100)
    groups = group_into_layers(sizes, 90)
    shared = [group for group in groups if len(group) > 1]
    assert len(groups) == 90
    assert sorted(ident for group in groups for ident in group) == sorted(sizes)
    assert {len({ident.release for ident in group}) for group in shared} == {1}
    assert max(sizes[ident] for group in shared for ident in group) < 20


def test_packages_of_many_months_share_one_layer():
    sizes = {Ident("core", f"p{n}", "1", f"{2000 + n}0101000000"): 1 for n in range(30)}
    assert len(group_into_layers(sizes, 5)) <= 5


@pytest.mark.parametrize(
    ("user", "group", "users", "groups"),
    [
        ("hab", "hab", ["hab:42:42"], ["hab:42:hab"]),
        ("hab", "web", ["hab:42:42"], ["web:42:hab"]),
        ("hab", "root", ["hab:42:84"], ["hab:84:hab"]),
        ("root", "root", ["hab:84:84"], ["hab:84:hab"]),
        ("root", "hab", ["hab:84:42"], ["hab:42:hab"]),
        ("root", "web", ["hab:84:84"], ["web:42:", "hab:84:hab"]),
        ("web", "web", ["web:42:42", "hab:84:84"], ["web:42:web", "hab:84:hab"]),
    ],
)
def test_accounts_are_those_of_the_exporter(user, group, users, groups):
    accounts = service_accounts(user, group)
    assert tuple([":".join(map(str, account)) for account in part] for part in accounts) == (users, groups)


@pytest.mark.parametrize(
    ("arguments", "started"),
    [
        (["run", "core/redis"], "run core/redis"),
        (["--group", "a b"], "run core/redis --group a b"),
        (["--help"], "--help"),
        (["-V"], "-V"),
        (["help"], "help"),
        ([], ""),
    ],
)
def test_entrypoint_starts_supervisor(arguments, started):
    busybox = PackageContents(Ident.parse(BUSYBOX), {"PATH": f"/hab/pkgs/{BUSYBOX}/bin"}, {"bin": ["sh"]})
    script = render_entrypoint(Package("core", "redis"), busybox).replace("exec /bin/hab", "echo")
    done = subprocess.run(["/bin/sh", "-c", script, "init.sh", *arguments], capture_output=True, text=True, check=True)
    assert done.stdout == f"sup {started}".rstrip() + "\n"
