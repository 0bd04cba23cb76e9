"""Provide the base application, the scripts and the styles that the playground and the dashboard share."""
