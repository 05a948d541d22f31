"""table.py: medians over the rounds, and ratios with their spread."""
import statistics

# Mode -> (field, its name, how it is written, is more better?). Others: operations a second.
METRICS = {
    "idle": ("p99_us", "ms until 99 % have heard", lambda v: "%.1f ms" % (v / 1000), False),
    "connections": ("connection_pss_kb", "memory of a connection", lambda v: "%.0f KB" % v, False),
    "jmap-events": ("p99_us", "ms until 99 % have heard", lambda v: "%.1f ms" % (v / 1000), False),
    **{mode: ("p50_us", "ms, the median", lambda v: "%.2f ms" % (v / 1000), False)
       for mode in ("jmap-page", "jmap-page-mails", "jmap-page-changed", "jmap-changes")},
}
COLD = ("first_us", "ms for the first one", lambda v: "%.0f ms" % (v / 1000), False)
LARGE_BYTES = 1000000    # from here on the bytes count, not the messages
PER_SECOND = ("per_second", "a second", lambda v: "{:,.0f}/s".format(v), True)
ORDER = ("tidemark", "tidemark-3", "dovecot-always", "dovecot", "cyrus")
RIVALS = ("dovecot-always", "dovecot", "cyrus")
SHORT = {"tidemark": "Tidemark", "tidemark-3": "Tidemark, three nodes",
         "dovecot-always": "Dovecot, fsync always", "dovecot": "Dovecot, fsync optimized",
         "cyrus": "Cyrus"}


def metric_of(line):
    size = line.get("size_min", 0)
    if line.get("cold"):
        return COLD
    if line.get("mode") == "append" and size >= LARGE_BYTES:
        return ("per_second", "MB a second", lambda v: "%.0f MB/s" % (v * size / 1e6), True)
    return METRICS.get(line.get("mode"), PER_SECOND)


class Cell:
    """One row and server: what each round gave."""

    def __init__(self):
        self.values = {}
        self.cpu_us = []            # of the server, for each operation
        self.wrong = None
        self.metric = PER_SECOND

    def take(self, line):
        if not line.get("ok"):
            self.wrong = line.get("failed") or "%d wrong results" % sum(
                line.get(k, 0) for k in ("lost", "doubled", "reordered", "wrong"))
        if "failed" not in line:
            self.metric = metric_of(line)
            self.values[line["round"]] = line.get(self.metric[0])
            if "server_cpu_us" in line:
                self.cpu_us.append(line["server_cpu_us"])

    def median(self):
        values = [v for v in self.values.values() if v is not None]
        return statistics.median(values) if values else None

    def text(self):
        value = self.median()
        if value is None:
            return "failed"
        return self.metric[2](value) + (" (WRONG: %s)" % self.wrong if self.wrong else "")


class Table:
    """The lines of a comparison by row and server."""

    def __init__(self, lines):
        self.rows, self.labels, self.on_disk = {}, {}, {}
        for line in lines:
            if line.get("run") != "compare":
                continue
            self.labels[line["server"]] = line["label"]
            self.on_disk[line["server"]] = line["on_disk"]
            row = self.rows.setdefault(line["row"], {})
            row.setdefault(line["server"], Cell()).take(line)
        self.servers = [s for s in ORDER if s in self.labels]

    def ratio(self, row, mine, other):
        """(median, lowest, highest) over the rounds of how many times better `mine` is."""
        a, b = self.rows[row].get(mine), self.rows[row].get(other)
        if a is None or b is None:
            return None
        found = []
        for number, value in a.values.items():
            rival = b.values.get(number)
            if value and rival and value > 0 and rival > 0:
                found.append(value / rival if a.metric[3] else rival / value)
        return (statistics.median(found), min(found), max(found)) if found else None

    def ratio_text(self, row, mine, other):
        r = self.ratio(row, mine, other)
        if r is None:
            return ""
        if len(self.rows[row][mine].values) == 1:
            return short(r[0])
        return "%s (%s to %s)" % tuple(short(x) for x in r)


def short(x):
    return "%.0f" % x if x >= 10 else "%.1f" % x if x >= 1 else "%.2f" % x


def is_jmap(row):
    return row.startswith("jmap-")


def markdown(table):
    """A table for IMAP and one for JMAP, if they were measured."""
    return "\n".join(filter(None, (imap_markdown(table), jmap_markdown(table))))


def imap_markdown(table):
    return markdown_of(table, [row for row in table.rows if not is_jmap(row)], "dovecot-always")


def jmap_markdown(table):
    return markdown_of(table, [row for row in table.rows if is_jmap(row)], "cyrus")


def markdown_of(table, rows, rival):
    """What each server does, and how many times better Tidemark is than the rival."""
    if not rows:
        return ""
    servers = [s for s in table.servers if any(s in table.rows[row] for row in rows)]
    pairs = [(m, rival) for m in servers if m.startswith("tidemark") and rival in servers]
    head = [""] + [SHORT[s] for s in servers] + [
        "%s : %s" % (SHORT[m], SHORT[r]) for m, r in pairs]
    out = ["| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
    for row in rows:
        cells = table.rows[row]
        values = [cells[s].text() if s in cells else "" for s in servers]
        ratios = [table.ratio_text(row, m, r) for m, r in pairs]
        ratios = [r.replace(" (", "x (") if "(" in r else r + "x" * bool(r) for r in ratios]
        out.append("| " + " | ".join([row] + values + ratios) + " |")
    return "\n".join(out) + "\n"
