"""identity.py: follows an account through renames, and distinguishes accounts that had the same
name at different times."""
from __future__ import annotations

import time
from collections import defaultdict
from dataclasses import dataclass, field

from tidemark.admin import AdminError
from tidemark.migrate.admin import Admin, page_of

NAME_REPAIR_SECONDS = 30


@dataclass(frozen=True)
class Identity:
    """The values that never change during the life of an account, and its last securing.

    The id alone is not enough, because another cluster uses the same ids. The creation time alone
    is not enough, because a script can recreate an account within one second.
    """
    created: int
    id: tuple[int, int] | None  # the partition and the id in it; None if the node is too old
    renamed: bool = False  # it was renamed, or has a name that a renamed account has released
    origin: str = ""  # the lineage() of the deleted account that this one recreates
    secured: int = field(default=0, compare=False)  # unix seconds; 0: never
    has_pauses: bool = field(default=False, compare=False)  # that have not been confirmed

    def is_same(self, other: Identity) -> bool:
        return self.created == other.created and (
            self.id is None or other.id is None or self.id == other.id)

    def lineage(self) -> str:
        """Returns a value that an account shares with all that restores have made of it."""
        return self.origin or "-".join(map(str, (self.created, *(self.id or ()))))

    def has_same_user(self, other: Identity) -> bool:
        return self.is_same(other) or self.lineage() == other.lineage()

    def was_secured_since(self, backup: Identity) -> bool:
        return self.secured > backup.secured


def identity_of(admin: Admin, name: str) -> Identity:
    """Returns the identity of the account that has this name now. Raises an AdminError with the
    status 404 if there is no such account."""
    try:
        account = admin.get(page_of(name))
    except AdminError as e:
        if e.status != 409:  # The route is not available until the cluster is finalized.
            raise
        account = next((a for a in admin.get("/accounts")["accounts"]
                        if a["name"] == name.lower()), {})
        if not account:
            raise
    return Identity(account["created"],
                    (account["partition"], account["id"]) if "id" in account else None,
                    account.get("renamed", False), account.get("origin", ""),
                    account.get("secured") or 0, bool(account.get("paused")))


def find_identity(admin: Admin, name: str) -> Identity | None:
    """Like identity_of(), but returns None if there is no such account."""
    try:
        return identity_of(admin, name)
    except AdminError as e:
        if e.status != 404:
            raise
        return None


class UserFinder:
    """Finds the accounts of a server that were renamed, even if they have released their names."""

    def __init__(self, admin: Admin) -> None:
        self.admin = admin
        self.names_by_creation: dict[int, list[str]] = defaultdict(list)
        for row in admin.get("/accounts")["accounts"]:
            self.names_by_creation[row["created"]].append(row["name"])

    def name_of(self, former_name: str, identity: Identity) -> str | None:
        """Returns a name that reaches this user's account, or None if there is no such account."""
        for name in former_name, *self.names_by_creation[identity.created]:
            found = find_identity(self.admin, name)
            if found is not None and found.has_same_user(identity):
                return name
        return None


def await_identity(backup: Admin, name: str) -> Identity | None:
    """Like find_identity(), for an account that a private server lists.

    The backup of a cluster node may lack the partition of a name that a rename has given. The
    backup's server then restores that name soon after its start."""
    deadline = time.monotonic() + NAME_REPAIR_SECONDS
    while (found := find_identity(backup, name)) is None and time.monotonic() < deadline:
        time.sleep(0.2)
    return found


def name_in_backup(backup: Admin, name: str, identity: Identity | None) -> str:
    """Returns the name that the account with this identity has in the backup, or else `name`."""
    if identity is None or not identity.renamed:
        return name
    for listed in backup.get("/accounts")["accounts"]:
        if listed["created"] != identity.created:
            continue
        found = await_identity(backup, listed["name"])
        if found is not None and found.is_same(identity):
            return str(listed["name"])
    return name


def is_name_reused(now: Admin, backup: Admin, backup_time: float, name: str) -> bool:
    """Returns whether the name now belongs to a different account than in the backup."""
    current = find_identity(now, name)
    if current is None:
        return False
    earlier = find_identity(backup, name)
    if earlier is None:  # The backup of a cluster node may lack the account's partition.
        return current.created > backup_time
    return not current.is_same(earlier)
