"""Derive the name of a package's image from the destination that a user gives. `image` and `new` share these rules."""

from webhook.common.objects.image_reference import DOCKER_HUB, TAG, ImageReference
from webhook.common.text import quote_value
from webhook.packages.images.habitat.release import Package

_MIN_UNPRIVILEGED_PORT = 1024
_WEB_PORTS = (80, 443)


def default_repository(package: Package) -> str:
    """Return the repository that `hab pkg export container` uses, which is in lowercase."""
    return f"{package.origin}/{package.name}".lower()


def is_complete_image(text: str, package: Package) -> bool:
    """Return whether a text is an image with a tag or digest, rather than a registry such as registry:5000."""
    reference = ImageReference.parse(text)
    if reference.digest or "/" in text or not reference.tag:
        return bool(reference.digest or reference.tag)
    if "." in reference.name or reference.name == "localhost" or text.startswith("["):
        return False
    port = int(reference.tag) if reference.tag.isascii() and reference.tag.isdigit() else 0
    is_port = port in _WEB_PORTS or _MIN_UNPRIVILEGED_PORT <= port < 2**16
    return not is_port or reference.name == package.name.lower()


def image_name(destination: str, repository: str, package: Package, tag: str) -> str:
    """Return the name of a release's image. Raises ValueError with a message for the user.

    `destination` is a registry with an optional path, or "". `repository` replaces the default path ORIGIN/NAME.
    """
    name = "/".join(filter(None, (destination.rstrip("/"), repository or _path_to_append(destination, package))))
    return validate_image_name(f"{name}:{tag}")


def validate_image_name(text: str) -> str:
    """Return an image name unchanged. Raises ValueError if Docker would reject it."""
    reference = ImageReference.parse(text)
    if reference.path != reference.path.lower():
        lowercase = reference.name.removesuffix(reference.path) + reference.path.lower()
        raise ValueError(
            f"{quote_value(text)} is not the name of an image, because it has uppercase letters; use {lowercase}"
        )
    if not reference.has_valid_name or (reference.tag and not TAG.fullmatch(reference.tag)):
        raise ValueError(
            f"{quote_value(text)} is not the name of an image; allowed: HOST[:PORT]/PATH[:TAG], with lowercase "
            "letters and digits in the path, separated by /, ., _ or -. Name another path with --repository"
        )
    return text


def _path_to_append(destination: str, package: Package) -> str:
    """Return the path to append to a destination, or "" if the destination already names the repository."""
    default = default_repository(package)
    if not destination or (f"/{destination}".endswith(f"/{default}")):
        return "" if destination else default
    reference = ImageReference.parse(f"{destination.rstrip('/')}/{default}")
    if reference.registry != DOCKER_HUB:
        return default
    # Repositories on Docker Hub are NAMESPACE/NAME, without further levels.
    levels = reference.path.count("/") - 1
    return {0: default, 1: package.name.lower(), 2: ""}.get(levels, default)
