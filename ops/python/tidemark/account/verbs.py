"""verbs.py: the verbs of ops/account."""
from __future__ import annotations

import sys
import urllib.parse
from typing import Any, Callable, List, Optional

from tidemark import sending
from tidemark.account import (binding, busy, derived, erasing, importing, security, setting_text,
                              show, table, user_list)
from tidemark.account_names import normal_name
from tidemark.admin import Json, local_or_given, path_part
from tidemark.cli.parser import Given
from tidemark.domain.hosted import warn_unless_hosted
from tidemark.messages import (Usage, command_of, print_json, read_new_password, read_secret, say,
                               warn_secret_shown)
from tidemark.output import Text, confirm_deletion, is_interactive, print_result
from tidemark.terminal import Terminal, clean

QUOTA = ("storage", "messages", "mailboxes")
RATES = ("commands", "traffic")


class Account:
    """One, and what is said about it."""

    def __init__(self, said: Given) -> None:
        self.said, self.admin = said, local_or_given(said.admin, said.token)
        self.name: str = getattr(said, "name", None) or ""
        self.page = "/accounts/" + path_part(self.name)

    # ---- what a verb prints, or None ----

    def ask(self, method: str, page: str, text: Text, body: Any = None) -> None:
        """A script gets the server's response unchanged."""
        print_result(self.admin.text(method, page, body), text)

    def show_setting(self, page: str, sentence: Callable[[str, Json], str]) -> None:
        self.ask("GET", page, lambda _, setting: [clean(sentence(self.name, setting))])

    def change(self, method: str, page: str, body: Any, sentence: str,
               done: str = "changed") -> None:
        self.admin.text(method, page, body)
        print_result({"name": self.name, "done": done}, sentence)

    def change_list(self, key: str, page: str, sentence: Callable[[str, List[str]], str]) -> None:
        """Without words, a script empties the list, as released. A terminal shows it."""
        words = self.words()
        if self.said.clear and words:
            raise Usage("--clear cannot be combined with " + key)
        is_bare = not words and not self.said.clear
        if is_bare and is_interactive():
            self.show_field(key, [], sentence)
            return
        # An operator who adds "| less" has meant a query, and needs the list to undo this.
        removed = self.admin.get(self.page).get(key) if is_bare and sys.stderr.isatty() else None
        self.change("PUT", page, {key: words}, sentence(self.name, words))
        if removed:
            say(clean("warning: emptied the %s of %s, because stdin or stdout is not a terminal. "
                      "They were: %s" % (key, self.name, " ".join(removed))))

    def show_field(self, key: str, default: Any, sentence: Callable[[str, Any], str]) -> None:
        account = self.admin.get(self.page)
        value = account.get(key, default)
        print_result({"name": account["name"], key: value},
                     lambda *_: [clean(sentence(account["name"], value))])

    # ---- verbs ----

    def secret(self) -> dict[str, Any]:
        """What opens the account."""
        said = self.said
        kind = said.last_of("hash", "no_password") or "password"
        if kind == "no_password":
            return {"password": None}
        if said.password is None:
            read = read_secret if kind == "hash" else read_new_password
            return {kind: read("%s for %s" % (kind, said.name))}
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
        self.change("POST", "/accounts", body, "Created the account %s." % self.name, "added")
        warn_unless_hosted(self.admin, self.said.name)

    def import_list(self) -> int:
        return importing.bring_all(self.admin, self.said)

    def passwd(self) -> None:
        self.change("PUT", self.page, self.secret(), "Changed the password of %s." % self.name)

    def report(self, answer: Any, lines: List[str]) -> None:
        if self.said.json:
            print_json(answer)
        else:
            print("\n".join(lines))

    def tokens(self) -> List[Json]:
        return derived.tokens_of(self.admin, self.page, bool(self.said.revoke_tokens))

    def offer_to_revoke(self, tokens: List[Json], may_ask: bool = True) -> None:
        derived.offer_to_revoke(self.admin, tokens, bool(self.said.revoke_tokens), may_ask)

    def secure(self) -> None:
        body: dict[str, object] = {}
        if self.said.remove_second_factor:
            body["remove_second_factor"] = True
        if self.said.password is not None:
            warn_secret_shown("the password")
            body["password"] = self.said.password
        elif self.said.ask_password:
            body["password"] = read_new_password("new password for %s" % self.said.name)
        answer = self.admin.post(self.page + "/secure", body)
        self.report(answer, security.secured_lines(answer))
        sys.stdout.flush()  # What follows may wait, and the password is shown only once.
        derived.warn_of_standby(self.admin)
        self.offer_to_revoke(self.tokens())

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
            self.ask("POST", page, setting_text.new_app_password_lines,
                     {"name": self.said.new, **self.said.only("scope")})
        elif action == "revoke":
            self.ask("DELETE", page + "/" + path_part(self.said.revoke),
                     "Revoked the application password %s." % self.said.revoke)
        else:
            self.ask("GET", page, setting_text.app_password_lines)

    def rename(self) -> None:
        old = self.said.name
        new = self.admin.post(self.page + "/rename", {"name": self.said.new_name})["name"]
        if self.said.release and normal_name(old) != new:
            self.admin.text("DELETE", "/former-names/" + path_part(old))
        warn_unless_hosted(self.admin, new)
        print_result({"name": new, "from": old, "done": "renamed"},
                     "Renamed the account %s to %s." % (old, new))

    def release(self) -> None:
        tokens = derived.tokens_of(self.admin, self.page, False)
        self.change("DELETE", "/former-names/" + path_part(self.name), None,
                    "Released the name %s." % self.name, "released")
        derived.warn_of_released(tokens, self.name)

    def set_aside(self) -> None:
        tokens = self.tokens()  # Once the name is free, nothing leads to them.
        binding.set_aside(self.admin, self.name, self.said.new_name)
        self.offer_to_revoke(tokens)

    def rebind(self) -> int:
        if bool(self.name) == bool(self.said.all):
            raise Usage("specify either NAME or --all")
        return binding.rebind(self.admin, self.name, self.said.dry_run)

    def detach(self) -> None:
        has_departed = "departed" in self.admin.get(self.page)
        self.change("DELETE", self.page + "/binding", None,
                    "Made %s a local account." % self.name, "detached")
        if has_departed:
            say("warning: the departed user's application passwords and any local password work "
                "again; to revoke them, run `%s secure %s`" % (command_of("account"), self.name))

    def confirm_departures(self) -> None:
        binding.confirm_departures(self.admin, self.said.dry_run, self.said.yes)

    def delete(self) -> None:
        confirm_deletion(self.said.yes, lambda: setting_text.deletion_question(
            self.admin.get(self.page + "/quota")))
        tokens = self.tokens()
        self.change("DELETE", self.page, None, "Deleted the account %s." % self.name, "deleted")
        self.offer_to_revoke(tokens, not self.said.yes)

    def erase(self) -> None:
        erasing.erase(self.admin, self.page, self.said.name, self.said.earlier)

    def kick(self) -> None:
        self.change("POST", self.page + "/kick", {}, "Ended all sessions of %s." % self.name,
                    "kicked")

    def groups(self) -> None:
        self.change_list("groups", self.page + "/groups", setting_text.groups)

    def role(self) -> None:
        if self.said.role:
            self.change("PUT", self.page + "/role", {"role": self.said.role},
                        setting_text.role(self.name, self.said.role))
        else:
            self.show_field("role", "user", setting_text.role)

    def second_factor(self) -> None:
        if self.said.remove:
            self.change("DELETE", self.page + "/second-factor", None,
                        setting_text.second_factor(self.name, None))
        else:
            self.show_field("second_factor", None, setting_text.second_factor)

    def provider_link(self) -> None:
        page, subject = self.page + "/provider-link", self.said.subject
        if self.said.remove and subject is not None:
            raise Usage("--remove cannot be combined with --subject")
        if self.said.remove:
            self.change("DELETE", page, None, setting_text.provider_link(self.name, None))
        elif subject is not None:
            self.change("PUT", page, {"sub": subject},
                        "%s is now linked to the subject %s." % (self.name, subject))
        else:
            self.show_field("provider_link", None, setting_text.provider_link)

    def block(self) -> None:
        pause = {"pause_forwarding": True} if self.said.pause_forwarding else {}
        self.change("PUT", self.page + "/access",
                    {"blocked": self.said.why or user_list.BLOCKED, **pause},
                    "Blocked all logins to %s." % self.name, "blocked")
        self.offer_to_revoke(self.tokens())

    def unblock(self) -> None:
        self.change("PUT", self.page + "/access", {"blocked": None},
                    "Unblocked the account %s." % self.name, "unblocked")

    def networks(self) -> None:
        self.change_list("networks", self.page + "/access", setting_text.networks)

    def scope(self) -> None:
        if self.said.scope:
            self.change("PUT", self.page + "/access", {"scope": self.said.scope},
                        setting_text.scope(self.name, self.said.scope))
        else:
            self.show_field("scope", "all", setting_text.scope)

    def addresses(self) -> None:
        page, words = self.page + "/addresses", self.words()
        if words:
            body = {"addresses": [] if words == ["none"] else words}
            self.change("PUT", page, body, setting_text.addresses(self.name, body))
        else:
            self.show_setting(page, setting_text.addresses)

    def forward(self) -> None:
        page, to = self.page + "/forwarding", self.words()
        if self.said.off and to:
            raise Usage("--off cannot be combined with an address")
        if self.said.no_copy and not to:
            raise Usage("--no-copy needs an address")
        body = {"to": to, "keep_copy": not self.said.no_copy}
        if self.said.off:
            self.change("DELETE", page, None, setting_text.forwarding(self.name, body))
        elif to:
            self.change("PUT", page, body, setting_text.forwarding(self.name, body))
        else:
            self.show_setting(page, setting_text.forwarding)

    def vacation(self) -> None:
        page, said = self.page + "/vacation", self.said
        if said.off and said.message:
            raise Usage("--off cannot be combined with --message")
        if said.only("subject", "first_day", "last_day") and not said.message:
            raise Usage("--subject, --first-day and --last-day need --message")
        if said.first_day and said.last_day and said.last_day <= said.first_day:
            raise Usage("the last day is before the first day")
        if said.off:
            self.change("PUT", page, {"isEnabled": False},
                        "Turned off the vacation reply of %s." % self.name)
        elif said.message:
            self.change("PUT", page, {"isEnabled": True, "subject": said.subject,
                                      "textBody": said.message, "htmlBody": None,
                                      "fromDate": said.first_day, "toDate": said.last_day},
                        "Set the vacation reply of %s." % self.name)
        else:
            self.ask("GET", page, setting_text.vacation_lines)

    def names(self) -> None:
        page, style = self.page + "/names", self.said.style
        if style is None:
            self.show_setting(page, setting_text.names)
        else:
            self.change("PUT", page, {"names": None if style == "default" else style},
                        "Changed the style of the mailbox names of %s." % self.name)

    def keep_deleted(self) -> None:
        page, days = self.page + "/keep-deleted", self.said.days
        if days is None:
            self.show_setting(page, setting_text.keep_deleted)
        else:
            confirm_deletion(self.said.yes, lambda: setting_text.retention_question(
                self.admin.get(self.page), self.admin.get(page), days))
            self.change("PUT", page, {"days": None if days == "default" else days},
                        "Changed how long %s keeps deleted messages." % self.name)

    def queue(self) -> None:
        """A script without --yes is refused by the server if mail would be lost."""
        if self.said.state is None:
            self.show_field("queue", False, setting_text.queue)
            return
        body = {"queue": self.said.state == "on", "delete_recoverable": bool(self.said.yes)}

        def question() -> str:
            text = setting_text.queue_question(self.admin.get(self.page))
            body["delete_recoverable"] = bool(text)  # The request follows only after a yes.
            return text

        if body["queue"]:
            confirm_deletion(self.said.yes, question)
        self.change("PUT", self.page + "/queue", body, setting_text.queue(self.name, body["queue"]))

    def quota(self) -> None:
        page, limits = self.page + "/quota", self.said.only(*QUOTA)
        if self.said.clear and limits:
            raise Usage("--clear cannot be combined with new limits")
        if self.said.clear:
            self.ask("DELETE", page, setting_text.quota_lines)
        elif limits:
            self.ask("PUT", page, setting_text.quota_lines, limits)
        else:
            self.ask("GET", page, setting_text.quota_lines)

    def limits(self) -> None:
        if limits := self.said.only(*RATES):
            self.ask("PUT", self.page + "/limits", setting_text.limits_lines, limits)
        else:
            self.ask("GET", self.page + "/limits", setting_text.limits_lines)

    def sending_limits(self) -> None:
        sending.apply_changes(self.admin, self.page + "/sending", self.said)
        self.ask("GET", self.page + "/sending", sending.lines)

    def show(self) -> None:
        """A script gets the text too, unless it passes --json."""
        if self.said.json:
            self.ask("GET", self.page, show.lines)
        else:
            terminal = Terminal(sys.stdout)
            terminal.show(show.lines(terminal, self.admin.get(self.page)))

    def list(self) -> None:
        filters = self.said.only("domain", "search", "limit", "after")
        if self.said.with_role:
            filters["with_role"] = "true"
        if self.said.by_alias:
            filters["by_alias"] = "true"
        query = urllib.parse.urlencode(filters, errors="surrogateescape")
        self.ask("GET", "/accounts?" + query if query else "/accounts", table.lines)

    def busy(self) -> None:
        print_result({"accounts": busy.look(self.admin)},
                     lambda terminal, result: busy.lines(terminal, result["accounts"]))


def call(verb: Callable[[Account], Optional[int]], given: Given) -> Optional[int]:
    return verb(Account(given))
