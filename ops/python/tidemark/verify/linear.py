"""linear.py: is the history of one message linearizable?

The search of Wing and Gong, with the memory of Lowe: ops are put into one order, each between its
sending and its answer; where the order cannot go on, the search goes back, and what was reached
before (the same ops done, the same state) is not tried again. An op of unknown fate may be put
anywhere after its sending, or nowhere.

The state of a message is its flags and what is known of its mod-sequence: exactly `low`, or at
least `low`. A change makes it at least one higher; whoever reads a number makes it exact. So the
mod-sequences lead the search quickly to the one possible order, and are checked by it, too.
"""
import time
from collections import namedtuple

READ, FAILED, WRITE = "read", "failed", "write"
FOREVER = float("inf")

# flags: frozenset, or None: not known (the beginning of a part of a history)
State = namedtuple("State", "flags low exact")
ANY = State(None, 0, False)


class Event:
    """One op on one message.

    READ   saw `flags` (None: did not look) and `modseq` (None: was not told)
    WRITE  set the flags to `flags`; with `limit`: under UNCHANGEDSINCE limit, and passed
    FAILED a conditional write that did not pass `limit` (MODIFIED)
    must   False: of unknown fate
    after  the Event this one cannot precede: what a STORE was told in its own answer
    lenient a server may let the write pass in spite of `limit` if its flags change something
           (RFC 7162 3.1.12)
    """
    __slots__ = ("kind", "t0", "t1", "flags", "modseq", "limit", "must", "after", "lenient", "op",
                 "hint", "number")

    def __init__(self, kind, t0, t1, flags=None, modseq=None, limit=None, must=True, after=None,
                 lenient=False, op=None):
        self.kind, self.t0, self.t1 = kind, t0, t1 if must else FOREVER
        self.flags, self.modseq, self.limit = flags, modseq, limit
        self.must, self.after, self.lenient, self.op = must, after, lenient, op
        self.hint = self.number = None  # of the search that looks at it

    def maybe(self):
        """The same, its fate unknown."""
        e = Event(self.kind, self.t0, FOREVER, self.flags, self.modseq, self.limit, False,
                  self.after, self.lenient, self.op)
        return e


def step(state, e):
    """The state after `e`, or None if `e` cannot have happened here."""
    if e.kind == READ:
        return step_read(state, e)
    if e.kind == FAILED:
        if state.exact:
            return state if state.low > e.limit else None
        return State(state.flags, max(state.low, e.limit + 1), False)
    if e.limit is not None and state.low > e.limit:
        if not (e.lenient and state.flags != e.flags):
            return None
    changed = state.flags is not None and state.flags != e.flags
    return State(e.flags, state.low + changed, False)


def step_read(state, e):
    flags, low, exact = state
    if e.flags is not None:
        if flags is not None and flags != e.flags:
            return None
        flags = e.flags
    if e.modseq is not None:
        if e.modseq < low or (exact and e.modseq != low):
            return None
        low, exact = e.modseq, True
    return State(flags, low, exact)


class Search:
    """One search; verdict() is True, False, or None when the budget of steps was not enough."""

    def __init__(self, events, start, budget):
        self.events = sorted(events, key=lambda e: e.t0)
        self.start = start
        self.budget = budget
        for n, e in enumerate(self.events):
            e.number = n
        self.must = [e.must for e in self.events]
        self.t1 = [e.t1 for e in self.events]
        self.fixed = [None] * len(self.events)   # the number a write certainly got
        self.most = [FOREVER] * len(self.events)  # no number above it can be before or at this
        self.give_hints()
        self.sharpen()
        self.link()

    def give_hints(self):
        """Where a write stands is told by the number in its answer."""
        for e in self.events:
            if e.kind == READ:
                e.hint = e.modseq
                if e.modseq is not None:
                    self.most[e.number] = e.modseq
                    if e.after is not None:
                        e.after.hint = self.most[e.after.number] = e.modseq
            elif e.kind == FAILED:
                e.hint = e.limit

    def sharpen(self):
        """Flags that only one write stored, and that were seen: it has taken effect, before the
        first who saw them was answered, and with the number that they saw."""
        writes, reads = {}, {}
        for e in self.events:
            if e.kind == WRITE:
                writes.setdefault(e.flags, []).append(e)
            elif e.kind == READ and e.flags is not None and e.must:
                reads.setdefault(e.flags, []).append(e)
        for flags, seen in reads.items():
            if self.start.flags in (None, flags) or len(writes.get(flags, ())) != 1:
                continue
            k = writes[flags][0].number
            self.must[k] = True
            self.t1[k] = min([self.t1[k]] + [e.t1 for e in seen])
            numbers = {e.modseq for e in seen} - {None}
            if len(numbers) == 1:
                self.fixed[k] = self.events[k].hint = numbers.pop()
                self.most[k] = min(self.most[k], self.fixed[k])
        lenient = any(e.lenient for e in self.events)
        self.idle = [not lenient and not self.must[k] and e.flags not in reads
                     for k, e in enumerate(self.events)]

    def step(self, state, k):
        after = step(state, self.events[k])
        if after is None or after.low > self.most[k]:
            return None
        return after if self.fixed[k] is None else State(after.flags, self.fixed[k], True)

    def link(self):
        """Calls and returns in the order of time as one list; call k is k, its return n + k."""
        n = len(self.events)
        marks = [(e.t0, 0, k) for k, e in enumerate(self.events)]
        marks += [(t1, 1, n + k) for k, t1 in enumerate(self.t1) if self.must[k]]
        marks.sort()
        self.head = 2 * n
        order = [self.head] + [m[2] for m in marks] + [self.head]
        self.next = [None] * (2 * n + 1)
        self.prev = [None] * (2 * n + 1)
        for a, b in zip(order, order[1:]):
            self.next[a], self.prev[b] = b, a

    def lift(self, k):
        n = len(self.events)
        for x in (k, n + k) if self.must[k] else (k,):
            self.next[self.prev[x]], self.prev[self.next[x]] = self.next[x], self.prev[x]

    def put_back(self, k):
        n = len(self.events)
        for x in (n + k, k) if self.must[k] else (k,):
            self.next[self.prev[x]] = self.prev[self.next[x]] = x

    def candidates(self, state, done):
        """[(event number, state after it)], the best guess last. One that changes nothing is
        taken alone: put here it is in nobody's way. A write of unknown fate whose flags nobody
        saw ("idle") is only tried where another op waits for a higher number: it is good for
        nothing else."""
        out, idle, waits = [], [], False
        at, n = self.next[self.head], len(self.events)
        while at < n:
            e = self.events[at]
            if self.must[at] and self.most[at] < state.low:
                return []  # too late for it, and numbers only grow
            if e.after is None or done >> e.after.number & 1:
                after = self.step(state, at)
                if after is None:
                    waits = waits or e.kind == FAILED or (e.kind == READ and e.flags is None)
                elif e.kind != WRITE and after == state:
                    return [(at, after)]
                else:
                    (idle if self.idle[at] else out).append((at, after))
            at = self.next[at]
        out += idle if waits else []
        out.sort(key=lambda c: self.rank(c[0]), reverse=True)
        return out

    def first_return(self):
        at, n = self.next[self.head], len(self.events)
        while at < n:
            at = self.next[at]
        return self.events[at - n] if at < 2 * n else None

    def rank(self, k):
        hint = self.events[k].hint
        return (not self.must[k] and hint is None, FOREVER if hint is None else hint, self.t1[k])

    def verdict(self):
        left = sum(self.must)
        state, done = self.start, 0
        seen = set()
        stack = []
        frame = self.candidates(state, done)
        self.stuck, best = None, left + 1   # whose answer was in the way, where it came furthest
        while left:
            taken = False
            while frame:
                k, after = frame.pop()
                key = (done | 1 << k, after)
                if key in seen:
                    continue
                self.budget -= 1
                if self.budget < 0:
                    return None
                seen.add(key)
                stack.append((frame, state, done, k))
                self.lift(k)
                state, done, left = after, key[0], left - self.must[k]
                frame = self.candidates(state, done)
                taken = True
                break
            if not taken:
                if left < best:
                    best, self.stuck = left, self.first_return()
                if not stack:
                    return False
                frame, state, done, k = stack.pop()
                self.put_back(k)
                left += self.must[k]
        return True


BUDGET = 300000  # steps; a long history of one message needs about as many as it has ops


def linearizable(events, start, budget=BUDGET):
    """True, False, or None: not decided within the budget."""
    verdict = Search(events, start, budget).verdict()
    if verdict is None:
        verdict = False if Search(weaker(events), start, budget).verdict() is False else None
    return verdict


def weaker(events):
    """Less, and never wrong by it: without what only says that something was missed or gives a
    number without flags, the writes of unknown fate whose flags nobody saw need not be tried."""
    if any(e.lenient for e in events):
        return events
    kept = [e for e in events if e.kind == WRITE or (e.kind == READ and e.flags is not None)]
    seen = {e.flags for e in kept if e.kind == READ}
    return [e for e in kept if e.must or e.flags in seen]


# --- a short counterexample

def shrink(events, start, budget=50000, seconds=15.0):
    """A few of the events that cannot have happened either. Each step leaves out only what can
    be left out of any good history as well, as long as there is time: what came after a moment;
    what came before one (the state is then unknown); reads; and whether a write took effect."""
    end = time.monotonic() + seconds

    def bad(some, begin):
        return time.monotonic() < end and Search(some, begin, budget).verdict() is False

    search = Search(events, start, BUDGET)
    search.verdict()
    begin, few = window(search, bad)
    if few is None:
        begin, few = start, cut_end(search.events, start, bad)
    for _ in range(2):
        few = leave_out(few, begin, bad)
        few = soften(few, begin, bad)
    shown = [e for e in few if e.must]
    return shown if 0 < len(shown) <= MOST_SHOWN else around(search)


MOST_SHOWN = 12


def window(search, bad):
    """(state before it, events) of a short time before the answer at which the search stood still,
    or None, None."""
    if search.stuck is not None:
        before = until(search.events, search.stuck.t1)
        n = 8
        while n < 2 * len(before):
            some = since(before, sorted(e.t0 for e in before)[-min(n, len(before))])
            if bad(some, ANY):
                return ANY, some
            n *= 2
    return None, None


def around(search, most=8):
    """Where it is too much to be shrunk: the op at which the search stood still, and what was
    under way with it."""
    stuck, events = search.stuck, search.events
    if stuck is None:
        return events[:most]
    near = [e for e in events if e is not stuck and e.t0 <= stuck.t1 and e.t1 >= stuck.t0]
    near.sort(key=lambda e: (not e.must, abs(e.t0 - stuck.t0)))
    return [stuck] + near[:most - 1]


def until(events, moment):
    out = {}
    for e in events:
        if e.t0 <= moment:
            out[e] = e if e.t1 <= moment else e.maybe()
    return relink(out)


def since(events, moment):
    out = {}
    for e in events:
        if e.t0 >= moment:
            out[e] = e
        elif e.t1 > moment and e.kind == WRITE:
            out[e] = e.maybe()
    return relink(out)


def relink(chosen):
    """The new events; an answer whose op was left out goes with it, or names the new op."""
    out = []
    for old, new in chosen.items():
        if old.after is None:
            out.append(new)
        elif old.after in chosen:
            e = Event(new.kind, new.t0, new.t1, new.flags, new.modseq, new.limit, new.must,
                      chosen[old.after], new.lenient, new.op)
            out.append(e)
    return [e for e in out if e.must or e.kind == WRITE]


def cut_end(events, start, bad):
    ends = sorted({e.t1 for e in events if e.must})
    lo, hi = 0, len(ends) - 1
    while lo < hi:
        mid = (lo + hi) // 2
        if bad(until(events, ends[mid]), start):
            hi = mid
        else:
            lo = mid + 1
    cut = until(events, ends[hi]) if ends else events
    return cut if bad(cut, start) else events


def leave_out(events, begin, bad):
    """Reads and failed claims, many at once, then fewer."""
    size = max(1, len(events) // 2)
    while size:
        at = 0
        while at < len(events):
            part = [e for e in events[at:at + size] if e.kind != WRITE]
            rest = [e for e in events if e not in part]
            if part and bad(rest, begin):
                events = rest
            else:
                at += size
        size //= 2
    return events


def soften(events, begin, bad):
    """Writes that need not have happened; in the end those that must are shown."""
    for e in [e for e in events if e.kind == WRITE and e.must]:
        softer = relink({x: x.maybe() if x is e else x for x in events})
        if e in events and bad(softer, begin):
            events = softer
    return events
