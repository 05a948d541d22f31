"""sending.py: the verb `sending` of ops/account and ops/domain, and its table."""
from __future__ import annotations

from tidemark.admin import Admin, Json
from tidemark.cli.parser import Given
from tidemark.terminal import Terminal, time_text

COUNTERS = {"account": "sent mail", "forwards": "forwards and replies", "domain": "whole domain",
            "aliases": "forwards by aliases"}


def apply_changes(admin: Admin, page: str, given: Given) -> None:
    if limits := given.only("per_hour", "per_day"):
        admin.ask("PUT", page, {key.removeprefix("per_"): n for key, n in limits.items()})
    if given.reset:
        admin.ask("DELETE", page)


def period_text(period: Json) -> str:
    text = " of ".join(format(n, ",") for n in (period["used"], period["limit"]) if n is not None)
    return text + (" (own limit)" if period["own"] and period["limit"] else "")


def state_text(counter: Json) -> str:
    facts = ["limit reached"] if counter["reached"] else []
    if counter["last_refused"]:
        facts.append("last refused " + time_text(counter["last_refused"]))
    return "; ".join(facts)


def lines(terminal: Terminal, report: Json) -> list[str]:
    rows = [[label, period_text(counter["hour"]), period_text(counter["day"]), state_text(counter)]
            for key, label in COUNTERS.items() if (counter := report.get(key))]
    out = [terminal.paint("Sending limits", "bold"),
           *terminal.table(["recipients of", "last hour", "last 24 hours", ""], rows)]
    if not report["smtp"]:
        out += terminal.folded("  ", "SMTP submission is neither counted nor limited. That needs "
                               "sending.limit-smtp.")
    return out


def section(terminal: Terminal, shown: Json) -> list[str]:
    """Returns the lines for an account or a domain. Older nodes report no counters."""
    return ["", *lines(terminal, shown["sending"])] if "sending" in shown else []
