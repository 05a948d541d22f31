"""etcds.py: real members of etcd (as ops/cluster has them), a proxy that holds answers back, and
the driver of the coordinator (etcd_driver)."""
import json
import os
import signal
import socket
import subprocess
import threading
import time
import uuid

from lib.ports import free_ports
from lib.waiting import let_time_pass
from tidemark import programs
from tidemark.cluster.etcds import Etcds

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
LIMIT = 60.0  # seconds; under ASan, on a busy machine


def driver_binary():
    return os.environ.get("ETCD_DRIVER") or os.path.join(ROOT, "build", "debug", "etcd_driver")


def etcdctl(*arguments, said=None):
    """Its output."""
    r = subprocess.run([programs.etcd("etcdctl"), *arguments], env={"ETCDCTL_API": "3"}, input=said,
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=120)
    assert r.returncode == 0, "%s: %s" % (arguments, r.stderr)
    return r.stdout.strip()


class Etcd:
    """`members` processes with everything in `folder`."""

    def __init__(self, folder, members=1, *arguments):
        self.folder, self.members = str(folder), members
        self.here = Etcds(self.folder)
        self.cluster = str(uuid.uuid4())
        self.setup(*arguments)
        for m in range(1, members + 1):
            self.start(m)
        self.ready()

    def setup(self, *arguments, token=None):
        self.base = free_ports(2 * self.members)[0]
        self.here.set_up(self.base, self.members, token or self.cluster, arguments)

    def start(self, member=1):
        self.here.start(member)

    def kill(self, member=1):
        self.here.kill(member)

    def kill_now(self, member=1):
        """Without waiting until it is gone; gone() does."""
        with open(os.path.join(self.folder, str(member), "pid")) as f:
            os.kill(int(f.read()), signal.SIGKILL)

    def gone(self, member=1):
        self.here.wait_gone(member)

    def stop(self, member=1):
        self.here.stop(member)

    def pause(self, member=1):
        self.here.pause(member)

    def resume(self, member=1):
        self.here.resume(member)

    def ready(self):
        for m in range(1, self.members + 1):
            self.here.ready(m)

    def url(self, member=1):
        return "https://127.0.0.1:%d" % self.port(member)

    def port(self, member=1):
        return self.base + 2 * (member - 1)

    def urls(self):
        return ",".join(self.url(m) for m in range(1, self.members + 1))

    def ctl(self, *arguments, said=None):
        return etcdctl("--endpoints", self.urls(), "--cacert", self.folder + "/ca.pem", "--cert",
                       self.folder + "/client.pem", "--key", self.folder + "/client.key",
                       *arguments, said=said)

    def status(self):
        """What each member says of itself, in their order."""
        return [s["Status"] for s in json.loads(self.ctl("endpoint", "status", "-w", "json"))]

    def revision(self):
        return max(s["header"]["revision"] for s in self.status())

    def leader(self):
        status = self.status()
        for m, s in enumerate(status, 1):
            if s["leader"] == s["header"]["member_id"]:
                return m
        raise AssertionError("no leader")

    def value(self, key):
        text = self.ctl("get", "--print-value-only", "/tidemark/%s/%s" % (self.cluster, key))
        return json.loads(text) if text else None

    def end(self):
        for m in range(1, self.members + 1):
            if self.here.process(m).runs():
                self.here.kill(m)


class Driver:
    """One node's coordinator."""

    def __init__(self, etcd, node=1, partitions=4, urls=None, boot=None, mark=None,
                 certificate="client", ca="ca", ran_as=None):
        self.boot = boot or uuid.uuid4().hex
        self.mark = mark or os.path.join(etcd.folder, "mark-%d-%s" % (node, uuid.uuid4().hex[:8]))
        self.told, self.changed = [], threading.Condition()

        def pem(name, kind):
            return os.path.join(etcd.folder, "%s.%s" % (name, kind))
        cert = ["-", "-"]
        if certificate:
            cert = [pem(certificate, "pem"), pem(certificate, "key")]
        self.process = subprocess.Popen(
            [driver_binary(), urls or etcd.urls(), pem(ca, "pem"), *cert, etcd.cluster,
             str(partitions), str(node), self.boot, self.mark, *([ran_as] if ran_as else [])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        for line in self.process.stdout:
            with self.changed:
                self.told.append(json.loads(line))
                self.changed.notify_all()

    def say(self, *words):
        self.process.stdin.write(" ".join(map(str, words)) + "\n")
        self.process.stdin.flush()

    def all(self, what, since=0, **fields):
        return [t for t in self.told[since:] if t["what"] == what and
                all(t.get(k) == v for k, v in fields.items())]

    def wait(self, what, limit=LIMIT, since=0, count=1, **fields):
        """The first one that was told from place `since` on (or the first `count` of them)."""
        end = time.monotonic() + limit
        with self.changed:
            while len(self.all(what, since, **fields)) < count:
                left = end - time.monotonic()
                assert left > 0, "%s %s was not told within %g s; the last: %s" % (
                    what, fields, limit, self.told[-5:])
                self.changed.wait(left)
            found = self.all(what, since, **fields)
        return found[0] if count == 1 else found[:count]

    def here(self):
        return len(self.told)

    def ask(self, *words, what=None, limit=LIMIT, **fields):
        """Say it; the first `what` that is told afterwards."""
        since = self.here()
        self.say(*words)
        return self.wait(what or words[0], limit=limit, since=since, **fields)

    def status(self):
        return self.ask("status")

    def signal(self, n):
        self.process.send_signal(n)

    def end(self):
        if self.process.poll() is None:
            try:
                self.process.communicate(timeout=20)
            except subprocess.TimeoutExpired:
                self.process.kill()
                raise
        errors = self.process.stderr.read() if not self.process.stderr.closed else ""
        return self.process.returncode, errors

    def kill(self):
        self.process.kill()
        self.process.wait()


def make_cluster(driver, partitions=4, nodes=(1, 2, 3)):
    """What `ops/cluster up` writes: meta, nodes, version 1 of each partition, led by node 1."""
    driver.say("meta", 0, partitions, 1, 1)
    for n in nodes:
        driver.say("node", 0, n, 0)
    for p in range(partitions):
        driver.say("create", p, 1, 1, "2,3")
    driver.wait("written", count=1 + len(nodes) + partitions)


class Proxy:
    """A TCP proxy in front of a member. `hold_answers`: what the server says is kept back;
    `hold_requests`: what the client says; `refuse`: no new connections, and the old ones end."""

    def __init__(self, port):
        self.target = port
        self.hold_answers = self.hold_requests = self.refuse = False
        self.delay = 0.0
        self.holds = threading.Event()  # something has come and is kept back
        self.refused = threading.Event()  # a new connection was closed
        self.socks = []
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = "https://127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            if self.refuse:
                client.close()
                self.refused.set()
                continue
            try:
                server = socket.create_connection(("127.0.0.1", self.target))
            except OSError:
                client.close()
                continue
            with self.lock:  # cut() may have run while this connection was being opened
                if self.refuse:
                    client.close()
                    server.close()
                    continue
                self.socks += [client, server]
            for args in ((client, server, "hold_requests"), (server, client, "hold_answers")):
                threading.Thread(target=self._pump, args=args, daemon=True).start()

    def _pump(self, source, to, held):
        try:
            while True:
                data = source.recv(65536)
                was_held = getattr(self, held)
                if was_held:
                    data += self._what_else(source)
                    self.holds.set()
                while getattr(self, held):
                    time.sleep(0.01)
                time.sleep(self.delay)
                if not data:
                    break
                to.sendall(data)
                if was_held:
                    let_time_pass(1, "what followed, such as a reset, is delayed as well")
        except OSError:
            pass
        for s in (source, to):
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    @staticmethod
    def _what_else(source):
        """A request comes in several pieces."""
        time.sleep(0.2)
        try:
            return source.recv(65536, socket.MSG_DONTWAIT)
        except BlockingIOError:
            return b""

    def cut(self):
        with self.lock:
            self.refuse = True
            socks, self.socks = self.socks, []
        for s in socks:
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def end(self):
        self.hold_answers = self.hold_requests = False
        self.cut()
        self.listener.close()
