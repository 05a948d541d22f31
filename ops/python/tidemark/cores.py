"""cores.py: the number of CPU cores that this process may use, as in storage/base/cpus.h."""
from __future__ import annotations

import math
import os
from contextlib import suppress
from pathlib import Path, PurePosixPath


def quota_in(folder: Path) -> float:
    """Returns the CPU quota of one cgroup in cores, or infinity."""
    for files in (["cpu.max"], ["cpu.cfs_quota_us", "cpu.cfs_period_us"]):
        with suppress(OSError, ValueError):
            quota, period = (int(n) for file in files for n in (folder / file).read_text().split())
            if quota > 0 and period > 0:
                return quota / period
    return math.inf


def allowed_cores(root: Path = Path("/")) -> int:
    cores: float = len(os.sched_getaffinity(0))
    with suppress(OSError):
        for line in (root / "proc/self/cgroup").read_text().splitlines():
            _, controllers, path = line.split(":", 2)
            if not controllers or "cpu" in controllers.split(","):
                mount = root / "sys/fs/cgroup" / ("cpu" if controllers else "")
                cgroup = PurePosixPath(path.lstrip("/"))
                cores = min(cores, *(quota_in(mount / c) for c in (cgroup, *cgroup.parents)))
    return math.ceil(cores)
