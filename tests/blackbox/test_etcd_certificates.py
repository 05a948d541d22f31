"""The certificates with which machines reach etcd are renewed before they end, without machines.
tests/cluster/test_machines.py has it whole."""
import os
import ssl
import subprocess

import pytest

from lib.variants import slow
from tidemark import certificates
from tidemark.etcd import Etcd
from tidemark.machine import Machine
from tidemark.node import machine_certificates

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def machine(tmp_path):
    m = Machine(str(tmp_path))
    os.makedirs(m.tls)
    return m


@pytest.fixture
def own(machine, monkeypatch):
    monkeypatch.setattr(machine_certificates, "give_to", lambda user, path: None)
    c = machine_certificates.MachineCertificates(machine, "10.0.0.1")
    c.make()
    return c


def bytes_of(machine):
    found = {}
    for name in os.listdir(machine.tls):
        with open(os.path.join(machine.tls, name), "rb") as f:
            found[name] = f.read()
    return found


def test_new_certificates_pass_strict_verification(machine, own):
    assert certificates.openssl(machine.tls, "verify", "-x509_strict", "-CAfile", "ca.pem",
                                "server.pem", "client.pem")


def test_a_ca_without_key_usage_is_accepted_by_a_strict_python(machine, monkeypatch):
    """Releases before 0.11.0 created such CAs."""
    def as_in_python_3_13(create=ssl.create_default_context, **options):
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context
    monkeypatch.setattr(ssl, "create_default_context", as_in_python_3_13)
    assert certificates.sign(machine.tls, "ca", "old CA", "basicConstraints=critical,CA:TRUE",
                             "-selfsign", "-keyfile", "ca.key", "-days", "1")
    certificates.make_missing(machine.tls)
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(machine.tls + "/server.pem", machine.tls + "/server.key")

    def handshake(host):
        up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = Etcd([], machine.tls).context.wrap_bio(down, up, server_hostname=host)
        for side in (client, server.wrap_bio(up, down, server_side=True)):
            with pytest.raises(ssl.SSLWantReadError):
                side.do_handshake()
        client.do_handshake()
    handshake("localhost")
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake("other.example")


def test_young_certificates_stay(machine, own):
    before = bytes_of(machine)
    own.renew()
    assert bytes_of(machine) == before


@pytest.mark.parametrize("name", ["server", *slow("client")])
def test_certificates_are_renewed_in_their_last_year(machine, own, name):
    certificates.make_certificate(machine.tls, name, ["10.0.0.1"], "-days", "364")
    before = bytes_of(machine)
    own.renew()
    after = bytes_of(machine)
    assert after.keys() == before.keys()
    assert {f for f in after if after[f] != before[f]} == {
        "server.pem", "server.key", "client.pem", "client.key"}
    for each in ("server", "client"):
        path = os.path.join(machine.tls, each + ".pem")
        assert certificates.is_signed_by(os.path.join(machine.tls, "ca.pem"), path)
        assert not certificates.expires_within(machine.tls, each, 365 * 86400)
        said = subprocess.run(["openssl", "x509", "-noout", "-text", "-in", path], check=True,
                              stdout=subprocess.PIPE, text=True).stdout
        assert "IP Address:10.0.0.1" in said
    own.renew()
    assert bytes_of(machine) == after


def test_certificates_wait_for_the_end_of_a_lock_out(machine, own):
    """It has two CAs at once, and replaces them itself."""
    certificates.make_certificate(machine.tls, "client", ["10.0.0.1"], "-days", "1")
    os.mkdir(machine.file("lock-out"))
    before = bytes_of(machine)
    own.renew()
    assert bytes_of(machine) == before
