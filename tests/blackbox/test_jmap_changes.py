"""/changes and /queryChanges (RFC 8620 5.2, 5.6): programs that follow them have what is there."""
import random

import pytest

from lib.jmap_mail import Mail, append, letter, wire
from lib.jmap_sync import PROPERTIES, Cache, Meddler, Results, everything, state_of
from lib.jmapc import jmap_server  # noqa: F401
from lib.variants import slow

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def mail(server, account):
    m = Mail(server, account)
    yield m
    m.http.close()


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
