"""troubles.py: what is wrong, since when, what people notice of it, and the command that mends it.

The nodes diagnose themselves (server/admin/reports/health_checks.h). Only the availability of nodes
and partitions comes from cluster_state.py, which also works if nodes are silent or old; each of its
checks has an advice here.
"""
from __future__ import annotations

import re
import shlex
import time
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlsplit

from tidemark import probes
from tidemark.cluster_state import Cluster, lines
from tidemark.encryption import LocalEncryption
from tidemark.figures import Figures, value
from tidemark.messages import as_called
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


@dataclass
class Commands:
    """How nodes are started here, and what the scripts are called. {id} is a node. {member} is an
    etcd member, and {host} is its address."""
    start: str
    replace: str
    add: str
    log: str
    etcd: str    # starts a member
    resume: str = ""       # a paused node; empty: as `start`
    resume_etcd: str = ""  # a paused member; empty: as `etcd`
    ports: str = ("check that ports 7143 to 7148 are open in both directions\n"
                  "nc -vz ADDRESS 7143     # on each machine, with the other's address")
    upgrade: str = "install the new version, then run: {start}"
    take_over: str = ""    # continues without the other of two machines
    backs_up: bool = False  # by a timer


def commands_of(kind: str, me: str, place: str) -> Commands:
    """`kind`: node (systemd), cluster (ops/cluster, in the directory `place`), run, or
    orchestrated (containers)."""
    if kind == "orchestrated":
        return Commands(start="start the container, pod or process of node {id}",
                        replace="%s remove --lost {id}" % me,
                        add="add a node: start one more with an empty volume",
                        log="the output of the node's container or pod",
                        etcd="check the etcd in cluster.etcd, and the network path to it\n"
                             "if etcd has lost its data, see containers.md in the manual",
                        upgrade="restart node {id} with the new image",
                        ports="check that the nodes' names resolve, and that the network and its "
                              "policies allow the three cluster ports")
    if kind == "cluster":
        where = " --dir %s" % shlex.quote(place)
        return Commands(start="%s start%s --node {id}" % (me, where),
                        replace="%s remove%s --node {id} --lost" % (me, where),
                        add="%s add%s" % (me, where), log="%s/node{id}/log" % place,
                        etcd="%s start%s --etcd {member}" % (me, where),
                        resume="%s resume%s --node {id}" % (me, where),
                        resume_etcd="%s resume%s --etcd {member}" % (me, where))
    if kind == "run":
        log = "%s/tidemarkd.log" % place
        return Commands(start=me, replace=me, add=me, log=log, etcd=me)
    return Commands(start="%s restart     # on the machine of node {id}" % me,
                    replace="%s remove --lost {id}" % me,
                    add="add a node: run `%s token` here, then `%s join` on the new machine" % (
                        me, me),
                    log="journalctl -u tidemarkd -p warning",
                    etcd="systemctl restart tidemark-etcd     # on {host}",
                    take_over="%s take-over" % me, backs_up=True)


MORE = "If another node fails, mail may become unavailable."
DEFERRED = "Incoming mail waits in the MTA's queue."
SOLE_COPY = ("check the disk and the log: {log}\n"
             "restore a backup, or start with --accept-loss; see troubleshooting.md in the manual")
# Check of cluster_state.py -> what people notice, and which command helps.
ADVICE = {
    "running": ("A node failure pauses clients for 1 to 2 seconds during failover. " + MORE,
                "{start}\n{replace}     # if the node is permanently lost"),
    "etcd_seen": ("None now, but failover is not possible if a node fails.", "{etcd}"),
    "undamaged": ("Mail is unavailable unless another node has it intact.",
                  "check the disk and the log: {log}\n"
                  "{replace}     # if the node does not repair itself; then add a new node"),
    "ready": ("Accounts that this node leads may be slow or unavailable.", "check the log: {log}"),
    "connected": ("A link failure pauses clients for 1 to 2 seconds during failover.", "{ports}"),
    "reached": ("Partitions cannot be copied to this node.", "{ports}"),
    "is_reached": ("Users who are connected to this node cannot access their mail.", "{ports}"),
    "disks_work": ("Accounts are unavailable if no other node can lead them. " + MORE,
                   "check the disk and the kernel's log on node {id}\n"
                   "{replace}     # if the disk is broken; then add a new node"),
    "lanes_open": ("Mail may be slow. It is unavailable through nodes that have no working lane.",
                   "open this TCP port for all other nodes, in the firewalls of both machines"),
    "committing": ("The accounts in these partitions cannot be changed. " + DEFERRED,
                   "check the log of node {id}: {log}"),
    "measured": ("Unknown.", "try again in a few seconds, then check the log of node {id}: {log}"),
    "etcd_whole": ("None now. If etcd loses its quorum, a node failure makes mail unavailable.",
                   "{etcd}"),
    "undivided": ("Each machine accepts mail that the other does not get.",
                  'rejoin one of them; see the manual: cluster.md, "Without a witness"'),
    "writable": ("The accounts in these partitions are read-only. " + DEFERRED,
                 "start the nodes that are down\n{add}"),
    "grown": ("None now, but a single disk failure would lose mail.", "{add}"),
    "redundant": ("None now, but a single disk failure would lose mail.",
                  "start the nodes that are down\n{add}"),
    "serving": ("The accounts in these partitions are unavailable. " + DEFERRED,
                "start the nodes that are down\ncheck the log: {log}"),
    "copied": ("None now. " + MORE,
               "start any nodes that are down, and wait for the copying to finish\n{add}"),
}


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


CAUSES = {"running", "undamaged", "connected", "is_reached", "disks_work", "lanes_open"}
EFFECTS = {"serving", "committing", "copied"}


def troubles_of(cluster: Cluster, commands: Commands) -> list[Trouble]:
    """Causes first, and behind them what follows."""
    if not cluster.said and len(cluster.processes["nodes"]) == 1:
        return [of_one(commands)]
    found = {check: list(troubles_by(cluster, check, commands)) for check in cluster.CHECKS}
    causes = [t for check in found if check in CAUSES for t in found[check]]
    follow = EFFECTS | ({"etcd_whole"} if found["connected"] else set())
    effects = [t for check in found if check in follow for t in found[check]]
    for t in effects:
        t.follows = bool(causes)
        t.what = re.sub(r" is down: start it.*", " is not reachable from here", t.what)
    return causes + effects + [t for check in found if check not in CAUSES | follow
                               for t in found[check]]


def of_one(commands: Commands) -> Trouble:
    """There is one node, and it is down: that says it all."""
    return Trouble("the server is not responding", "No user can access mail. " + DEFERRED,
                   told("{start}\ncheck the log: {log}", commands, 1))


def troubles_by(cluster: Cluster, check: str,
                commands: Commands) -> Iterator[Trouble]:
    if check == "others_well":
        yield from map(trouble_of, cluster.relayed_problems())
        return
    notice, do = ADVICE[check]
    if check == "undamaged" and len(cluster.rows) == 1:
        do = SOLE_COPY
    found = lines(getattr(cluster, check)())
    for n, text in enumerate(alike(found) if check == "etcd_seen" else found):
        node, since = node_in(text), since_of(cluster, check)
        if check == "running":
            node = sorted(cluster.away())[min(n, len(cluster.away()) - 1)]
            since = silent_since(cluster, node)
        if check == "committing" and node:
            since = time.time() - probes.longest_stall_seconds(cluster.probes[node])
        is_paused = any(row["id"] == node and row.get("state") == "paused"
                        for row in cluster.processes["nodes"])
        if do == "{etcd}":
            action = etcd_action(cluster, commands, text)
        elif check == "running" and cluster.rows.get(node, {}).get("replaced"):
            action = ("wait until its partitions are copied; if they stay unavailable, see "
                      "containers.md in the manual")
        elif check == "running" and is_paused and commands.resume:
            action = told("{resume}", commands, node)
        elif check == "running" and commands.take_over and is_stranded(cluster):
            action = told("{start}\n{take_over}     # if that machine stays off, and there is no "
                          "witness", commands, node)
        else:
            action = told(do, commands, node)
        yield Trouble(text, notice, action, since, is_unknown=check == "measured")


def is_stranded(cluster: Cluster) -> bool:
    """Returns true for a cluster of two nodes without a working etcd."""
    return len(cluster.processes["nodes"]) == 2 and any(cluster.etcd_seen())


def etcd_action(cluster: Cluster, commands: Commands, problem: str) -> str:
    """Returns the commands that start the member that the problem names, or all that are down."""
    members = cluster.processes.get("etcd", [])
    down = [m for m in members if m.get("state", "up") not in ("up", "joining")]
    if problem.startswith(("a new etcd member", "etcd has ")):
        return "wait two minutes, then check the log: " + told("{log}", commands, 0)
    down = [m for m in down if problem.startswith("etcd member %s " % m["id"])] or down
    if not members:  # the list of members comes from etcd
        return commands.etcd.replace("{member}", "ID").replace("{host}", "each etcd member")
    if not down:
        return "check the network path to etcd, and the log: " + told("{log}", commands, 0)
    hosts = ", ".join(urlsplit(m["client"]).hostname or str(m["id"]) for m in down)
    each = [(m["state"] == "paused" and commands.resume_etcd or commands.etcd)
            .replace("{member}", str(m["id"])).replace("{host}", hosts) for m in down]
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


def told(do: str, commands: Commands, node: int) -> str:
    return do.format(id="{id}", **vars(commands)).replace("{id}", str(node) if node else "ID")


# ---- what the nodes report ----

# The checks of the server that cluster_state.py and upgrade_of() make from the outside.
OUTSIDE_CHECKS = {*Cluster.CHECKS, "starting", "upgraded", "replaced"}
DAMAGE_CHECKS = ("readable", "repaired")  # 0.12.0 reports the second as a mere warning


def trouble_of(problem: Json) -> Trouble:
    advice = as_called(re.sub(r"(^|`)tidemark (?=[a-z])", r"\1ops/", problem["advice"], flags=re.M))
    is_warning = problem["severity"] == "warning" and problem["check"] not in DAMAGE_CHECKS
    return Trouble(problem.get("detail", problem["what"]), problem["impact"], advice,
                   problem["since"] or 0, soon=is_warning)


def reported_problems(healths: dict[int, Json], cluster: Cluster) -> list[Json]:
    """Returns the problems in the nodes' pages /cluster/health that troubles_of() lacks. A node's
    own page takes precedence, because the others have an older sample of it."""
    shown = {p["what"] for p in cluster.relayed_problems()}
    found = {p["what"]: p for node, health in sorted(healths.items()) for p in health["problems"]
             if p["check"] not in OUTSIDE_CHECKS and p["what"] not in shown
             and node_in(p["what"]) not in healths.keys() - {node}}
    return list(found.values())


def undiagnosed(healths: dict[int, Json], cluster: Cluster,
                commands: Commands) -> Iterator[Trouble]:
    """Reports the nodes that owe a diagnosis, because their metrics do not show every problem."""
    notice, do = ADVICE["measured"]
    for node, said in sorted(cluster.said.items()):
        if node not in healths and said.get("protocol", 0) >= probes.SUMMARY_PROTOCOL:
            yield Trouble("the health of node %d is unknown: it has sent no diagnosis" % node,
                          notice, told(do, commands, node), is_unknown=True)


def upgrade_of(cluster: Cluster, commands: Commands) -> Iterator[Trouble]:
    for text in lines(cluster.upgraded()):
        yield Trouble(text, "None, but the features of the new version are not available yet.",
                      told(commands.upgrade, commands, node_in(text)), soon=True)


def soon_of(node: int, f: Figures, commands: Commands) -> Iterator[Trouble]:
    """Makes the most urgent checks from the metrics of a node that has no page /cluster/health,
    because it is older than 0.12.0 or because one of its event loops hangs."""
    name, now = "node %d" % node, time.time()
    for use in ("clients", "etcd"):
        left = value(f, "tidemark_certificate_expiry_time_seconds", now + DAY * 1000, use=use) - now
        if left < CERTIFICATE_SECONDS:
            yield Trouble("%s: the certificate for %s %s" % (
                name, use, "expires in " + duration_text(left) if left > 0 else "has expired"),
                "Mail clients refuse to connect once the certificate has expired."
                if use == "clients" else "None now. " + MORE,
                "renew the certificate, then run: systemctl reload tidemarkd"
                if use == "clients" else told("{start}", commands, node), soon=True)
    free, total = value(f, "tidemark_disk_free_bytes", 1), value(f, "tidemark_disk_total_bytes", 1)
    if free < total * DISK_SHARE:
        yield Trouble("%s: only %s of disk space is free" % (name, size_text(free)),
                      "When the disk is full, incoming mail waits in the MTA's queue.",
                      "free some disk space\n%s" % commands.add, soon=True)
    yield from backup_of(node, f, commands)
    if value(f, "tidemark_scrub_affected_messages"):
        yield Trouble("%s: damaged data cannot be repaired" % name,
                      "Some messages cannot be read.", as_called("ops/scrub"))
    elif value(f, "tidemark_scrub_damaged"):
        yield Trouble("%s: damaged data is not repaired yet" % name,
                      "Mail is unavailable unless another node has it intact.",
                      as_called("ops/scrub"))


def backup_of(node: int, f: Figures, commands: Commands) -> Iterator[Trouble]:
    """Applies to every node, because only a node that systemd runs knows that backups are due."""
    name, at = "node %d" % node, value(f, "tidemark_backup_time_seconds", -1)
    if not commands.backs_up or at < 0 or time.time() - at < BACKUP_SECONDS:
        return
    yield Trouble(name + (": no new backup has completed" if at else ": there is no backup"),
                  "None now, but mail that is not in a backup cannot be restored if it is lost.",
                  "journalctl -u tidemark-backup" if at else
                  "systemctl enable --now tidemark-backup.timer", at, soon=True)


def encryption_of(local: LocalEncryption) -> Iterator[Trouble]:
    if local.is_required and local.unencrypted:
        yield Trouble("not encrypted on this machine: " + ", ".join(local.unencrypted),
                      "None now, but a stolen disk may reveal mail, account names or keys.",
                      "encrypt them; see encryption.md in the manual", soon=True)


def line_of(trouble: Trouble) -> str:
    """The time stands behind what happened, before the rest."""
    if not trouble.since:
        return trouble.what
    head, colon, rest = trouble.what.partition(": ")
    if not re.search(" (is|not|cannot) ", head):
        head, colon, rest = trouble.what, "", ""
    return "%s, %s%s%s" % (head, since_text(trouble.since), colon, rest)
