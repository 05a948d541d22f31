"""revocations.py: the rules by which restored settings keep the revocations of a later record.

The result allows only what both states allow, so it never contains a later grant. The exception is
a changed credential, which replaces the old one. Accounts are lines of
server/main/stored_settings.h, and nothing here does I/O. test_restore_settings.py fails for a
stored field that has no rule, and that it does not list as granting nothing.
"""
from __future__ import annotations

import base64
import ipaddress
from collections.abc import Callable, Iterator
from typing import Any

from tidemark.admin import Json
from tidemark.backup.back import JMAP, KEEP, SCRIPT, SCRIPT_LIST
from tidemark.backup.saved import ADDRESSES, domain_of, words_of
from tidemark.backup.single_settings import FORWARDING, ROLES

PAUSE_FORWARDING, PAUSE_FILTERS, PAUSE_VACATION = 1, 2, 4  # storage/base/pause.h
AWAY, IDENTITIES = JMAP + "away", JMAP + "identity/"
OWN_HASH, REVOKED_MAX = "{SSHA256}", 50  # storage/change/logins.h
BY_DOMAIN = "(blocked by the domain administrator)"
CONFLICT = "The login restrictions of this account have changed since its backup"

Notes = Iterator[str]  # what has been carried forward, for the operator
Rule = Callable[[Json, Json], Notes]  # changes the restored AccountRow by the later one
ROW_RULES: dict[tuple[str, ...], Rule] = {}  # by the fields that they decide


def rule(fields: str) -> Callable[[Rule], Rule]:
    return lambda function: ROW_RULES.setdefault(tuple(fields.split()), function)


def name_of(row: Json) -> str:
    return str(row["current_name"] or row["name"])


def take(row: Json, later: Json, fields: str) -> None:
    row.update((field, later[field]) for field in fields.split())


# ---- the account's row ----

PASSWORD = "verifiers hash password password_set password_set_by password_used"


@rule(PASSWORD)
def keep_password(row: Json, later: Json) -> Notes:
    """The first login converts an imported hash, which changes no password."""
    is_converted = row["hash"] and not later["hash"] and later["verifiers"] and (
        row["password_set"] == later["password_set"] and row["password"] == later["password"])
    if (row["verifiers"], row["hash"]) != (later["verifiers"], later["hash"]) and not is_converted:
        yield "the newer password" if later["verifiers"] or later["hash"] else "no password"
    take(row, later, PASSWORD)


@rule("app_passwords revoked_app_passwords")
def keep_app_passwords(row: Json, later: Json) -> Notes:
    """Devices also keep trying the later ones, which must not reach a directory either."""
    known = {app["hash"] for app in row["app_passwords"]}
    row["revoked_app_passwords"] = [
        *(app["hash"] for app in later["app_passwords"]
          if app["hash"] not in known and app["hash"].startswith(OWN_HASH)),
        *later["revoked_app_passwords"]][:REVOKED_MAX]
    valid = {(app["hash"], app["scope"]) for app in later["app_passwords"]}
    for app in list(row["app_passwords"]):
        if (app["hash"], app["scope"]) not in valid:
            row["app_passwords"].remove(app)
            yield 'the application password "%s" is revoked' % app["name"]


@rule("second_factor")
def keep_second_factor(row: Json, later: Json) -> Notes:
    """Removing one would let the password alone in, which is a grant."""
    old, new = row["second_factor"], later["second_factor"]
    if new and (not old or old["secret"] != new["secret"]):
        yield "the newer second factor"
    elif new and old["recovery_hashes"] != new["recovery_hashes"]:
        yield "the newer recovery codes"
    elif old and not new:
        yield "the second factor that was removed later is required again"
    row["second_factor"] = new or old


@rule("secured")
def keep_securing(row: Json, later: Json) -> Notes:
    if later["secured"] > row["secured"]:
        row["secured"] = later["secured"]
        yield "secured"


@rule("blocked block_pauses disabled disabled_elsewhere")
def keep_block(row: Json, later: Json) -> Notes:
    """The operator's block outranks that of a domain, whose token could lift it."""
    if later["blocked"] and not row["blocked"]:
        yield "blocked"
    if later["blocked"] and (not row["blocked"] or row["blocked"].endswith(BY_DOMAIN)):
        row["blocked"] = later["blocked"]
    for flag, note in (("block_pauses", "the block pauses forwarding"), ("disabled", "disabled"),
                       ("disabled_elsewhere", "disabled by the user database")):
        if later[flag] and not row[flag]:
            row[flag] = True
            yield note


def common_networks(some: list[str], others: list[str]) -> list[str]:
    def is_within(inner: str, outer: str) -> bool:
        a, b = (ipaddress.ip_network(text, strict=False) for text in (inner, outer))
        return a.overlaps(b) and a.prefixlen >= b.prefixlen

    return list(dict.fromkeys([a for a in some if any(is_within(a, b) for b in others)]
                              + [b for b in others if any(is_within(b, a) for a in some)]))


def restrict(row: Json, later: Json, field: str, common: Any) -> Notes:
    """`common` is what two restrictions both allow. If that is nothing, only a block says so."""
    if not later[field]:
        return
    before, mark = row[field], field + "_by_domain"
    row[mark] = later[mark] and (row[mark] or not before)
    row[field] = common or later[field]
    if before and not common:
        row["blocked"] = row["blocked"] or CONFLICT
        yield "blocked, because the old and the newer %s exclude each other" % field
    elif row[field] != before:
        yield "the narrower " + field


@rule("networks networks_by_domain")
def keep_networks(row: Json, later: Json) -> Notes:
    return restrict(row, later, "networks", common_networks(row["networks"], later["networks"]))


@rule("scope scope_by_domain")
def keep_scope(row: Json, later: Json) -> Notes:
    return restrict(row, later, "scope", row["scope"] == later["scope"] and row["scope"])


@rule("role")
def keep_role(row: Json, later: Json) -> Notes:
    role = min(row["role"], later["role"])
    if (ROLES[later["role"]] == ROLES[role] == "domain-admin"
            and domain_of(name_of(row)) != domain_of(name_of(later))):
        role = ROLES.index("user")
    if role != row["role"]:
        yield "the role %s is withdrawn" % ROLES[row["role"]]
    row["role"] = role


@rule("groups")
def keep_groups(row: Json, later: Json) -> Notes:
    yield from ("no member of " + group for group in row["groups"] if group not in later["groups"])
    row["groups"] = [group for group in row["groups"] if group in later["groups"]]


@rule("binding")
def keep_binding(row: Json, later: Json) -> Notes:
    """Another entry replaces the old one as a password does, unless that would end a departure. The
    server's check of names then adds the row that leads from the entry to the account."""
    old, new = row["binding"], later["binding"]
    if not new:
        return
    has_departed = old and (old["disabled_by"] or old["removed_by"])
    kept = dict(old if has_departed else new)
    for field in "disabled_by", "removed_by":
        kept[field] = kept[field] or new[field]
    for field in "departures", "departed", "known":
        kept[field] = max(kept[field], new[field])
    if not has_departed and (kept["disabled_by"] or kept["removed_by"]):
        yield "its user has left the directory"
    if old and old["entry"] not in ("", kept["entry"]):
        yield "no longer bound to its old directory entry"
    row["binding"] = kept


@rule("provider_link")
def keep_provider_link(row: Json, later: Json) -> Notes:
    """Without a link, a role or a password, the first sign-in would make one. A later link then
    restricts, and grants nothing. So this follows the rules for those."""
    old, new = row["provider_link"], later["provider_link"]
    if old or not (row["role"] or row["verifiers"] or row["hash"]):
        row["provider_link"] = new
    if old and not (new and all(old[field] == new[field] for field in ("issuer", "subject"))):
        yield "the old link to the identity provider is removed"


# ---- annotations ----

def below(account: Json, prefixes: str | tuple[str, ...]) -> Json:
    return {name: text for name, text in account["annotations"].items()
            if name.startswith(prefixes)}


def keep_pauses(account: Json, later: Json, is_secured: bool) -> Notes:
    """Removing a paused setting ends its pause, so after securing, only one that is unchanged and
    not paused was confirmed. A removed forwarding address is revoked in any case, and so is the
    last filter that sends."""
    def targets(line: Json) -> set[str]:
        return set(words_of(line["annotations"].get(FORWARDING, ""))[1:])

    def is_suspect(prefixes: str | tuple[str, ...]) -> bool:
        return is_secured and below(account, prefixes) != below(later, prefixes)

    row = account["account"]
    for bit, what, exists, is_revoked in (
            (PAUSE_FORWARDING, "the forwarding", targets(account),
             targets(account) - targets(later)),
            (PAUSE_FILTERS, "sending by filters", account["scripts_send"],
             is_suspect((SCRIPT, SCRIPT_LIST))
             or not (below(later, SCRIPT) and later["scripts_send"])),
            (PAUSE_VACATION, "the vacation reply", below(account, AWAY), is_suspect(AWAY))):
        if exists and (is_revoked or later["account"]["paused"] & bit) and not row["paused"] & bit:
            row["paused"] |= bit
            yield what + " is paused"


def keep_addresses(account: Json, later: Json) -> Notes:
    old, new = (words_of(line["annotations"].get(ADDRESSES, "")) for line in (account, later))
    common = [a for a in old if a in new or "*@" + domain_of(a) in new]
    if common != old:
        common += [a for a in new if a not in old and "*@" + domain_of(a) in old]
        replace(account, ADDRESSES, base64.b64encode("\n".join(common).encode()).decode())
        yield "may not send as " + ", ".join(a for a in old if a not in common)


def replace(owner: Json, name: str, value: str | None) -> None:
    del owner["annotations"][name]
    if value:
        owner["annotations"][name] = value


def keep_identities(account: Json, later: Json) -> Notes:
    """They cannot be paused, and can send hidden copies."""
    for name, value in below(account, IDENTITIES).items():
        if value != later["annotations"].get(name):
            replace(account, name, later["annotations"].get(name))
            yield "the JMAP identity %s is as after securing" % name.rpartition("/")[2]


def keep_account(account: Json, later: Json) -> list[str]:
    """Changes all but the folders."""
    is_secured = later["account"]["secured"] > account["account"]["secured"]
    notes = [note for apply in ROW_RULES.values()
             for note in apply(account["account"], later["account"])]
    notes += [*keep_pauses(account, later, is_secured), *keep_addresses(account, later)]
    return notes + (list(keep_identities(account, later)) if is_secured else [])


# ---- folders ----

def keep_retention(folder: Json, later: Json) -> bool:
    """After securing, an intruder's period must not delete the restored mail again."""
    def days(owner: Json) -> float:
        text = "".join(words_of(owner["annotations"].get(KEEP, ""))).lower().rstrip("d")
        return (int(text) if text.isdigit() else 0) or float("inf")

    if days(later) <= days(folder):
        return False
    replace(folder, KEEP, later["annotations"].get(KEEP))
    return True


def entries_of(folder: Json) -> list[Json]:
    return list((folder["rights"] or {}).get("entries", ()))


def common_rights(old: list[Json], new: list[Json],
                  is_same: Callable[[Json, Json], bool]) -> list[Json]:
    """Returns the entries of an ACL with the grants of both lists, and the denials of either."""
    denials: dict[str, Json] = {}
    for entry in old + new:
        if entry["identifier"].startswith("-"):
            known = denials.setdefault(entry["identifier"], dict(entry))
            known["rights"] |= entry["rights"]
    grants = []
    for entry in old:
        other = next((e for e in new if is_same(entry, e)), None)
        if other is None or entry["identifier"] in denials:
            continue
        if bits := (entry["rights"] | entry["paused"]) & (other["rights"] | other["paused"]):
            is_paused = entry["paused"] or other["paused"]
            grants.append({**entry, "rights": 0 if is_paused else bits,
                           "paused": bits if is_paused else 0})
    return grants + list(denials.values()) if grants or any(
        e["identifier"] in denials for e in old) else []


def rights_notes(old: list[Json], new: list[Json], name: Callable[[Json], str]) -> Notes:
    after = {entry["identifier"]: entry for entry in new}
    for entry in old:
        now = after.get(entry["identifier"])
        if now is None:
            yield "not shared with " + name(entry)
        elif now["paused"] and not entry["paused"]:
            yield "the share with %s is paused" % name(entry)
        elif now != entry and not entry["identifier"].startswith("-"):
            yield "fewer rights for " + name(entry)
    yield from ("rights denied to " + name(entry).removeprefix("-") for entry in new
                if entry["identifier"].startswith("-") and entry not in old)


# ---- the directory ----

def is_token_revoked(token: Json, later: Json | None, domain: Json | None) -> bool:
    """`domain` is the later row of the token's domain, if that is known (stored_token.h)."""
    return later is None or later["hash"] != token["hash"] or (domain is not None and (
        domain["state"] not in (0, 1) or domain["number"] != max(token["domain_number"], 1)))


def keep_suspension(domain: Json, later: Json) -> bool:
    if not later["suspension"] or domain["suspension"] or domain["state"] != 0:
        return False
    domain.update(suspension=later["suspension"], state=1, revision=domain["revision"] + 1)
    return True


def keep_push(push: Json, later: Json | None) -> int:
    """Returns the number of subscriptions that have ended."""
    valid = {s["id"] for s in later["subscriptions"]} if later else set()
    before = len(push["subscriptions"])
    push["subscriptions"] = [s for s in push["subscriptions"] if s["id"] in valid]
    push["retries"] = [retry for retry in push["retries"] if retry["subscription"] in valid]
    return before - len(push["subscriptions"])
