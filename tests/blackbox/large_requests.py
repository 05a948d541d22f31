"""Requests that use much of the memory that a node allows its clients."""
import contextlib
import socket

from lib.imapc import Client
from lib.jmapc import TIMEOUT

MIB = 1024 * 1024
MESSAGE = b"Subject: large\r\n\r\n" + (b"x" * 998 + b"\r\n") * 100
REFUSALS = 'tidemark_client_memory_refusals_total{limit="%s"}'


def send(server, mail, line, *fields, body=b""):
    """Sends a request on a new connection that has a small receive buffer."""
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    s.settimeout(TIMEOUT)
    s.connect((server.host, server.ports["jmap"]))
    s.sendall("\r\n".join([line + " HTTP/1.1", "Host: x", *fields, "Authorization: " +
                           mail.http.headers["Authorization"], "", ""]).encode() + body)
    return s


def status_of(s):
    return int(s.recv(12, socket.MSG_WAITALL)[9:])


def multipart(parts):
    return (b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" +
            b"".join(b"--b\r\n" + part + b"\r\n" for part in parts) + b"--b--\r\n")


def imap(node, login):
    c = Client(node.host, node.ports["imap"])
    c.okay("LOGIN %s %s" % (login.name, login.password))
    return c


class Login:
    def __init__(self, node, name):
        self.name, self.password = name, "secret"
        node.admin.add(name, self.password)


@contextlib.contextmanager
def running(node):
    try:
        yield node.start()
        assert node.stop() == 0
    finally:
        node.kill()
        node.remove()


def charged(node):
    return node.admin.metrics()["tidemark_client_memory_bytes"]
