"""said.py: what was said to ops/account."""
from __future__ import annotations

import ipaddress
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Optional, Union

from tidemark.messages import Usage
from tidemark.options import admin
from tidemark.sizes import parse_size

Limit = Union[int, str, None]  # None: there is none; "default": that of the configuration

LIMITS = {"--storage": "quota", "--messages": "quota", "--mailboxes": "quota",  # of which verb
          "--commands": "limits", "--traffic": "limits"}
QUERY = ("--domain", "--search", "--limit", "--after")  # of list
SIZES = ("--storage", "--traffic")
TAKES_WORDS = ("groups", "networks", "addresses")
ROLES = ("operator", "support", "domain-admin", "user")
WITHOUT_NAME = ("list", "busy")


@dataclass
class Said:
    verb: str
    name: str = ""
    admin: str = ""
    token: str = ""
    limits: dict[str, Limit] = field(default_factory=dict)
    query: dict[str, str] = field(default_factory=dict)
    clear: bool = False
    json: bool = False
    secret_is: str = "password"  # or hash, or none
    password: Optional[str] = None
    scheme: str = ""
    update: bool = False
    earlier: bool = False
    release: bool = False
    new_name: str = ""
    app: str = ""  # --new or --revoke, and
    label: str = ""
    words: list[str] = field(default_factory=list)  # groups, networks or addresses
    why: str = ""
    role: str = ""
    style: Optional[str] = None
    days: Union[int, str] = ""  # or "default"; empty: it was not said


def limit_of(verb: str, option: str, value: str) -> Limit:
    if verb not in ("add", LIMITS[option]):
        raise Usage("%s is valid only with the %s command and with add"
                    % (option, LIMITS[option]))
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


def days_of(word: str) -> Union[int, str]:
    days = re.fullmatch("([0-9]{1,4}) ?(d|days?)?", word, re.I)
    if word != "default" and days is None:
        raise Usage("'%s' is not a valid retention; specify a number of days or default" % word)
    return word if days is None else int(days[1])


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


def take_word(said: Said, word: str) -> None:
    if not said.name:
        said.name = word
    elif said.verb in TAKES_WORDS:
        said.words += [network_of(one) if said.verb == "networks" else one
                       for one in re.findall(r"[^\s,;]+", word) or [word]]
    elif said.verb == "rename" and not said.new_name:
        said.new_name = word
    elif said.verb == "block" and not said.why:
        said.why = word
    elif said.verb == "role" and not said.role:
        if word.lower() not in ROLES:
            raise Usage("'%s' is not a role; specify one of: %s" % (word, ", ".join(ROLES)))
        said.role = word.lower()
    elif said.verb == "names" and said.style is None:
        said.style = word
    elif said.verb == "keep-deleted" and said.days == "":
        said.days = days_of(word)
    elif said.verb == "quota":
        raise Usage("unexpected argument '%s'; specify one account, and set its limits with "
                    "--storage SIZE, --messages N or --mailboxes N" % word)
    else:
        raise Usage("too many arguments; specify only one account")


def take_flag(said: Said, option: str) -> bool:
    """One that takes no value."""
    if option in ("--clear", "--json", "--update", "--earlier", "--release"):
        setattr(said, option[2:], True)
    elif option == "--with-role":
        said.query["with_role"] = "true"
    elif option in ("--hash", "--no-password"):
        said.secret_is = "hash" if option == "--hash" else "none"
    else:
        return False
    return True


def take_value(said: Said, option: str, rest: Iterator[str]) -> None:
    if option not in ("--admin", "--token", "--scheme", "--password", "--new", "--revoke",
                      *LIMITS, *QUERY):
        raise Usage("unknown option '%s'" % option)
    value = next(rest, None)
    if value is None:
        raise Usage("%s needs a value" % option)
    if option in LIMITS:
        said.limits[option[2:]] = limit_of(said.verb, option, value)
    elif option in QUERY:
        said.query[option[2:]] = value
    elif option in ("--new", "--revoke"):
        said.app, said.label = option, value
    else:
        setattr(said, option[2:], value)


def take_last(said: Said, words: list[str]) -> None:
    """Behind -- stands a name that may begin with a hyphen."""
    if said.verb == "rename" and len(words) == 2 and not said.name:
        said.new_name = words.pop()
    if len(words) != 1 or said.name:
        raise Usage("expected one account after --")
    said.name = words[0]


def check(said: Said) -> None:
    """Does it belong together?"""
    verb = said.verb
    if said.admin:
        admin("--admin", said.admin)
    if said.token and not os.access(said.token, os.R_OK):
        raise Usage("--token: cannot read the file %s" % said.token)
    if verb not in WITHOUT_NAME and not said.name:
        raise Usage("the name of the %s is missing" % ("file" if verb == "import" else "account"))
    if said.clear and (verb != "quota" or said.limits):
        raise Usage("--clear is valid only with the quota command, and cannot be combined with new "
                    "limits")
    if said.secret_is != "password" and verb not in ("add", "passwd"):
        raise Usage("--hash and --no-password are valid only with the add and passwd commands")
    if (said.scheme or said.update) and verb != "import":
        raise Usage("--scheme and --update are valid only with the import command")
    if said.query and verb != "list":
        raise Usage("--%s is valid only with the list command"
                    % next(iter(said.query)).replace("_", "-"))
    if verb == "rename" and not said.new_name:
        raise Usage("the new name is missing")
    if said.release and verb != "rename":
        raise Usage("--release is valid only with the rename command")
    if said.earlier and verb != "erase":
        raise Usage("--earlier is valid only with the erase command")
    if said.json and verb not in ("list", "show", "busy"):
        raise Usage("--json is valid only with the list, show and busy commands")
    if said.app and verb != "app-password":
        raise Usage("%s is valid only with the app-password command" % said.app)


def said_to_account(arguments: list[str]) -> Said:
    """The first is the verb."""
    said = Said(arguments[0])
    rest = iter(arguments[1:])
    for word in rest:
        if word == "--":
            take_last(said, list(rest))
        elif len(word) < 2 or not word.startswith("-"):
            take_word(said, word)
        elif not take_flag(said, word):
            take_value(said, word, rest)
    check(said)
    return said
