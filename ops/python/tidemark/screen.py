"""screen.py: a cluster on one screen: what is wrong, then its nodes and etcd."""
from __future__ import annotations

import time
from typing import Any

from tidemark.cluster_state import WHY_MAX, Cluster
from tidemark.encryption import LocalEncryption
from tidemark.figures import Figures, value
from tidemark.placement import capacity_lines
from tidemark.standby.report import absence_text, is_site_retired, summary
from tidemark.terminal import Terminal, clean, size_text, time_text
from tidemark.troubles import Trouble, line_of

MOVES_SHOWN = 3
NOTICE = "         user impact  "
BELOW_LINES = 12  # the lines in addition to the problems and the nodes
STATES = {"up": "green", "down": "red", "silent": "red", "paused": "red"}


def headline(terminal: Terminal, status: dict[str, Any], troubles: list[Trouble]) -> str:
    count = len(status["nodes"])
    wrong = sum(not t.soon and not t.follows and not t.is_unknown for t in troubles)
    what = "1 node" if count == 1 else "%d nodes" % count
    if wrong:
        said = terminal.paint("%d problem%s" % (wrong, "s" * (wrong > 1)), "red")
    elif any(t.is_unknown for t in troubles):
        said = terminal.paint("health unknown", "yellow")
    elif not status["healthy"]:
        said = terminal.paint("NOT healthy", "red")
    else:
        said = terminal.paint("healthy", "green")
    return "%s, %d partitions: %s%s" % (
        what, len(status["partitions"]), said,
        terminal.paint(time.strftime("     %H:%M:%S"), "dim") if terminal.is_one else "")


def lines_of_trouble(terminal: Terminal, t: Trouble) -> list[str]:
    word = (terminal.paint("warning", "yellow") if t.soon else
            terminal.paint("unknown", "yellow") if t.is_unknown else
            terminal.paint("problem", "red"))
    if t.follows:
        return terminal.folded(" effect  ", clean(line_of(t))) + terminal.folded(NOTICE, t.notice)
    head, *rest = terminal.folded("         ", clean(line_of(t)))
    return [word + terminal.paint(head[7:], "bold"), *rest, *terminal.folded(NOTICE, t.notice),
            *("         %-13s%s" % ("or" if n else "action", command)  # whole, to be pasted
              for n, command in enumerate(t.do.split("\n")))]


def lines_of_troubles(terminal: Terminal, troubles: list[Trouble], room: int) -> list[str]:
    """As many as there is room for; the first are the causes."""
    out: list[str] = []
    for n, t in enumerate(troubles):
        more = [""] * (not t.follows) + lines_of_trouble(terminal, t)
        if n > 0 and len(out) + len(more) > room:
            out.append("         ... and %d more" % (len(troubles) - n))
            break
        out += more
    return out


def row_of(terminal: Terminal, status: dict[str, Any], n: dict[str, Any],
           cluster: Cluster, f: Figures) -> list[str]:
    state = n.get("state", "up")
    led = sum(1 for p in status["partitions"] if p["leader"] == n["id"])
    held = sum(1 for p in status["partitions"] if n["id"] in cluster.holders(p) or
               (cluster.has_aside(p) and p["learner"] == n["id"]))
    disk = value(f, "tidemark_disk_free_bytes")
    return [str(n["id"]), terminal.paint(state, STATES.get(state, "yellow")), str(led), str(held),
            "%d" % value(f, "tidemark_connections") if f else "",
            size_text(disk) if disk else "",
            clean("imap " + n["imap"] if "imap" in n else n.get("host", ""))]


def lines_of_etcd(terminal: Terminal, status: dict[str, Any]) -> list[str]:
    members = ["%s %s" % (clean(e["id"]), terminal.paint(state, STATES.get(state, "yellow")))
               for e in status.get("etcd", []) for state in [e.get("state", "up")]]
    return ["", "  etcd: " + ", ".join(members)] if members else []


def lines_of_scrub(figures: dict[int, Figures]) -> list[str]:
    """Returns one line for all nodes. Nodes of earlier releases have no scrubber."""
    finished = [value(f, "tidemark_scrub_finished_time_seconds", -1) for f in figures.values()]
    oldest = min((at for at in finished if at >= 0), default=-1)
    if oldest < 0:
        return []
    damaged = sum(value(f, "tidemark_scrub_damaged") for f in figures.values())
    return ["  scrub: %s; %s" % (
        "all data last verified at " + time_text(oldest) if oldest else "first pass not finished",
        "damage in %d place%s" % (damaged, "s" * (damaged > 1)) if damaged else "no known damage")]


def lines_of_encryption(figures: dict[int, Figures]) -> list[str]:
    """Returns one line for all nodes. Nodes of earlier releases do not report it."""
    states = {node: value(f, "tidemark_disk_encrypted", -1) for node, f in figures.items()}
    plain = [str(node) for node, state in sorted(states.items()) if state == 0]
    if plain and len(plain) < len(states):
        return ["  encryption: the data is not encrypted on node " + ", ".join(plain[:WHY_MAX])
                + ", ..." * (len(plain) > WHY_MAX)]
    if plain or set(states.values()) == {1}:
        return ["  encryption: the data is " + ("not encrypted" if plain else "encrypted")]
    return []


def local_encryption_line(terminal: Terminal, local: LocalEncryption) -> list[str]:
    """If encryption is required, these places are shown as a warning instead."""
    if local.is_required or not local.unencrypted:
        return []
    return terminal.folded("  not encrypted on this machine: ", clean(", ".join(local.unencrypted)))


def lines_of_work(status: dict[str, Any]) -> list[str]:
    """What moves, and who is behind."""
    moves = ["  partition %d is being copied to node %d: %d %%" % (
        m["partition"], m["to"], m["percent"]) for m in status["moving"]]
    if len(moves) > MOVES_SHOWN:
        moves[MOVES_SHOWN:] = ["  ... and %d more" % (len(moves) - MOVES_SHOWN)]
    behind = sorted(((lag, p["id"], n) for p in status["partitions"]
                     for n, lag in (p["lag"] or {}).items() if lag > 0), reverse=True)
    return moves + ["  partition %d: the replica on node %s is %d log entries behind the leader" %
                    (p, n, lag) for lag, p, n in behind[:MOVES_SHOWN]]


def shared_line(names: list[str]) -> list[str]:
    some = ", ".join(map(clean, names[:WHY_MAX]))
    return ["", "  accounts that share with all users but are not in sharing.accounts: %s%s" % (
        some, ", ..." * (len(names) > WHY_MAX))] if names else []


def lines_of_standby(status: dict[str, Any]) -> list[str]:
    """A retired site has only its standby's last report from before the switch."""
    if "standby" not in status or is_site_retired(status):
        return []
    absence = absence_text(status["standby"])
    return ["  standby: " + summary(status["standby"])] + [" " * 11 + absence] * bool(absence)


def screen(terminal: Terminal, status: dict[str, Any], cluster: Cluster,
           troubles: list[Trouble], figures: dict[int, Figures]) -> list[str]:
    """One screen of it; all of it where there is no terminal."""
    nodes = status["nodes"]
    shown = nodes[:max(terminal.height // 2, 3)]
    rows = [row_of(terminal, status, n, cluster, figures.get(n["id"], {})) for n in shown]
    room = terminal.height - len(shown) - BELOW_LINES
    more = ["  ... and %d more" % (len(nodes) - len(shown))] if len(nodes) > len(shown) else []
    head = ["node", "state", "leader of", "replicas", "clients", "disk free", "address"]
    return [headline(terminal, status, troubles), *lines_of_troubles(terminal, troubles, room), "",
            *terminal.table(head, rows), *more, *lines_of_etcd(terminal, status),
            *("  " + line for line in capacity_lines(cluster.plan)), *lines_of_standby(status),
            *lines_of_scrub(figures), *lines_of_encryption(figures), *lines_of_work(status)]
