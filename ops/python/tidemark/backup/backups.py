"""backups.py: the backups of all nodes, for who may not need them at all."""
from __future__ import annotations

import os
from contextlib import suppress

from tidemark.backup.choose import newest_before
from tidemark.backup.taking import catch_up
from tidemark.backup.vault import Share, Vault
from tidemark.migrate.admin import Admin
from tidemark.messages import Trouble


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
            catch_up(self.vault, self.admin)
            self.is_new, self.known = True, []
        return self.shares()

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
