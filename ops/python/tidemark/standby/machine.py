"""The commands that run on the standby's machine. They wrap `tidemarkd --standby`."""
from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from tidemark.admin import Json
from tidemark.backup.abandoned import is_retired
from tidemark.cli.parser import Given
from tidemark.machine import Machine, as_user, make_folder, read, stored_bytes, write
from tidemark.messages import Trouble, Usage, say
from tidemark.node import jmap
from tidemark.node.admission import STANDBY_TOKEN
from tidemark.node.anew import check_address
from tidemark.node.init import begin_cluster
from tidemark.node.installing import install_all, install_service
from tidemark.node.invitation import Invitation
from tidemark.node.leaving import forget_cluster, put_data_aside
from tidemark.node.locking import one_at_a_time
from tidemark.node.node import Node, Said
from tidemark.node.shared_sections import SECTIONS_FILE, adopt_sections
from tidemark.output import REPORTED, confirm_deletion, print_result
from tidemark.standby.report import moment, unreadable_lines
from tidemark.terminal import size_text
from tidemark.valid_access import report_valid_access_of

ADDRESS_FILE = "standby-advertise"


def run_action(machine: Machine, action: str, stdin: str = "") -> Json:
    command = [machine.program, "--config", machine.config.path, "--standby", action]
    done = subprocess.run(as_user("tidemark", command), input=stdin, stdout=subprocess.PIPE,
                          text=True, check=False)
    if done.returncode != 0:
        raise Trouble("the command has failed; see the error above")
    return dict(json.loads(done.stdout))


# ---- joining

def make_room(node: Node) -> None:
    """Ends the machine's previous role. Its data is moved, and never deleted."""
    if node.machine.is_node():
        forget_cluster(node.services, keep_configuration=True)
    elif node.machine.data_says("node"):
        node.services.stop("tidemarkd")
        put_data_aside(node.machine)


def register(node: Node, said: Said) -> None:
    machine = node.machine
    if (machine.data_says("node") or node.runs()) and not is_retired(node.admin):
        raise Trouble("this machine has its own mail, and is not a running site that a switch has "
                      "retired. If you no longer need that mail here, first run: systemctl stop "
                      "tidemarkd; mv %s %s.old" % (machine.data, machine.data))
    Invitation(machine, said).read()
    if not STANDBY_TOKEN.fullmatch(said.token):
        raise Usage("join: this is not a token of `ops/standby token`")
    jmap.choose(machine.config, said)
    make_room(node)
    say("installing the service")
    (install_all if said.advertise else install_service)(node.services)
    node.stop_retries()
    machine.begin_configuration()
    machine.config.add_domains(said.domains)
    jmap.configure(machine.config, said)
    make_folder(machine.data, 0o700, "tidemark")
    write(machine.file(ADDRESS_FILE), said.advertise)
    joined = run_action(machine, "join", said.token)
    write(machine.file(SECTIONS_FILE), joined["config_content"], 0o600)


def join(node: Node, said: Said) -> int:
    machine = node.machine
    if said.zone or said.witness or said.min_insync:
        raise Usage("join: --standby excludes --zone, --witness and --min-insync")
    if said.advertise:
        check_address(said.advertise)
    os.umask(0o022)
    if not (machine.is_standby() and machine.data_says("node")):
        register(node, said)
    elif os.path.exists(os.path.join(machine.data, "state")):
        raise Trouble("this machine is already a standby; see `ops/standby status`. To start "
                      "again with an empty copy, first run: systemctl stop tidemarkd; mv %s %s.old"
                      % (machine.data, machine.data))
    if read(machine.file(SECTIONS_FILE)):  # a token that was created remotely brings none
        adopt_sections(machine)
    node.start()
    say("this machine is now the standby, and is copying the mail. It can take over as soon as "
        "`ops/standby status` reports `following`")
    return 0


# ---- actions that need the service stopped

@contextmanager
def local_standby() -> Iterator[Node]:
    """Does not wait for another command, because a promotion must not follow a failed switch."""
    machine = Machine()
    if os.geteuid() != 0:
        raise Trouble("this command must be run as root; for a standby in a container, see " +
                      machine.page("docs/standby.md"))
    with one_at_a_time(machine, seconds=0):
        if not machine.is_standby():
            raise Trouble("this machine is not a standby. If a takeover was interrupted, complete "
                          "it with `ops/node restart`, or for a cluster with `ops/node init "
                          "--advertise ADDRESS`")
        yield Node(machine)


def run_stopped(node: Node, action: str) -> Json:
    """Leaves the service stopped only after a success."""
    node.services.stop("tidemarkd")
    try:
        return run_action(node.machine, action)
    except BaseException:
        node.services.start("tidemarkd")
        raise


def take_over(node: Node, given: Given, action: str) -> None:
    address = given.advertise or read(node.machine.file(ADDRESS_FILE))
    if address:
        check_address(address)
    node.machine.run_once("--check")  # a standby does not use most of its configuration
    result = run_stopped(node, action)
    if result["lossless"]:
        say("the old site is retired. This machine has the last entry of every partition, and has "
            "read and verified its whole copy")
        for line in unreadable_lines(result):
            say(line)
    else:
        say("this machine has every change that was acknowledged before %s. Later ones may be "
            "only at the old site, which must stay fenced; see %s" % (
                moment(result["synced_ms"]), node.machine.page("docs/standby.md")))
    node.start()
    if not result["lossless"]:
        report_valid_access_of(node.admin)
    if address:
        os.umask(0o022)
        begin_cluster(node, Said("init", advertise=address))
    say("this machine now serves the mail; direct the clients and the MTA to it")
    print_result(result, REPORTED)


def switch(given: Given) -> None:
    with local_standby() as node:
        say("catching up and verifying the copy; the main site keeps working meanwhile")
        take_over(node, given, "switch")


def promote(given: Given) -> None:
    with local_standby() as node:
        take_over(node, given, "force-promote" if given.force else "promote")


def resync(given: Given) -> None:
    with local_standby() as node:
        confirm_deletion(given.yes, lambda: (
            "Replace this standby's whole copy (%s on disk), including any mail that only it still "
            "has?" % size_text(stored_bytes(node.machine.data))))
        run_stopped(node, "resync")
        node.start()
    say("the standby is copying all partitions again; see `ops/standby status`")
