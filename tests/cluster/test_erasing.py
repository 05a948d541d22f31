"""A deleted account is erased from the files of all nodes, whichever roles they have had."""
import os

import pytest

from lib.bitflips import assert_consistent, files, flip
from lib.erasure import Clock, append, bodies, fill_account, find, is_erased, message, run_erase
from lib.server import binary
from lib.waiting import wait_until


def found_on(cluster, nodes, markers):
    return {n: found for n in nodes if (found := find(cluster.data(n), markers))}


@pytest.mark.slow
def test_the_command_reports_a_node_that_is_down(make_cluster):
    cluster = make_cluster(partitions=2)
    joe, ann = cluster.account(), cluster.account()
    x, y = cluster.others(joe.owner)
    kept = message("ann", 100000)
    append(cluster.connect(x, ann), kept)
    markers = fill_account(cluster.connect(x, joe))
    assert all(find(cluster.data(n), markers).keys() == markers.keys() for n in cluster.ids())
    cluster.kill(joe.owner)
    cluster.admin(x).delete(joe.name)

    partly = run_erase(cluster.admin(x), joe.name)
    assert partly.returncode == 1, partly.stderr
    assert "may still have the data: %d." % joe.owner in partly.stderr
    assert list(found_on(cluster, cluster.ids(), markers)) == [joe.owner]
    cluster.start(joe.owner)
    done = run_erase(cluster.admin(y), joe.name)
    assert done.returncode == 0, done.stderr
    assert found_on(cluster, cluster.ids(), markers) == {}
    assert bodies(cluster.connect(joe.owner, ann)) == [kept]


@pytest.mark.slow
def test_the_deadline_holds_for_new_replicas_and_unused_copies(make_cluster, tmp_path):
    clock = Clock(tmp_path)
    program = tmp_path / "tidemarkd"
    program.write_text("#!/bin/sh\n%s exec '%s' \"$@\"\n" % (
        " ".join("%s='%s'" % pair for pair in clock.env.items()), binary()))
    os.chmod(program, 0o755)
    cluster = make_cluster(partitions=4, program=str(program))
    accounts = [cluster.account() for _ in range(12)]
    markers = {}
    for a in accounts:
        markers.update({(a.name, kind): text
                        for kind, text in fill_account(cluster.connect(1, a)).items()})
    cluster.add()
    cluster.wait_spread()  # each of the first three nodes now has a copy that it no longer updates
    for a in accounts:
        cluster.admin(1).delete(a.name)
    assert len(found_on(cluster, cluster.ids(), markers)) == 4
    clock.set_ahead(20)
    wait_until(lambda: all(is_erased(cluster.admin(n)) for n in cluster.ids()), 300, step=0.5)
    assert found_on(cluster, cluster.ids(), markers) == {}


@pytest.mark.slow
def test_a_pass_that_meets_damage_ends_after_the_repair(make_cluster):
    cluster = make_cluster(partitions=2)
    joe, ann = cluster.account(), cluster.account()
    kept = message("ann", 8000)
    append(cluster.connect(1, ann), kept)
    markers = fill_account(cluster.connect(1, joe))
    wait_until(lambda: not any(any((p["lag"] or {}).values())
                               for p in cluster.status()["partitions"]))
    cluster.ops("stop", "--node", 2)  # which writes its files, and empties its caches
    cluster.start(2)
    cluster.wait_healthy()
    for path in files(cluster.data(2), "state/*.sst"):
        flip(path, 10)
    cluster.admin(1).delete(joe.name)

    done = run_erase(cluster.admin(1), joe.name)
    assert done.returncode == 0, done.stderr
    assert found_on(cluster, cluster.ids(), markers) == {}
    assert "message store rebuilt" in cluster.log(2)
    assert bodies(cluster.connect(2, ann)) == [kept]
    cluster.close_clients()
    cluster.kill(2)
    assert_consistent(cluster.data(2))
