"""Serve the web page that shows the rings of a cluster.

`picture` turns Events and a report on rings into JSON, and `feed` serves the page and streams that JSON to it.
"""
