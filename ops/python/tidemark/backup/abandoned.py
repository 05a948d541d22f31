"""abandoned.py: the backups of replaced and reinstalled nodes. Each node expires only its own, so
these keep erased accounts until the operator deletes them. They may also be the only copy of a lost
server, so nothing deletes them automatically."""
from __future__ import annotations

import math
import os
import re
import shlex
import shutil
import socket
from contextlib import suppress
from dataclasses import dataclass

from tidemark.admin import Admin, AdminError, Json
from tidemark.backup.audit import audit_of
from tidemark.backup.vault import Share, Vault, sync_directory
from tidemark.backup.words import PLACE, time_text
from tidemark.health_advice import CHECKS, Commands
from tidemark.machine import Machine, data_says, read, write_for_server
from tidemark.messages import Trouble, command_of, counted, say
from tidemark.output import REPORTED, confirm_deletion, print_result
from tidemark.terminal import clean

DIRECTORIES_FILE = "backup-directories"  # in the data directory; one on each line, the newest last
DIRECTORIES_MAX = 16
SHARE_NAME = re.compile(r"node(\d+)-([0-9a-f]{8})")


@dataclass
class Membership:
    """The nodes that can still make backups, as one server knows them."""
    data: str
    cluster: str
    nodes: list[Json]
    standby_since: float = math.inf  # Later backups are those of its main site.

    def is_abandoned(self, share: Share) -> bool:
        """A node with a higher id than all known ones may have just joined."""
        found = SHARE_NAME.fullmatch(share.name)
        if found is None or max(share.times(), default=0) > self.standby_since:
            return False
        states, node = {n["id"]: n.get("state") for n in self.nodes}, int(found[1])
        return not self.cluster.startswith(found[2]) or (
            node <= max(states, default=0) and states.get(node, "removed") == "removed")

    def abandoned_in(self, vault: Vault) -> list[Share]:
        """Includes the remains of an interrupted first backup or deletion, which have no run."""
        shares = map(vault.share, sorted(os.listdir(vault.path)))
        return [share for share in shares if self.is_abandoned(share)]


def is_retired(admin: Admin) -> bool:
    try:
        return bool(admin.get("/standby").get("main_site") == "retired")
    except Trouble:
        return False


def membership_of(admin: Admin) -> Membership:
    try:
        data = os.path.dirname(admin.get("/copy")["directory"])
    except AdminError as e:
        if "is a standby" not in str(e) or not (machine := Machine()).is_standby():
            raise
        return Membership(machine.data, machine.data_says("cluster"), [],
                          os.path.getmtime(os.path.join(machine.data, "standby")))
    if is_retired(admin):
        raise Trouble("this site is retired, and does not know which nodes are in use; run the "
                      "command at the active site")
    report = admin.get("/cluster")
    return Membership(data, report["cluster"], report.get("nodes", []))


# ---- finding them ----

def used_directories(data: str) -> list[str]:
    with suppress(OSError, ValueError):
        return read(os.path.join(data, DIRECTORIES_FILE)).splitlines()
    return []


def record_directory(data: str, vault: Vault) -> None:
    known = used_directories(data)
    if vault.path not in known:
        with suppress(OSError, ValueError):  # A full disk must not fail the backup.
            write_for_server(data, DIRECTORIES_FILE,
                             "\n".join([*known, vault.path][-DIRECTORIES_MAX:]) + "\n")


def may_read_directories(admin: Admin) -> bool:
    """Returns False for another machine's server, and for a user without access to this machine's.
    Such a server would refuse to name its directory, and log a warning."""
    data = Machine().data
    if os.path.exists(data) and not os.access(data, os.R_OK):
        return False
    if admin.at.startswith("/"):
        return True
    for family, kind, _, _, address in socket.getaddrinfo(admin.connection().host, 0,
                                                          type=socket.SOCK_STREAM):
        with suppress(OSError), socket.socket(family, kind) as s:
            s.bind(address)  # works only for an address of this machine
            return True
    return False


def find_abandoned(admin: Admin) -> list[Share] | None:
    """Searches the directories to which a server on this machine was backed up. Returns None if
    they cannot be read from here."""
    try:
        if not may_read_directories(admin):
            return None
        members = membership_of(admin)
        if data_says(members.data, "cluster") != members.cluster:
            return None
        paths = used_directories(members.data) + [PLACE] * (members.data == Machine().data)
        found = {os.path.realpath(path): path for path in paths if os.path.isdir(path)}
        return [share for path in found.values() for share in members.abandoned_in(Vault(path))]
    except (Trouble, OSError, KeyError, ValueError):
        return None


def describe(share: Share) -> str:
    times = share.times()
    return clean("%s has backups of a replaced or reinstalled node%s" % (
        share.path, " (the newest is from %s)" % time_text(times[-1]) if times else ""))


def forget_command(share: Share) -> str:
    directory = os.path.dirname(share.path)
    arguments = shlex.join([share.name, *["--to", directory] * (directory != PLACE)])
    return clean(Commands().advice("abandoned_backups", backup_command=command_of("backup"),
                                   subdirectory=arguments))


def warn_of_abandoned(shares: list[Share] | None) -> None:
    for share in shares or []:
        say("warning: %s. %s To delete them, run `%s`" % (
            describe(share), CHECKS["abandoned_backups"]["impact"], forget_command(share)))


# ---- deleting them ----

def is_superseded(share: Share, vault: Vault, members: Membership) -> bool:
    """Returns whether the directory has later, complete backups of all partitions of the same
    installation. Another cluster that was backed up during the same period is no successor: it may
    be the old site of a promoted standby."""
    last = share.newest()
    if last is None:
        return not share.times()
    later = [run for other in vault.shares()
             if not members.is_abandoned(other) and (run := other.newest()) is not None
             and run.lineage == last.lineage and run.time > last.time and other.is_whole(run.time)
             and (run.cluster == last.cluster or other.times()[0] > last.time)
             and (audit := audit_of(other, run.time)) is not None and audit.is_complete()]
    present = {n["id"] for n in members.nodes if n.get("state") != "removed"}
    return any(run.missing == 0 for run in later) or (
        bool(later) and present <= {run.node for run in later})


def forget(vault: Vault, admin: Admin, name: str, is_forced: bool, is_confirmed: bool) -> int:
    vault.open()
    members, share = membership_of(admin), vault.share(name)
    names = [found.name for found in members.abandoned_in(vault)]
    if name not in names:
        raise Trouble("'%s' is not the subdirectory of a replaced or reinstalled node; %s has %s"
                      % (clean(name), vault.path, ", ".join(names) or "none"))
    if os.path.islink(share.path):
        raise Trouble("%s is a symbolic link; delete it and its target yourself" % share.path)
    with share.locked(True):
        if not is_forced and not is_superseded(share, vault, members):
            raise Trouble("%s may have the only copy of its mail, because this directory has no "
                          "complete backup of a node that has replaced it; pass --force to "
                          "delete it" % share.path)
        count = len(share.times())
        confirm_deletion(is_confirmed, lambda: clean("Delete %s in %s?" % (
            counted(count, "backup", "backups"), share.path)))
        with suppress(FileNotFoundError):  # first, so that no restore finds a part of a backup
            shutil.rmtree(share.runs)
        sync_directory(share.path)
        shutil.rmtree(share.path)
    sync_directory(vault.path)
    say("deleted %s; off-site copies are not affected" % share.path)
    print_result({"share": name, "removed": count}, REPORTED)
    return 0
