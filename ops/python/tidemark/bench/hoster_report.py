"""hoster_report.py: calculates the users per machine from the results of `bench hoster`."""
from __future__ import annotations

import math
import statistics

from .cost_report import Json, table
from .mail import MEAN_BYTES
from .space_report import SWEEPER
from .table import short

SERVERS = {"tidemark": "One node", "tidemark-3": "Three nodes", "dovecot": "Dovecot"}
DAY_SECONDS = 86_400
# What a user does in a day.
DAILY = {"delivery": 50, "fetch": 100, "store": 30}
RECONNECTS, CONNECTIONS = 100, 2
# The measured logins hit the password cache, which expires hourly. Each server is charged the time
# of a hash with the default of auth.iterations.
DAILY_HASHING_US = 24 * 4000
PEAK_FACTOR = 4  # the rate of operations at the busiest time, relative to the day's mean
USABLE_CPU, USABLE_MEMORY, USABLE_DISK = 0.5, 0.5, 0.9
LOCAL_DAYS = 90  # the default of cold.after
RELIABLE_USERS = 500
SMALL_RUN = ("\n\nWith fewer than %d --users, fixed costs and noise distort these results."
             % RELIABLE_USERS)


def cpu_us(line: Json, load: str) -> float:
    """Returns the CPU time per operation, without the threads that serve the metrics, or 0 if it
    is below the noise. The mean includes merges of the index; IDLE has a median like its baseline.
    Compression counts for deliveries, whenever it has happened."""
    times = [run["cpu_us"] - sum(used["cpu_us"] for name, used in run["threads"].items()
                                 if name.startswith(("admin", SWEEPER)))
             for run in line["loads"][load]]
    later = float(line.get("compression_us", 0)) if load == "delivery" else 0
    typical: float = statistics.median(times) if load == "idle" else statistics.fmean(times)
    return later + max(typical, 0)


def idle_us(line: Json) -> float:
    """Returns the CPU time of a connection in IDLE, per second."""
    return cpu_us(line, "idle") / int(line["connections"])


def users_by_cpu(line: Json, assumed: Json, handshake: str) -> float:
    daily_us = DAILY_HASHING_US + sum(
        count * cpu_us(line, load) for load, count in {**DAILY, handshake: RECONNECTS}.items())
    peak_us = PEAK_FACTOR * daily_us / DAY_SECONDS + CONNECTIONS * idle_us(line)
    return USABLE_CPU * int(assumed["cores"]) * 1e6 / peak_us


def users_by_resource(line: Json, assumed: Json) -> dict[str, float]:
    """The costs are sums over all nodes, so one machine's resources give its share of the users."""
    def fitting(available: float, each: float) -> float:
        return available / each if each > 0 else math.inf
    limit = math.inf if line["server"] == "dovecot" else assumed["connections"]
    with_repair = line["disk_per_byte"] + line.get("state_per_byte", 0)  # a rebuild copies state/
    return {
        "CPU": users_by_cpu(line, assumed, "full"),
        "memory": fitting(USABLE_MEMORY * assumed["memory"],
                          CONNECTIONS * line["connection_bytes"]),
        "connections": limit / CONNECTIONS,
        "disk": min(fitting(USABLE_DISK * assumed["disk"], assumed["mail"] * line["disk_per_byte"]),
                    fitting(assumed["disk"], assumed["mail"] * with_repair))}


def with_store(line: Json, assumed: Json) -> Json:
    """Returns the line of a system whose users' older mail is packed."""
    recent = min(LOCAL_DAYS * DAILY["delivery"] * MEAN_BYTES / assumed["mail"], 1)
    return line | {key: recent * line.get(key, 0) + (1 - recent) * packed
                   for key, packed in line["packed"].items()}


def limit_of(users: dict[str, float]) -> str:
    first = min(users, key=lambda resource: users[resource])
    return "**%s (%s)**" % (short(users[first]), first)


def storage_rows(line: Json, assumed: Json) -> dict[str, str]:
    def gib(of: Json, key: str) -> str:
        return str(short(of[key] * assumed["mail"] / 2**30))
    if "packed" not in line:
        return {}
    cold = with_store(line, assumed)
    return {"**With an object store**": limit_of(users_by_resource(cold, assumed)),
            "GiB per user in the store": gib(cold, "store_per_byte"),
            "GiB per user in a full backup, without/with the store":
                "%s/%s" % (gib(line, "backup_per_byte"), gib(cold, "backup_per_byte"))}


def rows_of(line: Json, assumed: Json) -> dict[str, str]:
    users = users_by_resource(line, assumed)
    cells = {resource: short(n) if n < math.inf else "-" for resource, n in users.items()}
    ms = {load: short(cpu_us(line, load) / 1000) for load in line["loads"]}
    if (share := statistics.fmean(run["resumed"] for run in line["loads"]["resumed"])) < 1:
        ms["resumed"] += " (%d%% resumed)" % (100 * share)
    return {
        "**Users per machine**": limit_of(users),
        **storage_rows(line, assumed),
        "By CPU, full/resumed TLS":
            "%s/%s" % (cells.pop("CPU"), short(users_by_cpu(line, assumed, "resumed"))),
        **{"By " + resource: cell for resource, cell in cells.items()},
        "CPU ms per delivery/fetch/STORE": "%(delivery)s/%(fetch)s/%(store)s" % ms,
        "CPU ms per reconnect, full/resumed": "%(full)s/%(resumed)s" % ms,
        "Idle connection":
            "%s µs/s, %s KB" % (short(idle_us(line)), short(line["connection_bytes"] / 1000))}


def report(lines: list[Json]) -> str:
    assumed = next(line for line in lines if line["run"] == "assumed")
    columns = {SERVERS[line["server"]]: rows_of(line, assumed)
               for line in lines if line["run"] == "hoster"}
    rows = ([name, *(column.get(name, "-") for column in columns.values())]
            for name in next(iter(columns.values())))
    is_small = any(line["connections"] < CONNECTIONS * RELIABLE_USERS
                   for line in lines if line["run"] == "hoster")
    return "With %d cores, %g GiB of memory, %g TiB of disk, and %g GiB of mail per user:\n\n%s" % (
        assumed["cores"], assumed["memory"] / 2**30, assumed["disk"] / 2**40,
        assumed["mail"] / 2**30, table(["", *columns], rows).rstrip() + SMALL_RUN * is_small)
