"""space_report.py: the results of `bench space` as a table."""
from __future__ import annotations

import statistics

from .cost_report import Json, number, table
from .space_runs import ACCOUNTS

SWEEPER = "bulk-sweeper"  # the thread that compresses
STAGES = {"settled": "Disk per byte of mail", "erased": "The same after an erasure",
          "rebuilt": "The same after a rebuild", "replaced": "The same on a new node",
          "expunged": "The same with a third expunged"}


def disk_rows(line: Json) -> dict[str, str]:
    totals = {stage: sum(folders.values()) for stage, folders in line["disk"].items()}
    return {**{STAGES[stage]: "%.3f" % total for stage, total in totals.items()},
            "Share of state/, at first/after the erasure": "/".join(
                "%.1f%%" % (100 * line["disk"][stage]["state"] / totals[stage])
                for stage in ("settled", "erased"))}


def erasure_rows(line: Json) -> dict[str, str]:
    rows = {}
    for count, cost in line["erasures"].items():
        what = "Erasing %s of %d accounts: " % (count, ACCOUNTS)
        rows[what + "bulk/ replaced/added"] = "%.1f%%/%.1f%%" % (100 * cost["replaced"],
                                                                 100 * cost["added"])
        rows[what + "MB written/seconds/CPU seconds"] = "/".join(map(
            number, (cost["written_bytes"] / 1e6, cost["seconds"], cost["cpu_us"] / 1e6)))
    return rows


def cpu_rows(line: Json, first: Json, zstd: Json) -> dict[str, str]:
    """The difference between two builds is noisy, so the compressing thread has its own row."""
    def added(us: float, reference: str) -> str:
        return "" if line is first else "%.2f" % (us / zstd[reference])
    store_us, first_us = (sum(one["store_us"].values()) for one in (line, first))
    return {
        "CPU seconds to store it, per replica": number(store_us / 1e6),
        "Added to the first build ÷ zstd -1": added(store_us - first_us, "compress_us"),
        "The compressing thread ÷ zstd -1":
            "%.2f" % (line["store_us"].get(SWEEPER, 0) / zstd["compress_us"]),
        "CPU seconds to fetch the large messages":
            number(statistics.median(line["fetch_us"]) / 1e6),
        "Added to the first build ÷ zstd -d": added(statistics.median(
            mine - other for mine, other in zip(line["fetch_us"], first["fetch_us"])),
            "decompress_us")}


def report(lines: list[Json]) -> str:
    zstd = next(line for line in lines if line["run"] == "zstd")
    builds = [line for line in lines if line["run"] == "space"]
    columns = [disk_rows(line) | erasure_rows(line) | cpu_rows(line, builds[0], zstd)
               for line in builds]
    rows = [[name, *(column[name] for column in columns)] for name in columns[0]]
    return "With %s MB of mail on %s:\n\n%s" % (
        number(builds[0]["mail_bytes"] / 1e6),
        "one node" if builds[0]["nodes"] == 1 else "each of %d nodes" % builds[0]["nodes"],
        table(["", *(line["build"] for line in builds)],
              (row for row in rows if any(row[1:]))).rstrip())
