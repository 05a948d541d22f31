"""check.py: compares an account with the one that it was copied from, message by message.

It does not rely on the listing that the import uses: it also counts with STATUS and SEARCH, and
reports every message that it could not compare."""
from __future__ import annotations

from tidemark.migrate.adding import Progress, other_uidls, unlisted_text
from tidemark.migrate.bring import expect, lower, stale_subscriptions
from tidemark.migrate.comparing import Comparing
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.labels import Labels
from tidemark.migrate.mail import Entry, Folder, Mailbox, Result, Store
from tidemark.migrate.reading import describe_faults
from tidemark.migrate.tidemark import Target
from tidemark.imap import Refused
from tidemark.messages import counted

DIFFERENCES_TOLD = 5


def source_entries(there: Mailbox, name: str, result: Result) -> tuple[dict[int, Entry], list[str]]:
    """Returns the messages that FETCH or SEARCH finds, and the problems of the listing."""
    uidnext, entries = there.state.uidnext, there.entries()
    hidden = {uid for uid in there.searched() or ()
              if uid not in entries and uid < (uidnext or there.state.uidnext)}
    entries = entries | {uid: Entry(frozenset(), 0, has_flags=False) for uid in hidden}
    unlisted = max(0, there.unlisted - len(hidden))
    result.tally.expect(name, len(entries) + unlisted)
    return entries, [unlisted_text(unlisted)] * (unlisted > 0)


def compare_contents(comparing: Comparing, there: Mailbox, entries: dict[int, Entry], copy: Copy,
                     both: list[int]) -> list[str]:
    different, uncompared = comparing.differences(there, entries, copy, both)
    found = ["UID %d has %s in Tidemark; use --repair to replace the copy"
             % (uid, "a different date" if difference.is_date_only else "different content")
             for uid, difference in different.items()]
    return found + ["UID %d was not compared, because one server no longer returns it" % uid
                    for uid in sorted(uncompared - there.faults.keys())
                    if copy.moved.get(uid, uid) not in copy.box.faults]


def compare_messages(store: Store, labels: Labels, comparing: Comparing, folder: Folder,
                     result: Result) -> list[str]:
    there = store.open(folder)
    name, target, tally = folder.name, labels.target, result.tally
    old, found = source_entries(there, name, result)
    store.hidden.check(name, len(old))
    elsewhere = labels.elsewhere(name, old, old, {}) if folder.is_rest else set()
    copy = Copy(target, name, there.state.uidvalidity, old.keys())
    new = copy.entries
    missing = old.keys() - new.keys() - elsewhere
    deleted = target.deleted(name, missing)
    tally.miss(name, "unlisted", max(0, tally.folders[name].source - len(old | new)))
    tally.miss(name, "in_other_folders", len(elsewhere - new.keys()))
    tally.miss(name, "not_copied", len(missing - deleted))
    tally.miss(name, "deleted_in_tidemark", len(deleted))
    found += ["UID %d is missing in Tidemark; use --repair to copy it" % uid
              for uid in sorted(missing - deleted)]
    found += ["UID %d was deleted or moved in Tidemark; use --repair --deleted to copy it again"
              % uid
              for uid in sorted(deleted)]
    found += ["UID %d exists only in Tidemark" % uid for uid in sorted(new.keys() - old.keys())
              if not store.hidden.exists]
    both = sorted(old.keys() & new.keys())
    found += ["UID %d has different flags in Tidemark; run the import without --check to update "
              "them" % uid
              for uid in both
              if old[uid].has_flags and lower(old[uid].flags) != lower(new[uid].flags)]
    found += compare_contents(comparing, there, old, copy, both)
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


def compare_folder(store: Store, labels: Labels, comparing: Comparing, folder: Folder,
                   result: Result) -> list[str]:
    try:
        return compare_messages(store, labels, comparing, folder, result)
    except Refused as e:
        if e.passes:
            raise
        return ["the folder was not compared: %s" % e]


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


def compare(store: Store, comparing: Comparing, result: Result, progress: Progress) -> None:
    target = comparing.target
    folders, here = store.folders(), target.mailboxes()
    states, labels = store.states(folders), Labels(target, result)
    expect(result, folders, states)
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
        found = compare_folder(store, labels, comparing, folder, result)
        result.problems += ["%s: %s" % (folder.name, text) for text in found[:DIFFERENCES_TOLD]]
        if len(found) > DIFFERENCES_TOLD:
            result.problems.append("%s: %s" % (folder.name, counted(
                len(found) - DIFFERENCES_TOLD, "more difference", "more differences")))
        progress(there.messages)
    result.problems += uses_differ(folders, here)
    subscribed, subscribed_here = store.subscriptions(), target.subscriptions()
    missing = (subscribed - subscribed_here) | stale_subscriptions(
        subscribed_here - subscribed - target.closed - store.kept, here)
    if missing:
        result.problems.append("the subscriptions of these folders differ (run the import without "
                               "--check to update them): %s"
                               % ", ".join(sorted(missing)))
    comparing.report(result)
    if not result.problems:
        comparing.forget()
