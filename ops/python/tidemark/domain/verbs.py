"""verbs.py: the verbs of ops/domain that use the admin API."""
from __future__ import annotations

import contextlib
import sys
import time
import urllib.parse
from typing import Callable, Optional

from tidemark import sending
from tidemark.account import derived
from tidemark.admin import Json, Refused, local_or_given, path_part
from tidemark.cli.parser import Given
from tidemark.domain import tables
from tidemark.messages import Trouble, Usage, counted
from tidemark.output import print_result
from tidemark.terminal import mail_size
from tidemark.progress import Progress

POLL_SECONDS = 0.5
STALL_SECONDS = 120.0  # without progress, after which the command stops waiting
SETTINGS = ("max_accounts", "max_aliases", "max_storage", "default_quota", "catch_all", "alias_of")


class Command:
    def __init__(self, given: Given) -> None:
        self.given, self.verb = given, given.verb
        self.name: str = getattr(given, "name", None) or ""
        self.admin = local_or_given(given.admin, given.token)
        self.page = "/domains/" + path_part(self.name)

    def settings(self) -> Json:
        found = self.given.only(*SETTINGS)
        if "catch_all" in found:
            found["catch_all"] = [one for several in found["catch_all"] for one in several]
        return found

    def wait(self, domain: Json) -> Json:
        """Returns the domain once the change has reached all of its accounts."""
        changed = time.monotonic()
        with Progress("%s %s" % ("deleting" if self.verb == "delete" else "updating",
                                 domain["name"]), figure=lambda n: "%d" % n) as progress:
            while domain["busy"]:
                if deletion := domain.get("deletion"):
                    progress.at(deletion["total"] - deletion["remaining"], deletion["total"])
                if time.monotonic() - changed > STALL_SECONDS:
                    raise Trouble("the change has not reached all accounts yet. The server "
                                  "continues in the background; check tidemark status for "
                                  "unavailable partitions")
                time.sleep(POLL_SECONDS)
                before, domain = domain, self.poll(domain)
                changed = changed if domain == before else time.monotonic()
        return domain

    def poll(self, domain: Json) -> Json:
        try:
            return self.admin.get(self.page)
        except Refused as e:
            if self.verb == "delete" and e.status == 404:
                return {**domain, "busy": False}
            if e.status != 503:
                raise
            return domain

    def change(self, method: str, page: str, body: Json) -> None:
        print_result(self.wait(self.admin.ask(method, page, body)), tables.domain_lines)

    # ---- commands ----

    def add(self) -> None:
        self.change("POST", "/domains", {"name": self.name, **self.settings()})

    def change_settings(self) -> None:
        if not self.settings():
            raise Usage("specify a setting: " + ", ".join(
                "--" + name.replace("_", "-") for name in SETTINGS))
        self.change("PUT", self.page, self.settings())

    def suspend(self) -> None:
        self.change("POST", self.page + "/suspend", {"mail": self.given.mail})

    def resume(self) -> None:
        self.change("POST", self.page + "/resume", {})

    def delete(self) -> None:
        domain = self.admin.get(self.page)
        if not self.given.yes and sys.stdin.isatty() and domain["state"] != "deleting":
            usage, = self.admin.get("/usage/domains?domain=" + path_part(self.name))["domains"]
            print("This deletes %s with %s (%s). Type the domain's name to continue: "
                  % (counted(domain["accounts"], "account", "accounts"),
                     counted(usage["messages"], "message", "messages"),
                     mail_size(usage["storage"])),
                  end="", file=sys.stderr, flush=True)
            if sys.stdin.readline().strip().lower() not in (domain["name"], domain["unicode_name"]):
                raise Trouble("nothing was deleted")
        revokes = bool(self.given.revoke_tokens)
        tokens = derived.tokens_of_domain(self.admin, domain["name"], revokes)
        deleting = self.admin.ask("DELETE", self.page)
        derived.offer_to_revoke(self.admin, tokens, revokes, not self.given.yes)
        self.wait(deleting)
        print_result({"name": domain["name"], "done": "deleted"},
                     "Deleted the domain %s." % domain["name"])

    def list_domains(self) -> None:
        query = self.given.only("search", "limit", "after")
        print_result(self.admin.get("/domains?" + urllib.parse.urlencode(query)), tables.list_lines)

    def show(self) -> None:
        domain = self.admin.get(self.page)
        for usage in self.admin.get("/usage/domains?domain=" + domain["name"])["domains"]:
            domain.update(storage=usage["storage"], messages=usage["messages"])
        with contextlib.suppress(Refused):  # Older nodes lack the route.
            domain["sending"] = self.admin.get(self.page + "/sending")
        print_result(domain, lambda terminal, shown: (tables.domain_lines(terminal, shown) +
                                                      sending.section(terminal, shown)))

    def sending_limits(self) -> None:
        sending.apply_changes(self.admin, self.page + "/sending", self.given)
        print_result(self.admin.get(self.page + "/sending"), sending.lines)

    def usage(self) -> None:
        page = "/usage/accounts" if self.given.accounts else "/usage/domains"
        query = "?domain=" + path_part(self.name) if self.name else ""
        if not self.given.csv:
            print_result(self.admin.get(page + query), tables.usage_lines)
        elif self.given.json:
            raise Usage("specify either --csv or --json")
        else:
            sys.stdout.buffer.write(self.admin.text("GET", page + ".csv" + query).encode())


def call(verb: Callable[..., Optional[int]], given: Given) -> Optional[int]:
    """Only the methods of Command need the admin API."""
    return verb(given if given.verb == "dns" else Command(given))
