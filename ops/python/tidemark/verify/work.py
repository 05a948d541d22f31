"""work.py: what all workloads share: clients that break, come back and write down what they did."""
import contextlib
import random
import threading
import time

from .history import UNKNOWN
from .wire import Lit, Lost, Unwilling, flags_text, how_it_ended, quote, told

BACKOFF = (0.02, 0.5)    # seconds between two attempts to connect
SHOWN = 140              # characters of a command in the history
GUESTS_MAY = "lrswipte"  # with what is shared with them
LEAVE = 0.004            # how often, per op, a client leaves for another endpoint by itself


class Run:
    """What the clients of one run share."""

    def __init__(self, target, history, seed, seconds, pace, prefix, pause):
        self.target, self.history, self.seed = target, history, seed
        self.began, self.seconds = time.monotonic(), seconds
        self.pace = pace           # seconds, at least, from one op of a client to its next
        self.pause = pause         # likewise, as the user has requested
        self.prefix = prefix       # of the names of our mailboxes
        self.time_up = threading.Event()  # begin to end
        self.over = threading.Event()     # all clients stop
        self.failed = []           # (client, what went wrong with the checker itself)

    def box(self, name):
        return self.prefix + name


class Client:
    """One client of a workload, which has at most one connection and one op at a time."""

    workload = "?"
    leave = LEAVE
    is_in_last_round = False  # The verdict waits for it, so it makes no pauses in the end.
    told = staticmethod(told)

    def __init__(self, run, number):
        self.run = run
        self.name = "%s-%d" % (self.workload, number)
        self.rng = random.Random("%d %s" % (run.seed, self.name))
        self.endpoint = number
        self.account = run.target.accounts[number % len(run.target.accounts)]
        self.conn = None
        self.conns = 0
        self.last = 0.0

    # --- to be filled in

    def opened(self):
        """After each connect."""

    def step(self):
        """One or a few ops; Lost may come out of it."""
        raise NotImplementedError

    # --- its life

    def live(self):
        try:
            while not self.run.over.is_set():
                self.turn()
        except Exception as e:  # a fault of ours: the verdict must say that it is none
            self.run.failed.append((self.name, repr(e)))
            raise
        finally:
            self.hang_up()

    def turn(self):
        try:
            if self.conn is None:
                self.connect()
                self.opened()
            self.step()
            if self.rng.random() < self.leave:
                self.hang_up()
        except Lost:
            self.hang_up()
            self.run.over.wait(self.rng.uniform(*BACKOFF))

    def connect(self) -> None:
        """Tries each endpoint once. A comparison needs several connections in a row, and would
        otherwise never succeed while a node is down."""
        for _ in self.run.target.endpoints[1:]:
            with contextlib.suppress(Lost):
                return self.connect_to_next()
        self.connect_to_next()

    def connect_to_next(self) -> None:
        self.endpoint += 1
        self.conns += 1
        op = self.begin("connect", None, "LOGIN")
        try:
            self.conn = self.run.target.connect(self.endpoint, self.account)
        except Lost as e:
            op["why"] = str(e)[:80]
            self.end(op, UNKNOWN)
            raise
        self.end(op, "OK")

    def hang_up(self):
        if self.conn is not None:
            self.conn.close()
        self.conn = None

    # --- ops

    def path(self, box):
        """How this client writes the name of a mailbox."""
        return quote(self.run.target.name_for(self.account, box))

    def pause(self):
        return 0 if self.is_in_last_round and self.run.time_up.is_set() else self.run.pause

    def begin(self, kind, box, command):
        wait = self.last + max(self.run.pace, self.pause()) - time.monotonic()
        if wait > 0:
            self.run.over.wait(wait)
        self.last = time.monotonic()
        op = {"c": self.name, "n": self.conns, "s": self.run.target.name(self.endpoint),
              "w": self.workload, "k": kind, "box": box, "cmd": command[:SHOWN],
              "t0": self.run.history.now()}
        if len(self.run.target.accounts) > 1:
            op["a"] = self.account
        return op

    def end(self, op, status):
        op["t1"] = self.run.history.now()
        op["r"] = status
        self.run.history.add(op)

    def do(self, kind, box, *parts, note=None, first=None, **fields):
        """Send one command, wait for its tag, write it down; (op, Result). `first` is a command
        that is done just before it in the same op. note(op, result) adds what the checks need, before it
        is written."""
        text = " ".join("{%d}" % len(p.data) if isinstance(p, Lit) else str(p).strip()
                        for p in parts)
        op = self.begin(kind, box, first + "; " + text if first else text)
        op.update(fields)
        try:
            # one after the other: a server may answer what is pipelined in any order
            heard = self.conn.wait(self.conn.send(first)).untagged if first else []
            result = self.conn.wait(self.conn.send(*parts))
        except Lost as e:
            op["told"] = self.told(self.conn.loose)
            op["why"] = how_it_ended(self.conn.loose, e)
            self.end(op, UNKNOWN)
            raise
        if result.code:
            op["code"] = " ".join(map(str, [result.code] + result.code_args))[:80]
        op["told"] = self.told(heard + result.untagged)
        if note:
            note(op, result)
        self.end(op, result.status)
        return op, result

    def select(self, box, params="", verb="SELECT", kind="select", note=None):
        def facts(op, r):
            op["facts"] = select_facts(r)
            if note:
                note(op, r)
        line = "%s %s %s" % (verb, self.path(box), params)
        op, r = self.do(kind, box, line.strip(), note=facts)
        if not r.ok:
            raise Lost("%s: %s" % (verb, r.text))
        return op, r

    def status(self, box):
        """STATUS of a mailbox that this connection has not selected."""
        def facts(op, r):
            for u in r.all("STATUS"):
                pairs = u.values[1]
                got = {str(k).upper(): v for k, v in zip(pairs[::2], pairs[1::2])}
                op["facts"] = named(validity=got.get("UIDVALIDITY"), next=got.get("UIDNEXT"),
                                    high=got.get("HIGHESTMODSEQ"))
        items = "UIDNEXT UIDVALIDITY" + (
            " HIGHESTMODSEQ" if "CONDSTORE" in self.run.target.capabilities else "")
        return self.do("status", box, "STATUS %s (%s)" % (self.path(box), items), note=facts)[0]


def named(**facts):
    return {k: v for k, v in facts.items() if isinstance(v, int)}


def select_facts(r):
    codes = r.codes()
    first = {name: (codes[name] or [None])[0]
             for name in ("UIDVALIDITY", "UIDNEXT", "HIGHESTMODSEQ") if name in codes}
    return named(validity=first.get("UIDVALIDITY"), next=first.get("UIDNEXT"),
                 high=first.get("HIGHESTMODSEQ"))


def condstore(run):
    return "(CONDSTORE)" if "CONDSTORE" in run.target.capabilities else ""


class Setup(Client):
    """The client that makes the mailboxes, reads them at the end and removes them."""

    workload = "setup"

    def pause(self):
        return 0

    def patiently(self, what, seconds=60.0):
        """what() until no connection is lost under it."""
        end = time.monotonic() + seconds
        while True:
            try:
                if self.conn is None:
                    self.connect()
                return what()
            except Lost:
                self.hang_up()
                if time.monotonic() > end:
                    raise Unwilling("the server could not be reached for %d s" % seconds)
                time.sleep(0.2)

    def turn_to(self, account):
        """Be somebody else from now on."""
        if account != self.account:
            self.hang_up()
            self.account = account
        if self.conn is None:
            self.connect()

    def create(self, box):
        """As its owner, who shares it with all others."""
        owner = self.run.target.owner(box)
        may = GUESTS_MAY + "n" * any("N" in c for c in self.run.target.capabilities
                                     if c.startswith("RIGHTS="))  # annotations (RFC 5257)
        self.turn_to(owner)
        r = self.do("create", box, "CREATE " + quote(box))[1]
        if not r.ok and r.code != "ALREADYEXISTS":
            raise Unwilling("CREATE %s: %s" % (box, r.text))
        for guest in self.run.target.accounts:
            if guest == owner:
                continue
            r = self.do("share", box, "SETACL %s %s %s" % (quote(box), quote(guest), may))[1]
            if not r.ok:
                raise Unwilling("SETACL %s %s: %s" % (box, guest, r.text))
        self.turn_to(self.run.target.accounts[0])

    def put(self, box, token, size=0, flags=None):
        """One message; its UID, or None if the server does not tell."""
        parts = ["APPEND %s%s " % (self.path(box), " (%s)" % flags if flags else ""),
                 self.literal(mail(token, size))]
        r = self.do("put", box, *parts)[1]
        if not r.ok:
            raise Unwilling("APPEND to %s: %s" % (box, r.text))
        return r.code_args[1] if r.code == "APPENDUID" else None

    def literal(self, data):
        return literal(self.run, data)


def literal(run, data):
    return Lit(data, plus="LITERAL+" in run.target.capabilities)


def mail(token, size=0):
    """A small message that can be told from all others; `size` bytes of body or a few."""
    text = ("From: verify <verify@example.org>\r\nTo: verify@example.org\r\n"
            "Subject: %s\r\nMessage-ID: <%s@verify.example>\r\n"
            "Date: Tue, 24 Nov 2026 12:00:00 +0000\r\n\r\n%s\r\n" % (token, token, token))
    line = "This line of %s is here to make it longer.\r\n" % token
    return (text + line * (size // len(line))).encode()


def token_of(header):
    """The token in what FETCH gives of Message-ID."""
    text = (header or b"").decode("ascii", "replace")
    return text.partition("<")[2].partition("@")[0].strip() or None


TOKENS = "(UID RFC822.SIZE BODY.PEEK[HEADER.FIELDS (MESSAGE-ID)])"


def contents(op, r):
    """Fill op["list"]: [[uid, token, size], ...] of an answer to TOKENS."""
    out = []
    for uid, items in r.by_uid().items():
        header = [v for k, v in items.items() if k.startswith("BODY[")]
        if header:
            out.append([uid, token_of(header[0]), items.get("RFC822.SIZE")])
    op["list"] = sorted(out)


def final_lists(setup, boxes):
    """Read these mailboxes, all at one moment: between two STATUS that say the same. Ops whose
    clients are gone may still be running; true if they came to rest."""
    before = None
    for attempt in range(40):
        if attempt:
            time.sleep(min(0.1 * attempt, 1.0))
        before = [setup.status(b).get("facts") for b in boxes]
        numbers = []
        for box in boxes:
            setup.do("list-select", box, "EXAMINE " + setup.path(box))
            op, _ = setup.do("list", box, "UID FETCH 1:* " + TOKENS, note=contents)
            numbers.append(op)
        setup.do("unselect", None, "CLOSE")
        if [setup.status(b).get("facts") for b in boxes] == before:
            for op in numbers:
                setup.run.history.add(dict(op, k="final", t1=setup.run.history.now()))
            return True
    return False


__all__ = ["Client", "Run", "Setup", "Lost", "Unwilling", "condstore", "contents", "final_lists",
           "flags_text", "literal", "mail", "quote", "TOKENS"]
