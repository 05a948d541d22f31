"""cold_stores.py: the object stores that hold the old message bodies of a data directory or a
backup. The server describes them in the file `stores` (server/main/stores_file.h)."""
from __future__ import annotations

import json
import os
import time
from dataclasses import dataclass, field
from typing import Any

from tidemark.admin import AdminError
from tidemark.backup.vault import Run
from tidemark.backup.words import DAY_SECONDS, counted, time_text
from tidemark.machine import data_says
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import Admin
from tidemark.migrate.usage import Usage

FILE = "stores"
MARGIN_DAYS = 3  # a backup stays readable for this much less than cold.keep
PREFIX_AT = 19  # object names use the rest of the cluster id, which a restore preserves


@dataclass
class ColdStores:
    stores: dict[str, dict[str, Any]] = field(default_factory=dict)  # as in cold.stores
    keep_days: int | None = None  # None: packs are never deleted
    options: dict[str, str] = field(default_factory=dict)  # the rest of the `cold` section

    def guaranteed_days(self) -> int | None:
        """Returns how long a backup stays readable, or None if there is no limit."""
        return None if self.keep_days is None else max(self.keep_days - MARGIN_DAYS, 0)

    def section_text(self) -> str:
        """Returns the `cold` section as YAML."""
        options = self.options or {"keep": "%dd" % self.keep_days if self.keep_days else "forever"}
        return "\n".join(["cold:", *("  %s: %s" % item for item in options.items()), "  stores:",
                          *("    %s: %s" % (name, json.dumps(store, ensure_ascii=False))
                            for name, store in self.stores.items())])

    def read_only_section(self) -> dict[str, Any]:
        """Returns the options with which a server reads the stores and never changes them."""
        usable = {}
        for name, store in self.stores.items():
            missing = [store[key] for key in ("credentials", "ca")
                       if store.get(key) and not os.access(store[key], os.R_OK)]
            if missing:
                say("warning: old messages in the store %s are unavailable, because %s cannot be "
                    "read" % (name, missing[0]))
            else:
                usable[name] = store
        return {"read-only": True, "stores": usable} if usable else {}


def stores_of_directory(data: str) -> ColdStores:
    path = os.path.join(data, FILE)
    try:
        with open(path, "rb") as f:
            values = json.load(f)
        return ColdStores(dict(values["stores"]), values["keep_days"], values.get("options", {}))
    except FileNotFoundError:
        return ColdStores()
    except (ValueError, LookupError, TypeError) as e:
        raise Trouble("%s is damaged (%s)" % (path, e)) from e


def stores_of_server(admin: Admin, cluster: str = "") -> ColdStores:
    """Returns no stores if the server's directory is not accessible from here, or if `cluster` is
    given and the server belongs to another cluster."""
    try:
        data = os.path.dirname(str(admin.ask("GET", "/copy")["directory"]))
        if not cluster or data_says(data, "cluster")[PREFIX_AT:] == cluster[PREFIX_AT:]:
            return stores_of_directory(data)
    except (AdminError, OSError):
        pass
    return ColdStores()


def check_retention(cold: ColdStores, keep_seconds: float) -> None:
    """Complains, after the backup, if backups are kept for longer than they are readable. 0 keeps
    all backups."""
    days = cold.guaranteed_days()
    if days is None:
        return
    limit = ("old messages in a backup stay readable for only %s (cold.keep minus %d days)"
             % (counted(days, "day", "days"), MARGIN_DAYS))
    if keep_seconds > days * DAY_SECONDS:
        raise Usage("the backup was made, but --keep is too long, because %s; shorten it, or raise "
                    "cold.keep" % limit)
    if not keep_seconds:
        say("warning: all backups are kept, but %s; pass --keep, or set cold.keep to forever"
            % limit)


def warn_if_expired(cold: ColdStores, run: Run) -> None:
    days = cold.guaranteed_days()
    if days is not None and time.time() - run.time > max(days, 1) * DAY_SECONDS:
        say("warning: the backup of %s is older than %s, so the object store may no longer have "
            "some of its old messages" % (time_text(run.time), counted(days, "day", "days")))
