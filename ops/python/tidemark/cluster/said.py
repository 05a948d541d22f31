"""said.py: what was said to ops/cluster."""
from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from tidemark.first_accounts import Account, account
from tidemark.messages import Usage
from tidemark.options import SHOWS, Kinds, number, parse, port, shown_of, text

PROCESS: Kinds = {"--node": number, "--etcd": number}
OPTIONS: dict[str, Kinds] = {
    "up": {"--nodes": number, "--etcd": number, "--base-port": port, "--partitions": number,
           "--account": account, "--from": text, "--jmap": None, "--cold": text},
    "status": SHOWS,
    "owner": {"--account": text},
    "kill": PROCESS, "stop": PROCESS, "start": PROCESS, "pause": PROCESS, "resume": PROCESS,
    "restart": {"--node": number, "--rolling": None},
    "drain": {"--node": number, "--undo": None},
    "remove": {"--node": number, "--lost": None},
    "recover": {"--accept-loss": None},
    "add": {}, "rotate-key": {}, "finalize": {}, "down": {},
}


@dataclass
class Said:
    verb: str
    dir: str = ""
    nodes: int = 0
    etcd: int = 0  # how many members; of some verbs which one
    base_port: int = 11000
    partitions: int = 256
    accounts: list[Account] = field(default_factory=list)
    account: str = ""
    data: str = ""  # to begin with
    cold: str = ""
    node: int = 0
    flags: set[str] = field(default_factory=set)
    shown: list[str] = field(default_factory=list)  # options of status.py


def said_to_cluster(arguments: list[str]) -> Said:
    if not arguments or not arguments[0]:
        raise Usage("a command is missing: up, status, down, ...")
    said = Said(arguments[0])
    if said.verb not in OPTIONS:
        raise Usage("unknown command '%s'" % said.verb)
    given = parse(said.verb, arguments[1:], {"--dir": text, **OPTIONS[said.verb]})
    for option in ("--dir", "--nodes", "--etcd", "--base-port", "--partitions", "--node",
                   "--cold"):
        if option in given:
            setattr(said, option[2:].replace("-", "_"), given[option][-1])
    take_rest(said, given)
    if not said.dir:
        raise Usage("--dir is missing")
    return said


def take_rest(said: Said, given: dict[str, list[Any]]) -> None:
    if said.verb == "owner":
        said.account = given.get("--account", [""])[-1]
    else:
        said.accounts = given.get("--account", [])
    said.data = given.get("--from", [""])[-1].removesuffix("/")
    said.flags = {option for option, values in given.items() if values[-1] is True}
    said.shown = shown_of(given)
