"""check_rights.py: who was shown out does nothing more, on whichever connection and endpoint.

From the answer to the SETACL that takes a right away until the next that gives it is sent, no
command that needs it succeeds, and the mailbox stays as it is, also under what was begun before. A
SETACL of unknown fate may come to pass at any time after it was sent.
"""
import collections
from typing import Any, Dict, List, Optional, Tuple

from .history import UNKNOWN, ended
from .rules import Findings

Op = Dict[str, Any]

# What RFC 4314 4 wants for a command. A session that has selected a mailbox may go on to read.
NEEDS = {"select": "r", "status": "r", "append": "i", "store": "w", "fetch": "r"}
CHANGING = set("swite")


def rights(ops: List[Op], strict: bool, findings: Findings) -> None:
    boxes = collections.defaultdict(list)
    for op in ops:
        if op["w"] == "rights" and op.get("box"):
            boxes[op["box"]].append(op)
    tried = still = 0
    for _, some in sorted(boxes.items()):
        given = [o for o in some if o["k"] == "setacl" and o["r"] in ("OK", UNKNOWN)]
        steps = list(zip(given, ends(given)))
        for op in some:
            if op["k"] in NEEDS and (strict or op["k"] != "fetch"):
                tried += one_command(op, NEEDS[op["k"]], steps, findings)
        still += stays_as_it_is(given, some, findings)
    findings.note("commands without the right to them", tried)
    findings.note("shared mailboxes that stayed as they were meanwhile", still)


def ends(given: List[Op]) -> List[Optional[Op]]:
    """The next change after each that surely came to pass."""
    following: Optional[Op] = None
    out: List[Optional[Op]] = []
    for change in reversed(given):
        out.append(following)
        if change["r"] == "OK":
            following = change
    return out[::-1]


def one_command(op: Op, right: str, steps: List[Tuple[Op, Optional[Op]]],
                findings: Findings) -> bool:
    """True if the guest had no right to it at any moment."""
    may = False
    source: List[Op] = []
    for change, until in steps:
        if right not in change["rights"]:
            continue
        if change["t0"] <= op["t1"] and (change["r"] == UNKNOWN or until is None
                                         or until["t1"] >= op["t0"]):
            may = True
        if until and until["t1"] < op["t0"]:
            source = [change, until]
    if not may and op["r"] == "OK":
        findings.violation("right-outlived", "rights", "%s succeeded without the right '%s'" % (
            op["k"], right), source + [op])
    if op["r"] == "NO":
        refused(op, right, [change for change, _ in steps], findings)
    return not may


def refused(op: Op, right: str, given: List[Op], findings: Findings) -> None:
    """A right that was there all the time is no reason for a NO."""
    before = [o for o in given if o["t0"] <= op["t1"]]
    if (before and before[-1]["r"] == "OK" and right in before[-1]["rights"]
            and before[-1]["t1"] < op["t0"] and all(o["r"] == "OK" for o in before)
            and op.get("code", "").split(" ")[0] in ("NOPERM", "NONEXISTENT", "TRYCREATE")):
        findings.violation("right-refused", "rights", "%s was rejected although the right '%s' had "
                                                      "been granted"
                           % (op["k"], right), [before[-1], op])


def stays_as_it_is(given: List[Op], all_ops: List[Op], findings: Findings) -> int:
    """How often it did, between two looks with nobody else let in."""
    looks = [o for o in all_ops if o["k"] == "look" and o["r"] == "OK"]
    compared = 0
    for a, b in zip(looks, looks[1:]):
        before = [o for o in given if o["t0"] < b["t1"]]
        if (not before or any(o["t1"] > a["t0"] for o in before)
                or any(o["r"] == UNKNOWN and CHANGING & set(o["rights"]) for o in before)
                or CHANGING & set(before[-1]["rights"]) or before[-1]["r"] == UNKNOWN):
            continue
        compared += 1
        if a["messages"] != b["messages"]:
            suspects = [o for o in all_ops if o["k"] in ("append", "store") and
                        o["t0"] < b["t1"] and ended(o) > before[-1]["t1"]]
            findings.violation("changed-without-right", "rights",
                               "the mailbox changed while no guest had the right to change it",
                               [before[-1], slim(a, b), slim(b, a)] + suspects[-3:])
    return compared


def slim(look: Op, other: Op) -> Op:
    """What one of them has and the other has not."""
    return dict(look, cmd="found %s" % [m for m in look["messages"] if m not in other["messages"]],
                messages=[])
