"""Build the image on this machine's Python, and list the size of each package. This is `make image-check`."""

import sys
import tempfile
from pathlib import Path

from testbed import ROOT
from testbed.image import product
from tools.image import sizes
from tools.image.base import ImageBuildError
from tools.image.interpreter import unpack_layer


def main() -> int:
    with tempfile.TemporaryDirectory(prefix="habitat-image-") as scratch:
        try:
            image = product.build(Path(scratch))
        except ImageBuildError as error:
            print(f"make image-check: {error}", file=sys.stderr)
            return 1
        files = Path(scratch, "files")
        unpack_layer(image.layers[-1], files)
        print(sizes.markdown_table(sizes.package_sizes(sizes.site_packages(files), ROOT / "requirements.lock")))
    print("The image was built, and its program starts.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
