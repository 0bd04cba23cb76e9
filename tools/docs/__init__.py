"""Generate documentation from the code, for `make docs`.

Each module generates pages, or the Grafana dashboard. `make lint` runs them again and fails if a file is stale.
"""
