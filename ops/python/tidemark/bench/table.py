"""table.py: medians over the rounds, and ratios with their spread."""
import statistics


def rounded(x):
    """Rounds to two significant digits, which is all that a shared machine can reproduce."""
    return float("%.2g" % x)


def short(x):
    x = rounded(x)
    return "{:,.0f}".format(x) if x >= 10 else "%#.2g" % x


# A metric is (field, factor from the field to the unit, unit, is more better?).
PER_SECOND = ("per_second", 1, "/s", True)
MEDIAN_MS = ("p50_us", 0.001, " ms", False)
P99_MS = ("p99_us", 0.001, " ms", False)
COLD = ("first_us", 0.001, " ms", False)
METRICS = {  # by mode; all other modes count operations per second
    "idle": P99_MS, "jmap-events": P99_MS, "connections": ("connection_pss_kb", 1, " KB", False),
    **dict.fromkeys(("jmap-page", "jmap-page-mails", "jmap-page-changed", "jmap-changes"),
                    MEDIAN_MS),
}
LARGE_BYTES = 1000000    # from here on the bytes count, not the messages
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
        return ("per_second", size / 1e6, " MB/s", True)
    return METRICS.get(line.get("mode"), PER_SECOND)


class Cell:
    """One row and server: what each round gave."""

    def __init__(self):
        self.values = {}
        self.cpu_us = []            # of the server, for each operation
        self.wrong = None
        self.wrong_results = 0      # of all rounds
        self.metric = PER_SECOND

    def take(self, line):
        if not line.get("ok"):
            self.wrong_results += sum(line.get(k, 0)
                                      for k in ("lost", "doubled", "reordered", "wrong"))
            self.wrong = line.get("failed") or "%d wrong results" % self.wrong_results
        if "failed" not in line:
            self.metric = metric_of(line)
            self.values[line["round"]] = line.get(self.metric[0])
            if "server_cpu_us" in line:
                self.cpu_us.append(line["server_cpu_us"])

    def median(self):
        values = [v for v in self.values.values() if v is not None]
        return rounded(statistics.median(values) * self.metric[1]) if values else None

    def text(self):
        value = self.median()
        if value is None:
            return "failed"
        return short(value) + self.metric[2] + (" (WRONG: %s)" % self.wrong if self.wrong else "")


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
        """How many times better `mine` is: the ratio of the medians as they are printed, and
        the lowest and the highest ratio of a single round."""
        a, b = self.rows[row].get(mine), self.rows[row].get(other)
        if a is None or b is None:
            return None
        found = []
        for number, value in a.values.items():
            rival = b.values.get(number)
            if value and rival and value > 0 and rival > 0:
                found.append(value / rival if a.metric[3] else rival / value)
        if not (found and a.median() and b.median()):
            return None
        ratio = a.median() / b.median() if a.metric[3] else b.median() / a.median()
        return ratio, min(ratio, *found), max(ratio, *found)

    def ratio_text(self, row, mine, other):
        r = self.ratio(row, mine, other)
        if r is None:
            return ""
        if len(self.rows[row][mine].values) == 1:
            return short(r[0])
        return "%s (%s to %s)" % tuple(short(x) for x in r)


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
