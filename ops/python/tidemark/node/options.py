"""options.py: what was said to ops/node."""
from __future__ import annotations

import re

from tidemark.messages import Usage
from tidemark.node import jmap
from tidemark.node.node import Said
from tidemark.options import SHOWS, Kinds, admin, domain, host, number, parse, port, shown_of, text

JOINS: Kinds = {"--advertise": host, "--zone": text, "--domain": domain, "--jmap": jmap.way,
                "--jmap-port": port}
# The options of each verb; --admin is one of all.
OPTIONS: dict[str, Kinds] = {
    "init": {**JOINS, "--partitions": number, "--from": text, "--restored": None},
    "join": JOINS,
    "token": {},
    "status": SHOWS,
    "restart": {},
    "upgrade": {},
    "drain": {"--undo": None},
    "remove": {"--lost": number},
    "etcd": {},
    "rotate-key": {},
    "lock-out": {},
    "report": {},
    "recover": {"--accept-loss": None, "--with": text},
    "finalize": {},
}


def take_word(said: Said, word: str) -> bool:
    if said.verb == "join" and not said.token:
        said.token = word
    elif said.verb == "recover":
        said.reports.append(word)
    elif said.verb == "lock-out" and not said.stolen and re.fullmatch("[1-9][0-9]{0,8}", word):
        said.stolen = int(word)
    else:
        return False
    return True


def said_to_node(arguments: list[str]) -> Said:
    if not arguments or not arguments[0]:
        raise Usage("a command is missing: init, join, status, ...")
    said = Said(arguments[0])
    if said.verb not in OPTIONS:
        raise Usage("unknown command '%s'" % said.verb)
    known: Kinds = {**OPTIONS[said.verb], "--admin": admin}
    given = parse(said.verb, arguments[1:], known, lambda word: take_word(said, word))
    for name, option in (("admin", "--admin"), ("advertise", "--advertise"), ("zone", "--zone"),
                         ("partitions", "--partitions"), ("lost", "--lost"),
                         ("with_host", "--with"), ("jmap", "--jmap"), ("jmap_port", "--jmap-port")):
        if option in given:
            setattr(said, name, given[option][-1])
    said.domains = given.get("--domain", [])
    said.from_data = given.get("--from", [""])[-1].removesuffix("/")
    said.is_backup, said.undo = "--restored" in given, "--undo" in given
    said.accept_loss = "--accept-loss" in given
    said.shown = shown_of(given)
    return said
