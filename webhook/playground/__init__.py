"""Serve the web pages that preview an injection and show the rings of a cluster.

`page` creates both Flask applications on the base in `web`, and `static` holds their scripts and styles.

The playground sends a manifest to `preview`, which has `review` submit each workload to the real webhook that `server`
runs. `added`, `causes` and `places` then map the result to lines of the text. `scenes` shows the same in a terminal.

The dashboard turns a report on rings into JSON with `picture`, `members` and `events`, and streams it through `feed`.

The playground's editor is a text area with a colored copy of its text. The page then needs no JavaScript dependencies
and no build step.
"""
