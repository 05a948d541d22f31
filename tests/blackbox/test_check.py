"""tidemarkd --check: certificates and keys as the server will read them; and how certbot's get to
it."""
import os
import subprocess

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from lib import domain_keys
from lib.server import ROOT, binary, issue, make_certificates, openssl


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """a.pem and a.key, b.key, and old.pem, which is a's and has expired. b.pem has no chain."""
    d = tmp_path_factory.mktemp("check")
    make_certificates(str(d), client_names=("a", "b"))
    issue(str(d), "r")
    (d / "index").write_text("")
    (d / "ca.conf").write_text("[ca]\ndefault_ca=x\n[x]\ndatabase=index\nnew_certs_dir=.\n"
                               "default_md=sha256\nrand_serial=yes\npolicy=p\n[p]\n"
                               "commonName=supplied\n")
    openssl("ca", "-batch", "-config", "ca.conf", "-cert", "ca.pem", "-keyfile", "ca.key",
            "-in", "a.csr", "-out", "old.pem", "-startdate", "20200101000000Z",
            "-enddate", "20210102000000Z", cwd=str(d))
    openssl("ec", "-in", "a.key", "-aes128", "-passout", "pass:x", "-out", "locked.key",
            cwd=str(d))
    openssl("pkey", "-in", "a.key", "-aes128", "-passout", "pass:x", "-out", "locked8.key",
            cwd=str(d))
    openssl("genrsa", "-out", "rsa.key", "2048", cwd=str(d))
    (d / "words.pem").write_text("hello\n")
    (d / "joined.pem").write_text((d / "a.pem").read_text().strip() + (d / "ca.pem").read_text())
    for name in "a.pem", "old.pem":
        (d / name).write_text((d / name).read_text() + (d / "ca.pem").read_text())
    return d


def check(folder, tls):
    config = folder / "c.yaml"
    config.write_text("data: /d\nlmtp: {domains: x.test}\ntls:\n" + tls)
    r = subprocess.run([binary(), "--config", "c.yaml", "--check"], timeout=60, cwd=str(folder),
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return r.returncode, r.stdout


@pytest.mark.parametrize("certificate,key,code,said", [
    ("a.pem", "a.key", 0, ""),
    ("a.pem", "b.key", 1, "6:12: tls.certificates: key b.key: does not belong to the certificate"),
    ("a.pem", "rsa.key", 1,
     "6:12: tls.certificates: key rsa.key: does not belong to the certificate"),
    ("a.pem", "none.key", 1, "6:12: tls.certificates: key none.key: No such file or directory"),
    ("none.pem", "a.key", 1,
     "5:20: tls.certificates: certificate none.pem: No such file or directory"),
    ("words.pem", "a.key", 1, "5:20: tls.certificates: certificate words.pem: no PEM data found"),
    ("joined.pem", "a.key", 1, "5:20: tls.certificates: certificate joined.pem: an END line is "
     "missing or damaged; if you have joined files, put a line break between them"),
    ("a.pem", "words.pem", 1, "6:12: tls.certificates: key words.pem: no PEM data found"),
    ("a.pem", "locked.key", 1, "6:12: tls.certificates: key locked.key: is encrypted with a "
                               "passphrase, which is not supported"),
    ("a.pem", "locked8.key", 1, "6:12: tls.certificates: key locked8.key: is encrypted with a "
                                "passphrase, which is not supported"),
    # The server takes it: who checks before each start must not be kept from starting.
    ("old.pem", "a.key", 0, "5:20: tls.certificates: certificate old.pem: expired on 2021-01-02 "
                            "00:00:00 UTC"),
])
def test_certificates(folder, certificate, key, code, said):
    got = check(folder, "  certificates:\n    - certificate: %s\n      key: %s\n"
                % (certificate, key))
    prefix = "warning: " if code == 0 else ""
    assert got == (code, "%sc.yaml:%s\n" % (prefix, said) if said else "")


def test_certificates_that_clients_may_reject_get_a_warning(folder):
    def warnings(*names):
        code, said = check(folder, "  certificates:\n" + "".join(
            "    - {certificate: %s.pem, key: %s.key}\n" % (name, name) for name in names))
        assert code == 0, said
        return said

    for name, host, key in (("ecdsa", "*.x.test", None),
                            ("k1", "x.test", ec.generate_private_key(ec.SECP256K1())),
                            ("p521", "x.test", ec.generate_private_key(ec.SECP521R1())),
                            ("rsa2", "a.x.test", rsa.generate_private_key(65537, 2048))):
        pair = domain_keys.certificate(host, key=key)
        (folder / (name + ".pem")).write_text(pair["certificate"])
        (folder / (name + ".key")).write_text(pair["key"])
    assert "c.yaml:6:21: tls.certificates: certificate b.pem: the chain is missing" in warnings(
        "a", "b")
    assert "k1.pem: most clients reject" in warnings("k1")
    assert "p521.pem: Chrome and Android reject" in warnings("p521")
    assert "rsa2.pem: an earlier certificate has the same name" in warnings("ecdsa", "rsa2")
    assert warnings("a", "rsa2") == ""
    with open(folder / "ecdsa.pem", "a") as f:
        f.write((folder / "rsa2.pem").read_text())
    assert "only the first is used" in warnings("ecdsa")


def test_certificates_of_clients(folder):
    assert check(folder, "  client_ca: ca.pem\n") == (0, "")
    assert check(folder, "  client_ca: none.pem\n") == (
        1, "c.yaml:4:3: tls.client-ca: client CA none.pem: No such file or directory\n")
    assert check(folder, "  client_ca: ca.pem\n  client_crl: words.pem\n") == (
        1, "c.yaml:5:3: tls.client-crl: client revocation list words.pem: no PEM data found\n")


def test_a_ca_file_must_contain_a_certificate(folder):
    def check_ca(line):
        return check(folder, "  client_ca: ca.pem\n%s\n" % line)

    (folder / "empty.pem").write_text("")
    push = "push: {enabled: true, ca: %s, contact: 'mailto:a@example.org'}"
    assert check_ca(push % "ca.pem") == (0, "")
    for name in "empty.pem", "words.pem", "a.key", ".":
        assert check_ca(push % name) == (
            1, "c.yaml:5:23: push.ca: %s: contains no certificate in PEM format, or a damaged "
            "one\n" % name)
    code, said = check_ca("users: {url: 'https://127.0.0.1:1/', url-ca: words.pem}")
    assert code == 0 and "users.url-ca: words.pem: contains no certificate" in said


def test_what_certbot_renews_gets_to_the_server(folder, tmp_path):
    """Its directory is root's; the hook copies, and the service reloads."""
    live, to, bin_ = tmp_path / "live" / "mail.test", tmp_path / "tls", tmp_path / "bin"
    live.mkdir(parents=True)
    bin_.mkdir()
    (bin_ / "systemctl").write_text('#!/bin/sh\necho "$@" >>"%s/said"\n' % tmp_path)
    (bin_ / "systemctl").chmod(0o755)
    for name, source in (("fullchain.pem", "a.pem"), ("privkey.pem", "a.key")):
        (live / name).write_bytes((folder / source).read_bytes())
        (live / name).chmod(0o600)
    env = dict(os.environ, RENEWED_LINEAGE=str(live), TIDEMARK_TLS=str(to),
               TIDEMARK_GROUP=str(os.getgid()), PATH="%s:%s" % (bin_, os.environ["PATH"]))
    for _ in range(2):
        subprocess.run([os.path.join(ROOT, "ops/systemd/certbot-hook")], env=env, check=True,
                       timeout=60)
    assert sorted(os.listdir(to)) == ["mail.test.key", "mail.test.pem"]
    assert (to / "mail.test.key").stat().st_mode & 0o777 == 0o640
    assert to.stat().st_mode & 0o777 == 0o750
    assert (tmp_path / "said").read_text().splitlines()[-1] == "reload tidemarkd"
    assert check(folder, "  certificates: {certificate: %s/mail.test.pem, key: %s/mail.test.key}\n"
                 % (to, to)) == (0, "")
