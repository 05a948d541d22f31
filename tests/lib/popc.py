"""popc.py: a raw POP3 client for tests (RFC 1939)."""
import re
import socket
import ssl

from lib import imapc

TIMEOUT = 30.0


class Pop:
    def __init__(self, host, port, tls=False, timeout=TIMEOUT, header=b""):
        """`header`: what a load balancer says first."""
        self.sock = socket.create_connection((host, port), timeout=timeout)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.send(header)
        if tls:
            self.start_tls()
        self.file = self.sock.makefile("rb")
        self.greeting = self.line()

    def start_tls(self):
        self.sock = imapc.insecure_tls().wrap_socket(self.sock)
        self.file = self.sock.makefile("rb")

    def send(self, data):
        self.sock.sendall(data if isinstance(data, bytes) else data.encode())

    def line(self):
        """Without its end; EOFError if the server has hung up."""
        line = self.file.readline()
        if not line:
            raise EOFError("the server closed the connection")
        assert line.endswith(b"\r\n"), line
        return line[:-2].decode("utf-8", "surrogateescape")

    def lines(self):
        """What follows +OK, as it was before its dots were stuffed."""
        got = []
        while True:
            line = self.file.readline()
            if not line.endswith(b"\n"):
                raise EOFError("the server closed the connection after %r" % line)
            if line == b".\r\n":
                return b"".join(got)
            got.append(line[1:] if line.startswith(b".") else line)

    def cmd(self, text):
        self.send(text + "\r\n")
        return self.line()

    def okay(self, text):
        """What stands behind +OK."""
        r = self.cmd(text)
        assert r.startswith("+OK"), "%s answered %s" % (text, r)
        return r[4:]

    def err(self, text):
        """What stands behind -ERR."""
        r = self.cmd(text)
        assert r.startswith("-ERR "), "%s answered %s" % (text, r)
        return r[5:]

    def many(self, text):
        """The lines of the answer, as bytes."""
        self.okay(text)
        return self.lines()

    def table(self, text):
        """{message number: what LIST or UIDL say of it}"""
        return {int(n): x for n, x in re.findall(r"(\d+) (\S+)\r\n", self.many(text).decode())}

    def login(self, account):
        self.okay("USER " + account.name)
        return self.okay("PASS " + account.password)

    def is_closed(self):
        """Wait for the server to hang up."""
        try:
            return self.file.read() == b""
        except (ConnectionError, ssl.SSLError):
            return True

    def close(self):
        self.file.close()
        self.sock.close()
