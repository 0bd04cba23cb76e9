"""Choose Supervisor 1.6 or 2 for a service, and find the releases of the packages that the Supervisor needs."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from webhook.common.findings.links import DOCS_URL
from webhook.common.text import list_names
from webhook.packages.images.habitat.builder_client import BuilderError, NoReleaseError
from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.errors import NotFoundError, PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.templates import Difference, Effect, find_differences, has_templates

_FIRST_RELEASE_OF_HABITAT_2 = "20241227000000"
"""The date of the tag 2.0.0 in habitat-sh/habitat. An older package cannot have been written for Supervisor 2."""

_MAX_WARNINGS = 5
_NOT_FOUND_ERRORS = (NotFoundError, NoReleaseError)
_CHANNEL_ADVICE = (
    f"To search another channel, add --base-pkgs-channel ({DOCS_URL}/image-from-a-package.md#use-your-own-builder)"
)


@dataclass(frozen=True, slots=True)
class Supervisor:
    """A major version of the Supervisor, with the origin of its packages and the channels for them and their tools."""

    version: str
    origin: str
    channels: tuple[str, str]
    """The channel in the public Builder, followed by the one that an on-premises Builder may use instead."""

    @property
    def other(self) -> Supervisor:
        return next(supervisor for supervisor in SUPERVISORS.values() if supervisor != self)


SUPERVISORS = {"2": Supervisor("2", "chef", ("base", "stable")), "1.6": Supervisor("1.6", "core", ("stable", "base"))}

_ChannelsOf = Callable[[Supervisor], Sequence[str]]
"""Returns the channels in which to search for the packages of a Supervisor."""


@dataclass(frozen=True, slots=True)
class SupervisorChoice:
    """A chosen Supervisor, with the reason that is shown to the user."""

    supervisor: Supervisor
    reason: str
    is_required: bool = True
    """Whether the build must fail, rather than use the other Supervisor, if this one is unavailable."""


@dataclass(frozen=True, slots=True)
class SupervisorSelection:
    """A choice of Supervisor that has been resolved to package releases.

    The system layer links to `hab`, `busybox`, and `certificates`.
    """

    choice: SupervisorChoice
    hab: Ident
    busybox: Ident
    certificates: Ident
    packages: frozenset[Ident]
    """The three linked packages, the Supervisor itself, and the launcher."""

    concerns: Sequence[Difference] = ()
    """The parts of the service that this Supervisor may interpret differently than their author intended."""

    @property
    def summary(self) -> str:
        return f"Supervisor {self.choice.supervisor.version} ({self.hab}): {self.choice.reason}"

    @property
    def warnings(self) -> list[str]:
        warnings = [str(concern) for concern in self.concerns[:_MAX_WARNINGS]]
        if omitted := len(self.concerns) - len(warnings):
            warnings[-1] += f" (and {omitted} more)"
        return warnings


def _choose_for_package(service: PackageContents, differences: Sequence[Difference]) -> SupervisorChoice:
    """Return the Supervisor that a package was written for, based only on its contents and release date."""
    for effect in (Effect.FAILS, Effect.MISREADS):
        for version in ("1.6",) if _predates_habitat_2(service) else ("1.6", "2"):
            if difference := next(
                (diff for diff in differences if (diff.effect, diff.written_for) == (effect, version)), None
            ):
                return SupervisorChoice(SUPERVISORS[version], str(difference))
    if _predates_habitat_2(service) and has_templates(service):
        return SupervisorChoice(
            SUPERVISORS["1.6"], "the package has templates, and is older than Habitat 2", is_required=False
        )
    if differences:
        reason = next(
            (str(diff) for diff in differences if diff.written_for), "the package does not show which one it needs"
        )
        return SupervisorChoice(SUPERVISORS["1.6"], reason, is_required=False)
    return SupervisorChoice(SUPERVISORS["2"], "nothing in the package needs Supervisor 1.6", is_required=False)


def resolve_supervisor(
    service: PackageContents,
    requested: SupervisorChoice | None,
    previous: SupervisorChoice | None,
    sources: Sources,
    channel: str = "",
) -> SupervisorSelection:
    """Choose a Supervisor, and resolve it to releases. Raises PackageError and BuilderError.

    The order of precedence is: `requested`, the one that the package needs, `previous`, and the one that suits it best.
    `channel` replaces the default channels of the Supervisor.
    """
    differences = find_differences(service)
    suited = _choose_for_package(service, differences)
    is_settled = suited.is_required and not requested
    found = _search_channels(suited if is_settled else requested or previous or suited, sources, channel)
    supervisor = found.choice.supervisor
    is_certain = supervisor.version == "1.6" and _predates_habitat_2(service)
    concerns = [] if is_certain else [diff for diff in differences if diff.written_for != supervisor.version]
    harmless = {Effect.REFORMATS, Effect.UNCLEAR} if is_settled else {Effect.REFORMATS}
    concerns = [diff for diff in concerns if diff.effect not in harmless]
    return replace(found, concerns=concerns)


def _predates_habitat_2(service: PackageContents) -> bool:
    return service.ident.release < _FIRST_RELEASE_OF_HABITAT_2


def _search_channels(choice: SupervisorChoice, sources: Sources, channel: str) -> SupervisorSelection:
    """Resolve a choice in the named channel, or else in the default ones.

    Chef's manual fills an on-premises Builder with core in `base`, and with the Supervisor in `stable`
    (habitat-sh/on-prem-builder, bootstrap_core_packages.md and pkg-sync). The second channel counts only if no image
    can be built from the first, so that a package in it never changes an image that could be built without it.
    """
    if channel:
        # Like `hab pkg export container`, accept a channel that has only the Supervisor, without its tools.
        return _resolve(choice, sources, lambda supervisor: supervisor.channels, channel)
    with suppress(*_NOT_FOUND_ERRORS):
        return _resolve(choice, sources, lambda supervisor: supervisor.channels[:1])
    try:
        return _resolve(choice, sources, lambda supervisor: supervisor.channels)
    except _NOT_FOUND_ERRORS as error:
        if sources.depot:
            error.args = (f"{error}. {_CHANNEL_ADVICE}",)
        raise


def _resolve(choice: SupervisorChoice, sources: Sources, defaults: _ChannelsOf, named: str = "") -> SupervisorSelection:
    """Return the releases of the choice or its substitute, and those of its tools."""
    channels_of: _ChannelsOf = (lambda _: (named,)) if named else defaults
    choice, (hab, sup) = _find_available(choice, sources, channels_of)
    supervisor = choice.supervisor
    tool_channels = dict.fromkeys((*channels_of(supervisor), *defaults(supervisor)))
    busybox, cacerts = (sources.latest(Package("core", name), *tool_channels) for name in ("busybox-static", "cacerts"))
    launcher = sources.latest(Package(supervisor.origin, "hab-launcher"), *channels_of(supervisor))
    return SupervisorSelection(choice, hab, busybox, cacerts, frozenset({hab, sup, launcher, busybox, cacerts}))


def _find_available(
    choice: SupervisorChoice, sources: Sources, channels_of: _ChannelsOf
) -> tuple[SupervisorChoice, tuple[Ident, Ident]]:
    """Return the choice or its substitute, with the releases of hab and hab-sup. Local packages take precedence."""
    preferred, other = choice.supervisor, choice.supervisor.other
    if pair := _local_hab_and_sup(preferred, sources):
        return choice, pair
    if not choice.is_required and (pair := _local_hab_and_sup(other, sources)):
        return SupervisorChoice(other, "it is available locally, and the package does not rule it out", False), pair
    try:
        return choice, _latest_hab_and_sup(preferred.origin, channels_of(preferred), sources)
    except (NotFoundError, BuilderError) as error:
        pair = _local_hab_and_sup(other, sources)
        if not pair and not isinstance(error, _NOT_FOUND_ERRORS):
            raise
        failure = NotFoundError if isinstance(error, _NOT_FOUND_ERRORS) else PackageError
        missing = f"Supervisor {preferred.version} is not available: {error}"
    missing += f". It was chosen for this reason: {choice.reason}" if choice.is_required else ""
    try:
        pair = pair or _latest_hab_and_sup(other.origin, channels_of(other), sources)
    except _NOT_FOUND_ERRORS:
        raise failure(missing) from None
    if choice.is_required:
        raise failure(
            f"{missing}. Only Supervisor {other.version} is available; to use it anyway, {sources.override_advice} "
            f"{other.version}"
        )
    where = f" in {' or '.join(channels_of(preferred))}" if sources.depot and failure is NotFoundError else ""
    reason = f"Supervisor {preferred.version} is not available{where}, and the package does not rule this one out"
    return SupervisorChoice(other, reason, is_required=False), pair


def _local_hab_and_sup(supervisor: Supervisor, sources: Sources) -> tuple[Ident, Ident] | None:
    """Return the newest local releases of hab and hab-sup that have the same version."""
    for sup in sources.local_releases(Package(supervisor.origin, "hab-sup")):
        if habs := sources.local_releases(Package(supervisor.origin, "hab", sup.version)):
            return habs[0], sup
    return None


def _latest_hab_and_sup(origin: str, channels: Sequence[str], sources: Sources) -> tuple[Ident, Ident]:
    """Return releases of hab and hab-sup that have the same version.

    `hab sup run` downloads the hab-sup of its own version if that is not installed (habitat-sh/habitat,
    components/hab/src/command/launcher.rs).
    """
    hab, sup = (sources.latest(Package(origin, name), *channels) for name in ("hab", "hab-sup"))
    if hab.version == sup.version:
        return hab, sup
    with suppress(*_NOT_FOUND_ERRORS):
        return sources.latest(Package(origin, "hab", sup.version), *channels), sup
    with suppress(*_NOT_FOUND_ERRORS):
        return hab, sources.latest(Package(origin, "hab-sup", hab.version), *channels)
    needed = list_names([f"{origin}/hab/{sup.version}", f"{origin}/hab-sup/{hab.version}"])
    raise NotFoundError(f"{hab} and {sup} have different versions; add one of {needed}")
