"""panels.py: the pictures that tell how a cluster is. Each is said once, here: dashboard.py makes
the queries for Grafana of it, and page.py draws it from what the nodes say."""
from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from tidemark.figures import Figure, Figures

PERCENTILE = 0.99
Sample = tuple[float, dict[int, Figures]]  # when, and what each node said
Points = list[tuple[float, float]]
# Lines of outcomes have fixed colors: green for success, red for failure, and orange for a failure
# that is retried. No other line is red or green.
OUTCOME_COLORS = {"delivered": "#2e7d32", "ok": "#2e7d32", "refused": "#c62828",
                  "failed": "#c62828", "deferred": "#ef6c00", "unavailable": "#ef6c00",
                  "unknown-recipient": "#880e4f"}


@dataclass(frozen=True)
class Panel:
    """`how`: value, rate (a second), percentile (of a histogram), age or until (seconds from or to
    now). `by`: a label, for each value of which there is a line."""
    title: str
    metric: str
    how: str = "value"
    by: str = "instance"
    unit: str = "short"

    def query(self) -> str:
        """For Prometheus."""
        what = '%s{job="$job"}' % (self.metric + "_bucket" * (self.how == "percentile"))
        if self.how in ("rate", "percentile"):
            what = "rate(%s[$__rate_interval])" % what
        if self.how == "percentile":
            return "histogram_quantile(%g, sum by (%s, le) (%s))" % (PERCENTILE, self.by, what)
        if self.how in ("age", "until"):
            what = "time() - " + what if self.how == "age" else what + " - time()"
            return "min by (%s) (%s)" % (self.by, what)
        return "sum by (%s) (%s)" % (self.by, what)


PANELS = (
    Panel("Commands", "tidemark_command_seconds_count", "rate", "service", "ops"),
    Panel("Command latency (99th percentile)", "tidemark_command_seconds", "percentile",
          "service", "s"),
    Panel("Incoming mail", "tidemark_lmtp_deliveries_total", "rate", "outcome", "ops"),
    Panel("Logins", "tidemark_auth_attempts_total", "rate", "outcome", "ops"),
    Panel("Open connections", "tidemark_connections"),
    Panel("CPU usage", "process_cpu_seconds_total", "rate", unit="percentunit"),
    Panel("Memory usage", "process_resident_memory_bytes", unit="bytes"),
    Panel("Free disk space", "tidemark_disk_free_bytes", unit="bytes"),
    Panel("Log write latency with fsync (99th percentile)", "tidemark_log_fsync_seconds",
          "percentile", unit="s"),
    Panel("Total size of stored mail", "tidemark_accounts_mail_bytes", unit="bytes"),
    Panel("Accounts at 95 % of their quota or more", "tidemark_accounts_full"),
    Panel("Partitions led by each node", "tidemark_partitions_led"),
    Panel("Unavailable partitions", "tidemark_partitions_unavailable"),
    Panel("Under-replicated partitions", "tidemark_partitions_short_of_copies"),
    Panel("Maximum replication lag (log entries)", "tidemark_replica_lag_max_entries"),
    Panel("Search index lag", "tidemark_search_index_behind_seconds", unit="s"),
    Panel("Time since the last backup", "tidemark_backup_time_seconds", "age", unit="s"),
    Panel("Time until certificate expiry", "tidemark_certificate_expiry_time_seconds", "until",
          "use", "s"),
)


# ---- without Prometheus ----

def grouped(panel: Panel, said: dict[int, Figures],
            name: str) -> Iterator[tuple[str, Figure, float]]:
    """(the line it belongs to, figure, value)"""
    for node, figures in said.items():
        for figure, value in figures.items():
            if figure.name == name:
                yield ("node %d" % node if panel.by == "instance" else figure.label(panel.by),
                       figure, value)


def sums(panel: Panel, sample: Sample) -> dict[str, float]:
    at, said = sample
    found: dict[str, float] = {}
    for line, _, value in grouped(panel, said, panel.metric):
        if panel.how in ("age", "until"):
            left = at - value if panel.how == "age" else value - at
            found[line] = min(left, found.get(line, left))
        else:
            found[line] = found.get(line, 0) + value
    return found


def buckets(panel: Panel, sample: Sample) -> dict[str, dict[float, float]]:
    found: dict[str, dict[float, float]] = {}
    for line, figure, value in grouped(panel, sample[1], panel.metric + "_bucket"):
        bounds, le = found.setdefault(line, {}), float(figure.label("le"))
        bounds[le] = bounds.get(le, 0) + value
    return found


def percentile(before: dict[float, float], after: dict[float, float]) -> float:
    """Of what was counted in between, as histogram_quantile() has it; 0: nothing was."""
    counts = [(le, after[le] - before.get(le, 0)) for le in sorted(after)]
    wanted = counts[-1][1] * PERCENTILE
    low, below = 0.0, 0.0
    for le, count in counts:
        if count >= wanted > 0:
            return low if le == float("inf") else low + (le - low) * (wanted - below) / (
                count - below)
        low, below = le, count
    return 0


def points(panel: Panel, samples: list[Sample]) -> dict[str, Points]:
    """Each line of the picture."""
    found: dict[str, Points] = {}
    if panel.how not in ("rate", "percentile"):
        for sample in samples:
            for line, value in sums(panel, sample).items():
                found.setdefault(line, []).append((sample[0], value))
        return found
    for before, after in zip(samples, samples[1:]):
        if panel.how == "rate":
            old, seconds = sums(panel, before), after[0] - before[0]
            values = {line: max(value - old.get(line, value), 0) / seconds
                      for line, value in sums(panel, after).items()}
        else:
            then = buckets(panel, before)
            values = {line: percentile(then.get(line, {}), now)
                      for line, now in buckets(panel, after).items()}
        for line, value in values.items():
            found.setdefault(line, []).append((after[0], value))
    return found
