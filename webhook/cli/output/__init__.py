"""Render the results of commands as text, JSON, or Markdown.

`formats` has the `-o` option and prints a result in the selected format. `report`, `diff`, and `progress` serve several
commands. Every other module renders a large result, and each command a small one. Text from a manifest or a cluster is
untrusted, so its control characters must be escaped before it reaches the terminal.
"""
