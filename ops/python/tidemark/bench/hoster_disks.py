"""hoster_disks.py: the space that the mail of `bench hoster` takes on the nodes, in a backup and in
an object store. All results are per byte of mail."""
from __future__ import annotations

import json
import os
import shutil

from tidemark.cluster.cold_trial import MARKER

from . import upkeep
from .cost_report import Json
from .space_runs import usage_at_rest
from .systems import TrialSystem
from .tool import script

ROUND_SECONDS = 5
PACKED_SECONDS = 60  # without a change; the space is reclaimed 30 seconds after the last pack


def backup_bytes(system: TrialSystem) -> int:
    """One node has all partitions, so its backup suffices."""
    vault = os.path.join(system.server.dir, "backup")
    saved = script("backup", "--to", vault, "--admin", system.admin.at, **system.server.environment)
    shutil.rmtree(vault)
    return int(json.loads(saved)["bytes"])


def measure_nodes(system: TrialSystem, mail_bytes: int) -> Json:
    usages = usage_at_rest(system)
    return {"disk_per_byte": sum(sum(usage.values()) for usage in usages) / mail_bytes,
            "state_per_byte": sum(usage["state"] for usage in usages) / mail_bytes,
            "backup_per_byte": backup_bytes(system) / mail_bytes}


def pack_all(system: TrialSystem) -> float:
    """Moves the mail into a store, and returns its size there."""
    def total(name: str) -> float:
        return upkeep.metric_sum(system.nodes, name)

    def sizes() -> tuple[float, float]:
        return total("tidemark_cold_bytes"), total("tidemark_bulk_bytes")
    store = os.path.join(system.server.dir, "store")
    os.mkdir(store)
    open(os.path.join(store, MARKER), "x").close()
    section = {"after": 0, "bandwidth": 0, "stores": {"main": {"url": "file:" + store}},
               "test": {"round": "%ds" % ROUND_SECONDS, "min-age": 0}}
    with system.stopped():
        for data in system.data_folders():
            with open(os.path.join(data, "..", "tidemarkd.yaml"), "a", encoding="utf-8") as f:
                f.write("cold: %s\n" % json.dumps(section))
    upkeep.wait_while(lambda: total("tidemark_cold_due_bytes") or not sizes()[0], "packing")
    upkeep.settle(system.nodes, PACKED_SECONDS, sizes)
    system.admin.post("/accounts", {"name": "erased", "password": system.password})
    upkeep.erase(system.admin, ["erased"])  # rewrites state/, which otherwise keeps some garbage
    return sizes()[0]


def measure_disks(system: TrialSystem, mail_bytes: int) -> Json:
    local = measure_nodes(system, mail_bytes)
    stored = pack_all(system) / mail_bytes
    return local | {"packed": measure_nodes(system, mail_bytes) | {"store_per_byte": stored}}
