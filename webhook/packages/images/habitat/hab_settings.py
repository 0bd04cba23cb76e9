"""Read the Builder and the token that `hab cli setup` has stored, and the CA certificates that `hab` trusts.

This module imports little, because `outdated` uses it, too.
"""

import os
import ssl
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import rtoml

from webhook.common.manifests.encoding import read_text
from webhook.common.runtime.platform import user_id
from webhook.packages.images.habitat.defaults import PUBLIC_URL, parse_builder_url

_SETTINGS = "etc/cli.toml"


def configured_token(builder_url: str) -> tuple[str, Path] | None:
    """Return the token that `hab cli setup` stored for this Builder and its file, or None if there is none."""
    for root in hab_roots():
        with suppress(OSError, rtoml.TomlParsingError):
            config = rtoml.loads(read_text(root / _SETTINGS))
            token, url = config.get("auth_token"), str(config.get("bldr_url") or PUBLIC_URL)
            if isinstance(token, str) and url.rstrip("/") == builder_url.rstrip("/"):
                return token, root / _SETTINGS
    return None


def configured_builder() -> str:
    """Return the URL of the Builder that `hab cli setup` stored, or "" if there is none. Raises ValueError.

    Only one file counts, and that of the current user comes first (habitat-sh/habitat,
    components/common/src/cli_config.rs). An unusable URL is an error, because an origin of the same name can belong to
    someone else in the public Builder.
    """
    roots = list(hab_roots())
    for root in reversed(roots) if user_id() == 0 else roots:
        file = root / _SETTINGS
        try:
            text = read_text(file)
        except OSError:
            continue
        try:
            url = rtoml.loads(text).get("bldr_url", "") if "bldr_url" in text else ""
            return parse_builder_url(str(url)) if url else ""
        except ValueError as error:
            # The message of the parser can quote the token.
            cause = "the file is not valid TOML" if isinstance(error, rtoml.TomlParsingError) else error
            raise ValueError(f"bldr_url in {file} cannot be used: {cause}") from None
    return ""


def trust_hab_certificates(context: ssl.SSLContext) -> None:
    """Add the certificates in the caches of `hab` to a context.

    Like `hab`, accept PEM and DER under any name, and skip other files (habitat-sh/habitat,
    components/core/src/tls/native_tls_wrapper/readers.rs).
    """
    for root in hab_roots():
        with suppress(OSError):
            for file in filter(Path.is_file, (root / "cache/ssl").iterdir()):
                with suppress(OSError, ValueError):
                    try:
                        context.load_verify_locations(file)
                    except ssl.SSLError:
                        context.load_verify_locations(cadata=file.read_bytes())


def hab_roots() -> Iterator[Path]:
    """Yield the folder that `hab` uses for this user, and then the one that it uses for root."""
    with suppress(RuntimeError):  # The user has no home folder.
        yield Path.home() / ".hab"
    yield Path(os.environ.get("FS_ROOT") or "/") / "hab"
