"""Generate files of the Helm chart, for `make install-yaml`.

`added_values` writes the defaults that `helm upgrade --reuse-values` would otherwise lack.
"""
