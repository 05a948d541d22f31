"""ledger.py: one account in each partition, a client that changes it all the time, and a ledger of
what it was answered.

What was answered OK must be there, once, with the modseq that was told; what was answered NO must
not; what was under way when a connection broke may be. Each change is one step of HIGHESTMODSEQ, so
an op that took effect twice shows there, too.
"""
import math
import os
import random
import re
import threading
import time

from lib.imapc import Closed, Lit, ProtocolError

PAUSE = 0.05           # seconds between the changes of a client, at first
PAUSE_GROWS = 0.001    # ... and by so much each time: who is slow shall not have ever more to copy
SESSION_LIMIT = 75.0   # ... a command may take: the server's deadline is 30 s, a node may pause
AGAIN = 0.2            # ... until somebody connects again
LARGEST = 12 * 1024    # bytes of a mail
KEPT = 50              # mails that stay after a check
DONE = "$done"
SUBJECT = re.compile(rb"Subject: (\S+)")


class Refused(AssertionError):
    """A tagged NO: it did not happen."""


class Broken(AssertionError):
    """A promise."""


def opaque_mail(subject, size):
    """Returns a message that compresses too little to spare a disk. Its body is not text, because
    a busy node merges its search index late: the words of expunged messages would enlarge each
    snapshot, until it exceeds the tests' time limits."""
    return b"Subject: %s\r\nContent-Type: application/octet-stream\r\n\r\n%s\r\n" % (
        subject.encode(), os.urandom(size // 2).hex().encode())


class Box:
    """The INBOX of one account. `lock` is held for moments only."""

    def __init__(self, account, partition):
        self.account, self.partition = account, partition
        self.lock = threading.Lock()
        self.count = 0       # of tokens
        self.mails = {}      # uid -> (token, modseq of its STORE or 0)
        self.maybe = set()   # tokens without an answer
        self.refused = set()
        self.checked = 0     # the highest uid that was looked at
        self.marks = (0, 0, 0)  # uidvalidity, uidnext, highestmodseq: the highest told
        self.answered = self.tried = 0  # changes since `base`, a HIGHESTMODSEQ
        self.base = None
        self.problems = []   # what anybody was told that cannot be

    def must(self, so, text):
        """Whoever sees that it is not, ledger.stop() tells it."""
        if not so:
            self.problems.append("%s of partition %d: %s" % (
                self.account.name, self.partition, text))
            raise Broken(self.problems[-1])

    def token(self):
        with self.lock:
            self.count += 1
            return "%s.%d" % (self.account.name, self.count)

    def change(self, c, *command):
        """A command that is one change, if it is answered OK."""
        with self.lock:
            self.tried += 1
        r = c.cmd(*command)
        with self.lock:
            if r.ok:
                self.answered += 1
            else:
                self.tried -= 1
        if not r.ok:
            raise Refused("%s of partition %d: %r" % (self.account.name, self.partition, r.tagged))
        return r

    def append(self, c, size):
        """One mail; its uid."""
        token, known = self.token(), self.marks
        mail = opaque_mail(token, size)
        with self.lock:
            self.maybe.add(token)
        try:
            r = self.change(c, "APPEND INBOX ", Lit(mail, plus=True))
        except Refused:
            with self.lock:
                self.maybe.discard(token)
                self.refused.add(token)
            raise
        validity, uid = (int(x) for x in r.codes()["APPENDUID"])
        self.must(uid >= known[1], "uid %d was given after UIDNEXT was %d" % (uid, known[1]))
        with self.lock:
            self.maybe.discard(token)
            self.mails[uid] = (token, 0)
            self.saw(validity, uid + 1, 0)
        return uid

    def saw(self, validity, uidnext, modseq):
        """Somebody was told: never lower again. The lock is held."""
        v, u, m = self.marks
        self.must(v in (0, validity), "UIDVALIDITY was %d, is %d" % (v, validity))
        self.marks = (validity, max(u, uidnext), max(m, modseq))

    def store(self, c, uid):
        """Only if it is still as it was seen, which it is: nobody else changes it."""
        found, known = c.okay("UID FETCH %d (MODSEQ)" % uid).by_uid(), self.marks
        self.must(uid in found, "uid %d was answered OK, and FETCH does not find it" % uid)
        before = found[uid]["MODSEQ"][0]
        r = self.change(c, "UID STORE %d (UNCHANGEDSINCE %d) +FLAGS (%s)" % (uid, before, DONE))
        self.must("MODIFIED" not in r.codes(), "uid %d is newer than %d: %r" % (uid, before, r))
        after = r.by_uid()[uid]["MODSEQ"][0]
        self.must(after > known[2], "a STORE has modseq %d after %d was told" % (after, known[2]))
        with self.lock:
            self.mails[uid] = (self.mails[uid][0], after)
            self.saw(self.marks[0], 0, after)

    def round(self, c, size):
        """What this is all for: a SELECT, an APPEND, a conditional STORE."""
        self.look(c)
        self.store(c, self.append(c, size))

    def look(self, c):
        """The numbers of a SELECT: none is older than what anybody was told before it."""
        known = self.marks
        codes = c.select().codes()
        found = tuple(int(codes[k][0]) for k in ("UIDVALIDITY", "UIDNEXT", "HIGHESTMODSEQ"))
        self.must(found[1] >= known[1] and found[2] >= known[2],
                  "SELECT told %s after %s was known" % (found, known))
        with self.lock:
            self.saw(*found)
        return found

    # ---- when nobody changes anything

    def check(self, c):
        """Everything that was answered, through this client."""
        now = self.look(c)
        if self.base is not None:
            steps = now[2] - self.base
            assert self.answered <= steps <= self.tried, (
                "%s: %d changes were answered OK and %d sent; HIGHESTMODSEQ has risen by %d" % (
                    self.account.name, self.answered, self.tried, steps))
        self.check_uids(c)
        self.check_mails(c)
        self.trim(c)
        self.base, self.answered, self.tried = self.look(c)[2], 0, 0

    def check_uids(self, c):
        there = set(c.okay("UID SEARCH ALL").search())
        lost = {u for u in self.mails if u not in there}
        assert not lost, "%s of partition %d lost what was answered OK: uids %s" % (
            self.account.name, self.partition, sorted(lost)[:20])

    def check_mails(self, c):
        """Those that came since the last time."""
        r = c.okay("UID FETCH %d:* (FLAGS MODSEQ BODY.PEEK[HEADER.FIELDS (SUBJECT)])" % (
            self.checked + 1))
        found = {u: i for u, i in r.by_uid().items() if u > self.checked}
        seen = set()
        for uid, items in found.items():
            token = SUBJECT.search(items["BODY[HEADER.FIELDS (SUBJECT)]"]).group(1).decode()
            known, modseq = self.mails.get(uid, (None, 0))
            assert known == token or (known is None and token in self.maybe), (
                "uid %d of %s is %s, was answered to be %s%s" % (
                    uid, self.account.name, token, known,
                    ", and that was refused" if token in self.refused else ""))
            assert token not in seen, "%s is there twice" % token
            assert not modseq or (DONE in items["FLAGS"] and items["MODSEQ"][0] == modseq), (
                "%s: a STORE was answered with modseq %d, there is %s" % (token, modseq, items))
            seen.add(token)
            self.mails[uid] = (token, modseq)
        self.checked = max(found, default=self.checked)
        self.maybe, self.refused = set(), set()

    def trim(self, c):
        """Every new node would get a copy of what was checked long ago."""
        old = sorted(self.mails)[:-KEPT]
        if old:
            c.okay("UID STORE %d:%d +FLAGS.SILENT (\\Deleted)" % (old[0], old[-1]))
            c.okay("EXPUNGE")
            self.mails = {u: m for u, m in self.mails.items() if u > old[-1]}


class Client(threading.Thread):
    """Changes one account all the time; when its connection breaks, through another node."""

    def __init__(self, ledger, box, seed):
        super().__init__(daemon=True)
        self.ledger, self.cluster = ledger, ledger.cluster
        self.box, self.random = box, random.Random(seed)
        self.ending = threading.Event()
        self.rounds = 0
        self.wanted = time.monotonic()  # since when it has wanted what it is not done with
        self.longest = self.late = 0.0  # seconds it waited: at all, while nothing was broken
        self.start()

    def run(self):
        while not self.ending.is_set():
            try:
                c = connect(self.cluster, self.box, self.random, SESSION_LIMIT)
                try:
                    while not self.ending.is_set():
                        self.rounds += 1
                        self.box.round(c, self.random.randint(100, LARGEST))
                        self.waited()
                        self.ending.wait(PAUSE + PAUSE_GROWS * self.rounds)
                        self.wanted = time.monotonic()
                finally:
                    c.close()
            except (Closed, Refused, OSError, IndexError):
                pass
            except Broken:
                return
            except Exception as e:
                if isinstance(e, ProtocolError) or "UNAVAILABLE" not in str(e):
                    self.box.problems.append("%s: %r" % (self.box.account.name, e))
                    return  # else it was LOGIN, SELECT or FETCH
            self.ending.wait(AGAIN)
        self.waited()

    def waited(self):
        """For a whole round, with all that was refused and all new connections on the way."""
        now = time.monotonic()
        self.longest = max(self.longest, now - self.wanted)
        self.late = max(self.late, now - max(self.wanted, self.ledger.whole_since))


def connect(cluster, box, rng, limit):
    """To any node that runs."""
    c = cluster.connect(rng.choice(cluster.up()), timeout=limit)
    try:
        c.login(box.account.name, box.account.password)
    except BaseException:
        c.close()
        raise
    return c


class Ledger:
    """All accounts. The load runs between start() and stop()."""

    def __init__(self, cluster, partitions):
        self.cluster, self.boxes, self.clients = cluster, {}, []
        self.whole_since = math.inf  # until nothing is broken on purpose any more
        while len(self.boxes) < partitions:
            a, partition = cluster.account_somewhere(known=self.boxes)
            self.boxes[partition] = Box(a, partition)

    def write_large(self, size, mails):
        """Beside what is checked, in each of two partitions. The changes count all the same,
        because an account has one mod-sequence counter (S15)."""
        for b in list(self.boxes.values())[:2]:
            c = connect(self.cluster, b, random, SESSION_LIMIT)
            b.change(c, "CREATE large")
            for _ in range(mails):
                b.change(c, "APPEND large ", Lit(opaque_mail("large", size), plus=True))
            b.change(c, "DELETE large")
            c.close()

    def start(self, seed):
        self.whole_since = math.inf
        self.clients = [Client(self, b, seed + i)
                        for i, b in enumerate(self.boxes.values())]

    def stop(self):
        """No session hangs, and none was told what cannot be."""
        for c in self.clients:
            c.ending.set()
        end = time.monotonic() + SESSION_LIMIT
        for c in self.clients:
            c.join(max(end - time.monotonic(), 0))
        hanging = [c.box.partition for c in self.clients if c.is_alive()]
        problems = [p[:600] for b in self.boxes.values() for p in b.problems]
        longest = max(c.longest for c in self.clients), max(c.late for c in self.clients)
        self.clients = []
        assert not hanging, "clients of partitions %s hang" % hanging
        assert not problems, "; ".join(problems[:3])
        return longest  # at all, and while nothing was broken

    def wait_served(self, since, limit, rng):
        """Until every partition has served somebody who came now; how long after `since` that was.
        Else it is said which ones do not."""
        waits = [Served(self.cluster, b, since + limit, rng.random()) for b in self.boxes.values()]
        for w in waits:
            w.join()
        dead = ["%d (%s)" % (w.box.partition, w.why) for w in waits if w.at is None]
        assert not dead, "%d partitions do not serve %g s after the failure's end: %s" % (
            len(dead), limit, "; ".join(dead[:4]))
        return max(w.at for w in waits) - since

    def check(self, rng):
        for b in self.boxes.values():
            c = connect(self.cluster, b, rng, SESSION_LIMIT)
            try:
                b.check(c)
            finally:
                c.close()


class Served(threading.Thread):
    """New connections until one is served."""

    def __init__(self, cluster, box, end, seed):
        super().__init__(daemon=True)
        self.cluster, self.box, self.until = cluster, box, end
        self.random, self.at, self.why = random.Random(seed), None, "nobody to connect to"
        self.start()

    def run(self):
        while (left := self.until - time.monotonic()) > 0:
            try:
                c = connect(self.cluster, self.box, self.random, left)
                try:
                    self.box.round(c, 100)
                    self.at = time.monotonic()
                    return
                finally:
                    c.close()
            except (AssertionError, OSError, IndexError) as e:
                self.why = str(e)[:300]
                time.sleep(AGAIN)
