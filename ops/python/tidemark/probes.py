"""probes.py: interprets what the nodes have measured of their disks, lanes, links and commits.

server/status/probe_report.h describes a node's report. The waits for a healthy cluster need these
findings even if the nodes cannot reach each other. health_probes.c and health_links.c in
server/admin/reports find the same problems in the same words, which the cluster tests verify.
"""
from __future__ import annotations

from collections.abc import Iterator

from tidemark.node_reports import Json

PROBES_PROTOCOL = 9  # older nodes measure nothing
SUMMARY_PROTOCOL = 8  # until the cluster has it, nodes cannot request each other's reports
NAMED_MAX = 8

Reports = dict[int, Json]  # by node


def ids_text(ids: list[int], count: int = 0) -> str:
    named = ids[:NAMED_MAX]
    return ", ".join(map(str, named)) + ", ..." * (count > len(named))


def broken_disks(reports: Reports) -> Iterator[str]:
    for node, report in sorted(reports.items()):
        if report["disk"] in ("failing", "hanging"):
            yield "node %d: the disk is %s" % (node, report["disk"])


def blocked_ports(reports: Reports) -> Iterator[str]:
    """Both ends report a blocked lane, because the report of one may not get through."""
    sources: dict[tuple[int, str, str], set[int]] = {}
    for report in reports.values():
        for lane in report["blocked"]:
            sources.setdefault((lane["to"], lane["lane"], lane["address"]), set()).add(lane["from"])
    for (node, name, address), ids in sorted(sources.items()):
        yield "the %s port of node %d (%s) cannot be reached from node %s" % (
            name, node, address, ids_text(sorted(ids), len(ids)))


def bad_links(reports: Reports) -> dict[tuple[int, int], Json]:
    """Returns the links with recent faults, by their ends in ascending order. Releases before
    0.16.0 report none."""
    found: dict[tuple[int, int], Json] = {}
    for _, report in sorted(reports.items()):
        for link in report.get("links", []):
            if link["state"] != "probation":
                found.setdefault((link["nodes"][0], link["nodes"][1]), link)
    return found


def penalized_links(reports: Reports) -> list[tuple[int, int]]:
    """Returns the ends of the links that count against leaders, also of those on probation."""
    return sorted({(link["nodes"][0], link["nodes"][1]) for report in reports.values()
                   for link in report.get("links", [])})


def link_text(link: Json) -> str:
    return "the link between node %d and node %d is bad: %s" % (*link["nodes"], link["evidence"])


def slow_nodes(reports: Reports) -> dict[int, Json]:
    """Returns the recent verdicts by node (server/status/slow_report.h). A node's own report takes
    precedence, because it knows the delays of all its peers."""
    found: dict[int, Json] = {}
    for reporter, report in sorted(reports.items()):
        for verdict in report.get("slow", []):
            if verdict["state"] in ("disk", "starved") and (verdict["node"] == reporter or
                                                            verdict["node"] not in found):
                found[verdict["node"]] = verdict
    return found


def stalled_partitions(reports: Reports) -> Iterator[str]:
    for node, report in sorted(reports.items()):
        for stall in report["stalled"]:
            yield "node %d: %d partition%s (%s) cannot commit changes: %s" % (
                node, stall["count"], "s" * (stall["count"] > 1),
                ids_text(stall["partitions"], stall["count"]), stall["why"])


def longest_stall_seconds(report: Json) -> int:
    return max((int(stall["seconds"]) for stall in report.get("stalled", [])), default=0)


def unknowns(reports: Reports, expected: set[int]) -> Iterator[str]:
    """`expected` has the nodes that owe a report."""
    for node in sorted(expected | set(reports)):
        unknown = "the health of node %d is unknown: " % node
        if node not in reports:
            yield unknown + "it has sent no report"
            continue
        if reports[node]["disk"] == "unknown":
            yield unknown + "the probe of its disk has no result"
        if reports[node]["unproven"]:
            yield unknown + "it has no result of its probes to node " + ids_text(
                reports[node]["unproven"])
