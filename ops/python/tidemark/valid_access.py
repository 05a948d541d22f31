"""valid_access.py: lists the admin tokens and roles of data that may lack later revocations."""
from __future__ import annotations

from tidemark.admin import Admin, AdminError
from tidemark.messages import say
from tidemark.terminal import clean


def token_text(name: str, domain: str, is_read_only: bool) -> str:
    return "%s (%s)" % (name, "domain:" + domain if domain else "read" if is_read_only else "all")


def report_valid_access(tokens: list[str], roles: list[str]) -> None:
    for what, items in ("tokens", tokens), ("roles", roles):
        if items:
            say(clean("warning: these %s are valid, even if they were revoked later: %s"
                      % (what, ", ".join(sorted(items)))))


def report_valid_access_of(admin: Admin) -> None:
    try:
        report_valid_access(
            ["%(name)s (%(rights)s)" % token for token in admin.get("/tokens")["tokens"]],
            ["%(name)s (%(role)s)" % account
             for account in admin.get("/accounts?with_role=true")["accounts"]])
    except AdminError as e:
        say("warning: cannot list the valid tokens and roles: %s" % e)
