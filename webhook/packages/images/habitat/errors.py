"""The errors that make a package unusable."""


class PackageError(Exception):
    """A package cannot be built into an image. The message gives the cause and the next step."""


class CorruptFileError(PackageError):
    """A file is truncated or does not match its signature. Downloading it again may help."""


class NotFoundError(PackageError):
    """None of the sources has a package or a key."""
