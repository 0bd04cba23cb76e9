"""What the tests of the keeper begin with."""

from __future__ import annotations

import pytest

from tests.controller.certificates.world import Kept, World, registered


@pytest.fixture
def world() -> World:
    return registered()


@pytest.fixture
def kept(world: World) -> Kept:
    """A keeper that has made everything."""
    made = Kept(world)
    made.reconcile()
    return made
