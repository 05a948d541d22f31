"""verbs.py: the verbs of ops/account."""
from __future__ import annotations

import sys
import urllib.parse
from typing import Any, Callable, List, Optional

from tidemark import sending
from tidemark.account import busy, erasing, importing, security, show, table, user_list
from tidemark.account_names import normal_name
from tidemark.admin import local_or_given, path_part
from tidemark.cli.parser import Given
from tidemark.domain.hosted import warn_unless_hosted
from tidemark.messages import Usage, print_json, read_secret, warn_secret_shown
from tidemark.terminal import Terminal, clean_json

QUOTA = ("storage", "messages", "mailboxes")
RATES = ("commands", "traffic")


class Account:
    """One, and what is said about it."""

    def __init__(self, said: Given) -> None:
        self.said, self.admin = said, local_or_given(said.admin, said.token)
        self.page = "/accounts/" + path_part(getattr(said, "name", ""))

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
        kind = said.last_of("hash", "no_password") or "password"
        if kind == "no_password":
            return {"password": None}
        if said.password is None:
            return {kind: read_secret("%s for %s" % (kind, said.name))}
        if not said.password:
            raise Usage("the password is empty")
        warn_secret_shown("the password")
        return {kind: said.password}

    def words(self) -> List[str]:
        return [word for several in self.said.lists for word in several]

    def add(self) -> None:
        body: dict[str, Any] = {"name": self.said.name, **self.secret()}
        for key, names in ("quota", QUOTA), ("limits", RATES):
            if given := self.said.only(*names):
                body[key] = given
        self.change("POST", "/accounts", body, "added")
        warn_unless_hosted(self.admin, self.said.name)

    def import_list(self) -> int:
        return importing.bring_all(self.admin, self.said)

    def passwd(self) -> None:
        self.change("PUT", self.page, self.secret(), "changed")

    def report(self, answer: Any, lines: List[str]) -> None:
        if self.said.json:
            print_json(answer)
        else:
            print("\n".join(lines))

    def secure(self) -> None:
        body: dict[str, object] = {}
        if self.said.remove_second_factor:
            body["remove_second_factor"] = True
        if self.said.password is not None:
            warn_secret_shown("the password")
            body["password"] = self.said.password
        elif self.said.ask_password:
            body["password"] = read_secret("new password for %s" % self.said.name)
        answer = self.admin.post(self.page + "/secure", body)
        self.report(answer, security.secured_lines(answer))

    def review(self) -> int:
        said = self.said
        for is_wanted, route in (
                (said.stop_forwarding, "/forwarding"), (said.stop_filters, "/active-filter"),
                (said.delete_filter, "/filters/" + path_part(said.delete_filter)),
                (said.clear_identity, "/identity-addresses/" + path_part(said.clear_identity)),
                (said.clear_signature, "/identity-signatures/" + path_part(said.clear_signature)),
                (said.stop_deleting, "/retention/" + path_part(said.stop_deleting)),
                (said.unshare, "/shares/" + path_part(said.unshare))):
            if is_wanted:
                self.admin.text("DELETE", self.page + route)
        if said.stop_vacation:
            self.admin.text("PUT", self.page + "/vacation", {"isEnabled": False})
        for route, names in ("/pauses/", said.confirm), ("/share-pauses/", said.confirm_share):
            for name in names or ():
                self.admin.text("DELETE", self.page + route + path_part(name))
        answer = self.admin.get(self.page + "/review")
        self.report(answer, security.review_lines(said.name, answer))
        return 1 if answer["unread"] else 0

    def app_password(self) -> None:
        page = self.page + "/app-passwords"
        action = self.said.last_of("new", "revoke")
        if self.said.scope and action != "new":
            raise Usage("--scope needs --new")
        if action == "new":
            self.ask("POST", page, {"name": self.said.new, **self.said.only("scope")})
        elif action == "revoke":
            self.ask("DELETE", page + "/" + path_part(self.said.revoke))
        else:
            self.ask("GET", page)

    def rename(self) -> None:
        old = self.said.name
        new = self.admin.post(self.page + "/rename", {"name": self.said.new_name})["name"]
        if self.said.release and normal_name(old) != new:
            self.admin.text("DELETE", "/former-names/" + path_part(old))
        warn_unless_hosted(self.admin, new)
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
        self.change("PUT", self.page + "/groups", {"groups": self.words()}, "changed")

    def role(self) -> None:
        if self.said.role:
            self.change("PUT", self.page + "/role", {"role": self.said.role}, "changed")
        else:
            account = self.admin.get(self.page)
            print_json({"name": account["name"], "role": account.get("role", "user")})

    def second_factor(self) -> None:
        if self.said.remove:
            self.change("DELETE", self.page + "/second-factor", None, "changed")
        else:
            account = self.admin.get(self.page)
            print_json({"name": account["name"], "second_factor": account.get("second_factor")})

    def block(self) -> None:
        pause = {"pause_forwarding": True} if self.said.pause_forwarding else {}
        self.change("PUT", self.page + "/access",
                    {"blocked": self.said.why or user_list.BLOCKED, **pause}, "blocked")

    def unblock(self) -> None:
        self.change("PUT", self.page + "/access", {"blocked": None}, "unblocked")

    def networks(self) -> None:
        self.change("PUT", self.page + "/access", {"networks": self.words()}, "changed")

    def scope(self) -> None:
        if self.said.scope:
            self.change("PUT", self.page + "/access", {"scope": self.said.scope}, "changed")
        else:
            account = self.admin.get(self.page)
            print_json({"name": account["name"], "scope": account.get("scope", "all")})

    def addresses(self) -> None:
        page, words = self.page + "/addresses", self.words()
        if words:
            self.change("PUT", page, {"addresses": [] if words == ["none"] else words}, "changed")
        else:
            self.ask("GET", page)

    def forward(self) -> None:
        page, to = self.page + "/forwarding", self.words()
        if self.said.off and to:
            raise Usage("--off cannot be combined with an address")
        if self.said.no_copy and not to:
            raise Usage("--no-copy needs an address")
        if self.said.off:
            self.change("DELETE", page, None, "changed")
        elif to:
            self.change("PUT", page, {"to": to, "keep_copy": not self.said.no_copy}, "changed")
        else:
            self.ask("GET", page)

    def vacation(self) -> None:
        page, said = self.page + "/vacation", self.said
        if said.off and said.message:
            raise Usage("--off cannot be combined with --message")
        if said.only("subject", "first_day", "last_day") and not said.message:
            raise Usage("--subject, --first-day and --last-day need --message")
        if said.first_day and said.last_day and said.last_day <= said.first_day:
            raise Usage("the last day is before the first day")
        if said.off:
            self.change("PUT", page, {"isEnabled": False}, "changed")
        elif said.message:
            self.change("PUT", page, {"isEnabled": True, "subject": said.subject,
                                      "textBody": said.message, "htmlBody": None,
                                      "fromDate": said.first_day, "toDate": said.last_day},
                        "changed")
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
        if days is None:
            self.ask("GET", page)
        else:
            self.change("PUT", page, {"days": None if days == "default" else days}, "changed")

    def quota(self) -> None:
        page, limits = self.page + "/quota", self.said.only(*QUOTA)
        if self.said.clear and limits:
            raise Usage("--clear cannot be combined with new limits")
        if self.said.clear:
            self.ask("DELETE", page)
        elif limits:
            self.ask("PUT", page, limits)
        else:
            self.ask("GET", page)

    def limits(self) -> None:
        if limits := self.said.only(*RATES):
            self.ask("PUT", self.page + "/limits", limits)
        else:
            self.ask("GET", self.page + "/limits")

    def sending_limits(self) -> None:
        sending.apply_changes(self.admin, self.page + "/sending", self.said)
        self.said.json = self.said.json or not sys.stdout.isatty()
        self.for_people(self.page + "/sending", sending.lines)

    def show(self) -> None:
        self.for_people(self.page, show.lines)

    def list(self) -> None:
        self.said.json = self.said.json or not sys.stdout.isatty()
        filters = self.said.only("domain", "search", "limit", "after")
        if self.said.with_role:
            filters["with_role"] = "true"
        if self.said.by_alias:
            filters["by_alias"] = "true"
        query = urllib.parse.urlencode(filters, errors="surrogateescape")
        self.for_people("/accounts?" + query if query else "/accounts", table.lines)

    def busy(self) -> None:
        accounts = busy.look(self.admin)
        if self.said.json or not sys.stdout.isatty():
            print_json({"accounts": accounts})
        else:
            shown = Terminal(sys.stdout)
            shown.show(busy.lines(shown, accounts))


def call(verb: Callable[[Account], Optional[int]], given: Given) -> Optional[int]:
    return verb(Account(given))
