"""private_server.py: runs tidemarkd on a data directory, for this process alone.

A private server listens on loopback and on a socket of its own, takes no mail and keeps no search
index. It reads old message bodies from the object stores, and never writes to those.
"""
from __future__ import annotations

import argparse
import ctypes
import json
import os
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import IO, Any

from tidemark.admin import AdminError
from tidemark.backup import cold_stores
from tidemark.backup.session import Server
from tidemark.messages import Trouble
from tidemark.migrate.admin import Admin

START_SECONDS = 600
STOP_SECONDS = 60
PR_SET_PDEATHSIG = 1


def die_with_parent() -> None:
    """Otherwise the child of a killed command would write to the same files as its repetition."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


@contextmanager
def configured(data: str) -> Iterator[str]:
    """A configuration that names a data directory, and nothing else."""
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as config:
        json.dump({"data": data}, config)
        config.flush()
        yield config.name


def offline(program: str, data: str, *what: str, stdin: IO[str] | None = None) -> None:
    """Let the server's program do something to a data directory, and end."""
    with configured(data) as config:
        done = subprocess.run([program, "--config", config, *what], text=True, stdin=stdin,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              preexec_fn=die_with_parent)
    if done.returncode != 0:
        raise Trouble(done.stderr.strip())


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return int(s.getsockname()[1])


def cold_section(cold: cold_stores.ColdStores, cluster: str, live: Admin) -> dict[str, Any]:
    """The running server's settings take precedence, because a store may have moved since."""
    cold.stores.update(cold_stores.stores_of_server(live, cluster).stores)
    return cold.read_only_section()


def configure(folder: str, data: str, port: int, cold: dict[str, Any]) -> tuple[str, str]:
    """The configuration, and the admin socket that it names."""
    path, admin = (os.path.join(folder, name) for name in ("tidemarkd.yaml", "admin"))
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"data": data, "imap": {"listen": "127.0.0.1:%d" % port}, "loops": 2,
                   "imaps": {"listen": []}, "lmtp": {"listen": []}, "search": {"index": False},
                   "standby": {"listen": []},
                   "admin": {"listen": [], "socket": admin}, "log": {"level": "warn"},
                   # The files are hard links, so their compression would only fill the disk.
                   "erasure": {"deadline": "0", "rate": "1K"},
                   **({"cold": cold} if cold else {})}, f, ensure_ascii=False)
    return path, admin


class DamagedPartitions(Trouble):
    """The private server runs, but refuses to serve some partitions."""


def wait_ready(here: Server, process: subprocess.Popen[bytes], log: str) -> None:
    end = time.monotonic() + START_SECONDS
    status: dict[str, Any] = {}
    while process.poll() is None and time.monotonic() < end and not status.get("stopped"):
        with suppress(Trouble):
            status = here.admin.get("/status")
        if status.get("ready"):
            return
        time.sleep(0.02)
    with open(log, encoding="utf-8", errors="replace") as f:
        lines = f.read().strip().splitlines() or ["its log is empty"]
    if status.get("stopped"):
        raise DamagedPartitions("some partitions are damaged: " + next(
            (line for line in lines if "level=error" in line), lines[-1]))
    raise Trouble("the temporary server that reads the data did not start: %s" % lines[-1])


def admit_logins(here: Server) -> None:
    """The data may be that of a site that a switch has retired. A site without a standby refuses
    the request, and any other failure shows at the first login."""
    with suppress(AdminError):
        here.admin.post("/standby/resume", {"force": True})


@contextmanager
def serving(program: str, data: str, cold: dict[str, Any], *options: str) -> Iterator[Server]:
    """A server on a data directory, for this process alone."""
    with tempfile.TemporaryDirectory(prefix="tidemark-") as folder:  # a socket's path is short
        port = free_port()
        config, admin = configure(folder, data, port, cold)
        here = Server(argparse.Namespace(admin=admin, token=None, insecure=True,
                                         server="127.0.0.1:%d" % port))
        log = os.path.join(folder, "log")
        with open(log, "wb") as f:
            process = subprocess.Popen([program, "--config", config, "--repair-names", *options],
                                       stdin=subprocess.DEVNULL, stdout=f, stderr=f,
                                       start_new_session=True, preexec_fn=die_with_parent)
        try:
            wait_ready(here, process, log)
            admit_logins(here)
            yield here
        finally:
            process.terminate()
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
