"""What programs do wrong by JMAP: they hang up at any moment, and ask for what is too large, is no
such thing, or not theirs."""
import json
import socket
import time

import pytest

from lib.jmap_mail import Mail, append, draft, letter
from lib.jmapc import CORE, MAIL, jmap_server  # noqa: F401

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


def request_bytes(mail, path, body, type="application/json"):
    """As it goes over the wire."""
    head = "POST %s HTTP/1.1\r\nHost: x\r\nAuthorization: %s\r\nContent-Type: %s\r\n" % (
        path, mail.http.headers["Authorization"], type)
    return (head + "Content-Length: %d\r\n\r\n" % len(body)).encode() + body


def calls_bytes(mail, *calls):
    return request_bytes(mail, "/jmap/api", json.dumps({"using": [CORE, MAIL], "methodCalls": [
        [name, {"accountId": mail.id, **arguments}, "0"] for name, arguments in calls]}).encode())


def say_and_go(server, data, seconds):
    """Nobody reads the answer."""
    with socket.create_connection((server.host, server.ports["jmap"]), timeout=30) as s:
        s.sendall(data)
        time.sleep(seconds)


# --- clients that hang up

HANG_UPS = (0, 0.002, 0.01, 0.03, 0.1)


def test_hanging_up_while_mail_is_made(server, mail, inbox):
    """Each mail is there whole, or not at all."""
    blob = mail.upload(b"x" * 300000)["blobId"]
    work = mail.call("Mailbox/set", create={"w": {"name": "work"}})["created"]["w"]["id"]
    new = draft({**inbox, work: True}, subject="whole", attachments=[{"blobId": blob}])
    say = calls_bytes(mail, ("Email/set", {"create": {str(i): new for i in range(4)}}),
                      ("Email/set", {"create": {"last": new}}))
    for seconds in HANG_UPS:
        say_and_go(server, say, seconds)
    for email in mail.get(mail.find(), "subject", "mailboxIds", "attachments"):
        assert email["subject"] == "whole" and len(email["mailboxIds"]) == 2
        assert email["attachments"][0]["size"] == 300000


def test_hanging_up_while_mails_are_read_and_changed(server, mail, inbox, connect, account):
    data = bytes(letter("big", "word " * 40000))
    blob = mail.upload(data)["blobId"]
    many = {str(i): {"blobId": blob, "mailboxIds": inbox} for i in range(4)}
    mail.call("Email/import", emails=many)
    say = calls_bytes(
        mail, ("Email/import", {"emails": many}),
        ("Email/parse", {"blobIds": [blob], "fetchAllBodyValues": True}),
        ("Email/set", {"update": {i: {"keywords/$seen": True} for i in mail.find()}}),
        ("Mailbox/set", {"create": {str(i): {"name": str(i)} for i in range(10)}}))
    for seconds in HANG_UPS:
        say_and_go(server, say, seconds)
    assert all(e["size"] == len(data) for e in mail.get(mail.find(), "size"))


def test_hanging_up_in_an_upload(server, mail):
    say = request_bytes(mail, "/jmap/upload/" + mail.id, b"x" * 3000000, "image/png")
    for part in (len(say) // 2, len(say)):
        for seconds in HANG_UPS:
            say_and_go(server, say[:part], seconds)
    assert mail.download(mail.upload(b"here")["blobId"]) == b"here"


def test_another_password_while_an_upload_is_stored(server, account):
    """The account is beyond its limit, so the connection outlasts its refusal and the upload."""
    server.admin.checked("PUT", "/accounts/%s/limits" % account.name, {"commands": 1})
    mail = Mail(server, account)
    address = server.host, server.ports["jmap"]
    with socket.create_connection(address, timeout=30) as busy, \
            socket.create_connection(address, timeout=30) as s:
        busy.sendall(calls_bytes(mail, *[("Core/echo", {})] * 61))
        s.sendall(request_bytes(mail, "/jmap/upload/" + mail.id, b"x" * 30000000, "image/png"))
        server.admin.passwd(account.name, "another")
        assert s.recv(12) in (b"HTTP/1.1 401", b"HTTP/1.1 201")
    mail.http.close()
    assert server.running()


# --- too much of it

def test_files_that_are_not_there_are_named(mail, inbox):
    """However many: they do not pile up."""
    gone = ["U%032x_0-1" % i for i in range(20000)] + ["nonsense%d" % i for i in range(20000)]
    r = mail.call("Email/set", create={"d": draft(inbox, attachments=[
        {"blobId": b} for b in gone])})["notCreated"]["d"]
    assert (r["type"], sorted(r["notFound"])) == ("blobNotFound", sorted(gone))


def test_a_mail_is_no_larger_than_allowed(mail, inbox):
    """One file many times is many files."""
    blob = mail.upload(b"x" * 5000000)["blobId"]

    def error(**fields):
        r = mail.call("Email/set", create={"d": draft(inbox, **fields)})
        return r["notCreated"]["d"]["type"]
    assert error(attachments=[{"blobId": blob}] * 5000) == "tooLarge"
    assert error(bodyValues={"t": {"value": "y" * 5000000}},
                 attachments=[{"partId": "t", "type": "text/plain"}] * 5000) == "tooLarge"


@pytest.mark.slow
def test_many_mails_in_many_mailboxes(mail):
    """What is too much for one change is refused, and the rest is done."""
    boxes = mail.call("Mailbox/set", create={str(i): {"name": "b%d" % i} for i in range(60)})
    new = draft({m["id"]: True for m in boxes["created"].values()},
                keywords={"keyword-with-a-long-name-%d" % i: True for i in range(1000)})
    r = mail.call("Email/set", create={str(i): new for i in range(8)})
    assert r["created"] and {e["type"] for e in r["notCreated"].values()} == {"rateLimit"}
    assert len(mail.find()) == len(r["created"])


@pytest.mark.slow
def test_a_patch_of_many_members(mail, inbox, connect, account):
    append(connect(account), letter())
    one, = mail.find()
    r = mail.call("Email/set", update={one: {"keywords/k%d" % i: True for i in range(19000)}})
    assert one in r["notUpdated"] and mail.get([one], "keywords")[0]["keywords"] == {}


# --- what is no such thing

@pytest.mark.parametrize("patch", (None, 5, "x", [], False))
def test_what_is_no_patch_changes_nothing(mail, connect, account, patch):
    append(connect(account), letter())
    one, = mail.find()
    r = mail.call("Email/set", update={one: patch})
    assert r["notUpdated"][one]["type"] == "invalidPatch" and r["oldState"] == r["newState"]
    assert mail.find() == [one]


EVIL = "x\r\nX-Evil: 1\r\n\r\nX-Evil: 2"


@pytest.mark.parametrize("member, value", (
    ("type", "text/plain" + EVIL), ("type", "text/plain; a=" + EVIL), ("charset", EVIL),
    ("disposition", EVIL), ("name", EVIL), ("cid", EVIL), ("location", EVIL), ("language", [EVIL]),
    ("header:X-Good", EVIL), ("header:X-Good:asText", EVIL)))
def test_no_member_of_a_part_begins_a_line(mail, inbox, member, value):
    blob = mail.upload(b"file")["blobId"]
    r = mail.call("Email/set", create={"d": draft(inbox, attachments=[
        {"blobId": blob, member: value}])})
    if r["created"]:
        data = mail.download(r["created"]["d"]["blobId"])
        assert b"\nX-Evil" not in data and b"\rX-Evil" not in data
        assert data.count(b"\r\n\r\n") == 4  # a header and two parts with theirs
    else:
        assert r["notCreated"]["d"]["properties"] == ["attachments"]


@pytest.mark.parametrize("name", (
    "subject", "from", "to", "messageId", "references", "sentAt", "header:X-Good",
    "header:X-Good:asText", "header:X-Good:asURLs", "header:X-Good:asGroupedAddresses"))
def test_no_field_begins_another(mail, inbox, name):
    for value in (EVIL, [EVIL], [{"email": EVIL, "name": EVIL}],
                  [{"name": EVIL, "addresses": [{"email": EVIL}]}]):
        r = mail.call("Email/set", create={"d": draft(inbox, **{name: value})})
        if r["created"]:
            data = mail.download(r["created"]["d"]["blobId"])
            assert b"\nX-Evil" not in data and data.count(b"\r\n\r\n") == 1
        else:
            assert r["notCreated"]["d"]["properties"] == [name]


@pytest.mark.parametrize("date", (
    "0001-01-01T00:00:00+14:00", "9999-12-31T23:59:59-14:00", "0001-01-01T00:00:00Z", "x", 5))
def test_dates_at_the_end_of_time(mail, inbox, connect, account, date):
    for name in "sentAt", "receivedAt":
        r = mail.call("Email/set", create={"d": draft(inbox, **{name: date})})
        assert r["created"] or r["notCreated"]["d"]["properties"] == [name]
    c = connect(account)
    c.select("INBOX")
    if mail.get(mail.find(), "sentAt", "receivedAt"):
        c.okay("FETCH 1:* (INTERNALDATE ENVELOPE)")


@pytest.mark.parametrize("wrong, fields", (
    ("id", {"id": "M1"}), ("size", {"size": 5}), ("colour", {"colour": "red"}),
    ("headers", {"headers": []}), ("header:Content-Type", {"header:Content-Type": "text/plain"}),
    ("header:From:asText", {"header:From:asText": "a"}),
    ("header:subject", {"subject": "a", "header:subject": "a"}),
    ("textBody", {"textBody": [{"partId": "none"}]}),
    ("textBody", {"textBody": [{"partId": "t", "type": "text/html"}]}),
    ("attachments", {"attachments": [{"partId": "t", "header:Content-Transfer-Encoding": "8bit"}]}),
    ("attachments", {"attachments": [{"partId": "t", "colour": "red"}]}),
    ("attachments", {"attachments": [5]})))
def test_what_an_email_cannot_have(mail, inbox, wrong, fields):
    r = mail.call("Email/set", create={"d": draft(inbox, **fields)})["notCreated"]["d"]
    assert (r["type"], r["properties"]) == ("invalidProperties", [wrong])


def test_nothing_of_others(server, mail, inbox):
    """Neither their mails, nor parts, nor mailboxes."""
    server.admin.add("other-jmap", "pw")
    other = type("Account", (), {"name": "other-jmap", "password": "pw"})
    theirs = Mail(server, other)
    box = {theirs.mailboxes()["Inbox"]["id"]: True}
    theirs.call("Email/set", create={"d": draft(box, attachments=[{"partId": "t"}])})
    email, = theirs.get(theirs.find(), "blobId", "attachments")
    for blob in email["blobId"], email["attachments"][0]["blobId"]:
        assert mail.call("Email/parse", blobIds=[blob])["notFound"] == [blob]
        r = mail.call("Email/import", emails={"i": {"blobId": blob, "mailboxIds": inbox}})
        assert r["notCreated"]["i"]["properties"] == ["blobId"]
        r = mail.call("Email/set", create={"d": draft(inbox, attachments=[{"blobId": blob}])})
        assert r["notCreated"]["d"]["notFound"] == [blob]
    r = mail.call("Email/set", update={email["id"]: {"keywords/$seen": True}})
    assert r["notUpdated"][email["id"]]["type"] == "notFound"
    assert mail.refused("Email/set", accountId=theirs.id, destroy=theirs.find()) == \
        "accountNotFound"
    assert theirs.find() == [email["id"]]
    theirs.http.close()


def test_mailboxes_go_from_below(mail):
    """Whatever order they are named in."""
    made = mail.call("Mailbox/set", create={
        "c": {"name": "c", "parentId": "#b"}, "b": {"name": "b", "parentId": "#a"},
        "a": {"name": "a"}})["created"]
    ids = [made[n]["id"] for n in "abc"]
    assert sorted(mail.call("Mailbox/set", destroy=ids)["destroyed"]) == sorted(ids)


def test_what_is_made_is_as_it_was_told(mail):
    made = mail.call("Mailbox/set", create={"a": {"name": "a"}, "t": {"name": "t", "role": "trash"},
                                            "o": {"name": "o", "sortOrder": 77}})["created"]
    for m in mail.mailboxes().values():
        said = next((s for s in made.values() if s["id"] == m["id"]), {})
        assert said.items() <= m.items()


# --- what would take the server's time or memory

def nested(levels, filter):
    for _ in range(levels):
        filter = {"operator": "AND", "conditions": [filter]}
    return filter


@pytest.mark.ci
def test_filters_and_properties_are_bounded(mail):
    many = {"operator": "OR", "conditions": [{"name": "x"}] * 1000}
    for filter in ({"text": "a " * 1500}, {"text": "a " * 4000000},
                   {"inMailboxOtherThan": ["F0-1"] * 100000}):
        assert mail.refused("Email/query", filter=filter) == "unsupportedFilter"
        assert mail.refused("SearchSnippet/get", filter=filter, emailIds=[]) == "unsupportedFilter"
    assert mail.refused("Mailbox/query", filter=many) == "unsupportedFilter"
    assert mail.refused("Email/get", ids=[], properties=["header:x"] * 1000) == "requestTooLarge"
    assert mail.call("Email/query", filter={"text": "a " * 900})["ids"] == []
    assert mail.call("Email/query", filter=nested(46, {"notKeyword": "x"}))["ids"] == []


def test_what_is_no_keyword_is_refused_for_good(mail):
    assert mail.refused("Email/query", filter={"hasKeyword": ""}) == "invalidArguments"
    assert mail.refused("Email/query", sort=[{"property": "hasKeyword",
                                              "keyword": ""}]) == "invalidArguments"


def test_a_subject_of_marks_stays_as_it_is(mail, connect, account):
    """To put them in order would take minutes."""
    marks = "a" + "\u0301\u0316" * 50000
    c = connect(account)
    for subject in (marks, "a\u0301"):
        append(c, ("Subject: %s\r\n\r\nx\r\n" % subject).encode())
    assert sorted(e["subject"] for e in mail.get(mail.find(), "subject")) == [marks, "\u00e1"]


def test_a_thread_that_is_named_twice_is_told_once(mail, connect, account):
    c = connect(account)
    for _ in range(2):
        append(c, letter(References="<one@x>"))
    threads = [e["threadId"] for e in mail.get(mail.find(), "threadId")]
    r = mail.call("Thread/get", ids=threads + ["none", "none"])
    assert [sorted(t["emailIds"]) for t in r["list"]] == [sorted(mail.find())]
    assert r["notFound"] == ["none"]
    assert mail.call("Thread/get", ids=threads, properties=[])["list"] == [{"id": threads[0]}]
    assert mail.refused("Thread/get", ids=threads, properties=["size"]) == "invalidArguments"


def test_the_header_of_a_new_mail_is_bounded(mail, inbox):
    r = mail.call("Email/set", create={"long": draft(inbox, subject="word " * 100000),
                                       "short": draft(inbox, subject="word " * 1000)})
    assert (r["notCreated"]["long"]["properties"], list(r["created"])) == (["subject"], ["short"])
