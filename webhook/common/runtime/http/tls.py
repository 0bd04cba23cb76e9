"""Load the serving certificate, and reload it when its files change.

New connections use the new certificate, and open connections are not affected. If the new files are invalid, the
previous certificate stays in use.
"""

import contextlib
import math
import ssl
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509

from webhook.common.runtime.files import FileIdentity, file_identity


class Certificate:
    """A certificate and its key in PEM files, and the TLS context that serves them.

    If `client_ca` names a file, only clients with a certificate from one of its CAs are served. After each attempt to
    read the files, either `loaded` is called with the expiry date, or `refused` with the reason.
    """

    def __init__(
        self,
        certificate: Path,
        key: Path,
        client_ca: Path | None = None,
        *,
        loaded: Callable[[datetime], None],
        refused: Callable[[str], None],
    ) -> None:
        self.paths = (certificate, key, client_ca) if client_ca else (certificate, key)
        self.context: ssl.SSLContext | None = None
        self.validity: tuple[datetime, datetime] | None = None
        self._on_loaded, self._on_refused = loaded, refused
        self._identities: tuple[FileIdentity, ...] | None = None
        self._is_unreadable = False
        # Initialize OpenSSL before the fork, or each worker would copy 2 MiB. `current` reports any errors.
        with contextlib.suppress(OSError, ValueError):
            _create_context(certificate, key)

    def current(self) -> ssl.SSLContext | None:
        """Return the context for a new connection, or None if there is no valid certificate yet.

        This takes two stat calls. Invalid files are not read again until they change, but unreadable ones are, because
        the cause can pass, such as a lack of file descriptors.
        """
        try:
            identities = tuple(file_identity(path) for path in self.paths)
        except OSError as error:
            identities = ()
            if identities != self._identities:
                self._on_refused(f"{error.filename}: {error.strerror}; {self._consequence}")
        if identities and (identities != self._identities or self._is_unreadable):
            self._load(is_retry=identities == self._identities)
        self._identities = identities
        return self.context

    def _load(self, *, is_retry: bool) -> None:
        certificate, key, *client_ca = self.paths
        try:
            context, validity = _create_context(certificate, key), _read_validity(certificate)
            for file in client_ca:
                context.load_verify_locations(file)
                context.verify_mode = ssl.CERT_REQUIRED
        except (OSError, ValueError) as error:  # ssl.SSLError is an OSError
            self._is_unreadable = isinstance(error, OSError) and not isinstance(error, ssl.SSLError)
            if self._is_unreadable:
                if not is_retry:
                    files, cause = " or ".join(map(str, self.paths)), getattr(error, "strerror", error)
                    self._on_refused(f"{files} cannot be read: {cause}; {self._consequence}")
                return
            reason = getattr(error, "reason", None) or error
            pair_problem = f"{certificate} and {key} are not a certificate in PEM and its key"
            ca_problem = f", or {client_ca[0]} has no CA certificate" if client_ca else ""
            self._on_refused(f"{pair_problem}{ca_problem} ({reason}); {self._consequence}")
            return
        self.context, self.validity, self._is_unreadable = context, validity, False
        self._on_loaded(validity[1])

    @property
    def _consequence(self) -> str:
        return "the previous certificate stays in use" if self.context else "there is no certificate to serve yet"

    def expires_in(self) -> float:
        """Return the seconds until the certificate expires, or NaN."""
        return (self.validity[1] - datetime.now(UTC)).total_seconds() if self.validity else math.nan

    def lifetime(self) -> float:
        """Return the total lifetime of the certificate in seconds, or NaN."""
        return (self.validity[1] - self.validity[0]).total_seconds() if self.validity else math.nan


def _read_validity(certificate: Path) -> tuple[datetime, datetime]:
    """Return the validity period of the first certificate in a file. Raises OSError and ValueError."""
    try:
        leaf = x509.load_pem_x509_certificate(certificate.read_bytes())
    except x509.InvalidVersion as error:  # OpenSSL would serve it, but clients refuse it.
        raise ValueError(str(error)) from None
    return leaf.not_valid_before_utc, leaf.not_valid_after_utc


def _create_context(certificate: Path, key: Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    # RFC 8446, 9.1 requires this curve. If others were allowed, a client could choose a group that takes 150 ms.
    context.set_ecdh_curve("prime256v1")
    context.set_alpn_protocols(["http/1.1"])
    # The API server does not resume sessions. If a client closes the connection without reading its tickets, the
    # connection is reset, which can destroy the last request.
    context.options |= ssl.OP_NO_RENEGOTIATION | ssl.OP_NO_TICKET
    context.num_tickets = 0
    context.load_cert_chain(certificate, key, password=_reject_encrypted_key)
    return context


def _reject_encrypted_key() -> str:
    raise ValueError("the key is encrypted; use a key without a passphrase")
