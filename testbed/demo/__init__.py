"""Run the demo behind `make run` and `make cluster`: inject a service, and then change and break it.

`session` starts a real API server with the product (`cluster`), and the `tour` deploys the `scene` on simulated nodes.
A simulated `client` then sends requests to it. Several times a second, `director` takes a `snapshot` of the cluster,
and `narrator` describes what has changed, and why writes had their `pauses`. `actions` and `apply` are what the user
can do, and each runs as a `task`.

All of it ends up in `state`, which `web` streams to the page in `static`, and which `story` prints in the terminal.
"""
