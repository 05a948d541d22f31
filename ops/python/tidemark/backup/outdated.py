"""outdated.py: the backups from which an account must not return unless the operator chooses them.

The last backup of a replaced node never expires, so it keeps the accounts that were blocked,
deleted or erased since. It may also be the only copy of a lost partition or server, so it is
outdated only where another backup has taken its place.
"""
from __future__ import annotations

from contextlib import suppress

from tidemark.admin import Admin, AdminError
from tidemark.backup.abandoned import Membership
from tidemark.backup.positions import Runs, positions_of
from tidemark.backup.vault import Share
from tidemark.backup.words import DAY_SECONDS, time_text
from tidemark.messages import Trouble, say

# A share is left behind when another one has had backups for this long after its last.
LEFT_BEHIND_SECONDS = 7 * DAY_SECONDS


def abandoned_paths(admin: Admin, runs: Runs) -> set[str]:
    with suppress(AdminError):  # The token may not permit the request.
        report = admin.get("/cluster")
        members = Membership("", report["cluster"], report.get("nodes", []))
        return {share.path for _, share in runs if members.is_abandoned(share)}
    return set()


def outdated_in(at: int, share: Share, runs: Runs, abandoned: set[str]) -> set[int]:
    """Returns the partitions of this run that the other runs have replaced."""
    run, found = share.run(at), set()
    for other_at, other in runs:
        is_left_behind = other_at - max(at, other.times()[0]) > LEFT_BEHIND_SECONDS
        if other is share or not (is_left_behind or share.path in abandoned):
            continue
        other_run = other.run(other_at)
        if other_run.lineage == run.lineage:
            own = positions_of(share, run) or [(0, 0)] * run.partitions
            # A partition that was lost and began again has a later version, but fewer entries.
            found |= {p for p, (here, there) in enumerate(zip(own, positions_of(other, other_run)))
                      if here < there and here[1] < there[1]}
        elif is_left_behind and other.path not in abandoned:
            return set(range(run.partitions))
    return found


class Outdated:
    def __init__(self, admin: Admin, runs: Runs, has_time: bool) -> None:
        """`has_time`: the operator has passed --at."""
        self.has_time = has_time
        abandoned = abandoned_paths(admin, runs) if len(runs) > 1 else set()
        self.partitions = {share.path: outdated_in(at, share, runs, abandoned)
                           for at, share in runs}

    def has(self, share: Share, partition: int) -> bool:
        return partition in self.partitions[share.path]

    def admit(self, name: str, at: int, share: Share) -> None:
        """Is called if only this outdated run has the account or domain. Raises Trouble, unless
        the operator has chosen a time."""
        text = ("among each node's last backups, %s is only in %s, whose backup of %s is outdated: "
                "it lacks later blocks, passwords and erasures" % (name, share.path, time_text(at)))
        if not self.has_time:
            raise Trouble('%s. Specify a time shortly before the deletion with --at, or use that '
                          'backup with --at "%s"' % (text, time_text(at)))
        say("warning: " + text)
