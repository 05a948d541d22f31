"""Renames and aliases in a cluster whose nodes die meanwhile."""
import concurrent.futures

import pytest

COUNT = 12


@pytest.mark.slow
def test_each_account_keeps_a_name_and_its_aliases(cluster):
    def name(i, generation):
        return "u%d-%d@rename.test" % (i, generation)

    admin = cluster.admin(1)
    admin.checked("POST", "/domains", {"name": "rename.test", "max_accounts": COUNT})
    for i in range(COUNT):
        admin.checked("POST", "/accounts", {"name": name(i, 0), "password": None})
    admin.checked("POST", "/aliases", {"name": "all@rename.test",
                                       "targets": [name(i, 0) for i in range(COUNT)]})
    for generation, victim in enumerate(cluster.ids()):
        admin = cluster.admin(cluster.others(victim)[0])

        def rename(i):
            admin.checked("POST", "/accounts/%s/rename" % name(i, generation),
                          {"name": name(i, generation + 1)})
            admin.checked("DELETE", "/former-names/" + name(i, generation))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            results = pool.map(rename, range(COUNT))
            next(results)
            cluster.kill(victim)
            list(results)
        cluster.heal()
        names = [name(i, generation + 1) for i in range(COUNT)]
        admin = cluster.admin(victim)
        assert admin.checked("GET", "/aliases/all@rename.test")["targets"] == names
        assert [admin.checked("GET", "/accounts/" + one)["name"] for one in names] == names
        assert admin.request("GET", "/accounts/" + name(0, generation))[0] == 404
    domain = admin.checked("GET", "/domains/rename.test")
    assert (domain["accounts"], domain["aliases"]) == (COUNT, 1)
    admin.checked("DELETE", "/domains/rename.test")
