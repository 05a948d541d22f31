"""Where a client can resume its TLS session."""
import re
import signal
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from lib.returning_client import ReturningClient
from lib.server import Server, issue

pytestmark = pytest.mark.tidemark_only


@contextmanager
def running_server() -> Iterator[Server]:
    """All these servers have the same certificates, and nothing else in common."""
    server = Server().start()
    try:
        yield server
    finally:
        server.stop()
        server.remove()


def test_another_process_resumes_tls_1_3_without_a_client_certificate() -> None:
    old, certified = ReturningClient(), ReturningClient()
    old.context.maximum_version = ssl.TLSVersion.TLSv1_2
    clients = [ReturningClient(), ReturningClient("other.example"), old, certified]
    with running_server() as first:
        certified.context.load_cert_chain(first.path("alice.pem"), first.path("alice.key"))
        assert not any(c.resumes(first.ports["imaps"]) for c in clients)
    with running_server() as second:
        assert [c.resumes(second.ports["imaps"]) for c in clients] == [True, True, False, False]
        assert all(c.resumes(second.ports["imaps"]) for c in clients)
        metrics = second.admin.metrics()
        assert [metrics["tidemark_tls_%shandshakes_total" % kind]
                for kind in ("full_", "resumed_", "")] == [2, 6, 8]


@pytest.mark.parametrize("change", ["nothing", "certificate", "client-ca"])
def test_a_ticket_survives_a_reload_that_changes_nothing(change: str) -> None:
    client = ReturningClient("other.example")
    with running_server() as server:
        assert not client.resumes(server.ports["imaps"])
        if change == "certificate":
            issue(server.folder, "other.example", "subjectAltName=DNS:other.example")
        elif change == "client-ca":
            config = Path(server.config)
            config.write_text(re.sub(r', client_ca: "[^"]*"', "", config.read_text()))
        server.signal(signal.SIGHUP)
        server.wait_log("reloaded")
        assert client.resumes(server.ports["imaps"]) == (change == "nothing")
