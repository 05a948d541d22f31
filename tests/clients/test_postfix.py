"""A real Postfix in front of one server. tests/cluster/test_mta.py has the complete service."""
import smtplib

import pytest

from lib import imapc
from lib.jmap_sender import new_sender
from lib.mails import simple_mail
from lib.mtac import fill, serve_mta
from lib.mtas import Postfix
from programs import until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def s():
    server = serve_mta()
    yield server
    assert server.stop() == 0
    server.remove()


def test_postfix_receives_refuses_and_submits(s):
    s.start()
    for name in "joe@example.org", "full@example.org":
        s.admin.add(name, "pw")
    fill(s, "full@example.org")
    with Postfix(s.config) as p:
        assert [p.rcpt(name + "@example.org") for name in ("nobody", "full")] == [550, 550]
        p.send(["joe@example.org"], simple_mail())
        with p.connect_for_submission() as c:
            c.login("joe@example.org", "pw")
            with pytest.raises(smtplib.SMTPRecipientsRefused, match="553"):
                c.sendmail("full@example.org", ["far@outside.example"], simple_mail())
            c.sendmail("joe@example.org", ["far@outside.example"], simple_mail())
        p.drain()
        assert [(m.sender, m.recipients) for m in p.sink.mails] == [
            ("joe@example.org", ["far@outside.example"])]
    with imapc.Client(s.host, s.ports["imap"]) as c:
        c.login("joe@example.org", "pw")
        c.select()
        assert c.mirror.exists == 1


@pytest.mark.slow
def test_the_default_postmaster_is_that_of_postfix(s):
    s.start()
    with Postfix(s.config, "alias_maps = inline:{postmaster=root@hq.example}\n") as p:
        for to in "postmaster@example.org", "postmaster":
            p.send([to], simple_mail())
        until(lambda: len(p.sink.mails) == 2, 60, p.log())
        assert [m.recipients for m in p.sink.mails] == [["root@hq.example"]] * 2


@pytest.mark.ci
def test_submission_resumes_after_a_restart(s):
    with Postfix(s.config) as p:
        with pytest.raises(OSError):
            p.connect_for_submission()
        until(lambda: "throttling" in p.log(), 60, p.log())
        s.start()
        # Postfix's default would hold the greeting back for a minute.
        with smtplib.SMTP("127.0.0.1", p.submission, "client.example", timeout=30) as c:
            assert c.noop()[0] == 250


@pytest.mark.slow
def test_postfix_sends_for_jmap(s):
    """As docs/jmap-and-push.md sets it up; the mail comes back to another account here."""
    with Postfix(s.config, "message_size_limit = 10240000\nsmtpd_sender_restrictions = "
                 "check_sender_access inline:{barred@example.org=reject}\n") as p:
        with open(s.config, "a") as f:
            f.write('sending: {relay: "smtp://127.0.0.1:%d"}\n' % p.smtp)
        s.start()
        joe, ann = new_sender(s, "joe@example.org"), new_sender(s, "ann@example.org")
        head = "From: $me\r\nBcc: ann@example.org\r\nSubject: Grüße\r\n\r\n".encode()
        assert "id" in joe.send(head + ".\r\nGrüße\r\n".encode())
        assert "queued as" in s.wait_log('msg="mail sent"')
        error = joe.send(head + b"0123456789\r\n" * 900000)
        assert (error["type"], error["maxSize"]) == ("tooLarge", 10240000)
        error = joe.send(b"From: $me\r\nTo: ann@example.org, -x@example.org\r\n\r\n")
        assert error["invalidRecipients"] == ["-x@example.org"]
        error = new_sender(s, "barred@example.org").send(head)
        assert error["type"] == "forbiddenToSend" and "Sender address" in error["description"]
        until(lambda: ann.call("Email/query")["ids"], 60, p.log())
        got, = ann.call("Email/get", ids=ann.call("Email/query")["ids"],
                        properties=["subject", "bcc", "preview"])["list"]
        assert (got["subject"], got["bcc"], got["preview"]) == ("Grüße", None, ". Grüße")
