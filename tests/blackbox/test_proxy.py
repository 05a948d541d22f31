"""A load balancer in front: who the client is, by the PROXY protocol, and where new ones may go."""
import signal
import socket
import ssl
import struct
import time

import pytest

from lib.imapc import Client, Closed
from lib.lmtpc import Lmtp
from lib.popc import Pop
from lib.server import Server

pytestmark = pytest.mark.tidemark_only

SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
CLIENT = "192.0.2.7"


def v1(address=CLIENT, family="TCP4"):
    other = "10.0.0.1" if family == "TCP4" else "2001:db8::1"
    return b"PROXY %s %s %s 40000 143\r\n" % (family.encode(), address.encode(), other.encode())


def v2(address=CLIENT, command=1, values=b""):
    if ":" in address:
        body = socket.inet_pton(socket.AF_INET6, address) + socket.inet_pton(socket.AF_INET6, "::1")
    else:
        body = socket.inet_aton(address) + socket.inet_aton("10.0.0.1")
    body += struct.pack("!HH", 40000, 143) + values
    family = 0x21 if ":" in address else 0x11
    return SIGNATURE + struct.pack("!BBH", 0x20 | command, family, len(body)) + body


def value(kind, data):
    return struct.pack("!BH", kind, len(data)) + data


TLS = value(0x20, b"\x01" + struct.pack("!I", 0) + value(0x21, b"TLSv1.3"))


@pytest.fixture(scope="module")
def balanced():
    """This machine is a load balancer on the ports of four services, not on `plain`."""
    s = Server()
    s.extra = ("proxy: {networks: [127.0.0.0/8],\n"
               "        ports: [%(imap)d, %(imaps)d, %(pop3)d, %(lmtp)d]}\n" % s.ports)
    s.start()
    s.admin.add("ann", "secret")
    yield s
    assert s.stop() in (None, 0)
    s.remove()


def through(s, header, port="imap"):
    """A client whose balancer has sent `header`."""
    c = Client(s.host, s.ports[port], greeting=False)
    for i in range(len(header)):  # however the bytes arrive
        c.send_raw(header[i:i + 1])
    return c


def greeted(c):
    c.greeting = c.read_response()
    return c


@pytest.mark.parametrize("header, client", [
    (v1(), CLIENT), (v1("2001:db8::7", "TCP6"), "2001:db8::7"), (v2(), CLIENT),
    (v2("2001:db8::7"), "2001:db8::7"), (v2(values=value(4, b"x" * 300)), CLIENT),
    (b"PROXY UNKNOWN\r\n", "127.0.0.1"), (v2(command=0), "127.0.0.1"),
])
def test_the_log_names_the_client(balanced, header, client):
    def failures():
        return [x for x in balanced.logs if "not authenticated" in x]
    before = len(failures())
    c = greeted(through(balanced, header))
    c.starttls(tls_to(balanced))
    assert not c.cmd("LOGIN ann wrong").ok
    end = time.monotonic() + 60
    while len(failures()) == before and time.monotonic() < end:
        time.sleep(0.01)
    assert " address=%s " % client in failures()[-1]
    assert c.okay("LOGIN ann secret")


def tls_to(s):
    return ssl.create_default_context(cafile=s.path("ca.pem"))


def test_tls_follows_the_header(balanced):
    c = through(balanced, v2(), "imaps")
    c.sock = tls_to(balanced).wrap_socket(c.sock, server_hostname="localhost")
    assert greeted(c).okay("LOGIN ann secret")


def test_a_client_that_has_tls_with_the_balancer_may_send_its_password(balanced):
    c = greeted(through(balanced, v2()))
    assert "LOGINDISABLED" in c.capabilities()
    assert c.cmd("LOGIN ann secret").code == "PRIVACYREQUIRED"
    c = greeted(through(balanced, v2(values=TLS)))
    said = c.capabilities()
    assert "AUTH=PLAIN" in said and "STARTTLS" not in said
    assert c.okay("LOGIN ann secret")


def test_pop3_through_a_balancer(balanced):
    """Who is not on this machine has to begin TLS, before a password is said."""
    p = Pop(balanced.host, balanced.ports["pop3"], header=v2())
    assert "USER" not in p.many("CAPA").decode().splitlines()
    assert p.err("USER ann").startswith("TLS required")
    assert p.err("PASS secret").startswith("TLS required")
    assert p.err("AUTH PLAIN AGFubgBzZWNyZXQ=") == "TLS required"
    p.okay("STLS")
    p.start_tls()
    p.okay("USER ann")
    p.okay("PASS secret")
    p.close()


def test_mail_comes_through_a_balancer(balanced):
    sock = socket.create_connection((balanced.host, balanced.ports["lmtp"]), timeout=30)
    sock.sendall(v1() + b"LHLO mx.example\r\n")
    m = Lmtp(sock=sock)
    assert m.greeting.code == 220
    assert m.reply().code == 250


@pytest.mark.parametrize("said", [
    b"a LOGIN ann secret\r\n", b"PROXY TCP4 nobody 10.0.0.1 1 2\r\n", b"PROXY TCP4 1.2.3.4\r\n",
    b"PROXY TCP5 1.2.3.4 1.2.3.4 1 2\r\n", b"PROXY TCP4 1.2.3.4 1.2.3.4 1 70000\r\n",
    b"PROXY " + b"x" * 200, SIGNATURE + b"\x31\x11\x00\x0c" + bytes(12),
    SIGNATURE + b"\x21\x11\x00\x04" + bytes(4), SIGNATURE + b"\x21\x11\xff\xff",
    v2(values=b"\x04\xff\xff"), SIGNATURE + b"\x21\x41\x00\x0c" + bytes(12),
    SIGNATURE + b"\x21\x13\x00\x0c" + bytes(12),
])
def test_who_sends_no_good_header_is_not_served(balanced, said):
    c = Client(balanced.host, balanced.ports["imap"], greeting=False)
    c.send_raw(said)
    with pytest.raises(Closed):
        c.read_response()
    assert balanced.wait_log("a connection from proxy.networks was closed")


def test_only_named_machines_and_ports_need_a_header():
    """And a reload changes who they are."""
    s = Server(extra="proxy: {networks: [192.0.2.0/24]}\n").start()
    assert "IMAP4rev1" in str(Client(s.host, s.ports["imap"]).greeting)
    s.extra = "proxy: {networks: [127.0.0.1], ports: [%d]}\n" % s.ports["lmtp"]
    s.write_config()
    s.signal(signal.SIGHUP)
    s.wait_log('msg="reloaded"')
    assert "IMAP4rev1" in str(Client(s.host, s.ports["imap"]).greeting)
    sock = socket.create_connection((s.host, s.ports["lmtp"]), timeout=30)
    sock.sendall(v1())
    assert sock.recv(100).startswith(b"220 ")
    assert s.stop() in (None, 0)
    s.remove()


def test_limits_count_the_client():
    s = Server(extra="proxy: {networks: [127.0.0.1]}\nlimits: {connections-before-login: 2}\n")
    s.start()
    kept = [greeted(through(s, v1())) for _ in range(2)]
    assert "BYE" in str(greeted(through(s, v1())).greeting)
    assert "IMAP4rev1" in str(greeted(through(s, v1("192.0.2.8"))).greeting)
    del kept
    assert s.stop() in (None, 0)
    s.remove()


@pytest.mark.slow
def test_a_balancer_hears_of_the_end_before_the_clients():
    s = Server(extra="proxy: {drain-time: 10m}\n").start()
    s.admin.add("ann", "secret")
    c = Client(s.host, s.ports["imap"])
    c.okay("LOGIN ann secret")
    assert s.admin.request("GET", "/serving")[:2] == (200, b"serving\n")
    s.signal(signal.SIGTERM)
    s.wait_log("waiting for load balancers")
    assert s.admin.request("GET", "/serving")[:2] == (503, b"stopping\n")
    assert c.okay("NOOP")
    assert Client(s.host, s.ports["imap"]).okay("LOGIN ann secret")  # who was on the way
    s.signal(signal.SIGTERM)  # enough
    assert s.wait_end() == 0
    s.remove()


def test_a_port_that_nobody_listens_on_is_a_mistake():
    s = Server(extra="proxy: {networks: [127.0.0.1], ports: [9]}\n")
    with pytest.raises(AssertionError, match="no mail service listens on port 9"):
        s.start()
    s.remove()
