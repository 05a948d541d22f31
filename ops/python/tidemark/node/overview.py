"""overview.py: the program of ops/status: which server of this machine is meant, and how it is."""
from __future__ import annotations

import os
import re
import shlex
from glob import iglob

from tidemark import messages, status
from tidemark.admin import DEFAULT, TLS, TOKEN_VARIABLE
from tidemark.cli.parser import Given
from tidemark.cluster.place import Place, made_of
from tidemark.machine import Machine, read
from tidemark.messages import Trouble, Usage
from tidemark.node import status as node_status, verbs
from tidemark.options import Display, display_of

ADMIN = re.compile(r'^admin: \{listen: "(.*)"\}', re.M)  # as ops/run writes it
NODE = re.compile(r"(.*)/node[0-9]+")  # a directory of ops/cluster

Server = tuple[str, str]  # the option that names it (--data or --dir), and its directory


def server_of(process: str, admin_at: str = "") -> list[Server]:
    """If ops/run or ops/cluster has started this one, with the admin port `admin_at` if given."""
    try:
        words = read(os.path.join(process, "cmdline")).split("\0")
        if "/tidemarkd" not in words[0] or "--config" not in words[:-2]:
            return []
        config = words[words.index("--config") + 1]
        if admin_at and admin_at.replace("localhost:", "127.0.0.1:") not in ADMIN.findall(
                read(config)):
            return []
    except (OSError, ValueError):
        return []
    folder = os.path.dirname(config)
    of_cluster = NODE.fullmatch(folder)
    if of_cluster:
        return [("--dir", of_cluster.group(1))]
    return [("--data", folder)] if os.path.exists(folder + "/tidemarkd.pid") else []


def servers_here(admin_at: str = "") -> list[Server]:
    return sorted({s for process in iglob("/proc/[0-9]*") for s in server_of(process, admin_at)})


def started_here() -> Server:
    found = servers_here()
    if not found:
        raise Trouble("no Tidemark server was found on this machine; run `ops/run` to start a test "
                      "server, or `ops/node init` to set up the service")
    if len(found) > 1:
        raise Trouble("several servers are running on this machine; choose one by passing one of "
                      "these options: " + ", ".join("%s %s" % s for s in found))
    return found[0]


def call_as(command: str) -> None:
    """What is said speaks of that command, which has more verbs."""
    os.environ["ME"] = messages.me().removesuffix("status") + command


# ---- each kind of server

def show_cluster(folder: str, display: Display) -> int:
    if not os.path.isdir(folder):
        raise Trouble("there is no directory %s" % folder)
    folder = os.path.abspath(folder)
    call_as("cluster")
    return status.main(display, status.Source(Place(folder, made_of(folder)).processes, "cluster",
                                              folder))


def show_run(folder: str, display: Display) -> int:
    found = ADMIN.search(read(os.path.join(folder, "tidemarkd.yaml")))
    if found is None:
        raise Trouble("no server was started in %s by `ops/run`" % folder)
    nodes = [{"id": 1, "admin": found.group(1)}]
    call_as("run --data " + shlex.quote(folder))
    return status.main(display, status.Source(
        lambda: {"nodes": [dict(n) for n in nodes], "etcd": []}, "run", folder))


def show(given: Given) -> int:
    if given.token is not None:
        if not (given.admin or "").startswith(TLS):
            raise Usage("--token needs --admin https://HOST:PORT")
        os.environ[TOKEN_VARIABLE] = given.token
    kind, folder = next((("--" + k, getattr(given, k)) for k in ("dir", "data")
                         if k in given.passed), ("", ""))
    if not kind and given.admin:
        found = servers_here(given.admin)
        kind, folder = found[0] if len(found) == 1 else ("", "")
    elif not kind and not Machine().config.exists() and not verbs.is_orchestrated(DEFAULT):
        kind, folder = started_here()
    if kind == "--dir":
        return show_cluster(folder, display_of(given))
    if kind == "--data":
        return show_run(folder, display_of(given))
    call_as("node")
    given.verb = "status"
    return verbs.call(node_status.run, given)


def main(given: Given) -> int:
    """Reports errors under this command's name, although the advice names other commands."""
    name = messages.me()
    try:
        return show(given)
    finally:
        os.environ["ME"] = name
