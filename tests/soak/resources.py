"""Samples the resources of the servers in each pause, and checks that they stop growing.

A leak shows only in a process that keeps running, so the series are those of the veteran node and
the standby since their last start. The first third of a series is the warm-up. The median of the
last third must not exceed that of the middle third by more than the tolerance.

Resident memory rises for a long time without a leak, as the allocator touches the pages that it has
reserved. Threads rise with the most reads that have waited concurrently (storage/base/workpool.h).
"""
import collections
import contextlib
import os
import re
import statistics

from faults import VETERAN
from lib.server import is_sanitized
from tally import require

MIB = 1 << 20
# The tolerance of a series with at least STEADY samples: a share of its value, plus a constant.
# A shorter one is still warming up, and gets the second constant.
TOLERANCES = {"memory": (0.1, 8, 150), "threads": (0.05, 3, 30), "descriptors": (0.05, 8, 30),
              "disk": (0.2, 40, 300)}
STEADY = 12
# The faults add and remove nodes, so a node's count omits what the links to its peers should take.
DESCRIPTORS_PER_PEER = 20


def kinds():
    """A sanitizer retains freed memory."""
    return ["resource " + name for name in TOLERANCES if name != "memory" or not is_sanitized()]


def disk_usage(folder):
    total = 0
    for where, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(where, name)).st_blocks * 512
    return total // MIB


def count_descriptors(pid):
    """Omits RocksDB's tables unless they are deleted, because compactions decide their number."""
    count = 0
    for name in os.listdir("/proc/%d/fd" % pid):
        with contextlib.suppress(FileNotFoundError):
            count += not os.readlink("/proc/%d/fd/%s" % (pid, name)).endswith((".sst", ".blob"))
    return count


def measure(pid, data):
    with open("/proc/%d/status" % pid) as f:
        status = dict(re.findall(r"(\w+):\s+(\d+)", f.read()))
    return {"memory": int(status["RssAnon"]) // 1024, "threads": int(status["Threads"]),
            "descriptors": count_descriptors(pid), "disk": disk_usage(data)}


def thread_names(pid):
    names = collections.Counter()
    for thread in os.listdir("/proc/%d/task" % pid):
        with contextlib.suppress(OSError), open("/proc/%d/task/%s/comm" % (pid, thread)) as f:
            names[re.sub(r"-?\d+$", "", f.read().strip())] += 1
    return names


def growth(name, series):
    """Returns by how much a series has grown, and by how much it may."""
    third = max(len(series) // 3, 1)
    before, after = map(statistics.median, (series[-2 * third:-third], series[-third:]))
    share, steady, warming = TOLERANCES[name]
    return after - before, share * before + (steady if len(series) >= STEADY else warming)


class Resources:
    def __init__(self, site, tally):
        self.site, self.tally = site, tally
        self.pids, self.series = {}, collections.defaultdict(list)  # by (server, resource)
        self.first_threads = {}

    def sample(self):
        cluster, standby = self.site.cluster, self.site.standby
        for server, pid, data in (("node", cluster.nodes[VETERAN]["pid"], cluster.data(VETERAN)),
                                  ("standby", standby.process.pid, standby.data)):
            if self.pids.get(server) != pid:
                self.pids[server], self.first_threads[server] = pid, thread_names(pid)
                for name in TOLERANCES:
                    self.series[server, name].clear()
            values = measure(pid, data)
            if server == "node":
                values["descriptors"] -= DESCRIPTORS_PER_PEER * (len(cluster.ids()) - 1)
            for name, value in values.items():
                self.series[server, name].append(value)
            self.tally.say("%s: memory %d MiB, %d threads, %d descriptors (without peers), "
                           "disk %d MiB" % (server, *values.values()))
        self.series["store", "disk"].append(
            sum(map(len, self.site.store.objects.copy().values())) // MIB)

    def check(self):
        for server, pid in self.pids.items():
            print("%s started the threads: %s" % (
                server, dict(thread_names(pid) - self.first_threads[server])))
        checked = kinds()
        for (server, name), series in self.series.items():
            print("%s %s: %s" % (server, name, " ".join(map(str, series))))
            if len(series) < 2 or "resource " + name not in checked:
                continue
            with self.tally.checking("resource " + name):
                grown, allowed = growth(name, series)
                require(grown <= allowed, "that of the %s has grown by %d, and may by %d", server,
                        grown, allowed)
                self.tally.count("resource " + name)
