"""troubles.py: what is wrong, since when, what people notice of it, and the command that mends it.

What makes a cluster unhealthy comes from cluster_state.py; each of its checks has an advice here.
What will go wrong within days comes from the metrics, as in monitoring/alerts.yml.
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
from tidemark.messages import as_called, counted
from tidemark.terminal import duration_text, since_text, size_text

DAY, HOUR = 86400, 3600
CERTIFICATE_SECONDS = 14 * DAY
BACKUP_SECONDS = 3 * HOUR
OFFSITE_SECONDS = 6 * HOUR
INDEX_SECONDS = HOUR
HEARTBEAT_SECONDS = 2 * DAY
SCRUB_LATE_SECONDS = 6 * HOUR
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
    backs_up: bool = False  # by a timer
    finalize: str = ""


def commands_of(kind: str, me: str, place: str) -> Commands:
    """`kind`: node (systemd), cluster (ops/cluster, in the directory `place`), or run."""
    if kind == "cluster":
        where = " --dir %s" % shlex.quote(place)
        return Commands(start="%s start%s --node {id}" % (me, where),
                        replace="%s remove%s --node {id} --lost" % (me, where),
                        add="%s add%s" % (me, where), log="%s/node{id}/log" % place,
                        etcd="%s start%s --etcd {member}" % (me, where),
                        resume="%s resume%s --node {id}" % (me, where),
                        resume_etcd="%s resume%s --etcd {member}" % (me, where),
                        finalize="%s finalize%s" % (me, where))
    if kind == "run":
        log = "%s/tidemarkd.log" % place
        return Commands(start=me, replace=me, add=me, log=log, etcd=me)
    return Commands(start="%s restart     # on the machine of node {id}" % me,
                    replace="%s remove --lost {id}" % me,
                    add="add a node: run `%s token` here, then `%s join` on the new machine" % (
                        me, me),
                    log="journalctl -u tidemarkd -p warning",
                    etcd="systemctl restart tidemark-etcd     # on {host}",
                    backs_up=True, finalize="%s finalize" % me)


MORE = "If another node fails, mail may become unavailable."
DEFERRED = "Incoming mail waits in the MTA's queue."
# Check of cluster_state.py -> what people notice, and which command helps.
ADVICE = {
    "running": ("A node failure pauses clients for 1 to 2 seconds during failover. " + MORE,
                "{start}\n{replace}     # if the node is permanently lost"),
    "etcd_seen": ("None now, but failover is not possible if a node fails.", "{etcd}"),
    "undamaged": ("None, as long as other nodes have intact replicas.",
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
    "writable": ("The accounts in these partitions are read-only. " + DEFERRED,
                 "start the nodes that are down\n{add}"),
    "grown": ("None now, but a single disk failure would lose mail.", "{add}"),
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
        yield from (Trouble(p["what"], p["impact"], p["advice"], p["since"] or 0)
                    for p in cluster.relayed_problems())
        return
    notice, do = ADVICE[check]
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
        elif check == "running" and is_paused and commands.resume:
            action = told("{resume}", commands, node)
        else:
            action = told(do, commands, node)
        yield Trouble(text, notice, action, since, is_unknown=check == "measured")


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


# ---- within days ----

def upgrade_of(cluster: Cluster, commands: Commands) -> Iterator[Trouble]:
    for text in lines(cluster.upgraded()):
        yield Trouble(text, "None, but the features of the new version are not available yet.",
                      told("install the new version, then run: {start}", commands, node_in(text)),
                      soon=True)
    protocols = [r.get("protocol", 0) for r in cluster.rows.values() if r.get("state") != "removed"]
    if len(protocols) > 1 and min(protocols) >= probes.PROBES_PROTOCOL and any(
            0 < said["coordinator"]["protocol"] < probes.PROBES_PROTOCOL
            for said in cluster.said.values()):
        yield Trouble("the cluster ports are not probed until the upgrade is finalized",
                      "None now, but a blocked cluster port would go unnoticed.",
                      commands.finalize, soon=True)


def soon_of(node: int, f: Figures, commands: Commands) -> Iterator[Trouble]:
    """`f`: its metrics. Those that a release before does not have say nothing."""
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
    behind = value(f, "tidemark_search_index_behind_seconds")
    if behind > INDEX_SECONDS:
        yield Trouble("%s: the search index is lagging" % name, "Full-text searches are slow.",
                      "after an import, wait for the index to catch up", now - behind, soon=True)
    pending = value(f, "tidemark_erasure_pending_seconds")
    deadline = value(f, "tidemark_erasure_deadline_seconds")
    if 0 < deadline < pending:
        yield Trouble("%s: an erasure is overdue" % name,
                      "Deleted data is still in the node's files and in its new backups.",
                      "search the node's log for \"erasure is delayed\", or increase erasure.rate",
                      now - pending + deadline, soon=True)
    yield from scrub_of(name, f)
    yield from aside_of(name, f)
    yield from cold_of(name, f)
    if value(f, "tidemark_backup_incomplete", 0):
        yield Trouble(name + ": the last backup is incomplete",
                      "Some mail cannot be restored from the newest backup.",
                      "run `tidemark scrub --now`, and then make another backup", soon=True)
    yield from backup_of(name, value(f, "tidemark_backup_time_seconds", -1), commands)
    yield from offsite_of(name, value(f, "tidemark_offsite_time_seconds", -1))


def aside_of(name: str, f: Figures) -> Iterator[Trouble]:
    advice = {
        "discarded": ("Acknowledged changes were lost, so some messages may be missing.",
                      "restore them from aside/, as troubleshooting.md in the manual explains"),
        "replaced": ("None. Replaced data is deleted when its replacement is verified.",
                     "see aside/ in the node's data directory")}
    for reason, (notice, do) in advice.items():
        if items := value(f, "tidemark_aside_items", reason=reason):
            yield Trouble("%s keeps aside %s of %s data (%s)" % (
                name, counted(int(items), "item", "items"), reason,
                size_text(value(f, "tidemark_aside_bytes", reason=reason))), notice, do, soon=True)
    if value(f, "tidemark_erasure_blocking_items"):
        yield Trouble("%s: an erasure waits for data that is kept aside" % name,
                      "Deleted data may still be in the node's files.",
                      "restore the mail in aside/ and delete it, as erasure.md in the manual "
                      "explains", soon=True)


def scrub_of(name: str, f: Figures) -> Iterator[Trouble]:
    damaged, due = value(f, "tidemark_scrub_damaged"), value(f, "tidemark_scrub_due_time_seconds")
    affected = value(f, "tidemark_scrub_affected_messages")
    if affected:
        yield Trouble("%s: damaged data cannot be repaired" % name,
                      "Some messages cannot be read.", as_called("ops/scrub"))
    elif damaged:
        yield Trouble("%s: damaged data is not repaired yet" % name,
                      "None, as long as other nodes have intact replicas.",
                      as_called("ops/scrub"))
    if due and time.time() > due + SCRUB_LATE_SECONDS:
        yield Trouble("%s: the scrub is overdue" % name,
                      "None now, but damaged data may go unnoticed.",
                      "raise scrub.bandwidth and scrub.cpu-percent", due, soon=True)


STORE_FAULTS = {
    "tidemark_cold_store_unconfigured": (
        "is not configured", "Old messages are unavailable.",
        "copy the `cold` section and the credentials from another node or a backup, and reload",
        False),
    "tidemark_cold_store_wrong": (
        "has the wrong identity", "Old messages may be unavailable, and packing is paused.",
        "correct the store's url, and reload; see old-mail.md in the manual", False),
    "tidemark_cold_rules_deleting": (
        "has a lifecycle rule that deletes packs",
        "The provider will destroy old mail. Packing is paused.",
        "remove the rule that `%(check)s` names", False),
    "tidemark_cold_rules_archiving": (
        "has a lifecycle rule that archives packs", "None now, but old mail may become unreadable.",
        "remove the rule that `%(check)s` names", True),
    "tidemark_cold_rules_unreadable": (
        "does not show its lifecycle rules", "None now, but a rule could delete old mail.",
        "allow the store's key s3:GetLifecycleConfiguration, and run `%(check)s`", True),
}


def cold_of(name: str, f: Figures) -> Iterator[Trouble]:
    status, check = as_called("ops/cold status"), as_called("ops/cold check")
    missing = int(value(f, "tidemark_cold_missing"))
    if missing:
        yield Trouble("%s: %s missing or damaged in the object store" % (
            name, counted(missing, "pack is", "packs are")), "Some old messages cannot be read.",
            status)
    for figure, found in f.items():
        store = "%s: object store %s" % (name, figure.label("store"))
        if figure.name in STORE_FAULTS and found:
            state, effect, advice, soon = STORE_FAULTS[figure.name]
            yield Trouble("%s %s" % (store, state), effect, advice % {"check": check}, soon=soon)
        elif figure.name == "tidemark_cold_store_failing" and found:
            yield Trouble(store + " does not work", "Old messages may be unavailable.", check)
        elif figure.name == "tidemark_cold_heartbeat_age_seconds" and found > HEARTBEAT_SECONDS:
            yield Trouble(store + " has no recent heartbeat",
                          "None now, but a restored copy of the cluster could delete old mail.",
                          status, soon=True)
        elif figure.name == "tidemark_cold_expired_bytes" and found:
            yield Trouble(store + " still has expired packs",
                          "None, but deleted mail takes up space.", status, soon=True)
    if value(f, "tidemark_cold_due_bytes") and value(f, "tidemark_cold_paused_partitions"):
        yield Trouble("%s: packing is paused" % name,
                      "None now, but old mail stays on the nodes' disks.", status, soon=True)


def unconfigured_stores_of(figures: dict[int, Figures]) -> Iterator[Trouble]:
    """Compares the nodes, because one without a `cold` section or packs has no such metrics."""
    def stores(metric: str, *nodes: Figures) -> set[str]:
        return {figure.label("store") for f in nodes for figure in f if figure.name == metric}

    known = stores("tidemark_cold_store_failing", *figures.values())
    in_use = stores("tidemark_cold_heartbeat_age_seconds", *figures.values())
    for node, f in figures.items():
        for store in sorted(known - stores("tidemark_cold_store_failing", f)) if f else []:
            yield Trouble("node %d: object store %s is not configured" % (node, store),
                          "Old messages may be unavailable.",
                          "copy the `cold` section and the credentials from another node, and "
                          "reload", soon=store not in in_use)


def disabled_push_of(figures: dict[int, Figures]) -> Iterator[Trouble]:
    """Web push is optional, so only nodes that disagree get a warning."""
    enabled = {node: value(f, "tidemark_push_enabled", -1) for node, f in figures.items()}
    for node, state in enabled.items():
        if state == 0 and 1 in enabled.values():
            yield Trouble("node %d does not have push.enabled, unlike other nodes" % node,
                          "Accounts that this node leads get no push messages.",
                          "copy the `push` section from another node, and restart node %d" % node,
                          soon=True)


def backup_of(name: str, at: float, commands: Commands) -> Iterator[Trouble]:
    if not commands.backs_up or at < 0 or time.time() - at < BACKUP_SECONDS:
        return
    yield Trouble(name + (": no new backup has completed" if at else ": there is no backup"),
                  "None now, but mail that is not in a backup cannot be restored if it is lost.",
                  "journalctl -u tidemark-backup" if at else
                  "systemctl enable --now tidemark-backup.timer", at, soon=True)


def offsite_of(name: str, at: float) -> Iterator[Trouble]:
    if at >= 0 and time.time() - at > OFFSITE_SECONDS:
        yield Trouble(name + (": no new backup has been copied off site" if at
                              else ": there is no off-site copy"),
                      "None now, but recent mail cannot be restored if this site is lost.",
                      "journalctl -u tidemark-offsite", at, soon=True)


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
