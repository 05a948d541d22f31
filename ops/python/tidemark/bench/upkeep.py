"""upkeep.py: starts the background work of running nodes, and waits for its end."""
from __future__ import annotations

import glob
import os
import shutil
import time
from collections.abc import Callable, Iterable, Sequence

from tidemark.admin import Admin
from tidemark.figures import parse, value

from .client import Node, Wrong
from .cost_report import Json
from .cost_runs import POLL_SECONDS, by_thread, is_busy
from .meter import Reading, process_cpu_us, threads_of
from .tool import Failed

NODE_BYTES = 600 << 20  # the log, the reserve, and files that await their compaction
STALL_SECONDS = 1800
QUIET_SECONDS = 2
POLL_SHARE, POLL_MAX_SECONDS = 0.02, 5  # polls become rarer, because they cost CPU time too
BACKLOGS = ("tidemark_flush_pending_bytes", "tidemark_search_index_waiting",
            "tidemark_rocksdb_pending_compaction_bytes", "tidemark_erasure_running")
# Within minutes, a node compresses the landing files that are open, pinned by the log or released,
# if those in one of these states exceed a part of bulk/.
LANDING_STATES, LANDING_PART, LANDING_SECONDS = 3, 128, 200
FOOTER_PADDING = -14  # an offset from the end of an SST file that is verified, but has no data
DAMAGE_ATTEMPTS = 5


def metric(admin: Admin, name: str, **labels: str) -> float:
    return value(parse(admin.text("GET", "/metrics")), name, 0, **labels)


def metric_sum(nodes: Sequence[Node], name: str, **labels: str) -> float:
    return sum(metric(Admin(node["admin"]), name, **labels) for node in nodes)


def read_process(node: Node, ignored: Sequence[str]) -> Reading:
    """The total omits the CPU time of the kinds of threads in `ignored`."""
    threads = threads_of(node["pid"])
    omitted = sum(used["cpu_us"] for kind, used in by_thread([threads]).items() if kind in ignored)
    return Reading(time.monotonic(), {"cpu_us": process_cpu_us(node["pid"]) - omitted, **threads})


def backlog_of(node: Node) -> tuple[dict[str, float], float]:
    """Returns the work that is due, and the seconds within which more may become due."""
    figures = parse(Admin(node["admin"]).text("GET", "/metrics"))
    landing = "tidemark_bulk_uncompressed_bytes"
    parts = LANDING_PART * value(figures, landing) / (value(figures, "tidemark_bulk_bytes") or 1)
    names = (*BACKLOGS, landing) if parts > LANDING_STATES else BACKLOGS
    return ({name: amount for name in names if (amount := value(figures, name))},
            LANDING_SECONDS if parts > 1 else 0)


def wait_while(pending: Callable[[], object], what: str) -> None:
    """Waits until `pending` returns nothing. Fails if its result has stopped changing."""
    last, began = None, time.monotonic()
    since = began
    while now := pending():
        if now != last:
            last, since = now, time.monotonic()
        elif time.monotonic() - since > STALL_SECONDS:
            raise Failed("%s has made no progress for %d s: %s" % (what, STALL_SECONDS, now))
        time.sleep(min(POLL_SECONDS + POLL_SHARE * (time.monotonic() - began), POLL_MAX_SECONDS))


def settle(nodes: Sequence[Node], quiet_seconds: float = QUIET_SECONDS,
           watched: Callable[[], object] = tuple, ignored: Sequence[str] = ()) -> None:
    """Waits until all mail is written, indexed and compressed, until `watched` has not changed for
    `quiet_seconds`, and until all threads but the `ignored` kinds are idle. Periodic work, such as
    a scrub, prolongs only the last of these waits."""
    readings, seen = [read_process(node, ignored) for node in nodes], watched()
    changed = busy = time.monotonic()

    def pending() -> object:
        nonlocal readings, seen, changed, busy
        before, readings = readings, [read_process(node, ignored) for node in nodes]
        earlier, seen = seen, watched()
        backlogs, delays = zip(*map(backlog_of, nodes))
        if any(backlogs) or seen != earlier:
            changed = time.monotonic()
        if any(is_busy(now.since(then)) for now, then in zip(readings, before)):
            busy = time.monotonic()
        end = max(changed + max(quiet_seconds, *delays), busy + QUIET_SECONDS)
        remaining: float = max(end - time.monotonic(), 0)
        return backlogs if any(backlogs) else remaining
    wait_while(pending, "the background work")


def require_space(folder: str, needed: float) -> None:
    if needed > (free := shutil.disk_usage(folder).free):
        raise Failed("this run needs %.1f GB more in %s, but only %.1f GB are free" %
                     (needed / 1e9, folder, free / 1e9))


def files_in(data: str, *patterns: str) -> list[str]:
    return sorted(path for pattern in patterns
                  for path in glob.glob(os.path.join(glob.escape(data), pattern)))


def sizes_of(paths: Iterable[str]) -> dict[str, int]:
    """Returns the space on the disk of each file that still exists."""
    sizes = {}
    for path in paths:
        try:
            sizes[path] = 512 * os.stat(path).st_blocks
        except FileNotFoundError:
            pass
    return sizes


def usage_of(data: str) -> dict[str, int]:
    """Returns the space of the files that grow with the mail, so without the log and the reserve.
    Rows in memory are missing, unless the node has just been stopped."""
    return {name: sum(sizes_of(files_in(data, *patterns)).values()) for name, patterns in (
        ("bulk", ["bulk/*"]), ("state", ["state/*.sst", "state/*.blob"]),
        ("index", ["words/*.sst", "words/*.blob"]))}


def erase(admin: Admin, names: Sequence[str]) -> None:
    """Deletes the accounts, and erases them in one pass."""
    for name in names:
        admin.ask("DELETE", "/accounts/" + name)
    erasure = "/erasures/%s" % admin.post("/accounts/%s/erase" % names[-1], {})["id"]

    def pending() -> object:
        progress = admin.get(erasure)
        written = metric(admin, "tidemark_erasure_written_bytes_total")
        return not progress["done"] and (progress["nodes"], written)
    wait_while(pending, "the erasure")


def scrub(admin: Admin) -> Json:
    """Verifies and repairs the data of one node, and returns its report."""
    number = admin.get("/scrub")["node"]

    def report() -> Json:
        return next(dict(n) for n in admin.get("/scrub")["nodes"] if n["node"] == number)

    def pending() -> object:
        now = report()
        read = metric(admin, "tidemark_scrub_read_bytes_total")
        return (now["requested"] or now["state"] == "rebuilding") and (now["state"], read)
    admin.post("/scrub", {"node": number})
    wait_while(pending, "the scrub")
    if (last := report())["damage"] or not last.get("complete", True):
        raise Wrong("the scrub has left damage: %s" % last["damage"])
    return last


def rebuild(admin: Admin, data: str) -> None:
    """Makes a node rebuild state/, by damaging a table so that no row is lost. The table is
    replaced by a copy, because it may be a hard link. A compaction may delete it too early."""
    repaired = metric(admin, "tidemark_scrub_repaired_total")
    for _ in range(DAMAGE_ATTEMPTS):
        table, damaged = files_in(data, "state/*.sst")[0], data + ".damaged"
        shutil.copyfile(table, damaged)
        with open(damaged, "r+b") as f:
            f.seek(FOOTER_PADDING, os.SEEK_END)
            f.write(b"\1")
        os.replace(damaged, table)
        if scrub(admin)["repaired"] > repaired:
            return
    raise Failed("the node has not rebuilt its damaged state/")
