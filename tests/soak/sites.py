"""The site under test: a cluster with all features, its standby, and the services around them.

To enable another feature, add its section in Site.sections().
"""
import contextlib
import json
import os
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
from pathlib import Path

from lib import compressed, nets, slowness
from lib.cold_stores import S3Mock
from lib.clusters import Cluster
from lib.ports import free_ports
from lib.push_service import PushService
from lib.server import ROOT, Server, binary, certificates, issue
from lib.slapd import BASE, SERVICE, Slapd
from lib.standbys import Link, Site as Standby

LAYOUTS = {"cluster": dict(nodes=3, most_nodes=5, etcd=1, min_insync=2),
           "witness": dict(nodes=2, most_nodes=3, etcd=3, min_insync=1)}
LAST_NODE = 50  # ids are never reused
PARTITIONS = 8
COLLECT_SECONDS = 10  # replaces the hours between sweeps, and until unused bodies are deleted
UPLOAD_SECONDS = COLLECT_SECONDS / 2  # So a failover can outlast the chunks of a large message.
# The listeners that ops/cluster does not configure.
LISTENERS = {"pop3s": "POP3S_LISTEN", "sieve": "MANAGESIEVE_LISTEN", "standby": "STANDBY_LISTEN",
             "sasl": "MTA_SASL", "lookup": "MTA_LOOKUP", "policy": "MTA_POLICY"}
# Small caches are full early, so that further growth is a leak.
MEMORY = {"pages": "2M", "block-cache": "4M"}
NEW_OPTIONS = "TIDEMARKD_LDAP_REREAD_INTERVAL=2s"  # which the last release lacks
COMMAND_LIMIT = 300


def yaml(sections):
    return "".join("%s: %s\n" % (name, json.dumps(value)) for name, value in sections.items())


class Node:
    """The addresses of one node."""

    def __init__(self, site, number):
        cluster = site.cluster
        self.id, self.host, self.admin = number, cluster.host(number), cluster.admin(number)
        self.ports = {name: cluster.port(number, name) for name in ("imap", "imaps", "lmtp")}
        self.ports.update(site.ports_of(number), jmap_tls=cluster.port(number, "jmaps"))
        self.imap_options = ["--insecure", "--server", "%s:%d" % (self.host, self.ports["imap"])]
        self.admin_options = ["--admin", "%s:%d" % (self.host, self.admin.port)]


class StandbyLink(Link):
    """Leads to one of the present nodes, because the standby's list of addresses is fixed."""

    def __init__(self, site, position):
        self.site, self.position = site, position
        super().__init__(None)

    def connect(self):
        nodes = self.site.nodes()
        node = nodes[self.position % len(nodes)]
        return socket.create_connection((node.host, node.ports["standby"]))


class Site(contextlib.ExitStack):
    def __init__(self, layout, say, release=None):
        """`release` is an older program, which each server runs until it is upgraded."""
        super().__init__()
        self.release, self.upgraded = release, set()
        self.layout, self.say = LAYOUTS[layout], say
        self.net = self.cluster = self.standby = None
        self.dir = tempfile.mkdtemp(prefix="tidemark-soak-")
        # Otherwise, each of the many commands may spend most of its time on compiling.
        os.environ["PYTHONPYCACHEPREFIX"] = os.path.join(self.dir, "bytecode")
        os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
        self.is_kept = True
        self.callback(self.remove)

    def start(self, loopback, mistake):
        env = {**compressed.OFTEN, **({"TIDEMARK_MISTAKE": mistake} if mistake else {})}
        if not loopback:
            self.net, why = nets.make(self.layout["nodes"])
            if not self.net:
                self.say("on loopback, so no link is cut: " + why)
        self.host = self.net.prefix + ".254" if self.net else "127.0.0.1"  # as the nodes see us
        self.first_port = free_ports(len(LISTENERS) * LAST_NODE)[0]
        self.start_services()
        self.launcher = self.write_launcher()
        self.cluster = Cluster(
            self.layout["nodes"], self.layout["etcd"], PARTITIONS, net=self.net, jmap=True,
            args="--collect-after %d" % COLLECT_SECONDS, program=self.launcher,
            last_node=LAST_NODE, env={"NODE_OPTIONS": yaml(self.sections()),
                                      "MIN_INSYNC": str(self.layout["min_insync"]),
                                      **slowness.environment(), **env})
        self.callback(self.end_cluster)
        self.start_standby()

    def start_services(self):
        self.certificate = shutil.copytree(certificates(), os.path.join(self.dir, "tls"))
        issue(self.certificate, "services", "subjectAltName=IP:" + self.host)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate + "/services.pem", self.certificate + "/services.key")
        self.store = self.enter_context(S3Mock(self.dir, tls, self.host))
        self.push = PushService(tls, self.host)
        self.callback(self.push.close)
        self.slapd = Slapd("IP:" + self.host, self.host)
        self.callback(self.slapd.remove)
        self.ldap_secret = Path(self.dir, "ldap.secret")
        self.ldap_secret.write_text("service\n")
        self.ldap_secret.chmod(0o600)

    def cold(self, **more):
        store = {**self.store.store, "ca": self.certificate + "/ca.pem"}
        keep = "3650d" if self.release else "40d"  # A round counts as a day.
        return {"stores": {"main": store}, "after": "1s", "keep": keep, "cache": "4M",
                "test": {"round": "6s", "min-age": "5s"}, **more}

    def sections(self):
        return {
            "auth": {"plaintext-on-loopback": True, "iterations": 4096},
            "users": {"create-accounts": True, "follow-userdb": True, "cache": "1s"},
            "ldap": {"servers": [self.slapd.url], "ca": self.certificate + "/ca.pem",
                     "base": BASE, "bind-dn": SERVICE, "password-file": str(self.ldap_secret)},
            "memory": MEMORY,
            "cold": self.cold(),
            "sieve": {"enabled": True},
            "push": {"enabled": True, "allow": [self.host], "ca": self.certificate + "/ca.pem"},
            "mta": {"networks": [self.host]},
            "quota": {"storage": "1G"},
            "accounts": {"folders": ["Trash"], "keep-trash": "30d"},
            "scrub": {"period": "120s"},
        }

    def ports_of(self, node):
        first = self.first_port + (node - 1) * len(LISTENERS)
        return {name: first + i for i, name in enumerate(LISTENERS)}

    def program_of(self, node):
        return binary() if not self.release or node in self.upgraded else self.release

    def write_launcher(self):
        """Returns a program that starts each node's binary with that node's listeners."""
        lines = ["#!/bin/sh", "program=" + shlex.quote(self.program_of(1)), 'case "$2" in']
        for node in range(1, LAST_NODE + 1):
            host = "%s.%d" % (self.net.prefix, node) if self.net else self.host
            lines.append("*/node%d/*) program=%s; export %s ;;" % (
                node, shlex.quote(self.program_of(node)), " ".join(
                    "TIDEMARKD_%s=%s:%d" % (LISTENERS[name], host, port)
                    for name, port in self.ports_of(node).items())))
        lines += ["esac", '[ "$program" = %s ] && export ' % shlex.quote(binary()) + NEW_OPTIONS,
                  'case "$2" in',
                  '*/node*/*.yaml) export TIDEMARKD_INSTALLATION_RECORD="$2.record" ;;']
        path = os.path.join(self.dir, "tidemarkd")
        with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT, 0o755), "w") as f:
            print(*lines, "esac", 'exec "$program" "$@"', sep="\n", file=f)
        os.rename(path + ".new", path)
        return path

    def install(self, *nodes):
        """They run the current binary from their next start."""
        self.upgraded.update(nodes)
        self.write_launcher()

    def start_standby(self):
        self.links = [StandbyLink(self, i) for i in range(self.layout["most_nodes"])]
        for link in self.links:
            self.callback(link.close)
        self.standby = Standby(PARTITIONS, folder=self.new_folder("standby"), program=self.release)
        self.callback(self.standby.remove)
        self.standby.env.pop("TIDEMARK_STANDBY_MILLISECONDS")
        self.standby.env.update(compressed.OFTEN)
        self.standby.extra += yaml({"memory": MEMORY, "cold": self.cold(),
                                    "installation-record": self.standby.path("installation")})
        self.standby.write_config()
        os.chmod(self.standby.data, 0o700)
        self.standby.join(self.nodes()[0].admin, self.links).start()

    def config_of(self, node):
        return os.path.join(self.cluster.dir, "node%d" % node, "tidemarkd.yaml")

    def new_folder(self, name):
        path = os.path.join(self.dir, name)
        shutil.rmtree(path, ignore_errors=True)
        os.mkdir(path)
        return path

    def nodes(self):
        found = []
        for number in self.cluster.ids():
            with contextlib.suppress(KeyError):  # Another thread has just removed it.
                found.append(Node(self, number))
        return found

    def clone(self, name):
        """Returns a server that only reads the object store. The caller provides its data."""
        server = Server(self.new_folder(name), loops=1,
                        extra=yaml({"cold": self.cold(**{"read-only": True}),
                                    "search": {"index": False}, "standby": {"listen": []}}))
        server.write_config()
        self.callback(server.remove)
        return server

    def on_machine_of(self, node):
        """Returns the words that precede a command."""
        if not self.net:
            return []
        return ["nsenter", "--net=/run/netns/" + self.net.space("node%d" % node.id), "--"]

    @contextlib.contextmanager
    def running(self, node, *words):
        """Starts an operator's command, on the machine of `node` unless that is None. Kills it at
        the end of the block."""
        inside, admin = (self.on_machine_of(node), node.admin_options) if node else ([], [])
        with subprocess.Popen([*inside, os.path.join(ROOT, "ops", "tidemark"), *words, *admin],
                              env=dict(os.environ, TIDEMARKD=binary()), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              start_new_session=True) as process:  # or its niceness starves it
            try:
                yield process
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)

    def command(self, node, *words):
        """Runs the command to its end, and returns its JSON."""
        with self.running(node, *words) as process:
            out, errors = process.communicate(timeout=COMMAND_LIMIT)
        assert process.returncode == 0, "tidemark %s ended with %d: %s" % (
            " ".join(words), process.returncode, errors[-1500:])
        return json.loads(out.splitlines()[-1])

    def logs(self):
        """Returns the path of each server's log by its name."""
        found = {"node %d" % n: os.path.join(self.cluster.dir, "node%d" % n, "log")
                 for n in sorted(self.cluster.nodes_ever)}
        return found | {"standby": self.standby.path("log")}

    def end_cluster(self):
        self.cluster.end(keep=self.is_kept)
        if self.is_kept:
            shutil.move(self.cluster.dir, os.path.join(self.dir, "cluster"))

    def remove(self):
        if self.is_kept:
            print("all of it is kept in " + self.dir)
        else:
            shutil.rmtree(self.dir)
