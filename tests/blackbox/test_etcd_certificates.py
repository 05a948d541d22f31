"""The certificates with which machines reach etcd are renewed before they end, without machines.
tests/cluster/test_machines.py has it whole."""
import os
import subprocess

import pytest

from tidemark import certificates
from tidemark.node import machine_certificates
from tidemark.machine import Machine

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


def test_young_certificates_stay(machine, own):
    before = bytes_of(machine)
    own.renew()
    assert bytes_of(machine) == before


@pytest.mark.parametrize("name", ["server", "client"])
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
