"""busy.py: whose programs keep this node busy."""
from __future__ import annotations

import time
from typing import Any

from tidemark.admin import Admin
from tidemark.terminal import Terminal, clean, mail_size

SECONDS = 5.0
SHOWN = 20


def figures(admin: Admin) -> dict[tuple[str, str], tuple[int, int]]:
    """Commands and bytes since midnight, by account and service."""
    return {(a["name"], a["service"]): (a["commands"], a["traffic"])
            for a in admin.get("/busy")["accounts"]}


def look(admin: Admin) -> list[dict[str, Any]]:
    """What each did a second, who did anything; the busiest is last."""
    before, begun = figures(admin), time.monotonic()
    time.sleep(SECONDS)
    after, seconds = figures(admin), time.monotonic() - begun
    found = []
    for (name, service), now in after.items():
        was = before.get((name, service), (0, 0))
        if now[0] < was[0]:
            was = (0, 0)  # a new day
        if now != was:
            found.append({"name": name, "service": service,
                          "commands": round((now[0] - was[0]) / seconds, 1),
                          "traffic": round((now[1] - was[1]) / seconds)})
    return sorted(found, key=lambda a: (a["commands"], a["traffic"]))


def lines(terminal: Terminal, accounts: list[dict[str, Any]]) -> list[str]:
    rows = [[clean(a["name"]), a["service"], "%.1f" % a["commands"], mail_size(a["traffic"])]
            for a in accounts[-SHOWN:]]
    if not rows:
        return ["no clients are active on this node right now"]
    return terminal.table(["account", "service", "commands/s", "traffic/s"], rows)
