"""The web console's sessions and its view of the cluster, on several nodes."""
import concurrent.futures
import os
import re
import time

import pytest

from lib.authenticator import enroll
from lib.cold_commands import health_problems
from lib.consolec import Console
from lib.waiting import wait_until
from tidemark.node.cluster_secret import replace_secret

pytestmark = pytest.mark.ci


def test_a_session_works_on_every_node_and_shows_a_failure(cluster):
    first, second, victim = cluster.ids()
    with open(os.path.join(cluster.dir, "console-token")) as f:
        token = f.read().strip()
    operator = Console(cluster.port(victim, "console")).with_token(token).copy(
        cluster.port(first, "console"))
    account = cluster.account(owner=victim)
    operator.call("PUT", "/accounts/%s/role" % account.name, {"role": "support"})
    support = Console(cluster.port(victim, "console")).login(account.name, account.password)
    other = Console(support.port).login(account.name, account.password)
    here, there = (support.copy(cluster.port(node, "console")) for node in (first, second))

    def health():
        report = operator.get("/cluster/health")
        return report, {node["id"]: node for node in report["nodes"]}

    wait_until(lambda: all(node["metrics"] and node["disk_free"] for node in health()[1].values()))
    wait_until(lambda: health()[0]["healthy"])
    cluster.kill(victim)
    wait_until(lambda: health()[1][victim]["state"] == "down")
    report = health()[0]
    problem, = [p for p in report["problems"] if p["check"] == "running"]
    assert not report["healthy"] and problem["what"] == "node %d is not responding" % victim
    assert re.search(r"cluster start --dir .* --node %d\n" % victim, problem["advice"])
    wait_until(lambda: there.status("GET", "/accounts/" + account.name) == 200)
    here.call("DELETE", "/session")
    wait_until(lambda: not there.is_signed_in())
    cluster.start(victim)
    wait_until(lambda: other.status("GET", "/session") == 200)
    wait_until(lambda: support.status("GET", "/session") == 401)


def test_the_new_secret_of_a_lock_out_ends_all_sessions(cluster):
    account = cluster.account()
    old = Console(cluster.port(1, "console")).login(account.name, account.password)
    uuid = cluster.admin(1).checked("GET", "/cluster")["cluster"]
    for node in cluster.ids():
        replace_secret(cluster.etcd(), uuid, cluster.data(node), "2 new")
    new = Console(old.port).login(account.name, account.password)
    for node in cluster.ids():
        assert not old.copy(cluster.port(node, "console")).is_signed_in()
        assert new.copy(cluster.port(node, "console")).is_signed_in()


def test_codes_are_used_and_counted_in_the_whole_cluster(cluster):
    account = cluster.account()
    clients = [Console(cluster.port(node, "console")) for node in cluster.ids() * 3]
    app = enroll(clients[0].login(account.name, account.password), account.password)

    def statuses(code):
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            return sorted(pool.map(
                lambda c: c.try_login(account.name, account.password, code=code), clients))

    for code in app.code(1), app.recovery_codes[0]:
        assert statuses(code) == [200] + [401] * 8
    assert statuses(app.wrong_code()) == [401] * 5 + [429] * 4


def test_a_sign_out_during_an_outage_is_stored_afterward(make_cluster):
    cluster = make_cluster(partitions=1)
    account = cluster.account()
    ended, kept = (Console(cluster.port(2, "console")).login(account.name, account.password)
                   for _ in range(2))
    cluster.kill(2)
    cluster.kill(3)
    assert ended.copy(cluster.port(1, "console")).status("DELETE", "/session") == 202
    cluster.start(2)
    cluster.start(3)
    wait_until(lambda: kept.status("GET", "/session") == 200)
    wait_until(lambda: ended.status("GET", "/session") == 401)


@pytest.mark.slow
def test_only_the_operator_gets_a_trace_that_cannot_be_recorded(make_cluster):
    cluster = make_cluster(partitions=1)
    desk, user = cluster.account(), cluster.account()
    admin, path = cluster.admin(user.owner), "/accounts/%s/trace" % user.name
    admin.checked("PUT", "/accounts/%s/role" % desk.name, {"role": "support"})
    support = Console(cluster.port(user.owner, "console")).login(desk.name, desk.password)
    for node in cluster.others(user.owner):
        cluster.kill(node)
    wait_until(lambda: support.send("GET", "/api" + path)[:2] == (503, {
        "error": "the audit log cannot record this request now; try again later"}), 120)
    wait_until(lambda: admin.request("GET", path)[0] == 200)


@pytest.mark.slow
def test_health_names_the_nodes_that_are_not_encrypted_yet(make_cluster):
    cluster = make_cluster(partitions=1)
    if cluster.admin(1).metrics()["tidemark_disk_encrypted"]:
        pytest.skip("this disk is encrypted")
    assert "unencrypted" not in health_problems(cluster.admin(1))
    with open(os.path.join(cluster.dir, "node2", "tidemarkd.yaml"), "a") as f:
        f.write("encryption: external\n")
    cluster.restart(2)
    wait_until(lambda: re.findall(r"node (\d) stores mail unencrypted",
                                  health_problems(cluster.admin(1))) == ["1", "3"])


@pytest.mark.slow
def test_the_nodes_know_since_when_another_one_runs(make_cluster):
    """The health checks distinguish a start from a fault by this (tests/unit/test_health.c)."""
    cluster = make_cluster(partitions=1)

    def seen(node):
        return cluster.admin(1).checked("GET", "/cluster")["nodes"][node - 1]

    wait_until(lambda: seen(3)["known_ms"] > 2000)
    boot, killed = seen(3)["boot"], time.monotonic()
    cluster.kill(3)
    cluster.start(3)
    wait_until(lambda: seen(3)["boot"] != boot)
    assert seen(3)["known_ms"] <= (time.monotonic() - killed) * 1000
    assert seen(2)["known_ms"] > 2000
