"""Collect the result of each run of an operation, and print them as one table."""

import time
import traceback
from collections.abc import Sequence
from dataclasses import dataclass, field

from testbed.services.clients import Traffic

_HEADER = (
    "operation",
    "Supervisor",
    "runs",
    "lost / tries",
    "failed requests",
    "lost data",
    "longest gap",
    "time",
    "result",
)


@dataclass
class Result:
    """One run of an operation.

    `lost` counts the old entries that were lost, and the acknowledged writes if they were checked. `misses` lists the
    missed criteria.
    """

    operation: str
    seconds: float | None = None
    traffic: Traffic | None = None
    lost: tuple[int, int | None] | None = None
    note: str = ""
    judged: bool = True
    misses: list[str] = field(default_factory=list)
    supervisor: str = ""

    def abort(self, error: Exception) -> Result:
        """Count an error as a miss."""
        reason = str(error).strip().partition("\n")[0] or repr(error)
        self.misses.append(f"aborted: {reason}\n{''.join(traceback.format_exception(error))}")
        return self

    def require(self, met: object, otherwise: str) -> None:
        if not met:
            self.misses.append(otherwise)

    def require_no_failed_request(self) -> None:
        assert self.traffic is not None
        self.require(self.traffic.succeeded and not self.traffic.failed, "requests failed")


def report(progress: str) -> None:
    """Print a line with the time, in one write, so that the lines of several threads do not mix."""
    print(f"{time.strftime('%T')} {progress}\n", end="", flush=True)


def progress_line(result: Result) -> str:
    """Describe one run, for the progress output."""
    cells = zip(_HEADER[4:-1], _row([result])[4:-1], strict=True)
    facts = [f"{title} {cell}" for title, cell in cells if cell != "-"]
    return f"{result.operation} ({result.supervisor}): {', '.join([*facts, _verdict([result])])}"


def table(results: Sequence[Result]) -> str:
    """Return one row for each operation and Supervisor, with sums of failures and losses, and ranges of times."""
    runs: dict[tuple[str, str], list[Result]] = {}
    for result in results:
        runs.setdefault((result.operation, result.supervisor), []).append(result)
    rows = [_HEADER, *(_row(runs[key]) for key in sorted(runs))]
    widths = [max(len(row[column]) for row in rows) for column in range(len(_HEADER))]
    return "\n".join("  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in rows)


def _row(runs: Sequence[Result]) -> tuple[str, ...]:
    traffic = [run.traffic for run in runs if run.traffic]
    lost = [run.lost for run in runs if run.lost]
    writes = [new for _, new in lost if new is not None]
    return (
        runs[0].operation,
        runs[0].supervisor,
        str(len(runs)),
        f"{sum(old > 0 for old, _ in lost)} / {len(lost)}" if lost else "-",
        f"{sum(len(client.failed) for client in traffic):,} of {sum(client.sent for client in traffic):,}"
        if traffic
        else "-",
        f"{sum(old for old, _ in lost):,} old" + (f" + {sum(writes):,} acknowledged" if writes else "")
        if lost
        else "-",
        _range([client.longest_gap for client in traffic]),
        _range([run.seconds for run in runs if run.seconds is not None]),
        _verdict(runs),
    )


def _range(times: Sequence[float]) -> str:
    return " to ".join(dict.fromkeys(f"{seconds:.1f}" for seconds in (min(times), max(times)))) + " s" if times else "-"


def _verdict(runs: Sequence[Result]) -> str:
    if missed := [run for run in runs if run.misses]:
        reasons = dict.fromkeys(miss.partition("\n")[0] for run in missed for miss in run.misses)
        return f"MISSED in {len(missed)}: {'; '.join(reasons)}"
    return ("ok" if runs[0].judged else "not judged") + (f" ({runs[-1].note})" if runs[-1].note else "")
