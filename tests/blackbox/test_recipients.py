"""Who receives a message: bound addresses, suspended targets, the postmaster, and what depends on
the original recipient. tests/cluster/test_mta.py has the queues of real MTAs."""
import itertools
import signal
from urllib.parse import quote

import pytest

from lib import imapc
from lib.jmap_sender import new_sender
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.mtac import Lookup, Policy, add_alias, add_domain, edit_config, serve_mta, tidemark
from lib.smtp_relay import Relay
from lib.waiting import wait_until
from sieve_scripts import NEEDS_SIEVE

NUMBERS = itertools.count()
MISSING = "NOTFOUND "
SCRIPT = """require ["vacation", "editheader"];
if header "Subject" "edited" { addheader "X-Edited" "yes"; }
if header "Subject" "closed" { vacation "Closed."; }
if header "Subject" "desk" { vacation :from "desk@hoster.example" "Closed."; }
"""
pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def s():
    server = serve_mta()
    server.relay = Relay()
    server.relay.start()
    with open(server.path("global.sieve"), "w") as f:
        f.write(SCRIPT)
    with open(server.config, "a") as f:
        f.write('sieve: {enabled: true, before: "%s"}\nsending: {relay: "smtp://127.0.0.1:%d"}\n' %
                (server.path("global.sieve"), server.relay.port))
    yield server.start()
    assert server.stop() == 0, server.log_tail()
    server.relay.stop()
    server.remove()


def new_domain(s, *users):
    """Returns the domain, and then its accounts."""
    domain = "d%d.example" % next(NUMBERS)
    add_domain(s.admin, domain)
    for user in users:
        s.admin.add(user + "@" + domain, "pw")
    return [domain, *(user + "@" + domain for user in users)]


def look_up(s, table, key):
    with Lookup(s.ports["lookup"]) as c:
        return c.get(table, key)


def action(s, **attributes):
    with Policy(s.ports["policy"]) as c:
        return c.check(**attributes).split()[0]


def bind(s, address):
    status, targets = look_up(s, "recipients", address).split(" ", 1)
    assert status == "OK"
    return targets.split(",")


def deliver(s, recipients, first="NOOP", **mail):
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        m.okay(first)
        accepted, stored = m.deliver(recipients, simple_mail(**mail))
        return stored[0].code if accepted[0].code == 250 else accepted[0].code


def inbox(s, name):
    with imapc.Client(s.host, s.ports["imap"]) as c:
        c.okay("LOGIN ", imapc.Lit(name.encode()), " pw")
        c.select()
        return [items["BODY[]"].decode() for _, items in c.okay("UID FETCH 1:* BODY[]").fetches()]


def run(s, *command):
    """Returns the warnings."""
    done = tidemark(*command, "--admin", "127.0.0.1:%d" % s.ports["admin"])
    assert done.returncode == 0, done.stderr
    return done.stderr


def suspend(s, domain, mail):
    s.admin.checked("POST", "/domains/%s/suspend" % domain, {"mail": mail})
    wait_until(lambda: action(s, recipient="joe@" + domain) != "DUNNO")


# ---- bound addresses

@pytest.mark.parametrize("user", ["joe", "jürgen=x"])
def test_a_bound_address_follows_its_account_and_no_other(s, user):
    domain, old = new_domain(s, user)
    new, used = "new@" + domain, "%s+Lists@%s" % (user, domain)
    bound = bind(s, used)
    assert deliver(s, bound) == 250
    assert run(s, "account", "rename", old, new, "--release") == ""
    s.admin.add(old, "pw")
    assert deliver(s, bound) == 250 and inbox(s, old) == []
    first, second = inbox(s, new)
    assert "Delivered-To: " + used in first and "X-Original-To" not in first
    assert "X-Original-To: %s\r\nDelivered-To: new+Lists@%s" % (used, domain) in second
    assert ".invalid" not in first + second
    assert deliver(s, bind(s, old)) == 250 and len(inbox(s, old)) == 1
    s.admin.delete(new)
    s.admin.delete(quote(old))
    s.admin.add(old, "pw")
    assert deliver(s, bound) == 550


def test_a_copy_that_waits_for_space_is_traced_as_one_deferred_message(s):
    _, joe = new_domain(s, "joe")
    page, mail = "/accounts/" + joe, simple_mail(body="0123456789\r\n" * 1000)
    s.admin.checked("PUT", page + "/quota", {"storage": 10240})
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        assert m.deliver(bind(s, joe), mail)[1][0].code == 452
        wait_until(lambda: s.admin.checked("GET", page + "/trace")["mails"])
        s.admin.checked("PUT", page + "/quota", {"storage": None})
        assert m.deliver(bind(s, joe), mail)[1][0].code == 250
    traced, = s.admin.checked("GET", page + "/trace")["mails"]
    assert [step["text"].split()[0] for step in traced["steps"]] == ["deferred:", "arrived"]


def test_a_bound_address_is_valid_only_in_the_queue(s):
    domain, joe = new_domain(s, "joe")
    bound, = bind(s, joe)
    add_alias(s.admin, "in@" + domain, bound, bound.replace("@", "%") + "@localhost")
    for table, key in itertools.product(("mailboxes", "aliases", "recipients", "senders"),
                                        (bound, "in@" + domain)):
        assert look_up(s, table, key) == MISSING
    assert action(s, recipient=bound) == action(s, recipient=joe, sender=bound) == "550"
    assert action(s, recipient=bound, policy_context="queue") == "DUNNO"
    # "DQpY" is CR LF X.
    for fields in "", ".k=", ".x=", ".oDQpY=", ".dDQpY=", ".o_w=", ".k!=", "9" * 30 + "=":
        assert deliver(s, [bound.replace("=", fields)]) == 550
    assert inbox(s, joe) == []


def test_nothing_is_bound_before_the_cluster_is_finalized():
    old = serve_mta()
    old.env["TIDEMARK_PROTOCOL"] = "9"
    try:
        domain, joe = new_domain(old.start(), "joe")
        add_alias(old.admin, "info@" + domain, joe)
        assert bind(old, "info@" + domain) == [joe] and look_up(old, "recipients", joe) == MISSING
    finally:
        assert old.stop() == 0
        old.remove()


def test_the_owner_of_a_catch_all_sees_the_address_but_others_do_not(s):
    _, joe, ann = new_domain(s, "joe", "ann")
    add_domain(s.admin, "all.example", catch_all=[joe])
    assert deliver(s, bind(s, "shop@all.example")) == 250
    assert deliver(s, bind(s, "blind@all.example") + bind(s, ann)) == 250
    assert "X-Original-To: shop@all.example\r\n" in inbox(s, joe)[0]
    assert "X-Original-To: blind@all.example\r\n" in inbox(s, joe)[1]
    assert deliver(s, bind(s, "blind@all.example") + bind(s, ann), subject="edited") == 250
    assert "X-Edited: yes" in inbox(s, joe)[2]
    assert inbox(s, joe)[2].count("X-Original-To: blind@all.example\r\n") == 1
    assert not any("blind@" in mail for mail in inbox(s, ann))
    trace = str(s.admin.checked("GET", "/accounts/%s/trace" % joe))
    assert "shop@all.example" in trace and "blind@all.example" in trace and ".invalid" not in trace


def test_an_alias_that_lmtp_expands_is_shown_despite_a_second_recipient(s):
    domain, joe, ann = new_domain(s, "joe", "ann")
    add_alias(s.admin, "info@" + domain, joe)
    add_domain(s.admin, "any." + domain, catch_all=[joe])
    for address in "info@" + domain, "shop@any." + domain:
        assert deliver(s, [address]) == 250 and deliver(s, [ann, address]) == 250
        assert deliver(s, [ann, address], subject="edited") == 250
        alone, *with_ann = inbox(s, joe)[-3:]
        assert "Delivered-To: " + address in alone and "X-Original-To" not in alone
        assert [mail.count("X-Original-To: %s\r\n" % address) for mail in with_ann] == [1, 1]
    assert not any("X-Original-To" in mail for mail in inbox(s, ann))


# ---- suspensions

def test_a_suspension_defers_what_the_mta_has_accepted(s):
    domain, joe = new_domain(s, "joe")
    bound = bind(s, joe)
    suspend(s, domain, "reject")
    assert deliver(s, [joe]) == 550
    assert deliver(s, bound) == deliver(s, [joe], "XFORWARD ADDR=192.0.2.1") == 450


def test_a_suspended_member_does_not_defer_a_list(s):
    (ours, ann), (theirs, joe) = new_domain(s, "ann"), new_domain(s, "joe")
    add_alias(s.admin, "info@" + theirs, joe)
    add_alias(s.admin, "list@" + ours, joe, "info@" + theirs, ann)
    add_alias(s.admin, "only@" + ours, joe)
    suspend(s, theirs, "defer")
    assert [action(s, recipient=name + ours) for name in ("list@", "only@")] == ["DUNNO", "450"]
    assert [deliver(s, [target]) for target in bind(s, "list@" + ours)] == [450, 250]
    assert look_up(s, "aliases", "list@" + ours) == "OK %s,%s" % (joe, ann)
    assert look_up(s, "aliases", "only@" + ours).startswith("TEMP ")
    assert deliver(s, ["list@" + ours]) == 250


# ---- vacation replies

def author_of_reply(s, rcpt, to, subject="hello"):
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<s%d@far.example>" % next(NUMBERS))
        m.okay("RCPT TO:" + rcpt)
        m.okay("DATA")
        m.okay(simple_mail(subject, to=to) + b".")
    return "".join(line[5:].strip(" <>") for mail in s.relay.take()
                   for line in mail.data.decode().splitlines() if line.startswith("From:"))


def test_vacation_answers_mail_to_an_alias(s):
    domain, = new_domain(s)
    joe, info = "joe@" + domain, "info@" + domain
    new_sender(s, joe).call("VacationResponse/set",
                            update={"singleton": {"isEnabled": True, "textBody": "Away."}})
    add_alias(s.admin, info, joe)
    for rcpt in "<%s>" % bind(s, info)[0], "<%s> ORCPT=rfc822;%s" % (joe, info):
        assert author_of_reply(s, rcpt, info) == author_of_reply(s, rcpt, info, "closed") == info
        assert author_of_reply(s, rcpt, info, "desk") == "desk@hoster.example"
        assert author_of_reply(s, rcpt, "list@far.example") == ""
    for local, subject in itertools.product(("ceo", "CEO", '"ceo"'), ("hello", "closed")):
        assert author_of_reply(s, "<%s> ORCPT=rfc822;%s@Bank.example" % (joe, local),
                               "ceo@bank.example", subject) == joe


# ---- domains

def test_every_domain_has_a_postmaster(s):
    (_, admin), (domain, joe) = new_domain(s, "admin"), new_domain(s, "joe")
    postmaster = "PostMaster@" + domain
    assert bind(s, postmaster) == ["postmaster@localhost"]
    edit_config(s.config, "\nlmtp: {", "\nlmtp: {postmaster: %s, " % admin)
    s.process.send_signal(signal.SIGHUP)
    wait_until(lambda: look_up(s, "mailboxes", postmaster) == "OK " + admin)
    assert deliver(s, [postmaster]) == deliver(s, ["Postmaster"]) == 250
    assert len(inbox(s, admin)) == 2
    assert look_up(s, "senders", postmaster) == MISSING
    assert look_up(s, "recipients", "postmaster@far.example") == MISSING
    assert s.admin.checked("GET", "/domains/" + domain)["aliases"] == 0
    add_alias(s.admin, postmaster, joe)
    assert look_up(s, "mailboxes", postmaster) == "OK " + joe


def test_sender_addresses_end_with_their_domain(s):
    _, joe = new_domain(s, "joe")
    sold, page = "xn--bcher-kva.example", "/accounts/%s/addresses" % joe
    assigned = {"addresses": ["*@bücher.example", "a@sub." + sold, "b@" + sold]}
    s.admin.checked("PUT", page, assigned)
    add_domain(s.admin, sold)
    assert s.admin.checked("GET", page) == assigned
    for change in ("DELETE", "/domains/" + sold), ("POST", "/domains", {"name": sold}):
        s.admin.checked("PUT", page, assigned)
        s.admin.checked(*change)
        wait_until(lambda: s.admin.checked("GET", page) == {"addresses": ["a@sub." + sold]})
        wait_until(lambda: "deleting" not in str(s.admin.checked("GET", "/domains")))
        with Policy(s.ports["policy"]) as c:
            assert not c.may_send(joe, "b@" + sold)


def test_the_commands_warn_of_an_unknown_domain(s):
    assert run(s, "account", "add", "eva@example.org", "--no-password") == ""
    for command in (("account", "add", "eva@bakrey.test", "--no-password"),
                    ("account", "rename", "eva@example.org", "eve@bakrey.test"),
                    ("alias", "add", "info@bakrey.test", "eva@example.org")):
        assert "the domain bakrey.test does not exist" in run(s, *command)
