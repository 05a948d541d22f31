"""imap.py: the IMAP client of all tools. It sends many commands before it reads the answers.

What a response holds comes as Python values: an atom is str, a string (quoted or literal) bytes, a
number int, NIL None, a list in parentheses a Python list. A connection is a socket, or a process
that speaks IMAP on its stdin and stdout. Who wants to know whether a server speaks IMAP at all
reads its responses by imap_response.py.
"""
from __future__ import annotations

import base64
import re
import socket
import ssl
import subprocess
from collections.abc import Iterator
from typing import Any, Protocol

from tidemark.stopping import stop

Value = Any  # str | bytes | int | None | list["Value"]

READ_BYTES = 1 << 18
LITERAL_END = re.compile(rb"\{(\d+)\}\r\n\Z")
# BODY[HEADER.FIELDS ("a" b)]<0> is one word, as FETCH names it.
ITEM = (rb'[Bb](?i:ODY|INARY|INARY\.SIZE)\[(?:[^\]"\r\n]|"(?:[^"\\\r\n]|\\.)*")*\](?:<\d+>)?')
VALUE = rb'( *)(?:(\()|(\))|"((?:[^"\\]|\\.)*)"|~?\{(\d+)\}\r\n|(%b))'
TOKEN = re.compile(VALUE % (ITEM + rb'|[^ ()"{]+'), re.S)


class Lost(Exception):
    """The connection is gone, or what came over it is no IMAP."""


class Unreachable(Lost):
    """There was no connection: the server does not run, or there is no way to it."""


class Refused(Exception):
    """The server answered NO or, if `bad`, BAD. `code`: the word in brackets, or nothing."""

    def __init__(self, what: str, text: str, bad: bool = False) -> None:
        found = re.match(r"\[([A-Z0-9-]+)", text)
        self.code = found.group(1) if found else ""
        self.text = re.sub(r"^\[[^\]]*\] *", "", text)
        self.what, self.bad = what, bad
        self.response = text  # with its code
        super().__init__("%s: %s" % (what, self.text))

    @property
    def passes(self) -> bool:
        """It says nothing of what was asked: the same may work in a moment, or when the operator
        has done something."""
        return self.code in ("UNAVAILABLE", "INUSE", "SERVERBUG", "CONTACTADMIN")


class Stream(Protocol):
    def send(self, data: bytes) -> None: ...
    def receive(self) -> bytes: ...
    def wake(self) -> None: ...
    def close(self) -> None: ...


class SocketStream:
    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None, seconds: float) -> None:
        self.host = host
        self.socket = socket.create_connection((host, port), timeout=seconds)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        stop.wakes(self)
        if tls is not None:
            self.start_tls(tls)

    def start_tls(self, tls: ssl.SSLContext) -> None:
        secure = tls.wrap_socket(self.socket, server_hostname=self.host,
                                 do_handshake_on_connect=False)
        self.socket = secure  # wake() finds it
        stop.check()
        secure.do_handshake()

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def receive(self) -> bytes:
        return self.socket.recv(READ_BYTES)

    def wake(self) -> None:
        socket.socket.shutdown(self.socket, socket.SHUT_RDWR)  # below TLS

    def close(self) -> None:
        self.socket.close()


class ProcessStream:
    def __init__(self, command: list[str], log: int, options: dict[str, Any]) -> None:
        """`log`: the file to which its stderr goes; `options`: of Popen, as whom it runs."""
        try:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=log,
                                            stdout=subprocess.PIPE, bufsize=0, **options)
        except OSError as e:
            raise Lost("%s: %s" % (command[0], e.strerror)) from e
        stop.wakes(self)

    def send(self, data: bytes) -> None:
        assert self.process.stdin is not None
        view = memoryview(data)
        while view:
            view = view[self.process.stdin.write(view) or 0:]

    def receive(self) -> bytes:
        assert self.process.stdout is not None
        return self.process.stdout.read(READ_BYTES) or b""

    def wake(self) -> None:
        self.process.terminate()

    def close(self) -> None:
        for pipe in (self.process.stdin, self.process.stdout):
            if pipe is not None:
                pipe.close()
        self.process.wait()


def value_of(atom: bytes) -> Value:
    word = atom.decode("utf-8", "surrogateescape")
    number = re.fullmatch("0|[1-9][0-9]*", word)  # 007 is a name
    return int(word) if number else None if word.upper() == "NIL" else word


def parse(data: bytes) -> list[Value]:
    """All values of a response that is complete with its literals, without its CRLF. Servers that
    write more blanks than they should are understood."""
    at = 0
    top: list[Value] = []
    open_lists = [top]
    while at < len(data):
        m = TOKEN.match(data, at)
        if m is None:
            if data[at:].strip():
                raise Lost("the server sent invalid IMAP syntax: %r" % data[at:at + 60])
            break
        at = m.end()
        _, start, end, quoted, literal, atom = m.groups()
        if start:
            inner: list[Value] = []
            open_lists[-1].append(inner)
            open_lists.append(inner)
        elif end:
            if len(open_lists) == 1:
                raise Lost("the server sent invalid IMAP syntax: unmatched closing parenthesis")
            open_lists.pop()
        elif quoted is not None:
            open_lists[-1].append(re.sub(rb"\\(.)", rb"\1", quoted))
        elif literal is not None:
            open_lists[-1].append(data[at:at + int(literal)])
            at += int(literal)
        else:
            open_lists[-1].append(value_of(atom))
    return top


def quote(text: str | bytes) -> bytes:
    data = text if isinstance(text, bytes) else text.encode("utf-8", "surrogateescape")
    if re.search(rb"[\x00\r\n\x80-\xff]", data):
        return b"{%d}\r\n%s" % (len(data), data)
    return b'"' + data.replace(b"\\", b"\\\\").replace(b'"', b'\\"') + b'"'


class Connection:
    """What IMAP and ManageSieve have in common: lines, and literals behind some of them."""

    def __init__(self, stream: Stream, what: str) -> None:
        self.stream, self.what = stream, what
        self.buffer = b""
        self.at = 0  # what of it was taken

    def fill(self) -> None:
        try:
            data = self.stream.receive()
        except OSError as e:
            raise Lost("%s: %s" % (self.what, e)) from e
        if not data:
            raise Lost("%s: the connection was closed" % self.what)
        self.buffer = self.buffer[self.at:] + data
        self.at = 0

    def take(self, count: int) -> bytes:
        parts = []
        while count > 0:
            if self.at == len(self.buffer):
                self.fill()
            part = self.buffer[self.at:self.at + count]
            self.at += len(part)
            count -= len(part)
            parts.append(part)
        return b"".join(parts)

    def line(self) -> bytes:
        while (end := self.buffer.find(b"\r\n", self.at)) < 0:
            self.fill()
        return self.take(end + 2 - self.at)

    def response(self) -> bytes:
        """One, complete with its literals, without the CRLF at its end."""
        parts = [self.line()]
        while (m := LITERAL_END.search(parts[-1])) is not None:
            parts.append(self.take(int(m.group(1))))
            parts.append(self.line())
        return b"".join(parts)[:-2]

    def send(self, data: bytes) -> None:
        try:
            self.stream.send(data)
        except OSError as e:
            raise Lost("%s: %s" % (self.what, e)) from e

    def begin_tls(self, stream: SocketStream, tls: ssl.SSLContext) -> None:
        """After the server has agreed."""
        if self.at < len(self.buffer):  # anyone may have sent it, and it would count as TLS
            raise Refused(self.what, "the server sent unencrypted data after accepting STARTTLS")
        stream.start_tls(tls)

    def close(self) -> None:
        try:
            self.stream.close()
        except OSError:
            pass


class Imap(Connection):
    """One connection. `say()` sends, `end()` waits; `ask()` does both."""

    def __init__(self, stream: Stream, what: str) -> None:
        super().__init__(stream, what)
        self.number = 0
        self.tagged: dict[str, str] = {}
        self.completion = ""  # the text, with its code, of the last tagged OK
        self.capabilities: set[str] = set()
        self.greeting = self.line()
        if not self.greeting.upper().startswith((b"* OK", b"* PREAUTH")):
            raise Lost("%s: %s" % (what, self.greeting.decode("utf-8", "replace").strip()))

    def say(self, command: bytes | str) -> str:
        """Send one; the tag to wait for."""
        self.number += 1
        tag = "t%d" % self.number
        data = command if isinstance(command, bytes) else command.encode()
        if b"{" in data and "LITERAL+" in self.capabilities:
            data = re.sub(rb"\{(\d+)\}\r\n", rb"{\1+}\r\n", data)
        if b"+}\r\n" not in data and re.search(rb"\{\d+\}\r\n", data):
            self.say_in_turns(tag, data)
        else:
            self.send(tag.encode() + b" " + data + b"\r\n")
        return tag

    def say_in_turns(self, tag: str, data: bytes) -> None:
        """The server wants to be asked before each literal; commands are not pipelined then."""
        head = tag.encode() + b" "
        while (m := re.search(rb"\{(\d+)\}\r\n", data)) is not None:
            self.send(head + data[:m.end()])
            if not self.is_continued(tag):
                return  # answers() reports the refusal
            head = data[m.end():m.end() + int(m.group(1))]
            data = data[m.end() + int(m.group(1)):]
        self.send(head + data + b"\r\n")

    def next_response(self) -> bytes:
        """Returns the next response. A tagged one is also stored for answers()."""
        data = self.response()
        if data[:6].upper() == b"* BYE ":
            raise Lost("%s: %s" % (self.what, data[6:].decode("utf-8", "replace")))
        if not data.startswith((b"* ", b"+")):
            word, _, rest = data.decode("utf-8", "replace").partition(" ")
            self.tagged[word] = rest
        return data

    def is_continued(self, tag: str) -> bool:
        """Waits for a continuation request. Returns False if the command has ended instead."""
        while tag not in self.tagged:
            if self.next_response().startswith(b"+"):
                return True
        return False

    def answers(self, tag: str) -> Iterator[bytes]:
        """Untagged responses, without "* ", until the command has ended. Refused if it failed."""
        while tag not in self.tagged:
            data = self.next_response()
            if data.startswith(b"* "):
                yield data[2:]
        status, _, text = self.tagged.pop(tag).partition(" ")
        if status.upper() != "OK":
            raise Refused(self.what, text, status.upper() == "BAD")
        self.completion = text

    def end(self, tag: str) -> list[bytes]:
        return list(self.answers(tag))

    def ask(self, command: bytes | str) -> list[bytes]:
        return self.end(self.say(command))

    def authenticate(self, mechanism: str, message: bytes, after_error: bytes = b"") -> None:
        """Runs a SASL mechanism that has one message. The OAuth mechanisms report an error as a
        challenge, which the client must answer with `after_error`."""
        encoded, command = base64.b64encode(message), b"AUTHENTICATE " + mechanism.encode()
        tag = self.say(command + b" " + encoded if self.can("SASL-IR") else command)
        if not self.can("SASL-IR") and self.is_continued(tag):
            self.send(encoded + b"\r\n")
        if self.is_continued(tag):
            self.send(base64.b64encode(after_error) + b"\r\n")
        if self.is_continued(tag):
            self.send(b"*\r\n")
        self.end(tag)

    def learn(self) -> None:
        """What the server can do, now."""
        for answer in self.ask("CAPABILITY"):
            words = answer.decode("ascii", "replace").upper().split()
            if words[:1] == ["CAPABILITY"]:
                self.capabilities = set(words[1:])

    def start_tls(self, stream: SocketStream, tls: ssl.SSLContext) -> None:
        self.ask("STARTTLS")
        self.begin_tls(stream, tls)
        self.capabilities = set()

    def can(self, *names: str) -> bool:
        return all(n in self.capabilities for n in names)


def fetched(answers: Iterator[bytes] | list[bytes]) -> Iterator[dict[str, Value]]:
    """The items of each FETCH response, by name; BODY[] is "BODY[]"."""
    for answer in answers:
        number, _, rest = answer.partition(b" ")
        if not number.isdigit() or rest[:6].upper() != b"FETCH ":
            continue
        items = parse(rest[6:])[0]
        yield {str(items[i]).upper(): items[i + 1] for i in range(0, len(items) - 1, 2)}


def set_text(uids: list[int]) -> str:
    """Ascending UIDs as IMAP writes them: 1:3,7"""
    parts: list[list[int]] = []
    for uid in uids:
        if parts and parts[-1][1] == uid - 1:
            parts[-1][1] = uid
        else:
            parts.append([uid, uid])
    return ",".join("%d" % a if a == b else "%d:%d" % (a, b) for a, b in parts)
