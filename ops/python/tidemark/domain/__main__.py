"""The program of ops/domain, whose help text explains the commands."""
from __future__ import annotations

import re
import sys
import time
import urllib.parse
from typing import Any, Callable, Optional

from tidemark import options
from tidemark.admin import Json, Refused, local_or_given, path_part
from tidemark.domain import tables
from tidemark.messages import Trouble, Usage, counted, print_json, run
from tidemark.mta import dns
from tidemark.progress import Progress
from tidemark.sizes import parse_size
from tidemark.terminal import Terminal

POLL_SECONDS = 0.5
STALL_SECONDS = 120.0  # without progress, after which the command stops waiting


def count(option: str, value: str) -> Optional[int]:
    if value != "none" and not re.fullmatch("[0-9]{1,15}", value):
        raise Usage("%s: '%s' is not a valid limit; specify a number or none" % (option, value))
    return None if value == "none" else int(value)


def size(option: str, value: str) -> Optional[int]:
    found = parse_size(value, 1)
    if value != "none" and not (found and found < 2 ** 63):
        raise Usage("%s: '%s' is not a valid size; specify a size above 0, such as 5G, or none"
                    % (option, value))
    return found


def addresses(_: str, value: str) -> list[str]:
    return [] if value == "none" else re.findall(r"[^\s,;]+", value)


def target(_: str, value: str) -> Optional[str]:
    return None if value == "none" else value


def mail(option: str, value: str) -> str:
    if value not in ("accept", "defer", "reject"):
        raise Usage("%s: specify accept, defer or reject" % option)
    return value


COMMON: options.Kinds = {"--admin": options.admin, "--token": options.text, "--json": None}
SETTINGS: options.Kinds = {"--max-accounts": count, "--max-aliases": count, "--max-storage": size,
                           "--default-quota": size, "--catch-all": addresses, "--alias-of": target}
PAGING: options.Kinds = {"--search": options.text, "--limit": options.number,
                         "--after": options.text}


class Command:
    def __init__(self, verb: str, arguments: list[str], known: options.Kinds) -> None:
        self.name = ""
        self.verb = verb
        self.given = options.parse(verb, arguments, {**COMMON, **known}, self.take_name)
        if not self.name and verb not in ("list", "usage"):
            raise Usage("the name of the domain is missing")
        self.admin = local_or_given(self.value("--admin", ""), self.value("--token", ""))
        self.page = "/domains/" + path_part(self.name)

    def take_name(self, word: str) -> bool:
        if self.name or self.verb == "list":
            raise Usage("unexpected argument '%s'" % word)
        self.name = word.removeprefix("@").removesuffix(".")
        return True

    def value(self, option: str, default: Any) -> Any:
        return self.given[option][-1] if option in self.given else default

    def output(self, answer: Json, lines: Callable[[Terminal, Json], list[str]]) -> None:
        if "--json" in self.given or not sys.stdout.isatty():
            print_json(answer)
        else:
            terminal = Terminal(sys.stdout)
            terminal.show(lines(terminal, answer))

    def settings(self) -> Json:
        found = {option[2:].replace("-", "_"): self.value(option, None)
                 for option in SETTINGS if option in self.given}
        if "catch_all" in found:
            found["catch_all"] = [one for several in self.given["--catch-all"] for one in several]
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
        self.output(self.wait(self.admin.ask(method, page, body)), tables.domain_lines)

    # ---- commands ----

    def add(self) -> None:
        self.change("POST", "/domains", {"name": self.name, **self.settings()})

    def change_settings(self) -> None:
        if not self.settings():
            raise Usage("specify a setting: " + ", ".join(SETTINGS))
        self.change("PUT", self.page, self.settings())

    def suspend(self) -> None:
        self.change("POST", self.page + "/suspend", {"mail": self.value("--mail", "accept")})

    def resume(self) -> None:
        self.change("POST", self.page + "/resume", {})

    def delete(self) -> None:
        domain = self.admin.get(self.page)
        if "--yes" not in self.given and sys.stdin.isatty() and domain["state"] != "deleting":
            print("This deletes %s with all their mail. Type the domain's name to continue: "
                  % counted(domain["accounts"], "account", "accounts"),
                  end="", file=sys.stderr, flush=True)
            if sys.stdin.readline().strip().lower() not in (domain["name"], domain["unicode_name"]):
                raise Trouble("nothing was deleted")
        self.wait(self.admin.ask("DELETE", self.page))
        print_json({"name": domain["name"], "done": "deleted"})

    def list_domains(self) -> None:
        query = {option[2:]: self.value(option, "") for option in PAGING if option in self.given}
        self.output(self.admin.get("/domains?" + urllib.parse.urlencode(query)), tables.list_lines)

    def show(self) -> None:
        domain = self.admin.get(self.page)
        for usage in self.admin.get("/usage/domains?domain=" + domain["name"])["domains"]:
            domain.update(storage=usage["storage"], messages=usage["messages"])
        self.output(domain, tables.domain_lines)

    def usage(self) -> None:
        page = "/usage/accounts" if "--accounts" in self.given else "/usage/domains"
        query = "?domain=" + path_part(self.name) if self.name else ""
        if "--csv" not in self.given:
            self.output(self.admin.get(page + query), tables.usage_lines)
        elif "--json" in self.given:
            raise Usage("specify either --csv or --json")
        else:
            sys.stdout.buffer.write(self.admin.text("GET", page + ".csv" + query).encode())


VERBS: dict[str, tuple[Callable[[Command], None], options.Kinds]] = {
    "add": (Command.add, SETTINGS),
    "set": (Command.change_settings, SETTINGS),
    "list": (Command.list_domains, PAGING),
    "show": (Command.show, {}),
    "suspend": (Command.suspend, {"--mail": mail}),
    "resume": (Command.resume, {}),
    "delete": (Command.delete, {"--yes": None}),
    "usage": (Command.usage, {"--accounts": None, "--csv": None}),
}


def main() -> int:
    if not sys.argv[1:] or not sys.argv[1]:
        raise Usage("a command is missing: " + ", ".join([*VERBS, "dns"]))
    verb = sys.argv[1]
    if verb == "dns":
        return dns.run(sys.argv[2:])
    if verb not in VERBS:
        raise Usage("unknown command '%s'" % verb)
    function, known = VERBS[verb]
    function(Command(verb, sys.argv[2:], known))
    return 0


if __name__ == "__main__":
    run(main)
