"""Set up TLS for API servers, proxies and identity providers, so that it accepts the certificates that Go accepts.

The rules come from `transport/transport.go` of client-go, and from Go's `crypto/x509`. Python's defaults are stricter,
and differ between its versions.
"""

import os
import re
import ssl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from urllib3.util.ssl_ import create_urllib3_context

_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
_OPEN_FILES = Path("/proc/self/fd")


@dataclass(frozen=True, slots=True, repr=False)
class Certificates:
    """The certificate authorities to trust, and the client's certificate and key. Each is PEM, or b"" for none."""

    ca: bytes = b""
    certificate: bytes = b""
    key: bytes = b""


def tls_context(certificates: Certificates, *, verify: bool) -> ssl.SSLContext:
    """Return a context that trusts the given CAs, or else those of the system. Raises ssl.SSLError or OSError."""
    context = create_urllib3_context()
    # As in Go, an intermediate CA can be trusted, a CA may lack extensions, and an RSA key may have 1,024 bits.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.set_ciphers(":".join([*(cipher["name"] for cipher in context.get_ciphers()), "@SECLEVEL=1"]))
    if not verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif certificates.ca:
        _load_authorities(context, certificates.ca)
    else:
        context.load_default_certs()
    if certificates.certificate:
        with _as_file(certificates.certificate) as certificate, _as_file(certificates.key) as key:
            context.load_cert_chain(certificate, key, password="")  # "" prevents a prompt for the key's password.
    return context


def _load_authorities(context: ssl.SSLContext, bundle: bytes) -> None:
    """Trust the certificates of a bundle, and skip those that cannot be parsed, as `AppendCertsFromPEM` does."""
    for certificate in _CERTIFICATE.findall(bundle.decode("ascii", "ignore")):
        with suppress(ssl.SSLError):
            context.load_verify_locations(cadata=certificate)
    if not context.cert_store_stats()["x509"]:
        raise ssl.SSLError(ssl.SSL_ERROR_SSL, "the certificate authority has no certificate in PEM format")


@contextmanager
def _as_file(content: bytes) -> Iterator[Path]:
    """Yield a private file, because `ssl` reads keys only from files. On Linux, this needs no writable directory."""
    if hasattr(os, "memfd_create") and _OPEN_FILES.is_dir():
        with os.fdopen(os.memfd_create("tls"), "wb", buffering=0) as memory:
            memory.write(content)
            yield _OPEN_FILES / str(memory.fileno())
    else:
        with TemporaryDirectory() as directory:
            file = Path(directory, "tls")
            file.write_bytes(content)
            yield file
