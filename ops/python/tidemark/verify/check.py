"""check.py: all checks of one history."""
from . import (check_back, check_boxes, check_caches, check_duels, check_emails, check_keys,
               check_replicas, check_rights, check_states)
from .history import UNKNOWN
from .rules import Findings

WORKLOADS = ("claims", "registers", "appends", "moves", "replicas", "rights", "notes", "seen",
             "jmap")


def check(head, ops):
    """Findings of a history, which need not be in order."""
    findings = Findings()
    strict = head.get("strict", False)
    ops = sorted(ops, key=lambda o: (o["t0"], o.get("i", 0)))
    check_keys.claims(ops, strict, findings)
    check_keys.claims(ops, strict, findings, "notes")
    check_keys.seen(ops, strict, findings)
    check_keys.registers(ops, strict, findings)
    check_boxes.appends(ops, findings)
    check_boxes.moves(ops, findings)
    check_replicas.replicas(ops, findings)
    check_rights.rights(ops, strict, findings)
    of_jmap = [op for op in ops if op["w"] == "jmap"]
    check_caches.caches(of_jmap, findings)
    check_emails.emails(of_jmap, findings)
    check_duels.duels(of_jmap, findings)
    check_states.states(of_jmap, strict, findings)
    check_back.backwards(ops, head.get("capabilities", ()), strict, findings)
    return findings


def summary(ops):
    """workload -> numbers of ops by their end."""
    out = {}
    for op in ops:
        row = out.setdefault(op["w"], {"ops": 0, "ok": 0, "refused": 0, "unknown": 0})
        row["ops"] += 1
        row["ok" if op["r"] == "OK" else "unknown" if op["r"] == UNKNOWN else "refused"] += 1
    return out


def stalls(ops, most=5):
    """The longest times that a client waited for the OK it wanted next, over breaks and repeats."""
    by_client = {}
    for op in ops:
        # to be refused is what guests are there for
        if op["w"] in WORKLOADS and op["w"] != "rights" and op["k"] not in (
                "connect", "final", "truth") and op.get("code") != "stateMismatch":
            by_client.setdefault(op["c"], []).append(op)
    found = []
    for client, some in by_client.items():
        some.sort(key=lambda o: o["t0"])
        began = None
        for op in some:
            began = op["t0"] if began is None else began
            if op["r"] == "OK":
                found.append((op["t1"] - began, began, client, op["k"]))
            if op["r"] == "OK" or op.get("broken"):
                began = None
    found.sort(reverse=True)
    return [{"seconds": round(s, 3), "at": round(t, 3), "client": c, "op": k}
            for s, t, c, k in found[:most]]
