"""single_settings.py: restores an account's row before the cluster is finalized for protocol 11.

Such a cluster has no settings but these, so the list never grows. The last request replaces the
block that marks the restore as unfinished.
"""
from __future__ import annotations

from tidemark.admin import Json, path_part
from tidemark.backup.back import SENDING
from tidemark.backup.recreation import Recreation
from tidemark.backup.saved import ADDRESSES, words_of
from tidemark.messages import Trouble
from tidemark.migrate.admin import page_of

FORWARDING = SENDING + "forwarding"
ROLES = ("user", "domain-admin", "support", "operator")
NAME_STYLES = (None, "/", ".", "INBOX/", "INBOX.")
UNSCOPED = "The scope of this account could not be restored"
NO_LIMIT = 2**64 - 1
FIRST_LIMIT = 27  # among the numbers of a counter (storage/base/send_counter.h)


def own_limits(**stored: int) -> Json:
    return {what: None if n & NO_LIMIT == NO_LIMIT else n for what, n in stored.items() if n}


def sending_limits(counter: str) -> Json:
    return own_limits(**{period: int(word, 16) for period, word
                         in zip(("hour", "day"), words_of(counter)[FIRST_LIMIT:])})


def hash_of(row: Json) -> str:
    if row["hash"] or not row["verifiers"]:
        return str(row["hash"])
    best = max(row["verifiers"], key=lambda v: str(v["mechanism"]) == "SCRAM-SHA-256")
    return "{%(mechanism)s}%(iterations)d,%(salt)s,%(stored_key)s,%(server_key)s" % dict(best)


def remove_passwords(r: Recreation, name: str, now: Json) -> None:
    """Support or a domain token may have set some, and would gain the account's role."""
    if now.get("password"):
        r.admin.ask("PUT", page_of(name), {"password": None})
    for app in now.get("app_passwords", ()):
        r.admin.ask("DELETE", page_of(name, "/app-passwords/" + path_part(app["name"])))


def send_singly(r: Recreation, name: str, row: Json, entries: dict[str, str]) -> None:
    if row["role"]:  # From here on, no lower role can change the account.
        r.admin.ask("PUT", page_of(name, "/role"), {"role": ROLES[row["role"]]})
    now = r.find(page_of(name)) or {}
    remove_passwords(r, name, now)
    if row.get("paused") or row.get("block_pauses"):
        raise Trouble("the forwarding or the filters of %s were paused, which needs a finalized "
                      "cluster; finalize it, delete the account, and restore it again" % name)
    if row.get("queue"):
        r.omit("the queue setting of " + name, "the cluster is not finalized")
    forwarding, factor = words_of(entries.get(FORWARDING, "")), row["second_factor"]
    bodies = {
        "/groups": row["groups"] and {"groups": row["groups"]},
        "/names": row["names"] and {"names": NAME_STYLES[row["names"]]},
        "/limits": own_limits(commands=row["commands_max"], traffic=row["traffic_max"]),
        "/sending": sending_limits(entries.get(SENDING + "count", "")),
        "/addresses": ADDRESSES in entries and {"addresses": words_of(entries[ADDRESSES])},
        "/forwarding": forwarding and {"to": forwarding[1:], "keep_copy": forwarding[0] == "copy"},
        "/second-factor": factor and not now.get("second_factor") and {
            key: factor[key] for key in ("secret", "recovery_hashes")},
        "": hash_of(row) and {"hash": hash_of(row)},
    }
    for page, body in bodies.items():
        if body:
            r.admin.ask("PUT", page_of(name, page), body)
    for app in row["app_passwords"]:
        if app.get("scope"):
            r.omit("the application password %s of %s" % (app["name"], name),
                   "it has a scope, and the cluster is not finalized")
        else:
            r.admin.post(page_of(name, "/app-passwords"),
                         {"name": app["name"], "hash": app["hash"]})
    if row.get("scope"):
        row = {**row, "blocked": row["blocked"] or UNSCOPED}
        r.omit("the scope of " + name, "the cluster is not finalized, so the account stays blocked")
    if row["secured"]:
        r.omit("the revocation of the access tokens of " + name,
               "the cluster is not finalized; secure the account again")
    if now.get("blocked") or row["blocked"] or row["networks"]:
        r.admin.ask("PUT", page_of(name, "/access"),
                    {"blocked": row["blocked"] or None, "networks": row["networks"]})
