"""VacationResponse (RFC 8621 8), the whole way: set by JMAP, mail by LMTP, a reply at the relay."""
import json
from email import message_from_bytes, policy

import pytest

from lib.imapc import Client
from lib.jmap_sender import VACATION, new_sender, serve_sending
from lib.jmapc import Events, Jmap
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.smtp_relay import Relay

pytestmark = pytest.mark.tidemark_only
OFF = {"id": "singleton", "isEnabled": False, "fromDate": None, "toDate": None, "subject": None,
       "textBody": None, "htmlBody": None}
PAST, FUTURE = "2001-01-01T00:00:00Z", "2999-01-01T00:00:00Z"


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    relay = Relay()
    relay.start()
    first = tmp_path_factory.mktemp("sieve") / "first.sieve"
    first.write_text('require ["fileinto", "mailbox"];\n'
                     'if header "Subject" "virus" { fileinto :create "Held"; }')
    s = serve_sending(relay, more='sieve: {enabled: true, before: "%s"}\n' % first).start()
    yield s, relay
    assert s.stop() == 0
    s.remove()
    relay.stop()


class Away:
    def __init__(self, server, relay):
        self.server, self.relay, self.jmap = server, relay, new_sender(server)
        self.imap = Client(server.host, server.ports["imap"])
        self.imap.login(self.jmap.name, "pw")

    def set(self, **patch):
        return self.jmap.update("VacationResponse", "singleton", **patch)

    def script(self, text):
        for entry, value in ("script/1", text), ("list", "1 %d * mine\n" % len(text)):
            self.imap.okay(b'SETMETADATA "" (/private/vendor/tidemark/sieve/%s {%d+}\r\n%s)'
                           % (entry.encode(), len(value), value.encode()))

    def replies(self, sender="ann@example.com", to=None, code=250, **mail):
        """What leaves for one mail."""
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            said, = m.deliver([self.jmap.address], simple_mail(to=to or self.jmap.address, **mail),
                              sender)[1]
        assert said.code == code
        return self.relay.take()

    def count(self, mailbox="INBOX"):
        box = self.jmap.call("Mailbox/get")["list"]
        return sum(m["totalEmails"] for m in box if m["name"].upper() == mailbox.upper())


@pytest.fixture
def joe(running):
    a = Away(*running)
    yield a
    a.imap.close()
    a.jmap.http.close()


def parsed(mail):
    return message_from_bytes(mail.data, policy=policy.default)


def test_there_is_one_and_it_is_off(joe):
    assert joe.jmap.http.session()["accounts"][joe.jmap.id]["accountCapabilities"][VACATION] == {}
    before = joe.jmap.call("VacationResponse/get", ids=["singleton", "other"])
    assert (before["list"], before["notFound"]) == ([OFF], ["other"])
    r = joe.jmap.call("VacationResponse/set", create={"k": {}}, destroy=["singleton"],
                      update={"other": {}})
    assert r["notCreated"]["k"]["type"] == r["notDestroyed"]["singleton"]["type"] == "singleton"
    assert r["notUpdated"]["other"]["type"] == "notFound" and r["newState"] == before["state"]
    for patch in {"isEnabled": 1}, {"toDate": "May"}, {"subject": []}, {"id": "x"}, {"more": 1}:
        assert joe.set(**patch)["properties"] == list(patch)
    assert joe.set(textBody="ü" * 20000)["type"] == "tooLarge"
    assert joe.set(**{**OFF, "subject": "Away"}) is None and joe.replies() == []
    after = joe.jmap.call("VacationResponse/get")
    assert after["list"] == [{**OFF, "subject": "Away"}] and after["state"] != before["state"]


def test_each_sender_gets_one_reply(joe):
    text = 'Zurück am "3." \\ ${x}\n.\n"; redirect "eve@example.com";\n'
    joe.set(isEnabled=True, subject='Grüße "\\\r\nBcc: eve@example.com', textBody=text)
    mail, = joe.replies()
    reply = parsed(mail)
    assert (mail.sender, mail.recipients) == ("", ["ann@example.com"]) and "Bcc" not in reply
    assert " ".join(reply["Subject"].split()) == 'Grüße "\\ Bcc: eve@example.com'
    assert reply.get_content().split() == text.split()
    assert reply["From"].addresses[0].addr_spec == joe.jmap.address
    assert reply["Auto-Submitted"].startswith("auto-replied")
    assert joe.replies() == [] and len(joe.replies("bob@example.com")) == 1
    joe.set(isEnabled=False)
    assert joe.replies("cy@example.com") == [] and joe.count() == 4


def test_bodies(joe):
    joe.set(isEnabled=True)
    reply = parsed(*joe.replies(subject="Lunch"))
    assert reply["Subject"] == "Auto: Lunch" and "away" in reply.get_content()
    joe.set(htmlBody="<p>Back in <b>M&auml;rz</b></p>")
    plain, html = parsed(*joe.replies()).iter_parts()
    assert plain.get_content().strip() == "Back in März" and "<b>" in html.get_content()
    joe.set(textBody="Soon")
    assert parsed(*joe.replies()).get_body(["plain"]).get_content().strip() == "Soon"


def test_only_between_its_dates(joe):
    for since, until, replies in (FUTURE, None, 0), (None, PAST, 0), (PAST, FUTURE, 1):
        joe.set(isEnabled=True, fromDate=since, toDate=until)
        assert len(joe.replies()) == replies


def test_robots_and_lists_get_none(joe):
    """RFC 5230 4.5, 4.6."""
    joe.set(isEnabled=True)
    assert joe.replies("") == joe.replies(to="info@example.org") == []
    for field in "Auto-Submitted: auto-replied", "List-Id: <l.example.com>", "Precedence: bulk":
        assert joe.replies(extra=field + "\r\n") == []
    joe.jmap.give("info@example.org", "*@shop.example")
    assert len(joe.replies(to="info@example.org")) == 1 and joe.count() == 6


def test_behind_other_scripts(joe):
    """Rule JS7."""
    joe.set(isEnabled=True, subject="By JMAP")
    joe.script("""require ["fileinto", "mailbox", "reject", "vacation", "duplicate", "special-use"];
        if header "Subject" "used" { fileinto :specialuse "\\\\Junk" "Other"; }
        if header "Subject" "work" { if not duplicate :uniqueid "x" { fileinto :create "Work"; } }
        if header "Subject" "spam" { fileinto :create "Junk"; }
        if header "Subject" "gone" { discard; }
        if header "Subject" "no" { reject "No."; }
        if header "Subject" "on" { redirect "home@example.com"; }
        if header "Subject" "own" { vacation :subject "By the script" "Away."; }""")
    for subject in "spam", "used", "gone", "virus":
        assert joe.replies(subject=subject) == []
    assert joe.replies(subject="no", code=550) == []
    assert [parsed(m)["Subject"] for m in joe.replies(subject="own")] == ["By the script"]
    assert joe.replies(subject="own") == []
    assert [parsed(m)["Subject"] for m in joe.replies(subject="work")] == ["By JMAP"]
    assert [m.recipients for m in joe.replies("bob@example.com", subject="on")] == [
        ["home@example.com"], ["bob@example.com"]]
    assert [joe.count(m) for m in ("INBOX", "Work", "Junk", "Held")] == [2, 1, 2, 1]
    joe.script("nonsense;")
    assert len(joe.replies("cy@example.com")) == 1


def test_what_imap_writes_into_it_loses_no_mail(joe):
    for value in b"x", b"0 99999999999\n\n\xff: \xff\n\n", b'0 99999999999\n"\n\\':
        joe.imap.okay(b'SETMETADATA "" (/private/vendor/tidemark/jmap/away {%d+}\r\n%s'
                      b' /private/vendor/tidemark/jmap/vacation/singleton "{\\"toDate\\":1}")'
                      % (len(value), value))
        joe.replies()
    assert joe.count() == 3 and joe.jmap.call("VacationResponse/get")["list"] == [OFF]


def test_events_tell_the_states_of_what_is_not_mail(running):
    away = Away(*running)
    joe, types = away.jmap, ("Identity", "VacationResponse", "SieveScript", "Quota")
    joe.using += ["urn:ietf:params:jmap:sieve", "urn:ietf:params:jmap:quota"]
    program = Jmap(joe.server, joe.name, joe.password)
    stream = Events(program, types=",".join(types))
    stream.next()
    joe.update("Identity", joe.identity, name="Joe")
    away.set(subject="Away")
    away.script("keep;")
    joe.server.admin.checked("PUT", "/accounts/%s/quota" % joe.name, {"messages": 10})
    now, told = {kind: joe.call(kind + "/get")["state"] for kind in types}, {}
    while told != now:
        told.update(json.loads(stream.next()["data"])["changed"][joe.id])
    program.close()
    away.imap.close()
