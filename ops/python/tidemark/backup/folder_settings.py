"""folder_settings.py: restores the settings that an account's own clients make, over IMAP."""
from __future__ import annotations

import base64
from contextlib import closing

from tidemark.admin import Json, Refused
from tidemark.backup.back import INTRUDER, OURS, SENDING, SENT, SPECIAL_USE
from tidemark.backup.identity import find_identity
from tidemark.backup.recreation import Recreation
from tidemark.backup.saved import SavedAccount
from tidemark.backup.session import Session
from tidemark.imap import parse, quote
from tidemark.messages import say
from tidemark.migrate.admin import page_of
from tidemark.migrate.imap_store import text_of
from tidemark.migrate.tidemark import MARK, wire_name

RIGHTS = "lrswipkxtean"  # in the order of their bits
ABOUT_UIDS = (MARK, OURS + "rule-change")  # restored messages have other UIDs


def annotate(r: Recreation, session: Session, folder: str, annotations: dict[str, str]) -> None:
    for entry, encoded in annotations.items():
        if entry in ABOUT_UIDS or (not folder and entry.startswith((SENDING, SENT))):
            continue
        value = base64.b64decode(encoded)
        with r.trying("the annotation %s of %s" % (entry, (session.name + " " + folder).strip())):
            session.imap.ask(b"SETMETADATA %s (%s %s%s)" % (
                wire_name(folder), quote(entry), b"~" if b"\0" in value else b"", quote(value)))


def restore_recovery_folder(r: Recreation, account: SavedAccount) -> None:
    own = account.settings["account"]["keep_deleted"]
    try:
        r.admin.ask("PUT", page_of(account.name, "/keep-deleted"),
                    {"days": own - 1 if own else None})
    except Refused as e:
        if own or e.status not in (404, 409):  # The cluster may be too old for such a folder.
            raise


def restore_folders(r: Recreation, account: SavedAccount) -> None:
    folders = {name: f for name, f in account.settings["folders"].items() if not f["kept"]}
    with closing(r.server.account(account.name)) as session:
        present = session.mailboxes()
        for name in sorted(present.keys() - folders.keys(), reverse=True):
            if not present[name].state.messages and not any(
                    other.startswith(name + "/") for other in folders):
                session.delete(name)  # New accounts get it, but the user had deleted it.
        for name in sorted(folders.keys() - present.keys()):
            with r.trying("the folder %s of %s" % (name, account.name)):
                session.create(name)
        for name in session.mailboxes():
            if session.entry(SPECIAL_USE, name):  # Another folder may have had that use.
                session.use(name, "")
        for name, folder in folders.items():
            annotate(r, session, name, folder["annotations"])
        annotate(r, session, "", account.settings["annotations"])
    restore_recovery_folder(r, account)


# ---- rights ----

def letters_of(rights: int) -> str:
    return "".join(letter for bit, letter in enumerate(RIGHTS) if rights >> bit & 1)


def grantee(r: Recreation, owner: SavedAccount, folder: str, entry: Json) -> str | None:
    """Returns the current identifier for an entry of an ACL, or None if it has none."""
    identifier = str(entry["identifier"])
    if identifier.startswith("-"):
        denied = r.saved.accounts.get(identifier[1:])
        return "-" + denied.name if denied else identifier
    if not entry["account"]:
        return identifier
    guest = r.saved.account(identifier, entry["account"])
    if guest and not r.name_now(guest):
        r.omit("the rights of %s to the folder %s of %s" % (guest.name, folder, owner.name),
               "that account was deleted or renamed")
    return r.name_now(guest) if guest else None


def has_entry(session: Session, folder: str, who: str) -> bool:
    return any(who in map(text_of, parse(answer)[2::2]) for answer
               in session.imap.ask(b"GETACL " + wire_name(folder)) if answer.startswith(b"ACL "))


def grant(r: Recreation, owner: SavedAccount, rights: list[tuple[str, Json]]) -> None:
    """Denials come first, so that no user ever has more rights than before."""
    now = None if owner in r.closed else find_identity(r.admin, owner.name)
    with closing(r.server.account(owner.name)) as session:
        for folder, entry in sorted(rights, key=lambda one: str(one[1]["identifier"])[0] != "-"):
            who = grantee(r, owner, folder, entry)
            letters = letters_of(entry["rights"])
            what = "the rights of %s to the folder %s of %s" % (who, folder, owner.name)
            if who and entry.get("paused"):
                r.omit(what, "securing had paused them")
                continue
            if who and who[0] != "-" and now and now.was_secured_since(owner.identity):
                r.omit(what, INTRUDER)
                continue
            with r.trying(what):
                if who and not has_entry(session, folder, who):
                    session.imap.ask(b"SETACL %s %s %s" % (wire_name(folder), quote(who),
                                                           quote(letters)))
                    if not owner.settings:
                        say("restored " + what)


def restore_rights(r: Recreation) -> None:
    """Restores the rights that the recreated accounts had given, and those that they had."""
    keys = {account.key for account in r.closed}
    for owner in r.saved.accounts.values():
        rights = [(folder, entry) for folder, entry in owner.rights
                  if owner.key in keys or entry["identifier"].removeprefix("-") in keys]
        if rights and r.name_now(owner):
            grant(r, owner, rights)
        elif rights:
            r.omit("the rights to the folders of " + owner.name,
                   "that account was deleted or renamed")


# ---- subscriptions ----

def with_owner_name(r: Recreation, session: Session, stored: str) -> str:
    """The stored name of a shared folder contains its owner's key."""
    parts = stored.split("/")
    if stored.startswith(session.others) and parts[1:] and parts[1] in r.saved.accounts:
        parts[1] = r.saved.accounts[parts[1]].name
    return "/".join(parts)


def decline(session: Session, folder: str) -> None:
    """With the right to administer the folder, the command would change its ACL instead."""
    for answer in session.imap.ask(b"MYRIGHTS " + wire_name(folder)):
        if answer.startswith(b"MYRIGHTS ") and "a" not in text_of(parse(answer)[2]):
            session.imap.ask(b"DELETEACL %s %s" % (wire_name(folder), quote(session.name)))


def restore_subscriptions(r: Recreation, account: SavedAccount) -> None:
    with closing(r.server.account(account.name)) as session:
        wanted = {with_owner_name(r, session, name) for name in account.settings["subscriptions"]}
        for name in sorted(wanted ^ session.subscriptions()):
            with r.trying("the subscription of %s to %s" % (account.name, name)):
                session.subscribe(name, name in wanted)
        for name in account.settings["declined"]:
            with r.trying("the choice of %s to hide %s" % (account.name, name)):
                decline(session, with_owner_name(r, session, name))
