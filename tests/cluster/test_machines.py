"""Real machines, as far as one can have them on one: the manual's example to the letter, from
nothing to a cluster, and what happens to a cluster's machines afterwards."""
import concurrent.futures
import json
import os
import re
import shlex
import socket
import time

import pytest

from lib.clusters import ROOT
from lib.imapc import Lit
from lib.mails import simple_mail
from loads import STALL_LIMIT, Tally, subjects
from sites import SETTLE_LIMIT, token_said, wait_for_metric

LOCK_OUT_LIMIT = 600.0  # each step waits for all machines, and etcd restarts twice


def example():
    """The commands of docs/cluster.md, each with the number of its machine (0: any)."""
    with open(os.path.join(ROOT, "docs", "cluster.md")) as f:
        text = f.read()
    block = re.search(r'## Setting up three machines.*?```\n(.*?)```', text, re.S).group(1)
    assert len(block.splitlines()) < 20
    for line in block.splitlines():
        if not line.startswith("#"):
            where = re.search(r"--advertise 10\.0\.0\.(\d)", line)
            yield int(where.group(1)) if where else 0, line.replace("PASSWORD", "plum-tree-42x")


def follow_the_manual(site, last=3):
    """Until machine `last` has joined; then what is said to any machine."""
    tokens = []
    for number, line in example():
        if number > last:
            continue
        if "TOKEN" in line:
            line = line.replace("TOKEN", tokens.pop(0))
        if line == "tidemark node status":  # until then it says what is still being copied
            site.wait_healthy(last, range(1, last + 1))
        said = site.sh(number or last, line)
        if " init " in line:
            tokens = json.loads(said.splitlines()[-1])["tokens"]
    return tokens


@pytest.mark.slow
def test_three_machines_from_nothing(make_site):
    site = make_site(4, "systemd")
    follow_the_manual(site)
    s = site.wait_healthy(2, [1, 2, 3])
    assert len(s["etcd"]) == 3 and all(e["state"] == "up" for e in s["etcd"])
    assert all(len(p["followers"]) == 2 for p in s["partitions"])
    check_units(site)
    check_machine_dies(site)
    check_machine_joins(site)
    check_rolling_restart(site)
    check_key_changes(site)
    check_etcd_loses_everything(site)
    check_machine_leaves(site)


@pytest.mark.slow
def test_the_service_writes_key_files_for_the_signers_group(make_site):
    """The group mail stands for rspamd's. It must survive a restart of the unit."""
    site, keys = make_site(1, "systemd"), "/var/lib/tidemark-mta"
    site.sh(1, "tidemark node init && systemctl stop tidemarkd && chgrp -R mail %s && "
            "systemctl start tidemarkd && tidemark domain add a.example" % keys)
    assert "v=DKIM1" in site.sh(1, "tidemark domain dns a.example")
    site.sh(1, "until test -e %s/a.example.dkim; do sleep 0.1; done" % keys)
    assert site.sh(1, "cd %s && stat -c '%%n %%U:%%G %%a' . *" % keys).splitlines() == [
        ". tidemark:mail 2750", "a.example.dkim tidemark:mail 640", "sni.cdb tidemark:mail 600",
        "srs.secret tidemark:mail 600"]


@pytest.mark.slow
def test_the_timer_runs_for_a_checkout_in_tmp(make_site):
    make_site(1, "systemd").sh(1, """set -e; mkdir /tmp/checkout; cp -r ops docs /tmp/checkout
        /tmp/checkout/ops/node init --advertise 10.0.0.1 --partitions 1
        systemctl start tidemark-members""")


def check_units(site):
    units = "tidemarkd.service tidemark-etcd.service"
    said = site.sh(1, "systemctl is-enabled %s && systemd-analyze verify --man=no %s" % (units, units))
    assert said.split() == ["enabled", "enabled"], said
    for unit in units.split():
        said = site.sh(1, "systemd-analyze security --no-pager --threshold=20 " + unit)
        assert "OK" in said.splitlines()[-1], said


def check_machine_dies(site):
    """The first one, which made all the others; its sessions' mail is elsewhere."""
    t = Tally(site.connect(2))
    site.machines[1].kill()
    deadline = time.monotonic() + SETTLE_LIMIT
    seen = len(t.done)
    while len(t.done) < seen + 20 and t.error is None:
        assert time.monotonic() < deadline, "the session stands still"
        time.sleep(0.1)
    t.end()
    assert t.longest < STALL_LIMIT * 2, t.longest
    assert "node 1 is down" in " ".join(site.status(3)["why"])
    site.sh(2, "ops/node remove --lost 1")
    s = site.wait_healthy(3, [2, 3])
    assert len(s["etcd"]) == 2, s["etcd"]
    c = site.connect(3)
    c.select("INBOX")
    assert subjects(c) == t.done
    site.done = t.done


def check_machine_joins(site):
    token = json.loads(site.sh(3, "ops/node token").splitlines()[-1])["tokens"][0]
    site.sh(4, "ops/node join %s --advertise 10.0.0.4" % token)
    s = site.wait_healthy(4, [2, 3, 4])
    assert len(s["etcd"]) == 3, s["etcd"]


def age_certificates(site, number, days):
    """Those with which this machine reaches etcd end so soon."""
    site.sh(number, """PYTHONPATH=ops/python python3 -c '
from tidemark.certificates import make_certificate
from tidemark.machine import Machine
from tidemark.node.machine_certificates import MachineCertificates
mine = MachineCertificates(Machine(), "10.0.0.%d")
for name in ("server", "client"):
    make_certificate(mine.machine.tls, name, mine.hosts(), "-days", "%d")
mine.make()'""" % (number, days))


def check_rolling_restart(site):
    """Who is connected to a machine that stays notices nothing. Certificates are renewed in time."""
    t = Tally(site.connect(4))
    age_certificates(site, 2, days=9)
    for number in (2, 3):
        said = site.sh(number, "ops/node restart")
        assert ("renewing them" in said) == (number == 2), said
    site.sh(2, "openssl x509 -in /etc/tidemark/etcd/client.pem -noout -checkend 40000000")
    t.end()
    assert t.done and t.longest < STALL_LIMIT, t.longest
    c = site.connect(2)
    c.select("INBOX")
    assert subjects(c) == sorted(site.done + t.done)


def check_key_changes(site):
    """The machines meet in etcd; whoever is first waits."""
    t = Tally(site.connect(4))
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        said = list(pool.map(lambda n: site.sh(n, "ops/node rotate-key"), (3, 2, 4)))
    t.end()
    assert all("new key has generation 2" in x for x in said), said
    assert t.longest < STALL_LIMIT, t.longest
    assert len({site.sh(n, "cat /etc/tidemark/cluster.key") for n in (2, 3, 4)}) == 1
    assert site.status(2)["healthy"]


def check_etcd_loses_everything(site):
    """On all machines. Whoever reads and writes notices nothing."""
    t = Tally(site.connect(4))
    assert "etcd is still working" in site.sh(2, "ops/node recover", fails=True)
    lose_etcd(site, 2, 3, 4)
    assert "no report from node 3, 4" in site.sh(2, "ops/node recover", fails=True)
    recover_etcd(site, 2, 3, 4)
    t.end()
    assert t.longest < STALL_LIMIT, t.longest


def lose_etcd(site, *members):
    for n in members:
        site.sh(n, "systemctl stop tidemark-etcd && rm -r /var/lib/tidemark-etcd/data")


def recover_etcd(site, first, *others):
    """As the manual says. No node is restarted."""
    reports = []
    for n in others:
        reports.append("/tmp/%d.json" % n)
        said = site.sh(n, "ops/node report")
        site.sh(first, "cat >%s <<'END'\n%s\nEND" % (reports[-1], said.strip()))
    uses_etcd = """timeout 60 sh -c 'until curl -s localhost:1080/cluster | grep "health.*well"
        do sleep 0.2; done'"""
    site.sh(first, "ops/node recover %s && %s" % (" ".join(reports), uses_etcd))
    for n in others:
        site.sh(n, "ops/node recover --with 10.0.0.%d && %s" % (first, uses_etcd))
    s = site.wait_healthy(others[0], [first, *others])
    assert len(s["etcd"]) == 3 and all(p["version"] > 1000 for p in s["partitions"])


def check_machine_leaves(site):
    assert "drain it first" in site.sh(3, "ops/node remove", fails=True)
    site.sh(3, "ops/node drain")
    assert "cannot be restarted now" in site.sh(2, "ops/node restart", fails=True)
    site.sh(3, "ops/node remove")
    s = site.wait_healthy(4, [2, 4])
    assert len(s["etcd"]) == 2, s["etcd"]
    assert "not a node" in site.sh(3, "ops/node status", fails=True)


@pytest.mark.slow
def test_etcd_is_recovered_where_it_never_was(make_site):
    """The nodes have only ever heard of the three that are lost."""
    site = make_site(4, "systemd")
    follow_the_manual(site)
    site.wait_healthy(1, [1, 2, 3])
    token = json.loads(site.sh(3, "ops/node token").splitlines()[-1])["tokens"][0]
    site.sh(4, "ops/node join %s --advertise 10.0.0.4" % token)
    s = site.wait_healthy(4, [1, 2, 3, 4])
    assert sorted(e["client"] for e in s["etcd"]) == [
        "https://10.0.0.%d:7147" % n for n in (1, 2, 3)]
    t = Tally(site.connect(4))
    lose_etcd(site, 1, 2, 3)
    recover_etcd(site, 4, 1, 2, 3)
    t.end()
    assert t.longest < STALL_LIMIT, t.longest


MEMBER_LIMIT = 120.0  # seconds, as promised; a machine that has room for one more looks every 20


@pytest.mark.slow
def test_another_machine_becomes_a_member_of_etcd(make_site):
    """By itself: then one more may die. Until then, and if a member only stands still, it is said."""
    site = make_site(4, "systemd")
    follow_the_manual(site)
    token = json.loads(site.sh(3, "ops/node token").splitlines()[-1])["tokens"][0]
    site.sh(4, "ops/node join %s --advertise 10.0.0.4" % token)
    site.wait_healthy(1, [1, 2, 3, 4])
    site.sh(2, "systemctl stop tidemark-etcd")
    assert "etcd member tidemark-10.0.0.2 (https://10.0.0.2:7147) is down" in " ".join(
        site.status(1)["why"])
    wait_for_metric(site, 1, "tidemark_etcd_members_silent 1")
    site.sh(2, "systemctl start tidemark-etcd")
    site.wait_healthy(1, [1, 2, 3, 4])
    # Otherwise this machine can become a member before the status is read.
    site.sh(4, "systemctl is-active tidemark-members.timer && "
               "systemctl stop tidemark-members.timer")
    site.machines[3].kill()
    site.sh(1, "ops/node remove --lost 3")
    removed = time.monotonic()
    assert "etcd has 2 of 3 members" in " ".join(site.status(2)["why"])
    site.sh(4, "systemctl start tidemark-members.timer")
    s = site.wait_healthy(1, [1, 2, 4], MEMBER_LIMIT)
    assert time.monotonic() - removed < MEMBER_LIMIT
    assert sorted(e["client"] for e in s["etcd"]) == [
        "https://10.0.0.%d:7147" % n for n in (1, 2, 4)]
    t = Tally(site.connect(4))
    site.machines[1].kill()
    seen, deadline = len(t.done), time.monotonic() + SETTLE_LIMIT
    while len(t.done) < seen + 20:
        assert time.monotonic() < deadline and t.error is None, t.error
        time.sleep(0.1)
    t.end()


def kill_node(site, number):
    """Its machine and its member of etcd go on."""
    site.sh(number, "systemctl kill -s KILL tidemarkd; systemctl stop tidemarkd")


@pytest.mark.slow
def test_the_last_copy_is_lost(make_site):
    """As the manual says: the others have everything."""
    site = make_site(3, "systemd")
    follow_the_manual(site)
    site.wait_healthy(2, [1, 2, 3])
    t = Tally(site.connect(3))
    while len(t.done) < 20:
        time.sleep(0.1)
    t.end()
    kill_node(site, 1)
    kill_node(site, 2)
    deadline = time.monotonic() + 2 * SETTLE_LIMIT
    while any([p["leader"], p["followers"]] != [3, []] for p in site.status(3)["partitions"]):
        assert time.monotonic() < deadline, site.status(3)["why"]
        time.sleep(1)
    kill_node(site, 3)
    for n in (1, 2):
        site.sh(n, "systemctl start tidemarkd")
    assert "last replica" in site.sh(1, "ops/node remove --lost 3", fails=True)
    for n in (1, 2, 3):
        site.sh(n, "systemctl stop tidemark-etcd")
    report = site.sh(2, "ops/node report").strip()
    site.sh(1, "cat >/tmp/2.json <<'END'\n%s\nEND" % report)
    assert "no report from node 3" in site.sh(1, "ops/node recover /tmp/2.json", fails=True)
    site.sh(1, "ops/node recover --accept-loss /tmp/2.json")
    site.sh(2, "ops/node recover --with 10.0.0.1")
    site.sh(1, "ops/node remove --lost 3")
    site.wait_healthy(2, [1, 2])
    c = site.connect(2)
    c.select("INBOX")
    assert subjects(c) == t.done


@pytest.mark.slow
def test_a_stolen_machine_is_locked_out(make_site):
    """The third one, which goes on running in somebody else's hands. Nobody else notices."""
    site = make_site(3, "systemd")
    follow_the_manual(site)
    site.wait_healthy(2, [1, 2, 3])
    ask = ("cd /etc/tidemark/etcd && /usr/lib/tidemark/etcdctl --endpoints https://10.0.0.1:7147 "
           "--insecure-skip-tls-verify --cert client.pem --key client.key get --prefix /tidemark")
    assert "/tidemark/" in site.sh(3, ask)
    t = Tally(site.connect(2))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        first = pool.submit(site.sh, 1, "ops/node lock-out 3 >/root/said", limit=LOCK_OUT_LIMIT)
        site.sh(2, "ops/node lock-out <<<%s" % token_said(site, 1, first), limit=LOCK_OUT_LIMIT)
        first.result()
    t.end()
    assert t.done and t.longest < STALL_LIMIT, t.longest
    s = site.wait_healthy(1, [1, 2])
    assert len(s["etcd"]) == 2 and all(e["state"] == "up" for e in s["etcd"])
    site.sh(3, ask, fails=True)
    secrets = "cat /etc/tidemark/cluster.key /etc/tidemark/etcd/ca.key /etc/tidemark/etcd/ca.pem"
    mine, other, stolen = (set(site.sh(n, secrets).split("\n")[:3]) for n in (1, 2, 3))
    assert mine == other and mine & stolen <= {"-----BEGIN PRIVATE KEY-----"}
    mine, other, stolen = (site.sh(n, "sha256sum /var/lib/tidemark/secret") for n in (1, 2, 3))
    assert mine == other != stolen
    c = site.connect(1)
    c.select("INBOX")
    assert subjects(c) == t.done
    token = json.loads(site.sh(1, "ops/node token").splitlines()[-1])["tokens"][0]
    site.sh(3, "ops/node join --advertise 10.0.0.3 <<<" + token)  # it was found, and was cleaned
    site.wait_healthy(1, [1, 2, 4])


@pytest.mark.slow
def test_a_machine_changes_its_address(make_site):
    """The others reach it there, also its member of etcd. An address that nobody reaches is said."""
    site = make_site(3, "systemd")
    follow_the_manual(site)
    site.wait_healthy(2, [1, 2, 3])
    change = "sed -i 's/^  advertise: .*/  advertise: \"%s\"/' /etc/tidemark/tidemarkd.yaml && "
    site.sh(3, "ip addr add 10.0.0.33/24 dev eth0 && ip addr add 192.168.77.3/24 dev eth0")
    site.sh(3, change % "10.0.0.33" + "ops/node restart")
    s = site.wait_healthy(1, [1, 2, 3])
    assert "https://10.0.0.33:7147" in [e["client"] for e in s["etcd"]] and len(s["etcd"]) == 3
    site.sh(3, change % "192.168.77.3" + "systemctl restart tidemarkd")
    end = time.monotonic() + SETTLE_LIMIT
    while "node 3 is down: no response from 192.168.77.3:" not in " ".join(
            site.status(1)["why"]):
        assert time.monotonic() < end, site.status(1)["why"]
        time.sleep(0.5)
    assert "from other nodes at its address 192.168.77.3:" in " ".join(site.status(3)["why"])
    site.sh(3, change % "10.0.0.3" + "systemctl restart tidemarkd")
    s = site.wait_healthy(1, [1, 2, 3], MEMBER_LIMIT)


@pytest.mark.slow
@pytest.mark.parametrize("place", ["/srv/much mail", "/home/mail"])
def test_mail_on_another_disk(make_site, place):
    """The service writes where the configuration says, and nowhere else."""
    site = make_site(1, "systemd")
    site.sh(1, "mkdir -p /etc/tidemark && "
            "printf 'data: %s\\npartitions: 8\\n' >/etc/tidemark/tidemarkd.yaml" % place)
    site.sh(1, "ops/node init && ops/account add joe <<<plum-tree-42x && test -s '%s/node'" % place)
    site.sh(1, "systemd-analyze verify --man=no tidemarkd.service && systemctl restart tidemarkd")
    site.connect(1).okay("SELECT INBOX")
    site.sh(1, "sed -i 's|^data: .*|data: /srv/other|' /etc/tidemark/tidemarkd.yaml")
    site.sh(1, "systemctl restart tidemarkd", fails=True)
    assert "`tidemark node restart` to give the systemd service write" in site.journal(1)
    site.sh(1, "ops/node restart && test -s /srv/other/node && "
            "! grep -F '%s' /etc/systemd/system/tidemarkd.service.d/paths.conf" % place)


@pytest.mark.slow
def test_a_machine_joins_with_the_cold_section_once_it_has_the_credentials(make_site):
    """The store itself is down, which must not keep a machine from joining."""
    site, keys = make_site(2, "plain"), "/etc/tidemark/main.s3"
    section = "cold:\n  stores:\n    main: {url: 'http://127.0.0.1:1/m', credentials: %s}\n" % keys
    add_keys = "printf 'aws_access_key_id = a\\naws_secret_access_key = b\\n' >" + keys
    site.sh(1, "mkdir -p /etc/tidemark && %s && printf %%s %s >/etc/tidemark/tidemarkd.yaml" % (
        add_keys, shlex.quote("data: /var/lib/tidemark\n" + section)))
    site.sh(1, "ops/node init --advertise 10.0.0.1 --partitions 2")
    said = site.sh(1, "ops/node token")
    assert "first copy " + keys in said
    token, join = json.loads(said.splitlines()[-1])["tokens"][0], "ops/node join --advertise 10.0.0.2"
    assert "Copy %s from another node" % keys in site.sh(2, join + " <<<" + token, fails=True)
    site.sh(2, add_keys + " && " + join)
    assert site.sh(2, "cat /etc/tidemark/tidemarkd.yaml").count(section) == 1
    site.wait_healthy(2, [1, 2])


@pytest.mark.slow
@pytest.mark.parametrize("section, option", [
    ("push: {enabled: true, ca: /etc/tidemark/push.pem}\n", ""), ("", "--jmap proxy")])
def test_a_machine_joins_with_the_push_setting_of_the_cluster(make_site, section, option):
    site, ca = make_site(2, "plain"), "/etc/tidemark/push.pem"
    add_ca = ("openssl req -x509 -newkey ed25519 -nodes -keyout /dev/null -subj /CN=push -out %s "
              "&& chmod 644 %s" % (ca, ca))
    site.sh(1, "mkdir -p /etc/tidemark && %s && printf %%s %s >/etc/tidemark/tidemarkd.yaml" % (
        add_ca, shlex.quote("data: /var/lib/tidemark\n" + section)))
    site.sh(1, "ops/node init --advertise 10.0.0.1 --partitions 2")
    said = site.sh(1, "ops/node token")
    assert ("first copy" in said) == bool(section)
    join = "ops/node join --advertise 10.0.0.2 %s <<<%s" % (
        option, json.loads(said.splitlines()[-1])["tokens"][0])
    if section:
        assert "Copy %s from another node" % ca in site.sh(2, join, fails=True)
        site.sh(2, add_ca)
    site.sh(2, join)
    lines = site.sh(2, "cat /etc/tidemark/tidemarkd.yaml").splitlines(keepends=True)
    assert "".join(line for line in lines if line.startswith("push:")) == section
    site.wait_healthy(2, [1, 2])
    assert "differ" not in site.sh(2, "ops/node status")


@pytest.mark.ci
def test_a_node_that_was_alone_becomes_a_cluster(make_site):
    """With its accounts and its mail; first as a service, then with a copy on a second machine."""
    site = make_site(2, "plain")
    alone = '"$TIDEMARKD" --config /root/mail.yaml >/root/mail.log 2>&1 & echo $!'
    site.sh(1, "printf 'data: /root/mail\\npartitions: 8\\n' >/root/mail.yaml")
    pid = site.sh(1, alone).strip()
    site.sh(1, "until curl -sf localhost:1080/readyz; do sleep 0.1; done")
    site.sh(1, "ops/account add joe --password plum-tree-42x")
    c = site.connect(1)
    for _ in range(3):
        c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    highest = c.okay("SELECT INBOX").codes()["HIGHESTMODSEQ"]
    init = "ops/node init --from /root/mail"
    assert "stop it first" in site.sh(1, init, fails=True)
    site.sh(1, "kill %s; while kill -0 %s; do sleep 0.1; done 2>/dev/null" % (pid, pid))
    assert "ops/account add NAME" in site.sh(1, init)
    site.sh(1, 'cd "${TIDEMARKD%/*}"; [ ! -e tidemark-sieve ] || cmp {.,/usr/lib/tidemark}/tidemark-sieve')
    assert "/.well-known/jmap" in site.sh(1, "ops/node init --jmap https")
    jmap = "curl -fsSk -u joe:plum-tree-42x https://10.0.0.1/.well-known/jmap"
    assert json.loads(site.sh(1, jmap))["apiUrl"] == "https://10.0.0.1/jmap/api"
    assert site.connect(1).okay("SELECT INBOX").codes()["HIGHESTMODSEQ"] == highest
    assert site.status(1)["healthy"]
    assert "to create a cluster, run `ops/node init --advertise ADDRESS`" in site.sh(
        1, "ops/node token", fails=True)
    said = site.sh(1, "ops/node init --advertise 10.0.0.1")
    token = json.loads(said.splitlines()[-1])["tokens"][0]
    c = site.connect(1)
    assert c.okay("SELECT INBOX").codes()["HIGHESTMODSEQ"] == highest
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))  # nobody waits for the other machine
    highest = c.okay("SELECT INBOX").codes()["HIGHESTMODSEQ"]
    site.sh(2, "ops/node join %s --advertise 10.0.0.2 --jmap proxy" % token)
    s = site.wait_healthy(2, [1, 2])
    site.sh(2, jmap + " && curl -fsS -u joe:plum-tree-42x -H 'X-Forwarded-For: 192.0.2.7' "
            "-H 'X-Forwarded-Proto: https' http://127.0.0.1:8080/.well-known/jmap")
    assert len(s["partitions"]) == 8
    c = site.connect(2)
    r = c.okay("SELECT INBOX")
    assert r.one("EXISTS").number == 4 and r.codes()["HIGHESTMODSEQ"] == highest
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))


@pytest.mark.ci
def test_a_token_admits_one_machine(make_site):
    """Without systemd, as in a container. The port is closed when no token is left."""
    site = make_site(3, "plain")
    tokens = follow_the_manual(site, last=2)
    site.wait_healthy(1, [1, 2])
    c = site.connect(2)
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    assert site.connect(1).okay("SELECT INBOX").one("EXISTS").number == 1

    place, _, rest = tokens[0].partition("/")
    secret, _, pin = rest.partition(".")
    join = "ops/node join %s --advertise 10.0.0.3"
    wrong = "%s/%s.%s" % (place, secret[::-1], pin)
    assert "not valid" in site.sh(3, join % wrong, fails=True)
    other = "%s/%s.%s" % (place, secret, pin[::-1])
    assert "does not match the token" in site.sh(3, join % other, fails=True)  # another server than it names
    site.sh(3, "ls /etc/tidemark/cluster*", fails=True)
    strangers_at(site, place)
    used = "printf %%s %s | curl -sk --data-binary @- https://%s/join -o /dev/null -w '%%{http_code}'"
    assert site.sh(2, used % (shlex.quote(secret), place)) == "200"
    assert "cannot redeem the token" in site.sh(3, join % tokens[0], fails=True)
    with site.outside():
        wait_closed(place)


def strangers_at(site, place):
    """More of them than there is room for, who say nothing, too much, or something else."""
    host, _, port = place.partition(":")
    socks = []
    with site.outside():
        for i in range(12):
            s = socket.create_connection((host, int(port)), timeout=10)
            s.sendall([b"", b"GET / HTTP/1.1\r\n\r\n", os.urandom(5000)][i % 3])
            socks.append(s)
    said = site.sh(3, "head -c 100000 /dev/zero | curl -sk -m 60 --data-binary @- "
                      "https://%s/join -w '%%{http_code}'" % place)
    assert said.endswith("403"), said
    for s in socks:
        s.close()


def wait_closed(place):
    host, _, port = place.partition(":")
    end = time.monotonic() + 60
    while True:
        try:
            socket.create_connection((host, int(port)), timeout=5).close()
        except ConnectionRefusedError:
            return
        assert time.monotonic() < end, "the port is still open"
        time.sleep(0.2)
