"""moves.py: people whose mail moves between a Dovecot and the server here, for the tests of
ops/import and ops/export."""
import json
import os
import subprocess
from datetime import datetime

from lib import imapc
from lib.imapc import Lit
from lib.popc import Pop
from lib.server import ROOT

FOLDERS = ("Sent Items", "Entw&APw-rfe", "a/b/c", "&U,BTFw-", "quote\\\\d", "100%", "Tom &- Jerry",
           "-rf")


class Person:
    """The same name and, here, the same password on both sides."""

    def __init__(self, server, name):
        self.name, self.password = name, "pass"
        server.admin.add(name, "pass")


def at(where, person, port=None):
    c = imapc.Client(where.host, port or getattr(where, "port", None) or where.ports["imap"])
    c.login(person.name, person.password)
    return c


def bring(dovecot, server, *names, source=None, code=0, more=()):
    """Run ops/import: what it reported, and what it said."""
    r = subprocess.run([os.path.join(ROOT, "ops", "import"), "--from",
                        source or "dovecot:" + dovecot.config,
                        "--server", "%s:%d" % (server.host, server.ports["imap"]),
                        "--admin", "%s:%d" % (server.host, server.ports["admin"]), *more, *names],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                       text=True, env=dict(os.environ, IMAP_PASSWORD="master"), timeout=300)
    assert r.returncode == code, r.stderr
    return json.loads(r.stdout.splitlines()[-1]) if r.stdout else None, r.stderr


def fill(c, box, count, first=1):
    for i in range(first, first + count):
        c.okay("APPEND %s" % box, r' (%s) "%02d-Mar-2019 11:22:33 +0530" '
               % (("", r"\Seen", r"\Flagged $Label1", "Work \\Answered")[i % 4], i % 28 + 1),
               Lit(b"Subject: %d in %s\r\n\r\n%s\r\n" % (i, box.encode(), b"x" * i), plus=True))


def use(c):
    """Odd names, keywords, gaps in UIDs, subscriptions."""
    for box in FOLDERS:
        c.okay('CREATE "%s"' % box)
        fill(c, '"%s"' % box, 3)
    fill(c, "INBOX", 12)
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE 1,4:5,12 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    c.okay(r"UID STORE 7 +FLAGS ($Forwarded)")
    c.okay('SUBSCRIBE "a/b/c"')
    c.okay("SUBSCRIBE INBOX")


class Program:
    """A mail program that keeps what it has seen: UIDs with flags of each mailbox."""

    def __init__(self):
        self.boxes = {}

    @staticmethod
    def names(c):
        return sorted(r.values[2].decode() if isinstance(r.values[2], bytes) else r.values[2]
                      for r in c.okay('LIST "" *').all("LIST")
                      if "\\Noselect" not in r.values[0] and "\\NonExistent" not in r.values[0])

    def synchronise(self, c):
        """Number of messages that it has to load, of mailboxes that it has to begin anew, and of
        messages that it was told something of."""
        load = anew = told = 0
        c.okay("ENABLE QRESYNC")
        names = self.names(c)
        for name in set(self.boxes) - set(names):
            del self.boxes[name]
        for name in names:
            validity, modseq, known = self.boxes.get(name, (0, 0, {}))
            extra = " (QRESYNC (%d %d))" % (validity, modseq) if validity else ""
            r = c.okay("SELECT %s%s" % (imapc.quote(name), extra))
            codes = r.codes()
            if validity != codes["UIDVALIDITY"][0]:
                anew += 1
                known = {}
            for v in r.all("VANISHED"):
                for uid in imapc.parse_set(v.values[-1]):
                    known.pop(uid, None)
            for f in r.all("FETCH"):
                told += 1
                known[f.items["UID"]] = f.items["FLAGS"]
            last = max(known, default=0)
            for f in c.okay("UID FETCH %d:* (FLAGS)" % (last + 1)).all("FETCH"):
                if f.items["UID"] > last:
                    load += 1
                    known[f.items["UID"]] = f.items["FLAGS"]
            assert len(known) == r.one("EXISTS").number, name
            self.boxes[name] = (codes["UIDVALIDITY"][0], codes["HIGHESTMODSEQ"][0], known)
        return load, anew, told


def contents(c):
    """All that a user could see."""
    found = {}
    for name in Program.names(c):
        c.okay("EXAMINE " + imapc.quote(name))
        found[name] = {f.items["UID"]: ({str(x).lower() for x in f.items["FLAGS"]} - {"\\recent"},
                                        f.items["INTERNALDATE"], f.items["BODY[]"])
                       for f in c.okay("UID FETCH 1:* (FLAGS INTERNALDATE BODY.PEEK[])")
                       .all("FETCH")}
    return found


def unique_ids(where, person):
    pop = Pop(where.host, getattr(where, "pop3", None) or where.ports["pop3"])
    pop.login(person)
    found = pop.table("UIDL")
    pop.okay("QUIT")
    pop.close()
    return found


def export(server, place, *names, code=0):
    r = subprocess.run([os.path.join(ROOT, "ops", "export"), "--to", place,
                        "--server", "%s:%d" % (server.host, server.ports["imap"]),
                        "--admin", "%s:%d" % (server.host, server.ports["admin"]), *names],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                       text=True, timeout=300)
    assert r.returncode == code, r.stderr
    return json.loads(r.stdout.splitlines()[-1])


def timestamp(date):
    return datetime.strptime(date.decode().strip(), "%d-%b-%Y %H:%M:%S %z").timestamp()


def instants(found):
    """Dovecot tells dates in the time zone of its machine."""
    return {name: {uid: (flags, timestamp(date), body) for uid, (flags, date, body) in box.items()}
            for name, box in found.items() if box}


def fill_many(c, count):
    """So many mails of 4.5 KB; the octets of all."""
    mails = [Lit(b"Subject: %d\r\n\r\n%s" % (i, b"text of a mail\r\n" * 300), plus=True)
             for i in range(count)]
    for first in range(0, count, 500):
        parts = ["APPEND INBOX"]
        for mail in mails[first:first + 500]:
            parts += [" ", mail]
        c.okay(*parts)
    return sum(len(m.data) for m in mails)
