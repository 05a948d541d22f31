"""HAProxy before two servers, as docs/cluster.md sets it up: it ends TLS, names the client, and
sends nobody to a server that is about to stop."""
import signal
import socket
import ssl
import subprocess

import pytest

from lib.imapc import Client
from lib.ports import free_ports
from lib.server import Server
from programs import need, until

CONFIG = """\
defaults
    mode tcp
    timeout connect 5s
    timeout client 35m
    timeout server 35m
    option httpchk GET /serving
listen imaps
    bind 127.0.0.1:%d ssl crt %s
    default-server send-proxy-v2-ssl check inter 200ms
    server one 127.0.0.1:%d port %d
    server two 127.0.0.1:%d port %d backup
"""


@pytest.fixture
def servers():
    both = [Server(extra="proxy: {networks: [127.0.0.1], drain-time: 10m}\n").start()
            for _ in range(2)]
    for s in both:
        s.admin.add("ann", "secret")
    yield both
    for s in both:
        s.kill()
        s.remove()


@pytest.fixture
def haproxy(servers, tmp_path):
    """Its port."""
    one, two = servers
    port, = free_ports(1)
    pem = tmp_path / "both.pem"
    pem.write_text("".join(open(one.path("localhost." + kind)).read() for kind in ("pem", "key")))
    config = tmp_path / "haproxy.cfg"
    config.write_text(CONFIG % (port, pem, one.ports["imap"], one.ports["admin"],
                                two.ports["imap"], two.ports["admin"]))
    process = subprocess.Popen([need("haproxy"), "-db", "-f", str(config)])
    until(lambda: socket.socket().connect_ex(("127.0.0.1", port)) == 0, what="haproxy listens")
    yield port
    process.terminate()
    process.wait(30)


def test_clients_come_through_haproxy(servers, haproxy):
    one, two = servers
    context = ssl.create_default_context(cafile=one.path("ca.pem"))

    def connect():
        return Client("127.0.0.1", haproxy, tls=context, server_name="localhost")

    c = connect()
    assert not c.cmd("LOGIN ann wrong").ok
    assert c.okay("LOGIN ann secret")
    assert "127.0.0.1" in one.wait_log("not authenticated")
    one.signal(signal.SIGTERM)
    one.wait_log("waiting for load balancers")

    def next_is_elsewhere():
        before = two.admin.metrics()["tidemark_connections_accepted_total"]
        assert connect().okay("LOGIN ann secret")  # at every moment somebody answers
        return two.admin.metrics()["tidemark_connections_accepted_total"] > before
    until(next_is_elsewhere, what="the other server gets the clients")
    assert c.okay("NOOP")
    one.signal(signal.SIGTERM)
    assert one.wait_end() == 0
