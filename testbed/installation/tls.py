"""Issue and replace serving certificates for tests, in the same way as in production."""

import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509

from certs import dev
from certs.authority import Authority

NAMES = ("localhost", "127.0.0.1")


class CertificateFiles:
    """A directory with ca.crt, tls.crt, and tls.key, and the CA that signs their replacements."""

    def __init__(self, directory: Path, names: tuple[str, ...] = NAMES) -> None:
        self.directory = directory
        self.names = names
        self.authority: Authority | None = None
        self.certificate = directory / dev.CERTIFICATE
        self.key = directory / dev.KEY
        self.ca = directory / dev.CA_CERTIFICATE

    def issue(self, *, days: int = 30, ago: timedelta = timedelta(0)) -> int:
        """Write a new certificate from the same CA, valid since `ago`, and return its serial number."""
        bundle = dev.issue(self.names, now=datetime.now(UTC) - ago, ca=self.authority, days=days)
        self.authority = bundle.authority
        dev.write(bundle, self.directory)
        return x509.load_pem_x509_certificate(bundle.certificate).serial_number

    def client(self) -> ssl.SSLContext:
        """Return a client context that trusts this CA, as the API server does through caBundle."""
        context = ssl.create_default_context(cafile=str(self.ca))
        context.set_alpn_protocols(["h2", "http/1.1"])  # as Go's client offers
        return context


def serial(connection: ssl.SSLSocket) -> int:
    """Return the serial number of the certificate that the server presented."""
    certificate = connection.getpeercert(binary_form=True)
    assert certificate is not None
    return x509.load_der_x509_certificate(certificate).serial_number
