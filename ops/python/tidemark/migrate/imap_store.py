"""imap_store.py: an account as its IMAP server shows it. CONDSTORE gives the mod-sequences that
clients know; without it messages have none."""
from __future__ import annotations

from collections.abc import Callable, Iterator

from tidemark.migrate import names
from tidemark.migrate.mail import Entry, Folder, Message, State, timestamp
from tidemark.migrate.reading import Reading
from tidemark.imap import Imap, Lost, Refused, Value, fetched, parse, quote, set_text

SPECIAL_USES = ("\\All", "\\Archive", "\\Drafts", "\\Flagged", "\\Junk", "\\Sent", "\\Trash")
STATUS_AT_ONCE = 50


def text_of(value: Value) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else str(value)


def flags_of(value: Value) -> frozenset[str]:
    return frozenset(str(f) for f in value if str(f).lower() != "\\recent")


def state_of(items: list[Value]) -> State:
    """From the list in a STATUS response."""
    values = {str(k).upper(): int(v) for k, v in zip(items[::2], items[1::2])}
    return State(values.get("UIDVALIDITY", 0), values.get("UIDNEXT", 0),
                 values.get("HIGHESTMODSEQ", 0), values.get("MESSAGES", 0))


def namespaces(imap: Imap) -> tuple[str, str, tuple[str, ...]]:
    """How own mailboxes begin, and what separates their levels; and how those of other people
    begin, and public ones."""
    prefix, delimiter = "", "/"
    others: tuple[str, ...] = ()
    for answer in imap.ask("NAMESPACE") if imap.can("NAMESPACE") else ():
        if answer.upper().startswith(b"NAMESPACE "):
            own, *more = parse(answer[10:])
            others = tuple(text_of(space[0]) for spaces in more for space in spaces or []
                           if space[0])
            if own:
                prefix = text_of(own[0][0] or b"")
                delimiter = text_of((own[0][1:2] or [b"/"])[0] or b"")
    return prefix, delimiter, others


class ImapMailbox:
    """`again`: another connection when this one is lost, and why it was, if that is known."""

    def __init__(self, imap: Imap, folder: Folder,
                 again: Callable[[], tuple[Imap, str]] | None = None,
                 is_tidemark: bool = False) -> None:
        self.imap, self.folder, self.connect = imap, folder, again
        self.is_tidemark = is_tidemark
        self.uids: list[int] = []  # as entries() has found them
        self.faults: dict[int, str] = {}
        self.examine()

    def examine(self) -> None:
        condstore = " (CONDSTORE)" if self.imap.can("CONDSTORE") else ""
        found = {"UIDVALIDITY": 0, "UIDNEXT": 0, "HIGHESTMODSEQ": 0}
        self.exists = 0
        for answer in self.imap.ask(b"EXAMINE " + quote(self.folder.raw) + condstore.encode()):
            words = answer.decode("utf-8", "replace").replace("]", " ").replace("[", " ").split()
            if len(words) > 2 and words[1].upper() in found:
                found[words[1].upper()] = int(words[2])
            elif len(words) > 1 and words[1].upper() == "EXISTS":
                self.exists = int(words[0])
        self.state = State(found["UIDVALIDITY"], found["UIDNEXT"], found["HIGHESTMODSEQ"],
                           self.exists)

    def again(self) -> str:
        """What was seen stays as it is: only messages are read from now on."""
        if self.connect is None:
            raise Lost("%s: the connection was lost" % self.imap.what)
        self.imap, why = self.connect()
        before = self.state
        self.examine()
        if self.state.uidvalidity != before.uidvalidity:
            raise Refused(self.folder.name, "the folder's UIDVALIDITY changed while the folder was "
                                            "being read")
        self.state = before
        return why

    def entries(self) -> dict[int, Entry]:
        if self.exists == 0:
            return {}
        modseqs = self.state.highestmodseq > 0
        found = {}
        tag = self.imap.say("UID FETCH 1:* (UID FLAGS%s)" % (" MODSEQ" if modseqs else ""))
        for items in fetched(self.imap.answers(tag)):
            if "UID" in items and "FLAGS" in items:
                modseq = items["MODSEQ"][0] if items.get("MODSEQ") else 0
                found[int(items["UID"])] = Entry(flags_of(items["FLAGS"]), int(modseq))
        # Some servers do not say it, and mail may have come since EXAMINE.
        self.state.uidnext = max(self.state.uidnext, max(found, default=0) + 1)
        self.uids = sorted(found)
        return found

    def dates(self, first: int) -> dict[int, int]:
        tag = self.imap.say("UID FETCH %d:* (UID INTERNALDATE)" % first)
        return {int(items["UID"]): timestamp(text_of(items["INTERNALDATE"]))
                for items in fetched(self.imap.answers(tag))
                if "UID" in items and "INTERNALDATE" in items}

    def messages(self, uids: list[int]) -> Iterator[Message]:
        wanted = set(uids)
        return Reading(self.read, self.again, self.faults, self.is_tidemark).all(
            uids, (uid for uid in self.uids if uid not in wanted))

    def read(self, uids: list[int]) -> Iterator[Message]:
        savedate = " SAVEDATE" if self.imap.can("SAVEDATE") else ""
        wanted = set(uids)
        tag = self.imap.say("UID FETCH %s (UID INTERNALDATE%s BODY.PEEK[])"
                            % (set_text(uids), savedate))
        for items in fetched(self.imap.answers(tag)):
            body = items.get("BODY[]")
            if items.get("UID") in wanted and body is not None:
                saved = items.get("SAVEDATE")
                yield Message(items["UID"], body if isinstance(body, bytes) else b"",
                              text_of(items["INTERNALDATE"]), text_of(saved) if saved else "")

    def headers(self, name: str) -> dict[int, str]:
        """This field of the messages that have it."""
        tag = self.imap.say("UID FETCH 1:* (UID BODY.PEEK[HEADER.FIELDS (%s)])" % name)
        found = {}
        for items in fetched(self.imap.answers(tag)):
            text = b"".join(v for v in items.values() if isinstance(v, bytes))
            if "UID" in items and b":" in text:
                found[int(items["UID"])] = text_of(text.partition(b":")[2]).strip()
        return found

    def uidls(self) -> dict[int, str]:
        return {}


class ImapStore:
    """`log_in`: another connection, as who has the account; they are the store's."""

    def __init__(self, log_in: Callable[[], Imap]) -> None:
        self.log_in = log_in
        self.imap = log_in()
        self.names: dict[str, str] = {}    # as they are called here
        self.instead: dict[str, str] = {}  # Naming
        self.imap.learn()
        self.prefix, self.delimiter, self.others = namespaces(self.imap)
        # How programs see names there, as Tidemark calls it; None: as they never do here.
        self.style = names.STYLES.get((self.delimiter, self.prefix))

    def again(self) -> tuple[Imap, str]:
        self.imap.close()
        self.imap = self.log_in()
        self.imap.learn()
        return self.imap, ""

    def listed(self, command: str) -> Iterator[tuple[list[str], str | None, str]]:
        """Attributes, delimiter and name of each own mailbox that a LIST or LSUB answers."""
        for answer in self.imap.ask(command):
            word, _, rest = answer.partition(b" ")
            if word.upper() in (b"LIST", b"LSUB"):
                attributes, delimiter, name = parse(rest)[:3]
                between = None if delimiter is None else text_of(delimiter)
                if not (text_of(name) + (between or "")).startswith(self.others):
                    yield [str(a) for a in attributes], between, text_of(name)

    def folders(self) -> list[Folder]:
        pattern = quote(self.prefix + "*").decode()
        command = 'LIST "" %s' % pattern
        if self.imap.can("SPECIAL-USE", "LIST-EXTENDED"):
            command += " RETURN (SPECIAL-USE)"
        found: dict[str, tuple[str, tuple[str, ...]]] = {}  # special use and levels
        for more in (command, 'LIST "" INBOX'):  # with a prefix, INBOX may stand beside it
            for attributes, delimiter, raw in self.listed(more):
                lower = {a.lower() for a in attributes}
                if not lower & {"\\noselect", "\\nonexistent"}:
                    use = next((u for u in SPECIAL_USES if u.lower() in lower), "")
                    found.setdefault(raw, (use, names.levels_of(raw, delimiter, self.prefix)))
        naming = names.Naming({raw: levels for raw, (_, levels) in found.items()})
        self.names, self.instead = naming.names, naming.instead
        return [Folder(naming.names[raw], raw, use) for raw, (use, _) in found.items()]

    def subscriptions(self) -> set[str]:
        return {self.names.get(raw) or names.from_wire(raw, delimiter, self.prefix)
                for attributes, delimiter, raw in self.listed('LSUB "" "%s*"' % self.prefix)
                if "\\noselect" not in {a.lower() for a in attributes}}

    def states(self, folders: list[Folder]) -> dict[str, State]:
        """By name; a mailbox that cannot be looked at is left out."""
        modseq = " HIGHESTMODSEQ" if self.imap.can("CONDSTORE") else ""
        items = " (MESSAGES UIDNEXT UIDVALIDITY%s)" % modseq
        found = {}
        for i in range(0, len(folders), STATUS_AT_ONCE):
            some = folders[i:i + STATUS_AT_ONCE]
            tags = [self.imap.say(b"STATUS " + quote(f.raw) + items.encode()) for f in some]
            for folder, tag in zip(some, tags):
                try:
                    answers = self.imap.end(tag)
                except Refused:
                    continue
                for answer in answers:
                    if answer.upper().startswith(b"STATUS "):
                        found[folder.name] = state_of(parse(answer[7:])[1])
        return found

    def open(self, folder: Folder) -> ImapMailbox:
        return ImapMailbox(self.imap, folder, self.again)

    def close(self) -> None:
        try:
            self.imap.ask("LOGOUT")
        except Exception:  # noqa: B902 - it is over in any case
            pass
        self.imap.close()


__all__ = ["ImapMailbox", "ImapStore", "Refused"]
