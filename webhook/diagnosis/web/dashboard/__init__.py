"""Serve the web page that shows the rings of a cluster.

`picture` turns a report on rings into JSON, with its `members` and `events`. `app` serves the page, and `feed` streams
that JSON to it.
"""
