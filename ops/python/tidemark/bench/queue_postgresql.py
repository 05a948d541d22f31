"""queue_postgresql.py: a table in a private PostgreSQL server as the queue of `bench queue`.

As for Tidemark, the client speaks the protocol itself, in Python. A job takes three commits,
because a lease and a count of attempts must survive the worker. The claim also returns the job."""
from __future__ import annotations

import contextlib
import glob
import os
import pwd
import secrets
import shutil
import signal
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from tidemark.backup.private_server import free_port
from tidemark.machine import read

from .measured import die_with_parent
from .meter import read_family
from .queue_workers import DRAIN_BATCH, LEASE_SECONDS, Cycle, Queue
from .tool import Failed

START_SECONDS, START_POLL_SECONDS = 120, 0.05
PROTOCOL_3_0, PASSWORD_REQUEST = 3 << 16, struct.pack("!i", 3)
# The cache is as large as Tidemark's. Statistics of an empty table would suggest scanning it.
SETTINGS = ("listen_addresses=127.0.0.1", "unix_socket_directories=", "fsync=on",
            "synchronous_commit=on", "shared_buffers=256MB", "max_connections=300",
            "enable_seqscan=off", "jit=off")
TABLE = b"""CREATE TABLE jobs (id bigserial PRIMARY KEY, attempts int NOT NULL DEFAULT 0,
    leased_until timestamptz NOT NULL DEFAULT '-infinity', message text NOT NULL)"""
LEASE = b"attempts = attempts + 1, leased_until = now() + interval '%d s'" % LEASE_SECONDS
STATEMENTS = b"""PREPARE enqueue (text) AS INSERT INTO jobs (message) VALUES ($1);
    PREPARE claim AS UPDATE jobs SET %b WHERE id = (SELECT id FROM jobs WHERE leased_until < now()
        ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, attempts, message;
    PREPARE complete (bigint, int) AS DELETE FROM jobs WHERE id = $1 AND attempts = $2""" % LEASE


class Session:
    def __init__(self, port: int, password: str) -> None:
        self.password = password.encode()
        with socket.create_connection(("127.0.0.1", port)) as sock:
            self.stream = sock.makefile("rwb")
        self.exchange(b"", struct.pack("!i", PROTOCOL_3_0) + b"user\0postgres\0")

    def close(self) -> None:
        self.stream.close()

    def send(self, kind: bytes, text: bytes) -> None:
        self.stream.write(b"%b%b%b\0" % (kind, struct.pack("!i", len(text) + 5), text))
        self.stream.flush()

    def exchange(self, kind: bytes, text: bytes) -> list[bytes]:
        """Returns the values of the last row, none of which may be NULL."""
        self.send(kind, text)
        values: list[bytes] = []
        while len(head := self.stream.read(5)) == 5:
            kind, body = head[:1], self.stream.read(int.from_bytes(head[1:], "big") - 4)
            if kind == b"Z":
                return values
            if kind == b"D":
                values, at = [], 2
                while at < len(body):
                    start, at = at + 4, at + 4 + int.from_bytes(body[at:at + 4], "big")
                    values.append(body[start:at])
            elif kind == b"R" and body == PASSWORD_REQUEST:
                self.send(b"p", self.password)
            elif kind == b"E":
                raise Failed("PostgreSQL: " + body.replace(b"\0", b" ").decode(errors="replace"))
        raise Failed("PostgreSQL has closed the connection")

    def query(self, sql: bytes) -> list[bytes]:
        return self.exchange(b"Q", sql)


class Table(Queue):
    def __init__(self, pid: int, port: int, password: str) -> None:
        super().__init__()
        self.pid, self.login = pid, (port, password)
        self.session = Session(*self.login)

    def connect(self) -> Cycle:
        session = Session(*self.login)
        session.query(STATEMENTS)

        def cycle(job: bytes) -> bytes:
            session.query(b"EXECUTE enqueue ($job$%b$job$)" % job)
            while not (row := session.query(b"EXECUTE claim")):
                pass
            session.query(b"EXECUTE complete (%b, %b)" % (row[0], row[1]))
            return row[2]
        return cycle

    def fill(self, batches: Iterator[list[bytes]]) -> None:
        for jobs in batches:
            self.session.query(b"INSERT INTO jobs (message) VALUES " +
                               b",".join(b"($job$%b$job$)" % job for job in jobs))

    def drain(self, settle_seconds: float) -> None:
        first, last = map(int, self.session.query(b"SELECT min(id), max(id) FROM jobs"))
        for at in range(first, last + 1, DRAIN_BATCH):
            batch = b"WHERE id BETWEEN %d AND %d" % (at, at + DRAIN_BATCH - 1)
            self.session.query(b"UPDATE jobs SET %b %b" % (LEASE, batch))
            self.session.query(b"DELETE FROM jobs " + batch)

    def length(self) -> int:
        return int(self.session.query(b"SELECT count(id) FROM jobs")[0])

    def prepare(self) -> None:
        self.session.query(b"VACUUM (ANALYZE, INDEX_CLEANUP ON) jobs")

    def settled_cpu_us(self) -> float:
        self.session.query(b"CHECKPOINT")
        return read_family(self.pid).amounts["cpu_us"]


def programs_folder() -> str:
    """Debian keeps the server's programs out of the PATH."""
    found = sorted(glob.glob("/usr/lib/postgresql/[1-9][0-9]/bin/initdb"))
    if not (initdb := found[-1] if found else shutil.which("initdb")):
        raise Failed("PostgreSQL is missing; install the package postgresql, or pass "
                     "--servers tidemark")
    return os.path.dirname(os.path.realpath(initdb))


def unprivileged(folder: str) -> dict[str, Any]:
    """Returns the arguments of Popen for PostgreSQL's programs, which refuse to run as root."""
    arguments: dict[str, Any] = {"cwd": folder, "stdin": subprocess.DEVNULL, "env": {"LC_ALL": "C"}}
    if os.geteuid() == 0:
        user = pwd.getpwnam("nobody")
        os.chown(folder, user.pw_uid, user.pw_gid)
        arguments.update(user=user.pw_uid, group=user.pw_gid, extra_groups=[])
    return arguments


def connect_when_ready(server: subprocess.Popen[bytes], port: int, password: str) -> Table | None:
    deadline = time.monotonic() + START_SECONDS
    while server.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(OSError, Failed):
            return Table(server.pid, port, password)
        time.sleep(START_POLL_SECONDS)
    return None


@contextlib.contextmanager
def running(folder: str) -> Iterator[Table]:
    programs, port, password = programs_folder(), free_port(), secrets.token_hex(16)
    data, password_file = os.path.join(folder, "data"), os.path.join(folder, "password")
    os.mkdir(folder, 0o700)
    with open(password_file, "w") as f:
        os.fchmod(f.fileno(), 0o644)
        f.write(password)
    with open(os.path.join(folder, "log"), "wb") as log:
        options: dict[str, Any] = {**unprivileged(folder), "stdout": log, "stderr": log}
        subprocess.run([programs + "/initdb", "-D", data, "--username=postgres", "--no-sync",
                        "--auth=password", "--pwfile", password_file], **options)
        server = subprocess.Popen(
            [programs + "/postgres", "-D", data, "-p", str(port), *("--" + s for s in SETTINGS)],
            start_new_session=True, preexec_fn=die_with_parent, **options)
    try:
        if not (table := connect_when_ready(server, port, password)):
            raise Failed("PostgreSQL has not started:\n" + read(log.name)[-1000:])
        with contextlib.closing(table.session):
            table.session.query(TABLE)
            yield table
    finally:
        server.send_signal(signal.SIGQUIT)  # without a checkpoint
        server.wait()
