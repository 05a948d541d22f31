"""source_mock.py: an IMAP server on loopback that plays the source of an import.

It is correct by default. A test gives it a provider's habits by setting attributes, and faults by
setting `tamper`, which can replace the response to any command."""
import base64
import collections
import contextlib
import re
import socket
import socketserver
import threading
from dataclasses import dataclass, field

DATE = '"01-Mar-2019 11:22:33 +0000"'
DROP = "drop"  # as a line of a response, closes the connection
EXCHANGE = "The Microsoft Exchange IMAP4 service is ready."


@dataclass
class Mail:
    body: bytes
    flags: str = "()"
    date: str = DATE  # None omits the item
    identity: int = 0
    modseq: int = 1
    size: int = None  # RFC822.SIZE, if it is not that of the body


@dataclass
class Folder:
    validity: int
    attributes: str = ""
    mails: dict = field(default_factory=dict)  # by UID
    uidnext: int = 1
    modseq: int = 1

    def add(self, *mails):
        for mail in mails:
            self.mails[self.uidnext] = mail
            self.uidnext += 1
        self.modseq += 1
        return self

    def remove(self, *uids):
        for uid in uids:
            del self.mails[uid]
        self.modseq += 1


def mails(count, first=1):
    return [Mail(b"Subject: %d\r\n\r\ntext\r\n" % n, identity=10 ** 18 + n)
            for n in range(first, first + count)]


def numbers_in(text, last):
    found = set()
    for part in text.replace("*", str(last)).split(","):
        ends = sorted(map(int, part.split(":")))
        found.update(range(ends[0], ends[-1] + 1))
    return found


class Connection(socketserver.StreamRequestHandler):
    """Each command returns its untagged responses, followed by the tagged one."""

    def handle(self):
        self.source, self.selected = self.server, None
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.wfile.write(("* OK %s\r\n" % self.source.greeting).encode())
        with contextlib.suppress(OSError):
            for line in self.rfile:
                tag, _, command = line.decode("latin1").strip().partition(" ")
                if literal := re.search(r"\{(\d+)\}$", command):
                    self.wfile.write(b"+ go on\r\n")
                    command = '%s"%s"%s' % (command[:literal.start()],
                                            self.rfile.read(int(literal[1])).decode("latin1"),
                                            self.rfile.readline().decode().rstrip())
                self.source.commands.append(command)
                *untagged, end = self.source.tamper(command, self.run(command))
                text = "".join("* %s\r\n" % one for one in untagged)
                self.wfile.write((text + "%s %s\r\n" % (tag, end) * (end != DROP)).encode("latin1"))
                if end == DROP:
                    return

    def run(self, command):
        self.by_uid = command.startswith("UID ")
        verb, _, rest = command.removeprefix("UID ").partition(" ")
        self.words = [quoted.replace('\\"', '"') or atom
                      for quoted, atom in re.findall(r'"((?:\\.|[^"])*)"|(\S+)', rest)]
        return getattr(self, verb.lower(), lambda: ["OK done"])()

    def capability(self):
        limit = " MESSAGELIMIT=%d" % self.source.limit if self.source.limit else ""
        return ["CAPABILITY IMAP4rev1 " + self.source.capabilities + limit, "OK done"]

    def log_in(self, *credentials):
        self.source.logins.append(credentials)
        return ["OK welcome" if self.source.accepts(*credentials)
                else "NO [AUTHENTICATIONFAILED] Invalid credentials"]

    def login(self):
        return self.log_in("LOGIN", "\0%s\0%s" % tuple(self.words))

    def challenge(self, text):
        self.wfile.write(b"+ " + base64.b64encode(text) + b"\r\n")
        return self.rfile.readline()

    def authenticate(self):
        assert len(self.words) == 1 or "SASL-IR" in self.source.capabilities
        message = self.words[1] if self.words[1:] else self.challenge(b"")
        response = self.log_in(self.words[0], base64.b64decode(message).decode())
        if response[0].startswith("NO") and "OAUTH" in self.words[0]:
            self.challenge(b'{"status":"401"}')
        return response

    def list(self):
        return ['LIST (%s) "/" "%s"' % (folder.attributes, name)
                for name, folder in self.source.folders.items()
                if self.words[1] in ("*", name, name.partition("/")[0] + "/*")] + ["OK done"]

    def lsub(self):
        return ['LSUB () "/" "%s"' % name for name in self.source.folders] + ["OK done"]

    def status(self):
        folder = self.source.folders.get(self.words[0])
        if folder is None:
            return ["NO [NONEXISTENT] Unknown mailbox"]
        modseq = " HIGHESTMODSEQ %d" % folder.modseq if "HIGHESTMODSEQ)" in self.words else ""
        return ['STATUS "%s" (MESSAGES %d UIDNEXT %d UIDVALIDITY %d%s)'
                % (self.words[0], len(folder.mails), folder.uidnext, folder.validity, modseq),
                "OK done"]

    def examine(self):
        folder = self.selected = self.source.folders.get(self.words[0])
        if folder is None:
            return ["NO [NONEXISTENT] Unknown mailbox"]
        return ["%d EXISTS" % len(folder.mails), "OK [UIDVALIDITY %d] ok" % folder.validity,
                "OK [UIDNEXT %d] ok" % folder.uidnext,
                *["OK [HIGHESTMODSEQ %d] ok" % folder.modseq] * ("(CONDSTORE)" in self.words),
                "OK [READ-ONLY] done"]

    def chosen(self, text, by_uid):
        """Returns sequence numbers with UIDs, and the tagged response (RFC 9738, 3.1)."""
        pairs = [*enumerate(sorted(self.selected.mails), 1)]
        wanted = numbers_in(text, pairs[-1][by_uid] if pairs else 1)
        pairs = [pair for pair in pairs if pair[by_uid] in wanted]
        limit = self.source.limit
        if not limit or len(pairs) <= limit:
            return pairs[::-1] if limit else pairs, "OK done"
        return pairs[::-1][:limit], "OK [MESSAGELIMIT %d %d] partial" % (limit, pairs[-limit][1])

    def search(self):
        pairs, end = self.chosen(self.words[-1].replace("ALL", "1:*"), self.words[0] == "UID")
        return [" ".join(["SEARCH", *(str(uid) for _, uid in pairs)]), end]

    def fetch(self):
        pairs, end = self.chosen(self.words[0], self.by_uid)
        asked = [word.strip("()").replace(".PEEK", "") for word in self.words[1:]]
        lines = []
        for number, uid in pairs:
            mail = self.selected.mails[uid]
            values = {"UID": uid, "FLAGS": mail.flags, "INTERNALDATE": mail.date,
                      "MODSEQ": "(%d)" % mail.modseq, "X-GM-MSGID": mail.identity,
                      "RFC822.SIZE": len(mail.body) if mail.size is None else mail.size,
                      "BODY[]": "{%d}\r\n%s" % (len(mail.body), mail.body.decode("latin1"))}
            self.source.downloads[mail.body] += "BODY[]" in asked
            items = ["%s %s" % (name, values[name]) for name in asked if values[name] is not None]
            lines += ["%d FETCH (%s)" % (number, part)
                      for part in (items[::-1] if self.source.splits else [" ".join(items)])]
        return lines + [end]


class Source(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Connection)
        self.address = "127.0.0.1:%d" % self.server_address[1]
        self.greeting, self.capabilities = "ready", ""
        self.limit = 0       # MESSAGELIMIT
        self.splits = False  # each FETCH item comes in a response of its own
        self.accepts = lambda mechanism, message: True
        self.tamper = lambda command, response: response
        self.folders = {"INBOX": Folder(7)}
        self.inbox = self.folders["INBOX"]
        self.commands, self.logins, self.downloads = [], [], collections.Counter()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def folder(self, name, attributes=""):
        return self.folders.setdefault(name, Folder(100 + 10 * len(self.folders), attributes))

    def stop(self):
        self.shutdown()
        self.server_close()
