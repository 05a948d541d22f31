"""history.py: what was asked and what was answered, one JSON object a line.

The first line is the head: {"verify": 1, "seed", "servers", "capabilities", "skipped", "began", ...}; the
times of all ops count from "began" on the machine's monotonic clock.
Each other line is one op, as one client saw it:

  i    number of the op                 c   client ("claims-2")      s   endpoint it was sent to
  n    number of that client's connection: what one session was told belongs together
  a    account, if there are several: the first of the head's "accounts" owns the mailboxes
  w    workload                         k   kind of op, as the workload calls it
  box  mailbox                          cmd what was sent, shortened
  t0   sent    t1 answered; seconds on one monotonic clock of the machine
  r    "OK", "NO", "BAD", or "?": the connection broke before the tag, so its fate is unknown: it
       may have taken effect at any moment after t0 (also after t1), or never
  why  for an unknown fate: how the connection ended; "BYE ..." if the server said why
  told [[uid, flags or null, modseq or null], ...]: every FETCH it brought, in order
  facts {"validity", "next", "high"}: what SELECT, EXAMINE or STATUS said of the box

Flags are one string, sorted, in lower case, without \\Recent: "\\seen a". The other fields are
said where the workload makes them (work_*.py).
"""
import itertools
import json
import threading
import time

UNKNOWN = "?"


class History:
    """The ops of one run, kept in memory and, if a file is named, written as they end."""

    def __init__(self, head, path=None):
        self.head = head
        self.ops = []
        self.start = head["began"] = time.monotonic()
        self.numbers = itertools.count(1)
        self.lock = threading.Lock()
        self.file = open(path, "w") if path else None
        self.write(head)

    def now(self):
        return round(time.monotonic() - self.start, 6)

    def add(self, op):
        with self.lock:
            op["i"] = next(self.numbers)
            self.ops.append(op)
            self.write(op)

    def write(self, what):
        if self.file:
            self.file.write(json.dumps(what, separators=(",", ":")) + "\n")

    def close(self):
        if self.file:
            self.file.close()
            self.file = None


def read(path):
    """(head, ops) of a file; ValueError says which line is none."""
    head, ops = None, []
    with open(path) as f:
        for number, line in enumerate(f, 1):
            try:
                value = json.loads(line)
                if number == 1:
                    if value.get("verify") != 1:
                        raise ValueError("the header line is missing")
                    head = value
                else:
                    value["t0"], value["c"], value["k"], value["r"]
                    ops.append(value)
            except (ValueError, KeyError, AttributeError, TypeError) as e:
                raise ValueError("%s line %d is not a valid history record (%s)"
                                 % (path, number, e))
    if head is None:
        raise ValueError("%s is empty" % path)
    return head, ops


def ended(op):
    """When it was over, for who asks what came after it; an unknown fate is never over."""
    return float("inf") if op["r"] == UNKNOWN else op["t1"]


def line(op):
    """One op for people."""
    end = "      ?" if op["r"] == UNKNOWN else "%7.4f" % op["t1"]
    who = op["c"] + (" (%s)" % op["a"] if "a" in op else "")
    parts = ["[%8.4f %s]" % (op["t0"], end), "%-12s" % who, op.get("s", ""),
             op.get("cmd") or op["k"], "->", op["r"], op.get("code") or op.get("why") or ""]
    parts += ["%s:(%s)@%s" % (u, "..." if f is None else f, "-" if m is None else m)
              for u, f, m in op.get("told", [])[:6]]
    if op.get("copyuid"):
        parts.append("COPYUID %(from)s %(to)s" % op["copyuid"])
    parts += ["%s=%s" % (k, str(op[k])[:200]) for k in ("old", "state", "created", "updated",
                                                        "destroyed") if op.get(k)]
    parts += [heard_word(w) for w in op.get("heard", [])[:6]]
    parts += ["%s=%s" % (k.upper(), v) for k, v in sorted((op.get("facts") or {}).items())]
    return " ".join(str(p) for p in parts if p != "")


def heard_word(what):
    """One thing that a replica heard (replica.py)."""
    if what[0] == "f":
        return "%s:(%s)@%s" % (what[1], "..." if what[2] is None else what[2], what[3] or "-")
    if what[0] == "v":
        return "VANISHED:%s" % ",".join(map(str, what[1][:20]))
    return "%s:%s" % ({"h": "HIGHESTMODSEQ", "x": "EXISTS", "n": "NO-UID"}[what[0]], what[1])
