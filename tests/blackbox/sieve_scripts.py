"""A server that filters all mail, and the ways to give an account a Sieve script."""
import os
import subprocess

import pytest

from lib import imapc
from lib.jmap_mail import Mail
from lib.jmapc import CORE, MAIL
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER
from lib.server import Server

NEEDS_SIEVE = [pytest.mark.tidemark_only,
               pytest.mark.skipif(not os.path.exists(WORKER), reason="built without dovecot-dev")]
# What becomes of a mail, its field X-Test says.
SCRIPT = """\
require ["fileinto", "mailbox", "imap4flags", "copy", "reject", "editheader", "regex",
         "variables", "envelope", "subaddress"];
if header "X-Spam-Flag" "YES" { fileinto :create "Junk"; stop; }
if header "X-Test" "discard" { discard; }
elsif header "X-Test" "reject" { reject "Not here.
Try elsewhere."; }
elsif header "X-Test" "missing" { fileinto "Nowhere"; }
elsif header "X-Test" "detail" {
    if envelope :detail "to" "lists" { fileinto :create "Details"; }
}
elsif header "X-Test" "three" {
    fileinto :create :copy "One/Two";
    fileinto :create :copy :flags "\\\\Seen" "Three";
    addflag ["\\\\Flagged", "urgent"];
}
elsif header "X-Test" "change" { addheader "X-Checked" "yes"; }
elsif header "X-Test" "endless" {
    set "a" "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    if string :regex "${a}${a}" "((a*)(a*)(a*)(a*))\\\\2\\\\3\\\\4\\\\5b" { discard; }
}
"""
SIEVE = "urn:ietf:params:jmap:sieve"


class Filtered:
    """A server with one script for all mail, and accounts that are made when they get some."""

    def __init__(self, script=SCRIPT, more="", env=None):
        self.server = Server(env=env)
        self.script = self.server.path("global.sieve")
        self.write(script)
        self.server.extra = 'sieve: {enabled: true, before: "%s"%s}\n' % (self.script, more)
        self.server.start()

    def write(self, script):
        with open(self.script, "w") as f:
            f.write(script)

    def account(self, name):
        if all(a["name"] != name for a in self.server.admin.list()):
            self.server.admin.add(name, "pw")

    def deliver(self, to, test="", extra="", mail=None, sender="sender@example.org", utf8=False):
        """The answers; `to` may be several."""
        recipients = [to] if isinstance(to, str) else to
        for r in recipients:
            self.account(r.partition("@")[0].partition("+")[0])
        mail = mail or simple_mail(subject=test or "hello", extra="X-Test: %s\r\n%s"
                                   % (test, extra))
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            return m.deliver(recipients, mail, sender, " SMTPUTF8" if utf8 else "")[1]

    def activate(self, name, script, **others):
        """As ManageSieve does; `others` are there, but not active."""
        self.account(name)
        entries = {b"list": b""}
        for number, (called, text) in enumerate({"mine": script, **others}.items(), 1):
            text = text.encode()
            entries[b"list"] += b"%d %d %s %s\n" % (
                number, len(text), b"*" if number == 1 else b"-", called.encode())
            entries[b"script/%d" % number] = text
        self.client(name).okay(b'SETMETADATA "" (%s)' % b" ".join(
            b"/private/vendor/tidemark/sieve/%s {%d+}\r\n%s" % (entry, len(value), value)
            for entry, value in entries.items()))

    def client(self, name):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        c.okay("LOGIN ", imapc.Lit(name.encode()), " pw")
        return c

    def mails(self, name, mailbox="INBOX"):
        """[(flags, the mail)]"""
        c = self.client(name)
        c.okay("EXAMINE " + imapc.quote(mailbox))
        if c.mirror.exists == 0:
            return []
        return [(set(i["FLAGS"]), i["BODY[]"])
                for _, i in c.okay("FETCH 1:* (FLAGS BODY.PEEK[])").fetches()]

    def workers(self):
        """Their process ids."""
        out = subprocess.run(["ps", "-o", "pid=,comm=", "--ppid", str(self.server.process.pid)],
                             stdout=subprocess.PIPE, text=True, check=False).stdout
        return [int(line.split()[0]) for line in out.splitlines() if "tidemark-sieve" in line]

    def in_memory(self):
        """The sizes of its files that are in memory."""
        fds = "/proc/%d/fd/" % self.server.process.pid
        return [0] + [os.stat(fds + fd).st_size for fd in os.listdir(fds)
                      if os.readlink(fds + fd).startswith("/memfd:")]

    def end(self):
        assert self.server.stop() == 0
        self.server.remove()


def codes(answers):
    return [a.code for a in answers]


def hop(data):
    """As the next mail server sends it on."""
    return b"Received: from a.example by b.example id %d\r\n" % len(data) + data


def told(mails):
    return [m for _, m in mails if b"Subject: Error in your mail filter" in m]


class Scripts(Mail):
    using = (CORE, MAIL, SIEVE)

    def blob(self, text=b"keep;"):
        return self.upload(text, "application/sieve")["blobId"]

    def set(self, **arguments):
        return self.call("SieveScript/set", **arguments)

    def add(self, name, text=b"keep;", **more):
        r = self.set(create={"a": {"name": name, "blobId": self.blob(text)}}, **more)
        return r["created"]["a"]["id"] if r["created"] else r["notCreated"]["a"]

    def all(self):
        return {s["name"]: s for s in self.call("SieveScript/get")["list"]}


def log_in(server, name):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login(name, "pw")
    return c


def activate(server, name, script):
    index = b"1 %d * mine\n" % len(script)
    with log_in(server, name) as c:
        c.okay(b'SETMETADATA "" (/private/vendor/tidemark/sieve/list {%d+}\r\n%s'
               b" /private/vendor/tidemark/sieve/script/1 {%d+}\r\n%s)"
               % (len(index), index, len(script), script))
