"""Provide the parser that turns YAML into events, and make it accept what kubectl's parser accepts."""

import re

import yaml

# Use libyaml if PyYAML was built with it. It produces the same events much faster.
PARSER = getattr(yaml, "CLoader", yaml.Loader)
_FLOW_COLON = re.compile(r":(?<=[^\s\"'\[\]{},]:)(?=[,?\[\]{}])")
"""A colon inside an unquoted value, before a comma, brace or bracket."""


def mask_colons(text: str) -> tuple[str, str]:
    """Replace the colons that libyaml refuses, as in [fd00::], with a character that is not in the text.

    kubectl's parser accepts a colon inside an unquoted value before a comma, brace or bracket. Return the new text and
    the character, which is "" if nothing was replaced.
    """
    if not _FLOW_COLON.search(text):
        return text, ""
    unused = next(character for character in map(chr, range(0xE000, 0xF900)) if character not in text)
    return _FLOW_COLON.sub(unused, text), unused
