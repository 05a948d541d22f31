"""cold_joining.py: a joining machine gets the `cold` section of the machine that made its token.
A node without that section could not read the old mail of the partitions that it comes to lead."""
from __future__ import annotations

import json
import os

from tidemark.configuration import section_of
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble, say

SECTION_FILE = "cold-section"


def offer_section(machine: Machine) -> None:
    write(machine.file(SECTION_FILE), section_of("cold", machine.config.text()), 0o600)


def stores_of(machine: Machine) -> list[dict[str, str]]:
    if not machine.config.has("cold"):
        return []
    return list(json.loads(machine.config.value("cold.stores") or "{}").values())


def files_of(store: dict[str, str]) -> list[str]:
    return [store[key] for key in ("credentials", "ca") if store.get(key)]


def explain_stores(machine: Machine) -> None:
    """Says what the new machine needs before it joins."""
    for store in stores_of(machine):
        if files_of(store):
            say("first copy %s to the new machine" % " and ".join(files_of(store)))
        else:
            say("first mount the store %s on the new machine" % store["url"])


def adopt_section(machine: Machine) -> None:
    """Keeps a section that the machine already has. Makes no request to a store, because it must
    be possible to add a node during an outage."""
    offered = section_of("cold", read(machine.file(SECTION_FILE)))
    if offered and not machine.config.has("cold"):
        machine.config.add(offered)
        say("added the cluster's `cold` section to %s" % machine.config.path)
    missing = [path for store in stores_of(machine) for path in files_of(store)
               if not os.path.exists(path)]
    if missing:
        raise Trouble("this machine cannot read the object store yet. Copy %s from another node, "
                      "readable by the user tidemark, then run this command again; it needs no "
                      "new token" % " and ".join(dict.fromkeys(missing)))
