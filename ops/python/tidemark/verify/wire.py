"""wire.py: one connection to one endpoint.

It reads IMAP strictly (imap_response.py). Whatever ends a connection is one exception here, Lost: a
command that has no tag yet then has an unknown fate.
"""
from __future__ import annotations

import functools
import ssl
from collections.abc import Iterable
from typing import Any, Optional, Union

from tidemark import imap
from tidemark.imap import Lost, SocketStream, Value
from tidemark.imap_response import NoImap, Response, Result
from tidemark.tls import verifying_context

CONNECT_SECONDS = 5.0


class Unwilling(Exception):
    """The server answers, and does not do what every run needs (login, CREATE)."""


class Lit:
    """A literal in a command. `plus`: the server is not asked before it comes (RFC 7888)."""

    def __init__(self, data: bytes, plus: bool = False) -> None:
        self.data, self.plus = data, plus


Part = Union[str, bytes, Lit]


@functools.cache
def shared_context(is_insecure: bool) -> ssl.SSLContext:
    """Loading the system's CAs takes much longer than a handshake."""
    context = verifying_context()
    if is_insecure:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


class Target:
    """How to reach and enter the server."""

    def __init__(self, endpoints: list[tuple[str, int]], accounts: list[str], password: str,
                 tls: Optional[str] = None, timeout: float = 60.0) -> None:
        self.endpoints = endpoints
        self.accounts = accounts        # the first owns most mailboxes; all share theirs with all
        self.owners: dict[str, str] = {}  # mailbox -> its owner, if that is another
        self.password = password        # of all of them
        self.own = ""                   # what comes before the names of own mailboxes: "INBOX."
        self.others: Optional[tuple[str, str]] = None  # before an owner's name, and after it
        self.tls = tls                  # None, "verified" or "insecure"
        self.timeout = timeout          # seconds without an answer until a connection is given up
        self.capabilities: set[str] = set()
        self.complaints: dict[str, int] = {}  # what was no IMAP: text -> number

    def name(self, k: int) -> str:
        return "%s:%d" % self.endpoints[k % len(self.endpoints)]

    def context(self) -> ssl.SSLContext:
        return shared_context(self.tls == "insecure")

    def owner(self, box: str) -> str:
        return self.owners.get(box, self.accounts[0])

    def name_for(self, account: str, box: str) -> str:
        """What `account` calls a mailbox."""
        if account == self.owner(box):
            return box
        assert self.others is not None
        return self.others[0] + self.owner(box) + self.others[1] + box[len(self.own):]

    def connect(self, k: int, account: Optional[str] = None) -> Connection:
        """A connection that is logged in, or Lost."""
        host, port = self.endpoints[k % len(self.endpoints)]
        c = Connection(self, host, port, account or self.accounts[0])
        try:
            c.enter()
        except BaseException:
            c.close()
            raise
        return c

    def complain(self, text: str) -> None:
        self.complaints[text] = self.complaints.get(text, 0) + 1


class Connection:
    def __init__(self, target: Target, host: str, port: int, account: str) -> None:
        self.target, self.account, self.host = target, account, host
        self.tags = 0
        self.pending: list[str] = []       # tags, in the order in which they were sent
        self.loose: list[Response] = []    # untagged, of the command that is under way
        self.done: dict[str, Result] = {}  # by tag
        try:
            self.stream = SocketStream(host, port, target.context() if target.tls else None,
                                       CONNECT_SECONDS)
        except OSError as e:
            raise Lost(str(e)) from e
        self.line = imap.Connection(self.stream, "")

    def close(self) -> None:
        self.line.close()

    # --- what comes

    def response(self) -> Response:
        """The next one, whatever it is."""
        try:
            return Response(self.line.response())
        except NoImap as e:
            self.target.complain(str(e)[:300])
            raise
        except Lost as e:
            if isinstance(e.__cause__, TimeoutError):
                raise Lost("no answer within %g s" % self.target.timeout) from e
            raise Lost(str(e).removeprefix(": ")) from e

    def sort_in(self, r: Response) -> None:
        if r.kind == "*":
            self.loose.append(r)
            return
        if not self.pending or self.pending[0] != r.kind:
            text = "response out of order (pending tags: %s): %r" % (self.pending, r)
            self.target.complain(text[:300])
            raise Lost(text[:300])
        self.pending.pop(0)
        self.done[r.kind] = Result(r, self.loose)
        self.loose = []

    def wait(self, tag: str) -> Result:
        """Lost, if the connection ends before."""
        while tag not in self.done:
            self.sort_in(self.response())
        return self.done.pop(tag)

    def wait_plus(self, tag: str) -> bool:
        """False: the command was answered instead."""
        while tag not in self.done:
            r = self.response()
            if r.kind == "+":
                return True
            self.sort_in(r)
        return False

    # --- what goes

    def send_raw(self, data: bytes) -> None:
        try:
            self.line.send(data)
        except Lost as e:
            raise Lost(str(e).removeprefix(": ")) from e

    def send(self, *parts: Part) -> str:
        """One command; the tag to wait for."""
        self.tags += 1
        tag = "t%d" % self.tags
        self.pending.append(tag)
        out = tag.encode() + b" "
        for part in parts:
            if not isinstance(part, Lit):
                out += part if isinstance(part, bytes) else part.encode()
                continue
            out += b"{%d%s}\r\n" % (len(part.data), b"+" * part.plus)
            if not part.plus:
                self.send_raw(out)
                out = b""
                if not self.wait_plus(tag):
                    return tag
            out += part.data
        self.send_raw(out + b"\r\n")
        return tag

    def cmd(self, *parts: Part) -> Result:
        return self.wait(self.send(*parts))

    # --- the beginning

    def enter(self) -> None:
        greeting = self.response()
        if greeting.name not in ("OK", "PREAUTH"):
            raise Lost(greeting.text)
        self.stream.socket.settimeout(self.target.timeout)
        if greeting.name == "OK":
            self.log_in()

    def log_in(self) -> None:
        # Without TLS some servers take no password until STARTTLS.
        capabilities = set() if self.target.tls else self.ask_capabilities()
        if "LOGINDISABLED" in capabilities and "STARTTLS" in capabilities:
            self.start_tls()
        r = self.cmd("LOGIN %s %s" % (quote(self.account), quote(self.target.password)))
        if not r.ok:
            if r.code in ("UNAVAILABLE", "INUSE", "CONTACTADMIN", "LIMIT"):
                raise Lost(r.text)
            raise Unwilling("LOGIN of %s: %s %s" % (self.account, r.status, r.text))

    def start_tls(self) -> None:
        if not self.cmd("STARTTLS").ok:
            raise Unwilling("the server advertises STARTTLS but rejects the command")
        try:
            self.line.begin_tls(self.stream, self.target.context())
        except (OSError, imap.Refused) as e:
            raise Lost(str(e)) from e

    def ask_capabilities(self) -> set[str]:
        return {str(v).upper() for r in self.cmd("CAPABILITY").all("CAPABILITY") for v in r.values}


def quote(text: str) -> str:
    """Names and passwords without a line's end."""
    return '"%s"' % text.replace("\\", "\\\\").replace('"', '\\"')


def parse_set(text: object) -> list[int]:
    """"1:3,7" -> [1, 2, 3, 7] in the order written."""
    out: list[int] = []
    for part in str(text).split(","):
        first, _, last = part.partition(":")
        a, b = int(first), int(last or first)
        out += range(min(a, b), max(a, b) + 1)
    return out


def flags_text(flags: Iterable[Any]) -> str:
    """As the history has them."""
    return " ".join(sorted({str(f).lower() for f in flags} - {"\\recent"}))


def how_it_ended(untagged: list[Response], lost: Lost) -> str:
    """What the server gave as its reason, or what the socket said."""
    byes = ["BYE " + r.text for r in untagged if r.name == "BYE"]
    return (byes or [str(lost)])[0][:80]


def told(untagged: list[Response]) -> list[list[Value]]:
    """[[uid, flags or None, modseq or None], ...] of the FETCH responses that name their UID."""
    out = []
    for r in untagged:
        if r.name == "FETCH" and "UID" in r.items:
            flags, modseq = r.items.get("FLAGS"), r.items.get("MODSEQ")
            if flags is not None or modseq is not None:
                out.append([r.items["UID"], None if flags is None else flags_text(flags),
                            modseq[0] if modseq else None])
    return out


def told_notes(untagged: list[Response]) -> list[list[Value]]:
    """The same, with what an annotation says instead of the flags: "claimed" if there is one."""
    out = []
    for r in untagged:
        if r.name == "FETCH" and "UID" in r.items:
            note, modseq = r.items.get("ANNOTATION"), r.items.get("MODSEQ")
            said = None if note is None else "claimed" if note[1][1] is not None else ""
            if said is not None or modseq is not None:
                out.append([r.items["UID"], said, modseq[0] if modseq else None])
    return out


def uids_of(args: list[Value]) -> list[int]:
    """The set in a response code's argument."""
    return parse_set(args[0]) if args else []
