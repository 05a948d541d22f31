"""ops/trace: what happened to a mail, and who did it."""
import contextlib
import signal
import time

import pytest

from lib.mails import simple_mail
from lib.managesievec import Sieve, needs_worker, serve
from lib.server import Server
from lib.traces import deliver, mails, program, steps, trace

pytestmark = pytest.mark.tidemark_only


@contextlib.contextmanager
def open_server(more="", files=None):
    """`files`: {name: text}; %(folder)s in `more` is where they are."""
    s = Server()
    for name, text in (files or {}).items():
        with open(s.path(name), "w") as f:
            f.write(text)
    s.extra = more.replace("%(folder)s", s.folder)
    try:
        yield s.start()
    finally:
        s.remove()


def test_a_mail_that_two_programs_had():
    with open_server() as own:
        a_mail_that_two_programs_had(own)


def a_mail_that_two_programs_had(own):
    own.admin.add("joe", "pw")
    deliver(own, "joe", simple_mail(subject="Invoice 17"))
    deliver(own, "joe", simple_mail(subject="another"))
    with program(own, "joe", "Phone") as c:
        c.okay("CREATE Work")
        c.okay("SELECT INBOX")
        c.okay("MOVE 1 Work")
    with program(own, "joe", "Webmail") as c:
        c.okay("SELECT Work")
        c.okay("STORE 1 +FLAGS (\\Deleted)")
        c.okay("EXPUNGE")
    for _ in range(2):
        mail, = mails(own, "joe", "--subject", "invoice")
        assert mail["message_id"] == "Invoice.17@example.org"
        assert mail["sender"] == "ann@example.org"
        assert steps(mail)[1:] == [("moved", "INBOX", "Work", "Phone 2"),
                                   ("flagged", "Work", None, "Webmail 2"),
                                   ("deleted", "Work", None, "Webmail 2")]
        assert steps(mail)[0][:2] == ("came", "INBOX")
        assert mail["folders"] == []
        own.stop()
        own.start()


FILTER = """\
require ["fileinto", "mailbox", "reject"];
if header "Subject" "list" { fileinto :create "Lists"; }
elsif header "Subject" "junk" { discard; }
elsif header "Subject" "no" { reject "Not here"; }
"""


@needs_worker
def test_what_filters_did():
    more = 'sieve: {enabled: true, before: "%(folder)s/all.sieve"}\n'
    with open_server(more, {"all.sieve": FILTER}) as server:
        server.admin.add("ann", "pw")
        server.admin.checked("PUT", "/accounts/ann/quota", {"messages": 2})
        for subject in ("list", "junk", "no", "kept", "too much"):
            deliver(server, "ann", simple_mail(subject=subject))
        found = {m["subject"]: m for m in mails(server, "ann", "--since", "1h")}
        did = {subject: (m["steps"][0]["what"], m["folders"], m.get("decision"))
               for subject, m in found.items()}
        script = " by the server's filter all.sieve, line"
        assert did == {"list": ("came", ["Lists"], "filed into Lists%s 2" % script),
                       "junk": ("not-kept", [], "discarded%s 3" % script),
                       "no": ("not-kept", [], "refused%s 4: Not here" % script),
                       "kept": ("came", ["INBOX"], None),
                       "too much": ("not-kept", [], "refused: the account is over quota")}


OWN = b"""\
require ["fileinto", "mailbox", "imap4flags"];
# Invoices
if header :contains "Subject" "invoice" {
    setflag "\\\\Seen";
    fileinto :create "Work";
}
"""


@contextlib.contextmanager
def open_filters():
    """With ManageSieve."""
    server = serve()
    try:
        yield server.start()
    finally:
        server.remove()


def activate(server, account, name, script):
    c = Sieve(server.host, server.ports["sieve"])
    assert c.login(account, "pw").ok
    c.okay("PUTSCRIPT", name, script)
    c.okay("SETACTIVE", name)
    c.close()


@pytest.mark.ci
@needs_worker
def test_the_line_of_a_persons_filter():
    with open_filters() as server:
        server.admin.add("ann", "pw")
        activate(server, "ann", "main", OWN)
        deliver(server, "ann", simple_mail(subject="invoice"))
        deliver(server, "ann", simple_mail(subject="hello"))
        invoice, hello = mails(server, "ann")
        assert invoice["decision"] == 'filed into Work by the filter "main", line 5'
        assert invoice["flags"] == ["\\Seen"]
        assert hello["decision"] == 'no rule of the filter "main" matched'


def flags(mail):
    return [(s.get("set", []), s.get("cleared", []), s["who"]["program"])
            for s in mail["steps"] if s["what"] == "flagged"]


@pytest.mark.ci
def test_who_set_and_cleared_flags():
    """While a queue changes others of the same mail without a pause."""
    with open_server() as own:
        own.admin.add("joe", "pw")
        deliver(own, "joe", simple_mail(subject="Invoice 17"))
        with program(own, "joe", "Phone") as c, program(own, "joe", "Worker") as w:
            c.okay("SELECT INBOX")
            w.okay("SELECT INBOX")
            c.okay("FETCH 1 BODY[]")
            for _ in range(200):
                w.okay("STORE 1 +FLAGS (claimed)")
                w.okay("STORE 1 -FLAGS (claimed)")
            c.okay("STORE 1 FLAGS (\\Flagged Work)")
        mail, = mails(own, "joe")
        told = flags(mail)
        assert told[0] == (["\\Seen"], [], "Phone 2")
        assert (["\\Flagged", "Work"], ["\\Seen"], "Phone 2") in told
        assert (["claimed"], [], "Worker 2") in told and len(told) < 20
        assert all(s["modseq"] > 1 for s in mail["steps"])
        text = trace(own, "joe")[1]
        assert "marked as read in INBOX\n" in text and 'tagged "claimed" in INBOX' in text
        assert "by Phone 2 (IMAP), 127.0.0.1, session" in text


@pytest.mark.ci
def test_who_read_it_in_a_shared_folder():
    with open_server("sharing: {seen: own}\n") as own:
        own.admin.add("ann", "pw")
        own.admin.add("bob", "pw")
        deliver(own, "ann", simple_mail(subject="for all"))
        with program(own, "ann", "Webmail") as a, program(own, "bob", "Phone") as b:
            a.okay("SETACL INBOX bob lrswte")
            b.okay('SELECT "Other Users/ann/INBOX"')
            b.okay("FETCH 1 BODY[]")
            b.okay("STORE 1 +FLAGS (\\Deleted)")
            b.okay("EXPUNGE")
        text = trace(own, "ann")[1]
        assert "marked as read, marked as deleted in INBOX" in text
        assert "deleted from INBOX\n%21s  by Phone 2 (IMAP) logged in as bob" % "" in text


def test_what_people_write_does_nothing_to_a_terminal():
    with open_server() as server:
        server.admin.add("ann", "pw")
        deliver(server, "ann", simple_mail(subject="=?utf-8?q?red_=1B[31m?="))
        code, text = trace(server, "ann", "--subject", "red")
        assert code == 0 and '"red \\x1b[31m"' in text and "\x1b" not in text


def test_what_is_not_to_be_remembered():
    """Without subjects, then nothing at all."""
    with open_server("history: {subjects: false}\n") as server:
        server.admin.add("ann", "pw")
        deliver(server, "ann", simple_mail(subject="secret"))
        mail, = mails(server, "ann", "--message-id", "<secret@example.org>")
        assert "subject" not in mail
    with open_server("history: {days: 0}\n") as server:
        server.admin.add("ann", "pw")
        deliver(server, "ann", simple_mail(subject="secret"))
        code, text = trace(server, "ann")
        assert code == 1 and "has no history yet" in text


@pytest.mark.slow
def test_an_empty_result_names_the_option_that_may_have_hidden_the_message():
    with open_server() as server:
        server.admin.add("ann", "pw")
        deliver(server, "ann", simple_mail(subject="invoice"))
        later = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(time.time() + 1))
        for options, wanted in ((["--subject", "invoice", "--since", later], "an earlier --since"),
                                (["--subject", "letter"], "history.subjects"),
                                (["--folder", "Work"], "Omit --folder"),
                                (["--message-id", "letter@example.org"], "your MTA")):
            code, text = trace(server, "ann", *options)
            assert code == 1 and wanted in text and ("MTA" in text) == ("MTA" in wanted), text


@pytest.mark.ci
def test_who_was_there_before_all_that_is_remembered():
    """As all programs are that an upgrade finds connected."""
    with open_server("history: {days: 0}\n") as own:
        own.admin.add("joe", "pw")
        deliver(own, "joe", simple_mail(subject="old"))
        with program(own, "joe", "Phone") as c:
            c.okay("CREATE Work")
            with open(own.path("tidemarkd.yaml")) as f:
                text = f.read()
            with open(own.path("tidemarkd.yaml"), "w") as f:
                f.write(text.replace("days: 0", "days: 30"))
            own.signal(signal.SIGHUP)
            own.wait_log('msg="reloaded"')
            c.okay("SELECT INBOX")
            c.okay("MOVE 1 Work")
            mail, = mails(own, "joe")
            assert steps(mail) == [("moved", "INBOX", "Work", "Phone 2")]
