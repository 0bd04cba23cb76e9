"""Provide logging, settings, metrics and file watching to every process."""
