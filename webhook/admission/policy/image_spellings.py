"""Find the patterns of `match.images` that miss other spellings of the images that they name.

A runtime pulls `redis` as `docker.io/library/redis:latest`, and a digest can follow a tag or replace it
(github.com/distribution/reference, normalize.go and reference.go). A rule matches the text that is in the pod.
"""

from collections.abc import Iterator

from webhook.common.objects.image_reference import DOCKER_HUB, ImageReference
from webhook.inject.annotations.globs import Glob, Globs

_DIGEST = "@sha256:…"

_MAX_PATTERNS = 20
"""The maximum number of patterns of one rule that are examined. Each example is matched against all patterns."""


def missed_spellings(patterns: Globs) -> Iterator[tuple[str, list[str]]]:
    """Yield an image for each such pattern, with those of its spellings for which the patterns give another result."""
    for glob in (*patterns.included, *patterns.excluded)[:_MAX_PATTERNS]:
        example = _example(glob)
        is_match = patterns.matches(example)
        if others := [text for text in dict.fromkeys(_spellings(example)) if patterns.matches(text) != is_match]:
            yield example, others


def _example(glob: Glob) -> str:
    """Return an image that a pattern matches."""
    text = glob.pieces[0]
    for piece in glob.pieces[1:]:
        text += ("1" if ":" in text.rpartition("/")[2] else "web") + piece
    return text


def _spellings(text: str) -> Iterator[str]:
    image = ImageReference.parse(text)
    suffix = text.removeprefix(image.name)
    if image.registry == DOCKER_HUB:
        yield image.repository.removeprefix("library/") + suffix
        yield f"{DOCKER_HUB}/{image.repository}{suffix}"
    if image.digest:
        return
    if image.tag in ("", "latest"):
        yield from (image.name, image.with_tag("latest"))
    yield from (text + _DIGEST, image.name + _DIGEST)
