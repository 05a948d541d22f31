"""Limits on recipients, and the end of open SMTP connections."""
import itertools
import json
import os
import shutil
import subprocess

import pytest

from lib.jmap_sender import Sender, envelope
from lib.mails import simple_mail
from lib.mtac import Lookup, Policy, add_alias, add_domain, edit_config, serve_mta, tidemark
from lib.mtas import Exim, Postfix, replaced
from lib.server import ROOT, Admin, binary
from lib.smtp_relay import Relay
from lib.submissions import (FAR, at_limit, begin, check_ended_sessions, check_limit, counts,
                             delivered, forwarded, logged_in, submit)
from lib.waiting import wait_until
from tidemark.machine import Machine
from tidemark.node.shared_sections import SECTIONS_FILE, adopt_sections, offer_sections

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
NUMBERS = itertools.count()
OPTIONS = """sending: {relay: "smtp://127.0.0.1:%d", limit-smtp: true, counter-timeout: 60s,
  mails-per-day: 5, domain-mails-per-day: 8}
"""
ACCOUNT_LIMIT, DOMAIN_LIMIT = "450 4.7.1 This account", "450 4.7.1 Your domain"


class ReleasedPostfix(Postfix):
    """Has the submission services of release 0.13.0, and counts forwards like 0.14.0."""
    master_edits = ((r"^  -o \{ smtpd_end_of_data.*\n.*\n", ""), ("=submission ", "=sender "))

    def settings(self, config):
        return replaced(super().settings(config), (":destinations$", ":recipients"),
                        (r"\{ (\S+), policy_context=destinations \}", r"\1"),
                        (r"^(transport_maps|enable_original_recipient) .*", ""))


@pytest.fixture(scope="module")
def relay():
    r = Relay()
    r.start()
    yield r
    r.stop()


@pytest.fixture(scope="module")
def server(relay):
    s = serve_mta('postmaster: "%s", ' % FAR, extra=OPTIONS % relay.port).start()
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module", params=[Postfix, ReleasedPostfix, Exim])
def mta(request, server):
    with request.param(server.config) as running:
        yield running


def new_domain(server):
    """Returns its name and its two accounts."""
    domain = "d%d.example" % next(NUMBERS)
    add_domain(server.admin, domain)
    for user in "joe", "ann":
        server.admin.add("%s@%s" % (user, domain), "pw")
    return domain, "joe@" + domain, "ann@" + domain


def command(server, *words):
    done = tidemark(*words, "--admin", "127.0.0.1:%d" % server.ports["admin"],
                    "--token", os.path.join(server.data, "admin-token"))
    assert done.returncode == 0, done.stderr
    return done.stdout


def send_by_jmap(sender, count):
    """Returns the type of the error, or None."""
    recipients = ("%d@outside.example" % i for i in range(count))
    return sender.send(envelope=envelope(sender.address, *recipients)).get("type")


def test_smtp_and_jmap_share_the_limits_of_account_and_domain(server, relay):
    domain, joe, ann = new_domain(server)
    port, before = server.ports["policy"], server.admin.metrics()
    joes, anns = Sender(server, joe), Sender(server, ann)
    assert submit(port, joe, 3) == "DUNNO"
    assert [send_by_jmap(joes, n) for n in (3, 2)] == ["rateLimit", None]
    assert server.admin.checked("GET", "/accounts/" + joe)["sending"]["account"]["last_refused"]
    assert submit(port, joe).startswith(ACCOUNT_LIMIT)
    assert submit(port, ann, 4).startswith(DOMAIN_LIMIT)
    assert send_by_jmap(anns, 4) == "rateLimit"
    assert counts(server.admin, ann) == [0, 5, 0]
    assert len(relay.take()) == 1
    relay.greeting = "421 busy"
    assert send_by_jmap(anns, 3) is not None
    relay.reset()
    wait_until(lambda: counts(server.admin, ann) == [0, 5, 0])
    assert submit(port, ann, 3) == "DUNNO"
    assert joe in at_limit(server.admin, "account_sending")
    assert ann not in at_limit(server.admin, "account_sending")
    assert domain in at_limit(server.admin, "domain_sending")
    for limit in "account", "domain":
        name = 'tidemark_sending_limited_total{limit="%s"}' % limit
        assert server.admin.metrics()[name] - before[name] == 2


def test_the_commands_show_change_and_reset(server):
    domain, joe, _ = new_domain(server)
    port = server.ports["policy"]
    command(server, "account", "sending", joe, "--per-hour", "20", "--per-day", "none")
    command(server, "domain", "sending", domain, "--per-day", "30")
    assert submit(port, joe, 20) == "DUNNO"
    assert submit(port, joe).startswith(ACCOUNT_LIMIT)
    shown = command(server, "account", "show", joe)
    assert all(text in shown for text in ("sending limit is reached", "20 of 20", "20 of 30"))
    assert joe in at_limit(server.admin, "account_sending")
    command(server, "account", "sending", joe, "--reset")
    assert joe not in at_limit(server.admin, "account_sending")
    assert submit(port, joe, 10) == "DUNNO"
    assert json.loads(command(server, "domain", "show", domain))["sending"]["domain"]["reached"]


def test_a_domain_cannot_raise_its_own_limits(server, tmp_path):
    domain, joe, _ = new_domain(server)
    token = server.admin.checked("POST", "/tokens", {"name": domain, "rights": "domain:" + domain})
    (tmp_path / "token").write_text(token["token"])
    panel = Admin(server.host, server.ports["admin"], tmp_path / "token")
    assert submit(server.ports["policy"], joe, 5) == "DUNNO"
    for page, reset in ("/domains/%s/sending" % domain, 403), ("/accounts/%s/sending" % joe, 200):
        assert panel.request("PUT", page, {"day": None})[0] == 403
        assert panel.request("DELETE", page)[0] == reset
    assert counts(panel, joe) == [0, 5, 0]


def test_counts_follow_a_rename_and_end_with_a_deletion(server):
    domain, joe, _ = new_domain(server)
    assert submit(server.ports["policy"], joe, 5) == "DUNNO"
    server.admin.checked("POST", "/accounts/%s/rename" % joe, {"name": "new-" + joe})
    for name in joe, "new-" + joe:
        assert submit(server.ports["policy"], name).startswith(ACCOUNT_LIMIT)
    server.admin.checked("DELETE", "/domains/" + domain)
    wait_until(lambda: server.admin.request("GET", "/domains/%s/sending" % domain)[0] == 404)
    add_domain(server.admin, domain)
    server.admin.add(joe, "pw")
    assert counts(server.admin, joe) == [0, 0, 0]


def test_the_requests_of_a_released_exim_configuration_are_counted(server):
    _, joe, _ = new_domain(server)
    with Policy(server.ports["policy"]) as c:
        assert [c.check(policy_context="sender", sasl_username=joe, sender=sender)[:5]
                for sender in [FAR] + [joe] * 6] == ["553 5"] + ["DUNNO"] * 5 + ["450 4"]


@pytest.mark.parametrize("is_finalized", [False, True])
def test_only_jmap_is_limited_before_finalize_or_without_the_option(relay, is_finalized):
    s = serve_mta(extra=OPTIONS % relay.port)
    if is_finalized:
        edit_config(s.config, "limit-smtp: true, ", "")
    else:
        s.env["TIDEMARK_PROTOCOL"] = "9"
    s.start()
    try:
        _, joe, _ = new_domain(s)
        page = "/accounts/%s/sending" % joe
        assert submit(s.ports["policy"], joe, 100) == "DUNNO"
        assert [send_by_jmap(Sender(s, joe), n) for n in (5, 1)] == [None, "rateLimit"]
        assert len(relay.take()) == 1
        assert not s.admin.checked("GET", page)["smtp"]
        assert s.admin.request("PUT", page, {"day": 9})[0] == (200 if is_finalized else 409)
        assert s.stop() == 0
    finally:
        s.remove()


def test_a_new_cluster_has_limits_and_a_joining_node_gets_those_of_its_cluster(tmp_path):
    first, second = Machine(str(tmp_path / "1")), Machine(str(tmp_path / "2"))
    for machine in first, second:
        os.makedirs(machine.conf)
        machine.config.program = binary()
        machine.config.begin(str(tmp_path))
    assert first.config.value("sending.limit-smtp") == "true"
    edit_config(first.config.path, "per-hour: 2000", "per-hour: 77")
    offer_sections(first)
    shutil.copy(first.file(SECTIONS_FILE), second.conf)
    adopt_sections(second)
    assert second.config.value("sending.domain-mails-per-hour") == "77"


def test_a_message_does_not_wait_for_slow_counters_and_is_counted_later(relay, tmp_path):
    library = str(tmp_path / "slow_sync.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, ROOT + "/tests/measure/slow_sync.c"],
                   check=True)
    s = serve_mta(extra=OPTIONS.replace("60s", "100ms") % relay.port)
    s.env.update(LD_PRELOAD=library, SYNC_MICROSECONDS="100000",
                 ASAN_OPTIONS="verify_asan_link_order=0:exitcode=99")
    s.start()
    try:
        domain, joe, _ = new_domain(s)
        with Policy(s.ports["policy"]) as c:
            wait_until(lambda: c.may_send(joe, joe)
                       and s.admin.metrics()["tidemark_sending_unchecked_total"] > 0)
            wait_until(lambda: s.admin.checked(
                "GET", "/domains/%s/sending" % domain)["domain"]["day"]["used"] > 0)
            assert c.may_send(joe, joe)
        assert s.stop() == 0  # while the last message is being counted
    finally:
        s.remove()


@pytest.mark.parametrize("check", [check_limit, check_ended_sessions])
def test_through_a_real_mta(server, mta, check):
    check(mta, server.admin, new_domain(server)[1])


def test_aliases_forward_within_a_limit_of_their_own(server, mta):
    domain, joe, _ = new_domain(server)
    page, club, info = "/domains/%s/sending" % domain, "club@" + domain, "info@" + domain
    add_alias(server.admin, club, *("%d@outside.example" % i for i in range(4)))
    add_alias(server.admin, info, joe)
    mta.send([club], simple_mail())
    assert len(delivered(mta)) == 4
    assert [mta.rcpt(to) for to in (club.upper(), info)] == [450, 250]
    with logged_in(mta, joe) as c:
        assert begin(c, joe, club, FAR) == [450, 250]
    assert server.admin.checked("GET", page)["aliases"]["last_refused"]
    assert counts(server.admin, joe) == [0, 0, 0]
    for change in ("DELETE", page), ("PUT", page, {"day": 16}):
        server.admin.checked(*change)
        mta.send([club], simple_mail())
        assert len(delivered(mta)) == 4
    server.admin.checked("DELETE", "/domains/" + domain)
    wait_until(lambda: server.admin.request("GET", page)[0] == 404)


def test_a_message_counts_each_target_once(server, mta):
    domain, joe, _ = new_domain(server)
    add_alias(server.admin, "info@" + domain, joe, FAR)
    add_alias(server.admin, "sales@" + domain, FAR)
    mta.send(["sales@" + domain, *("info+%d@%s" % (i, domain) for i in range(20))], simple_mail())
    mta.drain()
    assert {to for mail in mta.sink.take() for to in mail.recipients} == {FAR}
    assert forwarded(server.admin, domain) == 1


def test_a_flooded_alias_leaves_room_for_the_others(server, mta):
    if type(mta) is Postfix:
        pytest.skip("counts a copy only when it leaves, as test_mail_stack.py checks")
    domain, joe, _ = new_domain(server)
    club, info = "club@" + domain, "info@" + domain
    add_alias(server.admin, club, FAR, "other@outside.example")
    add_alias(server.admin, info, joe, FAR)
    with mta.connect() as c, mta.connect() as slow:
        assert begin(slow, FAR, joe, club) == [250, 250]
        for _ in range(5):
            assert begin(c, FAR, club) == [250]
            c.rset()
        assert forwarded(server.admin, domain) == 0
        for _ in range(2):
            assert c.sendmail(FAR, [club, joe, "Club+x@" + domain], simple_mail()) == {}
        assert slow.data(simple_mail())[0] == 450
        assert begin(c, FAR, "club+y@" + domain, info, joe) == [450, 250, 250]
        assert c.data(simple_mail())[0] == 250
    with logged_in(mta, joe) as c:
        assert c.sendmail(joe, [info, joe], simple_mail()) == {}
    assert forwarded(server.admin, domain) == 6
    assert mta.rcpt("postmaster@" + domain) == 250
    delivered(mta)


def test_a_catch_all_has_one_share_among_many_aliases(server):
    domain = "many.example"
    add_domain(server.admin, domain, catch_all=["%d%s" % (i, FAR) for i in range(20)])
    server.admin.checked("PUT", "/domains/%s/sending" % domain, {"day": 40})
    with Policy(server.ports["policy"]) as c:
        def passes(state, user, instance=""):
            return c.check(protocol_state=state, recipient=user and "%s@%s" % (user, domain),
                           instance=instance) == "DUNNO"

        assert all(passes("RCPT", "x%d" % i, "1.a") for i in range(30))
        assert passes("END-OF-MESSAGE", "", "1.a")
        for i in range(18):
            add_alias(server.admin, "a%d@%s" % (i, domain), FAR)
            assert passes("END-OF-MESSAGE", "a%d" % i) and not passes("RCPT", "y")
    assert forwarded(server.admin, domain) == 38
    assert at_limit(server.admin, "alias_sending").count("*@" + domain) == 1


def test_rcpt_allows_for_the_earlier_recipients_of_its_message(server):
    domain, _, _ = new_domain(server)
    for i in range(4):
        add_alias(server.admin, "a%d@%s" % (i, domain),
                  *("%d.%d%s" % (i, n, FAR) for n in range(3)))
    with Policy(server.ports["policy"]) as c:
        assert [c.check(protocol_state="RCPT", recipient="a%d@%s" % (i, domain), instance="1.a")[:3]
                for i in (0, 1, 2, 2, 0)] == ["DUN", "DUN", "450", "450", "DUN"]
        assert c.check(protocol_state="END-OF-MESSAGE", instance="1.a") == "DUNNO"
    assert forwarded(server.admin, domain) == 6


def test_an_alias_has_its_share_before_finalize(relay):
    s = serve_mta(extra=OPTIONS % relay.port)
    s.env["TIDEMARK_PROTOCOL"] = "10"
    s.start()
    try:
        add_domain(s.admin, "old.example", catch_all=[FAR])
        with Policy(s.ports["policy"]) as c:
            assert [c.check(protocol_state="END-OF-MESSAGE", recipient="x@old.example")[:3]
                    for _ in range(5)] == ["DUN"] * 4 + ["450"]
        assert forwarded(s.admin, "old.example") == 4 and s.stop() == 0
    finally:
        s.remove()


def test_a_forward_address_is_valid_only_on_the_way_out(server):
    domain, joe, _ = new_domain(server)
    add_alias(server.admin, "out@" + domain, FAR)
    with Lookup(server.ports["lookup"]) as maps, Policy(server.ports["policy"]) as c:
        address = maps.get("destinations", "Out+x@" + domain).removeprefix("OK ")
        assert maps.get("targets", address) == "OK " + FAR
        assert [c.check(protocol_state="RCPT", policy_context=context, recipient=to)[:3]
                for context, to in (("destinations", address), ("forward", joe),
                                    ("forward", "." + address), ("queue", address),
                                    ("forward", address))] == ["550", "550", "550", "450", "DUN"]
    assert forwarded(server.admin, domain) == 1


def test_a_waiting_copy_stays_while_its_domain_is_suspended(server):
    domain, _, _ = new_domain(server)
    add_domain(server.admin, "mirror-" + domain, alias_of=domain)
    add_alias(server.admin, "out@" + domain, FAR)
    with Lookup(server.ports["lookup"]) as maps, Policy(server.ports["policy"]) as c:
        copies = [maps.get("destinations", name + domain).removeprefix("OK ")
                  for name in ("out@", "out@mirror-")]

        def answers() -> set[str]:
            return {c.check(protocol_state="RCPT", policy_context="forward", recipient=to)[:9]
                    for to in copies}
        for mail in "accept", "reject":
            server.admin.checked("POST", "/domains/%s/suspend" % domain, {"mail": mail})
            wait_until(lambda: answers() == {"450 4.2.1"})
            for name in domain, "mirror-" + domain:
                server.admin.checked("DELETE", "/domains/%s/sending" % name)
            assert answers() == {"450 4.2.1"} and forwarded(server.admin, domain) == 0
            server.admin.checked("POST", "/domains/%s/resume" % domain)
            wait_until(lambda: answers() == {"DUNNO"})


def test_a_restart_neither_ends_nor_revives_a_connection(server, mta):
    _, joe, ann = new_domain(server)
    with logged_in(mta, joe) as intruder, logged_in(mta, ann) as innocent:
        server.admin.checked("POST", "/accounts/%s/kick" % joe)
        assert server.stop() == 0
        server.start()
        assert begin(intruder, joe, FAR) == [421]
        assert begin(innocent, ann, FAR) == [250]
        if not isinstance(mta, ReleasedPostfix):
            server.kill()
            server.start()
            assert innocent.data(simple_mail())[0] == 421
