"""hoster_disks.py: the space that the mail of `bench hoster` takes on the nodes, in a backup and in
an object store. All results are per byte of mail."""
from __future__ import annotations

import json
import os
import shutil
import time
from pathlib import Path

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


def restart_with_store(system: TrialSystem, store: str, round_text: str) -> None:
    section = {"after": 0, "bandwidth": 0, "stores": {"main": {"url": "file:" + store}},
               "test": {"round": round_text, "min-age": 0}}
    with system.stopped():
        for data in system.data_folders():
            path = Path(data, "..", "tidemarkd.yaml")
            lines = [line for line in path.read_text("utf-8").splitlines()
                     if not line.startswith("cold:")]
            path.write_text("\n".join([*lines, "cold: " + json.dumps(section), ""]), "utf-8")


def pack_all(system: TrialSystem) -> float:
    """Moves the mail into a store, and returns its size there."""
    def total(name: str, **labels: str) -> float:
        return upkeep.metric_sum(system.nodes, name, **labels)

    def sizes() -> tuple[float, float]:
        return total("tidemark_cold_bytes"), total("tidemark_bulk_bytes")

    def is_packing() -> object:
        before = total("tidemark_cold_bytes", state="live")
        time.sleep(3 * ROUND_SECONDS)
        now = total("tidemark_cold_bytes", state="live")
        return (total("tidemark_cold_due_bytes") or not now or now != before) and [now]
    store = os.path.join(system.server.dir, "store")
    os.mkdir(store)
    open(os.path.join(store, MARKER), "x").close()
    restart_with_store(system, store, "%ds" % ROUND_SECONDS)
    upkeep.wait_while(is_packing, "packing")
    restart_with_store(system, store, "1d")  # With short rounds, a slow machine is never idle.
    upkeep.settle(system.nodes, PACKED_SECONDS, sizes)
    system.admin.post("/accounts", {"name": "erased", "password": system.password})
    upkeep.erase(system.admin, ["erased"])  # rewrites state/, which otherwise keeps some garbage
    return sizes()[0]


def measure_disks(system: TrialSystem, mail_bytes: int) -> Json:
    local = measure_nodes(system, mail_bytes)
    stored = pack_all(system) / mail_bytes
    return local | {"packed": measure_nodes(system, mail_bytes) | {"store_per_byte": stored}}
