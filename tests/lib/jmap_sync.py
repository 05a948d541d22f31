"""JMAP clients that keep a copy current by /changes, and an IMAP client that changes the mail."""
from lib.jmap_mail import Mail, append, letter
from lib.jmap_sharing import Shared

PROPERTIES = {"Email": ["keywords", "mailboxIds", "threadId"], "Thread": None, "Mailbox": None}


def state_of(mail):
    return mail.call("Email/get", ids=[])["state"]


def everything(mail):
    def by_id(kind, ids):
        return {o["id"]: o for o in mail.call(kind + "/get", ids=ids,
                                              properties=PROPERTIES[kind])["list"]}
    emails = by_id("Email", mail.find())
    return {"Email": emails, "Mailbox": by_id("Mailbox", None),
            "Thread": by_id("Thread", list({e["threadId"] for e in emails.values()}))}


class Cache:
    """What a program keeps of one type: it asks for changes alone, and never for everything."""

    def __init__(self, mail, kind):
        self.mail, self.kind = mail, kind
        self.state = state_of(mail)
        self.objects = everything(mail)[kind]
        self.known = set(self.objects)  # by what /changes has said
        self.stale = set()

    def step(self, most):
        """Is there more?"""
        r = self.mail.call(self.kind + "/changes", sinceState=self.state, maxChanges=most)
        told = r["created"] + r["updated"] + r["destroyed"]
        assert len(set(told)) == len(told) <= (most or 1000)
        assert r["oldState"] == self.state
        assert not (r["hasMoreChanges"] and r["newState"] == self.state)
        assert not set(r["created"]) & self.known and set(r["updated"]) <= self.known
        assert self.kind == "Mailbox" or set(r["destroyed"]) <= self.known
        self.known = (self.known | set(r["created"])) - set(r["destroyed"])
        self.stale |= {(i, None) for i in r["created"]}
        self.stale |= {(i, tuple(r.get("updatedProperties") or ()) or None) for i in r["updated"]}
        self.state = r["newState"]
        return r["hasMoreChanges"]

    def catch_up(self, most):
        while self.step(most):
            pass
        assert self.state == state_of(self.mail)
        for only in {only for _, only in self.stale}:
            ids = [i for i, o in self.stale if o == only and i in self.known]
            for o in self.mail.call(self.kind + "/get", ids=ids,
                                    properties=only or PROPERTIES[self.kind])["list"]:
                self.objects.setdefault(o["id"], {}).update(o)
        self.stale = set()
        self.objects = {i: self.objects[i] for i in self.known}
        return self.objects


class Results:
    """A list that a program keeps by /queryChanges."""

    def __init__(self, mail, kind, **query):
        self.mail, self.kind, self.query = mail, kind, query
        r = mail.call(kind + "/query", **query)
        assert r["canCalculateChanges"]
        self.ids, self.state = r["ids"], r["queryState"]

    def spliced(self, ids, **more):
        r = self.mail.call(self.kind + "/queryChanges", sinceQueryState=self.state,
                           calculateTotal=True, **self.query, **more)
        assert [a["index"] for a in r["added"]] == sorted({a["index"] for a in r["added"]})
        ids = [i for i in ids if i not in r["removed"]]
        for a in r["added"]:
            ids.insert(a["index"], a["id"])
        return ids, r

    def check(self):
        now = self.mail.call(self.kind + "/query", **self.query)
        if first := self.ids[:3]:
            ids, r = self.spliced(first, upToId=first[-1])
            if first[-1] not in r["removed"]:
                end = ids.index(first[-1]) + 1
                assert ids[:end] == now["ids"][:end], self.query
        self.ids, r = self.spliced(self.ids)
        self.state = r["newQueryState"]
        assert (self.ids, r["total"], self.state) == (
            now["ids"], len(now["ids"]), now["queryState"]), self.query


class Meddler:
    """Changes mail by IMAP at random: copies, moves, what is marked as deleted and shown again."""

    def __init__(self, c, chance):
        self.c, self.chance, self.count = c, chance, 0
        self.boxes = ["INBOX", "a", "b", "a/x/y"]
        for name in self.boxes[1:]:
            c.okay("CREATE " + name)

    def step(self):
        c, chance, box = self.c, self.chance, self.chance.choice(self.boxes)
        self.count += 1
        what = chance.choice(("append", "append", "append", "flag", "delete", "show", "copy",
                              "move", "expunge", "mailbox"))
        some = "%d:%d" % tuple(sorted(chance.choices(range(1, 20), k=2)))
        if what == "append":
            append(c, letter(str(self.count % 7), References="<%d@x>" % chance.randrange(8)), box,
                   chance.choice(("()", r"(\Seen)", r"(\Deleted)", "(x)")))
        elif what == "mailbox":
            c.cmd("UNSELECT")
            c.cmd(chance.choice(("CREATE a/x", "DELETE a/x", "CREATE t", "RENAME t u", "DELETE u",
                                 "SUBSCRIBE a", "UNSUBSCRIBE a", "DELETE b")))
            c.cmd("CREATE b")
        else:
            c.select(chance.choice(self.boxes))
            c.cmd({"flag": "UID STORE %s %sFLAGS (\\Seen x)" % (some, chance.choice("+-")),
                   "delete": "UID STORE %s +FLAGS (\\Deleted)" % some,
                   "show": "UID STORE %s -FLAGS (\\Deleted)" % some,
                   "copy": "UID COPY %s %s" % (some, box),
                   "move": "UID MOVE %s %s" % (some, box),
                   "expunge": "EXPUNGE"}[what])


class Phone:
    """It follows all three types and a list, and at its end all since its first state."""

    def __init__(self, server, account, owner=None):
        self.mail, self.states = Mail(server, account), {}
        if owner:
            self.mail = Shared(self.mail, owner)
        self.load()

    def load(self):
        self.caches = [Cache(self.mail, kind) for kind in PROPERTIES]
        self.list = Results(self.mail, "Email", filter={"notKeyword": "$seen"},
                            sort=[{"property": "subject"}], collapseThreads=True)
        self.first = Cache(self.mail, "Email")
        self.had = self.look()

    def look(self):
        """A state stands for one content."""
        now = everything(self.mail)
        assert self.states.setdefault(state_of(self.mail), now) == now
        return now

    def follows(self, has_changed=True):
        now = self.look()
        assert (now != self.had) == has_changed
        assert {c.kind: c.catch_up(2) for c in self.caches} == now
        self.list.check()
        self.had = now

    def loads_again(self):
        self.look()
        for cache in self.caches:
            assert self.mail.refused(cache.kind + "/changes",
                                     sinceState=cache.state) == "cannotCalculateChanges"
        self.load()

    def ends(self):
        assert self.first.catch_up(None) == self.look()["Email"]
        self.mail.http.close()


def furnish(c):
    """INBOX and Box have three mails of one thread each, and the first of INBOX is in both."""
    c.okay("CREATE Box")
    for n in range(6):
        append(c, letter("s%d" % n, References="<%d@x>" % (n % 2)), ("INBOX", "Box")[n % 2])
    c.select()
    c.okay("COPY 1 Box")
