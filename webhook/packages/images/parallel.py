"""Run a function on several items in threads, and stop at the first error."""

from collections.abc import Callable, Iterable
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait

from webhook.common.runtime.platform import wait_interruptibly


def map_in_parallel[T, R](
    function: Callable[[T], R], items: Iterable[T], threads: int, stop: Callable[[], None]
) -> list[R]:
    """Return the result for each item, in order.

    After the first error, pending calls are canceled, and `stop` is called to interrupt the running ones.
    """
    with ThreadPoolExecutor(threads) as pool:
        futures = [pool.submit(function, item) for item in items]

        def have_ended(seconds: float | None) -> bool:
            done, pending = wait(futures, seconds, FIRST_EXCEPTION)
            for future in done:
                future.result()
            return not pending

        try:
            wait_interruptibly(have_ended)
            return [future.result() for future in futures]
        except BaseException:
            stop()
            pool.shutdown(wait=False, cancel_futures=True)
            raise
