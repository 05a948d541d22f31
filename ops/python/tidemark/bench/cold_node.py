"""cold_node.py: the node of `bench cold`, with its store and its mailbox of old messages."""
from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import time
from collections.abc import Callable, Iterable, Iterator
from itertools import islice

from tidemark.admin import Admin
from tidemark.figures import figures_of, value
from tidemark.imap import Imap, SocketStream

from .meter import process_cpu_us
from .servers import Tidemark, free_ports
from .slow_store import SlowStore
from .tool import Failed

ACCOUNTS = 4
APPEND_BATCH = 50
WAIT_SECONDS = 1800
RELOAD_SECONDS = 0.3
MAILBOX = "Old"


def wait_for(what: str, condition: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > end:
            raise Failed("%s took longer than %d s" % (what, WAIT_SECONDS))
        time.sleep(0.1)


def disk_bytes(folder: str) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(os.path.join(parent, name))
    return total


class ColdNode:
    """Nothing is packed before configure() is called."""

    def __init__(self, data: str, latency_seconds: float) -> None:
        self.data = data
        self.store = SlowStore(os.path.join(data, "store"), latency_seconds)
        self.server = Tidemark("node", "", "", 1, free_ports(), ACCOUNTS)

    def start(self) -> None:
        self.server.start(self.data)
        self.node = self.server.processes["nodes"][0]
        self.admin = Admin(self.node["admin"])
        self.folder = os.path.join(self.server.dir, "node1")
        with open(os.path.join(self.folder, "tidemarkd.yaml"), encoding="utf-8") as f:
            self.config = f.read()

    def stop(self) -> None:
        self.store.is_answering.set()
        with contextlib.suppress(Failed, AttributeError):  # It may never have started.
            self.server.stop()
        self.store.shutdown()

    def configure(self, options: dict[str, object]) -> None:
        """Reloads the node with a `cold:` section that has these options."""
        credentials = os.path.join(self.data, "credentials")
        with open(os.open(credentials, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.write("aws_access_key_id = bench\naws_secret_access_key = bench\n")
        section = {"after": "30d", "bandwidth": 0, "test": {"round": "2s", "min-age": 0},
                   "stores": {"main": {"url": self.store.url, "credentials": credentials}}}
        with open(os.path.join(self.folder, "tidemarkd.yaml"), "w", encoding="utf-8") as f:
            f.write("%scold: %s\n" % (self.config, json.dumps(section | options)))
        os.kill(self.node["pid"], signal.SIGHUP)
        time.sleep(RELOAD_SECONDS)

    def metric(self, name: str, **labels: str) -> float:
        return value(figures_of(self.node["admin"]), name, 0, **labels)

    def cpu_seconds(self) -> float:
        return process_cpu_us(self.node["pid"]) / 1e6

    @contextlib.contextmanager
    def session(self, command: str = "EXAMINE") -> Iterator[Imap]:
        """Logs in and applies `command` to the mailbox."""
        host, port = self.node["imap"].split(":")
        imap = Imap(SocketStream(host, int(port), None, WAIT_SECONDS), "the node")
        with contextlib.closing(imap):
            imap.ask("LOGIN bench1 bench")
            imap.ask("%s %s" % (command, MAILBOX))
            yield imap

    def fill(self, messages: Iterable[bytes]) -> None:
        """Appends the messages with an old date, and waits until they are indexed."""
        rest = iter(messages)
        with self.session("CREATE") as imap:
            while batch := list(islice(rest, APPEND_BATCH)):
                imap.send(b"fill APPEND %s%s\r\n" % (MAILBOX.encode(), b"".join(
                    b' "01-Jan-2020 00:00:00 +0000" {%d+}\r\n%s' % (len(m), m) for m in batch)))
                imap.end("fill")
            imap.ask("EXAMINE " + MAILBOX)
            imap.ask("SEARCH BODY w1")  # This makes the indexer work at full speed.
        wait_for("indexing", lambda: self.metric("tidemark_search_index_messages") > 0
                 and self.metric("tidemark_search_index_waiting") == 0)

    def packed_bodies(self) -> int:
        with open(os.path.join(self.folder, "log"), encoding="utf-8") as f:
            return sum(map(int, re.findall(r'msg="bodies packed".* bodies=(\d+)', f.read())))

    def reclaim_space(self) -> None:
        """Erasing an account rewrites all files, so the result does not depend on timers."""
        self.admin.post("/accounts", {"name": "erased", "password": "bench"})
        self.admin.ask("DELETE", "/accounts/erased")
        erasure = self.admin.post("/accounts/erased/erase", {})
        wait_for("compaction", lambda: self.admin.get("/erasures/%s" % erasure["id"])["done"])

    def local_bytes(self) -> dict[str, int]:
        """Returns the size of the directories that grow with the stored mail."""
        return {name: disk_bytes(os.path.join(self.folder, "mail", name))
                for name in ("state", "bulk", "words")}
