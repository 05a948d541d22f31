"""quota_rules.py: Dovecot's quota_rule, as one limit for the whole account.

Dovecot may have rules for single folders: more room in Trash (Trash:storage=+100M), or no limit for
it (Trash:ignore). Here all folders count together. So what any of them may have is allowed, and who
had a folder that did not count is named.
"""
from __future__ import annotations

import re
from dataclasses import dataclass, field

UNITS = {"": 1024, "B": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}
RULE = re.compile(r"(?:^|\s)(?:userdb_)?quota_rule\d*=([^:\s]+):(\S+)")
LIMIT = re.compile(r"(storage|bytes|messages)=(\+?)(\d+)([BKMGT]?|%{1,2})$", re.I)


@dataclass
class Quota:
    limits: dict[str, int] = field(default_factory=dict)  # as the admin port takes them
    uncounted: list[str] = field(default_factory=list)    # folders without a limit


def more_of(base: int, plus: str, number: int, unit: str, what: str) -> int:
    """The limit that one rule for a folder means for the account."""
    if unit.startswith("%"):
        return base + base * number // 100 if plus else base * number // 100
    size = number * (UNITS[unit.upper()] if unit or what == "storage" else 1)
    return base + size if plus else size


def quota_of(extra: str) -> Quota:
    """Of the extra fields of a passwd-file."""
    found = Quota()
    rules: list[tuple[str, str]] = RULE.findall(extra)
    for folder, text in sorted(rules, key=lambda r: r[0] != "*"):  # what others add to comes first
        if text.lower() == "ignore":
            found.uncounted.append(folder)
        for part in text.split(":"):
            m = LIMIT.match(part)
            if m is None:
                continue
            what = "messages" if m.group(1).lower() == "messages" else "storage"
            base = found.limits.get(what, 0)
            limit = more_of(base, m.group(2), int(m.group(3)), m.group(4), m.group(1).lower())
            if limit > 0 and (folder == "*" or base > 0):  # of no limit there is nothing more
                found.limits[what] = max(base, limit)
    return found
