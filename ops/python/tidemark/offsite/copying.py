"""copying.py: makes a snapshot of the backup directory, and deletes the ones that it supersedes.

A snapshot is deleted only if it has the same cluster, node and origin as a new snapshot that is
proven to hold a complete and recent backup. The origin is a random id in the node's backup
directory. It is left out of the snapshots, so a directory that was lost or restored has a new one.
The newest snapshot of a series (series.py) always stays, because no later one has its backups.
"""
from __future__ import annotations

import os
import secrets
import time

from tidemark.admin import Admin, AdminError
from tidemark.backup.audit import audit_of
from tidemark.backup.expiry_clock import ExpiryClock
from tidemark.backup.vault import BAD, Run, Share, Vault, write_text
from tidemark.backup.words import DAY_SECONDS, time_text
from tidemark.machine import data_says, read, write_for_server
from tidemark.messages import Trouble, complain, counted, say
from tidemark.offsite.restic import Restic, Snapshot
from tidemark.offsite.series import find_series
from tidemark.offsite.verifying import VERIFIED_FILE, damage_in, needed_files
from tidemark.output import REPORTED, print_result

ORIGIN_FILE = "offsite-origin"
STATUS_FILE = "offsite"  # in the data directory: server/status/offsite_time.h
# The first exist while a restore reads a backup.
EXCLUDED = ["restore-*", ORIGIN_FILE + "*", VERIFIED_FILE + "*"]
RECENT_SECONDS = DAY_SECONDS


def data_directory(admin: Admin) -> str:
    """Returns an empty string if the server does not respond."""
    try:
        return os.path.dirname(str(admin.ask("GET", "/copy")["directory"]))
    except AdminError as e:
        say("warning: cannot query the server: %s" % e)
        return ""


def report_time(data: str, backup_time: int) -> None:
    """Records for the server the time of the newest complete backup that is off site."""
    try:
        write_for_server(data, STATUS_FILE, "%d\n" % backup_time)
    except OSError as e:
        say("warning: cannot record the time of the copy in %s: %s" % (data, e.strerror))


def choose_backup(vault: Vault, data: str) -> tuple[Share, Run, bool]:
    """Returns the newest backup of the node and True, or else the newest of any node and False."""
    vault.open()
    own = (data_says(data, "cluster"), data_says(data, "node")) if data else None
    found = [(share, run, (run.cluster, str(run.node)) == own) for share in vault.shares()
             if (run := share.newest()) is not None]
    if not found:
        raise Trouble("there is no backup in %s yet" % vault.path)
    return max(found, key=lambda backup: (backup[2], backup[1].time))


def origin_of(share: Share) -> str:
    path = os.path.join(share.path, ORIGIN_FILE)
    if not read(path):
        try:
            write_text(path, secrets.token_hex(8) + "\n", is_shared=True)
        except OSError as e:
            say("warning: old snapshots are kept, because %s cannot be written: %s"
                % (path, e.strerror))
    return read(path) or secrets.token_hex(8)


def flaw_of(share: Share, run: Run, sizes: dict[str, int]) -> str:
    """Describes why a snapshot with these files cannot restore the run, or returns ""."""
    audit, root = audit_of(share, run.time), os.path.dirname(share.path)
    needed = {share.file_path(content.file): content.size for content in run.files.values()}
    needed[share.run_path(run.time)] = 1
    for path, size in needed.items():
        name = os.path.relpath(path, root)
        if sizes.get(name, -1) < size or name + BAD in sizes:
            return "needs the file %s, which is missing or damaged" % name
    if audit is None:
        return "has not been verified"
    if not audit.is_complete():
        return "is incomplete"
    return "holds no partition" if run.missing >= run.partitions else ""


def prune(restic: Restic, new: str, tags: list[str], cutoff: float) -> int:
    """Returns how many snapshots were deleted."""
    def is_expired(s: Snapshot) -> bool:
        return s.time < cutoff and not s.id.startswith(new)
    expired = list(filter(is_expired, restic.snapshots()))
    own = [s for s in expired if set(tags) <= set(s.tags)]
    if own:
        heads = [series.snapshots[0] for series in find_series(restic)]
        own = [s for s in own if s not in heads]
    if own:
        restic.run("check", "--with-cache")  # finds data lost after its upload
    restic.forget(own)
    if len(expired) > len(own):
        say("keeping %s of other servers, directories, series or releases; see `ops/offsite list`"
            % counted(len(expired) - len(own), "old snapshot", "old snapshots"))
    return len(own)


def copy(env_file: str, vault: Vault, admin: Admin, keep_seconds: float) -> int:
    data = data_directory(admin)
    if data and not os.path.exists(os.path.join(data, STATUS_FILE)):
        report_time(data, 0)  # so that monitoring notices if no copy ever succeeds
    restic = Restic(env_file, is_locking=True)
    share, run, is_own = choose_backup(vault, data)
    tags = ["cluster=" + run.cluster, "node=%d" % run.node, "origin=" + origin_of(share)]
    try:
        needed, flaw = needed_files(vault), ""
    except Trouble as e:  # the rest is still worth a copy
        needed, flaw = {}, str(e)
    snapshot = restic.backup(vault.path, tags, EXCLUDED)
    say("copied the backups up to %s into the snapshot %s" % (time_text(run.time), snapshot[:8]))
    sizes = restic.sizes(snapshot)
    if lack := flaw_of(share, run, sizes):
        flaw = "the newest backup " + lack
    flaw = flaw or damage_in(restic, snapshot, sizes, needed, share)
    if is_own and not flaw:
        report_time(data, run.time)
    reason = ""
    if flaw:
        reason = flaw
    elif not is_own:
        reason = ("%s has no backup of this server" % vault.path if data
                  else "the server is not running")
    elif abs(time.time() - run.time) > RECENT_SECONDS:
        reason = "there is no backup of the last 24 hours"
    if reason:
        complain("no snapshots are deleted, because " + reason)
    removed = 0 if reason else prune(restic, snapshot, tags,
                                     ExpiryClock(admin).cutoff(keep_seconds))
    print_result({"snapshot": snapshot[:8], "time": run.time, "complete": not flaw,
                  "removed": removed}, REPORTED)
    return 1 if reason else 0
