"""Marks that skip a test outside Linux, with the reason."""

import sys

import pytest


def needs_linux(feature: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(sys.platform != "linux", reason=f"needs Linux for {feature}")


needs_proc = needs_linux("/proc")
needs_loopback_addresses = needs_linux("a second loopback address")
