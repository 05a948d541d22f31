"""verbs.py: the verbs of ops/offsite."""
from __future__ import annotations

import os
import sys
import tempfile

from tidemark import admin
from tidemark.backup.commands import Run, main
from tidemark.backup.vault import Vault, sync_directory
from tidemark.backup.words import retention_of, size_text, time_text
from tidemark.cli.parser import Given
from tidemark.messages import Trouble, Usage, complain, counted, say
from tidemark.offsite.copying import copy
from tidemark.offsite.restic import Restic
from tidemark.offsite.series import Series, describe, find_series
from tidemark.offsite.verifying import Needed, is_damaged_here
from tidemark.output import REPORTED, confirm_deletion, print_result
from tidemark.terminal import Terminal, clean

COLUMNS = ["CLUSTER", "NODE", "HOST", "OLDEST BACKUP", "NEWEST BACKUP", "SIZE", "SNAPSHOT",
           "SNAPSHOTS", "LEGACY", "PROBLEM"]


def show(restic: Restic, series: list[Series]) -> None:
    facts = [describe(restic, s) for s in series]
    terminal = Terminal(sys.stderr)
    if facts:
        terminal.show(terminal.table(COLUMNS, [
            [f["cluster"], str(f["node"]), clean(f["host"]), time_text(f["first"]),
             time_text(f["time"]), size_text(f["bytes"]), f["snapshot"], str(f["snapshots"]),
             str(f["legacy"] or ""), f["flaw"]] for f in facts]))
    print_result({"series": facts}, REPORTED)


def list_series(restic: Restic) -> int:
    series = find_series(restic)
    show(restic, series)
    if not series:
        raise Trouble("the repository has no backup")
    return 0


def fetch(restic: Restic, series: Series, vault: Vault) -> bool:
    """Restores a node's directory. Returns whether its newest backup is intact."""
    share = vault.share(series.share)
    with tempfile.TemporaryDirectory(prefix="restore-", dir=vault.path) as partial:
        restic.run("restore", "--no-lock", series.snapshots[0].id, "--target", partial,
                   "--include", "/" + series.share)
        os.rename(os.path.join(partial, series.share), share.path)
    sync_directory(vault.path)
    at = share.times()[-1]
    if not any(is_damaged_here(Needed(share, c)) for c in share.run(at).files.values()):
        return True
    complain("node %d: files of the backup of %s are missing or damaged; run `ops/backup --check "
             "--to %s`, or restore an earlier snapshot (%s) into a new directory with --snapshot"
             % (series.node, time_text(at), vault.path,
                ", ".join(s.short_id for s in series.snapshots[1:]) or "if there is one"))
    return False


def restore(restic: Restic, vault: Vault, cluster: str, snapshot: str) -> int:
    series = [s for s in find_series(restic, snapshot) if s.cluster.startswith(cluster[:8])]
    if not series:
        raise Trouble("there is no such backup in the repository; see `ops/offsite list`")
    show(restic, series)
    if len({s.cluster for s in series}) > 1:
        raise Trouble("the repository has backups of several clusters, and the newest may be of "
                      "an empty, reinstalled server; choose one with --cluster")
    if len({s.share for s in series}) < len(series):
        raise Trouble("the repository has several series of one node, and the newest may be of "
                      "an empty, reinstalled server; choose one with --snapshot")
    vault.make()
    present = {share.name for share in vault.shares()}
    if any(not name.endswith("-" + series[0].cluster) for name in present):
        raise Trouble("%s has backups of another cluster; choose a new directory" % vault.path)
    is_whole = True
    for s in series:
        if s.share in present:
            complain("node %d was not restored, because %s already has backups of it"
                     % (s.node, vault.path))
        is_whole &= s.share not in present and fetch(restic, s, vault)
    if is_whole:
        say("fetched the backups of %s; continue with `ops/restore --from %s --to DIR`"
            % (counted(len(series), "node", "nodes"), vault.path))
    return 0 if is_whole else 1


def forget(restic: Restic, newest: str, is_forced: bool, is_confirmed: bool) -> int:
    """Deletes the series with this newest snapshot, or without one the legacy snapshots."""
    series = find_series(restic)
    if newest:
        ids = {snapshot.id for s in series if s.snapshots[0].id.startswith(newest)
               for snapshot in s.snapshots}
        if not ids:
            raise Trouble("no series ends with the snapshot %s; see `ops/offsite list`" % newest)
    chosen = [s for s in restic.snapshots() if (s.id in ids if newest else s.is_legacy)]
    lost = [s for s in series if s.snapshots[0] in chosen]
    if lost and not is_forced:
        show(restic, lost)
        raise Trouble("no other snapshot has the backups above, which may hold the only keys of "
                      "an object store; pass --force to delete them")
    amount = counted(len(chosen), "snapshot", "snapshots")
    confirm_deletion(is_confirmed or not chosen, lambda: "Delete %s?" % amount)
    restic.forget(chosen)
    say("deleted " + amount)
    print_result({"removed": len(chosen)}, REPORTED)
    return 0


def run_init(given: Given) -> int:
    Restic(given.env, is_new=True).run("init")
    print_result({"done": "created"}, "Created the repository.")
    return 0


def run_copy(given: Given) -> int:
    return copy(given.env, Vault(given.source), admin.Admin(given.admin),
                retention_of(given.keep) or float("inf"))


def run_list(given: Given) -> int:
    return list_series(Restic(given.env))


def run_restore(given: Given) -> int:
    return restore(Restic(given.env), Vault(given.to), given.cluster, given.snapshot)


def run_forget(given: Given) -> int:
    if given.legacy == bool(given.series):
        raise Usage("forget needs either --legacy or --series")
    return forget(Restic(given.env), given.series, given.force, given.yes)


def call(verb: Run, given: Given) -> int:
    os.umask(0o077)
    return main(lambda: verb(given), "you can run the command again")
