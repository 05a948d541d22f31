"""The package works on each Debian release, and a machine can be upgraded from one to the next."""
import concurrent.futures
import json
import os
import re
import smtplib

import pytest

from lib import imapc, machines, trees
from lib.server import ROOT
from lib.waiting import wait_until

pytestmark = pytest.mark.slow
SIEVE = """cd /etc/tidemark
    echo 'require ["fileinto", "mailbox"]; fileinto :create "Filtered";' >all.sieve
    sed -i '/^sieve:/d' tidemarkd.yaml
    echo 'sieve: {enabled: true, before: /etc/tidemark/all.sieve}' >>tidemarkd.yaml
    tidemark node restart"""
ETCD = """cd /etc/tidemark/etcd; curl -sf --cacert ca.pem --cert client.pem --key client.key \\
    https://10.0.0.1:7147/"""


def install(systems, number, release):
    systems.sh(number, "apt-get update; apt-get install -y --no-install-recommends "
               "dovecot-sieve " + systems.upload(number, trees.package(release)))


def deliver(systems, number):
    with machines.network_of(systems.machines[number].pid), smtplib.LMTP("127.0.0.1", 24) as lmtp:
        lmtp.sendmail("a@example.org", ["joe@example.org"], b"Subject: kept\r\n\r\nHello\r\n")


def filtered(systems, number):
    """Returns the number of messages that the Sieve script has filed and that can be read."""
    with machines.network_of(systems.machines.network):
        c = imapc.Client(systems.machines[number].address, 993, tls=imapc.insecure_tls(),
                         timeout=60)
    try:
        c.login("joe", "plum-tree-42x")
        c.select("Filtered")
        return len(c.okay("FETCH 1:* BODY.PEEK[]").all("FETCH"))
    finally:
        c.close()


def etcd_version(systems, number):
    """Returns the minor version of the member that runs on the machine."""
    printed = systems.sh(number, "/proc/$(systemctl show -P MainPID tidemark-etcd)/exe --version")
    return re.search(r"\d+\.\d+", printed)[0]


def switch_to_trixie(systems, number):
    systems.sh(number, "echo 'APT::Get::Assume-Yes true; APT::Install-Recommends false;' "
               ">/etc/apt/apt.conf.d/99yes; sed -i s/bookworm/trixie/ /etc/apt/sources.list")


def upgrade_as_in_the_manual(systems, number):
    with open(os.path.join(ROOT, "docs/upgrade.md")) as f:
        block = re.search(r"### Upgrading from Debian 12 to 13.*?```\n(.*?)```", f.read(), re.S)[1]
    systems.sh(number, "cp %s ." % systems.upload(number, trees.package("trixie")))
    systems.sh(number, block)


def test_a_mail_server_on_each_release_and_data_in_both_directions(boot):
    systems = boot(*trees.RELEASES)
    for number, release in enumerate(trees.RELEASES, 1):
        install(systems, number, release)
        systems.sh(number, "test -s /etc/ssl/certs/ca-certificates.crt")  # for outgoing TLS
        systems.sh(number, "tidemark node init --domain example.org; " + SIEVE)
    systems.sh(1, "tidemark account add joe <<<plum-tree-42x")
    deliver(systems, 1)
    for count, (source, target) in enumerate(((1, 2), (2, 1)), 2):
        systems.sh(source, "systemctl stop tidemarkd; tar -C /var/lib -cSf /tmp/data tidemark")
        systems.upload(target, systems.path(source, "/tmp/data"))
        systems.sh(target, "systemctl stop tidemarkd; rm -r /var/lib/tidemark; "
                   "tar -C /var/lib -xf /tmp/data; tidemark node restart")
        deliver(systems, target)
        assert filtered(systems, target) == count


def test_a_cluster_is_upgraded_machine_by_machine(boot):
    systems = boot("bookworm", "bookworm", "bookworm")
    trees.package("bookworm")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda number: install(systems, number, "bookworm"), (1, 2, 3)))
    printed = systems.sh(1, "tidemark node init --advertise 10.0.0.1 --domain example.org "
                         "--partitions 8")
    for number, token in enumerate(json.loads(printed.splitlines()[-1])["tokens"], 2):
        systems.sh(number, "tidemark node join --advertise 10.0.0.%d --domain example.org <<<'%s'" %
                   (number, token))
    wait_until(lambda: json.loads(systems.sh(
        1, "tidemark node status --quiet").splitlines()[-1])["healthy"], step=1)
    systems.sh(1, SIEVE + "; tidemark account add joe <<<plum-tree-42x")
    deliver(systems, 1)

    switch_to_trixie(systems, 2)
    upgrade_as_in_the_manual(systems, 2)
    assert [etcd_version(systems, n) for n in (1, 2, 3)] == ["3.4", "3.5", "3.4"]
    deliver(systems, 1)
    assert filtered(systems, 2) == 2

    # This operator upgrades Debian alone at first.
    switch_to_trixie(systems, 1)
    systems.sh(1, "apt update; apt full-upgrade; systemctl restart tidemarkd")
    with pytest.raises(smtplib.SMTPDataError, match=r"\(45\d"):
        deliver(systems, 1)
    assert filtered(systems, 1) == 2
    upgrade_as_in_the_manual(systems, 1)
    assert [etcd_version(systems, n) for n in (1, 2, 3)] == ["3.5", "3.5", "3.4"]
    deliver(systems, 1)
    assert filtered(systems, 3) == 3

    # The last member with etcd 3.4 is lost, and its machine cannot become a member again.
    systems.sh(3, "systemctl stop tidemark-members.timer tidemark-members tidemark-etcd; "
               "rm -r /var/lib/tidemark-etcd/data; PYTHONPATH=/usr/lib/tidemark/ops/python "
               "python3 -c 'from tidemark.node.etcd_member import Machine, remove_member; "
               "remove_member(Machine(), \"10.0.0.3\")'")
    wait_until(lambda: '"etcdcluster":"3.5' in systems.sh(1, ETCD + "version"), step=1)
    refusal = systems.sh(3, "tidemark node etcd", fails=True)
    assert re.search(r"etcd 3\.4\.\d+ on this machine is too old .* run 3\.5", refusal), refusal
