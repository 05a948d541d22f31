"""taking.py: puts what is new of a node's data into the backup."""
from __future__ import annotations

import errno
import glob
import hashlib
import os
import secrets
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import BinaryIO, cast

from tidemark.admin import Json
from tidemark.backup import checksums, cold_stores
from tidemark.backup.abandoned import record_directory
from tidemark.backup.audit import Audit, files_hash, is_audited, save_audit
from tidemark.backup.cold_faults import store_doubt
from tidemark.backup.coverage import save_lacking
from tidemark.backup.expiry_clock import ExpiryClock
from tidemark.backup.node import Copy, File, copy_of
from tidemark.backup.retention import Expiry, expire
from tidemark.backup.unpack import remove_unclaimed
from tidemark.backup.vault import COMPRESSED_FILE, NEW, Content, Run, Share, Vault, write_text
from tidemark.backup.words import size_text
from tidemark.migrate.admin import Admin
from tidemark.messages import Trouble, say
from tidemark.progress import Progress

NO_STAMP = [0, 0]  # that of no file on the server


class Taking:
    """Puts what is new of a copy into a share."""

    def __init__(self, copy: Copy, share: Share) -> None:
        self.copy, self.share = copy, share
        self.progress = Progress("copying", 0, size_text)
        newest = share.newest()
        self.old = newest.files if newest is not None else {}
        self.unverified: dict[str, int] = {}  # by name, the offset up to which it is verified
        self.damaged: list[str] = []          # the names of which there is no intact copy
        self.replaced: list[str] = []         # those that come from the previous backup instead
        self.has_rejects = False              # some of the copies are not part of the run
        self.findings = checksums.Findings()  # of the files that the run finally has
        self.doubted = (checksums.overlap_of(self.old)
                        if newest is not None and is_audited(share, newest)
                        else dict.fromkeys(self.old, 0))

    def open(self, file: File) -> BinaryIO:
        return open(os.path.join(self.copy.path, file.name), "rb")

    def before(self, file: File) -> Content | None:
        """What the share has of it."""
        old = self.old.get(file.name)
        if (old is None or old.stamp != file.stamp
                or old.size > file.size or (old.size < file.size and not file.grows)):
            return None
        if not self.share.has(old):
            with self.open(file) as f:
                if not self.share.repair(f, old):
                    return None
            self.unverified[file.name] = 0
        elif file.name in self.doubted:
            self.unverified[file.name] = self.doubted[file.name]
        return Content(old.file, old.stamp, list(old.pieces))

    def copied(self, file: File) -> Content:
        """Copies a whole file, without overwriting an earlier copy that differs."""
        self.progress.add(file.size)
        with self.open(file) as f:
            if not file.grows:
                return self.share.put(f, file.size, file.stamp)
            name = name_of(file)
            if os.path.exists(self.share.file_path(name)):
                name = secrets.token_hex(len(name) // 2)
            content = Content(name, file.stamp, [])
            self.share.extend(f, file.size, content)
            return content

    def content(self, file: File, content: Content | None) -> Content:
        """`content`: what there is of it before."""
        if content is None:
            self.unverified[file.name] = 0
            content = self.copied(file)
        elif content.size < file.size:
            self.unverified.setdefault(file.name, content.size)
            self.progress.add(file.size - content.size)
            with self.open(file) as f:
                self.share.extend(f, file.size - content.size, content)
        if content.size != file.size:
            raise Trouble("the file %s became shorter while the backup was reading it" % file.name)
        return content

    def other_copy(self, file: File, bad: Content) -> Content | None:
        """Returns a second source for a damaged file: the previous backup if the file was just
        copied from the server, and otherwise the server."""
        old = self.old.get(file.name)
        if old is None:
            return None
        if old.file == bad.file:
            return self.copied(file)
        if old.stamp[0] != file.stamp[0] or old.size != file.size or not self.share.has(old):
            return None
        return Content(old.file, file.stamp, list(old.pieces))

    def patched(self, name: str, bad: Content | None) -> Content | None:
        """Returns a compressed file that is damaged or absent, with its gaps filled from the
        previous backup. The rest of that copy is left out, because the server may have erased it.
        """
        old = self.old.get(name)
        if old is None or not name.endswith(COMPRESSED_FILE) or not self.share.has(old):
            return None
        with tempfile.TemporaryFile(dir=self.share.files, prefix=NEW) as made:
            if bad is not None:
                with open(self.share.file_path(bad.file), "rb") as f:
                    shutil.copyfileobj(f, made)
            # After an error, the result fails its verification.
            with suppress(OSError), open(self.share.file_path(old.file), "rb") as f:
                for at, size in self.findings.gaps[name]:
                    made.seek(at)
                    made.write(os.pread(f.fileno(), size, at))
            size = made.seek(0, os.SEEK_END)
            made.seek(0)
            self.progress.done += size
            return self.share.put(cast(BinaryIO, made), size, NO_STAMP)

    def verify(self, files: dict[str, Content]) -> dict[str, str]:
        """Verifies the new data, and returns the verdicts of the files that did not pass."""
        progress = Progress("verifying", sum(files[name].size - offset for name, offset
                                             in self.unverified.items()), size_text)

        def on_read(size: int) -> None:
            progress.add(size)
            self.share.rest()
        with progress:
            self.findings = checksums.verify(self.share, files, self.unverified, on_read)
        verdicts = self.findings.files
        for name, verdict in verdicts.items():
            if verdict == checksums.INTACT:
                self.share.trust(files[name])
                del self.unverified[name]
        return {name: verdict for name, verdict in verdicts.items() if verdict != checksums.INTACT}

    def replace_if_intact(self, files: dict[str, Content],
                          others: dict[str, Content]) -> dict[str, str]:
        """Puts those of `others` into `files` that pass, and returns the result of verify()."""
        self.has_rejects = True
        self.unverified.update(dict.fromkeys(others, 0))
        verdicts = self.verify({**files, **others})
        files.update({name: other for name, other in others.items() if name not in verdicts})
        if others.keys() & verdicts.keys():  # the findings are of the rejected copies
            self.unverified = {name: at for name, at in self.unverified.items() if name in files}
            verdicts = self.verify(files)
        return verdicts

    def replace_damaged(self, listed: list[File], files: dict[str, Content]) -> None:
        """Verifies the new data, and replaces each damaged file for which an intact copy exists."""
        verdicts, first = self.verify(files), dict(files)
        others = {file.name: other for file in listed
                  if verdicts.get(file.name) == checksums.DAMAGED
                  and (other := self.other_copy(file, files[file.name])) is not None}
        if others:
            verdicts = self.replace_if_intact(files, others)
        reused = {name for name in others if files[name] is not first[name]
                  and first[name].file != self.old[name].file}
        others = {name: other for name in self.findings.gaps
                  if (other := self.patched(name, files.get(name))) is not None}
        if others:
            verdicts = self.replace_if_intact(files, others)
        reused |= {name for name in others if files.get(name) is others[name]}
        self.replaced = sorted(reused)
        for name in verdicts:
            self.share.distrust(files[name])  # so the next run copies and verifies it again
        self.damaged = sorted([name for name in verdicts if verdicts[name] == checksums.DAMAGED]
                              + self.findings.absent or verdicts)

    def run(self) -> Run:
        who = self.copy.identity()
        known = [(file, self.before(file)) for file in self.copy.files()]
        self.progress.total = sum(file.size - (old.size if old else 0) for file, old in known)
        with self.progress:
            files = {file.name: self.content(file, old) for file, old in known}
        self.replace_damaged([file for file, _ in known], files)
        return Run(self.copy.begun, self.copy.time, int(who["node"]), who["cluster"],
                   int(who["partitions"]), self.copy.uidvalidity, self.copy.after, files,
                   len(self.copy.state.lacking))


def name_of(file: File) -> str:
    """Under which something is kept that grows."""
    return hashlib.sha256(("%s %s" % (file.name, file.stamp)).encode()).hexdigest()


def share_name(who: Json) -> str:
    """`who` is the file `node`, or the page /cluster."""
    return "node%s-%s" % (who["node"], who["cluster"].split("-")[0])


def share_of(vault: Vault, copy: Copy) -> Share:
    share = vault.share(share_name(copy.identity()))
    for path in (share.path, share.runs, share.files):
        os.makedirs(path, exist_ok=True)
    return share


def clean(share: Share) -> None:
    """What runs that were broken off have left."""
    for path in glob.glob(os.path.join(glob.escape(share.files), NEW + "*")):
        with suppress(OSError):
            os.unlink(path)
    remove_unclaimed(share.path)
    if os.path.exists(share.unfinished):
        with suppress(Trouble):  # If a run is damaged, it is unknown which files are needed.
            share.sweep()
            os.unlink(share.unfinished)


@contextmanager
def adding_run(share: Share) -> Iterator[None]:
    """Deletes the copied files unless the block ends normally. After a kill, the next run does."""
    clean(share)
    write_text(share.unfinished, "")
    try:
        yield
        os.unlink(share.unfinished)
    finally:
        clean(share)


@dataclass
class Taken:
    run: Run
    share: Share
    new: int      # bytes
    expiry: Expiry
    near: bool    # on the disk where the mail is
    trouble: str  # of the server, or nothing
    audit: Audit
    replaced: list[str]  # as in Taking


def add(vault: Vault, copy: Copy, keep: float, rest: Callable[[], None]) -> Taken:
    share = share_of(vault, copy)
    share.rest = rest
    with share.locked(True):
        with adding_run(share):
            taking = Taking(copy, share)
            run = taking.run()
            time.sleep(min(max(run.time - time.time(), 0), 1))  # its name is a moment that is over
            share.put_before(run.time)
            outdated = [{"partition": p, "outdated": True} for p in copy.state.damaged]
            audit = Audit(files_hash(run), taking.damaged, taking.findings.missing + outdated,
                          taking.findings.is_audited,
                          store_doubt(copy.admin) if cold_stores.FILE in run.files else "")
            save_audit(share, run.time, audit)
            save_lacking(share, run.time, copy.state.lacking)
            share.add(run)
        record_directory(os.path.dirname(copy.path), vault)
        # What is damaged now may be whole in the old ones.
        may_expire = keep and not copy.state.trouble and audit.names_all_losses()
        expiry = expire(share, keep, ExpiryClock(copy.admin)) if may_expire else Expiry()
        if taking.damaged or taking.has_rejects:
            with suppress(Trouble):
                share.sweep()  # deletes the copies that were damaged
        copy.taken(share.name_of(run.time), share.times()[0], audit.is_complete())
        near = os.stat(share.path).st_dev == os.stat(copy.path).st_dev
    return Taken(run, share, int(taking.progress.done), expiry, near, copy.state.trouble, audit,
                 taking.replaced)


def take(vault: Vault, admin: Admin, keep: float,
         rest: Callable[[], None] = lambda: None) -> Taken:
    """`keep`: seconds after which a run goes; 0: never. `rest`: Writing."""
    vault.make()
    try:
        with copy_of(admin) as copy:
            return add(vault, copy, keep, rest)
    except OSError as e:
        if e.errno in (errno.ENOSPC, errno.EDQUOT):
            raise Trouble("no space is left in the backup directory %s; earlier backups are not "
                          "affected" % vault.path) from e
        raise


def catch_up(vaults: list[Vault], admin: Admin) -> None:
    """Adds the changes since the last run, if that is possible from here. It never makes the first
    backup of a cluster's node, which would copy all mail once more and never expire."""
    try:
        report = admin.get("/cluster")
        own = [vault for vault in vaults if vault.share(share_name(report)).times()]
        if own or sum(node["state"] != "removed" for node in report.get("nodes", [])) <= 1:
            take((own or vaults)[0], admin, 0)
        else:
            say("changes since the last backup are not included, because node %d makes no backups "
                "there" % report["node"])
    except (Trouble, OSError) as e:
        say("changes since the last backup are not included, because a new backup failed: %s" % e)
