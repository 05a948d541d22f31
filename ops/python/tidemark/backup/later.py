"""later.py: finds the newest record of what is being restored, within the same installation.

That is normally in the newest backup of its partition, rolled forward by the running server's
changes. For something that was deleted, a bisection finds the last backup that has it, and the next
backup's changes lead up to the deletion. The changes after that show whether a restore has brought
it back for a while. Anything unreadable causes only a warning.
"""
from __future__ import annotations

import functools
import os
import tempfile
from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from tidemark.admin import Json
from tidemark.backup.coverage import covered_by
from tidemark.backup.node import copy_of
from tidemark.backup.positions import positions_of
from tidemark.backup.saved import json_lines, settings_in
from tidemark.backup.snapshot import Holder, Snapshot, lineage_of
from tidemark.backup.taking import share_name
from tidemark.backup.unpack import CHANGES, Wanted, as_if_alone, later_changes, place, unpacked
from tidemark.backup.vault import Run, Share
from tidemark.backup.words import size_text, time_text
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import Admin
from tidemark.progress import Progress


@dataclass(frozen=True)
class Sought:
    """An account, or one of its folders, or a domain, or else the partition's directory."""
    partition: int
    lineage: str = ""
    account: int = 0  # the id of the folder's owner
    folder: tuple[int, str] | None = None  # its id and its name
    domain: tuple[str, int] | None = None  # its name and its creation


@dataclass
class Found:
    snapshot: Snapshot
    partition: int
    sought: Sought
    created: int = 0  # of the account, which a restore may have recreated in another partition

    @property
    def value(self) -> Json:
        """The account's line, the folder, the DomainRow, or the directory's rows by key."""
        found = value_in(self.snapshot, self.sought)
        assert found is not None
        return found[2]

    @property
    def is_final(self) -> bool:
        """Returns whether this is the state in which the account was deleted."""
        return self.snapshot.places.get(self.sought.lineage) in self.snapshot.deleted


def value_in(snapshot: Snapshot, sought: Sought) -> tuple[int, int, Json] | None:
    """Returns the partition, the account's creation and the value."""
    if sought.domain:
        partition, domain = snapshot.domains.get(sought.domain, (0, None))
        return None if domain is None else (partition, 0, domain)
    if not sought.lineage:
        rows = snapshot.rows.get(sought.partition)
        return None if rows is None else (sought.partition, 0, rows)
    if (account := snapshot.account(sought.lineage)) is None:
        return None
    partition, number = snapshot.places[sought.lineage]
    value: Json | None = account
    if sought.folder:  # A folder that a restore has recreated has only its name in common.
        is_original = (partition, number) == (sought.partition, sought.account)
        value = next((f for f in account["folders"].values()
                      if is_original and f["id"] == sought.folder[0]), None)
        if value is None or value.get("is_deleted"):
            value = account["folders"].get(sought.folder[1], value)
    return None if value is None else (partition, account["account"]["created"], value)


def creation_in(line: Json, since: int) -> object:
    """Returns the lineage, the folder or the domain that a change may have brought back."""
    if record := line.get("mailbox_created"):
        return line["partition"], record["account"], record["row"]["name"]
    if (record := line.get("account_changed")) and record["row"]["created"] >= since - 1:
        return lineage_of(record["row"], line["partition"])
    if (record := line.get("directory_changed")) and record["row"] and record["row"]["domain"]:
        return record["row"]["domain"]["name"], record["row"]["domain"]["created"]
    return None


@dataclass
class Base:
    """The state that is being restored."""
    run: Run
    time: float
    versions: dict[int, int]  # by partition, as far as they are known


class Later:
    def __init__(self, program: str, shares: list[Share], live: Admin | None = None,
                 lineages: Collection[str] | None = None) -> None:
        """`live` is the running server. Only the accounts in `lineages` will be sought."""
        self.program, self.shares, self.live, self.lineages = program, shares, live, lineages
        self.unreadable: set[tuple[str, int]] = set()
        self.newest: dict[str, Snapshot | None] = {}  # by the share's path
        self.holders: dict[tuple[str, int], Holder] = {}  # from all snapshots
        # The partitions and ids that each lineage has had.
        self.owners: dict[str, set[tuple[int, int]]] = defaultdict(set)
        # For what has disappeared, the next run after which the changes were not saved.
        self.unsaved_from: dict[Sought, int] = {}
        self.read = functools.lru_cache(1 if lineages is None else None)(self.read_gap)
        self.created_after = functools.cache(self.read_creations)

    # ---- reading ----

    @contextmanager
    def tolerating(self, share: Share, at: int) -> Iterator[None]:
        try:
            yield
        except (Trouble, OSError) as e:
            if (share.path, at) not in self.unreadable:
                say("warning: cannot read the revocations in the backup of %s: %s"
                    % (time_text(at), e))
            self.unreadable.add((share.path, at))

    def read_run(self, share: Share, at: int) -> Snapshot | None:
        with self.tolerating(share, at):
            run = share.run(at)
            snapshot = Snapshot(run, covered_by(share, at, set(range(run.partitions))),
                                self.lineages)
            size = sum(content.size for content in run.files.values())
            with Progress("reading later revocations", size, size_text) as progress, \
                    unpacked(self.program, Wanted(share, run, at), progress.add) as (data, _):
                as_if_alone(data, run)
                snapshot.read(settings_in(self.program, data))
            for lineage, owner in snapshot.places.items():
                self.owners[lineage].add(owner)
            return snapshot
        return None

    def changes_in(self, path: str) -> Iterator[Json]:
        return json_lines([self.program, "--get-changes", path])

    def saved_changes(self, share: Share, later: Run) -> Iterator[Json]:
        with tempfile.TemporaryDirectory(prefix="tidemark-", dir="/var/tmp") as folder, \
                share.locked(False):
            path = os.path.join(folder, CHANGES)
            place(Wanted(share, later, later.time), later.files[CHANGES], path, True,
                  lambda _: None)
            yield from self.changes_in(path)

    def read_gap(self, share: Share, at: int) -> Snapshot | None:
        """Returns the run with the changes up to the next one, if those were saved."""
        if (snapshot := self.read_run(share, at)) is None:
            return None
        with self.tolerating(share, next((t for t in share.times() if t > at), at)):
            if (later := later_changes(share, share.run(at))) and CHANGES in later.files:
                snapshot.roll(self.saved_changes(share, later), later.begun)
        return snapshot

    def read_creations(self, share: Share, at: int) -> set[object] | None:
        """Returns what was created up to the next run, or None if those changes were not saved."""
        with self.tolerating(share, next(t for t in share.times() if t > at)):
            run = share.run(at)
            if (later := later_changes(share, run)) and CHANGES in later.files:
                return {creation_in(line, run.begun) for line in self.saved_changes(share, later)}
        return None

    @functools.cached_property
    def live_share(self) -> str:
        with suppress(Trouble):
            return share_name(self.live.get("/cluster")) if self.live else ""
        return ""

    def add_live_changes(self, snapshot: Snapshot, share: Share, at: int) -> None:
        """The copy does not become a backup, which would change what "the newest" means for a
        repeated command. It is out of reach on another machine; the result's time shows that."""
        with suppress(Trouble, OSError):
            if self.live and share.name == self.live_share:
                with copy_of(self.live) as copy:
                    if copy.after == share.name_of(at):
                        snapshot.roll(self.changes_in(os.path.join(copy.path, CHANGES)), copy.begun)

    def newest_of(self, share: Share) -> Snapshot | None:
        if share.path not in self.newest:
            self.newest[share.path] = None
            for at in reversed(share.whole_times()):
                if snapshot := self.read_run(share, at):
                    self.add_live_changes(snapshot, share, at)
                    self.newest[share.path] = snapshot
                    break
        return self.newest[share.path]

    # ---- comparing ----

    @functools.cached_property
    def runs(self) -> list[tuple[Share, Run]]:
        """The last run of each share that can be opened, the newest first."""
        found = [(share, run) for share in self.shares if (run := share.newest())]
        for share in self.shares:
            with self.tolerating(share, share.times()[-1]):
                share.run(share.times()[-1])
        return sorted(found, key=lambda one: -one[1].time)

    @functools.cached_property
    def began(self) -> dict[str, int]:
        """When each cluster was first backed up. A retired site may still be making backups."""
        began: dict[str, int] = {}
        for share, run in self.runs:
            began[run.cluster] = min(began.get(run.cluster, run.time), share.times()[0])
        return began

    def rank(self, found: Found) -> tuple[object, ...]:
        snapshot = found.snapshot
        return (self.began[snapshot.run.cluster], found.created,
                snapshot.positions[found.partition], snapshot.time)

    def offer(self, best: dict[Sought, Found], snapshot: Snapshot, wanted: Collection[Sought],
              base: Base) -> None:
        """A node that was cut off has an older version of a partition, however new its backup."""
        self.holders.update(snapshot.holders)
        if not snapshot.is_later_than(base.time):
            return
        for sought in wanted:
            if (value := value_in(snapshot, sought)) is None:
                continue
            found = Found(snapshot, value[0], sought, value[1])
            if (snapshot.run.cluster == base.run.cluster
                    and snapshot.positions[value[0]][0] < base.versions.get(value[0], 0)):
                continue
            if sought not in best or self.rank(found) > self.rank(best[sought]):
                best[sought] = found

    # ---- searching ----

    def adds_nothing(self, share: Share, run: Run, best: dict[Sought, Found]) -> bool:
        """Returns whether other nodes' backups have each partition of this one as far."""
        positions = positions_of(share, run)
        return share.name != self.live_share and bool(positions) and all(
            Sought(p) in best and (self.began[run.cluster], 0, positions[p])
            <= self.rank(best[Sought(p)])[:3]
            for p in covered_by(share, run.time, set(range(run.partitions))))

    def may_recreate(self, creations: set[object], sought: Sought) -> bool:
        if sought.domain:
            return sought.domain in creations
        return sought.lineage in creations or (sought.folder is not None and any(
            (*at, sought.folder[1]) in creations for at in self.owners[sought.lineage]))

    def last_states(self, share: Share, missing: set[Sought],
                    base: Base) -> Iterator[tuple[Snapshot, set[Sought]]]:
        """Yields the gaps between two runs in which something has disappeared."""
        @functools.cache
        def present(at: int) -> set[Sought] | None:
            snapshot = self.read_run(share, at)
            return None if snapshot is None else {s for s in missing if value_in(snapshot, s)}

        def last_with(sought: Sought, left: list[int]) -> int:
            while len(left) > 1:
                middle = len(left) // 2
                if (there := present(left[middle])) is None:
                    del left[middle]
                else:
                    left = left[middle:] if sought in there else left[:middle]
            return left[0]

        def reappears(sought: Sought, i: int) -> bool:
            """Returns whether it may exist in a run or in the gap after it."""
            if self.created_after(share, times[i - 1]) is None and sought in (
                    present(times[i]) or ()):
                return True
            return i + 1 < len(times) and self.may_recreate(
                self.created_after(share, times[i]) or set(), sought)

        times = share.whole_times()
        times = [at for at in times if at <= base.time][-1:] + [t for t in times if t > base.time]
        gaps: dict[int, set[Sought]] = {}
        for sought in missing:
            last = 0
            for i, at in enumerate(times):
                if at > last and (i == 0 or reappears(sought, i)):
                    last = last_with(sought, times[i:])
                    gaps.setdefault(last, set()).add(sought)
            for at in times[:-1]:
                if at > last and self.created_after(share, at) is None:
                    self.unsaved_from[sought] = min(at, self.unsaved_from.get(sought, at))
        for at, some in sorted(gaps.items()):
            if snapshot := self.read(share, at):
                yield snapshot, some

    def find(self, wanted: Collection[Sought], base: Base) -> dict[Sought, Found]:
        """The result also has each partition. It lacks whatever has no later record."""
        wanted = {*wanted, *map(Sought, range(base.run.partitions))}
        since = self.began.get(base.run.cluster, 0)
        shares = [(share, run) for share, run in self.runs
                  if run.lineage == base.run.lineage and self.began[run.cluster] >= since
                  and (share.times()[-1] > base.time or share.name == self.live_share)]
        best: dict[Sought, Found] = {}
        for share, run in shares:
            if not self.adds_nothing(share, run, best) and (snapshot := self.newest_of(share)):
                self.offer(best, snapshot, wanted, base)
        missing = {sought for sought in wanted if not is_current(best, sought)}
        for share, _ in shares if missing else ():
            if share.times()[-1] > base.time:
                for snapshot, some in self.last_states(share, missing, base):
                    self.offer(best, snapshot, some, base)
        return best


def is_current(best: dict[Sought, Found], sought: Sought) -> bool:
    """Returns whether it was found in the newest record of its partition."""
    found = best.get(sought)
    newest = best.get(Sought(found.partition)) if found else None
    return found is not None and newest is not None and found.snapshot is newest.snapshot
