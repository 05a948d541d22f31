"""series.py: finds out which backups a repository holds.

It reads the snapshots' contents rather than their tags, because a snapshot may hold the backups of
several nodes and clusters, and those of 0.12.0 do not name any.
"""
from __future__ import annotations

import calendar
import json
import re
import time
from dataclasses import dataclass, field

from tidemark.admin import Json
from tidemark.backup.audit import Audit
from tidemark.backup.vault import RUN_NAME
from tidemark.messages import Trouble
from tidemark.offsite.restic import Restic, Snapshot

RUN_PATH = re.compile(r"/(node\d+-[0-9a-f]+)/runs/(\d{8}T\d{6}Z)\.json")


@dataclass
class Series:
    """The snapshots that hold one node's backups without a gap: each has a backup in common with a
    later one. A server that has lost its backup directory therefore begins a new series."""
    share: str                 # the name of the node's directory
    snapshots: list[Snapshot]  # the one with the newest backup is first
    runs: set[str]             # the names of the backups in the first snapshot
    audited: bool              # the newest backup has an audit
    all_runs: set[str] = field(default_factory=set)

    @property
    def cluster(self) -> str:
        return self.share.partition("-")[2]

    @property
    def node(self) -> int:
        return int(self.share.partition("-")[0].removeprefix("node"))


def find_series(restic: Restic, snapshot_id: str = "") -> list[Series]:
    """Returns the series, newest first. `snapshot_id` restricts them to one snapshot."""
    snapshots = [s for s in restic.snapshots() if s.id.startswith(snapshot_id)]
    if snapshot_id and len(snapshots) != 1:
        raise Trouble("%s is not the id of a snapshot; see `ops/offsite list`" % snapshot_id)
    paths = restic.find("/node*/runs/*.json", "/node*/audits/*.json") if snapshots else {}
    parts: list[Series] = []
    for snapshot in snapshots:
        held, runs = set(paths.get(snapshot.id, [])), dict[str, set[str]]()
        for found in filter(None, map(RUN_PATH.fullmatch, held)):
            runs.setdefault(found[1], set()).add(found[2])
        for share, names in runs.items():
            audited = "/%s/audits/%s.json" % (share, max(names)) in held
            parts.append(Series(share, [snapshot], names, audited, set(names)))
    series: list[Series] = []
    for part in sorted(parts, key=lambda p: (max(p.runs), p.snapshots[0].time), reverse=True):
        later = next((s for s in series if s.share == part.share and max(part.runs) in s.all_runs),
                     None)
        if later is None:
            series.append(part)
        else:
            later.snapshots += part.snapshots
            later.all_runs |= part.runs
    return series


def describe(restic: Restic, series: Series) -> Json:
    """Returns the facts about the newest backup of a series, as ops/offsite prints them."""
    snapshot, size, flaw = series.snapshots[0], 0, ""

    def load(folder: str) -> Json:
        path = "/%s/%s/%s.json" % (series.share, folder, max(series.runs))
        return dict(json.loads(restic.run("dump", "--no-lock", snapshot.id, path)))
    try:
        run = load("runs")
        size = sum(n for _, _, pieces in run["files"].values() for _, n in pieces)
        if run.get("missing", 0) >= run["partitions"]:
            flaw = "no partitions"
        elif series.audited and not Audit(**load("audits")).is_complete():
            flaw = "incomplete"
    except (Trouble, ValueError, LookupError, TypeError):
        flaw = "unreadable"
    first, last = (calendar.timegm(time.strptime(name, RUN_NAME))
                   for name in (min(series.runs), max(series.runs)))
    return {"cluster": series.cluster, "node": series.node, "snapshot": snapshot.short_id,
            "host": snapshot.host, "first": first, "time": last, "bytes": size, "flaw": flaw,
            "snapshots": len(series.snapshots),
            "legacy": sum(s.is_legacy for s in series.snapshots)}
