"""actions.py: what an operator does to a cluster, each with what has to be so before it and what
follows. A failure comes while run() runs.

prepare() says who is who, so that a failure can hit each of them: the `leader` of what is
concerned, the `target` that gets something, a `follower` that has no part in it. run() returns None,
or what was said instead of doing it; then it is tried again when everything is whole.
"""
import concurrent.futures
import os
import shutil
import signal
import time
from collections import namedtuple

from lib.waiting import let_time_pass

Roles = namedtuple("Roles", "leader target follower")
COPIES = 3
AWAY = (0.5, 2.0)        # seconds that a node is away before it comes back
LARGE = 13 << 20         # bytes that make its logs too old for who was away; twice
HOUR = 3600
LED_LIMIT = 30.0
JOIN_LIMIT = 180.0


class Action:
    seconds = 2.0        # that it takes, about: the failure comes within
    serves = True        # also while it is going on
    grows = 0            # new nodes that it may need
    needs = None         # as for a failure (breaks.py)
    advice = None        # what was said, where a refusal is right

    def __init__(self, field, rng):
        self.field, self.rng = field, rng

    @staticmethod
    def clear(field):
        """What an earlier action emptied goes."""
        for n in emptied(field):
            field.ops("remove", "--node", n)
            field.ops("status")

    def prepare(self):
        return self.roles()

    def run(self):
        raise NotImplementedError

    def may_be_repeated(self, status):
        return status["healthy"]

    def after(self):
        """What was taken away for this comes back."""
        for node in list(self.field.away):
            self.field.away.discard(node)
            self.field.revive(node)

    def roles(self, *chosen):
        rest = [n for n in self.field.ids() if n not in chosen]
        self.rng.shuffle(rest)
        return Roles(*(list(chosen) + rest)[:3])

    def without(self, node, number=signal.SIGKILL):
        """One is away for a moment, and others go on."""
        self.field.away.add(node)
        if number == signal.SIGKILL:
            self.field.hit(node, number)
        else:
            self.field.ops("stop", "--node", node)
        let_time_pass(self.rng.uniform(*AWAY), "the node is away")

    def expect_new(self):
        """The id of the next node, which gets its place in the network."""
        new = max(self.field.nodes_ever) + 1
        if self.field.net:
            self.field.net.add_node(new)
        return new

    def add(self, new):
        why = self.field.said_by("add")
        self.field.ops("status")
        if why and new in self.field.ids():
            self.field.revive(new)
            self.field.wait_healthy()
            if os.path.exists(os.path.join(self.field.dir, "adding")):
                self.field.ops("add")  # otherwise the next cell's add would only finish this one
            return None  # it has come, though nobody waited for it
        return why

    def grow_to(self, nodes):
        while len(self.field.ids()) < nodes:
            self.field.add()


def emptied(field):
    return [n["id"] for n in field.status()["nodes"] if n["state"] == "draining"]


class Start(Action):
    """All of it, after it was stopped."""
    seconds, serves = 4.0, False

    def prepare(self):
        self.field.ops("down")
        return self.roles()

    def run(self):
        return self.field.said_by("up", "--nodes", 3)


class Stop(Action):
    seconds = 1.0

    def prepare(self):
        roles = self.roles()
        self.field.away.add(roles.leader)
        self.node = roles.leader
        return roles

    def run(self):
        why = self.field.said_by("stop", "--node", self.node)
        return why if self.field.is_up(self.node) else None  # the failure may have been faster


class HandOver(Action):
    """By the placer, one partition after the other: what a drain begins with. And back."""
    seconds = 1.0

    def prepare(self):
        roles = self.roles()
        self.node = roles.leader
        self.wait_leads(True)
        return roles

    def run(self):
        why = self.wish("draining")
        if why is None:
            self.wait_leads(False)
        why = self.wish("member") or why
        if why is None:
            self.wait_leads(True)
        return why

    def wait_leads(self, so):
        """For some time: a failure may keep it from that."""
        end = time.monotonic() + LED_LIMIT
        while time.monotonic() < end and so != any(
                p["leader"] == self.node for p in self.field.status()["partitions"]):
            time.sleep(0.1)

    def wish(self, state):
        """As ops/cluster drain does, of any node."""
        why = "no node answers"
        for n in self.field.up():
            try:
                self.field.admin(n).checked("POST", "/cluster/nodes/%d" % self.node,
                                            {"state": state})
                return None
            except (AssertionError, OSError) as e:
                why = str(e)
        return why


class JoinFromLog(Action):
    """Until it holds everything again."""

    def prepare(self):
        roles = self.roles()
        self.node = roles.target
        self.without(self.node)
        self.field.wait_until(lambda s: not any(
            self.node in [p["leader"]] + p["followers"] for p in s["partitions"]), what="left out")
        return roles

    def run(self):
        self.field.away.discard(self.node)
        why = self.field.said_by("start", "--node", self.node)
        if why is None:
            self.field.wait_healthy(JOIN_LIMIT)
        return why


class JoinBySnapshot(JoinFromLog):
    """Others have written more than they keep for it."""
    seconds, needs = 4.0, "disks"

    def prepare(self):
        roles = super().prepare()
        self.field.ledger.write_large(LARGE, 2)
        self.field.cut_logs()
        self.before = self.field.snapshots()
        return roles

    def after(self):
        super().after()
        assert self.field.snapshots() > self.before, "no snapshot was sent"


class SwapOut(Action):
    """And its restart."""
    def prepare(self):
        roles = self.roles()
        self.node = roles.leader
        return roles

    def run(self):
        return self.field.said_by("restart", "--node", self.node)


class Add(Action):
    seconds, grows = 6.0, 2

    def prepare(self):
        self.new = self.expect_new()
        leader, follower, *_ = self.roles()
        return Roles(leader, self.new, follower)

    def run(self):
        return self.add(self.new)


class Drain(Action):
    seconds, grows = 4.0, 1

    def prepare(self):
        self.grow_to(COPIES + 1)
        roles = self.roles()
        self.node = roles.leader
        return roles

    def run(self):
        return self.field.said_by("drain", "--node", self.node)


class Remove(Action):
    seconds, grows = 1.0, 1

    @staticmethod
    def clear(field):
        """That is what it is for."""

    def prepare(self):
        f = self.field
        self.grow_to(COPIES + 1)
        empty = emptied(f)
        self.node = empty[0] if empty else self.rng.choice(f.ids())
        f.ops("drain", "--node", self.node)
        leader, follower, *_ = self.roles(*f.others(self.node))
        return Roles(leader, self.node, follower)

    def run(self):
        why = self.field.said_by("remove", "--node", self.node)
        self.field.ops("status")
        return why if self.node in self.field.ids() else None

    def may_be_repeated(self, status):
        """If the removal has taken effect after all, the node has stopped by itself."""
        return status["healthy"] or status["why"] == ["node %d is down" % self.node]


class Lost(Action):
    """It never comes back, and another one takes its place: the target."""
    seconds, grows = 6.0, 1

    def prepare(self):
        self.node, leader, follower = self.roles()
        self.without(self.node)
        self.new = self.expect_new()
        return Roles(leader, self.new, follower)

    def run(self):
        f = self.field
        if self.node in f.ids():
            why = f.said_by("remove", "--node", self.node, "--lost")
            f.ops("status")
            if self.node in f.ids():
                return why
        f.away.discard(self.node)
        return None if self.new in f.ids() else self.add(self.new)


class EmptyDisk(Lost):
    """Its disk was replaced. It refuses to start, and says what to do; which is done."""

    def run(self):
        if self.node in self.field.ids() and self.node in self.field.away:
            self.spoil()
            self.advice = self.field.said_by("start", "--node", self.node)
            assert self.advice, "node %d runs, though %s" % (self.node, self.__doc__)
            self.field.hit(self.node, signal.SIGKILL)
        return super().run()

    def spoil(self):
        clear(self.field.data(self.node))


class OldCopy(Action):
    """Its disk was restored from a copy; others have seen what it acknowledged since. It starts,
    and rejoins."""

    def prepare(self):
        f = self.field
        self.node, leader, follower = self.roles()
        self.without(self.node, signal.SIGTERM)
        self.copy = os.path.join(f.dir, "copy")
        shutil.rmtree(self.copy, ignore_errors=True)
        shutil.copytree(f.data(self.node), self.copy)
        f.away.discard(self.node)
        f.revive(self.node)
        f.wait_healthy()
        self.without(self.node)
        clear(f.data(self.node))
        shutil.copytree(self.copy, f.data(self.node), dirs_exist_ok=True)
        return Roles(leader, self.node, follower)

    def run(self):
        self.field.away.discard(self.node)
        return self.field.said_by("start", "--node", self.node)


def clear(folder):
    """It may be a disk of its own."""
    for name in os.listdir(folder):
        path = os.path.join(folder, name)
        if os.path.isdir(path):
            shutil.rmtree(path)
        else:
            os.remove(path)


class RotateKey(Action):
    def run(self):
        return self.field.said_by("rotate-key")


class Finalize(Action):
    seconds = 0.5

    def prepare(self):
        self.field.unfinalize()
        return self.roles()

    def run(self):
        return self.field.said_by("finalize")

    def after(self):
        super().after()
        newest, _ = self.field.spoken()
        self.field.wait_until(lambda _: set(self.field.spoken()[1]) == {newest}, what="final")


class RollingRestart(Action):
    seconds = 8.0

    def run(self):
        return self.field.said_by("restart", "--rolling")


class AllRestart(Action):
    """The power fails, and comes back."""
    seconds, serves = 3.0, False

    def prepare(self):
        for n in self.field.ids():
            self.field.hit(n, signal.SIGKILL)
        return self.roles()

    def run(self):
        f = self.field
        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = list(pool.map(lambda n: f.said_by("start", "--node", n), f.ids()))
        return next((s for s in said if s), None)


class ClockJump(Action):
    """Of one machine, and back."""
    seconds = 2.0

    def prepare(self):
        self.node = self.rng.choice(self.field.ids())
        self.ahead = self.rng.choice((-HOUR, HOUR, 30 * 24 * HOUR))
        return self.roles(self.node)

    def run(self):
        self.field.set_clock(self.node, self.ahead)
        time.sleep(self.seconds)

    def after(self):
        self.field.set_clock(self.node, 0)


ALL = {"start": Start, "stop": Stop, "hand-over": HandOver, "join-log": JoinFromLog,
       "join-snapshot": JoinBySnapshot, "swap-out": SwapOut, "add": Add, "drain": Drain,
       "remove": Remove, "lost": Lost, "rotate-key": RotateKey, "finalize": Finalize,
       "rolling": RollingRestart, "all-restart": AllRestart, "empty-disk": EmptyDisk,
       "old-copy": OldCopy, "clock-jump": ClockJump}
