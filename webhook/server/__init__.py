"""Serve HTTPS for the API server, and health and metrics on a separate port."""
