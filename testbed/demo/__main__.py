"""Show habitat-webhook on a real API server: what it adds to pods, and how they handle changes and failures."""

import argparse
import contextlib
import os
import signal
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from types import FrameType

import orjson

from testbed.demo import scene, story
from testbed.demo.cluster.install import EXPECTED_ERRORS
from testbed.demo.director import Director, UnavailableError
from testbed.demo.session import ClusterOptions, NoClusterError, PictureFeed, start_session
from testbed.demo.state import State
from testbed.demo.task import TaskError
from testbed.demo.terminal import TerminalListener, paint, print_line, wrap
from testbed.demo.web import create_demo_app
from webhook.cli.options.web_page import announce, serve_page
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.web.playground.server import cpu_watchdog, serve_webhook

PORT = 8632
_CHECK_SECONDS = 0.5
_ERRORS = (CommandError, TaskError, UnavailableError, *EXPECTED_ERRORS)
_NO_SUPERVISORS = "This cluster runs no simulated Supervisors, so there is no live view."


def main(argv: Sequence[str] | None = None) -> int:
    arguments = _parse_arguments(argv)
    signal.signal(signal.SIGTERM, _interrupt)
    options = ClusterOptions(
        arguments.require_cluster or bool(arguments.kubeconfig), arguments.kubeconfig, arguments.address
    )
    if options.required and not options.kubeconfig and os.environ.get("KUBECONFIG"):
        print_line("$KUBECONFIG is not used. To use that cluster, run: make cluster KUBECONFIG=FILE ADDRESS=IP")
    try:
        state = State(options.steps(), TerminalListener())
        if arguments.once:
            return run_in_terminal(options, state)
        run_with_page(options, state, arguments.port, no_open=arguments.no_open)
    except _ERRORS as error:
        _print_error(error)
        return 1
    except KeyboardInterrupt:
        print_line()
        return 130 if arguments.once else 0
    return 0


def _parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m testbed.demo", description=__doc__)
    parser.add_argument(
        "--once", action="store_true", help="tell the story in the terminal, without the page, and exit"
    )
    parser.add_argument(
        "--port", type=int, help=f"port of the page; 0 finds a free one (default: {PORT} if it is free)"
    )
    parser.add_argument("--no-open", action="store_true", help="print the page's address, and open no browser")
    parser.add_argument(
        "--require-cluster", action="store_true", help="compile Kubernetes if necessary, and fail without a cluster"
    )
    parser.add_argument("--kubeconfig", type=Path, help="use this cluster instead of starting one")
    parser.add_argument("--address", default="", help="IP address at which that cluster reaches this machine")
    return parser.parse_args(argv)


def run_in_terminal(options: ClusterOptions, state: State) -> int:
    """Tell the story, and return the exit code. A machine that cannot run a cluster gets only a preview."""
    story.print_cluster_intro(is_own=not options.kubeconfig)
    try:
        with start_session(options, state, PictureFeed()) as session:
            if director := session.director:
                succeeded = story.tell_story(director)
            else:
                succeeded = story.deploy_without_supervisors(session, state)
            errors = session.roles.errors_logged()
    except NoClusterError as error:
        with serve_webhook() as webhook:
            state.add_chapter(story.preview_injection(webhook.send))
        print_line("\n" + wrap(f"The rest of the demo needs a cluster. {error}"))
        return 0
    for message in errors:
        print_line(paint(f"  ✗ {message}", "red"))
    print_line("\nTo try this and more on a page, run: make run")
    return 0 if succeeded and not errors else 1


def run_with_page(options: ClusterOptions, state: State, port: int | None, *, no_open: bool) -> None:
    """Serve the page until Ctrl-C. Unless a cluster is required, the page stays up as a playground without one."""
    picture = PictureFeed()
    state.set_view({"manifest": orjson.dumps(scene.MANIFEST.read_text())})
    director: Director | None = None
    with contextlib.ExitStack() as stack:
        webhook, budget = stack.enter_context(serve_webhook()), stack.enter_context(cpu_watchdog())
        app = create_demo_app(state.feed, picture, lambda: director, webhook.send, budget)
        address = stack.enter_context(serve_page(app, port, PORT))
        announce("The demo", address, no_open=no_open)
        story.print_cluster_intro(is_own=not options.kubeconfig)
        try:
            with start_session(options, state, picture) as session:
                if director := session.director:
                    state.set_live(session.shell.export_line)
                    director.deploy()
                else:
                    state.set_unavailable(_NO_SUPERVISORS, has_dashboard=True)
                    story.deploy_without_supervisors(session, state)
                story.print_next_steps(session, address)
                while True:
                    time.sleep(_CHECK_SECONDS)
                    session.check()
        except (NoClusterError, *_ERRORS) as error:
            if options.required:
                raise
            director = None
            state.set_unavailable(str(error))
            print_line("\n" + wrap(f"The page has no live cluster, but it still previews pods. {error}"))
        threading.Event().wait()


def _print_error(error: Exception) -> None:
    print(paint(f"error: {error}", "red"), file=sys.stderr)


def _interrupt(signal_number: int, frame: FrameType | None) -> None:
    raise KeyboardInterrupt


if __name__ == "__main__":
    sys.exit(main())
