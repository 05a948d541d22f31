"""Checks the servers' logs: a warning or an error needs a recent fault that justifies it."""
import datetime
import re
import time

from faults import FAMILIES
from lib.faults import CRASH
from lib.server import is_sanitized
from tally import require

KILLS = FAMILIES["kill"] + ["kill-all", "restart-all", "pause-etcd"]  # which also kills a node
NODE_ABSENT = KILLS + FAMILIES["pause"] + FAMILIES["network"] + ["upgrade-node"] + FAMILIES["slow"]
ETCD_ABSENT = FAMILIES["etcd"] + FAMILIES["network"] + ["kill-machine", "pause", "starve"]
STORE = FAMILIES["store"] + ["pause", "pause-standby", "starve"]  # A pause outlasts requests.
BAD_LINK = "the link to a peer is bad"

# The beginning of a message, and the faults that justify it.
JUSTIFIED = {
    "peer unreachable: no heartbeats": NODE_ABSENT + ["add-node"],  # joined, but not started
    "messages to a peer do not arrive": FAMILIES["network"],
    "a cluster port of a peer is unreachable": ["lossy", "drop-large"],  # Heartbeats arrive.
    # Several cuts of one node in a row are a flapping link.
    BAD_LINK: [name for name in FAMILIES["network"] if name != "cut-etcd"],
    "this node is slow": FAMILIES["slow"],
    "snapshot transfer incomplete": NODE_ABSENT,
    "replica is outdated, and must rejoin": NODE_ABSENT,
    "waiting for another in-sync replica": KILLS,
    # An outage can lose an entry, and a removed node is cut off too (docs/security.md).
    "the audit log may lack an entry": NODE_ABSENT + ETCD_ABSENT + ["remove-node"],
    "a push service did not accept a message": FAMILIES["pause"] + ["starve"],
    "no answer from an LDAP server": FAMILIES["pause"] + ["starve"],
    "etcd is unreachable": ETCD_ABSENT,
    "an etcd member does not answer": ETCD_ABSENT,
    "the object store does not answer": STORE,
    "cannot read a cold body": STORE,
    "cannot write a cold heartbeat": STORE + NODE_ABSENT,  # Its partition is unavailable.
    "cold round failed": STORE + NODE_ABSENT,
    "check the lifecycle rules of the object store": STORE,  # They cannot be read.
    "packing is paused": STORE + NODE_ABSENT + ["add-node", "remove-node", "weigh"],
    "cannot follow the main site": NODE_ABSENT + ["cut-standby", "pause-standby"],
    "retained-log is exceeded; the standby": NODE_ABSENT + ["cut-standby", "pause-standby"],
    "retained-log is exceeded; an absent node": NODE_ABSENT,
}
AFTERMATH_SECONDS = 15  # A server may notice a fault only when a timeout ends.
VERDICT_SECONDS = 30  # A node that restarts in this time learns of a bad link from its other end.
# Under a sanitizer, a node's first TLS handshakes with etcd take about 0.1 s of CPU time. While the
# node recovers its partitions on a busy machine, they can exceed their limit of 1 s repeatedly.
# The log does not tell a handshake from a request, so any timeout passes until the node is ready.
START_BEGINS, START_ENDS = 'msg="listening" service=imap ', 'msg="ready"'
ETCD_TIMEOUT = re.compile(r'msg="etcd is unreachable;.*: Timeout was reached"$')
NEWCOMER = re.compile(r'the accounts and the LDAP directory disagree;.*" why=(\S+)$')
LINE = re.compile(r'ts=(\S+)Z level=(?:warn|error) msg="?(.*)')


class Logs:
    def __init__(self, site, faults, staff):
        self.site, self.faults, self.staff = site, faults, staff
        self.offsets = {}
        self.starting = set()  # names of servers

    def new_lines(self, path):
        with open(path, "rb") as f:
            f.seek(self.offsets.get(path, 0))
            text = f.read().rpartition(b"\n")[0]
            self.offsets[path] = self.offsets.get(path, 0) + len(text)
        return text.decode(errors="replace").splitlines()

    def is_justified(self, timestamp, message):
        if found := NEWCOMER.match(message):
            return found[1] in self.staff.reused
        at = datetime.datetime.fromisoformat(timestamp + "+00:00").timestamp()
        at += time.monotonic() - time.time()
        seconds = AFTERMATH_SECONDS + VERDICT_SECONDS * message.startswith(BAD_LINK)
        recent = self.faults.between(at - seconds, at)
        return any(message.startswith(text) and recent & set(names)
                   for text, names in JUSTIFIED.items())

    def is_slow_start(self, name, line):
        """Must see every line of a log, in order."""
        if START_BEGINS in line:
            self.starting.add(name)
        elif START_ENDS in line:
            self.starting.discard(name)
        return name in self.starting and is_sanitized() and ETCD_TIMEOUT.search(line)

    def check(self):
        bad = []
        for name, path in self.site.logs().items():
            for line in self.new_lines(path):
                if self.is_slow_start(name, line):
                    continue
                found = LINE.match(line)
                if CRASH.search(line) or found and not self.is_justified(*found.groups()):
                    bad.append("%s: %s" % (name, line))
        require(not bad, "no fault justifies %d lines: %s", len(bad), "\n".join(bad[:20]))
