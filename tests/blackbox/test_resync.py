"""Nothing is lost, whenever the connection breaks (RFC 7162 3.2, 6; V6).

Several clients, of one person or of several who share it, work on one mailbox at the same time,
pipelined, and each follows section 6 to the letter: it keeps the flags it was told, and after
every tagged response the HIGHESTMODSEQ that the section has it compute. At any moment, also in the
middle of a response, a connection breaks. Then the client resynchronises with that one number and
must know all that is true of the messages it knows. The seed is printed; repeat with --seed,
TIDEMARK_STEPS makes it longer.
"""
import os
import random
import select

import pytest

from lib.imapc import Client, Lit, parse_set
from lib.mails import simple_mail
from lib.variants import slow

pytestmark = [pytest.mark.needs("QRESYNC"), pytest.mark.tidemark_only]

STEPS = int(os.environ.get("TIDEMARK_STEPS", "400"))
FLAGS = [r"\Seen", r"\Flagged", r"\Answered", r"\Deleted", "red", "$blue"]
LONG = ["a-keyword-that-makes-the-answers-long-and-the-frames-full-%d" % k for k in range(3)]
PIPELINE = 6
MANY = 1000  # from here on all is done to all, in answers of many frames
TOP = 2**63 - 1


def ranges(uids):
    return ",".join(str(u) for u in uids)


class Wire(Client):
    """Every response goes to `hear` with the command that runs, before anything else sees it."""

    hear = None

    def read_response(self):
        running = self.pending[0] if self.pending else None
        r = super().read_response()
        if self.hear:
            self.hear(r, running)
        return r


class Replica:
    """A client program: its cache outlives its connections. `home` is before the names of the
    mailboxes, if they are somebody else's."""

    def __init__(self, name, server, account, rng, qresync, home=""):
        self.name, self.server, self.account = name, server, account
        self.inbox, self.other = '"%sINBOX"' % home, '"%st"' % home
        self.rng, self.qresync = rng, qresync
        self.cache = {}         # uid -> flags as they must be
        self.high = None        # what section 6 has the client compute
        self.validity = None
        self.c = None
        self.trail = []
        self.by_number = False  # for a while: then expunges are held
        self.forget()

    def forget(self):
        self.view = []          # number -> UID or None
        self.code = None        # the last [HIGHESTMODSEQ] since the last tagged response
        self.most = 0           # the highest MODSEQ since then
        self.floor = 0          # no code may be lower while the mailbox is selected
        self.ops = {}           # tag -> (sign, flags) of a STORE under way
        self.idling = None

    # --- hearing

    def hear(self, r, running):
        self.trail.append(r)
        if r.kind == "+":
            return None
        if r.kind != "*":
            return self.hear_tag(r)
        if r.name == "OK" and r.code == "HIGHESTMODSEQ":
            self.code = r.code_args[0]
        elif r.name == "OK" and r.code == "UIDVALIDITY":
            self.seen_validity = r.code_args[0]
        elif r.name == "EXISTS":
            assert r.number >= len(self.view), (r, self.view)
            self.view += [None] * (r.number - len(self.view))
        elif r.name == "EXPUNGE":
            self.cache.pop(self.view.pop(r.number - 1), None)
        elif r.name == "VANISHED":
            self.hear_vanished(r)
        elif r.name == "FETCH":
            self.hear_fetch(r, running)
        elif r.name in ("SEARCH", "ESEARCH"):
            self.hear_search(r)
        elif r.name == "STATUS":
            self.hear_status(r)
        return None

    def hear_search(self, r):
        values = [v for v in r.values if isinstance(v, list)] + [
            ["MODSEQ", b] for a, b in zip(r.values, r.values[1:]) if a == "MODSEQ"]
        for v in values:
            if str(v[0]).upper() == "MODSEQ":
                self.most = max(self.most, v[1])

    def hear_status(self, r):
        facts = dict(zip(r.values[1][::2], r.values[1][1::2]))
        name = r.values[0] if isinstance(r.values[0], str) else r.values[0].decode()
        if name == self.inbox.strip('"') and "HIGHESTMODSEQ" in facts:
            self.most = max(self.most, facts["HIGHESTMODSEQ"])

    def hear_vanished(self, r):
        earlier = isinstance(r.values[0], list)
        for uid in parse_set(r.values[-1]):
            self.cache.pop(uid, None)
            if not earlier:
                del self.view[self.place(uid)]

    def place(self, uid):
        if uid in self.view:
            return self.view.index(uid)
        for i, known in enumerate(self.view):
            if known is None and not any(v and v < uid for v in self.view[i:]) and not any(
                    v and v > uid for v in self.view[:i]):
                return i
        raise AssertionError("VANISHED %d, which is not in %r" % (uid, self.view))

    def hear_fetch(self, r, running):
        uid = r.items.get("UID", self.view[r.number - 1])
        assert self.view[r.number - 1] in (None, uid), (r, self.view)
        assert "UID" in r.items or not {"FLAGS", "MODSEQ"} <= set(r.items), r
        self.view[r.number - 1] = uid
        if "MODSEQ" in r.items:
            self.most = max(self.most, r.items["MODSEQ"][0])
        if "FLAGS" in r.items:
            assert "MODSEQ" in r.items, r
            self.cache[uid] = set(r.items["FLAGS"]) - {r"\Recent"}
        elif running and running[0] in self.ops and "MODSEQ" in r.items:
            self.predict(uid, *self.ops[running[0]])

    def predict(self, uid, sign, flags):
        """.SILENT: the client knows what its own STORE made of what it knew."""
        if uid in self.cache:
            have = self.cache[uid]
            self.cache[uid] = {"+": have | flags, "-": have - flags, "": set(flags)}[sign]

    def hear_tag(self, r):
        if r.code == "HIGHESTMODSEQ":
            self.code = r.code_args[0]
        if self.code is not None:
            assert self.code >= self.floor, "HIGHESTMODSEQ fell from %d: %r" % (self.floor, r)
            self.high = self.floor = self.code
        elif self.high is not None and self.most > self.high:
            self.high = self.most
        self.code, self.most = None, 0
        self.ops.pop(r.kind, None)

    # --- connections

    def connect(self):
        self.forget()
        self.c = Wire(self.server.host, self.server.ports["imap"])
        self.c.login(self.account.name, self.account.password)
        self.c.okay("ENABLE " + ("QRESYNC" if self.qresync else "CONDSTORE"))
        self.c.hear = self.hear

    def params(self):
        if self.high is None or not self.qresync:
            return "(CONDSTORE)"
        known = ""
        if self.cache and self.rng.random() < 0.5:
            known = " %d:%d" % (1, max(self.cache))
        return "(QRESYNC (%d %d%s))" % (self.validity, self.high, known)

    def open(self):
        """Connect and resynchronise; what the cache holds must then be true."""
        self.connect()
        since = self.high
        how = self.rng.choice(["select", "select", "fetch"]) if since else "select"
        verb = self.rng.choice(["SELECT", "SELECT", "EXAMINE"]) if how == "select" else "SELECT"
        self.c.okay("%s %s %s" % (verb, self.inbox,
                                  self.params() if how == "select" else "(CONDSTORE)"))
        self.validity = self.seen_validity
        if since and self.qresync and how == "fetch":
            self.c.okay("UID FETCH 1:* (FLAGS) (CHANGEDSINCE %d VANISHED)" % since)
        elif since and not self.qresync:
            self.c.okay("UID FETCH 1:* (FLAGS) (CHANGEDSINCE %d)" % since)
            there = self.c.okay("UID SEARCH ALL").search()
            assert len(there) <= len(self.view)  # what came while it searched is behind them
            self.view[:len(there)] = there
            self.cache = {u: f for u, f in self.cache.items() if u in there}
        return self

    def learn(self):
        """Which UID stands where, and the flags of what is new."""
        while None in self.view:
            self.c.okay("NOOP")
            self.c.okay("FETCH 1:* (UID)") if self.view else None
        new = [u for u in self.view if u not in self.cache]
        if new:
            self.c.okay("UID FETCH %s (FLAGS)" % ranges(new))

    def cut(self):
        """The connection breaks, with whatever was on its way."""
        for _ in range(self.rng.choice([0, 1, 2, 3, len(self.view) // 2])):
            if self.c.pending and not self.idling:
                self.c.sort_in(self.c.read_response())
        self.c.close()

    # --- working

    def send(self, *parts, op=None):
        tag = self.c.send(*parts)
        if op:
            self.ops[tag] = op
        return tag

    def some_uids(self):
        uids = [u for u in self.view if u] or [1]
        if len(uids) > MANY:
            return self.rng.choice(["1:*", "%d:*" % self.rng.choice(uids[:20])])
        some = self.rng.sample(uids, min(len(uids), self.rng.randrange(1, 4)))
        form = self.rng.randrange(8)
        if form == 0:
            return "%d:*" % self.rng.choice(uids)
        if form == 1:
            return "1:%d" % self.rng.choice(uids)
        if form == 2:
            return ranges(some) + ",4000:4001"
        return ranges(some)

    def some_numbers(self):
        if not self.view:
            return "1"
        if len(self.view) > MANY:
            return self.rng.choice(["1:*", "%d:*" % self.rng.randrange(1, 20)])
        return ",".join(str(self.rng.randrange(1, len(self.view) + 1)) for _ in range(2))

    def flags(self):
        if len(self.view) > MANY:  # else all are soon deleted
            return set(self.rng.sample(FLAGS[:3] + LONG, self.rng.randrange(1, 3)))
        return set(self.rng.sample(FLAGS, self.rng.randrange(1, 3)))

    def work(self):
        weights = [(self.store, 8), (self.fetch, 4), (self.search, 2), (self.append, 2),
                   (self.expunge, 3), (self.copy, 1), (self.plain, 3), (self.idle, 1)]
        if self.rng.random() < 0.1:
            self.by_number = not self.by_number
        if self.by_number:
            weights = weights[:3]
        what = self.rng.choices([w for w, _ in weights], [n for _, n in weights])[0]
        what()

    def store(self):
        uid = self.rng.random() < 0.5 and not self.by_number
        sign, flags = self.rng.choice("+-+-+") if self.rng.random() < 0.8 else "", self.flags()
        silent = self.rng.choice(["", ".SILENT"])
        cond = ""
        if self.rng.random() < 0.4:
            cond = " (UNCHANGEDSINCE %d)" % self.rng.choice([self.high, self.high, TOP, 0])
        self.send("%sSTORE %s%s %sFLAGS%s (%s)" % (
            "UID " if uid else "", self.some_uids() if uid else self.some_numbers(), cond, sign,
            silent, " ".join(flags)), op=(sign, flags) if silent else None)

    def fetch(self):
        items = self.rng.choice(["(FLAGS)", "(UID)", "(MODSEQ)", "(UID FLAGS MODSEQ)", "BODY[]",
                                 "(BODY[HEADER] FLAGS)", "(RFC822.SIZE)"])
        since = self.rng.choice([0, self.high, self.high, TOP])
        lines = ["FETCH %s %s" % (self.some_numbers(), items), "FETCH 1:* %s" % items,
                 "FETCH 1:* %s (CHANGEDSINCE %d)" % (items, since)]
        if not self.by_number:
            lines += ["UID FETCH %s %s" % (self.some_uids(), items), "UID FETCH 1:* %s" % items,
                      "UID FETCH 1:* %s (CHANGEDSINCE %d)" % (items, since)]
        if self.qresync and not self.by_number:
            lines += ["UID FETCH 1:* (FLAGS) (CHANGEDSINCE %d VANISHED)" % since]
        self.send(self.rng.choice(lines))

    def search(self):
        lines = ["SEARCH ALL", "SEARCH MODSEQ %d" % self.high, "UID SEARCH 1:2 MODSEQ 1",
                 "SEARCH RETURN (COUNT) SEEN"]
        if not self.by_number:
            lines += ["UID SEARCH ALL", "UID SEARCH RETURN (MAX) MODSEQ 1"]
        self.send(self.rng.choice(lines))

    def append(self):
        self.send("APPEND %s (%s) " % (self.inbox, " ".join(self.flags() - {r"\Deleted"})),
                  Lit(simple_mail(), plus=True))

    def expunge(self):
        self.send(self.rng.choice(["EXPUNGE", "UID EXPUNGE " + self.some_uids()]))

    def copy(self):
        self.send(self.rng.choice([
            "COPY %s %s" % (self.some_numbers(), self.inbox),
            "UID COPY %s %s" % (self.some_uids(), self.inbox),
            "MOVE %s %s" % (self.some_numbers(), self.other),
            "UID MOVE %s %s" % (self.some_uids(), self.other),
            "UID MOVE %s %s" % (self.some_uids(), self.inbox)]))

    def plain(self):
        self.send(self.rng.choice(["NOOP", "CHECK",
                                   "STATUS %s (HIGHESTMODSEQ MESSAGES)" % self.inbox,
                                   "STATUS %s (HIGHESTMODSEQ)" % self.other, "LIST \"\" *",
                                   "LIST \"\" * RETURN (STATUS (HIGHESTMODSEQ))"]))

    def idle(self):
        self.idling = self.send("IDLE")

    # --- time goes on

    def is_full(self):
        return len(self.c.pending) >= PIPELINE or self.idling

    def read_some(self):
        for _ in range(self.rng.randrange(1, 5)):
            if not self.c.pending or (self.idling and not self.has_bytes()):
                return
            self.take(self.c.read_response())

    def has_bytes(self):
        return b"\r\n" in self.c.buf or bool(select.select([self.c.sock], [], [], 0)[0])

    def take(self, r):
        if r.kind != "+":
            self.c.sort_in(r)

    def drain(self):
        if self.idling:
            while self.c.pending[0][0] != self.idling:
                self.take(self.c.read_response())
            self.c.send_raw(b"DONE\r\n")
        while self.c.pending:
            self.take(self.c.read_response())
        self.idling = None
        self.c.done.clear()


class Run:
    """`guests` are others who share the mailbox; the clients are of all in turn."""

    def __init__(self, server, account, rng, clients, guests=()):
        people = [account, *guests]
        self.rng, self.server = rng, server
        self.replicas = [Replica("r%d" % k, server, people[k % len(people)], rng, k % 3 != 2,
                                 "Other Users/%s/" % account.name if k % len(people) else "")
                         for k in range(clients)]
        for r in self.replicas:
            r.open()
            r.learn()

    def step(self):
        r = self.rng.choice(self.replicas)
        what = self.rng.random()
        if what < 0.6 and not r.is_full():
            r.work()
        elif what < 0.93:
            r.read_some() if not r.idling or self.rng.random() < 0.7 else r.drain()
        else:
            r.cut()
            r.open()
            r.learn()

    def truth(self):
        """What each person sees."""
        return {r.account.name: self.truth_of(r) for r in self.replicas}

    def truth_of(self, r):
        """(HIGHESTMODSEQ, uid -> flags) of the mailbox."""
        with Client(self.server.host, self.server.ports["imap"]) as c:
            c.login(r.account.name, r.account.password)
            high = c.okay("EXAMINE " + r.inbox).codes()["HIGHESTMODSEQ"]
            return high, {u: set(i["FLAGS"]) - {r"\Recent"}
                          for u, i in c.okay("UID FETCH 1:* (FLAGS)").by_uid().items()}

    def verify(self):
        """Nobody writes: all who listen know all, and half of them once more by resynchronising
        from the middle of what they were doing."""
        cut = [r for r in self.replicas if self.rng.random() < 0.5]
        for r in cut:
            r.read_some()
            r.cut()
        for r in self.replicas:
            if r not in cut:
                r.drain()
        for r in cut:
            r.open()
        while True:
            before = self.truth()
            wrong = [x for x in (self.compare(r, before[r.account.name][1])
                                 for r in self.replicas) if x]
            if self.truth() == before:  # else commands of cut connections were still running
                break
        assert not wrong, "\n".join(wrong)
        for r in self.replicas:
            r.learn()

    def compare(self, r, truth):
        resynced = r.trail[-60:]
        r.c.okay("NOOP")
        wrong = {u: (f, truth.get(u)) for u, f in r.cache.items() if truth.get(u) != f}
        return wrong and "%s believes (uid: believed, true) %r, high %s\n%s" % (
            r.name, wrong, r.high, "\n".join(map(repr, resynced)))


def go(run):
    try:
        for i in range(STEPS):
            run.step()
            if i % 40 == 39:
                run.verify()
        run.verify()
    finally:
        for r in run.replicas:
            r.c.close()


@pytest.mark.parametrize("k", [0, *slow(1, 2)])
def test_whoever_is_cut_off_loses_nothing(server, connect, account, fill, seed, k):
    c = connect(account)
    c.okay("CREATE t")
    fill(c, "INBOX", 8)
    go(Run(server, account, random.Random(seed * 8 + k), 4))


@pytest.mark.ci
def test_nor_does_any_of_several_people(server, connect, account, new_account, fill, seed):
    c = connect(account)
    c.okay("CREATE t")
    fill(c, "INBOX", 8)
    guests = [new_account() for _ in range(3)]
    for guest in guests:
        c.okay("SETACL INBOX %s lrswite" % guest.name)
        c.okay("SETACL t %s lrswi" % guest.name)
    go(Run(server, account, random.Random(seed), 6, guests))


@pytest.mark.slow
@pytest.mark.thorough
def test_long_answers_are_cut_off_anywhere(server, connect, account, seed):
    """Changes and data of many messages, which come in several frames."""
    rng = random.Random(seed)
    c = connect(account)
    c.okay("CREATE t")
    for _ in range(3):
        c.okay(*["APPEND INBOX"] + [" ", Lit(b"Subject: x\r\n\r\n", plus=True)] * 500)
    c.okay("EXAMINE INBOX")
    run = Run(server, account, rng, 3)
    try:
        for i in range(45):
            run.step()
            if i % 15 == 14:
                run.verify()
    finally:
        for r in run.replicas:
            r.c.close()
