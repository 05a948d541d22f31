"""breaks.py: the failures of the matrix. Each is begun and ended, both at seeded moments; `roles`
says whom it may hit (actions.py).

begin() says whether there was something to hit: else nothing has happened, and it is called again.
end() returns when nothing is in the way any more, and settle() when what it started is over."""
import concurrent.futures
import itertools
import signal
import threading

DISK_LEFT = 64 << 10
FULL_AGAIN = 0.2


class Break:
    lasts = (1.0, 5.0)   # seconds
    needs = None         # "net" or "disks"

    def __init__(self, field, roles, rng):
        self.field, self.roles, self.rng = field, roles, rng
        self.said = ""

    def begin(self):
        raise NotImplementedError

    def end(self):
        raise NotImplementedError

    def settle(self):
        pass


class Kill(Break):
    who = "leader"
    revived = None

    def begin(self):
        self.node = getattr(self.roles, self.who)
        self.said = "kill -9 node %d" % self.node
        return self.field.hit(self.node, signal.SIGKILL)

    def end(self):
        self.revived = self.field.revive_soon(self.node)

    def settle(self):
        if self.revived:
            self.revived.result()


class Pause(Break):
    who = "leader"
    lasts = (1.5, 8.0)

    def begin(self):
        self.node = getattr(self.roles, self.who)
        self.said = "pause node %d" % self.node
        return self.field.hit(self.node, signal.SIGSTOP)

    def end(self):
        self.field.hit(self.node, signal.SIGCONT)


def of(kind, role):
    return type(kind.__name__ + role, (kind,), {"who": role})


class EtcdGone(Break):
    """All of it, killed or silent."""
    lasts = (2.0, 8.0)

    def begin(self):
        return self.hit([e["id"] for e in self.field.said["etcd"]])

    def hit(self, members):
        if not all(self.field.runs(m, "etcd") for m in members):
            return False
        how, number = self.rng.choice((("kill", signal.SIGKILL), ("pause", signal.SIGSTOP)))
        self.members, self.said = members, "%s etcd %s" % (how, members)
        return all([self.field.hit(m, number, "etcd") for m in members])

    def end(self):
        for m in self.members:
            self.field.hit(m, signal.SIGCONT, "etcd")
        with concurrent.futures.ThreadPoolExecutor() as pool:  # none is ready alone
            list(pool.map(lambda m: self.field.ops("start", "--etcd", m), self.members))


class EtcdSlow(Break):
    """Each packet to and from it comes late."""
    lasts, needs = (4.0, 12.0), "net"

    def begin(self):
        net, delay = self.field.net, self.rng.choice((0.1, 0.4, 1.0))
        self.said = "etcd is %g s away" % (2 * delay)
        places = list(net.addresses)
        for node, etcd in itertools.product([p for p in places if p.startswith("node")],
                                            [p for p in places if p.startswith("etcd")]):
            net.spoil(node, etcd, loss=0.0, delay=delay, jitter=delay / 4)
            net.spoil(etcd, node, loss=0.0, delay=delay, jitter=delay / 4)
        return True

    def end(self):
        self.field.net.mend()


class EtcdLeader(EtcdGone):
    """It changes."""
    lasts = (0.5, 4.0)

    def begin(self):
        try:
            return self.hit([self.field.etcd_leader()])
        except (AssertionError, KeyError):
            return False  # none leads yet


class OneWay(Break):
    """Some place does not hear another, which hears it."""
    lasts, needs = (2.0, 8.0), "net"

    def __init__(self, field, roles, rng):
        super().__init__(field, roles, rng)
        self.node = rng.choice(roles)

    def begin(self):
        if not self.field.runs(self.node):
            return False
        places = ["node%d" % n for n in self.roles]
        one = "node%d" % self.node
        peers = [p for p in places if p != one]
        etcd = [p for p in self.field.net.addresses if p.startswith("etcd")]
        others = self.rng.choice((peers, peers[:1], peers[1:], etcd, peers + etcd))
        ways = [[one], others]
        self.rng.shuffle(ways)
        self.said = "%s not heard by %s" % tuple(" ".join(w) for w in ways)
        self.field.net.cut(*ways, both=False)
        return True

    def end(self):
        self.field.net.mend()


class FullDisk(Break):
    """It stays full, whatever is removed."""
    lasts, needs = (4.0, 10.0), "disks"

    def __init__(self, field, roles, rng):
        super().__init__(field, roles, rng)
        self.node = rng.choice(roles)
        self.said = "the disk of node %d is full" % self.node

    def begin(self):
        if not self.fill():
            return False
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.keep_full, daemon=True)
        self.thread.start()
        return True

    def fill(self):
        """False if there is no disk, or none yet, or it is written to too fast just now."""
        disk = self.field.disk(self.node)
        try:
            if disk:
                disk.narrow(DISK_LEFT)
        except OSError:
            return False
        return disk is not None

    def keep_full(self):
        while not self.over.wait(FULL_AGAIN):
            self.fill()

    def end(self):
        self.over.set()
        self.thread.join()
        disk = self.field.disk(self.node)
        if disk:
            disk.widen()


ALL = {"etcd-gone": EtcdGone, "etcd-slow": EtcdSlow, "etcd-leader": EtcdLeader,
       "one-way-cut": OneWay, "full-disk": FullDisk,
       "kill-leader": of(Kill, "leader"), "kill-target": of(Kill, "target"),
       "kill-follower": of(Kill, "follower"), "pause-leader": of(Pause, "leader"),
       "pause-target": of(Pause, "target"), "pause-follower": of(Pause, "follower")}
