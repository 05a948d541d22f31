"""What ops/status makes of what nodes say; no cluster is needed."""
import json
import re
import time

import pytest

from status_mock import partition, show
from tidemark import cluster_state, cluster_wait, figures, node_reports, troubles
from tidemark.health_advice import Commands


def row(node, state="member"):
    return {"id": node, "state": state, "revision": 1}


def wait(processes, what, seconds=5):
    """What is missing then."""
    return cluster_wait.why_not(lambda: processes, seconds, what)


@pytest.mark.parametrize("state", ["down", "paused"])
def test_who_was_away_when_the_waiting_began_is_asked(says, state):
    nodes = [{"id": 1, "state": state, "admin": says({"node": 1, "key": 2, "keys": 1})}]
    assert wait({"nodes": nodes, "etcd": []}, "keys:2,1") == ""


@pytest.mark.parametrize("second, why", [
    ("member", ""),
    ("draining", "writes require 2 nodes (min-insync), but only node 3 would remain; "
                 "add a node first")])
def test_a_node_that_others_need_cannot_leave(says, second, why):
    said = {"node": 1, "min_insync": 2, "nodes": [row(1), row(2, second), row(3)]}
    assert wait({"nodes": [{"id": 1, "admin": says(said)}], "etcd": []}, "left:1", 0) == why


def test_a_node_that_is_not_there_counts_for_nothing(says):
    said = {"node": 1, "min_insync": 2, "nodes": [row(1), row(2), row(3)]}
    nodes = [{"id": 1, "admin": says(said)}, {"id": 2}, {"id": 3, "admin": says({"node": 3})}]
    why = wait({"nodes": nodes, "etcd": []}, "left:1", 0)
    assert "only node 3 would remain; start node 2 or add a node first" in why


def test_who_cannot_be_spared_for_a_drain_hears_how_to_end_it(says):
    partition = {"id": 0, "version": 1, "leader": 1, "followers": [2], "state": "leading"}
    said = {"node": 1, "min_insync": 2, "partitions": [partition],
            "nodes": [row(1), row(2), row(3, "draining")]}
    why = wait({"nodes": [{"id": 1, "admin": says(said)}], "etcd": []}, "spare:1", 0)
    assert "node 3 is being drained, which you can cancel with `drain --undo`" in why


def test_a_drain_that_was_taken_back_ends(says, monkeypatch):
    partition = {"id": 0, "version": 1, "leader": 1, "followers": [2], "state": "leading"}
    said = {"node": 1, "partitions": [partition], "nodes": [row(1), row(2)]}
    monkeypatch.setattr(cluster_wait, "STUCK_SECONDS", 0)
    nodes = {"nodes": [{"id": 1, "admin": says(said)}], "etcd": []}
    assert "node 2 is not being drained" in wait(nodes, "off:2", 60)


@pytest.fixture
def cut_line(says):
    """Machine 1 does not hear machine 2, which runs; machine 3 hears both."""
    def see(node, here, **more):
        return {"id": node, "state": "member", "address": "10.0.0.%d:7143" % node, "revision": 1,
                "here": here, "reached": here, "silent_ms": 0 if here else 90000, **more}
    own = {"node": 1, "copies": 3, "min_insync": 2, "partition_count": 2,
           "nodes": [see(1, True), see(2, False), see(3, True)],
           "partitions": [partition(0, 1, [2, 3], "leading"), partition(1, 2, [1, 3], "following")]}
    return says({"/cluster": own, "/cluster/reach": {"nodes": [{"node": 3, "silent": []}]}})


def test_a_line_that_is_cut_makes_no_node_dead(cut_line):
    nodes = node_reports.known_to(cut_line)
    assert [n["state"] for n in nodes] == ["up", "up", "up"]
    said, _ = cluster_state.status({"nodes": nodes, "etcd": []})
    assert said["why"] == ["node 1 and node 2 cannot reach each other, but node 3 can reach both"]


def test_what_is_wrong_is_said_with_the_command_that_mends_it(cut_line):
    r = show(cut_line)
    assert r.returncode == 3
    assert json.loads(r.stdout.splitlines()[-1])["healthy"] is False  # programs rely on it
    assert ": 1 problem\n" in r.stderr and "user impact" in r.stderr
    assert "cannot reach each other, but node 3 can reach both, since" in r.stderr
    assert "(1 minute)\n" in r.stderr
    assert "action       check that ports 7143 to 7148 are open" in r.stderr
    assert re.search(r"\n +2  up +1 +2 +10\.0\.0\.2\n", r.stderr)
    assert "\x1b" not in r.stderr
    quiet = show(cut_line, "--json")
    assert (quiet.returncode, quiet.stderr, quiet.stdout) == (0, "", r.stdout)


def test_a_node_that_is_down_is_named_with_the_time(says):
    own = {"node": 1, "copies": 2, "min_insync": 2, "partition_count": 1,
           "nodes": [{"id": n, "state": "member", "address": "10.0.0.%d:7143" % n, "revision": 1,
                      "here": n == 1, "reached": n == 1, "silent_ms": 7200000 * (n == 2)}
                     for n in (1, 2)],
           "partitions": [partition(0, 1, [2], "leading")]}
    r = show(says({"/cluster": own, "/cluster/reach": {"nodes": []}}))
    assert "problem  node 2 is down" in r.stderr and "(2 hours)" in r.stderr
    assert "ops/node restart     # on the machine of node 2" in r.stderr
    assert r.stderr.index("check cluster.advertise") < r.stderr.index("ops/node remove --lost 2")


def test_an_upgrade_that_was_not_finished_is_named(says):
    own = {"node": 1, "copies": 2, "min_insync": 2, "partition_count": 1,
           "nodes": [{"id": n, "state": "member", "address": "10.0.0.%d:7143" % n, "revision": 1,
                      "here": True, "reached": True, "silent_ms": 0, "protocol": 7 - n}
                     for n in (1, 2)],
           "partitions": [partition(0, 1, [2], "leading")]}
    r = show(says({"/cluster": own, "/cluster/reach": {"nodes": []}}))
    assert r.returncode == 0
    assert "warning  an older version of Tidemark is running on node 2" in r.stderr
    assert "ops/node restart     # on the machine of node 2" in r.stderr


@pytest.mark.parametrize("kind, states, action", [
    ("cluster", "up up down", "ops/x start --dir /c --etcd 3"),
    ("cluster", "up paused up", "ops/x resume --dir /c --etcd 2"),
    ("node", "up down up", "systemctl restart tidemark-etcd     # on 192.0.2.2")])
def test_the_advice_names_the_etcd_member_that_is_down(says, kind, states, action):
    members = [{"id": i, "client": "https://192.0.2.%d:2379" % i, "state": state}
               for i, state in enumerate(states.split(), 1)]
    said = {"node": 1, "nodes": [], "coordinator": {"health": "silent"}}
    cluster = cluster_state.Cluster({"nodes": [{"id": 1, "admin": says(said)}], "etcd": members})
    found = troubles.troubles_of(cluster, Commands(kind, "ops/x", "/c"))
    assert [t.do.splitlines()[0] for t in found if "etcd" in t.what] == [action, action]


@pytest.mark.parametrize("name, state, what, alternative", [
    ("tidemark-b", "down", "etcd member tidemark-b (https://b:7147) is down",
     "ops/x remove --lost ID"),
    ("witness-b", "down", "etcd member witness-b (https://b:7147) is down", "join a new witness"),
    ("tidemark-b", "up", "etcd has 1 of 3 members", "ops/x etcd ")])
def test_the_advice_explains_how_to_replace_an_etcd_member(
        name: str, state: str, what: str, alternative: str) -> None:
    report = {"nodes": [], "coordinator": {"members_wanted": 3}}
    cluster = cluster_state.Cluster({"nodes": [{"id": 1, "report": report}], "etcd": [
        {"id": name, "client": "https://b:7147", "state": state}]})
    first, *_ = troubles.troubles_by(cluster, "etcd_whole", Commands("node", "ops/x"))
    assert first.what == what and first.do.splitlines()[1].startswith(alternative)


def test_an_etcd_member_beyond_a_broken_link_is_not_called_down(cut_line: str) -> None:
    cluster = cluster_state.Cluster({"nodes": node_reports.known_to(cut_line), "etcd": [
        {"id": "b", "client": "https://b:7147", "state": "down"}]})
    _, effect = troubles.troubles_of(cluster, Commands())
    assert effect.follows and effect.what.endswith("(https://b:7147) is not reachable from here")


def test_a_joining_node_that_hears_no_other_gets_advice() -> None:
    rows = [dict(row(n), here=n == 1, address="10.0.0.%d:7143" % n) for n in (1, 2)]
    why = wait({"nodes": [{"id": 1, "report": {"nodes": rows}}]}, "joined", 0)
    assert "at its address 10.0.0.1:7143; check that ports 7143 to 7148 are open" in why


def test_what_will_be_wrong_is_said_in_time():
    text = """\
tidemark_certificate_expiry_time_seconds{use="clients"} %d
tidemark_disk_free_bytes 5
tidemark_disk_total_bytes 100
tidemark_search_index_behind_seconds 30
tidemark_backup_time_seconds 0
""" % (time.time() + 2.5 * 86400)
    commands = Commands("node", "tidemark node", "")
    found = [t.what for t in (*troubles.soon_of(1, figures.parse(text), commands),
                              *troubles.backups_of({}, {1: figures.parse(text)}, commands))]
    assert found == ["node 1: the certificate for clients expires in 2 days",
                     "node 1: only 5 B of disk space is free", "node 1: there is no backup"]
    assert not list(troubles.soon_of(1, figures.parse(""), commands))  # of a release before
    text = "tidemark_disk_free_bytes 20\ntidemark_disk_total_bytes 100\ntidemark_state_bytes 21\n"
    assert [t.what for t in troubles.soon_of(1, figures.parse(text), commands)] == [
        "node 1: less disk space is free than state/ occupies"]


def test_an_older_node_does_not_demand_a_backup_that_others_have(cut_line: str) -> None:
    cluster = cluster_state.Cluster({"nodes": node_reports.known_to(cut_line), "etcd": []})
    problem = {"check": "backup", "what": "node 1: there is no backup"}
    healths = {1: {"problems": [problem]}}
    metrics = {1: figures.parse("tidemark_backup_time_seconds 0")}
    assert troubles.reported_problems(healths, cluster) == [problem]
    healths[2] = {"problems": [], "backups": {"lacking": []}}
    assert not troubles.reported_problems(healths, cluster)
    assert not list(troubles.backups_of(healths, metrics, Commands()))


def test_how_far_it_is_is_shown_while_it_is_waited_for(says, monkeypatch, capsys):
    def moved(percent):
        return {"node": 1, "partitions": [dict(partition(0, 1, [], "leading"), learner=2,
                                               percent=percent)], "nodes": [row(1), row(2)]}
    said = moved(20)
    nodes = {"nodes": [{"id": 1, "admin": says(said)}], "etcd": []}
    shown = cluster_wait.Shown()
    monkeypatch.setattr(shown.progress, "pause", lambda now: 0)
    percents = iter((40, 60))

    def look():
        said.update(moved(next(percents)))
        return nodes
    with pytest.raises(StopIteration):
        cluster_wait.why_not(look, 600, "whole", shown)
    lines = capsys.readouterr().err.splitlines()
    assert lines[0] == "... copying: 0 %, 1 partition left"
    assert lines[1].startswith("... copying: 33 %, 1 partition left")
