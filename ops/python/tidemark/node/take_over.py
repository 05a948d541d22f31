"""take_over.py: ops/node take-over: the survivor of two machines without a witness continues alone.

It is a recovery (D3) that also removes the other node and lets the partitions grow again (R14).
That machine cannot continue when it returns, because its etcd member is one of two.
"""
from __future__ import annotations

import socket
import sys
from contextlib import suppress

from tidemark.admin import Json
from tidemark.etcd import Silent
from tidemark.machine import ETCD_PEER_PORT
from tidemark.messages import Trouble, agrees, say
from tidemark.node import recover
from tidemark.node.etcd_member import EtcdMember, node_rows
from tidemark.node.node import START_SECONDS, Node, Said, show
from tidemark.node.report import MISS_SECONDS, misses_etcd
from tidemark.recovery import lost_its_end, members, reported, restart_advice, rows_of_survivor
from tidemark.waiting import wait_for

CONNECT_SECONDS = 2


def run(node: Node, said: Said) -> int:
    member = EtcdMember(node.services, node.machine.address())
    if not node.has_process():
        raise Trouble("this node is not running; start it with `systemctl start --no-block "
                      "tidemarkd`, then run this command again")
    if not recover.is_recovered(node, member):
        other = other_node(node)
        require_silence(other)
        require_pair(node, member, other)
        require_in_sync(node, said)
        confirm(said, other)
        wait_for(MISS_SECONDS, lambda: misses_etcd(node))
        require_silence(other)  # the prompt may have been open for a long time
        recover.create_etcd(node, member, list(rows_of_survivor(
            node.machine.uuid(), reported(node.admin.at, []))))
    recover.finish(node, member)
    if not wait_for(START_SECONDS, lambda: is_alone(node)):
        raise Trouble("the node does not use the new etcd; see `ops/status`")
    if any(map(lost_its_end, node.page()["partitions"])):
        raise Trouble("this node has taken over, but " + restart_advice([node.id()]))
    node.wait_until("serving", START_SECONDS)
    say("this node now serves all mail, from a single disk. When the other machine is back, run "
        "`ops/node rejoin` there. To replace it instead, run `ops/node token` here")
    return 0


def is_alone(node: Node) -> bool:
    page = node.page()
    return not misses_etcd(node) and node.answers() and all(
        members(p) == [page["node"]] for p in page["partitions"])


def rival_of(node: Node) -> str:
    """If this node is alone, returns the host of a removed node that has taken over too.
    Otherwise returns an empty string."""
    with suppress(Silent):
        current = node_rows(node.machine)
        if len(current) != 1:
            return ""
        hosts = {str(row.get("address", "")).rpartition(":")[0]
                 for row in node_rows(node.machine, removed=True).values()}
        for host in sorted(hosts - {"", node.machine.address()}):
            if node.is_removed_in([recover.client_url(host)], min(current)):
                return host
    return ""


def other_node(node: Node) -> Json:
    page = node.page()
    others: list[Json] = [n for n in page["nodes"]
                          if n["state"] != "removed" and n["id"] != page["node"]]
    if not others:
        raise Trouble("this is the only node of the cluster, so there is nothing to take over")
    if len(others) > 1:
        raise Trouble("this command is for a cluster of two nodes, but this one has %d. If etcd "
                      "has lost its quorum, see `ops/node recover`" % (len(others) + 1))
    return others[0]


def is_listening(host: str, port: int) -> bool:
    with suppress(OSError), socket.create_connection((host.strip("[]"), port), CONNECT_SECONDS):
        return True
    return False


def require_silence(other: Json) -> None:
    host, _, ports = other["address"].rpartition(":")
    for port in int(ports.partition(",")[0]), ETCD_PEER_PORT:
        if is_listening(host, port):
            raise Trouble("the machine of node %d still answers at %s:%d; nothing was changed. "
                          "Start its services or switch it off. If it has taken over, run "
                          "`ops/node rejoin` here" % (other["id"], host, port))


def require_pair(node: Node, member: EtcdMember, other: Json) -> None:
    """With a third member, the other machine could regain a quorum and serve mail as well."""
    if recover.is_used(node):
        raise Trouble("etcd is working, so the cluster fails over by itself, unless this node may "
                      "lack changes; see `ops/status`. If the only current copy is lost, see the "
                      'manual: troubleshooting.md, "The last copy"')
    urls = member.known_urls()
    host = other["address"].rpartition(":")[0]
    if third := urls - {member.client, recover.client_url(host)}:
        raise Trouble("etcd has another member at %s; start it, and the cluster fails over by "
                      "itself. If it is permanently lost too, see `ops/node recover`" % min(third))
    if member.client not in urls:
        raise Trouble("this machine is not an etcd member, so the other would continue alone when "
                      "it returns. If it is permanently lost, see `ops/node recover`")


def require_in_sync(node: Node, said: Said) -> None:
    page = node.page()
    in_sync = [p for p in page["partitions"] if page["node"] in members(p) and not p.get("damaged")]
    if len(in_sync) < page["partition_count"] and not said.accept_loss:
        raise Trouble("this node is out of sync in %d partitions, so it may lack acknowledged "
                      "mail. Start the other machine, or pass --accept-loss to continue without "
                      "that mail" % (page["partition_count"] - len(in_sync)))
    if page["min_insync"] == 1 and not said.accept_loss:
        raise Trouble("with cluster.min-insync: 1, the other node may have accepted mail alone. "
                      "Start it, or pass --accept-loss to continue without such mail")


def confirm(said: Said, other: Json) -> None:
    show("Node %d at %s will be removed from the cluster. Every mailbox gets a new UIDVALIDITY,\n"
         "so clients download their mail again. That machine must be off, not just unreachable." %
         (other["id"], other["address"].rpartition(":")[0]))
    if said.other_is_off or (sys.stdin.isatty() and agrees("Is it off?")):
        return
    raise Trouble("nothing was changed; to confirm that the machine is off, pass --other-is-off")
