"""session.py: IMAP sessions that read past unreadable messages.

A server refuses a FETCH at the first message that it cannot read, and closes the connection if it
has already begun to send that message.
"""
from __future__ import annotations

from collections.abc import Iterator

from tidemark.imap import Imap, Lost, Refused, set_text
from tidemark.migrate import names, session
from tidemark.migrate.here import Here, connect
from tidemark.migrate.imap_mailbox import ImapMailbox
from tidemark.migrate.mail import Folder, Message
from tidemark.migrate.tidemark import Tidemark

BATCH_MESSAGES = 200
# With these refusals, the server has sent all the other messages.
PARTIAL_TEXTS = ("Old messages are temporarily unavailable",
                 "Some messages are damaged and cannot be read")


class Mailbox(ImapMailbox):
    def check_structures(self, uids: list[int]) -> None:
        """Adds the messages whose stored MIME structure is unreadable to `faults`."""
        for i in range(0, len(uids), BATCH_MESSAGES):
            some = uids[i:i + BATCH_MESSAGES]
            if why := self.structure_fault(some):
                self.faults.update((uid, why) for uid in some if self.structure_fault([uid]))

    def structure_fault(self, uids: list[int]) -> str:
        try:
            self.session.ask("UID FETCH %s BODYSTRUCTURE" % set_text(uids))
        except Refused as e:
            return e.text
        return ""

    def batch(self, uids: list[int]) -> Iterator[Message]:
        left = dict.fromkeys(uids)
        try:
            for message in self.read(uids):
                left.pop(message.uid, None)
                self.faults.pop(message.uid, None)
                yield message
        except (Refused, Lost) as e:
            why = e.text if isinstance(e, Refused) else "the server broke off the message"
            if isinstance(e, Lost):
                self.imap.ask("NOOP")  # reconnects, or fails if the server itself is gone
            if len(uids) == 1 or why in PARTIAL_TEXTS:
                self.faults.update(dict.fromkeys(left, why))
            else:
                for uid in left:
                    yield from self.batch([uid])

    def messages(self, uids: list[int]) -> Iterator[Message]:
        """Yields the readable messages, and adds the others to `faults`. Expunged messages are in
        neither."""
        for i in range(0, len(uids), BATCH_MESSAGES):
            yield from self.batch(uids[i:i + BATCH_MESSAGES])


class Session(Tidemark):
    def __init__(self, server: Server, name: str) -> None:
        self.server, self.name = server, name
        self.log_in()

    def log_in(self) -> None:
        secret = self.server.admin.import_secret(self.name)
        super().__init__(connect(self.server.server, self.server.insecure), self.name, secret)

    def reconnect(self) -> Imap:
        closed = self.closed
        self.log_in()
        self.closed = closed
        return self.imap

    def open(self, name: str) -> Mailbox:
        connection = session.Session(self.reconnect)
        connection.connection = self.imap
        return Mailbox(connection, Folder(name, names.encode_utf7(name)), is_tidemark=True)


class Server(Here):
    """The running server, or the private one that reads a backup."""

    def account(self, name: str) -> Session:
        return Session(self, name)
