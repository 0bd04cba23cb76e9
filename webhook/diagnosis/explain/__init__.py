"""Explain whether the API server calls the webhook for a pod, and what the webhook then does.

Start with `explanation.explain`. It replays the API server's decision (`matching`, on the webhook entries that
`entries` parses, with their `conditions`), runs the injection engine with the installation's settings (`installed`),
and summarizes what the engine added (`parts`). `resources` maps kinds to API paths.
"""
