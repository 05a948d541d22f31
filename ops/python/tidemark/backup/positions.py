"""positions.py: how far a backup has each partition's log.

The newest backup need not have the newest mail, because its node may have been cut off from the
leader, perhaps without knowing it.
"""
from __future__ import annotations

import struct
from collections.abc import Iterator

from tidemark.backup.unpack import Wanted, later_changes
from tidemark.backup.vault import Damaged, Run, Share

# The file `marks` (storage/log/marks.c) has two slots for each partition.
HEADER_BYTES = 4096
SLOT = struct.Struct(">3Q40x")  # counter, version, sequence number

Position = tuple[int, ...]  # version, sequence number
Runs = list[tuple[int, Share]]


def positions_of(share: Share, run: Run) -> list[Position]:
    """Returns the position of each partition, or nothing if they are unreadable."""
    try:
        data = b"".join(share.read(run.files["marks"]))
        slots = [SLOT.unpack_from(data, HEADER_BYTES + i * SLOT.size)
                 for i in range(2 * run.partitions)]
    except (KeyError, Damaged, struct.error):
        return []
    return [max(pair)[1:] for pair in zip(slots[::2], slots[1::2])]


def compared(wanted: Wanted, others: Runs) -> Iterator[tuple[int, Position, Position]]:
    """Yields each partition with the furthest position that `wanted` can reach, and its position in
    one of the other runs of that cluster."""
    share, run = wanted.share, wanted.run
    later = later_changes(share, run) if wanted.moment > run.time else None
    own = positions_of(share, later or run)
    for at, other in others:
        if (other_run := other.run(at)).cluster == run.cluster:
            yield from zip(range(run.partitions), own, positions_of(other, other_run))


def partitions_behind(wanted: Wanted, others: Runs) -> set[int]:
    """Returns the partitions of which another run has a later state."""
    return {p for p, here, there in compared(wanted, others) if here < there}


def may_have_been_cut_off(wanted: Wanted, others: Runs) -> bool:
    """Returns whether another run has a later version of a partition. A leader needs a new version
    to commit without a replica, so in the same one the runs differ only by their times."""
    return any(here[0] < there[0] for _, here, there in compared(wanted, others))
