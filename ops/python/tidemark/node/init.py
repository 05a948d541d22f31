"""init.py: ops/node init: this machine becomes a mail server, alone or as the first of a
cluster."""
from __future__ import annotations

import fcntl
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import uuid

from tidemark.backup.unfinished import UNFINISHED
from tidemark.node.admission import files_of_cluster, make_tokens, print_tokens
from tidemark.node.etcd_member import EtcdMember
from tidemark.node.installing import install_all, install_service
from tidemark.machine import Machine, as_user, give_all_to, write
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import Trouble, Usage, say
from tidemark.node import jmap
from tidemark.node.anew import begin_anew, check_address
from tidemark.node.node import Node, Said, show

PARTITIONS = 256


def run(node: Node, said: Said) -> int:
    if said.is_backup and not said.from_data:
        raise Usage("--restored needs --from DIR")
    if said.from_data:
        if not os.path.exists(said.from_data) and not node.machine.data_says("node"):
            raise Trouble("there is no directory %s" % said.from_data)  # nor has it moved already
        begin_anew(node, said)
    if node.machine.is_node():
        raise Trouble("this machine is already a cluster node; see `ops/node status`. To add "
                      "another machine, run `ops/node token`. If this machine has lost its disk, "
                      "run `ops/node join` to rejoin as a new node, or `ops/node init --from DIR` "
                      "to restore a backup")
    if said.zone and not said.advertise:
        raise Usage("--zone applies only to a cluster and requires --advertise")
    if said.advertise:
        check_address(said.advertise)
    if not said.from_data:
        refuse_missing_data(node.machine)
    jmap.choose(node.machine.config, said)
    os.umask(0o022)
    say("installing the service")
    if said.advertise:
        begin_cluster(node, said)
    else:
        begin_alone(node, said)
    return 0


def refuse_missing_data(machine: Machine) -> None:
    """The server refuses too, but only after the machine has been reconfigured."""
    record = machine.config.installation_record()
    if os.path.lexists(record) and not machine.data_says("node"):
        raise Trouble("%s has no node, but %s records an installation. Mount the disk, or restore "
                      "a backup. To start without any mail, run `tidemarkd --config %s "
                      "--forget-installation`" % (machine.data, record, machine.config.path))


# ---- alone

def begin_alone(node: Node, said: Said) -> None:
    machine = node.machine
    install_service(node.services)
    if said.from_data:
        node.stop_retries()
        take_over(machine, said)
    if not os.path.exists(machine.config.path):
        machine.begin_configuration()
        if not machine.data_says("node") and said.partitions != PARTITIONS:
            machine.config.add("partitions: %d\n" % said.partitions)
        machine.config.add_domains(said.domains)
    say("starting the server")
    if jmap.configure(machine.config, said):
        node.restart()
    else:
        node.start()
    explain_alone(machine, said.domains)
    print_tokens([])


def explain_alone(machine: Machine, domains: list[str]) -> None:
    host = host_name(domains)
    show("""\
The mail server is running and will start automatically at boot.
  accounts       create one with `ops/account add NAME`, which prompts for the password
  mail clients   IMAP server %s, port %s
  JMAP           %s
  incoming mail  %s
  certificate    self-signed until you configure your own in %s;
                 see "TLS certificates" in %s
  cluster        to make this machine the first node, run `ops/node init --advertise ADDRESS`""" % (
        host, ports_text(machine), jmap.explained(machine.config, host, machine.page(jmap.PAGE)),
        lmtp_text(machine), machine.config.path, machine.page("docs/install.md")))


def explain_jmap(machine: Machine, said: Said) -> None:
    if machine.config.has("jmap"):
        show("  JMAP           " +
             jmap.explained(machine.config, host_name(said.domains), machine.page(jmap.PAGE)))


def host_name(domains: list[str]) -> str:
    return "mail." + domains[0] if domains else full_name()


def full_name() -> str:
    """Of this machine, as far as it knows."""
    name = socket.gethostname()
    try:
        return socket.getaddrinfo(name, None, flags=socket.AI_CANONNAME)[0][3] or name
    except OSError:
        return name


def ports_text(machine: Machine) -> str:
    found = [(machine.config.listens("imaps"), "TLS"), (machine.config.listens("imap"), "STARTTLS")]
    return " or ".join("%s (%s)" % (at.rpartition(":")[2], how) for at, how in found if at)


def lmtp_text(machine: Machine) -> str:
    at = machine.config.listens("lmtp")
    if not at:
        return "not accepted over TCP, because lmtp.listen is empty"
    if re.match(r"0\.0\.0\.0:|\[::\]:", at):
        at = "127.0.0.1:" + at.rpartition(":")[2]
    return "over LMTP at %s. To configure your MTA, run `ops/mta postfix` or\n" \
        "%17s`ops/mta exim`; see %s" % (at, "", machine.page("docs/mta.md"))


# ---- the first of a cluster

def begin_cluster(node: Node, said: Said) -> None:
    machine = node.machine
    install_all(node.services)
    if said.from_data:
        node.stop_retries()
        take_over(machine, said)
    partitions = make_identity(machine, said.partitions)
    MachineCertificates(machine, said.advertise).make()
    say("starting etcd")
    member = EtcdMember(node.services, said.advertise)
    member.begin()
    before = [(s, signal.signal(s, signal.SIG_IGN)) for s in (signal.SIGINT, signal.SIGHUP)]
    if node.runs():  # alone; it must not stay stopped
        node.services.stop("tidemarkd")
    write_cluster_configuration(machine, said, [member.client])
    machine.run_once("--create-cluster", machine.uuid(), "--nodes", "1", "--partitions",
                     str(partitions))
    write(machine.file("created"), "")
    for number, handler in before:
        signal.signal(number, handler)
    say("starting the node")
    node.start()
    tokens = make_tokens(node.services, 2, files_of_cluster(machine))
    explain_cluster(tokens)
    explain_jmap(machine, said)
    print_tokens(tokens)


def make_identity(machine: Machine, partitions: int) -> int:
    """The cluster's name and key. One that begins with data keeps their name and partitions."""
    if machine.data_says("node"):
        write(machine.file("cluster"), machine.data_says("cluster") + "\n")
        partitions = int(machine.data_says("partitions"))
    if not machine.uuid():
        write(machine.file("cluster"), "%s\n" % uuid.uuid4())
    if not machine.has("cluster.key"):
        write(machine.file("cluster.key"), "1 %s\n" % secrets.token_hex(32), group="tidemark")
    return partitions


def write_cluster_configuration(machine: Machine, said: Said, etcd: list[str]) -> None:
    """What the administrator has written stays."""
    machine.begin_configuration()
    machine.config.add_domains(said.domains)
    jmap.configure(machine.config, said)
    machine.config.add_cluster(said.advertise, etcd, said.zone)


def explain_cluster(tokens: list[str]) -> None:
    show("\n".join([
        "This machine is the first node of the cluster. Within an hour, run one of these commands "
        "on each of two other machines:",
        *("  ops/node join --advertise ADDRESS     # token to enter: " + t for t in tokens),
        "For two mail servers and a small machine that stores no mail, add --witness on that one.",
        "Until a second node has its replicas, all mail is stored only on this machine.",
        "Create accounts with `ops/account add NAME`. Check the cluster with `ops/node status`."]))


# ---- with data that are there already

def refuse_running(folder: str) -> None:
    if os.path.basename(folder) == UNFINISHED or os.path.exists(os.path.join(folder, UNFINISHED)):
        raise Trouble("the restore into %s has not finished; repeat `ops/restore --to`" % folder)
    if not os.path.exists(os.path.join(folder, "node")):
        raise Trouble("%s is not the data directory of a node" % folder)
    with open(os.path.join(folder, "lock"), "a", encoding="ascii") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Trouble("the node in %s is running; stop it first" % folder) from None


def take_over(machine: Machine, said: Said) -> None:
    """Again after an interruption, they have moved already."""
    folder, data = said.from_data, machine.data
    if os.path.exists(folder) and folder != data:
        refuse_running(folder)
        try:
            os.rmdir(data)
        except FileNotFoundError:
            pass
        except OSError:
            raise Trouble("cannot move the data to %s, because that directory is not empty" %
                          data) from None
        try:
            shutil.move(folder, data)
        except OSError as e:
            raise Trouble("cannot move %s to %s: %s" % (folder, data, e.strerror)) from e
    refuse_running(data)
    give_all_to("tidemark", data)
    if said.is_backup:
        take_for_backup(machine)


def take_for_backup(machine: Machine) -> None:
    config = machine.file("restored.yaml")
    write(config, "data: \"%s\"\n" % machine.data)
    done = subprocess.run(as_user("tidemark", [machine.program, "--config", config, "--restored"]),
                          stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=False)
    if done.returncode != 0:
        raise Trouble("cannot use the backup in %s; see the error above" % machine.data)
    os.remove(config)
