"""Keep Flux from substituting variables in our scripts.

With `postBuild`, Flux replaces each `${NAME}` and `$$` in the whole text of an object, unless the object has a marker
(fluxcd/pkg, kustomize/kustomize_varsub.go, `SubstituteVariables`). It leaves `$NAME` and `$(NAME)` alone.
"""

import json

MARKER, DISABLED = "kustomize.toolkit.fluxcd.io/substitute", "disabled"
"""The key and the value of that marker, which is an annotation or a label."""


def count_variables(value: object) -> int:
    """Return how many parts of the text in a value Flux would replace."""
    text = json.dumps(value, default=str)
    return text.count("${") + text.count("$$")
