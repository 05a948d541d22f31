"""The search for an order, against trying all orders; and its speed."""
import itertools
import random
import time

import pytest

from tidemark.verify.linear import FAILED, READ, WRITE, Event, State, linearizable, shrink, step

START = State(frozenset(), 1, True)


def by_trying_all(events, start):
    """Every subset of those of unknown fate, every order."""
    sure = [e for e in events if e.must]
    perhaps = [e for e in events if not e.must]
    for n in range(len(perhaps) + 1):
        for some in itertools.combinations(perhaps, n):
            if any(fits(order, start) for order in itertools.permutations(sure + list(some))):
                return True
    return False


def fits(order, start):
    state = start
    for k, e in enumerate(order):
        if any(later.t1 < e.t0 for later in order[k + 1:]):
            return False
        if e.after is not None and e.after not in order[:k]:
            return False
        state = step(state, e)
        if state is None:
            return False
    return True


def some_events(rng):
    out = []
    for _ in range(rng.randrange(2, 6)):
        t0 = rng.randrange(10)
        t1 = t0 + rng.randrange(1, 6)
        kind = rng.choice([READ, READ, WRITE, WRITE, FAILED])
        flags = frozenset(rng.sample("ab", rng.randrange(3)))
        if kind == READ:
            out.append(Event(READ, t0, t1, flags, rng.choice([None, 1, 2, 3, 4])))
        elif kind == FAILED:
            out.append(Event(FAILED, t0, t1, limit=rng.randrange(4)))
        else:
            out.append(Event(WRITE, t0, t1, flags, limit=rng.choice([None, None, 1, 2, 3]),
                             must=rng.random() < 0.8, lenient=rng.random() < 0.2))
            if out[-1].must and rng.random() < 0.4:
                out.append(Event(READ, t0, t1, None, rng.randrange(1, 5), after=out[-1]))
    return out


@pytest.mark.parametrize("seed", range(6))
def test_the_search_finds_what_trying_all_finds(seed):
    rng = random.Random(seed)
    both = [0, 0]
    for _ in range(150):
        events = some_events(rng)
        wanted = by_trying_all(events, START)
        assert linearizable(events, START) is wanted
        both[wanted] += 1
        if not wanted:
            few = shrink(events, START)
            assert few and len(few) <= len(events) and any(e.must for e in few)
    assert min(both) > 10


def run_of(rng, ops, clients=8, unknown=0.003):
    """A history of one register that has an order, with the numbers a server would tell."""
    now, out, flags, modseq = 0.0, [], frozenset(), 1
    free_at = [0.0] * clients
    for k in range(ops):
        c = min(range(clients), key=lambda i: free_at[i])
        now = max(now, free_at[c]) + rng.random()
        t0, t1 = max(free_at[c], now - 3 * rng.random()), now + 3 * rng.random()
        free_at[c] = t1
        if rng.random() < 0.5:
            out.append(Event(READ, t0, t1, flags, modseq))
        else:
            lost = rng.random() < unknown
            flags, modseq = frozenset([str(k)]), modseq + rng.randrange(1, 3)
            out.append(Event(WRITE, t0, t1, flags, must=not lost))
            if not lost:
                out.append(Event(READ, t0, t1, None, modseq, after=out[-1]))
    return out


def test_thousands_of_ops_are_quick():
    began = time.monotonic()
    events = run_of(random.Random(1), 5000)
    assert linearizable(events, START) is True
    reads = [e for e in events if e.kind == READ and e.flags]
    reads[len(reads) // 2].flags = frozenset(["nobody"])
    assert linearizable(events, START) is False
    assert len(shrink(events, START)) <= 3
    assert time.monotonic() - began < 20


@pytest.mark.slow
def test_what_cannot_be_shrunk_is_told_by_its_neighbourhood():
    events = run_of(random.Random(1), 1000, unknown=0.05)
    reads = [e for e in events if e.kind == READ and e.flags]
    reads[len(reads) // 2].flags = frozenset(["nobody"])
    few = shrink(events, START, seconds=0)
    assert reads[len(reads) // 2] in few and len(few) <= 8
