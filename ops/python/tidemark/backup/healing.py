"""healing.py: heals the unreadable messages of an account in place, from any backup that has them.

A body never changes, so the time of the backup does not matter. The chunks go from a private server
on the backup to the running one (server/admin/routes/chunk_routes.h). A message counts as healed
only when IMAP has delivered the same bytes again.
"""
from __future__ import annotations

import base64
import hashlib
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, field

from tidemark.admin import AdminError, NoAnswer, path_part
from tidemark.backup.back import Known
from tidemark.backup.checksums import ABSENT, DAMAGED, INTACT, PACKED, find_bodies
from tidemark.backup.identity import identity_of, name_in_backup
from tidemark.backup.session import Server, Session
from tidemark.backup.unpack import Wanted, later_changes, past
from tidemark.backup.vault import Share, Vaults
from tidemark.backup.words import counted, time_text
from tidemark.imap import set_text
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import Admin

RETRY_SECONDS = 90  # covers the election of a new leader
PAUSE_SECONDS = 0.5
DISK_FULL_TEXT = "the disk is full"  # in a refusal of the admin port

Copies = list[tuple[str, int]]  # folders and UIDs


@dataclass
class Unreadable:
    """The messages that share one body."""
    copies: Copies = field(default_factory=list)
    why: str = "no backup has an intact copy"


def find_unreadable(now: Session, folders: dict[str, list[Known]],
                    lost: set[tuple[str, int]]) -> dict[str, Unreadable]:
    """Reads each body once, and returns the unreadable ones by EMAILID. The folders and UIDs in
    `lost` count as unreadable even if a cache still has them."""
    is_readable = {m.emailid: False for name, some in folders.items() for m in some
                   if (name, m.uid) in lost}
    found: dict[str, Unreadable] = {}
    for name, some in folders.items():
        box = now.open(name)
        new = {m.emailid: m.uid for m in some if m.emailid not in is_readable}
        for _ in box.messages(sorted(new.values())):
            pass
        box.check_structures(sorted(new.values()))
        is_readable.update((emailid, uid not in box.faults) for emailid, uid in new.items())
        for m in some:
            if not is_readable[m.emailid]:
                found.setdefault(m.emailid, Unreadable()).copies.append((name, m.uid))
    return found


def chunk_path(account: str, emailid: str, n: int) -> str:
    return "/chunks/%s/%s-%d" % (path_part(account), emailid, n)


class Healing:
    def __init__(self, program: str, here: Server, account: str) -> None:
        self.program, self.here, self.account = program, here, account
        self.unreadable: dict[str, Unreadable] = {}  # by EMAILID
        self.healed: Copies = []
        self.tried_packs: set[tuple[str, str]] = set()
        self.lacks_room = False

    def put_chunk(self, path: str, size: int, content: str) -> None:
        end = time.monotonic() + RETRY_SECONDS
        while True:
            try:
                self.here.admin.ask("PUT", path, {"size": size, "content": content})
                return
            except AdminError as e:
                self.lacks_room = DISK_FULL_TEXT in str(e)
                may_pass = (e.status == 503 and not self.lacks_room) or isinstance(e, NoAnswer)
                if not may_pass or time.monotonic() > end:
                    raise
            time.sleep(PAUSE_SECONDS)

    def transfer(self, backup: Admin, name: str, emailid: str) -> bytes | None:
        """Returns the SHA-256 of the body, or None if the backup cannot deliver all of it."""
        sha, done, n, count = hashlib.sha256(), 0, 0, 1
        while n < count:
            try:
                chunk = backup.get(chunk_path(name, emailid, n))
            except AdminError:
                return None
            if chunk["content"] is None:
                return None
            self.put_chunk(chunk_path(self.account, emailid, n), chunk["size"], chunk["content"])
            if done < chunk["size"]:
                data = base64.b64decode(chunk["content"])
                sha.update(data)
                done += len(data)
            n, count = n + 1, chunk["chunks"]
        return sha.digest()

    def reads_back(self, now: Session, copy: tuple[str, int], digest: bytes) -> bool:
        box, uids = now.open(copy[0]), [copy[1]]
        digests = [hashlib.sha256(message.body).digest() for message in box.messages(uids)]
        return digests == [digest] and not box.structure_fault(uids)

    def from_server(self, there: Admin, name: str, now: Session, emailids: list[str]) -> None:
        """Heals from a private server, where the account is called `name`."""
        for emailid in emailids:
            lost = self.unreadable[emailid]
            try:
                digest = self.transfer(there, name, emailid)
            except AdminError as e:
                lost.why = "the server did not accept the backup's copy: %s" % e
                if self.lacks_room:
                    break
                continue
            if digest is not None and self.reads_back(now, lost.copies[0], digest):
                self.healed += self.unreadable.pop(emailid).copies
            elif digest is not None:
                lost.why = "the backup's copy was stored, but could not be read back"

    def from_backup(self, wanted: Wanted, emailids: list[str]) -> None:
        before = len(self.healed)
        with past(self.program, wanted, self.here.admin) as (there, reached), closing(
                self.here.account(self.account)) as now:
            name = name_in_backup(there.admin, self.account,
                                  identity_of(self.here.admin, self.account))
            self.from_server(there.admin, name, now, emailids)
        if len(self.healed) > before:
            say("%s: healed %s in place from the backup of %s" % (
                self.account, counted(len(self.healed) - before, "message", "messages"),
                time_text(reached)))

    def is_promising(self, emailid: str, verdict: str) -> bool:
        """An earlier pack of a body may outlive the one that is lost."""
        if not verdict.startswith(PACKED):
            return verdict == INTACT
        is_new = (emailid, verdict) not in self.tried_packs
        self.tried_packs.add((emailid, verdict))
        return is_new

    def sources(self, share: Share, moment: float) -> Iterator[tuple[Wanted, list[str]]]:
        """Yields the backups that are worth opening, that of `moment` first, and then all from
        the newest. A message that was lost before its first backup may still be in the changes that
        lead to that backup."""
        times = share.whole_times()
        partition = self.here.admin.partition(self.account, share.run(times[-1]).partitions)
        later: dict[str, str] = {}
        for at in [at for at in times if at <= moment < times[-1]][-1:] + times[::-1]:
            if partition is None or not self.unreadable or self.lacks_room:
                return
            with share.locked(False):
                verdicts = {emailid: verdict for (_, emailid), verdict in find_bodies(
                    share, at, [(partition, emailid) for emailid in self.unreadable]).items()}
            if stored := [e for e, verdict in verdicts.items() if self.is_promising(e, verdict)]:
                yield Wanted(share, share.run(at), at), stored
            logged = [e for e in self.unreadable
                      if verdicts[e] == ABSENT and later.get(e, "").startswith((DAMAGED, PACKED))]
            if logged and later_changes(share, share.run(at)) is not None:
                yield Wanted(share, share.run(at), float("inf"), partition), logged
            later = verdicts

    def explain(self, emailids: list[str], why: str) -> None:
        for emailid in self.unreadable.keys() & emailids:
            self.unreadable[emailid].why = why

    def refresh_cold_status(self) -> None:
        """Otherwise a pack that is no longer needed is reported until its next inspection."""
        with suppress(AdminError):
            if any(n["problems"] for n in self.here.admin.get("/cold")["nodes"]):
                self.here.admin.post("/cold/check", {})

    def heal(self, vaults: Vaults, unreadable: dict[str, Unreadable], moment: float) -> None:
        self.unreadable = unreadable
        for share in vaults.shares() if unreadable else ():
            try:
                for wanted, emailids in self.sources(share, moment):
                    try:
                        self.from_backup(wanted, emailids)
                    except Trouble as e:
                        say("skipping the backup of %s: %s" % (time_text(wanted.run.time), e))
                        self.explain(emailids, "a backup that may have it cannot be opened: %s" % e)
            except Trouble as e:
                say("skipping the backups in %s: %s" % (share.path, e))
        if self.lacks_room:
            self.explain(list(self.unreadable), "the server's disk is full; free some space, and "
                                                "repeat the command")
        if self.healed:
            self.refresh_cold_status()

    def problems(self) -> list[str]:
        """Names the messages that are still unreadable."""
        groups: dict[tuple[str, str], list[int]] = {}
        for lost in self.unreadable.values():
            for folder, uid in lost.copies:
                groups.setdefault((folder, lost.why), []).append(uid)
        return ["folder %s, UID %s: unreadable and not healed, because %s"
                % (folder, set_text(sorted(uids)), why) for (folder, why), uids in groups.items()]
