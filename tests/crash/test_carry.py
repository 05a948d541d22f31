"""kill -9 in the middle of a MOVE to another account, in each of its steps. The front end, the
source and the target die together; when they are back the source's leader ends what was begun."""
import signal
import time

import pytest

import book
from checks import consistent
from lib.imapc import Client, Closed, Lit
from lib.server import with_hooks
from lib.variants import ci

LIMIT = 60.0
COUNT = 5


def client(server, name):
    c = Client(server.host, server.ports["imap"], timeout=LIMIT)
    c.login(name, book.PASSWORD)
    return c


def subjects(c, mailbox):
    c.okay("SELECT " + mailbox)
    found = c.okay("UID FETCH 1:* (BODY.PEEK[HEADER.FIELDS (SUBJECT)])").by_uid()
    return sorted(v for f in found.values() for k, v in f.items() if k.startswith("BODY"))


def prepare(server):
    owner, guest = client(server, book.USER), client(server, book.FRIEND)
    owner.okay("CREATE shared")
    guest.okay("CREATE mine")
    owner.okay("SETACL shared %s lrswiten" % book.FRIEND)
    for i in range(COUNT):
        owner.okay("APPEND shared ", Lit(book.mail("moved%d" % i), plus=True))
    return owner, guest


@pytest.mark.parametrize("refused", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize("point", ["carry.arrived", *ci("carry.begun", "carry.end")])
def test_killed_while_moving(make_server, point, refused):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = make_server(env={"TIDEMARK_CRASH_AT": point + ":1"}).start()
    owner, guest = prepare(server)
    all_of_them = subjects(owner, "shared")
    filler = []
    if refused:  # what only the target's evaluation knows: there is no room for one more keyword
        names = " ".join("k%d" % i for i in range(1024))
        guest.okay("APPEND mine (%s) " % names, Lit(book.mail("filler"), plus=True))
        filler = subjects(guest, "mine")
        owner.okay("STORE 1:* +FLAGS (more)")
    guest.okay('SELECT "Other Users/%s/shared"' % book.USER)
    guest.okay('STORE 2 ANNOTATION (/comment (value.priv "his" value.shared "all"))')
    with pytest.raises(Closed):
        guest.cmd("MOVE 1:%d mine" % COUNT)
    assert server.wait_end() == -signal.SIGKILL
    del server.env["TIDEMARK_CRASH_AT"]
    server.start()
    owner, guest = client(server, book.USER), client(server, book.FRIEND)
    wanted = {"shared": all_of_them if refused else [], "mine": filler or all_of_them}

    def settled():
        return (subjects(owner, "shared") == wanted["shared"]
                and subjects(guest, "mine") == wanted["mine"])

    end = time.monotonic() + LIMIT
    while not settled():
        assert time.monotonic() < end, (subjects(owner, "shared"), subjects(guest, "mine"))
        time.sleep(0.2)
    guest.okay('SELECT "Other Users/%s/shared"' % book.USER if refused else "SELECT mine")
    for value in ('value.priv "his"', 'value.shared "all"'):
        assert guest.okay("SEARCH ANNOTATION /comment " + value).search() == [2]
    owner.okay("SELECT shared")
    owner.okay("UID STORE 1:* +FLAGS (free)")  # nobody keeps what has stayed
    owner.okay("DELETE shared")
    assert server.stop() == 0
    consistent(server)
