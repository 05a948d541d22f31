"""/changes and /queryChanges (RFC 8620 5.2, 5.6): programs that follow them have what is there."""
import random

import pytest

from lib.jmapc import jmap_server  # noqa: F401
from lib.variants import slow
from test_jmap_mail import Mail, append, letter, wire

pytestmark = pytest.mark.tidemark_only

PROPERTIES = {"Email": ["keywords", "mailboxIds", "threadId"], "Thread": None, "Mailbox": None}


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def mail(server, account):
    m = Mail(server, account)
    yield m
    m.http.close()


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


@pytest.mark.parametrize("most", (3, *slow(None, 1)))
def test_a_program_that_asks_for_changes_has_what_is_there(mail, connect, account, seed, most):
    """Mail also changes between the parts of a long answer."""
    chance = random.Random(seed)
    meddler = Meddler(connect(account), chance)
    caches = [Cache(mail, kind) for kind in PROPERTIES]
    for _ in range(15):
        for _ in range(chance.randrange(20)):
            meddler.step()
            if chance.random() < 0.3:
                chance.choice(caches).step(most)
        assert {c.kind: c.catch_up(most) for c in caches} == everything(mail)


def test_a_program_that_splices_its_lists_has_the_results(mail, connect, account, seed):
    chance = random.Random(seed)
    meddler = Meddler(connect(account), chance)
    inbox = {"inMailbox": mail.mailboxes()["Inbox"]["id"]}
    newest = [{"property": "receivedAt", "isAscending": False}]
    marked = [{"property": "someInThreadHaveKeyword", "keyword": "x"}, {"property": "subject"}]
    queries = ((None, [{"property": "subject"}]), (inbox, newest), (inbox, marked),
               ({**inbox, "notKeyword": "$seen"}, newest),
               ({"allInThreadHaveKeyword": "x"}, newest),
               ({"inMailboxOtherThan": [inbox["inMailbox"]], "subject": "3"}, None))
    lists = [Results(mail, "Email", filter=filter, sort=sort, collapseThreads=collapse)
             for collapse in (False, True) for filter, sort in queries]
    lists += [Results(mail, "Mailbox", filter=filter, sort=[{"property": "name"}], sortAsTree=tree,
                      filterAsTree=tree)
              for tree in (False, True) for filter in (None, {"isSubscribed": False})]
    for _ in range(20):
        for _ in range(chance.randrange(10)):
            meddler.step()
        for one in chance.sample(lists, 8):
            one.check()


def test_what_has_changed(mail, connect, account):
    state = state_of(mail)
    r = mail.call("Email/changes", sinceState=state)
    assert (r["newState"], r["created"], r["hasMoreChanges"]) == (state, [], False)
    append(connect(account), letter())
    r = mail.call("Email/changes", sinceState=state)
    assert (r["created"], r["updated"], r["destroyed"]) == (mail.find(), [], [])
    r = mail.call("Mailbox/changes", sinceState=state)
    assert r["updated"] == [mail.mailboxes()["Inbox"]["id"]]
    assert "unreadEmails" in r["updatedProperties"]
    assert mail.refused("Email/changes", sinceState=state, maxChanges=0) == "invalidArguments"
    last = ".M" + "0" * 32
    for wrong in ("1-1", "", "x", state + ".", state + ".0" + last, state + ".999999" + last):
        assert mail.refused("Email/changes", sinceState=wrong) == "cannotCalculateChanges"
        for kind in ("Email", "Mailbox"):
            assert mail.refused(kind + "/queryChanges",
                                sinceQueryState=wrong) == "cannotCalculateChanges"


def test_no_answer_has_more_ids_than_a_get_takes(mail, connect, account):
    state = state_of(mail)
    literals = [part for i in range(1200) for part in (" ", wire(b"%d" % i))]
    connect(account).okay("APPEND INBOX", *literals)
    first = mail.call("Email/changes", sinceState=state)
    rest = mail.call("Email/changes", sinceState=first["newState"], maxChanges=5000)
    assert len(first["created"]) == 1000 and first["hasMoreChanges"] and not rest["hasMoreChanges"]
    assert sorted(first["created"] + rest["created"]) == sorted(mail.find())


def test_a_list_is_told_only_what_concerns_it(mail, connect, account):
    c = connect(account)
    for i in range(10):
        append(c, letter(str(i), References="<one@x>"))
    query = {"filter": {"inMailbox": mail.mailboxes()["Inbox"]["id"]}, "collapseThreads": True,
             "sort": [{"property": "receivedAt", "isAscending": False}]}
    before = mail.call("Email/query", **query)
    since = {"sinceQueryState": before["queryState"], **query}
    c.select("INBOX")
    c.okay("STORE 1:* +FLAGS (\\Seen)")
    r = mail.call("Email/queryChanges", **since)
    assert (r["removed"], r["added"], "total" in r) == ([], [], False)
    append(c, letter("reply", References="<one@x>"))
    r = mail.call("Email/queryChanges", maxChanges=2, **since)
    assert r["removed"] == before["ids"]
    assert r["added"] == [{"id": mail.find(subject="reply")[0], "index": 0}]
    assert mail.refused("Email/queryChanges", maxChanges=1, **since) == "tooManyChanges"


def test_a_kept_list_follows_what_is_hidden(mail, connect, account):
    c = connect(account)
    for subject in "ab":
        append(c, letter(subject))
    (a,), (b,) = mail.find(subject="a"), mail.find(subject="b")
    c.select("INBOX")
    for stores, shown in ((["1 +FLAGS (\\Deleted)"], [b]), (["2 +FLAGS (\\Seen)"], [b]),
                          (["1 FLAGS ()", "2 FLAGS (\\Deleted)"], [a]),
                          (["1:2 FLAGS (x)"], [a, b])):
        for store in stores:
            c.okay("STORE " + store)
        assert sorted(mail.find()) == sorted(shown)
