"""managesievec.py: a raw ManageSieve client for tests (RFC 5804)."""
import base64
import os
import re
import socket

import pytest

from lib.ports import free_ports
from lib.server import Server, binary

TIMEOUT = 30.0
WORKER = os.path.join(os.path.dirname(binary()), "tidemark-sieve")
needs_worker = pytest.mark.skipif(not os.path.exists(WORKER), reason="built without dovecot-dev")


def serve():
    """A node that listens for ManageSieve, too; not started. It has the master user boss."""
    port = free_ports(1)[0]
    s = Server(extra="sieve: {enabled: true}\nmanagesieve: {listen: '127.0.0.1:%d'}\n" % port)
    s.ports["sieve"] = port
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("auth: {", "auth: {master-users: [boss], failure-delay: 0, "))
    return s


VALUE = re.compile(rb' *(?:(\r\n)|"((?:[^"\\]|\\.)*)"|\{(\d+)\}\r\n|'
                   rb'(\((?:[^"()]|"(?:[^"\\]|\\.)*")*\)|[A-Za-z]+))', re.S)


class Answer:
    """status ("OK", "NO", "BYE"), code (what stands in the parentheses) or None, text; lines: the
    values of each line before it, strings as bytes."""

    def __init__(self, lines, values):
        self.lines = lines
        self.status = values[0].upper()
        self.code = next((v[1:-1] for v in values[1:] if isinstance(v, str)), None)
        self.text = next((v.decode() for v in values[1:] if isinstance(v, bytes)), "")

    @property
    def ok(self):
        return self.status == "OK"

    def __repr__(self):
        return "<%s (%s) %r after %r>" % (self.status, self.code, self.text, self.lines)


def literal(text):
    data = text if isinstance(text, bytes) else text.encode()
    return b"{%d+}\r\n%s" % (len(data), data)


class Sieve:
    def __init__(self, host, port):
        self.sock = socket.create_connection((host, port), timeout=TIMEOUT)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.buffer = b""
        self.greeting = self.answer()

    # ---- bytes ----

    def fill(self):
        data = self.sock.recv(65536)
        if not data:
            raise EOFError("ManageSieve connection closed")
        self.buffer += data

    def take(self, count):
        while len(self.buffer) < count:
            self.fill()
        data, self.buffer = self.buffer[:count], self.buffer[count:]
        return data

    def value(self):
        """The next one: a string as bytes, a word or what stands in parentheses as str; None at
        the end of the line."""
        while b"\n" not in self.buffer:
            self.fill()
        m = VALUE.match(self.buffer)
        assert m, "no ManageSieve: %r" % self.buffer[:200]
        end, quoted, size, word = m.groups()
        self.buffer = self.buffer[m.end():]
        if end:
            return None
        if size:
            return self.take(int(size))
        return word.decode() if word else re.sub(rb"\\(.)", rb"\1", quoted)

    def answer(self):
        lines = []
        while True:
            values = list(iter(self.value, None))
            if isinstance(values[0], str):
                return Answer(lines, values)
            lines.append(values)

    # ---- commands ----

    def send(self, data):
        self.sock.sendall(data if isinstance(data, bytes) else data.encode())

    def cmd(self, command, *strings):
        self.send(b" ".join([command.encode(), *map(literal, strings)]) + b"\r\n")
        return self.answer()

    def okay(self, command, *strings):
        r = self.cmd(command, *strings)
        assert r.ok, r
        return r

    def login(self, name, password):
        message = base64.b64encode(("\0%s\0%s" % (name, password)).encode())
        return self.cmd("AUTHENTICATE", "PLAIN", message)

    def start_tls(self, tls):
        self.okay("STARTTLS")
        self.sock = tls.wrap_socket(self.sock, server_hostname="localhost")
        self.greeting = self.answer()

    def capabilities(self, answer=None):
        lines = (answer or self.okay("CAPABILITY")).lines
        return {v[0].decode().upper(): v[1].decode() if len(v) > 1 else None for v in lines}

    def scripts(self):
        """Names, the active one with a *."""
        return [v[0].decode() + ("*" if v[1:] == ["ACTIVE"] else "")
                for v in self.okay("LISTSCRIPTS").lines]

    def close(self):
        self.sock.close()
