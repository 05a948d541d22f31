"""Two machines, with and without a witness, set up as docs/cluster.md describes."""
import concurrent.futures
import json
import os
import subprocess

import pytest

from lib.clusters import ROOT
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.waiting import wait_until
from sites import token_said, wait_for_metric

LIMIT = 180.0
PASSWORD = "plum-tree-42x"
WITNESS = "tidemark node join --witness --advertise 10.0.0.%d"
CONFIG = "/etc/tidemark/tidemarkd.yaml"
LIST = "curl -sk -u joe:%s imaps://127.0.0.1" % PASSWORD
TAKE_OVER = "tidemark node take-over --other-is-off"


@pytest.fixture(name="begin")
def begin_fixture(make_site):
    def begin(count, init="systemd", options=""):
        site = make_site(count, init)
        site.sh(1, "tidemark node init --advertise 10.0.0.1 --partitions 4 " + options)
        site.sh(1, "tidemark account add joe <<<" + PASSWORD)
        return site
    return begin


def join(site, number, options="", fails=False):
    token = json.loads(site.sh(1, "tidemark node token").splitlines()[-1])["tokens"][0]
    return site.sh(number, "tidemark node join --advertise 10.0.0.%d %s <<<%s" % (
        number, options, token), fails=fails)


def power_off(site, number):
    site.sh(number, """ip link set eth0 down
        if [ -d /run/systemd/system ]; then
            systemctl kill -s KILL tidemarkd tidemark-etcd; systemctl stop tidemarkd tidemark-etcd
        else kill -9 $(cat /run/tidemark/*.pid); fi""")


def power_on(site, number):
    site.sh(number, "ip link set eth0 up && systemctl start --no-block tidemark-etcd tidemarkd")


def append(client):
    client.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))


def inbox(site, number):
    """Returns the number of messages and the UIDVALIDITY."""
    r = site.connect(number).okay("EXAMINE INBOX")
    return r.one("EXISTS").number, r.codes()["UIDVALIDITY"]


def problems(site, number):
    return site.sh(number, "tidemark status || true")


def etcd_names(site, number):
    return sorted(m["id"] for m in site.status(number)["etcd"])


def page(site, number, path="/cluster"):
    return json.loads(site.sh(number, "curl -s --retry 60 --retry-connrefused --retry-delay 1 "
                                      "localhost:1080" + path))


@pytest.mark.ci
def test_a_witness_stores_no_mail_and_lets_the_survivor_write(begin):
    """The witness joins before the second node, which must adopt its choice."""
    site = begin(3, "plain")
    assert "is on a single disk" in join(site, 3, "--witness --min-insync 1")
    join(site, 2)
    site.wait_healthy(2, [1, 2])
    assert [page(site, n)["min_insync"] for n in (1, 2)] == [1, 1]
    assert site.sh(3, "find /etc/tidemark /run /var/lib/tidemark* -name ca.key -o "
                      "-name cluster.key -o -path /var/lib/tidemark") == ""
    assert "All 3 etcd members are up" in site.sh(3, "tidemark status")
    wait_for_metric(site, 1, "tidemark_partitions_short_of_copies 0")
    client = site.connect(2)
    append(client)
    _, validity = inbox(site, 2)
    power_off(site, 1)
    append(client)
    assert inbox(site, 2) == (2, validity)
    wait_for_metric(site, 2, "tidemark_partitions_single_copy 4")
    wait_until(lambda: "down to a single copy" in (said := problems(site, 2)) and
               "cannot access their mail" not in said, LIMIT)
    assert "redundant" in [p["check"] for p in page(site, 2, "/cluster/health")["problems"]]


def pair_with_witness(begin, count=3, options="--min-insync 1"):
    site = begin(count)
    join(site, 2)
    join(site, 3, "--witness " + options)
    site.wait_healthy(1, [1, 2])
    return site


@pytest.mark.slow
def test_each_of_the_three_is_killed_under_the_checker(begin, tmp_path):
    site = pair_with_witness(begin)
    for victim, survivor in (1, 2), (2, 1), (3, 1):
        client, history = site.connect(survivor), tmp_path / str(victim)
        with site.outside():
            checker = subprocess.Popen(
                [ROOT + "/ops/verify", "--server", "10.0.0.1:993", "10.0.0.2:993", "--user", "joe",
                 "--insecure", "--strict", "--clients", "2", "--seconds", "20",
                 "--history", history],
                env={**os.environ, "IMAP_PASSWORD": PASSWORD}, stdout=subprocess.PIPE, text=True)
        with checker:
            wait_until(lambda: history.exists() and history.stat().st_size > 50000, LIMIT)
            power_off(site, victim)
            append(client)
            power_on(site, victim)
            verdict = json.loads(checker.communicate()[0].splitlines()[-1])
        assert verdict["ok"], verdict
        site.wait_healthy(survivor, [1, 2])
    assert inbox(site, 2)[0] == 3


@pytest.mark.slow
def test_a_node_continues_alone_only_if_it_has_every_change(begin):
    site = pair_with_witness(begin)
    _, validity = inbox(site, 1)
    power_off(site, 2)
    append(site.connect(1))
    wait_for_metric(site, 1, "tidemark_partitions_single_copy 4")
    assert "etcd needs the witness" in site.sh(3, "tidemark node restart", fails=True)
    power_off(site, 1)

    power_on(site, 2)  # out of sync
    wait_until(lambda: page(site, 2)["coordinator"]["health"] == "well", LIMIT)
    assert "fails over by itself" in site.sh(2, TAKE_OVER, fails=True)
    assert "last replica" in site.sh(2, "tidemark node remove --lost 1", fails=True)
    assert {p["leader"] for p in site.status(2)["partitions"]} == {1}
    power_off(site, 3)
    assert "another member at https://10.0.0.3" in site.sh(2, TAKE_OVER, fails=True)
    power_off(site, 2)

    for number in 3, 1:  # the only in-sync replica restarts alone
        power_on(site, number)
    wait_until(lambda: page(site, 1, "/status").get("ready"), LIMIT)
    append(site.connect(1))
    power_on(site, 2)
    site.wait_healthy(1, [1, 2])

    for number in 3, 2, 1:  # both were in sync, so neither can rule out a rollback (R20)
        power_off(site, number)
    for number in 3, 2:
        power_on(site, number)
    wait_until(lambda: "did not stop cleanly" in problems(site, 2), LIMIT)
    power_on(site, 1)
    site.wait_healthy(2, [1, 2])
    assert inbox(site, 2) == (2, validity)


@pytest.mark.slow
def test_the_loss_of_a_single_copy_must_be_accepted(begin):
    site = pair_with_witness(begin)
    append(site.connect(1))
    _, validity = inbox(site, 1)
    power_off(site, 2)
    append(site.connect(1))
    power_off(site, 1)
    power_on(site, 2)
    wait_until(lambda: page(site, 2)["coordinator"]["health"] == "well", LIMIT)
    for number in 2, 3:
        site.sh(number, "systemctl stop tidemark-etcd")
    assert "--accept-loss" in site.sh(2, "tidemark node recover", fails=True)
    site.sh(2, "tidemark node recover --accept-loss")
    site.sh(3, "tidemark node recover --with 10.0.0.2")
    site.sh(2, "tidemark node remove --lost 1")
    after = inbox(site, 2)
    assert after[0] == 1 and after[1] != validity
    power_on(site, 1)
    site.sh(1, "tidemark node rejoin")
    site.wait_healthy(1, [2, 3])

    site.sh(2, "tidemark node remove --witness")
    power_off(site, 2)
    assert "may have accepted mail alone" in site.sh(1, TAKE_OVER, fails=True)
    site.sh(1, TAKE_OVER + " --accept-loss")
    append(site.connect(1))


@pytest.mark.slow
def test_by_default_the_survivor_only_reads_until_the_node_is_replaced(begin):
    site = pair_with_witness(begin, 4, "")
    append(site.connect(1))
    power_off(site, 2)
    wait_for_metric(site, 1, "tidemark_partitions_single_copy 4")
    assert inbox(site, 1)[0] == 1 and "read-only" in problems(site, 1)
    join(site, 4)
    site.sh(1, "tidemark node remove --lost 2")
    wait_until(lambda: "tidemark-10.0.0.4" in etcd_names(site, 1), LIMIT)
    append(site.connect(4))


@pytest.mark.slow
def test_maintenance_with_a_witness(begin):
    site = pair_with_witness(begin, 4)
    client = site.connect(1)
    for verb in "restart", "upgrade", "etcd", "rotate-key", "status":
        site.sh(3, "tidemark node " + verb)
    for verb in "token", "drain", "finalize", "report", "recover", "init", "take-over", "rejoin":
        assert "a witness" in site.sh(3, "tidemark node " + verb, fails=True)
    assert "is a mail server" in site.sh(2, WITNESS % 2, fails=True)
    assert "was not removed" in site.sh(2, "tidemark node rejoin", fails=True)
    assert "another has" not in problems(site, 1)
    site.sh(2, "sed -i 's/min-insync: 1/min-insync: 2/' " + CONFIG)
    site.sh(2, "tidemark node restart && tidemark node finalize")
    for number in 1, 2:
        wait_until(lambda: "node 1 has cluster.min-insync 1, but another has 2" in
                   problems(site, number), LIMIT)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda n: site.sh(n, "tidemark node rotate-key"), (1, 2)))

    assert "already has a witness" in join(site, 4, "--witness", fails=True)
    power_off(site, 3)
    assert "join a new witness" in problems(site, 1)
    assert "replacing the witness" in join(site, 4, "--witness")
    power_on(site, 3)
    assert "not an etcd member" in problems(site, 3)
    site.sh(3, "tidemark node remove")

    for number in 1, 2, 4:
        site.sh(number, "systemctl stop tidemark-etcd")
    site.sh(1, "cat >/tmp/2.json <<'END'\n%sEND" % site.sh(2, "tidemark node report"))
    site.sh(1, "tidemark node recover /tmp/2.json")
    for number in 4, 2:
        site.sh(number, "tidemark node recover --with 10.0.0.1")
    site.wait_healthy(1, [1, 2])
    assert etcd_names(site, 2) == ["tidemark-10.0.0.1", "tidemark-10.0.0.2", "witness-10.0.0.4"]
    site.sh(4, "tidemark node remove")
    assert "has no witness" in site.sh(1, "tidemark node remove --witness", fails=True)
    append(client)


@pytest.mark.slow
def test_a_witness_joins_again_after_a_lock_out(begin):
    site = pair_with_witness(begin)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        first = pool.submit(site.sh, 1, "tidemark node lock-out --witness >/root/said")
        site.sh(2, "tidemark node lock-out <<<" + token_said(site, 1, first))
        first.result()
    assert "cannot reach it" in problems(site, 3)
    join(site, 3, "--witness")
    assert len(site.wait_healthy(1, [1, 2])["etcd"]) == 3
    assert "the witness at 10.0.0.3 was removed" in site.sh(1, "tidemark node lock-out 2")
    append(site.connect(1))


@pytest.mark.slow
def test_a_witness_takes_a_member_from_the_larger_of_two_sites(begin):
    site = begin(4, options="--zone a")
    join(site, 2, "--zone b")
    join(site, 3, "--zone b")
    join(site, 4, "--witness")
    names = etcd_names(site, 1)
    assert len(names) == 3 and {"tidemark-10.0.0.1", "witness-10.0.0.4"} < set(names)
    site.wait_healthy(1, [1, 2, 3])


@pytest.mark.slow
@pytest.mark.parametrize("survivor, restarts", [(1, False), (2, True)])
def test_without_a_witness_the_survivor_takes_over_on_command(begin, survivor, restarts):
    site, other = begin(2), 3 - survivor
    join(site, 2)
    site.wait_healthy(1, [1, 2])
    append(site.connect(1))
    _, validity = inbox(site, 1)
    assert "still answers" in site.sh(survivor, TAKE_OVER, fails=True)
    power_off(site, other)
    if restarts:
        power_off(site, survivor)
        power_on(site, survivor)
    wait_until(lambda: "node take-over" in problems(site, survivor), LIMIT)
    assert "--other-is-off" in site.sh(survivor, "tidemark node take-over", fails=True)
    site.sh(survivor, TAKE_OVER)
    append(site.connect(survivor))
    after = inbox(site, survivor)
    assert after[0] == 2 and after[1] != validity
    wait_for_metric(site, survivor, "tidemark_partitions_single_copy 4")

    if restarts:  # as if it had failed before its timer recorded the second member
        site.sh(other, """sed -i 's|^  etcd: .*|  etcd: ["https://10.0.0.1:7147"]|' """ + CONFIG)
    power_on(site, other)
    wait_until(lambda: ("etcd is unreachable" if restarts else "node rejoin") in
               problems(site, other), LIMIT)
    site.sh(other, LIST + " -m 5", fails=True)
    site.sh(other, TAKE_OVER, fails=True)
    site.sh(other, "tidemark node rejoin")
    assert len(site.wait_healthy(other, [survivor, 3])["etcd"]) == 2
    site.sh(other, LIST)
    assert inbox(site, other) == after
    assert not any(p.get("growing") for p in page(site, survivor)["partitions"])


def take_over_twice(begin):
    site = begin(2)
    join(site, 2)
    site.wait_healthy(1, [1, 2])
    append(site.connect(1))
    for survivor, other in (1, 2), (2, 1):
        power_off(site, other)
        power_on(site, survivor)
        wait_until(lambda: "node take-over" in problems(site, survivor), LIMIT)
        site.sh(survivor, TAKE_OVER)
        site.connect(survivor).okay("APPEND INBOX ", Lit(b"Subject: %d\r\n\r\n" % survivor))
    power_on(site, 1)
    for number in 1, 2:
        wait_until(lambda: "have taken over" in problems(site, number), LIMIT)
    return site


@pytest.mark.slow
def test_only_one_of_two_concurrent_rejoins_gives_up_its_data(begin):
    def is_divided(number):
        health = page(site, number, "/cluster/health")
        return any(p["check"] == "undivided" for p in health["problems"])

    def rejoin(number):
        return site.sh(number, "tidemark node rejoin --accept-loss; echo $?").split()[-1]
    site = take_over_twice(begin)
    wait_until(lambda: is_divided(1) and is_divided(2), LIMIT)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        codes = list(pool.map(rejoin, (1, 2)))
    assert sorted(codes) == ["0", "1"]
    survivor = 1 + codes.index("1")
    site.sh(survivor, "test ! -e /var/lib/tidemark.removed")
    site.wait_healthy(survivor, [survivor, 3])
    wait_until(lambda: not is_divided(survivor), LIMIT)


@pytest.mark.slow
def test_no_mail_is_lost_if_both_machines_take_over(begin):
    site = take_over_twice(begin)
    assert "--accept-loss" in site.sh(2, "tidemark node rejoin", fails=True)
    site.sh(2, "tidemark node rejoin --accept-loss")
    assert "was not removed" in site.sh(1, "tidemark node rejoin --accept-loss", fails=True)
    site.wait_healthy(2, [1, 3])
    assert inbox(site, 2)[0] == 2
    site.sh(2, "tidemark rescue /var/lib/tidemark.removed")
    assert inbox(site, 1)[0] == 3


@pytest.mark.slow
def test_the_timer_resumes_after_an_interrupted_take_over(begin):
    """After a power cut, the node finds the new etcd by itself, so nobody repeats the command."""
    site = begin(2)
    site.sh(1, "echo key value >/etc/tidemark/recovering")
    join(site, 2, "--witness --min-insync 1")
    site.sh(1, "test ! -e /etc/tidemark/recovering")


@pytest.mark.slow
def test_a_read_only_survivor_can_be_made_writable(begin):
    site = pair_with_witness(begin, options="")
    power_off(site, 1)
    wait_for_metric(site, 2, "tidemark_partitions_single_copy 4")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        change = pool.submit(site.sh, 3, WITNESS % 3 + " --min-insync 1")
        wait_until(lambda: '"min_insync":1' in site.sh(
            2, "curl -sf localhost:1080/{readyz,cluster} --fail-early || true"), LIMIT)
        append(site.connect(2))
        power_on(site, 1)
        assert "is 1 on all nodes" in change.result()
