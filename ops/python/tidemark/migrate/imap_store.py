"""imap_store.py: an account as its IMAP server shows it. CONDSTORE gives the mod-sequences that
clients know; without it messages have none."""
from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

from tidemark.imap import Lost, Refused, Unreachable, Value, parse, quote
from tidemark.migrate import names
from tidemark.migrate.imap_mailbox import ImapMailbox
from tidemark.migrate.mail import Folder, State
from tidemark.migrate.session import Session, confirms_absence
from tidemark.migrate.values import flags_of, state_of, text_of

SPECIAL_USES = ("\\All", "\\Archive", "\\Drafts", "\\Flagged", "\\Junk", "\\Sent", "\\Trash")
STATUS_AT_ONCE = 50
COUNT = re.compile(rb'[( ]MESSAGES +"?[0-9]', re.I)
LOOSE_LIST = re.compile(rb'\((.*?)\) +(?:NIL|"\\?(.)") +"?(.*?)"?', re.I)


def namespaces(session: Session) -> tuple[str, str, tuple[str, ...]]:
    """How own mailboxes begin, and what separates their levels; and how those of other people
    begin, and public ones."""
    prefix, delimiter = "", "/"
    others: tuple[str, ...] = ()
    for answer in session.ask("NAMESPACE") if session.imap.can("NAMESPACE") else ():
        if answer.upper().startswith(b"NAMESPACE "):
            own, *more = parse(answer[10:])
            others = tuple(text_of(space[0]) for spaces in more for space in spaces or []
                           if space[0])
            if own:
                prefix = text_of(own[0][0] or b"")
                delimiter = text_of((own[0][1:2] or [b"/"])[0] or b"")
    return prefix, delimiter, others


def raw_name(values: list[Value]) -> str:
    """Returns a name that quote() turns into the server's own bytes. Some servers quote neither
    spaces nor the name NIL."""
    return " ".join(value.decode("utf-8", "surrogateescape") if isinstance(value, bytes)
                    else "NIL" if value is None else str(value)
                    for value in values if not isinstance(value, list))


def list_values(data: bytes) -> list[Value]:
    """Parses a LIST response, even if the server has not escaped the quotes in the name."""
    try:
        return parse(data)
    except Lost:
        if (m := LOOSE_LIST.fullmatch(data)) is None:
            raise
        return [m[1].split(), m[2], m[3]]


def states_in(answers: list[bytes]) -> dict[str, State]:
    """Returns the STATUS responses that have a count and a UIDVALIDITY, by raw name."""
    found = {}
    for answer in answers:
        with suppress(Lost):
            if answer.upper().startswith(b"STATUS ") and COUNT.search(answer):
                *name, items = parse(answer[7:])
                if isinstance(items, list) and state_of(items).uidvalidity:
                    found[raw_name(name)] = state_of(items)
    return found


class ImapStore:
    def __init__(self, session: Session) -> None:
        self.session = session
        self.names: dict[str, str] = {}    # as they are called here
        self.instead: dict[str, str] = {}  # Naming
        self.reported: dict[str, State] = {}  # by raw name
        self.imap = session.imap  # the first connection, for its greeting and capabilities
        self.prefix, self.delimiter, self.others = namespaces(session)
        self.separator = self.delimiter  # in commands; `delimiter` is that of Sieve scripts
        # How programs see names there, as Tidemark calls it; None: as they never do here.
        self.style = names.STYLES.get((self.delimiter, self.prefix))

    def listed(self, command: str) -> Iterator[tuple[set[str], str | None, str]]:
        """Yields the attributes, in lower case, the delimiter and the name of each own mailbox that
        a LIST or LSUB returns."""
        for answer in self.session.ask(command, must_work=True):
            word, _, rest = answer.partition(b" ")
            if word.upper() in (b"LIST", b"LSUB"):
                attributes, delimiter, *name = list_values(rest)
                between, raw = None if delimiter is None else text_of(delimiter), raw_name(name)
                if not (raw + (between or "")).startswith(self.others):
                    yield {text_of(a).lower() for a in attributes or ()}, between, raw

    def folders(self) -> list[Folder]:
        plain = 'LIST "" %s' % quote(self.prefix + "*").decode()
        has_uses = self.imap.can("SPECIAL-USE", "LIST-EXTENDED")
        # No count tells whether a LIST is complete, so a remote server is asked twice. With a
        # prefix, INBOX may not match the pattern.
        commands = [plain + " RETURN (SPECIAL-USE)" * has_uses, *[plain] * self.session.is_remote,
                    'LIST "" INBOX']
        found: dict[str, tuple[str, tuple[str, ...]]] = {}  # special use and levels
        unselectable: dict[str, tuple[str, tuple[str, ...]]] = {}
        for command in commands:
            for attributes, delimiter, raw in self.listed(command):
                raw = "INBOX" if raw.upper() == "INBOX" else raw
                self.separator = delimiter or self.separator
                use = next((u for u in SPECIAL_USES if u.lower() in attributes), "")
                group = unselectable if attributes & {"\\noselect", "\\nonexistent"} else found
                group.setdefault(raw, (use, names.levels_of(raw, delimiter, self.prefix)))
        for raw in sorted(unselectable.keys() - found.keys()):  # the attribute may be wrong
            if self.has_own_messages(raw, unselectable[raw][1]):
                found[raw] = unselectable[raw]
        found.setdefault("INBOX", ("", ("INBOX",)))
        naming = names.Naming({raw: levels for raw, (_, levels) in found.items()})
        self.names, self.instead = naming.names, naming.instead
        return [Folder(naming.names[raw], raw, use) for raw, (use, _) in found.items()]

    def has_own_messages(self, raw: str, levels: tuple[str, ...]) -> bool:
        """Returns whether an unselectable name has messages, and is not another folder's alias:
        "a/" may stand for "a", and Dovecot answers for "INBOX.INBOX" with INBOX."""
        state = self.status(Folder(raw, raw)) if all(levels) else None
        if state is None or not state.messages:
            return False
        if names.from_levels(levels) != "INBOX":
            return True
        inbox = self.status(Folder("INBOX", "INBOX"))
        return inbox is not None and inbox.uidvalidity != state.uidvalidity

    def find(self, name: str, raw: str = "") -> Folder | None:
        """Asks for a folder that LIST has omitted. Returns None if the server confirms that it does
        not exist, or lists it under another name. `name` is as names.py gives it."""
        folder = Folder(name, raw or names.to_wire(name, self.separator, self.prefix))
        if folder.raw in self.names:
            return None
        state = self.status(folder)
        if state is None and self.is_absent(folder.raw):
            return None
        # A server that ignores case returns a folder that was renamed from "a" to "A".
        if state and any(self.status(Folder(name, other)) == state for other in self.names
                         if other.lower() == folder.raw.lower()):
            return None
        self.names[folder.raw] = name
        return folder

    def is_absent(self, raw: str) -> bool:
        try:
            self.session.ask(b"EXAMINE " + quote(raw))
        except Refused as e:
            return confirms_absence(e, names.decode_utf7(raw))
        return False

    def subscriptions(self) -> set[str]:
        return {self.names.get(raw) or names.from_wire(raw, delimiter, self.prefix)
                for attributes, delimiter, raw in self.listed('LSUB "" "%s*"' % self.prefix)
                if "\\noselect" not in attributes}

    def status_command(self, raw: str) -> bytes:
        return b"STATUS %s (MESSAGES UIDNEXT UIDVALIDITY%s)" % (
            quote(raw), b" HIGHESTMODSEQ" * self.imap.can("CONDSTORE"))

    def status(self, folder: Folder) -> State | None:
        with suppress(Refused):
            found = states_in(self.session.ask(self.status_command(folder.raw)))
            return found.get(folder.raw) or (found.popitem()[1] if len(found) == 1 else None)
        return None

    def pipelined(self, folders: list[Folder]) -> dict[str, State]:
        """Returns the states that the first attempt yields, by raw name."""
        imap, answers = self.session.imap, list[bytes]()
        try:
            for tag in [imap.say(self.status_command(f.raw)) for f in folders]:
                with suppress(Refused):
                    answers.extend(imap.answers(tag))
        except Lost:
            self.session.drop()
        return states_in(answers)

    def states(self, folders: list[Folder]) -> dict[str, State]:
        """By name; a mailbox that cannot be looked at is left out."""
        self.session.reopen = None
        found = {}
        for i in range(0, len(folders), STATUS_AT_ONCE):
            some = folders[i:i + STATUS_AT_ONCE]
            quick = self.pipelined(some)
            for folder in some:
                state = quick.get(folder.raw) or self.status(folder) or self.examined(folder)
                if state is not None:
                    found[folder.name] = self.reported[folder.raw] = state
        return found

    def examined(self, folder: Folder) -> State | None:
        try:
            return ImapMailbox(self.session, folder).state
        except Unreachable:
            raise
        except (Refused, Lost):
            return None

    def open(self, folder: Folder) -> ImapMailbox:
        return ImapMailbox(self.session, folder, self.reported.get(folder.raw),
                           lambda: self.status(folder))

    def close(self) -> None:
        if self.session.connection is not None:
            with suppress(Refused, Lost):
                self.session.connection.ask("LOGOUT")
        self.session.drop()


__all__ = ["ImapMailbox", "ImapStore", "flags_of", "text_of"]
