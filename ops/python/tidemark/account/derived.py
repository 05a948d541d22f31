"""derived.py: what stays open after an account is secured, blocked or deleted."""
from __future__ import annotations

import time
from contextlib import suppress

from tidemark.account_names import name_key
from tidemark.admin import Admin, AdminError, Json, path_part
from tidemark.messages import agrees, command_of, say
from tidemark.output import is_interactive
from tidemark.terminal import clean, time_text

STANDBY_SECONDS = 5  # that securing waits for it
POLL_SECONDS = 0.2


def complain(e: AdminError, is_required: bool) -> None:
    """An earlier release has no such route, and only the operator may use it."""
    if is_required:
        raise e
    if e.status not in (0, 401, 403, 404):
        say("warning: cannot list the tokens that the account has created: %s" % e)


def tokens_of(admin: Admin, page: str, is_required: bool) -> list[Json]:
    try:
        return list(admin.get(page + "/tokens")["tokens"])
    except AdminError as e:
        complain(e, is_required)
        return []


def tokens_of_domain(admin: Admin, domain: str, is_required: bool) -> list[Json]:
    """Returns the tokens that its accounts have created, except those that end with it."""
    found: dict[str, Json] = {}
    try:
        creators = {token["created_by"] or "" for token in admin.get("/tokens")["tokens"]}
        for page in ("/accounts/" + path_part(name) for name in sorted(creators)
                     if name and " " not in name):
            try:
                if admin.get(page)["name"].endswith("@" + domain):
                    found.update((t["name"], t) for t in tokens_of(admin, page, is_required))
            except AdminError as e:
                if e.status != 404:
                    raise
    except AdminError as e:
        complain(e, is_required)
    return [token for token in found.values() if token["rights"] != "domain:" + domain]


def warn_of_released(tokens: list[Json], name: str) -> None:
    """A token records only its creator's name, which no longer leads to the account."""
    for token in tokens:
        if name_key(token["created_by"] or "") == name_key(name):
            say(clean("warning: the token %s was created by %s. Securing, blocking and deleting "
                      "the account will no longer name it" % (token["name"], name)))


def offer_to_revoke(admin: Admin, tokens: list[Json], revokes: bool, may_ask: bool) -> None:
    """A control panel may depend on a token, so it is revoked only on request."""
    for token in tokens:
        what = clean("the token %s (%s; created by %s; %s)" % (
            token["name"], token["rights"], token["created_by"],
            "last used " + time_text(token["last_used"]) if token["last_used"] else "never used"))
        if revokes or (may_ask and is_interactive() and agrees("Revoke %s?" % what)):
            admin.text("DELETE", "/tokens/" + path_part(token["name"]))
            say("revoked " + what)
        else:
            say("warning: %s stays valid; to revoke it, run `%s delete %s`"
                % (what, command_of("token"), token["name"]))


def warn_of_standby(admin: Admin) -> None:
    """Waits briefly until the standby has all changes up to now, by the server's clock."""
    with suppress(AdminError):
        standby, end = admin.get("/standby"), time.monotonic() + STANDBY_SECONDS
        if standby["state"] in ("none", "invited"):
            return
        now_ms = standby["synced_ms"] and standby["synced_ms"] + standby["lag_ms"]
        while standby["state"] == "following" and time.monotonic() < end:
            if now_ms and standby["synced_ms"] >= now_ms:
                return
            time.sleep(POLL_SECONDS)
            standby = admin.get("/standby")
        say("warning: the standby does not have this change yet. If it is promoted before it has "
            "caught up, secure the account again")
