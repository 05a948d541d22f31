"""shared_sections.py: a joining machine gets the SECTIONS of the machine that made its token.
Without them, a node could not read the old mail of the partitions that it comes to lead, or send
their push messages, and it would apply other sending limits, filters and rules for signing in.
Without the directory, it would reject the mail of new users, and admit disabled ones.
"""
from __future__ import annotations

import json
import os
import re

from tidemark.configuration import BEGIN, section_of
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble, say
from tidemark.node.equal_options import OFFER, offer_line

SECTIONS = ("cold", "push", "sending", "auth", "users", "ldap", "oauth", "openid", "sieve")
FILE_OPTIONS = ("push.ca", "users.url-ca", "ldap.ca", "ldap.password-file", "oauth.ca",
                "oauth.client-secret-file", "oauth.keys", "openid.ca", "openid.client-secret-file")
SECOND_FACTOR = "console.require-second-factor"  # the rest of its section is specific to a machine
SECTIONS_FILE = "shared-sections"


def bare_section(name: str, text: str) -> str:
    """Omits the comments at the end, which describe the next section."""
    return re.sub(r"(?<=\n)((#.*)?\n)+\Z", "", section_of(name, text))


def listed(machine: Machine, option: str) -> list[str]:
    if not machine.config.has(option.partition(".")[0]):
        return []
    return list(json.loads(machine.config.value(option) or "[]"))


def console_section(machine: Machine) -> str:
    roles = machine.config.value(SECOND_FACTOR) if machine.config.has("console") else ""
    return "console:\n  require-second-factor: %s\n" % roles if roles.strip("[]") else ""


def shared_text(machine: Machine) -> str:
    text = machine.config.text()
    return "".join(bare_section(name, text) for name in SECTIONS) + console_section(machine)


def offer_sections(machine: Machine) -> None:
    write(machine.file(SECTIONS_FILE), shared_text(machine) + offer_line(machine.config), 0o600)


def stores_of(machine: Machine) -> list[dict[str, str]]:
    if not machine.config.has("cold"):
        return []
    return list(json.loads(machine.config.value("cold.stores") or "{}").values())


def files_of(store: dict[str, str]) -> list[str]:
    return [store[key] for key in ("credentials", "ca") if store.get(key)]


def other_files(machine: Machine) -> list[str]:
    paths = [machine.config.value(option) for option in FILE_OPTIONS
             if machine.config.has(option.partition(".")[0])]
    return [*filter(None, paths), *listed(machine, "sieve.before"), *listed(machine, "sieve.after")]


def explain_needs(machine: Machine) -> None:
    """Says what the new machine needs before it joins."""
    for store in stores_of(machine):
        if files_of(store):
            say("first copy %s to the new machine" % " and ".join(files_of(store)))
        else:
            say("first mount the store %s on the new machine" % store["url"])
    for path in other_files(machine):
        say("first copy %s to the new machine" % path)


def adopt_sections(machine: Machine) -> None:
    """Keeps a section that the machine already has, unless it is the generated one. Makes no
    request to a store, because it must be possible to add a node during an outage."""
    for name in *SECTIONS, "console":
        text = machine.config.text()
        own = bare_section(name, text)
        offered = bare_section(name, read(machine.file(SECTIONS_FILE)))
        if own and own == bare_section(name, BEGIN):
            machine.config.replace(text.replace(own, offered))
        elif own and name == "console" and offered not in ("", console_section(machine)):
            if not section_of(OFFER, read(machine.file(SECTIONS_FILE))):  # see adopt_options()
                say("warning: %s in %s differs from the cluster's" % (SECOND_FACTOR,
                                                                      machine.config.path))
        elif offered and not own:
            machine.config.add(offered)
            say("added the cluster's `%s` section to %s" % (name, machine.config.path))
    needed = [path for store in stores_of(machine) for path in files_of(store)]
    missing = [path for path in needed + other_files(machine) if not os.path.exists(path)]
    if missing:
        raise Trouble("this machine lacks files that the cluster's configuration needs. Copy %s "
                      "from another node, readable by the user tidemark, then run this command "
                      "again; it needs no new token" % " and ".join(dict.fromkeys(missing)))
