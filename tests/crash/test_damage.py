"""A disk that lost or changed something: the node says so and never serves wrong data."""
import glob
import os
import pathlib
import signal

import pytest

import book as books
from checks import consistent, errors, says_error
from lib import bitflips, imapc
from lib.logfiles import newest, used
from lib.server import with_hooks
from lib.variants import ci
from lib.waiting import wait_until

NOT_HELD = "log is missing acknowledged entries"
NOT_KNOWN = "cannot verify the log"


@pytest.fixture
def killed(make_server):
    """A server that was killed after a load, and its book. All that is in the log was answered."""
    server, book = make_server().start(), books.Book()
    load = books.Load(server, book, 7).start()
    wait_until(lambda: book.answered >= 150)
    load.stop()
    server.kill()
    return server, book


def flip(path, where=0.5, count=1):
    """Change bytes in the middle of what a file holds."""
    at = int(used(path) * where)
    with open(path, "r+b") as f:
        f.seek(at)
        old = f.read(count)
        f.seek(at)
        f.write(bytes(b ^ 0x55 for b in old))


def cut_end(path):
    os.truncate(path, used(path) - 20)


def cut_middle(path):
    os.truncate(path, used(path) // 2)


def start_or_not(server):
    """Does it serve? Otherwise it has ended, in order."""
    server.start(wait=False)
    server.ready.wait(60)
    if any('msg="ready"' in line for line in server.logs):
        return True
    assert server.wait_end() > 0, server.log_tail()
    return False


def refuses(server):
    """Nobody is served from what is left of the mailboxes."""
    with imapc.Client(server.host, server.ports["imap"]) as c:
        r = c.cmd("LOGIN %s %s" % (books.USER, books.PASSWORD))
        if r.ok:
            r = c.cmd("SELECT INBOX")
        assert r.no and r.code == "UNAVAILABLE", r


def cut_end_during_a_flush(path):
    cut_end(path)
    (pathlib.Path(path).parents[1] / "state" / "900000.sst").write_bytes(b"unfinished")


@pytest.mark.parametrize("damage", [cut_end, *ci(cut_middle, flip, cut_end_during_a_flush)],
                         ids=lambda f: f.__name__)
def test_log_lost_what_was_acknowledged(killed, damage):
    server, book = killed
    damage(newest(server.data))
    says_and_refuses(server, NOT_HELD)
    serves_what_is_left(server, book)


def says_and_refuses(server, what):
    serves = start_or_not(server)
    assert says_error(server, what), server.log_tail()
    if serves:
        refuses(server)
        server.stop()


def serves_what_is_left(server, book):
    """--accept-loss: it goes on with what is left, which is consistent, and nobody takes it for
    what there was."""
    server.args.append("--accept-loss")
    server.start()
    all_are_new(server, book)
    with books.connect(server) as c:
        books.places_of(c)  # every mail is whole and once
        c.okay("APPEND INBOX ", imapc.Lit(books.mail("after-s"), plus=True))
        validities = books.validities(c)
    assert server.stop() == 0
    server.args.remove("--accept-loss")
    consistent(server)
    server.start()  # and the loss is over
    with books.connect(server) as c:
        assert "after-s" in books.places_of(c)
        assert books.validities(c) == validities
    assert not errors(server)


def all_are_new(server, book):
    """Every mailbox has a UIDVALIDITY that no mailbox ever had, and so has a new one."""
    seen = max([v for v, _, _ in book.marks.values()] + list(book.validity.values()))
    with books.connect(server) as c:
        c.okay("CREATE made-after")
        now = books.validities(c)
        c.okay("DELETE made-after")
    assert len(set(now.values())) == len(now) > 4, now
    assert min(now.values()) > seen, (now, seen)
    assert now["made-after"] == max(now.values()), now


@pytest.mark.slow
@pytest.mark.parametrize("point,nth", [
    ("recovery.adopted", 4), ("partition.applied", 1),
    *(pytest.param(*case, marks=pytest.mark.slow) for case in [
        ("partition.evaluated", 1), ("log.synced", 3), ("log.marked", 3),
        ("partition.evaluated", 2), ("partition.applied", 2)])])
def test_killed_while_a_loss_is_accepted(killed, point, nth):
    """Then it is accepted again, or what was begun is ended: never a part of it."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server, book = killed
    cut_middle(newest(server.data))
    server.args.append("--accept-loss")
    server.env["TIDEMARK_CRASH_AT"] = "%s:%d" % (point, nth)
    server.start(wait=False)
    assert server.wait_end(60) == -signal.SIGKILL, server.log_tail()
    del server.env["TIDEMARK_CRASH_AT"]
    server.args.remove("--accept-loss")
    if not start_or_not(server):  # the kill has interrupted a flush
        assert says_error(server, NOT_HELD), server.log_tail()
    elif errors(server):
        refuses(server)
        server.stop()
    else:
        all_are_new(server, book)
        server.stop()
        return
    serves_what_is_left(server, book)


def read_or_be_told(server, book):
    """All reads give what was stored, or fail. True: something failed."""
    try:
        with books.connect(server) as c:
            books.check_tokens(c, book)
    except AssertionError as e:
        # A refusal, never other bytes: what book.py itself finds wrong has other words.
        told = any(word in str(e) for word in ("UNAVAILABLE", "connection closed",
                                               "connection lost"))
        assert told, e
        return True
    return False


# A message whose body is stored in that kind of file. The load may have expunged any other.
VICTIMS = {"state/*.blob": "victim0-s", "bulk/*": "victim-b"}


def mail_of(token):
    return books.mail(token, books.is_big(token))


def damage_body(files, token):
    text = mail_of(token).split(b"\r\n")[3][:16]
    (path,) = [path for path in files if text in pathlib.Path(path).read_bytes()]
    bitflips.flip(path, pathlib.Path(path).read_bytes().index(text))


@pytest.mark.ci
@pytest.mark.parametrize("kind", ["state/*.sst", "state/*.blob", "bulk/*"])
def test_damaged_block(killed, kind):
    server, book = killed
    server.start()
    books.check(server, book)
    with books.connect(server) as c:
        for token in VICTIMS.values():
            c.okay("APPEND in ", imapc.Lit(mail_of(token), plus=True))
            book.there[token] = {"in": None}
    assert server.stop() == 0  # everything is in state/ now
    files = glob.glob(os.path.join(server.data, kind))
    assert files
    if kind in VICTIMS:
        damage_body(files, VICTIMS[kind])
    else:
        for path in files:
            flip(path, 0.3, 16)
    serves = start_or_not(server)
    if serves:
        assert read_or_be_told(server, book), "nobody noticed"
    assert says_error(server), server.log_tail()


@pytest.mark.ci
@pytest.mark.parametrize("where", [
    "slots", *(pytest.param(w, marks=pytest.mark.slow) for w in ("head", "file", "zeros"))])
def test_damaged_marks(killed, where):
    """Whether the log lost its end cannot be said any more: so it does not serve (R11)."""
    server, book = killed
    path = os.path.join(server.data, "marks")
    size = os.path.getsize(path)
    with open(path, "r+b") as f:
        if where == "head":
            f.write(b"\x5a" * 64)
        elif where == "slots":
            f.seek(4096)
            f.write(b"\x5a" * (size - 4096))
        else:
            f.write(bytes(size))
    if where == "file":
        os.remove(path)
    says_and_refuses(server, "marks" if where == "head" else NOT_KNOWN)
    serves_what_is_left(server, book)
