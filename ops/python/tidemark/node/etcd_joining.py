"""etcd_joining.py: a machine becomes a member of etcd: first a learner, which counts for nothing
until it has everything, so one that never comes up costs nothing. Etcd takes one at a time. That
decides between machines that want to become a member at the same moment: each looks once more, when
it was let in, whether a member is missing.
"""
from __future__ import annotations

import time
from typing import Optional

from tidemark.etcd import Etcd, Member, Silent, at, repeat, voters
from tidemark.messages import Trouble

JOIN_SECONDS = 150    # until there is room for one more learner
PROMOTE_SECONDS = 60  # until it has everything; that is some MB
LEFT_SECONDS = 75     # a learner that is one for so long was left behind


class Joining:
    """A machine that is let in as a learner. `peer`: its URL for the other members."""

    def __init__(self, etcd: Etcd, peer: str, wanted: int) -> None:
        self.etcd, self.peer, self.wanted = etcd, peer, wanted
        self.other: tuple[str, float] = ("", 0.0)  # a learner, and since when it is seen

    def step(self) -> Optional[list[Member]]:
        """None: again later. Else all members, with this one unless there are enough."""
        members = self.etcd.members()
        mine = at(members, self.peer)
        if mine is None and len(voters(members)) < self.wanted:
            self.clear_left(members)
            self.etcd.add_learner(self.peer)
            return None  # to see who else came in before
        if mine is not None and mine.learner and len(voters(members)) >= self.wanted:
            self.etcd.remove(mine)
            return None
        return members

    def clear_left(self, members: list[Member]) -> None:
        """A machine that began to join and is gone would keep out all others."""
        learner = next((m for m in members if m.learner), None)
        now = time.monotonic()
        if learner is None or learner.id != self.other[0]:
            self.other = (learner.id if learner else "", now)
        elif now - self.other[1] > LEFT_SECONDS:
            self.etcd.remove(learner)


def join(etcd: Etcd, name: str, peer: str, wanted: int) -> str:
    """`peer` becomes a learner, if fewer than `wanted` vote. All members then, with which it is to
    be started (--initial-cluster); empty, if there are enough, or it votes already."""
    try:
        members = repeat(JOIN_SECONDS, Joining(etcd, peer, wanted).step)
    except Silent as e:
        raise Trouble("etcd cannot add a member now: %s" % e) from e
    mine = at(members, peer)
    if mine is None or not mine.learner:
        return ""
    return ",".join("%s=%s" % (name if m == mine else m.name, m.peer) for m in members)


def promote(etcd: Etcd, peer: str) -> None:
    """It votes as soon as it has everything."""
    def step() -> Optional[bool]:
        mine = at(etcd.members(), peer)
        if mine is None:
            raise Trouble("this machine is no longer an etcd member")
        if mine.learner:
            etcd.promote(mine)
        return None if mine.learner else True
    try:
        repeat(PROMOTE_SECONDS, step)
    except Silent as e:
        raise Trouble("the new etcd member did not catch up with the other members: %s. Check that "
                      "they can reach this machine at %s" %
                      (e, peer.removeprefix("https://"))) from e
