"""troubles.py: what is wrong, since when, what people notice of it, and the command that mends it.

The nodes diagnose themselves (server/admin/reports/health_checks.h). Only the availability of nodes
and partitions comes from cluster_state.py, which also works if nodes are silent or old. The advice
for both is in health_advice.json.
"""
from __future__ import annotations

import re
import time
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlsplit

from tidemark import placement, probes
from tidemark.backup import abandoned
from tidemark.backup.vault import Share
from tidemark.cluster_state import Cluster, lines
from tidemark.encryption import LocalEncryption
from tidemark.etcd import WITNESS_PREFIX
from tidemark.figures import Figures, value
from tidemark.health_advice import CHECKS, Commands, with_local_names
from tidemark.node_reports import Json
from tidemark.terminal import duration_text, since_text, size_text

DAY, HOUR = 86400, 3600
CERTIFICATE_SECONDS = 14 * DAY
BACKUP_SECONDS = 3 * HOUR
DISK_SHARE = 0.1


@dataclass
class Trouble:
    what: str
    notice: str         # what people notice
    do: str             # commands, or sentences with one; each on a line
    since: float = 0    # unix seconds; 0: that is not known
    soon: bool = False  # it will be wrong within days
    follows: bool = False  # from what stands before it; that has the command
    is_unknown: bool = False  # a measurement is missing


def advised(check: str, what: str, commands: Commands, node: int = 0, since: float = 0) -> Trouble:
    return Trouble(what, CHECKS[check]["impact"], commands.advice(check, node), since,
                   soon=CHECKS[check]["severity"] == "warning", is_unknown=check == "measured")


def silent_since(cluster: Cluster, node: int) -> float:
    """When it was last heard, as the node knows that has listened longest."""
    silent = [row.get("silent_ms", 0) for said in cluster.said.values()
              for row in said.get("nodes", []) if row["id"] == node]
    longest = float(max(silent, default=0))
    return time.time() - longest / 1000 if longest > 0 else 0


def since_of(cluster: Cluster, check: str) -> float:
    """Of what has a beginning that somebody noted; 0: nobody did."""
    if check == "etcd_seen":
        begun = [said.get("coordinator", {}).get("since", 0) for said in cluster.said.values()]
        return float(min((at for at in begun if at), default=0))
    if check not in ("connected", "serving", "copied"):
        return 0
    silent = {node for nodes in cluster.silent().values() for node in nodes}
    begun = [silent_since(cluster, node) for node in silent | cluster.away()]
    return min((at for at in begun if at), default=0)


CAUSES = {"running", "undamaged", "links_work", "disks_fast", "not_starved", "connected",
          "is_reached", "disks_work", "lanes_open", "copies_fit"}
SLOW_STATES = {"disks_fast": "disk", "not_starved": "starved"}
EFFECTS = {"serving", "committing", "copied"}


def troubles_of(cluster: Cluster, commands: Commands) -> list[Trouble]:
    """Causes first, and behind them what follows."""
    if not cluster.said and len(cluster.processes["nodes"]) == 1:
        return [advised("responding", "the server is not responding", commands, 1)]
    found = {check: list(troubles_by(cluster, check, commands)) for check in cluster.CHECKS}
    causes = [t for check in found if check in CAUSES for t in found[check]]
    follow = EFFECTS | ({"etcd_whole"} if found["connected"] or found["links_work"] else set())
    effects = [t for check in found if check in follow for t in found[check]]
    for t in effects:
        t.follows = bool(causes)
    return causes + effects + [t for check in found if check not in CAUSES | follow
                               for t in found[check]]


def troubles_by(cluster: Cluster, check: str,
                commands: Commands) -> Iterator[Trouble]:
    if check == "others_well":
        yield from map(trouble_of, cluster.relayed_problems())
        return
    if check == "links_work":
        yield from (advised(check, probes.link_text(link), commands, 0,
                            time.time() - link["seconds"])
                    for _, link in sorted(cluster.bad_links.items()))
        return
    if check in SLOW_STATES:
        yield from (advised(check, verdict["detail"], commands, verdict["node"],
                            time.time() - verdict["seconds"])
                    for verdict in cluster.slow_by(SLOW_STATES[check]))
        return
    found = lines(getattr(cluster, check)())
    for n, text in enumerate(alike(found) if check == "etcd_seen" else found):
        node, since = node_in(text), since_of(cluster, check)
        if check == "running":
            node = sorted(cluster.away())[min(n, len(cluster.away()) - 1)]
            since = silent_since(cluster, node)
        if check == "copies_fit":
            node = placement.node_without_space(cluster.plan)
        if check == "committing" and node:
            since = time.time() - probes.longest_stall_seconds(cluster.probes[node])
        trouble = advised(check, text, commands, node, since)
        if check in ("etcd_seen", "etcd_whole"):
            trouble.do = etcd_action(cluster, commands, check, text)
        elif check == "running":
            trouble.do = start_action(cluster, commands, node)
        elif check == "undamaged" and len(cluster.rows) == 1:
            trouble.do = commands.advice(check, node, "if_alone")
        yield trouble


def start_action(cluster: Cluster, commands: Commands, node: int) -> str:
    if cluster.rows.get(node, {}).get("replaced"):
        return commands.advice("replaced", node)
    if any(n["id"] == node and n.get("state") == "paused" for n in cluster.processes["nodes"]):
        return commands.advice("running", node, "if_paused")
    if commands.kind == "node" and is_stranded(cluster):
        return commands.advice("running", node, "if_stranded")
    if any(n["id"] == node and "host" in n for n in cluster.processes["nodes"]):
        return commands.advice("running", node, "if_remote")
    return commands.advice("running", node)


def is_stranded(cluster: Cluster) -> bool:
    """Returns true for a cluster of two nodes without a working etcd."""
    return len(cluster.processes["nodes"]) == 2 and any(cluster.etcd_seen())


def etcd_action(cluster: Cluster, commands: Commands, check: str, problem: str) -> str:
    """Returns the commands that start the member that the problem names, or all that are down."""
    members = cluster.processes.get("etcd", [])
    down = [m for m in members if m.get("state", "up") not in ("up", "joining")]
    on_machines = commands.kind == "node"
    if on_machines and problem.startswith("etcd has "):
        return commands.advice("etcd_whole", case="if_too_few")
    if problem.startswith(("a new etcd member", "etcd has ")):
        return commands.advice("etcd_whole", case="if_joining")
    down = [m for m in down if problem.startswith("etcd member %s " % m["id"])] or down
    if not members:  # the list of members comes from etcd
        return commands.advice(check)
    if not down:
        return commands.advice("etcd_seen", case="if_running")
    hosts = ", ".join(urlsplit(m["client"]).hostname or str(m["id"]) for m in down)
    if on_machines and check == "etcd_whole":  # The problem names one member.
        case = "if_witness" if str(down[0]["id"]).startswith(WITNESS_PREFIX) else "if_on_node"
        return commands.advice("etcd_whole", case=case, host=hosts)
    each = [commands.advice("etcd_whole", 0, "if_paused" if m["state"] == "paused" else "advice",
                            member=str(m["id"]), host=hosts) for m in down]
    return "; ".join(dict.fromkeys(each))


def alike(lines: list[str]) -> list[str]:
    """What several nodes say is one line: "node 1, 3: .."."""
    nodes: dict[str, list[str]] = {}
    for line in lines:
        node, _, text = line.partition(": ")
        nodes.setdefault(text, []).append(node.removeprefix("node "))
    return ["node %s: %s" % (", ".join(who), text) for text, who in nodes.items()]


def node_in(text: str) -> int:
    words = text.replace(":", " ").split()
    at = words.index("node") + 1 if "node" in words else 0
    return int(words[at]) if 0 < at < len(words) and words[at].isdigit() else 0


# ---- what the nodes report ----

# The checks of the server that cluster_state.py and upgrade_of() make from the outside.
OUTSIDE_CHECKS = {*Cluster.CHECKS, "starting", "upgraded", "replaced"}
DAMAGE_CHECKS = ("readable", "repaired")  # 0.12.0 reports the second as a mere warning


def trouble_of(problem: Json) -> Trouble:
    advice = with_local_names(problem["advice"])
    is_warning = problem["severity"] == "warning" and problem["check"] not in DAMAGE_CHECKS
    return Trouble(problem.get("detail", problem["what"]), problem["impact"], advice,
                   problem["since"] or 0, soon=is_warning)


def judge_of_backups(healths: dict[int, Json]) -> int | None:
    """Returns the node whose view of the cluster's backups is shown. Standalone servers and earlier
    releases have none; the latter expect a backup on every node."""
    gaps = [(len(health["backups"]["lacking"]), node) for node, health in healths.items()
            if "backups" in health]
    return min(gaps)[1] if gaps else None


def reported_problems(healths: dict[int, Json], cluster: Cluster) -> list[Json]:
    """Returns the problems in the nodes' pages /cluster/health that troubles_of() lacks. A node's
    own page takes precedence, because the others have an older sample of it."""
    shown = {p["what"] for p in cluster.relayed_problems()}
    judge = judge_of_backups(healths)
    found = {p["what"]: p for node, health in sorted(healths.items()) for p in health["problems"]
             if p["check"] not in OUTSIDE_CHECKS and p["what"] not in shown
             and (p["check"] != "backup" or judge in (None, node))
             and (p["check"] == "options" or node == judge and p["check"] == "backup"
                  or node_in(p["what"]) not in healths.keys() - {node})}
    return list(found.values())


def undiagnosed(healths: dict[int, Json], cluster: Cluster,
                commands: Commands) -> Iterator[Trouble]:
    """Reports the nodes that owe a diagnosis, because their metrics do not show every problem."""
    for node, said in sorted(cluster.said.items()):
        if node not in healths and said.get("protocol", 0) >= probes.SUMMARY_PROTOCOL:
            yield advised("measured", "the health of node %d is unknown: it has sent no diagnosis"
                          % node, commands, node)


def upgrade_of(cluster: Cluster, commands: Commands) -> Iterator[Trouble]:
    for text in lines(cluster.upgraded()):
        yield advised("upgraded", text, commands, node_in(text))


def soon_of(node: int, f: Figures, commands: Commands) -> Iterator[Trouble]:
    """Makes the most urgent checks from the metrics of a node that has no page /cluster/health,
    because it is older than 0.12.0 or because one of its event loops hangs."""
    name, now = "node %d" % node, time.time()
    for use, check in ("clients", "certificate"), ("etcd", "etcd_certificate"):
        left = value(f, "tidemark_certificate_expiry_time_seconds", now + DAY * 1000, use=use) - now
        if left < CERTIFICATE_SECONDS:
            yield advised(check, "%s: the certificate for %s %s" % (
                name, use, "expires in " + duration_text(left) if left > 0 else "has expired"),
                commands, node)
    free, total = value(f, "tidemark_disk_free_bytes", 1), value(f, "tidemark_disk_total_bytes", 1)
    if free < total * DISK_SHARE:
        yield advised("disk", "%s: only %s of disk space is free" % (name, size_text(free)),
                      commands, node)
    elif free < value(f, "tidemark_state_bytes"):
        yield advised("repair_space", "%s: less disk space is free than state/ occupies" % name,
                      commands, node)
    if value(f, "tidemark_scrub_affected_messages"):
        yield advised("readable", "%s: damaged data cannot be repaired" % name, commands, node)
    elif value(f, "tidemark_scrub_damaged"):
        yield advised("repaired", "%s: damaged data is not repaired yet" % name, commands, node)


def backups_of(healths: dict[int, Json], figures: dict[int, Figures],
               commands: Commands) -> Iterator[Trouble]:
    """Repeats the nodes' check, because a node cannot always tell that it is not a trial server."""
    if commands.kind in ("cluster", "run"):
        return
    judge = judge_of_backups(healths)
    if judge is None:
        yield from (t for node, f in figures.items() for t in backup_of(node, f, commands))
    elif (backups := healths[judge]["backups"])["lacking"]:
        yield advised("backup", backups["detail"], commands, backups["node"])


def backup_of(node: int, f: Figures, commands: Commands) -> Iterator[Trouble]:
    name, at = "node %d" % node, value(f, "tidemark_backup_time_seconds", -1)
    if at < 0 or time.time() - at < BACKUP_SECONDS:
        return
    what = "no new backup has completed" if at else "there is no backup"
    yield advised("backup", "%s: %s" % (name, what), commands, node, at)


def abandoned_of(share: Share) -> Trouble:
    trouble = advised("abandoned_backups", abandoned.describe(share), Commands())
    trouble.do = abandoned.forget_command(share)
    return trouble


def encryption_of(local: LocalEncryption) -> Iterator[Trouble]:
    if local.is_required and local.unencrypted:
        yield advised("machine_encrypted",
                      "not encrypted on this machine: " + ", ".join(local.unencrypted), Commands())


def line_of(trouble: Trouble) -> str:
    """The time stands behind what happened, before the rest."""
    if not trouble.since:
        return trouble.what
    head, colon, rest = trouble.what.partition(": ")
    if not re.search(" (is|not|cannot) ", head):
        head, colon, rest = trouble.what, "", ""
    return "%s, %s%s%s" % (head, since_text(trouble.since), colon, rest)
