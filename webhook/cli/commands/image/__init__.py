"""`habitat-webhook image`: `command` builds the image, and `push` sends it to a registry."""
