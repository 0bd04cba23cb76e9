"""Synchronize or check the version, and write the files of a release.

python -m tools.release                        copy the version and the repository from webhook/__init__.py
python -m tools.release 0.2.0                  check that they are the same everywhere
python -m tools.release 0.2.0 --image REF      also write install.yaml, the chart, the wheel, and the notes to dist

The last form needs `helm` and a Python package index. .github/workflows/release.yaml runs it.
"""

import argparse
import sys
from pathlib import Path

import webhook
from tools.release.artifacts import write_artifacts
from tools.release.version import ReleaseError, check_version, sync_version


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.release", description="Write the files of a release.")
    parser.add_argument("version", nargs="?", help="such as 0.2.0; without it, write the declared version everywhere")
    parser.add_argument("--image", help="the pushed image, REGISTRY/OWNER/NAME@sha256:DIGEST; without it, only check")
    parser.add_argument("--source", default=webhook.REPOSITORY, help="URL of the repository that publishes the release")
    parser.add_argument("--out", type=Path, default=Path("dist"), help="folder to write to (default: dist)")
    arguments = parser.parse_args()
    if not arguments.version:
        sync_version()
        return 0
    try:
        source = arguments.source.rstrip("/")
        check_version(arguments.version, source)
        if arguments.image:
            write_artifacts(arguments.version, arguments.image, source, arguments.out)
    except ReleaseError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
