"""options.py: what is said to a command: --NAME VALUE, and words. What is wrong is one line."""
from __future__ import annotations

import re
from typing import Any, Callable, Mapping, Optional

from tidemark.account_names import ascii_domain
from tidemark.admin import address_of
from tidemark.messages import Usage

Check = Callable[[str, str], Any]  # takes the option and its value; Usage, if that can't be
Kinds = Mapping[str, Optional[Check]]  # of an option; None: it takes no value


def text(_: str, value: str) -> str:
    return value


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


# Those of every command that shows how a cluster is, for status.py.
SHOWS: Kinds = {"--json": None, "--quiet": None, "--watch": None, "--html": text,
                "--seconds": seconds}


def shown_of(said: dict[str, list[Any]]) -> list[str]:
    """As status.py takes them."""
    return [str(word) for option in SHOWS if option in said
            for word in (option, said[option][-1]) if word is not True]


def parse(verb: str, arguments: list[str], known: Kinds,
          take_word: Callable[[str], bool] = lambda _: False) -> dict[str, list[Any]]:
    """Each option that was said, with its values in this order. `take_word` is given what is no
    option, and says whether it knows what to do with it."""
    said: dict[str, list[Any]] = {}
    rest = iter(arguments)
    for word in rest:
        if not word.startswith("-") and take_word(word):
            continue
        if word not in known:
            raise Usage("%sunknown option '%s'" % (verb + ": " if verb else "", word))
        check = known[word]
        if check is None:
            said.setdefault(word, []).append(True)
            continue
        value = next(rest, None)
        if value is None:
            raise Usage("%s needs a value" % word)
        said.setdefault(word, []).append(check(word, value))
    return said
