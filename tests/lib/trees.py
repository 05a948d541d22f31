"""trees.py: fresh systems of each Debian release, and machines that boot them."""
import contextlib
import functools
import os
import re
import select
import shutil
import socket
import subprocess
import threading
import urllib.parse

from lib import machines
from lib.server import ROOT

RELEASES = ("bookworm", "trixie")
CHECKOUT = "srv/tidemark"  # in a tree
SWITCH = "10.0.0.254"


def run(release, *command):
    """Runs a command in the release's copy of this checkout, and returns its stdout."""
    r = subprocess.run([os.path.join(ROOT, "tests/debian/tree"), release, *command], text=True,
                       stdin=subprocess.DEVNULL, capture_output=True)
    assert r.returncode == 0, r.stdout[-3000:] + r.stderr[-6000:]
    return r.stdout


def run_tests(release, *options):
    """Runs ops/test there. Its passed and skipped tests become part of this run's results."""
    last = run(release, "ops/test", *options).splitlines()[-1]
    assert re.fullmatch(r"[1-9]\d* passed, 0 failed", last)
    if folder := os.environ.get("TEST_INNER"):
        os.makedirs(folder, exist_ok=True)
        shutil.copy(in_checkout(release, "build/test/tally.json"),
                    os.path.join(folder, release + ".json"))


def fresh(release):
    """Returns the root directory of the unchanged system."""
    run(release)
    return os.path.join(ROOT, "build/debian", release)


def in_checkout(release, path):
    return os.path.join(ROOT, "build/debian", release + "-build", CHECKOUT, path)


@functools.cache
def package(release):
    """Builds the package on that release, and returns its path on this machine."""
    name = os.path.basename(run(release, "ops/package").splitlines()[-1])
    return in_checkout(release, "build/" + name)


def mirror_of(release):
    """Returns the host and port that the system's apt connects to: its proxy or its mirror."""
    with open(os.path.join(fresh(release), "etc/apt/sources.list")) as f:
        mirror = f.read().split()[1]
    proxy = subprocess.run(["apt-config", "dump", "--format", "%v", "Acquire::http::Proxy"],
                           capture_output=True, text=True).stdout or os.environ.get("http_proxy")
    url = urllib.parse.urlsplit(proxy or mirror)
    return url.hostname, url.port or 80


def forward(client, mirror):
    with contextlib.suppress(OSError), client, socket.create_connection(mirror) as server:
        while True:
            source = select.select([client, server], [], [])[0][0]
            data = source.recv(1 << 16)
            if not data:
                return
            (server if source is client else client).sendall(data)


class Systems:
    """Machines with systemd, one for each given release. Their apt reaches the mirror through a
    relay; they have no other connection to the outside."""

    def __init__(self, *releases):
        self.machines = machines.Machines(len(releases), disks=[fresh(r) for r in releases])
        with machines.network_of(self.machines.network):
            self.relay = socket.create_server((SWITCH, 3128))
        threading.Thread(target=self.serve, args=(mirror_of(releases[0]),), daemon=True).start()
        for number in range(1, len(releases) + 1):
            self.sh(number, "rm /usr/sbin/policy-rc.d; echo 'Acquire::http::Proxy "
                    "\"http://%s:3128\";' >/etc/apt/apt.conf.d/99relay" % SWITCH)

    def serve(self, mirror):
        with contextlib.suppress(OSError):
            while True:
                client = self.relay.accept()[0]
                threading.Thread(target=forward, args=(client, mirror), daemon=True).start()

    def sh(self, number, command, fails=False):
        """Returns the output of a shell command, both streams."""
        r = self.machines[number].try_run(["bash", "-ec", command], cwd="/root", limit=1800,
                                          env={"DEBIAN_FRONTEND": "noninteractive"})
        assert (r.returncode != 0) == fails, "%s on machine %d: %s\n%s" % (
            command, number, r.stdout[-3000:],
            self.machines[number].try_run(["journalctl", "-q", "-n", "30"]).stdout)
        return r.stdout

    def path(self, number, path):
        """Returns the path by which this process reaches a file of the machine."""
        return "/proc/%d/root%s" % (self.machines[number].pid, path)

    def upload(self, number, file):
        """Returns the path of the copy on the machine."""
        there = "/tmp/" + os.path.basename(file)
        shutil.copy(file, self.path(number, there))
        return there

    def close(self):
        self.relay.shutdown(socket.SHUT_RDWR)
        self.relay.close()
        self.machines.end()
