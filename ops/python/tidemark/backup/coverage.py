"""coverage.py: which backups have a current replica of each partition.

A run lacks the partitions that were elsewhere, that its node was still copying as a learner, or
that may have been rolled back. It may contain nothing of them, or a state of any age. Their list is
a file of its own, because earlier releases refuse a run or an audit with an unknown key.
"""
from __future__ import annotations

import json
import os
from contextlib import suppress

from tidemark.backup.audit import outdated_partitions
from tidemark.backup.positions import Runs
from tidemark.backup.unpack import Wanted, later_changes
from tidemark.backup.vault import Run, Share, write_text
from tidemark.backup.words import DAY_SECONDS
from tidemark.messages import Trouble

# A backup can stand in for a newer one that lacks a partition, if it is at most this much older.
SUBSTITUTE_SECONDS = DAY_SECONDS


def save_lacking(share: Share, at: int, partitions: list[int]) -> None:
    if partitions:
        os.makedirs(share.lacking, exist_ok=True)
        write_text(share.lacking_path(at), json.dumps(partitions))


def listed_as_lacking(share: Share, at: int) -> set[int]:
    """Does not read the run, which can be large."""
    with suppress(OSError, ValueError, TypeError), open(share.lacking_path(at), "rb") as f:
        return set(map(int, json.load(f)))
    return set()


def lacking_in(share: Share, at: int) -> set[int] | None:
    """Returns None if the run lacks partitions but does not name them, as in earlier releases."""
    if listed := listed_as_lacking(share, at):
        return listed
    with suppress(Trouble):
        return None if share.run(at).missing else set()
    return None


def covered_by(share: Share, at: int, wanted: set[int]) -> set[int]:
    """Returns those of the partitions of which the run is known to have a current replica."""
    lacking = lacking_in(share, at)
    if lacking is None:
        return set()
    return wanted - lacking - {item["partition"] for item in outdated_partitions(share, at)}


def lost_after_run(wanted: Wanted) -> set[int]:
    """Returns the partitions whose changes may end before the wanted moment, because the node no
    longer had a current replica at the next run, which supplies the changes."""
    share, run = wanted.share, wanted.run
    later = later_changes(share, run) if wanted.moment > run.time else None
    if later is None:
        return set()
    held = covered_by(share, run.time, set(range(run.partitions)))
    return held - covered_by(share, later.time, held)


def substitutes_for(newest: Run, runs: Runs) -> Runs:
    """Returns the earlier runs that have the partitions which all `runs` lack, such as those that a
    node was copying after a restart. `runs` are the last of each node, and include `newest`."""
    if not newest.missing:
        return []
    since, wanted = newest.time - SUBSTITUTE_SECONDS, set(range(newest.partitions))
    recent = [(at, share) for at, share in runs
              if at >= since and share.run(at).cluster == newest.cluster]
    for at, share in recent:
        wanted -= covered_by(share, at, wanted)
    earlier = [(at, share) for last, share in recent for at in share.whole_times()
               if since <= at < last]
    found = []
    for at, share in sorted(earlier, key=lambda run: -run[0]):
        if wanted and (some := covered_by(share, at, wanted)) and share.is_whole(at):
            found.append((at, share))
            wanted -= some
    return found
