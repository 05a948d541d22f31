"""The mail that Email/set and Email/import make (RFC 8621 4.6, 4.8), as other programs read it."""
import socket
from email import message_from_bytes, policy

import pytest

from lib.jmap_mail import draft
from lib.jmapc import jmap_server  # noqa: F401

LETTER = b"Received: by a; 1 Jan 2001 00:00:00 +0000\r\nSubject: old\r\n\r\nText.\r\n"
pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def make(mail, inbox):
    """The bytes of a new mail and what Email/get says of it, or the SetError."""
    def run(*properties, **fields):
        r = mail.call("Email/set", create={"d": draft(inbox, **fields)})
        if r["notCreated"]:
            return r["notCreated"]["d"]
        made = r["created"]["d"]
        return {**mail.get([made["id"]], *properties, fetchAllBodyValues=True)[0],
                "raw": mail.download(made["blobId"])}
    return run


@pytest.fixture
def blob(mail):
    return mail.upload(b"file")["blobId"]


def parsed(email):
    return message_from_bytes(email["raw"], policy=policy.default)


def test_null_and_empty_lists_say_nothing(make):
    made = parsed(make(cc=[], bcc=None, references=[], bodyStructure=None, attachments=[]))
    assert not {"Cc", "Bcc", "References"} & set(made) and made.get_content().strip() == "x"
    made = make(textBody=None, attachments=None, bodyStructure={"partId": "t"})
    assert parsed(made).get_content().strip() == "x"


@pytest.mark.parametrize("wrong, value", (
    ("textBody", {"partId": "t"}), ("htmlBody", "text"), ("attachments", {"partId": "t"}),
    ("sentAt", "0001-01-01T00:00:00+14:00"), ("to", [{"email": "a@example.org", "name": 5}]),
    ("attachments", [{"partId": "t", "language": [5]}]),
    ("attachments", [{"partId": "t", "type": "text/plain", "header:Content-Type": "text/html"}]),
    ("attachments", [{"partId": "t", "cid": "a", "header:content-id": "<b>"}]),
    ("attachments", [{"partId": "t", "header:X-A": "a", "header:x-a:asText": "b"}])))
def test_nothing_is_dropped_or_doubled_without_a_word(make, wrong, value):
    assert make(**{wrong: value}).get("properties") == [wrong]


def test_fields_of_parts(make, blob):
    made = parsed(make(**{"header:X-A": "top"}, attachments=[{
        "blobId": blob, "header:X-A": "file", "header:Content-Type": "text/calendar; method=REPLY",
        "header:Content-Disposition": "inline"}]))
    _, file = made.iter_parts()
    assert (made["X-A"], file["X-A"], file.get_all("Content-Disposition")) == (
        "top", "file", ["inline"])
    assert [t.params["method"] for t in file.get_all("Content-Type")] == ["REPLY"]
    root = {"partId": "t", "header:Message-ID": "<a@b>"}
    assert parsed(make(textBody=[root])).get_all("Message-ID") == ["<a@b>"]
    assert make(messageId=["c@d"], textBody=[root])["properties"] == ["textBody"]


def test_raw_fields_stay_as_they_are(make):
    raw = " v=1;  a=b\r\n\tc=d"
    assert make("header:X-Raw", **{"header:X-Raw": raw})["header:X-Raw"] == raw


def test_no_line_is_too_long_for_smtp(make):
    made = make("subject", "references", subject="x" * 3000, references=["a" * 90 + "@b"] * 50,
                to=[{"name": "y" * 2000, "email": "a@example.org"}] * 3,
                cc=[{"name": "a\tb", "email": "a@example.org"}])
    header = made["raw"].partition(b"\r\n\r\n")[0].split(b"\r\n")
    assert max(map(len, header)) <= 998 and all(line.strip() for line in header)
    assert made["subject"] == "x" * 3000 and len(made["references"]) == 50


def test_texts_come_back_as_they_went(make):
    for text in "", "no end", "blank \n\n.\nFrom me\n", "a=b\tü":
        values = make("bodyValues", bodyValues={"t": {"value": text}})["bodyValues"]
        assert [v["value"] for v in values.values()] == [text]


def test_files_and_pictures_are_where_programs_look_for_them(make, blob):
    made = make("attachments", htmlBody=[{"partId": "t"}], attachments=[
        {"blobId": blob, "type": "image/png", "cid": "logo", "disposition": "inline"},
        {"blobId": blob, "type": "text/plain"}])
    assert [p.get_content_type() for p in parsed(made).walk()] == [
        "multipart/mixed", "multipart/alternative", "text/plain", "multipart/related", "text/html",
        "image/png", "text/plain"]
    assert [a["type"] for a in made["attachments"]] == ["image/png", "text/plain"]


def test_a_forwarded_mail_does_not_date_the_new_one(make, mail):
    old = {"blobId": mail.upload(LETTER)["blobId"], "type": "message/rfc822"}
    assert make("receivedAt", attachments=[old])["receivedAt"] > "2020"


def test_a_message_id_names_the_domain_of_the_account(make):
    assert parsed(make())["Message-ID"].endswith("@%s>" % socket.gethostname())


def test_what_is_imported(mail, inbox):
    def bring(data, **more):
        r = mail.call("Email/import", emails={"k": {
            "blobId": mail.upload(data)["blobId"], "mailboxIds": inbox, **more}})
        return (r["created"] or r["notCreated"])["k"]
    assert bring(b"\x89PNG\r\n\x1a\n\0\0a: b")["type"] == "invalidEmail"
    assert bring(b"Dear Ann,\n\nthe time: noon\n")["type"] == "invalidEmail"
    assert bring(LETTER, keyword={"$seen": True})["properties"] == ["keyword"]
    old, new, boxed = (mail.get([bring(data)["id"]], "receivedAt", "subject")[0] for data in (
        LETTER, b"Subject: new\r\n\r\n" + LETTER, b"From ann Mon Jan  1 00:00:00 2001\n" + LETTER))
    assert old["receivedAt"] == "2001-01-01T00:00:00Z" and new["receivedAt"] > "2020"
    assert boxed["subject"] == "old"
