"""ports.py: ports for the servers that tests start.

They lie below those that the system gives to clients, so that no connection takes one while its
server is away, and each process of tests has a block of its own.
"""
import socket

from tidemark.bench.servers import is_free

BLOCK = 1000
# Tests replace the default ports of Tidemark and postsrsd in configurations, one after another. A
# port from their blocks could be replaced twice.
BLOCKS = [first for first in range(3000, 32000, BLOCK) if first not in (7000, 10000)]
# Browsers, Thunderbird and Node.js refuse to connect to these (the Fetch standard's "bad ports").
REFUSED_BY_BROWSERS = frozenset((3659, 4045, 4190, 5060, 5061, 6000, 6566, *range(6665, 6670), 6679,
                                 6697))


class Block:
    """The claim is a socket with a name: it goes when the process does."""

    def __init__(self):
        self.claim = socket.socket(socket.AF_UNIX)
        for self.first in BLOCKS:
            try:
                self.claim.bind("\0tidemark-test-ports-%d" % self.first)
                break
            except OSError:
                continue
        else:
            raise AssertionError("all blocks of ports are taken")
        self.next, self.kept = self.first, set(REFUSED_BY_BROWSERS)

    def take(self, n):
        """The first of n free ports in a row; those that were given longest ago come first."""
        for _ in range(2 * BLOCK):
            if self.next + n > self.first + BLOCK:
                self.next = self.first
            base = self.next
            busy = [p for p in range(base, base + n) if p in self.kept or not is_free(p)]
            self.next = busy[-1] + 1 if busy else base + n
            if not busy:
                return base
        raise AssertionError("no %d free ports in a row from %d on" % (n, self.first))


block = None


def free_ports(n):
    """n free ports in a row"""
    global block
    block = block or Block()
    base = block.take(n)
    return list(range(base, base + n))


def keep_ports(ports):
    """Never gives these out again, for a server that outlives many tests and is often stopped."""
    block.kept.update(ports)
