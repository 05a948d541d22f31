"""table.py: all accounts as a table. The one that has most is last, where a terminal ends."""
from __future__ import annotations

from typing import Any

from tidemark.messages import counted
from tidemark.terminal import Terminal, clean, mail_size, time_text

FULL, NEARLY = 0.95, 0.8


def share_of(account: dict[str, Any]) -> float:
    """Of what it may have, the part that is used."""
    quota = account.get("quota") or {}
    return max((account.get(what, 0) / quota[what] for what in ("storage", "messages")
                if quota.get(what)), default=0)


def row_of(terminal: Terminal, account: dict[str, Any]) -> list[str]:
    share = share_of(account)
    used = "%d %%" % (share * 100) if any((account.get("quota") or {}).values()) else ""
    colour = "red" if share >= FULL else "yellow" if share >= NEARLY else ""
    note = ("blocked: " + clean(account["blocked"]) if account.get("blocked")
            else "domain suspended" if account.get("suspended") else "")
    if "departed" in account:
        note = ", ".join(filter(None, ["departed: " + clean(account["departed"]["how"]), note]))
    return [clean(account["name"]), str(account.get("messages", "")),
            mail_size(account.get("storage", 0)), terminal.paint(used, colour) if colour else used,
            time_text(account["last_login"]) if "last_login" in account else "",
            clean(", ".join(account.get("groups") or [])), clean(account.get("role", "")),
            terminal.paint(note, "red") if note else ""]


def lines(terminal: Terminal, answer: dict[str, Any]) -> list[str]:
    accounts = answer["accounts"]
    more = "; for more, add --after " + clean(answer["next"]) if "next" in answer else ""
    total = mail_size(sum(a.get("storage", 0) for a in accounts))
    rows = [row_of(terminal, a) for a in sorted(accounts, key=lambda a: (
        share_of(a) >= NEARLY, a.get("storage", 0)))]
    head = ["account", "messages", "size", "quota used", "last login", "groups", "role", ""]
    return [*(terminal.table(head, rows) if rows else []), "",
            "%s, %s%s" % (counted(len(accounts), "account", "accounts"), total, more)]
