"""book.py: a load of several clients that writes down what was answered, and the check afterwards.

What a worker was answered OK must be there; what was under way when the server died may be there
or not, but whole and once. Each token (a mail with a content of its own) belongs to one worker, so
that there is no doubt about the order of what happened to it.
"""
import base64
import hashlib
import random
import re
import threading

from lib import imapc, lmtpc
from lib.imapc import Lit

USER, PASSWORD = "joe", "pw"
FRIEND = "ann"                 # in another partition; gets the same deliveries
BOXES = ("in", "out", "deep", "many", "words")  # always there
FLAGS = ("\\Seen", "\\Flagged", "\\Answered", "\\Draft") + tuple("$w%d" % i for i in range(40))
CLAIMS = 4                     # messages that are claimed
BIG = 300 * 1024               # goes ahead in chunks
LIMIT = 120.0                  # seconds without an answer; nothing depends on the machine's speed


def mail(token, big=False):
    """The mail of a token: its bytes follow from the token alone. What is big does not compress,
    or a disk would hold far more of it than can be read again."""
    head = "Subject: %s\r\nMessage-ID: <%s@crash>\r\n\r\n" % (token, token)
    if big:
        text = base64.encodebytes(hashlib.shake_256(token.encode()).digest(BIG * 3 // 4))
        return head.encode() + text.replace(b"\n", b"\r\n")
    seed = hashlib.sha256(token.encode()).hexdigest()
    return (head + (seed + "\r\n") * (1 + int(seed[:2], 16) % 40)).encode()


def is_big(token):
    return token.endswith("b")


class Book:
    """What is known. A place is (mailbox, uid or None)."""

    def __init__(self, friend=True):
        self.friend = Book(friend=False) if friend else None  # of FRIEND's tokens
        self.lock = threading.Lock()
        self.there = {}     # token -> {mailbox: uid or None (not told)}
        self.maybe = {}     # token -> list of alternatives, each {mailbox: uid or None}
        self.together = []  # lists of tokens: all of them or none (MULTIAPPEND)
        self.flags = {}     # (token, mailbox) -> (flags, modseq or 0: not told)
        self.flags_maybe = {}  # the same -> flags, if the STORE under way has happened
        self.wins = {}      # (uid, modseq that was the condition) -> (modseq after, keyword)
        self.claims_open = {}  # uid -> keywords of claims without an answer
        self.marks = {}     # mailbox -> (uidvalidity, uidnext, highestmodseq)
        self.told = {}      # mailbox -> (uidnext, highestmodseq), as follows from other answers
        self.names = {}     # name -> True, False
        self.names_maybe = {}  # worker -> alternatives, each {name: bool}
        self.validity = {}  # name -> the highest uidvalidity told
        self.answered = 0
        self.refused = []   # what a worker stopped at; on a good disk there is none
        self.problems = []

    def put(self, token, places):
        with self.lock:
            self.there[token] = places
            self.maybe.pop(token, None)
            self.answered += 1

    def doubt(self, token, *alternatives):
        with self.lock:
            self.maybe[token] = list(alternatives)

    def inside(self, box):
        """Token -> its places, of those that are certainly in a mailbox."""
        with self.lock:
            return {t: places for t, places in self.there.items()
                    if box in places and t not in self.maybe}

    def tell(self, box, uidnext=0, modseq=0):
        """A UID or a modseq was told: what is counted from is higher, or the same."""
        with self.lock:
            old = self.told.get(box, (0, 0))
            self.told[box] = (max(old[0], uidnext), max(old[1], modseq))

    def mark(self, box, validity, uidnext, modseq):
        """Seen by a client: never lower again."""
        with self.lock:
            old = self.marks.get(box, (0, 0, 0))
            if (validity, uidnext, modseq) < old or (
                    validity == old[0] and (uidnext < old[1] or modseq < old[2])):
                self.problems.append("%s went back from %s to %s"
                                     % (box, old, (validity, uidnext, modseq)))
            self.marks[box] = (validity, uidnext, modseq)


def prepare(server):
    """The account and its mailboxes, once, before the load."""
    server.admin.add(USER, PASSWORD)
    server.admin.add(FRIEND, PASSWORD)
    with connect(server) as c:
        for name in BOXES + ("claims",):
            c.okay("CREATE " + name)
        for i in range(CLAIMS):
            c.okay("APPEND claims ", Lit(mail("claim%d" % i), plus=True))


def draw_flags(rng):
    return rng.sample(FLAGS, rng.randint(0, 3))


def connect(server, select=None, user=USER):
    c = imapc.Client(server.host, server.ports["imap"], timeout=LIMIT)
    c.login(user, PASSWORD)
    if select:
        c.select(select)
    return c


def status(c, box):
    r = c.okay("STATUS %s (UIDVALIDITY UIDNEXT HIGHESTMODSEQ)" % box).one("STATUS")
    pairs = r.values[1]
    d = {str(k).upper(): v for k, v in zip(pairs[::2], pairs[1::2])}
    return d["UIDVALIDITY"], d["UIDNEXT"], d["HIGHESTMODSEQ"]


class Load:
    """Runs until the server is gone or stop()."""

    def __init__(self, server, book, seed, run=0):
        self.server, self.book, self.run = server, book, run
        self.pause = 0.0  # of each client between two changes
        self.random = random.Random(seed)
        self.ending = threading.Event()
        self.threads = []
        for i, work in enumerate((self.append, self.append, self.deliver, self.claim, self.claim,
                                  self.claim, self.move, self.name, self.watch, self.append_many,
                                  self.flag, self.tree)):
            rng = random.Random(self.random.random())
            t = threading.Thread(target=self.guard, args=(work, "%s%d" % (work.__name__, i), rng),
                                 daemon=True)
            self.threads.append(t)

    def start(self):
        for t in self.threads:
            t.start()
        return self

    def stop(self):
        self.ending.set()
        return self.join()

    def join(self, limit=2 * LIMIT):
        for t in self.threads:
            t.join(limit)
        assert not any(t.is_alive() for t in self.threads), "a client hangs"
        return self

    def guard(self, work, name, rng):
        try:
            work(name, rng)
        except (imapc.Closed, OSError, EOFError):
            pass
        except AssertionError as e:
            # LOGIN or a command was answered BYE or NO [UNAVAILABLE] on the way down
            if not self.ending.is_set() and self.server.running():
                self.book.refused.append("%s: %s" % (name, e))

    def more(self):
        return not self.ending.wait(self.pause)

    def token(self, name, n, big=False):
        return "r%d-%s-%d%s" % (self.run, name, n, "b" if big else "s")

    def append(self, name, rng):
        with connect(self.server) as c:
            n = 0
            while self.more():
                n += 1
                token = self.token(name, n, big=rng.random() < 0.15)
                self.append_one(c, "INBOX", token)

    def append_one(self, c, box, token, flags=()):
        self.book.doubt(token, {}, {box: None})
        self.book.flags[token, box] = (frozenset(flags), 0)
        r = c.cmd("APPEND %s (%s) " % (box, " ".join(flags)), Lit(mail(token, is_big(token)),
                                                                 plus=True))
        if r.ok:
            uid = int(r.codes()["APPENDUID"][1])
            self.book.put(token, {box: uid})
            self.book.tell(box, uidnext=uid + 1)
            return uid
        self.book.doubt(token, {})
        return None

    def append_many(self, name, rng):
        """MULTIAPPEND: all of it or nothing."""
        with connect(self.server) as c:
            n = 0
            while self.more():
                n += 1
                self.multiappend(c, "many", {
                    self.token("%s.%d" % (name, i), n, big=rng.random() < 0.2): draw_flags(rng)
                    for i in range(rng.randint(2, 4))})

    def multiappend(self, c, box, mails):
        book, tokens, parts = self.book, list(mails), ["APPEND " + box]
        for token, flags in mails.items():
            book.doubt(token, {}, {box: None})
            book.flags[token, box] = (frozenset(flags), 0)
            parts += [" (%s) " % " ".join(flags), Lit(mail(token, is_big(token)), plus=True)]
        book.together.append(tokens)
        r = c.cmd(*parts)
        book.together.remove(tokens)
        if not r.ok:
            for token in tokens:
                book.doubt(token, {})
            return
        uids = imapc.parse_set(r.codes()["APPENDUID"][1])
        for token, uid in zip(tokens, uids, strict=True):
            book.put(token, {box: uid})
            book.tell(box, uidnext=uid + 1)

    def deliver(self, name, rng):
        """To two recipients, each with an answer of its own."""
        books = (self.book, self.book.friend)
        with lmtpc.Lmtp(self.server.host, self.server.ports["lmtp"], timeout=LIMIT) as c:
            c.lhlo()
            n = 0
            while self.more():
                n += 1
                token = self.token(name, n, big=rng.random() < 0.1)
                for book in books:
                    book.doubt(token, {}, {"INBOX": None})
                _, final = c.deliver([USER, FRIEND], mail(token, is_big(token)))
                for book, reply in zip(books, final):
                    if reply.code == 250:
                        book.put(token, {"INBOX": None})

    def flag(self, name, rng):
        """Flags and keywords of one message after the other, and copies that take them along."""
        with connect(self.server) as c:
            c.okay("ENABLE CONDSTORE")
            c.select("words")
            n = 0
            while self.more():
                n += 1
                token = self.token(name, n)
                uid = self.append_one(c, "words", token, draw_flags(rng))
                for _ in range(rng.randint(1, 6) if uid is not None else 0):
                    self.flag_one(c, token, uid, rng)
                if uid is not None and rng.random() < 0.5:
                    self.copy_one(c, token, uid, "words", "many")

    def flag_one(self, c, token, uid, rng):
        book, how, drawn = self.book, rng.choice(("+FLAGS", "-FLAGS", "FLAGS")), draw_flags(rng)
        before, modseq = book.flags[token, "words"]
        after = frozenset({"+FLAGS": before.union, "-FLAGS": before.difference,
                           "FLAGS": frozenset(drawn).union}[how](drawn))
        book.flags_maybe[token, "words"] = after
        r = c.okay("UID STORE %d %s%s (%s)" % (uid, how, rng.choice(("", ".SILENT")),
                                               " ".join(drawn)))
        told = r.by_uid().get(uid, {})
        now = told["MODSEQ"][0] if "MODSEQ" in told else 0
        flags = frozenset(told.get("FLAGS", after)) - {"\\Recent"}
        if flags != after or (now or modseq) < modseq:
            book.problems.append("%s has %s, modseq %d; was made %s after %d" % (
                token, sorted(flags), now, sorted(after), modseq))
        book.flags[token, "words"] = (after, now)
        del book.flags_maybe[token, "words"]
        book.tell("words", modseq=now)
        book.answered += 1

    def claim(self, name, rng):
        """STORE UNCHANGEDSINCE: the flags say who won last."""
        words = ["$%s%s" % (name, x) for x in "ab"]
        with connect(self.server, "claims") as c:
            while self.more():
                self.claim_one(c, rng.randint(1, CLAIMS), words)

    def claim_one(self, c, uid, words):
        got = c.okay("UID FETCH %d (FLAGS MODSEQ)" % uid).by_uid()[uid]
        before = got["MODSEQ"][0]
        word = words[words[0] in got["FLAGS"]]  # one that is not set: who wins changes something
        with self.book.lock:
            self.book.claims_open.setdefault(uid, []).append(word)
        r = c.okay("UID STORE %d (UNCHANGEDSINCE %d) FLAGS (%s)" % (uid, before, word))
        with self.book.lock:
            self.book.claims_open[uid].remove(word)
            if "MODIFIED" in r.codes():
                return
            after = min(i["MODSEQ"][0] for _, i in r.fetches()
                        if i.get("UID") == uid and word in i.get("FLAGS", ()))
            if (uid, before) in self.book.wins:
                self.book.problems.append("uid %d modseq %d: %s won after %s" % (
                    uid, before, word, self.book.wins[uid, before]))
            self.book.wins[uid, before] = (after, word)
            self.book.answered += 1

    def move(self, name, rng):
        with connect(self.server, "in") as c:
            n = 0
            while self.more():
                n += 1
                token = self.token(name, n, big=rng.random() < 0.1)
                uid = self.append_one(c, "in", token, draw_flags(rng))
                if uid is not None:
                    getattr(self, rng.choice(("copy_one", "move_one", "expunge_one")))(
                        c, token, uid)

    def copyuid(self, r):
        """The one target UID; MOVE says it untagged, COPY tagged. (On a failing disk the session
        may not have been told of the message, and an unknown UID is an OK without effect.)"""
        assert "COPYUID" in r.codes(), r
        return int(r.codes()["COPYUID"][2])

    def copy_one(self, c, token, uid, source="in", target="out"):
        """Flags and keywords go along."""
        book = self.book
        book.flags[token, target] = (book.flags[token, source][0], 0)
        book.doubt(token, {source: uid}, {source: uid, target: None})
        copied = self.copyuid(c.okay("UID COPY %d %s" % (uid, target)))
        book.put(token, {source: uid, target: copied})
        book.tell(target, uidnext=copied + 1)

    def move_one(self, c, token, uid):
        book = self.book
        book.flags[token, "deep"] = (book.flags[token, "in"][0], 0)
        book.doubt(token, {"in": uid}, {"deep": None})
        moved = self.copyuid(c.okay("UID MOVE %d deep" % uid))
        book.put(token, {"deep": moved})
        book.tell("deep", uidnext=moved + 1)

    def expunge_one(self, c, token, uid):
        flags = self.book.flags.pop((token, "in"))[0]
        c.okay("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid)
        self.book.flags[token, "in"] = (flags | {"\\Deleted"}, 0)
        self.book.doubt(token, {"in": uid}, {})
        c.okay("UID EXPUNGE %d" % uid)
        self.book.put(token, {})

    def name(self, name, rng):
        """CREATE, RENAME, DELETE; a name that is made again gets a higher UIDVALIDITY."""
        book = self.book
        with connect(self.server) as c:
            n = 0
            while self.more():
                n += 1
                a, b = "n%d/%s" % (n % 5, name), "m%d/%s" % (n % 5, name)
                for box in (a, b):
                    if book.names.get(box):
                        self.delete(c, name, box)
                self.create(c, name, a)
                if rng.random() < 0.5:
                    self.rename(c, name, a, b)

    def tree(self, name, rng):
        """The same with mail in them, and in a mailbox below."""
        book = self.book
        with connect(self.server) as c:
            n = 0
            while self.more():
                n += 1
                a, b = "%s/a%d" % (name, n % 3), "%s/b%d" % (name, n % 3)
                for box in (a + "/below", a, b + "/below", b):
                    if book.names.get(box):
                        self.delete(c, name, box)
                for box in (a, a + "/below"):
                    self.create(c, name, box)
                    self.append_one(c, box, self.token("%s.%d" % (name, len(box)), n),
                                    draw_flags(rng))
                if rng.random() < 0.7:
                    self.rename(c, name, a, b, below=("/below",))

    def create(self, c, worker, box):
        book = self.book
        self.change(c, worker, "CREATE " + box, {box: True})
        validity = status(c, box)[0]
        with book.lock:
            if validity <= book.validity.get(box, 0):
                book.problems.append("%s was made again with UIDVALIDITY %d after %d" % (
                    box, validity, book.validity[box]))
            book.validity[box] = validity

    def rename(self, c, worker, a, b, below=()):
        """With what is in it, under the same UIDs."""
        book, moved = self.book, []
        after = {name + sub: name == b for name in (a, b) for sub in ("",) + below}
        for sub in ("",) + below:
            for token, places in book.inside(a + sub).items():
                book.flags[token, b + sub] = book.flags[token, a + sub]
                moved.append((token, {b + sub: places[a + sub]}))
                book.doubt(token, places, moved[-1][1])
        self.change(c, worker, "RENAME %s %s" % (a, b), after)
        for token, places in moved:
            book.put(token, places)
        for sub in ("",) + below:
            validity = status(c, b + sub)[0]
            with book.lock:
                book.validity[b + sub] = max(book.validity.get(b + sub, 0), validity)

    def delete(self, c, worker, box):
        """With what is in it."""
        inside = self.book.inside(box)
        for token, places in inside.items():
            self.book.doubt(token, places, {})
        self.change(c, worker, "DELETE " + box, {box: False})
        for token in inside:
            self.book.put(token, {})

    def change(self, c, worker, command, after):
        book = self.book
        with book.lock:
            before = {k: book.names.get(k, False) for k in after}
            book.names_maybe[worker] = [before, after]
        c.okay(command)
        with book.lock:
            book.names.update(after)
            del book.names_maybe[worker]
            book.answered += 1

    def watch(self, name, rng):
        with connect(self.server) as c:
            while self.more():
                box = rng.choice(("INBOX", "claims") + BOXES)
                self.book.mark(box, *status(c, box))


# --- afterwards

TOKEN = re.compile(rb"^Subject: (\S+)\r\n")


def read_box(c, box):
    """[(uid, token, flags, modseq)]; a mail that is not whole fails."""
    r = c.select(box)
    if not any(x.number for x in r.all("EXISTS")):
        return []
    out = []
    r = c.okay("UID FETCH 1:* (UID FLAGS MODSEQ RFC822.SIZE BODY.PEEK[])")
    for uid, items in r.by_uid().items():
        body = items["BODY[]"]
        body = body[body.index(b"Subject: "):]  # LMTP puts lines in front
        token = TOKEN.match(body).group(1).decode()
        assert items["RFC822.SIZE"] == len(items["BODY[]"])
        assert body == mail(token, is_big(token)), "%s is not whole" % token
        out.append((uid, token, frozenset(items["FLAGS"]) - {"\\Recent"}, items["MODSEQ"][0]))
    return out


def read_all(c):
    """token -> {mailbox: uid}, and (token, mailbox) -> (flags, modseq); a token twice in a mailbox
    fails."""
    places, flags = {}, {}
    for box in names(c):
        for uid, token, set_, modseq in read_box(c, box) if box != "claims" else ():
            here = places.setdefault(token, {})
            assert box not in here, "%s is twice in %s" % (token, box)
            here[box] = uid
            flags[token, box] = (set_, modseq)
    return places, flags


def places_of(c):
    return read_all(c)[0]


def names(c):
    """All mailboxes that exist."""
    return [r.values[2].decode() if isinstance(r.values[2], bytes) else str(r.values[2])
            for r in c.okay('LIST "" "*"').all("LIST")
            if "\\Noselect" not in r.values[0] and "\\NonExistent" not in r.values[0]]


def validities(c):
    return {name: status(c, name)[0] for name in names(c)}


def fits(found, wanted):
    return set(found) == set(wanted) and all(
        wanted[box] in (None, uid) for box, uid in found.items())


def check_tokens(c, book):
    found, flags = read_all(c)
    for token, wanted in book.there.items():
        if token not in book.maybe:
            assert fits(found.get(token, {}), wanted), (
                "%s was answered to be at %s, is at %s" % (token, wanted, found.get(token)))
    for token, alternatives in book.maybe.items():
        assert any(fits(found.get(token, {}), a) for a in alternatives), (
            "%s may be at one of %s, is at %s" % (token, alternatives, found.get(token)))
    for tokens in book.together:
        here = [t for t in tokens if found.get(t)]
        assert not here or here == tokens, "of %s there is %s" % (tokens, here)
    unknown = set(found) - set(book.there) - set(book.maybe)
    assert not unknown, "never sent: %s" % unknown
    check_flags(book, flags)
    settle(book, found)


def check_flags(book, found):
    """As they were answered, with the modseq that was answered; what was under way may be."""
    for key, (flags, modseq) in found.items():
        wanted, told = book.flags.get(key, (flags, 0))
        if flags != wanted or (told and modseq != told):
            assert flags == book.flags_maybe.get(key) and modseq > told, (
                "%s has %s, modseq %d; was answered %s, %d; in doubt: %s" % (
                    key, sorted(flags), modseq, sorted(wanted), told,
                    sorted(book.flags_maybe.get(key, ()))))
        if key in book.flags:
            book.flags[key] = (flags, modseq)
    book.flags_maybe = {}


def settle(book, found):
    """The doubts are over: what was found counts from now on."""
    book.together = []
    for token in list(book.maybe):
        book.there[token] = found.get(token, {})
    book.maybe = {}


def check_claims(c, book):
    c.select("claims")
    now = c.okay("UID FETCH 1:* (FLAGS MODSEQ)").by_uid()
    for uid in range(1, CLAIMS + 1):
        after = {m: word for (u, _), (m, word) in book.wins.items() if u == uid}
        modseq, flags = now[uid]["MODSEQ"][0], [f for f in now[uid]["FLAGS"] if f[0] == "$"]
        newest = max(after, default=0)
        assert modseq >= newest, "uid %d: a won claim is lost (%d, was %d)" % (uid, modseq, newest)
        if modseq == newest:
            assert flags == [after[newest]], (uid, flags, after[newest])
        elif after or flags:
            doubted = book.claims_open.get(uid, [])
            assert flags and flags[0] in doubted, (uid, modseq, newest, flags, doubted)
    for (uid, before), _ in sorted(book.wins.items())[-8:]:  # nobody wins them again
        r = c.okay("UID STORE %d (UNCHANGEDSINCE %d) +FLAGS ($late)" % (uid, before))
        assert r.ok and "MODIFIED" in r.codes(), "uid %d: modseq %d was won twice: %r, was %r" % (
            uid, before, r, book.wins[uid, before])
    book.claims_open = {}
    for uid in range(1, CLAIMS + 1):
        doubt_of_flags = [f for f in now[uid]["FLAGS"] if f[0] == "$"]
        if doubt_of_flags:
            book.wins[uid, now[uid]["MODSEQ"][0] - 1] = (now[uid]["MODSEQ"][0], doubt_of_flags[0])


def check_names(c, book):
    listed = {r.values[2].decode() if isinstance(r.values[2], bytes) else str(r.values[2])
              for r in c.okay('LIST "" "*/*"').all("LIST")
              if "\\Noselect" not in r.values[0] and "\\NonExistent" not in r.values[0]}
    doubted = {k for both in book.names_maybe.values() for a in both for k in a}
    for name, exists in book.names.items():
        if name not in doubted:
            assert (name in listed) == exists, "%s: %s, was answered %s" % (
                name, name in listed, exists)
    for both in book.names_maybe.values():
        found = {k: k in listed for a in both for k in a}
        assert found in both, (found, both)
        book.names.update(found)
    book.names_maybe = {}


def check_marks(c, book):
    for box in list(book.marks):
        book.mark(box, *status(c, box))
    for box in book.told:
        if box in BOXES + ("INBOX",):
            now = status(c, box)[1:]
            assert all(n >= t for n, t in zip(now, book.told[box])), (box, now, book.told[box])
    for name, validity in book.validity.items():
        if book.names.get(name):
            now = status(c, name)[0]
            assert now >= validity, (name, now, validity)


def check(server, book, may_refuse=False):
    """Everything that was answered OK is there, whole and once; nothing went back."""
    with connect(server) as c:
        check_names(c, book)
        check_marks(c, book)
        check_tokens(c, book)
        check_claims(c, book)
    with connect(server, user=FRIEND) as c:
        check_tokens(c, book.friend)
    assert not book.problems, book.problems
    assert may_refuse or not book.refused, book.refused
