"""The request that the controller sends to the image builder."""

from dataclasses import dataclass, fields

import orjson

PATH = "/images"


@dataclass(frozen=True, slots=True)
class ImageRequest:
    """A request to build a missing image. The field names are the JSON keys."""

    image: str
    """The name and tag of the image."""

    package: str
    """The release as origin/name/version/release. The image name cannot replace it, because names are lowercase."""

    channel: str
    """The channel that contains the release."""

    running: str = ""
    """The workload's current image, or "" if the controller does not send it."""

    @classmethod
    def read(cls, body: bytes) -> ImageRequest:
        """Parse a JSON request body. Raises ValueError, whose message describes the expected format."""
        names = [field.name for field in fields(cls)]
        try:
            content = orjson.loads(body)
        except orjson.JSONDecodeError:
            content = None
        content = {"running": ""} | content if isinstance(content, dict) else None
        if content is None or [type(content.get(name)) for name in names] != [str] * len(names):
            raise ValueError(
                f"the request is not valid; allowed: a JSON object with the string fields {', '.join(names)}"
            )
        return cls(*(content[name] for name in names))

    def as_json(self) -> bytes:
        return orjson.dumps(self)
