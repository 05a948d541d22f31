"""Loads whose acknowledged changes can all be compared after a failure."""
import contextlib
import random
import re
import threading
import time

from lib import ledger
from lib.bitflips import random_mail
from lib.imapc import Closed, Lit
from lib.mails import simple_mail
from lib.waiting import wait_until

LARGE = 150_000  # bytes; such a body is stored in bulk/
STALL_LIMIT = 20.0  # seconds that a session may wait: less than an op's timeout, on a busy machine


class LargeAppends(threading.Thread):
    """Appends large messages to an account of their own, through any node that runs."""

    def __init__(self, cluster, rng):
        super().__init__(daemon=True)
        self.cluster, self.rng = cluster, rng
        self.box = ledger.Box(*cluster.account_somewhere(known=()))
        self.acknowledged, self.ending = {}, threading.Event()  # (UIDVALIDITY, UID) -> message
        self.reused = []
        self.start()

    def connect(self):
        return ledger.connect(self.cluster, self.box, self.rng, ledger.SESSION_LIMIT)

    def run(self):
        while not self.ending.wait(0.3):
            # The login is refused, or no node runs, while the failure lasts.
            with contextlib.suppress(AssertionError, Closed, OSError, IndexError):
                with self.connect() as c:
                    mail = random_mail(self.rng, LARGE)
                    done = c.okay("APPEND INBOX ", Lit(mail, plus=True))
                    key = tuple(map(int, done.codes()["APPENDUID"]))
                    self.reused += [key] * (key in self.acknowledged)
                    self.acknowledged[key] = mail

    def check(self):
        assert not self.reused
        with self.connect() as c:
            validity = int(c.select().codes()["UIDVALIDITY"][0])
            found = c.okay("UID FETCH 1:* BODY.PEEK[]").by_uid()
        assert not [key for key, mail in self.acknowledged.items()
                    if key[0] != validity or found.get(key[1], {}).get("BODY[]") != mail]


class Load:
    """Changes one account in each partition, until the end of its `with` block. It then compares
    the cluster with everything that was acknowledged."""

    def __init__(self, cluster, partitions, seed):
        self.rng = random.Random(seed)
        self.ledger = ledger.Ledger(cluster, partitions)
        self.ledger.check(self.rng)
        self.large = LargeAppends(cluster, random.Random(seed))
        self.ledger.start(seed)

    def counts(self):
        return [len(self.large.acknowledged), *(b.answered for b in self.ledger.boxes.values())]

    def await_progress(self):
        """Waits until each partition has acknowledged new changes."""
        before = self.counts()
        wait_until(lambda: any(b.problems for b in self.ledger.boxes.values())
                   or all(now >= then + 2 for now, then in zip(self.counts(), before)))

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.large.ending.set()
        self.ledger.stop()
        self.large.join()
        if not failure:
            self.ledger.check(self.rng)
            self.large.check()


def append(c, mail, mailbox="INBOX"):
    return c.okay("APPEND %s " % mailbox, Lit(mail, plus=True))


def fill(c, n, mailbox="INBOX"):
    """n small mails, by MULTIAPPEND."""
    for first in range(0, n, 100):
        parts = ["APPEND %s" % mailbox]
        for i in range(first, min(first + 100, n)):
            parts += [" ", Lit(simple_mail(subject="mail %d" % i), plus=True)]
        c.okay(*parts)


def timed(do):
    start = time.monotonic()
    r = do()
    return r, time.monotonic() - start


class Tally:
    """Counts with +FLAGS (k<i>) what was answered OK, in a thread of its own."""

    def __init__(self, client):
        self.client, self.done, self.longest, self.error = client, [], 0.0, None
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        i = 0
        try:
            while not self.stop.is_set():
                i += 1
                r, t = timed(lambda: self.client.cmd("APPEND INBOX ", Lit(
                    simple_mail(subject="tally %d" % i), plus=True)))
                self.longest = max(self.longest, t)
                assert r.ok, r
                self.done.append(i)
        except Exception as e:  # told by end()
            self.error = e

    def wait_for_more(self, count=10):
        """Waits until `count` more messages are acknowledged, and raises the client's error."""
        target = len(self.done) + count
        wait_until(lambda: len(self.done) >= target or self.error)
        if self.error:
            raise self.error

    def end(self):
        self.stop.set()
        self.thread.join()
        if self.error:
            raise self.error


def subjects(c):
    r = c.okay("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")
    return sorted(int(x) for x in re.findall(r"Subject: tally (\d+)",
                                             b"".join(u.raw for u in r.untagged).decode()))
