"""Outgoing mail through the whole stack that `tidemark mta` prints: three nodes, Postfix, rspamd
and postsrsd. python3-dkim and pyspf check it against the records of `tidemark domain dns`."""
import contextlib
import email
import os
import smtplib
import tempfile
import types

import pytest

from lib import clusters, history, mtac
from lib.domain_keys import dkim_key, presented, selectors, signing_selector, upload
from lib.jmap_sender import Sender
from lib.mail_stack import NameServer, Stack, make_key_directory
from lib.managesievec import Sieve
from lib.mtac import SERVICES, add_alias, add_domain, edit_config, mta_section, tidemark
from lib.mtas import STRANGER, contents
from lib.ports import free_ports
from lib.submissions import at_limit, delivered, forwarded
from lib.waiting import wait_until

pytestmark = pytest.mark.ci

ANN, BOB, SRS = "ann@a.example", "bob@b.example", "hoster-srs.example"
CEO, MASTER, OUTSIDER = "ceo@bank.example", "support@a.example", "192.0.2.1"
FAR, AUTHOR = "far@outside.example", "Some.One+x@origin.example"
GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
SENDING = """sending: {relay: "smtp://127.0.0.1:%d", check-from: true, enforce-dmarc: true,
          forwarders: [192.0.2.128/25, "2001:db8::/64", lists.example],
          spf-name: _spf.hoster.example, limit-smtp: true, counter-timeout: 60s}
"""


def message(author, to=FAR, body="Hello."):
    return ("From: %s\r\nTo: %s\r\nSubject: Hi\r\nMessage-ID: <%s@client.example>\r\n\r\n%s\r\n" %
            (author, to, os.urandom(8).hex(), body)).encode()


class Site:
    def __init__(self, cleanup):
        self.folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="tidemark-keys-"))
        os.chmod(self.folder, 0o755)
        self.names = cleanup.enter_context(contextlib.closing(NameServer()))
        self.names.publish('origin.example. IN TXT "v=spf1 -all"')
        self.cluster = clusters.Cluster(partitions=4, jmap=True)
        cleanup.callback(self.cluster.end)
        self.admin = self.cluster.admin(1)
        self.jmap = types.SimpleNamespace(host="127.0.0.1",
                                          ports={"jmap": self.cluster.port(1, "jmap")})
        for node in 1, 2, 3:
            self.enable(node)
        edit_config(self.config(1), "auth: {", "auth: {master-users: [%s], " % MASTER)
        printed_from = os.path.join(self.folder, "tidemarkd.yaml")  # The relay's port is unknown.
        with open(printed_from, "w") as f:
            f.write(contents(self.config(1)) + SENDING % 25)
        self.mta = cleanup.enter_context(Stack(printed_from, self.keys(1), SRS, self.names))
        self.sieve, = free_ports(1)
        self.reconfigure(1, SENDING % self.mta.smtp + 'sieve: {enabled: true, max-redirects: 6}\n'
                         'managesieve: {listen: "127.0.0.1:%d"}\n' % self.sieve)
        self.cluster.wait_healthy()
        wait_until(lambda: len(self.mx_hosts()) == 3)  # The shared SPF record is published once.
        for domain in "a.example", "b.example", "bank.example", SRS:
            self.add_domain(domain)
        for name in ANN, BOB, CEO:
            self.admin.add(name, "pw")
        add_alias(self.admin, "info@a.example", ANN)
        add_alias(self.admin, "out@a.example", FAR)

    def config(self, node):
        return os.path.join(self.cluster.dir, "node%d" % node, "tidemarkd.yaml")

    def keys(self, node):
        return os.path.join(self.folder, str(node))

    def reconfigure(self, node, text):
        with open(self.config(node), "a") as f:
            f.write(text)
        self.cluster.kill(node)
        self.cluster.start(node)

    def enable(self, node):
        make_key_directory(self.keys(node))
        self.names.publish("mx%d.hoster.example. IN A 127.0.0.1" % node)
        self.reconfigure(node, mta_section(
            dict(zip(SERVICES, free_ports(3))),
            ', keys: "%s", hostname: mx%d.hoster.example' % (self.keys(node), node)))

    def stack(self, node):
        return Stack(self.config(node), self.keys(node), SRS, self.names)

    def command(self, *arguments):
        done = tidemark("domain", *arguments, "--admin", "127.0.0.1:%d" % self.admin.port)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def add_domain(self, domain):
        add_domain(self.admin, domain)
        wait_until(lambda: signing_selector(self.keys(1), domain.encode("idna").decode()))
        self.names.publish(self.command("dns", domain))

    def mx_hosts(self):
        return [r["value"] for r in self.admin.checked("GET", "/domains/a.example/dns")["records"]
                if r["type"] == "MX"]

    def submit_text(self, text, user=ANN, sender=ANN, mta=None):
        with (mta or self.mta).connect_for_submission() as c:
            c.login(user, "pw")
            c.sendmail(sender, [FAR], text)
        return (mta or self.mta).sent()

    def submit(self, author, sender=ANN, mta=None):
        return self.submit_text(message(author), ANN, sender, mta)

    def forward(self, text, sender=AUTHOR, address=OUTSIDER):
        with self.mta.connect_from(address) as c:
            c.sendmail(sender, ["out@a.example"], text)
        return self.mta.sent()

    def receive(self, to, author=AUTHOR, sender=AUTHOR, mta=None):
        with (mta or self.mta).connect() as c:
            c.sendmail(sender, [to], message(author, to), [] if sender.isascii() else ["SMTPUTF8"])

    def with_script(self, user, script):
        name = user + "@a.example"
        self.admin.add(name, "pw")
        with contextlib.closing(Sieve("127.0.0.1", self.sieve)) as c:
            c.login(name, "pw")
            c.okay("PUTSCRIPT", "s", 'require ["vacation", "editheader"];' + script)
            c.okay("SETACTIVE", "s")
        return name

    def signed_by(self, mail):
        return (self.names.signer(mail) or [None])[0]


@pytest.fixture(scope="module")
def running():
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup)
        yield site
        assert site.cluster.complaints() == [] and "PRIVATE KEY" not in site.mta.log()


@pytest.fixture
def site(running):
    start = len(contents(running.mta.path("log/mail.log")))
    yield running
    print(contents(running.mta.path("log/mail.log"))[start:])


def test_all_nodes_have_an_mx_record_and_one_secret(site):
    wait_until(lambda: site.mx_hosts() == ["10 mx%d.hoster.example." % n for n in (1, 2, 3)])
    wait_until(lambda: len({contents(site.keys(n) + "/srs.secret") for n in (1, 2, 3)}) == 1)


def test_submitted_mail_passes_dkim_and_spf(site):
    for author in ANN, '"Shop, Inc."\r\n\t<Info@A.example>', '"%s" <%s>' % (ANN, ANN):
        mail = site.submit(author)
        assert (site.signed_by(mail), mail.sender) == ("a.example", ANN), author
        assert b"\r\nDate: " in mail.data
    assert site.names.spf(ANN) == "pass"


def test_spf_passes_for_bounces_and_with_many_mx_records(site):
    assert site.names.spf("", helo="mx1.hoster.example") == "pass"
    site.names.publish("\n".join("b.example. IN MX 20 x%d.example." % n for n in range(11)))
    assert site.names.spf(BOB) == "pass"


def test_a_signature_survives_forwarding(site):
    site.admin.add("kim@b.example", "pw")
    site.admin.checked("PUT", "/accounts/kim@b.example/forwarding",
                       {"to": [FAR], "keep_copy": True})
    with site.mta.connect_for_submission() as c:
        c.login(ANN, "pw")
        c.sendmail(ANN, ["kim@b.example"], message(ANN, "Kim <kim@b.example> ,\r\n x@Y.example"))
        assert site.signed_by(site.mta.sent()) == "a.example"
        c.sendmail(ANN, ["out@a.example"], message(ANN))
    mail = site.mta.sent()
    assert (site.signed_by(mail), mail.sender) == ("a.example", ANN)


def test_delivery_and_forwarding_leave_a_message_unchanged(site):
    name = site.with_script("both", 'keep; redirect "%s";' % FAR)
    text = message(AUTHOR, "friends", "x" * 1200)
    site.mta.send([name], text)
    assert text.partition(b"xxx")[0] in site.mta.sent().data
    c = site.cluster.connect(1, clusters.Account(name, "pw", None), "INBOX")
    (_, items), = c.okay("FETCH 1 BODY.PEEK[]").fetches()
    assert items["BODY[]"].endswith(text)


def test_jmap_and_vacation_replies_are_signed(site):
    site.admin.add("eva@b.example", "pw")
    eva = Sender(site.jmap, "eva@b.example")
    assert eva.send(message(ANN))["type"] == "forbiddenFrom"
    assert "id" in eva.send(message("$me"))
    mail = site.mta.sent()
    assert (site.signed_by(mail), mail.sender) == ("b.example", eva.name)
    eva.update("VacationResponse", "singleton", isEnabled=True, textBody="Away.")
    site.receive(eva.name)
    reply = site.mta.sent()
    assert (site.signed_by(reply), reply.recipients) == ("b.example", [AUTHOR])


def test_a_user_gets_no_signature_for_another_author(site):
    boss = "boss@a.example"
    for author in (AUTHOR, boss, "ann@sub.a.example", "%s, %s" % (ANN, boss),
                   "%s\r\nFrom: %s" % (ANN, boss), "%s\r\nfrom : %s" % (boss, ANN),
                   "%s <%s>" % (boss, ANN), '"%s" <%s>' % (ANN, boss)):
        assert site.signed_by(site.submit(author)) is None, author
    assert site.signed_by(site.submit(boss, sender="")) is None


def test_a_user_cannot_write_as_another_customer(site):
    for author in (CEO, "CEO@Bank.Example.", "x@mail.bank.example", "x@a_b.bank.example",
                   "%s, %s" % (ANN, CEO), "%s\r\nfrom : %s" % (ANN, CEO), "%s <%s>" % (CEO, ANN),
                   '"c e o"@bank.example', "ceo (x) @ (y) bank . example", "Bank: %s;" % CEO,
                   "%s (%s" % (ANN, CEO), "%s\r\nResent-From: %s" % (ANN, CEO),
                   "%s\r\nResent-From: %s" % (CEO, ANN), "x" * 3000 + " <%s>" % CEO):
        with pytest.raises(smtplib.SMTPDataError, match="554"):
            print(author, site.submit(author).data)
    assert site.signed_by(site.submit('"%s" (%s) <%s>' % (CEO, CEO, ANN))) == "a.example"
    site.admin.checked("PUT", "/accounts/%s/addresses" % ANN, {"addresses": ["pr@bank.example"]})
    assert site.signed_by(site.submit("pr@bank.example")) == "bank.example"


def test_a_user_can_resend_mail_but_not_edit_that_of_a_customer(site):
    resent = b"Resent-From: %s\r\n" % ANN.encode()
    assert site.submit_text(resent + message(AUTHOR)).sender == ANN
    original = site.submit_text(message(CEO), CEO, CEO).data
    assert site.signed_by(site.submit_text(resent + original)) == "bank.example"
    by_ann = site.submit(ANN).data.partition(b"\r\nFrom:")[0].rpartition(b"DKIM-Signature")[2]
    for forged in (original.replace(b"Hello", b"Pay"),
                   b"DKIM-Signature" + by_ann + b"\r\n" + message(CEO)):
        with pytest.raises(smtplib.SMTPDataError, match="554"):
            site.submit_text(resent + forged)


def test_an_unproven_hosted_sender_never_leaves_unchanged(site):
    redirect = site.with_script("relay", 'redirect "%s";' % FAR)
    for forwarder, sender in (
            ("out@a.example", CEO), (redirect, CEO), (redirect, '"c e o"@bank.example'),
            *(("out@a.example", sender) for sender in (
                '"c e o"@Bank.example.', "x" * 300 + "@bank.example", "SRS1=x@bank.example",
                "SRS0=@bank.example", "x@" + SRS, '"a b"@mx.hoster.example',
                '"a b"@MX2.hoster.example.', "x" * 300 + "@_spf.hoster.example"))):
        with site.mta.connect() as c:
            c.ehlo("author-checked.mx.example")
            c.docmd("MAIL FROM:<%s>" % sender)
            c.rcpt(forwarder)
            assert c.data(message(CEO))[0] == 250
        left = site.mta.sent().sender
        assert left.startswith("SRS") and left.endswith("@" + SRS), sender
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        site.receive("out@a.example", CEO, CEO + ".checked.tidemark.invalid")


def test_an_empty_sender_gives_no_spf_pass_for_the_hosters_domain(site):
    redirect = site.with_script("bounces", 'redirect "%s";' % FAR)
    for author in "boss@hoster.example", "%s, x@WWW.Hoster.example" % AUTHOR:
        assert site.submit(author, sender="").sender == "unproven@sender.invalid"
    for forwarder in "out@a.example", redirect:
        site.receive(forwarder, "boss@hoster.example", "")
        assert site.mta.sent().sender.endswith("@" + SRS)
        site.receive(forwarder, "daemon@outside.example", "")
        assert site.mta.sent().sender == ""


def test_dmarc_rejects_except_for_forwarders_and_dns_failures(site):
    for name in "strict", "no-policy", "no-spf", "no-include":
        site.names.publish('_dmarc.%s.example. IN TXT "v=DMARC1; p=reject"\n'
                           '%s.example. IN TXT "v=spf1 include:_spf.%s.example -all"\n'
                           '_spf.%s.example. IN TXT "v=spf1 ip4:192.0.2.2 -all"' % ((name,) * 4))
    site.names.publish('lists.example. IN TXT "v=spf1 ip4:192.0.2.3 -all"')
    site.names.failing |= {"_dmarc.no-policy.example", "no-spf.example", "_spf.no-include.example"}
    boss = "boss@strict.example"
    disguised = site.forward(message(boss), boss, "192.0.2.2").sender
    for author, sender in ((boss, boss), (boss, "x@lists.example"), (disguised, AUTHOR),
                           ("%s\r\nFrom: %s" % (boss, AUTHOR), AUTHOR)):
        with pytest.raises(smtplib.SMTPDataError, match="554"):
            site.forward(message(author), sender)
    for sender, address in (boss, "192.0.2.200"), ("x@lists.example", "192.0.2.3"):
        assert b"dmarc=fail" in site.forward(message(boss), sender, address).data
    for author in "x@no-policy.example", "x@no-spf.example", "x@no-include.example":
        assert b"dmarc=temperror" in site.forward(message(author), author).data


def test_only_our_own_authentication_results_have_our_name(site):
    def results(*forged):
        header = "".join("Authentication-Results: %s; dkim=pass\r\n" % name for name in forged)
        mail = email.message_from_bytes(site.forward(header.encode() + message(AUTHOR)).data)
        return mail.get_all("Authentication-Results")
    ours, theirs = results("other.example")
    assert ours.startswith("mx.hoster.example;") and "spf=fail" in ours and "other" in theirs
    for name in "mx.hoster.example", "MX2.Hoster.example 1", '(;) "mx.hos\\ter.example"':
        assert results("other.example", name, name) == [ours]


def test_a_bare_newline_does_not_end_a_message(site):
    with site.mta.connect() as c:
        c.mail(AUTHOR)
        c.rcpt("out@a.example")
        c.docmd("DATA")
        c.send(message(AUTHOR) + b"\n.\nNOOP smuggled\r\n.\r\n")
        assert c.getreply()[0] == 250
    assert b"smuggled" in site.mta.sent().data


def test_scripts_get_no_signature_for_another_author(site):
    site.receive(site.with_script("plain", 'redirect "%s";' % FAR), BOB, BOB)
    assert site.signed_by(site.mta.sent()) is None
    site.receive(site.with_script("away", 'vacation :from "%s" "Away.";' % BOB))
    mail = site.mta.sent()
    assert site.signed_by(mail) == "a.example" and BOB.encode() not in mail.data


def test_a_redirect_is_never_signed(site):
    for user, author in ("edit", BOB), ("owner", "owner@a.example"):
        name = site.with_script(
            user, 'deleteheader "From"; addheader "From" "%s"; redirect "%s";' % (author, FAR))
        site.receive(name, sender=name)
        mail = site.mta.sent()
        assert site.signed_by(mail) is None and BOB.encode() not in mail.data
        assert mail.sender.endswith("@" + SRS)


def test_nothing_is_signed_for_a_blocked_account(site):
    name = site.with_script("blocked", 'vacation "Away.";')
    site.admin.add(MASTER, "pw")
    site.admin.checked("PUT", "/accounts/%s/access" % name, {"blocked": "Stolen"})
    site.receive(name)
    assert site.signed_by(site.mta.sent()) is None
    assert "id" in Sender(site.jmap, name + "*" + MASTER).send(message("$me"))
    assert site.signed_by(site.mta.sent()) is None


def test_the_limit_on_redirects_is_an_option_and_the_upload_warns(site):
    six = "".join('redirect "%d%s";' % (n, FAR) for n in range(6))
    name = site.with_script("six", six)
    site.receive(name)
    wait_until(lambda: len(site.mta.sink.mails) == 6)
    site.mta.drain()
    site.mta.sink.take()
    with contextlib.closing(Sieve("127.0.0.1", site.sieve)) as c:
        c.login(name, "pw")
        for script, code in (("if true {%s} else {%s}", None), ("if true {%s stop;} %s", None),
                             ("if true {%s} if true {%s}", "WARNINGS")):
            assert c.okay("PUTSCRIPT", "t", script % (six, six)).code == code, script


def test_strangers_get_no_signature(site):
    for source, name in (STRANGER, "author-checked.mx.example"), ("127.0.0.1", "web.example"):
        with site.mta.connect(source=source) as c:
            c.ehlo(name)
            c.sendmail(BOB, ["out@a.example"], message(BOB))
        assert site.signed_by(site.mta.sent()) is None


def test_spam_is_rejected(site):
    with site.mta.connect() as c, pytest.raises(smtplib.SMTPDataError, match="554"):
        c.sendmail(AUTHOR, [ANN], message(AUTHOR, body=GTUBE))


def test_a_stranger_cannot_close_an_alias(site):
    domain, kim, page = "shop.example", "kim@shop.example", "/domains/shop.example/sending"
    info, out = "info@" + domain, "out@" + domain
    add_domain(site.admin, domain)
    site.admin.add(kim, "pw")
    add_alias(site.admin, info, kim, FAR)
    add_alias(site.admin, out, FAR)
    site.admin.checked("PUT", page, {"day": 4})
    flood = ["info+%d@%s" % (i, domain) for i in range(60)]
    with site.mta.connect() as c, pytest.raises(smtplib.SMTPDataError, match="554"):
        c.sendmail(AUTHOR, [out, *flood], message(AUTHOR, body=GTUBE))
    assert forwarded(site.admin, domain) == 0
    site.mta.send(flood, message(AUTHOR))
    assert delivered(site.mta) == [FAR] and forwarded(site.admin, domain) == 1
    site.receive(info)
    assert delivered(site.mta) == [FAR]

    inbox = site.cluster.connect(1, clusters.Account(kim, "pw", None), "INBOX")
    before = inbox.mirror.exists
    for _ in range(2):
        site.receive(info)
    wait_until(lambda: inbox.okay("NOOP") and inbox.mirror.exists == before + 2)
    wait_until(lambda: at_limit(site.admin, "alias_sending") == [info])
    assert not site.mta.sink.mails
    site.receive(out)  # The flood has left room for the domain's other aliases.
    wait_until(lambda: site.mta.sink.mails and site.mta.rcpt(out) == 450)
    assert site.mta.rcpt(info) == 250 and len(site.mta.sink.take()) == 1
    site.admin.checked("DELETE", page)
    assert delivered(site.mta) == [FAR] * 2 and forwarded(site.admin, domain) == 2


def test_forwarded_mail_passes_spf_and_its_bounce_returns(site):
    assert site.names.spf(AUTHOR) == "fail"
    for forwarder in "out@a.example", site.with_script("moved", 'redirect "%s";' % FAR):
        site.receive(forwarder)
        mail = site.mta.sent()
        assert mail.sender.endswith("@" + SRS) and site.names.spf(mail.sender) == "pass"
        assert b"From: %s\r\n" % AUTHOR.encode() in mail.data
    site.receive(mail.sender, "daemon@outside.example", "")
    assert site.mta.sent().recipients == [AUTHOR]
    assert site.mta.rcpt(mail.sender.replace("Some", "Any")) == 550


def test_local_deliveries_keep_their_sender(site):
    senders = [AUTHOR, "SRS0=abcd=AB=origin.example=joe@forwarder.example", "a=b@origin.example",
               '"a b"@origin.example', "", "jörg@origin.example", "a%41/b@origin.example",
               "x" * 230 + "@origin.example", "SRS0=@origin.example"]
    for sender in senders:
        site.receive(BOB, "x" * 1500 + "@origin.example", sender)
    site.mta.drain()
    c = site.cluster.connect(1, clusters.Account(BOB, "pw", None), "INBOX")
    assert {items["BODY[]"].splitlines()[0].decode()
            for _, items in c.okay("FETCH 1:* BODY.PEEK[]").fetches()} == {
                "Return-Path: <%s>" % sender for sender in senders}


def test_a_catch_all_shows_its_address_despite_a_second_recipient(site):
    for name in "all@b.example", "two@b.example":
        site.admin.add(name, "pw")
    # Each loop caches an existing domain, so only a new one has its catch-all everywhere at once.
    add_domain(site.admin, "all.example", catch_all=["all@b.example"])
    site.mta.send(["shop@all.example", "two@b.example"], message(AUTHOR))
    site.mta.drain()
    for name, originals in ("all@b.example", ["shop@all.example"]), ("two@b.example", None):
        c = site.cluster.connect(1, clusters.Account(name, "pw", None), "INBOX")
        (_, items), = c.okay("FETCH 1 BODY.PEEK[]").fetches()
        assert email.message_from_bytes(items["BODY[]"]).get_all("X-Original-To") == originals


def test_a_new_key_signs_only_after_its_activation(site):
    site.command("dkim", "a.example", "--rotate")
    keys = selectors(site.admin, "a.example")
    assert selectors(site.admin, "a.example", "rotate") == keys
    upload(site.admin, "a.example", "later.a.example")
    wait_until(lambda: "later.a.example" in contents(site.keys(1) + "/sni.cdb"))
    assert site.names.signer(site.submit(ANN)) == ("a.example", keys["active"])
    site.names.publish(site.command("dns", "a.example"))
    site.command("dkim", "a.example", "--activate")
    wait_until(lambda: {signing_selector(site.keys(n), "a.example") for n in (1, 2, 3)} == {
        keys["next"]})
    assert site.names.signer(site.submit(ANN)) == ("a.example", keys["next"])
    assert keys["active"] in site.command("dns", "a.example")


def test_an_imported_key_signs_without_a_change_of_the_dns(site, tmp_path):
    pem, public = dkim_key()
    (tmp_path / "key").write_text(pem)
    site.names.publish('old._domainkey.b.example. IN TXT "v=DKIM1; p=%s"' % public)
    site.command("import-dkim", "b.example", "--selector", "old", "--key", str(tmp_path / "key"))
    wait_until(lambda: signing_selector(site.keys(1), "b.example") == "old")
    assert site.names.signer(site.submit_text(message(BOB), BOB, BOB)) == ("b.example", "old")


def test_a_certificate_reaches_postfix_and_all_nodes(site):
    for name in "mail.b.example", "*.b.example":
        pem = upload(site.cluster.admin(2), "b.example", "b.example", name)
        for port in site.mta.submissions, *(site.cluster.port(n, "imaps") for n in (1, 2, 3)):
            wait_until(lambda: presented(port, "mail.b.example") == pem, step=0.2)


def test_an_international_domain_is_signed(site):
    site.add_domain("bücher.example")
    site.admin.checked("PUT", "/accounts/%s/addresses" % ANN, {"addresses": ["x@bücher.example"]})
    for author in "x@bücher.example", "x@xn--bcher-kva.example":
        assert site.signed_by(site.submit(author)) == "xn--bcher-kva.example"


def test_mail_waits_while_the_key_is_unreadable(site):
    os.chmod(site.keys(1), 0o2700)
    try:
        with pytest.raises(smtplib.SMTPDataError, match="451"):
            site.submit(ANN)
    finally:
        os.chmod(site.keys(1), 0o2750)


def test_another_node_signs_and_takes_bounces(site):
    site.receive("out@a.example")
    with site.stack(2) as other:
        site.receive(site.mta.sent().sender, "daemon@outside.example", "", other)
        assert other.sent().recipients == [AUTHOR]
        assert site.signed_by(site.submit(ANN, mta=other)) == "a.example"
        assert site.signed_by(site.submit(BOB, mta=other)) is None  # It has no sending.check-from.


@pytest.mark.slow
def test_the_stack_that_release_0_14_printed_keeps_working(site, tmp_path, monkeypatch):
    history.extract_tools("e024e4f1", str(tmp_path))
    with monkeypatch.context() as patch:
        patch.setattr(mtac, "ROOT", str(tmp_path))
        released = site.stack(2)
    with released:
        assert ":hosted, " in contents(released.path("etc/main.cf"))
        mail = site.submit(ANN, mta=released)
        assert (site.signed_by(mail), mail.sender) == ("a.example", ANN)
        assert site.signed_by(site.submit(BOB, mta=released)) is None
        site.receive("out@a.example", mta=released)
        assert (sender := released.sent().sender).endswith("@" + SRS)
        site.receive(sender, "daemon@outside.example", "", released)
        assert released.sent().recipients == [AUTHOR]


def test_a_node_that_was_down_catches_up(site):
    site.add_domain("old.example")
    wait_until(lambda: signing_selector(site.keys(3), "old.example"))
    site.cluster.kill(3)
    site.command("delete", "old.example")
    site.add_domain("new.example")
    assert len(site.mx_hosts()) == 3
    site.cluster.start(3)
    wait_until(lambda: signing_selector(site.keys(3), "new.example") and
               not signing_selector(site.keys(3), "old.example"))


@pytest.mark.slow
def test_unavailable_partitions_delete_no_files(site):
    upload(site.admin, "a.example", "kept.a.example")
    wait_until(lambda: "kept.a.example" in contents(site.keys(3) + "/sni.cdb"))
    site.cluster.wait_healthy()
    site.cluster.kill(3)
    upload(site.admin, "a.example", "missed.a.example")  # Node 3 can no longer lead this partition.
    for node in 1, 2:
        site.cluster.kill(node)
    site.cluster.start(3)
    wait_until(lambda: site.cluster.admin(3).metrics()["tidemark_domain_keys_outdated"], step=0.5)
    assert all(signing_selector(site.keys(3), name) for name in ("a.example", "b.example", SRS))
    assert "kept.a.example" in contents(site.keys(3) + "/sni.cdb")
    site.cluster.heal()


@pytest.mark.slow
def test_a_node_that_joins_gets_the_keys_and_an_mx_record(site):
    node = site.cluster.add()
    site.enable(node)
    wait_until(lambda: signing_selector(site.keys(node), "a.example") and len(site.mx_hosts()) == 4)
    assert contents(site.keys(node) + "/srs.secret") == contents(site.keys(1) + "/srs.secret")
    site.cluster.ops("drain", "--node", node)
    site.cluster.ops("remove", "--node", node)
    wait_until(lambda: len(site.mx_hosts()) == 3)


@pytest.mark.slow
def test_keys_need_a_finalized_cluster(make_cluster, monkeypatch):
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "9")
    cluster = make_cluster(partitions=2)
    admin = cluster.admin(1)
    add_domain(admin, "a.example")
    del cluster.env["TIDEMARK_PROTOCOL"]
    for node in cluster.ids():
        cluster.restart(node)
        cluster.wait_healthy()
        assert admin.request("POST", "/domains/a.example/dkim/rotate")[0] == 409
        assert admin.checked("GET", "/domains/a.example/dns")["records"]
    cluster.ops("finalize")
    wait_until(lambda: admin.request("POST", "/domains/a.example/dkim/rotate")[0] == 200)
    pem = upload(admin, "a.example", "a.example")
    wait_until(lambda: presented(cluster.port(3, "imaps"), "a.example") == pem)
