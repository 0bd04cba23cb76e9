import re

from testbed.services.clients import Traffic
from testbed.services.results import Result, table


def test_table_counts_losses_for_each_supervisor_and_only_among_completed_tries():
    results = [
        Result("data/copying", lost=(1000, None), supervisor="1.6", misses=["old entries were lost"]),
        Result("data/copying", lost=(0, None), supervisor="1.6"),
        Result("data/copying", lost=(0, None), supervisor="2.1"),
        Result("data/copying", supervisor="2.1").abort(TimeoutError("no pod started")),
    ]
    header, *rows = (re.split(r"  +", line) for line in table(results).splitlines())
    columns = [header.index(title) for title in ("Supervisor", "runs", "lost / tries", "result")]
    assert [[row[column] for column in columns] for row in rows] == [
        ["1.6", "2", "1 / 2", "MISSED in 1: old entries were lost"],
        ["2.1", "2", "0 / 1", "MISSED in 1: aborted: no pod started"],
    ]


def test_longest_gap_since_ignores_the_part_of_a_gap_before_that_time():
    traffic = Traffic(began=100, ended=160, succeeded={0: 101, 1: 157, 2: 159})
    assert (traffic.longest_gap, traffic.longest_gap_since(150)) == (56, 7)
