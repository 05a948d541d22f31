"""Requests as aerc 0.20 and Twake Mail send them, with and without jmap.client-workarounds
(rule B3), and the errors that all /set methods report alike."""
import json

import pytest

from lib.jmap_sender import new_sender, serve_sending
from lib.jmapc import CORE
from lib.smtp_relay import Relay

pytestmark = pytest.mark.tidemark_only

MESSAGE = (b"From: %s\r\nTo: ann@example.com\r\nList-Unsubscribe: <mailto:out@example.com>\r\n"
           b"X-Priority: 1\r\n\r\nHello.\r\n")
TWAKE_MAILBOX = ["id", "name", "parentId", "role", "sortOrder", "isSubscribed", "totalEmails",
                 "totalThreads", "unreadEmails", "unreadThreads", "myRights", "namespace", "rights"]
TWAKE_LIST = ["id", "blobId", "subject", "from", "to", "cc", "bcc", "keywords", "size",
              "receivedAt", "sentAt", "preview", "hasAttachment", "replyTo", "mailboxIds",
              "threadId", "header:X-Priority:asText", "header:Importance:asText",
              "header:Priority:asText", "header:List-Unsubscribe:asText"]


def run_server(option):
    relay = Relay()
    relay.start()
    s = serve_sending(relay)
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("jmap: {", "jmap: {" + option))
    s.start()
    yield s, relay
    assert s.stop() == 0
    s.remove()
    relay.stop()


@pytest.fixture(scope="module")
def lenient():
    yield from run_server("client-workarounds: true, ")


@pytest.fixture(scope="module")
def strict():
    yield from run_server("")


def upload(joe):
    """Returns the HTTP status, and the id of the imported message."""
    status, _, body = joe.http.request("POST", "/jmap/upload/" + joe.id,
                                       MESSAGE % joe.address.encode())
    email = {"blobId": json.loads(body)["blobId"], "mailboxIds": {joe.inbox: True}}
    return status, joe.call("Email/import", emails={"k": email})["created"]["k"]["id"]


def submit_as_aerc(joe, email, **more):
    return joe.create("EmailSubmission", identityId=joe.identity, emailId=email, envelope={
        "mailfrom": {"email": joe.address}, "rcptTo": [{"email": "hidden@example.com"}], **more})


def send_as_twake(joe):
    """Returns the responses to the request that creates the outbox and sends the first message."""
    email = {
        "mailboxIds": {"#outbox": True}, "from": [{"name": "Joe", "email": joe.address}],
        "to": [{"email": "ann@example.com"}], "subject": "Hi", "keywords": {"$draft": True},
        "htmlBody": [{"partId": "p", "type": "text/html"}],
        "bodyValues": {"p": {"value": "<p>Hi</p>", "isEncodingProblem": False, "isTruncated": False,
                             "header:Content-Language:asText": "en"}},
        "header:User-Agent:asText": "Twake-Mail", "header:Return-Path:asText": joe.address,
        "header:Disposition-Notification-To:asText": joe.address}
    calls = [
        ("Mailbox/set", {"create": {"outbox": {"name": "Outbox", "isSubscribed": True}}}),
        ("Email/set", {"create": {"email": email}}),
        ("EmailSubmission/set", {
            "create": {"s": {"identityId": joe.identity, "emailId": "#email", "envelope": {
                "mailFrom": {"email": joe.address}, "rcptTo": [{"email": "ann@example.com"}]}}},
            "onSuccessUpdateEmail": {"#s": {
                "mailboxIds/" + joe.inbox: True, "mailboxIds/#outbox": None,
                "keywords/$seen": True, "keywords/$draft": None}}})]
    return [r[1] for r in joe.http.call(
        *([name, {"accountId": joe.id, **arguments}] for name, arguments in calls),
        using=joe.using)]


def test_aerc_sends(lenient):
    joe = new_sender(lenient[0])
    status, email = upload(joe)
    assert status == 200 and "id" in submit_as_aerc(joe, email)
    assert [m.recipients for m in lenient[1].take()] == [["hidden@example.com"]]
    assert submit_as_aerc(joe, email, mailFrom={"email": joe.address})["properties"] == ["envelope"]


def test_twake_mail_lists_and_sends(lenient):
    joe = new_sender(lenient[0])
    inbox, = joe.call("Mailbox/get", properties=TWAKE_MAILBOX)["list"]
    assert set(inbox) == set(TWAKE_MAILBOX) and inbox["namespace"] is inbox["rights"] is None
    assert "rights" not in joe.call("Mailbox/get")["list"][0]
    email, = joe.call("Email/get", ids=[upload(joe)[1]], properties=TWAKE_LIST)["list"]
    assert email["header:List-Unsubscribe:asText"] == "<mailto:out@example.com>"
    sent, = joe.call("Email/get", ids=list(send_as_twake(joe)[3]["updated"]))["list"]
    assert (sent["mailboxIds"], sent["keywords"]) == ({joe.inbox: True}, {"$seen": True})
    assert len(lenient[1].take()) == 1


def test_twake_mail_reads_all_list_fields_as_text(lenient):
    joe = new_sender(lenient[0])
    names = ["header:List-%s:asText" % name
             for name in ("unsubscribe", "Post", "Help", "Subscribe", "Owner", "Archive", "Id")]
    email, = joe.call("Email/get", ids=[upload(joe)[1]], properties=names)["list"]
    assert [email[name] for name in names] == ["<mailto:out@example.com>"] + [None] * 6


def test_the_workarounds_accept_no_other_names(lenient):
    joe = new_sender(lenient[0])
    assert joe.refused("Mailbox/get", properties=["quotas"]) == "invalidArguments"
    for name in ("header:From:asText", "header:List-Unsubscribe:asDate"):
        assert joe.refused("Email/get", ids=[], properties=[name]) == "invalidArguments"


def test_without_the_option_the_rfcs_apply(strict):
    joe = new_sender(strict[0])
    status, email = upload(joe)
    assert status == 201 and submit_as_aerc(joe, email)["properties"] == ["envelope"]
    assert joe.refused("Mailbox/get", properties=TWAKE_MAILBOX) == "invalidArguments"
    assert joe.refused("Email/get", ids=[email], properties=TWAKE_LIST) == "invalidArguments"
    assert send_as_twake(joe)[1]["notCreated"]["email"]["properties"] == [
        "header:Return-Path:asText"]


def test_creation_ids_in_the_paths_of_a_patch(strict):
    joe = new_sender(strict[0])
    email = upload(joe)[1]

    def update(patch):
        return ["Email/set", {"accountId": joe.id, "update": {email: patch}}]
    responses = joe.http.call(
        ["Mailbox/set", {"accountId": joe.id, "create": {"box": {"name": "box"}}}],
        update({"mailboxIds/#box": True}), update({"mailboxIds/#box": None}),
        update({"mailboxIds/#unknown": None}), update({"keywords/a": True, "keywords/A": None}),
        using=joe.using)
    assert [(r["notUpdated"] or {}).get(email, {}).get("type") for _, r, _ in responses[1:]] == [
        None, None, "invalidProperties", "invalidPatch"]
    assert joe.call("Email/get", ids=[email])["list"][0]["mailboxIds"] == {joe.inbox: True}


def test_all_invalid_properties_are_named(strict):
    joe = new_sender(strict[0])
    email, box = upload(joe)[1], joe.create("Mailbox", name="box")["id"]
    mailbox = {"name": "a\tb", "parentId": "nothing", "role": "inbox", "sortOrder": -1,
               "isSubscribed": 1, "totalEmails": 7, "color": "red"}
    for kind, key, wrong in (
            ("Mailbox", None, mailbox), ("Mailbox", box, mailbox),
            ("Email", email, {"keywords": {"a b": True}, "mailboxIds": {}, "size": 1, "id": "x"}),
            ("Email", None, {"mailboxIds": {}, "keywords": 1, "receivedAt": "now", "subject": 1,
                             "to": "x", "textBody": [{}], "attachments": 1}),
            ("Identity", None, {"email": 1, "name": 1, "bcc": 1, "id": "x", "color": "red"}),
            ("Identity", joe.identity, {"email": "x@example.org", "name": 1, "replyTo": 1}),
            ("EmailSubmission", None, {"identityId": "x", "emailId": "x", "envelope": 1, "x": 1})):
        error = joe.create(kind, **wrong) if key is None else joe.update(kind, key, **wrong)
        assert (error["type"], sorted(error["properties"])) == ("invalidProperties", sorted(wrong))
    error = joe.call("Email/import", emails={"k": {"keywords": 1, "x": 1}})["notCreated"]["k"]
    assert sorted(error["properties"]) == ["blobId", "keywords", "mailboxIds", "x"]


def test_nul_fails_only_its_own_property(strict):
    joe = new_sender(strict[0])
    email = upload(joe)[1]
    r = joe.call("Mailbox/set", create={"bad": {"name": "a\0b"}, "good": {"name": "a\\u0000"}})
    assert r["notCreated"]["bad"]["properties"] == ["name"] and list(r["created"]) == ["good"]
    assert joe.update("Email", email, keywords={"a\0": True})["properties"] == ["keywords"]
    assert joe.update("Identity", joe.identity, name="a\0b")["properties"] == ["name"]
    assert joe.create("Email", mailboxIds={joe.inbox: True}, subject="\0")["properties"] == [
        "subject"]
    assert joe.refused("Email/get", ids=[email + "\0"]) == "invalidArguments"
    assert joe.refused("Email/query", filter={"text": "a\0b"}) in (
        "invalidArguments", "unsupportedFilter")
    echo = ["Core/echo", {"a": ["x\0y"]}, "c\0"]
    first, second = joe.http.call(echo, ["Core/echo\0", {}], using=(CORE,))
    assert first == echo and second[1]["type"] == "unknownMethod"
