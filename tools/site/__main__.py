"""Build the manual into build/site, and serve it on loopback until Ctrl-C."""

import argparse
import sys
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from tools.site.build import SiteError, build

ROOT = Path(__file__).parents[2]
OUTPUT = ROOT / "build" / "site"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tools.site", description=__doc__)
    parser.add_argument("--once", action="store_true", help="only build the site")
    once = parser.parse_args().once
    try:
        build(ROOT, OUTPUT)
    except SiteError as error:
        sys.exit(str(error))
    print(f"The site is in {OUTPUT.relative_to(ROOT)}.")
    if not once:
        with site_server(OUTPUT) as server, suppress(KeyboardInterrupt):
            print(f"Read it at http://127.0.0.1:{server.server_port}/, and stop with Ctrl-C.", flush=True)
            server.serve_forever()


def site_server(folder: Path) -> ThreadingHTTPServer:
    """Return a server for the files of a folder, on a free port of loopback."""
    return ThreadingHTTPServer(("127.0.0.1", 0), partial(_QuietHandler, directory=str(folder)))


class _QuietHandler(SimpleHTTPRequestHandler):
    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Leave only the errors in the log."""


if __name__ == "__main__":
    main()
