"""DKIM keys and certificates of domains on one server. tests/cluster/test_mail_stack.py has them
with Postfix and rspamd."""
import glob
import ipaddress
import itertools
import json
import os
import subprocess
import time

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from lib.domain_keys import (certificate, dkim_key, presented, presented_on, selectors,
                             signing_selector, upload)
from lib.erasure import find, run_erase
from lib.managesievec import Sieve
from lib.mtac import Lookup, add_domain, serve_mta, tidemark
from lib.mtas import contents
from lib.ports import free_ports
from lib.server import ROOT, Admin, issue
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

NUMBERS = itertools.count()
EXPIRY = 'tidemark_domain_certificate_expiry_time_seconds{domain="%s",name="%s"}'


def serve_keys():
    console, sieve = free_ports(2)
    s = serve_mta(mta=', keys: "{folder}/keys", hostname: mx.hoster.example',
                  extra='console: {tls: "127.0.0.1:%d"}\nsieve: {enabled: true}\n'
                  'managesieve: {listen: "127.0.0.1:%d"}\n' % (console, sieve))
    s.ports.update(console=console, sieve=sieve)
    s.keys, s.at = s.folder + "/keys", "127.0.0.1:%d" % s.ports["admin"]
    return s


@pytest.fixture(scope="module")
def s():
    server = serve_keys()
    server.start()
    yield server
    assert server.stop() == 0
    server.remove()


@pytest.fixture
def domain(s):
    name = "d%d.example" % next(NUMBERS)
    add_domain(s.admin, name)
    return name


def customer(s, domain):
    path = os.path.join(s.folder, domain + ".token")
    with open(path, "w") as f:
        f.write(s.admin.checked("POST", "/tokens", {"name": domain,
                                                    "rights": "domain:" + domain})["token"])
    return Admin(s.host, s.ports["admin"], path)


def command(s, *arguments):
    done = tidemark("domain", *arguments, "--admin", s.at)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_every_protocol_presents_the_certificate(s, domain):
    host, imaps = "mail." + domain, s.ports["imaps"]
    default = presented(imaps, host)
    for key in None, rsa.generate_private_key(65537, 2048):  # The second is a renewal.
        pem = upload(s.admin, domain, host, "*.web." + domain, key=key)
        wait_until(lambda: presented(imaps, host) == pem)
    for service in "pop3s", "jmap_tls", "console":
        assert presented(s.ports[service], host.upper()) == pem
    sieve = Sieve(s.host, s.ports["sieve"])
    sieve.okay("STARTTLS")
    assert presented_on(sieve.sock, host) == pem
    assert [presented(imaps, name + domain) for name in ("a.web.", "a.b.web.", "web.")] == [
        pem, default, default]
    assert s.stop() == 0
    s.start()
    assert presented(imaps, host) == pem
    listed, = command(s, "certificates", domain)["certificates"]
    assert s.admin.metrics()[EXPIRY % (domain, host)] == listed["expires"]
    command(s, "delete-certificate", domain, host)
    wait_until(lambda: presented(imaps, host) == default)


def test_a_domain_uploads_only_for_its_own_names(s):
    for name in "hoster.example", "shop.a.hoster.example":
        add_domain(s.admin, name)
    admin, page = customer(s, "hoster.example"), "/domains/hoster.example/certificates"
    for name in ("other.example", "xhoster.example", "a.xhoster.example", "*.example",
                 "shop.a.hoster.example", "mail.SHOP.a.hoster.example", "*.a.hoster.example",
                 "*.shop.a.hoster.example", "mx.hoster.example", "*.hoster.example"):
        status, body, _ = admin.request("POST", page, certificate("ok.hoster.example", name))
        assert status == 403 and name.lower() in body.decode(), name
    assert admin.checked("GET", page) == {"certificates": []}
    for n in *range(20), 0:
        upload(admin, "hoster.example", "*.h%d.hoster.example" % n, "hoster.example")
    assert admin.request("POST", page, certificate("more.hoster.example"))[0] == 409
    upload(s.admin, "hoster.example", "mx.hoster.example")


def test_a_subdomain_that_is_added_later_takes_over_its_names(s, domain):
    host = "mail.shop." + domain
    upload(s.admin, domain, host)
    add_domain(s.admin, "shop." + domain)
    pem = upload(s.admin, "shop." + domain, "*.shop." + domain)
    wait_until(lambda: presented(s.ports["imaps"], host) == pem)


def test_the_operator_uploads_one_certificate_for_a_domain_and_its_aliases(s, domain):
    alias, sibling, page = "a" + domain, "b" + domain, "/domains/%s/certificates"
    add_domain(s.admin, alias, alias_of=domain)
    add_domain(s.admin, sibling, alias_of=domain)
    add_domain(s.admin, "shop." + alias)
    for admin, name in ((customer(s, domain), alias), (s.admin, "mail.shop." + alias),
                        (s.admin, "*." + alias), (s.admin, "c" + domain)):
        assert admin.request("POST", page % domain, certificate(domain, name))[0] == 403, name

    # The latest upload wins, whichever domain stores it and has the longer name.
    hosts = ["mail." + name for name in (domain, alias, sibling)]
    for owner, names in (alias, hosts[1:2]), (domain, hosts), (sibling, hosts), (alias, hosts[1:2]):
        pem, second = upload(s.admin, owner, *names), int(time.time())
        wait_until(lambda: {presented(s.ports["imaps"], host) for host in names} == {pem})
        wait_until(lambda: int(time.time()) > second)


def test_an_upload_warns_of_a_missing_chain_and_of_another_type_of_key(s, domain):
    issue(s.folder, domain, "subjectAltName=DNS:" + domain)
    done = tidemark("domain", "upload-certificate", "--certificate", s.path(domain + ".pem"),
                    "--key", s.path(domain + ".key"), "--admin", s.at)
    assert done.returncode == 0 and "warning: the chain is missing" in done.stderr
    page = "/domains/%s/certificates" % domain
    assert "warnings" not in s.admin.checked("POST", page, {
        "certificate": contents(s.path(domain + ".pem")) + contents(s.path("ca.pem")),
        "key": contents(s.path(domain + ".key"))})
    warning, = s.admin.checked("POST", page, certificate(
        "mail." + domain, domain, key=rsa.generate_private_key(65537, 2048)))["warnings"]
    assert "both RSA and ECDSA" in warning


def test_unusable_certificates_are_rejected(s, domain):
    good = certificate(domain)
    for body, complaint in (
            (dict(good, key=certificate(domain)["key"]), "does not belong"),
            (certificate(domain, days=(-9, -2)), "expired"),
            (certificate(domain, days=(2, 9)), "not valid yet"),
            (certificate(domain, key=rsa.generate_private_key(65537, 1024)), "too weak"),
            (certificate(domain, key=ec.generate_private_key(ec.SECP256K1())), "clients reject"),
            (certificate(), "no host name"), (certificate("m*." + domain), "not a host name"),
            (certificate(domain + "\0.evil.example"), "not a host name"),
            (certificate(domain, x509.IPAddress(ipaddress.ip_address("::1"))), "not a host name"),
            (dict(good, certificate=(good["certificate"] * 2)[:-99]), "damaged"),
            (dict(good, certificate=""), "PEM"), (dict(good, key=""), "PEM"), (None, "the body")):
        status, answer, _ = s.admin.request("POST", "/domains/%s/certificates" % domain, body)
        assert status == 400 and complaint in answer.decode(), complaint
    assert s.admin.request("POST", "/domains/no.example/certificates",
                           certificate("no.example"))[0] == 404


def test_private_keys_are_only_in_protected_files(s, domain):
    body, page = certificate(domain), "/domains/" + domain
    both = "\ufeff" + (body["key"] + body["certificate"]).replace("\n", "\r\n")
    visible = [s.admin.checked("POST", page + "/certificates", {"certificate": both, "key": both})]
    wait_until(lambda: signing_selector(s.keys, domain))
    visible += [s.admin.checked("GET", page + end)
                for end in ("", "/dns", "/dkim", "/certificates")]
    with Lookup(s.ports["lookup"]) as lookup:
        assert lookup.get("authors", "/Ann <ann@%s>" % domain) == "OK " + domain
        assert {lookup.get(table, key) for table in ("authors", "hosted")
                for key in ("", "/", "x/y", "/a@../../x")} == {"NOTFOUND "}
    s.wait_log(page + "/certificates")
    assert "PRIVATE" not in str(visible) + s.log_tail(1000)
    assert {path.rpartition(".")[2]: os.stat(path).st_mode & 0o777 for path in
            glob.glob(s.keys + "/*")} == {"dkim": 0o640, "cdb": 0o600, "secret": 0o600}


def test_a_later_owner_of_the_domain_gets_no_keys(s, domain):
    first = selectors(s.admin, domain)["active"]
    assert s.admin.request("POST", "/domains/%s/dkim/activate" % domain)[0] == 409
    pem = upload(s.admin, domain, domain)
    wait_until(lambda: domain in contents(s.keys + "/sni.cdb"))
    assert signing_selector(s.keys, domain) == first
    command(s, "delete", domain)
    wait_until(lambda: domain not in contents(s.keys + "/sni.cdb"))
    assert signing_selector(s.keys, domain) == "" and presented(s.ports["imaps"], domain) != pem
    add_domain(s.admin, domain)
    assert selectors(s.admin, domain)["active"] != first


def test_keys_are_imported_from_opendkim_and_rspamd(s, domain, tmp_path):
    def imported(source, *more):
        done = tidemark("domain", "import-dkim", "--from", str(tmp_path / source), *more,
                        "--admin", s.at)
        failed = [one["domain"] for one in json.loads(done.stdout)["failed"]]
        assert done.returncode == bool(failed)
        return failed, selectors(s.admin, domain)
    first = selectors(s.admin, domain)["active"]
    for name in ("o/%s/one.private", "r/%s.two.key", "r/%s.three.key", "r/not-%s.two.key",
                 "plain/%s.key"):
        (tmp_path / (name % domain)).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / (name % domain)).write_text(dkim_key()[0])
    (tmp_path / "table").write_text("\ufeff# Keys\nx {0}:a.b:./plain/{0}.key\n".format(domain))
    assert imported("o") == imported("o") == ([], {"active": "one", "retired": first})
    assert imported("r") == ([domain, "not-" + domain], {"active": "one", "retired": first})
    assert imported("r", domain, "--selector", "two") == ([], {"active": "two", "retired": "one"})
    assert imported("plain", "--selector", "one") == ([], {"active": "one", "retired": "two"})
    assert imported("table") == ([], {"active": "a.b", "retired": "one"})
    (tmp_path / "table").write_text("default %:one:./o/%/one.private\n")
    assert imported("table") == ([], {"active": "one", "retired": "a.b"})
    (tmp_path / "table").write_text("default %%:all:./plain/%s.key\n" % domain)
    assert imported("table") == (["%"], {"active": "one", "retired": "a.b"})
    assert imported("table", domain) == ([], {"active": "all", "retired": "one"})


def test_a_key_named_after_its_domain_replaces_no_other_domains_key(s, domain, tmp_path):
    add_domain(s.admin, domain + ".au")
    before = selectors(s.admin, domain)
    (tmp_path / (domain + ".au.key")).write_text(dkim_key()[0])
    done = tidemark("domain", "import-dkim", "--from", str(tmp_path), "--admin", s.at)
    assert done.returncode == 1 and "pass --selector" in done.stderr
    assert selectors(s.admin, domain) == before


def test_unusable_dkim_keys_are_refused(s, domain):
    good = dkim_key()[0]
    for selector, key in (("a b", good), ("a\n", good), ("", good), ("a." * 120 + "a", good),
                          ("a", ""), ("a", certificate()["key"]), (None, good)):
        assert s.admin.request("POST", "/domains/%s/dkim/import" % domain,
                               {"selector": selector, "key": key})[0] == 400, selector


def test_a_key_that_no_mta_gets_causes_a_warning():
    s = serve_mta(extra="about: {hostname: mx.hoster.example}\n")
    try:
        add_domain(s.start().admin, "a.example")
        s.admin.checked("POST", "/domains/a.example/dkim/import",
                        {"selector": "one", "key": dkim_key()[0]})
        assert s.admin.checked("GET", "/domains/a.example/dns")["warning"] == (
            "no mail is signed; the operator must set mta.keys")
    finally:
        s.remove()


def test_certbot_uploads(s, domain, tmp_path):
    (tmp_path / "systemctl").write_text("#!/bin/sh\n")
    (tmp_path / "systemctl").chmod(0o755)
    (tmp_path / "tidemark").symlink_to(os.path.join(ROOT, "ops/tidemark"))
    for host in "not.hosted.example", "mail." + domain:
        body = certificate(host)
        (tmp_path / "fullchain.pem").write_text(body["certificate"])
        (tmp_path / "privkey.pem").write_text(body["key"])
        subprocess.run([os.path.join(ROOT, "ops/systemd/certbot-hook")], check=True, env=dict(
            os.environ, RENEWED_LINEAGE=str(tmp_path), TIDEMARK_TLS=str(tmp_path / "tls"),
            TIDEMARK_GROUP=str(os.getgid()), TIDEMARK_ADMIN=s.at,
            PATH="%s:%s" % (tmp_path, os.environ["PATH"])))
    wait_until(lambda: presented(s.ports["imaps"], host) == body["certificate"])


def test_files_that_cannot_be_written_are_reported_and_retried(s, domain):
    upload(s.admin, domain, domain)
    wait_until(lambda: signing_selector(s.keys, domain))
    assert s.stop() == 0
    os.rename(s.keys, s.keys + ".lost")
    open(s.keys, "w").close()
    s.start()
    wait_until(lambda: s.admin.metrics()["tidemark_domain_keys_outdated"] == 1)
    os.remove(s.keys)
    wait_until(lambda: s.admin.metrics()["tidemark_domain_keys_outdated"] == 0)
    assert signing_selector(s.keys, domain) and domain in contents(s.keys + "/sni.cdb")


def test_keys_are_restored_from_a_backup_and_erased_with_their_domain(s, domain, tmp_path):
    selector, pem = selectors(s.admin, domain)["active"], upload(s.admin, domain, domain)
    wait_until(lambda: signing_selector(s.keys, domain))
    markers = {"key": contents("%s/%s.dkim" % (s.keys, domain)).splitlines()[15].lower()}
    assert tidemark("backup", "--to", tmp_path, "--admin", s.at).returncode == 0
    copy = serve_keys()
    try:
        done = tidemark("restore", "--from", tmp_path, "--to", copy.data)
        assert done.returncode == 0, done.stderr
        copy.start()
        assert presented(copy.ports["imaps"], domain) == pem
        wait_until(lambda: signing_selector(copy.keys, domain) == selector)
        assert contents(copy.keys + "/srs.secret") == contents(s.keys + "/srs.secret")
        assert find(copy.data, markers)
        copy.admin.add("joe@" + domain, "pw")
        command(copy, "delete", domain)
        assert run_erase(copy.admin, "joe@" + domain).returncode == 0
        wait_until(lambda: not find(copy.folder, markers), step=0.2)
    finally:
        copy.remove()


@pytest.mark.parametrize("count", [150, pytest.param(10000, marks=pytest.mark.slow)])
def test_many_certificates(s, domain, count):
    """Even the smaller number needs several pages of the directory."""
    hosts = ["m%d.%s" % (n, domain) for n in range(count)]
    pems = [upload(s.admin, domain, host) for host in hosts]
    wait_until(lambda: hosts[-1] in contents(s.keys + "/sni.cdb"), step=0.2)
    assert presented(s.ports["imaps"], hosts[0]) == pems[0]
    assert s.stop() == 0
    s.start()
    assert [presented(s.ports["imaps"], host) for host in hosts[::3]] == pems[::3]
    assert len(command(s, "certificates", domain)["certificates"]) == count
