"""backups.py: the backups of all nodes, for who may not need them at all."""
from __future__ import annotations

import functools
import os
from contextlib import suppress

from tidemark.admin import Json
from tidemark.backup.choose import newest_before
from tidemark.backup.taking import catch_up
from tidemark.backup.vault import Share, Vault
from tidemark.backup_coverage import backup_node_of, cluster_health
from tidemark.migrate.admin import Admin
from tidemark.messages import Trouble
from tidemark.terminal import clean


class Backups:
    def __init__(self, vault: Vault, admin: Admin) -> None:
        self.vault, self.admin = vault, admin
        self.known: list[Share] = []
        self.is_new = False  # a run was made for this

    def there(self) -> list[Share]:
        """Of each node, that of the newest run first; none, if there is no backup."""
        with suppress(Trouble):
            return self.shares()
        return []

    def shares(self) -> list[Share]:
        """Likewise, or Trouble."""
        self.known = self.known or [share for _, share in newest_before(self.vault, float("inf"))]
        return self.known

    def shares_with(self, moment: float) -> list[Share]:
        """What had changed by then is there as well, if that is possible from here."""
        newest = self.shares()[0]
        if not self.is_new and moment >= newest.run(newest.whole_times()[-1]).begun:
            catch_up([self.vault], self.admin)
            self.is_new, self.known = True, []
        return self.shares()

    @functools.cached_property
    def health(self) -> Json:
        return cluster_health(self.admin)

    def advice(self, account: str) -> str:
        """Names the node that backs up the account, if that is another one."""
        if not self.health:
            return ""
        partition = self.admin.partition(account, self.health["partition_count"])
        node = None if partition is None else backup_node_of(self.health, partition)
        if node is None or node["id"] == self.health["node"]:
            return ""
        return "run the command on node %d (%s), which makes the backups" % (
            node["id"], clean(node["address"].rpartition(":")[0]))

    def began(self) -> float:
        """When the first one was made."""
        return min((share.whole_times()[0] for share in self.there()), default=float("inf"))

    def restored(self) -> float:
        """When everything was last restored from one: mail that was lost then was never deleted."""
        times = [0.0]
        for share in self.there():
            with suppress(OSError):
                times.append(os.path.getmtime(share.given))
        return max(times)
