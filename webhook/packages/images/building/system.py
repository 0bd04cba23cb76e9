"""Write the system layer: accounts, links in /bin, writable folders, and the entrypoint.

From inside a pod, these files are equivalent to those that `hab pkg export container` creates.
"""

from collections.abc import Sequence
from pathlib import Path

from webhook.common.names.keys import SERVICE_USER
from webhook.packages.images.building.layers import GROUP_WRITABLE_MODE, add_program_links
from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.oci.compress import GzipWriter
from webhook.packages.images.oci.image import Layer
from webhook.packages.images.oci.tarball import SYMBOLIC_LINK, Tarball

_User = tuple[str, int, int]
"""The name, the UID, and the GID of a user."""

_Group = tuple[str, int, str]
"""The name of a group, its GID, and its only member ("" for none)."""

HAB_ID = 84
"""The ID of `hab` if the service runs as another user. Some services start as root and run their workers as `hab`."""

_USERS = (
    ("root", 0, 0, "/root", "/bin/sh"),
    ("bin", 1, 1, "/dev/null", "/bin/false"),
    ("daemon", 6, 6, "/dev/null", "/bin/false"),
    ("nobody", 99, 99, "/dev/null", "/bin/false"),
)
_GROUPS = {
    "root": 0, "bin": 1, "sys": 2, "kmem": 3, "tape": 4, "tty": 5, "daemon": 6, "floppy": 7, "disk": 8, "lp": 9,
    "dialout": 10, "audio": 11, "video": 12, "utmp": 13, "usb": 14, "cdrom": 15, "adm": 16, "messagebus": 18,
    "systemd-journal": 23, "input": 24, "mail": 34, "nogroup": 99, "users": 999,
}  # fmt: skip
_GROUP_MEMBERS = {"bin": "daemon"}

_NSSWITCH_CONF = """\
passwd: files
group: files
shadow: files
hosts: files dns
networks: files
rpc: files
services: files
"""

_ENTRYPOINT = """\
#!{shell}
# Start the Supervisor. Arguments that begin with an option are for `hab sup run {package}`.
export PATH=/bin
case "$1" in
  -h | --help | -V | --version) ;;
  -*) set -- run {package} "$@" ;;
esac
exec /bin/hab sup "$@"
"""

_FOLDER_MODES = {
    ".hab": 0o770,  # The home folder of a UID without a passwd entry is /.
    ".hab/cache": 0o770,
    ".hab/cache/keys": 0o770,
    "hab": GROUP_WRITABLE_MODE,
    "hab/cache": GROUP_WRITABLE_MODE,
    "root": 0o750,
    "tmp": 0o1777,
    "var": 0o755,
    "var/tmp": 0o1777,
}


def service_accounts(user: str, group: str) -> tuple[Sequence[_User], Sequence[_Group]]:
    """Return the users and groups to add for a service that runs as this user and group."""
    extra_user, extra_group = ("hab", HAB_ID, HAB_ID), ("hab", HAB_ID, "hab")
    match user, group:
        case "root", "root":
            return [extra_user], [extra_group]
        case "root", "hab":
            return [("hab", HAB_ID, SERVICE_USER)], [("hab", SERVICE_USER, "hab")]
        case "root", _:
            return [extra_user], [(group, SERVICE_USER, ""), extra_group]
        case "hab", "root":
            return [("hab", SERVICE_USER, HAB_ID)], [extra_group]
        case "hab", _:
            return [("hab", SERVICE_USER, SERVICE_USER)], [(group, SERVICE_USER, "hab")]
        case _:
            return [(user, SERVICE_USER, SERVICE_USER), extra_user], [(group, SERVICE_USER, user), extra_group]


def write_system_layer(
    service: PackageContents, busybox: PackageContents, hab: PackageContents, certificates: PackageContents, file: Path
) -> Layer:
    """Write the system layer. It does not depend on the release of the service, so releases can share it."""
    with file.open("wb") as content:
        compressed = GzipWriter(content)
        tarball = Tarball(compressed)
        for folder, mode in _FOLDER_MODES.items():
            tarball.add_folders(folder, mode)
        add_program_links(tarball, {**busybox.programs, "hab": hab.program("hab")})
        tarball.add_folders("etc", 0o755)
        users, groups = service_accounts(service.user, service.group)
        system_groups = ((name, gid, _GROUP_MEMBERS.get(name, "")) for name, gid in _GROUPS.items())
        lines = (f"{name}:x:{gid}:{member}\n" for name, gid, member in (*system_groups, *groups))
        tarball.add_text("etc/group", 0o644, "".join(lines))
        tarball.add_text("etc/nsswitch.conf", 0o644, _NSSWITCH_CONF)
        all_users = (*_USERS, *((*user, "/", "/bin/false") for user in users))
        passwd = (f"{name}:x:{uid}:{gid}:{name}:{home}:{shell}\n" for name, uid, gid, home, shell in all_users)
        tarball.add_text("etc/passwd", 0o644, "".join(passwd))
        tarball.add("etc/ssl", SYMBOLIC_LINK, 0o777, link=f"/{certificates.ident.folder}/ssl")
        tarball.add_text("init.sh", 0o755, render_entrypoint(service.ident.package, busybox))
        return compressed.finish(tarball.finish(file))


def render_entrypoint(package: Package, busybox: PackageContents) -> str:
    return _ENTRYPOINT.format(shell=busybox.program("sh"), package=package)
