"""check_boxes.py: appends and moves: each message in exactly one place, and the UIDs that were
told are those it has."""
import collections

from .history import UNKNOWN, ended


def finals(ops, workload):
    """box -> its last whole list."""
    return {o["box"]: o for o in ops if o["k"] == "final" and workload in o["box"]}


def ascending(added, workload, findings):
    """added: [(uids, op)] of one mailbox: what was added after an OK is higher."""
    moments = [(op["t0"], 0, min(uids), op) for uids, op in added]
    moments += [(ended(op), 1, max(uids), op) for uids, op in added]
    highest = None
    for _, is_end, uid, op in sorted(moments, key=lambda m: (m[0], m[1])):
        if is_end and (highest is None or uid > highest[0]):
            highest = (uid, op)
        elif not is_end and highest and uid <= highest[0]:
            findings.violation("uid-not-ascending", workload, "UID %d was assigned before this "
                               "command was sent, which then got UID %d" % (highest[0], uid),
                               [highest[1], op])


# --- appends

class Appends:
    def __init__(self, ops, findings):
        self.findings = findings
        self.looks = [o for o in ops if o["w"] == "appends" and o["k"] == "look" and o["r"] == "OK"]
        self.appends = [o for o in ops if o["w"] == "appends" and o["k"] == "append"]
        lists = finals(ops, "appends")
        self.final = list(lists.values())[-1] if lists else None
        self.there = collections.defaultdict(list)   # token -> [(uid, size)]
        for uid, token, size in self.final["list"] if self.final else ():
            self.there[token].append((uid, size))

    def violation(self, rule, what, *ops):
        self.findings.violation(rule, "appends", what, ops)

    def check(self):
        self.uids()
        self.seen()
        if self.final is None:
            if self.appends:
                self.findings.undecided.append("appends: the mailbox could not be read at the end")
            return
        for op in self.appends:
            self.one(op)
        known = {t for op in self.appends for t in op["tokens"]}
        for token in set(self.there) - known:
            self.violation("append-from-nowhere", "UID %d (%s) was not appended by any client" % (
                self.there[token][0][0], token), self.final)

    def one(self, op):
        count = [len(self.there.get(t, ())) for t in op["tokens"]]
        for token, n in zip(op["tokens"], count):
            if n > 1:
                self.violation("append-twice", "%s is in the mailbox %d times: UIDs %s" % (
                    token, n, [u for u, _ in self.there[token]]), op, self.slim(token))
            elif n == 0 and op["r"] == "OK":
                self.violation("append-lost", "the APPEND of %s returned OK, but the message is "
                                              "missing" % token, op,
                               self.slim(token))
            elif n and op["r"] in ("NO", "BAD"):
                self.violation("append-after-no", "the APPEND of %s was rejected, but the message "
                                                  "is in the mailbox" % token, op,
                               self.slim(token))
        if op["r"] == UNKNOWN and 0 in count and any(count):
            self.violation("multiappend-torn", "only some of the messages %s of one MULTIAPPEND "
                                               "are in the mailbox" % op["tokens"], op,
                           self.slim(*op["tokens"]))
        if op["r"] == "OK" and count == [1] * len(count):
            self.exact(op)

    def exact(self, op):
        """Its size, and its UID if that was told."""
        for k, token in enumerate(op["tokens"]):
            uid, size = self.there[token][0]
            if size is not None and size != op["sizes"][k]:
                self.violation("append-damaged", "%s was appended with %d bytes, but now has %d"
                               % (token, op["sizes"][k], size), op, self.slim(token))
            if "uids" in op and (len(op["uids"]) != len(op["tokens"]) or op["uids"][k] != uid):
                self.violation("appenduid-false", "%s has UID %d, but APPENDUID reported %s" % (
                    token, uid, op["uids"]), op, self.slim(token))

    def slim(self, *tokens):
        """The final list, of these messages only."""
        return dict(self.final, list=[x for x in self.final["list"] if x[1] in tokens],
                    cmd="%s: %s" % (self.final["cmd"][:20],
                                    [x[:2] for x in self.final["list"] if x[1] in tokens]))

    def uids(self):
        owner, added = {}, []
        for op in self.appends:
            if op["r"] != "OK" or not op.get("uids"):
                continue
            added.append((op["uids"], op))
            for uid in op["uids"]:
                if uid in owner:
                    self.violation("uid-twice", "UID %d was reported for two messages" % uid,
                                   owner[uid], op)
                owner[uid] = op
        ascending(added, "appends", self.findings)

    def seen(self):
        """Who selects the mailbox after an OK sees the message."""
        told = sorted(((op["t1"], op) for op in self.appends if op["r"] == "OK" and
                       op.get("uids")), key=lambda x: x[0])
        expected, at = {}, 0
        for look in sorted(self.looks, key=lambda o: o["since"]):
            while at < len(told) and told[at][0] < look["since"]:
                expected.update((u, told[at][1]) for u in told[at][1]["uids"])
                at += 1
            for uid in sorted(set(expected) - set(look["uids"]))[:1]:
                self.violation("append-not-seen", "the APPEND of UID %d returned OK at %.4f, but a "
                                                  "session that selected the mailbox at %.4f did "
                                                  "not see the message" % (
                                   uid, expected[uid]["t1"], look["since"]),
                               expected[uid], dict(look, uids=[]))


def appends(ops, findings):
    Appends(ops, findings).check()


# --- moves

class Moves:
    def __init__(self, ops, findings):
        self.findings = findings
        self.moves = [o for o in ops if o["w"] == "moves" and o["k"] == "move"]
        self.first = {(o["box"], uid): token for o in ops if o["k"] == "first"
                      for uid, token, _ in o["list"]}
        self.final = finals(ops, "moves")
        self.places = collections.defaultdict(list)   # token -> [(box, uid)] at the end
        for box, op in self.final.items():
            for uid, token, _ in op["list"]:
                self.places[token].append((box, uid))
        self.went = {}         # (box, uid) -> ((box, uid), op), as COPYUID told
        self.perhaps = collections.defaultdict(list)  # (box, uid) -> moves that may have moved it

    def violation(self, rule, what, *ops):
        self.findings.violation(rule, "moves", what, ops)

    def check(self):
        self.follow()
        if not self.final:
            if self.moves:
                self.findings.undecided.append("moves: the mailboxes could not be read at the end")
            return
        tokens = set(self.first.values())
        for start, token in sorted(self.first.items()):
            self.one(start, token)
        for token in set(self.places) - tokens:
            self.violation("append-from-nowhere", "%s is at %s, but no client put it there" % (
                token, self.places[token]), *self.where([token]))

    def follow(self):
        """What every COPYUID says, and what it leaves open."""
        arrived, added = {}, collections.defaultdict(list)
        for op in self.moves:
            pairs = self.pairs(op)
            for source, target in pairs:
                if source in self.went:
                    self.violation("moved-by-two", "the server confirmed to two clients that they "
                                                   "had moved %s UID %d"
                                                   % source, self.went[source][1], op)
                elif target in arrived:
                    self.violation("uid-twice", "%s UID %d was reported for two messages" % target,
                                   arrived[target], op)
                self.went.setdefault(source, (target, op))
                arrived[target] = op
            if pairs and op["r"] == "OK":
                added[op["to"]].append(([t[1] for _, t in pairs], op))
            if op["r"] != "OK" or "copyuid" not in op:
                for uid in op["uids"]:
                    self.perhaps[op["box"], uid].append(op)
        for some in added.values():
            ascending(some, "moves", self.findings)

    def pairs(self, op):
        code = op.get("copyuid")
        if code is None:
            return []
        if len(code["from"]) != len(code["to"]) or not set(code["from"]) <= set(op["uids"]):
            self.violation("copyuid-false", "COPYUID %s %s does not match the command" % (
                code["from"], code["to"]), op)
            return []
        return [((op["box"], f), (op["to"], t)) for f, t in zip(code["from"], code["to"])]

    def trail(self, place):
        """Where a message went, as far as it was told: (last place, ops of its way)."""
        way, been = [], set()
        while place in self.went and place not in been:
            been.add(place)
            place, op = self.went[place]
            way.append(op)
        return place, way

    def one(self, start, token):
        place, way = self.trail(start)
        there = self.places[token]
        last = way[-1:] + self.perhaps[place] + self.where([token])
        if not there:
            self.violation("message-lost", "%s is not in any mailbox; it was last reported at %s "
                           "UID %d" % (token, *place), *last)
        elif len(there) > 1:
            self.violation("message-doubled", "%s exists more than once: at %s" % (
                token, " and ".join("%s UID %d" % p for p in sorted(there))), *last)
        elif there != [place] and not self.perhaps[place]:
            self.violation("copyuid-false", "%s was reported at %s UID %d, but is at %s UID %d" % (
                token, *place, *there[0]), *last)

    def where(self, tokens):
        """The final lists, of these messages only."""
        out = []
        for op in self.final.values():
            some = [x for x in op["list"] if x[1] in tokens]
            out.append(dict(op, list=some, cmd="%s has %s" % (op["box"], [x[:2] for x in some])))
        return out


    # --- copies: each exactly once

    def check_copies(self, ops):
        copies = [o for o in ops if o["w"] == "moves" and o["k"] == "copy"]
        final = list(finals(ops, "copied").values())[-1:]
        if not copies or not final:
            return
        there = {uid: token for uid, token, _ in final[0]["list"]}
        tokens, told = self.tokens(), {}
        for op in copies:
            for source, (_, uid) in self.pairs(op):
                if uid in told:
                    self.violation("uid-twice", "UID %d was reported for two copies"
                                                % uid, told[uid],
                                   op)
                elif uid not in there:
                    self.violation("copy-lost", "the copy with UID %d is missing" % uid, op)
                elif tokens.get(source, there[uid]) != there[uid]:
                    self.violation("copyuid-false", "the copy with UID %d is %s, not %s" % (
                        uid, there[uid], tokens[source]), op)
                told[uid] = op
        self.unexplained(copies, {u: t for u, t in there.items() if u not in told}, tokens)

    def tokens(self):
        """(box, uid) -> token, wherever each message has been as far as that was told."""
        out = {}
        for start, token in self.first.items():
            place = start
            while place is not None and place not in out:
                out[place] = token
                place = self.went.get(place, (None,))[0]
        return out

    def unexplained(self, copies, left, tokens):
        """Copies that nobody was told of have to be of commands of unknown fate, once each."""
        open_ones = [(op, uid) for op in copies if op["r"] == UNKNOWN for uid in op["uids"]]
        for uid, token in sorted(left.items()):
            by = next((x for x in open_ones if tokens.get((x[0]["box"], x[1]), token) == token), None)
            if by is None:
                self.violation("copied-twice", "UID %d is a copy of %s that no command made" % (
                    uid, token), *[op for op in copies if any(
                        tokens.get((op["box"], u)) == token for u in op["uids"])][-4:])
            else:
                open_ones.remove(by)


def moves(ops, findings):
    checker = Moves(ops, findings)
    checker.check()
    checker.check_copies(ops)
