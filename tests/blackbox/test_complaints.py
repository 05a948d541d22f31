"""Each test causes a complaint that support hears. `tidemark trace` and `tidemark account show`
must explain it after a restart of the server."""
import json
import os
import subprocess

import pytest

from lib.imapc import Lit
from lib.jmap_sender import Sender, new_sender, serve_sending
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER, needs_worker
from lib.popc import Pop
from lib.server import ROOT, with_hooks
from lib.smtp_relay import Relay
from lib.traces import deliver, mails, program, trace
from lib.waiting import wait_until
from retention import fill, is_emptied, logged_in
from sieve_scripts import activate

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def relay():
    r = Relay()
    r.start()
    yield r
    r.stop()


@pytest.fixture(scope="module")
def server(relay):
    s = serve_sending(relay, more="partitions: 2\n"
                      + ("sieve: {enabled: true}\n" if os.path.exists(WORKER) else ""))
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("lmtp: {", "lmtp: {over-quota: defer, ")
                .replace("auth: {", "auth: {master-users: [support], "))
    yield s.start()
    assert s.stop() == 0
    s.remove()


def restart(server):
    assert server.stop() == 0
    server.start()


def add(server, *names):
    for name in names:
        server.admin.add(name, "pw")


def told(server, *args):
    """The output of ops/trace, without line breaks."""
    return " ".join(trace(server, *args)[1].split())


def report(server, name):
    return server.admin.checked("GET", "/accounts/" + name)


def warnings(server, name):
    return " ".join(w["text"] for w in report(server, name)["odd"])


def changes(server, name):
    return {(c["what"], c["detail"], c["service"], c["messages"])
            for c in report(server, name)["changes"]}


def events(server, name):
    return server.admin.checked("GET", "/accounts/%s/history" % name)["events"]


# ---- "My mail is gone"

@pytest.mark.slow
def test_a_colleague_moved_it_out_of_a_shared_folder(server):
    add(server, "office", "bob")
    deliver(server, "office", simple_mail(subject="Order 7"), "bounce@shop.example")
    with program(server, "office", "Webmail") as a, program(server, "bob", "Phone") as b:
        a.okay("SETACL INBOX bob lrswte")
        b.okay("CREATE Mine")
        b.okay('SELECT "Other Users/office/INBOX"')
        b.okay("MOVE 1 Mine")
    restart(server)
    text = told(server, "office", "--address", "shop.example")
    assert "moved from INBOX to Mine of the account bob by Phone 2 (IMAP) logged in as bob" in text
    assert "envelope sender bounce@shop.example" in text and "deleted" not in text
    assert "moved to Mine from the account office by Phone 2" in told(server, "bob", "--subject",
                                                                      "order")
    assert ("1 message was moved (INBOX to Mine of bob, by bob) by Phone 2"
            in warnings(server, "office"))


@pytest.mark.ci
def test_a_master_user_deleted_it(server):
    add(server, "support", "mia")
    with program(server, "mia*support", "Helpdesk") as c:
        c.okay("CREATE Plans")
        c.okay("DELETE Plans")
    for subject in "verified", "cached":
        helper = Sender(server, "mia*support")
        helper.call("Email/set", destroy=[helper.draft(simple_mail(subject=subject))])
    Sender(server, "mia").draft(simple_mail(subject="own"))
    assert "Plans was deleted by master user support with Helpdesk 2" in warnings(server, "mia")
    assert {m["subject"]: m["steps"][-1]["who"].get("program", "").startswith("master user support")
            for m in mails(server, "mia")} == {"verified": True, "cached": True, "own": False}


def test_a_colleague_deleted_a_shared_folder(server):
    add(server, "owner", "cleo")
    with program(server, "owner", "Webmail") as a, program(server, "cleo", "Phone") as b:
        a.okay("CREATE Team")
        a.okay("SETACL Team cleo lrxte")
        b.okay('DELETE "Other Users/owner/Team"')
    assert "A folder was deleted (Team, by cleo) by Phone 2" in warnings(server, "owner")


@pytest.mark.slow
@pytest.mark.skipif(not with_hooks(), reason="the days have to pass quickly")
def test_a_retention_rule_deleted_it():
    with logged_in(9) as (s, c):
        c.okay("CREATE Lists")
        c.okay('SETMETADATA Lists (/shared/vendor/tidemark/keep "7")')
        fill(c, "Lists")
        is_emptied(s, c, "Lists")
        assert "deleted from Lists by the folder's retention rule (7 days)" in told(s, "joe")
        assert "(Lists) by the folder's retention rule (7 days)" in warnings(s, "joe")


def test_one_jmap_call_moved_one_message_and_destroyed_another(server):
    joe = new_sender(server)
    moved, destroyed = (joe.draft(simple_mail(subject=s)) for s in ("moved", "destroyed"))
    work = joe.create("Mailbox", name="Work")["id"]
    joe.call("Email/set", update={moved: {"mailboxIds": {work: True}}}, destroy=[destroyed])
    assert {m["subject"]: m["steps"][-1]["what"] for m in mails(server, joe.name)} == {
        "moved": "moved", "destroyed": "deleted"}
    assert changes(server, joe.name) == {("moved", "INBOX to Work", "jmap", 1),
                                         ("expunged", "INBOX", "jmap", 1)}


@pytest.mark.slow
def test_pop3_took_it(server):
    add(server, "pat")
    deliver(server, "pat", simple_mail())
    pop = Pop(server.host, server.ports["pop3"])
    for command in "USER pat", "PASS pw", "DELE 1", "QUIT":
        pop.okay(command)
    restart(server)
    assert "deleted from INBOX by an unidentified client (POP3)" in told(server, "pat")
    shown = " ".join(subprocess.run(
        [os.path.join(ROOT, "ops", "account"), "show", "pat", "--admin",
         "127.0.0.1:%d" % server.ports["admin"]], capture_output=True, text=True).stdout.split())
    assert "1 message was permanently deleted (INBOX) by a POP3 client" in shown
    assert "Logins, failed logins" in shown and "when a node last started" in shown


@pytest.mark.slow
def test_its_folder_was_renamed_and_deleted(server):
    add(server, "rena")
    server.admin.checked("PUT", "/accounts/rena/keep-deleted", {"days": 7})
    wait_until(lambda: any(f["deleted_mail"] for f in report(server, "rena")["folders"]))
    with program(server, "rena", "Phone") as c:
        c.okay("CREATE Plans")
        c.okay("APPEND Plans ", Lit(simple_mail()))
        c.okay("RENAME Plans Old")
        c.okay("DELETE Old")
    restart(server)
    text = told(server, "rena@example.org", "--folder", "Plans")
    for line in ("arrived in Plans", "the folder Plans was renamed to Old", "now: in Deleted mail",
                 "deleted with the folder Old; a copy was kept in Deleted mail",
                 "Old was deleted with all its messages by Phone 2"):
        assert line in text
    assert "Folder Old was deleted by Phone 2" in warnings(server, "rena")


@needs_worker
@pytest.mark.slow
def test_a_filter_filed_it_into_the_folder_of_another_account(server):
    add(server, "team", "tom")
    with program(server, "team", "Webmail") as c:
        c.okay("SETACL INBOX tom lrip")
    activate(server, "tom", b'require "fileinto"; fileinto "Other Users/team/INBOX";')
    deliver(server, "tom", simple_mail())
    wait_until(lambda: events(server, "tom"))
    assert "filed into Other Users/team/INBOX by the filter" in told(server, "tom")
    assert report(server, "team")["filters"] == []


# ---- "A message never arrived"

@pytest.mark.ci
def test_it_was_deferred_until_the_account_had_room(server):
    add(server, "full")
    server.admin.checked("PUT", "/accounts/full/quota", {"messages": 1})
    codes = [deliver(server, "full", simple_mail(subject=s))[0].code for s in ("a", "late", "late")]
    assert codes == [250, 452, 452]
    wait_until(lambda: len(events(server, "full")) == 3)
    restart(server)
    assert "Incoming messages were deferred: mailbox full" in warnings(server, "full")
    server.admin.checked("DELETE", "/accounts/full/quota")
    deliver(server, "full", simple_mail(subject="late"))
    mail, = mails(server, "full", "--subject", "late")
    assert [(s["what"], s.get("decision"), s.get("changes")) for s in mail["steps"]] == [
        ("deferred", "deferred: the account is over quota", 2), ("came", None, None)]


def test_its_announced_size_was_too_large(server):
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        assert m.cmd("MAIL FROM:<video@example.com> SIZE=2000000000").code == 552
    line = server.wait_log("sender=video@example.com")
    assert 'msg="not delivered"' in line and "limits.message-size" in line


@pytest.mark.ci
def test_its_domain_is_not_configured(server):
    add(server, "dom")
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<ann@example.com>")
        assert m.cmd("RCPT TO:<dom@forgotten.example>").code == 550
    assert "Messages to dom@forgotten.example were rejected" in warnings(server, "dom")
    assert "refused: no account has the address dom@forgotten.example" in told(server, "dom")


@needs_worker
@pytest.mark.slow
@pytest.mark.parametrize("name, answer, code, step, warning", [
    ("sent", "250 ok", 250, "redirected to sent@far.example by the filter",
     "without keeping a copy"),
    ("busy", "451 busy", 451, "deferred: a filter redirects the message, but the relay is "
     "unavailable", "Incoming messages were deferred"),
    ("gone", "550 who", 250, "a filter could not send to gone@far.example: 550 who",
     "could not send a message to gone@far.example")])
def test_a_filter_redirected_it(server, relay, name, answer, code, step, warning):
    add(server, name)
    relay.answers[name + "@far.example"] = answer
    activate(server, name, b'redirect "%s@far.example";' % name.encode())
    assert deliver(server, name + "@example.org", simple_mail())[0].code == code
    wait_until(lambda: events(server, name))
    before = report(server, name)["filters"]
    restart(server)
    assert step in told(server, name) and warning in warnings(server, name)
    assert {(f["what"], f["detail"], f["times"]) for f in before} == {
        (f["what"], f["detail"], f["times"]) for f in report(server, name)["filters"]}
    assert "sent" not in {f["what"] for f in before}


def test_one_sender_cannot_fill_the_history(server):
    def senders():
        return [e["mails"][0]["sender"] for e in events(server, "target")]

    add(server, "target")
    server.admin.checked("PUT", "/accounts/target/quota", {"storage": 1024})
    mail = simple_mail(body="x" * 2000)
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        for sender in ["flood@example.com"] * 80 + ["ann@example.com"]:
            m.deliver(["target"], mail, sender)
    wait_until(lambda: "ann@example.com" in senders())
    assert senders().count("flood@example.com") <= 60  # the hour may have ended meanwhile
    assert any(e.get("at_limit") for e in events(server, "target"))


# ---- "My message did not arrive"

def test_the_relay_accepted_or_refused_it(server, relay):
    joe = new_sender(server)
    relay.answers["nobody@far.example"] = "550 5.1.1 no such user"
    for to in b"ann", b"nobody":
        joe.send(b"From: $me\r\nTo: %s@far.example\r\nMessage-ID: <%s@x>\r\n\r\nHi\r\n" % (to, to))
    wait_until(lambda: sum(e["what"] == "submitted" for e in events(server, joe.name)) == 2)
    assert {m["recipient"]: m["steps"][-1]["decision"] for m in mails(server, joe.name)} == {
        "ann@far.example": "accepted by the relay: 250 taken",
        "nobody@far.example": "not sent: the relay refused the message: 550 5.1.1 no such user"}
    assert "could not send a message to nobody@far.example" in warnings(server, joe.name)


# ---- the history of earlier releases

def test_events_without_a_cause_make_no_claims(capsys):
    from tidemark.backup.story import Story
    from tidemark.trace.trace_text import print_mails
    jmap = {"service": "jmap"}
    story = Story({"folders": [{"id": 1, "name": "INBOX"}, {"id": 2, "name": "Work"}], "flags": [],
                   "events": [{"when": 1, "number": 1, "folder": 1, **e} for e in (
                       {"what": "copied", "folder": 2, "uids": "1", "other_folder": 1,
                        "other_uids": "1", "who": jmap},
                       {"what": "expunged", "uids": "1", "other_folder": 2, "who": jmap},
                       {"what": "expunged", "uids": "2", "other_folder": 2, "who": jmap},
                       {"what": "expunged", "uids": "3"})]})
    assert [[s.what for s in m.steps] for m in story.mails] == [["moved"], ["deleted"], ["removed"]]
    print_mails(story, story.mails[2:], "joe", set())
    assert ("deleted from INBOX, or moved to another account by a client or the server (not "
            "recorded)" in " ".join(capsys.readouterr().out.split()))


# ---- the audit log

def test_the_log_says_what_an_administrator_changed(server):
    secret = "Sommer2026"
    for method, path, body, wanted in (
            ("POST", "", {"name": "aud", "password": secret},
             'status=201 action=create-account values="name: aud; password: (hidden)"'),
            ("PUT", "/aud", {"pasword": secret}, "path=/accounts/aud status=400"),
            ("PUT", "/aud", {"hash": "{PLAIN}" + secret}, 'action=set-password values="hash: (hid'),
            ("PUT", "/aud/access", {"blocked": "unpaid"}, 'action=block values="blocked: unpaid"'),
            ("PUT", "/aud/access", {"blocked": None}, "action=unblock"),
            ("PUT", "/aud/access", {"networks": ["192.0.2.0/24"]}, "networks: [192.0.2.0/24]"),
            ("PUT", "/aud/groups", {"groups": ["g%040d" % i for i in range(20)]}, "019]"),
            ("PUT", "/aud/quota", {"messages": 5}, 'values="messages: 5"'),
            ("POST", "/aud/app-passwords", {"name": "phone"}, 'values="name: phone"'),
            ("DELETE", "/aud", None, "action=delete-account")):
        answer = server.admin.request(method, "/accounts" + path, body)[1]
        assert 'msg="admin change' in server.wait_log(wanted)
        made = json.loads(answer or "{}").get("password", secret)
        assert not [line for line in server.logs if secret in line or made in line]
