"""derived.py: what stays open after an account is secured, blocked or deleted."""
from __future__ import annotations

import time
from contextlib import suppress

from tidemark.admin import Admin, AdminError, Json, path_part
from tidemark.messages import agrees, command_of, say
from tidemark.output import is_interactive
from tidemark.terminal import clean, time_text

STANDBY_SECONDS = 5  # that securing waits for it
POLL_SECONDS = 0.2


def tokens_of(admin: Admin, page: str, is_required: bool) -> list[Json]:
    """An earlier release has no such route, and only the operator may use it."""
    try:
        return list(admin.get(page + "/tokens")["tokens"])
    except AdminError as e:
        if is_required:
            raise
        if e.status not in (0, 401, 403, 404):
            say("warning: cannot list the tokens that the account has created: %s" % e)
        return []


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
