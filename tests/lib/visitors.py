"""visitors.py: mail programs that are in use while nodes go and come: whoever is told to go, or
loses the connection, is at the next node at once."""
import threading
import time

from lib.imapc import Closed, Lit
from lib.mails import simple_mail

BETWEEN = 0.01  # seconds between two commands


class Pause:
    """The time that a STORE waited for its answers, without the logins between them, which take
    seconds on a busy machine. `faults`: a connection that ended without a BYE, and nodes that did
    not take who came."""

    def __init__(self, begun, node):
        self.begun, self.node = begun, node
        self.seconds, self.moves, self.faults = None, 0, []

    def __repr__(self):
        return "%.3f s at node %d%s%s" % (
            self.seconds, self.node, ", %d moves" % self.moves if self.moves else "",
            "".join(", " + why for why in self.faults))


class Visitor:
    def __init__(self, cluster, node, account):
        self.cluster, self.node, self.account = cluster, node, account
        self.pauses, self.done = [], 0
        self.client = self.connect()
        self.client.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        self.client.select()
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def connect(self):
        return self.cluster.connect(self.node, self.account)

    def run(self):
        while not self.over.is_set():
            pause = Pause(time.monotonic(), self.node)
            while not self.store():
                pause.moves += 1
                left = time.monotonic()
                self.move(pause.faults)
                pause.begun += time.monotonic() - left
            pause.seconds = time.monotonic() - pause.begun
            self.pauses.append(pause)
            self.done += 1
            time.sleep(BETWEEN)

    def store(self):
        """A keyword that comes and goes, so each time something has to be written."""
        try:
            return self.client is not None and self.client.cmd(
                "UID STORE 1 %sFLAGS.SILENT ($Seen%d)" % ("+-"[self.done % 2], self.node)).ok
        except (Closed, OSError):
            return False

    def move(self, faults):
        if self.client is not None and b"* BYE" not in self.client.log[-1]:
            faults.append("node %d: no BYE, but %r" % (self.node, self.client.log[-1]))
        ids = self.cluster.ids()
        self.node, self.client = ids[(ids.index(self.node) + 1) % len(ids)], None
        try:
            c = self.connect()
            c.select()
            self.client = c
        except (Closed, OSError, AssertionError) as e:
            faults.append("node %d: %s" % (self.node, e or type(e).__name__))

    def end(self):
        self.over.set()
        self.thread.join()


def longest(visitors, moved):
    """Of those who had to move, or of the others."""
    return max((p for v in visitors for p in v.pauses if bool(p.moves) == moved),
               key=lambda p: p.seconds)
