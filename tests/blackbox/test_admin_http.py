"""HTTP on the admin port, over raw sockets: what clients of earlier releases rely on, what is
refused as ambiguous, and what still answers while other threads are stuck."""
import contextlib
import json
import os
import signal
import select
import socket
import struct

import pytest

from lib.server import Server
from lib.waiting import wait_until
from stopped_threads import stopped_threads

pytestmark = pytest.mark.tidemark_only

HEALTH = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
LIST = b"GET /accounts HTTP/1.1\r\nHost: localhost\r\n\r\n"
POST = b"POST /accounts HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"


class Client:
    def __init__(self, server, request):
        self.socket = socket.create_connection((server.host, server.ports["admin"]), 60)
        self.input = self.socket.makefile("rb")
        self.send = self.socket.sendall
        self.send(request)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def status(self, has_body=True):
        """Reads one response, and keeps its headers and body."""
        status = int(self.input.readline().split()[1])
        self.headers = dict(line.decode().strip().lower().split(": ", 1)
                            for line in iter(self.input.readline, b"\r\n"))
        self.body = self.input.read(int(self.headers.get("content-length", 0)) * has_body)
        return status

    def is_closed(self):
        return self.input.read() == b""


def account(name):
    return json.dumps({"name": name, "password": "secret"}).encode()


def length_of(body):
    return b"Content-Length: %d\r\n\r\n" % len(body)


def chunk(data):
    return b"%x\r\n%s\r\n" % (len(data), data)


@pytest.mark.parametrize("request_text, status", [
    (b"OPTIONS / HTTP/1.0\r\n\r\n", 404),  # HAProxy's default
    (b"OPTIONS /readyz HTTP/1.0\r\n\r\n", 405),
    (b"GET /readyz HTTP/1.0\r\n\r\n", 200),
    (b"GET /readyz HTTP/1.0\n\n", 200),
    (b"GET /readyz HTTP/1.0\r\n\n", 200),  # echo -e 'GET /readyz HTTP/1.0\r'; echo
    (b"GET /readyz HTTP/1.1\nHost: a\nConnection: close\n\n", 200),
    (b"GET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n", 200),
    (b"GET /readyz HTTP/1.0\r\nHost: %2Frun%2Fadmin.sock\r\n\r\n", 200),
    (b"GET /%72eadyz?%zz&&= HTTP/1.0\r\n\r\n", 200),
    (b"GET /readyz%00 HTTP/1.0\r\n\r\n", 404),
    ("GET /cluster/owner/jörg HTTP/1.0\r\n\r\n".encode(), 200),
])
def test_hand_written_requests_are_answered(server, request_text, status):
    with Client(server, request_text) as c:
        assert c.status() == status and c.is_closed()


def test_pipelined_requests_are_answered_in_order(server):
    body = account("http-pipelined")
    with Client(server, POST + length_of(body) + body + HEALTH.replace(b"GET", b"HEAD")
                + b"GET /nothing HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" + LIST) as c:
        assert c.status() == 201
        assert c.status(has_body=False) == 200 and c.headers["content-length"] == "3"
        assert c.status() == 404 and c.headers["connection"] == "keep-alive"
        assert c.status() == 200 and b"http-pipelined" in c.body


def test_a_client_that_has_finished_sending_gets_its_response(server):
    body = account("http-half-closed")
    with Client(server, POST + length_of(body) + body) as c:
        c.socket.shutdown(socket.SHUT_WR)
        assert c.status() == 201


def test_a_chunked_body_follows_100_continue(server):
    body = account("http-chunked")
    with Client(server, POST + b"Expect: 100-continue\r\n" + CHUNKED) as c:
        assert c.status() == 100
        c.send(chunk(body[:5]) + chunk(body[5:]) + b"0\r\nTrailer-Field: x\r\n\r\n" + HEALTH)
        assert (c.status(), c.status()) == (201, 200)


def test_a_refused_request_is_not_asked_for_its_body(server):
    with Client(server, POST + b"Origin: null\r\nExpect: 100-continue\r\n" + CHUNKED) as c:
        assert c.status() == 403 and c.is_closed()


def test_a_client_that_sends_too_much_can_read_the_refusal(server):
    body = b" " * (4 << 20)
    for rest in length_of(body) + body, CHUNKED + chunk(body) + chunk(b""):
        with Client(server, POST + rest) as c:
            assert c.status() == 413 and json.loads(c.body) == {"error": "request body too large"}


def test_large_responses_reach_a_client_that_reads_late(server):
    with Client(server, b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n" * 12) as c:
        for _ in range(12):
            assert c.status() == 200 and "paths" in json.loads(c.body)


def test_the_query_has_form_encoding(server):
    def found(query):
        return [a["name"] for a in server.admin.checked("GET", "/accounts?" + query)["accounts"]]

    server.admin.add("http-a&b", "secret")
    assert found("search=http-a%26b") == found("x&%73earch=-a%26&search=z") == ["http-a&b"]
    assert "http-a&b" in found("search=") and "http-a&b" in found("limit")
    assert found("limit=1%30&search=http-a") == ["http-a&b"]
    assert server.admin.request("GET", "/accounts?limit=")[0] == 400
    server.admin.add("http-c+d", "secret")
    assert found("search=http-c%2Bd") == ["http-c+d"] and found("search=http-c+d") == []


@pytest.mark.parametrize("rest", [
    b"Content-Length: 5\r\n" + CHUNKED + b"0\r\n\r\n",
    b"Content-Length: 0\r\nContent-Length: 44\r\n\r\n",
    b"Transfer-Encoding: chunked\r\n" + CHUNKED + b"0\r\n\r\n",
    b"Content-Length : 44\r\n\r\n",
    b"Content-Length: +0\r\n\r\n",
    b"X: a\r\n Content-Length: 44\r\n\r\n",
    b"X: a\nContent-Length: 0\r\n\r\n",
    b"X: a\n\nX-Forwarded-For: 192.0.2.1\r\n\r\n",
    b"Host: other\r\n\r\n",
    CHUNKED + b"0;a\nb\r\n\r\n",
])
def test_ambiguous_framing_is_refused_and_ends_the_connection(server, rest):
    with Client(server, POST + rest + HEALTH) as c:
        assert c.status() == 400 and c.headers["content-type"] == "application/problem+json"
        assert c.is_closed()


def test_nothing_follows_a_request_with_bare_line_feeds(server):
    with Client(server, HEALTH.replace(b"\r", b"") + HEALTH) as c:
        assert c.status() == 200 and c.is_closed()


@pytest.mark.parametrize("threads", ["loop-", "admin-api"])
def test_health_checks_answer_while_other_threads_are_stuck(server, threads):
    """GET /cluster makes its handler wait for the mail loops."""
    with Client(server, b"") as busy, Client(server, b"") as waiting:
        with stopped_threads(server.process.pid, threads):
            busy.send(b"GET /cluster HTTP/1.0\r\n\r\n")
            waiting.send(LIST)
            for path in "/healthz", "/readyz", "/serving", "/status":
                assert server.admin.request("GET", path)[0] == 200
        assert waiting.status() == 200


def test_a_slow_trace_delays_no_other_request(server):
    server.admin.add("traced", "pw")
    with Client(server, b"") as tracing:
        with stopped_threads(server.process.pid, "admin-refine"):
            tracing.send(b"GET /accounts/traced/trace HTTP/1.0\r\n\r\n")
            for path in "/accounts/traced/history", "/accounts", "/metrics":
                assert server.admin.request("GET", path)[0] == 200
            assert not select.select([tracing.socket], [], [], 0)[0]
        assert tracing.status() == 200


def test_stuck_requests_leave_connections_for_health_checks():
    s = Server(extra="partitions: 4\n").start()
    try:
        with contextlib.ExitStack() as clients:
            stuck = []
            with stopped_threads(s.process.pid, "loop-"):
                for _ in range(260):  # The port has 256 connections.
                    c = clients.enter_context(Client(s, b"GET /nothing HTTP/1.1\r\n\r\n"))
                    if c.status() == 404:
                        c.send(LIST)
                        stuck.append(c)
                assert b"too many concurrent requests" in c.body
                assert s.admin.request("GET", "/healthz")[0] == 200
            assert all(c.status() in (200, 503) for c in stuck)
        assert s.stop() == 0, s.log_tail()
    finally:
        s.remove()


def test_waiting_requests_survive_their_clients_and_end_with_the_server():
    s = Server(extra="partitions: 4\n").start()
    try:
        with Client(s, HEALTH) as waiting, Client(s, HEALTH) as sending:
            assert waiting.status() == sending.status() == 200
            with stopped_threads(s.process.pid, "loop-"):
                with Client(s, HEALTH) as leaving:
                    assert leaving.status() == 200
                    leaving.send(LIST)
                    waiting.send(LIST)
                    sending.send(POST + CHUNKED + b"5\r\nab")
                    assert s.admin.request("GET", "/nothing")[0] == 404  # It queues after them.
                    leaving.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                              struct.pack("ii", 1, 0))
                s.signal(signal.SIGTERM)
                assert waiting.status() == sending.status() == 503
                assert json.loads(waiting.body) == {"error": "the server is shutting down"}
        assert s.wait_end() == 0, s.log_tail()
    finally:
        s.remove()


def test_a_server_that_stops_finishes_and_audits_the_changes_in_flight():
    def post(path, **fields):
        body = json.dumps(fields).encode()
        return POST.replace(b"/accounts", path) + length_of(body) + body

    s = Server(extra="partitions: 4\n").start()
    try:
        with Client(s, HEALTH) as domain, Client(s, HEALTH) as panel, Client(s, HEALTH) as late:
            assert domain.status() == panel.status() == late.status() == 200
            with stopped_threads(s.process.pid, "loop-"):
                domain.send(post(b"/domains", name="shop.example"))
                panel.send(post(b"/tokens", name="panel", rights="all"))
                for _ in range(3):  # These queue after them, but a POST passes the queue twice.
                    assert s.admin.request("GET", "/nothing")[0] == 404
                s.signal(signal.SIGTERM)
                wait_until(lambda: "waiting for changes" in s.log_tail()
                           or select.select([domain.socket], [], [], 0)[0])
                late.send(post(b"/domains", name="late.example"))
                assert late.status() == 503 and b"shutting down" in late.body
            assert domain.status() == panel.status() == 201
        assert s.wait_end() == 0, s.log_tail()
        log = str(s.start().admin.checked("GET", "/audit"))
        assert "shop.example" in log and "panel" in log and "late.example" not in log
    finally:
        s.remove()


@pytest.mark.slow
def test_silent_clients_are_disconnected(server):
    """The limit is 30 s, and the clients give up long before the mail ports' 300 s."""
    with Client(server, b"") as mute, Client(server, HEALTH[:20]) as in_header, \
            Client(server, POST + CHUNKED + b"5\r\nab") as in_body:
        mute.socket.settimeout(200)
        assert mute.is_closed() and in_header.is_closed()
        assert in_body.status() == 408 and in_body.is_closed()


def test_a_request_that_timed_out_during_a_pause_is_no_warning(server):
    def refusals():
        return [line for line in server.logs[lines:] if "admin request" in line]
    lines = len(server.logs)
    server.signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, server.process.pid, os.WSTOPPED | os.WNOWAIT)
        for request in (LIST, LIST[:-2] + b"Authorization: Bearer wrong\r\n\r\n"):
            with Client(server, request):
                pass
    finally:
        server.signal(signal.SIGCONT)
    wait_until(lambda: len(refusals()) == 2)
    assert sorted(("level=warn" in line, "not authorized" in line) for line in refusals()) == [
        (False, False), (True, True)]
