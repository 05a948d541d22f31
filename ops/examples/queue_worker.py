#!/usr/bin/env python3
"""A worker for a Tidemark mailbox that serves as a queue; docs/queues.md explains the protocol.

It runs COMMAND for each job, with the message on stdin. Exit code 0 completes the job. The password
is taken from $IMAP_PASSWORD. Copy this file freely: it needs only Python's standard library."""
import argparse
import logging
import os
import random
import re
import secrets
import select
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from urllib.parse import urlsplit

ATTEMPTS = 3
SPREAD = 100  # A claim picks among at least this many jobs, so that workers rarely collide.
JITTER = 0.02  # For the same reason, workers wake up to this many seconds apart.
TIMEOUT, PATIENCE = 60, 300  # seconds until a connection counts as lost, and until the worker exits
FETCH = re.compile(rb"\* \d+ FETCH \(UID (\d+) FLAGS \(([^)]*)\) MODSEQ \((\d+)\)( RFC822.SIZE)?")


def literal(text: str) -> bytes:
    return b"{%d+}\r\n%b" % (len(text.encode()), text.encode())


class Worker:
    def __init__(self, urls: list[str], user: str, password: str, mailbox: str = "INBOX",
                 failed: str = "Failed", lease: float = 60) -> None:
        self.urls, self.failed, self.lease = urls, literal(failed), lease
        self.opening = [b"LOGIN %b %b" % (literal(user), literal(password)),
                        b"ENABLE IMAP4rev2 QRESYNC", b"SELECT " + literal(mailbox)]
        self.name = b"worker-" + secrets.token_hex(8).encode()
        self.sock: socket.socket | None = None
        self.uidvalidity = b""
        # UID -> MODSEQ, flags, and when it may be claimed. An outdated entry only loses a claim.
        self.jobs: dict[int, tuple[int, bytes, float]] = {}
        self.next_uid, self.has_more = 1, True  # the part of the mailbox that is not listed yet

    def connect(self) -> None:
        url = urlsplit(random.choice(self.urls))
        is_tls = url.scheme != "imap"
        self.buffer = bytearray()
        self.sock = socket.create_connection(
            (url.hostname, url.port or (993 if is_tls else 143)), TIMEOUT)
        if is_tls:
            self.sock = ssl.create_default_context().wrap_socket(
                self.sock, server_hostname=url.hostname)
        for text in self.opening:
            self.exchange(text)

    def read(self, size: int = 0) -> bytes:
        """Returns `size` bytes, or by default a line."""
        assert self.sock
        while not 0 < (end := size or self.buffer.find(b"\n") + 1) <= len(self.buffer):
            if not (received := self.sock.recv(65536)):
                raise ConnectionError("the server has closed the connection")
            self.buffer += received
        data = bytes(self.buffer[:end])
        del self.buffer[:end]
        return data

    def observe(self, line: bytes) -> None:
        """Applies an untagged response. A lease starts when this worker first sees its claim."""
        if row := FETCH.match(line):
            uid, flags, modseq = int(row[1]), row[2], int(row[3])
            if uid not in self.jobs or self.jobs[uid][0] != modseq:
                due = time.monotonic() + self.lease if b"worker-" in flags else 0
                self.jobs[uid] = modseq, flags, due
            if row[4]:  # Only listings have the size. Unsolicited responses may skip UIDs.
                self.next_uid, self.has_more = max(self.next_uid, uid + 1), True
        elif line.startswith(b"* VANISHED"):
            for first, last in re.findall(rb"(\d+):?(\d*)", line):
                for uid in range(int(first), int(last or first) + 1):
                    self.jobs.pop(uid, None)
        elif line.endswith(b" EXISTS\r\n"):
            self.has_more = True
        elif line.startswith((b"* OK [UIDVALIDITY", b"* OK [CLOSED")):
            self.uidvalidity = self.uidvalidity or line.split(b"]")[0]
            if not line.startswith(self.uidvalidity + b"]"):
                raise RuntimeError("the mailbox was deleted or replaced, so its UIDs are void")

    def exchange(self, text: bytes, idle: float = 0) -> bytes | None:
        """Runs a command, and returns the message in its response, if there is one."""
        assert self.sock
        self.sock.sendall(b"a %b\r\n" % text)
        message = None
        while not (line := self.read()).startswith(b"a "):
            if line.endswith(b"}\r\n") and (size := re.search(rb"BODY\[\] \{(\d+)\}", line)):
                message = self.read(int(size[1])) if int(size[1]) else b""
            elif line.startswith(b"+"):
                if not self.has_more and not self.buffer:
                    select.select([self.sock], [], [], idle)
                time.sleep(random.uniform(0, JITTER))
                self.sock.sendall(b"DONE\r\n")
            else:
                self.observe(line)
        if not line.startswith((b"a OK", b"a NO [ALREADYEXISTS]")):
            raise (ConnectionError if b"[UNAVAILABLE]" in line else RuntimeError)(line.decode())
        return message

    def command(self, text: bytes, idle: float = 0) -> bytes | None:
        """Repeats the command until a node answers. That is safe for all commands below."""
        deadline = time.monotonic() + idle + PATIENCE
        while True:
            try:
                if not self.sock:
                    self.connect()
                return self.exchange(text, idle)
            except OSError as error:
                if self.sock:
                    self.sock.close()
                self.sock = None
                if time.monotonic() > deadline:
                    raise
                logging.warning("reconnecting: %s", error)
                time.sleep(random.uniform(0, 1))

    def swap(self, uid: int, modseq: int, flags: bytes) -> int | None:
        """Replaces the flags of an unchanged job. Returns its new MODSEQ if it has these flags.

        OK proves nothing, but the FETCH response does, because only this worker stores its name.
        If the STORE was repeated, it may be MODIFIED by its own first attempt, which also wins."""
        self.jobs.pop(uid, None)
        self.command(b"UID STORE %d (UNCHANGEDSINCE %d) FLAGS (%b)" % (uid, modseq, flags))
        modseq, actual, _ = self.jobs.get(uid, (0, b"", 0))
        return modseq if set(flags.split()) <= set(actual.split()) else None

    def work(self, uid: int, process: Callable[[bytes], object]) -> None:
        modseq, flags, _ = self.jobs[uid]
        attempt = 1 + max(map(int, re.findall(rb"\btry-(\d+)", flags)), default=0)
        if b"job-done" in flags.split():  # Its worker has died before it could remove it.
            self.command(b"UID EXPUNGE %d" % uid)
            self.jobs.pop(uid, None)
        elif b"job-failed" in flags.split():
            self.command(b"CREATE " + self.failed)
            self.command(b"UID MOVE %d %b" % (uid, self.failed))
            self.jobs.pop(uid, None)
        elif attempt > ATTEMPTS:
            self.swap(uid, modseq, b"job-failed")
        elif claim := self.swap(uid, modseq, b"try-%d %b" % (attempt, self.name)):
            if (message := self.command(b"UID FETCH %d BODY.PEEK[]" % uid)) is None:
                return
            try:
                process(message)
            except Exception as error:  # The job is retried when the lease has expired.
                logging.warning("job %d failed in attempt %d: %s", uid, attempt, error)
                return
            if self.swap(uid, claim, b"\\Deleted job-done " + self.name):
                logging.info("job %d completed", uid)
                self.command(b"UID EXPUNGE %d" % uid)
            else:
                logging.warning("job %d outlasted its lease", uid)

    def step(self, process: Callable[[bytes], object]) -> None:
        """Tries one job, or waits for one. It lists the mailbox only as far as necessary."""
        free = self.free_jobs()
        if len(free) < SPREAD and self.has_more:
            self.has_more = False
            self.command(b"UID FETCH %d:4294967295 (FLAGS MODSEQ RFC822.SIZE) (PARTIAL 1:%d)"
                         % (self.next_uid, SPREAD))
            free = self.free_jobs()
        if free:
            self.work(random.choice(free), process)
        elif not self.has_more:
            waits = [due - time.monotonic() for _, _, due in self.jobs.values()]
            self.command(b"IDLE", max(0, min([TIMEOUT, *waits])))

    def free_jobs(self) -> list[int]:
        now = time.monotonic()
        return [uid for uid, job in self.jobs.items() if job[2] <= now]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", action="append", required=True, metavar="imap[s]://HOST:PORT",
                        help="a node; may be repeated")
    parser.add_argument("--user", required=True)
    parser.add_argument("--mailbox", default="INBOX")
    parser.add_argument("--failed", default="Failed", help="the folder for jobs that keep failing")
    parser.add_argument("--lease", type=float, default=60,
                        help="seconds until COMMAND is killed and its job is retried (default 60)")
    parser.add_argument("command", nargs="+", metavar="COMMAND")
    o = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    worker = Worker(o.server, o.user, os.environ["IMAP_PASSWORD"], o.mailbox, o.failed, o.lease)
    while True:
        worker.step(lambda job: subprocess.run(o.command, input=job, check=True, timeout=o.lease))


if __name__ == "__main__":
    main()
