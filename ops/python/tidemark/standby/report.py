"""Describes the page /standby, and the result of a switch."""
from __future__ import annotations

import time
from collections.abc import Iterator

from tidemark.admin import Json
from tidemark.backup.audit import place_text
from tidemark.messages import counted
from tidemark.terminal import clean

LAG_WARNING_MS = 60000
MESSAGES_SHOWN = 20


def moment(ms: int) -> str:
    """Rounds down, because the standby may lack anything later."""
    return time.strftime("%Y-%m-%d %H:%M:%S %Z", time.localtime(ms // 1000))


def summary(standby: Json) -> str:
    if standby["state"] == "none":
        return "this site has no standby"
    if standby["state"] == "invited":
        return "a token was created, but no standby has joined"
    parts = [standby["state"]]
    if standby["synced_ms"]:
        parts.append("lag %.1f s (has all changes before %s)" % (
            standby["lag_ms"] / 1000, moment(standby["synced_ms"])))
    else:
        parts.append("its copy is incomplete")
    if standby["copying"]:
        parts.append(counted(standby["copying"], "partition", "partitions") + " left to copy")
    if standby["damaged"]:
        parts.append("it has damaged data")
    if standby["main_site"] != "active":
        parts.append("the main site is " + standby["main_site"])
    return clean("; ".join(filter(None, [*parts, standby["problem"], standby.get("warning")])))


def unreadable_lines(result: Json) -> Iterator[str]:
    for item in result["unreadable"][:MESSAGES_SHOWN]:
        yield "unreadable at both sites: %s, UID %s" % (place_text(item), item.get("uid", "?"))
    if result["unreadable_count"]:
        yield "%s already unreadable before the switch; see `ops/scrub`" % counted(
            result["unreadable_count"], "message was", "messages were")


def is_site_retired(status: Json) -> bool:
    return bool(status.get("standby", {}).get("main_site") == "retired")


def is_healthy(standby: Json) -> bool:
    return bool(standby["state"] == "following" and standby["main_site"] == "active" and
                standby["lag_ms"] <= LAG_WARNING_MS and not standby["damaged"])
