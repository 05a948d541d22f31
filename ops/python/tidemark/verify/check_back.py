"""check_back.py: HIGHESTMODSEQ, UIDNEXT and UIDVALIDITY of a mailbox never go back, whoever asks
on whichever connection: what was told before a question was sent is a lower bound of its answer.

Where people change \\Seen, which may be everybody's own, each may have mod-sequences of his own: there
these are compared with what the same person was told."""
import collections

from .history import UNKNOWN


def backwards(ops, capabilities, strict, findings):
    by_box = collections.defaultdict(list)
    for op in ops:
        if op.get("box"):
            by_box[op["box"]].append(op)
    for box, some in sorted(by_box.items()):
        Box(box, findings, strict).check(some, raises_at_expunge="QRESYNC" in capabilities)


class Box:
    def __init__(self, box, findings, strict):
        self.box, self.findings, self.strict = box, findings, strict
        self.highest = {}    # (what, whose or None: all) -> (value, op)
        self.own = False     # are mod-sequences perhaps everybody's own?

    def check(self, ops, raises_at_expunge):
        """Without QRESYNC the highest of all messages falls when that one is expunged: there the
        mod-sequences of mailboxes from which messages go are not looked at."""
        self.modseqs = raises_at_expunge or not any(o["k"] in ("expunge", "move") for o in ops)
        self.own = any("\\seen" in (o.get("cmd") or "").lower() for o in ops)
        moments = [(op["t0"], 0, op) for op in ops if op.get("facts") and op["r"] == "OK"]
        moments += [(op["t1"], 1, op) for op in ops if op["r"] != UNKNOWN]
        for _, is_end, op in sorted(moments, key=lambda m: (m[0], m[1])):
            if is_end:
                self.learn(op)
            else:
                self.compare(op)

    def key(self, what, op):
        return what, op.get("a") if self.own and what in ("high", "modseq") else None

    def known(self, what, op):
        """(the highest that concerns who did `op`, who was told it), or None"""
        return self.highest.get(self.key(what, op))

    def raise_to(self, what, value, op):
        known = self.known(what, op)
        if value is not None and (known is None or value > known[0]):
            self.highest[self.key(what, op)] = (value, op)

    def learn(self, op):
        facts = op.get("facts") or {}
        known = self.known("validity", op)
        if known and facts.get("validity", known[0]) > known[0]:
            self.highest = {}  # another mailbox, so to say
        for what in ("validity", "next", "high"):
            self.raise_to(what, facts.get(what), op)
        for uid, _, modseq in op.get("told", ()):
            self.raise_to("uid", uid, op)
            self.raise_to("modseq", modseq, op)
        for uid in op.get("uids", ()) if op["k"] in ("append", "look") else ():
            self.raise_to("uid", uid, op)

    def compare(self, op):
        known = self.known("validity", op)
        if known and op["facts"].get("validity", known[0]) != known[0]:
            return self.another_validity(op)
        if self.modseqs:
            self.below("highestmodseq-back", "high", "high", op, "HIGHESTMODSEQ")
            self.below("highestmodseq-below-told", "high", "modseq", op, "MODSEQ")
        self.below("uidnext-back", "next", "next", op, "UIDNEXT")
        self.below("uidnext-below-told", "next", "uid", op, "UID", exclusive=True)
        return None

    def below(self, rule, what, bound, op, name, exclusive=False):
        value, known = op["facts"].get(what), self.known(bound, op)
        if value is not None and known and value < known[0] + exclusive:
            self.violation(rule, "the server reported %s %d, and later reported %s %d" % (
                name, known[0], {"high": "HIGHESTMODSEQ", "next": "UIDNEXT"}[what], value),
                known[1], op)

    def another_validity(self, op):
        known = self.known("validity", op)
        what = "UIDVALIDITY changed from %d to %d" % (known[0], op["facts"]["validity"])
        if op["facts"]["validity"] < known[0]:
            self.violation("uidvalidity-back", what, known[1], op)
        elif self.strict:
            self.violation("uidvalidity-changed", what, known[1], op)
        else:
            self.findings.undecided.append("%s: %s" % (self.box, what))

    def violation(self, rule, what, *ops):
        self.findings.violation(rule, self.box, what, [slim(o) for o in ops])


def slim(op):
    """Without what is long and says nothing here."""
    return {k: v for k, v in op.items() if k not in ("list", "messages", "heard")}
