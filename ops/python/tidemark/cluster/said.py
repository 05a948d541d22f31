"""said.py: what was said to ops/cluster."""
from __future__ import annotations

from dataclasses import dataclass, field

from tidemark.cli.parser import Given
from tidemark.first_accounts import Account
from tidemark.options import Display, display_of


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
    json: bool = False
    flags: set[str] = field(default_factory=set)
    display: Display = Display()


def said_of(given: Given) -> Said:
    flags = {"--" + name.replace("_", "-") for name in given.passed if getattr(given, name) is True}
    return given.fill(Said(given.verb, flags=flags, display=display_of(given)))
