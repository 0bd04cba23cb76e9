"""A decorator for tests that kill a TLS server while clients in the same process connect to it."""

import functools
import gc

import pytest


def kills_server(test):
    """Collect the sockets that the test has leaked, so that their warning cannot fail a later test.

    CPython leaks one if the peer resets it between `connect` and `wrap_socket` (python/cpython#113280).
    """

    @pytest.mark.filterwarnings("ignore:unclosed <ssl.SSLSocket:ResourceWarning")
    @functools.wraps(test)
    def with_collection(*arguments, **fixtures):
        try:
            test(*arguments, **fixtures)
        finally:
            gc.collect()

    return with_collection
