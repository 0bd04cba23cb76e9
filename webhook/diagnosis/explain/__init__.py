"""Explain whether the API server calls the webhook for a pod, and what the webhook then does."""
