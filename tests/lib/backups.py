"""A server with backups, and the mail that the tests of backups store and compare."""
import json
import os
import shutil
import subprocess
import time

from lib import imapc
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import ROOT, Admin, Server, binary
from lib.waiting import let_time_pass, wait_until
from tidemark.backup.vault import Vault

SOON = "0.000001"  # days


class Place:
    """A server with the account joe, and a directory for its backups."""

    def __init__(self, **options):
        self.server = Server(**options)
        self.vault = self.server.path("backup")
        self.server.start()
        self.server.admin.add("joe", "secret")

    def ops(self, script, *args, code=0, wait=True, terminal=None, seconds=300):
        """What it said on stderr, and its last line. `terminal` becomes stdin and stderr."""
        command = [os.path.join(ROOT, "ops", script), *map(str, args)]
        admin = "127.0.0.1:%d" % self.server.ports["admin"]
        command += ["--admin", admin, "--to" if script == "backup" else "--from", self.vault]
        if script != "backup":
            command += ["--server", "127.0.0.1:%d" % self.server.ports["imap"]]
        p = subprocess.Popen(command, env=dict(os.environ, TIDEMARKD=binary()), text=True,
                             stdin=terminal, stdout=subprocess.PIPE,
                             stderr=terminal or subprocess.PIPE)
        if not wait:
            return p
        out, said = p.communicate(timeout=seconds)
        assert p.returncode == code, said
        return said, json.loads(out.splitlines()[-1]) if out.startswith("{") else out

    def client(self, server=None):
        server = server or self.server
        c = imapc.Client(server.host, server.ports["imap"])
        c.login("joe", "secret")
        return c

    def started_with(self, data):
        """Another server, with a data directory that was restored."""
        other = Server()
        os.rename(data, other.data)
        return other.start()


def start_rescue(server, *args):
    return subprocess.Popen(
        [os.path.join(ROOT, "ops/rescue"), *args, "--admin", "127.0.0.1:%d" % server.admin.port,
         "--server", "127.0.0.1:%d" % server.ports["imap"]],
        env=dict(os.environ, TIDEMARKD=binary()), text=True, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE)


def rescue(server, *args, code=0):
    """Runs ops/rescue for this server, and returns its messages and its result."""
    process = start_rescue(server, *args)
    try:
        out, said = process.communicate(timeout=300)
    finally:
        process.kill()
    assert process.returncode == code, said
    return said, json.loads(out or "null")


def save(server, to):
    """Copies the data directory between a crash and a restart."""
    server.kill()
    shutil.copytree(server.data, to, ignore=shutil.ignore_patterns("reserve"))
    server.start()
    return to


def take_copy(admin: Admin) -> None:
    """Does to a node what a backup does, without reading the copy."""
    admin.checked("POST", "/copy")
    wait_until(lambda: admin.checked("GET", "/copy")["state"] == "ready")
    admin.checked("PUT", "/copy", {"taken": "test"})
    admin.checked("DELETE", "/copy")


def append(c, names, folder="INBOX", flags="", size=0):
    for name in names:
        mail = simple_mail(subject=str(name), body="x" * size + "\r\n")
        c.okay("APPEND %s (%s) " % (folder, flags), Lit(mail, plus=True))


def mails(c, folder="INBOX"):
    """{subject: (flags, date, whole text)} and how many there are."""
    c.okay("EXAMINE", " ", imapc.quote(folder))
    found = {}
    items = c.okay("FETCH 1:* (FLAGS INTERNALDATE BODY.PEEK[])").by_number().values() \
        if c.okay("SEARCH ALL").search() else []
    for i in items:
        text = i["BODY[]"]
        flags = frozenset(f for f in i["FLAGS"] if f != "\\Recent")
        found[text.split(b"Subject: ")[1].split(b"\r\n")[0].decode()] = (
            flags, i["INTERNALDATE"], text)
    return found, len(items)


def expunge(c, which="1:*", folder="INBOX"):
    c.select(folder)
    c.okay("STORE %s +FLAGS (\\Deleted)" % which)
    c.okay("EXPUNGE")


def next_second():
    """A moment that is told from those before and after it."""
    let_time_pass(1.1, "earlier events must have an earlier second")
    now = time.time()
    let_time_pass(1.1, "later events must have a later second")
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(now))


def named(result):
    return sorted((m["account"], m["mailbox"], m["uid"]) for m in result["missing"])


def share_of(site):
    share, = Vault(site.vault).shares()
    return share
