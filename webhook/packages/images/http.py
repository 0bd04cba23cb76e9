"""Send requests to Builder, registries, and the image builder through urllib3, with limits on duration and size.

Each request has its own connection, and redirects go to the caller, so that credentials never reach another host.
urllib3's pools are not used, because they normalize signed URLs, and hide the socket until a response has begun.
"""

import io
import socket
import ssl
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse, IncompleteRead
from typing import Any, BinaryIO
from urllib.parse import SplitResult, unquote, urlsplit
from urllib.request import getproxies, proxy_bypass

import orjson
from urllib3 import BaseHTTPResponse, HTTPHeaderDict, make_headers
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.exceptions import HTTPError

from webhook import __version__
from webhook.common.text import MAX_VALUE_LENGTH, escape_controls

TIMEOUT_SECONDS = 15.0
"""The default timeout for connecting, and then again for receiving the whole response."""

MAX_RESPONSE_BYTES = 2 * 1024 * 1024
"""The maximum size of a response that is read into memory.

The releases of 1,000 packages take 100 KB. The metadata of a package includes its manifest and all dependencies.
"""

MAX_JSON_VALUES = 200_000
"""The maximum number of JSON values in a response. A release has 9, and each decoded value takes up to 80 bytes."""

_MAX_ERROR_BODY_BYTES = 16 * 1024
"""The body of an error response is truncated to this size."""

_CHUNK_BYTES = 256 * 1024
_CLIENT_CERTIFICATE_ALERTS = frozenset(
    {"TLSV13_ALERT_CERTIFICATE_REQUIRED", "SSLV3_ALERT_BAD_CERTIFICATE", "TLSV1_ALERT_UNKNOWN_CA"}
)
_DEFAULT_HEADERS = {"User-Agent": f"habitat-webhook/{__version__}", "Connection": "close"}
_PORTS = {"http": 80, "https": 443}
_SUCCESS = range(200, 300)
_CONNECTION_ERRORS = (OSError, HTTPException, HTTPError)

OnConnect = Callable[[socket.socket], None]


class HttpRequestError(Exception):
    """A request received no usable response.

    The message is a predicate, such as "does not respond (timed out)". Callers put the name of the server before it.
    `advice` tells the user how to fix a permanent error. It is empty if a retry may succeed.
    """

    def __init__(self, message: str, advice: str = "") -> None:
        super().__init__(message)
        self.advice = advice


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response with any status. The body of an error response may be truncated."""

    status: int
    headers: HTTPHeaderDict
    body: bytes
    url: str = ""
    """The URL of the request."""

    def json(self) -> Any:
        """Decode the body. Raises ValueError, whose message is a predicate such as "is not JSON"."""
        if sum(map(self.body.count, (b",", b":", b"[", b"{"))) > MAX_JSON_VALUES:
            raise ValueError("has too many values")
        try:
            return orjson.loads(self.body)
        except orjson.JSONDecodeError:
            raise ValueError("is not JSON") from None

    @property
    def retry_after(self) -> float:
        """The seconds in the Retry-After header, or 0."""
        seconds = self.headers.get("Retry-After", "")
        return float(seconds) if seconds.isascii() and seconds.isdigit() else 0.0

    @property
    def status_line(self) -> str:
        """The status code with its reason phrase, such as "503 Service Unavailable"."""
        try:
            return f"{self.status} {HTTPStatus(self.status).phrase}"
        except ValueError:
            return str(self.status)


class _DeadlineReader(io.RawIOBase):
    """Enforces one deadline for a whole response. A socket timeout alone would restart with every read."""

    def __init__(self, connection: socket.socket, raw: io.RawIOBase) -> None:
        self._connection, self._raw = connection, raw
        self._deadline = time.monotonic() + (connection.gettimeout() or TIMEOUT_SECONDS)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        remaining = self._deadline - time.monotonic()
        if remaining <= 0:
            raise TimeoutError("timed out")
        self._connection.settimeout(remaining)
        return self._raw.readinto(buffer)

    def close(self) -> None:
        self._raw.close()
        super().close()


class _DeadlineResponse(HTTPResponse):
    def __init__(self, sock: socket.socket, *args: Any, **kwargs: Any) -> None:
        super().__init__(sock, *args, **kwargs)
        self.fp = io.BufferedReader(_DeadlineReader(sock, self.fp.detach()))


class HttpClient:
    """Sends HTTP requests.

    `ca` is the path of a file with additional CA certificates. The constructor raises OSError if that file is unusable.
    Error messages name `setting` as the place where users configure CAs.

    The client honors SSL_CERT_FILE, and also HTTPS_PROXY and NO_PROXY unless `direct` is set. Callers can add
    certificates to `context`.
    """

    def __init__(self, ca: str = "", setting: str = "SSL_CERT_FILE", *, direct: bool = False) -> None:
        self.context = ssl.create_default_context()
        # Verify as Go does, and therefore as Docker and skopeo do: an intermediate CA or the server's own certificate
        # can be a trust anchor, and a CA certificate may lack extensions.
        self.context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        self.context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if ca:
            self.context.load_verify_locations(ca)
        self._setting = setting
        self._proxies = {} if direct else getproxies()

    def send(
        self,
        url: str,
        headers: dict[str, str],
        method: str = "GET",
        body: bytes | Iterable[bytes] | None = None,
        timeout: float | None = None,
        output: BinaryIO | None = None,
    ) -> Response:
        """Send a request to an http:// or https:// URL, and return the response. Raises HttpRequestError.

        An iterable `body` needs a Content-Length header. `timeout` defaults to TIMEOUT_SECONDS, and applies to each
        chunk of the request body separately. If a file is given, the body of a successful response is written to it,
        without a size limit.
        """
        content = bytearray()

        def collect(chunk: bytes) -> None:
            content.extend(chunk)
            if len(content) > MAX_RESPONSE_BYTES:
                raise HttpRequestError("sent a response that is too large", "check the address")

        with self._errors():
            response = self._request(method, url, headers, body, timeout=timeout)
            error_body = self._receive(
                response, output.write if output else collect, "a layer" if output else "a response"
            )
        return Response(response.status, response.headers, error_body or bytes(content), url)

    def download(
        self, url: str, headers: dict[str, str], write: Callable[[bytes], None], on_connect: OnConnect
    ) -> Response:
        """Pass the body of a successful response to `write`, chunk by chunk. Raises HttpRequestError.

        Unlike `send`, this has no overall deadline: a large file may take any time as long as data keeps arriving.
        `on_connect` receives the socket, so that the caller can set a read timeout or abort from another thread.
        Exceptions from `write` reach the caller unchanged.
        """
        with self._errors():
            response = self._request("GET", url, headers, None, on_connect=on_connect)
        return Response(response.status, response.headers, self._receive(response, write, "a file"), url)

    def _request(
        self,
        method: str,
        url: str,
        headers: dict[str, str],
        body: bytes | Iterable[bytes] | None,
        *,
        timeout: float | None = None,
        on_connect: OnConnect | None = None,
    ) -> BaseHTTPResponse:
        """Return the response to a request with its body unread. It has a deadline unless `on_connect` is set."""
        connection, target, proxy_headers = self._route(urlsplit(url))
        connection.timeout = timeout or TIMEOUT_SECONDS
        if on_connect is None:
            connection.response_class = _DeadlineResponse
        try:
            connection.connect()
            if on_connect is not None:
                on_connect(connection.sock)
                connection.timeout = connection.sock.gettimeout()
            headers = _DEFAULT_HEADERS | headers | proxy_headers
            # A server may respond and close the connection before it has received the whole request.
            with suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
                connection.request(method, target, body, headers, preload_content=False, decode_content=False)
            return connection.getresponse()
        finally:
            if connection.sock is not None:
                connection.sock.close()  # The response's file keeps the socket open until that is closed, too.

    def _route(self, url: SplitResult) -> tuple[HTTPConnection, str, dict[str, str]]:
        """Return an unopened connection for a URL, the target of the request, and the headers for a proxy."""
        path = (url.path or "/") + (f"?{url.query}" if url.query else "")
        if not path.isascii():
            raise ValueError("the path is not percent-encoded")
        setting = self._proxies.get(url.scheme)
        if not setting or proxy_bypass(url.netloc):
            return self._connection(url, has_tls=url.scheme == "https"), path, {}
        proxy, login = _parse_proxy(setting)
        if url.scheme == "http":
            return self._connection(proxy, has_tls=proxy.scheme == "https"), f"http://{url.netloc}{path}", login
        connection = self._connection(proxy, has_tls=True)
        connection.set_tunnel(*_host_and_port(url), headers=login)
        return connection, path, {}

    def _connection(self, url: SplitResult, *, has_tls: bool) -> HTTPConnection:
        host, port = _host_and_port(url)
        return HTTPSConnection(host, port, ssl_context=self.context) if has_tls else HTTPConnection(host, port)

    def _receive(self, response: BaseHTTPResponse, write: Callable[[bytes], object], subject: str) -> bytes:
        """Pass the body of a successful response to `write`, or return the start of any other. Then close it."""
        with closing(response):
            if response.status not in _SUCCESS:
                with suppress(*_CONNECTION_ERRORS):
                    return response.read(_MAX_ERROR_BODY_BYTES)
                return b""
            while True:
                with self._errors(subject):
                    chunk = response.read1(_CHUNK_BYTES)
                if not chunk:
                    return b""
                write(chunk)

    @contextmanager
    def _errors(self, subject: str = "a response") -> Iterator[None]:
        try:
            yield
        except (*_CONNECTION_ERRORS, ValueError) as error:
            # urllib3 wraps the errors of sockets and of http.client.
            reason = error.__cause__ if isinstance(error, HTTPError) and error.__cause__ else error
            raise self._translate_error(reason, subject) from None

    def _translate_error(self, reason: BaseException, subject: str) -> HttpRequestError:
        """Convert a connection error into one that a user can act on. `subject` names what was being received."""
        if isinstance(reason, ssl.SSLCertVerificationError):
            text = f"has a certificate that is not trusted: {reason.verify_message}"
            return HttpRequestError(text, f"add its CA to {self._setting}")
        if isinstance(reason, ssl.SSLError) and reason.reason in _CLIENT_CERTIFICATE_ALERTS:
            advice = "put client.cert and client.key into its folder in certs.d, as for Docker"
            return HttpRequestError("requires a client certificate that it trusts", advice)
        if isinstance(reason, socket.gaierror) and reason.errno == socket.EAI_NONAME:
            return HttpRequestError("has a host name that does not exist", "check the address")
        if isinstance(reason, IncompleteRead):
            return HttpRequestError(f"ended the connection before the end of {subject}")
        if isinstance(reason, ValueError):  # For example, the host name has two consecutive dots.
            return HttpRequestError("is not a valid address", "check it")
        text = reason.strerror if isinstance(reason, OSError) and reason.strerror else str(reason)
        return HttpRequestError(
            f"does not respond ({escape_controls(text[:MAX_VALUE_LENGTH]) or type(reason).__name__})"
        )


def _host_and_port(url: SplitResult) -> tuple[str, int]:
    if url.scheme not in _PORTS or not url.hostname or url.username is not None:
        raise ValueError("not an HTTP address")
    return url.hostname, url.port or _PORTS[url.scheme]


def _parse_proxy(setting: str) -> tuple[SplitResult, dict[str, str]]:
    """Return the address of a proxy, and the header that logs in to it. A password may have unescaped characters."""
    scheme, _, rest = (setting if "://" in setting else f"http://{setting}").partition("://")
    login, _, address = rest.rpartition("@")
    # make_headers encodes the login as Latin-1, so this sends its bytes unchanged.
    headers = make_headers(proxy_basic_auth=unquote(login).encode().decode("latin-1"))
    return urlsplit(f"{'https' if scheme == 'https' else 'http'}://{address}"), headers
