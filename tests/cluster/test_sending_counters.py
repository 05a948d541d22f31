"""The counters of the sending limits are exact across nodes, and their outage stops no mail."""
import concurrent.futures
import itertools
import os
import signal
import subprocess

import pytest

from lib import clusters, consoles
from lib.browser import Browser
from lib.mtac import Policy, add_domain, edit_config
from lib.ports import free_ports
from lib.submissions import at_limit, counts, submit
from lib.waiting import wait_until

OPTIONS = """mta: {policy: "127.0.0.1:%d"}
sending: {limit-smtp: true, counter-timeout: 60s, mails-per-day: 20, domain-mails-per-day: 50}
"""


def config_of(cluster, node):
    return os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml")


@pytest.fixture(scope="module")
def site():
    cluster, ports = clusters.Cluster(), dict(zip((1, 2, 3), free_ports(3)))
    try:
        for node, port in ports.items():
            with open(config_of(cluster, node), "a") as f:
                f.write(OPTIONS % port)
            cluster.kill(node)
        cluster.heal()
        yield cluster, ports
        assert cluster.complaints() == []
    finally:
        cluster.end()


def accepted(ports, names):
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        return list(pool.map(submit, itertools.cycle(ports.values()), names)).count("DUNNO")


@pytest.mark.ci
def test_each_node_lists_an_account_that_another_has_refused(site):
    cluster, ports = site
    joe = "joe@stolen.example"
    cluster.admin(1).add(joe, "pw")
    assert submit(ports[2], joe, 21).startswith("450 ")
    wait_until(lambda: all(joe in at_limit(cluster.admin(n), "account_sending") for n in ports))
    done = subprocess.run([clusters.ROOT + "/ops/cluster", "status", "--dir", cluster.dir],
                          env=cluster.env, capture_output=True, text=True)
    assert "accounts at their sending limit: " + joe in done.stderr
    cluster.admin(3).checked("DELETE", "/accounts/%s/sending" % joe)
    wait_until(lambda: not any(at_limit(cluster.admin(n), "account_sending") for n in ports))


@pytest.mark.ci
def test_limits_are_exact_on_three_nodes_and_survive_a_failover(site):
    cluster, ports = site
    names = ["u%d@shop.example" % i for i in range(4)]
    add_domain(cluster.admin(1), "shop.example")
    for name in names:
        cluster.admin(1).add(name, "pw")
    assert accepted(ports, names[:1] * 40) == 20
    leader = cluster.admin(1).checked("GET", "/cluster/owner/" + names[0])["leader"]
    cluster.kill(leader)
    assert accepted({node: ports[node] for node in cluster.others(leader)}, names * 15) == 30
    used = [counts(cluster.admin(cluster.others(leader)[0]), name) for name in names]
    assert used[0] == [20, 50, 0] and sum(one[0] for one in used) == 50


@pytest.mark.slow
def test_the_console_shows_changes_and_clears_the_counters(site, tmp_path):
    cluster, ports = site
    cluster.heal()
    domain = consoles.add_domain(cluster)
    joe = consoles.add_account(cluster, "joe@" + domain).name
    assert accepted(ports, [joe] * 21) == 20
    with Browser(tmp_path) as browser:
        consoles.open_as(browser, cluster, joe)
        browser.go("#/me/storage")
        browser.see("20 of 20", "Limit reached")
        assert not browser.has("Clear counts") and "Whole domain" not in browser.text()
        consoles.open_as_operator(browser, cluster)
        browser.go("#/cluster")
        browser.see("Accounts at their sending limit", joe)
        browser.go(consoles.page_of(joe))
        browser.see("sending limit is reached", "Last held back", "20 of 50")
        for page in consoles.page_of(joe), "#/domains/" + domain:
            browser.go(page)
            browser.click("Set sending limits")
            browser.fill("Recipients per day", "77")
            browser.click("Save")
            browser.see("20 of 77")
            for _ in "open", "confirm":
                browser.click("Clear counts")
            browser.see_no("20 of 77")
        assert browser.errors == []
    assert counts(cluster.admin(1), joe) == [0, 0, 0]


@pytest.mark.slow
def test_an_unreachable_counter_lets_mail_pass_but_the_sender_check_does_not(site):
    cluster, ports = site
    joe = "joe@outage.example"
    edit_config(config_of(cluster, 1), "60s", "200ms")
    cluster.heal()
    cluster.kill(1)
    cluster.heal()
    cluster.admin(1).add(joe, "pw")
    wait_until(lambda: submit(ports[1], joe, 21).startswith("450 "))
    before = cluster.admin(1).metrics()["tidemark_sending_unchecked_total"]
    cluster.etcd_signal(1, signal.SIGSTOP)
    try:
        for node in 2, 3:
            cluster.kill(node)
        wait_until(lambda: submit(ports[1], joe, 21) == "DUNNO")
        assert cluster.admin(1).metrics()["tidemark_sending_unchecked_total"] > before
        with Policy(ports[1]) as c:
            wait_until(lambda: c.check(policy_context="sender", protocol_state="RCPT",
                                       sasl_username=joe, sender=joe).startswith("451 "))
    finally:
        cluster.etcd_signal(1, signal.SIGCONT)
