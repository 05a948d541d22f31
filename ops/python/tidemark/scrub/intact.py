"""intact.py: finds the newest backup that has an intact copy of what a node cannot read.

A backup may have been made after the damage, so each candidate is opened and read.
"""
from __future__ import annotations

from contextlib import closing, suppress

from tidemark.admin import AdminError, Json
from tidemark.backup.audit import audit_of
from tidemark.backup.identity import find_identity, identity_of
from tidemark.backup.unpack import Wanted, past
from tidemark.backup.vault import Share, Vault
from tidemark.imap import Lost, Refused
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import Admin
from tidemark.migrate.here import Here
from tidemark.migrate.tidemark import Tidemark, wire_name

OPENED_MAX = 12


def candidates(vault: Vault, affected: list[Json]) -> list[tuple[int, Share]]:
    """Returns the newest backups, and older ones at doubling distances, down to the oldest. It
    skips those whose audits list all affected messages as missing."""
    try:
        vault.open()
    except Trouble:
        return []
    bodies = {(item["partition"], item.get("id", "")) for item in affected}
    runs = sorted(((at, share) for share in vault.shares() for at in share.whole_times()
                   if (audit := audit_of(share, at)) is None or bodies - audit.bodies()),
                  key=lambda run: -run[0])
    chosen = {min(2 ** i - 1, len(runs) - 1) for i in range(OPENED_MAX - 1)} | {2, len(runs) - 1}
    return [run for i, run in enumerate(runs) if i in chosen]


def is_readable(then: Tidemark, mailbox: str, item: Json) -> bool:
    """Returns whether the mailbox has the item, and can deliver it."""
    then.imap.ask(b"EXAMINE " + wire_name(mailbox))
    if "uid" not in item:
        return True
    uid = item["uid"]
    if "id" in item:  # the message may have been moved or copied since the backup
        found = [line.split()[1:] for line in then.imap.ask("UID SEARCH EMAILID " + item["id"])
                 if line.startswith(b"SEARCH ")]
        if not found or not found[0]:
            return False
        uid = int(found[0][0])
    return any(b"BODY[]" in line for line in
               then.imap.ask("UID FETCH %d (BODYSTRUCTURE BODY.PEEK[])" % uid))


def search_account(backup: Here, admin: Admin, name: str, items: list[Json], at: int) -> None:
    now = find_identity(admin, name) if any("mailbox" in item for item in items) else None
    if now is not None and not now.is_same(identity_of(backup.admin, name)):
        return
    with closing(backup.account(name)) as then:
        boxes = sorted(then.mailboxes().values(), key=lambda box: box.name)
        for item in items:
            if "mailbox" not in item:
                item["backup"] = at
                continue
            same = [box for box in boxes if box.state.uidvalidity == item["uidvalidity"]]
            for box in same + [box for box in boxes if "id" in item and box not in same]:
                with suppress(Refused):
                    if is_readable(then, box.name, item):
                        item.update(backup=at, backup_mailbox=box.name)
                        break


def find_backups(program: str, vault: Vault, admin: Admin, affected: list[Json]) -> None:
    """Sets "backup" in each item to the time of a backup or to None, and "backup_mailbox" to the
    mailbox that holds the item in that backup."""
    for item in affected:
        item["backup"] = None
    for at, share in candidates(vault, affected) if affected else []:
        wanted: dict[str, list[Json]] = {}
        for item in affected:
            if item["backup"] is None and "account" in item:
                wanted.setdefault(item["account"], []).append(item)
        if not wanted:
            return
        try:
            with past(program, Wanted(share, share.run(at), at), admin) as (backup, _):
                for name, items in wanted.items():
                    with suppress(AdminError, Refused, Lost):
                        search_account(backup, admin, name, items, at)
        except Trouble as e:
            say("skipping a backup that cannot be opened: %s" % e)
