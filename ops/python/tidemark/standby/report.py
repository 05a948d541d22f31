"""Describes the page /standby, and the result of a switch."""
from __future__ import annotations

import time
from collections.abc import Iterator

from tidemark.admin import Json
from tidemark.backup.audit import place_text
from tidemark.messages import counted
from tidemark.terminal import clean, duration_text

LAG_WARNING_MS = 60000
MESSAGES_SHOWN = 20
YEAR_SECONDS = 365 * 86400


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


def combined(pages: list[Json]) -> Json:
    """Returns the newest of the nodes' pages, with the shortest absence that any node allows."""
    standby = min(pages, key=lambda page: int(page["lag_ms"]))
    absences = [page["max_absence"] for page in pages if page.get("max_absence")]
    if not absences:
        return standby
    return {**standby, "max_absence": min(absences, key=lambda absence: int(absence["seconds"]))}


def absence_text(standby: Json) -> str:
    """Returns an empty string if the page does not say, as that of an earlier release."""
    if "max_absence" not in standby:
        return ""
    absence = standby["max_absence"]
    if absence is None:
        return "may be absent indefinitely while nothing changes"
    return "may be absent for %s at the current rate (%s on node %d)" % (
        "over a year" if absence["seconds"] > YEAR_SECONDS else duration_text(absence["seconds"]),
        clean(absence["limit"]), absence["node"])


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
