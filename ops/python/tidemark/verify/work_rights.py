"""work_rights.py: the owner of a mailbox lets a guest in and shows him out, again and again, while
the guest tries all the time, in several sessions, on all endpoints.

Ops of the host: setacl {who, rights: all that he has from now on}, look {messages: [[uid, flags]],
high}: twice after each time that he was shown out. Nobody else changes the mailbox, so both are the
same.
Ops of the guest: select, status, fetch, append, store; each needs a right (check_rights.py).
"""
from typing import Any, List, Optional

from tidemark.imap import Lost
from .work import Client, Run, literal, mail, quote

GIVEN = ["lrswipte", "lrswi", "lrwi", "lri"]
LEFT = ["", "l", "lr"]
OPEN, SHUT = 0.15, 0.1     # seconds, at most
GUESTS = 2                 # sessions of each


class Door:
    """One mailbox, its host and its guest."""

    def __init__(self, number: int, guest: str) -> None:
        self.number, self.guest = number, guest
        self.box: Optional[str] = None
        self.made = 0


class Host(Client):
    workload = "rights"

    def __init__(self, run: Run, number: int, door: Door) -> None:
        super().__init__(run, number)
        self.name = "host-%d" % number
        self.account = run.target.accounts[0]
        self.door = door
        self.is_open = False

    def step(self) -> None:
        if self.door.box is None:
            self.make()
        elif self.is_open:
            self.show_out()
        else:
            self.let_in()

    def make(self) -> None:
        """A new mailbox, with two messages."""
        self.door.made += 1
        box = self.run.box("rights-%d-%d" % (self.door.number, self.door.made))
        for command in (["CREATE " + self.path(box)],
                        *(["APPEND %s " % self.path(box), literal(self.run, mail("right-%d" % k))]
                          for k in range(2))):
            if not self.do("make", box, *command)[1].ok:
                return
        self.door.box = box

    def set_rights(self, rights: str) -> bool:
        """True if it was answered OK."""
        who = self.door.guest
        r = self.do("setacl", self.door.box, "SETACL %s %s %s" % (
            self.path(self.door.box), quote(who), quote(rights)), who=who, rights=rights)[1]
        return bool(r.ok)

    def let_in(self) -> None:
        try:
            self.is_open = self.set_rights(self.rng.choice(GIVEN))
        except Lost:
            # It may come to pass at any later time: nothing can be said of this mailbox any more.
            self.door.box = None
            raise
        self.run.over.wait(self.rng.uniform(0, OPEN))

    def show_out(self) -> None:
        if not self.set_rights(self.rng.choice(LEFT)):
            return
        self.is_open = False
        self.look()
        self.run.over.wait(self.rng.uniform(0, SHUT))
        self.look()

    def look(self) -> None:
        high = self.select(self.door.box, verb="EXAMINE", kind="examine")[0]["facts"].get("high")

        def note(op: Any, r: Any) -> None:
            op["messages"] = sorted([u, f] for u, f, _ in op["told"] if f is not None)
            op["told"] = []
        self.do("look", self.door.box, "UID FETCH 1:* (FLAGS)", high=high, note=note)


class Guest(Client):
    workload = "rights"

    def __init__(self, run: Run, number: int, door: Door) -> None:
        super().__init__(run, number)
        self.name = "guest-%d" % number
        self.account = door.guest
        self.door = door
        self.selected: Optional[str] = None
        self.count = 0

    def opened(self) -> None:
        self.selected = None

    def step(self) -> None:
        box = self.door.box
        if box is None:
            self.run.over.wait(0.01)
        elif self.selected != box or self.rng.random() < 0.1:
            self.rng.choice([self.enter, self.enter, self.append, self.status])(box)
        else:
            self.rng.choice([self.store, self.store, self.append, self.status, self.fetch])(box)

    def enter(self, box: str) -> None:
        self.selected = None
        if self.do("select", box, "SELECT " + self.path(box))[1].ok:
            self.selected = box

    def append(self, box: str) -> None:
        self.count += 1
        self.do("append", box, "APPEND %s " % self.path(box),
                literal(self.run, mail("%s-%d" % (self.name, self.count))))

    def store(self, box: str) -> None:
        r = self.do("store", box, "UID STORE %d %sFLAGS.SILENT (%s)" % (
            self.rng.choice([1, 2]), self.rng.choice("+-"), self.name))[1]
        if r.code == "READ-ONLY":
            self.selected = None  # and comes in again, in case that more is allowed now

    def fetch(self, box: str) -> None:
        self.do("fetch", box, "UID FETCH 1:2 (FLAGS)")


def make_clients(run: Run, n: int) -> List[Client]:
    """Half as many doors as clients were asked for."""
    guests = run.target.accounts[1:]
    out: List[Client] = []
    for k in range(max(1, n // 2)):
        door = Door(k, guests[k % len(guests)])
        out += [Host(run, k, door)]
        out += [Guest(run, GUESTS * k + j, door) for j in range(GUESTS)]
    return out
