"""machine.py: this machine as a mail server: where everything is, and what it is now.

    /usr/sbin/tidemarkd               and /usr/lib/tidemark/etcd, etcdctl
    /etc/tidemark/tidemarkd.yaml      the node's configuration, the administrator's from then on
    /etc/tidemark/witness.yaml        replaces it on a witness
    /etc/tidemark/created             there in a cluster only
    /etc/tidemark/cluster             the cluster's uuid
    /etc/tidemark/cluster.key         what seals between nodes
    /etc/tidemark/etcd/               the CA for etcd, certificates, etcd's arguments
    /var/lib/tidemark, -etcd          the data of the node, and of etcd if it is here
"""
from __future__ import annotations

import os
import pwd
import shutil
import subprocess
import tempfile
from contextlib import suppress
from typing import Optional

from tidemark import programs
from tidemark.configuration import Configuration, quoted
from tidemark.messages import Trouble

# What others must reach: nodes from 7143 to 7145, and
ADMIT_PORT = 7146
ETCD_CLIENT_PORT = 7147
ETCD_PEER_PORT = 7148

WITNESS_FILE = "witness.yaml"


def read(path: str) -> str:
    """Without the end of its last line; empty if there is none."""
    try:
        with open(path, encoding="utf-8") as f:
            return f.read().rstrip("\n")
    except FileNotFoundError:
        return ""


def write(path: str, text: str, mode: int = 0o644, group: Optional[str] = None) -> None:
    """In place of the old one at once. `group`: the user that may read it beside root."""
    new = path + ".new"
    with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w",
              encoding="utf-8") as f:
        f.write(text)
        f.flush()
        os.fsync(f.fileno())
    if group:
        give_to(group, new)
    else:
        os.chmod(new, mode)
    os.replace(new, path)


def write_for_server(data: str, name: str, text: str) -> None:
    """Replaces a file in the data directory, without following the server's links as root."""
    os.lstat(os.path.join(data, "node"))  # A mount point without its disk must stay empty.
    fd, new = tempfile.mkstemp(prefix=name + ".", dir=data)
    try:
        with open(fd, "w", encoding="utf-8") as f:
            os.fchmod(fd, 0o644)
            f.write(text)
            f.flush()
            os.fsync(fd)
        os.replace(new, os.path.join(data, name))
    finally:
        with suppress(FileNotFoundError):
            os.unlink(new)


def install_program(source: str, target: str) -> None:
    """At once, also over one that runs."""
    os.makedirs(os.path.dirname(target), exist_ok=True)
    try:
        shutil.copyfile(source, target + ".new")
        os.chmod(target + ".new", 0o755)
        os.replace(target + ".new", target)
    except OSError as e:
        raise Trouble("cannot install %s: %s" % (target, e.strerror)) from e


def data_says(data: str, what: str) -> str:
    """Of the node whose data are there: "node", "cluster", "format", "partitions"."""
    lines = [line.partition(" ") for line in read(os.path.join(data, "node")).split("\n")]
    return next((value for name, _, value in lines if name == what), "")


def give_to(group: str, *paths: str) -> None:
    """Only root and this user may read them."""
    for path in paths:
        shutil.chown(path, "root", group)
        os.chmod(path, 0o640)


def make_folder(path: str, mode: int, owner: str = "root") -> None:
    os.makedirs(path, exist_ok=True)
    os.chmod(path, mode)
    shutil.chown(path, owner, owner)


def give_all_to(user: str, folder: str) -> None:
    """With all that is in it."""
    owner = pwd.getpwnam(user)
    for place, _, files in os.walk(folder):
        for path in (place, *(os.path.join(place, f) for f in files)):
            os.chown(path, owner.pw_uid, owner.pw_gid, follow_symlinks=False)


def as_user(name: str, command: list[str]) -> list[str]:
    """The command, run by that user."""
    return ["setpriv", "--reuid", name, "--regid", name, "--clear-groups", *command]


def stored_bytes(data: str) -> int:
    """Returns the size of the mail's files in a data directory, whose server may be running."""
    total = 0
    for part in "state", "bulk":
        for folder, _, names in os.walk(os.path.join(data, part)):
            for name in names:
                with suppress(FileNotFoundError):
                    total += os.path.getsize(os.path.join(folder, name))
    return total


class Machine:
    """All that belongs to it is below `root`, which is another folder in tests only."""

    def __init__(self, root: str = "/") -> None:
        def place(path: str) -> str:
            return os.path.join(root, path)
        self.conf = place("etc/tidemark")
        self.tls = os.path.join(self.conf, "etcd")
        self.etcd_data = place("var/lib/tidemark-etcd")
        self.mta_keys = place("var/lib/tidemark-mta")
        self.default_record = place("var/lib/tidemark-installation/record")
        self.units = place("etc/systemd/system")
        self.run, self.log = place("run"), place("var/log/tidemark")
        self.tokens = os.path.join(self.run, "tidemark-tokens")  # which admit other machines
        self.program, self.library = place("usr/sbin/tidemarkd"), place("usr/lib/tidemark")
        self.documentation = place("usr/share/doc/tidemark")
        if programs.is_installed():  # perhaps elsewhere than in /usr
            self.program = os.path.realpath(os.path.join(programs.ROOT, "tidemarkd"))
            self.library = programs.ROOT
            self.documentation = os.path.realpath(os.path.join(
                programs.ROOT, "../../share/doc/tidemark"))
        self.config = Configuration(
            self.file(WITNESS_FILE if self.is_witness() else "tidemarkd.yaml"), self.program)
        self.data = self.config.data() or place("var/lib/tidemark")

    def page(self, path: str) -> str:
        """Returns where a page of the manual is installed, given its path in the checkout."""
        return os.path.join(self.documentation, path)

    def file(self, name: str) -> str:
        """In /etc/tidemark."""
        return os.path.join(self.conf, name)

    def has(self, name: str) -> bool:
        return os.path.exists(self.file(name))

    def begin_configuration(self) -> None:
        self.config.begin(self.data, self.mta_keys, self.default_record)

    # ---- what it is ----

    def is_alone(self) -> bool:
        """A mail server without a cluster."""
        return not self.has("created") and self.config.exists() and \
            not self.config.has("cluster")

    def is_standby(self) -> bool:
        return any(os.path.exists(os.path.join(self.data, name))
                   for name in ("standby", "standby-point"))

    def is_node(self) -> bool:
        return self.has("created")

    def is_witness(self) -> bool:
        return self.has(WITNESS_FILE)

    def become_witness(self, address: str, etcd: list[str]) -> None:
        self.config = Configuration(self.file(WITNESS_FILE), self.program)
        write(self.config.path, "cluster:\n  etcd: %s\n  advertise: %s\n" % (
            quoted(etcd), quoted(address)))

    def is_half_forgotten(self) -> bool:
        """It was leaving its cluster when that was interrupted."""
        return self.has("created") and not self.has("cluster")

    def has_etcd_data(self) -> bool:
        return os.path.isdir(os.path.join(self.etcd_data, "data/member/wal"))

    def uuid(self) -> str:
        return read(self.file("cluster"))

    def data_says(self, what: str) -> str:
        return data_says(self.data, what)

    def address(self) -> str:
        """The address or name by which the others reach it."""
        address = self.config.advertise()
        if not address:
            raise Trouble("the option cluster.advertise is not set in %s" % self.config.path)
        return address

    def run_once(self, *options: str) -> str:
        """tidemarkd does one thing and ends; what it says on stdout."""
        done = subprocess.run(
            as_user("tidemark", [self.program, "--config", self.config.path, *options]),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        if done.returncode != 0:
            raise Trouble("could not set up this machine as a cluster node; fix the error above, "
                          "then run this command again")
        return done.stdout
