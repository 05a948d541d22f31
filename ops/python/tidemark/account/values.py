"""values.py: the checks for the values that ops/account takes."""
from __future__ import annotations

import datetime
import ipaddress
import os
import re
from typing import Union

from tidemark.messages import Usage
from tidemark.options import words
from tidemark.sizes import parse_size

Limit = Union[int, str, None]  # None: there is none; "default": that of the configuration

SIZES = ("SIZE", "--storage", "--traffic")
ROLES = ("operator", "support", "domain-admin", "user")
SCOPES = ("all", "send-only", "no-send")


def limit(option: str, value: str) -> Limit:
    if value in ("none", "default"):
        return None if value == "none" else value
    size = parse_size(value) if option in SIZES else None
    if size is not None:
        number = size
    elif re.fullmatch("0|[1-9][0-9]{0,14}", value):
        number = int(value)
    elif option in SIZES:
        raise Usage("%s: '%s' is not a valid limit; specify a number of bytes, a size with the "
                    "unit K, M, G or T (such as 5G), none or default" % (option, value))
    else:
        raise Usage("%s: '%s' is not a valid limit; specify a number, none or default"
                    % (option, value))
    if number == 0:
        raise Usage("%s: a limit of 0 would allow nothing; use none for no limit" % option)
    return number


def days(_: str, word: str) -> Union[int, str]:
    found = re.fullmatch("([0-9]{1,4}) ?(d|days?)?", word, re.I)
    if word != "default" and found is None:
        raise Usage("'%s' is not a valid retention; specify a number of days or default" % word)
    return word if found is None else int(found[1])


def network_of(word: str) -> str:
    try:
        given = ipaddress.ip_interface(word)
    except ValueError:
        raise Usage("'%s' is not a valid network; specify an IP address or a network such as "
                    "192.0.2.0/24 or 2001:db8::/32" % word) from None
    if int(given.ip) != int(given.network.network_address):
        raise Usage("'%s' is not a valid network, because it has host bits set; did you mean %s?"
                    % (word, given.network))
    return word


def split(name: str, word: str) -> list[str]:
    return words(name, word) or [word]


def networks(name: str, word: str) -> list[str]:
    return [network_of(one) for one in split(name, word)]


def one_of(choices: tuple[str, ...], kind: str, word: str) -> str:
    if word.lower() not in choices:
        raise Usage("'%s' is not a %s; specify one of: %s" % (word, kind, ", ".join(choices)))
    return word.lower()


def role(_: str, word: str) -> str:
    return one_of(ROLES, "role", word)


def scope(_: str, word: str) -> str:
    return one_of(SCOPES, "scope", word)


def on_or_off(_: str, word: str) -> str:
    return one_of(("on", "off"), "state", word)


def readable(option: str, path: str) -> str:
    if path and not os.access(path, os.R_OK):
        raise Usage("%s: cannot read the file %s" % (option, path))
    return path


def day_start(option: str, value: str, days_later: int = 0) -> str:
    """Returns the start of a local day as a UTC date of JMAP."""
    try:
        start = datetime.datetime.strptime(value, "%Y-%m-%d") + datetime.timedelta(days_later)
        return start.astimezone(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    except (ValueError, OverflowError):
        raise Usage("%s needs a date such as 2030-07-01" % option) from None


def day_end(option: str, value: str) -> str:
    return day_start(option, value, 1)
