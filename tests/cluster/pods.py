"""pods.py: nodes as a StatefulSet runs them: one command, no configuration file, no root, host
names whose address changes, a mounted secret, and an etcd with its default settings.

All processes, and the test's thread, are in a network namespace that has only a loopback device.
"""
import contextlib
import ctypes
import os
import shutil
import subprocess

import pytest

from lib import imapc
from lib.clusters import ROOT
from lib.server import Admin, binary
from lib.waiting import wait_until
from tidemark import certificates, programs
from tidemark.etcd import Etcd

CLONE_NEWNET = 0x40000000
ETCD = "http://127.0.0.1:2379"
TOKEN = "t" * 40
DIES_WITH_US = ["setpriv", "--pdeathsig", "KILL"]
ENTER = ('mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch" /etc/nsswitch.conf && '
         'hostname "$1" && shift && exec unshare --user setpriv --pdeathsig KILL "$@"')


@contextlib.contextmanager
def private_network():
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        if libc.unshare(CLONE_NEWNET) != 0:
            pytest.skip("cannot create a network namespace")
        try:
            subprocess.run(["ip", "-batch", "-"], check=True, text=True,
                           input="link set lo up\naddress add 192.0.2.1/24 dev lo\n")
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


class Pods:
    def __init__(self, folder):
        self.folder, self.processes, self.hosts = folder, {}, {"etcd": "127.0.0.1"}
        self.etcd = Etcd([ETCD], "")
        self.partitions = 3
        self.token = str(folder / "token")
        (folder / "nsswitch").write_text("hosts: files\n")
        (folder / "..2026_01_01").mkdir()
        (folder / "..data").symlink_to("..2026_01_01")
        for name, text in ("key", "1 " + "ab" * 32), ("token", TOKEN):
            (folder / name).symlink_to("..data/" + name)
            (folder / name).write_text(text)
            (folder / name).chmod(0o644)
        certificates.make_missing(str(folder), ["192.0.2.%d" % n for n in range(10, 14)])
        for pod in range(4):
            self.set_host("mail-%d.mail" % pod, "192.0.2.%d" % (10 + pod))

    def set_host(self, name, *addresses):
        self.hosts[name] = " ".join(addresses)
        (self.folder / "hosts").write_text("".join(
            "%s %s\n" % (a, host) for host, each in self.hosts.items() for a in each.split()))

    def ip(self, pod):
        return self.hosts["mail-%d.mail" % pod]

    def volume(self, name):
        return self.folder / ("volume-%s" % name)

    def spawn(self, name, command, env):
        with open(self.folder / ("%s.log" % name), "ab") as log:
            self.processes[name] = subprocess.Popen(command, env=env, stdout=log, stderr=log)

    def start_etcd(self):
        self.spawn("etcd", [*DIES_WITH_US, programs.etcd("etcd"), "--data-dir", self.volume("etcd"),
                            "--listen-client-urls", ETCD, "--advertise-client-urls", ETCD], {})
        wait_until(self.etcd.is_there, step=0.1)

    def start(self, *pods, env=(), arguments=(), **options):
        """The pods differ only in their volume and their IP address."""
        for pod in pods:
            ip = self.ip(pod)
            values = dict(
                data=self.volume(pod), loops=1, partitions=self.partitions, imap_listen="[]",
                imaps_listen=ip + ":1993", lmtp_listen="[]", admin_listen=ip + ":1080",
                admin_tls=ip + ":1443", tls_certificates="{certificate: %s, key: %s}" % (
                    self.folder / "server.pem", self.folder / "server.key"),
                admin_token_file=self.token, cluster_bind=ip, cluster_key=self.folder / "key",
                cluster_etcd="http://etcd:2379", cluster_etcd_plain_http="true",
                cluster_initial_peers="mail-2.mail, mail-0.mail, mail-1.mail")
            variables = {"TIDEMARKD_" + k.upper(): str(v) for k, v in (values | options).items()}
            self.spawn(pod, ["unshare", "--mount", "--uts", "sh", "-c", ENTER, self.folder,
                             "mail-%d" % pod, binary(), *arguments],
                       {**os.environ, **variables, **dict(env)})

    def kill(self, *names):
        for name in names:
            self.processes[name].kill()
        for name in names:
            self.processes[name].wait()

    def stop(self, pod):
        self.processes[pod].terminate()
        assert self.processes[pod].wait(120) == 0

    def empty(self, *names):
        """Kills the processes, and keeps their volumes for put_back()."""
        self.kill(*names)
        for name in names:
            self.volume(name).rename(self.volume("%s-old" % name))

    def put_back(self, *names):
        self.kill(*names)
        for name in names:
            shutil.rmtree(self.volume(name))
            self.volume("%s-old" % name).rename(self.volume(name))

    def log(self, pod):
        return (self.folder / ("%s.log" % pod)).read_text(errors="replace")

    def wait_log(self, pod, text):
        wait_until(lambda: text in self.log(pod) or self.processes[pod].poll() is not None)
        assert text in self.log(pod)

    def admin(self, pod):
        return Admin(self.ip(pod), 1080, self.token)

    def view(self, pod):
        assert self.processes[pod].poll() is None
        try:
            return self.admin(pod).checked("GET", "/cluster")
        except (OSError, AssertionError):
            return {}

    def nodes(self, pod):
        return {n["id"]: n for n in self.view(pod).get("nodes", []) if n["state"] != "removed"}

    def wait_whole(self, *ids):
        """Waits until these are the only nodes, and every running pod is ready."""
        copies = min(len(ids), 3)

        def is_whole(pod):
            nodes = self.nodes(pod)
            return (set(nodes) == set(ids) and self.view(pod).get("ready")
                    and sum(n["holds"] for n in nodes.values()) == self.partitions * copies)
        pods = [pod for pod, p in self.processes.items() if pod != "etcd" and p.returncode is None]
        wait_until(lambda: all(map(is_whole, pods)), 120 + 2 * self.partitions, step=0.2)

    def imap(self, pod):
        c = imapc.Client(self.ip(pod), 1993, tls=imapc.insecure_tls())
        c.login("ann", "a long password")
        return c

    def node_command(self, pod, *words):
        return subprocess.run(["unshare", "--user", ROOT + "/ops/node", *words, "--admin",
                               "https://%s:1443" % self.ip(pod), "--token", self.token],
                              env={**os.environ, "SSL_CERT_FILE": str(self.folder / "ca.pem")},
                              capture_output=True, text=True, timeout=240)

    def end(self):
        self.kill(*self.processes)
        logs = {pod: self.log(pod) for pod in self.processes if pod != "etcd"}
        for pod, log in logs.items():
            print("---- pod %d\n%s" % (pod, log[-3000:]))
        shutil.rmtree(self.folder)
        assert not any(word in log for log in logs.values()
                       for word in ("Sanitizer", "runtime error", "Assertion"))
