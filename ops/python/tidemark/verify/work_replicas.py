"""work_replicas.py: writers change a mailbox, replicas follow it by QRESYNC with breaks at random.

Now and then the writers rest ("round"), every replica follows once more, and the judge reads the
whole mailbox before and after: if both are the same, every replica must equal it.

Ops of replicas: resync (SELECT with QRESYNC), catch-up (SELECT, then UID FETCH CHANGEDSINCE
VANISHED), learn (flags of new messages), poll (NOOP), idle; heard (see replica.py), high,
validity, next and all (the first time: every message); last: the round it is the last op of;
broken: the replica hung up in the middle by itself.
Ops of writers: store {uids}, append, expunge {uids}. The judge: truth {round, high, messages:
[[uid, flags]]}.
"""
import threading

from .history import UNKNOWN
from .replica import Replica, heard
from .work import Client, Lost, literal, mail, select_facts
from .wire import how_it_ended

BOX = "replicas"
FLAGS = ["\\flagged", "\\seen", "k1", "k2"]
FEWEST, MOST = 8, 40
ROUND = 4.0          # seconds between two rounds
BREAK = 0.12         # how often a replica's connection breaks, per op


class Rounds:
    """Brings writers and replicas to rest, and lets them go on."""

    def __init__(self):
        self.resting = threading.Event()
        self.number = 0
        self.lock = threading.Lock()
        self.writers = self.replicas = 0     # that live
        self.rested = set()                  # names of those at rest in this round

    def rest(self, name, number):
        """It rests in round `number`, which may be over already."""
        with self.lock:
            if number == self.number:
                self.rested.add(name)

    def all_rest(self):
        with self.lock:
            return len(self.rested) >= self.writers + self.replicas


class Writer(Client):
    workload = BOX

    def __init__(self, run, number, rounds):
        super().__init__(run, number)
        self.name = "writer-%d" % number
        self.account = run.target.accounts[(number + 1) % len(run.target.accounts)]
        self.box = run.box(BOX)
        self.rounds = rounds
        self.there = []
        self.count = 0

    def opened(self):
        self.select(self.box, "(CONDSTORE)")
        self.look()

    def look(self):
        self.there = sorted(self.do("search", self.box, "UID SEARCH ALL",
                                    first="NOOP")[1].search())

    def step(self):
        if self.rounds.resting.is_set():
            self.rounds.rest(self.name, self.rounds.number)
            return self.run.over.wait(0.01)
        what = self.rng.random()
        if len(self.there) < FEWEST or (what < 0.25 and len(self.there) < MOST):
            self.append()
        elif what < 0.4:
            self.expunge()
        elif what < 0.9:
            self.store()
        else:
            self.look()
        return self.run.over.wait(self.rng.uniform(0, 0.01))

    def append(self):
        self.count += 1
        r = self.do("append", self.box, "APPEND %s (%s) " % (
            self.path(self.box), self.rng.choice(FLAGS)),
            literal(self.run, mail("%s-%d" % (self.name, self.count))))[1]
        if r.code == "APPENDUID":
            self.there.append(r.code_args[1])
        else:
            self.look()

    def store(self):
        uids = self.rng.sample(self.there, min(len(self.there), self.rng.choice([1, 1, 2, 5])))
        self.do("store", self.box, "UID STORE %s %sFLAGS.SILENT (%s)" % (
            ",".join(map(str, sorted(uids))), self.rng.choice("+-"), self.rng.choice(FLAGS)),
            uids=uids)

    def expunge(self):
        uids = self.rng.sample(self.there, min(len(self.there), self.rng.choice([1, 1, 3])))
        text = ",".join(map(str, sorted(uids)))
        self.do("store", self.box, "UID STORE %s +FLAGS.SILENT (\\Deleted)" % text,
                uids=uids)
        if "UIDPLUS" in self.run.target.capabilities:
            self.do("expunge", self.box, "UID EXPUNGE " + text, uids=uids)
        else:
            self.do("expunge", self.box, "EXPUNGE", uids=uids)
        self.there = [u for u in self.there if u not in uids]


class Follower(Client):
    workload = BOX
    is_in_last_round = True
    leave = 0.0  # it breaks by itself

    def __init__(self, run, number, rounds):
        super().__init__(run, number)
        self.name = "replica-%d" % number
        self.box = run.box(BOX)
        self.rounds = rounds
        self.replica = Replica()
        self.round = 0

    def opened(self):
        r = self.conn.cmd("ENABLE QRESYNC")
        if not r.ok:
            raise Lost("ENABLE: " + r.text)
        self.follow_anew()

    def step(self):
        if self.rounds.resting.is_set():
            return self.rest()
        if self.rng.random() < BREAK:
            self.hang_up()
            self.run.over.wait(self.rng.uniform(0, 0.1))
            return None
        if self.rng.random() < 0.8:
            self.take("poll", "NOOP")
        else:
            self.idle()
        self.learn()
        return self.run.over.wait(self.rng.uniform(0, 0.03))

    def rest(self):
        """Once in a round: half of them by polling, half by resynchronising."""
        if self.round != self.rounds.number:
            number = self.rounds.number
            if self.rng.random() < 0.5:
                self.hang_up()
                self.connect()
                self.opened()
            else:
                self.take("poll", "NOOP")
            self.learn(always=True, last=number)
            self.round = number
        self.rounds.rest(self.name, self.round)
        return self.run.over.wait(0.01)

    # --- one op, heard as it comes, and sometimes broken in the middle

    def take(self, kind, command, **fields):
        """The op; its Result is in the record only."""
        op = self.begin(kind, self.box, command)
        op.update(fields)
        stop_after = self.rng.choice([0, 1, 2, 5, 20]) if (
            self.rng.random() < BREAK / 2 and "last" not in fields) else None
        got, tagged = [], None
        try:
            tag = self.conn.send(command)
            while tagged is None:
                if stop_after is not None and len(got) >= stop_after:
                    op["broken"] = True
                    raise Lost("broken on purpose")
                r = self.conn.response()
                if r.kind == tag:
                    tagged = r
                else:
                    got.append(r)
        except Lost as e:
            op["why"] = how_it_ended(got, e)
            self.record(op, got, None)
            raise
        self.conn.pending.clear()
        got.append(tagged)
        return self.record(op, got, tagged)

    def record(self, op, got, tagged):
        op["heard"] = heard(got)
        status = UNKNOWN if tagged is None else tagged.name
        if op["k"] in ("resync", "select"):
            op["facts"] = select_facts(Codes(got))
            for name in ("validity", "next", "high"):
                op[name] = op["facts"].get(name)
            if status == "OK" and None in (op["validity"], op["next"], op["high"]):
                status = "NO"  # NOMODSEQ: nothing can be followed
        if tagged is not None and tagged.code:
            op["code"] = " ".join(map(str, [tagged.code] + tagged.code_args))[:80]
        self.end(op, status)
        self.replica.take(op)
        if status not in ("OK", UNKNOWN):
            raise Lost("%s: %s" % (op["cmd"], tagged.text))
        return op

    def follow_anew(self):
        """After a break: from what is known to what is there."""
        mine = self.replica
        verb = self.rng.choice(["SELECT", "SELECT", "EXAMINE"])
        if mine.high is None:
            op = self.take("select", "%s %s (CONDSTORE)" % (verb, self.path(self.box)))
            self.take("catch-up", "UID FETCH 1:* (FLAGS MODSEQ)", high=op["high"],
                      validity=op["validity"], next=op["next"], all=True)
        elif self.rng.random() < 0.7:
            known = " 1:%d" % max(mine.cache) if mine.cache and self.rng.random() < 0.5 else ""
            op = self.take("resync", "%s %s (QRESYNC (%d %d%s))" % (
                verb, self.path(self.box), mine.validity, mine.high, known), since=mine.high)
            self.check_validity(op)
        else:
            since = mine.high
            op = self.take("select", "%s %s (CONDSTORE)" % (verb, self.path(self.box)))
            self.check_validity(op)
            self.take("catch-up", "UID FETCH 1:* (FLAGS) (CHANGEDSINCE %d VANISHED)" % since,
                      high=op["high"], validity=op["validity"], next=op["next"], since=since)
        self.learn()

    def check_validity(self, op):
        if self.replica.validity not in (None, op["validity"]):
            restart = self.begin("restart", self.box, "")
            self.end(restart, "OK")
            self.replica.take(restart)
            raise Lost("another UIDVALIDITY")

    def learn(self, always=False, **fields):
        if always or self.replica.exists != len(self.replica.cache):
            self.take("learn", "UID FETCH %d:* (FLAGS RFC822.SIZE)" % (self.replica.known + 1),
                      **fields)

    def idle(self):
        op = self.begin("idle", self.box, "IDLE")
        got = []
        try:
            tag = self.conn.send("IDLE")
            r = self.conn.response()
            while r.kind == "*":
                got.append(r)
                r = self.conn.response()
            if r.kind == "+":
                self.run.over.wait(self.rng.uniform(0, 0.1))
                self.conn.send_raw(b"DONE\r\n")
                r = self.conn.response()
            while r.kind != tag:
                got.append(r)
                r = self.conn.response()
        except Lost:
            self.record(op, got, None)
            raise
        self.conn.pending.clear()
        self.record(op, got + [r], r)


class Codes:
    """Response codes of single responses, as a Result gives them."""

    def __init__(self, responses):
        self.responses = responses

    def codes(self):
        return {r.code: r.code_args for r in self.responses if r.code}


class Judge(Client):
    """Every few seconds a round."""

    workload = BOX
    leave = 0.0
    is_in_last_round = True

    def __init__(self, run, rounds):
        super().__init__(run, 0)
        self.name = "judge"
        self.box = run.box(BOX)
        self.rounds = rounds

    def live(self):
        """A round every few seconds, and one when the time is up."""
        try:
            while not self.run.time_up.wait(ROUND):
                self.try_round()
            for _ in range(20):
                if self.try_round():
                    break
        except Exception as e:
            self.run.failed.append((self.name, repr(e)))
            raise
        finally:
            self.hang_up()

    def try_round(self):
        try:
            if self.conn is None:
                self.connect()
            return self.round()
        except Lost:
            self.hang_up()
            self.run.over.wait(0.3)
            return False

    def round(self, seconds=40.0):
        """One round; true if all came to rest in it."""
        waiter = threading.Event()
        with self.rounds.lock:
            self.rounds.rested.clear()
            self.rounds.number += 1
        self.rounds.resting.set()
        try:
            while not self.writers_rest() and seconds > 0:
                seconds -= 0.01
                waiter.wait(0.01)
            self.truth()
            with self.rounds.lock:
                self.rounds.number += 1  # what replicas did before this truth does not count
                self.rounds.rested.clear()
            while not self.rounds.all_rest() and seconds > 0:
                seconds -= 0.01
                waiter.wait(0.01)
            self.truth()
        finally:
            self.rounds.resting.clear()
        return seconds > 0

    def writers_rest(self):
        with self.rounds.lock:
            return sum(n.startswith("writer") for n in self.rounds.rested) >= self.rounds.writers

    def truth(self):
        """The whole mailbox in a new session of each person."""
        for account in self.run.target.accounts:
            if account != self.account:
                self.hang_up()
                self.account = account
                self.connect()
            self.truth_of_one()

    def truth_of_one(self):
        facts = self.select(self.box, "(CONDSTORE)", verb="EXAMINE", kind="examine")[0]["facts"]

        def note(op, r):
            op["messages"] = sorted([u, f] for u, f, _ in op["told"] if f is not None)
            op["told"] = []
        self.do("truth", self.box, "UID FETCH 1:* (FLAGS MODSEQ)", round=self.rounds.number,
                high=facts.get("high"), note=note)
        self.do("unselect", None, "CLOSE")


def prepare(setup):
    box = setup.run.box(BOX)
    setup.create(box)
    for k in range(FEWEST):
        setup.put(box, "replica-%d" % k, flags=FLAGS[k % len(FLAGS)])
    return Rounds()
