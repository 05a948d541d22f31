"""copy_here.py: a mailbox here, seen as the copy that it is: each message has the UID that it has
on the other server.

Nearly all have the same one here. Only what repair.py has brought has a higher one, and says where
it is from (ORIGIN in tidemark.py).
"""
from __future__ import annotations

from collections.abc import Iterable, Set

from tidemark.migrate.tidemark import Tidemark


class Copy:
    """`there`: the UIDs on the other server, in a mailbox with this UIDVALIDITY."""

    def __init__(self, target: Tidemark, name: str, uidvalidity: int, there: Set[int]) -> None:
        self.name, self.box = name, target.open(name)
        entries = self.box.entries()
        # With another UIDVALIDITY any UID may be of another message.
        same = self.box.state.uidvalidity == uidvalidity
        origins = target.origins(uidvalidity, sorted(entries.keys() - (there if same else set())))
        self.moved = {origin: uid for uid, origin in origins.items()}  # where they are here
        own = {uid: entry for uid, entry in entries.items() if uid not in origins}
        self.covered = own.keys() & self.moved.keys()  # other mail has the UID of a moved message
        self.entries = {**own, **{origin: entries[uid] for origin, uid in self.moved.items()}}

    def leave_out(self, uids: Set[int]) -> None:
        """They are no copies."""
        for uid in uids:
            del self.entries[uid]

    def here(self, uids: Iterable[int]) -> list[int]:
        """Their UIDs here."""
        return sorted(self.moved.get(uid, uid) for uid in uids)
