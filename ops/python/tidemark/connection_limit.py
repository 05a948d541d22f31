"""connection_limit.py: the value of limits.connections in a new configuration."""
from __future__ import annotations

import os
import resource
from contextlib import suppress
from pathlib import Path

MEMORY_PER_CONNECTION = 128 * 1024  # an idle TLS connection takes about a sixth of this
SERVICE_FILES = 524288  # LimitNOFILE in tidemarkd.service
# About 4,096 each for push services (two sockets while connecting), the relay's queue, the console
# and admin listeners, and storage with the links to other nodes.
RESERVED_FILES = 16384
STORE_PART = 8  # of the limit, which memory.open-files gets in addition


def machine_memory(cgroups: Path = Path("/sys/fs/cgroup"),
                   meminfo: Path = Path("/proc/meminfo")) -> int:
    """Returns the bytes of the machine or container. The server will not run in this command's
    cgroup, so only the limit of the root applies."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    with suppress(OSError, ValueError, IndexError):  # In an LXC container, it shows less.
        memory = min(memory, int(meminfo.read_text().partition("MemTotal:")[2].split()[0]) * 1024)
    for name in "memory.max", "memory.high", "memory/memory.limit_in_bytes":
        with suppress(OSError, ValueError):
            memory = min(memory, int((cgroups / name).read_text()))
    return memory


def connections_for(memory: int, files: int = SERVICE_FILES) -> int:
    """Returns the limit for a machine with that many bytes of memory and open files."""
    left = files - RESERVED_FILES - files // STORE_PART
    return min(memory // MEMORY_PER_CONNECTION, max(left, files // 2))


def connection_limit() -> int:
    """Without systemd, the server inherits this command's file limit, so both limits apply."""
    files = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], SERVICE_FILES)
    return connections_for(machine_memory(), files)
