"""to_maildir.py: an account of Tidemark as a Maildir that Dovecot opens.

Dovecot takes UIDs from dovecot-uidlist, flags and keywords from the names of files, dates from
their times. A message's file is called by its UID, so a later run writes only what is new.
HIGHESTMODSEQ stands in Dovecot's indexes alone: its doveadm raises it, where it is installed
(dovecot_log.py).
"""
from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace

from tidemark.migrate import dovecot_log, dovecot_version, names
from tidemark.migrate.dovecot import Files, place_of
from tidemark.migrate.files import files_of, owner_of
from tidemark.migrate.imap_store import ImapMailbox
from tidemark.migrate.mail import Entry, Message, Result, State, timestamp
from tidemark.migrate.reading import describe_faults
from tidemark.migrate.tidemark import Target, Tidemark
from tidemark.imap import Refused

LETTERS = {"\\draft": "D", "\\flagged": "F", "\\answered": "R", "\\seen": "S", "\\deleted": "T"}
KEYWORDS_MAX = 26  # letters that a file's name has for them
OURS = re.compile(r"-?\d+\.U(\d+)V(\d+)\.tidemark,")


def folder_of(name: str) -> str:
    """Maildir++: levels are separated by dots, and have none."""
    if name == "INBOX":
        return ""
    return "." + ".".join(names.encode_utf7(level).replace(".", "_") for level in name.split("/"))


def has_other_mail(path: str) -> bool:
    """Mail that no run of this program wrote: it is all that somebody may have of it."""
    return any(not OURS.match(file) for sub in ("cur", "new")
               if os.path.isdir(os.path.join(path, sub))
               for file in os.listdir(os.path.join(path, sub)))


class Folder:
    """One mailbox on the disk."""

    def __init__(self, path: str, state: State) -> None:
        self.path, self.state = path, state
        self.files: dict[int, str] = {}  # by UID, the name before ":"
        self.there: dict[str, str] = {}  # that name -> the path
        for sub in ("cur", "new", "tmp"):
            os.makedirs(os.path.join(path, sub), exist_ok=True)
        for sub in ("cur", "new"):
            for file in os.listdir(os.path.join(path, sub)):
                self.there[file.partition(":")[0]] = os.path.join(path, sub, file)
        for base, file in self.there.items():
            m = OURS.match(base)
            if m and int(m.group(2)) == state.uidvalidity:
                self.files[int(m.group(1))] = base
            elif m:  # of a mailbox that had this name before
                os.unlink(file)

    def write(self, message: Message, info: str) -> None:
        date = timestamp(message.date)
        size = len(message.body)
        lines = size + len(re.findall(rb"(?<!\r)\n", message.body))  # as programs will see it
        base = "%d.U%dV%d.tidemark,S=%d,W=%d" % (date, message.uid, self.state.uidvalidity, size,
                                                 lines)
        path = os.path.join(self.path, "tmp", base)
        with open(path, "wb") as f:
            f.write(message.body)
        os.utime(path, (date, date))
        os.rename(path, os.path.join(self.path, "cur", base + ":2," + info))
        self.files[message.uid] = base

    def set_info(self, uid: int, info: str) -> bool:
        """True if it was another."""
        base = self.files[uid]
        path = os.path.join(self.path, "cur", base + ":2," + info)
        if self.there[base] == path:
            return False
        os.rename(self.there[base], path)
        return True

    def remove(self, uid: int) -> None:
        os.unlink(self.there[self.files.pop(uid)])

    def keywords(self) -> dict[str, None]:
        """In the order of their letters, which Dovecot knows: it stays."""
        try:
            with open(os.path.join(self.path, "dovecot-keywords"), encoding="utf-8") as f:
                lines = [line.rstrip("\n").partition(" ") for line in f]
        except FileNotFoundError:
            return {}
        return {name: None for number, _, name in sorted(lines, key=lambda w: int(w[0]))}

    def save(self, name: str, text: str) -> None:
        path = os.path.join(self.path, name)
        with open(path + ".new", "w", encoding="utf-8") as f:
            f.write(text)
        os.rename(path + ".new", path)


class Exporting:
    def __init__(self, source: Tidemark, place: str, user: str, result: Result,
                 progress: Callable[[int], None]) -> None:
        self.source, self.result, self.progress = source, result, progress
        self.place, self.user = place_of(place, user), user
        self.root = self.place.split(":")[1]

    def all(self) -> None:
        boxes = self.source.mailboxes()
        with files_of(owner_of(self.root)):
            written = self.write(boxes)
        self.raise_numbers(written)

    def path(self, name: str) -> str:
        return os.path.join(self.root, folder_of(name))

    def write(self, boxes: dict[str, Target]) -> dict[str, State]:
        """Those that have got a folder, as they were then."""
        for name in boxes:
            if has_other_mail(self.path(name)):
                raise Refused(self.root, "the folder %s already contains mail that does not come "
                                         "from an export; choose another directory" % name)
        used: dict[str, str] = {}
        written: dict[str, State] = {}
        for name, box in boxes.items():
            folder = folder_of(name)
            if folder in used:
                self.result.problems.append("%s: this folder would have the same Maildir name as "
                                            "%s; rename one of the two folders"
                                            % (name, used[folder]))
                continue
            used[folder] = name
            written[name] = self.mailbox(box, self.path(name))
        subscribed = sorted(self.source.subscriptions())
        lines = ["\t".join(names.encode_utf7(x) for x in name.split("/")) for name in subscribed]
        with open(os.path.join(self.root, "subscriptions"), "w", encoding="utf-8") as f:
            f.write("V\t2\n\n" + "".join(line + "\n" for line in lines))
        self.remove_others(set(used))
        return written

    def remove_others(self, folders: set[str]) -> None:
        """Mailboxes that an earlier run wrote and that are gone."""
        for name in os.listdir(self.root):
            path = os.path.join(self.root, name)
            if not name.startswith(".") or name in folders or not os.path.isdir(path + "/cur"):
                continue
            if has_other_mail(path):
                self.result.problems.append("%s was not removed, because it contains mail that "
                                            "does not come from an export"
                                            % path)
            else:
                shutil.rmtree(path)

    # ---- one mailbox ----

    def mailbox(self, box: Target, path: str) -> State:
        before = self.done()
        source = self.source.open(box.name)
        entries = source.entries()
        folder = Folder(path, source.state)
        letters = self.keywords(box.name, folder, entries)
        for uid in sorted(folder.files.keys() - entries.keys()):
            folder.remove(uid)
            self.result.removed += 1
        for uid in sorted(folder.files.keys() & entries.keys()):
            self.result.changed += folder.set_info(uid, self.info(entries[uid], letters))
        new = sorted(entries.keys() - folder.files.keys())
        self.progress(len(entries) - len(new))
        for message in source.messages(new):
            folder.write(message, self.info(entries[message.uid], letters))
            self.result.added += 1
            self.result.bytes += len(message.body)
            self.progress(1)
        if source.faults:
            self.result.problems.append("%s: %s; run the export again later"
                                        % (box.name, describe_faults(source.faults)))
        self.result.folders += 1
        self.result.messages += len(entries) - len(source.faults)
        self.save_lists(box.name, folder, source, letters)
        modseq = dovecot_log.forget(path, source.state.highestmodseq, self.done() != before)
        return replace(source.state, highestmodseq=modseq)

    def done(self) -> int:
        return self.result.added + self.result.changed + self.result.removed

    def save_lists(self, name: str, folder: Folder, source: ImapMailbox,
                   letters: dict[str, str]) -> None:
        uidls = self.source.uidls(name) if name == "INBOX" and folder.files else {}
        lines = ["3 V%d N%d" % (source.state.uidvalidity, source.state.uidnext)]
        for uid, base in sorted(folder.files.items()):
            uidl = " P" + uidls[uid] if uid in uidls else ""
            lines.append("%d%s :%s" % (uid, uidl, base))
        folder.save("dovecot-uidlist", "\n".join(lines) + "\n")
        folder.save("dovecot-keywords", "".join("%d %s\n" % (ord(letter) - ord("a"), keyword)
                                                for keyword, letter in letters.items()))
        if name != "INBOX":
            folder.save("maildirfolder", "")

    def keywords(self, name: str, folder: Folder, entries: dict[int, Entry]) -> dict[str, str]:
        """The letter of each, as it is written here."""
        found = folder.keywords()
        for entry in entries.values():
            found.update(dict.fromkeys(f for f in sorted(entry.flags) if not f.startswith("\\")))
        if len(found) > KEYWORDS_MAX:
            self.result.problems.append("%s: a Maildir folder supports at most %d keywords; these "
                                        "keywords were not exported: %s"
                                        % (name, KEYWORDS_MAX, " ".join([*found][KEYWORDS_MAX:])))
        return {k: chr(ord("a") + i) for i, k in enumerate([*found][:KEYWORDS_MAX])}

    @staticmethod
    def info(entry: Entry, letters: dict[str, str]) -> str:
        known = {**LETTERS, **letters}
        return "".join(sorted(known.get(f.lower(), known.get(f, "")) for f in entry.flags))

    # ---- the end ----

    def raise_numbers(self, states: dict[str, State]) -> None:
        if shutil.which("doveadm") is None:
            self.result.problems.append("cannot set HIGHESTMODSEQ in the Maildir, because doveadm "
                                        "is not installed")
            return
        files = Files(self.user, self.place)
        try:
            # Dovecot has to know the messages first: below UIDNEXT it takes no new ones.
            self.doveadm(files, "status", "messages", "*")
            with files_of(owner_of(self.root)):
                odd = [name for name, state in states.items()
                       if not dovecot_log.begin(self.path(name), state.highestmodseq)]
            if odd:
                self.result.problems.append("%s: Dovecot's index log has an unknown format, so "
                                            "clients that were offline must download these folders "
                                            "again" % ", ".join(odd))
            for name, state in states.items():
                self.doveadm(files, "update", "--min-highest-modseq", str(state.highestmodseq),
                             "--min-next-uid", str(state.uidnext),
                             "--min-first-recent-uid", str(state.uidnext), "--",
                             name.replace(".", "_"))
        finally:
            files.close()

    def doveadm(self, files: Files, verb: str, *arguments: str) -> None:
        done = subprocess.run([*files.doveadm, "mailbox", verb,
                               *dovecot_version.user_from_environment(), *arguments],
                              text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **files.options)
        if done.returncode != 0:
            self.result.problems.append("doveadm mailbox %s: %s" % (verb, done.stdout.strip()))
