"""check_caches.py: in a round of the workload jmap each cache has what IMAP has read.

An Email is all messages with one EMAILID that lack \\Deleted. It has $seen if all of them have it,
and any other keyword if one has it.
"""
from __future__ import annotations

import collections
from typing import Any

from .jmap_cache import LISTS
from .rules import Findings

Op = dict[str, Any]
Records = dict[str, Any]

RULE_OF = {"Email": "cache-wrong-email", "Thread": "cache-wrong-thread",
           "Mailbox": "cache-wrong-mailbox", "lists": "cache-wrong-list"}
SHOWN = 4  # ops that may have to do with a difference


def emails_of(truth: Op) -> Records:
    """As the caches have them."""
    messages = collections.defaultdict(list)
    for box, (_, some) in truth["boxes"].items():
        for number, email, thread, flags in some:
            if "\\deleted" not in flags.split():
                messages[email].append((number, thread, box, set(flags.replace("\\", "$").split())))
    emails = {}
    for email, some in messages.items():
        keywords = {k for m in some for k in m[3] if k != "$seen" or all(k in n[3] for n in some)}
        emails[email] = [some[0][0], some[0][1], sorted({m[2] for m in some}), sorted(keywords)]
    return emails


def list_of(emails: Records, lasting: list[str], name: str) -> list[str]:
    box, wanted, collapsed = LISTS[name]
    ids, threads = [], set()
    for email, (_, thread, boxes, keywords) in sorted(emails.items(), key=lambda e: -int(e[1][0])):
        of_thread = {k for e in emails.values() if e[1] == thread for k in e[3]}
        fits = {"hasKeyword": keywords, "someInThreadHaveKeyword": of_thread}
        if lasting[box] in boxes and not (collapsed and thread in threads) and all(
                k not in keywords if how == "notKeyword" else k in fits[how]
                for how, k in wanted.items()):
            ids.append(email)
            threads.add(thread)
    return ids


def expected_of(truth: Op, fresh: Records) -> dict[str, Records]:
    """Servers count unread threads in different ways: that is taken from the `fresh` mailboxes."""
    emails = emails_of(truth)
    threads = collections.defaultdict(list)
    for email, record in sorted(emails.items(), key=lambda e: int(e[1][0])):
        threads[record[1]].append(email)
    boxes = {}
    for box, (name, _) in truth["boxes"].items():
        inside = [e for e in emails.values() if box in e[2]]
        boxes[box] = [name, len(inside), sum("$seen" not in e[3] for e in inside),
                      len({e[1] for e in inside}), fresh.get(box, [None])[-1]]
    return {"Email": emails, "Thread": dict(threads), "Mailbox": boxes,
            "lists": {name: list_of(emails, truth["lasting"], name) for name in LISTS}}


def caches(ops: list[Op], findings: Findings) -> None:
    """`ops`: those of the workload."""
    rounds = collections.defaultdict(list)
    for op in ops:
        if op["k"] == "cache":
            rounds[op["round"]].append(op)
    compared = 0
    told: set[tuple[str, str, str]] = set()  # a cache that is wrong may stay so
    for truth in (op for op in ops if op["k"] == "truth"):
        shown = [cache for cache in rounds[truth["round"]] if cache["t0"] <= truth["until"]]
        expected = expected_of(truth, next((c["Mailbox"] for c in shown if c.get("fresh")), {}))
        for cache in shown:
            compared += not cache.get("fresh")
            for kind, key in differences(cache, expected):
                if (cache["c"], kind, key) not in told:
                    told.add((cache["c"], kind, key))
                    findings.violation(
                        RULE_OF[kind], "jmap",
                        "the client %s has cached %s for %s, but IMAP returns %s" % (
                            cache["c"], cache[kind].get(key), key, expected[kind].get(key)),
                        [*about(ops, cache, key), slim(cache), slim(truth)])
    findings.note("caches of JMAP that were compared with IMAP", compared)
    if not compared and any(op["k"] == "connect" for op in ops):
        findings.undecided.append("jmap: no JMAP client cache could be compared with the IMAP data")


def differences(cache: Op, expected: dict[str, Records]) -> list[tuple[str, str]]:
    return [(kind, key) for kind, records in expected.items()
            for key in sorted({*records, *cache[kind]}) if cache[kind].get(key) != records.get(key)]


def about(ops: list[Op], cache: Op, key: str) -> list[Op]:
    """What this client heard of it last."""
    return [slim(op) for op in ops if op["c"] == cache["c"] and op["t0"] <= cache["t0"] and (
        op.get("list") == key or any(key in op.get(field, ()) for field in (
            "got", "created", "updated", "destroyed")))][-SHOWN:]


def slim(op: Op) -> Op:
    return {k: v for k, v in op.items() if k not in (*RULE_OF, "boxes")}
