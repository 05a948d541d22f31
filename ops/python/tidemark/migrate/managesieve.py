"""managesieve.py: a ManageSieve client (RFC 5804), for the other server and for Tidemark."""
from __future__ import annotations

import base64
import ssl

from tidemark.migrate.scripts import Scripts
from tidemark.migrate.session import confirms_absence
from tidemark.imap import Connection, Lost, Refused, SocketStream, Stream, Value, parse


def text_of(value: Value) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else str(value)


def message_of(value: Value) -> str:
    return text_of(value).strip().replace("\r\n", "\n")


def literal(data: bytes) -> bytes:
    return b"{%d+}\r\n%s" % (len(data), data)


class ManageSieve(Connection):
    def __init__(self, stream: Stream, what: str) -> None:
        super().__init__(stream, what)
        self.warning = ""  # of the last OK
        self.learn(self.end())

    def learn(self, answers: list[list[Value]]) -> None:
        self.capabilities = {text_of(a[0]).upper(): text_of(a[-1]) for a in answers if a}

    def end(self, cancels: bool = False) -> list[list[Value]]:
        """What comes before the OK; Refused if it is none. With `cancels`, a SASL challenge, by
        which OAuth reports an error, cancels the login."""
        found: list[list[Value]] = []
        while True:
            values = parse(self.response())
            status = values[0].upper() if values and isinstance(values[0], str) else ""
            if status == "OK":
                self.warning = message_of(values[-1]) if ["WARNINGS"] in values[1:2] else ""
                return found
            if status in ("NO", "BYE"):
                text = values[-1] if isinstance(values[-1], bytes) else b""
                code = values[1][0] if len(values) > 1 and isinstance(values[1], list) else ""
                raise Refused(self.what, "[%s] %s" % (code, message_of(text)))
            if status:
                raise Lost("%s: the server's response is not valid ManageSieve" % self.what)
            if cancels and len(values) == 1 and not found:
                self.send(b'"*"\r\n')
            found.append(values)

    def ask(self, command: str, *strings: bytes) -> list[list[Value]]:
        self.send(b" ".join([command.encode(), *map(literal, strings)]) + b"\r\n")
        return self.end()

    def start_tls(self, stream: SocketStream, tls: ssl.SSLContext) -> None:
        self.ask("STARTTLS")
        self.begin_tls(stream, tls)
        self.learn(self.end())

    def log_in(self, mechanism: str, message: str) -> None:
        self.send(b'AUTHENTICATE "%s" %s\r\n' % (mechanism.encode(),
                                                 literal(base64.b64encode(message.encode()))))
        self.end(cancels=True)

    # ---- scripts ----

    def scripts(self) -> Scripts:
        found = Scripts()
        for values in self.ask("LISTSCRIPTS"):
            name = text_of(values[0])
            found.texts[name] = self.get(name)
            if len(values) > 1:
                found.active = name
        return found

    def lacks_script(self, name: str) -> bool:
        try:
            self.ask("GETSCRIPT", name.encode())
        except Refused as e:
            return confirms_absence(e, name)
        return False

    def get(self, name: str) -> bytes:
        return bytes(self.ask("GETSCRIPT", name.encode())[0][0])

    def put(self, name: str, text: bytes) -> str:
        """Returns the server's warning, or an empty string."""
        self.ask("PUTSCRIPT", name.encode(), text)
        return self.warning

    def activate(self, name: str) -> None:
        """The empty name: none is active."""
        self.ask("SETACTIVE", name.encode())

    def delete(self, name: str) -> None:
        self.ask("DELETESCRIPT", name.encode())
