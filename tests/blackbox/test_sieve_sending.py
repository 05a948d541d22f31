"""What scripts send, and what an account remembers of it: also when many mails come at once."""
import threading

import pytest

from lib.mails import simple_mail
from lib.smtp_relay import Relay
from lib.submissions import at_limit
from lib.waiting import wait_until
from sieve_scripts import NEEDS_SIEVE, Filtered, codes, hop, told

HOUR_MAX = 30
pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def sending():
    relay = Relay()
    relay.start()
    f = Filtered("keep;", ', relay: "smtp://127.0.0.1:%d", mails-per-hour: %d'
                 % (relay.port, HOUR_MAX))
    f.relay = relay
    yield f
    f.end()
    relay.stop()


@pytest.fixture
def relay(sending):
    sending.relay.take()
    sending.relay.answers.clear()
    return sending.relay


def at_once(count, deliver):
    """What each of so many threads got from deliver(number)."""
    got = [None] * count

    def one(i):
        got[i] = deliver(i)
    threads = [threading.Thread(target=one, args=(i,)) for i in range(count)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    return got


AWAY = 'require "vacation"; vacation :days 1 "I am away.";'


def test_one_reply_to_twenty_mails_at_once(sending, relay):
    """RFC 5230 4.2."""
    sending.activate("ann", AWAY)
    mails = [simple_mail(to="ann@example.net", subject=str(i)) for i in range(20)]
    got = at_once(20, lambda i: codes(sending.deliver("ann@example.net", mail=mails[i])))
    assert got == [[250]] * 20
    assert len(relay.take()) == 1 and len(sending.mails("ann")) == 20


@pytest.mark.slow
def test_one_reply_to_two_addresses_of_one_account(sending, relay):
    sending.activate("bob", AWAY)
    mail = simple_mail(to="bob@example.net")
    assert codes(sending.deliver(["bob@example.net", "bob+x@example.net"], mail=mail)) == [250] * 2
    assert len(relay.take()) == 1 and len(sending.mails("bob")) == 1


def replies(sending, relay, name, subjects):
    to = name + "@example.net"
    for subject in subjects:
        assert codes(sending.deliver(to, mail=simple_mail(subject, to=to))) == [250]
    return [m.sender for m in relay.take()]


def test_vacation_seconds(sending, relay):
    """RFC 6131. With :days, the minimum is still one day."""
    for name, period, count in (("sec0", ":seconds 0", 2), ("sec600", ":seconds 600", 1),
                                ("day0", ":days 0", 1)):
        sending.activate(name, 'require "vacation-seconds"; vacation %s "Away";' % period)
        assert replies(sending, relay, name, "ab") == [""] * count


@pytest.mark.slow
def test_vacation_seconds_expire(sending, relay):
    sending.activate("sec2", 'require "vacation-seconds"; vacation :seconds 2 "Away";')
    assert replies(sending, relay, "sec2", "a")
    wait_until(lambda: replies(sending, relay, "sec2", "b"), step=0.5)


def test_a_reply_without_a_period_does_not_hold_the_mark_of_duplicate(sending, relay):
    """The mark of a failed reply is withdrawn, which that of the stored message must not be."""
    sending.activate("dup0", 'require ["vacation-seconds", "duplicate"];'
                     'if duplicate { discard; } else { vacation :seconds 0 "Away"; }')
    relay.stop()
    try:
        replies(sending, relay, "dup0", "aa")
    finally:
        relay.start()
    assert len(sending.mails("dup0")) == 1


def test_the_account_as_the_envelope_sender_of_vacation_replies(relay):
    f = Filtered("keep;", ', relay: "smtp://127.0.0.1:%d", vacation-sender: account' % relay.port)
    try:
        f.activate("joe", 'require ["vacation", "enotify"]; notify "mailto:x@example.org";'
                   'vacation :from "boss@example.com" "Away";')
        mail = simple_mail(to="joe@example.net")
        assert codes(f.deliver("joe+x@example.net", mail=mail)) == [250]
        assert [m.sender for m in relay.take() if b"auto-replied" in m.data] == ["joe@example.net"]
    finally:
        f.end()


def test_a_reply_that_cannot_be_sent_holds_nothing_up(sending, relay):
    """RFC 5230 4.7, RFC 5435 3.8. It is tried again with the next mail."""
    sending.activate("cy", AWAY)
    sending.activate("dan", 'require "enotify"; notify "mailto:dan@example.org";')
    relay.stop()
    try:
        for name in "cy", "dan":
            to = name + "@example.net"
            assert codes(sending.deliver(to, mail=simple_mail(to=to))) == [250]
            assert len(sending.mails(name)) == 1
    finally:
        relay.start()
    assert relay.take() == []
    assert codes(sending.deliver("cy@example.net", mail=simple_mail(to="cy@example.net"))) == [250]
    assert len(relay.take()) == 1


def test_duplicates_at_once(sending):
    """One of them is the first (RFC 7352); which one, is clear before the others are answered."""
    sending.activate("eve", 'require "duplicate"; if duplicate { discard; }')
    mail = simple_mail()
    assert codes(sending.deliver(["eve", "eve+x"], mail=mail)) == [250] * 2
    assert at_once(8, lambda _: codes(sending.deliver("eve", mail=mail))) == [[250]] * 8
    assert len(sending.mails("eve")) == 1


@pytest.mark.slow
def test_a_few_accounts_that_redirect_to_each_other(sending, relay):
    """With other details each time. Each sends a message on once, by whatever way it comes."""
    names = ["fay", "gus", "hal", "ina"]
    for name in names:
        sending.activate(name, 'require ["variables", "envelope", "subaddress"];\n'
                         'if envelope :matches :detail "to" "*" { set "d" "${1}"; }\n'
                         + "".join('redirect "%s+${d}%s@example.org";\n' % (other, name[0])
                                   for other in names if other != name))
    mails, sent = [("fay@example.org", hop(simple_mail()))], 0
    while mails:
        to, mail = mails.pop()
        assert codes(sending.deliver(to, mail=mail)) == [250]
        new = [(m.recipients[0], hop(m.data)) for m in relay.take()]
        sent += len(new)
        mails += new
        assert sent <= 12, new
    assert sent >= 3
    assert sum(len(sending.mails(name)) for name in names) >= 1


def test_an_account_sends_so_many_mails_an_hour(sending, relay):
    """What is more stays here."""
    sending.activate("joe", 'redirect "out@example.com";')
    for i in range(HOUR_MAX + 2):
        mail = simple_mail(subject="number %d" % i)
        assert codes(sending.deliver("joe", mail=mail)) == [250]
    mails = sending.mails("joe")
    assert len(relay.take()) == HOUR_MAX and len(mails) == 3
    [notice] = told(mails)
    assert b"too many messages" in notice
    sending.server.wait_log("send too many mails")
    assert not sending.client("joe").cmd(
        'SETMETADATA "" (/private/vendor/tidemark/sieve/sent NIL)').ok
    assert sending.server.admin.metrics()['tidemark_sieve_mails_total{outcome="limited"}'] == 2
    shown = sending.server.admin.checked("GET", "/accounts/joe")
    assert "forwarding-limit" in [warning["what"] for warning in shown["odd"]]
    assert [shown["sending"][key]["day"]["used"] for key in ("forwards", "account")] == [
        HOUR_MAX, 0]
    assert at_limit(sending.server.admin, "account_forwarding") == ["joe"]
    cleared = sending.server.admin.checked("DELETE", "/accounts/joe/sending")["forwards"]
    assert shown["sending"]["forwards"]["last_refused"] and not cleared["reached"]


def test_other_annotations_take_no_room_from_scripts(sending, relay):
    """Guests can fill that of a shared mailbox."""
    sending.account("kim")
    c, count = sending.client("kim"), 0
    for size in 65000, 1000, 10:
        while c.cmd(b'SETMETADATA INBOX (/shared/vendor/x/%d {%d+}\r\n%s)'
                    % (count, size, b"x" * size)).ok:
            count += 1
    assert count > 16
    sending.activate("kim", AWAY)
    for _ in range(2):
        assert codes(sending.deliver("kim@example.net", mail=simple_mail(to="kim@example.net"))) \
            == [250]
    assert len(relay.take()) == 1


@pytest.mark.parametrize("to, sender", [
    ("jürgen@example.net", "ann@example.org"), ("jürgen@example.net", "zoë@example.org"),
    ("rita@example.net", "müller@bücher.example"), ("jürgen+Urlaub@example.net", "li@例え.example")])
def test_vacation_of_addresses_with_other_letters(sending, relay, to, sender):
    """RFC 6531. The header may have them as they are, or in encoded words."""
    sending.activate(to.partition("@")[0].partition("+")[0], AWAY)
    mail = simple_mail(to=to, subject=sender, sender=sender)
    assert codes(sending.deliver(to, mail=mail, sender=sender, utf8=True)) == [250]
    [reply] = relay.take()
    local, _, domain = sender.partition("@")
    sender = "%s@%s" % (local, domain.encode("idna").decode())
    assert (reply.sender, reply.recipients) == ("", [sender])
    assert ("From: <%s>" % to).encode() in reply.data
    assert ("To: <%s>" % sender).encode() in reply.data


def test_scripts_see_addresses_with_other_letters(sending, relay):
    sending.activate("jörg", '''require ["envelope", "fileinto", "mailbox", "subaddress"];
        if allof (envelope :localpart "from" "zoë", envelope :user "to" "jörg",
                  address :is "from" "zoë@example.org") { fileinto :create "Zoë"; }
        redirect "björn@example.org";''')
    mail = simple_mail(to="jörg@example.net", sender="Zoë <zoë@example.org>")
    assert codes(sending.deliver("jörg@example.net", mail=mail, sender="zoë@example.org",
                                 utf8=True)) == [250]
    assert len(sending.mails("jörg", "Zo&AOs-")) == 1
    assert [m.recipients for m in relay.take()] == [["björn@example.org"]]


@pytest.mark.slow
def test_who_asks_where_his_mail_is_hears_that_it_was_sent_on(sending, relay):
    """ops/account show; a copy that stays here is no reason to ask."""
    for name, script in (("zoe", 'redirect "zoe@example.org";'),
                         ("zac", 'redirect "zac@example.org"; keep;')):
        sending.activate(name, script)
        to = name + "@example.net"
        assert codes(sending.deliver(to, mail=simple_mail(to=to))) == [250]
    shown = [sending.server.admin.checked("GET", "/accounts/" + name) for name in ("zoe", "zac")]
    assert [[(f["what"], f["detail"]) for f in s["filters"]] for s in shown] == [
        [("redirected", 'zoe@example.org (filter "mine", line 1)')],
        [("sent", 'zac@example.org (filter "mine", line 1)')]]
    assert "without keeping a copy" in shown[0]["odd"][0]["text"] and shown[1]["odd"] == []
