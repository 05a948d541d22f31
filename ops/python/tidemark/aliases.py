"""aliases.py: the verbs of ops/alias."""
from __future__ import annotations

import urllib.parse
from typing import Callable, Optional

from tidemark.admin import Admin, Json, local_or_given, path_part
from tidemark.alias_import import import_aliases
from tidemark.cli.parser import Given
from tidemark.domain.hosted import warn_unless_hosted
from tidemark.messages import Usage, counted, say
from tidemark.output import print_result
from tidemark.terminal import Terminal, clean

PAGE_SIZE = 500


def warnings_of(alias: Json) -> list[str]:
    warnings = ["the target %s receives no mail" % clean(one) for one in alias["dead_ends"]]
    if alias["problem"]:
        warnings.append("mail for %s is not accepted: %s" % (clean(alias["name"]),
                                                             alias["problem"]))
    return warnings


def table_lines(terminal: Terminal, aliases: list[Json], footer: list[str]) -> list[str]:
    rows = [[clean(alias["name"]) if i == 0 else "", clean(target)] for alias in aliases
            for i, target in enumerate(alias["targets"] + [
                one + " (deleted)" for one in alias["deleted_targets"]])]
    return [*(terminal.table(["alias", "targets"], rows) if rows else []), *footer]


def all_aliases(admin: Admin, query: dict[str, str]) -> list[Json]:
    aliases: list[Json] = []
    while True:
        page = admin.get("/aliases?" + urllib.parse.urlencode(
            {**query, "limit": PAGE_SIZE}, errors="surrogateescape"))
        aliases += page["aliases"]
        if "next" not in page:
            return aliases
        query = {**query, "after": page["next"]}


def page_of(given: Given) -> str:
    return "/aliases/" + path_part(given.name)


def targets_of(given: Given) -> list[str]:
    targets = [target for several in given.targets for target in several]
    if not targets:
        raise Usage("specify at least one target after the name of the alias")
    return targets


def report_change(alias: Json, done: str) -> None:
    for warning in warnings_of(alias):
        say("warning: " + warning)
    print_result({"name": alias["name"], "done": done},
                 "Mail for %s now goes to: %s" % (alias["name"], ", ".join(alias["targets"])))


def add(admin: Admin, given: Given) -> None:
    alias = admin.post("/aliases", {"name": given.name, "targets": targets_of(given)})
    warn_unless_hosted(admin, given.name)
    report_change(alias, "added")


def set_targets(admin: Admin, given: Given) -> None:
    report_change(admin.ask("PUT", page_of(given), {"targets": targets_of(given)}), "changed")


def delete(admin: Admin, given: Given) -> None:
    admin.text("DELETE", page_of(given))
    print_result({"name": given.name, "done": "deleted"}, "Deleted the alias %s." % given.name)


def show(admin: Admin, given: Given) -> None:
    print_result(admin.get(page_of(given)),
                 lambda terminal, alias: table_lines(terminal, [alias], warnings_of(alias)))


def list_aliases(admin: Admin, given: Given) -> None:
    aliases = all_aliases(admin, given.only("domain", "search"))
    print_result({"aliases": aliases}, lambda terminal, _: table_lines(
        terminal, aliases, ["", counted(len(aliases), "alias", "aliases")]))


def import_file(admin: Admin, given: Given) -> int:
    path = "/dev/stdin" if given.file == "-" else given.file
    return import_aliases(admin, path, given, all_aliases(admin, {}), warnings_of)


def call(verb: Callable[[Admin, Given], Optional[int]], given: Given) -> Optional[int]:
    return verb(local_or_given(given.admin, given.token), given)
