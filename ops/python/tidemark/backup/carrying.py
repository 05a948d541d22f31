"""carrying.py: applies the rules of revocations.py to what is being restored, and reports that."""
from __future__ import annotations

import copy
import json
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from tidemark.account_names import name_key
from tidemark.admin import Json
from tidemark.backup import revocations
from tidemark.backup.back import KEEP
from tidemark.backup.folder_settings import RIGHTS, letters_of
from tidemark.backup.identity import Identity
from tidemark.backup.later import Base, Found, Later, Sought, is_current
from tidemark.backup.private_server import offline
from tidemark.backup.revocations import entries_of, name_of
from tidemark.backup.saved import Saved, domain_of, settings_in
from tidemark.backup.single_settings import ROLES
from tidemark.backup.snapshot import Holder, compact_row, lineage_of
from tidemark.backup.vault import Run
from tidemark.backup.words import counted, time_text
from tidemark.messages import Trouble, command_of, say
from tidemark.migrate.tidemark import Target
from tidemark.terminal import clean
from tidemark.valid_access import report_valid_access, token_text

COMPLETE = float("inf")  # as a time up to which revocations are known


@dataclass
class Carried:
    """The result for the operator."""
    kept: list[str] = field(default_factory=list)
    # The accounts that were deleted later, and up to when their revocations are known.
    returned: dict[str, float] = field(default_factory=dict)
    tokens: list[str] = field(default_factory=list)    # the valid ones of unknown later state
    roles: list[str] = field(default_factory=list)     # likewise
    known_until: float = COMPLETE

    def know(self, time: float) -> None:
        self.known_until = min(self.known_until, time)

    def report(self) -> None:
        for text in self.kept:
            say("keeping a later change: " + clean(text))
        for name, time in self.returned.items():
            say("%s was deleted later, and exists again%s" % (
                clean(name),
                "" if time == COMPLETE else "; its revocations are known up to " + time_text(time)))
        if self.known_until != COMPLETE:
            say("revocations are known up to %s. Repeat any later ones, such as `%s secure NAME`"
                % (time_text(self.known_until), command_of("account")))
        report_valid_access(self.tokens, self.roles)

    def result(self) -> Json:
        return {"revocations": self.kept, "returned_accounts": list(self.returned),
                "revocations_until": None if self.known_until == COMPLETE
                else int(self.known_until)}


def warn_of_old_access() -> None:
    say("warning: passwords, tokens, roles, forwarding and shares are as in the backup, even if "
        "they were revoked later")


def sought_in(account: Json, partition: int) -> Iterator[Sought]:
    """Yields the account, and then its folders that are shared or delete mail."""
    row = account["account"]
    lineage = lineage_of(row, partition)
    yield Sought(partition, lineage)
    for name, folder in account["folders"].items():
        if folder["rights"] or KEEP in folder["annotations"]:
            yield Sought(partition, lineage, row["id"], (folder["id"], name))


class Carrying:
    def __init__(self, later: Later, base: Base, carried: Carried) -> None:
        self.later, self.base, self.carried = later, base, carried
        self.holders: dict[tuple[str, int], Holder] = {}  # of the restored state
        self.found: dict[Sought, Found] = {}

    def meet(self, row: Json, partition: int) -> None:
        self.holders[row["name"], row["id"]] = Holder(lineage_of(row, partition), name_of(row))

    def is_same_guest(self, old: Json, new: Json) -> bool:
        """A restore may have recreated the guest under another id."""
        keys = [(entry["identifier"], entry["account"]) for entry in (old, new)]
        holders = self.holders.get(keys[0]), self.later.holders.get(keys[1])
        return keys[0] == keys[1] or bool(
            holders[0] and holders[1] and holders[0].lineage == holders[1].lineage)

    def guest_name(self, entry: Json) -> str:
        holder = self.holders.get((entry["identifier"], entry["account"]))
        return holder.name if holder else str(entry["identifier"])

    def keep_rights(self, owner: str, sought: Sought, old: list[Json],
                    translate: Callable[[list[Json]], list[Json]] = list) -> list[Json]:
        """`translate` makes the later entries comparable with the old ones."""
        if sought not in self.found or not sought.folder:
            return old
        new = revocations.common_rights(old, translate(entries_of(self.found[sought].value)),
                                        self.is_same_guest)
        notes = list(revocations.rights_notes(old, new, self.guest_name))
        self.carried.kept += ["%s: folder %s: %s" % (owner, sought.folder[1], n) for n in notes]
        return new if notes else old

    def known_until(self, sought: Sought) -> float:
        found = self.found.get(sought)
        if found is None:
            return self.base.time
        # After its deletion, it may have been restored, changed and deleted between two runs.
        return max(self.base.time, self.later.unsaved_from.get(sought, COMPLETE)
                   if found.is_final else found.snapshot.time)

    def keep_account(self, account: Json, partition: int) -> None:
        """Changes the line, including its folders."""
        sought, *folders = sought_in(account, partition)
        name, secured = name_of(account["account"]), account["account"]["secured"]
        if sought not in self.found:
            return
        if notes := revocations.keep_account(account, self.found[sought].value):
            self.carried.kept.append("%s: %s" % (name, "; ".join(notes)))
        for one in folders:
            assert one.folder
            folder = account["folders"][one.folder[1]]
            entries = self.keep_rights(name, one, entries_of(folder))
            folder["rights"] = {"entries": entries} if entries else None
            if (account["account"]["secured"] > secured and one in self.found
                    and revocations.keep_retention(folder, self.found[one].value)):
                self.carried.kept.append("%s: folder %s: the retention period is as after securing"
                                         % (name, one.folder[1]))

    def keep_domain(self, domain: Json, partition: int) -> bool:
        found = self.found.get(Sought(partition, domain=(domain["name"], domain["created"])))
        if found is None or not revocations.keep_suspension(domain, found.value):
            return False
        self.carried.kept.append("the domain %s is suspended" % domain["name"])
        return True


# ---- deleted accounts and domains ----

def carry_into_saved(saved: Saved, carried: Carried,
                     later_for: Callable[[set[str]], Later]) -> None:
    """Changes the selected accounts and domains, and the rights that others have given them."""
    keys = {account.key for account in saved.selected}

    def is_relevant(entry: Json) -> bool:
        return entry["identifier"].removeprefix("-") in keys

    shared = {a: [Sought(a.partition, a.identity.lineage(), a.id, (a.folder_ids[name], name))
                  for name in sorted({name for name, entry in a.rights if is_relevant(entry)})]
              for a in saved.accounts.values() if a.key not in keys}
    wanted = [*(Sought(0, domain=(name, row["created"])) for name, row in saved.domains.items()),
              *(sought for a in saved.selected for sought in sought_in(a.settings, a.partition)),
              *(sought for folders in shared.values() for sought in folders)]
    assert saved.run
    carrying = Carrying(later_for({sought.lineage for sought in wanted}),
                        Base(saved.run, saved.time, saved.versions), carried)
    carrying.holders = {(a.key, a.id): Holder(a.identity.lineage(), a.name)
                        for a in saved.accounts.values()}
    carrying.found = carrying.later.find(wanted, carrying.base)
    for row in saved.domains.values():
        carrying.keep_domain(row, 0)
    for a in saved.selected:
        carrying.keep_account(a.settings, a.partition)
        a.take_settings(a.settings)
        sought = Sought(a.partition, a.identity.lineage())
        carried.know(carrying.known_until(sought))
        row = a.settings["account"]
        if found := carrying.found.get(sought):  # This counts only if its domain is lost.
            row["suspended"] = row["suspended"] or found.value["account"]["suspended"]
        elif row["role"]:
            carried.roles.append("%s (%s)" % (a.name, ROLES[row["role"]]))
    for a, folders in shared.items():
        a.rights = [(s.folder[1], entry) for s in folders if s.folder
                    for entry in carrying.keep_rights(
                        a.name, s, [e for f, e in a.rights if f == s.folder[1] and is_relevant(e)],
                        lambda later: [e for e in later if e["account"] or is_relevant(e)])]


# ---- deleted folders ----

def with_names(later: Later, entries: list[Json], guests: dict[str, str]) -> list[Json]:
    """Replaces the keys in stored entries with the names that `guests` has for them, or else with
    the newest ones."""
    def name_for(identifier: str) -> str:
        key = identifier.removeprefix("-")
        sign = identifier.removesuffix(key)
        holders = [holder for (known, _), holder in sorted(later.holders.items()) if known == key]
        names = {sign + name for holder in holders for name in holder.names}
        return next((who for who in guests if name_key(who) in names),
                    sign + holders[-1].name if holders else identifier)

    return [{**e, "identifier": name_for(e["identifier"]), "account": 0} for e in entries]


def carry_into_acl(later: Later, base: Base, carried: Carried, owner: tuple[str, Identity],
                   folder: Target, guests: dict[str, str]) -> dict[str, str]:
    """Takes and returns the rights by name, as in GETACL. `owner` is the account in the backup."""
    name, identity = owner
    if identity.id is None:
        return guests
    sought = Sought(identity.id[0], identity.lineage(), identity.id[1],
                    (folder.number, folder.name))
    carrying = Carrying(later, base, carried)
    carrying.found = later.find([sought], base)
    carried.know(carrying.known_until(sought))
    old = [{"identifier": who, "account": 0, "paused": 0,
            "rights": sum(1 << bit for bit, letter in enumerate(RIGHTS) if letter in letters)}
           for who, letters in guests.items()]
    new = carrying.keep_rights(name, sought, old, lambda some: with_names(later, some, guests))
    return {entry["identifier"]: letters_of(entry["rights"]) for entry in new if entry["rights"]}


# ---- a whole server ----

def lines_of(program: str, data: str) -> Iterator[tuple[int, Json]]:
    partition = 0
    for line in settings_in(program, data):
        partition = line.get("partition", partition)
        if not line.get("account", {}).get("name", "").startswith("/"):  # the server's own
            yield partition, line


def annotation_changes(mailbox: int, old: Json, new: Json) -> Iterator[Json]:
    for name, value in old["annotations"].items():
        if (now := new["annotations"].get(name)) != value:
            yield {"mailbox": mailbox, "name": name, "row": now and {"value": now}}


def account_changes(old: Json, new: Json) -> Iterator[Json]:
    number = old["account"]["id"]
    entries = list(annotation_changes(0, old, new))
    if old["account"] != new["account"]:
        yield {"account_changed": {"row": new["account"]}}
    for name, folder in new["folders"].items():
        entries += annotation_changes(folder["id"], old["folders"][name], folder)
        if folder["rights"] != old["folders"][name]["rights"]:
            yield {"rights_changed": {"account": number, "mailbox": folder["id"],
                                      "row": folder["rights"]}}
    if entries:
        yield {"metadata_changed": {"account": number, "entries": entries}}


class ServerCarrying(Carrying):
    """Reads the restored settings twice, so that they need not fit into memory."""

    def __init__(self, later: Later, run: Run, time: float, data: str) -> None:
        super().__init__(later, Base(run, time, {}), Carried())
        self.data = data
        self.suspended: dict[str, Json] = {}  # the DomainRows that have changed, by name
        self.later_domains: dict[str, Json] = {}
        self.has_lost_standby = False

    def look_up(self) -> None:
        wanted: list[Sought] = []
        domains, standby = [], None
        for partition, line in lines_of(self.later.program, self.data):
            if "position" in line:
                self.base.versions[partition] = line["position"][0]
            elif "account" in line:
                self.meet(line["account"], partition)
                wanted += sought_in(line, partition)
            elif (domain := line["row"]["domain"]) and domain["state"] == 0:
                domains.append((domain, partition))
                wanted.append(Sought(partition, domain=(domain["name"], domain["created"])))
            elif partition == 0:
                standby = line["row"]["standby"] or standby
        self.found = self.later.find(wanted, self.base)
        self.suspended = {d["name"]: d for d, p in domains if self.keep_domain(d, p)}
        for sought in map(Sought, range(self.base.run.partitions)):
            self.carried.know(self.known_until(sought))
            rows = self.found[sought].value.values() if sought in self.found else ()
            self.later_domains.update((row["domain"]["name"], row["domain"])
                                      for row in rows if "domain" in row)
        if standby and standby["claimed"] and not standby["phase"] and Sought(0) in self.found:
            now = self.found[Sought(0)].value.get("standby", {}).get("standby", {})
            self.has_lost_standby = now.get("key") != standby["key"]
            self.carried.kept += ["the standby is removed"] * self.has_lost_standby

    def account_changes(self, old: Json, partition: int) -> Iterator[Json]:
        new = copy.deepcopy(old)
        row, has_record = new["account"], Sought(partition) in self.found
        self.keep_account(new, partition)
        if domain := self.suspended.get(domain_of(name_of(row))):
            row["suspended"] = domain["suspension"]
        sought = Sought(partition, lineage_of(row, partition))
        if has_record and (not is_current(self.found, sought) or self.found[sought].is_final):
            self.carried.returned[name_of(row)] = self.known_until(sought)
        if row["role"] and (not has_record or name_of(row) in self.carried.returned):
            self.carried.roles.append("%s (%s)" % (name_of(row), ROLES[row["role"]]))
        return account_changes(old, new)

    def kept_row(self, key: str, row: Json, partition: int) -> Json | None:
        """Changes the DirectoryRow, or returns None if it is revoked."""
        found = self.found.get(Sought(partition))
        later, (kind, _, name) = found.value.get(key, {}) if found else row, key.partition("/")
        if kind == "token":
            token = row["token"]
            if revocations.is_token_revoked(token, later.get("token"),
                                            self.later_domains.get(token["domain"])):
                self.carried.kept.append("the token %s is revoked" % name)
                return None
            if not found:
                self.carried.tokens.append(token_text(name, token["domain"], token["read_only"]))
        elif kind == "domain" and name in self.suspended:
            row["domain"] = self.suspended[name]
        elif kind == "member" and (domain := self.suspended.get(name.partition("/")[0])):
            row["member"]["suspended"] = domain["suspension"]
        elif kind == "push" and name and "push" in row:
            if ended := revocations.keep_push(row["push"], later.get("push")):
                self.carried.kept.append("%s: %s ended" % (name, counted(
                    ended, "push subscription has", "push subscriptions have")))
        return None if kind == "standby" and self.has_lost_standby else row

    def changes(self) -> Iterator[Json]:
        for partition, line in lines_of(self.later.program, self.data):
            if "account" in line:
                yield from ({"partition": partition, **change}
                            for change in self.account_changes(line, partition))
            elif "key" in line:
                old = compact_row(line["row"])
                if (new := self.kept_row(line["key"], copy.deepcopy(old), partition)) != old:
                    yield {"partition": partition,
                           "directory_changed": {"key": line["key"], "row": new}}


def carry_into_data(later: Later, run: Run, time: float, data: str) -> Carried:
    """Changes a restored data directory, on which no server has run yet."""
    carrying = ServerCarrying(later, run, time, data)
    with tempfile.TemporaryFile("w+", dir=data) as changes:
        try:
            carrying.look_up()
            changes.writelines(json.dumps(change) + "\n" for change in carrying.changes())
        except Trouble as e:  # The rest of a damaged backup is still worth having.
            say("warning: %s" % e)
            warn_of_old_access()
            return Carried()
        if changes.tell():
            changes.seek(0)
            offline(later.program, data, "--put-settings", stdin=changes)
    return carrying.carried
