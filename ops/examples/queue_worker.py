#!/usr/bin/env python3
"""A worker for a Tidemark mailbox that serves as a queue; docs/queues.md explains the protocol.

It logs in with $IMAP_PASSWORD and runs COMMAND with each job on stdin. Exit code 0 completes it.
Otherwise, or if COMMAND outlasts the lease and is killed, it is retried. Copy this file freely."""
import argparse
import logging
import os
import random
import re
import select
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from urllib.parse import urlsplit

TRIES = b"try-1", b"try-2", b"try-3"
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
        self.name, self.uidvalidity = b"worker-" + os.urandom(8).hex().encode(), b""
        self.sock = socket.socket()
        self.sock.close()  # command() connects whenever the socket is closed.
        # UID -> MODSEQ, flags, and when it may be claimed. An outdated entry only loses a claim.
        self.jobs: dict[int, tuple[int, set[bytes], float]] = {}
        self.next_uid, self.has_more = 1, True  # the part of the mailbox that is not listed yet

    def connect(self) -> None:
        url = urlsplit(random.choice(self.urls))
        host, port = url.hostname, url.port or (143 if url.scheme == "imap" else 993)
        self.sock, self.buffer = socket.create_connection((host, port), TIMEOUT), bytearray()
        if url.scheme != "imap":
            self.sock = ssl.create_default_context().wrap_socket(self.sock, server_hostname=host)
        for text in self.opening:
            self.exchange(text)

    def read(self, size: int = 0) -> bytes:
        """Returns `size` bytes, or by default a line."""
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
            uid, flags, modseq = int(row[1]), set(row[2].split()), int(row[3])
            if uid not in self.jobs or self.jobs[uid][0] != modseq:
                due = time.monotonic() + self.lease if flags & {*TRIES, b"job-done"} else 0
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
        elif line.startswith(b"* OK [PERMANENTFLAGS") and rb"\Flagged \Deleted" not in line:
            raise RuntimeError("the user needs the rights rwte")  # STORE would ignore flags.

    def exchange(self, text: bytes, idle: float = 0) -> bytes | None:
        """Runs a command, and returns the message in its response, if there is one."""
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
            if (is_lost := b"[UNAVAILABLE]" in line) or not re.match(b"CREATE|UID MOVE", text):
                raise (ConnectionError if is_lost else RuntimeError)(line[2:-2].decode())
            logging.warning("--failed: %s", line[2:-2].decode())  # The other jobs continue.
        return message

    def command(self, text: bytes, idle: float = 0) -> bytes | None:
        """Repeats the command until a node answers. That is safe for all commands below."""
        deadline = time.monotonic() + idle + PATIENCE
        while True:
            try:
                if self.sock.fileno() < 0:
                    self.connect()
                return self.exchange(text, idle)
            except OSError as error:
                self.sock.close()
                if time.monotonic() > deadline:
                    raise
                logging.warning("reconnecting: %s", error)
                time.sleep(random.uniform(0, 1))

    def swap(self, uid: int, modseq: int, flags: bytes) -> int | None:
        """Replaces an unchanged job's flags, and returns its new MODSEQ if this worker has won.
        Only the FETCH response tells: OK can lose, and a repeated STORE's MODIFIED can win."""
        self.jobs.pop(uid, None)
        self.command(b"UID STORE %d (UNCHANGEDSINCE %d) FLAGS (%b)" % (uid, modseq, flags))
        modseq, actual, _ = self.jobs.get(uid, (0, set[bytes](), 0.0))
        return modseq if set(flags.split()) <= actual else None

    def work(self, uid: int, process: Callable[[bytes], object]) -> None:
        modseq, flags, _ = self.jobs.pop(uid)
        attempt = 1 + max((n for n, flag in enumerate(TRIES, 1) if flag in flags), default=0)
        if b"job-done" in flags:  # Its worker has died before it could remove it.
            self.command(b"UID EXPUNGE %d" % uid)
        elif b"job-failed" in flags:
            self.command(b"CREATE " + self.failed)
            self.command(b"UID MOVE %d %b" % (uid, self.failed))
        elif attempt > len(TRIES):
            self.swap(uid, modseq, b"job-failed")
        elif claim := self.swap(uid, modseq, b"%b %b" % (TRIES[attempt - 1], self.name)):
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
        if self.has_more and len(self.free_jobs()) < SPREAD:
            self.has_more = False
            self.command(b"UID FETCH %d:4294967295 (FLAGS MODSEQ RFC822.SIZE) (PARTIAL 1:%d)"
                         % (self.next_uid, SPREAD))
        if free := self.free_jobs():
            self.work(random.choice(free), process)
        elif not self.has_more:
            waits = [due - time.monotonic() for _, _, due in self.jobs.values()]
            self.command(b"IDLE", max(0, min([TIMEOUT, *waits])))

    def free_jobs(self) -> list[int]:
        now = time.monotonic()
        return [uid for uid, job in self.jobs.items() if job[2] <= now]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", action="append", required=True, metavar="imap[s]://HOST:PORT")
    parser.add_argument("--user", required=True)
    parser.add_argument("--mailbox", default="INBOX")
    parser.add_argument("--failed", default="Failed", help="the folder for jobs that keep failing")
    parser.add_argument("--lease", type=float, default=60, help="seconds for each attempt (60)")
    parser.add_argument("command", nargs="+", metavar="COMMAND")
    o = parser.parse_args()
    if not (password := os.environ.pop("IMAP_PASSWORD", "")):  # COMMAND does not inherit it.
        parser.error("set IMAP_PASSWORD")
    if not all(re.fullmatch(r"imaps?://([\w.-]+|\[.+\])(:\d+)?/?", url) for url in o.server):
        parser.error("--server must be imap://HOST:PORT or imaps://HOST:PORT")
    if not shutil.which(o.command[0]) or o.lease <= 0:  # Either would fail every job.
        parser.error("COMMAND must be an executable, and --lease must be positive")
    if o.failed.upper() == o.mailbox.upper():
        parser.error("--failed must differ from --mailbox")
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    worker = Worker(o.server, o.user, password, o.mailbox, o.failed, o.lease)
    while True:
        worker.step(lambda job: subprocess.run(o.command, input=job, check=True, timeout=o.lease))


if __name__ == "__main__":
    try:
        main()
    except (OSError, RuntimeError, KeyboardInterrupt) as reason:
        raise SystemExit(str(reason) or 130) from None
