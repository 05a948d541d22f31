"""back.py: puts messages of an account as it was into the account as it is.

A message that is in its folder now is not put there again. It is the same if it has the same
EMAILID, or, if it came back from a backup once before, the same size, date and text. What comes
back is a new message: it has a new UID, above all others, so every mail program loads it.
"""
from __future__ import annotations

import hashlib
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from tidemark.backup.identity import Identity
from tidemark.backup.words import counted
from tidemark.migrate.bring import lower
from tidemark.migrate.imap_store import ImapMailbox, flags_of, text_of
from tidemark.migrate.mail import Entry, Message, Result, timestamp
from tidemark.migrate.putting import batches
from tidemark.migrate.tidemark import MARK, Target, Tidemark, flags_text, wire_name
from tidemark.account_names import name_key
from tidemark.imap import Refused, Value, fetched, parse, quote, set_text
from tidemark.messages import command_of, say

Progress = Callable[[int], None]
SPECIAL_USE = "/private/specialuse"
OURS = "/private/vendor/tidemark/"
SENT = OURS + "sieve/sent"  # by Sieve scripts, lately; the server alone sets it
SCRIPT, SCRIPT_LIST = OURS + "sieve/script/", OURS + "sieve/list"
JMAP = OURS + "jmap/"
SENDING = "/shared/vendor/tidemark/sending/"  # likewise: as whom, what, and how much
KEEP = "/shared/vendor/tidemark/keep"
# What an intruder may have left, by the start of its annotations.
SUSPECT = {OURS + "sieve/": "the filters", JMAP: "the vacation reply and JMAP identities",
           KEEP: "the retention period"}
INTRUDER = "the account was secured, and the backup may have an intruder's settings"
MADE = "Restored "  # so begin the folders that a restore makes
UNSHARED = MADE + "folder (temporary)"  # has no parent, so it inherits no rights
# How Tidemark answers what known() asks. There may be a million of them.
KNOWN = re.compile(rb'\d+ FETCH \(UID (\d+) FLAGS \(([^()]*)\) MODSEQ \(\d+\) '
                   rb'INTERNALDATE "([^"]*)" RFC822.SIZE (\d+) EMAILID \((\w+)\)\)')
SIZES_MAX = 20      # that are searched for: with more, all messages are looked at


@dataclass
class Known:
    """A message without its text."""
    uid: int
    emailid: str
    size: int
    date: int
    flags: frozenset[str]


def known(box: ImapMailbox, uids: str = "1:*") -> list[Known]:
    if box.exists == 0 or not uids:
        return []
    tag = box.imap.say("UID FETCH %s (UID FLAGS EMAILID RFC822.SIZE INTERNALDATE)" % uids)
    return [m for answer in box.imap.answers(tag) for m in known_in(answer)]


def known_in(answer: bytes) -> Iterator[Known]:
    m = KNOWN.fullmatch(answer)
    if m is not None:
        yield Known(int(m[1]), m[5].decode(), int(m[4]), timestamp(m[3].decode()),
                    flags_of(m[2].decode().split()))
        return
    for i in fetched([answer]):
        if "EMAILID" in i:
            yield Known(int(i["UID"]), str(i["EMAILID"][0]), int(i["RFC822.SIZE"]),
                        timestamp(text_of(i["INTERNALDATE"])), flags_of(i["FLAGS"]))


def known_of(box: ImapMailbox, sizes: set[int]) -> list[Known]:
    """Those of these sizes."""
    if len(sizes) > SIZES_MAX:
        return [m for m in known(box) if m.size in sizes]
    each = ["LARGER %d SMALLER %d" % (size - 1, size + 1) for size in sorted(sizes)]
    answers = box.imap.ask("UID SEARCH " + "OR (%s) " * (len(each) - 1) % tuple(each[:-1])
                           + "(%s)" % each[-1])
    return known(box, set_text([int(uid) for a in answers if a.startswith(b"SEARCH")
                                for uid in a.split()[1:]]))


def text_digest(body: bytes) -> bytes:
    return hashlib.sha256(body).digest()


def read_texts(box: ImapMailbox, some: list[Known], texts: dict[str, bytes]) -> None:
    """Digests by EMAILID, of those that are not known yet. What cannot be read gets none."""
    emailids = {m.uid: m.emailid for m in some if m.emailid not in texts}
    for message in box.messages(sorted(emailids)):
        texts[emailids[message.uid]] = text_digest(message.body)


def alike(texts: dict[str, bytes]) -> Callable[[Known], object]:
    """Many mails have no Message-ID, and machines write several of one size in a second."""
    return lambda m: (m.size, m.date, texts.get(m.emailid, m.emailid))


def pairs_by(then: Iterable[Known], now: Iterable[Known],
             key: Callable[[Known], object]) -> list[tuple[Known, Known]]:
    """Each message is in one pair at most."""
    free = defaultdict(list)
    for m in now:
        free[key(m)].append(m)
    return [(m, free[key(m)].pop(0)) for m in then if free.get(key(m))]


def same(then: ImapMailbox, now: ImapMailbox, old: list[Known],
         new: list[Known]) -> list[tuple[Known, Known]]:
    """Which of the old messages are which of the new ones."""
    found = pairs_by(old, new, lambda m: m.emailid)
    here, there = {b.uid for _, b in found}, {a.uid for a, _ in found}
    old, new = ([m for m in old if m.uid not in there], [m for m in new if m.uid not in here])
    like = {(m.size, m.date) for m in old} & {(m.size, m.date) for m in new}
    old, new = ([m for m in some if (m.size, m.date) in like] for some in (old, new))
    if like:
        texts: dict[str, bytes] = {}
        read_texts(then, old, texts)
        read_texts(now, new, texts)
        found += pairs_by(old, new, alike(texts))
    return found


def wanted_flags(flags: frozenset[str]) -> frozenset[str]:
    """What was marked as deleted would go again at once."""
    return frozenset(f for f in flags if f.lower() != "\\deleted")


def notes_text(notes: Value) -> bytes:
    """Annotations as FETCH tells them, for APPEND."""
    parts = []
    for name, values in zip(notes[::2], notes[1::2]):
        said = [b"%s %s" % (str(k).encode(), quote(v)) for k, v in zip(values[::2], values[1::2])
                if isinstance(v, bytes)]
        if said:
            parts.append(b"%s (%s)" % (text_of(name).encode(), b" ".join(said)))
    return b"ANNOTATION (%s) " % b" ".join(parts) if parts else b""


def annotations_of(account: Tidemark, name: str) -> dict[str, bytes]:
    found = {}
    for answer in account.imap.ask(b"GETMETADATA (DEPTH infinity) %s (/private /shared)"
                                   % wire_name(name)):
        if answer.startswith(b"METADATA "):
            values = parse(answer)[2]
            found.update({text_of(k): v for k, v in zip(values[::2], values[1::2])
                          if isinstance(v, bytes)})
    return found


def guests_of(account: Tidemark, name: str) -> dict[str, str]:
    """Returns the folder's ACL without its owner."""
    found: dict[str, str] = {}
    for answer in account.imap.ask(b"GETACL " + wire_name(name)):
        if answer.startswith(b"ACL "):
            values = [text_of(v) for v in parse(answer)[2:]]
            found.update(zip(values[2::2], values[3::2]))  # The owner is the first.
    return found


class Back:
    """From one account, as it was, into one that is in use."""

    def __init__(self, then: Tidemark, now: Tidemark, result: Result, progress: Progress,
                 may_grant: Callable[[str, str], bool] = lambda folder, identifier: True,
                 identities: tuple[Identity, Identity] | None = None) -> None:
        """`may_grant` decides whether an identifier gets its rights to a recreated folder.
        Denials always return. `identities` are those of `then` and `now`."""
        self.then, self.now, self.result, self.progress = then, now, result, progress
        self.may_grant = may_grant
        # Takes from the ACL of a recreated folder what was revoked later.
        self.narrow: Callable[[Target, dict[str, str]], dict[str, str]] = lambda _, guests: guests
        self.is_secured_since = bool(identities and identities[1].was_secured_since(identities[0]))
        self.had_pauses = bool(identities and identities[0].has_pauses)
        self.omissions: list[str] = []
        self.texts: dict[str, bytes] = {}  # of what was put back: see read_texts()
        self.present: dict[str, list[Known]] = {}  # by folder, the backup's messages that are there
        self.twins: set[tuple[str, int]] = set()   # the folders and UIDs of those that got no copy
        self.there, self.here = then.mailboxes(), now.mailboxes()

    def create_unshared(self, name: str) -> None:
        """CREATE copies the parent's ACL, and RENAME does not. Removing the inherited entries
        afterward would leave them in place if the command is interrupted. Any parent may be shared,
        because GETACL hides paused entries."""
        if not any(name.startswith(above + "/") for above in self.here):
            self.now.create(name)
            return
        if UNSHARED in self.here and not self.here[UNSHARED].state.messages:
            self.now.delete(UNSHARED)  # from an interrupted run
        self.now.create(UNSHARED)
        self.now.rename(UNSHARED, name)

    def make(self, source: Target, name: str) -> None:
        """A folder that is gone comes back with what it was for, if nothing else is that now."""
        if name in self.here:
            return
        guests = guests_of(self.then, name) if name == source.name else {}
        guests = guests and self.narrow(source, guests)  # slow, so before anything has changed
        self.create_unshared(name)
        use = source.special_use
        if name == source.name and use and all(b.special_use != use for b in self.here.values()):
            self.now.use(name, use)
        if name == source.name:
            self.annotations(name)
            self.rights(name, guests)
        self.now.subscribe(name, True)
        self.here = self.now.mailboxes()

    def change(self, command: bytes, what: str) -> bool:
        """Returns False after a refusal, which it records as a problem."""
        try:
            self.now.imap.ask(command)
        except Refused as e:
            self.result.problems.append("%s: %s" % (what, e.text))
            return False
        return True

    def omit_suspect(self, what: str) -> None:
        text = "%s of %s: %s" % (what, self.result.account, INTRUDER)
        if text not in self.omissions:
            self.omissions.append(text)
            say("warning: not restoring " + text)

    def annotations(self, name: str) -> None:
        """Those that are missing now; of the account itself, if there is no name."""
        here = annotations_of(self.now, name)
        # Sieve scripts belong together, and so do identities and the vacation response.
        has_own = {entry.startswith(JMAP) for entry in here if entry.startswith(OURS)}
        for entry, value in annotations_of(self.then, name).items():
            if (entry in here or entry in (SPECIAL_USE, MARK, SENT) or entry.startswith(SENDING)
                    or (entry.startswith(OURS) and entry.startswith(JMAP) in has_own)):
                continue
            suspect = next((what for start, what in SUSPECT.items() if entry.startswith(start)), "")
            if suspect and (self.is_secured_since or (self.had_pauses and not name)):
                self.omit_suspect(suspect + (name and " of the folder " + name))
            elif self.change(
                    b"SETMETADATA %s (%s %s)" % (wire_name(name), quote(entry), quote(value)),
                    "%s: cannot restore the annotation %s" % (name or "account", entry)
            ) and entry == SCRIPT_LIST:
                say("%s: restored the filters, because the account had none; `%s review` shows "
                    "where they send mail" % (self.result.account, command_of("account")))

    def rights(self, name: str, guests: dict[str, str]) -> None:
        """Restores the folder's ACL. It grants nothing until all denials are in place."""
        for who in sorted(guests, key=lambda who: not who.startswith("-")):
            is_denial = who.startswith("-")
            if name_key(who.removeprefix("-")) == name_key(self.now.account) or not (
                    is_denial or self.may_grant(name, who)):
                continue
            if self.is_secured_since and not is_denial:
                self.omit_suspect("the rights of %s to the folder %s" % (who, name))
                continue
            is_set = self.change(
                b"SETACL %s %s %s" % (wire_name(name), quote(who), quote(guests[who])),
                "%s: cannot restore the access rights of %s%s"
                % (name, who, ", so the folder is not shared" * is_denial))
            if is_denial and not is_set:
                return

    def folder(self, name: str, into: str, flags: bool, messages: bool) -> None:
        """With `messages`, what was in it and is not in `into` is put there; with `flags` the
        others get those that they had."""
        self.result.folders += 1
        then = self.then.open(name)
        old = known(then)
        if messages and into != name and name in self.here:
            emailids = {m.emailid for m in old}
            self.present[name] = [m for m in known(self.now.open(name)) if m.emailid in emailids]
        if into not in self.here and (not messages or (not old and into != name)):
            return
        self.make(self.there[name], into)
        now = self.now.open(into)
        twins = same(then, now, old, known(now))
        there = {a.uid for a, _ in twins}
        self.result.messages += len(old)
        self.twins.update((into, m.uid) for _, m in twins)
        self.progress(len(twins))
        if flags:
            self.flags(into, twins)
        if messages:
            self.present[into] = [m for _, m in twins]
            self.messages(then, [m for m in old if m.uid not in there], into)

    def flags(self, name: str, twins: list[tuple[Known, Known]]) -> None:
        groups = defaultdict(list)
        for then, now in twins:
            if lower(wanted_flags(then.flags)) != lower(now.flags):
                groups[wanted_flags(then.flags)].append(now.uid)
        if groups:
            self.now.select(name)
        for flags, uids in groups.items():
            self.now.set_flags(sorted(uids), Entry(flags, 0))
            self.result.changed += len(uids)

    # ---- messages ----

    def put_back(self, box: ImapMailbox, name: str, some: list[Known], into: str) -> None:
        """Into the folder from which they are, which may be called otherwise now."""
        self.make(self.there[name], into)
        self.messages(box, some, into)

    def notes(self, box: ImapMailbox, uids: list[int]) -> dict[int, bytes]:
        tag = box.imap.say("UID FETCH %s (UID ANNOTATION (* (value.priv value.shared)))"
                           % set_text(uids))
        return {int(i["UID"]): notes_text(i["ANNOTATION"]) for i in fetched(box.imap.answers(tag))
                if i.get("ANNOTATION")}

    def messages(self, box: ImapMailbox, some: list[Known], into: str) -> None:
        """`box` is open."""
        if not some:
            return
        uids = sorted(m.uid for m in some)
        flags = {m.uid: flags_text(wanted_flags(m.flags)) for m in some}
        notes = self.notes(box, uids)
        emailids = {m.uid: m.emailid for m in some}
        for batch in batches(box.messages(uids)):
            self.texts.update((emailids[m.uid], text_digest(m.body)) for m in batch)
            heads = {m.uid: b' (%s) "%s" %s' % (flags[m.uid].encode(), m.date.encode(),
                                                notes.get(m.uid, b"")) for m in batch}
            self.put(into, batch, heads)
            self.progress(len(batch))
        faults = {uid: box.faults[uid] for uid in uids if uid in box.faults}
        if faults:
            self.result.problems.append(
                "%s: cannot read %s in the backup (folder %s, UID %s): %s" % (
                    into, counted(len(faults), "message", "messages"), box.folder.name,
                    set_text(list(faults)), faults[min(faults)]))

    def put(self, into: str, batch: list[Message], heads: dict[int, bytes]) -> None:
        """One that is refused keeps none of the others away."""
        try:
            self.now.put(into, [heads[m.uid] for m in batch], [m.body for m in batch])
        except Refused as e:
            if len(batch) == 1:
                self.result.problems.append("%s: cannot restore the message dated %s: %s"
                                            % (into, batch[0].date.strip(), e.text))
                return
            middle = len(batch) // 2
            self.put(into, batch[:middle], heads)
            self.put(into, batch[middle:], heads)
            return
        self.result.added += len(batch)
        self.result.bytes += sum(len(m.body) for m in batch)
