"""check_states.py: what the state strings of JMAP promise. They are only compared for equality.

A state stands for one content, ifInState lets one change through, /changes tells what happened and
nothing else, and a state that is over does not come back.
"""
from __future__ import annotations

import bisect
import collections
from typing import Any

from .history import ended
from .rules import Findings

Op = dict[str, Any]


def states(ops: list[Op], strict: bool, findings: Findings) -> None:
    """`ops`: those of the workload, in the order of their beginning."""
    done = [op for op in ops if op["r"] == "OK"]
    one_content(done, findings)
    one_winner(ops, findings)
    for op in done:
        if op["k"] == "changes":
            one_answer(op, findings)
    nothing_invented(ops, findings)
    if strict:
        never_back(done, findings)
    for op in ops:
        if op.get("code") == "cannotCalculateChanges" and op["k"] == "changes" and strict:
            findings.violation("changes-refused", "jmap", "the server cannot calculate changes "
                                                          "from a recent state", [op])
        elif op.get("code") == "cannotCalculateChanges":
            findings.note("answers cannotCalculateChanges")


def one_content(done: list[Op], findings: Findings) -> None:
    first: dict[tuple[str, str, str], tuple[Any, Op]] = {}
    spliced = 0
    for op in done:
        if op["k"] == "get":
            for key, record in op["got"].items():
                was, other = first.setdefault((op["type"], op["state"], key), (record, op))
                if was != record:
                    findings.violation("state-twice", "jmap", "in the same state %s, the record %s "
                                       "was returned as both %s and %s"
                                       % (op["state"], key, was, record), [other, op])
        elif op["k"] in ("query", "splice"):
            was, other = first.setdefault(("list", op["state"], op["list"]), (op["ids"], op))
            spliced += other["k"] != op["k"]
            if op.get("total", len(op["ids"])) != len(op["ids"]):
                findings.violation("list-total-wrong", "jmap", "the query result has %d ids, but "
                                   "its total is %s" % (len(op["ids"]), op["total"]), [op])
            if was != op["ids"]:
                findings.violation("list-differs", "jmap", "in the same query state %s, the result "
                                   "was both %s and %s" % (op["state"], was, op["ids"]),
                                   [other, op])
    findings.note("spliced lists that were compared with a query", spliced)


def one_winner(ops: list[Op], findings: Findings) -> None:
    races = collections.defaultdict(list)
    last_seen = {}  # state -> the read of it that began last
    for op in ops:
        if "if" in op:
            races[op["if"]].append(op)
        elif op["k"] == "get" and op["r"] == "OK" and op["type"] == "Email":
            last_seen[op["state"]] = op
    for state, some in races.items():
        winners = [op for op in some if op["r"] == "OK"]
        if len(winners) > 1:
            findings.violation("state-two-winners", "jmap", "two changes succeeded with the same "
                                                            "ifInState %s"
                               % state, winners[:2])
        for op in some:
            if op["r"] == "OK" and (op["old"] not in (None, state) or op["state"] == state):
                findings.violation("state-two-winners", "jmap",
                                   "a change with ifInState %s reported oldState %s and newState %s"
                                   % (state, op["old"], op["state"]), [op])
            later = last_seen.get(state)
            if op.get("code") == "stateMismatch" and later and later["t0"] > op["t1"]:
                findings.violation("mismatch-false", "jmap", "the server returned stateMismatch, "
                                                             "but the state was %s both before and "
                                                             "after the call" % state, [op, later])
    findings.note("states that several clients raced for, and one won", sum(
        len(some) > 1 and any(op["r"] == "OK" for op in some) for some in races.values()))


def told_by(op: Op) -> list[str]:
    return [*op["created"], *op["updated"], *op["destroyed"]]


def one_answer(op: Op, findings: Findings) -> None:
    told = told_by(op)
    if op["most"] is not None and len(told) > op["most"]:
        findings.violation("changes-too-many", "jmap", "the server returned %d ids, more than "
                                                       "maxChanges" % len(told), [op])
    if op["state"] == op["since"] and (told or op["more"]):
        findings.violation("change-invented", "jmap", "the server reported changes, but the state "
                                                      "did not change", [op])
    if "must" in op and op["must"] not in told and not op["more"]:
        findings.violation("change-missed", "jmap", "%s was changed after state %s, but /changes "
                                                    "did not report it"
                           % (op["must"], op["since"]), [op])
    findings.note("answers with hasMoreChanges", int(op["more"]))


def nothing_invented(ops: list[Op], findings: Findings) -> None:
    """An Email is told only if an op may have changed it since the client's state."""
    numbers = {key: record[0] for op in ops if op.get("type") == "Email"
               for key, record in op.get("got", {}).items() if record}
    changing = collections.defaultdict(list)
    folders = [op for op in ops if op["k"] == "folder"]
    for op in ops:
        if "mail" in op:
            changing[op["mail"]].append(op)
    for op in ops:
        if op["k"] != "changes" or op["r"] != "OK" or op["type"] != "Email":
            continue
        for key in (key for key in told_by(op) if key in numbers):
            some = changing[numbers[key]]
            if not overlaps(some, op) and not (any(o.get("passing") for o in some) and
                                               overlaps(folders, op)):
                findings.violation("change-invented", "jmap",
                                   "/changes reported %s, but no client has changed it since state "
                                   "%s" % (key, op["since"]), [*some[-2:], op])


def overlaps(changing: list[Op], asked: Op) -> bool:
    return any(o["t0"] <= asked["t1"] and ended(o) >= asked["known_at"] for o in reversed(changing))


def never_back(done: list[Op], findings: Findings) -> None:
    """A state is over once a change has left it, or another one was read after it."""
    by_type = collections.defaultdict(list)
    for op in done:
        if "type" in op and "state" in op and not op.get("more"):
            by_type[op["type"]].append(op)
    for some in by_type.values():
        begins = [op["t0"] for op in some]
        first: dict[str, Op] = {}
        over: dict[str, Op] = {}
        for op in sorted(some, key=lambda o: float(o["t1"])):
            first.setdefault(op["state"], op)
            if op.get("old") not in (None, op["state"]):
                over.setdefault(op["old"], op)
        for state, seen in first.items():
            after = (some[i] for i in range(bisect.bisect_right(begins, seen["t1"]), len(some)))
            other = next((op for op in after if op["state"] != state), None)
            if other and (state not in over or other["t1"] < over[state]["t1"]):
                over[state] = other
        for op in some:
            if op["state"] in over and op["t0"] > over[op["state"]]["t1"]:
                findings.violation("state-back", "jmap", "the outdated state %s was returned again"
                                   % op["state"], [over.pop(op["state"]), op])
