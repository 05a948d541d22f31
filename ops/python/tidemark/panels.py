"""panels.py: defines the graphs of a cluster. dashboard.py turns them into queries for Grafana,
and page.py passes them to the console's plots.js."""
from __future__ import annotations

from dataclasses import dataclass

PERCENTILE = 0.99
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
