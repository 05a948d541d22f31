"""up.py: ops/cluster up: makes a cluster, or starts the one that is there."""
from __future__ import annotations

import os
import re
import shlex
import shutil
import sys
import uuid

from tidemark import certificates
from tidemark.cluster import console
from tidemark.cluster.changes import add_node
from tidemark.cluster.cluster import ETCD_IS_OLDER, Cluster, find_binary
from tidemark.cluster.cold_trial import cold_section, configure_cold
from tidemark.cluster.configuration import new_jmap_options
from tidemark.cluster.keys import new_key
from tidemark.cluster.place import Made, Place, made_of
from tidemark.cluster.said import Said
from tidemark.first_accounts import DEMO, Account, default_accounts, put_account
from tidemark.machine import data_says, write
from tidemark.messages import Trouble, Usage, as_called, command_of, say
from tidemark.output import REPORTED, print_result
from tidemark.process import is_used
from tidemark.waiting import insist, take_lock

NODES_MAX, PARTITIONS_MAX, PORT_MAX = 100, 16384, 65535
PORTS = 9  # of each node, of the ten that it has
ACCOUNT_SECONDS = 30


def run(said: Said) -> int:
    folder = said.dir
    made = read_what_is_there(folder, said)
    grow = 0
    if made is None:
        check(said)
        grow = said.nodes if said.data else 0
        made = made_new(said)
    try:
        os.makedirs(folder, exist_ok=True)
    except OSError:
        raise Trouble("cannot create the directory %s" % folder) from None
    made.binary = find_binary(made.binary)
    cluster = Cluster(Place(os.path.realpath(folder), made), made.binary)
    if not os.path.exists(cluster.place.file("cluster")):
        configure_cold(folder, said.cold, said.data)
        make(cluster, said.data, "--jmap" in said.flags)
    elif said.cold and not cold_section(folder):
        raise Trouble("cannot add a store, because the cluster in %s was created without --cold; "
                      "add a `cold:` section to each node's tidemarkd.yaml instead" % folder)
    elif "--jmap" in said.flags and not cluster.place.has_jmap():
        raise Trouble("cannot enable JMAP, because the cluster in %s was created without --jmap" %
                      folder)
    start(cluster)
    while len(cluster.nodes.ids()) < grow:
        add_node(cluster)
    if not said.accounts and not said.data:
        insist(ACCOUNT_SECONDS,
               lambda: said.accounts.extend(default_accounts(cluster.place.any_admin())))
    for account in said.accounts:
        make_account(cluster, account)
    explain(cluster, said.accounts[0] if said.accounts else ("NAME", ""))
    print_result(cluster.place.processes(states=False), REPORTED)
    return 0


# ---- what is to be made

def check(said: Said) -> None:
    if not said.nodes:
        raise Usage("up: --nodes is missing")
    if said.nodes > NODES_MAX:
        raise Usage("--nodes: at most %d nodes can run on one machine" % NODES_MAX)
    if said.partitions > PARTITIONS_MAX:
        raise Usage("--partitions: the maximum is %d" % PARTITIONS_MAX)
    if said.nodes == 1 and said.etcd:
        raise Usage("--etcd cannot be used with --nodes 1, because a single node does not use etcd")
    said.etcd = said.etcd or int(said.nodes > 1)
    if said.etcd not in (0, 1, 3):
        raise Usage("--etcd: the number of etcd members must be 1 or 3")
    if said.base_port + 10 * said.nodes + PORTS - 1 > PORT_MAX:
        raise Usage("--base-port is too high: the nodes would need ports above 65535")


def read_what_is_there(folder: str, said: Said) -> Made | None:
    """None: a new one is to be made. What is there says itself how many nodes and members it
    has."""
    path = os.path.join(folder, "cluster")
    if not os.path.exists(path):
        return None
    try:
        made = made_of(folder)
    except (Trouble, OSError, ValueError):
        raise Trouble("%s was not created by `ops/cluster`; choose another directory" %
                      path) from None
    if os.path.exists(os.path.join(folder, "created")):
        count = len(Place(folder, made).nodes.ids())
        if said.nodes not in (0, count):
            say("starting the existing cluster of %d nodes and ignoring --nodes; use `ops/cluster "
                "add` or `ops/cluster remove` to change its size" % count)
        return made
    if not said.nodes:
        said.nodes, said.etcd, said.base_port = made.nodes, made.etcd, made.base
        said.partitions = made.partitions
    check(said)
    for name in os.listdir(folder):  # the last `up` got stuck
        if re.fullmatch("etcd|node[0-9]+", name):
            shutil.rmtree(os.path.join(folder, name))
    os.remove(path)
    return None


def made_new(said: Said) -> Made:
    """What has data is the first node, and the others get copies."""
    if not said.data:
        return Made(str(uuid.uuid4()), said.base_port, said.etcd, said.partitions, said.nodes, "")
    if data_says(said.data, "format") != "1":
        raise Trouble("%s is neither the data directory of a standalone server nor a directory "
                      "created by `ops/restore --to`" % said.data)
    with open(os.path.join(said.data, "lock"), "a", encoding="ascii") as lock:
        if not take_lock(lock, 0):
            raise Trouble("the node in %s is running; stop it first" % said.data)
    return Made(data_says(said.data, "cluster"), said.base_port, said.etcd,
                int(data_says(said.data, "partitions")), 1, "")


# ---- files; nothing runs yet

def refuse_used_ports(made: Made) -> None:
    for first in range(made.base, made.base + 10 * (made.nodes + 1), 10):
        for port in range(first, first + PORTS):
            if is_used(port):
                raise Trouble("port %d is in use; choose another port range with --base-port" %
                              port)


def make(cluster: Cluster, data: str, jmap: bool) -> None:
    place, made = cluster.place, cluster.place.made
    refuse_used_ports(made)
    made.write(place.folder)
    if jmap:
        write(place.file("jmap"), "\n".join(new_jmap_options(cluster.binary)), 0o600)
    certificates.make_for_localhost(place.folder)
    if made.etcd:
        write(place.file("key"), "1 %s\n" % new_key(), 0o600)
        place.etcds.set_up(made.base, made.etcd, made.uuid)
    for n in range(1, made.nodes + 1):
        cluster.write(n)
    if data:
        shutil.copytree(data, cluster.nodes.file(1, "mail"), symlinks=True, dirs_exist_ok=True)


def create(cluster: Cluster) -> None:
    """The rows in etcd, and each node's identity."""
    made, nodes = cluster.place.made, cluster.nodes
    if made.etcd:
        nodes.run_once(1, cluster.binary, "--create-cluster", made.uuid, "--nodes",
                       str(made.nodes), "--partitions", str(made.partitions))
        for n in range(2, made.nodes + 1):
            nodes.run_once(n, cluster.binary, "--join", made.uuid, "--node", str(n))
    write(cluster.place.file("created"), "", 0o600)


# ---- it runs

def start(cluster: Cluster) -> None:
    cluster.start_etcd()
    if not os.path.exists(cluster.place.file("created")):
        create(cluster)
    nodes = cluster.nodes.ids()
    for n in nodes:
        cluster.start(n)
    for n in nodes:
        cluster.wait_ready(n)
    if any(cluster.place.found_etcd_older(n) for n in nodes):
        raise Trouble("the nodes are running, but " + ETCD_IS_OLDER)
    cluster.wait(120, "serving")


def make_account(cluster: Cluster, account: Account) -> None:
    """Its partition may be changing hands."""
    insist(ACCOUNT_SECONDS, lambda: put_account(cluster.place.any_admin(), account))


def explain(cluster: Cluster, account: Account) -> None:
    place, user = cluster.place, account[0]
    nodes = cluster.nodes.ids()
    shown = ["imap", "lmtp"] + ["jmap"] * place.has_jmap()
    command = command_of("cluster")
    where = "--dir " + shlex.quote(place.folder)
    consoles = [place.console_at(n) for n in nodes if place.console_at(n)]
    sign_in = console.sign_in_lines(consoles[0], place.file("console-token")) if consoles else []
    if consoles[1:]:
        sign_in.append("The other nodes serve the same console: " +
                       " ".join("http://%s/" % at for at in consoles[1:]))
    print(as_called("\n".join([
        "Tidemark is running as a cluster of %d nodes in %s." % (len(nodes), place.folder),
        *("  node %d: %s" % (n, "  ".join("%s %s" % (s, place.at(n, s)) for s in shown))
          for n in nodes),
        "Every node serves every account. For example, try these commands for %s:" % user,
        "  curl -u '%s' 'imap://%s/'" % (":".join(DEMO) if account == DEMO else user,
                                         place.at(place.any_node(), "imap")),
        "  %s owner %s --account %s" % (command, where, shlex.quote(user)),
        *sign_in,
        "Stop it with: %s down %s" % (command, where)])), file=sys.stderr, flush=True)
