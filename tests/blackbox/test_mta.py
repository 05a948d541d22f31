"""The services for the MTA, the commands that print its configuration, and the autoconfig file.
tests/clients/test_postfix.py and tests/cluster/test_mta.py use real MTAs."""
import shutil
import re
import signal
import socket
from xml.etree import ElementTree

import pytest

from lib.jmapc import Jmap
from lib.mtac import (SERVICES, Connection, Lookup, Policy, Sasl, add_alias, add_domain, b64,
                      edit_config, fill, serve_mta, tidemark)
from lib.server import binary
from tidemark.configuration import Configuration

pytestmark = pytest.mark.tidemark_only

SOCKETS = "".join(', %s-socket: "{folder}/%s"' % (name, name) for name in SERVICES)
FAILED = "reason=Authentication failed"
MISSING = "NOTFOUND "


def running(s):
    try:
        yield s.start()
    finally:
        assert s.stop() == 0, s.log_tail()
        s.remove()


@pytest.fixture(scope="module")
def empty():
    yield from running(serve_mta(mta=SOCKETS + ", hostname: smtp.example.org",
                                 extra="about: {hostname: mail.example.org}\n"))


@pytest.fixture(scope="module")
def s(empty):
    add_domain(empty.admin, "shop.example")
    add_domain(empty.admin, "all.example", catch_all=["ann@shop.example"])
    for name in "joe", "ann@shop.example", "full@shop.example", "eve@unlisted.example":
        empty.admin.add(name, "pw")
    fill(empty, "full@shop.example")
    add_alias(empty.admin, "team@shop.example", "ann@shop.example", "full@shop.example",
              "far@outside.example")
    add_alias(empty.admin, "tofull@shop.example", "full@shop.example")
    add_alias(empty.admin, "away@shop.example", "far@outside.example")
    return empty


@pytest.fixture
def sasl(s):
    with Sasl(s.ports["sasl"]) as c:
        yield c


@pytest.fixture
def lookup(s):
    with Lookup(s.ports["lookup"]) as c:
        yield c


@pytest.fixture
def policy(s):
    with Policy(s.ports["policy"]) as c:
        yield c


def requests(s, service, outcome):
    return s.admin.metrics()['tidemark_mta_requests_total{service="%s",outcome="%s"}' %
                             (service, outcome)]


# ---- SASL

def test_mechanisms_come_before_the_process_id(sasl):
    verbs = [line[0] for line in sasl.greeting]
    assert verbs == ["VERSION", *["MECH"] * 4, "SPID", "CUID", "COOKIE", "DONE"]
    assert sasl.greeting[1] == ["MECH", "PLAIN", "plaintext"]


def test_one_connection_serves_many_users(sasl):
    assert sasl.plain("Joe@Example.org", "pw") == ["OK", "1", "user=joe"]
    assert sasl.plain("joe", "wrong") == ["FAIL", "2", FAILED, "user=joe"]
    assert sasl.plain("nobody", "pw") == ["FAIL", "3", FAILED, "user=nobody"]
    assert sasl.plain("ann@shop.example", "pw") == ["OK", "4", "user=ann@shop.example"]


def test_a_name_cannot_forge_an_answer(sasl):
    assert len(sasl.plain("x\ttemp\nOK\t2\tuser=joe", "pw")) <= 4
    assert sasl.plain("joe", "wrong")[:2] == ["FAIL", "2"]


def test_an_empty_response_is_none_and_an_exchange_may_be_abandoned(sasl):
    assert sasl.request("AUTH", 1, "PLAIN", "service=smtp", "resp=") == ["CONT", "1", ""]
    assert sasl.request("AUTH", 2, "LOGIN", "service=smtp", "resp=")[:2] == ["FAIL", "1"]
    assert sasl.reply()[:2] == ["CONT", "2"]
    assert sasl.request("CONT", 1, b64(b"joe"))[:2] == ["FAIL", "1"]
    assert sasl.request("CONT", 2, b64(b"joe"))[:2] == ["CONT", "2"]
    assert sasl.request("CONT", 2, b64(b"pw")) == ["OK", "2", "user=joe"]


def test_the_address_is_that_of_the_smtp_client(s, sasl):
    s.admin.add("office", "pw")
    s.admin.checked("PUT", "/accounts/office/access", {"networks": ["192.0.2.0/24"]})
    assert sasl.plain("office", "pw", "192.0.2.7")[0] == "OK"
    for address in "127.0.0.1", "2001:db8::1", "", "192.0.2.7 x":
        assert sasl.plain("office", "pw", address)[0] == "FAIL"
    assert sasl.request("AUTH", 9, "PLAIN", "rip=198.51.100.1", "resp=" + b64(b"\0office\0pw"),
                        "rip=192.0.2.7")[0] == "FAIL"
    shown = s.admin.checked("GET", "/accounts/office")
    assert [(one["service"], one["address"]) for one in shown["logins"]] == [("smtp", "192.0.2.7")]
    assert "198.51.100.1" in [one["address"] for one in shown["failures"]]


@pytest.mark.slow
def test_a_throttled_user_is_answered_before_postfix_gives_up():
    """The server closes the connection if it has no answer in time."""
    for s in running(serve_mta(auth="failure-delay: 60s, failure-delay-max: 600s, ")):
        s.admin.add("joe", "pw")
        with Sasl(s.ports["sasl"]) as c:
            for _ in range(3):
                assert c.plain("joe", "wrong", "192.0.2.1")[0] == "FAIL"
            assert c.plain("joe", "pw", "192.0.2.2")[0] == "OK"
            assert s.admin.metrics()["tidemark_auth_delayed_total"] == 0
            assert c.plain("joe", "pw", "192.0.2.1")[0] == "OK"
            assert s.admin.metrics()["tidemark_auth_delayed_total"] == 1


def test_a_temporary_failure_closes_the_connection():
    s = serve_mta()
    with open(s.config, "a") as f:
        f.write('users: {dovecot-socket: "%s"}\n' % s.path("stopped-client"))
    for s in running(s):
        with Sasl(s.ports["sasl"]) as c:
            assert c.plain("joe", "pw") == [""]
            with pytest.raises(BrokenPipeError):  # only this makes Postfix reconnect
                c.sock.send(b"\n")
        assert requests(s, "sasl", "unavailable") == 1


# ---- lookups

@pytest.mark.parametrize("table, key, answer", [
    ("domains", "example.org", "OK example.org"), ("domains", "SHOP.example", "OK SHOP.example"),
    ("domains", "unlisted.example", MISSING), ("domains", "", MISSING),
    ("domains", "joe@example.org", MISSING), ("domains", "a\0b", MISSING),
    ("hosted", "x@example.org", "OK x@example.org"), ("hosted", "x\0y@example.org", MISSING),
    ("hosted", '"x\r\ny"@example.org', MISSING),
    ("mailboxes", "Joe+x@example.org", "OK joe"), ("mailboxes", '"joe"@example.org', "OK joe"),
    ("mailboxes", "joe@shop.example", MISSING), ("mailboxes", "eve@unlisted.example", MISSING),
    ("mailboxes", "joe", MISSING), ("mailboxes", "@all.example", MISSING),
    ("mailboxes", "x@all.example", "OK ann@shop.example"),
    ("mailboxes", "joe@example.org\0x", MISSING),
    ("aliases", "team@shop.example", "OK ann@shop.example,full@shop.example,far@outside.example"),
    ("aliases", "tofull+x@shop.example", "OK full+x@shop.example"),
    ("aliases", "away@shop.example", "OK far@outside.example"),
    ("aliases", "x@all.example", "OK ann@shop.example"), ("aliases", "all.example", MISSING),
    ("aliases", "ann@shop.example", MISSING), ("aliases", "far@outside.example", MISSING),
    ("senders", "joe@example.org", "OK joe"), ("senders", "x@all.example", MISSING),
    ("senders", "team@shop.example", "OK ann@shop.example,full@shop.example"),
    ("forged", "joe/ann@shop.example", "OK shop.example"), ("forged", "joe/x@example.org", MISSING),
    ("forged", "ann@shop.example/x@example.org", "OK example.org"), ("forged", "joe/x", MISSING),
    ("forged", "", "PERM the key has no valid login"),
    ("other", "x", "PERM unknown map; use domains, mailboxes, aliases, recipients, "
     "destinations, targets, senders, hosted, authors or forged")])
def test_lookups(lookup, table, key, answer):
    assert lookup.get(table, key) == answer


def test_the_targets_of_an_alias_have_ascii_domains(s, lookup):
    add_domain(s.admin, "bücher.example")
    s.admin.add("eva@bücher.example", "pw")
    add_alias(s.admin, "books@shop.example", "eva@bücher.example", "far@münchen.example")
    assert lookup.get("aliases", "books@shop.example") == \
        "OK eva@xn--bcher-kva.example,far@xn--mnchen-3ya.example"


def test_a_change_is_visible_immediately(s, lookup):
    assert lookup.get("mailboxes", "new@shop.example") == MISSING
    s.admin.add("new@shop.example", "pw")
    assert lookup.get("mailboxes", "new@shop.example") == "OK new@shop.example"
    s.admin.delete("new@shop.example")
    assert lookup.get("mailboxes", "new@shop.example") == MISSING


def test_a_target_is_not_returned_by_the_address_of_another_account(s, lookup):
    s.admin.add("bob", "pw")
    add_alias(s.admin, "tobob@example.org", "bob", "far@outside.example")
    assert lookup.get("aliases", "tobob@example.org") == "OK bob@example.org,far@outside.example"
    s.admin.add("bob@example.org", "pw")
    assert lookup.get("aliases", "tobob@example.org") == "OK tobob@example.org,far@outside.example"


def test_pipelined_lookups_are_answered_after_the_client_has_finished_sending(lookup):
    lookup.sock.sendall(b"19:domains example.org,13:domains x.org," * 50)
    lookup.sock.shutdown(socket.SHUT_WR)
    assert lookup.file.read() == b"14:OK example.org,9:NOTFOUND ," * 50


# ---- policy

@pytest.mark.parametrize("recipient, action", [
    ("ann@shop.example", "DUNNO"), ("nobody@shop.example", "DUNNO"), ("", "DUNNO"),
    ("full@outside.example", "DUNNO"), ("team@shop.example", "DUNNO"),
    ("away@shop.example", "DUNNO"), ("Full+x@shop.example", "550 5.2.2 Mailbox is full"),
    ("tofull@shop.example", "550 5.2.2 Mailbox is full")])
def test_quota(policy, recipient, action):
    assert policy.check(recipient=recipient, size=0) == action


def test_the_size_and_the_option_apply(s, policy):
    s.admin.add("small@shop.example", "pw")
    s.admin.checked("PUT", "/accounts/small@shop.example/quota", {"storage": 10240})
    assert policy.check(recipient="small@shop.example", size=5000) == "DUNNO"
    assert policy.check(recipient="small@shop.example", size=50000).startswith("550 5.2.2 ")
    assert "mailbox full" in str(s.admin.checked("GET", "/accounts/small@shop.example"))
    assert policy.check(recipient="full@shop.example", policy_context="queue").startswith("452 ")
    for other in running(serve_mta(lmtp="over-quota: defer, ")):
        other.admin.add("joe", "pw")
        fill(other, "joe")
        with Policy(other.ports["policy"]) as c:
            assert c.check(recipient="joe@example.org").startswith("452 4.2.2 ")


def test_senders(s, policy):
    s.admin.checked("PUT", "/accounts/joe/addresses", {"addresses": ["*@assigned.example"]})
    for login, sender in (("joe", "joe+x@example.org"), ("joe", "a@assigned.example"), ("joe", ""),
                          ("ann@shop.example", "Team@shop.example"), ("", "joe@example.org")):
        assert policy.may_send(login, sender), (login, sender)
    for login, sender in (("joe", "ann@shop.example"), ("joe", "joe@outside.example"),
                          ("joe", "joe"), ("ann@shop.example", "x@all.example"),
                          ("gone", "gone@example.org"), ("a b/", "joe@example.org")):
        assert not policy.may_send(login, sender), (login, sender)


# ---- all three

@pytest.mark.parametrize("service, data", [
    ("sasl", b"VERSION\t2\t0\n"), ("sasl", b"AUTH\tx\tPLAIN\n"), ("sasl", b"x" * 20000 + b"\n"),
    ("lookup", b"GET / HTTP/1.1\r\n"), ("lookup", b"99999:"), ("lookup", b"3:abcd"),
    ("policy", b"no equals sign\n\n"), ("policy", b"a=b\n" * 7000)], ids=lambda x: x[:12])
def test_a_malformed_request_closes_the_connection(s, service, data):
    before = requests(s, service, "malformed")
    with (Sasl if service == "sasl" else Connection)(s.ports[service]) as c:
        c.sock.sendall(data)
        assert c.is_closed()
    assert requests(s, service, "malformed") == before + 1


def test_unix_sockets(s):
    with Sasl(s.path("sasl")) as a, Lookup(s.path("lookup")) as b, Policy(s.path("policy")) as c:
        assert a.plain("joe", "pw")[0] == "OK"
        assert b.get("mailboxes", "joe@example.org") == "OK joe"
        assert c.check(recipient="full@shop.example").startswith("550 ")


def test_only_listed_networks_may_connect():
    """A PROXY header stands in for another machine."""
    def connect(service):
        sock = socket.create_connection(("127.0.0.1", s.ports[service]), 120)
        sock.sendall(b"PROXY TCP4 192.0.2.1 192.0.2.2 1234 25\r\n")
        return sock

    for s in running(serve_mta(mta=", networks: [198.51.100.0/24]",
                               extra="proxy: {networks: [127.0.0.1]}\n")):
        for service in SERVICES:
            with Connection(connect(service)) as c:
                assert c.is_closed()
            assert requests(s, service, "forbidden") == 1
        assert "not in mta.networks" in s.wait_log("closing an MTA connection")
        edit_config(s.config, "198.51.100.0", "192.0.2.0")
        s.signal(signal.SIGHUP)
        s.wait_log('msg="reloaded"')
        with Lookup(connect("lookup")) as c:
            assert c.get("domains", "example.org") == "OK example.org"


# ---- what clients and operators are told

@pytest.mark.parametrize("path", ["/mail/config-v1.1.xml?emailaddress=%3Cx%3E@example.org",
                                  "/.well-known/autoconfig/mail/config-v1.1.xml"])
def test_autoconfig(s, path):
    c = Jmap(s, "", "")
    c.headers = {}
    status, _, body = c.request("GET", path)
    c.http.close()
    servers = [(e.get("type"), e.findtext("hostname"), int(e.findtext("port")),
                e.findtext("socketType")) for e in ElementTree.fromstring(body)[0] if e.get("type")]
    assert status == 200 and servers[0] == ("imap", "mail.example.org", s.ports["imaps"], "SSL")
    assert ("smtp", "smtp.example.org", 587, "STARTTLS") in servers
    assert ElementTree.fromstring(body)[0].get("id") == "mail.example.org"


def test_clients_are_sent_to_the_public_ports():
    s = serve_mta(extra="about: {hostname: mail.example.org, imaps-port: 993, imap-port: none, "
                        "pop3s-port: none, pop3-port: 110, jmap-port: 8443}\n").start()
    try:
        c = Jmap(s, "", "")
        provider = ElementTree.fromstring(c.request("GET", "/mail/config-v1.1.xml")[2])[0]
        c.http.close()
        records = tidemark("domain", "dns", "example.org", "--config", s.config).stdout
    finally:
        s.remove()
    assert [(e.get("type"), e.findtext("port")) for e in provider.iter("incomingServer")] == [
        ("imap", "993"), ("pop3", "110")]
    assert re.findall(r"_(\w+)\._tcp\S+\s+IN\s+SRV\s+\d+ 1 (\d+)", records) == [
        ("imaps", "993"), ("pop3", "110"), ("jmap", "8443"), ("submissions", "465"),
        ("submission", "587")]


@pytest.fixture
def generated(tmp_path):
    """The configuration that `tidemark node init --domain example.org` writes."""
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    config.begin("/var/lib/tidemark")
    config.add_domains(["example.org"])
    return config


def test_a_new_configuration_is_ready_for_an_mta(generated):
    assert [generated.value("lmtp." + name) for name in ("domains", "detail-folders")] == [
        '["example.org"]', "false"]
    main_cf = tidemark("mta", "postfix", "--config", generated.path).stdout
    assert "virtual_alias_maps = socketmap:inet:127.0.0.1:7152:destinations\n" in main_cf


def test_the_printed_transport_maps_keep_the_existing_tables(generated, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    tables = "hash:/etc/postfix/transport"
    for _ in "first", "again":
        (tmp_path / "postconf").write_text("#!/bin/sh\necho '%s'\n" % tables)
        (tmp_path / "postconf").chmod(0o755)
        main_cf = tidemark("mta", "postfix", "--config", generated.path).stdout
        tables = main_cf.partition("\ntransport_maps = ")[2].partition("\n")[0]
        assert tables.startswith("inline:{forward.")
        assert tables.split()[1:] == ["hash:/etc/postfix/transport"]


def test_dns_records(generated):
    generated.add('jmap: {tls: "*:443"}\npop3s: {listen: "127.0.0.1:995"}\n')
    lines = tidemark("domain", "dns", "Bücher.example", "--config", generated.path).stdout
    assert [" ".join(line.split()).replace("xn--bcher-kva.example.", "@")
            for line in lines.splitlines()] == [
        "@ IN MX 10 mail.example.org.", '@ IN TXT "v=spf1 mx ~all"',
        '_dmarc.@ IN TXT "v=DMARC1; p=none; rua=mailto:postmaster@xn--bcher-kva.example"',
        "_imaps._tcp.@ IN SRV 0 1 993 mail.example.org.",
        "_imap._tcp.@ IN SRV 1 1 143 mail.example.org.",
        "_jmap._tcp.@ IN SRV 0 1 443 mail.example.org.",
        "_autodiscover._tcp.@ IN SRV 0 1 443 mail.example.org.",
        "_submissions._tcp.@ IN SRV 0 1 465 mail.example.org.",
        "_submission._tcp.@ IN SRV 1 1 587 mail.example.org.",
        "autoconfig.@ IN CNAME mail.example.org.",
        "; The operator publishes these once for all domains:",
        'mail.example.org. IN TXT "v=spf1 a ~all"']


def test_dns_records_with_the_operators_addresses_and_without_keys(tmp_path):
    (tmp_path / "c").write_text(
        "data: /d\nabout: {hostname: mx.example.org}\nsending: {spf-name: _spf.example.org, "
        'spf-networks: [192.0.2.0/24, "2001:db8::1"], dmarc-reports: dmarc@example.org}\n')
    done = tidemark("domain", "dns", "a.example", "--config", str(tmp_path / "c"))
    assert [" ".join(line.split()) for line in done.stdout.splitlines() if "TXT" in line] == [
        'a.example. IN TXT "v=spf1 include:_spf.example.org ~all"',
        '_dmarc.a.example. IN TXT "v=DMARC1; p=none; rua=mailto:dmarc@example.org"',
        'mx.example.org. IN TXT "v=spf1 include:_spf.example.org ~all"',
        '_spf.example.org. IN TXT "v=spf1 ip4:192.0.2.0/24 ip6:2001:db8::1 ~all"',
        '*._report._dmarc.example.org. IN TXT "v=DMARC1"']
    assert "there is no DKIM record; set mta.keys" in done.stderr


def test_dns_records_name_a_program_that_is_too_old(tmp_path, monkeypatch):
    old = tmp_path / "tidemarkd"
    old.write_text("#!/bin/sh\necho 'tidemarkd: unknown option, invalid value' >&2; exit 64\n")
    old.chmod(0o755)
    monkeypatch.setenv("TIDEMARKD", str(old))
    done = tidemark("domain", "dns", "example.org", "--config", str(old))
    assert done.returncode == 1 and "is older than this command" in done.stderr, done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("text, arguments, complaint", [
    ("", ["mta", "postfix"], 'mta: {sasl: "127.0.0.1:7151"'),
    ("mta: {sasl: 1}", ["mta", "exim"], "tidemarkd.yaml:2:13: mta.sasl"),
    ("lmtp: {delimiter: '@'}", ["mta", "exim"], "lmtp.delimiter"),
    ("mta: {sasl: '127.0.0.1:1'}", ["mta", "exim", "--host", "10.0.0.1"], "another machine"),
    ("", ["mta", "sendmail"], "postsrsd or exim"), ("", ["mta", "exim", "--master"], "--master"),
    ("", ["domain", "dns"], "is missing"), ("", ["domain", "dns", "a..b"], "not a valid")])
def test_the_commands_explain_what_is_wrong(tmp_path, text, arguments, complaint):
    (tmp_path / "tidemarkd.yaml").write_text("data: /d\n%s\n" % text)
    done = tidemark(*arguments, "--config", str(tmp_path / "tidemarkd.yaml"))
    assert (done.returncode, done.stdout) == (1, "") and complaint in done.stderr, done.stderr


def test_an_srs_domain_with_accounts_gets_a_warning(s, tmp_path):
    config = str(shutil.copy(s.config, tmp_path))
    edit_config(config, "mta: {", "mta: {keys: /keys, ")
    for domain, has_accounts in ("shop.example", True), ("all.example", False):
        done = tidemark("mta", "postsrsd", domain, "--config", config)
        assert done.returncode == 0 and ("aligns" in done.stderr) == has_accounts, done.stderr


def test_an_srs_domain_that_aligns_gets_a_warning(generated):
    for domain, aligned in ("srs.example.org", True), ("example.org", True), ("srs.example", False):
        done = tidemark("mta", "postsrsd", domain, "--config", generated.path)
        assert done.returncode == 0 and ("aligns with example.org" in done.stderr) == aligned
