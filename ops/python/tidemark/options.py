"""options.py: the checks for values that several commands take. Each receives the name of the
option and its value, and returns the converted value or raises Usage."""
from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Callable

from tidemark.account_names import ascii_domain
from tidemark.admin import address_of
from tidemark.cli.parser import Given, alternatives
from tidemark.messages import Usage


def nonempty(name: str, value: str) -> str:
    if not value:
        raise Usage("%s must not be empty" % name)
    return value


def words(_: str, value: str) -> list[str]:
    return re.findall(r"[^\s,;]+", value)


def directory(_: str, value: str) -> str:
    return value.removesuffix("/")


def one_of(*choices: str, fold: bool = False) -> Callable[[str, str], str]:
    """Returns a check for these values, which with `fold` ignores the case."""
    def check(option: str, value: str) -> str:
        chosen = value.lower() if fold else value
        if chosen not in choices:
            raise Usage("%s: '%s' is not %s" % (option, value, alternatives(choices)))
        return chosen
    return check


def integer(option: str, value: str) -> int:
    try:
        return int(value)
    except ValueError:
        raise Usage("%s: '%s' is not a whole number" % (option, value)) from None


def real(option: str, value: str) -> float:
    try:
        return float(value)
    except ValueError:
        raise Usage("%s: '%s' is not a number" % (option, value)) from None


def number(option: str, value: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,4}", value):
        raise Usage("%s: '%s' is not a number from 1 to 99999" % (option, value))
    return int(value)


def port(option: str, value: str) -> int:
    if not re.fullmatch("[0-9]{1,5}", value) or not 0 < int(value) < 65536:
        raise Usage("%s: '%s' is not a port" % (option, value))
    return int(value)


def seconds(option: str, value: str) -> float:
    if not re.fullmatch(r"[0-9]{1,6}(\.[0-9]+)?", value):
        raise Usage("%s: '%s' is not a number of seconds" % (option, value))
    return float(value)


def domain(option: str, value: str) -> str:
    if not re.fullmatch(r"([^\W_]|[.-])+", value):
        raise Usage("%s: '%s' is not a valid domain name" % (option, value))
    return value if value.isascii() else ascii_domain(value)


def host(option: str, value: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9._-]+|\[[0-9a-fA-F:]+\]", value):
        raise Usage("%s: '%s' is not an IP address or host name (put IPv6 addresses in brackets)" %
                    (option, value))
    return value


def admin(option: str, value: str) -> str:
    name, number = r"([^:/\s]+|\[[^\]\s]+\])", ":[0-9]{1,5}"
    if not re.fullmatch("/.*|%s%s|https://%s(%s)?" % (name, number, name, number),
                        address_of(value)):
        raise Usage("%s: '%s' is not HOST:PORT or https://HOST:PORT" % (option, value))
    return address_of(value)


def admin_or_empty(option: str, value: str) -> str:
    return value and admin(option, value)


def endpoint(option: str, value: str) -> tuple[str, int]:
    found = re.fullmatch(r"(?:\[([^\]]+)\]|([^:\s]+)):(\d{1,5})", value)
    if not found or not 0 < int(found[3]) < 65536:
        raise Usage("%s: '%s' is not HOST:PORT" % (option, value))
    return found[1] or found[2], int(found[3])


@dataclass(frozen=True)
class Display:
    """How a status is shown."""
    quiet: bool = False  # only JSON
    watch: bool = False
    html: str = ""
    seconds: float = 30


def display_of(given: Given) -> Display:
    return Display(bool(given.only("json", "quiet")), **given.only("watch", "html", "seconds"))
