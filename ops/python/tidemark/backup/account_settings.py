"""account_settings.py: creates a deleted account closed, and opens it with its saved settings."""
from __future__ import annotations

import base64
import re
import sys

from tidemark.admin import Json, Refused, path_part
from tidemark.backup.back import SENDING, SENT
from tidemark.backup.recreation import Recreation, domain_page
from tidemark.backup.saved import ADDRESSES, SavedAccount, domain_of
from tidemark.backup.single_settings import FORWARDING, ROLES, send_singly
from tidemark.messages import Trouble, agrees, say
from tidemark.migrate.admin import page_of

# The reason of the block. An operator may give the same reason, so it marks nothing by itself.
# It must equal the one in storage/change/evaluate_restore.c.
CLOSED = "This account is being restored"
SUBMISSIONS = SENDING + "submission"  # these refer to ids that the restored messages do not have


def unfinished_origin(account: Json) -> str | None:
    """Returns the lineage from which the account is being restored, if it is. Before protocol 11,
    only the reason of its block records that."""
    if account.get("restoring"):
        return str(account["origin"])
    mark = re.fullmatch(CLOSED + r" \(origin ([\d-]+)\)", account.get("blocked") or "")
    return mark[1] if mark else None


def quota_of(account: SavedAccount) -> Json:
    return {"storage" if what == "bytes" else what: None if q["none"] else max(q["limit"], 1)
            for what, q in (account.settings["quota"] or {}).items() if q}


def create_closed(r: Recreation, account: SavedAccount) -> None:
    plain: Json = {"name": account.name, "password": None}
    reason = "%s (origin %s)" % (CLOSED, account.identity.lineage())
    closed = {**plain, "blocked": reason, "groups": account.settings["account"]["groups"]}
    if quota := quota_of(account):
        if "mailboxes" in quota:  # The folders may exceed it, so finish() sets it.
            quota["mailboxes"] = None
        closed["quota"] = quota
    for body in {**closed, "origin": account.identity.lineage()}, closed:
        try:
            r.admin.post("/accounts", body)
            return
        except Refused as e:
            if e.status != 400 and "finalized" not in str(e):
                raise
    r.admin.post("/accounts", plain)  # before protocol 7
    with r.trying("%s behind a block" % account.name):
        r.admin.ask("PUT", page_of(account.name, "/access"), {"blocked": reason})
    if quota:
        r.admin.ask("PUT", page_of(account.name, "/quota"), quota)


def confirm_new_domains(r: Recreation) -> None:
    """Only the operator knows whether a domain was added again for the same customer. Scripts get
    only the warning."""
    for domain in sorted({domain_of(a.name) for a in r.saved.selected} - r.saved.domains.keys()):
        if not r.is_domain_lost(domain) or not r.find(domain_page(domain)):
            continue
        say("warning: the domain %s was added again after the backup, and its administrators can "
            "read the mail of the accounts that you restore in it" % domain)
        if sys.stdin.isatty() and sys.stderr.isatty() and not agrees(
                "Does it belong to the same customer?"):
            raise Trouble("no account was restored in %s; to keep the mail from its new owner, "
                          "restore the backup to a separate server with --to" % domain)


def begin(r: Recreation, account: SavedAccount) -> None:
    now, lineage = r.find(page_of(account.name)), account.identity.lineage()
    domain = domain_of(account.name)
    is_in_domain = domain in r.saved.domains
    if not is_in_domain and r.saved.domain(domain) and (
            r.find(domain_page(domain)) or {}).get("restoring"):
        raise Trouble("the restore of %s is unfinished; repeat it with --domain" % domain)
    if now is None and is_in_domain and r.find("/aliases/" + path_part(account.name)):
        r.omit("the account " + account.name, "an alias has its name")
        return
    if now is None and (name := r.users.name_of(account.name, account.identity)):
        r.omit("the account " + account.name, "it is now called " + name)
        return
    if now is None:
        create_closed(r, account)
    elif not unfinished_origin(now):
        if r.name_now(account):
            r.names.append(account.name)
        else:
            r.omit("the account " + account.name, "another account has its name")
        return
    elif unfinished_origin(now) != lineage:
        raise Trouble("%s is being restored from another account with this name; repeat that "
                      "restore, or delete the account" % account.name)
    r.closed.append(account)
    r.names.append(account.name)
    r.current[account.key] = account.name


def restore_names(r: Recreation, account: SavedAccount) -> None:
    """Repeats the renames. The account answers to its own name throughout."""
    page = page_of(account.name, "/rename")
    present = (r.find(page_of(account.name)) or {}).get("former_names", ())
    for name in account.former_names:
        if name not in present and r.may_use(account, name, "former name"):
            with r.trying("the former name %s of %s" % (name, account.name)):
                r.admin.post(page, {"name": name})
    if account.former_names and (r.find(page_of(account.name)) or {}).get("renamed"):
        r.admin.post(page, {"name": account.name})


def row_of(r: Recreation, account: SavedAccount) -> Json:
    """Returns the saved row, without the powers that depended on a domain that is lost."""
    row: Json = {**account.settings["account"], "origin": account.identity.lineage()}
    domain = domain_of(account.name)
    if r.is_domain_lost(domain):
        is_added_again = r.find(domain_page(domain)) is not None
        r.omit("the domain of " + account.name,
               "it was deleted" + (" and added again" if is_added_again else "; see --domain"))
        if ROLES[row["role"]] == "domain-admin":
            row["role"] = ROLES.index("user")
            r.omit("the role of " + account.name, "its domain was deleted")
        if row["suspended"] and not row["blocked"] and not is_added_again:
            row["blocked"] = "The domain of this account was suspended"
            say("%s stays blocked, because its domain was suspended" % account.name)
    return row


def server_annotations(r: Recreation, account: SavedAccount) -> dict[str, str]:
    """Returns the annotations that no client can set, in base64."""
    entries = {name: value for name, value in account.settings["annotations"].items()
               if name.startswith((SENDING, SENT)) and not name.startswith(SUBMISSIONS)}
    entries[ADDRESSES] = base64.b64encode("\n".join(
        a for a in account.addresses if r.may_use(account, a, "sender address")).encode()).decode()
    if FORWARDING in entries and (
            why := r.admin.get(page_of(account.name, "/forwarding")).get("why")):
        del entries[FORWARDING]
        r.omit("the forwarding of " + account.name, why)
    return {name: value for name, value in entries.items() if value}


def finish(r: Recreation, account: SavedAccount) -> None:
    row, entries = row_of(r, account), server_annotations(r, account)
    if r.saved.rows.get("push/" + account.key, {}).get("push", {}).get("subscriptions"):
        r.omit("the push subscriptions of " + account.name, "its clients must subscribe again")
    now = r.find(page_of(account.name)) or {}
    if now and "storage" not in quota_of(account) and now["quota"]["storage"]["own"]:
        r.omit("the default quota of " + account.name, "it has received that of its domain")
    if {"none": False, "limit": 0} in (account.settings["quota"] or {}).values():
        r.omit("the quota of 0 of " + account.name, "only SETQUOTA can set it")
    if limit := quota_of(account).get("mailboxes"):
        r.admin.ask("PUT", page_of(account.name, "/quota"), {"mailboxes": limit})
    if "origin" in now:
        r.admin.ask("PUT", page_of(account.name, "/settings"), {"content": {
            "row": row, "entries": [{"name": k, "value": v} for k, v in entries.items()]}})
    else:
        send_singly(r, account.name, row, entries)
    say("recreated the account %s with its password and settings" % account.name)
