"""Machines on which a cluster is set up with the commands of an operator."""
import json
import os
import time

from lib import imapc, machines
from lib.clusters import ROOT
from lib.server import binary

PATH = ROOT + "/ops:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
SETTLE_LIMIT = 120.0
SH_LIMIT = 300.0  # seconds; one call of ops/node


def program():
    """Not the one with ASan, if there is a choice: the unit's hardening is tested, too, and that
    leaves ASan hardly anything to work with."""
    debug = os.path.join(ROOT, "build", "debug", "tidemarkd")
    return debug if os.path.exists(debug) else binary()


class Site:
    """Machines with this directory on each, and ops/tidemark to handle them."""

    def __init__(self, count, init):
        self.machines = machines.Machines(count, init, [ROOT, os.path.dirname(program())])
        self.clients = []

    def sh(self, number, command, fails=False, limit=SH_LIMIT):
        """What a login on the machine says to a line of shell; both streams."""
        r = self.machines[number].try_run(["bash", "-c", command], cwd=ROOT, limit=limit,
                                          env={"TIDEMARKD": program(), "PATH": PATH,
                                               "ETCD_BIN": ROOT + "/build/etcd/usr/bin"})
        assert (r.returncode != 0) == fails, "%s on machine %d: %s\n%s" % (
            command, number, r.stdout[-3000:], self.journal(number))
        return r.stdout

    def journal(self, number):
        return self.machines[number].try_run(
            ["sh", "-c", "journalctl -q --no-pager -n 40; "
             "tail -n 20 /root/mail.log /var/log/tidemark/*"]).stdout

    def status(self, number):
        return json.loads(self.sh(number, "ops/node status --quiet").splitlines()[-1])

    def wait_healthy(self, number, nodes, limit=SETTLE_LIMIT):
        """All of them, with all copies that there may be."""
        end = time.monotonic() + limit
        while True:
            s = self.status(number)
            if s["healthy"] and {n["id"] for n in s["nodes"]} == set(nodes):
                return s
            assert time.monotonic() < end, (s["why"], s["nodes"], s["etcd"])
            time.sleep(0.5)

    def outside(self):
        return machines.network_of(self.machines.network)

    def connect(self, number, name="joe", password="plum-tree-42x"):
        """As a mail program does: TLS, from elsewhere."""
        with self.outside():
            c = imapc.Client(self.machines[number].address, 993, tls=imapc.insecure_tls(),
                             timeout=60)
        self.clients.append(c)
        c.login(name, password)
        return c

    def end(self):
        for c in self.clients:
            c.close()
        self.machines.end()


def wait_for_metric(site, number, line):
    site.sh(number, "timeout 60 sh -c 'until curl -s localhost:1080/metrics | grep -x \"%s\"; do "
            "sleep 0.5; done'" % line)


def token_said(site, number, running):
    """What a command that goes on meanwhile has written to /root/said."""
    end = time.monotonic() + SH_LIMIT
    while True:
        said = site.machines[number].try_run(["cat", "/root/said"]).stdout
        if '{"tokens":["' in said:
            return json.loads(said)["tokens"][0]
        assert not running.done() and time.monotonic() < end, running.result()
        time.sleep(0.2)
