"""check_keys.py: claims and registers: the flags and the mod-sequence of each message.

First the rules that two or three ops break visibly; then each message's whole history must be
linearizable (linear.py), which finds the rest. A read counts as one of now only after a NOOP or a
new SELECT (RFC 3501 lets a session's view be older), with --strict always.
"""
import collections

from . import linear
from .history import UNKNOWN, ended
from .linear import FAILED, READ, WRITE, Event, State

FREE, HELD = frozenset(), frozenset(["claimed"])


class Keys:
    """The ops of one workload, by message."""

    def __init__(self, ops, workload, strict, findings):
        self.workload, self.strict, self.findings = workload, strict, findings
        self.ops = sorted((o for o in ops if o["w"] == workload or (
            o["w"] == "setup" and (o.get("box") or "").endswith(workload))),
            key=lambda o: o["t0"])

    def violation(self, rule, what, *ops):
        self.findings.violation(rule, self.workload, what, ops)

    def is_current(self, op):
        """A read that must not be older than its sending."""
        return op["k"] == "read" and op["r"] == "OK" and (op["polled"] or self.strict)

    # --- what two ops show

    def modseqs(self):
        """No number of one message with two sets of flags, none of two messages."""
        flags_at, message_at = {}, {}
        for op in self.ops:
            for uid, flags, modseq in op.get("told", ()):
                if modseq is None:
                    continue
                if flags is not None:
                    before = flags_at.setdefault((uid, modseq), (flags, op))
                    if before[0] != flags:
                        self.violation("modseq-twice", "message %d was reported with both the "
                                                       "flags (%s) and the flags (%s) at MODSEQ %d"
                                       % (uid, before[0], flags, modseq), before[1], op)
                if op.get("uid") != uid:  # only what a STORE assigned to its message
                    continue
                before = message_at.setdefault(modseq, (uid, op))
                if before[0] != uid:
                    self.violation("modseq-shared", "messages %d and %d, changed by different "
                                   "commands, both have MODSEQ %d" % (before[0], uid, modseq),
                                   before[1], op)

    def backwards(self):
        """A read that begins after somebody was told a number shows none that is lower."""
        moments = []
        for op in self.ops:
            if op["r"] != UNKNOWN:
                moments += [(op["t1"], 1, uid, modseq, op)
                            for uid, _, modseq in op.get("told", ()) if modseq is not None]
            if op["k"] == "read" and op["r"] == "OK":
                moments += [(op["t0"], 0, uid, modseq, op)
                            for uid, (_, modseq) in seen_by(op).items() if modseq is not None]
        highest, own = {}, {}
        for _, is_end, uid, modseq, op in sorted(moments, key=lambda m: (m[0], m[1])):
            session = (uid, op["c"], op.get("n"))
            if not is_end:
                self.compare(uid, modseq, op, highest.get(uid), own.get(session))
            for known, key in ((highest, uid), (own, session)):
                if is_end and (key not in known or known[key][0] < modseq):
                    known[key] = (modseq, op)

    def compare(self, uid, modseq, op, others, own):
        if own and modseq < own[0]:
            self.violation("modseq-back", "a session received MODSEQ %d for message %d, and later "
                                          "the lower value %d"
                           % (own[0], uid, modseq), own[1], op)
        elif others and modseq < others[0]:
            if not self.is_current(op):
                self.findings.note("%s: a FETCH without NOOP was older than what another session "
                                   "had been told (allowed)" % self.workload)
                return
            rule = "modseq-back" if others[1]["k"] == "read" else "stale-read"
            self.violation(rule, "the server had reported MODSEQ %d for message %d before this "
                                 "read, which returned %d"
                                 % (others[0], uid, modseq), others[1], op)

    # --- the whole of one message

    def linear(self, rule, start, events_of):
        """events_of(op, add): add(uid, Event) for what an op did to its messages."""
        events = collections.defaultdict(list)
        for op in self.ops:
            events_of(op, lambda uid, e: events[uid].append(e))
        for uid, some in sorted(events.items()):
            verdict = linear.linearizable(some, start)
            if verdict is None:
                self.findings.undecided.append("%s: message %s has %d operations, and too many of "
                                               "them have an unknown outcome"
                                               % (self.workload, uid, len(some)))
            elif not verdict:
                few = linear.shrink(some, start)
                ops = list({id(e.op): e.op for e in few}.values())
                self.violation(rule, "no sequential order of these operations on message %s "
                                     "explains their responses%s"
                                     % (uid, "" if len(ops) < len(some) else " (not minimized)"),
                               *ops)

    def reads(self, op, add, value):
        if self.is_current(op):
            for uid, (flags, modseq) in seen_by(op).items():
                add(uid, Event(READ, op["t0"], op["t1"], value(flags), modseq, op=op))

    def answer(self, op, write, add, value):
        """What the answer to a write told of its message: the state after it, or a later one."""
        told = [t for t in op.get("told", ()) if t[0] == op["uid"]]
        if told and write.must:
            _, flags, modseq = told[-1]
            add(op["uid"], Event(READ, op["t0"], op["t1"],
                                 None if flags is None else value(flags), modseq, after=write,
                                 op=op))


def seen_by(op):
    """uid -> (flags, modseq), what a read answered last."""
    asked = op["uids"]
    return {uid: (flags, modseq) for uid, flags, modseq in op.get("told", ())
            if flags is not None and (asked == "1:*" or uid in asked)}


# --- claims

def claims(ops, strict, findings, workload="claims"):
    keys = Keys(ops, workload, strict, findings)
    keys.modseqs()
    keys.backwards()
    winners(keys)

    def value(flags):
        return HELD if "claimed" in flags.split() else FREE

    def events_of(op, add):
        if op["k"] == "read":
            keys.reads(op, add, value)
        elif op["k"] in ("claim", "release") and op["r"] in ("OK", UNKNOWN):
            claim_events(keys, op, add, value)
    keys.linear("claims-not-linearizable", State(FREE, 0, False), events_of)
    findings.note(workload + " won", sum(o["k"] == "claim" and o["r"] == "OK" and o["won"]
                                    for o in keys.ops))
    findings.note(workload + " lost (MODIFIED)", sum(o["k"] == "claim" and o["r"] == "OK" and
                                                     not o["won"] for o in keys.ops))


def claim_events(keys, op, add, value):
    known = op["r"] != UNKNOWN
    if op["k"] == "claim" and known and not op["won"]:
        add(op["uid"], Event(FAILED, op["t0"], op["t1"], limit=op["limit"], op=op))
        return
    write = Event(WRITE, op["t0"], ended(op), HELD if op["k"] == "claim" else FREE,
                  limit=op.get("limit"), must=known, lenient=not keys.strict, op=op)
    add(op["uid"], write)
    keys.answer(op, write, add, value)


def winners(keys):
    """Two that won the same message with nobody giving it back between."""
    won, released = collections.defaultdict(list), collections.defaultdict(list)
    for op in keys.ops:
        if op["k"] == "claim" and op["r"] == "OK" and op["won"]:
            won[op["uid"]].append(op)
            if not any(t[0] == op["uid"] and t[2] is not None for t in op.get("told", ())):
                keys.violation("claim-without-modseq", "the claim of message %d returned OK "
                                                       "without a MODSEQ" % op["uid"], op)
        elif op["k"] == "release" and op["r"] in ("OK", UNKNOWN):
            released[op["uid"]].append(op)
    for uid, some in won.items():
        some.sort(key=lambda o: o["t1"])
        for a, b in zip(some, some[1:]):
            two(keys, uid, a, b, released[uid])


def two(keys, uid, a, b, released):
    """Both won, and no release of anybody can have come between."""
    begin, end = min(a["t0"], b["t0"]), max(a["t1"], b["t1"])
    if any(r["t0"] < end and ended(r) > begin for r in released):
        return
    if a["limit"] == b["limit"]:
        keys.violation("two-winners", "two clients both won the claim of message %d with "
                       "UNCHANGEDSINCE %d" % (uid, a["limit"]), a, b)
    else:
        keys.violation("held-by-two", "message %d was still claimed by %s when %s also claimed it"
                                      % (uid, a["c"], b["c"]), a, b)


# --- everybody's own \\Seen

def seen(ops, strict, findings):
    """A register for each message and person. Its mod-sequence may be common to all or not."""
    keys = Keys(ops, "seen", strict, findings)

    def events_of(op, add):
        def add_own(uid, event):
            event.modseq = None
            add("%d of %s" % (uid, op["a"]), event)
        if op["k"] == "read":
            keys.reads(op, add_own, seen_value)
        elif op["k"] == "mark" and op["r"] in ("OK", UNKNOWN):
            write = Event(WRITE, op["t0"], ended(op), seen_value(op["flags"]),
                          must=op["r"] != UNKNOWN, op=op)
            add_own(op["uid"], write)
            keys.answer(op, write, add_own, seen_value)
    keys.linear("seen-not-linearizable", State(frozenset(), 0, False), events_of)


def seen_value(flags):
    return flag_set("\\seen" if "\\seen" in flags.split() else "")


# --- registers

def registers(ops, strict, findings):
    keys = Keys(ops, "registers", strict, findings)
    keys.modseqs()
    keys.backwards()
    from_nowhere(keys)

    def events_of(op, add):
        if op["k"] == "read":
            keys.reads(op, add, flag_set)
        elif op["k"] in ("write", "swap") and op["r"] in ("OK", UNKNOWN):
            register_events(keys, op, add)
    keys.linear("registers-not-linearizable", State(frozenset(), 0, False), events_of)


SETS = {}


def flag_set(text):
    """One object for one set of flags."""
    value = SETS.get(text)
    if value is None:
        value = SETS[text] = frozenset(text.split())
    return value


def register_events(keys, op, add):
    known = op["r"] != UNKNOWN
    if op["k"] == "swap" and known and not op["passed"]:
        add(op["uid"], Event(FAILED, op["t0"], op["t1"], limit=op["limit"], op=op))
        return
    write = Event(WRITE, op["t0"], ended(op), flag_set(op["flags"]), limit=op.get("limit"),
                  must=known, op=op)
    add(op["uid"], write)
    keys.answer(op, write, add, flag_set)


def from_nowhere(keys):
    """Flags that nobody stored, or of a STORE that was refused."""
    stored = collections.defaultdict(dict)
    for op in keys.ops:
        if op["k"] in ("write", "swap"):
            before = stored[op["uid"]].get(op["flags"])
            if before is None or refused(before):
                stored[op["uid"]][op["flags"]] = op
    for op in keys.ops:
        for uid, flags, _ in op.get("told", ()):
            by = stored[uid].get(flags)
            if flags and by is None:
                keys.violation("flags-from-nowhere", "message %d has the flags (%s), which no "
                                                     "client stored" %
                               (uid, flags), op)
            elif by is not None and by["t0"] > op["t1"]:
                keys.violation("flags-from-nowhere", "message %d had the flags (%s) before any "
                                                     "client stored them" %
                               (uid, flags), op, by)
            elif by is not None and refused(by):
                keys.violation("flags-from-nowhere", "message %d has the flags (%s) from a "
                                                     "rejected STORE"
                               % (uid, flags), by, op)


def refused(op):
    return op["r"] in ("NO", "BAD") or (op["k"] == "swap" and op["r"] == "OK" and not op["passed"])
