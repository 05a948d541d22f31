"""ops/audit: prints the audit log."""
from __future__ import annotations

import re
import urllib.parse
from typing import Any

from tidemark.admin import local_or_given, path_part
from tidemark.cli.parser import Given
from tidemark.messages import Usage, print_json
from tidemark.terminal import clean, time_text

PAGE_MAX = 100


def read_entries(given: Given, limit: int) -> list[dict[str, Any]]:
    admin = local_or_given(given.admin, given.token)
    route = "/accounts/%s/audit?" % path_part(given.account) if given.account else "/audit?"
    query = given.only("domain")
    entries: list[dict[str, Any]] = []
    while len(entries) < limit:
        query["limit"] = min(limit - len(entries), PAGE_MAX)
        page = admin.get(route + urllib.parse.urlencode(query, errors="surrogateescape"))
        entries += page["entries"]
        if "next" not in page:
            break
        query["after"] = page["next"]
    return entries


def run(given: Given) -> None:
    if not re.fullmatch("[1-9][0-9]{0,8}", given.limit):
        raise Usage("--limit must be a positive number")
    entries = read_entries(given, int(given.limit))
    if given.json:
        print_json({"entries": entries})
        return
    for entry in reversed(entries):
        origin = "  (from %s)" % entry["address"] if entry["address"] else ""
        print("%s  %s" % (time_text(entry["time"]), clean(entry["text"] + origin)))
    if not entries:
        print("The audit log has no such entries.")
