#!/usr/bin/env python3
"""A worker for a Tidemark mailbox that serves as a queue; docs/queues.md explains the protocol.

It logs in with $IMAP_PASSWORD and runs COMMAND with each job on stdin. Exit code 0 completes the
job. Otherwise it is retried later. SIGTERM stops the worker gracefully. Copy this file freely."""
import argparse
import contextlib
import logging
import math
import os
import random
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from urllib.parse import urlsplit

WINDOW, SMALL = 10, 8192  # This many jobs are fetched together, with bodies below this size.
SPREAD, HEAD = 100, 2000  # Picks among this many of the oldest jobs rarely collide.
RELIST = 3  # seconds between a busy worker's listings
TICK = 0.2  # seconds between a waiting worker's checks of the clock
MAX_PAUSE = 1  # seconds for which an idle worker leaves a job to the others
MAX_DELAY = 3600  # seconds between two attempts
TIMEOUT, PATIENCE = 60, 300  # seconds until a connection counts as lost, and until the worker exits
NOTIFY_BUSY = b"NOTIFY SET (SELECTED-DELAYED (MessageNew MessageExpunge))"
NOTIFY_IDLE = b"NOTIFY SET (SELECTED-DELAYED (MessageNew MessageExpunge FlagChange))"
FETCH = re.compile(rb"\* \d+ FETCH \(UID (\d+) FLAGS \(([^)]*)\) MODSEQ \((\d+)\)")
Process = Callable[[bytes], object]


def literal(text: str) -> bytes:
    return b"{%d+}\r\n%b" % (len(text.encode()), text.encode())


def uid_set(uids: list[int]) -> bytes:
    return b",".join(b"%d" % uid for uid in uids)


def due(when: float) -> set[bytes]:
    """Spells a Unix time with one keyword for each digit: 305 is due-3e2 due-5e0."""
    digits = reversed(str(math.ceil(when)))
    return {f"due-{digit}e{power}".encode() for power, digit in enumerate(digits) if digit != "0"}


def tries(count: int) -> set[bytes]:
    """Keeps the earlier attempts' keywords, because the worker of 0.15.0 knows only three."""
    return {b"try-%d" % n for n in range(1, count + 1)}


class Job:
    """A job as last seen. If it has changed since, a STORE fails and returns its new state."""

    def __init__(self, uid: int, flags: bytes, modseq: int, lease: float) -> None:
        self.uid, self.modseq = uid, modseq
        self.keywords = {flag for flag in flags.split() if not flag.startswith(b"\\")}
        self.holders = {keyword for keyword in self.keywords if keyword.startswith(b"worker-")}
        self.attempts = max(map(int, re.findall(rb"(?<!\S)try-(\d\d?)(?!\S)", flags)), default=0)
        self.due: float = sum(map(float, re.findall(rb"(?<!\S)due-(\de\d)(?!\S)", flags)))
        if not self.due and (self.attempts or b"job-done" in self.keywords):
            self.due = time.time() + lease  # Without a deadline, the lease starts on first sight.

    def store(self, keywords: set[bytes]) -> bytes:
        """Returns the command that replaces the flags, unless the job has changed."""
        flags = b" ".join(keywords) + (b" \\Deleted" if b"job-done" in keywords else b"")
        return b"UID STORE %d (UNCHANGEDSINCE %d) FLAGS (%b)" % (self.uid, self.modseq, flags)


@dataclass
class Session:
    """An IMAP session that survives the loss of nodes, and what it has seen of the mailbox."""
    urls: list[str]
    user: str
    password: str
    mailbox: str = "INBOX"
    failed: str = "Failed"
    lease: float = 60

    def __post_init__(self) -> None:
        self.urls = random.sample(self.urls, len(self.urls))
        self.sock = socket.socket()
        self.sock.close()  # command() connects whenever the socket is closed.
        self.jobs: dict[int, Job] = {}
        self.bodies: dict[int, bytes] = {}
        self.exists, self.uidvalidity = 0, b""
        self.is_stale = True  # `jobs` may have missed expunges.
        self.pause = MAX_PAUSE / 4  # It grows with the competition for new jobs.
        self.stop_at = self.give_up_at = math.inf

    def connect(self) -> None:
        self.urls.append(self.urls.pop(0))
        url = urlsplit(self.urls[0])
        host, port = url.hostname, url.port or (143 if url.scheme == "imap" else 993)
        timeout = min(max(self.lease / 3, 5), TIMEOUT)  # in time to renew through another node
        self.sock, self.buffer = socket.create_connection((host, port), timeout), bytearray()
        if url.scheme != "imap":
            self.sock = ssl.create_default_context().wrap_socket(self.sock, server_hostname=host)
        self.is_stale = True
        self.exchange(b"LOGIN %b %b" % (literal(self.user), literal(self.password)))
        self.exchange(b"ENABLE IMAP4rev2 QRESYNC", b"SELECT " + literal(self.mailbox), NOTIFY_BUSY)

    def read(self, size: int = 0) -> bytes:
        """Returns `size` bytes, or by default a line."""
        while not 0 < (end := size or self.buffer.find(b"\n") + 1) <= len(self.buffer):
            if not (received := self.sock.recv(65536)):
                raise ConnectionError("the server has closed the connection")
            self.buffer += received
        data = bytes(self.buffer[:end])
        del self.buffer[:end]
        return data

    def observe(self, line: bytes) -> Job | None:
        """Applies an untagged response, and returns the job that it describes."""
        if row := FETCH.match(line):
            uid, modseq = int(row[1]), int(row[3])
            if uid not in self.jobs or self.jobs[uid].modseq != modseq:
                self.jobs[uid] = Job(uid, row[2], modseq, self.lease)
            if size := re.search(rb"BODY\[\](<0>)? \{(\d+)\}\r\n", line):
                body = self.read(int(size[2])) if int(size[2]) else b""
                if not size[1] or len(body) < SMALL:  # Otherwise it may be truncated.
                    self.bodies[uid] = body
            return self.jobs[uid]
        if line.startswith(b"* VANISHED"):
            for first, last in re.findall(rb"(\d+):?(\d*)", line):
                for uid in range(int(first), int(last or first) + 1):
                    self.jobs.pop(uid, None)
                    self.exists -= 1
        elif line.endswith(b" EXISTS\r\n"):
            self.exists = int(line.split()[1])
        elif line.startswith((b"* OK [UIDVALIDITY", b"* OK [CLOSED")):
            self.uidvalidity = self.uidvalidity or line.split(b"]")[0]
            if not line.startswith(self.uidvalidity + b"]"):
                raise RuntimeError("the mailbox was deleted or replaced, so its UIDs are void")
        elif line.startswith(b"* OK [PERMANENTFLAGS") and rb"\Flagged \Deleted" not in line:
            raise RuntimeError("the user needs the rights rwte")  # STORE would ignore flags.
        elif line.startswith((b"* BYE", b"* OK [NOTIFICATIONOVERFLOW")):
            raise ConnectionError(line[2:-2].decode())
        return None

    def exchange(self, *commands: bytes, may_fail: bool = False) -> dict[int, Job]:
        """Pipelines the commands, and returns the jobs in their responses."""
        self.sock.sendall(b"".join(b"a %b\r\n" % command for command in commands))
        jobs = {}
        for _ in commands:
            while not (line := self.read()).startswith(b"a "):
                if line.startswith(b"+"):
                    self.idle()
                    self.sock.sendall(b"DONE\r\n")
                elif job := self.observe(line):
                    jobs[job.uid] = job
            if not line.startswith((b"a OK", b"a NO [ALREADYEXISTS]")):
                answer = line[2:-2].decode()
                if not may_fail:
                    raise (ConnectionError if "[UNAVAILABLE]" in answer else RuntimeError)(answer)
                logging.warning("continuing after %s", answer)
        return jobs

    def command(self, *commands: bytes, may_fail: bool = False) -> dict[int, Job]:
        """Repeats the commands until a node answers. That is safe for all commands below."""
        while True:
            try:
                if self.sock.fileno() < 0:
                    self.connect()
                jobs = self.exchange(*commands, may_fail=may_fail)
                self.give_up_at = math.inf
                return jobs
            except (OSError, RuntimeError) as error:
                self.sock.close()
                now = time.monotonic()
                self.give_up_at = min(self.give_up_at, now + PATIENCE, self.stop_at + 3)
                if isinstance(error, RuntimeError) or now > self.give_up_at:
                    raise
                logging.warning("reconnecting: %s", error)
                time.sleep(random.uniform(0, 1))

    def free_jobs(self) -> list[int]:
        now = time.time()
        return [uid for uid, job in self.jobs.items() if job.due <= now]

    def may_have_work(self) -> bool:
        return self.is_stale or len(self.jobs) < self.exists or bool(self.free_jobs())

    def idle(self) -> None:
        """Waits in IDLE until there has been work for a random time. Most idle workers see
        another one's claim before that, and send nothing."""
        end, wake = time.monotonic() + TIMEOUT, math.inf
        while (now := time.monotonic()) < min(end, wake) and self.stop_at == math.inf:
            if not self.may_have_work():
                wake = math.inf
            elif wake == math.inf:
                wake = now + random.uniform(0, self.pause)
                self.pause = min(2 * self.pause, MAX_PAUSE)
            if self.buffer or select.select([self.sock], [], [], min(TICK, wake - now))[0]:
                self.observe(self.read())
                while self.buffer:
                    self.observe(self.read())


@dataclass
class Worker(Session):
    """Finds, claims and ends jobs. Call step() in a loop, with a function that processes one."""
    attempts: int = 15
    delay: float = 10
    drain: bool = False

    def __post_init__(self) -> None:
        super().__post_init__()
        self.name = b"worker-" + os.urandom(8).hex().encode()
        self.window: list[int] = []  # the jobs to try next
        self.completed: list[int] = []  # the jobs to expunge
        self.claim: Job | None = None  # the job in progress, unless another worker has taken it
        self.next_uid, self.listed_modseq = 1, 0  # how far the mailbox is listed
        self.relist_at = self.renew_at = 0.0
        self.has_overdue = self.prefetches = False

    # Finding jobs

    def list_oldest(self) -> None:
        """Updates the known jobs regularly, and lists further ones until enough are free."""
        if time.monotonic() > self.relist_at:
            self.command(b"UID FETCH 1:%d (FLAGS MODSEQ) (CHANGEDSINCE %d)"
                         % (max(self.jobs, default=1), self.listed_modseq))
            self.listed_modseq = max((job.modseq for job in self.jobs.values()), default=0)
            self.relist_at = time.monotonic() + RELIST
        if self.is_stale:
            self.jobs, self.next_uid, self.listed_modseq, self.is_stale = {}, 1, 0, False
        while len(self.jobs) < self.exists and len(self.free_jobs()) < HEAD:
            listed = self.command(b"UID FETCH %d:* (FLAGS MODSEQ) (PARTIAL 1:%d)"
                                  % (self.next_uid, HEAD))
            self.next_uid = max(self.next_uid, max(listed, default=0) + 1)

    def pick(self) -> list[int]:
        """Returns the next window. With a backlog, most windows need no listing."""
        self.bodies.clear()
        items = b"(FLAGS MODSEQ%b)" % (b" BODY.PEEK[]<0.%d>" % SMALL if self.prefetches else b"")
        if self.exists > SPREAD and not self.has_overdue and time.monotonic() < self.relist_at:
            first = random.randint(1, min(self.exists, HEAD) - WINDOW + 1)
            jobs = self.command(b"UID FETCH 1:* %b (PARTIAL %d:%d)"
                                % (items, first, first + WINDOW - 1), may_fail=True)
            if window := [uid for uid, job in jobs.items() if job.due <= time.time()]:
                return window
        self.list_oldest()
        free = sorted(self.free_jobs())
        overdue = [uid for uid in free if self.jobs[uid].due]
        self.has_overdue = bool(overdue)
        oldest = (overdue or free)[:SPREAD]
        if window := random.sample(oldest, min(WINDOW, len(oldest))):
            self.command(b"UID FETCH %b %b" % (uid_set(window), items), may_fail=True)
        return window

    def next_job(self) -> Job | None:
        """Returns a free job of the window, and removes those that have ended."""
        while self.window and self.stop_at == math.inf:
            job = self.jobs.get(self.window.pop())
            if not job or job.due > time.time():
                continue
            if not job.keywords & {b"job-done", b"job-failed"}:
                return job
            job.due = time.time() + self.lease  # If it cannot be removed, the others continue.
            if b"job-done" in job.keywords:
                self.completed.append(job.uid)
            else:
                self.command(b"CREATE " + literal(self.failed),
                             b"UID MOVE %d %b" % (job.uid, literal(self.failed)), may_fail=True)
        return None

    # Holding a claim

    def new_lease(self, state: set[bytes]) -> set[bytes]:
        """Returns the keywords of a lease that starts now, and schedules its renewal."""
        self.renew_at = time.monotonic() + self.lease / 3
        return state | {self.name} | due(time.time() + self.lease)

    def send_claim(self, job: Job, keywords: set[bytes]) -> None:
        """If the mailbox has no room for the keywords, it frees those of dead workers."""
        try:
            self.command(job.store(keywords))
        except RuntimeError as error:
            if "[LIMIT]" not in str(error):
                raise
            logging.warning("waiting after %s", error)
            time.sleep(random.uniform(0, MAX_PAUSE))
            expired = [self.jobs[uid] for uid in self.free_jobs() if self.jobs[uid].holders]
            self.command(*(old.store(old.keywords - old.holders) for old in expired[:SPREAD]))

    def change(self, keywords: set[bytes], *pipelined: bytes) -> bool:
        """Replaces the claimed job's keywords, and returns false if the claim is lost. Only the
        FETCH response tells: OK can lose, and a repeated STORE's MODIFIED can win."""
        while self.claim:  # It repeats if only an annotation or another flag has changed.
            job = self.command(self.claim.store(keywords), *pipelined).get(self.claim.uid)
            if job and job.keywords == keywords:
                self.claim = job
                return True
            if not job or self.name not in job.keywords:
                logging.warning("job %d outlasted its lease", self.claim.uid)
                job = None
            self.claim, pipelined = job, ()
        return False

    def renew(self) -> bool:
        """Extends the lease when necessary. A long job calls it often, and ends if it is false."""
        if self.claim and time.monotonic() > self.renew_at:
            self.change(self.new_lease(tries(self.claim.attempts)))
        return self.claim is not None and time.monotonic() < self.stop_at

    def record(self, attempt: int, reason: str) -> None:
        """Annotates the claimed job. Without the right n or quota, only the log has the reason."""
        if job := self.claim:
            logging.warning("job %d failed in attempt %d: %s", job.uid, attempt, reason)
            self.command(b"UID STORE %d ANNOTATION (/vendor/tidemark/try-%d (value.shared %b))"
                         % (job.uid, attempt, literal(reason[:1000])), may_fail=True)

    def complete(self, *pipelined: bytes) -> None:
        """Completes the claimed job, if there is one. Others remove it after a lease."""
        done = {b"job-done", self.name} | due(time.time() + self.lease)
        if self.change(done, *pipelined) and self.claim:
            logging.info("job %d completed", self.claim.uid)
            self.completed.append(self.claim.uid)
        self.claim = None

    def attempt(self, job: Job, process: Process) -> None:
        """Processes the job, which was just claimed. The claim remains only after a success."""
        attempt = job.attempts + 1
        if job.holders:
            self.record(job.attempts, "the lease has expired")
        if attempt <= self.attempts:
            try:
                process(self.body(job.uid))
                return
            except Exception as error:
                if self.stop_at < math.inf:  # Any worker may continue, and no attempt is used up.
                    self.change(tries(job.attempts) | due(1))
                    self.claim = None
                self.record(attempt, str(error) or repr(error))
        delay = min(self.delay * 2 ** job.attempts, MAX_DELAY) * random.uniform(1, 1.2)
        self.change(tries(attempt) | due(time.time() + delay) if attempt < self.attempts
                    else {b"job-failed"})
        self.claim = None

    def body(self, uid: int) -> bytes:
        if uid not in self.bodies:
            self.command(b"UID FETCH %d (FLAGS MODSEQ BODY.PEEK[])" % uid, may_fail=True)
        self.prefetches = uid in self.bodies and len(self.bodies[uid]) < SMALL
        if uid not in self.bodies:
            raise LookupError("the job cannot be read")
        return self.bodies.pop(uid)

    # The cycle

    def step(self, process: Process, limit: int = 1) -> None:
        """Runs up to `limit` jobs of one window, or waits for a job."""
        if not self.window or time.monotonic() > self.relist_at:
            self.window = self.pick()
        if not self.window and not self.may_have_work():
            self.wait()
        while limit and (job := self.next_job()):
            keywords = self.new_lease(tries(job.attempts + 1))
            if self.claim:  # The last job's completion shares the round trip.
                self.complete(job.store(keywords))
            else:
                self.send_claim(job, keywords)
            if (claim := self.jobs.get(job.uid)) and keywords <= claim.keywords:
                self.claim, self.pause = claim, max(self.pause / 4, 0.002)
                self.attempt(job, process)
                limit = limit - 1 if time.monotonic() < self.relist_at else 0
        self.complete()
        if self.completed:
            self.command(b"UID EXPUNGE " + uid_set(self.completed))
            self.completed.clear()

    def wait(self) -> None:
        if self.drain:
            self.stop(0)
        else:
            self.command(NOTIFY_IDLE, b"IDLE")
            self.command(NOTIFY_BUSY)

    def stop(self, grace: float) -> None:
        """Ends the claiming of jobs, and gives the running one `grace` seconds."""
        self.stop_at = min(self.stop_at, time.monotonic() + grace)


def run(worker: Worker, command: list[str], timeout: float, job: bytes) -> None:
    """Runs the command while the worker renews its claim, and raises the reason if it fails."""
    # In its own session, it misses Ctrl-C, but also outlives a worker that is killed.
    child = subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True)

    def kill() -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)  # with its own children

    # Threads feed and limit it, because a renewal blocks during an outage.
    feeder = threading.Thread(target=child.communicate, args=(job,), daemon=True)
    timer, end = threading.Timer(timeout, kill), time.monotonic() + timeout
    feeder.start()
    timer.start()
    try:
        while child.poll() is None and worker.renew():
            feeder.join(TICK)
    finally:
        timer.cancel()
        if child.poll() is None:
            kill()
    if (code := child.wait()) == -signal.SIGKILL and time.monotonic() >= end:
        raise TimeoutError("the time limit of %g s has passed" % timeout)
    if code:
        raise ChildProcessError("exit code %d" % code if code > 0 else "signal %d" % -code)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--server", action="append", required=True, metavar="imap[s]://HOST:PORT")
    add("--user", required=True)
    add("--mailbox", default=Worker.mailbox)
    add("--failed", default=Worker.failed, help="the folder for jobs that keep failing")
    add("--lease", type=float, default=Worker.lease,
        help="seconds until a dead worker's job is taken over (%(default)s)")
    add("--timeout", type=float, default=3600, help="seconds until COMMAND is killed (%(default)s)")
    add("--attempts", type=int, default=Worker.attempts, help="for each job (%(default)s)")
    add("--delay", type=float, default=Worker.delay,
        help="seconds until the first retry, which double up to an hour (%(default)s)")
    add("--grace", type=float, default=5,
        help="seconds for COMMAND to finish after SIGTERM or SIGINT (%(default)s)")
    add("--drain", action="store_true", help="exit when no job is free")
    add("command", nargs="+", metavar="COMMAND")
    o = parser.parse_args()
    o.password = os.environ.pop("IMAP_PASSWORD", "")  # COMMAND does not inherit it.
    if not o.password:
        parser.error("set IMAP_PASSWORD")
    if not all(re.fullmatch(r"imaps?://([\w.-]+|\[.+\])(:\d+)?/?", url) for url in o.server):
        parser.error("--server must be imap://HOST:PORT or imaps://HOST:PORT")
    if not shutil.which(o.command[0]):  # It would fail every job.
        parser.error("COMMAND must be an executable")
    for name, end in dict(lease=1e8, timeout=1e8, attempts=99, delay=1e8, grace=1e8).items():
        if not 0 < getattr(o, name) < end:
            parser.error("--%s must be positive, and below %d" % (name, end))
    if o.failed.upper() == o.mailbox.upper():
        parser.error("--failed must differ from --mailbox")
    return o


def main() -> None:
    o = parse_options()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    worker = Worker(o.server, o.user, o.password, o.mailbox, o.failed, o.lease, o.attempts, o.delay,
                    o.drain)
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, lambda *_: worker.stop(o.grace))
    while worker.stop_at == math.inf:
        worker.step(lambda job: run(worker, o.command, o.timeout, job), WINDOW)


if __name__ == "__main__":
    try:
        main()
    except (OSError, RuntimeError) as reason:
        raise SystemExit(str(reason)) from None
