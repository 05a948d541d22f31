"""outage_site.py: a cluster whose first node has every listener, for the table of outages."""
import base64
import contextlib
import json
import os
import random

from lib import clusters, imapc
from lib.http_users import Service
from lib.machines import network_of
from lib.ports import free_ports

ASKED = 1  # the node to which all clients connect
HOST = "127.0.0.1"
DOMAIN = "example.org"
MAIL = b"From: ann@example.net\r\nSubject: Tides\r\n\r\n" + base64.encodebytes(
    random.Random(1).randbytes(6000)).replace(b"\n", b"\r\n")


class Site:
    """`ports` maps the options in `listeners` to their ports. With `has_userdb`, an external
    service checks all passwords. `asked_env` has more variables for the node ASKED. The other
    arguments are those of Cluster."""

    def __init__(self, listeners, has_userdb=False, asked_env=(), **options):
        self.users = Service() if has_userdb else None
        self.ports = dict(zip(listeners, free_ports(len(listeners))))
        self.names = self.mails = 0
        self.cluster = clusters.Cluster(partitions=6, **options)
        try:
            self.ports.update({option: self.cluster.port(ASKED, option.partition(".")[0])
                               for option in ("imap.listen", "imaps.listen", "lmtp.listen",
                                              "admin.listen")})
            self.configure()
            self.cluster.env.update(asked_env)
            self.cluster.restart(ASKED)
            self.cluster.wait_spread()
            self.admin = self.cluster.admin(ASKED)
            self.admin.checked("POST", "/domains", {"name": DOMAIN})
            self.standby_key = bytes.fromhex(self.admin.checked("POST", "/standby")["key"])
            with open(os.path.join(self.cluster.data(ASKED), "admin-token")) as f:
                self.token = f.read().strip()
        except BaseException:
            self.close()
            raise

    def configure(self):
        sections = {"sieve": {"enabled": True}, "sending": {"limit-smtp": True},
                    "sharing": {"anyone": "everybody"}}
        if self.users:
            sections["users"] = {"url": self.users.url}
        for option, port in self.ports.items():
            section, _, key = option.partition(".")
            sections.setdefault(section, {})[key] = "%s:%d" % (HOST, port)
        if self.cluster.net:  # ops/cluster connects from outside the node's namespace.
            sections["admin"]["listen"] = "0.0.0.0:%d" % self.ports["admin.listen"]
        path = os.path.join(self.cluster.dir, "node%d" % ASKED, "tidemarkd.yaml")
        with open(path) as f:
            lines = [line for line in f if line.partition(":")[0] not in sections]
        with open(path, "w") as f:
            f.writelines(lines + ["%s: %s\n" % (name, json.dumps(section))
                                  for name, section in sections.items()])

    def on_loopback(self):
        """In this context, and in threads that start in it, HOST is the loopback address of the
        node ASKED. Several listeners accept no other clients."""
        if not self.cluster.net:
            return contextlib.nullcontext()
        return network_of(self.cluster.nodes[ASKED]["pid"])

    def account(self, leader):
        """Returns a new account without mail, in a partition that this node leads."""
        while True:
            self.names += 1
            a = clusters.Account("u%d@%s" % (self.names, DOMAIN), "plum-tree-42x", leader)
            if self.admin.checked("GET", "/cluster/owner/" + a.name)["leader"] == leader:
                break
        if self.users:
            self.users.passwords[a.name] = a.password
        self.admin.add(a.name, None if self.users else a.password)
        return a

    def add_mail(self, account):
        with imapc.Client(HOST, self.ports["imap.listen"]) as c:
            c.login(account.name, account.password)
            c.okay("APPEND INBOX ", imapc.Lit(MAIL))
        self.mails += 1

    def close(self):
        self.cluster.end()
        if self.users:
            self.users.close()
