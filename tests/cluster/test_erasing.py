"""A deleted account is erased from the files of all nodes, whichever roles they have had."""
import os
import signal
import threading

import pytest

from lib.bitflips import assert_consistent, files, flip
from lib.erasure import (Clock, append, bodies, fill_account, find, is_erased, marker, message,
                         run_erase)
from lib.server import binary
from lib.waiting import wait_until

WRITTEN = "tidemark_erasure_written_bytes_total"


def found_on(cluster, nodes, markers):
    return {n: found for n in nodes if (found := find(cluster.data(n), markers))}


def request_erasure(cluster, node, name):
    """Returns the erasure's path."""
    cluster.admin(node).delete(name)
    return "/erasures/%d" % cluster.admin(node).checked("POST", "/accounts/%s/erase" % name)["id"]


def wait_drained(cluster, node):
    cluster.admin(node).checked("POST", "/cluster/nodes/%d" % node, {"state": "draining"})
    cluster.wait_until(lambda s: s["healthy"] and all(
        node not in (p["leader"], *p["followers"]) for p in s["partitions"]))


@pytest.mark.ci
def test_moves_and_restarts_do_not_reopen_an_erasure(make_cluster):
    def undone():
        return [n for n in cluster.admin(4).checked("GET", path)["nodes"] if not n["done"]]

    def erasure_figures():
        metrics = cluster.admin(4).metrics()
        return (metrics["tidemark_erasure_passes_total"],
                metrics["tidemark_erasure_pending_seconds"] > 0)
    cluster = make_cluster(4, partitions=1)
    joe = cluster.account()
    append(cluster.connect(1, joe), message("joe"))
    path = request_erasure(cluster, 4, joe.name)
    wait_until(lambda: not undone(), step=0.2)
    passes, is_pending = erasure_figures()
    assert not is_pending

    wait_drained(cluster, 1)  # Node 4 gets a snapshot, because the passes have truncated the log.
    wait_until(lambda: erasure_figures() != (passes, False), step=0.2)
    assert erasure_figures() == (passes, True) and not [n for n in undone() if n["reached"]]

    cluster.kill(2)
    cluster.start(2)
    cluster.wait_healthy()
    wait_until(lambda: not undone(), step=0.2)  # It first compares its rows with its record.
    assert cluster.admin(2).metrics()["tidemark_erasure_passes_total"] == 0


@pytest.mark.ci
def test_a_snapshot_brings_no_words_of_an_erased_account(make_cluster):
    """The old replicas are busy with a slow pass, so their search indexes still have the words."""
    def is_done(node):
        return cluster.admin(4).checked("GET", path)["nodes"][node - 1]["done"]

    def wait_everywhere(metric, least):
        wait_until(lambda: all(cluster.admin(n).metrics()[metric] >= least(n) for n in (1, 2, 3)),
                   step=0.2)
    cluster = make_cluster(4, partitions=1)
    joe, markers = cluster.account(), {"body": marker()}
    append(cluster.connect(1, joe), message(markers["body"]))
    append(cluster.connect(1, cluster.account()), message("ann", 900000))
    wait_everywhere("tidemark_search_index_messages", lambda _: 2)
    path = request_erasure(cluster, 4, cluster.account().name)  # Its passes truncate the log.
    wait_until(lambda: all(map(is_done, cluster.ids())), step=0.2)

    written = {n: cluster.admin(n).metrics()[WRITTEN] for n in (1, 2, 3)}
    for node in 1, 2, 3:
        with open("%s/node%d/tidemarkd.yaml" % (cluster.dir, node), "a") as f:
            f.write("erasure: {rate: 1K}\n")
        cluster.signal(node, signal.SIGHUP)
    wait_until(lambda: all('msg="reloaded"' in cluster.log(n) for n in (1, 2, 3)))
    path = request_erasure(cluster, 4, cluster.account().name)
    wait_until(lambda: is_done(4), step=0.2)
    wait_everywhere(WRITTEN, lambda n: written[n] + 200000)

    path = request_erasure(cluster, 4, joe.name)
    wait_until(lambda: is_done(4), step=0.2)
    wait_drained(cluster, 1)
    assert "snapshot received" in cluster.log(4) and not is_done(2)
    wait_until(lambda: is_done(4), step=0.2)
    assert found_on(cluster, [4], markers) == {}


@pytest.mark.slow
def test_an_erasure_that_ends_while_partitions_move_is_complete(make_cluster):
    def move():
        while not is_over.is_set():
            for node in 1, 2, 3:
                wait_drained(cluster, node)
                append(writer, message("ann", 1000))
                cluster.admin(4).checked("POST", "/cluster/nodes/%d" % node, {"state": "member"})
                cluster.kill(node)
                cluster.start(node)
                cluster.wait_healthy()
                moves.append(node)
                if is_over.is_set():
                    return
    cluster = make_cluster(4, partitions=4)
    accounts = [cluster.account() for _ in range(6)]
    markers = {(a.name, kind): text for a in accounts
               for kind, text in fill_account(cluster.connect(4, a)).items()}
    writer = cluster.connect(4, cluster.account(), timeout=120)
    is_over, moves = threading.Event(), []
    mover = threading.Thread(target=move)
    mover.start()
    try:
        wait_until(lambda: moves)
        for a in accounts[1:]:
            cluster.admin(4).delete(a.name)
        path = request_erasure(cluster, 4, accounts[0].name)
        wait_until(lambda: cluster.admin(4).checked("GET", path)["done"], 300, step=0.5)
        assert found_on(cluster, cluster.ids(), markers) == {}
        assert mover.is_alive()
    finally:
        is_over.set()
        mover.join()
    assert found_on(cluster, cluster.ids(), markers) == {}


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


@pytest.mark.ci
def test_an_unused_copy_is_erased_while_another_node_is_aside(make_cluster):
    cluster = make_cluster(4, partitions=1)
    joe = cluster.account()
    markers = fill_account(cluster.connect(1, joe))
    former, aside = cluster.status()["partitions"][0]["followers"]
    wait_drained(cluster, former)
    cluster.admin(aside).checked("POST", "/cluster/nodes/%d" % aside, {"state": "aside"})
    cluster.wait_until(lambda s: s["partitions"][0]["learner"] == aside)
    assert found_on(cluster, [former], markers)
    path = request_erasure(cluster, aside, joe.name)
    wait_until(lambda: cluster.admin(aside).checked("GET", path)["done"], step=0.5)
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
