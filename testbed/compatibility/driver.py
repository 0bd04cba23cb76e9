"""Run commands of the `webhook` package on the path, without starting Python for each.

This script also runs against the last release, so it uses nothing but its command line. Each line of its standard input
is a JSON object that describes a run, and each line of its standard output has the result.
"""

import json
import os
import sys
import traceback

from click.testing import CliRunner

from webhook.cli.main import cli

if __name__ == "__main__":
    for line in sys.stdin:
        run = json.loads(line)
        os.chdir(run["directory"])
        result = CliRunner(env=run["variables"]).invoke(
            cli, run["arguments"], run["stdin"], prog_name="habitat-webhook"
        )
        if result.exception is None or isinstance(result.exception, SystemExit):
            outcome = [result.exit_code, result.stdout, result.stderr]
        else:
            outcome = ["a traceback", result.stdout, "".join(traceback.format_exception(result.exception))]
        print(json.dumps(outcome), flush=True)
