"""Test SIGTERM: the server becomes unready, completes open requests with `Connection: close`, and exits in time."""

import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.server import WebhookServer, encode_request, exchange_review, expect_response, patched_program
from testbed.samples.reviews import encode_json, padded_pod, review
from tests.support.platforms import needs_proc

NO_TIMEOUTS = ("--client-timeout=300", "--drain-timeout=300")


def test_connections_get_one_more_response_after_sigterm_and_are_closed(tmp_path: Path) -> None:
    program = patched_program("from webhook.common.runtime.http import port; port._STOPPING_IDLE_SECONDS = 300")
    with (
        WebhookServer(tmp_path, *NO_TIMEOUTS, program=program) as server,
        server.connect() as half_sent,
        server.connect() as kept,
    ):
        assert exchange_review(kept) == ""
        whole = encode_request(encode_json(review(uid="late")))
        half_sent.sendall(whole[:700])
        wait_for("the request to begin", lambda: server.metric("in_flight_requests") == 1)
        server.terminate()
        server.wait_for_line("draining")
        assert exchange_review(kept) == "close"
        half_sent.sendall(whole[700:])
        assert expect_response(half_sent, "late") == "close"
        assert half_sent.recv(1) == b""
        kept.close()
        half_sent.close()
        assert server.wait() == 0


def test_review_in_a_thread_at_sigterm_is_served(tmp_path: Path) -> None:
    release = encode_request(encode_json(review(uid="release")))
    with (
        WebhookServer(tmp_path, *NO_TIMEOUTS, faulty=True) as server,
        server.connect() as connection,
        server.connect() as releasing,
    ):
        connection.sendall(encode_request(encode_json(review(padded_pod(), uid="held"))))
        releasing.sendall(release[:-1])
        wait_for("both requests to begin", lambda: server.metric("in_flight_requests") == 2)
        server.terminate()
        server.wait_for_line("draining")
        releasing.sendall(release[-1:])
        assert expect_response(connection, "held") == "close"
        connection.close()
        releasing.close()
        assert server.wait() == 0


def test_idle_connections_do_not_block_the_shutdown(tmp_path: Path) -> None:
    with WebhookServer(tmp_path) as server, server.connect() as connection, server.connect_plain():
        server.terminate()
        assert server.wait() == 0
        assert connection.recv(1) == b""
        server.wait_for_line("stopped")
        with pytest.raises(ConnectionRefusedError):
            server.connect_plain()


def test_unfinished_request_does_not_block_the_shutdown(tmp_path: Path) -> None:
    flags = ("--client-timeout", "300", "--drain-timeout", "0.5")
    with WebhookServer(tmp_path, *flags) as server, server.connect() as connection:
        connection.sendall(b"POST /mutate HTTP/1.1\r\n")
        wait_for("the request to begin", lambda: server.metric("in_flight_requests") == 1)
        server.terminate()
        assert server.wait() == 0


def test_server_is_unready_but_serves_new_clients_during_the_shutdown_delay(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--shutdown-delay", "300") as server, server.connect() as kept:
        server.terminate()
        text = wait_for("not being ready", lambda: t if (t := server.get("/readyz"))[0] == 503 else None)
        assert "stopping" in text[1]
        assert server.get("/livez")[0] == 200
        assert server.serves_review()
        assert exchange_review(kept) == "close", "so that the client goes elsewhere"
        assert not [line for line in server.lines() if line["message"] == "draining"]
        server.process.send_signal(signal.SIGINT)
        assert server.wait() == 0


def test_sigint_stops_the_server_at_once(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--shutdown-delay", "300") as server:
        server.process.send_signal(signal.SIGINT)
        assert server.wait() == 0


@needs_proc
def test_worker_exits_when_its_arbiter_is_killed(tmp_path: Path) -> None:
    with WebhookServer(tmp_path) as server:
        server.process.kill()
        server.process.wait()
        server.wait_for_line("stopped")
        wait_for("the worker's end", lambda: not Path(f"/proc/{server.worker}").exists())


def test_no_request_that_was_sent_is_lost_when_the_server_stops_under_load(tmp_path: Path) -> None:
    def keep_posting() -> None:
        while True:
            try:
                connection = server.connect()
            except OSError:
                return  # Nothing was sent, so the API server would try the next pod.
            with connection:
                while exchange_review(connection) != "close":
                    pass

    with ThreadPoolExecutor(4) as pool, WebhookServer(tmp_path, "--shutdown-delay", "1") as server:
        clients = [pool.submit(keep_posting) for _ in range(4)]
        wait_for("load", lambda: server.reviews_seen() > 80)
        assert server.stop() == 0
    assert [client.exception() for client in clients] == [None] * 4
