"""check_emails.py: what was answered OK in the workload jmap stays, and what was refused is not
done: Emails are there once, from their creation until they are destroyed, and a keyword that only
one client sets is as that client left it.

Messages with \\Deleted keep their old keywords and may come back. So only the creation is looked at
of mails that ever get this flag.
"""
from __future__ import annotations

import collections
from collections.abc import Iterator
from typing import Any, Optional

from .check_caches import emails_of, slim
from .history import UNKNOWN, ended
from .rules import Findings

Op = dict[str, Any]


def emails(ops: list[Op], findings: Findings) -> None:
    """`ops`: those of the workload, in the order of their beginning."""
    by_mail = collections.defaultdict(list)
    for op in ops:
        if "mail" in op:
            by_mail[op["mail"]].append(op)
    ids: dict[int, str] = {}
    wrong: set[int] = set()  # each mail is told once
    for look, key, record in sightings(ops):
        number = record[0]
        found = None if number in wrong else fault(by_mail[number], look, record[3])
        if ids.setdefault(number, key) != key and number not in wrong:
            found = "email-from-nowhere", "exists twice", by_mail[number][:1]
        if found:
            wrong.add(number)
            findings.violation(found[0], "jmap", "message %s (%s) %s" % (number, key, found[1]),
                               [*found[2], slim(look)])
    none_lost(ops, by_mail, findings)


def sightings(ops: list[Op]) -> Iterator[tuple[Op, str, list[Any]]]:
    """(op, id, record) of each Email that IMAP or JMAP has shown."""
    for op in ops:
        if op["k"] == "truth" or (op["k"] == "get" and op.get("type") == "Email"):
            for key, record in (emails_of(op) if op["k"] == "truth" else op["got"]).items():
                if record is not None:
                    yield op, key, record


def fault(changing: list[Op], look: Op, keywords: list[str]) -> Optional[tuple[str, str, list[Op]]]:
    """(rule, what, ops) if the mail cannot have been seen so."""
    before = [op for op in changing if op["t0"] <= look["t1"]]
    if not any(op["k"] == "create" and op["r"] in ("OK", UNKNOWN) for op in before):
        return "email-from-nowhere", "exists, but was never created", before[:1]
    if any(op["k"] in ("hide", "expunge") for op in before):
        return None
    for op in before:
        if op["k"] == "destroy" and op["r"] == "OK" and op["t1"] < look["t0"]:
            return "set-lost", "was destroyed, but still exists", [op]
    marks = [op for op in before if op["k"] == "mark" and op["keyword"][0] != "$"]
    for keyword in sorted({op["keyword"] for op in marks}):
        some = [op for op in marks if op["keyword"] == keyword]
        if (keyword in keywords) not in possible(some, look):
            return "set-lost", "unexpectedly %s the keyword %s" % (
                "has" if keyword in keywords else "lacks", keyword), some[-3:]
    return None


def possible(marks: list[Op], look: Op) -> set[bool]:
    """Of one client. A change of unknown fate may come at any time; but with ifInState not after
    the client's next change."""
    values, late = {False}, set()
    for op in marks:
        if op["r"] == "OK" and ended(op) < look["t0"]:
            values = {op["value"]}
        elif op["r"] == UNKNOWN and "if" not in op:
            late.add(op["value"])
        elif op["r"] in ("OK", UNKNOWN):
            values.add(op["value"])
    return values | late


def none_lost(ops: list[Op], by_mail: dict[int, list[Op]], findings: Findings) -> None:
    kept = {number: some[0] for number, some in by_mail.items()
            if some and some[0]["k"] == "create" and some[0]["r"] == "OK"}
    for truth in (op for op in ops if op["k"] == "truth"):
        there = {record[0] for record in emails_of(truth).values()}
        for number in [n for n, op in kept.items() if op["t1"] < truth["t0"] and n not in there]:
            created = kept.pop(number)
            if not any(op.get("removes") and op["t0"] <= truth["t1"] and
                       (op["r"] != "NO" or op["k"] != "destroy") for op in by_mail[number]):
                findings.violation("email-lost", "jmap", "message %d is missing, but no client "
                                                         "removed it"
                                   % number, [created, *by_mail[number][1:][-4:], slim(truth)])
