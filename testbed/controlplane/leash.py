"""Run a program that is killed when its parent exits: `leash.py PARENT_PID PROGRAM [ARGUMENT…]`.

Linux can signal a process when its parent dies (prctl(2), PR_SET_PDEATHSIG). The setting survives execve(2), so the
program needs no helper process, and it is killed even if its parent gets SIGKILL. A fresh interpreter sets it, because
a `preexec_fn` is unsafe in a process that has threads.

The signal is sent when the *thread* that started this process ends, so `processes.py` starts everything from
long-lived threads. On other systems, the program is simply executed, and it runs until it is stopped.
"""

import ctypes
import os
import signal
import sys

PR_SET_PDEATHSIG = 1


def main() -> None:
    parent, program = int(sys.argv[1]), sys.argv[2:]
    if sys.platform == "linux":
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0) != 0:
            code = ctypes.get_errno()
            sys.exit(f"leash: prctl(PR_SET_PDEATHSIG) failed: {os.strerror(code)}")
    if os.getppid() != parent:
        sys.exit(f"leash: process {parent} has ended already; {program[0]} is not started")
    try:
        os.execv(program[0], program)
    except OSError as error:
        sys.exit(f"leash: cannot run {program[0]}: {error.strerror}")


main()
