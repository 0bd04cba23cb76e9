"""Serve the web pages that preview an injection and show the rings of a cluster."""
