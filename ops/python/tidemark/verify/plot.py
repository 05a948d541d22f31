"""plot.py: latency over time as one HTML file that needs nothing else."""
import html

from .check import WORKLOADS, stalls
from .history import UNKNOWN

WIDTH, HEIGHT, LEFT, TOP, GAP = 1100, 130, 70, 30, 46
SLOTS = 550                       # columns; each shows its slowest op and its median
FLOOR, CEILING = 0.0001, 60.0     # seconds, of the logarithmic scale


def page(head, ops, verdict):
    parts = ["<!DOCTYPE html><html><head><meta charset='utf-8'><title>ops/verify</title><style>",
             "body{font:14px sans-serif;margin:20px;max-width:%dpx}" % (WIDTH + LEFT + 20),
             "svg text{font:11px sans-serif;fill:#444}.max{fill:#c33}.med{fill:#27c}",
             ".unknown{fill:#000}.grid{stroke:#ddd}pre{background:#f4f4f4;padding:8px;",
             "overflow-x:auto}</style></head><body>",
             "<h1>%s</h1>" % html.escape("ops/verify: " + (
                 "no violations found" if verdict["ok"] else "violations or inconclusive checks")),
             "<p>%s; seed %s; %d operations.</p>" % (
                 html.escape(", ".join(head.get("servers", []))), head.get("seed"), len(ops)),
             "<p>Latency is shown on a logarithmic scale. Red marks the slowest operation in each "
             "interval, and blue marks the median. Black marks connections that broke while an "
             "operation was in flight.</p>", chart(ops), stall_table(ops),
             violations(verdict), "</body></html>"]
    return "\n".join(parts)


def chart(ops):
    rows = [w for w in WORKLOADS if any(o["w"] == w for o in ops)]
    end = max([o["t1"] for o in ops] + [1.0])
    out = ["<svg width='%d' height='%d' xmlns='http://www.w3.org/2000/svg'>" % (
        WIDTH + LEFT + 10, TOP + len(rows) * (HEIGHT + GAP))]
    for k, workload in enumerate(rows):
        top = TOP + k * (HEIGHT + GAP)
        some = [o for o in ops if o["w"] == workload and o["k"] not in ("connect", "final", "idle")]
        out.append("<text x='%d' y='%d' style='font-weight:bold'>%s (%d operations)</text>" % (
            LEFT, top - 8, workload, len(some)))
        out += grid(top, end) + columns(some, top, end)
    return "\n".join(out + ["</svg>"])


def height(seconds):
    """From the bottom of a row, in pixels."""
    import math
    part = math.log(max(seconds, FLOOR) / FLOOR) / math.log(CEILING / FLOOR)
    return min(part, 1.0) * HEIGHT


def grid(top, end):
    out = []
    for seconds, name in ((0.001, "1 ms"), (0.01, "10 ms"), (0.1, "100 ms"), (1, "1 s"), (10, "10 s")):
        y = top + HEIGHT - height(seconds)
        out.append("<line class='grid' x1='%d' x2='%d' y1='%.1f' y2='%.1f'/><text x='10' y='%.1f'>"
                   "%s</text>" % (LEFT, LEFT + WIDTH, y, y, y + 4, name))
    for k in range(11):
        out.append("<text x='%.0f' y='%d'>%.3g s</text>" % (
            LEFT + WIDTH * k / 10 - 8, top + HEIGHT + 14, end * k / 10))
    return out


def columns(ops, top, end):
    slots = {}
    for op in ops:
        slots.setdefault(min(SLOTS - 1, int(op["t1"] / end * SLOTS)), []).append(op)
    out, wide = [], WIDTH / SLOTS
    for slot, some in sorted(slots.items()):
        x = LEFT + slot * wide
        took = sorted(o["t1"] - o["t0"] for o in some if o["r"] != UNKNOWN)
        if took:
            high, middle = height(took[-1]), height(took[len(took) // 2])
            out.append("<rect class='max' x='%.1f' y='%.1f' width='%.1f' height='%.1f'/>" % (
                x, top + HEIGHT - high, wide, max(high - middle, 1)))
            out.append("<rect class='med' x='%.1f' y='%.1f' width='%.1f' height='2'/>" % (
                x, top + HEIGHT - middle, wide))
        if len(took) < len(some):
            out.append("<rect class='unknown' x='%.1f' y='%.1f' width='2' height='8'/>" % (
                x, top + HEIGHT - 8))
    return out


def stall_table(ops):
    rows = "".join("<tr><td>%.3f s</td><td>at %.3f s</td><td>%s</td><td>%s</td></tr>" % (
        s["seconds"], s["at"], html.escape(s["client"]), html.escape(s["op"])) for s in stalls(ops, 10))
    return "<h2>Longest stalls</h2><table cellpadding='4'>%s</table>" % rows


def violations(verdict):
    if not verdict["violations"]:
        return ""
    out = ["<h2>Violations</h2>"]
    for v in verdict["violations"]:
        out.append("<h3>%s</h3><p>%s</p><p><i>%s</i></p><pre>%s</pre>" % tuple(
            html.escape(x) for x in (v["rule"], v["what"], v["rests_on"], "\n".join(v["ops"]))))
    return "\n".join(out)
