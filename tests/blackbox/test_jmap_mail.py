"""What JMAP tells of mail (RFC 8621), beside what IMAP says of the same."""
from concurrent.futures import ThreadPoolExecutor
from email import message_from_bytes, policy

import pytest

from lib.imapc import Lit
from lib.jmap_mail import Mail, append, letter, wire
from lib.jmapc import CORE, MAIL, jmap_server  # noqa: F401

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


def parts(part):
    yield part
    for below in part["subParts"] or ():
        yield from parts(below)


# --- Email/get

def test_an_inline_document_is_an_attachment(mail, connect, account):
    m = letter()
    m.add_attachment(b"%PDF", "application", "pdf", disposition="inline", filename="a.pdf")
    append(connect(account), m)
    email, = mail.get(mail.find(hasAttachment=True), "hasAttachment")
    assert email["hasAttachment"]


def test_each_part_is_as_large_as_its_file(mail, connect, account):
    files = {"a.txt": b"short", "none": b"", "Grüße.bin": bytes(range(256)) * 40,
             "lines.bin": b"x" * 57 * 3, "one.bin": b"\xff"}
    m = letter(text="Mit Ümläuten, so that it is encoded = here.\n" * 30)
    for name, data in files.items():
        m.add_attachment(data, "application", "octet-stream", filename=name)
    append(connect(account), m)
    email, = mail.get(mail.find(), "bodyStructure", "attachments", "hasAttachment", "size",
                      "blobId")
    assert email["hasAttachment"] and len(mail.download(email["blobId"])) == email["size"]
    assert {f["name"]: mail.download(f["blobId"]) for f in email["attachments"]} == files
    for p in parts(email["bodyStructure"]):
        if p["blobId"]:
            assert len(mail.download(p["blobId"])) == p["size"], p
        else:
            assert p["type"].startswith("multipart/") and p["partId"] is None


def test_texts_are_told_as_people_read_them(mail, connect, account):
    m = letter(text="Grüße\n")
    m.add_alternative("<p>Grüße <a href='x'>dort</a></p>\n", "html")
    append(connect(account), m)

    def texts(**which):
        email, = mail.get(mail.find(), "textBody", "htmlBody", "bodyValues", **which)
        return email, [v["value"] for v in email["bodyValues"].values()]
    assert texts()[1] == []
    assert texts(fetchTextBodyValues=True)[1] == ["Grüße\n"]
    assert texts(fetchHTMLBodyValues=True)[1] == ["<p>Grüße <a href='x'>dort</a></p>\n"]
    email, both = texts(fetchAllBodyValues=True, maxBodyValueBytes=16)
    assert both == ["Grüße\n", "<p>Grüße "]  # not within a tag
    assert email["bodyValues"][email["htmlBody"][0]["partId"]]["isTruncated"]
    assert texts(fetchTextBodyValues=True, maxBodyValueBytes=3)[1] == ["Gr"]  # nor a character


def test_fields_in_all_their_forms(mail, connect, account):
    append(connect(account), b"Subject: =?utf-8?q?caf=C3=A9?=\r\nTo: Joe <joe@a.example>\r\n"
           b"X-Tag: one\r\nX-Tag: two\r\nDate: Thu, 30 Oct 2014 14:12:00 +0800\r\n\r\nx\r\n")
    wanted = {"subject": "café", "to": [{"name": "Joe", "email": "joe@a.example"}],
              "header:x-tag": " two", "header:X-Tag:asText:all": ["one", "two"],
              "header:None": None, "header:None:all": [], "from": None,
              "sentAt": "2014-10-30T14:12:00+08:00"}
    email, = mail.get(mail.find(), *wanted)
    del email["id"]
    assert email == wanted
    assert mail.refused("Email/get", ids=[], properties=["header:Date:asText"]) == \
        "invalidArguments"


def test_copies_are_one_email(mail, connect, account):
    """Unread mail never looks read; what IMAP has marked as deleted is not there."""
    c = connect(account)
    c.okay("CREATE work")
    append(c, letter(), flags=r"(\Seen \Flagged Blue)")
    c.select("INBOX")
    c.okay("COPY 1 work")
    boxes = mail.mailboxes()
    email, = mail.get(mail.find(), "mailboxIds", "keywords")
    assert email["mailboxIds"] == {boxes["Inbox"]["id"]: True, boxes["work"]["id"]: True}
    assert email["keywords"] == {"$seen": True, "$flagged": True, "blue": True}
    c.okay(r"STORE 1 -FLAGS (\Seen \Flagged)")
    assert mail.get([email["id"]], "keywords")[0]["keywords"] == {"$flagged": True, "blue": True}
    c.okay(r"STORE 1 +FLAGS (\Deleted)")
    email, = mail.get([email["id"]], "mailboxIds", "keywords")
    assert email["mailboxIds"] == {boxes["work"]["id"]: True} and "$seen" in email["keywords"]
    c.select("work")
    c.okay(r"STORE 1 +FLAGS (\Deleted)")
    assert mail.call("Email/get", ids=[email["id"]])["notFound"] == [email["id"]]
    assert mail.mailboxes()["work"]["totalEmails"] == 0


# --- uploads

@pytest.mark.parametrize("size", (0, 1, 200000, 5000000))
def test_a_file_comes_back_as_it_went(mail, size):
    data = (b"0123456789abcdef\r\n\0" * (size // 19 + 1))[:size]
    up = mail.upload(data, "image/png")
    assert (up["size"], up["type"], up["accountId"]) == (size, "image/png", mail.id)
    assert mail.download(up["blobId"]) == data


def test_an_upload_is_no_way_to_others_mail(mail, connect, account):
    append(connect(account), letter())
    blob = mail.get(mail.find(), "blobId", "size")[0]
    status, _, _ = mail.http.request("GET", "/jmap/download/%s/U%s_%d/x" % (
        mail.id, blob["blobId"][1:], blob["size"]))
    assert status == 404


# --- Email/import, and what Email/set creates

def test_an_upload_becomes_a_mail(mail, connect, account):
    data = bytes(letter("Imported", "x\n" * 60000, Received=(
        "from a by b; Thu, 30 Oct 2014 14:12:00 +0800"))).replace(b"\n", b"\r\n")
    blob, inbox = mail.upload(data, "message/rfc822")["blobId"], mail.mailboxes()["Inbox"]["id"]
    how = {"blobId": blob, "mailboxIds": {inbox: True}}
    r = mail.call("Email/import", emails={
        "a": {**how, "keywords": {"$seen": True, "Blue": True}}, "b": how,
        "c": {**how, "blobId": "U" + "0" * 32 + "_5"}, "d": {**how, "mailboxIds": {}},
        "e": {**how, "blobId": mail.upload(b"\x89PNG")["blobId"]}})
    assert r["notCreated"]["e"]["type"] == "invalidEmail"
    assert r["notCreated"]["c"]["properties"] == ["blobId"]
    assert r["notCreated"]["d"]["properties"] == ["mailboxIds"]
    made = r["created"]["a"]
    assert made["size"] == len(data) and made["id"] != r["created"]["b"]["id"]
    email, = mail.get([made["id"]], "subject", "keywords", "receivedAt", "threadId")
    assert email == {"id": made["id"], "subject": "Imported", "threadId": made["threadId"],
                     "keywords": {"$seen": True, "blue": True},
                     "receivedAt": "2014-10-30T06:12:00Z"}
    assert mail.download(made["blobId"]) == data
    assert r["newState"] == mail.call("Email/get", ids=[])["state"]


def test_a_draft_with_a_file(mail, connect, account):
    """What a webmail writes, read by another program."""
    png = bytes(range(256)) * 300
    blob = mail.upload(png, "image/png")["blobId"]
    connect(account).okay("CREATE Drafts")
    box = mail.mailboxes()["Drafts"]["id"]
    text = "Grüße an alle,\nund eine sehr lange Zeile: " + "ä" * 200 + "\n"
    r = mail.call("Email/set", create={"d": {
        "mailboxIds": {box: True}, "keywords": {"$draft": True},
        "from": [{"name": "Jörg, der Erste", "email": "joerg@a.example"}],
        "to": [{"name": None, "email": "ann@b.example"}, {"name": "Bo", "email": "bo@b.example"}],
        "subject": "Grüße\r\nBcc: victim@c.example", "header:X-Tag:asText:all": ["a", "b"],
        "bodyValues": {"t": {"value": text}, "h": {"value": "<p>Grüße</p>"}},
        "textBody": [{"partId": "t", "type": "text/plain"}],
        "htmlBody": [{"partId": "h", "type": "text/html"}],
        "attachments": [{"blobId": blob, "type": "image/png", "name": "Bild ä.png"}]}})
    assert r["notCreated"] is None, r
    made = r["created"]["d"]
    email, = mail.get([made["id"]], "subject", "from", "to", "bcc", "textBody", "attachments",
                      "bodyValues", "keywords", "header:X-Tag:asText:all", "messageId", "sentAt",
                      fetchTextBodyValues=True)
    assert email["subject"].startswith("Grüße") and email["bcc"] is None
    assert email["from"] == [{"name": "Jörg, der Erste", "email": "joerg@a.example"}]
    assert [a["email"] for a in email["to"]] == ["ann@b.example", "bo@b.example"]
    assert email["header:X-Tag:asText:all"] == ["a", "b"] and email["messageId"] and email["sentAt"]
    assert email["bodyValues"][email["textBody"][0]["partId"]]["value"] == text
    file, = email["attachments"]
    assert (file["name"], file["type"]) == ("Bild ä.png", "image/png")
    assert mail.download(file["blobId"]) == png
    parsed = message_from_bytes(mail.download(made["blobId"]), policy=policy.default)
    assert parsed["from"] == '"Jörg, der Erste" <joerg@a.example>'
    assert parsed.get_body(("plain",)).get_content().replace("\r\n", "\n") == text
    assert max(map(len, mail.download(made["blobId"]).split(b"\r\n"))) < 998


def test_mails_that_cannot_be_made(mail):
    box = {mail.mailboxes()["Inbox"]["id"]: True}

    def error(**what):
        r = mail.call("Email/set", create={"x": {"mailboxIds": box, **what}})
        return r["notCreated"]["x"]
    assert error(headers=[])["properties"] == ["headers"]
    assert error(subject=5)["properties"] == ["subject"]
    assert error(**{"header:Content-Type": "text/plain"})["properties"] == ["header:Content-Type"]
    assert error(textBody=[{"partId": "1"}])["properties"] == ["textBody"]
    gone = "B" + "0" * 32
    r = error(attachments=[{"blobId": gone, "type": "image/png"}])
    assert (r["type"], r["notFound"]) == ("blobNotFound", [gone])
    assert mail.find() == []


def test_a_new_mail_has_a_name_in_the_same_request(mail):
    box = mail.mailboxes()["Inbox"]["id"]
    calls = [["Mailbox/set", {"accountId": mail.id, "create": {"m": {"name": "New"}}}],
             ["Email/set", {"accountId": mail.id, "create": {"e": {
                 "mailboxIds": {"#m": True, box: True}, "subject": "x"}}}],
             ["Email/set", {"accountId": mail.id, "update": {"#e": {"keywords/$seen": True}}}]]
    answers = mail.http.call(*calls, using=(CORE, MAIL))
    made = answers[1][1]["created"]["e"]["id"]
    assert list(answers[2][1]["updated"]) == [made]
    assert len(mail.get([made], "mailboxIds")[0]["mailboxIds"]) == 2


# --- Email/parse

def test_a_mail_within_a_mail(mail, connect, account):
    inner = letter("Inner", "Hallo, wörld\n")
    inner.add_attachment(b"\0data" * 99, "application", "octet-stream", filename="f")
    outer = letter("Outer")
    outer.add_attachment(inner)
    append(connect(account), outer)
    email, = mail.get(mail.find(), "attachments")
    in_mail = email["attachments"][0]["blobId"]
    uploaded = mail.upload(mail.download(in_mail))["blobId"]
    picture, gone = mail.upload(b"\x89PNG")["blobId"], "B" + "0" * 32
    r = mail.call("Email/parse", blobIds=[in_mail, uploaded, picture, gone],
                  fetchTextBodyValues=True)
    assert (r["notParsable"], r["notFound"]) == ([picture], [gone])
    for blob, parsed in r["parsed"].items():
        assert parsed["subject"] == "Inner" and "id" not in parsed
        assert parsed["preview"] == "Hallo, wörld"
        assert parsed["bodyValues"][parsed["textBody"][0]["partId"]]["value"] == "Hallo, wörld\n"
        file, = parsed["attachments"]
        assert (file["name"], file["size"]) == ("f", 495)
        assert mail.download(file["blobId"]) == b"\0data" * 99, blob


# --- Mailbox/get, Mailbox/query, Thread/get

def test_mailboxes_and_their_threads(mail, connect, account):
    c = connect(account)
    for name in ("work/2024", "work/2024/may", "Sent"):
        c.okay("CREATE %s" % name)
    append(c, letter(Message_ID="<1@x>"), "work/2024", '() "01-Jan-2024 00:00:00 +0000"')
    append(c, letter("Re: Hello", Message_ID="<2@x>", In_Reply_To="<1@x>"), "Sent", r"(\Seen)")
    append(c, letter("Other"), "Sent", r"(\Seen)")
    boxes = mail.mailboxes()
    assert boxes["may"]["parentId"] == boxes["work/2024"]["id"]
    counts = ("totalEmails", "unreadEmails", "totalThreads", "unreadThreads")
    assert [boxes["Sent"][n] for n in counts] == [2, 0, 2, 1]  # the thread has an unread mail
    assert [boxes["work/2024"][n] for n in counts] == [1, 1, 1, 1]
    thread, = mail.get(mail.find(inMailbox=boxes["work/2024"]["id"]), "threadId")
    found, = mail.call("Thread/get", ids=[thread["threadId"]])["list"]
    assert [e["subject"] for e in mail.get(found["emailIds"], "subject")] == ["Hello", "Re: Hello"]
    tree = mail.call("Mailbox/query", sort=[{"property": "name"}], sortAsTree=True,
                     filter={"hasAnyRole": False})["ids"]
    assert tree == [boxes[n]["id"] for n in ("work/2024", "may")]


# --- Mailbox/set

def test_a_tree_is_made_moved_and_taken_down(mail, connect, account):
    r = mail.call("Mailbox/set", create={
        "b": {"name": "May", "parentId": "#a"}, "a": {"name": "2024", "parentId": None},
        "t": {"name": "Müll", "role": "trash"}, "bad": {"name": "a/b"}})
    assert set(r["created"]) == {"a", "b", "t"} and r["created"]["a"]["isSubscribed"]
    assert r["notCreated"]["bad"]["properties"] == ["name"]
    again = mail.call("Mailbox/set", create={"a": {"name": "2024"}})
    assert again["notCreated"]["a"]["type"] == "alreadyExists"
    year, may = r["created"]["a"]["id"], r["created"]["b"]["id"]
    boxes = mail.mailboxes()
    assert boxes["May"]["parentId"] == year and boxes["Müll"]["role"] == "trash"
    assert mail.call("Mailbox/get", ids=[])["state"] == r["newState"]
    r = mail.call("Mailbox/set", update={
        year: {"name": "2025"}, may: {"parentId": None, "isSubscribed": False},
        boxes["Inbox"]["id"]: {"name": "In"}, boxes["Müll"]["id"]: {"totalEmails": 5}})
    assert set(r["updated"]) == {year, may}
    assert {e["type"] for e in r["notUpdated"].values()} <= {"forbidden", "invalidProperties"}
    boxes = mail.mailboxes()
    assert boxes["May"]["parentId"] is None and not boxes["May"]["isSubscribed"]
    r = mail.call("Mailbox/set", create={"last": {"name": "Last", "sortOrder": 500}},
                  update={may: {"sortOrder": 0}})
    assert mail.mailboxes()["Last"]["sortOrder"] == 500
    order = [{"property": "sortOrder"}]
    assert mail.call("Mailbox/query", sort=order)["ids"][::4] == [may, r["created"]["last"]["id"]]
    mail.call("Mailbox/set", destroy=[r["created"]["last"]["id"]])
    c = connect(account)
    append(c, letter(), "May")
    r = mail.call("Mailbox/set", update={may: {"parentId": year}}, destroy=[year, may])
    assert r["notDestroyed"][may]["type"] == "mailboxHasEmail"
    assert r["notDestroyed"][year]["type"] == "mailboxHasChild"
    r = mail.call("Mailbox/set", destroy=[year, may], onDestroyRemoveEmails=True)
    assert r["destroyed"] == [may, year]
    assert mail.refused("Mailbox/set", ifInState=r["oldState"]) == "stateMismatch"
    assert set(mail.mailboxes()) == {"Inbox", "Müll"}


def test_a_mailbox_changes_whole_or_not_at_all(mail, connect, account):
    made = mail.call("Mailbox/set", create={
        "a": {"name": "a"}, "b": {"name": "b", "parentId": "#a"},
        "t": {"name": "Trash"}})["created"]
    a, b, trash = (made[name]["id"] for name in "abt")
    assert made["t"]["role"] == "trash" and made["b"]["myRights"] and "name" not in made["b"]
    before = mail.mailboxes()
    r = mail.call("Mailbox/set", update={a: {"name": "c", "sortOrder": 3, "role": "trash"}})
    assert r["notUpdated"][a]["properties"] == ["role"] and mail.mailboxes() == before
    r = mail.call("Mailbox/set", update={
        trash: {"role": None}, a: {**before["a"], "name": "e\u0301", "role": "trash"}})
    assert r["updated"][a] == {"name": "é", "sortOrder": mail.mailboxes()["é"]["sortOrder"]}
    assert all(m["isSubscribed"] for m in mail.mailboxes().values())
    assert len(connect(account).okay('LSUB "" *').all("LSUB")) == 3
    state = r["newState"]
    assert mail.call("Mailbox/set", update={b: {"sortOrder": 77}})["updated"] == {b: None}
    assert mail.call("Mailbox/changes", sinceState=state)["updated"] == [b]


def test_mailboxes_that_imap_could_not_have(mail):
    a = mail.call("Mailbox/set", create={"a": {"name": "a"}})["created"]["a"]["id"]
    for wrong in ({"name": "a\r\nb"}, {"name": "Other Users"}, {"name": "x" * 1001}, {"name": 1},
                  {"role": 1}, {"role": "inbox"}, {"isSubscribed": "no"}, {"sortOrder": -1},
                  {"id": a}, {"parentId": "#b"}):
        r = mail.call("Mailbox/set", create={"b": {"name": "b", **wrong}})
        assert r["notCreated"]["b"]["properties"] == list(wrong)
    r = mail.call("Mailbox/set", create={"b": {"name": "inbox"}, "c": 1},
                  update={a: {"parentId": a}})
    assert r["notCreated"]["b"]["existingId"] == mail.mailboxes()["Inbox"]["id"]
    assert r["notUpdated"][a]["properties"] == ["parentId"] and not r["created"]


# --- Email/query

@pytest.fixture
def hundred(mail, connect, account):
    """100 mails in 50 threads, the newest first."""
    c = connect(account)
    command = ["APPEND INBOX"]
    for i in range(100):
        m = letter("Mail %02d" % i, "word%d and %s" % (i, "apples" if i % 10 == 0 else "pears"),
                   Message_ID="<%d@x>" % i, From="p%d@a.example" % (i % 4))
        if i % 2:
            m["References"] = "<%d@x>" % (i - 1)
        command += [' (%s) "01-Jan-2024 %02d:%02d:00 +0000" ' % (
            r"\Flagged" if i % 5 == 0 else "", i // 60, i % 60), wire(m)]
    c.okay(*command)
    c.select("INBOX")
    return c


def test_pages_of_a_mailbox(mail, hundred):
    whole = mail.call("Email/query", calculateTotal=True)
    assert whole["total"] == 100
    ids = whole["ids"]
    assert [e["subject"] for e in mail.get(ids[:2], "subject")] == ["Mail 99", "Mail 98"]

    def page(**how):
        r = mail.call("Email/query", **how)
        return r["position"], r["ids"]
    assert page(position=10, limit=5) == (10, ids[10:15])
    assert page(position=-3) == (97, ids[97:])
    assert page(anchor=ids[50], anchorOffset=-2, limit=4) == (48, ids[48:52])
    assert page(position=1000)[1] == []
    collapsed = mail.call("Email/query", collapseThreads=True, calculateTotal=True)
    assert (collapsed["total"], collapsed["ids"]) == (50, ids[::2])
    assert mail.refused("Email/query", anchor="Mffffffffffffffffffffffffffffffff") == \
        "anchorNotFound"
    oldest = mail.call("Email/query", sort=[{"property": "receivedAt"}])["ids"]
    assert oldest == ids[::-1]


@pytest.mark.parametrize("filter, search", (
    ({"text": "apples"}, "TEXT apples"),
    ({"text": "pears word7"}, "TEXT pears TEXT word7"),
    ({"text": '"word7 and"'}, 'TEXT "word7 and"'),
    ({"body": "apples", "from": "p0@a"}, "BODY apples FROM p0@a"),
    ({"subject": "mail 1"}, "SUBJECT mail SUBJECT 1"),
    ({"hasKeyword": "$flagged"}, "FLAGGED"),
    ({"notKeyword": "$flagged", "after": "2024-01-01T01:00:00Z"}, "UNFLAGGED 61:*"),
    ({"before": "2024-01-01T00:10:00Z"}, "1:10"),
    ({"header": ["References"]}, 'HEADER References ""'),
    ({"hasAttachment": True}, "KEYWORD none"),
    ({"operator": "OR", "conditions": [{"body": "apples"}, {"hasKeyword": "$flagged"}]},
     "OR BODY apples FLAGGED"),
    ({"operator": "NOT", "conditions": [{"body": "apples"}, {"hasKeyword": "$flagged"}]},
     "NOT BODY apples UNFLAGGED"),
    ({"someInThreadHaveKeyword": "$flagged", "notKeyword": "$flagged"}, None),
))
def test_a_query_finds_what_a_search_finds(mail, hundred, filter, search):
    fetched = hundred.okay("FETCH 1:* EMAILID").by_number()
    ids = {n: items["EMAILID"][0] for n, items in fetched.items()}
    if search is None:  # IMAP has no such key: the other one of two mails
        wanted = [ids[i + 1] for i in range(100) if i % 5 != 0 and (i ^ 1) % 5 == 0]
    else:
        wanted = [ids[n] for n in hundred.okay("SEARCH " + search).search()]
    assert sorted(mail.call("Email/query", filter=filter)["ids"]) == sorted(wanted)


def test_where_a_word_stands(mail, hundred):
    assert mail.find(text="appl*") == mail.find(text="apples") != mail.find(text='"appl*"')
    found = mail.find(text="apples")[:2]
    r = mail.call("SearchSnippet/get", filter={"text": "apples"}, emailIds=found)
    assert [s["preview"] for s in r["list"]] == ["word%d and <mark>apples</mark> " % n
                                                 for n in (90, 80)]
    assert [s["subject"] for s in r["list"]] == [None, None]


# --- Email/set

@pytest.fixture
def one(mail, connect, account):
    """An unread mail in INBOX, and the mailboxes."""
    c = connect(account)
    c.okay("CREATE work")
    c.okay("CREATE Trash")
    append(c, letter())
    c.select("INBOX")
    return c, mail.find()[0], {n: m["id"] for n, m in mail.mailboxes().items()}


def test_marking_and_moving_a_mail(mail, one):
    c, mail_id, box = one
    before = mail.call("Email/get", ids=[])["state"]
    r = mail.call("Email/set", ifInState=before, update={mail_id: {
        "keywords/$seen": True, "keywords/Blue": True,
        "mailboxIds": {box["work"]: True, box["Trash"]: True}}})
    assert r["updated"] == {mail_id: None} and r["notUpdated"] is None
    assert r["oldState"] == before != r["newState"]
    assert r["newState"] == mail.call("Email/get", ids=[])["state"]
    email, = mail.get([mail_id], "keywords", "mailboxIds")
    assert email["keywords"] == {"$seen": True, "blue": True}
    assert email["mailboxIds"] == {box["work"]: True, box["Trash"]: True}
    c.okay("NOOP")
    assert c.mirror.exists == 0
    mail.call("Email/set", update={mail_id: {"keywords": {"$flagged": True},
                                             "mailboxIds/" + box["Trash"]: None}})
    email, = mail.get([mail_id], "keywords", "mailboxIds")
    assert (email["keywords"], email["mailboxIds"]) == ({"$flagged": True}, {box["work"]: True})
    assert mail.call("Email/set", destroy=[mail_id])["destroyed"] == [mail_id]
    assert mail.call("Email/get", ids=[mail_id])["notFound"] == [mail_id]


def test_keywords_have_no_case_and_a_default(mail, one):
    def after(patch):
        assert mail.call("Email/set", update={email: patch})["updated"]
        return mail.get([email], "keywords")[0]["keywords"]
    email, = mail.find()
    assert after({"keywords": {"$Seen": True, "A": True}}) == {"$seen": True, "a": True}
    assert after({"keywords/$SEEN": None}) == {"a": True}
    assert after({"keywords": None}) == {}
    r = mail.call("Email/set", destroy=[email, email])
    assert (r["destroyed"], r["notUpdated"]) == ([email], None)


def test_each_mistake_is_named_and_harms_nothing_else(mail, one):
    _, mail_id, box = one
    gone = "M" + "0" * 32

    def error(patch, which=mail_id):
        r = mail.call("Email/set", update={which: patch})
        return r["notUpdated"][which]["type"]
    assert error({"keywords/$seen": True}, gone) == "notFound"
    assert error({"subject": "x"}) == "invalidProperties"
    assert error({"mailboxIds": {}}) == "invalidProperties"
    assert error({"mailboxIds/F1-999": True}) == "invalidProperties"
    assert error({"keywords/a b": True}) == "invalidProperties"
    assert error({"keywords": {"$seen": False}}) == "invalidProperties"
    assert error({"keywords/a/b": True}) == "invalidPatch"
    assert error({"keywords": {}, "keywords/$seen": True}) == "invalidPatch"
    email, = mail.get([mail_id], "keywords", "mailboxIds", "threadId", "size")
    assert email["keywords"] == {} and email["mailboxIds"] == {box["Inbox"]: True}
    r = mail.call("Email/set", update={mail_id: {**email, "keywords": {"$seen": True}}, gone: {}},
                  destroy=[gone])  # a whole object is a patch, too
    assert r["updated"] == {mail_id: None} and r["notDestroyed"][gone]["type"] == "notFound"
    assert mail.refused("Email/set", ifInState=r["oldState"], destroy=[mail_id]) == "stateMismatch"


def test_of_many_who_race_one_wins(server, account, mail, one):
    """Each saw the same state."""
    state = mail.call("Email/get", ids=[])["state"]
    rivals = [Mail(server, account) for _ in range(8)]

    def claim(m, n):
        (name, _, _), = m.http.call(
            ["Email/set", {"accountId": m.id, "ifInState": state,
                           "update": {one[1]: {"keywords/worker%d" % n: True}}}],
            using=(CORE, MAIL))
        return name != "error"
    with ThreadPoolExecutor(len(rivals)) as pool:
        won = list(pool.map(claim, rivals, range(len(rivals))))
    assert won.count(True) == 1
    email, = mail.get([one[1]], "keywords")
    assert email["keywords"] == {"worker%d" % won.index(True): True}
    for m in rivals:
        m.http.close()


def test_questions_that_have_no_answer(mail):
    assert mail.refused("Email/query", filter={"colour": "red"}) == "unsupportedFilter"
    assert mail.refused("Email/query", sort=[{"property": "colour"}]) == "unsupportedSort"
    assert mail.refused("Email/get", ids=None) == "requestTooLarge"
    assert mail.refused("Email/copy", fromAccountId=mail.id, create={}) == "invalidArguments"


def test_webmails_remove_a_keyword_by_false(server, account, connect):
    """Rule B3."""
    connect(login=account).okay("APPEND INBOX (\\Seen \\Flagged) ", Lit(b"Subject: s\r\n\r\n"))
    mail = Mail(server, account)
    id, = mail.find()
    patch = {"keywords/$seen": False, "keywords/$draft": False}
    assert list(mail.call("Email/set", update={id: patch})["updated"]) == [id]
    assert mail.get([id], "keywords")[0]["keywords"] == {"$flagged": True}
    mail.http.close()


def test_a_whole_email_is_a_patch(mail, connect, account):
    m = letter(From="Ann <ann@example.org>")
    m.add_attachment(b"\0\1", "application", "octet-stream", filename="two.bin")
    append(connect(account), m)
    email, = mail.call("Email/get", ids=mail.find(), fetchTextBodyValues=True)["list"]
    r = mail.call("Email/set", update={email["id"]: {**email, "keywords": {"$seen": True}}})
    assert list(r["updated"]) == [email["id"]]
    r = mail.call("Email/set", update={email["id"]: {**email, "subject": "Another"}})
    assert r["notUpdated"][email["id"]]["properties"] == ["subject"]
    assert mail.get([email["id"]], "keywords")[0]["keywords"] == {"$seen": True}
