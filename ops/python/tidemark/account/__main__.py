"""The program of ops/account, whose head explains the verbs.

usage: python3 -m tidemark.account VERB [NAME] [OPTION]...
"""
from __future__ import annotations

import sys
import urllib.parse
from typing import Any, Callable

from tidemark.account import busy, erasing, importing, show, table, user_list
from tidemark.account.said import LIMITS, Said, said_to_account
from tidemark.account_names import normal_name
from tidemark.admin import local_or_given, path_part
from tidemark.messages import Usage, print_json, read_secret, run, warn_secret_shown
from tidemark.terminal import Terminal, clean_json


class Account:
    """One, and what is said about it."""

    def __init__(self, said: Said) -> None:
        self.said, self.admin = said, local_or_given(said.admin, said.token)
        self.page = "/accounts/" + path_part(said.name)

    # ---- what a verb prints, or None ----

    def ask(self, method: str, page: str, body: Any = None) -> None:
        """What the server answers is for programs."""
        answer = self.admin.text(method, page, body).removesuffix("\n")
        if answer:
            print(clean_json(answer))

    def change(self, method: str, page: str, body: Any, done: str) -> None:
        self.admin.text(method, page, body)
        print_json({"name": self.said.name, "done": done})

    def for_people(self, page: str, lines: Callable[[Terminal, Any], list[str]]) -> None:
        """Or, with --json, as the server says it."""
        if self.said.json:
            self.ask("GET", page)
            return
        shown = Terminal(sys.stdout)
        shown.show(lines(shown, self.admin.get(page)))

    # ---- verbs ----

    def secret(self) -> dict[str, Any]:
        """What opens the account."""
        said = self.said
        if said.secret_is == "none":
            return {"password": None}
        if said.password is None:
            return {said.secret_is: read_secret("%s for %s" % (said.secret_is, said.name))}
        if not said.password:
            raise Usage("the password is empty")
        warn_secret_shown("the password")
        return {said.secret_is: said.password}

    def add(self) -> None:
        body: dict[str, Any] = {"name": self.said.name, **self.secret()}
        for key in "quota", "limits":
            if given := {k: v for k, v in self.said.limits.items() if LIMITS["--" + k] == key}:
                body[key] = given
        self.change("POST", "/accounts", body, "added")

    def passwd(self) -> None:
        self.change("PUT", self.page, self.secret(), "changed")

    def app_password(self) -> None:
        page = self.page + "/app-passwords"
        if self.said.app == "--new":
            self.ask("POST", page, {"name": self.said.label})
        elif self.said.app == "--revoke":
            self.ask("DELETE", page + "/" + path_part(self.said.label))
        else:
            self.ask("GET", page)

    def rename(self) -> None:
        old = self.said.name
        new = self.admin.post(self.page + "/rename", {"name": self.said.new_name})["name"]
        if self.said.release and normal_name(old) != new:
            self.admin.text("DELETE", "/former-names/" + path_part(old))
        print_json({"name": new, "from": old, "done": "renamed"})

    def release(self) -> None:
        self.change("DELETE", "/former-names/" + path_part(self.said.name), None, "released")

    def delete(self) -> None:
        self.change("DELETE", self.page, None, "deleted")

    def erase(self) -> None:
        erasing.erase(self.admin, self.page, self.said.name, self.said.earlier)

    def kick(self) -> None:
        self.change("POST", self.page + "/kick", {}, "kicked")

    def groups(self) -> None:
        self.change("PUT", self.page + "/groups", {"groups": self.said.words}, "changed")

    def role(self) -> None:
        if self.said.role:
            self.change("PUT", self.page + "/role", {"role": self.said.role}, "changed")
        else:
            account = self.admin.get(self.page)
            print_json({"name": account["name"], "role": account.get("role", "user")})

    def block(self) -> None:
        self.change("PUT", self.page + "/access",
                    {"blocked": self.said.why or user_list.BLOCKED}, "blocked")

    def unblock(self) -> None:
        self.change("PUT", self.page + "/access", {"blocked": None}, "unblocked")

    def networks(self) -> None:
        self.change("PUT", self.page + "/access", {"networks": self.said.words}, "changed")

    def addresses(self) -> None:
        page, words = self.page + "/addresses", self.said.words
        if words:
            self.change("PUT", page, {"addresses": [] if words == ["none"] else words}, "changed")
        else:
            self.ask("GET", page)

    def names(self) -> None:
        page, style = self.page + "/names", self.said.style
        if style is None:
            self.ask("GET", page)
        else:
            self.change("PUT", page, {"names": None if style == "default" else style}, "changed")

    def keep_deleted(self) -> None:
        page, days = self.page + "/keep-deleted", self.said.days
        if days == "":
            self.ask("GET", page)
        else:
            self.change("PUT", page, {"days": None if days == "default" else days}, "changed")

    def quota(self) -> None:
        page = self.page + "/quota"
        if self.said.clear:
            self.ask("DELETE", page)
        elif self.said.limits:
            self.ask("PUT", page, self.said.limits)
        else:
            self.ask("GET", page)

    def limits(self) -> None:
        if self.said.limits:
            self.ask("PUT", self.page + "/limits", self.said.limits)
        else:
            self.ask("GET", self.page + "/limits")

    def show(self) -> None:
        self.for_people(self.page, show.lines)

    def list(self) -> None:
        self.said.json = self.said.json or not sys.stdout.isatty()
        query = urllib.parse.urlencode(self.said.query, errors="surrogateescape")
        self.for_people("/accounts?" + query if query else "/accounts", table.lines)

    def busy(self) -> None:
        accounts = busy.look(self.admin)
        if self.said.json or not sys.stdout.isatty():
            print_json({"accounts": accounts})
        else:
            shown = Terminal(sys.stdout)
            shown.show(busy.lines(shown, accounts))


VERBS: dict[str, Callable[[Account], None]] = {
    "add": Account.add, "passwd": Account.passwd, "app-password": Account.app_password,
    "delete": Account.delete, "kick": Account.kick, "groups": Account.groups,
    "block": Account.block, "unblock": Account.unblock, "networks": Account.networks,
    "names": Account.names, "keep-deleted": Account.keep_deleted, "limits": Account.limits,
    "addresses": Account.addresses, "erase": Account.erase,
    "rename": Account.rename, "release": Account.release, "role": Account.role,
    "list": Account.list, "show": Account.show, "quota": Account.quota, "busy": Account.busy,
}


def main() -> int:
    if not sys.argv[1:] or not sys.argv[1]:
        raise Usage("a command is missing: add, passwd, app-password, import, delete, erase, "
                    "kick, groups, block, unblock, networks, addresses, names, keep-deleted, "
                    "limits, role, rename, release, list, busy, show or quota")
    said = said_to_account(sys.argv[1:])
    if said.verb == "import":
        return importing.bring_all(local_or_given(said.admin, said.token), said)
    if said.verb not in VERBS:
        raise Usage("unknown command '%s'" % said.verb)
    VERBS[said.verb](Account(said))
    return 0


if __name__ == "__main__":
    run(main)
