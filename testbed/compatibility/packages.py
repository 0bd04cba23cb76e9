"""Write the packages with which the behavior of releases is recorded.

They are simpler than those of `testbed.samples.harts`, which releases up to 0.3.0 refuse for a native dependency.
The records list them, so they cannot change.
"""

from testbed.samples.harts import BUSYBOX, CACERTS, GLIBC, HAB, LAUNCHER, SUP, TARGET, ZEROMQ, Origins


def supervisor(origins: Origins, origin: str = "chef", target: str = TARGET) -> None:
    """Write the base packages of every image. `origin` is "chef" for Supervisor 2, and "core" for 1.6."""
    hab, sup, launcher = (ident.replace("chef", origin) for ident in (HAB, SUP, LAUNCHER))
    shell = {"bin/busybox": "busybox", "bin/sh": "-> busybox", "bin/cat": "-> busybox"}
    origins.package(BUSYBOX, shell, target=target)
    origins.package(CACERTS, {"ssl/cert.pem": "certificates"}, target=target)
    origins.package(GLIBC, {"lib/libc.so.6": "libc"}, target=target)
    origins.package(ZEROMQ, {"lib/libzmq.so": "zeromq"}, GLIBC, target=target)
    origins.package(hab, {"bin/hab": "hab"}, target=target)
    origins.package(sup, {"bin/hab-sup": "hab-sup"}, ZEROMQ, GLIBC, BUSYBOX, target=target)
    origins.package(launcher, {"bin/hab-launch": "hab-launch"}, target=target)
