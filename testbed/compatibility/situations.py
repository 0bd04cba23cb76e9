"""Provide the files and servers that documented commands refer to, in the variants that can change their result.

All addresses lead to stand-ins on the loopback interface.
"""

import json
import shutil
import socket
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from testbed.compatibility.packages import supervisor
from testbed.compatibility.scenarios import INPUTS, running_scenarios
from testbed.samples.harts import BUSYBOX, CACERTS, GLIBC, HAB, LAUNCHER, REDIS, SERVICE, SUP, Origins
from testbed.servers.depot import FakeDepot, fake_depot
from testbed.servers.fake_registry import PASSWORD, USER, FakeRegistry, fake_registry

REGISTRY = "registry.example.com"

_PACKAGES = {
    "a new package": (REDIS, "port {{cfg.port}}\n"),
    "a package of 2024": ("core/redis/7.2.4/20240601000000", "port {{cfg.port}}\n"),
    "a template for Supervisor 1.6": (REDIS, "port 6379\n{{~#if cfg.password}}\npassword {{cfg.password}}\n{{~/if}}\n"),
    "a template for Supervisor 2": (REDIS, '{{#if (eq cfg.role "cache")}}save ""{{/if}}\n'),
}
"""The release of core/redis in each situation, and its template."""

_DEFAULT_CONFIG = 'port = 6379\nprotected-mode = "yes"\n'
_RUNS_UNTIL_STOPPED = {"dashboard", "playground", "-w"}


@dataclass(frozen=True, slots=True)
class Situation:
    """The circumstances of one run."""

    package: str = "a new package"
    example: str = ""
    """The example that stands for deployment.yaml, or "" for inputs/valid.yaml."""

    has_network: bool = True
    is_repeated: bool = False
    """Whether the registry has what the same command of the release has pushed."""

    def __str__(self) -> str:
        parts = (
            self.example or self.package,
            "" if self.has_network else "without a network",
            "after the release has pushed it" if self.is_repeated else "",
        )
        return ", ".join(filter(None, parts))


def situations_of(arguments: Sequence[str], examples: Mapping[str, str]) -> Iterator[Situation]:
    """Yield the situations in which a command is tried. A repeated run follows its first one."""
    if arguments[0] == "image":
        for package in _PACKAGES:
            yield Situation(package)
            if "--push" in arguments:
                yield Situation(package, is_repeated=True)
            if "--from" in arguments:
                yield Situation(package, has_network=False)
        return
    yield Situation()
    if arguments[0] == "inject" and arguments[-1] == "deployment.yaml":
        yield from (Situation(example=name) for name in examples if "/" not in name)


@dataclass(frozen=True, slots=True)
class Run:
    """A command that is ready to run. `driver.py` reads these fields."""

    arguments: list[str]
    directory: str
    variables: dict[str, str]
    stdin: str


@dataclass(frozen=True, slots=True)
class Surroundings:
    """The servers that all runs share."""

    directory: Path
    registry: FakeRegistry
    depots: Mapping[str, FakeDepot]
    unreachable_url: str
    kubeconfig: str

    def prepare(self, arguments: Sequence[str], situation: Situation, examples: Mapping[str, str]) -> Run:
        """Create a folder with the files of one run, and replace the placeholders of the manual in its arguments."""
        folder, depot = Path(tempfile.mkdtemp(dir=self.directory)), self.depots[situation.package]
        ident, _ = _PACKAGES[situation.package]
        login = {"auths": {self.registry.host: {"username": USER, "password": PASSWORD}}}
        deployment = examples[situation.example] if situation.example else (INPUTS / "valid.yaml").read_text()
        files = {
            **examples,
            **{f"manifests/{name}": text for name, text in examples.items() if "/" not in name},
            **dict.fromkeys(("policy.yaml", "my-cluster/policy.yaml"), examples["policies/small-team.yaml"]),
            **dict.fromkeys(("habitat.yaml", "habitats.yaml"), (INPUTS / "habitat.yaml").read_text()),
            "deployment.yaml": deployment,
            "manifests/web.yaml": deployment,
            ".docker/config.json": json.dumps(login),
        }
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        # `hab` 2 fills its cache with its own Supervisor, and `hab pkg build` leaves only the package.
        shutil.copytree(depot.origins.folder, folder / "cache", ignore=shutil.ignore_patterns("core-hab*"))
        (folder / "results").mkdir()
        shutil.copy(next(depot.origins.folder.glob("core-redis-*")), folder / "results")
        placeholders = {
            "/hab/cache": "cache",
            "policies/": "policies/tests/",
            "ORIGIN/NAME/VERSION/RELEASE": ident,
            "FINGERPRINT": depot.origins.fingerprint("core"),
            "deployment/NAME": "deployment/web",
            "pod/web-7c5d-4kq2p": "pod/web-0",
            **({REGISTRY: self.registry.host} if arguments[0] == "image" else {}),
        }
        variables = {
            "HOME": str(folder),
            "FS_ROOT": str(folder),
            "KUBECONFIG": self.kubeconfig,
            "HAB_BLDR_URL": depot.url if situation.has_network else self.unreachable_url,
        }
        return Run(_fill_in(arguments, placeholders), str(folder), variables, deployment)


def _fill_in(arguments: Sequence[str], placeholders: Mapping[str, str]) -> list[str]:
    """Replace placeholders, and make the command end soon. With --help, its options are still checked."""
    words = list(arguments)
    for placeholder, value in placeholders.items():
        words = [word.replace(placeholder, value) for word in words]
    if "--wait" in words:
        words[words.index("--wait") + 1] = "1"
    return [*words, "--help"] if _RUNS_UNTIL_STOPPED.intersection(words) else words


@contextmanager
def surroundings(directory: Path) -> Iterator[Surroundings]:
    """Start a registry, a stub API server, and a Builder for each variant of the package."""
    with ExitStack() as stack:
        _, variables = stack.enter_context(running_scenarios(directory))
        registry, closed_port = stack.enter_context(fake_registry()), stack.enter_context(socket.socket())
        closed_port.bind(("127.0.0.1", 0))
        depots = {name: stack.enter_context(_builder(directory, *package)) for name, package in _PACKAGES.items()}
        unreachable_url = f"http://127.0.0.1:{closed_port.getsockname()[1]}"
        yield Surroundings(directory, registry, depots, unreachable_url, variables["KUBECONFIG"])


@contextmanager
def _builder(directory: Path, ident: str, template: str) -> Iterator[FakeDepot]:
    """Start a Builder that has both Supervisors, and one release of core/redis."""
    origins = Origins(Path(tempfile.mkdtemp(dir=directory)))
    for origin in ("chef", "core"):
        supervisor(origins, origin)
    files = SERVICE | {"config/redis.config": template, "default.toml": _DEFAULT_CONFIG}
    origins.package(ident, files, GLIBC, EXPOSES="6379")
    with fake_depot(origins) as depot:
        for package in (HAB, SUP, LAUNCHER, BUSYBOX, CACERTS):
            depot.promote(package.replace("chef", "core"))
        depot.demote(REDIS)
        depot.publish(ident, "pkg_exports=([port]=port)\npkg_exposes=(port)", _DEFAULT_CONFIG, (6379,))
        depot.promote("acme/web/1.1.0/20260201000000")
        yield depot
