"""Identities and submissions (RFC 8621 6, 7), with a relay that shows what leaves."""
import http.client
import json
import socket
import struct
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.imapc import Client
from lib.jmap_sender import SUBMISSION, Sender, begin_sending, envelope, new_sender, serve_sending
from lib.jmapc import CORE, MAIL, Jmap, jmap_server  # noqa: F401
from lib.smtp_relay import Relay
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only
HOUR_MAX = 120


@pytest.fixture(scope="module")
def running():
    relay = Relay()
    relay.start()
    s = serve_sending(relay, ", mails-per-hour: %d" % HOUR_MAX).start()
    yield s, relay
    assert s.stop() == 0
    s.remove()
    relay.stop()


@pytest.fixture
def server(running):
    return running[0]


@pytest.fixture
def relay(running):
    running[1].reset()
    return running[1]


@pytest.fixture
def joe(server, relay):
    s = new_sender(server)
    yield s
    s.http.close()


def letter(header=b"", body=b"Hello.\r\n", sender=b"$me"):
    return b"From: %s\r\nTo: ann@example.com\r\n%s\r\n%s" % (sender, header, body)


def submissions(who):
    return who.call("EmailSubmission/get")["list"]


def test_it_is_announced_only_with_a_relay(joe, jmap_server):  # noqa: F811
    account = joe.http.session()["accounts"][joe.id]["accountCapabilities"]
    assert account[SUBMISSION] == {"maxDelayedSend": 0, "submissionExtensions": {}}
    jmap_server.admin.add("joe", "pw")
    plain = Jmap(jmap_server, "joe", "pw")
    assert SUBMISSION not in plain.session()["capabilities"]
    assert plain.post({"using": [CORE, SUBMISSION], "methodCalls": []})[0] == 400


# --- identities

def test_a_new_account_has_an_identity(server, joe):
    assert joe.call("Identity/get")["list"] == [{
        "id": joe.identity, "name": "", "email": joe.name + "@example.org", "replyTo": None,
        "bcc": None, "textSignature": "", "htmlSignature": "", "mayDelete": False}]
    assert new_sender(server, "whole@example.com").address == "whole@example.com"
    r = joe.call("Identity/set", destroy=[joe.identity, "nothing"])["notDestroyed"]
    assert (r[joe.identity]["type"], r["nothing"]["type"]) == ("forbidden", "notFound")


def test_identities_are_made_changed_and_followed(joe):
    first = joe.call("Identity/get")["state"]
    patch = {"name": "Jö \"B\"", "textSignature": "-- \nJö", "bcc": [{"email": "b@example.com"}]}
    assert joe.update("Identity", joe.identity, **patch) is None
    made = joe.create("Identity", email=joe.name + "+lists@example.net", name="Lists")
    assert made["mayDelete"] and made["textSignature"] == "" and "name" not in made
    own, other = joe.call("Identity/get")["list"]
    assert own["bcc"] == [{"name": None, "email": "b@example.com"}] and own["name"] == patch["name"]
    assert other["id"] == made["id"] and joe.update("Identity", own["id"], **own) is None

    one = joe.call("Identity/changes", sinceState=first, maxChanges=1)
    two = joe.call("Identity/changes", sinceState=one["newState"])
    assert (one["updated"], one["created"], one["hasMoreChanges"]) == ([own["id"]], [], True)
    assert (two["updated"], two["created"], two["hasMoreChanges"]) == ([], [made["id"]], False)
    assert joe.refused("Identity/set", ifInState=first, destroy=[made["id"]]) == "stateMismatch"
    r = joe.call("Identity/set", ifInState=two["newState"], destroy=[made["id"]])
    assert r["oldState"] == two["newState"] and r["newState"] == joe.call("Identity/get")["state"]
    assert joe.call("Identity/changes", sinceState=r["oldState"])["destroyed"] == [made["id"]]
    since_first = joe.call("Identity/changes", sinceState=first)
    assert since_first["created"] == since_first["destroyed"] == []
    assert joe.refused("Identity/changes", sinceState="x") == "cannotCalculateChanges"


def test_what_an_identity_cannot_be(joe):
    for patch in ({"email": "other@example.org"}, {"mayDelete": True}, {"name": 1}, {"more": 1},
                  {"replyTo": [{"name": "no address"}]}, {"bcc": "b@example.com"}):
        error = joe.update("Identity", joe.identity, **patch)
        assert (error["type"], error["properties"]) == ("invalidProperties", list(patch))
    assert joe.update("Identity", joe.identity, htmlSignature="x" * 70000)["type"] == "tooLarge"
    assert joe.create("Identity", name="x")["properties"] == ["email"]
    r = joe.call("Identity/set", create={str(i): {"email": joe.address} for i in range(300)})
    assert len(r["created"]) == 99
    assert {e["type"] for e in r["notCreated"].values()} == {"overQuota"}


def processor_seconds(server, work):
    before = server.admin.metrics()["process_cpu_seconds_total"]
    result = work()
    return server.admin.metrics()["process_cpu_seconds_total"] - before, result


@pytest.mark.slow
def test_large_identities_do_not_slow_each_object_of_a_call(server, joe):
    def create(count, **wish):
        return processor_seconds(server, lambda: joe.call("Identity/set", create={
            str(i): {"email": joe.address, **wish} for i in range(count)}))

    few, r = create(8, bcc=[{"email": ""}] * 2600)
    made = r["created"]
    many, r = create(1000, name="x" * 5000)
    assert len(r["notCreated"]) == 1000 and many < 10 * few + 1

    names = {"k%d" % i: made["0"]["id"] for i in range(1000)}
    _, answer = joe.http.post({"using": joe.using, "createdIds": names, "methodCalls": [[
        "Identity/set", {"accountId": joe.id, "update": {"#" + k: {} for k in names}}, "0"]]})
    r = answer["methodResponses"][0][1]
    assert list(r["updated"]) == [made["0"]["id"]] and len(r["notUpdated"]) == 999


def test_of_clients_with_one_state_one_wins(server, joe):
    state = joe.call("Identity/get")["state"]

    def rename(i):
        return Sender(server, joe.name).calls("Identity/set", ifInState=state,
                                              update={joe.identity: {"name": str(i)}})[0][0]
    with ThreadPoolExecutor(6) as pool:
        assert sorted(pool.map(rename, range(6))) == ["Identity/set"] + ["error"] * 5


def test_the_operator_gives_addresses(server, joe, relay):
    def ops(*words):
        return subprocess.run(["ops/account", "addresses", joe.name, *words, "--admin",
                               "127.0.0.1:%d" % server.ports["admin"]], capture_output=True)
    state = joe.call("Identity/get")["state"]
    assert ops("Info@example.org", "*@shop.example").returncode == 0
    assert server.admin.checked("GET", "/accounts/%s/addresses" % joe.name) == {
        "addresses": ["info@example.org", "*@shop.example"]}
    now = joe.call("Identity/get")
    _, info, shop = now["list"]
    assert (info["email"], shop["email"]) == ("info@example.org", "*@shop.example")
    assert now["state"] != state
    assert "id" in joe.send(letter(sender=b"INFO@example.org"), identityId=info["id"])
    assert "id" in joe.send(letter(sender=b"any@shop.example"), identityId=shop["id"])
    assert [m.sender for m in relay.take()] == ["INFO@example.org", "any@shop.example"]
    made = joe.create("Identity", email="sales@shop.example")["id"]
    assert server.admin.request("PUT", "/accounts/%s/addresses" % joe.name,
                                {"addresses": ["a@example.org\nb@example.org"]})[0] == 400
    joe.give()
    error = joe.send(letter(sender=b"sales@shop.example"), identityId=made)
    assert error["type"] == "forbiddenFrom"


# --- as whom

def test_no_account_sends_as_another(server, joe, relay):
    """Rule JS1."""
    server.admin.add(joe.name + "@example.net", "pw")
    server.admin.add(joe.name + "+boss", "pw")
    for other in ("ann@example.org", "*@example.org", joe.name + "@example.com",
                  joe.name + "@example.net", joe.name + "+x@example.net",
                  joe.name + "+boss@example.org", '"%s+ann@x"@example.org' % joe.name):
        assert joe.create("Identity", email=other)["type"] == "forbiddenFrom", other
        assert joe.send(letter(sender=other.encode()))["type"] in ("forbiddenFrom", "invalidEmail")
        assert joe.send(envelope=envelope(other, "a@example.com"))["type"] == "forbiddenMailFrom"
    for field in b"Sender", b"Resent-From":
        assert joe.send(letter(field + b": ann@example.org\r\n"))["type"] == "forbiddenFrom"
    assert joe.send(envelope=envelope("", "a@example.com"))["type"] == "forbiddenMailFrom"
    assert relay.take() == []


@pytest.mark.parametrize("text", [
    letter(b"From: ann@example.org\r\n"), letter(b"from : ann@example.org\r\n"),
    letter(sender=b"$me, ann@example.org"), letter(sender=b"ann@example.org <$me>"),
    letter(sender=b"<$me> <ann@example.org>"), letter(sender=b"$me ann@example.org"),
    letter(b"Subject: x\rFrom: ann@example.org\r\n"), letter(b"no field\r\nBcc: b@example.com\r\n"),
    letter(body=b"a\0b\r\n"), b"To: ann@example.com\r\n\r\nNo author.\r\n"])
def test_a_mail_that_others_might_read_otherwise_stays(joe, relay, text):
    assert joe.send(text)["type"] == "invalidEmail" and relay.take() == []


def test_imap_cannot_change_who_may_send(server, joe, relay):
    c = Client(server.host, server.ports["imap"])
    c.login(joe.name, "pw")
    for entry in "addresses", "count", "submission":
        assert not c.cmd('SETMETADATA "" (/shared/vendor/tidemark/sending/%s "*@example.org")'
                         % entry).ok
    ours = "/private/vendor/tidemark/jmap/identity"
    for entry, value in (("/i1", '{"email":"ann@example.org"}'), ("/i2", "[1]"), ("/i3", "{}"),
                         ("/" + joe.identity, '{"email":"ann@example.org"}'), ("", "[[1,2]]")):
        c.okay('SETMETADATA "" (%s%s %s)' % (ours, entry, json.dumps(value)))
    c.close()
    listed = joe.call("Identity/get")["list"]
    assert [i["email"] for i in listed] == [joe.address, "ann@example.org"]
    assert joe.send(letter(sender=b"ann@example.org"), identityId="i1")["type"] == "forbiddenFrom"


# --- what leaves

def test_a_webmail_writes_sends_and_files_in_one_request(server, joe, relay):
    sent = joe.create("Mailbox", name="Sent")["id"]
    made, submitted, filed = joe.http.call(
        ["Email/set", {"accountId": joe.id, "create": {"d": {
            "mailboxIds": {joe.inbox: True}, "keywords": {"$draft": True}, "subject": "Grüße",
            "from": [{"name": "Joe, ann@example.org", "email": joe.address}],
            "to": [{"email": "ann@example.com"}], "cc": [{"email": "ann@EXAMPLE.com"}],
            "bcc": [{"name": "Secret " * 20, "email": "bob@example.com"}],
            "textBody": [{"partId": "1"}], "bodyValues": {"1": {"value": "Hello"}}}}}],
        ["EmailSubmission/set", {
            "accountId": joe.id, "create": {"s": {"identityId": joe.identity, "emailId": "#d"}},
            "onSuccessUpdateEmail": {"#s": {"mailboxIds": {sent: True}, "keywords/$draft": None}}}],
        using=joe.using)
    email, said = made[1]["created"]["d"], submitted[1]["created"]["s"]
    assert (filed[0], filed[1]["updated"], filed[2]) == ("Email/set", {email["id"]: None}, "1")
    mail, = relay.take()
    assert (mail.sender, mail.recipients) == (joe.address, ["ann@example.com", "bob@example.com"])
    assert b"bob" not in mail.data and b"Secret" not in mail.data and b"Hello" in mail.data
    kept, = joe.call("Email/get", ids=[email["id"]], properties=["bcc", "mailboxIds"])["list"]
    assert kept["bcc"] and kept["mailboxIds"] == {sent: True}
    assert submissions(joe) == [{**said, "identityId": joe.identity}]
    assert (said["undoStatus"], said["threadId"]) == ("final", email["threadId"])
    assert said["envelope"] == envelope(joe.address, *mail.recipients)
    assert said["deliveryStatus"]["bob@example.com"] == {
        "smtpReply": "250 ok", "delivered": "unknown", "displayed": "unknown"}
    assert 'reply="250 taken"' in server.wait_log('msg="mail sent" account=%s ' % joe.name)
    assert server.admin.metrics()['tidemark_jmap_mails_total{outcome="sent"}'] >= 1


def test_a_webmail_that_names_mail_alone_can_send(joe, relay):
    joe.using = [CORE, MAIL]
    assert joe.send()["id"] and len(relay.mails) == 1
    joe.using = [CORE]
    assert joe.refused("Identity/get") == "unknownMethod"


def test_only_what_was_sent_is_destroyed(joe, relay):
    good, bad = joe.draft(), joe.draft(b"From: $me\r\n\r\nTo no one.\r\n")
    (_, r, _), (_, after, _) = joe.calls(
        "EmailSubmission/set", onSuccessDestroyEmail=["#good", "#bad", "nothing"],
        create={k: {"identityId": joe.identity, "emailId": e}
                for k, e in (("good", good), ("bad", bad))})
    assert r["notCreated"]["bad"]["type"] == "noRecipients" and after["destroyed"] == [good]
    assert [s["emailId"] for s in submissions(joe)] == [good]


def test_text_stays_text(joe, relay):
    head = b"From: %s\nMessage-ID: <1@x>\nDate: today\nTo: ann@example.com\n" % joe.address.encode()
    lines = [b".", b"..", b"MAIL FROM:<ann@example.org>", b".", b"a", b".", b"x" * 200000, b".end"]
    body = b".\r\n..\r\nMAIL FROM:<ann@example.org>\n.\na\r.\r" + b"x" * 200000 + b"\r\n.end"
    assert "id" in joe.send(head + b"BCC :\n bob@example.com\n\n" + body)
    mail, = relay.take()
    assert mail.data == head.replace(b"\n", b"\r\n") + b"\r\n".join([b"", *lines, b""])
    assert mail.recipients == ["ann@example.com", "bob@example.com"] and mail.parameters == []
    joe.send()
    assert {b"Message-ID:", b"Date:"} < set(relay.take()[0].data.split())


def test_envelopes(joe, relay):
    given = envelope(joe.name + "+bounce@example.org", "x@example.com", '"a b"@example.com')
    assert "envelope" not in joe.send(envelope=given)
    joe.send(letter(b'Cc: Team: "c d"@example.com, e@[192.0.2.1];\r\nSender: %s@example.net\r\n'
                    % joe.name.encode()))
    assert [(m.sender, m.recipients) for m in relay.take()] == [
        (given["mailFrom"]["email"], ["x@example.com", '"a b"@example.com']),
        (joe.address, ["ann@example.com", '"c d"@example.com', "e@[192.0.2.1]"])]
    wrong = ["a@example.com>\r\nRCPT TO:<b@example.com", "a@example.com> NOTIFY=NEVER", "a", "",
             "a@b@example.com", "a@example..com", "a" * 300 + "@example.com", '"a\n"@example.com']
    error = joe.send(envelope=envelope(joe.address, "good@example.com", *wrong))
    assert (error["type"], error["invalidRecipients"]) == ("invalidRecipients", wrong)
    assert joe.send(letter(b"Cc: half\r\n"))["invalidRecipients"] == ["half"]
    assert joe.send(envelope=envelope(joe.address))["type"] == "noRecipients"
    error = joe.send(envelope=envelope(joe.address, *("%d@example.com" % i for i in range(101))))
    assert (error["type"], error["maxRecipients"]) == ("tooManyRecipients", 100)
    given["mailFrom"]["parameters"] = {"HOLDFOR": "60"}  # it would leave too early
    for more in ({"envelope": given}, {"envelope": []}, {"identityId": "x"}, {"emailId": "x"},
                 {"emailId": "M" + "0" * 32}, {"sendAt": "2099-01-01T00:00:00Z"}):
        error = joe.send(**more)
        assert (error["type"], error["properties"]) == ("invalidProperties", list(more))
    assert relay.take() == [] and len(submissions(joe)) == 2


def test_wrong_recipients_cost_no_more_than_others(server, joe, relay):
    def send(address):
        text = letter(b"Cc: %s\r\n" % (address * 50000))
        return processor_seconds(server, lambda: joe.send(text))

    good, _ = send(b"ab@c,")
    wrong, error = send(b"a.@c,")
    assert error["invalidRecipients"] == ["a.@c"] and wrong < 3 * good + 0.2


def test_more_than_ascii(joe, relay):
    body, header = letter(body="Grüße\r\n".encode()), letter("Subject: Grüße\r\n".encode())
    to = [envelope(joe.address, a) for a in ("jürgen@example.com", "a@bücher.example")]
    for _ in range(2):
        got = [joe.send(body), joe.send(header), joe.send(envelope=to[0]), joe.send(envelope=to[1])]
        relay.offers = []
    assert [r.get("type") for r in got] == ["forbiddenToSend"] * 3 + [None]
    assert [(m.parameters, m.recipients[0]) for m in relay.take()] == [
        (["BODY=8BITMIME"], "ann@example.com"), (["BODY=8BITMIME", "SMTPUTF8"], "ann@example.com"),
        (["SMTPUTF8"], "jürgen@example.com"), ([], "a@xn--bcher-kva.example"),
        ([], "a@xn--bcher-kva.example")]


def test_international_domains_need_no_smtputf8(joe, relay):
    to = [{"name": "info@müller.example", "email": "info@müller.example"},
          {"email": "b@far.example"}]
    email = joe.create("Email", mailboxIds={joe.inbox: True}, to=to,
                       cc=[{"email": "c@FAß.example"}], **{"from": [{"email": joe.address}]})["id"]
    assert "id" in joe.create("EmailSubmission", identityId=joe.identity, emailId=email)
    assert "id" in joe.send(letter('Reply-To: "a@b" (c@d)\r\n <e@例え.テスト>\r\n'.encode()))
    composed, imported = relay.take()
    assert composed.recipients == [
        "info@xn--mller-kva.example", "b@far.example", "c@xn--fa-hia.example"]
    assert b"<info@xn--mller-kva.example>" in composed.data and composed.data.isascii()
    assert b'"a@b" (c@d)\r\n <e@xn--r8jz45g.xn--zckzah>\r\n' in imported.data
    assert composed.parameters == imported.parameters == []
    assert joe.call("Email/get", ids=[email])["list"][0]["to"][0] == to[0]
    invalid = "a@ü-.example"
    assert joe.send(envelope=envelope(joe.address, invalid))["invalidRecipients"] == [invalid]


def test_a_refusal_at_rcpt_blames_only_a_wrong_recipient(joe, relay):
    def blames(reply, *accepted):
        relay.answers = {"sender@example.com": reply}
        error = joe.send(envelope=envelope(joe.address, *accepted, "sender@example.com"))
        assert error["description"].endswith(reply)
        assert error["type"] in ("invalidRecipients", "forbiddenToSend")
        return error.get("invalidRecipients") == ["sender@example.com"]
    for reply in ("553 5.7.1 <joe@example.org>: Sender address rejected: not logged in",
                  "550 5.1.0 <joe@example.org>: Sender address rejected: User unknown",
                  "554 5.7.1 <sender@example.com>: Relay access denied",
                  "504 5.5.2 <host>: Helo command rejected: need fully-qualified hostname",
                  "550 relay not permitted", "550 Sender verify failed", "530 Must log in"):
        assert not blames(reply, "ann@example.com"), reply
    for reply in ("550 5.1.1 <sender@example.com>: User unknown in relay recipient table",
                  "504 5.5.2 <sender@example.com>: Recipient address rejected: need an address",
                  "550 Unrouteable address"):
        assert blames(reply), reply
    policy = "554 5.7.1 <sender@example.com>: Recipient address rejected: Access denied"
    assert blames(policy, "ann@example.com") and not blames(policy)


def test_two_updates_of_an_identity_both_remain(server, joe):
    clients = {"name": joe, "textSignature": Sender(server, joe.name)}
    with ThreadPoolExecutor(2) as pool:
        for value in "abcdefghij":
            assert not any(pool.map(lambda p, value=value: clients[p].update(
                "Identity", joe.identity, **{p: value}), clients))
            identity, = joe.call("Identity/get")["list"]
            assert identity["name"] == identity["textSignature"] == value


def test_an_account_sends_so_many_mails_an_hour(server, joe, relay):
    """Also with several clients at once. What has not left does not count."""
    to = envelope(joe.address, *("%d@example.com" % i for i in range(HOUR_MAX // 4)))
    relay.answers["."] = "451 later"
    assert joe.send(envelope=to)["type"] == "forbiddenToSend"
    relay.reset()
    with ThreadPoolExecutor(7) as pool:
        got = list(pool.map(lambda _: Sender(server, joe.name).send(envelope=to), range(7)))
    assert sorted(r.get("type", "") for r in got) == [""] * 4 + ["rateLimit"] * 3
    assert len(relay.take()) == len(submissions(joe)) == 4


# --- a relay that does not take it

@pytest.mark.parametrize("greeting, shown", [
    ("554-5.7.1 Host rejected:\r\n554 5.7.1 listed", "554 5.7.1 Host rejected: listed"),
    ("421 Too \x1b busy", "421 Too ? busy")])
def test_a_refusal_in_the_greeting_is_reported(joe, relay, greeting, shown):
    relay.greeting = greeting
    assert shown in joe.send()["description"]


def test_a_mail_goes_to_all_or_to_none(joe, relay):
    """Rule JS3."""
    to = envelope(joe.address, "a@example.com", "b@example.com", "c@example.com", "d@example.com")
    relay.answers = {"b@example.com": "450 4.2.0 busy"}
    error = joe.send(envelope=to)
    assert error["type"] == "forbiddenToSend" and "450 4.2.0 busy" in error["description"]
    relay.answers.update({"c@example.com": "550-5.1.1 no such\r\n550 5.1.1 user",
                          "d@example.com": "550 no"})
    error = joe.send(envelope=to)
    assert error["invalidRecipients"] == ["c@example.com", "d@example.com"]
    assert error["description"].endswith("550 5.1.1 no such user")
    relay.answers = {".": "554 5.7.1 spam"}
    assert joe.send()["description"].endswith("554 5.7.1 spam")
    relay.offers = ["SIZE 1000"]
    error = joe.send(letter(body=b"x" * 1000))
    assert (error["type"], error["maxSize"]) == ("tooLarge", 1000)
    relay.stop()
    try:
        assert joe.send()["description"].startswith("Nothing was sent")
    finally:
        relay.start()
    assert relay.take() == submissions(joe) == []


@pytest.mark.slow
def test_a_silent_relay(relay):
    """Rule JS4."""
    s = serve_sending(relay, ", timeout: 1s").start()
    try:
        joe = new_sender(s)
        relay.silent = "RCPT"
        assert joe.send()["description"].startswith("Nothing was sent") and relay.take() == []
        relay.silent = "."
        assert joe.send()["description"].startswith("It is not known whether")
        assert len(relay.take()) == 1
        assert s.admin.metrics()['tidemark_jmap_mails_total{outcome="unknown"}'] == 1
    finally:
        assert s.stop() == 0
        s.remove()


@pytest.mark.slow
def test_a_node_that_dies_or_stops_while_a_mail_leaves(relay):
    """Rule JS5."""
    s = serve_sending(relay).start()
    try:
        joe = new_sender(s)
        relay.silent = "."
        wish = {"identityId": joe.identity, "emailId": joe.draft()}
        with begin_sending(joe, wish):
            wait_until(lambda: relay.mails)
            s.kill()
        relay.silent = None
        joe = Sender(s.start(), joe.name)
        status, = submissions(joe)[0]["deliveryStatus"].values()
        assert "not known" in status["smtpReply"]
        assert joe.create("EmailSubmission", **wish)["description"].startswith("It is not known")
        assert len(relay.take()) == 1
        assert "id" in joe.create("EmailSubmission", **wish) and len(relay.take()) == 1

        relay.silent = "."
        with begin_sending(joe, {**wish, "emailId": joe.draft()}):
            wait_until(lambda: relay.mails)
            assert s.stop() == 0
    finally:
        s.stop()
        s.remove()


def test_a_client_that_lost_its_answer_does_not_send_twice(joe, relay):
    """Rule JS5."""
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    then = {"onSuccessUpdateEmail": {"#k": {"keywords/$draft": None}}}
    relay.gate = threading.Event()
    with begin_sending(joe, wish, **then) as lost:
        assert relay.reached.wait(60)
        lost.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    relay.gate.set()
    wait_until(lambda: "250" in str(submissions(joe)[0]["deliveryStatus"]))
    first, = submissions(joe)
    (_, again, _), (_, filed, _) = joe.calls("EmailSubmission/set", create={"k": wish}, **then)
    assert again["created"]["k"]["id"] == first["id"] and filed["updated"]
    assert len(relay.take()) == 1
    joe.calls("EmailSubmission/set", create={"k": wish}, **then)  # no draft: this is on purpose
    assert len(relay.take()) == 1


@pytest.mark.parametrize("then", [{}, {"onSuccessUpdateEmail": {"#k": {"keywords/$draft": None}}}])
def test_a_retry_after_an_orderly_close_does_not_send_twice(joe, relay, then):
    """Rule JS5. A proxy or a client that gives up sends FIN, not RST."""
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    relay.gate = threading.Event()
    with begin_sending(joe, wish, **then) as lost:
        assert relay.reached.wait(60)
        lost.shutdown(socket.SHUT_WR)
        first, = submissions(joe)
        relay.gate.set()
        while lost.recv(4096):  # until the server has finished the call
            pass
    again = joe.calls("EmailSubmission/set", create={"k": wish}, **then)[0][1]
    assert again["created"]["k"]["id"] == first["id"] and len(relay.take()) == 1
    joe.calls("EmailSubmission/set", create={"k": wish}, **then)  # this one is intentional
    assert len(relay.take()) == 1


@pytest.mark.parametrize("then", [{}, {"onSuccessUpdateEmail": {"#k": {"keywords/$draft": None}}}])
def test_a_retry_after_an_unnoticed_break_does_not_send_twice(joe, relay, then):
    """Rule JS5. The server has written its response, but the client never reads it."""
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    with begin_sending(joe, wish, **then) as lost:
        lost.recv(1, socket.MSG_PEEK)
    first, = submissions(joe)
    again = joe.calls("EmailSubmission/set", create={"k": wish}, **then)[0][1]
    assert again["created"]["k"]["id"] == first["id"] and len(relay.take()) == 1
    assert "connection" not in first
    joe.calls("EmailSubmission/set", create={"k": wish}, **then)  # this one is intentional
    assert len(relay.take()) == 1


def test_every_new_connection_counts_as_a_retry(joe, relay):
    """Rule JS5. Consecutive connections have similar ports and session ids."""
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    for _ in range(100):
        with begin_sending(joe, wish) as lost:
            lost.recv(1, socket.MSG_PEEK)
    assert len(submissions(joe)) == 1 and len(relay.take()) == 1


def test_a_retry_waits_for_a_submission_in_progress(joe, relay):
    """Rule JS5. The server has not noticed that the first connection is broken."""
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    relay.gate = threading.Event()
    with begin_sending(joe, wish):
        assert relay.reached.wait(60)
        first, = submissions(joe)
        with begin_sending(joe, wish) as retry:
            joe.server.wait_log('repeated submission" account=%s ' % joe.name)
            relay.gate.set()
            response = http.client.HTTPResponse(retry)
            response.begin()
            again = json.load(response)["methodResponses"][0][1]
    assert again["created"]["k"]["id"] == first["id"] and len(relay.take()) == 1


# --- what was sent

def test_submissions_are_found_and_followed(joe, relay):
    first = joe.call("EmailSubmission/query")
    a, b, c = (joe.send() for _ in range(3))
    emails = {s["id"]: s["emailId"] for s in submissions(joe)}

    def find(**filter):
        return joe.call("EmailSubmission/query", filter=filter)["ids"]
    assert find(identityIds=[joe.identity], undoStatus="final", after=a["sendAt"]) == list(emails)
    assert find(emailIds=[emails[b["id"]]]) == find(threadIds=[b["threadId"]]) == [b["id"]]
    assert find(before=a["sendAt"]) == find(undoStatus="pending") == []
    by_email = {"sort": [{"property": "emailId", "isAscending": False}, {"property": "sentAt"}]}
    listed = joe.call("EmailSubmission/query", **by_email)
    assert listed["ids"] == sorted(emails, key=emails.get, reverse=True)
    changes = joe.call("EmailSubmission/changes", sinceState=first["queryState"])
    assert changes["created"] == list(emails)

    assert joe.update("EmailSubmission", a["id"], undoStatus="canceled")["type"] == "cannotUnsend"
    assert joe.update("EmailSubmission", a["id"], emailId="x")["type"] == "invalidProperties"
    wish = {"k": {"identityId": joe.identity, "emailId": joe.draft()}}
    assert joe.refused("EmailSubmission/set", create=wish,
                       ifInState=first["queryState"]) == "stateMismatch"
    r = joe.call("EmailSubmission/set", create=wish, destroy=[b["id"]],
                 ifInState=listed["queryState"])
    assert (r["oldState"], r["destroyed"]) == (listed["queryState"], [b["id"]])
    changes = joe.call("EmailSubmission/queryChanges", sinceQueryState=r["oldState"], **by_email)
    ids = [i for i in listed["ids"] if i not in changes["removed"]]
    for one in changes["added"]:
        ids.insert(one["index"], one["id"])
    assert ids == joe.call("EmailSubmission/query", **by_email)["ids"]
    assert changes["newQueryState"] == r["newState"] and len(relay.take()) == 4


def test_an_account_remembers_its_last_submissions(joe, relay):
    wish = {"identityId": joe.identity, "emailId": joe.draft()}
    made = joe.call("EmailSubmission/set", create={str(i): wish for i in range(55)})["created"]
    assert [s["id"] for s in submissions(joe)] == [made[str(i)]["id"] for i in range(5, 55)]
