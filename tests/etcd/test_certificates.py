"""Certificates for etcd, and what its members are started with (ops/python/tidemark)."""
import base64
import hashlib
import os
import subprocess

import pytest

from tidemark import certificates, etcd_arguments
from tidemark.messages import Trouble

YEAR = 365 * 86400


def text_of(path):
    return subprocess.run(["openssl", "x509", "-noout", "-text", "-in", path], check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def test_what_a_cluster_needs(tmp_path):
    folder = str(tmp_path / "tls")
    certificates.make_missing(folder, ["10.0.0.1", "[fe80::1]", "mail.example.org"])
    before = {f: (tmp_path / "tls" / f).read_bytes() for f in os.listdir(folder)}
    assert sorted(before) == ["ca.key", "ca.pem", "client.key", "client.pem", "server.key",
                              "server.pem"]
    assert all(os.stat(folder + "/" + f).st_mode & 0o077 == 0 for f in before)
    said = text_of(folder + "/server.pem")
    for part in ("IP Address:10.0.0.1", "IP Address:FE80:0:0:0:0:0:0:1", "DNS:mail.example.org",
                 "TLS Web Server Authentication, TLS Web Client Authentication"):
        assert part in said
    certificates.make_missing(folder)
    assert before == {f: (tmp_path / "tls" / f).read_bytes() for f in os.listdir(folder)}


def test_when_and_by_whom(tmp_path):
    folder, other = str(tmp_path / "one"), str(tmp_path / "other")
    certificates.make_missing(folder)
    certificates.make_ca(other, "another CA")
    assert not certificates.expires_within(folder, "client", YEAR)
    certificates.make_certificate(folder, "client", ["10.0.0.1"], "-days", "364")
    assert certificates.expires_within(folder, "client", YEAR)
    assert certificates.is_signed_by(folder + "/ca.pem", folder + "/client.pem")
    assert not certificates.is_signed_by(other + "/ca.pem", folder + "/client.pem")
    public = subprocess.run(["openssl", "x509", "-in", folder + "/server.pem", "-noout", "-pubkey"],
                            check=True, stdout=subprocess.PIPE, text=True).stdout
    der = base64.b64decode("".join(public.splitlines()[1:-1]))
    assert base64.b64decode(certificates.pin_of(folder, "server")) == hashlib.sha256(der).digest()


def test_what_fails_is_one_line(tmp_path):
    with pytest.raises(Trouble, match="^openssl could not create the certificate client in "):
        certificates.make_certificate(str(tmp_path), "client", ["10.0.0.1"])


@pytest.mark.parametrize("host, listens", [
    ("10.0.0.1", "10.0.0.1"), ("[fe80::1]", "[fe80::1]"), ("mail.example.org", "0.0.0.0")])
def test_arguments(host, listens):
    words = etcd_arguments.arguments("/tls", "m1", "/data", (
        "https://%s:7147" % host, "https://%s:7148" % host), "m1=https://%s:7148" % host, "u")
    for option, value in (("--listen-client-urls", "https://%s:7147" % listens),
                          ("--advertise-client-urls", "https://%s:7147" % host),
                          ("--listen-peer-urls", "https://%s:7148" % listens),
                          ("--peer-client-cert-auth", "--heartbeat-interval")):
        assert words[words.index(option) + 1] == value
    assert "" not in words
