"""Imports messages with their UIDs and mod-sequences, by the IMAP commands of ops/import."""
import base64

from lib.imapc import Lit

OLD = 1234567  # a UIDVALIDITY of another server
MAIL = b"Subject: %d\r\n\r\ntext %d\r\n"


def enter(server, connect, account):
    """A session that may import."""
    c = connect()
    secret = server.admin.checked("POST", "/accounts/%s/import" % account.name)
    token = base64.b64encode(("%s\0%s" % (account.name, secret["secret"])).encode()).decode()
    c.okay("AUTHENTICATE X-TIDEMARK-IMPORT " + token)
    return c


def bring(c, box, uids, modseq, flags=""):
    parts = ["APPEND " + box]
    for uid in uids:
        parts += [' (%s) "01-Feb-2003 04:05:06 +0100" IMPORTED (UID %d MODSEQ %d) '
                  % (flags, uid, modseq), Lit(MAIL % (uid, uid), plus=True)]
    return c.cmd(*parts)


def settle(c, box, uidnext, modseq, validity=OLD):
    c.okay("XIMPORT %s (UIDVALIDITY %d UIDNEXT %d HIGHESTMODSEQ %d)"
           % (box, validity, uidnext, modseq))


def moved(c, box="INBOX"):
    """UIDs with gaps, each with a mod-sequence of its own, below the mailbox's."""
    c.okay("XIMPORT %s (UIDVALIDITY %d)" % (box, OLD))
    assert bring(c, box, [3, 5, 6], 40, r"\Seen $Work").ok
    assert bring(c, box, [9], 20).ok
    settle(c, box, 12, 50)
