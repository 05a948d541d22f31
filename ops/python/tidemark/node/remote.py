"""remote.py: the verbs of ops/node that need only the admin API, and neither root nor systemd."""
from __future__ import annotations

from tidemark.etcd import Etcd, Silent
from tidemark.messages import Trouble, Usage, say
from tidemark.node import drain, finalize, remove, report, set_aside, status, weights
from tidemark.node.node import ApiNode, Said
from tidemark.node.recover import CALL_SECONDS
from tidemark.recovery import reported, rows_of


def run_remove(node: ApiNode, said: Said) -> int:
    if said.lost:
        remove.declare_lost(node, said.lost)
        down = [str(n["id"]) for n in node.page()["nodes"]
                if n["state"] != "removed" and not n["here"]]
        if down:
            say("node %d was removed; partitions may still wait for node %s" % (
                said.lost, ", ".join(down)))
        else:
            node.wait_until("whole", remove.DAY)
        return 0
    node.need_coordinator()
    number = node.chosen(said.node)
    is_orchestrated = node.page().get("orchestrated")
    remove.require_drained(node, number)
    node.wish(number, "removed")
    say("node %d was removed from the cluster, and stops; %s" % (
        number, "delete its container or pod, and its volume" if is_orchestrated else
        "to remove its etcd member and keys, run `ops/node remove` on its machine"))
    return 0


def run_recover(node: ApiNode, said: Said) -> int:
    """The nodes notice the recovery themselves, because etcd keeps its address."""
    if not said.etcd or said.with_host:
        raise Usage("through the admin API, `recover` needs --etcd URL and does not take --with")
    if not said.etcd.startswith("https://" if said.etcd_tls else "http://"):
        raise Usage("--etcd needs an http:// URL, or an https:// URL and --etcd-tls DIR")
    page = node.page()
    if page["coordinator"]["health"] != "stopped":
        raise Trouble("node %d has not found etcd wiped or restored; start an empty etcd at the "
                      "address in cluster.etcd first" % page["node"])
    try:
        etcd = Etcd([said.etcd], said.etcd_tls, CALL_SECONDS)
        if etcd.get("/tidemark/%s/meta" % page["cluster"]):
            raise Trouble("etcd already has this cluster. If it was restored from a backup, first "
                          "delete the keys /tidemark/%s/" % page["cluster"])
        etcd.put_all(list(rows_of(page["cluster"], reported(node.admin.at, said.reports),
                                  said.accept_loss)))
    except Silent as e:
        raise Trouble("the request to etcd failed: %s" % e) from e
    say("etcd is rebuilt; the nodes use it within a few seconds")
    return 0


CLUSTER_VERBS = {"drain": drain.run, "remove": run_remove, "finalize": finalize.run,
                 "report": report.print_report, "recover": run_recover,
                 "set-aside": set_aside.run, "balance": weights.balance, "weight": weights.weight}


def run(said: Said) -> int:
    if said.verb == "status":
        return status.show_server(said.admin, said.display)
    node = ApiNode(said.admin)
    if "min_insync" not in node.page():
        raise Trouble("this command requires a cluster, but %s is a standalone server" % said.admin)
    return CLUSTER_VERBS[said.verb](node, said)
