"""habitat-webhook: plain Deployments under the Chef Habitat Supervisor."""

__version__ = "0.13.0.dev0"
"""The only place to change it: `make install-yaml` writes it into the chart and the documentation."""

REPOSITORY = "https://github.com/habitat-webhook/habitat-webhook"
"""Where the project is published. All links to its documentation begin with it. `make install-yaml` writes it into the
other files that need it.
"""
