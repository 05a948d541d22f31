"""standbys.py: a standby, a slow link that breaks, and clients that record their changes."""
import contextlib
import json
import os
import random
import socket
import struct
import subprocess
import threading
import time

from lib import imapc
from lib.bitflips import random_mail
from lib.imapc import Lit
from lib.server import ROOT, Server, binary
from lib.waiting import wait_until

LISTEN = 'standby: {listen: "127.0.0.1:0"}\n'
SHORT_RETENTION = {"TIDEMARK_STANDBY_MILLISECONDS": "2000"}
USERS = ("ann", "bob", "eve", "joe")
PASSWORD = "plum-tree-42x"


class Link:
    """Forwards connections to a port on loopback, which `find_port` returns."""

    def __init__(self, find_port):
        self.find_port = find_port
        self.delay = 0.0                # seconds, for each piece
        self.breaks_after = None        # the most bytes that a connection carries
        self.allowance = float("inf")   # bytes until the link goes down
        self.breaks = 0
        self.before_piece = lambda: None
        self.breaks_at = lambda piece: False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],),
                                 daemon=True).start()

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.find_port()))

    def serve(self, near):
        with contextlib.suppress(OSError), near, self.connect() as far:
            back = threading.Thread(target=self.pump, args=(far, near), daemon=True)
            back.start()
            self.pump(near, far)
            back.join()

    def pump(self, source, target):
        carried, share = 0, random.random()
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and self.allowance > 0:
                carried += len(data)
                self.allowance -= len(data)
                if self.breaks_after and carried > self.breaks_after * share:
                    self.breaks += 1
                    break
                time.sleep(self.delay)
                self.before_piece()
                if self.breaks_at(data):
                    break
                target.sendall(data)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def standby_port(log_lines):
    """Returns the port that a node has opened last."""
    for line in reversed(log_lines):
        if "service=standby" in line:
            return int(line.rpartition("port=")[2].split()[0])
    raise ConnectionRefusedError


def recorded_epochs(data, partitions):
    """Returns the epochs of a standby's point. A partition without changes has the epoch 0."""
    assert partitions < 16
    field = b"\x92\x26" + bytes([8 * partitions])  # the tag and length of SyncPoint.epochs
    with open(os.path.join(data, "standby-point"), "rb") as f:
        state = f.read()
    return struct.unpack_from("<%dQ" % partitions, state, state.index(field) + len(field))


def run_command(admin, script, *words):
    return subprocess.run([os.path.join(ROOT, "ops", script), *words, "--admin",
                           "%s:%d" % (admin.host, admin.port)], capture_output=True, text=True,
                          env=dict(os.environ, TIDEMARKD=binary()), timeout=300)


class Site(Server):
    """A server that can be a main site or a standby."""

    def __init__(self, partitions=4, env=None, **more):
        super().__init__(extra=LISTEN + "partitions: %d\n" % partitions,
                         env=SHORT_RETENTION | (env or {}), **more)
        self.write_config()

    def act(self, action, stdin="", **env):
        return subprocess.run(self.command() + ["--standby", action], input=stdin, text=True,
                              capture_output=True, env=self.env | env, timeout=300)

    def succeed(self, action, stdin="", **env):
        done = self.act(action, stdin, **env)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def refuses(self, action, why, stdin=""):
        done = self.act(action, stdin)
        assert done.returncode == 1 and why in done.stderr and not done.stdout, done

    def join(self, admin, links):
        key = admin.checked("POST", "/standby")["key"]
        self.token = ",".join(link.address for link in links) + "/" + key
        self.succeed("join", self.token)
        return self

    def status(self):
        return self.admin.checked("GET", "/standby")

    def wait_synced(self):
        now_ms = time.time() * 1000
        wait_until(lambda: (self.status()["synced_ms"] or 0) > now_ms, step=0.1)

    def connect(self, name, password=PASSWORD):
        c = imapc.Client(self.host, self.ports["imap"])
        c.login(name, password)
        return c


def add_users(admin, connect):
    """Each may move messages into the INBOX of the next."""
    for name in USERS:
        admin.add(name, PASSWORD)
    for i, name in enumerate(USERS):
        with connect(name) as c:
            c.okay("SETACL INBOX %s lrswite" % USERS[i - 1])


def inboxes(connect):
    """Returns {name: (UIDVALIDITY, {UID: message})}."""
    found = {}
    for name in USERS:
        with connect(name) as c:
            validity = c.okay("EXAMINE INBOX").codes()["UIDVALIDITY"]
            fetched = c.okay("UID FETCH 1:* (BODY.PEEK[])").by_uid()
            found[name] = validity, {uid: items["BODY[]"] for uid, items in fetched.items()}
    return found


def messages(connect):
    return [m for _, by_uid in inboxes(connect).values() for m in by_uid.values()]


class Traffic:
    """All users append messages, and move their oldest to the next user, until the site fails."""

    def __init__(self, connect):
        self.acknowledged = {}  # message -> unix milliseconds
        self.moves = 0
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(connect(USERS[i - 1]), name),
                                         daemon=True) for i, name in enumerate(USERS)]
        for thread in self.threads:
            thread.start()

    def work(self, c, neighbor):
        with contextlib.suppress(OSError, AssertionError), c:
            c.select()
            while not self.is_over.wait(0.02 + len(self.acknowledged) / 1000):
                message = random_mail(random, random.choice([1000] * 15 + [150000]))
                c.okay("APPEND INBOX ", Lit(message, plus=True))
                self.acknowledged[message] = time.time() * 1000
                c.okay('MOVE 1 "Other Users/%s/INBOX"' % neighbor)
                self.moves += 1

    def advance(self, moves=20):
        target = self.moves + moves
        wait_until(lambda: self.moves >= target)

    def stop(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def assert_kept(self, connect, before_ms=float("inf")):
        """Each message exists exactly once, as soon as the interrupted moves have ended."""
        self.stop()
        expected = {m for m, at in self.acknowledged.items() if at < before_ms}
        assert expected

        def is_kept():
            found = messages(connect)
            return len(found) == len(set(found)) and expected <= set(found)
        wait_until(is_kept, step=0.5)
