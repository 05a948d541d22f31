"""Rule JS1 for Sieve: a user's script cannot send in the name of another customer."""
import re
from types import SimpleNamespace

import pytest

from lib.imapc import Client
from lib.jmap_sender import new_sender, serve_sending
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.smtp_relay import Relay
from sieve_scripts import NEEDS_SIEVE

ANN = "ann@a.example"
GLOBAL_SCRIPT = """require "enotify";
if header "Subject" "alert" { notify :from "alerts@hoster.example" "mailto:x@example.com"; }
"""
REQUIRE = 'require ["enotify", "vacation", "encoded-character"];\n'
pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    relay = Relay()
    relay.start()
    script = tmp_path_factory.mktemp("sieve") / "global.sieve"
    script.write_text(GLOBAL_SCRIPT)
    s = serve_sending(relay, more='sieve: {enabled: true, before: "%s"}\n' % script).start()
    s.admin.add(ANN, "pw")
    yield s, relay
    assert s.stop() == 0
    s.remove()
    relay.stop()


@pytest.fixture
def joe(running):
    user = new_sender(running[0])
    yield user
    user.http.close()


def sent_by_script(running, user, script, sender="visitor@example.com", **mail):
    """Delivers a message, and returns the one that the script has sent."""
    server, relay = running
    text = (REQUIRE + script).encode()
    with Client(server.host, server.ports["imap"]) as c:
        c.okay(b'LOGIN {%d+}\r\n%s pw' % (len(user.name.encode()), user.name.encode()))
        for entry, value in (b"script/1", text), (b"list", b"1 %d * mine\n" % len(text)):
            c.okay(b'SETMETADATA "" (/private/vendor/tidemark/sieve/%s {%d+}\r\n%s)'
                   % (entry, len(value), value))
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        reply, = m.deliver([user.address], simple_mail(**{"to": user.address, **mail}), sender,
                           "" if sender.isascii() else " SMTPUTF8")[1]
    assert reply.code == 250
    sent, = relay.take()
    return sent


def run_script(*arguments, **more):
    """Returns the envelope sender and the author fields of the message that the script has sent."""
    sent = sent_by_script(*arguments, **more)
    header = sent.data.partition(b"\r\n\r\n")[0].decode()
    return sent.sender, re.findall(r"(?im)^(?:Resent-)?(?:From|Sender)\s*:[^\r]*", header)


@pytest.mark.parametrize("arguments", [
    ':from "%s"' % ANN, ':from "Ann <%s>"' % ANN,
    ':from "%s" :message "X-Sieve-Redirected-From: x"' % ANN])
def test_a_notification_gets_the_own_address(running, joe, arguments):
    script = 'notify %s "mailto:x@example.com";' % arguments
    assert run_script(running, joe, script) == (joe.address, ["From: <%s>" % joe.address])


@pytest.mark.parametrize("arguments", [
    ':from "%s" "Away"' % ANN, ':addresses "%s" "Away"' % ANN,
    ':mime "From: %s\r\nsender : %s\r\nResent-From: %s\r\n\r\nAway"' % (ANN, ANN, ANN),
    ':mime "X-Note: x${hex:0d}Sender: %s\r\n\r\nAway"' % ANN])
def test_a_vacation_reply_gets_the_own_address(running, joe, arguments):
    to = ANN if ":addresses" in arguments else joe.address
    assert run_script(running, joe, "vacation %s;" % arguments, to=to) == (
        "", ["From: <%s>" % joe.address])


def test_scripts_and_jmap_allow_the_same_addresses(running, joe):
    joe.give("info@a.example", "*@shop.example")
    running[0].admin.add(joe.name + "+boss", "pw")
    for address, is_allowed in (
            ("info@a.example", True), ("any@shop.example", True), (joe.name + "@example.net", True),
            (joe.name + "+x@example.org", True), (joe.name + "+boss@example.org", False),
            (joe.name + "@a.example", False)):
        assert ("id" in joe.create("Identity", email=address)) == is_allowed
        script = 'notify :from "Joe <%s>" "mailto:x@example.com";' % address
        assert run_script(running, joe, script) == (
            (address, ["From: Joe <%s>" % address]) if is_allowed else
            (joe.address, ["From: <%s>" % joe.address]))


def test_an_empty_envelope_sender_stays_empty(running, joe):
    script = 'notify :from "%s" "mailto:x@example.com";' % ANN
    assert run_script(running, joe, script, sender="") == ("", ["From: <%s>" % joe.address])


def test_redirects_and_global_scripts_keep_their_senders(running, joe):
    sender, authors = run_script(running, joe, 'redirect "x@example.com";', sender=ANN)
    assert sender == ANN and len(authors) == 1 and joe.name not in authors[0]
    assert run_script(running, joe, "keep;", subject="alert") == (
        "alerts@hoster.example", ["From: alerts@hoster.example"])


@pytest.mark.parametrize("script", [
    'redirect "info@müller.example";', 'notify "mailto:info@m%C3%BCller.example";',
    'vacation "Away";'])
def test_an_international_domain_needs_no_smtputf8(running, joe, script):
    sent = sent_by_script(running, joe, script, "info@müller.example")
    assert sent.recipients == ["info@xn--mller-kva.example"]
    assert "SMTPUTF8" not in sent.parameters
    assert script.startswith("redirect") or re.search(rb"\nTo: <?info@xn--mller-kva\.", sent.data)


@pytest.mark.slow
@pytest.mark.parametrize("script", [
    'redirect "x@example.com";', 'notify "mailto:x@example.com";', 'vacation "Away";'])
@pytest.mark.parametrize("own, in_header", [("bücher.example", "xn--bcher-kva.example"),
                                            ("xn--bcher-kva.example", "bücher.example")])
def test_an_account_in_an_international_domain(running, script, own, in_header):
    local = "%s-%d@" % (script.split()[0], len(own))
    user = SimpleNamespace(name=local + own, address=local + own)
    running[0].admin.add(user.name, "pw")
    sent = sent_by_script(running, user, script, to=local + in_header)
    header = sent.data.partition(b"\r\n\r\n")[0]
    assert (local + "xn--bcher-kva.example").encode() in header
    assert not re.search(rb"\n(X-Sieve-Redirected-From|Auto-Submitted):.*[\x80-\xff]", header)
