"""A suspended process does nothing, from the moment at which the `with` block begins."""

import subprocess
import sys
from pathlib import Path

from testbed.controlplane.suspension import suspended

# Hashing releases the GIL, so more threads want to run than a small machine has cores.
BUSY_THREADS = """
import hashlib, threading
for _ in range(8):
    threading.Thread(target=hashlib.pbkdf2_hmac, args=("sha256", b"", b"", 2**30), daemon=True).start()
while True:
    print(input(), flush=True)
"""


def test_all_threads_have_stopped_when_the_block_begins_and_continue_after_it() -> None:
    with subprocess.Popen([sys.executable, "-c", BUSY_THREADS], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as busy:
        try:
            for _ in range(10):
                busy.stdin.write(b"running\n")
                busy.stdin.flush()
                assert busy.stdout.readline() == b"running\n"
                with suspended(busy.pid):
                    stats = [stat.read_text() for stat in Path(f"/proc/{busy.pid}/task").glob("*/stat")]
                # The state follows the thread's name, which can have spaces.
                assert {stat.rpartition(")")[2].split()[0] for stat in stats} == {"T"}
        finally:
            busy.kill()
