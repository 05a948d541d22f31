"""restart.py: ops/node restart: this node leads nothing while it is away."""
from __future__ import annotations

import os
import re
import subprocess
import sys

from tidemark.backup.unfinished import UNFINISHED
from tidemark.node.etcd_member import EtcdMember, refresh_configuration
from tidemark.node.etcd_upgrade import upgrade_etcd
from tidemark.node.installing import install_tidemarkd, install_units
from tidemark.machine import Machine, as_user
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import Trouble, say
from tidemark.node.hand_over import HandOver
from tidemark.node.locking import one_at_a_time
from tidemark.node.node import Node, Said
from tidemark.node.paths import allow_paths
from tidemark.output import print_sentence
from tidemark.programs import is_installed

WHOLE_SECONDS = 300


def run(node: Node, _: Said, brings_program: bool = False) -> int:
    if node.machine.is_alone():
        restart_alone(node, brings_program)
        print_sentence("The server is running.")
        return 0
    address = node.machine.address()
    MachineCertificates(node.machine, address).renew()  # etcd refuses those that have ended
    member = EtcdMember(node.services, address)
    if not member.before():
        member.keep()
    if node.runs():
        restart_running(node, brings_program)
    else:
        start_stopped(node, brings_program)
    node.wait_until("whole", WHOLE_SECONDS)
    with one_at_a_time(node.machine):  # the timer also changes the member
        member.follow_address()
        upgrade_etcd(member)
    print_sentence("The node is running.")
    return 0


def restart_alone(node: Node, brings_program: bool) -> None:
    if brings_program:
        install_tidemarkd(node.machine)
        install_units(node.services)
    if node.runs():
        refuse_failing_start(node)
    say("restarting the server; all clients will have to reconnect")
    node.restart()


def restart_running(node: Node, brings_program: bool) -> None:
    try:
        number = node.id()
    except Trouble as e:
        raise Trouble("tidemarkd is running but does not report its status on the admin port. If "
                      "this persists, run `systemctl restart tidemarkd`") from e
    node.need_coordinator()
    why = node.why_not("spare:%d" % number)
    if why:
        raise Trouble("this node cannot be restarted now: %s. To restart it anyway, which may make "
                      "some mail briefly unavailable, run `systemctl restart tidemarkd`" % why)
    take_program(node, brings_program)
    refuse_older(node)
    refresh_configuration(node.machine)
    refuse_failing_start(node)
    say("node %d: transferring leadership and restarting" % number)
    with HandOver(node):
        node.restart()


def start_stopped(node: Node, brings_program: bool) -> None:
    """No client loses anything by it."""
    say("the node is not running; starting it")
    take_program(node, brings_program)
    refresh_configuration(node.machine)
    if not node.waits_for_etcd():
        say("etcd is not responding, and this node cannot serve clients until it does; run "
            "`systemctl start tidemark-etcd` on the etcd members")
    node.start()


def take_program(node: Node, brings_program: bool) -> None:
    if brings_program or is_installed():
        install_tidemarkd(node.machine)
        install_units(node.services)


def can_start(node: Node) -> bool:
    """Prints the reason if not. The service runs the same check, but only after the stop."""
    machine = node.machine
    if not machine.config.values():
        return False
    allow_paths(node.services)  # creates the directories that the check expects
    done = subprocess.run(
        as_user("tidemark", [machine.program, "--config", machine.config.path, "--check"]),
        stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode == 0 and not os.path.exists(os.path.join(machine.data, UNFINISHED)):
        return True
    print(done.stderr, end="", file=sys.stderr)
    return False


def refuse_failing_start(node: Node) -> None:
    if not can_start(node):
        raise Trouble("the server was not restarted, and keeps running; correct the error above, "
                      "and repeat the command. To skip this check, run `systemctl restart "
                      "tidemarkd`")


def speaks(machine: Machine) -> int:
    """The protocol of the program that is started next."""
    done = subprocess.run([machine.program, "--version"], capture_output=True, text=True,
                          check=False)
    if found := re.search(r"protocol (\d+)", done.stdout):
        return int(found.group(1))
    if "usage: tidemarkd" in done.stderr:
        return 1  # release 0.8.0, which has no --version
    raise Trouble("`%s --version` failed, so the node was not restarted: %s" %
                  (machine.program, done.stderr.strip() or "exit code %d" % done.returncode))


def refuse_older(node: Node) -> None:
    """After finalize an older program would be refused: better now than when none runs."""
    final = int(node.page()["coordinator"].get("protocol", 0))
    if speaks(node.machine) < final:
        raise Trouble("%s is older than the version for which this cluster was finalized, so the "
                      "cluster would reject it. The node was not restarted. Install a newer "
                      "version before the next restart" % node.machine.program)
