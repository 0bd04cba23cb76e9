"""Run a cluster with real kubelets on this machine, and the tests of tests/node on it, for `make test-node`.

`cluster` starts a control plane and workers. Each of its `nodes` is a `machine` with `cgroups`, on a `network` of its
own. `config` writes their files into the folder of `state`, and `requirements` checks the real machine first.

`provision` gives the tests such a cluster, or one that the user names, with the images of `standin` and `redis_image`.
The tests create and inspect pods with `pods` and `matrix`, install the product with `installation`, send it a steady
stream of pods with `load`, and keep data in a leader `group`.
"""
