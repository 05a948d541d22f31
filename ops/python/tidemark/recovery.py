"""recovery.py: what a fresh etcd shall hold after the old one lost everything (`ops/cluster
recover`, `ops/node recover`), put together from what the nodes report (GET /cluster). A node knows
each configuration that it has adopted, also after a restart without etcd.

Of each partition the newest configuration counts. Whatever was answered is on all its members, if
each of them reports and none has adopted a newer one: to commit anything in a newer one, one of
them would have had to write that down before (rule D3). A node that does not report, is damaged, or
came back with a disk of before, is no member afterwards, and joins again. Versions go on above all
that there ever were.

The exception is a damaged log that is longer than every intact one. Its node becomes the only
member, and serves the partition once the operator has started it with --accept-loss (R11).
"""
from __future__ import annotations

import dataclasses
import json
import time
from collections.abc import Iterable, Iterator
from typing import Optional

from tidemark.cluster_state import Cluster
from tidemark.messages import Trouble, me, say, some
from tidemark.node_reports import Json, known_to

STEP = 1000  # no configuration changes that often without a node that reports
FORMER_MEMBERS_MAX = 4  # as in replication/coordinator/coordinator.h


def members(c: Json) -> list[int]:
    return [n for n in [c["leader"]] + c["followers"] if n]


def lost_its_end(p: Json) -> bool:
    """Its log: so it may have forgotten what it adopted. (One that has stopped has not.)"""
    return bool(p.get("damaged")) and p.get("state") != "stopped"


def end(p: Json) -> tuple[int, int]:
    """Of its log. The higher one has what the other has, and more."""
    return int(p.get("last_version", 0)), int(p.get("last", 0))


def newest_of(said: dict[int, Json]) -> Optional[Json]:
    newest = max(said.values(), key=lambda p: int(p["version"]), default=None)
    return newest


def lacks(p: Json, other: Json) -> bool:
    """Both are members. Before the other one could get an entry of a version, all members had
    adopted that, and what is committed is on all their disks. (Who is being sent entries reports
    them a moment earlier or later than the other.)"""
    return "adopted" in p and (
        int(p["adopted"]) < int(other.get("last_version", 0)) or
        (p.get("state", "starting") == "starting" and
         int(p.get("last", 0)) < int(other.get("committed", 0))))


def behind(said: dict[int, Json]) -> set[int]:
    """Whose disk must have had more of this partition once."""
    newest = newest_of(said)
    here = [n for n in members(newest) if n in said] if newest else []
    return {n for n in here if not said[n].get("damaged") and
            any(lacks(said[n], said[other]) for other in here)}


@dataclasses.dataclass
class Choice:
    """What becomes of one partition."""
    partition: int
    version: int
    members: list[int]   # the leader first
    missing: list[int]   # whose report would make it certain
    growing: bool = False  # it never had the members that a change needs, and went on without
    loss: int = 0        # the version of an earlier recovery that did; perhaps they are not yet
    former: list[list[int]] = dataclasses.field(default_factory=list)  # [node, version]
    damaged: bool = False  # its only member has lost the end of its log

    @property
    def loses(self) -> bool:
        """Perhaps: changes that people have seen; then UIDVALIDITYs must be new."""
        return bool(self.missing)


class Partition:
    """What the nodes say of one."""

    def __init__(self, number: int, said: dict[int, Json], nodes: list[int], least: int,
                 copies: Iterable[int] = ()) -> None:
        """`copies`: whose disks are old copies."""
        self.number, self.said, self.least = number, said, least
        self.config = newest_of(said)
        named = members(self.config) if self.config else []  # perhaps removed since
        self.silent = [n for n in sorted({*nodes, *named}) if n not in said or
                       lost_its_end(said[n])]
        self.copies = [n for n in sorted(copies) if n in said and n not in self.silent]
        self.adopted = max((max(int(p["version"]), int(p.get("adopted", 0)))
                            for p in said.values()), default=0)

    def choose(self) -> Choice:
        choice = self.chosen()
        choice.loss = max((int(p.get("loss", 0)) for p in self.said.values()), default=0)
        choice.former = sorted(([n, v] for n, v in self.held().items() if n not in choice.members),
                               key=lambda f: -f[1])[:FORMER_MEMBERS_MAX]
        return choice

    def held(self) -> dict[int, int]:
        """Who has how much of it: whom the leader should take back first."""
        held = {n: int(p.get("last_version", 0)) for n, p in self.said.items()}
        if self.config:
            held.update((n, int(self.config["version"])) for n in members(self.config)
                        if n not in self.said)
        return {n: version for n, version in held.items() if version}

    def chosen(self) -> Choice:
        newest = self.config
        if newest is None or not newest["version"] or newest["version"] < self.adopted:
            return self.by_logs(self.silent + self.copies)
        named = members(newest)
        away = [n for n in named if n in self.silent or n in self.copies]
        whole = [n for n in named if self.is_whole(n)]
        if away and not whole:
            return self.by_logs(away)
        # A report that there will never be is not asked for if the others prove enough.
        missing = [n for n in away if n in self.silent or self.may_lack_answered()]
        # Perhaps no node here heard that the learner became a member, and later the only one.
        if newest.get("learner") in self.silent and self.may_lack_answered():
            missing.append(newest["learner"])
        return self.choice(whole or named, missing)

    def is_whole(self, n: int) -> bool:
        return n in self.said and not self.said[n].get("damaged") and n not in self.copies

    def may_lack_answered(self) -> bool:
        """What was answered is on `least` disks: so many would have to be away. While a partition
        grows, one is enough."""
        growing = self.config and self.config.get("growing")
        return len(self.silent + self.copies) >= (1 if growing else self.least)

    def choice(self, chosen: list[int], missing: list[int]) -> Choice:
        """Who is missing may have gone on alone: it could answer no change then, but be read."""
        growing = bool(self.config and self.config.get("growing"))
        return Choice(self.number, self.adopted, self.longest_first(chosen), missing,
                      growing and len(chosen) < self.least)

    def longest_first(self, chosen: list[int]) -> list[int]:
        """Any member may lead. But if a disk is older than a node can tell, it is to be given what
        it lacks, not to take it from the others."""
        said = {n: self.said.get(n, {}) for n in chosen}
        leader = max(chosen, key=lambda n: (said[n].get("state") == "leading", end(said[n])))
        return [leader] + [n for n in chosen if n != leader]

    def by_logs(self, missing: list[int]) -> Choice:
        """The newest configuration is not known (an older release wrote down its version only), or
        none of its members is here. If all logs are the same, each node with one has everything."""
        ends = {n: end(p) for n, p in self.said.items() if not p.get("damaged")}
        best = max(ends.values(), default=(0, 0))
        cut = {n: end(p) for n, p in sorted(self.said.items()) if lost_its_end(p)}
        # Nodes that never had the partition report an intact, empty log.
        if cut and (not ends or max(cut.values()) > best):
            return Choice(self.number, self.adopted, [max(cut, key=lambda n: cut[n])], missing,
                          damaged=True)
        if best == (0, 0) and any(p.get("state") == "stopped" for p in self.said.values()):
            return Choice(self.number, self.adopted, [], missing)  # Its disk may have everything.
        have = sorted(n for n, e in ends.items() if e == best)
        others = [n for n, e in ends.items() if e not in (best, (0, 0))]
        turn = self.number % max(len(have), 1)
        chosen = (have[turn:] + have[:turn])[:3]
        missing = missing or sorted(others)
        return Choice(self.number, self.adopted, chosen, missing)


def heard(said: Json) -> tuple[int, int]:
    """How much of etcd; revisions begin again with each recovery."""
    c = said.get("coordinator", {})
    return int(c.get("recovered", 0)), int(c.get("revision", 0))


class Reports:
    def __init__(self, cluster: Cluster) -> None:
        self.said: dict[int, Json] = cluster.said
        self.count = int(cluster.figure("partition_count", 0))
        self.least = int(cluster.figure("min_insync", 1))
        self.of = self.by_partition()
        self.rows = self.newest_rows()
        self.copies = self.old_copies()
        for n in set(self.said) & set(self.rows):
            self.rows[n].update(boot=self.said[n]["boot"],
                                protocol=self.said[n].get("protocol", 1))
        asked = {int(n["id"]) for n in cluster.processes["nodes"]}
        for n in asked | set(self.said):
            self.rows.setdefault(n, {"id": n, "state": "member"})

    def newest_rows(self) -> dict[int, Json]:
        """As the one says that has heard most of etcd; who was removed stays so."""
        rows: dict[int, Json] = {}
        for said in sorted(self.said.values(), key=heard):
            for row in said.get("nodes", []):
                if rows.get(row["id"], {}).get("state") != "removed":
                    rows[row["id"]] = dict(row)
        return rows

    def old_copies(self) -> set[int]:
        """Whose disk is one of before: it knows nothing of a run, or of changes, that the others
        know of. What else it has forgotten no node can say."""
        copies = {n for said in self.of for n in behind(said)}
        for n, said in self.said.items():
            boot = self.rows.get(n, {}).get("boot")
            if boot and "boots" in said and boot not in said["boots"]:
                copies.add(n)
        return copies

    def nodes(self) -> list[int]:
        return sorted(n for n, row in self.rows.items() if row.get("state") != "removed")

    def by_partition(self) -> list[dict[int, Json]]:
        said: list[dict[int, Json]] = [{} for _ in range(self.count)]
        for n, report in self.said.items():
            for p in report.get("partitions", []) + report.get("elsewhere", []):
                said[p["id"]][n] = p
        return said

    def partitions(self) -> Iterator[Partition]:
        for i, said in enumerate(self.of):
            yield Partition(i, said, self.nodes(), self.least, self.copies)

    def protocol(self) -> int:
        """What was finalized: an upgrade is no nearer to its end than before."""
        known = [int(s.get("coordinator", {}).get("protocol", 0)) for s in self.said.values()]
        return max(known + [1])  # nodes that don't say it are of the first release

    def is_by_size(self) -> bool:
        """A node that has restarted without etcd knows only the rows. They have disks only in a
        cluster that balances by size."""
        knowing = [s for s in sorted(self.said.values(), key=heard)
                   if s.get("placement", {}).get("complete")]
        if knowing:
            return bool(knowing[-1]["placement"]["by"] == "size")
        return any(self.rows[n].get("disk") for n in self.nodes())

    def values(self, choices: list[Choice], now_ms: int) -> Iterator[tuple[str, Json]]:
        """`meta` is the last: who reads it finds everything else. Its `recovered` has to rise, also
        if the clock was set back: else a node that is away now would take the new etcd for an old
        one."""
        for i, row in sorted(self.rows.items()):
            value = {k: row[k] for k in ("boot", "address", "zone", "protocol", "state", "disk",
                                         "weight") if row.get(k)}
            if row.get("set_aside"):
                value["aside"] = True
            if row.get("state") != "removed" and i not in self.said:
                value.pop("boot", None)
            yield "node/%d" % i, dict({"protocol": 1}, **value)
        recovered = max([now_ms] + [heard(s)[0] + 1 for s in self.said.values()])
        for c in choices:
            version = max(c.version + STEP, now_ms)
            recovered = max(recovered, version)  # older releases don't say what they know
            value = {"version": version, "leader": c.members[0],
                     "followers": c.members[1:], "swap": "0:%032x:0" % 0}
            if c.former:
                value["former"] = c.former
            if c.loss and not c.loses:
                value["loss"] = c.loss
            value.update({k: True for k, v in (("lossy", c.loses), ("growing", c.growing)) if v})
            yield "part/%05d" % c.partition, value
        yield "meta", {"partitions": self.count, "protocol": self.protocol(),
                       "keys": max((int(s.get("key", 1)) for s in self.said.values()), default=1),
                       "recovered": recovered, **({"by_size": True} if self.is_by_size() else {})}


def read_report(name: str) -> Json:
    try:
        with open(name, encoding="utf-8") as f:
            report: Json = json.load(f)
        if isinstance(report["node"], int):
            return report
    except (ValueError, LookupError, TypeError):
        pass
    raise Trouble("%s is not a valid node report; create one on the node's machine with `%s report "
                  ">FILE`" % (name, me()))


def reported(admin: str, files: list[str]) -> Json:
    """The nodes that one of them knows, and what the others said of themselves."""
    nodes = known_to(admin)
    for name in files:
        report = read_report(name)
        if report.get("coordinator", {}).get("health") == "well":
            raise Trouble("node %d created the report %s while it could still reach etcd, so the "
                          "report may be out of date; create a new one with `%s report`" %
                          (report["node"], name, me()))
        known = [n for n in nodes if n["id"] == report["node"]]
        if not known:
            nodes.append({"id": report["node"], "report": report})
        for node in known:
            node["report"] = report
    return {"nodes": nodes}


def uncertain(choices: list[Choice], reports: Reports, alone: bool) -> Optional[str]:
    """Why it cannot be said that nothing gets lost."""
    open_ = [c for c in choices if c.missing]
    if not open_:
        return None
    silent = sorted({n for c in open_ for n in c.missing if n not in reports.said})
    damaged = sorted({n for c in open_ for n in c.missing if n in reports.said})
    what = "%d partition%s (%s)" % (len(open_), "s" * (len(open_) > 1),
                                    some([c.partition for c in open_]))
    if not silent:
        return "the newest replica of %s cannot be determined, because the logs on node %s " \
            "differ or are incomplete" % (what, some(damaged))
    return "there is no report from node %s, which may have newer changes in %s: %s" % (
        some(silent), what,
        "run `%s report` there and pass the output file to this command" % me() if alone else
        "start the missing nodes")


def decide(reports: Reports, accept_loss: bool, alone: bool) -> list[Choice]:
    choices = [p.choose() for p in reports.partitions()]
    if not choices:
        raise Trouble("no node is responding, so the state of the partitions is unknown")
    gone = [c.partition for c in choices if not c.members]
    if gone:
        raise Trouble("none of the reporting nodes has a usable replica of these partitions: %s. "
                      "If one has stopped on a node, repair its disk and restart it" % some(gone))
    why = uncertain(choices, reports, alone)
    if damaged := [c.partition for c in choices if c.damaged]:
        why = "the best replica of partition %s is damaged, and %s" % (some(damaged), why)
    if why and not accept_loss:
        raise Trouble("%s. To continue and possibly lose changes, pass --accept-loss" % why)
    if why:
        say("continuing, although " + why.partition(": ")[0])
    if reports.copies:
        say("the data on node %s is an outdated copy; the missing changes will be copied from the "
            "other nodes" % some(sorted(reports.copies)))
    return choices


def damaged_leaders(choices: list[Choice]) -> list[int]:
    return sorted({c.members[0] for c in choices if c.damaged})


def restart_advice(nodes: list[int]) -> str:
    """Returns what remains to do for nodes that are the only members of damaged partitions."""
    return "the damaged partitions stay unavailable until you start %s once with --accept-loss; " \
        'see the manual: troubleshooting.md, "Accepting a loss"' % " and ".join(
            "node %d" % n for n in nodes)


def rows_of(uuid: str, processes: Json, accept_loss: bool) -> Iterator[tuple[str, str]]:
    """Returns the rows of encoded(), for a command that cannot ask the other nodes itself. Raises
    Trouble, before the first row, if something is missing."""
    reports = Reports(Cluster(processes))
    choices = decide(reports, accept_loss, alone=True)
    if nodes := damaged_leaders(choices):
        say("after the recovery, " + restart_advice(nodes))
    return encoded(uuid, reports, choices)


def rows_of_survivor(uuid: str, processes: Json) -> Iterator[tuple[str, str]]:
    """Like rows_of(), but removes the nodes without a report, and accepts the loss. The partitions
    take changes with the replicas that remain (R14)."""
    reports = Reports(Cluster(processes))
    choices = decide(reports, accept_loss=True, alone=True)
    for number, row in reports.rows.items():
        row["state"] = "member" if number in reports.said else "removed"
    return encoded(uuid, reports, [
        dataclasses.replace(c, former=[], growing=len(c.members) < reports.least) for c in choices])


def encoded(uuid: str, reports: Reports, choices: list[Choice]) -> Iterator[tuple[str, str]]:
    """Yields all of etcd for the cluster `uuid`, in the order in which it is to be written."""
    for key, value in reports.values(choices, int(time.time() * 1000)):
        yield "/tidemark/%s/%s" % (uuid, key), json.dumps(value, separators=(",", ":"))
