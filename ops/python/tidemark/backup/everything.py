"""everything.py: all accounts and mail as a new data directory.

One node's backup is enough if it had every partition. With more nodes than copies none has: then
the newest one becomes the data directory, and takes over what the others have alone, or later
(storage/backup/merge.h). So a cluster comes back whatever its size was, and on as many nodes as
one likes.
"""
from __future__ import annotations

import argparse
import json
import os
import pwd
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import takewhile

from tidemark.admin import Json
from tidemark.backup import checksums, cold_stores
from tidemark.backup.audit import lack_text, missing_lines, outdated_partitions
from tidemark.backup.carrying import carry_into_data, warn_of_old_access
from tidemark.backup.choose import newest_before
from tidemark.backup.cold_audit import PackAudit, audit_packs
from tidemark.backup.coverage import (SUBSTITUTE_SECONDS, covered_by, lacking_in, lost_after_run,
                                      substitutes_for)
from tidemark.backup.later import Later
from tidemark.backup.positions import may_have_been_cut_off
from tidemark.backup.private_server import configured, die_with_parent, offline
from tidemark.backup.saved import settings_in
from tidemark.backup.unfinished import clear, whole_or_nothing
from tidemark.backup.unpack import UNCHANGED, Wanted, unpack, unpacked
from tidemark.backup.vault import BODY_FILES, Damaged, Run, Share, Vaults
from tidemark.backup.words import size_text, time_text
from tidemark.machine import data_says, stored_bytes
from tidemark.messages import Trouble, command_of, say
from tidemark.output import REPORTED, print_result
from tidemark.progress import Progress

USER = "tidemark"  # the server's, where it is installed
MARGIN = 1 << 20   # how far the server passes over UIDVALIDITYs after a restore (LOSS_MARGIN)
COPIES = 3         # of each partition, if the cluster did not say
PARTITIONS_SHOWN = 10
SITE_RETIRED = 2   # SitePhase in proto/row.proto


# ---- the directory ----

def owner_of() -> tuple[int, int]:
    """Who is to own a new data directory: for root the server's user, if there is one."""
    if os.geteuid() == 0:
        try:
            user = pwd.getpwnam(USER)
            return user.pw_uid, user.pw_gid
        except KeyError:
            pass
    return os.geteuid(), os.getegid()


def give(path: str, owner: tuple[int, int]) -> None:
    for folder, _, names in os.walk(path):
        os.chown(folder, *owner)
        for name in names:
            os.chown(os.path.join(folder, name), *owner)


# ---- which backups ----

@dataclass
class Part:
    """What one node had."""
    share: Share
    run: Run
    is_substitute: bool = False  # for the partitions that the node's later run lacks

    @property
    def size(self) -> int:
        return sum(content.size for content in self.run.files.values())


def known_nodes(part: Part) -> tuple[int, dict[int, str]]:
    """How many copies there were to be, and the cluster's nodes with their addresses."""
    copies, nodes = COPIES, {}
    content = part.run.files.get("nodes")
    text = b"".join(part.share.read(content)).decode() if content else ""
    for line in text.splitlines():
        first, _, value = line.partition(" ")
        if first == "copies":
            copies = int(value)
        elif first.isdigit() and (row := json.loads(value)).get("state") != "removed":
            nodes[int(first)] = str(row.get("address", "")).rpartition(":")[0]
    return copies, nodes


def suppliers_of(parts: list[Part]) -> tuple[list[Part], set[int]]:
    """Returns the parts that have the newest current replica of some partition, and the partitions
    of which none is known to have one."""
    wanted, suppliers = set(range(parts[0].run.partitions)), []
    for part in sorted(parts, key=lambda part: -part.run.time):
        if some := covered_by(part.share, part.run.time, wanted):
            suppliers.append(part)
            wanted -= some
    return suppliers, wanted


def gap_in(parts: list[Part]) -> str:
    """Describes what these backups may lack, or returns an empty string. While a node's backups
    are absent, an old backup is no substitute for them."""
    newest = parts[0].run
    copies, nodes = known_nodes(parts[0])
    away = nodes.keys() - {part.run.node for part in parts}
    if away:
        parts = [part for part in parts if part.run.time >= newest.time - SUBSTITUTE_SECONDS]
    _, uncovered = suppliers_of(parts)
    if not uncovered:
        return ""
    names = ", ".join("%d%s" % (node, " (%s)" % nodes[node] if nodes[node] else "")
                      for node in sorted(away))
    where = "may exist only in the missing backups of these nodes: " + names
    if all(lacking_in(part.share, part.run.time) is not None for part in parts):
        return "the accounts in %d of %d partitions (%s) %s" % (
            len(uncovered), newest.partitions, partitions_text(uncovered),
            where if away else "were not current on any node when it was backed up")
    # Only numbers are known. A node that should have had all partitions was still copying some.
    held = sum(newest.partitions - part.run.missing for part in parts)
    is_doubtful = len(away) >= copies or len(nodes) <= copies or held < newest.partitions
    return "some accounts " + where if away and is_doubtful else ""


def partitions_text(partitions: set[int]) -> str:
    shown = ", ".join(map(str, sorted(partitions)[:PARTITIONS_SHOWN]))
    return shown + ", ..." * (len(partitions) > PARTITIONS_SHOWN)


def installations_of(parts: list[Part]) -> list[Part]:
    """Returns the first part of each lineage."""
    first: dict[str, Part] = {}
    for part in parts:
        first.setdefault(part.run.lineage, part)
    return list(first.values())


def successors_of(newest: Part, parts: list[Part]) -> list[Part]:
    """Returns the backups of the installation's clusters that began later than that of `newest`.
    The old site of a standby that has taken over may still be making backups."""
    def began(cluster: str) -> int:
        return min((at for p in parts if p.run.cluster == cluster for at in p.share.times()),
                   default=0)
    return [p for p in parts if p.run.lineage == newest.run.lineage
            and began(p.run.cluster) > began(newest.run.cluster)]


def choose_cluster(parts: list[Part], wanted: str, has_time: bool) -> Run:
    """Returns the newest run of the cluster to restore. A reinstalled server, or one that started
    without its disk, is another installation, and its empty backups are the newest."""
    matching = installations_of([p for p in parts if p.run.cluster.startswith(wanted.lower())])
    successors = [] if wanted else successors_of(parts[0], parts)
    if (len(matching) == 1 and not successors) or (has_time and not wanted):
        for part in successors[:1]:
            say("warning: this backup may be of a retired site; for the newer site, restore again "
                "with --cluster " + part.run.cluster[:8])
        return matching[0].run
    for part in installations_of(parts) + successors:
        say("--cluster %s: the newest backup is from %s, and has %s (%s)" % (
            part.run.cluster[:8], time_text(part.run.time), size_text(part.size), part.share.path))
    if not matching:
        raise Trouble("there is no backup of the cluster '%s'%s; choose one of those above"
                      % (wanted, " from that time" * has_time))
    if successors:
        raise Trouble("two sites of this installation were backed up in the same period, and the "
                      "newest backup may be of a retired one; choose one with --cluster")
    raise Trouble("there are backups of several installations, and the newest may be of an empty, "
                  "reinstalled server; choose one with --cluster")


def parts_at(vaults: Vaults, moment: float, cluster: str) -> list[Part]:
    """Returns the backups of one cluster, the newest first and substitutes last; only one, if it
    has all partitions."""
    parts = [Part(share, share.run(at)) for at, share in newest_before(vaults, moment)]
    chosen = choose_cluster(parts, cluster, moment != float("inf"))
    for part in installations_of(parts):
        is_same = part.run.lineage == chosen.lineage
        if part.run.cluster != chosen.cluster and (is_same or not cluster):
            say("warning: %s has a backup (%s, %s) of %s, which is not used. If that is the one "
                "you need, restore again with --cluster %s"
                % (part.share.path, time_text(part.run.time), size_text(part.size),
                   "a later state of this installation" if is_same else "another installation",
                   part.run.cluster[:8]))
    parts = [part for part in parts if part.run.cluster == chosen.cluster]
    runs = [(part.run.time, part.share) for part in parts]
    first = Wanted(parts[0].share, chosen, moment)
    if chosen.missing or lost_after_run(first) or may_have_been_cut_off(first, runs[1:]):
        return parts + [Part(share, share.run(at), is_substitute=True)
                        for at, share in substitutes_for(chosen, runs)]
    return parts[:1]


# ---- one out of several ----

Place = tuple[int, int]  # in the log of a partition: version and number
UNKNOWN = (0, 1)         # of what cannot be read: anything is better than nothing


@dataclass
class Merging:
    """`work` becomes a data directory with what all nodes had."""
    program: str
    moment: float
    work: str
    progress: Progress
    reached: list[int] = field(default_factory=list)             # of those that gave something
    damaged: list[Part] = field(default_factory=list)
    best: dict[int, Place] = field(default_factory=dict)  # the furthest state of a partition,
    have: dict[int, Place] = field(default_factory=dict)  # and the one that is here

    def all(self, parts: list[Part]) -> None:
        suppliers, _ = suppliers_of(parts)
        for part in parts:
            try:
                if self.reached:
                    self.add(part, part in suppliers)
                else:  # the last candidate has to serve even if its tables are damaged
                    self.begin(part, UNCHANGED if part is parts[-1] else BODY_FILES)
            except Damaged as e:
                say("%s; skipping the backup of node %d" % (e, part.run.node))
                self.damaged.append(part)
        if not self.reached:
            raise Trouble("cannot restore: the backups of all nodes are damaged")

    def begin(self, part: Part, salvages: tuple[str, ...]) -> None:
        clear(self.work)  # what a damaged one has left
        with part.share.locked(False):
            wanted = Wanted(part.share, part.run, self.moment, salvages=salvages)
            self.reached.append(unpack(wanted, self.work, False, self.program, self.progress.add))

    def add(self, part: Part, is_supplier: bool) -> None:
        """Its files are copied, or linked, and then read. A supplier's time counts even if nothing
        is taken from it, because no later state is known to be current."""
        end = self.progress.done + part.size
        with unpacked(self.program, Wanted(part.share, part.run, self.moment), self.progress.add,
                      self.work) as (folder, reached):
            taken, each = 0, part.size / part.run.partitions
            self.progress.at(max(end, self.progress.done))
            for what, partition, here, there in self.merge(folder):
                self.have[partition] = here
                self.best[partition] = max(self.best.get(partition, here), there)
                taken += what == "taken"
                self.progress.add(each)
        if taken or is_supplier:
            self.reached.append(part.run.time if part.is_substitute else reached)

    def merge(self, folder: str) -> Iterator[tuple[str, int, Place, Place]]:
        """What became of each partition, and how far it is here and there."""
        with configured(self.work) as config, subprocess.Popen(
                [self.program, "--config", config, "--merge", folder], text=True,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                preexec_fn=die_with_parent) as p:
            assert p.stdout is not None and p.stderr is not None
            for line in p.stdout:
                what, *numbers = line.split()
                partition, *places = map(int, numbers)
                there = (places[2], places[3]) if what != "unreadable" or places[3] else UNKNOWN
                yield what, partition, (places[0], places[1]), there
            said = p.stderr.read().strip()
        if p.returncode != 0:
            raise Trouble(said or "merging the backups failed with exit code %d" % p.returncode)

    def warn_of_early_ends(self, parts: list[Part]) -> None:
        """Also counts the time of the run for the partitions that no node is known to have kept."""
        good = [part for part in parts if part not in self.damaged and not part.is_substitute]
        lost = [lost_after_run(Wanted(part.share, part.run, self.moment)) for part in good]
        doubtful: set[int] = set().union(*lost)
        for part, own in zip(good, lost):
            doubtful -= covered_by(part.share, part.run.time, doubtful - own)
        if doubtful:
            self.reached.append(min(part.run.time for part, own in zip(good, lost)
                                    if own & doubtful))
            say("warning: accounts in %d of %d partitions (%s) may lack changes after %s, because "
                "their node had no current replica at its next backup"
                % (len(doubtful), parts[0].run.partitions, partitions_text(doubtful),
                   time_text(self.reached[-1])))

    def problems(self, parts: list[Part]) -> list[str]:
        """What did not come."""
        behind = [p for p, place in self.best.items() if self.have[p] < place]
        found = []
        if behind:
            found.append("accounts in %d of %d partitions (%s) were restored from an older backup "
                         "or are missing, because the newest backup is damaged"
                         % (len(behind), parts[0].run.partitions, partitions_text(set(behind))))
        good = [part for part in parts if part not in self.damaged]
        if (parts[0].run.missing or good[0].run.missing) and (gap := gap_in(good)):
            found.append("the restore is incomplete: " + gap)
        if len(parts) == 1 and (outdated := outdated_partitions(parts[0].share, parts[0].run.time)):
            found.append("the node lacked acknowledged changes in %d of %d partitions when it was "
                         "backed up; restore another node's backup, if you have one"
                         % (len(outdated), parts[0].run.partitions))
        return found


# ---- all of it ----

def finish(program: str, work: str, parts: list[Part]) -> None:
    """Each mailbox gets a new UIDVALIDITY at the next start, above all that ever were."""
    floor = max(part.share.floor() for part in parts)
    offline(program, work, "--restored", "--uidvalidity-above", str(max(floor, 1)),
            *["--whole"] * any(part.run.missing for part in parts))
    for part in parts:
        part.share.raise_floor(max(floor, int(time.time())) + 2 * MARGIN)


def read_back(program: str, work: str) -> tuple[list[Json], list[str]]:
    """Reads each restored message, and returns the unreadable ones and the problems."""
    with Progress("verifying", stored_bytes(work), size_text) as progress:
        findings = checksums.read_all(program, work, progress.add)
    problems = ["not restored: " + line for line in missing_lines(findings.missing)]
    problems += ["the backup lacks the file " + name for name in findings.absent]
    problems += ["%s is damaged; run `%s --now` after the start" % (name, command_of("scrub"))
                 for name, verdict in findings.files.items() if verdict == checksums.DAMAGED]
    if not findings.is_audited:
        problems.append("the restored messages could not be read back")
    return findings.missing, problems


def verify_cold_mail(program: str, path: str, run: Run) -> PackAudit:
    cold = cold_stores.stores_of_directory(path)
    if cold.stores:
        cold_stores.warn_if_expired(cold, run)
        say("old message bodies are in the object store, so the server needs the original's `cold` "
            "section and its credentials. Set `read-only: true` in it for a rehearsal. It was:\n"
            + cold.section_text())
    if not os.path.exists(os.path.join(path, cold_stores.FILE)):
        return PackAudit()
    packs = audit_packs(program, path, cold)
    packs.explain()
    return packs


def is_of_retired_site(program: str, work: str) -> bool:
    """Reads only the first partition. The row of another cluster is void (StandbyRow)."""
    with suppress(Trouble):
        for line in takewhile(lambda line: not line.get("partition"), settings_in(program, work)):
            if row := line.get("row", {}).get("standby"):
                return bool(row["phase"] == SITE_RETIRED
                            and row["cluster"] == data_says(work, "cluster"))
    return False


def restore_all(vaults: Vaults, moment: float, options: argparse.Namespace) -> int:
    parts, path = parts_at(vaults, moment, options.cluster or ""), os.path.abspath(options.to)
    program = options.program
    if parts[0].run.missing and not options.incomplete and (gap := gap_in(parts)):
        raise Trouble("%s. Add the directories of other nodes (--from DIR), choose an earlier "
                      "backup (--at), or restore without those accounts (--incomplete)" % gap)
    if len(parts) > 1:
        say("merging %d backups" % len(parts))
    with whole_or_nothing(path) as work:
        total = 2 * sum(part.size for part in parts) - parts[0].size
        with Progress("restoring", total, size_text) as progress:
            merging = Merging(program, moment, work, progress)
            merging.all(parts)
        finish(program, work, parts)
        carried = carry_into_data(Later(program, [] if options.old_access else vaults.shares()),
                                  parts[0].run, max(merging.reached), work)
        missing, unreadable = read_back(program, work)
        is_retired = is_of_retired_site(program, work)
        owner, size = owner_of(), stored_bytes(work)
        give(work, owner)
        os.chown(path, *owner)
    merging.warn_of_early_ends(parts)
    reached, problems = merging.reached, merging.problems(parts) + unreadable
    say("%s now contains the data as of %s%s. Its size is %s. You can start a server with this "
        "data directory"
        % (path, time_text(max(reached)),
           " (for some accounts, as of %s)" % time_text(min(reached))
           if min(reached) < max(reached) else "", size_text(size)))
    if options.old_access:
        warn_of_old_access()
    carried.report()
    if is_retired:
        say("warning: this backup is of a retired site, so the server will refuse logins and defer "
            "mail. If no other site has taken over, run `%s resume --force` after the start"
            % command_of("standby"))
    packs = verify_cold_mail(program, path, parts[-1].run)
    problems += packs.problems()
    for problem in problems:
        say(problem)
    if missing:
        say("the restore lacks %s. If another backup has them, start the server and run `%s "
            "ACCOUNT --heal`" % (lack_text(missing), command_of("restore")))
    print_result(json.dumps({
        "time": max(reached), "data": path, "bytes": size,
        "nodes": sum(not part.is_substitute for part in parts), "problems": problems,
        "missing": missing, "missing_packs": packs.missing,
        "packs_verified": packs.is_complete(), **carried.result()}), REPORTED)
    return 1 if problems else 0
