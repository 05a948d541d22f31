"""kill -9 at any moment, again and again, on the same data. For once there is kill_under_load() in
test_crash_points.py.

TIDEMARK_LONG: 50 kills, else 5. TIDEMARK_ARGS="--route lossy": as if every op came from another
node."""
import os
import random
import time

import pytest

import book as books
from checks import consistent, long_run

STORE_CHECKED_EVERY = 3  # kills
KINDS = {"append", "append_many", "deliver", "move", "flag", "tree"}


def kills():
    return int(os.environ.get("TIDEMARK_KILLS") or (50 if long_run() else 5))


def kinds(book):
    """What was done and answered OK so far."""
    return {t.split("-")[1].partition(".")[0].rstrip("0123456789") for t in book.there}


def has_everything(book):
    return (kinds(book) >= KINDS and book.wins
            and any("$" in f for fs, _ in book.flags.values() for f in fs))


@pytest.mark.slow
def test_killed_again_and_again(make_server):
    seed = int(os.environ.get("TIDEMARK_SEED") or random.randrange(2 ** 31))
    print("TIDEMARK_SEED=%d" % seed)
    rng = random.Random(seed)
    book = books.Book()
    server = make_server()
    run = 0
    while run < kills() or not has_everything(book):  # a busy machine does little between two
        assert run < 5 * kills(), kinds(book)
        server.start()
        if run > 0:
            books.check(server, book)
        before = book.answered
        wanted = before + rng.randint(20, 300)
        load = books.Load(server, book, rng.random(), run).start()
        end = time.monotonic() + rng.uniform(0.5, 3.0)
        while book.answered < wanted and time.monotonic() < end:
            time.sleep(0.005)
        server.kill()
        load.stop()
        if run % STORE_CHECKED_EVERY == 0:
            consistent(server)
        run += 1
    server.start()
    books.check(server, book)
    print("kills: %d, answered OK: %d" % (run, book.answered))
    assert server.stop() == 0
    consistent(server)
