"""quota_rules.py: Dovecot's quota settings, as one limit for the whole account.

Dovecot may have rules for single folders: more room in Trash (Trash:storage=+100M), or no limit for
it (Trash:ignore). Here all folders count together. So what any of them may have is allowed, and who
had a folder that did not count is named.

Dovecot 2.3 has quota_rule. The settings of 2.4, such as quota_storage_size, are converted to rules.
"""
from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from tidemark.sizes import parse_size

# A space may precede the unit of a size.
SETTING = re.compile(r"(?<![^\s:])(?:userdb_)?([\w/]*(?:quota|storage|bytes|messages)[\w/]*)="
                     r"(\S*(?: [KMGT]i?B?(?:[:\"']\S*)?(?!\S))?)", re.I)
KEY_OF_2_4 = re.compile(r"(?:.*mailbox/([^/]+)/|quota/[^/]+/)?(?:quota_)?"
                        r"(storage_size|storage_extra|storage_percentage|message_count|ignore)",
                        re.I)
RULES_OF_2_4 = {"storage_size": "bytes=%s", "storage_extra": "bytes=+%s",
                "storage_percentage": "bytes=%s%%", "message_count": "messages=%s"}
LIMIT = re.compile(r"(?:(storage|bytes|messages)=)?([+-]?)(.*?)(%{0,2})", re.I)
DEFAULT_UNITS = {"storage": 1024, "bytes": 1, "messages": 1, "": 0}
WITHOUT_LIMIT = re.compile(r"ignore|noenforcing|backend=.*|(\w+=)?unlimited|", re.I)


class BadQuota(ValueError):
    """A quota setting is not understood. The argument is its text."""


@dataclass
class Quota:
    limits: dict[str, int] = field(default_factory=dict)  # as the admin port takes them
    uncounted: list[str] = field(default_factory=list)    # folders without a limit


def rules_in(extra: str) -> Iterator[tuple[str, str]]:
    """Yields the folder and the limits of each rule. The folder "*" is the whole account."""
    for key, quoted in SETTING.findall(extra):
        value = quoted.strip("\"':")
        setting = KEY_OF_2_4.fullmatch(key)
        if re.fullmatch(r"quota_rule\d*", key, re.I):
            folder, colon, limits = value.partition(":")
            yield (folder, limits) if colon and "=" not in folder else ("*", value)
        elif setting and setting[2].lower() == "ignore":
            if value.lower() == "yes":
                yield setting[1] or "*", "ignore"
        elif setting:
            yield setting[1] or "*", RULES_OF_2_4[setting[2].lower()] % value
        elif key.lower() in DEFAULT_UNITS:
            yield "*", "%s=%s" % (key, value)
        elif key.lower() == "quota":  # a size, or a backend such as maildir:storage=1024
            yield from (("*", part) for part in value.split(":")
                        if re.match(r"\d|(storage|bytes|messages)=", part, re.I))


def apply_limit(limits: dict[str, int], folder: str, text: str) -> None:
    found = LIMIT.fullmatch(text)
    assert found is not None
    name, sign, amount, percent = (found[1] or "").lower(), found[2], found[3], found[4]
    what = "messages" if name == "messages" else "storage"
    base = limits.get(what, 0)
    number = parse_size(amount, 1 if percent else DEFAULT_UNITS[name])
    if number is None or (percent and not amount.isdigit()):
        raise BadQuota(text)
    limit = (base * number // 100 if percent else number) + (base if sign == "+" else 0)
    if limit > 0 and sign != "-" and (folder == "*" or base > 0):  # else there is nothing to raise
        limits[what] = max(base, limit)


def quota_of(extra: str) -> Quota:
    """Of the extra fields of a passwd-file. Raises BadQuota."""
    found = Quota()
    for folder, text in sorted(rules_in(extra),  # what others add to comes first
                               key=lambda r: (r[0] != "*", "+" in r[1] or "%" in r[1])):
        if text.lower() == "ignore":
            found.uncounted.append(folder)
        for part in text.split(":"):
            if not WITHOUT_LIMIT.fullmatch(part):
                apply_limit(found.limits, folder, part)
    return found
