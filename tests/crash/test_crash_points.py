"""kill -9 in every phase of a command: at each named point of storage/base/crash_point.c, under a
load of several clients. Each test fails if its point was not visited."""
import os
import random
import re
import signal
import time

import pytest

import book as books
from checks import consistent
from lib.compressed import SOON
from lib.server import ROOT, with_hooks

VISIT_LIMIT = 180.0
# Not in every batch: a cut comes once a second, a forced flush at the end, recovery at the start.
RARE = {"flush.before-write": 2, "flush.written": 2, "flush.persisted": 1, "log.truncated": 1,
        "janitor.evaluated": 1, "log.segment": 1, "recovery.adopted": 4, "recovery.replayed": 8,
        "partition.chunk-applied": 10, "bulk.synced": 10, "bulk.removed": 1}
AT_START = ("recovery.adopted", "recovery.replayed")
# These leave the same data on disk as a neighboring point, or take long to reach.
SLOW = ("conn.before-send", "conn.sent", "front.op-done", "log.before-write", "partition.logged",
        "partition.applied", "flush.before-write", "bulk.removed", "janitor.evaluated")
# ops/test kills once in the log, the flush, the recovery and bulk/. CI runs the other points.
FIRST = ("log.segment", "flush.written", "recovery.replayed", "bulk.synced")
AT_NEXT_RUN = ("bulk.removed",)  # the landing files of the one before are compressed
AT_END = ("flush.persisted", "log.truncated")


def crash_points():
    with open(os.path.join(ROOT, "storage", "base", "crash_point.c")) as f:
        text = re.search(r"crash_point_names\[\] = \{(.*?)\};", f.read(), re.S).group(1)
    # A node alone installs nothing; for that there is tests/unit/test_generation.c. Nor does it
    # join anything: tests/etcd/test_setup.py. Of moves between accounts: test_carry.py; of copies:
    # tests/blackbox/test_backup.py; of rebuilds: tests/blackbox/test_scrub.py; of renames:
    # test_rename.py; of packing: test_packing_points.py; of a damaged store:
    # tests/blackbox/test_damaged_start.py; of a switch: tests/blackbox/test_standby.py; of
    # compression: test_compression_points.py.
    return [n for n in re.findall(r'"([a-z.-]+)"', text)
            if n.split(".")[0] not in ("test", "snapshot", "install", "setup", "carry", "copy",
                                       "rebuild", "name", "member", "pack", "recall", "round",
                                       "open", "standby", "compress")]


def died_at_its_point(server):
    """True when it killed itself there; False: it is still alive."""
    if server.running():
        return False
    assert server.wait_end() == -signal.SIGKILL, server.log_tail()
    return True


def load_until_dead(server, book, seed, point):
    load = books.Load(server, book, seed, run=1)
    load.pause = 0.3 if point in AT_NEXT_RUN else 0.0  # which takes some seconds, but little work
    load.start()
    end = time.monotonic() + VISIT_LIMIT
    if point in AT_END:
        while book.answered < 50 and server.running() and time.monotonic() < end:
            time.sleep(0.01)
        load.ending.set()  # from now on a NO or BYE is no wonder
        if server.running():
            server.signal(signal.SIGTERM)
    while server.running() and time.monotonic() < end:
        time.sleep(0.01)
    load.stop()
    assert died_at_its_point(server), "%s was never visited" % point


@pytest.mark.parametrize("point", [
    pytest.param(p, marks=pytest.mark.slow if p in SLOW else [pytest.mark.ci] * (p not in FIRST))
    for p in crash_points()])
def test_killed_at(make_server, point):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    seed = int(os.environ.get("TIDEMARK_SEED") or random.randrange(2 ** 31))
    nth = random.Random(seed).randint(1, RARE.get(point, 30))
    print("TIDEMARK_SEED=%d TIDEMARK_CRASH_AT=%s:%d" % (seed, point, nth))
    book = books.Book()
    server = make_server(args=("--collect-after", "1"))
    hook = {"TIDEMARK_CRASH_AT": "%s:%d" % (point, nth)}
    if point in AT_NEXT_RUN:  # ... when the log does not need them any more
        hook.update(SOON)
    if point in AT_START:
        kill_under_load(server, book, seed)
        server.env.update(hook)
        server.start(wait=False)
        assert server.wait_end(VISIT_LIMIT) == -signal.SIGKILL, server.log_tail()
    else:
        if point in AT_NEXT_RUN:
            kill_under_load(server, book, seed)
            server.start()
            books.check(server, book)
            server.kill()
        server.env.update(hook)
        server.start(wait=False)
        server.ready.wait(VISIT_LIMIT)
        if not died_at_its_point(server):
            load_until_dead(server, book, seed, point)
    for name in hook:
        del server.env[name]
    server.start()
    books.check(server, book)
    assert server.stop() == 0
    consistent(server)


def kill_under_load(server, book, seed):
    server.start()
    load = books.Load(server, book, seed).start()
    end = time.monotonic() + VISIT_LIMIT
    while book.answered < 100 and time.monotonic() < end:
        time.sleep(0.01)
    server.kill()
    load.stop()
