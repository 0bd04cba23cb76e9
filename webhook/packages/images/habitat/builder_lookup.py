"""Look up a package in Builder's channels, and suggest another channel or platform if it is not found."""

from collections.abc import Mapping, Sequence
from typing import Any

from webhook.common.objects.raw import sequence
from webhook.common.text import list_names
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError, NoReleaseError
from webhook.packages.images.habitat.builder_description import parse_description
from webhook.packages.images.habitat.defaults import DEFAULT_CHANNELS, TARGETS
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.release import Package

_WINDOWS = "x86_64-windows"
_UNSTABLE = "unstable"
"""The channel that has every release."""


def describe_from_builder(client: BuilderClient, ident: str, channel: str) -> Description:
    """Describe a release from Builder's metadata. Raises BuilderError.

    If `ident` includes a release, that release can be in any channel. Otherwise, the latest release in `channel` is
    used. An empty `channel` means the default channels.
    """
    origin, name, *rest = ident.split("/")
    package = Package(origin, name, "".join(rest[:1]))
    ident, channel = (ident, _UNSTABLE) if len(rest) > 1 else find_latest(client, package, channel)
    metadata = _release_metadata(client, ident, channel)
    if metadata is None:
        suggestion = _suggest_alternative(client, package) or client.not_found_advice
        raise NoReleaseError(f"{client.url} has no release {ident} for {client.target}; {suggestion}")
    try:
        return parse_description(metadata, package)
    except ValueError as error:
        raise client.invalid_response_error(ident, error) from None


def find_latest(client: BuilderClient, package: Package, channel: str) -> tuple[str, str]:
    """Return the identifier of the latest release, and the channel that has it. Raises BuilderError.

    An empty `channel` means the default channels.
    """
    channels = (channel,) if channel else DEFAULT_CHANNELS
    errors = []
    for candidate in channels:
        # `client.latest` could be stale, because Builder caches responses about a single package for 15 minutes.
        release = client.query([(package, candidate)])[package, candidate]
        if isinstance(release, NoReleaseError):
            errors.append(release)
        elif isinstance(release, BuilderError):
            raise release
        else:
            return f"{package.origin}/{package.name}/{release.version}/{release.number}", candidate
    if suggestion := _suggest_alternative(client, package):
        raise NoReleaseError(f"the channel {channels[0]} has no release of {package} for {client.target}; {suggestion}")
    raise errors[0]


def _release_metadata(client: BuilderClient, ident: str, channel: str) -> Mapping[str, Any] | None:
    """Return the metadata of a release for the client's platform, with its plan if Builder shows that.

    Builder includes the plan only in the response for a channel. It caches the response without a channel as that of
    `unstable`, so that request comes last, and another channel may know more (habitat-sh/builder,
    components/builder-api/src/server/resources/pkgs.rs, `do_get_package`).
    """
    metadata = client.package_metadata(ident, channel) or client.package_metadata(ident)
    if metadata is None or metadata.get("target") != client.target:
        return None
    others = [name for name in _channels(metadata) if name not in (channel, _UNSTABLE)]
    if others and not metadata.get("manifest"):
        return client.package_metadata(ident, others[0]) or metadata
    return metadata


def _suggest_alternative(client: BuilderClient, package: Package) -> str:
    """Return a hint about another platform or channel that has the package, or "" if there is none."""
    for target in (client.target, *TARGETS, _WINDOWS):
        metadata = client.package_metadata(str(package), target=target)
        if metadata is None:
            continue
        if target == _WINDOWS:
            return "it is only for Windows, and the webhook supports only Linux"
        if target != client.target:
            return f"there is one for {target}: add --target {target}"
        if not (channels := _channels(metadata)):
            return ""
        ident = metadata.get("ident")
        version_and_release = (
            [str(ident.get(part)) for part in ("version", "release")] if isinstance(ident, dict) else []
        )
        newest = "/".join(version_and_release)
        return f"the latest one is {newest}, in {list_names(channels)}: specify that release, or set --channel"
    return ""


def _channels(metadata: Mapping[str, Any]) -> Sequence[str]:
    """Return the channels that contain a release."""
    return [channel for channel in sequence(metadata, "channels") if isinstance(channel, str)]
