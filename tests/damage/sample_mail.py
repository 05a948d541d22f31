"""The messages that a server has acknowledged, and their comparison with what it serves."""
import contextlib
import random
from dataclasses import dataclass, field

from lib import imapc
from lib.bitflips import random_mail

PASSWORD = "secret"
TINY, SMALL, LARGE = 400, 6000, 70_000  # The body is in a table, in a blob file, in bulk/.
PIECE = 24  # bytes; LZ4 leaves most pieces of this size as they are


@dataclass(frozen=True)
class Message:
    account: str
    uid: int
    validity: int = field(repr=False)
    text: bytes = field(repr=False)

    def pieces_in(self, data):
        """Returns the pieces of the body that occur in `data`."""
        lines = self.text.partition(b"\r\n\r\n")[2].split(b"\r\n")
        return [line[:PIECE] for line in lines if len(line) >= PIECE and line[:PIECE] in data]


def login(port, account):
    c = imapc.Client("127.0.0.1", port, timeout=120)
    try:
        c.login(account, PASSWORD)
    except BaseException:
        c.close()
        raise
    return c


def append(port, account, sizes):
    """Returns the new messages."""
    added = []
    with login(port, account) as c:
        for size in sizes:
            text = random_mail(random.Random(), size)
            done = c.okay("APPEND INBOX (\\Flagged) ", imapc.Lit(text, plus=True))
            validity, uid = map(int, done.codes()["APPENDUID"])
            added.append(Message(account, uid, validity, text))
    return added


def expunge_all(port, account):
    with login(port, account) as c:
        for command in "SELECT INBOX", "STORE 1:* +FLAGS.SILENT (\\Deleted)", "EXPUNGE":
            c.okay(command)


def not_copied(port, messages):
    """Returns the messages that a server lacks, whatever their UIDs are there. Fails if it has
    other bytes or flags, or a message twice."""
    lacking = {(m.account, m.text): m for m in messages}
    for account in sorted({m.account for m in messages}):
        with login(port, account) as c:
            c.okay("EXAMINE INBOX")
            for uid, found in c.okay("UID FETCH 1:* (FLAGS BODY.PEEK[])").by_uid().items():
                m = lacking.pop((account, found["BODY[]"]), None)
                assert m, "UID %d of %s has other bytes, or is a duplicate" % (uid, account)
                assert "\\Flagged" in found["FLAGS"], "%s has lost its flag" % (m,)
    return set(lacking.values())


class Unavailable(Exception):
    """The server has admitted that it cannot serve the request."""


def request(c, command):
    try:
        done = c.cmd(command)
    except (imapc.Closed, ConnectionError) as e:
        raise Unavailable() from e
    if done.no and done.code == "UNAVAILABLE":
        raise Unavailable()
    assert done.ok, "%s: the server denies what it has stored: %r" % (command, done.tagged)
    return done


class Reader:
    """Reads one account, and reconnects after a failure."""

    def __init__(self, port, account):
        self.port, self.account, self.client, self.validity = port, account, None, None

    def fetch(self, uid, items):
        """Returns None if the message does not exist."""
        try:
            if not self.client:
                self.client = imapc.Client("127.0.0.1", self.port, timeout=120)
                request(self.client, "LOGIN %s %s" % (self.account, PASSWORD))
                codes = request(self.client, "EXAMINE INBOX").codes()
                self.validity = int(codes["UIDVALIDITY"][0])
            return request(self.client, "UID FETCH %d (%s)" % (uid, items)).by_uid().get(uid)
        except Unavailable:
            self.close()
            raise

    def close(self):
        if self.client:
            self.client.close()
        self.client = None


def unreadable(port, messages, renumbered=False, may_lack=()):
    """Returns the messages for which the server reports an error. Fails if it returns other bytes
    or flags, or silently omits a message that is not in `may_lack`. `renumbered` is whether
    UIDVALIDITY must have changed, or None if it may."""
    failed = set()
    for account in sorted({m.account for m in messages}):
        with contextlib.closing(Reader(port, account)) as reader:
            for m in (m for m in messages if m.account == account):
                try:
                    found = reader.fetch(m.uid, "FLAGS BODY.PEEK[]")
                except Unavailable:
                    failed.add(m)
                    continue
                if found is None and m in may_lack:
                    failed.add(m)
                    continue
                assert found, "%s has vanished without an error" % (m,)
                assert found["BODY[]"] == m.text, "%s has other bytes" % (m,)
                assert "\\Flagged" in found["FLAGS"], "%s has lost its flag" % (m,)
                assert renumbered in (None, reader.validity != m.validity), \
                    "%s has the wrong UIDVALIDITY" % (m,)
    return failed


def assert_listed(port, messages):
    for m in messages:
        with contextlib.closing(Reader(port, m.account)) as reader:
            assert reader.fetch(m.uid, "FLAGS RFC822.SIZE"), "%s is no longer listed" % (m,)


def assert_searchable(port, messages):
    """Searches for a word of each account's last message."""
    for m in {m.account: m for m in messages}.values():
        with login(port, m.account) as c:
            c.okay("EXAMINE INBOX")
            word = m.pieces_in(m.text)[1].decode()
            assert c.okay('UID SEARCH UID %d BODY "%s"' % (m.uid, word)).search() == [m.uid], \
                "SEARCH does not find %s" % (m,)
