"""nets.py: a network for a cluster, of which any direction between two places can be broken.

Each node and each etcd is a place: a network namespace with an address of its own on a bridge. The
tests' clients are on the machine itself, which is on the bridge as well, and are never cut off.

    node1 ---+
    node2 ---+--- bridge --- clients          what is whole: the kernel's way
    etcd1 ---+
        node1 ~~~ [relay] ~~~> node2          what is spoilt, in one direction: lost, or late

A spoilt direction is a route into a TUN device, whose packets the relay here throws away, or gives to
the other place after a while. That needs nothing of tc, whose netem not every kernel has. Root is
needed, and ip (iproute2); where that is not given, make() says why.
"""
import fcntl
import heapq
import itertools
import os
import random
import select
import socket
import struct
import subprocess
import threading
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 1, 0x1000
PACKET_MAX = 65536
WAITING_MAX = 10000   # packets on their way; what comes above that is lost, as on any line
DROP_TABLE, NOWHERE = 7, 253  # a routing table, and its gateway, which does not exist
NAMES = range(1, 250)  # of networks on one machine at once


def ip(*commands, inside=None):
    """Some commands of ip, in the namespace `inside`."""
    where = ["-n", inside] if inside else []
    r = subprocess.run(["ip", *where, "-batch", "-"], input="\n".join(commands) + "\n",
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if r.returncode != 0:
        raise OSError("ip: %s (of: %s)" % (r.stdout.strip(), "; ".join(commands)))


def make(nodes=3, members=3):
    """(a Net for so many nodes and members of etcd, None), or (None, why not)."""
    try:
        return Net(nodes, members), None
    except OSError as e:
        return None, str(e)


def process_namespace():
    return os.stat("/proc/self/ns/pid").st_ino


def clear_left():
    """What a test left that was killed: its bridge says whose it was. A test in a tree of
    tests/debian has other process ids, but the same network."""
    for name in os.listdir("/sys/class/net"):
        try:
            with open("/sys/class/net/%s/ifalias" % name) as f:
                owner = f.read().split()
        except OSError:
            continue
        if owner[:1] == ["tidemark-test-%d" % process_namespace()] and \
                not os.path.exists("/proc/" + owner[1]):
            remove(name)


def remove(name):
    spaces = [n for n in os.listdir("/run/netns") if n.startswith(name + "-")]
    for command in ["netns del " + n for n in spaces] + ["link del " + name]:
        try:
            ip(command)
        except OSError:
            pass  # another test does the same


class Net:
    def __init__(self, nodes, members):
        clear_left()
        self.name = None
        self.addresses = {}
        self.spoilt = set()
        self.blocked = []  # (place, rule)
        self.relay = Relay()
        try:
            self.take_name()
            for i in range(1, members + 1):
                self.add_place("etcd%d" % i, 200 + i)
            for i in range(1, nodes + 1):
                self.add_node(i)
        except OSError:
            self.end()
            raise
        self.relay.start()

    def take_name(self):
        """A bridge can be made once, so a name and its addresses are nobody else's."""
        why = None
        for i in random.sample(NAMES, 20):
            try:
                # Without an address of its own, a bridge changes it when ports come and go.
                ip("link add tmnet%d address 02:00:00:00:%02x:fe type bridge" % (i, i))
            except OSError as e:
                why = e
                continue
            self.name, self.prefix = "tmnet%d" % i, "10.213.%d" % i
            ip("link set %s alias \"tidemark-test-%d %d\""
               % (self.name, process_namespace(), os.getpid()),
               "addr add %s.254/24 dev %s" % (self.prefix, self.name),
               "link set %s up" % self.name)
            return
        raise why

    def space(self, place):
        return "%s-%s" % (self.name, place)

    def add_node(self, node):
        if "node%d" % node not in self.addresses:  # an add that has failed leaves its place
            self.add_place("node%d" % node, node)

    def add_place(self, place, number):
        """The namespace with its link to the bridge, and its way to the relay."""
        space = self.space(place)
        link, tun = "tm%sv%d" % (self.name[5:], number), "tm%st%d" % (self.name[5:], number)
        ip("netns add " + space)
        # What comes from the relay comes another way than the answer goes.
        subprocess.run(["nsenter", "--net=/run/netns/" + space, "sh", "-c",
                        "for i in all default; do echo 0 >/proc/sys/net/ipv4/conf/$i/rp_filter;"
                        "done"], check=True)
        fd = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", tun.encode(), IFF_TUN | IFF_NO_PI))
        ip("link add %s type veth peer name eth0 netns %s" % (link, space),
           "link set %s master %s up" % (link, self.name),
           "link set %s netns %s" % (tun, space))
        self.addresses[place], self.relay.ends[number] = number, fd
        ip("link set lo up", "addr add %s.%d/24 dev eth0" % (self.prefix, number),
           "link set eth0 up", "link set %s name spoilt" % tun, "link set spoilt up",
           inside=space)

    # ---- to break it

    def spoil(self, source, target, loss=1.0, delay=0.0, jitter=0.0, largest=PACKET_MAX):
        """From now on packets from one place to the other are lost with this probability, and come
        so many seconds late, plus up to `jitter`; in their order. Those above `largest` bytes are
        always lost."""
        a, b = self.addresses[source], self.addresses[target]
        self.relay.rules[a, b] = (loss, delay, jitter, largest)
        self.spoilt.add((source, target))
        ip("route replace %s.%d/32 dev spoilt src %s.%d" % (self.prefix, b, self.prefix, a),
           inside=self.space(source))

    def cut(self, some, others, both=True):
        for a, b in itertools.product(some, others):
            if a != b:
                self.spoil(a, b)
                if both:
                    self.spoil(b, a)

    def drop_large(self, one, other, largest=1400):
        """Silently drops larger packets in both directions, as a path with a wrong MTU does."""
        self.spoil(one, other, loss=0.0, largest=largest)
        self.spoil(other, one, loss=0.0, largest=largest)

    def block_port(self, source, target, port):
        """Silently drops what one place sends to a TCP port of the other, as a firewall does."""
        rule = "to %s.%d ipproto %d dport %d table %d" % (  # "tcp" would need /etc/protocols
            self.prefix, self.addresses[target], socket.IPPROTO_TCP, port, DROP_TABLE)
        ip("route replace %s.0/24 via %s.%d table %d" % (
            self.prefix, self.prefix, NOWHERE, DROP_TABLE),
           "neigh replace %s.%d lladdr 02:00:00:00:00:01 dev eth0" % (self.prefix, NOWHERE),
           "rule add " + rule, inside=self.space(source))
        self.blocked.append((source, rule))

    def mend(self):
        """Everything is whole again."""
        while self.blocked:
            source, rule = self.blocked.pop()
            ip("rule del " + rule, inside=self.space(source))
        for source, target in self.spoilt:
            ip("route del %s.%d/32 dev spoilt" % (self.prefix, self.addresses[target]),
               inside=self.space(source))
        self.spoilt.clear()
        self.relay.rules.clear()

    def end(self):
        self.relay.end()
        if self.name:
            remove(self.name)


class Relay(threading.Thread):
    """Carries what goes a spoilt way, after its delay."""

    def __init__(self):
        super().__init__(daemon=True)
        self.ends = {}         # number of a place -> its device
        self.rules = {}        # (from, to) -> (loss, delay, jitter, largest)
        self.waiting = []      # (when, count, to, packet), a heap
        self.last = {}         # (from, to) -> when its last packet leaves
        self.count = itertools.count()
        self.ending = False

    def end(self):
        self.ending = True
        if self.is_alive():
            self.join()
        for fd in self.ends.values():
            os.close(fd)

    def run(self):
        while not self.ending:
            fds = list(self.ends.values())
            wait = self.waiting[0][0] - time.monotonic() if self.waiting else 0.2
            for fd in select.select(fds, [], [], min(max(wait, 0), 0.2))[0]:
                self.take(fd)
            while self.waiting and self.waiting[0][0] <= time.monotonic():
                _, _, to, packet = heapq.heappop(self.waiting)
                self.give(to, packet)

    def take(self, fd):
        try:
            packet = os.read(fd, PACKET_MAX)
        except BlockingIOError:
            return
        if len(packet) < 20 or packet[0] >> 4 != 4:
            return  # IPv6 looks for its neighbours
        way = packet[15], packet[19]
        loss, delay, jitter, largest = self.rules.get(way, (0.0, 0.0, 0.0, PACKET_MAX))
        if random.random() < loss or len(packet) > largest or len(self.waiting) >= WAITING_MAX:
            return
        when = time.monotonic() + delay + random.uniform(0, jitter)
        when = self.last[way] = max(when, self.last.get(way, 0))
        heapq.heappush(self.waiting, (when, next(self.count), way[1], packet))

    def give(self, to, packet):
        try:
            os.write(self.ends[to], packet)
        except (OSError, KeyError):
            pass  # its queue is full, or nobody is there
