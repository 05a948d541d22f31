"""A load whose acknowledged changes can all be compared after a failure."""
import contextlib
import random
import threading

from lib import ledger
from lib.bitflips import random_mail
from lib.imapc import Closed, Lit
from lib.waiting import wait_until

LARGE = 150_000  # bytes; such a body is stored in bulk/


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
