"""dovecot_log.py: since when Dovecot knows what has changed in a Maildir.

Its log begins with the mod-sequence before its first change (Dovecot's "initial modseq"). To a
program that knows an older state Dovecot tells all: every message with its flags, and every UID
that is gone. So the log has to begin with HIGHESTMODSEQ. As Dovecot makes it, it begins with 1, and
programs that were offline are told nothing of what they have missed.
"""
from __future__ import annotations

import os
import struct

LOG = "dovecot.index.log"
# Version, size of this, index, number, the log before it, creation; the field itself; byte order.
HEADER = struct.Struct("<BBHIIIIIQB")
FIELD_AT = 24


def header_of(folder: str) -> tuple[int, ...]:
    """Empty: there is no log, or it is none that we know."""
    try:
        with open(os.path.join(folder, LOG), "rb") as f:
            found = HEADER.unpack(f.read(HEADER.size))
    except (FileNotFoundError, struct.error):
        return ()
    major, size, little = found[0], found[2], found[9] & 1
    return found if major == 1 and size > FIELD_AT + 8 and little else ()


def forget(folder: str, modseq: int, changed: bool) -> int:
    """Dovecot makes its indexes anew if the folder was changed, or they are of before this
    HIGHESTMODSEQ. With what they are to begin."""
    header = header_of(folder)
    if header and not changed and header[8] >= modseq:
        return header[8]
    for name in os.listdir(folder):
        if name.startswith(("dovecot.index", "dovecot.list.index")):
            os.unlink(os.path.join(folder, name))
    # Programs may have seen what it made of the last one: one more.
    return max(modseq, header[8] + 2 if header else 0)


def begin(folder: str, modseq: int) -> bool:
    """The log that Dovecot has just made knows nothing up to this. False: it is another kind."""
    header = header_of(folder)
    if not header:
        return False
    if header[8] < modseq:
        with open(os.path.join(folder, LOG), "r+b") as f:
            f.seek(FIELD_AT)
            f.write(struct.pack("<Q", modseq))
    return True
