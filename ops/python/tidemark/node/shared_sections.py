"""shared_sections.py: a joining machine gets the SECTIONS of the machine that made its token.
Without them, a node could not read the old mail of the partitions that it comes to lead, or send
their push messages, and it would apply other sending limits."""
from __future__ import annotations

import json
import os

from tidemark.configuration import BEGIN, section_of, without
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble, say

SECTIONS = ("cold", "push", "sending")
SECTIONS_FILE = "shared-sections"


def offer_sections(machine: Machine) -> None:
    text = machine.config.text()
    write(machine.file(SECTIONS_FILE), "".join(section_of(name, text) for name in SECTIONS), 0o600)


def stores_of(machine: Machine) -> list[dict[str, str]]:
    if not machine.config.has("cold"):
        return []
    return list(json.loads(machine.config.value("cold.stores") or "{}").values())


def files_of(store: dict[str, str]) -> list[str]:
    return [store[key] for key in ("credentials", "ca") if store.get(key)]


def push_files(machine: Machine) -> list[str]:
    ca = machine.config.value("push.ca") if machine.config.has("push") else ""
    return [ca] if ca else []


def explain_needs(machine: Machine) -> None:
    """Says what the new machine needs before it joins."""
    for store in stores_of(machine):
        if files_of(store):
            say("first copy %s to the new machine" % " and ".join(files_of(store)))
        else:
            say("first mount the store %s on the new machine" % store["url"])
    for path in push_files(machine):
        say("first copy %s to the new machine" % path)


def adopt_sections(machine: Machine) -> None:
    """Keeps a section that the machine already has, unless it is the generated one. Makes no
    request to a store, because it must be possible to add a node during an outage."""
    for name in SECTIONS:
        text = machine.config.text()
        if machine.config.has(name) and section_of(name, text) == section_of(name, BEGIN):
            machine.config.replace(without(name, text))
        offered = section_of(name, read(machine.file(SECTIONS_FILE)))
        if offered and not machine.config.has(name):
            machine.config.add(offered)
            say("added the cluster's `%s` section to %s" % (name, machine.config.path))
    needed = [path for store in stores_of(machine) for path in files_of(store)]
    missing = [path for path in needed + push_files(machine) if not os.path.exists(path)]
    if missing:
        raise Trouble("this machine lacks files that the cluster's configuration needs. Copy %s "
                      "from another node, readable by the user tidemark, then run this command "
                      "again; it needs no new token" % " and ".join(dict.fromkeys(missing)))
