"""Incoming mail that Sieve scripts look at (RFC 5228): the operator's, for all accounts, and those
of users."""
import os
import shutil
import signal
import subprocess
import time

import pytest

from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import Server, binary
from lib.smtp_relay import Relay
from sieve_scripts import NEEDS_SIEVE, SCRIPT, Filtered, codes, hop, told

pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def s():
    f = Filtered(more=", timeout: 300ms")
    yield f
    f.end()


def test_spam_goes_to_junk_and_other_mail_to_inbox(s):
    assert codes(s.deliver("ann", extra="X-Spam-Flag: YES\r\n")) == [250]
    assert codes(s.deliver("ann")) == [250]
    assert len(s.mails("ann")) == 1 and len(s.mails("ann", "Junk")) == 1
    assert "into=Junk" in s.server.wait_log("sorted by a Sieve script")
    [row] = s.client("ann").okay('LIST (SUBSCRIBED) "" "J*" RETURN (SPECIAL-USE)').all("LIST")
    assert b"\\Junk" in row.raw  # mail programs find it


@pytest.mark.slow
def test_junk_has_another_name(s):
    s.account("abe")
    s.client("abe").okay('CREATE "Werbung" (USE (\\Junk))')
    assert codes(s.deliver("abe", extra="X-Spam-Flag: YES\r\n")) == [250]
    assert len(s.mails("abe", "Werbung")) == 1
    assert s.client("abe").okay('LIST "" "Junk"').all("LIST") == []


def test_names_of_another_server(s):
    """Of one whose mailboxes begin with "INBOX.": what came here from there is without."""
    s.activate("amos", '\ufeffrequire ["fileinto", "mailbox", "copy"];\n' + "".join(
        'fileinto :copy %s;\n' % name for name in (
            '"INBOX.Lists.C"', '"Lists.C"', ':create "INBOX.New.One"', ':create "example.org"',
            '"INBOX.Spam"')))
    c = s.client("amos")
    c.okay("CREATE Lists/C")
    c.okay('CREATE "Werbung" (USE (\\Junk))')
    assert codes(s.deliver("amos")) == [250]
    assert [len(s.mails("amos", m)) for m in ("Lists/C", "New/One", "example.org", "Werbung",
                                              "INBOX")] == [2, 1, 1, 1, 1]


def test_lines_that_end_in_cr(s):
    s.activate("carla", '# my filters\rrequire ["fileinto", "mailbox"];\rfileinto :create "Old";\r')
    assert codes(s.deliver("carla")) == [250]
    assert len(s.mails("carla", "Old")) == 1


def test_which_name_is_meant(s):
    """First the one that is written; Roundcube writes modified UTF-7."""
    names = ["INBOX.Kunden", "&ANw-bungen", "tmp/new", "~joe", "INBOX.Alt", "cur"]
    s.activate("amy", 'require ["fileinto", "mailbox", "copy"];\n' + "".join(
        'fileinto :copy :create "%s";\n' % name for name in names))
    c = s.client("amy")
    for name in '"INBOX.Kunden"', "Kunden", "INBOX/Kunden", "INBOX/Alt":
        c.okay("CREATE " + name)
    assert codes(s.deliver("amy")) == [250]
    assert [len(s.mails("amy", m)) for m in (
        "INBOX.Kunden", "Kunden", "INBOX/Kunden", "&ANw-bungen", "tmp/new", "~joe", "INBOX/Alt",
        "cur", "INBOX")] == [1, 0, 0, 1, 1, 1, 1, 1, 1]


@pytest.mark.slow
def test_names_as_programs_see_them(s):
    """Of an account that keeps those of another server, scripts say them, too; and the operator's
    still say Junk."""
    for name in "agnes", "aldo":
        s.account(name)
    s.client("agnes").okay("CREATE Team/1.5")
    s.client("agnes").okay("SETACL Team/1.5 aldo lri")
    s.activate("aldo", """require ["fileinto", "mailbox", "copy"];
        fileinto :copy "INBOX.a/b.c";
        fileinto :copy :create "INBOX.New.One";
        fileinto :copy "Other Users.agnes.Team.1/5";
        if mailboxexists ["INBOX.a/b.c", "INBOX.a.b"] { fileinto :copy "inbox.inbox.x"; }
        if mailboxexists "INBOX.a.b/c" { discard; }""")
    s.server.admin.checked("PUT", "/accounts/aldo/names", {"names": "INBOX."})
    c = s.client("aldo")
    for name in "INBOX.a/b.c", "INBOX.a.b", "INBOX.INBOX.x", "INBOX.Werbung (USE (\\Junk))":
        c.okay("CREATE " + name)
    assert codes(s.deliver("aldo")) == [250]
    assert codes(s.deliver("aldo", extra="X-Spam-Flag: YES\r\n")) == [250]
    assert [len(s.mails("aldo", m)) for m in (
        "INBOX", "INBOX.a/b.c", "INBOX.New.One", "INBOX.INBOX.x", "INBOX.a.b", "INBOX.Werbung",
        "Other Users.agnes.Team.1/5")] == [1, 1, 1, 1, 0, 1, 1]
    assert c.okay('LSUB "" INBOX.New*').one("LSUB").values[2] == "INBOX.New.One"
    for address in "aldo+INBOX.New.One", "aldo+New/One":
        assert codes(s.deliver([address], "none")) == [250]
    assert len(s.mails("aldo", "INBOX.New.One")) == 5


def test_a_mailbox_of_somebody_else(s):
    """Where one may insert; such a name is never made as one's own."""
    for name in "ada", "alf":
        s.account(name)
    c = s.client("ada")
    for name, rights in ("Team", "lri"), ("Read", "lr"):
        c.okay("CREATE " + name)
        c.okay("SETACL %s alf %s" % (name, rights))
    for name, there, here in ("Team", 1, 0), ("Read", 0, 1), ("Nowhere", 0, 2):
        s.activate("alf", 'require ["fileinto", "mailbox"]; fileinto :create "Other Users/ada/%s";'
                   % name)
        assert codes(s.deliver("alf")) == [250]
        if name != "Nowhere":
            assert len(s.mails("ada", name)) == there
        assert len(s.mails("alf")) == here
    assert s.client("ada").okay('LIST "" "Nowhere"').all("LIST") == []
    assert len(s.client("alf").okay('LIST "" "Other Users/*"').all("LIST")) == 3


def test_copies_and_flags(s):
    assert codes(s.deliver("bob", "three")) == [250]
    assert [f - {"\\Recent"} for f, _ in s.mails("bob", "One/Two")] == [set()]
    assert [f - {"\\Recent"} for f, _ in s.mails("bob", "Three")] == [{"\\Seen"}]
    assert [f - {"\\Recent"} for f, _ in s.mails("bob")] == [{"\\Flagged", "urgent"}]


def test_a_changed_message_is_whole(s):
    body = "All of it.\r\n" * 200000  # in a file while it waits, and in chunks
    mail = simple_mail(extra="X-Test: change\r\n", body=body)
    assert codes(s.deliver("cy", mail=mail)) == [250]
    [(_, got)] = s.mails("cy")
    assert got.startswith(b"X-Checked: yes\r\nReturn-Path:") and got.endswith(mail)


def test_discard_and_reject(s):
    assert codes(s.deliver("dan", "discard")) == [250]
    [answer] = s.deliver("dan", "reject")
    assert answer.code == 550
    assert answer.lines == ["5.7.1 Not here.", "5.7.1 Try elsewhere."]
    assert s.mails("dan") == []


@pytest.mark.parametrize("utf8", [False, True])
def test_a_rejection_contains_no_control_characters(s, utf8):
    s.activate("rex", 'require "reject"; reject "a\x1b[2Jb\x07c\x7fd\x9be\u202ef\u2028g\r\nh";')
    [answer] = s.deliver("rex", utf8=utf8)
    assert answer.lines == ["5.7.1 a [2Jb c d ef g", "5.7.1 h"]


def test_a_folder_that_is_missing(s):
    assert codes(s.deliver("eve", "missing")) == [250]
    assert len(s.mails("eve")) == 1
    s.server.wait_log("Nowhere")


def test_a_folder_in_the_address(s):
    """`keep` is what would happen without a script; the script may say something else."""
    s.account("fay")
    s.client("fay").okay("CREATE lists")
    assert codes(s.deliver("fay+lists")) == [250]
    assert codes(s.deliver("fay+nowhere")) == [250]
    assert codes(s.deliver("fay+lists", "detail")) == [250]
    assert len(s.mails("fay", "lists")) == 1
    assert len(s.mails("fay")) == 1
    assert len(s.mails("fay", "Details")) == 1


def test_several_recipients(s):
    assert codes(s.deliver(["gus", "hal", "ina"], extra="X-Spam-Flag: YES\r\n")) == [250] * 3
    assert [len(s.mails(a, "Junk")) for a in ("gus", "hal", "ina")] == [1, 1, 1]


def test_a_script_without_an_end(s):
    assert codes(s.deliver("joe", "endless")) == [250]
    assert len(s.mails("joe")) == 1
    assert codes(s.deliver("joe")) == [250]


def test_a_worker_that_dies(s):
    assert codes(s.deliver("kim")) == [250]
    for pid in s.workers():
        os.kill(pid, signal.SIGKILL)
    assert codes(s.deliver("kim", "three")) == [250]
    assert len(s.mails("kim")) == 2 and len(s.mails("kim", "Three")) == 1


def test_workers_are_confined(s):
    """They have neither network nor programs, whatever a script makes of the library."""
    assert codes(s.deliver("kim")) == [250]
    [pid, *_] = s.workers()
    with open("/proc/%d/status" % pid) as f:
        status = dict(line.split(":\t", 1) for line in f if ":\t" in line)
    assert (status["Seccomp"], status["NoNewPrivs"]) == ("2\n", "1\n")


def test_a_reload_with_a_mistake_changes_nothing(s):
    s.write(SCRIPT + "fileinto;\n")
    try:
        s.server.signal(signal.SIGHUP)
        line = s.server.wait_log("cannot reload the Sieve scripts")
        assert "%s: line %d: error:" % (s.script, SCRIPT.count("\n") + 1) in line
        check = subprocess.run([binary(), "--config", s.server.config, "--check"],
                               stderr=subprocess.PIPE, text=True, check=False)
        assert check.returncode != 0 and "global.sieve: line" in check.stderr
        assert codes(s.deliver("leo", "discard")) == [250]
        assert s.mails("leo") == []
    finally:
        s.write(SCRIPT)


def test_without_workers_mail_waits(tmp_path):
    """As if dovecot-sieve were not installed: who has no script is not concerned."""
    alone = str(tmp_path / "tidemarkd")
    shutil.copy(binary(), alone)
    f = Filtered.__new__(Filtered)
    f.server = Server()
    f.script = f.server.path("global.sieve")
    f.write("keep;\n")
    f.server.extra = 'sieve: {enabled: true, before: "%s"}\n' % f.script
    f.server.command = lambda: [alone, "--config", f.server.config]
    f.server.start()
    try:
        f.server.wait_log("is the package dovecot-sieve installed?")
        assert codes(f.deliver("meg")) == [451]
        f.server.write_config()
        with open(f.server.config) as old:
            text = old.read().replace(', before: "%s"' % f.script, "")
        with open(f.server.config, "w") as new:
            new.write(text)
        f.server.signal(signal.SIGHUP)
        end = time.monotonic() + 60
        while codes(f.deliver("meg")) != [250]:
            assert time.monotonic() < end
        assert len(f.mails("meg")) == 1
    finally:
        f.end()


# ---- mail that scripts send ----

SENDING = """\
require ["copy", "fileinto", "mailbox", "vacation"];
if header "X-Test" "redirect" { redirect "out@example.com"; }
elsif header "X-Test" "two" { redirect "out@example.com"; redirect "slow@example.com"; }
elsif header "X-Test" "copy" {
    fileinto :create "Copies";
    redirect :copy "out@example.com";
}
elsif header "X-Test" "vacation" { vacation :days 1 "I am away."; }
"""


@pytest.fixture(scope="module")
def sending():
    relay = Relay()
    relay.start()
    f = Filtered(SENDING, ', relay: "smtp://127.0.0.1:%d"' % relay.port)
    f.relay = relay
    yield f
    relay.silent = "EHLO"
    relay.reached.clear()
    f.account("last")
    with Lmtp(f.server.host, f.server.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<sender@example.org>")
        m.okay("RCPT TO:<last>")
        assert m.cmd("DATA").code == 354
        m.send_raw(simple_mail(extra="X-Test: redirect\r\n", body="Much.\r\n" * 300000) + b".\r\n")
        assert relay.reached.wait(60)
        assert max(f.in_memory()) <= 1 << 20  # large mails wait on disk
        f.end()  # it does not wait for the relay
    relay.stop()


@pytest.fixture
def relay(sending):
    sending.relay.take()
    sending.relay.answers.clear()
    return sending.relay


def test_redirect(sending, relay):
    assert codes(sending.deliver("ned", "redirect")) == [250]
    [mail] = relay.take()
    assert (mail.sender, mail.recipients) == ("sender@example.org", ["out@example.com"])
    assert b"\r\nSubject: redirect\r\n" in mail.data and mail.data.endswith(b"Hello.\r\n")
    assert sending.mails("ned") == []


def test_a_redirection_that_comes_back_is_kept(sending, relay):
    assert codes(sending.deliver("odo@example.org", "redirect")) == [250]
    [mail] = relay.take()
    assert codes(sending.deliver("odo@example.org", mail=mail.data)) == [250]
    assert relay.take() == [] and len(sending.mails("odo")) == 1


def test_a_relay_that_refuses(sending, relay):
    """It never will take it, so the mail stays here."""
    relay.answers["out@example.com"] = "550 5.1.1 unknown"
    assert codes(sending.deliver("pam", "redirect")) == [250]
    assert len(sending.mails("pam")) == 1
    sending.server.wait_log("the relay refuses a mail")


def test_what_was_sent_is_not_sent_again(sending, relay):
    relay.answers["slow@example.com"] = "451 4.3.0 later"
    assert codes(sending.deliver("quin", "two")) == [451]
    assert [m.recipients for m in relay.take()] == [["out@example.com"]]
    relay.answers.clear()
    assert codes(sending.deliver("quin", "two")) == [250]
    assert [m.recipients for m in relay.take()] == [["slow@example.com"]]
    assert sending.mails("quin") == []


def test_without_the_relay_nothing_is_half_done(sending, relay):
    sending.account("rob")
    relay.stop()
    try:
        assert codes(sending.deliver("rob", "copy")) == [451]
    finally:
        relay.start()
    assert sending.client("rob").okay('LIST "" "Copies"').all("LIST") == []
    assert codes(sending.deliver("rob", "copy")) == [250]
    assert len(relay.take()) == 1 and len(sending.mails("rob", "Copies")) == 1


def test_vacation(sending, relay):
    """RFC 5230: one reply to each sender; none to lists, robots, and who has not written to us."""
    def comes(sender="ann@example.org", extra="", to="sue@example.net"):
        mail = simple_mail(to=to, extra="X-Test: vacation\r\n" + extra, sender=sender or "x@y.z")
        assert codes(sending.deliver("sue@example.net", mail=mail, sender=sender)) == [250]
        return relay.take()

    [reply] = comes()
    assert (reply.sender, reply.recipients) == ("", ["ann@example.org"])
    assert b"I am away." in reply.data and b"Auto-Submitted: auto-replied" in reply.data
    assert comes() == []
    assert comes("bob@example.org", "List-Id: <list.example.org>\r\n") == []
    assert comes("cy@example.org", "Auto-Submitted: auto-generated\r\n") == []
    assert comes("dan@example.org", to="all@example.net") == []
    assert comes("") == []
    assert len(comes("eve@example.org")) == 1
    assert len(sending.mails("sue")) == 7


@pytest.mark.slow
def test_vacation_of_an_address_with_a_folder(sending, relay):
    mail = simple_mail(to="tom@example.net", extra="X-Test: vacation\r\n")
    assert codes(sending.deliver("tom+lists@example.net", mail=mail)) == [250]
    assert len(relay.take()) == 1


@pytest.mark.slow
def test_a_relay_that_does_not_say_goodbye(sending, relay):
    """It has taken the mail; others do not wait for it either."""
    relay.silent = "QUIT"
    try:
        for _ in range(2):
            assert codes(sending.deliver("oda", "vacation")) == [250]
            assert codes(sending.deliver("oda", "redirect", "Resent-Message-ID: <%d@x>\r\n" % _)) \
                == [250]
    finally:
        relay.silent = None
    assert len(relay.take()) >= 2


@pytest.mark.slow
def test_forwarding_in_a_circle(sending, relay):
    """Who gets a mail the second time keeps it."""
    sending.activate("amy", 'redirect "ada@example.org";')
    sending.activate("ada", 'redirect "amy@example.org";')
    assert codes(sending.deliver("amy@example.org", mail=hop(simple_mail()))) == [250]
    for to in "ada", "amy":
        [mail] = relay.take()
        assert mail.recipients == [to + "@example.org"]
        assert codes(sending.deliver(to + "@example.org", mail=hop(mail.data))) == [250]
    assert relay.take() == []
    assert len(sending.mails("amy")) == 1


def test_other_mails_with_the_same_message_id(sending, relay):
    """Machines send such: none is lost."""
    for subject in "one", "two":
        mail = simple_mail(extra="X-Test: redirect\r\n").replace(b"a test", subject.encode())
        assert codes(sending.deliver("una@example.org", mail=mail)) == [250]
    assert len(relay.take()) + len(sending.mails("una")) == 2


# ---- users' scripts ----

def test_everybody_has_his_own_script(s):
    s.activate("uma", 'require ["fileinto", "mailbox"]; fileinto :create "Uma";')
    s.activate("vic", "discard;")
    assert codes(s.deliver(["uma", "vic", "wes"])) == [250] * 3
    assert [len(s.mails(a)) for a in ("uma", "vic", "wes")] == [0, 0, 1]
    assert len(s.mails("uma", "Uma")) == 1
    # The operator's comes first.
    assert codes(s.deliver(["uma", "vic"], extra="X-Spam-Flag: YES\r\n")) == [250] * 2
    assert [len(s.mails(a, "Junk")) for a in ("uma", "vic")] == [1, 1]


@pytest.mark.slow
def test_a_script_that_remembers(s):
    s.activate("ben", 'require "duplicate"; if duplicate { discard; }')
    for _ in range(3):
        assert codes(s.deliver("ben")) == [250]
    assert len(s.mails("ben")) == 1


def test_a_mail_that_was_not_stored_is_no_duplicate(s):
    s.activate("bea", 'require "duplicate"; if duplicate { discard; }')
    s.server.admin.checked("PUT", "/accounts/bea/quota", {"storage": 2000})
    mail = simple_mail(body="It is too much.\r\n" * 200)
    assert codes(s.deliver("bea", mail=mail)) == [552]
    s.server.admin.checked("PUT", "/accounts/bea/quota", {"storage": 1000000})
    for _ in range(2):
        assert codes(s.deliver("bea", mail=mail)) == [250]
    assert len(s.mails("bea")) == 1


@pytest.mark.parametrize("name,script,why", [
    ("xia", "keep;\nfileinto \"X\";\n", b"line 2: error:"),
    ("yan", 'require "fileinto"; fileinto "Nowhere";', b"Nowhere"),
    pytest.param("zoe", SCRIPT.replace('header "X-Test" "endless"', "true"), b"too much time",
                 marks=pytest.mark.slow)],
    ids=["wrong", "fails", "endless"])
def test_an_error_is_told_once(s, name, script, why):
    s.activate(name, script)
    for _ in range(2):
        assert codes(s.deliver(name)) == [250]
    mails = s.mails(name)
    assert len(mails) == 3 and len(told(mails)) == 1
    assert why in told(mails)[0] and b'"mine"' in told(mails)[0]
    s.activate(name, script + "#\n")  # another version
    assert codes(s.deliver(name)) == [250]
    assert len(told(s.mails(name))) == 2


def test_scripts_read_pages_as_people_do(s):
    s.activate("pia", """require ["body", "fileinto", "mailbox"];
        if body :text :contains "MsoNormal" { discard; }
        elsif body :text :contains "Frau Müller, Ihre Rechnung" { fileinto :create "Bills"; }""")
    page = simple_mail(extra="MIME-Version: 1.0\r\nContent-Type: text/html; charset=utf-8\r\n",
                       body="<p class=MsoNormal>Frau&nbsp;M&uuml;ller,\r\n<![if x]>Ihre"
                            "<![endif]> Rech<b>nung</b></p>\r\n")
    assert codes(s.deliver("pia", mail=page)) == [250]
    assert len(s.mails("pia", "Bills")) == 1


def test_environment_tells_who_sent_the_mail(s):
    """RFC 5183, as Postfix says it; of the next mail alone."""
    s.activate("xe", '''require ["environment", "fileinto", "mailbox", "variables"];
        if environment :matches "remote-ip" "*" { set "ip" "${1}"; }
        if environment :matches "remote-host" "*" { set "host" "${1}"; }
        fileinto :create "${ip} ${host}.";''')
    said = ("XFORWARD NAME=mx+2Dout.example ADDR=IPV6:2001:db8::1 PROTO=ESMTP", None,
            "XFORWARD NAME=[UNAVAILABLE] ADDR=192.0.2.7")
    with Lmtp(s.server.host, s.server.ports["lmtp"]) as m:
        m.lhlo()
        for line in said:
            if line:
                m.okay(line)
            assert codes(m.deliver(["xe@example.net"], simple_mail())[1]) == [250]
        m.okay("MAIL FROM:<a@b>")
        assert m.cmd(said[0]).code == 503
    for name in ("IPv6:2001:db8::1 mx-out.example.", " .", "192.0.2.7 ."):
        assert len(s.mails("xe", name)) == 1
