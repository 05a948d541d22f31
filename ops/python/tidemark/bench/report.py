"""report.py: what was measured, as one HTML page that needs nothing else, and as a table."""
import html
import os
import statistics

from . import growing
from . import table as tables
from tidemark.svg import Plot
from .tool import ME, Failed, read_results, say

COLOURS = {"tidemark": "#1565c0", "tidemark-3": "#00a3a3", "dovecot-always": "#c62828",
           "dovecot": "#f08a24", "cyrus": "#7b5ea7"}
STYLE = """
body{font:15px/1.45 system-ui,'DejaVu Sans',sans-serif;color:#1c2733;margin:0 auto;padding:24px;
max-width:1190px}
h1{margin:0 0 4px}h2{margin:36px 0 6px;border-bottom:2px solid #e3e8ee;padding-bottom:4px}
p{max-width:900px}.plots{display:flex;flex-wrap:wrap;gap:18px}figure{margin:0}
svg text{font:12px system-ui,'DejaVu Sans',sans-serif;fill:#44525f}svg .title{font-weight:600;
font-size:14px;fill:#1c2733}svg .note{font-weight:600;fill:#1c2733}.grid{stroke:#e3e8ee}
figure{width:560px}figcaption{font-size:13px;padding-left:68px}
figcaption span{margin-right:14px;white-space:nowrap}
table{border-collapse:collapse;font-size:14px;margin:10px 0}th,td{padding:5px 10px;text-align:right;
border-bottom:1px solid #e3e8ee}th:first-child,td:first-child{text-align:left;white-space:nowrap}
th{background:#f3f6f9;vertical-align:bottom}.wrong{color:#b71c1c;font-weight:600}
.left td{text-align:left}.left th{text-align:left}small{color:#5c6b79}
.good{background:#e6f4ea}.bad{background:#fdecea}"""


def median(lines, field):
    values = [line[field] for line in lines if line.get(field) is not None and "failed" not in line]
    return statistics.median(values) if values else None


def servers_of(lines):
    there = {line.get("server") for line in lines}
    return [s for s in tables.ORDER if s in there]


# ---- the parts of the page

def about_machine(lines):
    for m in [line for line in lines if line["run"] == "machine"][:1]:
        return ("<p>%s, %d cores, Linux %s, %s. An fdatasync of 4 KiB takes %s µs here (median; "
                "p95 %s µs), and the disk writes %s MB/s. The load generator and all servers "
                "share this machine.</p>" % (
                    html.escape(m["cpu"]), m["cores"], html.escape(m["kernel"]), m["date"],
                    m["fsync_p50_us"], m["fsync_p95_us"], m["write_mb_per_second"]))
    return ""


def on_disk(table):
    rows = ["<tr><td>%s</td><td>%s</td></tr>" % (
        html.escape(table.labels[s]), html.escape(table.on_disk[s])) for s in table.servers]
    return ("<table class='left'><tr><th>server</th><th>durable when the server replies OK</th></tr>%s</table>"
            % "".join(rows))


def value_table(table):
    head = "".join("<th>%s</th>" % html.escape(tables.SHORT[s]) for s in table.servers)
    out = ["<table><tr><th>median of the rounds</th>%s</tr>" % head]
    for row, cells in table.rows.items():
        out.append("<tr><td>%s</td>" % html.escape(row))
        for s in table.servers:
            cell = cells.get(s)
            bad = cell is not None and (cell.wrong or cell.median() is None)
            out.append("<td%s>%s</td>" % (" class='wrong'" if bad else "",
                                          html.escape(cell.text()) if cell else ""))
        out.append("</tr>")
    return "".join(out) + "</table>"


def cpu_table(table):
    """Steadier than operations a second, where others use the machine as well."""
    rows = [(row, cells) for row, cells in table.rows.items() if any(
        c.cpu_us for c in cells.values())]
    if not rows:
        return ""
    out = ["<h2>Server CPU time per operation</h2><p>The median over the rounds, in microseconds, "
           "summed over all processes of the server. Other load on the machine affects CPU time "
           "less than throughput.</p><table><tr><th></th>"]
    out += ["<th>%s</th>" % html.escape(tables.SHORT[s]) for s in table.servers]
    out.append("</tr>")
    for row, cells in rows:
        out.append("<tr><td>%s</td>" % html.escape(row))
        for s in table.servers:
            times = cells[s].cpu_us if s in cells else []
            text = "{:,.0f}".format(statistics.median(times)) if times else ""
            out.append("<td>%s</td>" % text)
        out.append("</tr>")
    return "".join(out) + "</table>"


def ratio_table(table):
    mine = [s for s in table.servers if s.startswith("tidemark")]
    pairs = [(m, r) for m in mine for r in tables.RIVALS if r in table.servers]
    if not pairs:
        return ""
    out = ["<h2>Ratios</h2><p>The ratio of the medians, and in parentheses the lowest and the "
           "highest ratio of a single round. Above 1, Tidemark is better.</p>"
           "<table><tr><th></th>"]
    out += ["<th>%s<br><small>against</small> %s</th>" % (
        html.escape(tables.SHORT[m]), html.escape(tables.SHORT[r])) for m, r in pairs]
    out.append("</tr>")
    for row in table.rows:
        out.append("<tr><td>%s</td>" % html.escape(row))
        for m, r in pairs:
            ratio = table.ratio(row, m, r)
            kind = "" if ratio is None else " class='%s'" % ("good" if ratio[0] >= 1 else "bad")
            out.append("<td%s>%s</td>" % (kind, table.ratio_text(row, m, r)))
        out.append("</tr>")
    return "".join(out) + "</table>"


def against_clients(lines):
    """Throughput against clients."""
    plots = []
    for mode, title, name in (
            ("flags-shared", "Flag updates, all in one mailbox", "updates per second"),
            ("flags-own", "Flag updates, one mailbox per client", "updates per second"),
            ("claims", "Messages claimed from one queue", "claims per second")):
        some = [x for x in lines if x["run"] == "compare" and x.get("mode") == mode]
        clients = sorted({x["clients"] for x in some})
        if len(clients) < 2:
            continue
        plot = Plot(title, "clients", name, ticks_x=clients)
        for server in servers_of(some):
            plot.add(tables.SHORT[server], COLOURS[server],
                     [(n, median([x for x in some if x["server"] == server and x["clients"] == n],
                                 "per_second")) for n in clients])
        plots.append(plot.draw())
    return section("Throughput by number of clients", "Each client sends its next command after "
                   "the previous reply. Both axes are logarithmic.", plots)


def against_load(lines):
    """Latency at a given load."""
    some = [x for x in lines if x["run"] == "rates" and "failed" not in x]
    plots = []
    for field, name in (("p50_us", "median"), ("p99_us", "99th percentile")):
        plot = Plot("Latency of flag updates, " + name, "offered updates per second", "ms")
        for server in servers_of(some):
            mine = [x for x in some if x["server"] == server]
            points = [(rate, median([x for x in mine if x["rate"] == rate], field))
                      for rate in sorted({x["rate"] for x in mine})]
            plot.add(tables.SHORT[server], COLOURS[server], [(x, y / 1000) for x, y in points])
        plots.append(plot.draw())
    return section("Latency at a given load", "32 clients use one mailbox. Operations start on "
                   "schedule even if the server falls behind, and latency counts from that time. "
                   "A line ends where its server can no longer keep up.", plots)


def killed(lines):
    """The run with the kill over time."""
    runs = [x for x in lines if x["run"] == "kill" and "course" in x]
    if not runs:
        return ""
    run = sorted(runs, key=lambda x: x["longest_stall_ms"])[len(runs) // 2]
    course, step = run["course"], run["course"]["slice_ms"] / 1000
    times = [i * step for i in range(len(course["answered"]))]
    plots = []
    for field, scale, title, name, colour in (
            ("answered", 1 / step, "Commands answered", "per second", "#1565c0"),
            ("longest_us", 0.001, "Maximum latency", "ms", "#c62828")):
        plot = Plot(title, "seconds", name, log_x=False, log_y=False)
        plot.add(title, colour, [(t, v * scale) for t, v in zip(times, course[field])], area=True)
        plot.note(run["kill_at"], "SIGKILL")
        plots.append(plot.draw())
    return section("The leader is killed", "%d clients change flags in one mailbox on three nodes, "
                   "and the leader of its partition is killed. The longest stall of a client: %s ms. "
                   "Commands answered NO: %d. Changes lost: %d; mod-sequences doubled: %d, "
                   "reordered: %d. The plots show the median of %d runs." % (
                       run["clients"], "{:,.0f}".format(run["longest_stall_ms"]),
                       run["answered_no"], run["lost"], run["doubled"], run["reordered"],
                       len(runs)), plots)


def growth(lines):
    return section("Growth", "Each plot increases one dimension of the data and shows Tidemark's "
                   "time per operation, or per item where the operation itself grows. A flat line "
                   "is ideal." + growing.table(lines), growing.plots(lines))


def section(title, text, plots):
    plots = [p for p in plots if p]
    if not plots:
        return ""
    return "<h2>%s</h2><p>%s</p><div class='plots'>%s</div>" % (title, text, "".join(plots))


def failures(lines):
    bad = [x for x in lines if not x.get("ok", True)]
    if not bad:
        return "<p>Every run was verified at its end, and all results were correct.</p>"
    items = ["<li>%s, %s, round %s: %s</li>" % tuple(html.escape(str(v)) for v in (
        x.get("row") or "%s %s" % (x.get("size"), x.get("what")), x["server"], x.get("round", 1),
        x.get("failed") or ", ".join("%s %s" % (x[k], k) for k in (
            "lost", "doubled", "reordered", "wrong") if x.get(k)))) for x in bad]
    return ("<h2>Wrong results</h2><p>Each run is verified at its end. These failed:</p>"
            "<ul>%s</ul>" % "".join(items))


def page(lines):
    table = tables.Table(lines)
    compared = ""
    if table.rows:
        compared = ("<h2>Results</h2>" + on_disk(table) + value_table(table) +
                    ratio_table(table) + cpu_table(table))
    return ("<!DOCTYPE html><html lang='en'><head><meta charset='utf-8'><title>Tidemark, measured"
            "</title><style>%s</style></head><body><h1>Tidemark, measured</h1>%s%s</body></html>\n"
            % (STYLE, about_machine(lines),
                "".join([compared, against_clients(lines), against_load(lines), killed(lines),
                         growth(lines), failures(lines)])))


# ---- files

def write(directory, files=None, to_html=None, to_markdown=None):
    files = files or [os.path.join(directory, n) for n in ("compare.jsonl", "growth.jsonl")
                      if os.path.exists(os.path.join(directory, n))]
    if not files:
        raise Failed("there are no results yet; run %s compare first" % ME)
    lines = read_results(files)
    to_html = to_html or os.path.join(directory, "report.html")
    to_markdown = to_markdown or os.path.join(directory, "report.md")
    with open(to_html, "w", encoding="utf-8") as f:
        f.write(page(lines))
    with open(to_markdown, "w", encoding="utf-8") as f:
        f.write(tables.markdown(tables.Table(lines)))
    say("wrote the report to %s and its table to %s" % (to_html, to_markdown))


def main(o):
    for path in o.files:
        if not os.path.exists(path):
            raise Failed("there is no file " + path)
    write(o.out, o.files, o.html, o.markdown)
    return 0
