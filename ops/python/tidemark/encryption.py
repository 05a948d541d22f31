"""encryption.py: the places outside the data directory where a machine stores mail or keys, and
whether they are encrypted."""
from __future__ import annotations

import os
import re
import subprocess
from dataclasses import dataclass, field

from tidemark.machine import Machine, read

CHECK_SECONDS = 5  # a network file system may hang
BACKUPS, TEMPORARY, LOGS = "/var/backups/tidemark", "/var/tmp", "/var/log"


@dataclass
class LocalEncryption:
    is_required: bool = False
    unencrypted: list[str] = field(default_factory=list)  # descriptions with paths


def swap_files(table: str) -> list[str]:
    """Returns the files and devices in the text of /proc/swaps, except those in memory."""
    names = [line.split()[0] for line in table.splitlines()[1:]]
    return [re.sub(r"\\([0-7]{3})", lambda m: chr(int(m[1], 8)), name) for name in names
            if not name.startswith("/dev/zram")]


def is_unencrypted(program: str, path: str) -> bool:
    """Returns False if the program cannot check it, such as that of an earlier release."""
    try:
        return subprocess.run([program, "--encryption-of", path], capture_output=True, text=True,
                              timeout=CHECK_SECONDS, check=False).stdout == "none\n"
    except (OSError, subprocess.TimeoutExpired):
        return False


def local_encryption(machine: Machine) -> LocalEncryption:
    """With `encryption: external`, the disks are encrypted in a way that cannot be seen here."""
    mode = machine.config.value("encryption") if os.access(machine.program, os.X_OK) else ""
    if mode not in ("none", "required"):
        return LocalEncryption()
    places = [("etcd's data", machine.etcd_data), ("keys", machine.conf),
              ("domains' keys", machine.mta_keys), ("backups", BACKUPS),
              ("temporary files", TEMPORARY), ("logs", LOGS),
              *(("swap", name) for name in swap_files(read("/proc/swaps")))]
    return LocalEncryption(mode == "required", [
        "%s (%s)" % (what, path) for what, path in places
        if os.path.lexists(path) and is_unencrypted(machine.program, path)])
