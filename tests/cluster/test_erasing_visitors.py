"""An erasure removes what other partitions record about the account."""
import pytest

import releases
from lib.erasure import append, find, marker, message, run_erase
from lib.server import binary


@pytest.mark.slow
def test_a_guest_is_erased_before_the_upgrade_is_finalized(make_cluster):
    cluster = make_cluster(partitions=4, program=releases.program(8))
    cluster.env["TIDEMARKD"] = binary()
    for n in cluster.ids():
        cluster.kill(n)
        cluster.start(n)
        cluster.wait_healthy()
    joe = cluster.account(owner=1)
    ann = cluster.account(owner=2)
    markers = {"client": marker()}
    c = cluster.connect(1, joe)
    c.okay('ID ("name" "%s")' % markers["client"])
    append(c, message("joe"))
    c.okay("SETACL INBOX %s lr" % ann.name)
    assert all(find(cluster.data(n), markers) for n in cluster.ids())
    cluster.admin(1).delete(joe.name)
    done = run_erase(cluster.admin(1), joe.name)
    assert done.returncode == 0, done.stderr
    assert not any(find(cluster.data(n), markers) for n in cluster.ids())


@pytest.mark.ci
def test_a_node_without_the_account_erases_its_name_from_the_audit_log(make_cluster):
    cluster, word = make_cluster(4, partitions=4), marker()
    admin, name = cluster.admin(1), word + "@example.org"
    admin.add(name, "pw")
    for n in range(8):  # The logs of these domains cover all nodes.
        admin.checked("POST", "/aliases", {"name": "info@d%d.example" % n, "targets": [name]})
        admin.checked("DELETE", "/aliases/info@d%d.example" % n)
    admin.add("first", "pw")
    admin.delete("first")
    assert run_erase(admin, "first").returncode == 0  # No move of a partition is pending now.
    admin.delete(name)
    assert all(find(cluster.data(n), {"name": word}) for n in cluster.ids())
    assert run_erase(admin, name).returncode == 0
    assert [n for n in cluster.ids() if find(cluster.data(n), {"name": word})] == []
