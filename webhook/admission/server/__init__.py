"""Serve the webhook: the Flask application (`app`), and the gunicorn worker that runs it (`worker`).

`run` starts gunicorn with a `service.WebhookService`, which assembles everything from the `settings`. Each gunicorn
worker serves the ports with `webhook.common.runtime.http`. The routes of `app` pass each body to the `reviewer`, which
calls `webhook.admission` and records the result in the log and the `metrics`. `errors` describes failures, and
`error_recorder` records them.

Design decisions:

- The thread that reads a small review also responds to it. Handing it to another thread costs as much as the review.
- Each response is sent at once. Sending those of one turn of the loop together saves up to 8 % of the CPU time, but in
  a burst, every review would wait for the last one.
- Reviews have limits on their size and on CPU time. A limit on size tells a user what to change. The limit on time
  catches expensive cases that the other limits miss.
- `/readyz` does not check the `caBundle`. A wrong `caBundle` affects all pods at once, and becoming unready repairs
  nothing.
- `sideEffects` is `NoneOnDryRun`. The webhook writes Events, but not on a dry run.
- TOML is read by `rtoml`, the Supervisor's own parser. Python's `tomllib` needs memory quadratic in the length of a
  dotted key, so one annotation could exhaust the webhook's memory.
- `serve` has a parent process that only restarts workers. The kubelet would wait longer after each crash. The
  processes share most of their memory.
- `serve` has a gunicorn worker of its own. The stock workers have no deadline for a handshake or a body, and cannot
  tell a flood from the API server. With `gthread`, ordinary reviews time out beside a flood: `make soak SOAK='--stock
  gthread'`.
- The worker uses OpenSSL on the socket directly. The TLS transports of asyncio and uvloop keep large buffers for each
  idle connection, so any pod could exhaust the container's memory.
- A full port accepts connections and lets them wait. Closing them would refuse pods in a burst. Leaving them in the
  kernel's queue would put the API server behind a flood.
- SIGHUP changes the log level. Everything else is reloaded without a signal.
- Callers need no certificate by default. Most managed clusters cannot configure their API server to send one.
"""
