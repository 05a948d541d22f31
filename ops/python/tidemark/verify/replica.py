"""replica.py: what a client that follows a mailbox by QRESYNC believes (RFC 7162 section 6).

Used by the client that does it (work_replicas.py) and by the check, which hears the same again.
What was heard in one op is a list: ["f", uid, flags or None, modseq or None, asked: it is what
"learn" asked for], ["v", [uids]] (both forms of VANISHED), ["h", modseq] (the code HIGHESTMODSEQ),
["x", number] (EXISTS), ["n", number] (a FETCH that names no UID, in spite of RFC 7162 3.2.4).
"""
from .wire import flags_text, parse_set


class Replica:
    def __init__(self):
        self.cache = {}      # uid -> flags
        self.validity = None
        self.high = None     # all changes up to here are known of what is in `known`
        self.known = 0       # all messages up to this UID have been learnt
        self.exists = 0

    def hear(self, heard):
        """One op's responses; also what came before a break."""
        for what in heard:
            if what[0] == "f" and what[2] is not None:
                self.cache[what[1]] = what[2]
            elif what[0] == "v":
                for uid in what[1]:
                    self.cache.pop(uid, None)
            elif what[0] == "x":
                self.exists = what[1]

    def take(self, op):
        """An op from its record: what it heard, and, if it came to its tag, what that means."""
        if op["k"] == "restart":  # UIDVALIDITY is another: all begins anew
            self.__init__()
        if op["k"] == "select" and self.high is None:
            self.cache = {}  # what a first attempt that broke had brought is of no use
        self.hear(op.get("heard", ()))
        if op["r"] != "OK":
            return
        kind = op["k"]
        if kind in ("resync", "catch-up"):
            self.high = op["high"] if kind == "resync" else self.code(op, op["high"])
            self.validity = op["validity"]
            if op.get("all"):
                self.known = max(self.known, op["next"] - 1)
        elif kind == "learn":
            self.known = max([self.known] + [w[1] for w in op["heard"] if w[0] == "f" and w[4]])
            self.high = self.code(op, self.high)
        elif kind in ("poll", "idle"):
            told = [w[3] for w in op["heard"] if w[0] == "f" and w[3] is not None]
            self.high = self.code(op, max([self.high or 0] + told))

    @staticmethod
    def code(op, otherwise):
        """What the code HIGHESTMODSEQ said, which counts even if it is lower than what is known."""
        codes = [w[1] for w in op["heard"] if w[0] == "h"]
        return codes[-1] if codes else otherwise


def heard(responses):
    out = []
    for r in responses:
        if r.name == "FETCH" and "UID" in r.items:
            flags, modseq = r.items.get("FLAGS"), r.items.get("MODSEQ")
            out.append(["f", r.items["UID"], None if flags is None else flags_text(flags),
                        modseq[0] if modseq else None, int("RFC822.SIZE" in r.items)])
        elif r.name == "FETCH":
            out.append(["n", r.number])
        elif r.name == "VANISHED":
            out.append(["v", parse_set(r.values[-1])])
        elif r.code == "HIGHESTMODSEQ":
            out.append(["h", r.code_args[0]])
        elif r.name == "EXISTS":
            out.append(["x", r.number])
    return out
