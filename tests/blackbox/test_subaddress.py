"""The recipient delimiter, the folder of a detail, and the original recipient (ORCPT)."""
import os

import pytest

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER
from lib.server import Server

pytestmark = pytest.mark.tidemark_only
needs_sieve = pytest.mark.skipif(not os.path.exists(WORKER), reason="built without dovecot-dev")

SCRIPT = """\
require ["envelope", "subaddress", "variables", "editheader"];
if envelope :matches "to" "*" { addheader "X-To" "${1}"; }
if envelope :detail :matches "to" "*" { addheader "X-Detail" "${1}"; }
"""


def running(options):
    s = Server()
    with open(s.path("global.sieve"), "w") as f:
        f.write(SCRIPT)
    if os.path.exists(WORKER):
        s.extra = 'sieve: {enabled: true, before: "%s"}\n' % s.path("global.sieve")
    s.extra += "partitions: 4\naccounts: {folders: [Sent]}\n"
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("\nlmtp: {", "\nlmtp: {" + options))
    s.start()
    for name in "joe", "mary", "mary-jane":
        s.admin.add(name, "pw")
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module")
def dashed():
    yield from running('delimiter: "-", detail-folders: false, announce-dsn: true, ')


@pytest.fixture(scope="module")
def usual():
    yield from running("")


@pytest.fixture
def undelimited():
    yield from running("delimiter: none, ")


def deliver(s, rcpt, mail_parameters=""):
    """Returns the last reply's code."""
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<ann@example.com>" + mail_parameters)
        code = m.cmd("RCPT TO:" + rcpt).code
        if code != 250:
            return code
        m.okay("DATA")
        m.send_raw(simple_mail() + b".\r\n")
        return m.reply().code


def take(s, name, mailbox="INBOX"):
    """Removes the only message of the mailbox and returns it."""
    with imapc.Client(s.host, s.ports["imap"]) as c:
        c.login(name, "pw")
        c.select(mailbox)
        (_, items), = c.okay("FETCH 1:* BODY.PEEK[]").fetches()
        c.okay("STORE 1 +FLAGS (\\Deleted)")
        c.okay("EXPUNGE")
        return items["BODY[]"].decode()


def test_the_defaults_are_those_of_earlier_releases(usual):
    assert deliver(usual, "<joe+Sent@example.org>") == 250
    take(usual, "joe", "Sent")
    assert deliver(usual, "<joe-Sent@example.org>") == 550
    assert deliver(usual, "<joe@example.org> NOTIFY=SUCCESS") == 555
    with Lmtp(usual.host, usual.ports["lmtp"]) as m:
        assert "DSN" not in m.extensions()


def test_another_delimiter_and_no_folders(dashed):
    assert deliver(dashed, "<joe+Sent@example.org>") == 550
    assert deliver(dashed, "<joe-Sent@example.org>") == 250
    message = take(dashed, "joe")
    assert "X-Detail: Sent\r\n" in message or not os.path.exists(WORKER)


def test_a_name_may_contain_the_delimiter(dashed):
    assert deliver(dashed, "<mary-jane@example.org>") == 250
    take(dashed, "mary-jane@example.org")


@pytest.mark.slow
def test_no_delimiter(undelimited):
    assert deliver(undelimited, "<joe+x@example.org>") == 550
    undelimited.admin.add("a+b", "pw")
    assert deliver(undelimited, "<a+b@example.org>") == 250
    assert "X-Detail" not in take(undelimited, "a+b")


@needs_sieve
@pytest.mark.parametrize("orcpt, seen", [
    ("rfc822;info+2Bx@example.org", "info+x@example.org"),
    ("utf-8;j\\x{6F}hn@example.org", "john@example.org"),
    ("x400;whatever", "joe@example.org"),
    ("rfc822;a+0D+0AX-Forged:@example.org", "joe@example.org"),
    ("rfc822;<<", "joe@example.org"), ("nonsense", "joe@example.org")])
def test_sieve_sees_the_original_recipient(usual, orcpt, seen):
    assert deliver(usual, "<joe@example.org> ORCPT=" + orcpt) == 250
    assert "X-To: %s\r\n" % seen in take(usual, "joe")


def test_dsn_parameters_are_accepted_when_announced(dashed):
    with Lmtp(dashed.host, dashed.ports["lmtp"]) as m:
        assert "DSN" in m.extensions()
    assert deliver(dashed, "<joe@example.org> NOTIFY=FAILURE,DELAY ORCPT=rfc822;a@example.org",
                   " RET=HDRS ENVID=x") == 250
    take(dashed, "joe")
