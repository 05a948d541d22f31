"""released.py: data directories that released versions wrote, and what is in them.

released/protocolN.tar.xz was made by the release that speaks version N of the protocol between
nodes:

    TIDEMARKD=ITS-PROGRAM PYTHONPATH=tests:ops/python /usr/bin/python3 tests/blackbox/released.py N

A version that is released gets an archive with what is new in it: a line in `WRITTEN` and in
`ASKED`.
"""
import contextlib
import json
import os
import sys
import tarfile

from lib import compressed, imapc
from lib.imapc import Lit
from lib.managesievec import WORKER, Sieve
from lib.ports import free_ports
from lib.retries import attempt
from lib.server import ROOT, Server

MAIL = b"From: ann@example.org\r\nSubject: mail %d\r\n\r\n%s\r\n"
SCRIPT = b"require \"fileinto\";\r\nfileinto \"Box\";\r\n"
PASSWORD = "secret"

# Since which version, who, what: a command's parts.
WRITTEN = (
    (1, "joe", ("CREATE Box",)),
    (1, "joe", ("CREATE Box/&AOQ-rger (USE (\\Sent))",)),
    (1, "joe", ("CREATE gone",)),
    (1, "joe", ("DELETE gone",)),
    (1, "joe", ("SUBSCRIBE Box",)),
    (1, "joe", ("APPEND Box (\\Seen $Work) \"01-Feb-2003 04:05:06 +0100\" ",
                Lit(MAIL % (1, b"one"), plus=True))),
    (1, "joe", ("APPEND Box ", Lit(MAIL % (2, b"two"), plus=True))),
    (1, "joe", ("APPEND Box (\\Flagged) ", Lit(MAIL % (3, b"long " * 50000), plus=True))),
    (1, "joe", ("SELECT Box",)),
    (1, "joe", ("COPY 3 INBOX",)),
    (1, "joe", ("STORE 2 +FLAGS (\\Deleted)",)),
    (1, "joe", ("EXPUNGE",)),
    (1, "joe", ("STORE 2 +FLAGS ($Later)",)),
    (5, "joe", ("SETACL Box ann lrsw",)),
    (5, "joe", ("SETMETADATA Box (/shared/comment \"of the box\")",)),
    (5, "joe", ("SETMETADATA \"\" (/private/comment \"my own\")",)),
    (5, "joe", ("STORE 1 ANNOTATION (/comment (value.priv \"mine\" value.shared \"ours\"))",)),
    (5, "ann", ("SELECT \"Other Users/joe/Box\"",)),
    (5, "ann", ("STORE 2 +FLAGS (\\Seen)",)),
    (5, "ann", ("COPY 1 INBOX",)),
)
# Of accounts that began with folders: who, and what they did. That release subscribed none.
FOLDERS = "Sent", "Drafts", "Trash", "Junk"
BEGAN = {
    "eva": ("CREATE Mine/Box", "SUBSCRIBE INBOX"),
    "fay": ("SUBSCRIBE Trash",),
    "gus": ("SETMETADATA Junk (/private/vendor/tidemark/import \"1 2 3 4\")",),  # by `import`
}
BOX = "(MESSAGES UNSEEN UIDNEXT UIDVALIDITY HIGHESTMODSEQ MAILBOXID)"
MAILS = "(UID FLAGS INTERNALDATE MODSEQ EMAILID SAVEDATE BODY.PEEK[])"
ASKED = (
    (1, "joe", 'LIST "" * RETURN (SUBSCRIBED SPECIAL-USE STATUS %s)' % BOX),
    (1, "joe", "EXAMINE INBOX"),
    (1, "joe", "FETCH 1:* " + MAILS),
    (1, "joe", "EXAMINE Box"),
    (1, "joe", "FETCH 1:* " + MAILS),
    (1, "joe", "UID FETCH 1:* (FLAGS) (CHANGEDSINCE 1 VANISHED)"),
    (5, "joe", "FETCH 1:* (ANNOTATION (/comment (value.priv value.shared)))"),
    (5, "joe", "GETACL Box"),
    (5, "joe", "GETMETADATA Box /shared/comment"),
    (5, "joe", 'GETMETADATA "" /private/comment'),
    (5, "joe", "GETQUOTAROOT INBOX"),
    (5, "ann", 'EXAMINE "Other Users/joe/Box"'),
    (5, "ann", "FETCH 1:* (FLAGS)"),
    (5, "ann", "EXAMINE INBOX"),
    (5, "ann", "FETCH 1:* " + MAILS),
)


def archive(protocol):
    return os.path.join(ROOT, "tests/blackbox/released", "protocol%d.tar.xz" % protocol)


def server(protocol, **kw):
    """With an address for ManageSieve if that release knows it, and this machine."""
    s = Server(extra="partitions: 2\n", **kw)
    if protocol >= 5 and os.path.exists(WORKER):
        s.extra += "sieve: {enabled: true}\n"
        s.ports["sieve"], = free_ports(1)
        s.extra += "managesieve: {listen: '127.0.0.1:%d'}\n" % s.ports["sieve"]
    return s


def log_in(s, who, password=PASSWORD):
    c = imapc.Client(s.host, s.ports["imap"])
    c.login(who, password)
    c.okay("ENABLE QRESYNC")
    return c


def sieve(s):
    c = Sieve(s.host, s.ports["sieve"])
    assert c.login("joe", PASSWORD).ok
    return c


def write(s, protocol):
    for who in ("joe", "ann"):
        s.admin.add(who, PASSWORD)
    people = {who: log_in(s, who) for who in ("joe", "ann")}
    for since, who, command in WRITTEN:
        if since <= protocol:
            people[who].okay(*command)
    if protocol >= 5:
        s.admin.checked("PUT", "/accounts/joe/quota", {"messages": 9})
        assert sieve(s).okay("PUTSCRIPT", "filter", SCRIPT)
        assert sieve(s).okay("SETACTIVE", "filter")
    if protocol >= 10:
        s.admin.checked("PUT", "/accounts/joe/sending", {"hour": 7})
    if protocol >= 11:
        assert attempt(s.ports["lmtp"], ["ann"]) == [250]  # It leaves a receipt.
        compressed.await_compression(s.admin)


def write_began(s):
    for who, commands in BEGAN.items():
        s.admin.add(who, PASSWORD)
        for command in commands:
            log_in(s, who).okay(command)


def told(response):
    """What a command answered, without what another version may say in other words."""
    return [[r.name, r.number, sorted(map(repr, r.items.items() if r.items else r.values))]
            for r in response.untagged if r.name not in ("OK", "NO")]


def read(s, protocol):
    """All that clients find there, in the order of ASKED; as JSON has it."""
    people = {who: log_in(s, who) for who in ("joe", "ann")}
    found = [told(people[who].okay(what)) for since, who, what in ASKED if since <= protocol]
    if protocol >= 10:
        found += [s.admin.checked("GET", "/accounts/joe/sending")["account"]["hour"]["limit"],
                  s.admin.checked("GET", "/accounts/joe/audit")["entries"]]
    return json.loads(json.dumps(found))


def script(s):
    """The active one."""
    return sieve(s).scripts(), sieve(s).okay("GETSCRIPT", "filter").lines


def unpack(protocol, folder):
    """The data directory below `folder`; what was read there when it was written."""
    with tarfile.open(archive(protocol)) as t:
        t.extractall(folder)
    with open(os.path.join(folder, "found.json")) as f:
        return json.load(f)


def main():
    protocol = int(sys.argv[1])
    s = server(protocol)
    s.write_config()
    if protocol == 1:
        with open(s.config) as f:
            lines = [x for x in f if not x.startswith("pop3")]
        with open(s.config, "w") as f:
            f.writelines(lines)
    if protocol >= 11:
        s.env.update(compressed.SOON)
    try:
        s.start()
        write(s, protocol)
        assert s.stop() == 0
        if protocol >= 5:
            s.extra += "accounts: {folders: [%s]}\n" % ", ".join(FOLDERS)
            s.write_config()
        s.start()
        if protocol >= 5:
            write_began(s)
        c = log_in(s, "joe")
        c.okay("APPEND INBOX ($New) ", Lit(MAIL % (4, b"in the log alone"), plus=True))
        found = read(s, protocol)
        s.kill()
        with open(s.path("found.json"), "w") as f:
            json.dump(found, f, indent=1)
        os.makedirs(os.path.dirname(archive(protocol)), exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(s.data, "reserve"))  # large, and made anew
        with tarfile.open(archive(protocol), "w:xz") as t:
            for name in ("data", "found.json"):
                t.add(s.path(name), name)
    finally:
        s.remove()


if __name__ == "__main__":
    main()
