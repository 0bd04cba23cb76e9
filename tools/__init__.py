"""Programs that maintainers run through `make`. None of them is part of the package.

`chart` generates the defaults that Helm upgrades need, and `docs` generates pages and the dashboard from the code.
`image` builds our own image without Docker. `release` keeps the version consistent and writes the files of a release.
"""
