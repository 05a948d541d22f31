"""With more nodes than replicas, a domain's rows are spread over the backups of several nodes."""
import pytest

from lib import domain_keys
from lib.backups import append, mails
from lib.clusters import Account
from lib.waiting import wait_until
from node_commands import ops

SHOP = "shop.example"


@pytest.mark.slow
def test_a_domain_is_restored_from_the_backups_of_five_nodes(make_cluster, tmp_path):
    cluster = make_cluster(nodes=5)
    cluster.wait_spread()
    admin, page = cluster.admin(1), "/domains/" + SHOP
    users = [Account("user%d@%s" % (n, SHOP), "secret", None) for n in range(8)]

    def settings():
        return (admin.checked("GET", page), domain_keys.selectors(admin, SHOP),
                {a["name"]: a["targets"] for a in admin.checked("GET", "/aliases")["aliases"]})

    admin.checked("POST", "/domains", {"name": SHOP, "max_accounts": len(users)})
    domain_keys.selectors(admin, SHOP, "rotate")
    for user in users:
        admin.add("old-" + user.name, user.password)
        admin.checked("POST", "/accounts/old-%s/rename" % user.name, {"name": user.name})
        admin.checked("POST", "/aliases", {"name": "to-" + user.name, "targets": [user.name]})
        append(cluster.connect(1, user), [user.name])
    wait_until(lambda: not admin.checked("GET", page)["busy"])
    before = settings()
    for node in cluster.ids():
        ops(cluster, node, "backup", "--to", tmp_path)
    admin.checked("DELETE", page)
    wait_until(lambda: admin.request("GET", page)[0] == 404)
    result = ops(cluster, 2, "restore", "--domain", SHOP, "--into", "--from", tmp_path,
                 "--server", cluster.nodes[2]["imap"])
    assert not result["not_restored"] and settings() == before
    for user in users:
        assert list(mails(cluster.connect(3, user))[0]) == [user.name]
