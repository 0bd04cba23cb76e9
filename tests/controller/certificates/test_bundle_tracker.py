from datetime import timedelta

import pytest

from certs.bundle import fingerprint, join
from certs.bundle_tracker import MAX_GAP_SECONDS, BundleTracker
from tests.certs.factories import authority

A, B = authority(), authority()
ID_A, ID_B = fingerprint(A.certificate), fingerprint(B.certificate)
BOTH = join([A.certificate, B.certificate])


@pytest.mark.parametrize(
    ("observations", "since"),
    [
        pytest.param({0: [A.certificate_pem(), BOTH], 10: [BOTH, BOTH]}, {ID_A: 0, ID_B: 10}, id="in every bundle"),
        pytest.param({0: [BOTH], 10: [BOTH[:-40]], 20: [BOTH], 30: [B.certificate_pem()]}, {ID_B: 20}, id="missing"),
        pytest.param({0: [BOTH], MAX_GAP_SECONDS: [BOTH]}, {ID_A: 0, ID_B: 0}, id="short gap"),
        pytest.param(
            {0: [BOTH], MAX_GAP_SECONDS + 1: [A.certificate_pem()]}, {ID_A: MAX_GAP_SECONDS + 1}, id="long gap"
        ),
        pytest.param({0: []}, {ID_A: 0, ID_B: 0}, id="no bundle"),
    ],
)
def test_tracker_counts_only_time_without_gaps(observations: dict[float, list[bytes]], since: dict[str, float]) -> None:
    tracker = BundleTracker()
    for seconds, bundles in observations.items():
        tracker.observe(bundles, [ID_A, ID_B], seconds)
    assert tracker.time_in_bundles(100) == {ca: timedelta(seconds=100 - seconds) for ca, seconds in since.items()}
    tracker.observe([BOTH], [ID_B], seconds)
    assert list(tracker.time_in_bundles(100)) == [ID_B]
