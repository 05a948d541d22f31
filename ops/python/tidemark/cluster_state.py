"""cluster_state.py: the state of a cluster, put together from what each node says of itself, and
what may be asked about it.

The processes are a JSON object {"nodes":[..],"etcd":[..]}, with nodes as in node_reports.py. A
question is a word of QUESTIONS, perhaps with numbers (`off:2`); its answer are the reasons why it
is not so.

The server makes most of the CHECKS too, but they stay here because `healthy` and `why` must be
right without its page /cluster/health, which a node lacks if it is down, has a hanging event loop
or is older than 0.12.0, and which misses the reports of the nodes that it cannot reach. They only
state what is wrong; the advice is in health_advice.json.
"""
from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any, Optional

from tidemark import placement, probes
from tidemark.health_advice import Commands
from tidemark.messages import counted, some
from tidemark.node_reports import Json, ask, ask_all

Reason = tuple[str, Optional[Json], str]  # what is not so, of which partition, and why

WHY_MAX = 20
IDS_MAX = 8
ETCD_HEALTH = {"silent": "unreachable", "full": "out of space", "stopped": "no longer trusted"}
QUESTIONS = {
    "serving": "every partition has a leader that serves",
    "whole": "... and all its members, and nothing moves",
    "healthy": "... and every node is up, and the coordinator answers",
    "joined": "a change is possible, if there are enough nodes for one",
    "spare": "ID: no partition would fall below min-insync without this node",
    "left": "ID: without this node there would still be enough for a change",
    "off": "ID: no partition has this node as a member",
    "balanced": "ID: whole, and every node has and leads its share, including this one",
    "upgraded": "every node runs the same version",
    "keys": "G,N: every node seals with the cluster key of generation G, and N keys are live",
}
# What a reason is called where it stands before partitions.
KINDS = {"serves": "unavailable", "copies": "under-replicated", "moves": "being copied",
         "members": "would have too few replicas"}


def health_of_etcd(coordinator: Json) -> str:
    return str(ETCD_HEALTH.get(coordinator["health"], coordinator["health"]))


def behind_colon(text: Any) -> str:
    return ": %s" % text if text else ""


class Cluster:
    """All answers of one moment."""

    def __init__(self, processes: Json) -> None:
        self.processes = processes
        nodes = processes["nodes"]
        self.far = {n["id"] for n in nodes if "admin" not in n and n.get("state") == "up"}
        self.said: dict[int, Json] = {
            n: a for n, a in ask_all(ask, {n["id"]: n for n in nodes}).items() if a}
        self.rows = self.newest_rows()
        self.partitions = self.merge()
        self.aside = {row["id"] for said in self.said.values() for row in said.get("nodes", [])
                      if row.get("aside")}
        self.moving = self.moves()
        self.plan = self.best_plan()
        self.relayed: dict[int, Json] = {n["id"]: n["relayed"] for n in nodes if "relayed" in n}
        self.probes = {n: said["probes"] for n, said in {**self.relayed, **self.said}.items()
                       if said.get("probes")}
        self.bad_links = probes.bad_links(self.probes)
        self.slow = probes.slow_nodes(self.probes)

    # ---- what there is ----

    def newest_rows(self) -> dict[int, Json]:
        """Node id -> what stands of it in the coordinator, as the best informed node knows."""
        rows: dict[int, Json] = {}
        for said in self.said.values():
            for row in said.get("nodes", []):
                have = rows.get(row["id"])
                if have is None or row.get("revision", 0) > have.get("revision", 0):
                    rows[row["id"]] = row
        return rows or {n["id"]: {"id": n["id"], "state": "member"}
                        for n in self.processes["nodes"]}

    def silent(self) -> dict[int, set[int]]:
        """Node -> which others do not answer it, and are not heard either."""
        found = {n["id"]: set(n["silent"]) for n in self.processes["nodes"] if "silent" in n}
        for n, said in self.said.items():
            found[n] = {row["id"] for row in said.get("nodes", []) if row["state"] != "removed"
                        and not row["here"] and not row.get("reached", True)}
        return found

    def is_bad_link(self, a: int, b: int) -> bool:
        return (min(a, b), max(a, b)) in self.bad_links

    def members(self) -> list[int]:
        return sorted(i for i, r in self.rows.items() if r.get("state", "member") == "member")

    def away(self) -> set[int]:
        """Nodes that are not there now."""
        return {n["id"] for n in self.processes["nodes"]} - set(self.said) - self.far

    def figure(self, name: str, default: int) -> int:
        return max((int(s[name]) for s in self.said.values() if s.get(name)), default=default)

    def merge(self) -> list[Json]:
        """Each partition by its newest configuration; progress as its leader tells it."""
        out: dict[int, Json] = {}
        for node, said in sorted(self.said.items()):
            for p in said.get("partitions", []):
                have = out.get(p["id"])
                key = (p.get("version", 0), p.get("role") == "leader")
                if have is None or key > have["key"]:
                    out[p["id"]] = dict(p, key=key, node=node)
            for p in said.get("elsewhere", []):
                key = (p["version"], False)
                if p["id"] not in out or key > out[p["id"]]["key"]:
                    out[p["id"]] = dict(p, key=key, node=node, state="elsewhere")
        for i in range(self.figure("partition_count", 0)):
            out.setdefault(i, {"id": i, "version": 0, "leader": 0, "followers": [],
                               "learner": 0, "state": "unknown", "key": (0, False), "node": 0})
        return [out[i] for i in sorted(out)]

    def moves(self) -> list[Json]:
        return [{"partition": p["id"], "to": p["learner"], "percent": p.get("percent", 0)}
                for p in self.partitions if p.get("learner") and not self.has_aside(p)]

    def has_aside(self, p: Json) -> bool:
        """Returns true if the learner is aside. It keeps its copy current, and becomes a follower
        again when the partition needs it."""
        return p.get("learner") in self.aside

    def best_plan(self) -> Json:
        """Returns the placer's plan if it has answered, or another node's forecast, or {}."""
        plans = [(not said["placer"]["here"], n) for n, said in self.said.items()
                 if said.get("placement", {}).get("complete")]
        return dict(self.said[min(plans)[1]]["placement"]) if plans else {}

    def copies(self) -> int:
        return min(self.figure("copies", 1), max(len(self.members()), 1))

    def holders(self, p: Json) -> list[int]:
        return [n for n in [p["leader"]] + p["followers"] if n]

    # ---- what may be asked; each yields the reasons why not ----

    def question(self, what: str) -> Iterator[Reason]:
        name, _, rest = what.partition(":")
        found: Iterator[Reason] = getattr(self, name)(*[int(x) for x in rest.split(",") if x])
        return found

    def serving(self) -> Iterator[Reason]:
        for p in self.partitions:
            if p["key"][1] and p.get("state") == "leading" or p["leader"] in self.far:
                continue
            yield "serves", p, p.get("why") or self.why_not_led(p)
        if not self.partitions:
            yield "no node is responding", None, ""

    def why_not_led(self, p: Json) -> str:
        if not p["leader"]:
            return "no node reports the partition configuration"
        if p["leader"] not in self.said:
            return "the leader, node %d, is not responding" % p["leader"]
        return "the leader, node %d, is not serving requests (state: %s)" % \
            (p["leader"], p.get("state", "not responding"))

    def whole(self) -> Iterator[Reason]:
        yield from self.serving()
        yield from self.copied()

    def copied(self) -> Iterator[Reason]:
        for p in self.partitions:
            if len(self.holders(p)) + self.has_aside(p) < self.copies():
                yield "copies", p, "%d of %d replicas" % (len(self.holders(p)), self.copies())
            elif p.get("learner") and not self.has_aside(p):
                yield "moves", p, "to node %d" % p["learner"]

    def copies_fit(self) -> Iterator[Reason]:
        return ((text, None, "") for text in placement.missing_copies(self.plan))

    # What there is to be healthy, in this order; health_advice.json has the advice for each.
    CHECKS = ("running", "etcd_seen", "undamaged", "ready", "links_work", "disks_fast",
              "not_starved", "connected", "reached", "is_reached", "disks_work", "lanes_open",
              "others_well", "etcd_whole", "undivided", "writable", "grown", "redundant",
              "copies_fit", "serving", "committing", "copied", "measured")

    def healthy(self) -> Iterator[Reason]:
        for check in self.CHECKS:
            yield from getattr(self, check)()

    def running(self) -> Iterator[Reason]:
        for n in self.processes["nodes"]:
            if n["id"] not in self.said and n["id"] not in self.far:
                yield "node %d is %s%s" % (n["id"], n.get("state", "not responding")
                                           if n.get("state") != "up" else "not responding",
                                           self.no_answer_at(n)), None, ""

    def etcd_seen(self) -> Iterator[Reason]:
        for n, said in sorted(self.said.items()):
            c = said.get("coordinator", {})
            is_explained = c.get("health") == "silent" and n in self.slow
            if c.get("health", "well") != "well" and not is_explained:
                yield "node %d: etcd is %s%s" % (
                    n, health_of_etcd(c), behind_colon(c.get("why"))), None, ""

    def undamaged(self) -> Iterator[Reason]:
        for n, said in sorted(self.said.items()):
            for p in said.get("partitions", []):
                if p.get("damaged") or p.get("state") == "stopped":
                    yield "damaged on node %d" % n, p, p.get("why") or "the replica has stopped"

    def ready(self) -> Iterator[Reason]:
        for n, said in sorted(self.said.items()):
            if said.get("why") and said["why"] != said.get("probes", {}).get("why") \
                    and n not in self.slow:
                yield "node %d: %s" % (n, said["why"]), None, ""

    def disks_work(self) -> Iterator[Reason]:
        return ((text, None, "") for text in probes.broken_disks(self.probes))

    def lanes_open(self) -> Iterator[Reason]:
        return ((text, None, "") for text in probes.blocked_ports(self.probes))

    def links_work(self) -> Iterator[Reason]:
        return ((probes.link_text(link), None, "") for _, link in sorted(self.bad_links.items()))

    def slow_by(self, state: str) -> list[Json]:
        return [verdict for _, verdict in sorted(self.slow.items()) if verdict["state"] == state]

    def disks_fast(self) -> Iterator[Reason]:
        return ((verdict["what"], None, "") for verdict in self.slow_by("disk"))

    def not_starved(self) -> Iterator[Reason]:
        return ((verdict["what"], None, "") for verdict in self.slow_by("starved"))

    def committing(self) -> Iterator[Reason]:
        return ((text, None, "") for text in probes.stalled_partitions(self.probes))

    def measured(self) -> Iterator[Reason]:
        """Without a measurement, the health of a running node is unknown."""
        new = {n for n, said in self.said.items()
               if said.get("protocol", 0) >= probes.PROBES_PROTOCOL}
        if any(self.said[n]["coordinator"]["protocol"] >= probes.SUMMARY_PROTOCOL for n in new):
            new |= {n for n in self.far
                    if self.rows.get(n, {}).get("protocol", 0) >= probes.PROBES_PROTOCOL
                    and not any(self.is_bad_link(n, asked) for asked in self.said)}
        return ((text, None, "") for text in probes.unknowns(self.probes, new - {*self.slow}))

    def relayed_problems(self) -> list[Json]:
        """Returns the problems of the nodes that cannot be asked from here, as the console shows
        them, except for those that the checks here derive from the probes."""
        return [p for _, node in sorted(self.relayed.items()) for p in node["problems"]
                if p["check"] not in ("disks_work", "disks_fast", "not_starved", "committing")]

    def others_well(self) -> Iterator[Reason]:
        return ((p["what"], None, "") for p in self.relayed_problems())

    def connected(self) -> Iterator[Reason]:
        """Two that run and take each other for dead: a third one may know better."""
        silent = self.silent()
        nodes = {n["id"] for n in self.processes["nodes"]}
        alone = {n for n in silent if silent[n] >= nodes - {n}}  # is_reached()
        for a, b in sorted({(min(a, b), max(a, b)) for a in silent for b in silent[a]}):
            if {a, b} & (self.away() | alone | {*self.slow}) or self.is_bad_link(a, b):
                continue
            both = [str(n) for n in silent if n not in (a, b) and not {a, b} & silent[n]]
            yield "node %d and node %d cannot reach each other%s" % (
                a, b, both and ", but node %s can reach both" % " and ".join(both) or ""), None, ""

    def no_answer_at(self, node: Json) -> str:
        """Another machine: from here nothing can tell whether it runs."""
        if self.rows.get(node["id"], {}).get("replaced"):
            return ": another node at its address is replacing it"
        address = self.rows.get(node["id"], {}).get("address", "")
        return ": no response from %s" % address if "host" in node and address else ""

    def reached(self) -> Iterator[Reason]:
        """A node that is heard and does not answer has told the others a wrong address, or a
        firewall is in the way: copies stay at 0 %."""
        lost: dict[tuple[int, str], list[str]] = {}
        for n, said in sorted(self.said.items()):
            for row in said.get("nodes", []):
                if row["state"] != "removed" and row["here"] and not row.get("reached", True) \
                        and not self.is_bad_link(n, row["id"]) \
                        and not {n, row["id"]} & {*self.slow}:
                    lost.setdefault((row["id"], row["address"]), []).append(str(n))
        for (node, address), by in lost.items():
            yield "node %d cannot be reached from node %s at %s" % \
                (node, ", ".join(by), address), None, ""

    def is_reached(self) -> Iterator[Reason]:
        """A node that has told the others a wrong address hears none of them. Neither does the
        survivor of a failover, but it serves every partition."""
        if {p["leader"] for p in self.partitions} == set(self.said) and len(self.said) == 1 and \
                all(not p["followers"] for p in self.partitions) and not any(self.serving()):
            return
        for n, said in self.said.items():
            rows = [r for r in said.get("nodes", []) if r["state"] != "removed"]
            address = next((r["address"] for r in rows if r["id"] == n), "")
            if len(rows) > 1 and not any(r["here"] for r in rows if r["id"] != n):
                yield "node %d receives no heartbeats from other nodes at its address %s" % \
                    (n, address), None, ""

    def etcd_whole(self) -> Iterator[Reason]:
        """Etcd goes on without some of its members, but not without one more."""
        members = self.processes.get("etcd", [])
        for e in members:
            state = e.get("state", "up")
            if state == "joining":
                yield "a new etcd member is joining at %s" % e["client"], None, ""
            elif state != "up":
                # It may run beyond the broken link.
                if state == "down" and (self.bad_links or any(self.connected())):
                    state = "not reachable from here"
                yield "etcd member %s (%s) is %s" % (e["id"], e["client"], state), None, ""
        wanted = max((int(s.get("coordinator", {}).get("members_wanted", 0))
                      for s in self.said.values()), default=0)
        if members and len(members) < wanted:
            yield "etcd has %d of %d members" % (len(members), wanted), None, ""

    def undivided(self) -> Iterator[Reason]:
        sources = (self.processes, *(s.get("coordinator", {}) for s in self.said.values()))
        for rival in sorted({source["rival"] for source in sources if "rival" in source}):
            yield "both this machine and %s have taken over" % rival, None, ""

    def writable(self) -> Iterator[Reason]:
        least = self.figure("min_insync", 1)
        for p in self.partitions:
            if p["leader"] and len(self.holders(p)) < least and not p.get("growing"):
                yield "read-only", p, "only %d of the %d replicas required for writes " \
                    "(min-insync)" % (len(self.holders(p)), least)

    def grown(self) -> Iterator[Reason]:
        """A cluster that begins with too few nodes takes changes all the same."""
        least = self.figure("min_insync", 1)
        for p in self.partitions:
            if p["leader"] and len(self.holders(p)) < least and p.get("growing"):
                yield "not redundant yet", p, "changes are stored on only %d disk%s" % \
                    (len(self.holders(p)), "s" * (len(self.holders(p)) > 1))

    def redundant(self) -> Iterator[Reason]:
        """With a higher min-insync, writable() or grown() reports a single copy."""
        if self.figure("min_insync", 1) == 1 and self.figure("copies", 1) > 1:
            for p in self.partitions:
                if len(self.holders(p)) == 1:
                    yield "down to a single copy", p, "changes are stored only on node %d" % \
                        p["leader"]

    def joined(self) -> Iterator[Reason]:
        """With too few nodes for a change, nothing is to be waited for."""
        for what, _, _ in self.is_reached():  # `join` prints only this line
            yield "%s; %s" % (what, Commands().advice("is_reached").splitlines()[0]), None, ""
        if len(self.members()) >= self.figure("min_insync", 1):
            yield from self.writable()

    def spare(self, node: int) -> Iterator[Reason]:
        least = self.figure("min_insync", 1)
        c = self.said.get(node, {}).get("coordinator", {})
        if c.get("health", "well") != "well":
            yield "etcd is %s, so this node could not become a leader after a restart%s" % \
                (health_of_etcd(c), c.get("why") and " (%s)" % c["why"] or ""), None, ""
        for p in self.partitions:
            returns = self.has_aside(p) and p["learner"] not in self.away()
            if node in self.holders(p) and len(self.holders(p)) + returns - 1 < least:
                yield "members", p, "fewer than min-insync (%d) would remain without this " \
                    "node%s" % (least, self.undo_drain(node))
        yield from self.serving()

    def undo_drain(self, node: int) -> str:
        """What would help, if others are on their way out."""
        others = [str(i) for i, r in sorted(self.rows.items())
                  if r.get("state") == "draining" and i != node]
        return "; node %s is being drained, which you can cancel with `drain --undo`" % \
            " and ".join(others) if others else ""

    def left(self, node: int) -> Iterator[Reason]:
        """A node that is being drained already does not count, nor one that is not there: it
        could not take the partitions."""
        others = [n for n in self.members() if n != node]
        here = [n for n in others if n not in self.away()]
        least = self.figure("min_insync", 1)
        for n in sorted(self.aside.intersection(others)):
            yield "node %d is slow or set aside, and its partitions cannot move; bring it back " \
                "or drain it first" % n, None, ""
        if len(here) < least:
            start = ["start node %d or " % n for n in others if n not in here][:1]
            yield "writes require %d nodes (min-insync), but %s would remain; " \
                "%sadd a node first" % (
                    least, "only node %d" % here[0] if here else "no node",
                    "".join(start)), None, ""

    def off(self, node: int) -> Iterator[Reason]:
        for p in self.partitions:
            if node in self.holders(p) or node == p.get("learner"):
                yield "not moved yet", p, "still on node %d" % node
        yield from (reason for reason in self.held_by_links()
                    if reason[1] and reason[1]["leader"] == node)
        yield from self.serving()

    def held_by_links(self) -> Iterator[Reason]:
        """A leader stays, although its substitute is in sync, while all followers have more bad
        links (G12)."""
        links = probes.penalized_links(self.probes)
        penalty = Counter(node for link in links for node in link)
        for p in self.partitions:
            if len(self.holders(p)) > self.copies() and \
                    all(penalty[n] > penalty[p["leader"]] for n in p["followers"]):
                yield "cannot move yet", p, "node %d must lead while the links %s are bad or on " \
                    "probation" % (p["leader"], ", ".join("%d-%d" % link for link in links))

    def can_spare(self, p: Json, node: int) -> bool:
        """Repeats the leaders' rule for a node that is aside (R24)."""
        others = [n for n in self.holders(p) if n != node]
        zones = [self.rows.get(n, {}).get("zone", "") for n in (node, *others)]
        return len(others) >= max(2, self.figure("min_insync", 1)) and \
            (len(set(zones[1:])) > 1 or len(set(zones)) == 1)

    def stepped_aside(self, node: int) -> Iterator[Reason]:
        """A bad link or a slow node may keep the node in service."""
        for p in [] if self.bad_links or self.slow.keys() - {node} else self.partitions:
            if p["leader"] == node and p["followers"]:
                yield "not handed over yet", p, "still led by node %d" % node
            elif node in p["followers"] and self.can_spare(p, node):
                yield "not changed yet", p, "node %d is still in sync" % node
        yield from self.serving()

    def not_awaited(self, node: int) -> Iterator[Reason]:
        if count := sum(node in self.holders(p) for p in self.partitions):
            yield counted(count, "partition", "partitions") + " cannot spare it now", None, ""

    def placed(self) -> Iterator[Reason]:
        yield from self.held_by_links()
        for n, said in sorted(self.said.items()):
            p = said.get("placer", {})
            if p.get("here") and p.get("unfinished"):
                yield "%d partitions still have to be moved%s" % (p["unfinished"], "".join(
                    "; those of node %d wait while it is aside" % node
                    for node in sorted(self.aside))), None, ""
            elif p.get("here") and p.get("led_elsewhere"):
                yield "leadership of %d partitions still has to be transferred" % (
                    p["led_elsewhere"]), None, ""

    def balanced(self, node: int) -> Iterator[Reason]:
        yield from self.whole()
        yield from self.placed()
        members = self.members()
        counts = {n: 0 for n in members}
        for p in self.partitions:
            for n in self.holders(p):
                counts[n] = counts.get(n, 0) + 1
        if node not in members:
            yield "node %d has not joined yet" % node, None, ""
        elif any("placement" in said for said in self.said.values()):
            yield from self.as_planned(node)
        elif max(counts.values()) - min(counts[n] for n in members) > 1:
            yield "the partitions are not balanced yet (node: number of replicas): %s" % \
                ", ".join("%d: %d" % c for c in sorted(counts.items())), None, ""

    def as_planned(self, node: int) -> Iterator[Reason]:
        moves = sum(max(n["arriving"], n["leaving"]) for n in self.plan.get("nodes", []))
        if node not in [n["id"] for n in self.plan.get("nodes", [])]:
            yield "the disk of node %d is not known yet" % node, None, ""
        elif moves:
            yield "not balanced yet: " + placement.moves_text(self.plan), None, ""

    def upgraded(self) -> Iterator[Reason]:
        """A node that is old itself would call what it speaks final, which changes nothing."""
        speaks = {i: r.get("protocol", 0) for i, r in sorted(self.rows.items())
                  if r.get("state") != "removed"}
        if len(set(speaks.values())) > 1:
            old = [str(i) for i, p in speaks.items() if p < max(speaks.values())]
            yield "an older version of Tidemark is running on node " + ", ".join(old), None, ""

    def keys(self, generation: int, count: int) -> Iterator[Reason]:
        for n in self.processes["nodes"]:
            said = self.said.get(n["id"], {})
            keys = (said.get("key"), said.get("keys"))
            if "admin" in n and keys != (generation, count):  # others tell it in etcd
                yield "node %d has not loaded the new keys yet" % n["id"], None, ""

    # ---- what would be waited for in vain ----

    def hindered(self, reasons: list[Reason]) -> Iterator[Reason]:
        """Why some of it will never be: a copy has stopped for good, and no other node is there to
        take its place; or no disk has space."""
        if self.plan.get("unplaced") and not any(n["arriving"] for n in self.plan["nodes"]) and \
                any(kind in ("copies", "not moved yet") for kind, _, _ in reasons):
            yield "no disk has space for " + counted(
                self.plan["unplaced"], "partition", "partitions"), None, ""
        waited_for = {p["id"]: p.get("learner") for _, p, _ in reasons if p}
        for n, said in sorted(self.said.items()):
            for p in [] if said.get("repairing") else said.get("partitions", []):
                if p.get("state") == "stopped" and waited_for.get(p["id"], -1) in (None, 0, n):
                    yield "cannot recover until node %d is replaced" % n, p, (
                        p.get("why") or "the replica has stopped")

    def given_up(self, what: str) -> Iterator[Reason]:
        """The operator does not want it, perhaps not any more."""
        name, _, node = what.partition(":")
        if name == "off" and self.rows.get(int(node), {}).get("state") == "member":
            yield "node %s is not being drained" % node, None, ""


def lines(reasons: Iterator[Reason] | list[Reason]) -> list[str]:
    """Reasons for people: partitions with the same trouble stand on one line."""
    found: dict[tuple[str, str], list[int]] = {}
    for kind, p, why in reasons:
        ids = found.setdefault((kind, why if p else ""), [])
        ids += [p["id"]] if p else []
    text = []
    for (kind, why), ids in found.items():
        if not ids:
            text.append(kind)
            continue
        text.append("%s (%s) %s: %s" % (counted(len(ids), "partition", "partitions"),
                                        some(ids, IDS_MAX), KINDS.get(kind, kind), why))
    return text[:WHY_MAX] + (["..."] if len(text) > WHY_MAX else [])


def status(processes: Json) -> tuple[Json, Cluster]:
    """As ops/status prints it, and where it is from."""
    c = Cluster(processes)
    why = lines(c.healthy())
    for n in processes["nodes"]:
        if n["id"] not in c.said and n["id"] not in c.far and n.get("state", "up") == "up":
            n["state"] = "silent"
        n.pop("relayed", None)
        row = c.rows.get(n["id"], {})
        if n.get("state") == "up" and row.get("state", "member") != "member":
            n["state"] = row["state"]
    fields = ("id", "version", "leader", "followers", "learner", "committed", "applied", "lag",
              "state")
    return dict(processes,
                partitions=[{f: p.get(f) for f in fields} for p in c.partitions],
                moving=c.moving, healthy=not why, why=why,
                **({"placement": c.plan} if c.plan else {})), c
