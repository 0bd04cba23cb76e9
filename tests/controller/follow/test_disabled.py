"""A controller without --follow does not import the modules of that feature."""

import subprocess
import sys

PROGRAM = """
import sys
import webhook.controller.run
prefixes = ("webhook.packages.images.", "webhook.controller.follow")
print(*sorted(name for name in sys.modules if name.startswith(prefixes)))
"""


def test_nothing_is_imported_where_the_feature_is_off() -> None:
    result = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True)
    assert result.stdout.split() == [
        "webhook.packages.images.habitat",
        "webhook.packages.images.habitat.defaults",
    ]
