"""The certificates in certs.d work as they do for Docker and skopeo."""

import ipaddress
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from testbed.installation.tls import CertificateFiles
from testbed.servers.fake_registry import FakeRegistry, fake_registry
from tests.packages.images.oci.conftest import log_in
from tests.packages.images.random_images import random_image
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.push import push


@dataclass
class Issued:
    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @property
    def pem(self) -> bytes:
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    @property
    def key_pem(self) -> bytes:
        form = serialization.PrivateFormat.PKCS8
        return self.key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption())


def issue(name: str, issuer: Issued | None = None, *, is_ca: bool = True) -> Issued:
    """Issue a certificate without keyUsage and key identifiers, as many scripts with `openssl` do."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    builder = x509.CertificateBuilder(
        issuer.certificate.subject if issuer else subject,
        subject,
        key.public_key(),
        x509.random_serial_number(),
        now - timedelta(days=1),
        now + timedelta(days=1),
    )
    builder = builder.add_extension(x509.BasicConstraints(is_ca, None), critical=True)
    address = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
    builder = builder.add_extension(x509.SubjectAlternativeName([address]), critical=False)
    return Issued(builder.sign((issuer.key if issuer else key), hashes.SHA256()), key)


ROOT, UNRELATED = issue("root"), issue("unrelated")
INTERMEDIATE = issue("intermediate", ROOT)
SERVER, CLIENT = issue("server", INTERMEDIATE, is_ca=False), issue("client", ROOT, is_ca=False)


@pytest.fixture
def secure(home: Path, tmp_path: Path) -> Iterator[FakeRegistry]:
    files = CertificateFiles(tmp_path)
    files.certificate.write_bytes(SERVER.pem + INTERMEDIATE.pem)
    files.key.write_bytes(SERVER.key_pem)
    with fake_registry(files) as registry:
        log_in(home, registry.host)
        yield registry


def push_with(files: dict[str, bytes], registry: FakeRegistry, home: Path) -> None:
    folder = home / ".config/containers/certs.d" / registry.host
    folder.mkdir(parents=True, exist_ok=True)
    for name, content in files.items():
        (folder / name).write_bytes(content)
    push(random_image(home, 1), f"{registry.host}/core/redis:1")


@pytest.mark.parametrize(
    "files",
    [
        {"a.crt": UNRELATED.pem, "b.crt": ROOT.pem},
        {"ca.crt": INTERMEDIATE.pem},
        {"ca.crt": SERVER.pem},
        {"ca.crt": b"\xef\xbb\xbf" + ROOT.pem.replace(b"\n", b"\r\n")},
    ],
    ids=["two-files", "intermediate", "server", "saved-on-windows"],
)
def test_registry_is_trusted(files: dict[str, bytes], secure: FakeRegistry, home: Path) -> None:
    push_with(files, secure, home)


def test_authority_without_key_usage_is_trusted_under_the_defaults_of_python_3_13(
    secure: FakeRegistry, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def strict() -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", strict)
    push_with({"ca.crt": ROOT.pem}, secure, home)


def test_client_certificate_is_presented(secure: FakeRegistry, home: Path) -> None:
    secure.server.socket.context.verify_mode = ssl.CERT_REQUIRED
    secure.server.socket.context.load_verify_locations(cadata=ROOT.pem.decode())
    with pytest.raises(RegistryError, match=r"has no key; add client\.key next to it"):
        push_with({"ca.crt": ROOT.pem, "client.cert": CLIENT.pem}, secure, home)
    push_with({"client.key": CLIENT.key_pem}, secure, home)


@pytest.mark.parametrize(
    ("content", "message"),
    [(UNRELATED.pem, "is not trusted"), (b"text", "ca.crt is not a usable certificate")],
    ids=["other", "text"],
)
def test_wrong_authority_is_reported(content: bytes, message: str, secure: FakeRegistry, home: Path) -> None:
    with pytest.raises(RegistryError, match=message):
        push_with({"ca.crt": content}, secure, home)
