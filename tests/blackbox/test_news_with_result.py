"""A STORE in a mailbox that others change, too, with its leader on another node: what the others
did comes with the result (rule W9). The client hears exactly what it would hear on the leader."""
import contextlib

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import Server
from lib.variants import slow

pytestmark = pytest.mark.tidemark_only

MAILS = 600
# What another client does between two STOREs, and whether its news come with the result.
OTHERS = {
    "flags": ([("STORE 3 +FLAGS (\\Answered)",)], True),
    "nothing": ([], True),
    "the same message": ([("STORE 1 +FLAGS (\\Draft)",)], True),
    "a new keyword": ([("STORE 4 +FLAGS (new)",)], True),
    "an annotation": ([('STORE 5 ANNOTATION (/comment (value.shared "x"))',)], True),
    "an expunge": ([("STORE 6 +FLAGS (\\Deleted)",), ("EXPUNGE",)], True),
    "more than fits": ([("STORE 1:* +FLAGS (%s)" % ("long" * 10),)], False),
    "mail that is recent": ([("UNSELECT",), ("APPEND INBOX ", Lit(simple_mail("new"))),
                             ("EXAMINE INBOX",)], False),
}
SHORT_RUN = "flags", "an expunge", "more than fits"


@pytest.fixture(scope="module")
def servers():
    with contextlib.ExitStack() as stack:
        found = [Server(args=["--route", route]) for route in ("local", "remote")]
        for server in found:
            stack.callback(server.remove)
            stack.callback(server.start().stop)
        yield found


def client(server, name):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login(name, "secret")
    c.okay("ENABLE QRESYNC")
    return c


def reads(server):
    return server.admin.metrics()["tidemark_reads_total"]


def play(server, name, commands):
    """What a conditional STORE tells after these, and how many reads that took."""
    server.admin.add(name, "secret")
    with client(server, name) as c, client(server, name) as other:
        c.okay("APPEND INBOX", *[part for n in range(MAILS)
                                 for part in (" ", Lit(simple_mail(str(n)), plus=True))])
        c.okay("SELECT INBOX (ANNOTATE)")
        other.select()
        other.okay("STORE 2 +FLAGS (\\Seen)")
        seen = c.okay("UID STORE 1 +FLAGS (\\Seen)").by_uid()[1]["MODSEQ"][0]
        for command in commands:
            other.okay(*command)
        before = reads(server)
        r = c.okay("UID STORE 1 (UNCHANGEDSINCE %d) +FLAGS (\\Flagged)" % seen)
        asked = reads(server) - before
        assert c.okay("NOOP").untagged == []
        return [u.raw for u in r.untagged] + [r.code], asked


@pytest.mark.parametrize("what", [*SHORT_RUN, *slow(*(w for w in OTHERS if w not in SHORT_RUN))])
def test_news_come_with_the_result(servers, what):
    commands, with_result = OTHERS[what]
    (there, _), (here, asked) = (play(s, what.replace(" ", "-"), commands) for s in servers)
    assert here == there and len(here) > 1 + bool(commands) * (what != "the same message")
    assert (asked == 0) == with_result
