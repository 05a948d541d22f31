"""ops/account show: each complaint that support hears is caused here, and has to be named."""
import json
import os
import socket

import pytest

from account_commands import Person
from lib import imapc
from lib.mails import simple_mail
from lib.managesievec import WORKER
from lib.popc import Pop
from lib.server import Server

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]


@pytest.fixture(scope="module")
def server():
    s = Server(extra="limits: {sessions-per-account: 4}\n"
               + ("sieve: {enabled: true}\n" if os.path.exists(WORKER) else ""))
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("lmtp: {", "lmtp: {domains: [example.org], "))
    s.start()
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture
def person(server):
    def make(name):
        return Person(server, name)
    return make


def test_my_mail_is_gone(person):
    """A program at home takes it away by POP3; another one deleted a folder."""
    joe = person("joe")
    assert joe.deliver(3) == [250] * 3
    pop = Pop(joe.server.host, joe.server.ports["pop3"])
    pop.okay("USER joe")
    pop.okay("PASS pw")
    for n in 1, 2, 3:
        pop.okay("DELE %d" % n)
    pop.okay("QUIT")
    assert "3 messages were permanently deleted (INBOX) by a POP3 client" in joe.screen()
    with joe.client("Phone") as c:
        c.okay("CREATE Plans")
        c.okay("DELETE Plans")
    assert "Folder Plans was deleted by Phone 1.6 from 127.0.0.1" in joe.screen()


@pytest.mark.skipif(not os.path.exists(WORKER), reason="built without dovecot-dev")
def test_the_filter_is_strange(person):
    ann = person("ann")
    with ann.client() as c:
        script = b'require "fileinto"; fileinto "Nowhere/\x01";'
        lists = b"1 %d * Holidays\n" % len(script)
        c.okay(b'SETMETADATA "" (/private/vendor/tidemark/sieve/list {%d+}\r\n%s'
               b" /private/vendor/tidemark/sieve/script/1 {%d+}\r\n%s)"
               % (len(lists), lists, len(script), script))
    assert ann.deliver() == [250]
    shown = ann.json()
    assert [(s["name"], s["active"]) for s in shown["scripts"]] == [("Holidays", True)]
    assert "A Sieve filter has an error" in ann.odd()["filter"]


@pytest.mark.slow
def test_my_colleague_does_not_see_the_folder(person):
    bob, cy = person("bob"), person("cy")
    with bob.client() as c:
        for name in "Plans", "Work", "Work/Deep":
            c.okay("CREATE " + name)
        c.okay("SETACL Plans cy r")
        c.okay("SETACL Work/Deep cy lr")
    assert "cy cannot see the folder Plans of bob: the lookup right (l) is missing" in bob.screen()
    assert ("cy has access to the folder Work/Deep of bob, but not to its parent folder"
            in cy.screen())
    with bob.client() as c:
        c.okay("SETACL Plans cy lr")
    assert "cy has not subscribed to the folder Plans of bob" in cy.screen()
    with cy.client() as c:
        c.okay('SUBSCRIBE "Other Users/bob/Plans"')
        assert "Plans of bob" not in bob.screen()
        c.okay('DELETEACL "Other Users/bob/Plans" cy')  # that is how one declines
    assert "cy has hidden the shared folder Plans of bob" in bob.screen()
    [share] = [f for f in cy.json()["shared_by_others"] if f["folder"] == "Plans"]
    assert share["owner"] == "bob" and share["rights"] == "lr" and share["why"] == "declined"


def test_quota_exceeded(person):
    dan = person("dan")
    with dan.client() as c:
        c.okay("CREATE Trash")
        for _ in range(9):
            c.okay("APPEND Trash ", imapc.Lit(simple_mail()))
    dan.server.admin.checked("PUT", "/accounts/dan/quota", {"messages": 10})
    assert dan.deliver(2) == [250, 552]
    odd = dan.odd()
    assert odd["quota"] == ("The account is at 100 % of its quota for messages; "
                            "the folder Trash accounts for 90 % of the usage")
    assert "mailbox full" in odd["refused"]


def test_my_phone_downloads_everything_again(person):
    eve = person("eve")
    with eve.client("Roundcube") as c:
        c.okay("CREATE Archive")
        c.select()
        mail = imapc.Lit(b"Subject: x\r\n\r\nx\r\n", plus=True)
        c.okay("APPEND INBOX", *[part for _ in range(120) for part in (b" ", mail)])
        c.okay("NOOP")
        c.okay("MOVE 1:* Archive")
        c.okay("RENAME Archive Archives")
    assert ("120 messages were moved (INBOX to Archive) by Roundcube 1.6 from 127.0.0.1"
            in eve.screen())
    assert "A folder was renamed (Archive to Archives) by Roundcube" in eve.screen()


def test_i_cannot_log_in(person):
    fay = person("fay")
    said = {fay.refused(), fay.refused(name="fay@elsewhere.example.org"), fay.refused(name="faye")}
    for _ in range(3):
        fay.refused()
    shown = fay.screen()
    assert "Logins from 127.0.0.1 failed 4 times" in shown and "the password is wrong" in shown
    assert len(said) == 1  # the client learns nothing
    assert "tried to log in as fay@elsewhere.example.org, but no account has that name" in shown


def test_who_typed_another_name_is_told_with_whom_he_may_have_meant(person):
    hal = person("hal@example.org")
    hal.refused(name="hal")
    assert ("log in as hal, but no account has that name; this account's name is hal@example.org"
            in hal.screen())


def test_blocked_or_from_elsewhere(person):
    ida = person("ida")
    access = "/accounts/ida/access"
    ida.server.admin.checked("PUT", access, {"networks": ["192.0.2.0/24"]})
    ida.refused("pw")
    ida.server.admin.checked("PUT", access, {"networks": [], "blocked": "unpaid"})
    ida.refused("pw")
    shown = ida.json()
    assert {f["what"] for f in shown["failures"]} == {"network", "blocked"}
    assert ida.odd()["blocked"] == "The account is blocked: unpaid"


def test_too_many_sessions(person):
    jan = person("jan")
    open_ones = [jan.client() for _ in range(4)]
    r = jan.refused("pw")
    assert "too many open sessions" in r
    for c in open_ones:
        c.close()
    assert "the account has too many sessions" in jan.screen()


def test_one_screen_and_nothing_odd(person):
    kim = person("kim")
    assert "Warnings" not in kim.screen()
    with kim.client("Round\\\"cube") as c:
        c.okay("CREATE Trash")
        c.okay("UNSUBSCRIBE Trash")
        [session] = kim.json()["sessions"]
        assert session["service"] == "imap" and session["program"] == 'Round"cube 1.6'
        assert session["address"] == "127.0.0.1"
        assert "Trash (\\Trash) is not subscribed" in kim.screen()
    assert kim.json()["logins"][0]["program"] == 'Round"cube 1.6'


def test_what_programs_call_themselves_changes_no_terminal(person):
    lee = person("lee")
    with imapc.Client(lee.server.host, lee.server.ports["imap"]) as c:
        c.okay('ID ("name" ', imapc.Lit(b"\x1b[31mred\r\nline"), ")")
        c.login("lee", "pw")
        assert "?[31mred??line" in lee.ops()


def test_bidi_controls_do_not_reach_the_terminal(person):
    mia, name = person("mia"), "a\u202eb\u2066c\u061cd\x9be\u2028\u00e9"
    with imapc.Client(mia.server.host, mia.server.ports["imap"]) as c:
        c.okay('ID ("name" ', imapc.Lit(name.encode()), ")")
        c.login("mia", "pw")
        assert "a?b?c?d?e?\u00e9" in mia.ops()
        text = mia.ops("--json")
    assert text.rstrip("\n").isprintable() and json.loads(text)["logins"][0]["program"] == name


def test_no_such_account(server):
    assert server.admin.request("GET", "/accounts/nobody")[0] == 404
    assert server.admin.request("GET", "/accounts/a%2fb")[0] in (400, 404)
    with socket.create_connection((server.host, server.ports["admin"]), 30) as s:
        s.sendall(b"HEAD /accounts/nobody HTTP/1.0\r\nHost: localhost\r\n\r\n")
        assert b" 404 " in s.recv(1000)
