"""recognition.py: makes sure that the source account is the one from which the copies came.

An equal UIDVALIDITY does not prove it, because some servers use the same value for all accounts.
The wrong account would then confirm that the imported messages are gone. So a few messages that
have the same UID on both sides are compared before anything is changed.

The account in Tidemark records the server and the login name of its last import. Another source
must prove itself by the same messages. The recorded one is rejected only on evidence against it.
"""
from __future__ import annotations

from collections import Counter
from email.parser import BytesHeaderParser

from tidemark.imap import Refused
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Folder, State, Store
from tidemark.migrate.sizes import is_failure_notice
from tidemark.migrate.tidemark import MARK, Target, Tidemark
from tidemark.migrate.values import HEADER_MAX_BYTES

SOURCE = MARK + "/source"
DELIVERY_FIELDS = ("Message-ID", "Delivered-To", "Received")
ADVICE = ("; check that this is the right account. No mail was changed. If the source is right, "
          "delete the account in Tidemark and import it again")


def delivery_of(body: bytes) -> list[str]:
    header = BytesHeaderParser().parsebytes(body[:HEADER_MAX_BYTES])
    return ["".join(str(value).split()) for name in DELIVERY_FIELDS
            for value in header.get_all(name, [])]


def is_same_message(original: bytes, copy: bytes) -> bool | None:
    """Returns None if the two do not show it. A copy may be truncated, and some servers format a
    message differently each time."""
    if original == copy:
        return True
    if (original.startswith(copy) or copy.startswith(original) or is_failure_notice(original)
            or is_failure_notice(copy)):
        return None
    return delivery_of(original) == delivery_of(copy) != []


class Recognition:
    """`source` names the server and the login."""

    def __init__(self, store: Store, target: Tidemark, source: str) -> None:
        self.store, self.target, self.source = store, target, source
        self.recorded = target.entry(SOURCE)

    def check(self, is_repair: bool) -> None:
        """Raises Refused if the source is not recognized, and records one that is proven. A repair
        follows no deletions, and is meant for copies that differ, so it needs no proof."""
        is_recorded = self.recorded == self.source
        if is_repair and is_recorded:
            return
        copies = {name: box for name, box in self.target.mailboxes().items()
                  if box.copied.uidvalidity and box.state.messages}
        folders = {f.name: f for f in self.store.folders() if f.name in copies}
        states = {name: state for name, state in self.store.states([*folders.values()]).items()
                  if state.uidvalidity == copies[name].copied.uidvalidity}
        if is_recorded and all(name in states and has_only_grown(box, states[name])
                               for name, box in copies.items()):
            return
        votes: Counter[bool | None] = Counter()
        for name in sorted(states, key=lambda name: states[name].messages):
            votes.update(self.compare(copies[name], folders[name]))
            if is_recorded and votes[True] > votes[False]:
                return
        if votes[False] > votes[True]:
            raise Refused(self.source, "the source has other messages under the UIDs that were "
                                       "imported" + ADVICE)
        if is_repair:
            return
        if votes[True] > votes[False] or not copies:
            self.target.annotate(SOURCE, self.source)
        elif doubt := self.doubt(copies, states):
            raise Refused(self.source, "the imported messages were not found on the source, and "
                          + doubt + ADVICE)

    def doubt(self, copies: dict[str, Target], states: dict[str, State]) -> str:
        """Returns why it is not plausible that the user has deleted all messages, or ""."""
        if "INBOX" in copies and "INBOX" not in states:
            return ""  # bring.py judges a new INBOX by its contents
        if self.recorded not in ("", self.source):
            return "they came from " + self.recorded
        return next(("the UIDNEXT of %s has decreased" % name for name, state in states.items()
                     if 0 < state.uidnext < copies[name].copied.uidnext), "")

    def compare(self, box: Target, folder: Folder) -> list[bool | None]:
        """Returns is_same_message() for the first, middle and last UID that both sides have."""
        try:
            there = self.store.open(folder)
            entries = there.entries()
            copy = Copy(self.target, box.name, box.copied.uidvalidity, entries.keys())
            both = sorted(uid for uid in entries.keys() & copy.entries.keys()
                          if uid < box.copied.uidnext or uid in copy.moved)
            here = {uid: copy.moved.get(uid, uid)
                    for uid in both[:1] + both[len(both) // 2:][:1] + both[-1:]}
            if here and all(entries[uid].identity for uid in here):  # Gmail needs no download
                known = dict(self.target.identities(box.name))
                if known.keys() >= set(here.values()):
                    return [entries[uid].identity == known[here[uid]] for uid in here]
            bodies = {m.uid: m.body for m in copy.box.messages(copy.here(here))}
            return [is_same_message(m.body, bodies[here[m.uid]])
                    for m in there.messages(sorted(here)) if here[m.uid] in bodies]
        except Refused as e:
            if e.passes:
                raise
            return []  # the import reports the folder


def has_only_grown(box: Target, state: State) -> bool:
    """Returns whether the folder has one more message than its copy for each new UID."""
    return state.messages - box.state.messages == state.uidnext - box.copied.uidnext >= 0
