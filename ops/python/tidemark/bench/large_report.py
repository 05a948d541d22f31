"""large_report.py: the results of `bench large` as a table. The largest size is compared with the
smallest."""
from __future__ import annotations

from .cost_report import Json, number, table

RATIO_MAX = 2
UNITS = {"rchar": ("KB read", 1e3), "cpu_us": ("CPU ms", 1e3), "seconds": ("s", 1),
         "peak_bytes": ("MB", 1e6), "node_peak_bytes": ("MB of the node", 1e6),
         "new_bytes": ("KB added", 1e3), "disk_bytes": ("MB", 1e6)}
# The row, its title, the amounts that must not exceed the ratio, and those that may grow.
ROWS = (
    ("delivery", "Delivery", "rchar cpu_us", ""),
    ("lone", "Indexing a lone message", "rchar cpu_us", ""),
    ("fetch", "FETCH of a random message", "rchar cpu_us", ""),
    ("select", "First SELECT", "rchar cpu_us", ""),
    ("start", "Start to the first answer", "seconds", ""),
    ("kill", "The same after kill -9", "seconds", ""),
    ("start-until-idle", "Start until idle", "", "rchar cpu_us"),
    ("incremental", "Incremental backup", "rchar cpu_us", "new_bytes"),
    ("idle", "Idle period", "rchar cpu_us", ""),
    ("reindex", "Rebuilding the index", "", "seconds cpu_us peak_bytes"),
    ("node", "Memory of the node", "", "peak_bytes"),
    ("check", "Memory of check", "", "peak_bytes"),
    ("backup", "Memory of a backup", "", "peak_bytes node_peak_bytes"),
    ("scrub", "Memory during a scrub", "", "peak_bytes"),
    ("rebuild", "Memory during a rebuild", "", "peak_bytes"),
    ("snapshot", "Memory of a snapshot's sender", "", "peak_bytes"),
    ("snapshot-receiver", "Memory of its receiver", "", "peak_bytes"),
    ("fill", "Disk", "", "disk_bytes"))


def verdict(amounts: dict[int, float], is_limited: bool) -> list[str]:
    """`amounts` are by the number of messages. Returns the ratio too."""
    (few, low), (many, high) = min(amounts.items()), max(amounts.items())
    if few == many:
        return ["", ""]
    ratio = "%.2f" % (high / low) if low else "-"
    if is_limited:
        return [ratio, "met" if high <= RATIO_MAX * low else "MISSED"]
    growth = (high - low) * 1e6 / (many - few)
    return [ratio, "+%s per million messages" % number(growth) if growth > 0 else "no growth"]


def report(lines: list[Json]) -> str:
    found = {(line["row"], line["messages"]): line for line in lines if line["run"] == "large"}
    sizes = sorted({messages for _, messages in found})
    rows = []
    for row, title, limited, free in ROWS:
        for key in (limited + " " + free).split():
            unit, scale = UNITS[key]
            amounts = {n: found[row, n][key] / scale for n in sizes if (row, n) in found}
            if amounts:
                rows.append(["%s, %s" % (title, unit),
                             *(number(amounts[n]) if n in amounts else "" for n in sizes),
                             *verdict(amounts, key in limited.split())])
    return table(["", *("{:,} messages".format(n) for n in sizes), "ratio",
                  "verdict (at most %d)" % RATIO_MAX], rows).rstrip()
