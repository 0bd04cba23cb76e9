from tests.cli.conftest import api

__all__ = ["api"]
