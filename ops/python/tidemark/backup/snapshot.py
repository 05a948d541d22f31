"""snapshot.py: the settings in one backup, which later changes can roll forward. What these delete
stays in its last state, because that is what a restore compares with."""
from __future__ import annotations

import json
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from tidemark.account_names import name_key
from tidemark.admin import Json
from tidemark.backup.back import SCRIPT
from tidemark.backup.identity import Identity
from tidemark.backup.vault import Run

Position = tuple[int, ...]  # version, sequence number


def lineage_of(row: Json, partition: int) -> str:
    return Identity(row["created"], (partition, row["id"]), origin=row["origin"]).lineage()


def compact_row(row: Json) -> Json:
    """Returns a DirectoryRow without the kinds that it is not."""
    return {kind: value for kind, value in row.items() if value}


@dataclass
class Holder:
    """Who has had a key."""
    lineage: str
    name: str
    names: set[str] = field(default_factory=set)  # by name_key(), including former ones


class Snapshot:
    def __init__(self, run: Run, covered: set[int], lineages: Collection[str] | None) -> None:
        """It takes the partitions `covered`, and the accounts in `lineages`; None means all."""
        self.run, self.covered, self.lineages = run, covered, lineages
        self.time = run.begun  # It has all changes before this one.
        self.is_rolled = False
        self.positions: dict[int, Position] = {}
        self.rows: dict[int, dict[str, Json]] = {p: {} for p in covered}
        self.holders: dict[tuple[str, int], Holder] = {}  # by key and id
        # By partition and id. Text takes a tenth of the memory.
        self.accounts: dict[tuple[int, int], str] = {}
        self.places: dict[str, tuple[int, int]] = {}  # by lineage
        self.deleted: set[tuple[int, int]] = set()
        self.domains: dict[tuple[str, int], tuple[int, Json]] = {}  # by name and creation

    def is_later_than(self, time: float) -> bool:
        """A run's time is rounded up, so its changes may end before it."""
        return self.run.time > time or (self.is_rolled and max(self.time, self.run.time) >= time)

    def account(self, lineage: str) -> Json | None:
        place = self.places.get(lineage)
        return None if place is None else dict(json.loads(self.accounts[place]))

    def put_account(self, partition: int, line: Json) -> None:
        """An account that is still being restored has no settings of its own."""
        row = line["account"]
        lineage, place = lineage_of(row, partition), (partition, row["id"])
        holder = self.holders.setdefault((row["name"], row["id"]), Holder(lineage, ""))
        holder.name = row["current_name"] or row["name"]
        holder.names.update(map(name_key, (holder.name, *row["former_names"])))
        if self.lineages is None or lineage in self.lineages:
            self.accounts[place] = json.dumps(line, separators=(",", ":"))
            known = self.account(lineage) if self.places.get(lineage) != place else None
            if not (row["restoring"] or "(origin " in row["blocked"]) and (
                    known is None or known["account"]["created"] <= row["created"]):
                self.places[lineage] = place

    def put_row(self, partition: int, key: str, row: Json | None) -> None:
        if row is None:
            self.rows[partition].pop(key, None)
        elif key.startswith(("token/", "domain/", "push/", "standby")):
            self.rows[partition][key] = compact_row(row)
            if (domain := row["domain"]) and domain["state"] in (0, 1) and not domain["restoring"]:
                self.domains[domain["name"], domain["created"]] = partition, domain

    def read(self, lines: Iterable[Json]) -> None:
        """Takes the output of tidemarkd --get-settings."""
        partition = 0
        for line in lines:
            if "partition" in line:
                partition = line["partition"]
                self.positions[partition] = tuple(line["position"])
            elif partition in self.covered and "account" in line:
                self.put_account(partition, line)
            elif partition in self.covered:
                self.put_row(partition, line["key"], line["row"])

    def roll(self, lines: Iterable[Json], until: int) -> None:
        """Takes the output of tidemarkd --get-changes, and the time up to which it leads."""
        for line in lines:
            partition, position = line.pop("partition"), tuple(line.pop("position"))
            (kind, record), = line.items()
            if partition not in self.covered:
                continue
            self.positions[partition] = max(self.positions[partition], position)
            if kind == "directory_changed":
                self.put_row(partition, record["key"], record["row"])
            elif kind == "account_deleted":
                self.deleted.add((partition, record["account"]))
            elif kind == "account_changed":
                old = self.accounts.get((partition, record["row"]["id"]),
                                        '{"annotations":{},"folders":{}}')
                self.put_account(partition, {**json.loads(old), "account": record["row"]})
            elif old := self.accounts.get((partition, record["account"]), ""):
                self.put_account(partition, with_change(json.loads(old), kind, record))
        self.time, self.is_rolled = until, True


def with_change(account: Json, kind: str, record: Json) -> Json:
    folders = account["folders"]
    by_id = {0: account, **{folder["id"]: folder for folder in folders.values()}}
    if kind == "mailbox_created":
        name = record["row"]["name"]
        if name in folders:  # It was deleted or renamed. No name begins with a slash.
            folders["/%d" % folders[name]["id"]] = folders[name]
        folders[name] = {"id": record["row"]["id"], "rights": record["rights"], "annotations": {}}
    elif kind == "mailbox_deleted" and record["mailbox"] in by_id:
        by_id[record["mailbox"]]["is_deleted"] = True
    elif kind == "rights_changed" and record["mailbox"] in by_id:
        by_id[record["mailbox"]]["rights"] = record["row"]
    elif kind == "metadata_changed":
        if any(entry["row"] and entry["name"].startswith(SCRIPT) for entry in record["entries"]):
            account["scripts_send"] = True  # It may; only the server can tell.
        for entry in record["entries"]:
            if entry["reader"] == 0 and (owner := by_id.get(entry["mailbox"])):
                owner["annotations"].pop(entry["name"], None)
                if entry["row"]:
                    owner["annotations"][entry["name"]] = entry["row"]["value"]
    return account
