"""When a restart replaces this machine's etcd, with scripts in place of etcd. tests/debian upgrades
real members."""
import os
from types import SimpleNamespace

import pytest

from tidemark import programs
from tidemark.etcd import Member
from tidemark.machine import Machine, write
from tidemark.messages import Trouble
from tidemark.node.etcd_member import EtcdMember, peer_url
from tidemark.node.etcd_upgrade import upgrade_etcd

pytestmark = pytest.mark.tidemark_only


def fake_etcd(path, version):
    write(path, "#!/bin/sh\necho etcd Version: %s\n" % version, 0o755)


class Site(EtcdMember):
    """The first of three members, which all run etcd 3.4.23."""

    def __init__(self, root):
        services = SimpleNamespace(machine=Machine(root), restart=self.record_start)
        super().__init__(services, "10.0.0.1")
        self.offered, self.hosts, self.cluster = root + "/offered", [1, 2, 3], "3.4.0"
        self.down, self.broken, self.started = None, None, []
        os.makedirs(self.data + "/member/wal")
        os.makedirs(self.machine.library)
        fake_etcd(self.program.path, "3.4.23")

    def record_start(self, _service):
        with open(self.program.path) as f:
            self.started.append(f.read().split()[-1])

    def wait_ready(self):
        if self.started[-1] == self.broken:
            raise Trouble("tidemark-etcd is not running")

    def etcd(self):
        members = [Member(str(n), "m", peer_url("10.0.0.%d" % n), "", False) for n in self.hosts]
        return SimpleNamespace(members=lambda: members, answers=lambda m: m.host != self.down,
                               cluster_version=lambda: self.cluster)


@pytest.fixture
def site(tmp_path, monkeypatch):
    s = Site(str(tmp_path))
    monkeypatch.setattr(programs, "current_etcd", lambda: s.offered)
    monkeypatch.setattr(programs, "etcd", lambda _name: s.offered)
    return s


@pytest.mark.parametrize("offered, is_taken", [
    ("3.4.23", False), ("3.4.23-fixed", True), ("3.5.16", True), ("3.4.9", False),
    ("3.6.1", False)])
def test_a_compatible_newer_etcd_is_taken_once(site, offered, is_taken):
    fake_etcd(site.offered, offered)
    upgrade_etcd(site)
    upgrade_etcd(site)
    assert site.started == [offered] * is_taken


def test_a_member_keeps_running_while_another_is_down(site, capsys):
    fake_etcd(site.offered, "3.5.16")
    site.down = "10.0.0.3"
    upgrade_etcd(site)
    assert site.started == [] and site.program.version() == (3, 4, 23)
    assert "10.0.0.3 is not responding" in capsys.readouterr().err


def test_a_failed_download_does_not_fail_the_restart(site):
    site.offered = ""
    upgrade_etcd(site)
    assert site.started == []


def test_the_previous_etcd_returns_if_the_new_one_does_not_start(site):
    fake_etcd(site.offered, "3.5.16")
    site.broken = "3.5.16"
    with pytest.raises(Trouble, match="3.4.23 was restored"):
        upgrade_etcd(site)
    assert site.started == ["3.5.16", "3.4.23"]


def test_an_interrupted_upgrade_is_completed(site, monkeypatch):
    def interrupt(_service):
        raise KeyboardInterrupt
    fake_etcd(site.offered, "3.5.16")
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(site.services, "restart", interrupt)
        upgrade_etcd(site)
    upgrade_etcd(site)
    assert site.started == ["3.5.16"]


def test_a_machine_with_an_older_etcd_is_told_that_it_cannot_join(site):
    os.rmdir(site.data + "/member/wal")
    fake_etcd(site.offered, "3.4.23")
    site.cluster, site.hosts = "3.5.0", [2, 3, 4]
    site.check_version()  # etcd needs no member
    site.hosts = [2, 3]
    with pytest.raises(Trouble, match="3.4.23 on this machine is too old .* run 3.5"):
        site.check_version()
    fake_etcd(site.offered, "3.5.16")  # after the upgrade of the machine
    site.check_version()
    assert site.program.version() == (3, 5, 16)
