"""All nodes crash, the leader stays down, and the others return with logs that have lost their
end."""
import json
import os
import pathlib
from collections.abc import Callable
from typing import Any, Optional

import pytest

from accidents import empty_etcd
from lib.clusters import Account, Cluster, OpsError
from lib.logfiles import newest, used
from lib.mails import simple_mail
from loads import append, subjects
from node_commands import run_on
from tidemark.last_replica import require_intact_survivor
from tidemark.messages import Trouble

pytestmark = pytest.mark.ci

MAILS = 40
Json = dict[str, Any]
MakeCluster = Callable[..., Cluster]


def inbox(cluster: Cluster, account: Account, node: int) -> tuple[int, list[int]]:
    """Returns the UIDVALIDITY and the subjects."""
    c = cluster.connect(node, account)
    return int(c.select().codes()["UIDVALIDITY"][0]), subjects(c)


def crash(cluster: Cluster, percent_left: dict[int, int]) -> tuple[Account, int]:
    """Leaves node 2 down. Returns an account that it led, and the UIDVALIDITY of its INBOX."""
    account = cluster.account(owner=2)
    c = cluster.connect(2, account)
    for i in range(MAILS):
        append(c, simple_mail(subject="tally %d" % i))
    validity, _ = inbox(cluster, account, 2)
    for n in cluster.ids():
        cluster.pause(n)  # No node may take over from one that is killed before it.
    for n in cluster.ids():
        cluster.kill(n)
    for n, percent in percent_left.items():
        path = newest(cluster.data(n))
        os.truncate(path, used(path) * percent // 100)
    for n in cluster.others(2):
        cluster.start(n)
    return account, validity


def accept_loss_on_node_3(cluster: Cluster, account: Account, validity: int) -> None:
    """Does what the recovery asks for, removes node 2, and checks the account."""
    cluster.ops("stop", "--node", 3)
    cluster.env["TIDEMARK_ARGS"] += " --accept-loss"
    cluster.start(3)
    cluster.ops("remove", "--node", 2, "--lost")
    cluster.wait_healthy()
    renewed, left = inbox(cluster, account, 1)
    assert renewed > validity
    assert left == list(range(len(left))) and MAILS // 2 < len(left) < MAILS
    append(cluster.connect(1, account), simple_mail(subject="tally %d" % MAILS))
    assert inbox(cluster, account, 3) == (renewed, left + [MAILS])


def test_the_last_intact_replica_is_not_removed(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(partitions=3)
    account, validity = crash(cluster, {1: 70, 3: 70})
    with pytest.raises(OpsError, match="last replica.*recover --accept-loss"):
        cluster.ops("remove", "--node", 2, "--lost")
    refused = run_on(cluster, 1, "node", "remove", "--lost", 2)
    assert refused.returncode == 1 and "last replica" in refused.stderr, refused.stderr
    cluster.start(2)
    cluster.wait_healthy()
    for n in cluster.ids():
        assert inbox(cluster, account, n) == (validity, list(range(MAILS)))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["cluster", "node"])
def test_one_intact_survivor_is_enough(make_cluster: MakeCluster, command: str) -> None:
    cluster = make_cluster(partitions=3)
    account, _ = crash(cluster, {1: 70})
    if command == "cluster":
        cluster.ops("remove", "--node", 2, "--lost")
    else:
        removed = run_on(cluster, 1, "node", "remove", "--lost", 2)
        assert removed.returncode == 0, removed.stderr
    assert inbox(cluster, account, 1)[1] == list(range(MAILS))


def test_a_recovery_continues_with_the_longest_damaged_log(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(partitions=3)
    account, validity = crash(cluster, {1: 40, 3: 80})
    with pytest.raises(OpsError, match="is damaged, and there is no report from node 2"):
        cluster.ops("recover")
    with pytest.raises(OpsError, match="rebuilt, but .* start node 3 once with --accept-loss"):
        cluster.ops("recover", "--accept-loss")
    accept_loss_on_node_3(cluster, account, validity)


@pytest.mark.slow
def test_a_recovery_from_reports_names_the_node_too(make_cluster: MakeCluster,
                                                    tmp_path: pathlib.Path) -> None:
    cluster = make_cluster(partitions=3)
    account, validity = crash(cluster, {1: 40, 3: 80})
    empty_etcd(cluster)
    cluster.wait_until(lambda s: sum("no longer trusted" in why for why in s["why"]) == 2,
                       what="without etcd")
    report = tmp_path / "3.json"
    report.write_text(json.dumps(cluster.admin(3).checked("GET", "/cluster")))
    done = run_on(cluster, 1, "node", "recover", "--accept-loss", report,
                  "--etcd", cluster.said["etcd"][0]["client"],
                  "--etcd-tls", os.path.join(cluster.dir, "etcd"))
    assert done.returncode == 0 and "start node 3 once" in done.stderr, done.stderr
    accept_loss_on_node_3(cluster, account, validity)


INTACT = {"probes": {"disk": "working"}, "problems": []}
DAMAGED = {"probes": {"disk": "working"}, "problems": [{"check": "undamaged"}]}


@pytest.mark.parametrize("members,is_damaged,of_node_3,is_refused", [
    ([2, 1, 3], True, DAMAGED, True),
    ([2, 1, 3], True, INTACT, False),
    ([2, 1, 3], False, DAMAGED, False),
    ([3, 1, 2], True, DAMAGED, False),  # It has taken over, so its damage is elsewhere.
    ([2, 3], False, DAMAGED, True),
    ([2, 3], False, {}, False),         # No member reports damage.
    ([2, 1, 3], True, None, True),      # It is down.
    ([1, 3], True, DAMAGED, False),     # The lost node is no member.
])
def test_what_one_node_knows_of_the_others(members: list[int], is_damaged: bool,
                                           of_node_3: Optional[Json], is_refused: bool) -> None:
    partition = {"id": 0, "version": 7, "leader": members[0], "followers": members[1:],
                 "damaged": is_damaged}
    report = {"partitions" if 1 in members else "elsewhere": [partition]}
    third = {"state": "down"} if of_node_3 is None else {"state": "up", "relayed": of_node_3}
    nodes = {"nodes": [{"id": 1, "report": report}, {"id": 2, "state": "down"}, {"id": 3, **third}]}
    if is_refused:
        with pytest.raises(Trouble, match="last replica"):
            require_intact_survivor(nodes, 2)
    else:
        require_intact_survivor(nodes, 2)
