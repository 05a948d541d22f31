"""check.py: compares an account with the one that it was copied from, message by message."""
from __future__ import annotations

import hashlib

from tidemark.migrate.adding import Progress, other_uidls
from tidemark.migrate.bring import lower, stale_subscriptions
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Folder, Mailbox, Message, Result, Store, timestamp
from tidemark.migrate.reading import describe_faults
from tidemark.migrate.tidemark import Target, Tidemark
from tidemark.messages import counted

DIFFERENCES_TOLD = 5


def key(m: Message) -> tuple[bytes, int]:
    return hashlib.sha256(m.body).digest(), timestamp(m.date)


def compare_messages(there: Mailbox, target: Tidemark, name: str) -> list[str]:
    old = there.entries()
    copy = Copy(target, name, there.state.uidvalidity, old.keys())
    new = copy.entries
    missing = old.keys() - new.keys()
    deleted = target.deleted(name, missing)
    found = ["UID %d is missing in Tidemark; use --repair to copy it" % uid
             for uid in sorted(missing - deleted)]
    found += ["UID %d was deleted or moved in Tidemark; use --repair --deleted to copy it again"
              % uid
              for uid in sorted(deleted)]
    found += ["UID %d exists only in Tidemark" % uid for uid in sorted(new.keys() - old.keys())]
    both = sorted(old.keys() & new.keys())
    found += ["UID %d has different flags in Tidemark; run the import without --check to update "
              "them" % uid
              for uid in both if lower(old[uid].flags) != lower(new[uid].flags)]
    right = {m.uid: key(m) for m in copy.box.messages(copy.here(both))}
    for m in there.messages(both):
        mine = right.get(copy.moved.get(m.uid, m.uid))
        if mine is not None and mine != key(m):
            text = mine[0] != key(m)[0]
            found.append("UID %d has %s in Tidemark"
                         % (m.uid, "different content" if text else "a different date"))
    if name == "INBOX":
        again = len(other_uidls(there, target, copy))
        found += ["%s again; use --repair to fix the UIDLs" % counted(
            again, "message has a different UIDL in Tidemark, so POP3 clients will download it",
            "messages have a different UIDL in Tidemark, so POP3 clients will download them")
        ] * (again > 0)
    found += ["UID %d was not compared, because the source server cannot read it: %s" % fault
              for fault in there.faults.items()]
    if copy.box.faults:
        found.append("the comparison is incomplete, because Tidemark "
                     + describe_faults(copy.box.faults))
    return found


def uses_differ(folders: list[Folder], here: dict[str, Target]) -> list[str]:
    """Dovecot lets several mailboxes be "Sent"; here it is one of them."""
    wanted: dict[str, list[str]] = {}
    for folder in folders:
        if folder.special_use:
            wanted.setdefault(folder.special_use, []).append(folder.name)
    return ["%s: the folder lacks the special-use attribute %s in Tidemark; run the import without "
            "--check to set it" % (names[0], use)
            for use, names in wanted.items()
            if not any(here[name].special_use == use for name in names if name in here)]


def compare(store: Store, target: Tidemark, result: Result, progress: Progress) -> None:
    folders, here = store.folders(), target.mailboxes()
    states = store.states(folders)
    for folder in folders:
        box, there = here.get(folder.name), states.get(folder.name)
        if box is None or there is None:
            result.problems.append(
                "%s: the folder is missing in Tidemark; --repair copies it, unless it was deleted "
                "in Tidemark"
                % folder.name if box is None else
                "%s: the source server cannot open this folder; check that server's log"
                % folder.name)
            continue
        result.folders += 1
        result.messages += there.messages
        if box.state.uidvalidity != there.uidvalidity:
            result.remarks.append("%s: the folder has a different UIDVALIDITY in Tidemark, so "
                                  "clients will download it again"
                                  % folder.name)
        elif box.state.highestmodseq < there.highestmodseq or box.state.uidnext < there.uidnext:
            result.problems.append("%s: UIDNEXT or HIGHESTMODSEQ is lower in Tidemark than on the "
                                   "source server; run the import without --check to raise it"
                                   % folder.name)
        found = compare_messages(store.open(folder), target, folder.name)
        result.problems += ["%s: %s" % (folder.name, text) for text in found[:DIFFERENCES_TOLD]]
        if len(found) > DIFFERENCES_TOLD:
            result.problems.append("%s: %s" % (folder.name, counted(
                len(found) - DIFFERENCES_TOLD, "more difference", "more differences")))
        progress(there.messages)
    result.problems += uses_differ(folders, here)
    subscribed, subscribed_here = store.subscriptions(), target.subscriptions()
    missing = (subscribed - subscribed_here) | stale_subscriptions(
        subscribed_here - subscribed - target.closed, here)
    if missing:
        result.problems.append("the subscriptions of these folders differ (run the import without "
                               "--check to update them): %s"
                               % ", ".join(sorted(missing)))
