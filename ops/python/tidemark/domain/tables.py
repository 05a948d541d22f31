"""tables.py: domains and their usage as text for a terminal."""
from __future__ import annotations

from typing import Any, Callable

from tidemark.admin import Json
from tidemark.messages import counted
from tidemark.terminal import Terminal, clean, mail_size

SIZES = ("storage", "allocated", "max_storage", "quota")


def used_of(domain: Json, used: str, limit: str, text: Callable[[Any], str] = str) -> str:
    return text(domain[used]) + ("" if domain[limit] is None else " of " + text(domain[limit]))


def state_of(terminal: Terminal, domain: Json) -> str:
    if domain["state"] == "suspended":
        return terminal.paint("suspended (%s mail)" % domain["mail"], "red")
    if domain["state"] == "deleting":
        return terminal.paint("deleting, %d left" % domain["deletion"]["remaining"], "red")
    return "active"


def facts(terminal: Terminal, domain: Json) -> dict[str, str]:
    return {"domain": clean(domain["unicode_name"]),
            "state": state_of(terminal, domain),
            "accounts": used_of(domain, "accounts", "max_accounts"),
            "aliases": used_of(domain, "aliases", "max_aliases"),
            "sum of quotas": used_of(domain, "allocated", "max_storage", mail_size),
            "default quota": mail_size(domain["default_quota"]) if domain["default_quota"] else "",
            "stored": mail_size(domain["storage"]) if "storage" in domain else "",
            "catch-all": clean(", ".join(domain["catch_all"])),
            "alias of": domain["alias_of"] or ""}


def domain_lines(terminal: Terminal, domain: Json) -> list[str]:
    return ["%-15s %s" % fact for fact in facts(terminal, domain).items() if fact[1]]


def list_lines(terminal: Terminal, answer: Json) -> list[str]:
    rows = [facts(terminal, domain) for domain in answer["domains"]]
    table = terminal.table(list(rows[0]), [list(row.values()) for row in rows]) if rows else []
    more = "; for more, add --after " + answer["next"] if "next" in answer else ""
    return [*table, "", counted(len(rows), "domain", "domains") + more]


def usage_lines(terminal: Terminal, answer: Json) -> list[str]:
    rows, = answer.values()
    if not rows:
        return ["no accounts"]
    keys = [key for key in rows[0] if key != "created"]
    return terminal.table([key.replace("_", " ") for key in keys], [
        ["" if row[key] is None else mail_size(row[key]) if key in SIZES else clean(row[key])
         for key in keys] for row in rows])
