"""What the tests of the keeper begin with."""

from __future__ import annotations

import pytest

from tests.controller.certificates.world import Kept, World


@pytest.fixture
def world() -> World:
    made = World()
    made.register("mutating", "inject", "optin")
    made.register("validating", "check", kind="ValidatingWebhookConfiguration")
    return made


@pytest.fixture
def kept(world: World) -> Kept:
    """A keeper that has made everything."""
    made = Kept(world)
    made.reconcile()
    return made
