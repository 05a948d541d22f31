"""imap_mailbox.py: one folder of an IMAP server, opened for reading."""
from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

from tidemark.imap import Imap, Lost, Refused, quote, set_text
from tidemark.migrate.fetching import by_uid, events, pages
from tidemark.migrate.listing import PAGE, Listing, confirm_gone, search_all
from tidemark.migrate.mail import Entry, Folder, Message, State, timestamp
from tidemark.migrate.reading import Reading
from tidemark.migrate.session import GivenUp, Session
from tidemark.migrate.sizes import SAMPLES_MIN, shortness_text
from tidemark.migrate.values import date_in, date_of, modseq_of, number_of, text_of
from tidemark.stopping import stop

GMAIL = "X-GM-EXT-1"
CODE = re.compile(rb"OK +\[(UIDVALIDITY|UIDNEXT|HIGHESTMODSEQ) +([0-9]+)", re.I)
LISTING_PAUSES_SECONDS = (1, 3)


class ImapMailbox:
    """`reported` is what STATUS has returned for the folder, and `status` asks again."""

    def __init__(self, session: Session, folder: Folder, reported: State | None = None,
                 status: Callable[[], State | None] = lambda: None,
                 is_tidemark: bool = False) -> None:
        self.session, self.folder, self.is_tidemark = session, folder, is_tidemark
        self.reported, self.status = reported or State(0, 0, 0), status
        self.uids: list[int] = []  # as entries() has found them
        self.unlisted = 0
        self.faults: dict[int, str] = {}
        self.truncated: dict[int, str] = {}  # what the last read() has rejected, and why
        self.listing: Listing | None = None  # while entries() runs
        session.reopen = None
        self.state = session.retry(self.examine, must_work=True)
        session.reopen = self.reopen

    @property
    def imap(self) -> Imap:
        return self.session.imap

    def examine(self) -> State:
        condstore = b" (CONDSTORE)" if self.imap.can("CONDSTORE") else b""
        answers = list(self.session.answers(b"EXAMINE " + quote(self.folder.raw) + condstore))
        codes = {m[1].decode().upper(): int(m[2]) for m in map(CODE.match, answers) if m}
        counts = [number for kind, number, _ in events(answers, set()) if kind == "EXISTS"]
        self.exists = counts[-1] if counts else self.reported.messages
        # A folder needs some UIDVALIDITY to be recognized in the next run.
        self.opened = State(codes.get("UIDVALIDITY") or self.reported.uidvalidity or 1,
                            codes.get("UIDNEXT", 0), modseq_of(codes.get("HIGHESTMODSEQ")),
                            self.exists)
        return replace(self.opened)

    def reopen(self) -> None:
        before, now = self.opened, self.examine()
        if now.uidvalidity != self.state.uidvalidity:
            raise GivenUp("%s: the folder's UIDVALIDITY changed while the folder was being read; "
                          "run the same command again" % self.folder.name)
        if self.listing is not None and (now.messages, now.uidnext) != (len(self.listing.uids),
                                                                        before.uidnext):
            self.listing.restart(now.messages)

    def explain(self, why: Refused | Lost) -> str:
        return str(why)

    # ---- which messages there are ----

    def entries(self) -> dict[int, Entry]:
        items = ["MODSEQ"] * (self.state.highestmodseq > 0) + ["X-GM-MSGID"] * self.imap.can(GMAIL)
        listing = self.listing = Listing(self.session, self.exists, items)
        try:
            listing.list_all()
            if not self.is_tidemark:
                self.reconcile(listing)
        finally:
            self.listing = None
        if listing.refusal and (self.is_tidemark or (self.unlisted and not listing.entries)):
            raise listing.refusal
        self.uids = sorted(listing.entries)
        # Some servers do not report it, and mail may have arrived since EXAMINE.
        self.state.uidnext = max(self.state.uidnext, max(self.uids, default=0) + 1)
        return listing.entries

    def reconcile(self, listing: Listing) -> None:
        pauses = list(LISTING_PAUSES_SECONDS if self.session.is_remote else (0,))
        while True:
            listing.complete()
            self.unlisted = max(listing.unlisted(), self.beyond_exists(len(listing.entries)))
            if not self.unlisted or not pauses:
                return
            stop.sleep(pauses.pop(0))
            self.session.retry(self.reopen, must_work=True)
            listing.list_all()

    def beyond_exists(self, listed: int) -> int:
        """Returns how many more messages STATUS counts, both before and after the listing."""
        if self.reported.messages <= listed or self.status() != self.reported:
            return 0
        return self.reported.messages - listed

    def gone(self, uids: list[int]) -> set[int]:
        asked = set(uids)
        return confirm_gone(self.session, uids, [uid for uid in self.uids if uid not in asked])

    def searched(self) -> set[int] | None:
        return search_all(self.session, self.exists)

    # ---- their contents ----

    def dates(self, first: int) -> dict[int, int]:
        sets = ["%d:*" % first] if not self.session.is_remote else map(set_text, pages(
            [uid for uid in self.uids if uid >= first], min(PAGE, self.session.limit)))
        return {uid: timestamp(date) for uids in sets for uid, items in by_uid(
                    self.session.ask("UID FETCH %s (UID INTERNALDATE)" % uids), {"INTERNALDATE"})
                if (date := date_of(items.get("INTERNALDATE")))}

    def messages(self, uids: list[int]) -> Iterator[Message]:
        return Reading(self, uids).all()

    def read(self, uids: list[int]) -> Iterator[Message]:
        """Omits the messages that are not whole."""
        sizes, short = self.session.sizes, []
        self.truncated = {}
        for message, size in self.download(uids):
            if self.is_tidemark or sizes.is_whole((self.folder.raw, message.uid), message.body,
                                                  size):
                yield message
            else:
                short.append((message, size))
        if short and len(sizes.samples) <= SAMPLES_MIN:
            asked = set(uids)
            if others := [uid for uid in self.uids if uid not in asked][-SAMPLES_MIN:]:
                with suppress(Refused):
                    list(self.download(others))
        for message, size in short:  # more is known about the server's sizes now
            if sizes.is_whole((self.folder.raw, message.uid), message.body, size):
                yield message
            else:
                self.truncated[message.uid] = shortness_text(len(message.body), size)

    def download(self, uids: list[int]) -> Iterator[tuple[Message, int | None]]:
        """Yields each message with the size that the server reports for it."""
        needed = ["INTERNALDATE"] + ["RFC822.SIZE"] * (not self.is_tidemark)
        asked = " ".join(needed + ["SAVEDATE"] * self.imap.can("SAVEDATE"))
        wanted = set(uids)
        answers = self.session.answers("UID FETCH %s (UID %s BODY.PEEK[])"
                                       % (set_text(uids), asked))
        for uid, items in by_uid(answers, {*needed, "BODY[]"}):
            body, size = items.get("BODY[]"), items.get("RFC822.SIZE")
            if uid in wanted and isinstance(body, bytes):
                wanted.remove(uid)
                date = date_of(items.get("INTERNALDATE"))
                size = None if size is None else number_of(size)
                self.session.sizes.learn((self.folder.raw, uid), body, size)
                yield Message(uid, body, date or date_in(body), date_of(items.get("SAVEDATE")),
                              has_date=bool(date)), size
        if wanted and "[THROTTLED]" in self.imap.completion.upper():  # Gmail adds it to an OK
            raise Refused(self.imap.what, "[THROTTLED] " + self.imap.completion)

    def headers(self, name: str) -> dict[int, str]:
        """Returns this field of the messages that have it."""
        found = {}
        for uid, items in by_uid(self.session.answers(
                "UID FETCH 1:* (UID BODY.PEEK[HEADER.FIELDS (%s)])" % name), set()):
            text = b"".join(v for v in items.values() if isinstance(v, bytes))
            if b":" in text:
                found[uid] = text_of(text.partition(b":")[2]).strip()
        return found

    def uidls(self) -> dict[int, str]:
        return {}
