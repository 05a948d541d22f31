"""The disk fails at a named point (FAULT_POINT): the node answers honestly or stops with a clear
message, and after a restart on a good disk everything that was answered OK is there."""
import os
import random
import re
import time

import pytest

import book as books
from checks import consistent, says_error
from lib.imapc import Lit
from lib.server import ROOT, with_hooks
from lib.waiting import wait_until

LOAD_LIMIT = 180.0  # seconds, until a busy machine has come to the point
UNTIL_DEAD = 10 ** 9
PENDING_MAX = 64 << 20  # PENDING_MAX_BYTES: nobody changes anything while more waits to become rows
LARGE = 4 << 20
# Read errors at the start keep the node from starting; later ones only fail what reads.
CASES = [("log.write", "EIO:1"), ("log.write", "ENOSPC:3"), ("marks.write", "EIO:1"),
         ("marks.write", "ENOSPC:3"), ("marks.sync", "EIO:1"), ("state.write", "EIO:1"),
         ("state.write", "ENOSPC:3"), ("state.flush", "EIO:1"), ("state.read", "EIO:1"),
         ("state.read", "EIO:0"), ("flush.read", "EIO:1"), ("log.read", "EIO:1"),
         ("bulk.write", "EIO:1"), ("bulk.write", "ENOSPC:3"), ("bulk.read", "EIO:1")]
IN_SHORT_RUN = ("log.write", "state.write", "state.read", "bulk.write")
ONE_OF_EACH = [("log.write", "EIO:1"), ("state.write", "ENOSPC:3"), ("state.read", "EIO:1")]
FIRST = [("log.write", "EIO:1"), ("marks.write", "EIO:1")]  # before anybody is served
NTH = {"state.read": (100, 300), "marks.sync": (1, 2)}  # the latter comes once a second
STOPS = ("log.write", "marks.write", "marks.sync", "bulk.write")


def test_every_point_has_a_case():
    with open(os.path.join(ROOT, "storage", "base", "crash_point.c")) as f:
        text = re.search(r"fault_point_names\[\] = \{(.*?)\};", f.read(), re.S).group(1)
    elsewhere = {"test.fault", "compress.write"}  # tests/sim/sim_bodies.c has the second
    assert set(re.findall(r'"([a-z.-]+)"', text)) - elsewhere == {n for n, _ in CASES}


@pytest.mark.parametrize("point,how", FIRST)
def test_fault_at_the_start(make_server, point, how):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    fault(make_server, 0, point, how, 1)


@pytest.mark.parametrize("point,how", [
    pytest.param(*case, marks=pytest.mark.slow if case[0] not in IN_SHORT_RUN
                 else [pytest.mark.ci] * (case not in ONE_OF_EACH))
    for case in CASES])
def test_fault(make_server, point, how):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    seed = int(os.environ.get("TIDEMARK_SEED") or random.randrange(2 ** 31))
    fault(make_server, seed, point, how, random.Random(seed).randint(*NTH.get(point, (2, 8))))


def fault(make_server, seed, point, how, nth):
    print("TIDEMARK_SEED=%d TIDEMARK_FAULT_AT=%s:%d:%s" % (seed, point, nth, how))
    server, book = make_server(), books.Book()
    server.env["TIDEMARK_FAULT_AT"] = "%s:%d:%s" % (point, nth, how)
    server.start(wait=False)
    server.ready.wait(LOAD_LIMIT)
    fatal = point in STOPS and "EIO" in how
    if server.running():
        under_load(server, book, seed, UNTIL_DEAD if fatal else 200)
    if fatal:
        wait_until(lambda: not server.running())
    if server.running():
        server.stop()
    else:
        assert server.wait_end() >= fatal, server.log_tail()  # no signal; the disk's fault shows
    if fatal or point == "log.read":
        assert says_error(server), server.log_tail()
    del server.env["TIDEMARK_FAULT_AT"]
    server.start()
    books.check(server, book, may_refuse=True)
    assert server.stop() == 0
    consistent(server)


@pytest.mark.ci
def test_one_unreadable_partition(make_server):
    """Rows of one account can't be read when more are written. It is refused at once, others are
    served, however much they bring, and whoever asks is told."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = make_server(env={"TIDEMARK_FAULT_AT": "flush.read:3:EIO:1"}).start()
    assert server.admin.request("GET", "/readyz")[0] == 200
    server.admin.add("eve", books.PASSWORD)  # in another partition
    mail = Lit(b"Subject: x\r\n\r\n", plus=True)
    with books.connect(server) as c:
        wait_until(lambda: not c.cmd("APPEND in ", mail).ok or has_stopped(server))
        assert c.cmd("APPEND in ", mail).code == "UNAVAILABLE"
    status, why, _ = server.admin.request("GET", "/readyz")
    assert status == 503 and b"some partitions are damaged" in why
    assert server.admin.metrics()["tidemark_partitions_stopped"] == 1
    with books.connect(server, user="eve") as c:
        for _ in range(3 * PENDING_MAX // (2 * LARGE)):
            c.okay("APPEND INBOX ", Lit(os.urandom(LARGE).replace(b"\0", b"0"), plus=True))
    assert server.running()


def has_stopped(server):
    """The account's partition: from now on every change is refused."""
    return any("partition stopped" in line for line in server.logs)


def under_load(server, book, seed, answers):
    load = books.Load(server, book, seed).start()
    end = time.monotonic() + LOAD_LIMIT
    while (book.answered < answers and server.running() and not has_stopped(server)
           and any(t.is_alive() for t in load.threads)):
        assert time.monotonic() < end, "%d of %d answers" % (book.answered, answers)
        time.sleep(0.01)
    load.stop()
