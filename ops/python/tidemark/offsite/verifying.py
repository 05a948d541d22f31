"""verifying.py: reads a new snapshot back from the repository, and compares its files with the
hashes that the backups record.

Only new data is downloaded. A file is skipped if the previous copy has verified it, and restic
reports the same contents in both snapshots.
"""
from __future__ import annotations

import hashlib
import json
import os
import tarfile
from contextlib import suppress
from dataclasses import dataclass
from typing import IO

from tidemark.backup.vault import BLOCK_BYTES, Content, Share, Vault, write_text
from tidemark.offsite.restic import Restic

VERIFIED_FILE = "offsite-verified"  # in the node's directory: a snapshot, and its intact files
START_COST_BYTES = 32 << 20         # what restic could read in the time that it takes to start


@dataclass
class Needed:
    share: Share
    content: Content


def needed_files(vault: Vault) -> dict[str, Needed]:
    """Returns the files of all backups of all nodes, by their paths in a snapshot."""
    needed = {}
    for share in vault.shares():
        uses = share.uses()
        for at in sorted(set(uses.values()) & set(share.times())):
            for content in share.run(at).files.values():
                path = os.path.relpath(share.file_path(content.file), vault.path)
                needed[path] = Needed(share, content)  # later runs need at least as much of it
    return needed


def is_intact(stream: IO[bytes], content: Content) -> bool:
    for sha, size in content.pieces:
        found = hashlib.sha256()
        while size and (data := stream.read(min(size, BLOCK_BYTES))):
            found.update(data)
            size -= len(data)
        if found.hexdigest() != sha:
            return False
    return True


def read_back(restic: Restic, snapshot: str, files: dict[str, Needed],
              sizes: dict[str, int]) -> set[str]:
    """Returns those of the files that are intact in the snapshot."""
    intact = set()
    if sum(sizes[path] + START_COST_BYTES for path in files) < sum(sizes.values()):
        for path, needed in files.items():
            with restic.dump(snapshot, path) as stream:
                if is_intact(stream, needed.content):
                    intact.add(path)
    elif files:
        with (restic.dump(snapshot, "") as stream, suppress(tarfile.TarError),
              tarfile.open(fileobj=stream, mode="r|") as archive):
            for member in archive:
                path = member.name.lstrip("/")
                if (path in files and (data := archive.extractfile(member)) is not None
                        and is_intact(data, files[path].content)):
                    intact.add(path)
    return intact


def still_verified(restic: Restic, snapshot: str, record: str) -> dict[str, int]:
    """Returns how many bytes of each unchanged file the previous copy has verified."""
    with suppress(OSError, ValueError, LookupError, TypeError), open(record, "rb") as f:
        known = json.load(f)
        if any(s.id.startswith(known["snapshot"]) for s in restic.snapshots()):
            changed = restic.changed(known["snapshot"], snapshot)
            return {path: size for path, size in dict(known["files"]).items()
                    if path not in changed}
    return {}


def is_damaged_here(needed: Needed) -> bool:
    try:
        with open(needed.share.file_path(needed.content.file), "rb") as f:
            return not is_intact(f, needed.content)
    except OSError:
        return True


def damage_in(restic: Restic, snapshot: str, sizes: dict[str, int], needed: dict[str, Needed],
              own: Share) -> str:
    """Describes the files that the snapshot lacks or has damaged, or returns "". Those that are
    damaged in the directory too are marked, so that the next backup repairs them."""
    record = os.path.join(own.path, VERIFIED_FILE)
    known = still_verified(restic, snapshot, record)
    present = needed.keys() & sizes.keys()
    intact = {path for path in present if known.get(path) == needed[path].content.size}
    intact |= read_back(restic, snapshot, {path: needed[path] for path in present - intact}, sizes)
    with suppress(OSError):
        write_text(record, json.dumps({"snapshot": snapshot, "files": {
            path: needed[path].content.size for path in intact}}))
    bad = sorted(needed.keys() - intact)
    if needed.keys() - present:  # a backup may have expired during the upload
        now = needed_files(Vault(os.path.dirname(own.path)))
        bad = [path for path in bad if path in present or path in now]
    local = [path for path in bad if is_damaged_here(needed[path])]
    for path in present.intersection(local):
        needed[path].share.distrust(needed[path].content)
    if local:
        return ("the file %s is missing or damaged in the backup directory; run `ops/backup "
                "--check`, and make another backup" % local[0])
    if bad:
        return "the file %s cannot be read back from the repository; run `restic check`" % bad[0]
    return ""
