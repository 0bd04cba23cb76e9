"""Serve WSGI applications to clients that may be slow or hostile. This package knows nothing about the applications.

The gunicorn worker and `background` create a `Port` from a `PortConfig`. A request passes through these modules:

| module       | job                                                              |
|--------------|------------------------------------------------------------------|
| `port`       | accepts the connections of one port                              |
| `slots`      | limits the number of connections, and shares them among clients  |
| `connection` | reads requests and writes responses, each within its deadline    |
| `parser`     | parses requests with httptools                                   |
| `wsgi`       | calls the application, in the event loop or in a thread          |
| `deferral`   | lets an application move to a thread, or wait without one        |
| `buffers`    | limits the memory of large requests and of unread responses      |
| `stream`     | reads and writes a socket, with or without TLS                   |
| `tls`        | loads and reloads the certificate                                |
| `background` | runs a port in a thread, for processes without gunicorn          |

Failures go to the `ErrorReporter` of `errors`. Each port has its own limits:

- Connections for reviews: `--max-connections`, 1,000 for each worker.
- Connections for probes and metrics: 100 for each worker.
- Connections that have not sent a complete request: a quarter of the port's limit; one address can use four fifths of
  that. Beyond that: additional connections wait.
- Connections that wait: 2,048, for three times `--client-timeout`, with 8 KiB of unread data each. Beyond that: the
  oldest connection of the address with the most waiting connections is closed.
- TLS handshake, head of a request, body of a request, reading of a response: `--client-timeout`, 10 s for each.
  Beyond that: closed; HTTP 408 if the client can read it.
- Head of a request: 16 KiB, and 100 different headers. Beyond that: HTTP 431.
- Idle connection: `--keep-alive`, 120 s. Beyond that: closed.
- Requests that wait for a response on one connection: 32. Beyond that: HTTP 400, and closed.
- Responses that clients have not read: 16 MiB. Beyond that: the connections of the address with the most unread data
  are closed.
- TLS handshakes of one address at the same time: 8. Beyond that: additional handshakes wait while other clients are
  served.
- TLS key exchange: P-256 only, so that a client cannot choose one that is expensive to compute.

When a port is full, new connections wait instead of being closed, because the API server does not retry a review. The
address with the fewest connections is served first. To make room, the server closes an idle or stalled connection of
the address with the most connections. If the port is completely full and the new connection comes from another
address, the server also closes connections that are still sending a request. One address therefore cannot displace
the others.

A connection counts as stalled if its client sends nothing for half of `--client-timeout`. Its address then counts as
flooding, and its other connections count as stalled after half a second, until the flood ends. Behind NAT, a flood
can share its address with the API server. New connections of the API server then wait for about five seconds at the
start of the flood.
"""
