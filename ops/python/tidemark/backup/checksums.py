"""Verifies files in a backup by the checksums that the server computed when it wrote the data.

The SHA-256 hashes in vault.py show that a backup has not changed since it was made. The server's
checksums also show that the data was intact when it was copied (storage/backup/copy_verify.h).
"""
from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Callable

from tidemark import programs
from tidemark.backup.vault import Content, Share
from tidemark.messages import Trouble

INTACT, DAMAGED = "intact", "damaged"


def verify(share: Share, files: dict[str, Content], offsets: dict[str, int],
           on_read: Callable[[int], None]) -> dict[str, str]:
    """Returns the verdict for each name in `offsets`: INTACT, DAMAGED or "unverified".

    `files` are all files of one backup. The part of a file before its offset is skipped. The
    verification waits while `on_read` runs, which gets the number of bytes since its last call.
    """
    with tempfile.TemporaryDirectory(prefix="tidemark-verify-") as folder:
        for name, content in files.items():
            os.makedirs(os.path.dirname(os.path.join(folder, name)), exist_ok=True)
            os.symlink(share.file_path(content.file), os.path.join(folder, name))
        return run_verifier(folder, offsets, on_read)


def run_verifier(folder: str, offsets: dict[str, int],
                 on_read: Callable[[int], None]) -> dict[str, str]:
    """Speaks the protocol that server/main/store_check.h describes."""
    verdicts = {}
    with subprocess.Popen([programs.tidemarkd(), "--verify-copy", folder], text=True, bufsize=1,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as verifier:
        assert verifier.stdin is not None and verifier.stdout is not None
        verifier.stdin.write("".join("%d %s\n" % (at, name) for name, at in offsets.items()) + "\n")
        for line in verifier.stdout:
            word, value = line.rstrip("\n").split(" ", 1)
            if word == "read":
                on_read(int(value))
                verifier.stdin.write("\n")
            else:
                verdicts[value] = word
    if verifier.returncode != 0:
        raise Trouble("the backup could not be verified, because `tidemarkd --verify-copy` failed")
    return verdicts
