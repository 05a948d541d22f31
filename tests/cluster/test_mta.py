"""A hosted service: a cluster behind a real Postfix and a real Exim, as `tidemark mta` configures
them. Every test checks the sink, so a bounce to the forged sender fails it."""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
import signal
import smtplib
import tempfile
import threading

import pytest

from lib import clusters, submissions
from lib.imapc import insecure_tls
from lib.mails import simple_mail
from lib.mtac import (SERVICES, Lookup, Policy, Sasl, add_alias, add_domain, edit_config, fill,
                      mta_section)
from lib.mtas import USER, Exim, Postfix
from lib.ports import free_ports
from lib.standbys import Link
from lib.waiting import wait_until

pytestmark = pytest.mark.ci

NUMBERS = itertools.count()
FAR = "far@outside.example"
MTAS = {"postfix": Postfix, "exim": Exim, "exim-dovecot": functools.partial(Exim, build="heavy")}


class Service:
    """Three nodes, of which node 1 serves the MTA."""

    def __init__(self, cluster, folder):
        self.cluster, self.admin = cluster, cluster.admin(1)
        self.config = os.path.join(cluster.dir, "node1", "tidemarkd.yaml")
        self.ports = dict(zip(SERVICES, free_ports(3)), lmtp=cluster.port(1, "lmtp"))
        script = os.path.join(folder, "global.sieve")
        with open(script, "w") as f:
            f.write('require ["envelope", "variables", "editheader"];\n'
                    'if envelope :matches "to" "*" { addheader "X-To" "${1}"; }\n')
        with open(self.config, "a") as f:
            f.write(mta_section(self.ports, ', sasl-socket: "%s/sasl"' % folder) +
                    'hostname: mx.hoster.example\nsieve: {enabled: true, before: "%s"}\n' % script)
            f.write("sending: {limit-smtp: true, counter-timeout: 60s}\n")
        edit_config(self.config, "\nlmtp: {",
                    "\nlmtp: {announce-dsn: true, postmaster: root@hq.example, ")
        cluster.kill(1)
        cluster.start(1)

    def domain(self, **settings):
        name = "d%d.example" % next(NUMBERS)
        add_domain(self.admin, name, **settings)
        return name

    def accounts(self, domain, *users):
        for user in users:
            self.admin.add("%s@%s" % (user, domain), "pw")
        return ["%s@%s" % (user, domain) for user in users]

    def rename(self, old, new):
        self.admin.checked("POST", "/accounts/%s/rename" % old, {"name": new})
        self.admin.checked("DELETE", "/former-names/" + old)

    def set_quota(self, name, storage):
        self.admin.checked("PUT", "/accounts/%s/quota" % name, {"storage": storage})

    def inbox(self, name):
        c = self.cluster.connect(self.cluster.up()[0], clusters.Account(name, "pw", None), "INBOX")
        return [items["BODY[]"] for _, items in c.okay("FETCH 1:* BODY.PEEK[]").fetches()
                ] if c.mirror.exists else []


@pytest.fixture(scope="module")
def service():
    cluster = clusters.Cluster()
    try:
        with tempfile.TemporaryDirectory(prefix="tidemark-mta-") as folder:
            os.chmod(folder, 0o755)  # Exim must reach the socket.
            yield Service(cluster, folder)
        assert cluster.complaints() == []
    finally:
        cluster.end()


@pytest.fixture(scope="module", params=["postfix", "exim",
                                        pytest.param("exim-dovecot", marks=pytest.mark.slow)])
def running_mta(request, service):
    service.cluster.heal()
    with MTAS[request.param](service.config) as mta:
        yield mta


@pytest.fixture
def mta(running_mta, service):
    service.cluster.heal()
    start = len(running_mta.log())
    yield running_mta
    print(running_mta.log()[start:])
    running_mta.drain()
    assert running_mta.sink.take() == []


def forwarded(mta):
    mta.drain()
    return sorted((mail.sender, *mail.recipients) for mail in mta.sink.take())


@pytest.mark.slow
def test_each_message_arrives_once_while_nodes_are_killed(service: Service) -> None:
    """Each node in turn dies just as it confirms a delivery, and Postfix retries on another."""
    cluster, count = service.cluster, 20
    cluster.heal()
    names = service.accounts(service.domain(), "a", "b", "c")
    target, is_armed, has_lost_reply = [0], threading.Event(), threading.Event()
    confirmations = itertools.count(1)

    def loses_reply(piece: bytes) -> bool:
        if not is_armed.is_set() or b"delivered" not in piece or next(confirmations) % 4 != 0:
            return False
        is_armed.clear()
        victim, target[0] = target[0], cluster.others(target[0])[0]
        cluster.kill(victim)
        has_lost_reply.set()
        return True

    link = Link(lambda: cluster.port(target[0], "lmtp"))
    link.breaks_at, link.allowance = loses_reply, 0
    target[0] = 1
    with contextlib.closing(link), Postfix(
            service.config, "virtual_transport = lmtp:inet:%s\n" % link.address) as mta:
        for victim in cluster.ids():
            link.allowance = 0  # The messages wait in the queue.
            for i in range(count):
                mta.send(names, simple_mail(subject="%d-%d" % (victim, i),
                                            body=("x" * 98 + "\r\n") * (1 + i % 5 // 4 * 2000)))
            target[0] = victim
            is_armed.set()
            link.allowance = float("inf")
            wait_until(lambda: has_lost_reply.is_set() or mta.retry(), limit=120, step=0.2)
            has_lost_reply.clear()
            if victim != 1:  # Without its lookups, Postfix delivers nothing.
                mta.drain()
            cluster.heal()
            mta.drain()
        assert "message may be sent more than once" in mta.log() and mta.sink.take() == []
    sent = sorted(b"%d-%d" % (victim, i) for victim in cluster.ids() for i in range(count))
    for name in names:
        assert sorted(re.findall(rb"Subject: (\S+)", b"".join(service.inbox(name)))) == sent


def login_code(mta, name, password, source=USER):
    with contextlib.closing(mta.connect_for_submission(source)) as c:
        c.user, c.password = name, password
        try:
            return c.auth("PLAIN", c.auth_plain)[0]
        except smtplib.SMTPAuthenticationError as e:
            return e.smtp_code


@pytest.mark.slow
def test_recipients_are_refused_before_the_message(service, mta):
    domain = service.domain()
    new = "new@" + domain
    assert mta.rcpt(new) == 550
    joe, full, _ = service.accounts(domain, "joe", "full", "new")
    assert mta.rcpt(new) == 250
    service.admin.delete(new)
    fill(service, full)
    add_alias(service.admin, "tofull@" + domain, full)
    service.admin.checked("PUT", "/accounts/%s/quota" % joe, {"storage": 102400})
    assert [mta.rcpt(to) for to in (new, full, "tofull@" + domain)] == [550] * 3
    assert [mta.rcpt(joe, "SIZE=%d" % size) for size in (1000, 500000)] == [250, 550]
    with mta.connect() as c:
        c.mail("forged@victim.example")  # without its size
        assert c.rcpt(joe)[0] == 250
        assert c.data(simple_mail(body=("x" * 98 + "\r\n") * 2000))[0] == 550
    assert mta.rcpt(FAR) // 100 == mta.rcpt("demo@outside.example") // 100 == 5


@pytest.mark.slow
def test_aliases_and_a_catch_all(service, mta):
    domain = service.domain()
    joe, ann = service.accounts(domain, "joe", "ann")
    other = service.domain(catch_all=[ann])
    own, = service.accounts(other, "own")
    add_alias(service.admin, "team@" + domain, joe, ann, FAR)
    add_alias(service.admin, "away@" + domain, "|other@outside.example")
    mta.send(["Team@" + domain, joe], simple_mail("to the team"))
    for to in "away@" + domain, "anything@" + other, "own+x@" + other:
        mta.send([to], simple_mail())
    assert forwarded(mta) == [("forged@victim.example", FAR),
                              ("forged@victim.example", "|other@outside.example")]
    assert [len(service.inbox(name)) for name in (joe, ann, own)] == [1, 2, 1]
    assert any(b"X-To: anything@" in message and b"X-Original-To: anything@" in message
               for message in service.inbox(ann))


def test_a_long_line_is_delivered_and_forwarded(service, mta):
    domain = service.domain()
    joe, = service.accounts(domain, "joe")
    add_alias(service.admin, "team@" + domain, joe, FAR)
    mta.send(["team@" + domain], simple_mail(body="~" * 1200 + "\r\n"))
    assert forwarded(mta) == [("forged@victim.example", FAR)]
    assert [message.count(b"~") for message in service.inbox(joe)] == [1200]


def test_an_alias_to_international_domains(service, mta):
    domain = service.domain()
    add_domain(service.admin, "bücher." + domain)
    eva, = service.accounts("bücher." + domain, "eva")
    add_alias(service.admin, "books@" + domain, eva, "far@münchen.example")
    mta.send(["books@" + domain], simple_mail())
    assert forwarded(mta) == [("forged@victim.example", "far@xn--mnchen-3ya.example")]
    assert len(service.inbox("eva@xn--bcher-kva." + domain)) == 1


@pytest.mark.slow
def test_an_accepted_copy_waits_for_space(service, mta):
    domain = service.domain()
    joe, full = service.accounts(domain, "joe", "full")
    fill(service, full)
    add_alias(service.admin, "team@" + domain, joe, full)
    mta.send(["team@" + domain], simple_mail())
    wait_until(lambda: any(full in line and "defer" in line for line in mta.log().splitlines()))
    service.admin.checked("PUT", "/accounts/%s/quota" % full, {"storage": None})
    mta.drain()
    assert len(service.inbox(joe)) == 1 and len(service.inbox(full)) == 2


def wait_for_deferral(mta, name, why=""):
    wait_until(lambda: any(name in line and "defer" in line and why in line
                           for line in mta.log().splitlines()) or mta.retry(), step=0.2)


def queue_for(service, mta, name, *addresses):
    """Sends a message to each address. It is accepted, but too large for the account `name`."""
    service.set_quota(name, 10240)
    for address in addresses:
        with mta.connect() as c:
            c.mail("forged@victim.example")
            assert c.rcpt(address)[0] == c.rcpt(*service.accounts(service.domain(), "cc"))[0] == 250
            assert c.data(simple_mail(body="0123456789\r\n" * 1000))[0] == 250
    wait_for_deferral(mta, name)


def test_queued_mail_follows_its_account_through_a_swap(service, mta):
    domain = service.domain()
    joe, ann = service.accounts(domain, "joe", "ann")
    add_alias(service.admin, "info@" + domain, joe)
    used = [joe, "Joe+Lists@" + domain, "info@" + domain, "x@" + service.domain(catch_all=[joe])]
    queue_for(service, mta, joe, *used)
    for old, new in (joe, "spare@" + domain), (ann, joe), ("spare@" + domain, ann):
        service.rename(old, new)
    service.set_quota(ann, None)
    mta.drain()
    assert service.inbox(joe) == [] and len(service.inbox(ann)) == len(used)
    text = b"".join(service.inbox(ann)).decode()
    assert all("X-To: " + address in text for address in used) and ".invalid" not in text


@pytest.mark.slow
def test_queued_mail_outlives_the_former_domain_of_its_account(service, mta):
    domain, new = service.domain(), "joe@" + service.domain()
    joe, = service.accounts(domain, "joe")
    queue_for(service, mta, joe, joe)
    service.rename(joe, new)
    service.admin.checked("DELETE", "/domains/" + domain)
    with Lookup(service.ports["lookup"]) as c:
        wait_until(lambda: c.get("domains", domain) == "NOTFOUND ")
    if isinstance(mta, Postfix):
        wait_until(lambda: "orig_id=" in mta.log() or mta.requeue(), step=1)
    service.set_quota(new, None)
    wait_until(lambda: service.inbox(new) or mta.retry(), step=0.2)


@pytest.mark.slow
def test_queued_mail_never_reaches_a_later_account(service, mta):
    joe, = service.accounts(service.domain(), "joe")
    queue_for(service, mta, joe, joe)
    service.admin.delete(joe)
    service.admin.add(joe, "pw")
    wait_until(lambda: mta.sink.mails or mta.retry(), step=0.2)
    bounce, = mta.sink.take()
    assert bounce.recipients == ["forged@victim.example"] and service.inbox(joe) == []


def check_suspensions(service, mta):
    rejecting, deferring, active = (service.domain() for _ in range(3))
    joe, ann, eva = (service.accounts(domain, "u")[0] for domain in (rejecting, deferring, active))
    add_alias(service.admin, "list@" + active, ann, eva)
    queue_for(service, mta, joe, joe)
    for domain, mail in (rejecting, "reject"), (deferring, "defer"):
        service.admin.checked("POST", "/domains/%s/suspend" % domain, {"mail": mail})
    wait_until(lambda: (mta.rcpt(joe), mta.rcpt(ann)) == (550, 450), step=0.2)
    mta.send(["list@" + active], simple_mail())
    for name in joe, ann:
        wait_for_deferral(mta, name, "suspended")
    wait_until(lambda: service.inbox(eva), step=0.2)
    for domain in rejecting, deferring:
        service.admin.checked("POST", "/domains/%s/resume" % domain, {})
    service.set_quota(joe, None)
    assert forwarded(mta) == []
    assert [len(service.inbox(name)) for name in (joe, ann, eva)] == [1, 1, 1]


def test_accepted_mail_waits_for_the_end_of_a_suspension(service, mta):
    check_suspensions(service, mta)


def test_postfix_with_the_aliases_map_also_waits(service):
    service.cluster.heal()
    with Postfix(service.config, "virtual_alias_maps = socketmap:inet:127.0.0.1:%d:aliases\n" %
                 service.ports["lookup"]) as mta:
        check_suspensions(service, mta)


def test_clients_cannot_use_a_bound_address(service, mta):
    joe, = service.accounts(service.domain(), "joe")
    with Lookup(service.ports["lookup"]) as c:
        bound = c.get("recipients", joe).removeprefix("OK ")
    assert mta.rcpt(bound) == 550
    assert mta.rcpt(bound.replace("@", "%") + "@mx.hoster.example") // 100 == 5
    with mta.connect_for_submission() as c, pytest.raises(smtplib.SMTPRecipientsRefused):
        c.login(joe, "pw")
        c.sendmail(joe, [bound], simple_mail())


@pytest.mark.slow
def test_long_addresses_are_delivered(service, mta):
    domain = service.domain()
    joe, = service.accounts(domain, "joe")
    lengths = 70, 85, *range(160, 165), 225
    for length in lengths:
        mta.send(["joe+%s@%s" % ("x" * length, domain)], simple_mail())
    assert forwarded(mta) == [] and len(service.inbox(joe)) == len(lengths)


@pytest.mark.slow
def test_the_postmaster(service, mta):
    for to in "postmaster@" + service.domain(), "Postmaster":
        mta.send([to], simple_mail())
    assert forwarded(mta) == [("forged@victim.example", "root@hq.example")] * 2


@pytest.mark.slow
def test_logins(service, mta):
    joe, = service.accounts(service.domain(), "joe")
    assert [login_code(mta, joe, password) for password in ("wrong", "pw")] == [535, 235]
    service.admin.checked("PUT", "/accounts/%s/access" % joe, {"networks": ["127.0.0.9"]})
    assert [login_code(mta, joe, "pw", source) for source in (USER, "127.0.0.9")] == [535, 235]
    service.admin.checked("PUT", "/accounts/%s/access" % joe, {"networks": []})
    service.admin.passwd(joe, "${run{x}}\\ :^$1")
    for mechanism, initial in itertools.product(("plain", "login"), (False, True)):
        with smtplib.SMTP_SSL("127.0.0.1", mta.submissions, "client.example",
                              context=insecure_tls(), timeout=120) as c:
            c.ehlo()
            assert c.docmd("AUTH", "LOGIN")[0] == 334 and c.docmd("*")[0] == 501
            c.user, c.password = joe, "${run{x}}\\ :^$1"
            c.auth(mechanism.upper(), getattr(c, "auth_" + mechanism), initial_response_ok=initial)
    for port in mta.smtp, mta.submission:
        with mta.connect(port) as c:
            assert not c.has_extn("auth")
    with mta.connect_for_submission() as c, pytest.raises(smtplib.SMTPRecipientsRefused):
        c.sendmail(joe, [FAR], simple_mail())


@pytest.mark.slow
def test_senders(service, mta):
    domain = service.domain()
    joe, ann = service.accounts(domain, "joe", "ann")
    other = service.domain(catch_all=[joe])
    add_alias(service.admin, "info@" + domain, joe)
    service.admin.checked("PUT", "/accounts/%s/addresses" % joe, {"addresses": ["a@own.example"]})
    allowed = sorted([joe, "info@" + domain, "joe+x@" + domain, "a@own.example", ""])
    with mta.connect_for_submission() as c:
        c.login(joe.upper(), "pw")
        for sender in allowed:
            c.sendmail(sender, [FAR], simple_mail())
        for sender in ann, "x@" + other, "ceo@bank.example":
            with pytest.raises(smtplib.SMTPRecipientsRefused, match="553"):
                c.sendmail(sender, [FAR], simple_mail())
    assert forwarded(mta) == [(sender, FAR) for sender in allowed]


@pytest.mark.slow
@pytest.mark.parametrize("check", [submissions.check_limit, submissions.check_ended_sessions])
def test_submissions(service, mta, check):
    joe, = service.accounts(service.domain(), "joe")
    check(mta, service.cluster.admin(2), joe)


@pytest.mark.slow
def test_a_renamed_account(service, mta):
    domain = service.domain()
    old, = service.accounts(domain, "old")
    new = "new@" + domain
    add_alias(service.admin, "info@" + domain, old)
    service.admin.checked("POST", "/accounts/%s/rename" % old, {"name": new})
    for to in old, new, "info@" + domain:
        mta.send([to], simple_mail())
    with mta.connect_for_submission() as c:
        c.login(old, "pw")
        for sender in old, new:
            c.sendmail(sender, [new], simple_mail())
    mta.drain()
    assert len(service.inbox(new)) == 5


@pytest.mark.slow
@pytest.mark.parametrize("mail, code", [("accept", 250), ("defer", 450), ("reject", 550)])
def test_a_suspended_domain(service, mta, mail, code):
    domain = service.domain()
    joe, = service.accounts(domain, "joe")
    team, away = "team@" + domain, "away@" + domain
    add_alias(service.admin, team, joe, FAR)
    add_alias(service.admin, away, FAR)
    with mta.connect_for_submission() as c:
        c.login(joe, "pw")
        service.admin.checked("POST", "/domains/%s/suspend" % domain, {"mail": mail})
        wait_until(lambda: login_code(mta, joe, "pw") == 535 and mta.rcpt(away) != 250, step=0.2)
        with pytest.raises(smtplib.SMTPRecipientsRefused):
            c.sendmail(joe, [FAR], simple_mail())
    assert mta.rcpt(joe) == mta.rcpt(team) == code
    if code == 250:
        mta.send([team], simple_mail())


@pytest.mark.slow
def test_no_message_is_lost_or_refused_when_a_leader_dies(service, mta):
    cluster, domain = service.cluster, service.domain()
    cluster.wait_spread()
    names = service.accounts(domain, *("u%d" % i for i in range(12)))
    leaders = {name: service.admin.checked("GET", "/cluster/owner/" + name)["leader"]
               for name in names}
    joe = next(name for name in names if leaders[name] != 1)
    add_alias(service.admin, "all@" + domain, *names, FAR)
    for i in range(6):
        mta.send(["all@" + domain], simple_mail("number %d" % i))
        if i == 2:
            cluster.kill(leaders[joe])
            assert login_code(mta, joe, "pw") in (235, 454, 435)
    assert forwarded(mta) == [("forged@victim.example", FAR)] * 6
    for name in names:
        messages = service.inbox(name)
        assert [sum(b"number %d" % i in m for m in messages) for i in range(6)] == [1] * 6


@pytest.mark.slow
def test_everything_is_deferred_while_the_node_is_down(service, mta):
    joe, = service.accounts(service.domain(), "joe")
    with contextlib.closing(mta.connect_for_submission()) as c:
        c.user, c.password = joe, "pw"
        service.cluster.kill(1)
        with pytest.raises(smtplib.SMTPAuthenticationError) as refused:
            c.auth("PLAIN", c.auth_plain)
    assert refused.value.smtp_code == (454 if isinstance(mta, Postfix) else 435)
    assert mta.rcpt(joe) == 451
    service.cluster.heal()
    wait_until(lambda: mta.rcpt(joe) == 250, step=0.2)


@pytest.mark.slow
def test_an_unavailable_partition_is_never_unknown(service):
    cluster = service.cluster
    cluster.heal()
    joe, = service.accounts(service.domain(), "joe")
    cluster.etcd_signal(1, signal.SIGSTOP)
    for node in 2, 3:
        cluster.kill(node)
    try:
        with Sasl(service.ports["sasl"]) as c:
            wait_until(lambda: c.plain(joe, "pw") == [""])
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            action = pool.submit(Policy(service.ports["policy"]).check, recipient=joe)
            answers = pool.map(lambda query: Lookup(service.ports["lookup"]).get(*query), [
                ("domains", "unknown.example"), ("mailboxes", joe), ("aliases", joe),
                ("senders", joe)])
            assert [answer.split()[0] for answer in answers] == ["TEMP"] * 4
            assert action.result().startswith("451 ")
    finally:
        cluster.etcd_signal(1, signal.SIGCONT)
