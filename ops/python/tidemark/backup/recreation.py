"""recreation.py: what the steps of recreating.py share."""
from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property

from tidemark import admin, imap
from tidemark.admin import Json, path_part
from tidemark.backup.identity import UserFinder, find_identity
from tidemark.backup.saved import Saved, SavedAccount, domain_of
from tidemark.backup.session import Server
from tidemark.messages import say
from tidemark.migrate.admin import page_of

# With these codes, an IMAP command would be refused again.
FINAL_CODES = ("CANNOT", "LIMIT", "METADATA", "NONEXISTENT", "NOPERM", "OVERQUOTA", "USEATTR")


def domain_page(name: str, what: str = "") -> str:
    return "/domains/" + path_part(name) + what


class Recreation:
    def __init__(self, server: Server, saved: Saved) -> None:
        self.server, self.admin, self.saved = server, server.admin, saved
        self.closed: list[SavedAccount] = []  # the accounts that get their settings
        self.domains: list[str] = []          # likewise
        self.names: list[str] = []            # of the accounts that get their mail
        self.omissions: list[str] = []
        self.current: dict[str, str | None] = {}  # the results of name_now(), by key

    @cached_property
    def users(self) -> UserFinder:
        """It lists all accounts, so it is made only if one is missing."""
        return UserFinder(self.admin)

    def omit(self, what: str, why: str) -> None:
        self.omissions.append("%s: %s" % (what, why))
        say("warning: cannot restore " + self.omissions[-1])

    @contextmanager
    def trying(self, what: str) -> Iterator[None]:
        """Reports a final refusal. Any other failure ends the run, so the accounts stay closed."""
        try:
            yield
        except admin.Refused as e:
            if e.status not in (400, 403, 409) or "another request" in str(e):
                raise
            self.omit(what, str(e))
        except imap.Refused as e:
            if e.code not in FINAL_CODES and not e.bad:
                raise
            self.omit(what, e.text)

    def find(self, page: str) -> Json | None:
        """Returns None if it does not exist, or cannot until the cluster is finalized."""
        try:
            return self.admin.get(page)
        except admin.Refused as e:
            if e.status not in (404, 409):
                raise
            return None

    def name_now(self, account: SavedAccount) -> str | None:
        """Returns None if the account's name is unused, or belongs to another user."""
        if account.key not in self.current:
            now = find_identity(self.admin, account.name)
            self.current[account.key] = (
                (self.find(page_of(account.name)) or {}).get("name", account.name)
                if now and now.has_same_user(account.identity) else None)
        return self.current[account.key]

    def is_domain_lost(self, name: str) -> bool:
        """Returns whether it was deleted since the backup. It may have a new owner by now."""
        then = self.saved.domain(name)
        return then is not None and (
            self.find(domain_page(name)) or {}).get("created") != then["created"]

    def may_use(self, account: SavedAccount, address: str, what: str) -> bool:
        """Reports an address in a domain that is lost, and returns False for it."""
        if not self.is_domain_lost(domain_of(address)):
            return True
        self.omit("the %s %s of %s" % (what, address, account.name), "its domain was deleted")
        return False
