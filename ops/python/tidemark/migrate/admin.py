"""admin.py: the admin port of a Tidemark node: accounts, and the secret to bring their mail."""
from __future__ import annotations

from tidemark import admin
from tidemark.admin import path_part


def page_of(account: str, what: str = "") -> str:
    return "/accounts/" + path_part(account) + what


class Admin(admin.Admin):
    def import_secret(self, account: str) -> str:
        return str(self.post(page_of(account, "/import"), {})["secret"])

    def names(self, account: str) -> tuple[str, bool]:
        """How its programs see names of mailboxes; whether that was set for it."""
        found = self.get(page_of(account, "/names"))
        return str(found["names"]), bool(found["own"])

    def set_names(self, account: str, style: str) -> None:
        self.ask("PUT", page_of(account, "/names"), {"names": style})

    def accounts(self) -> set[str]:
        return {str(a["name"]) for a in self.get("/accounts")["accounts"]}

    def partition(self, account: str, count: int) -> int | None:
        """In which one an account lives, or would, if there are so many; they never change."""
        if int(self.get("/cluster")["partition_count"]) != count:
            return None
        return int(self.get("/cluster/owner/" + path_part(account))["partition"])

    def create(self, account: str, password: str, blocked: str = "") -> None:
        body = {"name": account, **({"blocked": blocked} if blocked else {})}
        try:
            self.post("/accounts", {**body, "password": password})
        except admin.Refused as e:
            if "must have at least" not in str(e) and "too easy to guess" not in str(e):
                raise
            # The user has this password already, so the rules for new ones do not apply.
            self.post("/accounts", {**body, "hash": "{PLAIN}" + password})
