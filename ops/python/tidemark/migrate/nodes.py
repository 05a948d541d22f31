"""nodes.py: the nodes of a cluster that --server names, of which any will do. One that does not
answer is left for the next."""
from __future__ import annotations

import argparse
from collections.abc import Callable
from typing import TypeVar

from tidemark.migrate.here import Here, split_address
from tidemark.migrate.usage import Usage
from tidemark.migrate.managesieve import ManageSieve
from tidemark.migrate.tidemark import Tidemark
from tidemark.admin import AdminError
from tidemark.imap import Unreachable

T = TypeVar("T")


def nth(values: list[str], n: int) -> str:
    return values[n] if n < len(values) else ""


class Nodes:
    """`options`: --server, --admin, --token and --sieve are lists, with commas between them."""

    def __init__(self, options: argparse.Namespace) -> None:
        servers, admins, tokens, sieves = (
            (getattr(options, name) or "").split(",")
            for name in ("server", "admin", "token", "sieve"))
        if len(admins) > len(servers):
            raise Usage("--admin names more nodes than --server")
        self.nodes = []
        for n, server in enumerate(servers):
            admin = nth(admins, n) or "%s:1080" % split_address(server, 143)[0]
            self.nodes.append(Here(argparse.Namespace(**{
                **vars(options), "server": server, "admin": admin, "sieve": nth(sieves, n),
                "token": nth(tokens, n) or tokens[-1]})))
        self.now = 0  # the one that answered last

    def first(self, ask: Callable[[Here], T]) -> T:
        """What the first node says that answers, beginning with the one that did last."""
        why = []
        for n in range(self.now, self.now + len(self.nodes)):
            try:
                found = ask(self.nodes[n % len(self.nodes)])
                self.now = n % len(self.nodes)
                return found
            except Unreachable as e:
                why.append(str(e))
            except AdminError as e:
                if e.status != 0:
                    raise
                why.append(str(e))
        raise Unreachable("; ".join(why))

    def account(self, name: str) -> Tidemark:
        return self.first(lambda node: node.account(name))

    def scripts(self, name: str) -> ManageSieve:
        return self.first(lambda node: node.scripts(name))

    def accounts(self) -> set[str]:
        return self.first(lambda node: node.admin.accounts())

    def names(self, account: str) -> tuple[str, bool]:
        return self.first(lambda node: node.admin.names(account))

    def set_names(self, account: str, style: str) -> None:
        self.first(lambda node: node.admin.set_names(account, style))

    def create(self, name: str, password: str, blocked: str = "") -> None:
        self.first(lambda node: node.admin.create(name, password, blocked))
