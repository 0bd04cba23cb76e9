"""Two controllers that start at the same time create certificates that the API server trusts."""

import contextlib

from certs import bundle
from testbed.installation import audit
from tests.controller.certificates.live.installation import CA, FOREIGN, KINDS, TLS, USER, Installation


def secret_creations(installation: Installation) -> list[audit.Call]:
    """Return the calls with which controllers have created Secrets so far."""
    calls = audit.calls(installation.directory, USER)
    return [c for c in calls if (c.verb, c.resource, c.code) == ("create", "secrets", 201)]


def test_two_controllers_create_one_ca_and_every_bundle_verifies_the_leaf(installation: Installation) -> None:
    for name in (CA, TLS):
        installation.delete(name)
    before = len(secret_creations(installation))
    foreign = [installation.configuration(kind, FOREIGN) for kind in KINDS]
    with contextlib.ExitStack() as stack:
        processes = [stack.enter_context(installation.controller(f"of-two-{n}", "--log-level=debug")) for n in range(2)]
        installation.wait_until_settled()
        installation.assert_admits()
        assert sum(p.leads for p in processes) == 1
        assert sum(p.metric("certificate_steps_total", step="create") for p in processes) == 1
    assert len(secret_creations(installation)) == before + 2
    assert len(bundle.parse(installation.bundles()[0])) == 1
    assert [installation.configuration(kind, FOREIGN) for kind in KINDS] == foreign
    assert len(installation.bundles()) == 4
