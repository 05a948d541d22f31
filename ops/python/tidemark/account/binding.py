"""binding.py: the verbs for accounts that are bound to entries of an LDAP directory."""
from __future__ import annotations

import time

from tidemark.account_names import normal_name
from tidemark.admin import Admin, Json, Refused, path_part
from tidemark.messages import Trouble, counted, say
from tidemark.output import confirm_deletion, print_result
from tidemark.terminal import clean

SET_ASIDE = "This account has been set aside"
NAMES_ASIDE_MAX = 50


def page_of(name: str, below: str = "") -> str:
    return "/accounts/" + path_part(name) + below


def is_removed(account: Json) -> bool:
    return bool((account.get("departed") or {}).get("how") == "removed")


def missing_entries(admin: Admin) -> list[tuple[Json, Json]]:
    """Returns the bound accounts that the directory no longer has, each with its binding."""
    bound = [a for a in admin.get("/accounts")["accounts"] if "entry" in a]
    pairs = ((a, admin.get(page_of(a["name"], "/binding"))) for a in bound)
    return [(account, binding) for account, binding in pairs if binding["missing"]]


def print_names(key: str, names: list[str], sentence: str, more: Json) -> None:
    lines = [*map(clean, names), sentence % counted(len(names), "account", "accounts")]
    print_result({key: names, **more}, lambda *_: lines)


def names_aside(name: str) -> list[str]:
    """One address can be set aside several times in a day."""
    local, at, domain = name.rpartition("@") if "@" in name else (name, "", "")
    first = local + time.strftime(".left-%Y%m%d")
    numbered = ("%s-%d" % (first, n) for n in range(2, NAMES_ASIDE_MAX + 1))
    return [new + at + domain for new in (first, *numbered)]


def rename_to_first_free(admin: Admin, name: str, new_names: list[str]) -> str:
    def rename(new: str) -> str:
        return str(admin.post(page_of(name, "/rename"), {"name": new})["name"])

    for new in new_names[:-1]:
        try:
            return rename(new)
        except Refused as e:
            if e.status != 409:
                raise
    return rename(new_names[-1])


def set_aside(admin: Admin, name: str, new_name: str | None) -> None:
    """The name leads to the account until the last step, so a repeated run finishes the work."""
    account, old = admin.get(page_of(name)), normal_name(name)
    is_former = old in account["former_names"]
    if "entry" in account and not is_removed(account):
        admin.text("POST", page_of(name, "/departure"), {})
    elif is_former and not (is_removed(account) or account["blocked"]):
        raise Trouble("%s is a former name of %s; to free it, run tidemark account release"
                      % (name, account["name"]))
    # An earlier block may not pause the forwarding, or may be one that the domain can lift.
    admin.text("PUT", page_of(name, "/access"), {"blocked": SET_ASIDE, "pause_forwarding": True})
    if "entry" not in account:
        admin.text("DELETE", page_of(name, "/binding"))
    new = account["name"]
    if not is_former:
        old = account["name"]
        new = rename_to_first_free(admin, name, [new_name] if new_name else names_aside(old))
    admin.text("DELETE", "/former-names/" + path_part(old))
    print_result({"name": new, "from": old, "done": "set aside"},
                 "Blocked the account, and renamed it to %s. The name %s is free." % (new, old))


def rebind(admin: Admin, name: str | None, is_dry: bool) -> int:
    """Without a name, it skips the users who have left, because their names may be reused."""
    skipped: dict[str, str] = {}
    if name:
        bindings = [admin.get(page_of(name, "/binding"))]
        if bindings[0]["obstacle"]:
            raise Trouble(bindings[0]["obstacle"])
    else:
        bindings = [{**b, "obstacle": "its user has left; name it to rebind it"} if is_removed(a)
                    else b for a, b in missing_entries(admin)
                    if b["candidate"] or not is_removed(a)]
    names = []
    for binding in bindings:
        obstacle = binding["obstacle"]
        try:
            if not obstacle and not is_dry:
                admin.text("PUT", page_of(binding["name"], "/binding"), {})
        except Refused as e:
            if name or e.status != 409:
                raise
            obstacle = str(e)
        if obstacle:
            skipped[binding["name"]] = obstacle
            say(clean("skipped %s: %s" % (binding["name"], obstacle)))
        else:
            names.append(binding["name"])
    print_names("rebound", names, "Would rebind %s." if is_dry else "Rebound %s.",
                {"skipped": skipped, "dry_run": is_dry})
    return 1 if skipped else 0


def confirm_departures(admin: Admin, is_dry: bool, is_agreed: bool) -> None:
    missing = [(a["name"], b) for a, b in missing_entries(admin) if not is_removed(a)]
    names = [name for name, _ in missing]
    if recreated := sum(bool(b["candidate"] and not b["obstacle"]) for _, b in missing):
        say("warning: new entries have the names of %s; if they are the same users, run "
            "tidemark account rebind --all instead" % counted(recreated, "account", "accounts"))
    question = "Reject the mail and the logins of %s?" % counted(len(names), "account", "accounts")
    confirm_deletion(is_agreed or is_dry or not names, lambda: question, "nothing was changed")
    for name in [] if is_dry else names:
        admin.text("POST", page_of(name, "/departure"), {})
    print_names("departed", names, "Would record the departure of %s." if is_dry
                else "Recorded the departure of %s.", {"dry_run": is_dry})
