"""labels.py: Gmail shows one message in the folder of each of its labels. It is downloaded once and
then copied within Tidemark, so that it has one body and one EMAILID.

Each message keeps its X-GM-MSGID as an annotation. What is already in Tidemark is therefore read
from Tidemark, and stays known across runs.
"""
from __future__ import annotations

from collections.abc import Iterable, Iterator

from tidemark.imap import Refused
from tidemark.migrate.mail import Entry, Result
from tidemark.migrate.tidemark import IDENTITY, Notes, Tidemark

Location = tuple[str, int]  # folder and UID in Tidemark


def runs(originals: dict[int, Location]) -> Iterator[list[int]]:
    """Groups the new UIDs that one COPY can produce."""
    run: list[int] = []
    for uid, (folder, original) in originals.items():
        if run and not (uid == run[-1] + 1 and folder == originals[run[-1]][0]
                        and original > originals[run[-1]][1]):
            yield run
            run = []
        run.append(uid)
    if run:
        yield run


class Labels:
    def __init__(self, target: Tidemark, result: Result) -> None:
        self.target, self.result = target, result
        self.folders: dict[str, dict[int, int]] | None = None  # UIDs by identity
        self.locations: dict[int, Location] = {}
        self.can_copy = True
        self.vanished: set[str] = set()  # folders that are about to be deleted

    def load(self) -> dict[str, dict[int, int]]:
        if self.folders is None:
            self.folders = {}
            for name, box in self.target.mailboxes().items():
                for uid, identity in self.target.identities(name) if box.state.messages else ():
                    self.add(name, uid, identity)
        return self.folders

    def add(self, name: str, uid: int, identity: int) -> None:
        if identity:
            self.load().setdefault(name, {})[identity] = uid
            self.locations.setdefault(identity, (name, uid))

    def has(self, entry: Entry) -> bool:
        """Returns whether Tidemark already has this message, so that copy() may provide it."""
        return (entry.identity != 0 and self.can_copy and bool(self.load())
                and entry.identity in self.locations)

    def elsewhere(self, name: str, entries: dict[int, Entry], uids: Iterable[int],
                  leaving: dict[str, set[int]]) -> set[int]:
        """Returns those of `uids` that another folder has, and that are not `leaving` it."""
        others = {identity for folder, messages in self.load().items()
                  if folder != name and folder not in self.vanished
                  for identity, uid in messages.items() if uid not in leaving.get(folder, ())}
        return {uid for uid in uids if entries[uid].identity in others}

    def copy(self, name: str, validity: int, entries: dict[int, Entry], notes: Notes) -> set[int]:
        """Copies the originals of `entries` into the folder, under these ascending UIDs. Returns
        the UIDs up to the first that has failed; the others must be downloaded."""
        originals = {uid: self.locations[entry.identity] for uid, entry in entries.items()}
        done: list[int] = []
        for run in runs(originals):
            try:
                if not self.target.copy_as(originals[run[0]][0], [originals[u][1] for u in run],
                                           name, validity, run[0]):
                    break
            except Refused as e:
                if e.passes or e.code == "ALREADYEXISTS":
                    raise
                self.can_copy = False
                self.result.remarks.append("%s: messages with several labels are stored once for "
                                           "each, because Tidemark refused to copy them: %s"
                                           % (name, e.text))
                break
            done += run
        self.target.amend(name, {uid: entries[uid] for uid in done}, notes)
        self.result.added += len(done)
        return set(done)


def with_identities(entries: dict[int, Entry], notes: Notes) -> Notes:
    """Returns the annotations of these messages."""
    return {uid: note for uid, entry in entries.items() if (note := notes.get(uid, {}) | (
        {IDENTITY: str(entry.identity)} if entry.identity else {}))}
