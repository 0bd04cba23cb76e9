"""Serve the web page that previews an injection.

`page` creates the Flask application.

The playground sends a manifest to `preview`, which has `review` submit each workload to the real webhook that `server`
runs. `places`, `added`, and `causes` then map the result to lines of the text.

The playground's editor is a text area with a colored copy of its text. The page then needs no JavaScript dependencies
and no build step.
"""
