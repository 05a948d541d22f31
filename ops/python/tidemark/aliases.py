"""The program of ops/alias, whose header describes the commands."""
from __future__ import annotations

import re
import sys
import urllib.parse

from tidemark import options
from tidemark.admin import Admin, Json, local_or_given, path_part
from tidemark.alias_import import import_aliases
from tidemark.messages import Usage, counted, print_json, run, say
from tidemark.terminal import Terminal, clean

PAGE_SIZE = 500
COMMON: options.Kinds = {"--admin": options.admin, "--token": options.text}
OPTIONS: dict[str, options.Kinds] = {
    "add": COMMON, "set": COMMON, "delete": COMMON, "show": {**COMMON, "--json": None},
    "import": {**COMMON, "--update": None},
    "list": {**COMMON, "--json": None, "--domain": options.domain, "--search": options.text}}


def warnings_of(alias: Json) -> list[str]:
    warnings = ["the target %s receives no mail" % clean(one) for one in alias["dead_ends"]]
    if alias["problem"]:
        warnings.append("mail for %s is not accepted: %s" % (clean(alias["name"]),
                                                             alias["problem"]))
    return warnings


def show_table(aliases: list[Json], footer: list[str]) -> None:
    terminal = Terminal(sys.stdout)
    rows = [[clean(alias["name"]) if i == 0 else "", clean(target)] for alias in aliases
            for i, target in enumerate(alias["targets"] + [
                one + " (deleted)" for one in alias["deleted_targets"]])]
    terminal.show([*(terminal.table(["alias", "targets"], rows) if rows else []), *footer])


def all_aliases(admin: Admin, query: dict[str, str]) -> list[Json]:
    aliases: list[Json] = []
    while True:
        page = admin.get("/aliases?" + urllib.parse.urlencode(
            {**query, "limit": PAGE_SIZE}, errors="surrogateescape"))
        aliases += page["aliases"]
        if "next" not in page:
            return aliases
        query = {**query, "after": page["next"]}


def change(admin: Admin, verb: str, name: str, targets: list[str]) -> None:
    if verb == "add":
        alias = admin.post("/aliases", {"name": name, "targets": targets})
    else:
        alias = admin.ask("PUT", "/aliases/" + path_part(name), {"targets": targets})
    for warning in warnings_of(alias):
        say("warning: " + warning)
    print_json({"name": alias["name"], "done": "added" if verb == "add" else "changed"})


def check_words(verb: str, words: list[str]) -> None:
    if verb != "list" and not words:
        raise Usage("the %s is missing" % ("file" if verb == "import" else "name of the alias"))
    if verb in ("add", "set"):
        if len(words) == 1:
            raise Usage("specify at least one target after the name of the alias")
    elif len(words) > (0 if verb == "list" else 1):
        raise Usage("unexpected argument '%s'" % words[-1])


def main() -> int:
    verb = sys.argv[1] if sys.argv[1:] else ""
    if verb not in OPTIONS:
        raise Usage(("unknown command '%s'" % verb if verb else "a command is missing")
                    + ": use add, set, show, delete, list or import")
    words: list[str] = []

    def take_word(word: str) -> bool:
        words.extend(re.findall(r"[^\s,;]+", word) if words else [word])
        return True

    arguments = ["/dev/stdin" if (verb, word) == ("import", "-") else word for word in sys.argv[2:]]
    given = {option: values[-1] for option, values in
             options.parse(verb, arguments, OPTIONS[verb], take_word).items()}
    check_words(verb, words)
    admin = local_or_given(given.get("--admin", ""), given.get("--token", ""))
    wants_json = "--json" in given or not sys.stdout.isatty()
    if verb == "import":
        return import_aliases(admin, words[0], "--update" in given, all_aliases(admin, {}),
                              warnings_of)
    if verb in ("add", "set"):
        change(admin, verb, words[0], words[1:])
    elif verb == "delete":
        admin.text("DELETE", "/aliases/" + path_part(words[0]))
        print_json({"name": words[0], "done": "deleted"})
    elif verb == "show":
        alias = admin.get("/aliases/" + path_part(words[0]))
        if wants_json:
            print_json(alias)
        else:
            show_table([alias], warnings_of(alias))
    else:
        aliases = all_aliases(admin, {key: given["--" + key] for key in ("domain", "search")
                                      if "--" + key in given})
        if wants_json:
            print_json({"aliases": aliases})
        else:
            show_table(aliases, ["", counted(len(aliases), "alias", "aliases")])
    return 0


if __name__ == "__main__":
    run(main)
