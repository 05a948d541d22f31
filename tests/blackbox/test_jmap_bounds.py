"""The memory and the work of a JMAP request are bounded, and large mail still works."""
import itertools
import json

import pytest

from large_requests import MIB, multipart, send, status_of
from lib.jmap_mail import append, wire
from lib.jmapc import CORE, MAIL, Jmap, jmap_server  # noqa: F401
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


def test_an_oversized_upload_is_refused_before_its_body(server, mail):
    limit = mail.http.session()["capabilities"][CORE]["maxSizeUpload"]
    for size, status in (limit + 1, 413), (limit, 100):
        with send(server, mail, "POST /jmap/upload/" + mail.id, "Content-Length: %d" % size,
                  "Expect: 100-continue") as s:
            assert status_of(s) == status


def test_a_client_that_sends_all_of_an_oversized_upload_gets_the_error(mail):
    status, _, body = mail.http.request("POST", "/jmap/upload/" + mail.id, bytes(70 * MIB))
    assert (status, json.loads(body)["limit"]) == (413, "maxSizeUpload")
    assert mail.upload(b"small")["size"] == 5


def test_references_are_charged_for_the_values_that_they_traverse(mail):
    def resolve(count):
        reference = {"resultOf": "0", "name": "Core/echo", "path": "/a/*"}
        return mail.http.call(["Core/echo", {"a": [[]] * 10000}],
                              ["Core/echo", {"#%d" % i: reference for i in range(count)}])[1][1]
    assert resolve(10) == {str(i): [] for i in range(10)}
    error = resolve(10000)
    assert error.get("type") == "invalidResultReference" and "too much" in error["description"]


def test_a_response_of_too_many_header_fields_is_refused(mail, connect, account):
    append(connect(account), multipart([b"a:\r\n" * 60000 + b"\r\ntext"] * 4))
    get = {"accountId": mail.id, "ids": mail.find(), "properties": ["bodyStructure"]}
    responses = mail.http.call(
        ["Core/echo", {}], ["Email/get", {**get, "bodyProperties": ["headers"]}],
        ["Mailbox/set", {"accountId": mail.id, "create": {"a": {"name": "late"}}}],
        using=(CORE, MAIL))
    assert [r[1].get("type") for r in responses] == [None, "requestTooLarge", "requestTooLarge"]
    assert "late" not in mail.mailboxes()
    email, = mail.call("Email/get", **get)["list"]
    assert [p["partId"] for p in email["bodyStructure"]["subParts"]] == ["1", "2", "3", "4"]


def test_a_full_page_of_ordinary_emails_fits(mail, connect, account):
    header = b"".join(b"X-Field-%d: %s\r\n" % (i, b"v" * 60) for i in range(50))
    message = b"From: a@b.example\r\nTo: c@d.example\r\nSubject: s\r\n%s\r\ntext\r\n" % header
    connect(account).okay("APPEND INBOX", *[" ", wire(message)] * 1000)
    emails = mail.get(mail.find(), "headers", "from", "to", "subject", "mailboxIds", "keywords",
                      "preview", "textBody", "htmlBody", "bodyValues", fetchAllBodyValues=True)
    assert [len(e["headers"]) for e in emails] == [53] * 1000


def test_each_spelling_of_a_header_property_is_charged(mail, connect, account):
    append(connect(account), b"Resent-Cc: x@y\r\nSubject: s\r\nresent-cc: %s\r\n\r\ntext\r\n" %
           b",\r\n ".join([b"a@b"] * 2000))
    names = ["".join(c) for c in itertools.product(*zip("resent", "RESENT"), "-", "cC", "cC")]
    spellings = ["header:%s:asAddresses" % name for name in names[:199]]
    assert mail.refused("Email/get", ids=mail.find(), properties=spellings) == "requestTooLarge"
    email, = mail.get(mail.find(), spellings[0], "subject", spellings[1] + ":all", spellings[2],
                      spellings[0], "header:RESENT-CC:all", "header:Resent-To")
    assert len(email[spellings[0]]) == 2000 and email[spellings[0]] == email[spellings[2]]
    assert [len(field) for field in email[spellings[1] + ":all"]] == [1, 2000]
    assert email["header:RESENT-CC:all"][0] == " x@y"
    assert (email["subject"], email["header:Resent-To"]) == ("s", None)


def test_parse_reads_as_much_of_a_header_as_get(mail):
    blob = mail.upload(b"a:\r\n" * 600000 + b"\r\ntext\r\n")["blobId"]
    email = mail.call("Email/parse", blobIds=[blob],
                      properties=["headers", "preview"])["parsed"][blob]
    assert (len(email["headers"]), email["preview"]) == (256 * 1024 // 4, "text")


@pytest.mark.slow
def test_parse_counts_its_blob_and_takes_a_large_message(mail):
    blob = mail.upload(multipart([b"a:\r\n" * 60000 + b"\r\ntext",
                                  b"\r\n" + (b"x" * 78 + b"\r\n") * 500000]))["blobId"]
    parse = {"blobIds": [blob], "properties": ["textBody", "bodyValues"]}
    assert mail.refused("Email/parse", bodyProperties=["headers"], **parse) == "requestTooLarge"
    email = mail.call("Email/parse", fetchAllBodyValues=True, **parse)["parsed"][blob]
    assert [(len(v["value"]), v["isTruncated"]) for v in email["bodyValues"].values()] == [
        (4, False), (16 * MIB - 4, True)]


def test_mailbox_set_does_not_list_all_mailboxes_for_each_object(server, mail):
    def counted_set(**arguments):
        before = server.admin.metrics()["tidemark_reads_total"]
        response = mail.call("Mailbox/set", **arguments)
        assert server.admin.metrics()["tidemark_reads_total"] - before < 50
        return response

    create = {}
    for i in range(50):
        create["child%d" % i] = {"name": "child", "parentId": "#top%d" % i}
        create["top%d" % i] = {"name": "top%d" % i}
        create["twin%d" % i] = {"name": "top%d" % i}
    r = counted_set(create={**create, "x": {"name": "x", "parentId": "#y"},
                            "y": {"name": "y", "parentId": "#x"}})
    ids = {name: m["id"] for name, m in r["created"].items()}
    parents = {m["id"]: m["parentId"] for m in mail.call("Mailbox/get")["list"]}
    for i in range(50):
        top = ids["top%d" % i]
        assert parents[ids["child%d" % i]] == r["notCreated"]["twin%d" % i]["existingId"] == top
    assert r["notCreated"]["x"]["properties"] == r["notCreated"]["y"]["properties"] == ["parentId"]
    r = counted_set(update={i: {"isSubscribed": False} for i in ids.values()})
    assert r["updated"] == dict.fromkeys(ids.values())
    assert sorted(counted_set(destroy=list(ids.values()))["destroyed"]) == sorted(ids.values())


def test_mailbox_set_sees_its_own_earlier_changes(mail):
    r = mail.call("Mailbox/set",
                  create={"a": {"name": "a"}, "b": {"name": "b", "parentId": "#a"},
                          "c": {"name": "c"}, "d": {"name": "d"}},
                  update={"#a": {"name": "renamed"}, "#c": {"parentId": "#b"}}, destroy=["#d"])
    assert (r["notCreated"], r["notUpdated"], r["notDestroyed"]) == (None, None, None)
    boxes = mail.mailboxes()
    assert boxes["c"]["parentId"] == boxes["b"]["id"] and not {"a", "d"} & set(boxes)
    assert boxes["b"]["parentId"] == boxes["renamed"]["id"]


@pytest.mark.slow
def test_unread_responses_stay_charged_to_their_account_only(server, mail):
    echo = ["Core/echo", {"a": "x" * 9 * MIB}, "0"]
    body = json.dumps({"using": [CORE], "methodCalls": [echo]}).encode()
    unread = []
    for _ in range(6):
        unread.append(send(server, mail, "POST /jmap/api", "Content-Type: application/json",
                           "Content-Length: %d" % len(body), body=body))
        assert status_of(unread[-1]) == 200
    assert mail.http.call(echo)[0][1].get("type") == "serverUnavailable"
    server.admin.add("neighbour", "pw")
    neighbour = Jmap(server, "neighbour", "pw")
    assert neighbour.call(echo) == [echo]
    for s in *unread, neighbour:
        s.close()
    wait_until(lambda: mail.http.call(echo) == [echo])
