"""Domains in a cluster: limits and deletion while the domain's leader dies."""
import concurrent.futures

import pytest

from waiting import wait_until

NAME = "failover.test"
PAGE = "/domains/" + NAME
LIMIT = 40


@pytest.mark.slow
def test_limits_and_deletion_survive_the_death_of_each_node(cluster):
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
