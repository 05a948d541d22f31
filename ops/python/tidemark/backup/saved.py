"""saved.py: the settings of accounts and domains in a backup (server/main/stored_settings.h)."""
from __future__ import annotations

import base64
import functools
import json
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field

from tidemark.account_names import name_key
from tidemark.admin import Json
from tidemark.backup.back import SENDING
from tidemark.backup.choose import near
from tidemark.backup.identity import Identity
from tidemark.backup.outdated import Outdated
from tidemark.backup.positions import partitions_behind
from tidemark.backup.private_server import configured, die_with_parent
from tidemark.backup.unpack import Wanted, as_if_alone, files_at, unpacked
from tidemark.backup.vault import Share
from tidemark.backup.words import size_text, time_text
from tidemark.messages import Trouble
from tidemark.progress import Progress

ADDRESSES = SENDING + "addresses"


def domain_of(address: str) -> str:
    return name_key(address).rpartition("@")[2] if "@" in address else ""


def words_of(value: str) -> list[str]:
    """Splits a stored text, which is in base64."""
    return base64.b64decode(value).decode().split()


@dataclass
class Selection:
    accounts: set[str]  # by name_key()
    domains: set[str]

    def has(self, name: str) -> bool:
        return name_key(name) in self.accounts or domain_of(name) in self.domains


class SavedAccount:
    def __init__(self, line: Json, partition: int, selection: Selection) -> None:
        """Of an account that is not selected, it keeps only what can refer to others."""
        row = line["account"]
        self.key: str = row["name"]
        self.id: int = row["id"]
        self.name: str = row["current_name"] or self.key
        self.former_names: list[str] = row["former_names"]
        self.identity = Identity(row["created"], (partition, self.id), origin=row["origin"],
                                 secured=row["secured"])
        self.partition = partition
        self.take_settings(line)
        self.settings: Json = line if selection.has(self.name) else {}

    def take_settings(self, line: Json) -> None:
        self.addresses = words_of(line["annotations"].get(ADDRESSES, ""))
        self.rights: list[tuple[str, Json]] = [
            (name, entry) for name, folder in line["folders"].items() if folder["rights"]
            for entry in folder["rights"]["entries"]]
        self.folder_ids: dict[str, int] = {name: line["folders"][name]["id"]
                                           for name, _ in self.rights}


@dataclass
class Partition:
    position: list[int]
    accounts: list[SavedAccount] = field(default_factory=list)
    rows: dict[str, Json] = field(default_factory=dict)
    is_outdated: bool = False


class Saved:
    """The settings of one cluster."""

    def __init__(self, partitions: list[Partition], selection: Selection,
                 source: Wanted | None = None) -> None:
        self.run = source.run if source else None
        self.time = files_at(source.share, source.run, source.moment)[1] if source else 0
        self.versions = {number: p.position[0] for number, p in enumerate(partitions)}
        self.accounts = {a.key: a for p in partitions for a in p.accounts}
        self.rows = {key: row for p in partitions for key, row in p.rows.items()}
        self.domains = {name: row for name in sorted(selection.domains)
                        if (row := self.domain(name))}
        found = Selection(selection.accounts, set(self.domains))
        # An outdated copy of another partition may have an earlier account with the same name.
        by_age = sorted(self.accounts.values(), key=lambda a: a.identity.created)
        self.selected = list({name_key(a.name): a for a in by_age if found.has(a.name)}.values())

    def domain(self, name: str) -> Json | None:
        """Returns the row of a domain that is active or suspended."""
        row: Json | None = self.rows.get("domain/" + name, {}).get("domain")
        return row if row and row["state"] in (0, 1) else None

    def account(self, key: str, number: int) -> SavedAccount | None:
        account = self.accounts.get(key)
        return account if account and account.id == number else None

    def below(self, prefix: str, kind: str) -> Iterator[tuple[str, Json]]:
        """Yields the rest of the key, and the row."""
        return ((key[len(prefix):], row[kind]) for key, row in self.rows.items()
                if key.startswith(prefix) and kind in row)


def json_lines(command: list[str]) -> Iterator[Json]:
    with tempfile.TemporaryFile("w+") as errors:
        with subprocess.Popen(command, stderr=errors, stdout=subprocess.PIPE,
                              preexec_fn=die_with_parent) as process:
            assert process.stdout
            yield from (json.loads(line) for line in process.stdout if line.endswith(b"\n"))
        if process.returncode != 0:
            errors.seek(0)
            raise Trouble("cannot read the settings in the backup: " + errors.read().strip())


def settings_in(program: str, data: str) -> Iterator[Json]:
    """Yields the lines for a data directory on which no server runs."""
    with configured(data) as config:
        for line in json_lines([program, "--config", config, "--get-settings"]):
            if any("id" not in folder for folder in line.get("folders", {}).values()):
                raise Trouble("%s is older than this command, which cannot use its settings. Use "
                              "the commands of the program's release" % program)
            yield line


def read_partitions(program: str, wanted: Wanted, selection: Selection) -> list[Partition]:
    found: list[Partition] = []
    size = sum(content.size for content in wanted.run.files.values())
    with Progress("reading the settings", size, size_text) as progress, \
            unpacked(program, wanted, progress.add) as (data, _):
        as_if_alone(data, wanted.run)
        for line in settings_in(program, data):
            if "partition" in line:
                found.append(Partition(line["position"]))
            elif "account" in line:
                if not line["account"]["name"].startswith("/"):  # the server's own
                    found[-1].accounts.append(SavedAccount(line, len(found) - 1, selection))
            elif not line["row"]["member"]:
                found[-1].rows[line["key"]] = {k: v for k, v in line["row"].items() if v}
    return found


def saved_settings(program: str, runs: list[tuple[int, Share]], moment: float,
                   selection: Selection, outdated: Outdated | None = None) -> list[Saved]:
    """Finds each account and domain in the newest run that has it. If that run lacks partitions or
    their latest states, the other nodes' runs supply them. Outdated runs are the last resort."""
    sources = [Wanted(share, share.run(at), moment) for at, share in runs]
    left, found = Selection(set(selection.accounts), set(selection.domains)), []
    seen: set[str] = set()

    @functools.cache
    def read(i: int) -> list[Partition]:
        partitions = read_partitions(program, sources[i], selection)
        for number, partition in enumerate(partitions):
            partition.is_outdated = outdated is not None and outdated.has(runs[i][1], number)
        return partitions

    def wanted_in(partition: Partition) -> list[str]:
        part = Saved([partition], left)
        return [*part.domains, *(account.name for account in part.selected)]

    def search(may_be_outdated: bool) -> bool:
        """Returns whether nothing is left to find."""
        def is_usable(partition: Partition) -> bool:
            return may_be_outdated or not partition.is_outdated

        for i, source in enumerate(sources):
            needs_others = source.run.missing or partitions_behind(source, runs)
            copies = [read(i)] + [read(k) for k, other in enumerate(sources)
                                  if needs_others and other.run.cluster == source.run.cluster]
            chosen = [max(same, key=lambda p: (is_usable(p) and bool(wanted_in(p)), p.position))
                      for same in zip(*copies)]
            if any(not is_usable(p) and wanted_in(p) for p in chosen):
                continue
            saved = Saved(chosen, left, source)
            if saved.selected or saved.domains:
                found.append(saved)
            seen.update(a.name for a in saved.accounts.values())
            left.accounts -= {name_key(a.name) for a in saved.selected}
            left.domains -= saved.domains.keys()
            if not left.accounts and not left.domains:
                return True
        return False

    if search(False):
        return found
    if outdated is not None:
        only_there = {name: run for i, run in reversed(list(enumerate(runs)))
                      for p in read(i) if p.is_outdated for name in wanted_in(p)}
        for name, run in only_there.items():
            outdated.admit(name, *run)
        if only_there and search(True):
            return found
    kind, name = ("domain", min(left.domains)) if left.domains else ("account", min(left.accounts))
    raise Trouble("there was no %s %s at %s; accounts at that time include: %s. If the %s was "
                  "deleted, specify an earlier time with --at"
                  % (kind, name, time_text(runs[0][0]), near(name, seen), kind))
