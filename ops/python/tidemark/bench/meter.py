"""meter.py: reads what a node has consumed, from the kernel and from metrics that every release
has."""
from __future__ import annotations

import contextlib
import glob
import os
import re
import time
from dataclasses import dataclass
from typing import Any, Callable

from tidemark.admin import Admin
from tidemark.figures import Figures, parse, value
from tidemark.machine import read

from .measured import read_bytes

# Amounts by name: "cpu_us", "switches", "rchar", the keys of COUNTERS, and for each thread
# "cpu_us/TID/NAME" and "switches/TID/NAME".
Amounts = dict[str, float]

COUNTERS = {
    "syncs": r"tidemark_log_batches_total|tidemark_\w+_syncs_total",
    "frames": "tidemark_peer_frames_sent_total",
    "bytes": "tidemark_peer_sent_bytes_total",
    "rows": "tidemark_flush_rows_total",
}
LOOPS = r"loop-\d\d?"  # those from 900 serve no clients
TOTALS = ("cpu_us", "switches", *COUNTERS)


@dataclass
class Reading:
    """The consumption of one node since it started, or during an interval."""
    seconds: float
    amounts: Amounts
    unwritten_bytes: float = 0  # of committed changes that are not rows yet
    unindexed_messages: float = 0

    def since(self, earlier: Reading) -> Reading:
        return Reading(self.seconds - earlier.seconds,
                       {k: v - earlier.amounts.get(k, 0) for k, v in self.amounts.items()})

    def without(self, idle: list[Reading], drift: float = 1) -> Amounts:
        """Subtracts what the idle node would have consumed in the same time, if the same work now
        takes `drift` times the CPU time."""
        scale = self.seconds / sum(r.seconds for r in idle)
        return {k: v - scale * (drift if k.startswith("cpu_us") else 1) *
                sum(r.amounts.get(k, 0) for r in idle)
                for k, v in self.amounts.items()}


def counters_of(figures: Figures) -> Amounts:
    names = {f.name for f in figures}
    amounts = {key: sum(value(figures, name) for name in names if re.fullmatch(pattern, name))
               for key, pattern in COUNTERS.items()}
    # Probes are too large and rare to be subtracted as a share of the idle consumption.
    amounts["bytes"] -= value(figures, "tidemark_peer_probe_bytes_total")
    return amounts


def process_cpu_us(pid: int) -> float:
    """Includes threads that have ended. The clock id is that of clock_getcpuclockid(3)."""
    return time.clock_gettime_ns((~pid << 3) | 2) / 1000


def threads_of(pid: int) -> Amounts:
    amounts: Amounts = {}
    for tid in os.listdir("/proc/%d/task" % pid):
        folder = "/proc/%d/task/%s/" % (pid, tid)
        try:
            with open(folder + "status") as status, open(folder + "schedstat") as schedstat:
                text, cpu_ns = status.read(), int(schedstat.read().split()[0])
        except (OSError, IndexError):  # the thread has just ended
            continue
        thread = "%s/%s" % (tid, text.partition("\n")[0].removeprefix("Name:").strip())
        amounts["cpu_us/" + thread] = cpu_ns / 1000
        amounts["switches/" + thread] = sum(map(int, re.findall(r"ctxt_switches:\s*(\d+)", text)))
    return amounts


def awake_seconds(pid: int, names: str = ".*") -> list[float]:
    """Returns how long each thread with such a name has run or waited for a core. For the rest of
    the time it had no work."""
    return [sum(map(int, read(folder + "schedstat").split()[:2])) / 1e9
            for folder in glob.glob("/proc/%d/task/*/" % pid)
            if re.fullmatch(names, read(folder + "comm").strip())]


def read_node(node: dict[str, Any]) -> Reading:
    """Threads, context switches and "rchar" are known only of a node whose "pid" is given."""
    figures = parse(Admin(node["admin"]).text("GET", "/metrics"))
    threads = threads_of(node["pid"]) if "pid" in node else {}
    cpu_us = process_cpu_us(node["pid"]) if "pid" in node else \
        value(figures, "process_cpu_seconds_total") * 1e6
    amounts = {"cpu_us": cpu_us, **counters_of(figures), **threads,
               "switches": sum(v for k, v in threads.items() if k.startswith("switches/"))}
    if "pid" in node:
        amounts["rchar"] = read_bytes(node["pid"])
    return Reading(time.monotonic(), amounts, value(figures, "tidemark_flush_pending_bytes"),
                   value(figures, "tidemark_search_index_waiting"))


def stat_of(pid: int) -> list[str]:
    """Returns the fields of proc_pid_stat(5) that follow the name."""
    with open("/proc/%d/stat" % pid, errors="replace") as f:
        return f.read().rpartition(")")[2].split()


def sum_over_family(parent: int, amount: Callable[[int], float]) -> float:
    """Sums an amount over a process and its children."""
    total = amount(parent)
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError, IndexError):  # the process has just ended
            if int(stat_of(pid)[1]) == parent:
                total += amount(pid)
    return total


def read_family(parent: int) -> Reading:
    """Reads only the CPU time of a process and its children, including those that have ended."""
    while True:
        ended = stat_of(parent)[13:15]
        cpu_us = sum_over_family(parent, process_cpu_us)
        if stat_of(parent)[13:15] == ended:  # otherwise a child may have been missed
            cpu_us += sum(map(int, ended)) * 1e6 / os.sysconf("SC_CLK_TCK")
            return Reading(time.monotonic(), {**dict.fromkeys(TOTALS, 0.0), "cpu_us": cpu_us})


def memory_bytes(pid: int) -> float:
    """Returns the proportional set size, in which processes divide the pages that they share."""
    with open("/proc/%d/smaps_rollup" % pid) as f:
        return 1024 * sum(int(line.split()[1]) for line in f if line.startswith("Pss:"))
