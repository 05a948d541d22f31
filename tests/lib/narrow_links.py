"""narrow_links.py: limits what each node of a nets.Net receives from its peers, and puts mail
through those links. Clients and etcd are not limited. It needs tc, and a kernel with htb."""
import collections
import concurrent.futures
import os
import subprocess
import time

from lib import nets
from lib.imapc import Closed, Lit
from lib.mails import simple_mail

COMMAND_LIMIT = 240.0  # seconds

Cost = collections.namedtuple("Cost", "bytes_per_byte seconds refusals swaps")


def narrow(net, mbit, congestion_control="cubic"):
    """All lanes share one queue, which CUBIC fills. Connections that exist already keep the
    machine's congestion control. Raises OSError if this machine cannot limit a link."""
    for place, number in net.addresses.items():
        if not place.startswith("node"):
            continue
        device = "dev tm%sv%d" % (net.name[5:], number)
        commands = [
            "qdisc add %s root handle 1: htb" % device,
            "class add %s parent 1: classid 1:1 htb rate %dmbit quantum 60000" % (device, mbit),
            "filter add %s parent 1: protocol ip u32 match ip src %s.0/25 flowid 1:1"
            % (device, net.prefix)]
        r = subprocess.run(["tc", "-batch", "-"], input="\n".join(commands) + "\n", text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if r.returncode != 0:
            raise OSError("tc: " + r.stdout.strip())
        nets.ip("route replace %s.0/24 dev eth0 congctl %s" % (net.prefix, congestion_control),
                inside=net.space(place))


def random_mail(size):
    return simple_mail(subject="large", body="".join(
        os.urandom(496).hex() + "\r\n" for _ in range(size // 994)))


def sent_bytes(cluster):
    return sum(value for n in cluster.ids() for name, value in cluster.admin(n).metrics().items()
               if name.startswith("tidemark_peer_sent_bytes_total") and "heartbeat" not in name)


def versions(cluster):
    return sum(p["version"] for p in cluster.status()["partitions"])


def connect_everywhere(cluster, accounts, count):
    """Returns `count` clients, spread evenly over the accounts and over the nodes."""
    nodes = cluster.ids()
    clients = [cluster.connect(nodes[i % len(nodes)], accounts[i // len(nodes) % len(accounts)],
                               select="INBOX") for i in range(count)]
    for c in clients:
        c.timeout = COMMAND_LIMIT
    return clients


def cost_of(cluster, clients, size, command):
    """Runs command(client) on all clients concurrently. Each call moves `size` bytes of mail, and
    returns whether it succeeded."""
    def succeeds(c):
        try:
            return command(c)
        except Closed:
            return False
    bytes_before, versions_before, start = sent_bytes(cluster), versions(cluster), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        results = list(pool.map(succeeds, clients))
    seconds = time.monotonic() - start
    return Cost((sent_bytes(cluster) - bytes_before) / (size * len(clients)), seconds,
                results.count(False), versions(cluster) - versions_before)


def append_all(cluster, clients, mail, count=1):
    return cost_of(cluster, clients, count * len(mail), lambda c: all(
        [c.cmd("APPEND INBOX ", Lit(mail, plus=True)).ok for _ in range(count)]))


def fetch_all(cluster, clients, mail):
    """Each client fetches the first message of its INBOX, which must be `mail`."""
    def fetch(c):
        result = c.cmd("UID FETCH 1 BODY.PEEK[]")
        return result.ok and [f["BODY[]"] for _, f in result.fetches() if "BODY[]" in f] == [mail]
    return cost_of(cluster, clients, len(mail), fetch)
