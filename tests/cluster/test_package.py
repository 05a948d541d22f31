"""The Debian package on machines with nothing but Debian: a mail server in two commands, a cluster
by one more, a new version machine by machine, and the way back."""
import json
import os
import re
import smtplib
import subprocess

import pytest

from lib import machines
from lib.clusters import ROOT
from lib.server import with_hooks
from lib.waiting import wait_until
from loads import STALL_LIMIT, Tally, subjects
from sites import Site, program

OLD, NEW = 11, 12  # protocols of the release before, and of this one


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    """Of the program that is tested; in a folder with a blank."""
    out = tmp_path_factory.mktemp("a package")
    command = [os.path.join(ROOT, "ops", "package"), "--version", "2.0", "--out", str(out)]
    env = dict(os.environ, TIDEMARKD=program(), DPKG_DEB_COMPRESSOR_LEVEL="0")  # the fastest
    r = subprocess.run(command, env=env, text=True, timeout=900,
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert r.returncode == 0, r.stderr
    return r.stdout.splitlines()[-1]


def older(package, protocol):
    """Version 1.0, whose service speaks an older protocol."""
    top = os.path.dirname(package)
    old = os.path.join(top, "tidemark_1.0_all.deb")
    script = """set -e; dpkg-deb -R "$1" "$2/old"
        sed -i 's/^Version: .*/Version: 1.0/' "$2/old/DEBIAN/control"
        sed -i 's/^Type=notify/&\\nEnvironment=TIDEMARK_PROTOCOL=%d/' \\
            "$2/old/usr/lib/systemd/system/tidemarkd.service"
        dpkg-deb --root-owner-group -Zgzip -b "$2/old" "$3" """ % protocol
    subprocess.run(["bash", "-c", script, "-", package, top, old], check=True, timeout=300,
                   stdout=subprocess.DEVNULL)
    return old


@pytest.fixture
def make_site(package):
    made = []

    def make(count):
        try:
            made.append(Installed(count, os.path.dirname(package)))
        except machines.NoMachines as e:
            pytest.skip("no machines here: %s" % e)
        return made[-1]
    yield make
    for s in made:
        s.end()


class Installed(Site):
    """Machines that know nothing of a checkout."""

    def __init__(self, count, folder):
        self.machines = machines.Machines(count, "systemd", [folder, ROOT + "/build/etcd"])
        self.clients = []

    def sh(self, number, command, fails=False, limit=600.0, env=None):
        r = self.machines[number].try_run(["bash", "-c", command], limit=limit, cwd="/root",
                                          env=env)
        assert (r.returncode != 0) == fails, "%s on machine %d: %s\n%s" % (
            command, number, r.stdout[-3000:], self.journal(number))
        return r.stdout

    def install(self, number, package):
        """As apt does with --allow-downgrades, once it has all that the package depends on."""
        return self.dpkg(number, "--force-depends --force-downgrade -i '%s'" % package)

    def dpkg(self, number, what):
        """With a list of packages that is the machine's own: this system's may be changing."""
        self.sh(number, "mkdir -p dpkg/info dpkg/updates; touch dpkg/status dpkg/available")
        return self.sh(number, "dpkg --admindir=/root/dpkg " + what)

    def status(self, number):
        return json.loads(self.sh(number, "tidemark node status --quiet").splitlines()[-1])


@pytest.mark.ci
def test_two_commands_make_a_mail_server(make_site, package):
    site = make_site(1)
    depends = site.sh(1, "dpkg-deb -f '%s' Depends" % package)
    assert "librocksdb" in depends and "libldap" in depends
    assert "tidemark node init" in site.install(1, package)
    assert "inactive" in site.sh(1, "systemctl start tidemarkd; systemctl is-active tidemarkd",
                                 fails=True)  # without a configuration
    said = site.sh(1, "tidemark node init --domain example.org")
    assert "tidemark account add NAME" in said
    pages = re.findall(r"/usr/share/doc/tidemark/\S+\.md", said)
    assert pages and "ops/" not in said, said  # no command has its name of the checkout
    site.sh(1, "ls " + " ".join(pages))
    # The changelog, the pages that alerts and units name, and those for earlier alerts.
    named = site.sh(1, "grep -ho '/usr/share/doc/[^#]*md' /usr/lib/systemd/system/tidemark* "
                    "/usr/lib/tidemark/ops/monitoring/alerts.yml")
    site.sh(1, "cd /usr/share/doc/tidemark && ls CHANGELOG.md ops/*.md " +
            " ".join(set(named.split())))
    site.sh(1, "python3 /usr/share/doc/tidemark/ops/examples/queue_worker.py --help")
    site.sh(1, "tidemark account add joe <<<plum-tree-42x")
    with machines.network_of(site.machines[1].pid), smtplib.LMTP("127.0.0.1", 24) as lmtp:
        lmtp.sendmail("a@example.org", ["joe@example.org"], b"Subject: first\r\n\r\nHello\r\n")
    c = site.connect(1)
    assert c.okay("SELECT INBOX").one("EXISTS").number == 1
    site.sh(1, "IMAP_PASSWORD=plum-tree-42x tidemark verify --server 127.0.0.1:993 "
               "--insecure --user joe "
            "--seconds 1 --clients 2")
    # The unit lets the search index give way to clients.
    assert "10" in site.sh(1, "awk '$2 == \"(indexer)\" { print $19 }' "
                           "/proc/$(systemctl show -P MainPID tidemarkd)/task/*/stat").split()
    site.sh(1, "systemd-analyze verify tidemarkd.service && man -w tidemark-node tidemarkd.yaml")
    site.sh(1, "systemctl enable --now tidemark-backup.timer && systemctl start tidemark-backup && "
            "tidemark backup --check && tidemark undelete joe")
    site.sh(1, "cp /etc/tidemark/tidemarkd.yaml . && echo 'odd: 1' >>/etc/tidemark/tidemarkd.yaml")
    site.sh(1, "systemctl restart tidemarkd", fails=True)
    journal = "journalctl -q -o cat -p err -u tidemarkd"  # It is written asynchronously.
    wait_until(lambda: "odd" in site.sh(1, journal), step=0.2)
    errors = site.sh(1, journal)
    assert "level=info" not in errors and "<3>" not in errors
    site.sh(1, "mv tidemarkd.yaml /etc/tidemark && systemctl restart tidemarkd")
    site.sh(1, "systemctl stop tidemarkd && mv /var/lib/tidemark /var/lib/tidemark.old")
    site.sh(1, "systemctl start tidemarkd", fails=True)
    wait_until(lambda: "--forget-installation" in site.sh(1, journal), step=0.2)
    assert "records an installation" in site.sh(1, "tidemark node init", fails=True)
    site.sh(1, "systemctl stop tidemarkd && "
            "tidemark restore --to /var/lib/tidemark && systemctl start tidemarkd")
    c = site.connect(1)
    assert c.okay("SELECT INBOX").one("EXISTS").number == 1
    assert "tidemark node restart" in site.install(1, package)
    site.sh(1, "echo 'limits: {idle-notice: 2m}' >>/etc/tidemark/tidemarkd.yaml")  # a second time
    assert "was not restarted" in site.sh(1, "tidemark node restart", fails=True)
    site.sh(1, "sed -i '$d' /etc/tidemark/tidemarkd.yaml && mkdir /var/lib/tidemark/unfinished")
    assert "has not finished" in site.sh(1, "tidemark node restart", fails=True)
    assert c.okay("NOOP")  # nobody was interrupted
    site.sh(1, "rmdir /var/lib/tidemark/unfinished && tidemark node restart")
    assert json.loads(site.sh(1, "tidemark status --quiet").splitlines()[-1])["healthy"]
    assert site.connect(1).okay("SELECT INBOX").one("EXISTS").number == 1
    site.sh(1, "rm -f /usr/sbin/policy-rc.d")  # this system's may forbid to stop services
    site.dpkg(1, "-r tidemark")
    site.sh(1, "! systemctl is-active tidemarkd && test -s /etc/tidemark/tidemarkd.yaml")
    assert "mail are still in /var/lib/tidemark" in site.dpkg(1, "-P tidemark")
    site.sh(1, "test -s /var/lib/tidemark/node && ! test -e /etc/tidemark")


@pytest.mark.slow
def test_a_new_version_machine_by_machine_and_the_way_back(make_site, package):
    """While somebody writes by way of a machine that stays; nothing of it is lost."""
    if not with_hooks():
        pytest.skip("the program speaks one version only")
    site, old = make_site(3), older(package, OLD)
    for n in (1, 2, 3):
        site.install(n, old)
    begin_cluster(site)
    site.done = []
    for wanted, new in ((NEW, package), (OLD, old), (NEW, package)):
        for stays, changed in ((3, (1, 2)), (1, (3,))):
            replace(site, stays, changed, new)
        assert [speaks(site, n) for n in (1, 2, 3)] == [wanted] * 3
        c = site.connect(2)
        c.select("INBOX")
        assert sorted(subjects(c)) == sorted(site.done)
    site.sh(2, "tidemark node finalize")
    site.wait_healthy(1, [1, 2, 3])
    said = site.sh(1, "tidemark node restart", fails=True, env={"TIDEMARK_PROTOCOL": str(OLD)})
    assert "is older than the version" in said
    assert site.status(1)["healthy"]  # it goes on


@pytest.mark.slow
def test_a_witness_is_installed_and_upgraded(make_site, package):
    site = make_site(3)
    for n in (1, 2, 3):
        site.install(n, package)
    begin_cluster(site, witness=3)
    assert "tidemark node restart" in site.install(3, package)
    site.sh(3, "tidemark node restart && systemctl is-enabled tidemark-etcd")
    assert len(site.wait_healthy(1, [1, 2])["etcd"]) == 3


def begin_cluster(site, witness=0):
    for n in (1, 2, 3):  # the machines have no way to Debian's archive
        site.sh(n, "mkdir -p .cache/tidemark && ln -s '%s/build/etcd' .cache/tidemark/" % ROOT)
    old = {"TIDEMARK_PROTOCOL": str(OLD)}
    said = site.sh(1, "tidemark node init --advertise 10.0.0.1", env=old)
    for n, token in zip((2, 3), json.loads(said.splitlines()[-1])["tokens"]):
        site.sh(n, "tidemark node join --advertise 10.0.0.%d %s <<<'%s'" % (
            n, "--witness" * (n == witness), token), env=old)
    site.sh(2, "tidemark account add joe <<<plum-tree-42x")
    site.wait_healthy(1, {1, 2, 3} - {witness})


def replace(site, stays, changed, new):
    t = Tally(site.connect(stays))
    for n in changed:
        assert "tidemark node restart" in site.install(n, new)
        site.sh(n, "tidemark node restart")
    t.end()
    assert t.done and t.longest < STALL_LIMIT, t.longest
    site.done += t.done


def speaks(site, number):
    said = site.sh(number, "curl -s http://127.0.0.1:1080/cluster")
    return json.loads(said)["protocol"]
