"""book.py: histories written by hand, one call an op."""
from tidemark.verify.check import check

BOX = "verify-0-"


class Book:
    """Ops with times; `at` = (sent, answered), answered None: of unknown fate."""

    def __init__(self, capabilities=("CONDSTORE", "QRESYNC", "MOVE", "UIDPLUS"), strict=False):
        self.head = {"verify": 1, "capabilities": list(capabilities), "strict": strict}
        self.ops = []

    def op(self, workload, kind, client, at, box=None, r="OK", **fields):
        sent, answered = at
        o = {"i": len(self.ops) + 1, "c": client, "n": 1, "s": "h:1", "w": workload, "k": kind,
             "box": BOX + (box or workload), "cmd": kind, "t0": sent,
             "t1": sent + 0.5 if answered is None else answered,
             "r": "?" if answered is None else r}
        o.update(fields)
        self.ops.append(o)
        return o

    def rules(self):
        """Names of what is violated, once each."""
        return sorted(self.findings().counts)

    def findings(self):
        return check(self.head, self.ops)

    # --- claims

    def claim(self, client, at, uid, limit, modseq=None, won=True, told=None, **kw):
        told = told if told is not None else [[uid, None, modseq]] if won and at[1] else []
        return self.op("claims", "claim", client, at, uid=uid, limit=limit, won=won, told=told,
                       **kw)

    def release(self, client, at, uid, modseq=None, **kw):
        told = [[uid, "", modseq]] if modseq else []
        return self.op("claims", "release", client, at, uid=uid, told=told, **kw)

    # --- registers

    def write(self, client, at, uid, flags, modseq=None, **kw):
        told = [[uid, flags, modseq]] if modseq else []
        return self.op("registers", "write", client, at, uid=uid, flags=flags,
                       **dict(dict(told=told), **kw))

    def swap(self, client, at, uid, flags, limit, modseq=None, passed=True, told=None, **kw):
        told = told if told is not None else [[uid, flags, modseq]] if modseq else []
        return self.op("registers", "swap", client, at, uid=uid, flags=flags, limit=limit,
                       passed=passed, told=told, **kw)

    def read(self, client, at, uid, flags, modseq, workload="registers", polled=True, **kw):
        return self.op(workload, "read", client, at, uids=[uid], polled=polled,
                       told=[[uid, flags, modseq]], **kw)

    # --- appends

    def append(self, client, at, *tokens, uids=None, sizes=None, **kw):
        more = {"uids": uids} if uids else {}
        return self.op("appends", "append", client, at, tokens=list(tokens),
                       sizes=sizes or [100] * len(tokens), **more, **kw)

    def final(self, messages, box="appends"):
        """messages: (uid, token) or (uid, token, size)."""
        whole = [[m[0], m[1], m[2] if len(m) > 2 else 100] for m in messages]
        return self.op("setup", "final", "setup-0", (1000, 1001), box=box, list=whole)

    # --- moves

    def first(self, box, messages):
        return self.op("setup", "first", "setup-0", (0, 0.1), box=box,
                       list=[[u, t, 100] for u, t in messages])

    def move(self, client, at, source, uids, to, copied=None, **kw):
        """copied: {uid in source: uid in to}, as COPYUID tells."""
        more = {}
        if copied is not None:
            more["copyuid"] = {"validity": 1, "from": list(copied), "to": list(copied.values())}
        return self.op("moves", "move", client, at, box=source, uids=uids, to=BOX + to, **more, **kw)

    def copy(self, client, at, source, uids, copied=None, **kw):
        """To the mailbox "copied", from which nothing goes."""
        o = self.move(client, at, source, uids, "copied", copied, **kw)
        o["k"] = "copy"

    # --- everybody's own \\Seen

    def mark(self, who, at, uid, seen, **kw):
        return self.op("seen", "mark", who + "'s", at, a=who, uid=uid, flags="\\seen" if seen else "",
                       told=[], **kw)

    def sees(self, who, at, uid, seen, **kw):
        return self.read(who + "'s other", at, uid, "\\seen" if seen else "", None, "seen", a=who, **kw)

    # --- replicas

    def follow(self, kind, at, heard, client="replica-0", **kw):
        return self.op("replicas", kind, client, at, heard=heard, **kw)

    def truth(self, at, number, messages, high=9, **kw):
        return self.op("replicas", "truth", "judge", at, round=number, high=high,
                       messages=[list(m) for m in messages], told=[], **kw)

    # --- rights

    def rights(self, at, rights, who="ann", **kw):
        return self.op("rights", "setacl", "host-0", at, a="joe", who=who, rights=rights, **kw)

    def guest(self, kind, at, **kw):
        """What ann asked for."""
        return self.op("rights", kind, "guest-0", at, a="ann", **kw)

    def look(self, at, messages):
        return self.op("rights", "look", "host-0", at, a="joe", messages=[list(m) for m in messages])

    # --- what SELECT or STATUS tells

    def facts(self, client, at, box="claims", validity=1, told=(), a=None, **facts):
        return self.op("setup", "status", client, at, box=box, told=list(told), a=a,
                       facts=dict(facts, validity=validity))
