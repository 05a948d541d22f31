"""audit.py: records what a backup lacked when it was made.

The audit is a file of its own, because earlier releases refuse a run with a key that they do not
know. Their runs have no audit, so nothing is known about them until they are read.
"""
from __future__ import annotations

import hashlib
import json
import os
from contextlib import suppress
from dataclasses import asdict, dataclass

from tidemark.admin import Json
from tidemark.backup.checksums import Body
from tidemark.backup.vault import Run, Share, write_text
from tidemark.backup.words import counted
from tidemark.imap import set_text
from tidemark.terminal import clean

FOLDERS_SHOWN = 50


@dataclass
class Audit:
    files: str           # the hash of the run's list of files
    damaged: list[str]   # files that are damaged or absent
    missing: list[Json]  # unreadable messages, or the folders and accounts that contain them
    is_whole: bool       # all rows were examined
    doubt: str = ""      # why the object store may have lost messages that `missing` omits

    def is_complete(self) -> bool:
        return self.is_whole and not self.damaged and not self.missing

    def bodies(self) -> set[Body]:
        return {(item["partition"], item["id"]) for item in self.missing if "id" in item}

    def names_all_losses(self) -> bool:
        """Returns whether bodies() is all that the backup lacks."""
        return (self.is_whole and all("id" in item for item in self.missing)
                and all(name.startswith("bulk/") for name in self.damaged))


def files_hash(run: Run) -> str:
    listed = sorted((name, content.file, content.size) for name, content in run.files.items())
    return hashlib.sha256(json.dumps(listed).encode()).hexdigest()


def save_audit(share: Share, at: int, audit: Audit) -> None:
    os.makedirs(share.audits, exist_ok=True)
    write_text(share.audit_path(at), json.dumps(asdict(audit)))


def audit_of(share: Share, at: int) -> Audit | None:
    with suppress(OSError, ValueError, TypeError), open(share.audit_path(at), "rb") as f:
        return Audit(**json.load(f))
    return None


def outdated_partitions(share: Share, at: int) -> list[Json]:
    """Returns the partitions that lacked acknowledged changes, which no file of the run shows."""
    audit = audit_of(share, at)
    return [item for item in audit.missing if item.get("outdated")] if audit else []


def is_audited(share: Share, run: Run) -> bool:
    """Returns whether all files of the run that are not distrusted have passed a verification."""
    audit = audit_of(share, run.time)
    return audit is not None and audit.is_whole and audit.files == files_hash(run)


def place_text(item: Json) -> str:
    """Names the partition, the account or the folder of an unreadable item."""
    if "account" not in item:
        return "accounts in partition %d" % item["partition"]
    if "mailbox" not in item:
        return "%s: the whole account" % clean(item["account"])
    return "%s: folder %s" % (clean(item["account"]), clean(item["mailbox"]))


def missing_lines(missing: list[Json]) -> list[str]:
    """Returns one line for each folder, such as "joe: folder INBOX, UID 3:5"."""
    places: dict[tuple[str, bool], list[int]] = {}
    for item in missing:
        places.setdefault((place_text(item), "uid" in item), []).append(item.get("uid", 0))
    lines = [place + (", UID " + set_text(sorted(uids)) if has_uids else "")
             for (place, has_uids), uids in places.items()]
    if len(lines) > FOLDERS_SHOWN:
        lines[FOLDERS_SHOWN:] = ["mail in " + counted(len(lines) - FOLDERS_SHOWN, "more folder",
                                                      "more folders")]
    return lines


def lack_text(missing: list[Json]) -> str:
    """Returns how much is missing, such as "3 messages"."""
    count = sum("uid" in item for item in missing)
    if missing and count == len(missing):
        return counted(count, "message", "messages")
    return "an unknown number of messages"
