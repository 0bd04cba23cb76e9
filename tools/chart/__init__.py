"""Generate files of the Helm chart, for `make install-yaml`.

`unset_values` writes what a value is if it is null, or missing after `helm upgrade --reuse-values`.
"""
