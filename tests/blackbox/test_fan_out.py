"""Sessions of one event loop share the changes that the leader sends (rules W7 and W10). Each
client must see exactly what it would see on the leader."""
import contextlib
import random

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import Server

pytestmark = pytest.mark.tidemark_only

MAILS = 20
FLAGS = ("\\Seen", "\\Flagged", "\\Answered", "one", "two")


@contextlib.contextmanager
def serving(route):
    server = Server(args=["--route", route], loops=1)
    try:
        server.start()
        for name in ("owner", "ann", "bob"):
            server.admin.add(name, "secret")
        with contextlib.ExitStack() as stack:
            def session(name):
                c = stack.enter_context(imapc.Client(server.host, server.ports["imap"]))
                c.login(name, "secret")
                c.okay("ENABLE CONDSTORE")
                c.select("INBOX" if name == "owner" else "Other Users/owner/INBOX")
                return c
            first = session("owner")
            first.okay("APPEND INBOX", *[part for n in range(MAILS) for part in
                                         (" ", Lit(simple_mail(str(n)), plus=True))])
            for guest in ("ann", "bob"):
                first.okay("SETACL INBOX %s lrswite" % guest)
            yield server, session
        server.stop()
    finally:
        server.remove()


def random_commands(draw, uids):
    uid, dice = draw.randint(1, uids), draw.random()
    if dice < 0.03:
        return [("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid,), ("EXPUNGE",)]
    if dice < 0.1:
        return [("NOOP",)]
    return [("%s %sFLAGS%s (%s)" % ("UID STORE %d:%d" % (uid, min(uid + draw.randrange(3), uids)),
                                    draw.choice("+-"), draw.choice(("", ".SILENT")),
                                    draw.choice(FLAGS)),)]


def transcript(route, seed, steps):
    """The later sessions are chosen less often, so they fall behind what the loop has cached."""
    draw, uids, heard = random.Random(seed), MAILS, []
    with serving(route) as (_, session):
        sessions = [session(name) for name in ("owner", "owner", "ann", "bob", "ann", "owner")]
        for _ in range(steps):
            c, = draw.choices(sessions, (30, 30, 20, 10, 3, 1))
            commands = random_commands(draw, uids)
            if draw.random() < 0.03:
                c, uids = sessions[0], uids + 1
                commands = [("APPEND INBOX ", Lit(simple_mail("new"), plus=True))]
            for command in commands:
                heard.append([sessions.index(c), *(u.raw for u in c.cmd(*command).untagged)])
    return heard


@pytest.mark.parametrize("route, steps", [("remote", 250),
                                          pytest.param("lossy", 1500, marks=pytest.mark.slow)])
def test_sessions_see_what_they_would_see_on_the_leader(route, steps, seed):
    assert transcript(route, seed, steps) == transcript("local", seed, steps)


def test_idle_sessions_of_one_user_share_a_read():
    with serving("remote") as (server, session):
        writer, idlers = session("owner"), [session(n) for n in ["owner"] * 12 + ["ann", "bob"]]
        tags = [c.idle() for c in idlers]

        def reads_for_change(keyword):
            before = server.admin.metrics()["tidemark_reads_total"]
            writer.okay("STORE 1 +FLAGS (%s)" % keyword)
            for c in idlers:
                c.idle_until(lambda got: any(r.name == "FETCH" and keyword.encode() in r.raw
                                             for r in got))
            return server.admin.metrics()["tidemark_reads_total"] - before

        assert min(reads_for_change("word%d" % n) for n in range(4)) <= 3
        for c, tag in zip(idlers, tags):
            c.idle_done(tag)
