"""The standby of a cluster, and the commands of docs/standby.md on machines."""
import json
import random
import signal
import time

import pytest

from lib import erasure
from lib.bitflips import (LARGE, append_all, bodies, flip_in_mail, random_mail, scrub,
                          write_to_files)
from lib.browser import Browser
from lib.clusters import Account
from lib.consoles import open_as_operator
from lib.standbys import LISTEN, PASSWORD, Link, Site, Traffic, add_users, inboxes, standby_port
from lib.waiting import wait_until


@pytest.fixture
def sites(make_cluster, monkeypatch):
    monkeypatch.setenv("NODE_OPTIONS", LISTEN)
    cluster, standby = make_cluster(partitions=8), Site()
    links = [Link(lambda n=n: standby_port(cluster.log(n).splitlines())) for n in cluster.ids()]
    try:
        yield cluster, standby.join(cluster.admin(1), links), links
        assert standby.stop() == 0, standby.log_tail()
    finally:
        standby.remove()
        for link in links:
            link.close()


@pytest.mark.parametrize("action", ["switch", pytest.param("promote", marks=pytest.mark.slow)])
def test_a_standby_follows_a_failover_and_takes_over(sites, make_cluster, action):
    cluster, standby, links = sites

    def connect(name):
        return cluster.connect(3, Account(name, PASSWORD, None))
    add_users(cluster.admin(1), connect)
    validity = inboxes(connect)["ann"][0]
    for link in links:
        link.delay, link.breaks_after = 0.01, 1000000
    traffic = Traffic(connect)
    traffic.advance()
    standby.start().wait_synced()
    cluster.kill(1)
    traffic.advance()
    standby.wait_synced()
    if action == "promote":
        cluster.kill(2)
        cluster.kill(3)
    assert standby.stop() == 0
    idle = [cluster.connect(n, Account("ann", PASSWORD, None)) for n in (2, 3)
            if action == "switch"]
    result = standby.succeed(action)
    assert all(b"BYE" in c.expect_closed()[-1].raw for c in idle)
    if action == "promote":
        cluster = make_cluster(partitions=8, data=standby.data)
        traffic.assert_kept(lambda name: cluster.connect(1, Account(name, PASSWORD, None)),
                            result["synced_ms"])
        return
    traffic.assert_kept(standby.start().connect)
    assert inboxes(standby.connect)["ann"][0] == validity
    cluster.start(1)  # It has missed the switch.
    leader = cluster.wait_healthy()["partitions"][0]["leader"]
    cluster.kill(leader if leader != 1 else 2)
    for i in range(16):
        account = {"name": "late%d" % i, "password": PASSWORD}
        assert cluster.admin(1).request("POST", "/accounts", account)[0] == 503


@pytest.mark.ci
def test_an_erasure_with_a_standby_stays_done_after_a_failover(sites):
    cluster, standby, _ = sites
    cluster.wait_spread()
    joe, markers = cluster.account(), {"body": erasure.marker()}
    append_all(cluster.connect(1, joe), [erasure.message(markers["body"], LARGE)])
    standby.start().wait_synced()
    assert erasure.find(standby.data, markers)
    leader = cluster.wait_healthy()["partitions"][0]["leader"]
    admin = cluster.admin(cluster.others(leader)[0])
    admin.delete(joe.name)
    path = "/erasures/%d" % admin.checked("POST", "/accounts/%s/erase" % joe.name)["id"]
    wait_until(lambda: admin.checked("GET", path)["done"], step=0.2)
    for folder in [standby.data, *map(cluster.data, cluster.ids())]:
        assert not erasure.find(folder, markers)
    cluster.kill(leader)
    cluster.start(leader)
    cluster.wait_healthy()
    cluster.wait_spread()
    for _ in range(2):  # Each round reports the result of the previous one.
        standby.wait_synced()
    assert admin.checked("GET", path)["standby"] == "done"


@pytest.mark.ci
def test_a_node_without_leaders_learns_what_the_standby_has(make_cluster, monkeypatch):
    """Otherwise its erasure would wait for the fixed retention."""
    monkeypatch.setenv("NODE_OPTIONS", LISTEN)
    cluster = make_cluster(partitions=1, env={"TIDEMARK_STANDBY_MILLISECONDS": "600000"})
    link, standby = Link(lambda: standby_port(cluster.log(1).splitlines())), Site()
    try:
        standby.join(cluster.admin(1), [link]).start().wait_synced()
        admin, joe = cluster.admin(1), cluster.account()
        admin.delete(joe.name)
        path = "/erasures/%d" % admin.checked("POST", "/accounts/%s/erase" % joe.name)["id"]
        wait_until(lambda: admin.checked("GET", path)["done"], step=0.2)
        assert standby.stop() == 0 and "snapshot installed" not in "".join(standby.logs)
    finally:
        standby.remove()
        link.close()


@pytest.mark.ci
def test_a_node_without_leaders_prevents_a_promotion(sites):
    cluster, standby, _ = sites
    standby.start().wait_synced()
    standby.stop()
    assert cluster.admin(3).checked("GET", "/standby")["main_site"] == "active"
    cluster.etcd_signal(1, signal.SIGKILL)
    cluster.kill(1)
    cluster.kill(2)
    standby.refuses("promote", "fence it first")
    cluster.kill(3)
    standby.succeed("promote")


@pytest.mark.ci
def test_a_cluster_gets_no_standby_before_it_is_finalized(make_cluster, monkeypatch):
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "9")
    admin = make_cluster(partitions=2).admin(1)
    assert admin.checked("GET", "/standby") == {"state": "none"}
    status, body, _ = admin.request("POST", "/standby")
    assert status == 409 and b"finalize" in body


@pytest.mark.ci
def test_all_nodes_repair_a_body_that_only_the_standby_has(sites):
    """The standby reaches only a node that does not lead partition 0."""
    cluster, standby, links = sites
    cluster.wait_spread()
    leader = cluster.wait_healthy()["partitions"][0]["leader"]
    links[leader - 1].allowance = 0
    account, stored = cluster.account(), [random_mail(random, LARGE)]
    append_all(cluster.connect(1, account), stored)
    standby.start().wait_synced()
    for node in cluster.ids():
        write_to_files(cluster.admin(node))
    for node in cluster.ids():
        flip_in_mail(cluster.data(node), "bulk/*", stored[0])
    scrub(cluster.admin(1), "--now")
    assert all(cluster.admin(n).metrics()["tidemark_scrub_repaired_total"] for n in cluster.ids())
    assert bodies(cluster.connect(1, account)) == stored


@pytest.mark.parametrize("copy", [pytest.param("intact", marks=pytest.mark.ci),
                                  pytest.param("damaged", marks=pytest.mark.slow)])
def test_a_switch_waits_for_the_node_that_may_have_the_last_copy(sites, copy):
    cluster, standby, _ = sites
    account, stored = cluster.account(1), [random_mail(random, LARGE)]
    append_all(cluster.connect(1, account), stored)
    standby.start().wait_synced()
    for node in cluster.ids():
        write_to_files(cluster.admin(node))
    cluster.kill(3)
    standby.wait_synced()
    assert standby.stop() == 0
    for data in standby.data, *map(cluster.data, (1, 2) if copy == "intact" else (1, 2, 3)):
        flip_in_mail(data, "bulk/*", stored[0])
    done = standby.act("switch", TIDEMARK_SWITCH_MILLISECONDS="2000")
    assert done.returncode == 1 and "any node that is down" in done.stderr, done
    assert "has not changed the main site" in done.stderr
    cluster.start(3)
    assert standby.succeed("switch")["unreadable_count"] == (copy == "damaged")
    if copy == "intact":
        assert bodies(standby.start().connect(account.name, account.password)) == stored


@pytest.mark.slow
def test_large_snapshots_survive_the_loss_of_their_leader(sites):
    cluster, standby, links = sites
    cluster.wait_spread()
    accounts = [cluster.account(owner=node) for node in cluster.ids()]
    stored = [random_mail(random, 12000000)]
    for account in accounts:
        cluster.admin(1).passwd(account.name, PASSWORD)
        append_all(cluster.connect(1, Account(account.name, PASSWORD, None)), stored)
    standby.succeed("resync")
    links[0].allowance, links[1].allowance, links[2].allowance = 15000000, 0, 0
    standby.start()
    wait_until(lambda: links[0].allowance <= 0)
    cluster.kill(2)
    links[2].allowance = float("inf")
    standby.wait_synced()
    standby.wait_log("snapshot installed")
    assert standby.stop() == 0 and standby.succeed("switch")["lossless"]
    standby.start()
    assert all(bodies(standby.connect(account.name)) == stored for account in accounts)


@pytest.mark.slow
def test_the_console_shows_the_lag(sites, tmp_path):
    cluster, standby, _ = sites
    with Browser(tmp_path) as browser:
        open_as_operator(browser, cluster)
        browser.see("The standby is not connected", "The copy is incomplete")
        standby.start()
        browser.see("Following")
        browser.see_no("The copy is incomplete")
        assert browser.errors == []


@pytest.mark.slow
def test_two_machines_switch_there_and_back_and_survive_a_disaster(make_site):
    site = make_site(2, "systemd")

    def last_line(number, command):
        return json.loads(site.sh(number, command).splitlines()[-1])

    def add_standby(main, standby, options=""):
        token = last_line(main, "ops/standby token --advertise 10.0.0.%d" % main)["tokens"][0]
        site.sh(standby, "echo %s | ops/node join --standby %s" % (token, options))
        stored.append(random_mail(random, 100000))
        append_all(site.connect(main), stored[-1:])
        now_ms = time.time() * 1000
        wait_until(lambda: (last_line(main, "ops/standby status || true")["synced_ms"] or 0) >
                   now_ms, step=1)
        assert "following" in site.sh(standby, "ops/node status")

    stored = []
    site.sh(1, "ops/node init --partitions 8 && echo %s | ops/account add joe" % PASSWORD)
    site.sh(1, "ops/account role joe support")
    assert "its own mail" in site.sh(1, "ops/node join --standby", fails=True)
    add_standby(1, 2, "--advertise 10.0.0.2")
    assert "is a standby" in site.sh(2, "ops/node init --advertise 10.0.0.2", fails=True)
    assert "main site is running" in site.sh(2, "ops/standby promote", fails=True)
    assert "command is running" in site.sh(
        2, "flock /run/tidemark-node.lock ops/standby promote --force", fails=True)
    assert last_line(2, "ops/standby switch")["lossless"]
    add_standby(2, 1)
    site.sh(1, "ops/standby resync && ops/standby switch")
    add_standby(1, 2, "--advertise 10.0.0.2")
    site.machines[1].kill()
    said = site.sh(2, "ops/standby promote")
    assert "acknowledged before" in said and "joe (support)" in said
    assert bodies(site.connect(2)) == stored
    site.sh(2, "ops/node token")
