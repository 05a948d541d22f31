"""alias_import.py: ops/alias import. Each entry of a list becomes an alias, a domain's catch-all or
a domain alias, or gets a message that says why it cannot."""
from __future__ import annotations

import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from tidemark.account_names import name_key
from tidemark.admin import Admin, Json, NoAnswer, Refused, path_part
from tidemark.alias_list import Alias, read_aliases
from tidemark.cli.parser import Given
from tidemark.list_rules import import_summary, rules_of
from tidemark.messages import command_of, counted, say
from tidemark.output import print_result

AT_ONCE = 8
PREVIEWS = {"added": "be added", "changed": "be changed", "skipped": "be skipped",
            "existing": "stay as it is", "different": "keep its other targets instead of"}
DOMAIN_VALUE = re.compile(r"anything|domain|virtual|ok|x|yes|-", re.I)


class BadEntry(Exception):
    """The entry cannot be imported."""


def keys(addresses: list[str]) -> set[str]:
    return set(map(name_key, addresses))


def has_addresses(entry: Alias) -> bool:
    return any("@" in target for target in entry.targets)


class AliasImport:
    def __init__(self, admin: Admin, entries: list[Alias], existing: list[Json],
                 update: bool, is_dry_run: bool) -> None:
        self.admin, self.update, self.is_dry_run = admin, update, is_dry_run
        self.existing = {name_key(alias["name"]): alias for alias in existing}
        self.accounts = keys([account["name"] for account in admin.get("/accounts")["accounts"]])
        self.listed = keys([entry.name for entry in entries])
        self.domains = {name.partition("@")[2] for name in self.listed | self.accounts}
        self.doubtful: list[str] = []  # aliases whose targets may only be later in the list

    def is_hosted(self, name: str) -> bool:
        try:
            return bool(self.admin.get("/domains/%s/hosted" % path_part(name))["hosted"])
        except Refused:  # such as for a name that is no domain
            return False

    def names_domain(self, entry: Alias) -> bool:
        """Detects "example.org anything", by which Postfix declares a virtual alias domain, and
        iRedMail's catch-all. A name such as john.doe can also be an alias."""
        return "@" not in entry.name and "." in entry.name and (
            name_key("@" + entry.name)[1:] in self.domains
            or (len(entry.targets) == 1 and DOMAIN_VALUE.fullmatch(entry.targets[0]) is not None)
            or self.is_hosted(entry.name))

    def check(self, entry: Alias) -> None:
        if entry.name.startswith(("/", "!")):
            raise BadEntry("Tidemark has no aliases with regular expressions")
        if entry.name == "*":
            raise BadEntry("the list does not show whose catch-all this is; pass --domain DOMAIN, "
                           "or write the name as @DOMAIN")
        if "*" in entry.name.removeprefix("*@"):
            raise BadEntry("Tidemark has no aliases with wildcards, except a domain's catch-all")
        if not entry.targets:
            raise BadEntry("expected a name, followed by its targets")
        for target in entry.targets:
            if target.startswith(("|", "/", ":include:")):
                raise BadEntry("Tidemark does not deliver to commands, files or :include: lists; "
                               "keep this alias in your MTA")
            name = name_key(target.partition("+")[0])
            if "@" not in target and not any(name in known for known in (
                    self.accounts, self.listed, self.existing)):
                raise BadEntry("the target '%s' is not a mail address, an account or an alias"
                               % target)

    def apply(self, change: Callable[[], object], outcome: str) -> str:
        if not self.is_dry_run:
            change()
        return outcome

    def outcome(self, is_same: bool, change: Callable[[], object]) -> str:
        """Deals with an entry that the server already has."""
        if is_same:
            return "existing"
        return self.apply(change, "changed") if self.update else "different"

    def add_to_domain(self, name: str, targets: list[str]) -> str:
        page = "/domains/" + path_part(name)
        try:
            domain = self.admin.get(page)
        except Refused as e:
            if e.status != 404:
                raise
            raise BadEntry("add the domain first: %s add %s" % (command_of("domain"), name)) from e
        setting: Json = {"catch_all": targets}
        is_same = keys(domain["catch_all"]) == keys(targets)
        if len(targets) == 1 and targets[0].startswith("@"):
            setting = {"alias_of": targets[0][1:]}
            is_same = name_key("@" + (domain["alias_of"] or "")) == name_key(targets[0])
        if any(domain[key] for key in setting):
            return self.outcome(is_same, lambda: self.admin.ask("PUT", page, setting))
        return self.apply(lambda: self.admin.ask("PUT", page, setting), "added")

    def add(self, entry: Alias) -> str:
        """Returns what became of the entry."""
        if self.names_domain(entry):
            if not (entry.is_in_table and has_addresses(entry)):
                return "domain"
            entry = replace(entry, name="@" + entry.name)
        self.check(entry)
        name = entry.name
        if name.startswith(("@", "*@")):
            return self.add_to_domain(name.partition("@")[2], entry.targets)
        # In Postfix, the target @other.example keeps the local part.
        targets = [name.partition("@")[0] + t if t.startswith("@") else t for t in entry.targets]
        if keys(targets) == {name_key(name)}:  # PostfixAdmin has such an entry for each account
            if name_key(name) not in self.accounts and name_key(name.partition("@")[0]) not in (
                    self.accounts):
                raise BadEntry("its only target is itself, and there is no such account")
            return "skipped"
        if name_key(name) in self.accounts or name_key(name) in keys(targets):
            raise BadEntry("an alias cannot have the name of an account; forward the account's "
                           "mail with `tidemark account forward`")
        if (old := self.existing.get(name_key(name))) is not None:
            return self.outcome(keys(old["targets"]) == keys(targets), lambda: self.note(
                self.admin.ask("PUT", "/aliases/" + path_part(name), {"targets": targets})))
        return self.apply(lambda: self.note(
            self.admin.post("/aliases", {"name": name, "targets": targets})), "added")

    def note(self, alias: Json) -> None:
        if alias["dead_ends"] or alias["problem"]:
            self.doubtful.append(alias["name"])


def import_aliases(admin: Admin, path: str, given: Given, existing: list[Json],
                   warnings_of: Callable[[Json], list[str]]) -> int:
    found = read_aliases(path, rules_of(given), given.domain or "")
    for fault in found.faults:
        say(fault)
    work = AliasImport(admin, found.aliases, existing, given.update, given.dry_run)
    count = {"added": 0, "changed": 0, "existing": 0, "different": 0, "skipped": 0,
             "failed": len(found.faults)}
    with ThreadPoolExecutor(AT_ONCE) as pool:
        try:
            for entry, job in [(entry, pool.submit(work.add, entry)) for entry in found.aliases]:
                try:
                    outcome = job.result()
                except (BadEntry, Refused) as e:
                    outcome = "failed"
                    say("line %d, %s: %s" % (entry.number, entry.name, e))
                if outcome == "domain":
                    outcome = "skipped"
                    say("line %d: skipped the domain %s; %s" % (
                        entry.number, entry.name,
                        "if this is its catch-all, write the name as @" + entry.name
                        if has_addresses(entry) else
                        "add domains with %s add" % command_of("domain")))
                elif given.dry_run and outcome != "failed":
                    say("line %d, %s: would %s: %s" % (entry.number, entry.name, PREVIEWS[outcome],
                                                       ", ".join(entry.targets)))
                count[outcome] += 1
        except (NoAnswer, KeyboardInterrupt):
            pool.shutdown(cancel_futures=True)
            raise
    for name in sorted(work.doubtful):
        for warning in warnings_of(admin.get("/aliases/" + path_part(name))):
            say("warning: %s: %s" % (name, warning))
    for name in sorted(keys(found.disabled) & work.existing.keys()):
        say("warning: %s is disabled in the list, but exists in Tidemark; remove it with %s delete"
            % (name, command_of("alias")))
    if count["different"]:
        say("%s; use --update to apply the targets from the list" % counted(
            count["different"], "alias already existed and keeps its other targets",
            "aliases already existed and keep their other targets"))
    print_result({**count, "dry_run": True} if given.dry_run else count,
                 import_summary("Aliases", count, given.dry_run))
    return 1 if count["failed"] else 0
