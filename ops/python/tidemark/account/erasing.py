"""The command `tidemark account erase`: starts an erasure and waits for all nodes."""
from __future__ import annotations

import time
from typing import Any

from tidemark.admin import Admin, Refused
from tidemark.backup.abandoned import find_abandoned, warn_of_abandoned
from tidemark.messages import Trouble, say
from tidemark.output import REPORTED, print_result

FIRST_POLL_SECONDS = 0.2
LAST_POLL_SECONDS = 10.0
UNREACHABLE_SECONDS = 5.0  # a node that is merely restarting is back sooner


def start(admin: Admin, page: str, name: str, earlier: bool) -> Any:
    try:
        return admin.post(page + "/erase", {"earlier": earlier})
    except Refused as e:
        if e.status == 409 and "the account exists" in str(e):
            raise Trouble("the account %s exists. Delete it first, or use --earlier to erase only "
                          "the deleted accounts that had this name" % name) from e
        raise


def wait_for_nodes(admin: Admin, progress: Any) -> Any:
    """Returns the final progress. Fails if only unreachable or blocked nodes are left."""
    shown: dict[int, str] = {}
    standby = None
    pause = FIRST_POLL_SECONDS
    last_working = time.monotonic()
    while True:
        for node in progress["nodes"]:
            if shown.get(node["node"]) != node["activity"]:
                shown[node["node"]] = node["activity"]
                say("node %d: %s" % (node["node"], node["activity"]))
        if progress.get("standby", standby) != standby:
            standby = progress["standby"]
            say("standby: " + standby)
        if progress["done"]:
            return progress
        left = [node for node in progress["nodes"] if not node["done"]]
        blocked = [node for node in left if node["activity"].startswith("blocked")]
        if not left and standby == "unreachable":
            # A new leader has no report from the standby for a moment.
            if time.monotonic() - last_working > UNREACHABLE_SECONDS:
                raise Trouble("the erasure is pending on the standby, which is not following. Run "
                              "this command again when it is, or run `ops/standby remove` and wipe "
                              "its disk")
        elif not left or any(node["reached"] and node not in blocked for node in left):
            last_working = time.monotonic()
        elif blocked:
            raise Trouble("the erasure is not complete, because these nodes keep data aside that "
                          "may contain the account, and the only copy of other mail: %s. Restore "
                          "that mail as troubleshooting.md in the manual explains, delete the "
                          "items in aside/ that have a file `unerased`, and run this command again"
                          % ", ".join(str(node["node"]) for node in blocked))
        elif time.monotonic() - last_working > UNREACHABLE_SECONDS:
            raise Trouble("the erasure is not complete, because these nodes are unreachable and "
                          "may still have the data: %s. Run this command again when they are "
                          "back, or remove them from the cluster and wipe their disks"
                          % ", ".join(str(node["node"]) for node in left))
        time.sleep(pause)
        pause = min(pause * 1.1, LAST_POLL_SECONDS)
        progress = admin.get("/erasures/%d" % progress["id"])


def erase(admin: Admin, page: str, name: str, earlier: bool) -> None:
    progress = wait_for_nodes(admin, start(admin, page, name, earlier))
    say("all accounts that were deleted before this command are erased from the nodes' files; "
        "earlier backups still contain them")
    abandoned = find_abandoned(admin)
    warn_of_abandoned(abandoned)
    if abandoned is None or len(progress["nodes"]) > 1 or "standby" in progress:
        say("backups of replaced or reinstalled nodes never expire; to find all of them, run "
            "`ops/status` as root on each machine")
    print_result({"name": name, "done": "erased", "nodes": [n["node"] for n in progress["nodes"]],
                  **({"abandoned_backups": [s.path for s in abandoned]} if abandoned else {})},
                 REPORTED)
