import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from testbed.controlplane.client import wait_for
from tests.controller.follow.clock import Clock
from webhook.common.kube.queue import WorkQueue

SECONDS = 30


@pytest.fixture
def clock() -> Clock:
    return Clock()


@pytest.fixture
def queue(clock: Clock) -> WorkQueue[str]:
    return WorkQueue(clock=clock.monotonic)


def test_queue_keeps_the_order_of_keys_that_cannot_be_compared(queue: WorkQueue[object], clock: Clock) -> None:
    for key, seconds in ((("shop", "web"), 1), ("pods", 1), ("a", 0), ("b", 0), ("a", 0)):
        queue.add_after(key, seconds)
    assert len(queue) == 2
    clock.now += 1
    assert [queue.get(0) for _ in range(5)] == ["a", "b", ("shop", "web"), "pods", None]


def test_queue_gives_a_key_to_one_worker_at_a_time(queue: WorkQueue[str]) -> None:
    queue.add("a")
    assert queue.get(0) == "a"
    queue.add("a")
    queue.add("a")
    assert queue.get(0) is None
    queue.done("a")
    assert queue.get(0) == "a"
    queue.done("a")
    assert queue.get(0) is None


def test_add_after_keeps_the_earliest_time(queue: WorkQueue[str], clock: Clock) -> None:
    queue.add_after("a", 10)
    queue.add_after("a", 5)
    queue.add_after("a", 20)
    clock.now += 4.9
    assert queue.get(0) is None
    clock.now += 0.1
    assert queue.get(0) == "a"
    queue.done("a")
    clock.now += 100
    assert queue.get(0) is None


def test_retry_doubles_the_delay_up_to_the_maximum(queue: WorkQueue[str], clock: Clock) -> None:
    for expected in (0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 51.2, 60, 60):
        queue.add("a")
        assert queue.get(0) == "a"
        delay = queue.retry("a")
        queue.done("a")
        assert 0.8 * expected <= delay <= expected
        clock.now += delay - 0.01
        assert queue.get(0) is None
        clock.now += 0.02
        assert queue.get(0) == "a"
        queue.done("a")


def test_success_and_other_keys_do_not_count_as_failures(queue: WorkQueue[str]) -> None:
    assert max(queue.retry("a") for _ in range(2000)) <= 60, "and no overflow"
    queue.forget("a")
    assert queue.retry("a") <= 0.2
    assert queue.retry("b") <= 0.2
    queue.forget("unknown")


@pytest.mark.parametrize("seconds", [0, 0.02])
def test_queue_wakes_a_worker_that_waits_for_a_later_key(seconds: float) -> None:
    queue: WorkQueue[str] = WorkQueue()
    queue.add_after("late", 3600)
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(queue.get, SECONDS + 1)
        wait_for("the worker to wait", lambda: queue._condition._waiters)
        queue.add_after("early", seconds)
        assert waiting.result(SECONDS) == "early"


def test_shutdown_ends_every_wait_and_drops_what_is_left() -> None:
    queue: WorkQueue[str] = WorkQueue()
    with ThreadPoolExecutor(3) as pool:
        waiting = [pool.submit(queue.get) for _ in range(3)]
        queue.shutdown()
        assert [future.result(SECONDS) for future in waiting] == [None] * 3
    queue.add("a")
    queue.add_after("b", 0.001)
    assert queue.get(0.01) is None


def test_concurrent_workers_never_share_a_key_and_lose_no_change() -> None:
    queue: WorkQueue[int] = WorkQueue()
    desired = [0] * 7
    handled = [0] * 7
    busy = [threading.Lock() for _ in desired]
    overlaps: list[int] = []

    def work() -> None:
        while (key := queue.get(SECONDS)) is not None:
            if not busy[key].acquire(blocking=False):
                overlaps.append(key)
            handled[key] = desired[key]
            busy[key].release()
            queue.done(key)

    def change(key: int) -> None:
        for number in range(1, 501):
            desired[key] = number
            (queue.add if number % 3 else lambda k: queue.add_after(k, 0.0005))(key)

    with ThreadPoolExecutor(4) as workers, ThreadPoolExecutor(7) as changers:
        running = [workers.submit(work) for _ in range(4)]
        for changer in [changers.submit(change, key) for key in range(7)]:
            changer.result(SECONDS)
        wait_for("the last change of every key", lambda: handled == desired, seconds=SECONDS)
        queue.shutdown()
        for future in running:
            future.result(SECONDS)
    assert overlaps == []


def test_timers_fire_while_the_worker_that_watched_them_is_busy() -> None:
    """Only one idle worker waits for the timers, so each one that leaves with a key must pass that duty on."""
    queue: WorkQueue[int] = WorkQueue()
    with ThreadPoolExecutor(8) as pool:
        workers = [pool.submit(queue.get) for _ in range(8)]
        wait_for("all workers to wait", lambda: len(queue._condition._waiters) == 8)
        for key in range(8):
            queue.add_after(key, 0.01 * (key + 1))
        try:
            assert sorted(worker.result(SECONDS) for worker in workers) == list(range(8))
        finally:
            queue.shutdown()


def take(queue: WorkQueue[str], count: int) -> list[str | None]:
    keys = []
    for _ in range(count):
        keys.append(key := queue.get(0))
        queue.done(key)
    return keys


def test_tenants_take_turns_and_an_urgent_key_goes_first() -> None:
    queue = WorkQueue[str](lambda key: key[0])
    for key in ("a1", "a2", "a3", "a4", "b1", "b2", "c1", "c2"):
        queue.add(key)
    assert take(queue, 2) == ["a1", "b1"]
    for key in ("a4", "a3", "d1"):
        queue.expedite(key)
    queue.add("d1")
    assert take(queue, 7) == ["d1", "a4", "c1", "b2", "a3", "c2", "a2"]
    assert (queue._ready._lines, queue._ready._running, queue._urgent) == ({}, {}, set()), "tenants come and go"


def test_tenant_at_its_limit_leaves_the_other_workers_to_others() -> None:
    queue = WorkQueue[str](lambda key: key[0], 2)
    for key in ("a1", "a2", "a3"):
        queue.add(key)
    assert [queue.get(0) for _ in range(3)] == ["a1", "a2", None]
    queue.add("b1")
    assert queue.get(0) == "b1"
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(queue.get, SECONDS)
        queue.done("a1")
        assert waiting.result() == "a3"
