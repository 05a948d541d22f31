"""Domains in a cluster: limits and deletion while the domain's leader dies."""
import concurrent.futures

import pytest

import releases
from lib import replicas
from lib.server import binary
from lib.waiting import wait_until

NAME = "failover.test"
PAGE = "/domains/" + NAME
LIMIT = 40


@pytest.mark.slow
def test_limits_and_deletion_survive_the_death_of_each_node(make_cluster):
    cluster = make_cluster()  # comparing the replicas stops it
    cluster.admin(1).checked("POST", "/domains", {"name": NAME, "max_accounts": LIMIT})
    for victim in cluster.ids():
        admin = cluster.admin(cluster.others(victim)[0])

        def create(i):
            body = {"name": "u%d-%d@%s" % (victim, i, NAME), "password": None}
            return admin.request("POST", "/accounts", body)[0]

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            statuses = pool.map(create, range(LIMIT // 2))
            first = next(statuses)
            cluster.kill(victim)
            assert {first, *statuses} <= {201, 409}
        cluster.heal()
    assert admin.checked("GET", PAGE)["accounts"] == LIMIT
    assert sum(a["name"].endswith(NAME) for a in admin.list()) == LIMIT

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(cluster.admin(3).request, "DELETE", PAGE)
        wait_until(lambda: b'"active"' not in admin.request("GET", PAGE)[1], step=0.001)
        cluster.kill(3)
    wait_until(lambda: admin.request("GET", PAGE)[0] == 404, step=0.2)
    assert not any(a["name"].endswith(NAME) for a in admin.list())
    cluster.heal()
    cluster.wait_healthy()
    replicas.assert_identical(cluster)


@pytest.mark.slow
def test_domains_wait_for_finalize_and_lists_do_not(make_cluster):
    cluster = make_cluster(program=releases.program(6))
    cluster.env["TIDEMARKD"] = binary()
    cluster.restart(2)
    admin, names = cluster.admin(2), ["u%d@%s" % (i, NAME) for i in range(9)]
    for name in names:
        admin.add(name, None)
    assert admin.request("POST", "/domains", {"name": NAME})[0] == 409
    with_quota = {"name": "q@" + NAME, "password": None, "quota": {"messages": 1}}
    assert admin.request("POST", "/accounts", with_quota)[0] == 409
    admin.checked("PUT", "/accounts/%s/quota" % names[0], {"storage": 1024})
    admin.delete(names.pop())
    page = admin.checked("GET", "/accounts?limit=5&domain=%s&after=%s" % (NAME, names[1]))
    assert ([a["name"] for a in page["accounts"]], page["next"]) == (names[2:7], names[6])
    cluster.ops("restart", "--rolling")
    cluster.ops("finalize")
    wait_until(lambda: admin.request("POST", "/domains", {"name": NAME})[0] == 201, step=0.2)
    wait_until(lambda: admin.checked("GET", PAGE)["accounts"] == len(names))
    assert admin.checked("GET", PAGE)["allocated"] == 1024
