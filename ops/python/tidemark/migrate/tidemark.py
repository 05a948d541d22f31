"""tidemark.py: an account of Tidemark, as the target. The session is one that may say which UIDs
and mod-sequences messages get (server/imap/command/cmd_import.c)."""
from __future__ import annotations

import base64
import json
import os
import re
from collections.abc import Iterable
from dataclasses import astuple, dataclass, field

from tidemark.migrate import names
from tidemark.migrate.fetching import searched
from tidemark.migrate.imap_mailbox import ImapMailbox
from tidemark.migrate.imap_store import SPECIAL_USES, namespaces
from tidemark.migrate.mail import Entry, Folder, Message, State
from tidemark.migrate.session import Session
from tidemark.migrate.values import SYSTEM, number_of, state_of, text_of
from tidemark.imap import Imap, Refused, fetched, parse, quote, set_text

MECHANISM = "X-TIDEMARK-IMPORT"
MARK = "/private/vendor/tidemark/import"  # on a mailbox: the other server's, as it was last seen
MISSING = MARK + "/missing"               # beside it: its UIDNEXT, and what had not come by then
RAW = MARK + "/name"                      # likewise: its name as that server writes it, in JSON
UIDL = "/vendor/tidemark/pop3-uidl"       # on a message: its POP3 UIDL, if it is not the usual one
ORIGIN = "/vendor/tidemark/import-from"   # its UIDVALIDITY and UID there, if its UID is another
GONE = "/private/vendor/tidemark/import/gone"  # of the account: names that copies had, with their
GONE_MAX_BYTES = 16000                         # last UIDVALIDITY; the oldest are forgotten
VALUE_MAX_BYTES = 60000  # of an annotation
SCRIPTS = "/private/vendor/tidemark/sieve/list"      # of the account: whether it has some
COPIED_SCRIPTS = "/private/vendor/tidemark/import/scripts"  # what was brought, as it was then
IDENTITY = "/vendor/tidemark/import-id"  # on a message: Entry.identity

Notes = dict[int, dict[str, str]]  # annotations of messages, by UID


@dataclass
class Target:
    """A mailbox as it is here. `copied`: the state of the one that it is a copy of, without a
    HIGHESTMODSEQ until all of that is here; messages below its UIDNEXT are copies."""
    name: str
    state: State
    special_use: str = ""
    copied: State = field(default_factory=lambda: State(0, 0, 0))
    number: int = 0  # which no other has, whatever their names are


def wire_name(name: str) -> bytes:
    return quote(names.encode_utf7(name))


def flags_text(flags: frozenset[str]) -> str:
    """Other servers have system flags that are none here, and keywords that are no atoms."""
    good = [SYSTEM.get(f.lower(), f) for f in sorted(flags)]
    return " ".join(f for f in good if f in SYSTEM.values() or not f.startswith("\\"))


def notes_text(notes: dict[str, str]) -> str:
    return " ".join("%s (value.priv %s)" % (name, quote(value).decode())
                    for name, value in notes.items())


def store_flags(uids: list[int], entry: Entry) -> str:
    condition = " (IMPORTED %d)" % entry.modseq if entry.modseq else ""
    return "UID STORE %s%s FLAGS.SILENT (%s)" % (set_text(uids), condition, flags_text(entry.flags))


class Tidemark:
    def __init__(self, imap: Imap, account: str, secret: str) -> None:
        self.imap, self.account = imap, account
        message = base64.b64encode(("%s\0%s" % (account, secret)).encode()).decode()
        imap.ask("AUTHENTICATE %s %s" % (MECHANISM, message))
        imap.learn()
        command = re.split("[ /]", os.environ.get("ME", "import"))[-1]
        imap.ask('ID ("name" "tidemark %s")' % command)  # for the account history
        _, _, self.others = namespaces(Session(lambda: imap))
        self.closed: set[str] = set()  # mailboxes into which no client can put anything

    # ---- mailboxes ----

    def mailboxes(self) -> dict[str, Target]:
        """Without the one for deleted mail, into which no client can put anything."""
        found: dict[str, Target] = {}
        for answer in self.imap.ask(
                'LIST "" "*" RETURN (SPECIAL-USE MYRIGHTS STATUS (UIDVALIDITY UIDNEXT '
                'HIGHESTMODSEQ MESSAGES MAILBOXID) METADATA ("%s"))' % MARK):
            word, _, rest = answer.partition(b" ")
            values = parse(rest)
            if word == b"LIST":
                name, attributes = names.from_wire(text_of(values[2]), "/", ""), values[0]
                if not name.startswith(self.others) and "\\NonExistent" not in attributes:
                    use = next((u for u in SPECIAL_USES if u in attributes), "")
                    found[name] = Target(name, State(0, 0, 0), use)
            elif word == b"MYRIGHTS" and "i" not in text_of(values[1]):
                name = names.from_wire(text_of(values[0]), "/", "")
                self.closed.add(name)
                found.pop(name, None)
            elif word in (b"STATUS", b"METADATA"):
                box = found.get(names.from_wire(text_of(values[0]), "/", ""))
                if box is None:
                    continue
                if word == b"STATUS":
                    at = values[1].index("MAILBOXID")
                    box.number = int(text_of(values[1][at + 1][0]).rpartition("-")[2])
                    box.state = state_of(values[1][:at] + values[1][at + 2:])
                elif isinstance(values[1][1], bytes):
                    box.copied = State(*map(int, values[1][1].split()))
        return found

    def settle(self, name: str, uidvalidity: int, state: State) -> None:
        """Its numbers are not below those of the other server from now on."""
        self.imap.ask(b"XIMPORT %s (UIDVALIDITY %d UIDNEXT %d HIGHESTMODSEQ %d)" % (
            wire_name(name), uidvalidity, max(state.uidnext, 1), state.highestmodseq))

    def make(self, name: str, uidvalidity: int) -> int:
        """The mailbox is there with this UIDVALIDITY, or with another, which is returned: clients
        load it again then."""
        command = b"XIMPORT %s (UIDVALIDITY %d" % (wire_name(name), uidvalidity)
        gone = self.gone().get(name, 0)
        for replaces in (b"", b" REPLACES %d" % gone)[:2 if gone else 1]:
            try:
                self.imap.ask(command + replaces + b")")
                return uidvalidity
            except Refused as e:
                if e.code != "LIMIT" and not e.bad and (e.code != "CANNOT" or name == "INBOX"):
                    raise
        if name != "INBOX":
            self.create(name)
        return self.mailboxes()[name].state.uidvalidity

    def mark(self, name: str, copied: State) -> None:
        self.imap.ask(b'SETMETADATA %s (%s "%d %d %d %d")' % (
            wire_name(name), MARK.encode(), *astuple(copied)))

    def raw_name(self, name: str) -> str:
        """Returns "" for a copy that an earlier release has made."""
        return str(json.loads(self.entry(RAW, name) or '""'))

    def note_raw_name(self, name: str, raw: str) -> None:
        if raw != self.raw_name(name):
            self.imap.ask(b"SETMETADATA %s (%s %s)" % (wire_name(name), RAW.encode(),
                                                       quote(json.dumps(raw))))

    def note_missing(self, name: str, uidnext: int, uids: set[int]) -> None:
        """All other messages below this UID have been here."""
        value = "%d %s" % (uidnext, set_text(sorted(uids)))
        if len(value) > VALUE_MAX_BYTES:
            value = "0 "  # then nothing is known
        if value != self.entry(MISSING, name):
            self.imap.ask(b"SETMETADATA %s (%s %s)" % (wire_name(name), MISSING.encode(),
                                                       quote(value)))

    def deleted(self, name: str, uids: Iterable[int]) -> set[int]:
        """Those of these messages, which are not here, that have been here."""
        uidnext, _, known = self.entry(MISSING, name).partition(" ")
        ranges = [tuple(map(int, part.split(":"))) for part in known.split(",") if part]
        return {uid for uid in uids if uid < int(uidnext or 0)
                and not any(r[0] <= uid <= r[-1] for r in ranges)}

    def is_deleted(self, name: str, uidvalidity: int) -> bool:
        """Has this mailbox been here, and did somebody delete it? Else it is there afterwards."""
        try:
            self.imap.ask(b"XIMPORT %s (UIDVALIDITY %d)" % (wire_name(name), uidvalidity))
        except Refused as e:
            return e.code == "CANNOT" and self.gone().get(name) != uidvalidity
        return False

    def use(self, name: str, special_use: str) -> None:
        value = quote(special_use) if special_use else b"NIL"
        self.imap.ask(b"SETMETADATA %s (/private/specialuse %s)" % (wire_name(name), value))

    def gone(self) -> dict[str, int]:
        return dict(json.loads(self.entry(GONE) or "{}"))

    def goes(self, box: Target) -> None:
        """A copy, with nothing else in it, is about to lose its name. Then what has the name on the
        other server can get its UIDVALIDITY, though it may be lower."""
        gone = self.gone()
        gone.pop(box.name, None)
        gone[box.name] = box.state.uidvalidity
        while len(json.dumps(gone)) > GONE_MAX_BYTES:
            del gone[next(iter(gone))]
        self.annotate(GONE, json.dumps(gone))

    def create(self, name: str) -> None:
        self.imap.ask(b"CREATE " + wire_name(name))

    def rename(self, old: str, new: str) -> None:
        self.imap.ask(b"RENAME %s %s" % (wire_name(old), wire_name(new)))

    def delete(self, name: str) -> None:
        self.imap.ask(b"DELETE " + wire_name(name))

    def subscriptions(self) -> set[str]:
        found = set()
        for answer in self.imap.ask('LIST (SUBSCRIBED) "" "*"'):
            word, _, rest = answer.partition(b" ")
            if word == b"LIST":
                found.add(names.from_wire(text_of(parse(rest)[2]), "/", ""))
        return {name for name in found if not name.startswith(self.others)}

    def subscribe(self, name: str, on: bool) -> None:
        self.imap.ask((b"SUBSCRIBE " if on else b"UNSUBSCRIBE ") + wire_name(name))

    # ---- Sieve scripts (scripts.py) ----

    def entry(self, name: str, mailbox: str = "") -> str:
        """An annotation of a mailbox, or of the account itself; empty: there is none."""
        for answer in self.imap.ask(b"GETMETADATA %s %s" % (wire_name(mailbox), name.encode())):
            word, _, rest = answer.partition(b" ")
            if word == b"METADATA":
                return text_of(parse(rest)[1][1] or b"")
        return ""

    def has_scripts(self) -> bool:
        return self.entry(SCRIPTS) != ""

    def copied_scripts(self) -> dict[str, str]:
        return dict(json.loads(self.entry(COPIED_SCRIPTS) or "{}"))

    def annotate(self, name: str, value: str, mailbox: str = "") -> None:
        """Sets an annotation of a mailbox or of the account itself. An empty value removes it."""
        self.imap.ask(b"SETMETADATA %s (%s %s)" % (wire_name(mailbox), name.encode(),
                                                   quote(value) if value else b"NIL"))

    def mark_scripts(self, copied: dict[str, str]) -> None:
        self.annotate(COPIED_SCRIPTS, json.dumps(copied) if copied else "")

    # ---- messages ----

    def open(self, name: str) -> ImapMailbox:
        """To be read."""
        return ImapMailbox(Session(lambda: self.imap), Folder(name, names.encode_utf7(name)),
                           is_tidemark=True)

    def since(self, name: str, first: int) -> list[int]:
        """UIDs from this one on."""
        self.open(name)
        answers = self.imap.ask("UID SEARCH UID %d:*" % max(first, 1))
        found = [int(uid) for a in answers if a.startswith(b"SEARCH") for uid in a.split()[1:]]
        return [uid for uid in found if uid >= first]  # the last one is always found

    def select(self, name: str) -> None:
        """To be changed."""
        self.imap.ask(b"SELECT " + wire_name(name))

    def expunge(self, uids: list[int]) -> None:
        self.imap.ask("UID EXPUNGE " + set_text(uids))  # whether \\Deleted or not

    def set_flags(self, uids: list[int], entry: Entry) -> None:
        self.imap.ask(store_flags(uids, entry))

    def append(self, name: str, messages: list[Message], entries: dict[int, Entry],
               notes: Notes) -> None:
        """All of them, or Refused and none."""
        heads = []
        for m in messages:
            entry = entries[m.uid]
            item = ' (%s) "%s" IMPORTED (UID %d' % (flags_text(entry.flags), m.date, m.uid)
            if entry.modseq:
                item += " MODSEQ %d" % entry.modseq
            if m.savedate:
                item += ' SAVEDATE "%s"' % m.savedate
            item += ") "
            if m.uid in notes:
                item += "ANNOTATION (%s) " % notes_text(notes[m.uid])
            heads.append(item.encode())
        self.put(name, heads, [m.body for m in messages])

    def put(self, name: str, heads: list[bytes], bodies: list[bytes]) -> None:
        """One APPEND; each head is what stands between the mailbox, or a text, and the text."""
        parts = [b"APPEND " + wire_name(name)]
        for head, body in zip(heads, bodies):
            binary = b"~" if b"\0" in body else b""
            parts += [head, binary, b"{%d+}\r\n" % len(body), body]
        self.imap.number += 1
        tag = "t%d" % self.imap.number
        self.imap.send(tag.encode() + b" " + b"".join(parts) + b"\r\n")
        self.imap.end(tag)

    def notes(self, uids: str, entry: str) -> dict[int, str]:
        """This annotation of the messages that have it, in the open mailbox."""
        found = {}
        which = "UID FETCH %s (UID ANNOTATION (%s value.priv))" % (uids, entry)
        for items in fetched(self.imap.ask(which)):
            note = items.get("ANNOTATION")
            if note and isinstance(note[1][1], bytes):
                found[int(items["UID"])] = note[1][1].decode()
        return found

    def uidls(self, name: str) -> dict[int, str]:
        self.imap.ask(b"EXAMINE " + wire_name(name))
        return self.notes("1:*", UIDL)

    def set_uidls(self, name: str, uidls: dict[int, str]) -> None:
        self.select(name)
        tags = [self.imap.say(b"UID STORE %d ANNOTATION (%s (value.priv %s))"
                              % (uid, UIDL.encode(), quote(uidl))) for uid, uidl in uidls.items()]
        for tag in tags:
            self.imap.end(tag)

    def origins(self, uidvalidity: int, uids: list[int]) -> dict[int, int]:
        """Those of these messages in the open mailbox that have another UID there: that one."""
        found = self.notes(set_text(uids), ORIGIN) if uids else {}
        return {uid: int(text.split()[1]) for uid, text in found.items()
                if text.split()[0] == str(uidvalidity)}

    def identities(self, name: str) -> list[tuple[int, int]]:
        """Returns UID and Entry.identity of the messages that have one."""
        self.imap.ask(b"EXAMINE " + wire_name(name))
        return [(uid, number_of(text)) for uid, text in self.notes("1:*", IDENTITY).items()]

    def copy_as(self, name: str, uids: list[int], to: str, uidvalidity: int, first: int) -> bool:
        """Copies messages so that they get consecutive UIDs from `first`. Returns False, without
        copying any, if one of them is gone."""
        self.imap.ask(b"EXAMINE " + wire_name(name))
        if searched(self.imap.ask("UID SEARCH UID " + set_text(uids))) != set(uids):
            return False
        self.settle(to, uidvalidity, State(0, first, 0))
        self.imap.ask(b"UID COPY %s %s" % (set_text(uids).encode(), wire_name(to)))
        found = re.match(r"\[COPYUID \d+ \S+ ([0-9:,]+)", self.imap.completion)
        if found and found[1] == set_text(list(range(first, first + len(uids)))):
            return True
        if found:
            self.select(to)
            self.imap.ask("UID EXPUNGE " + found[1])
        raise Refused(to, "[ALREADYEXISTS] This UID is or was in use")

    def amend(self, name: str, entries: dict[int, Entry], notes: Notes) -> None:
        """Replaces the flags and annotations that copies have inherited from their originals."""
        if not entries:
            return
        self.select(name)
        commands = ["UID STORE %s ANNOTATION (%s (value.priv NIL) %s (value.priv NIL))"
                    % (set_text(sorted(entries)), ORIGIN, UIDL)]
        commands += ["UID STORE %d ANNOTATION (%s)" % (uid, notes_text(notes[uid]))
                     for uid in entries if uid in notes]
        commands += [store_flags([uid], entry) for uid, entry in entries.items()]
        for tag in [self.imap.say(command) for command in commands]:
            self.imap.end(tag)

    def move(self, name: str, uids: list[int], to: str) -> None:
        self.select(name)
        self.imap.ask(b"UID MOVE %s %s" % (set_text(uids).encode(), wire_name(to)))

    def move_up(self, name: str, uids: list[int]) -> None:
        """They get new UIDs, above all others."""
        self.move(name, uids, name)

    def close(self) -> None:
        self.imap.close()
