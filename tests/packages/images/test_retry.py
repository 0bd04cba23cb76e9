"""The delays between retries of requests to Builder and registries."""

import pytest

from webhook.packages.images.retry import RetryPolicy

POLICY = RetryPolicy(retries=5, initial_seconds=1.0, max_seconds=60.0)


@pytest.mark.parametrize(
    ("failures", "retry_after", "minimum"), [(0, 0, 1), (3, 0, 8), (3, 2, 8), (0, 7, 7), (0, 9999, 60), (20, 0, 60)]
)
def test_delay_doubles_and_honors_retry_after_up_to_a_limit(failures: int, retry_after: int, minimum: int) -> None:
    delays = {POLICY.delay(failures, retry_after) for _ in range(100)}
    assert minimum <= min(delays) < max(delays) <= 1.5 * minimum
