"""Until an upgrade is finalized, a guest is erased with records of the previous release."""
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
