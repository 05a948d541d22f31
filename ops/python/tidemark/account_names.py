"""account_names.py: compares account names as the server does. Case is ignored, and an
international domain has two spellings: bücher.example and xn--bcher-kva.example."""
from __future__ import annotations

import unicodedata
from collections.abc import Collection

ACE_PREFIX = "xn--"


def normal_name(name: str) -> str:
    """Returns the name in lower case and NFC, in the spelling that it has."""
    return unicodedata.normalize("NFC", name.lower())


def ascii_domain(domain: str) -> str:
    """Python's "idna" codec is not used, because it turns faß.example into fass.example."""
    return ".".join(label if label.isascii() else ACE_PREFIX + label.encode("punycode").decode()
                    for label in normal_name(domain).split("."))


def name_key(name: str) -> str:
    """Returns a value that is equal for both spellings of a name."""
    local, at, domain = normal_name(name).rpartition("@")
    return local + at + ascii_domain(domain) if at else domain


def has_two_spellings(name: str) -> bool:
    return ACE_PREFIX in name_key(name).partition("@")[2]


def stored_name(name: str, existing: Collection[str]) -> str | None:
    """Returns the existing account that `name` refers to, or None."""
    if normal_name(name) in existing:
        return normal_name(name)
    if not has_two_spellings(name):
        return None
    key, local = name_key(name), normal_name(name).rpartition("@")[0] + "@"
    return next((one for one in existing if one.startswith(local) and name_key(one) == key), None)
