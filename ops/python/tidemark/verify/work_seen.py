"""work_seen.py: \\Seen is each person's own: everybody marks messages as read and unread, in
several sessions at once.

Ops: read {uids, polled: after a NOOP, or just after SELECT}, mark {uid, flags: "\\\\seen" or ""}.
"""
from typing import Any, List

from .wire import Unwilling
from .work import Client, Run, Setup

BOX = "seen"
MESSAGES = 3
SESSIONS = 2    # of each person


class Common(Unwilling):
    """The server has one \\Seen for all."""


class Reader(Client):
    workload = BOX

    def __init__(self, run: Run, number: int) -> None:
        super().__init__(run, number)
        self.account = run.target.accounts[number // SESSIONS]
        self.box = run.box(BOX)

    def opened(self) -> None:
        self.select(self.box)
        self.read(None)

    def step(self) -> None:
        if self.rng.random() < 0.5:
            self.read("NOOP" if self.rng.random() < 0.7 else None, self.rng.random() < 0.2)
        else:
            self.mark()

    def read(self, first: Any, every: bool = True) -> None:
        uids = list(range(1, MESSAGES + 1)) if every else [self.rng.randint(1, MESSAGES)]
        self.do("read", self.box, "UID FETCH %s (FLAGS)" % ",".join(map(str, uids)), first=first,
                uids=uids, polled=first is not None)

    def mark(self) -> None:
        uid, seen = self.rng.randint(1, MESSAGES), self.rng.random() < 0.5
        self.do("mark", self.box, "UID STORE %d %sFLAGS (\\Seen)" % (uid, "+" if seen else "-"),
                uid=uid, flags="\\seen" if seen else "")


def prepare(setup: Setup) -> None:
    """Unwilling if what one reads is read for the others, too."""
    box = setup.run.box(BOX)
    setup.create(box)
    for k in range(MESSAGES):
        setup.put(box, "seen-%d" % k)
    setup.select(box)
    setup.do("try", box, "UID STORE 1 +FLAGS (\\Seen)")
    setup.turn_to(setup.run.target.accounts[1])
    setup.select(box)
    common = any("\\seen" in str(r.items).lower()
                 for r in setup.do("try", box, "UID FETCH 1 (FLAGS)")[1].all("FETCH"))
    setup.turn_to(setup.run.target.accounts[0])
    setup.select(box)
    setup.do("try", box, "UID STORE 1 -FLAGS (\\Seen)")
    if common:
        raise Common("the server has one \\Seen flag for all users of a shared mailbox")


def make_clients(run: Run, n: int) -> List[Client]:
    return [Reader(run, k) for k in range(min(n, SESSIONS * len(run.target.accounts)))]
