"""alias_settings.py: restores the aliases of recreated accounts and domains.

An alias is bound to the ids of its accounts, so one that still exists has to be written again.
"""
from __future__ import annotations

from tidemark.account_names import name_key
from tidemark.admin import Json, path_part
from tidemark.backup.recreation import Recreation
from tidemark.backup.saved import domain_of


def address_now(r: Recreation, target: Json) -> str | None:
    """Returns None if the target's account is deleted."""
    address = str(target["address"])
    if not target["key"]:
        return address
    account = r.saved.account(target["key"], target["account"])
    name = r.name_now(account) if account else None
    if name is None or not target["detail"]:
        return name
    local, at, domain = name.partition("@")
    return local + address.partition("@")[0][-len(target["detail"]) - 1:] + at + domain


def create(r: Recreation, name: str, targets: list[Json]) -> None:
    addresses = []
    for target in targets:
        if address := address_now(r, target):
            addresses.append(address)
        else:
            r.omit("the target %s of the alias %s" % (target["address"], name),
                   "that account was deleted or renamed")
    if addresses:
        r.admin.post("/aliases", {"name": name, "targets": addresses})


def rebind(r: Recreation, now: Json, targets: list[Json]) -> None:
    """Adds only the targets that the deletion of their accounts has removed."""
    present, deleted = list(now["targets"]), list(now["deleted_targets"])
    for target in targets:
        address = address_now(r, target)
        if address is None or name_key(address) in map(name_key, present):
            continue
        stale = [a for a in deleted if a in (address, target["address"])]
        if stale:
            present.append(address)
            deleted.remove(stale[0])
        else:
            r.omit("the alias %s of %s" % (now["name"], address), "it has other targets now")
    if present != now["targets"]:
        r.admin.ask("PUT", "/aliases/" + path_part(now["name"]),
                    {"targets": present, **({"deleted_targets": deleted} if deleted else {})})


def report_newer(r: Recreation, restored: set[str]) -> None:
    names = {name_key(a.name) for a in r.closed}
    for alias in (r.find("/aliases") or {}).get("aliases", ()):
        for target in alias["deleted_targets"]:
            if name_key(target) in names and alias["name"] not in restored:
                r.omit("the alias %s of %s" % (alias["name"], target),
                       "it does not lead to this account in the backup")


def restore_aliases(r: Recreation) -> None:
    closed, restored = {(a.key, a.id): a for a in r.closed}, set()
    for name, row in r.saved.below("name/", "name"):
        is_whole = domain_of(name) in r.domains
        targets = [t for t in row["targets"] if is_whole or (t["key"], t["account"]) in closed]
        if not targets or not (is_whole or r.may_use(
                closed[targets[0]["key"], targets[0]["account"]], name, "alias")):
            continue
        restored.add(name)
        with r.trying("the alias " + name):
            if now := r.find("/aliases/" + path_part(name)):
                rebind(r, now, targets)
            else:
                create(r, name, row["targets"])
    report_newer(r, restored)
