"""Random commands of several sessions, compared with a model of the mailbox."""
from lib.imapc import Lit, parse_set
from lib.mails import simple_mail

SYSTEM = [r"\Seen", r"\Flagged", r"\Answered", r"\Deleted", r"\Draft"]
KEYWORDS = ["red", "green", "$blue"]


class Model:
    """uid -> set of flags: what every server must hold after the same commands."""

    def __init__(self):
        self.messages = {}
        self.modseq = {}
        self.gone = {}     # uid -> modseq of its expunge
        self.next = 1
        self.high = 1
        self.number = 1    # the account's highest: other mailboxes draw from it, too

    def draw(self):
        """The mailbox changes: it gets the account's next number."""
        self.number += 1
        self.high = self.number

    def elsewhere(self):
        """Another mailbox of the account changes."""
        self.number += 1

    def append(self, *flags):
        """Messages that come together; their UIDs."""
        self.draw()
        uids = list(range(self.next, self.next + len(flags)))
        for u, f in zip(uids, flags):
            self.messages[u] = set(f)
            self.modseq[u] = self.high
        self.next += len(flags)
        return uids

    def store(self, uids, sign, flags):
        """Which were changed."""
        after = {u: {"+": self.messages[u] | flags, "-": self.messages[u] - flags,
                     "": set(flags)}[sign] for u in uids if u in self.messages}
        changed = [u for u, f in after.items() if f != self.messages[u]]
        if changed:
            self.draw()
        for u in changed:
            self.messages[u] = after[u]
            self.modseq[u] = self.high
        return changed

    def remove(self, uids):
        uids = [u for u in uids if u in self.messages]
        if uids:
            self.draw()
        for u in uids:
            del self.messages[u], self.modseq[u]
            self.gone[u] = self.high
        return uids

    def deleted(self):
        return [u for u, f in self.messages.items() if r"\Deleted" in f]


class Session:
    """One connection, and the UIDs it was told of, in order."""

    def __init__(self, c, qresync):
        self.c = c
        self.view = []
        self.heard = {}
        self.qresync = qresync
        if qresync:
            c.okay("ENABLE QRESYNC")
        r = c.select("INBOX", "(CONDSTORE)")
        self.view = list(range(1, r.one("EXISTS").number + 1))
        self.learn_uids()

    def learn_uids(self):
        got = self.c.okay("FETCH 1:* UID") if self.view else None
        self.view = [i["UID"] for _, i in got.fetches()] if got else []

    def hear(self, r):
        """Follow EXPUNGE, VANISHED, EXISTS and FETCH as a client does."""
        for u in r.untagged:
            if u.name == "EXPUNGE":
                del self.view[u.number - 1]
            elif u.name == "VANISHED" and not isinstance(u.values[0], list):
                for uid in parse_set(u.values[0]):
                    del self.view[self.place(uid)]
            elif u.name == "EXISTS":
                grow = u.number - len(self.view)
                assert grow >= 0, (u, self.view)
                self.view += [None] * grow
            elif u.name == "FETCH":
                self.hear_fetch(u)

    def place(self, uid):
        """Where a UID stands; one that was never heard stands among those, by its neighbours."""
        if uid in self.view:
            return self.view.index(uid)
        for i, known in enumerate(self.view):
            if known is None and not any(v and v < uid for v in self.view[i:]):
                return i
        raise AssertionError((uid, self.view))

    def hear_fetch(self, u):
        known = self.view[u.number - 1]
        uid = u.items.get("UID", known)
        assert known in (None, uid), (known, u)
        self.view[u.number - 1] = uid
        if uid is not None and "FLAGS" in u.items:
            self.heard[uid] = set(u.items["FLAGS"]) - {r"\Recent"}


def pick(rng, items, most=3):
    return rng.sample(items, min(len(items), rng.randrange(1, most + 1)))


class Run:
    def __init__(self, rng, sessions, audit):
        self.rng = rng
        self.model = Model()
        self.sessions = sessions
        self.audit = audit  # only looks, once there is a mailbox to move mails to
        self.audit.okay("CREATE t")
        self.model.elsewhere()

    def step(self):
        s = self.rng.choice(self.sessions)
        what = self.rng.choice([self.append, self.store, self.store, self.store, self.fetch,
                                self.expunge, self.noop, self.search, self.conditional,
                                self.copy, self.move, self.by_number, self.read, self.claim,
                                self.vanished, self.modseq_search])
        what(s)
        self.exact()

    def exact(self):
        """Flags and mod-sequences of all messages, and the mailbox's numbers."""
        r = self.audit.okay("UID FETCH 1:* (FLAGS MODSEQ)")
        told = {u: (set(i["FLAGS"]) - {r"\Recent"}, i["MODSEQ"][0]) for u, i in r.by_uid().items()}
        assert told == {u: (f, self.model.modseq[u]) for u, f in self.model.messages.items()}
        facts = self.audit.okay("STATUS INBOX (MESSAGES UIDNEXT HIGHESTMODSEQ)").one("STATUS")
        assert facts.values[1] == ["MESSAGES", len(told), "UIDNEXT", self.model.next,
                                   "HIGHESTMODSEQ", self.model.high]

    def append(self, s):
        flags = [set(pick(self.rng, SYSTEM[:3] + KEYWORDS, 2))
                 for _ in range(self.rng.choice([1, 1, 3]))]
        parts = ["APPEND INBOX"]
        for f in flags:
            parts += [" (%s) " % " ".join(f), Lit(simple_mail(), plus=True)]
        r = s.c.okay(*parts)
        uids = self.model.append(*flags)
        assert r.code == "APPENDUID" and parse_set(r.code_args[1]) == uids
        s.hear(r)

    def live(self, s):
        return [u for u in s.view if u in self.model.messages]

    def store(self, s):
        if not self.live(s):
            return self.noop(s)
        uids = pick(self.rng, self.live(s))
        sign = self.rng.choice(["+", "-", ""])
        flags = set(pick(self.rng, SYSTEM + KEYWORDS))
        r = s.c.okay("UID STORE %s %sFLAGS%s (%s)" % (
            ",".join(map(str, uids)), sign, self.rng.choice(["", ".SILENT"]), " ".join(flags)))
        changed = self.model.store(uids, sign, flags)
        s.hear(r)
        told = r.by_uid()
        assert all(told[u]["MODSEQ"] == [self.model.high] for u in changed)
        return None

    def by_number(self, s):
        """STORE by number, also of messages that are gone and not told of: example 11."""
        if not s.view or None in s.view:
            return self.noop(s)
        numbers = [self.rng.randrange(1, len(s.view) + 1) for _ in range(3)]
        uids = {s.view[n - 1] for n in numbers}
        gone = uids - set(self.model.messages)
        sign, flags = self.rng.choice(["+", "-", ""]), set(pick(self.rng, SYSTEM + KEYWORDS))
        silent = self.rng.choice(["", ".SILENT"])
        limit = self.rng.choice([None, self.model.high, self.model.high // 2, 0, 2**63 - 1])
        r = s.c.cmd("STORE %s%s %sFLAGS%s (%s)" % (
            ",".join(map(str, numbers)), "" if limit is None else " (UNCHANGEDSINCE %d)" % limit,
            sign, silent, " ".join(flags)))
        passed = [u for u in uids - gone if limit is None or self.model.modseq[u] <= limit]
        failed = uids - gone - set(passed)
        self.model.store(passed, sign, flags)
        if failed:
            assert r.code == "MODIFIED" and r.no == bool(gone), r
            assert {s.view[n - 1] for n in parse_set(r.code_args[0])} == failed
        elif gone:
            assert r.code == "EXPUNGEISSUED" and r.ok == (silent != "" and limit is None), r
        else:
            assert r.ok and r.code != "MODIFIED", r
        told = r.by_uid()
        for u in (uids - gone) if limit is not None else []:
            assert told[u]["MODSEQ"] == [self.model.modseq[u]]
        for u in failed if limit is not None else []:
            assert set(told[u]["FLAGS"]) - {r"\Recent"} == self.model.messages[u]
        s.hear(r)
        return None

    def claim(self, s):
        """UID STORE with a condition: also what is gone and was not told is named in MODIFIED."""
        known = [u for u in s.view if u]
        if not known:
            return self.noop(s)
        uids = set(pick(self.rng, known))
        limit = self.rng.choice([self.model.high, self.model.high // 2, 0, 2**63 - 1])
        r = s.c.okay("UID STORE %s%s (UNCHANGEDSINCE %d) +FLAGS.SILENT (red)" % (
            ",".join(map(str, uids)), self.rng.choice(["", ",4000:4001"]), limit))
        passed = [u for u in uids & set(self.model.messages) if self.model.modseq[u] <= limit]
        self.model.store(passed, "+", {"red"})
        lost = uids - set(passed)
        assert (r.code == "MODIFIED") == bool(lost), (r, lost)
        assert not lost or set(parse_set(r.code_args[0])) == lost, (r, lost)
        s.hear(r)
        return None

    def copy(self, s):
        self.noop(s)
        uids = pick(self.rng, self.live(s)) if self.live(s) else [4000]
        r = s.c.okay("UID COPY %s INBOX" % ",".join(map(str, uids)))
        if uids != [4000]:
            new = self.model.append(*[set(self.model.messages[u]) for u in sorted(uids)])
            assert parse_set(r.code_args[1]) == sorted(uids) and parse_set(r.code_args[2]) == new
        s.hear(r)

    def move(self, s):
        """To another mailbox, or behind the others of the same."""
        if not self.live(s):
            return self.noop(s)
        uids = sorted(pick(self.rng, self.live(s), 2))
        target = self.rng.choice(["t", "INBOX"])
        r = s.c.okay("UID MOVE %s %s" % (",".join(map(str, uids)), target))
        assert parse_set(r.codes()["COPYUID"][1]) == uids
        if target == "INBOX":
            new = self.model.append(*[set(self.model.messages[u]) for u in uids])
            assert parse_set(r.codes()["COPYUID"][2]) == new
        else:
            self.model.elsewhere()
        self.model.remove(uids)
        assert r.codes()["HIGHESTMODSEQ"] == [self.model.high]
        s.hear(r)
        assert not set(uids) & set(s.view)
        return None

    def read(self, s):
        """A FETCH that sets \\Seen."""
        if not self.live(s):
            return self.noop(s)
        uids = pick(self.rng, self.live(s))
        r = s.c.okay("UID FETCH %s BODY[]" % ",".join(map(str, uids)))
        self.model.store(uids, "+", {r"\Seen"})
        s.hear(r)
        return None

    def vanished(self, s):
        """UID FETCH (CHANGEDSINCE m VANISHED): exactly what went and what changed after m. `*` is
        the last message of the client's view, which may be gone or may not be the last any more;
        with a fresh view there is one answer."""
        if not s.qresync:
            return self.noop(s)
        if self.rng.random() < 0.5:
            self.noop(s)
        top = self.model.next - 1
        last = [max(self.model.messages, default=0)]
        if set(s.view) != set(self.model.messages):
            last += [max((u for u in s.view if u), default=0), top]
        since, lo = self.rng.randrange(self.model.high + 2), self.rng.randrange(1, 12)
        r = s.c.okay("UID FETCH %d:* (UID) (CHANGEDSINCE %d VANISHED)" % (lo, since))
        gone = {u for u, m in self.model.gone.items() if m > since and min(lo, top) <= u}
        assert set(r.vanished(earlier=True)) == gone
        s.hear(r)
        got = {i["UID"] for _, i in r.fetches() if "FLAGS" not in i}
        most, least = ({u for u, m in self.model.modseq.items() if m > since and min(lo, end) <= u}
                       for end in (min(last), max(last)))
        assert least <= got <= most
        return None

    def modseq_search(self, s):
        since = self.rng.randrange(self.model.high + 2)
        self.noop(s)
        r = s.c.okay("UID SEARCH MODSEQ %d" % since)
        want = {u: m for u, m in self.model.modseq.items() if m >= since}
        assert sorted(r.search()) == sorted(want)
        assert r.search_modseq() == max(want.values(), default=None)
        low, high = min(want, default=None), max(want, default=None)
        r = s.c.okay("UID SEARCH RETURN (MIN MAX) MODSEQ %d" % since)
        assert r.esearch()[2] == ({"MIN": low, "MAX": high, "MODSEQ": max(want[low], want[high])}
                                  if want else {})

    def conditional(self, s):
        """Two sessions claim with what they know: exactly the first may win."""
        if len(self.sessions) < 2 or not self.live(s):
            return self.noop(s)
        uid = self.rng.choice(self.live(s))
        r = s.c.okay("UID FETCH %d (MODSEQ)" % uid)
        s.hear(r)
        m = r.by_uid()[uid]["MODSEQ"][0]
        other = self.rng.choice(self.sessions)
        if uid not in other.view:
            return None
        flag = "c%d" % self.rng.randrange(10**6)
        won = s.c.okay("UID STORE %d (UNCHANGEDSINCE %d) +FLAGS.SILENT (red %s)" % (uid, m, flag))
        lost = other.c.okay("UID STORE %d (UNCHANGEDSINCE %d) +FLAGS.SILENT (red)" % (uid, m))
        s.hear(won)
        other.hear(lost)
        assert won.code != "MODIFIED" and lost.code == "MODIFIED"
        self.model.store([uid], "+", {"red", flag})
        s.hear(s.c.okay("UID STORE %d -FLAGS.SILENT (%s)" % (uid, flag)))
        self.model.store([uid], "-", {flag})
        return None

    def fetch(self, s):
        if not s.view:
            return self.noop(s)
        n = self.rng.randrange(1, len(s.view) + 1)
        r = s.c.cmd("FETCH %d (UID FLAGS)" % n)
        s.hear(r)
        return None

    def search(self, s):
        flag = self.rng.choice(KEYWORDS)
        self.noop(s)
        r = s.c.okay("UID SEARCH KEYWORD %s" % flag)
        s.hear(r)
        want = sorted(u for u, f in self.model.messages.items() if flag in f)
        assert sorted(r.search()) == want

    def expunge(self, s):
        self.noop(s)  # so that it knows of everything: see M2
        if self.rng.random() < 0.5:
            gone, line = self.model.deleted(), "EXPUNGE"
        else:
            some = pick(self.rng, self.live(s)) if self.live(s) else [4000]
            gone = [u for u in self.model.deleted() if u in some]
            line = "UID EXPUNGE " + ",".join(map(str, some))
        gone = self.model.remove(gone)
        r = s.c.okay(line)
        assert sorted(r.vanished()) == (sorted(gone) if s.qresync else [])
        if gone and s.qresync:
            assert r.code == "HIGHESTMODSEQ" and r.code_args == [self.model.high]
        s.hear(r)

    def noop(self, s):
        s.hear(s.c.okay("NOOP"))
        assert len(s.view) == len(self.model.messages)

    def agree(self):
        for s in self.sessions:
            s.hear(s.c.okay("NOOP"))
            r = s.c.okay("UID FETCH 1:* (FLAGS MODSEQ)")
            s.hear(r)
            flags = {u: set(i["FLAGS"]) - {r"\Recent"} for u, i in r.by_uid().items()}
            assert flags == self.model.messages
            assert s.view == sorted(self.model.messages)
            for uid, heard in s.heard.items():
                assert uid not in flags or heard == flags[uid]
