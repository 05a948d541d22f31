"""cost_report.py: the results of `bench cost` as Markdown tables. Every value is a median of the
runs. A ratio is the median of the ratios within each run."""
from __future__ import annotations

import statistics
from typing import Any, Iterable

Json = dict[str, Any]

COLUMNS = {"cpu_us": "CPU µs", "syncs": "syncs", "switches": "switches", "frames": "frames",
           "bytes": "bytes", "rows": "rows"}
THREAD_MIN_SHARE = 0.01  # smaller ones are only in the JSON


def median(line: Json, *path: str) -> float:
    """Returns the median over the runs of the value at a path of keys, such as "roles", "leader",
    "cpu_us". A thread that did not exist in a run counts as 0."""
    def find(value: Any) -> float:
        for key in path:
            value = value.get(key, {})
        return float(value or 0)
    return statistics.median(find(run) for run in line["runs"])


def number(value: float) -> str:
    return "{:,.0f}".format(value) if abs(value) >= 100 else \
        "%.1f" % value if abs(value) >= 10 else "%.2f" % value


def table(heads: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """Omits the columns that are empty."""
    columns = [column for column in zip(heads, *rows) if any(column[1:])]
    widths = [max(map(len, column)) for column in columns]
    cells: list[tuple[str, ...]] = list(zip(*columns))
    cells.insert(1, tuple("-" * width for width in widths))
    return "".join("| %s |\n" % " | ".join(map(str.ljust, row, widths)) for row in cells)


def ratio(line: Json, lines: list[Json], same: str, key: str) -> str:
    """Compares with the first system of the same load and the same "build" or "shape"."""
    first = next(o for o in lines if o["load"] == line["load"] and o[same] == line[same])
    if first is line:
        return ""
    ratios = sorted(a[key] / (b[key] or 1) for a, b in zip(line["runs"], first["runs"]))
    spread = " (%.2f-%.2f)" % (ratios[0], ratios[-1]) if len(ratios) > 1 else ""
    return "%.2f%s" % (statistics.median(ratios), spread)


def names(line: Json) -> list[str]:
    return [line["load"], line["shape"], line["build"]]


def has_threads(lines: list[Json]) -> bool:
    """Nodes on other machines report neither threads nor context switches."""
    return bool(lines[0]["runs"][0]["threads"])


def columns_of(lines: list[Json]) -> dict[str, str]:
    return {k: head for k, head in COLUMNS.items() if k != "switches" or has_threads(lines)}


def busiest(line: Json) -> str:
    return "%.0f %% %s" % (100 * median(line, "busiest", "share"),
                           statistics.mode(run["busiest"]["thread"] for run in line["runs"]))


def percent(line: Json, key: str) -> str:
    return "%.0f %%" % (100 * median(line, key)) if key in line["runs"][0] else ""


def totals_table(lines: list[Json]) -> str:
    def row(line: Json) -> list[str]:
        cpu, *others = (number(median(line, key)) for key in columns_of(lines))
        return [*names(line), cpu, ratio(line, lines, "shape", "cpu_us"),
                ratio(line, lines, "build", "cpu_us"), *others,
                busiest(line) if has_threads(lines) else "",
                percent(line, "loops_busy"), percent(line, "generator_busy"),
                number(median(line, "per_second")), number(median(line, "p50_us")),
                percent(line, "resumed")]
    cpu, *others = columns_of(lines).values()
    return table(["load", "nodes", "build", cpu, "÷ first build", "÷ first nodes", *others,
                  "busiest thread", "loops busy", "generator busy", "per second", "p50 µs",
                  "resumed"], map(row, lines))


def roles_table(lines: list[Json]) -> str:
    columns = columns_of(lines)
    return table(["load", "nodes", "build", "role", *columns.values(), "p50 µs"],
                 ([*names(line), role, *(number(median(line, "roles", role, k)) for k in columns),
                   number(median(line, "p50_us")) if role == "front end" else ""]
                  for line in lines for role in line["runs"][0]["roles"]))


def threads_table(lines: list[Json]) -> str:
    kinds = sorted({kind for line in lines for kind in line["runs"][0]["threads"] if
                    median(line, "threads", kind, "cpu_us") >=
                    THREAD_MIN_SHARE * median(line, "cpu_us")})
    return table(["load", "nodes", "build", *kinds],
                 ([*names(line), *("%s (%s)" % (number(median(line, "threads", kind, "cpu_us")),
                                                number(median(line, "threads", kind, "switches")))
                                   for kind in kinds)] for line in lines))


def report(lines: list[Json]) -> str:
    spread = [line for line in lines if line["run"] == "cost"]
    roles = [line for line in lines if line["run"] == "roles"]
    parts = ["Cost per operation, summed over all nodes:", totals_table(spread)]
    if any(line["load"].startswith("idle") for line in spread):
        parts.append("An operation of idle is one second of all its connections.")
    if has_threads(spread):
        parts += ["CPU µs (and context switches) per operation, by thread:", threads_table(spread)]
    if roles:
        parts += ["Cost per operation by role, with one leader and one front end:",
                  roles_table(roles)]
    return "\n\n".join(part.rstrip("\n") for part in parts)
