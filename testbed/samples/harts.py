"""Create signed sample packages in the format of hab-plan-build, including the base packages of every image."""

import base64
import hashlib
import io
import lzma
import tarfile
from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

TARGET = "x86_64-linux"
REVISION = "20160810182414"
BUILT = 1793620800
"""The modification time of the files in the packages."""

REDIS = "core/redis/8.2.1/20261102120000"
GLIBC = "core/glibc/2.41/20260301101010"
BUSYBOX = "core/busybox-static/1.37.0/20260301111111"
CACERTS = "core/cacerts/2026.02.01/20260301121212"
ZEROMQ = "core/zeromq/4.3.5/20260301131313"
HAB = "chef/hab/2.1.78/20260821090000"
SUP = "chef/hab-sup/2.1.78/20260821091000"
LAUNCHER = "chef/hab-launcher/20000/20260821092000"

HEADERS = "core/linux-headers/5.19.8/20260301090000"
CC_WRAPPER = "core/hab-cc-wrapper/1.0.0/20260301080000"
_GCC_BASE = "core/gcc-base/14.3.0/20260301102000"
_GCC_LIBS = "core/gcc-libs/14.3.0/20260301103000"
_OLD_GCC_LIBS = "core/gcc-libs/9.5.0/20240105170000"
_OLD_ZLIB = "core/zlib/1.3/20240105160000"
_OLD_SODIUM = "core/libsodium/1.0.18/20240105180000"
_OLD_ZEROMQ = "core/zeromq/4.3.4/20240105190000"

_SHARED: dict[str, tuple[str, ...]] = {BUSYBOX: (), CACERTS: (), HEADERS: (), GLIBC: (HEADERS,)}
BASE_PACKAGES: dict[str, dict[str, tuple[str, ...]]] = {
    "chef": {
        **_SHARED,
        CC_WRAPPER: (),
        _GCC_BASE: (GLIBC, CC_WRAPPER),
        _GCC_LIBS: (GLIBC,),
        ZEROMQ: (GLIBC, _GCC_LIBS),
        HAB: (),
        SUP: (BUSYBOX, GLIBC, _GCC_BASE, ZEROMQ),
        LAUNCHER: (GLIBC, _GCC_BASE),
    },
    "core": {
        **_SHARED,
        _OLD_ZLIB: (GLIBC,),
        _OLD_GCC_LIBS: (GLIBC, _OLD_ZLIB),
        _OLD_SODIUM: (GLIBC,),
        _OLD_ZEROMQ: (GLIBC, _OLD_GCC_LIBS, _OLD_SODIUM),
        "core/hab/1.6.1247/20260821090000": (),
        "core/hab-sup/1.6.1247/20260821091000": (BUSYBOX, GLIBC, _OLD_GCC_LIBS, _OLD_ZEROMQ),
        "core/hab-launcher/17000/20260821092000": (GLIBC, _OLD_GCC_LIBS),
    },
}
"""The packages of each Supervisor, by its origin, with their direct dependencies.

These are the `pkg_deps` in habitat-sh/habitat (2.1.78 and 1.6.1247), in habitat-sh/foundational-packages (base-2025),
and, for 1.6, in habitat-sh/core-plans. Unlike Chef's, both Supervisors have the same releases of four packages.
"""

SUPERVISOR_NAMES = ("hab", "hab-sup", "hab-launcher")

Files = Mapping[str, str | bytes]

_FILES: dict[str, Files] = {
    "busybox-static": {"bin/busybox": "busybox", "bin/sh": "-> busybox", "bin/cat": "-> busybox"},
    "cacerts": {"ssl/certs/cacert.pem": "certificates", "ssl/cert.pem": "-> certs/cacert.pem"},
    "linux-headers": {"include/linux/types.h": "types"},
    "glibc": {"lib/libc.so.6": "libc", "bin/getent": "getent"},
    "hab-cc-wrapper": {"bin/hab-cc-wrapper": "wrapper"},
    "gcc-base": {"lib64/libgcc_s.so.1": "libgcc", "bin/gcc": "gcc"},
    "gcc-libs": {"lib/libgcc_s.so.1": "libgcc"},
    "zlib": {"lib/libz.so": "zlib"},
    "libsodium": {"lib/libsodium.so": "sodium"},
    "zeromq": {"lib/libzmq.so": "zeromq"},
    "hab": {"bin/hab": "hab"},
    "hab-sup": {"bin/hab-sup": "hab-sup"},
    "hab-launcher": {"bin/hab-launch": "hab-launch"},
}
_METADATA = {
    "busybox-static": {"INTERPRETERS": "\n".join(f"/hab/pkgs/{BUSYBOX}/bin/{name}" for name in ("ash", "env", "sh"))},
    "hab-cc-wrapper": {"PACKAGE_TYPE": "native", "PATH": ""},
}

SERVICE = {"hooks/run": "#!/bin/sh\nexec redis-server\n", "bin/redis-server": "server", "bin/redis-cli": "client"}


@dataclass
class Origins:
    """A folder of packages and public keys. `keys` holds the private key of each origin."""

    folder: Path
    keys: dict[str, Ed25519PrivateKey] = field(default_factory=dict)
    _metadata: dict[str, Mapping[str, str]] = field(default_factory=dict)

    def key(self, origin: str) -> Ed25519PrivateKey:
        """Return an origin's private key. On first use, generate it and write its public key."""
        if origin not in self.keys:
            self.keys[origin] = Ed25519PrivateKey.generate()
            public = base64.b64encode(self.keys[origin].public_key().public_bytes_raw()).decode()
            name = f"{origin}-{REVISION}"
            (self.folder / f"{name}.pub").write_text(f"SIG-PUB-1\n{name}\n\n{public}")
        return self.keys[origin]

    def fingerprint(self, origin: str) -> str:
        return hashlib.sha256(self.key(origin).public_key().public_bytes_raw()).hexdigest()

    def package(
        self,
        ident: str,
        files: Files | None = None,
        *dependencies: str,
        target: str = TARGET,
        signer: str = "",
        **metadata: str,
    ) -> Path:
        """Write a signed package, after its dependencies. `metadata` adds or replaces metadata files.

        Like hab-plan-build, write no empty metadata file, and a user only for a service (`_build_metadata`).
        """
        files = files or {}
        indirect = (self._metadata.get(name, {}).get("TDEPS", "").split() for name in dependencies)
        transitive = dict.fromkeys(chain(dependencies, *indirect))
        own_path = f"/hab/pkgs/{ident}/bin" if any(name.startswith("bin/") for name in files) else ""
        paths = (metadata.get("PATH", own_path), *(self._metadata.get(name, {}).get("PATH") for name in transitive))
        runtime_path = ":".join(filter(None, paths))
        user = "hab" if {"run", "hooks/run"} & files.keys() else ""
        self._metadata[ident] = metadata = {
            "IDENT": ident,
            "TARGET": target,
            "MANIFEST": manifest(ident, _plan(ident, metadata)),
            "DEPS": "\n".join(dependencies),
            "TDEPS": "\n".join(transitive),
            "PATH": own_path,
            "RUNTIME_PATH": runtime_path,
            "RUNTIME_ENVIRONMENT": runtime_path and f"PATH={runtime_path}",
            "SVC_USER": user,
            "SVC_GROUP": user,
        } | metadata
        content = {name: f"{text}\n" for name, text in metadata.items() if text} | dict(files)
        return self.signed(ident, archive(ident, content), target=target, signer=signer)

    def signed(self, ident: str, content: bytes, *, target: str = TARGET, signer: str = "") -> Path:
        """Sign an archive as `hab pkg sign` does."""
        return self.signed_compressed(ident, lzma.compress(content, preset=0), target=target, signer=signer)

    def signed_compressed(self, ident: str, compressed: bytes, *, target: str = TARGET, signer: str = "") -> Path:
        signer = signer or ident.split("/", maxsplit=1)[0]
        text = hashlib.blake2b(compressed, digest_size=32).hexdigest().encode()
        signature = base64.b64encode(self.key(signer).sign(text) + text).decode()
        file = self.folder / f"{ident.replace('/', '-')}-{target}.hart"
        file.write_bytes(f"HART-1\n{signer}-{REVISION}\nBLAKE2b\n{signature}\n\n".encode() + compressed)
        return file


def archive(ident: str, files: Files) -> bytes:
    """Return a package folder as GNU tar would archive it. A file whose content is "-> x" becomes a link to x."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT) as tar:
        folders = {""} | {str(parent) for name in files for parent in Path(name).parents if str(parent) != "."}
        for name in sorted({*folders, *files}):
            entry = tarfile.TarInfo(f"hab/pkgs/{ident}/{name}".rstrip("/"))
            entry.mtime, entry.mode, entry.uid, entry.uname = BUILT, 0o755, 1000, "builder"
            content = files.get(name, b"")
            content = content.encode() if isinstance(content, str) else content
            if name in folders:
                entry.type = tarfile.DIRTYPE
                tar.addfile(entry)
            elif content.startswith(b"-> "):
                entry.type, entry.linkname = tarfile.SYMTYPE, content[3:].decode()
                tar.addfile(entry)
            else:
                entry.size = len(content)
                tar.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def manifest(ident: str, plan: str) -> str:
    """Return the MANIFEST of a package, which ends with the source of its plan."""
    origin, name, version, _ = ident.split("/")
    return (
        f"# {origin} / {name}\n\n* __Version__: {version}\n\n# Plan\n\n"
        f"## Build Flags\n\n```bash\nCFLAGS: no CFLAGS\n```\n\n## Plan Source\n\n```bash\n{plan}\n```"
    )


def _plan(ident: str, metadata: Mapping[str, str]) -> str:
    """Return a plan that declares the exports and binds in these metadata files."""
    lines = [f"pkg_name={name_of(ident)}"]
    for file in ("EXPORTS", "BINDS", "BINDS_OPTIONAL"):
        entries = (line.partition("=") for line in metadata.get(file, "").splitlines())
        if text := " ".join(f'[{key}]="{value}"' for key, _, value in entries):
            lines.append(f"pkg_{file.lower()}=({text})")
    return "\n".join(lines)


def name_of(ident: str) -> str:
    return ident.split("/")[1]


def supervisor(
    origins: Origins,
    origin: str = "chef",
    target: str = TARGET,
    *,
    replaced: Mapping[str, Files] | None = None,
    version: str = "",
) -> None:
    """Write the base packages of every image. `origin` is "chef" for Supervisor 2, and "core" for 1.6.

    `replaced` has other files for some packages, by their names. `version` replaces that of hab and hab-sup.
    """
    for ident, dependencies in BASE_PACKAGES[origin].items():
        name = name_of(ident)
        files = (replaced or {}).get(name, _FILES[name])
        renamed = ident.replace(ident.split("/")[2], version) if version and name in ("hab", "hab-sup") else ident
        origins.package(renamed, files, *dependencies, target=target, **_METADATA.get(name, {}))
