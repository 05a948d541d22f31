"""The example worker of docs/queues.md, while workers and nodes are killed.

Job n has the UID n. The account keeps its deleted mail, so the server shows how each job ended."""
import contextlib
import os
import random
import re
import signal
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from lib.waiting import wait_until
from tidemark.bench.queue_tidemark import WORKER

WORKERS, LEASE_SECONDS, ATTEMPTS = 3, 2, 3
KINDS = ("poison", "crash", *18 * ["good"])
# A job of the kind "crash" kills the first worker that runs it.
COMMAND = """read -r _ n kind _
echo "job $n started"
[ "$kind" != poison ] || exit 1
[ "$kind" != crash ] || ! mkdir "crash$n" 2>/dev/null || kill -9 0
sleep 0.05
echo "job $n processed"
"""


def kind_of(job: int) -> str:
    return KINDS[(job - 1) % len(KINDS)]


class Workers:
    def __init__(self, cluster, account, folder: Path) -> None:
        self.folder, self.log = folder, folder / "log"
        self.environment = dict(os.environ, IMAP_PASSWORD=account.password)
        self.command = [sys.executable, WORKER, "--user", account.name,
                        *("--server=imap://" + node["imap"] for node in cluster.nodes.values()),
                        "--lease", str(LEASE_SECONDS), "--", "sh", "-c", COMMAND]
        self.running = [self.start() for _ in range(WORKERS)]

    def start(self) -> subprocess.Popen:
        with open(self.log, "ab") as log:
            return subprocess.Popen(self.command, cwd=self.folder, env=self.environment, stdout=log,
                                    stderr=log, start_new_session=True)

    def kill(self, index: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.running[index].pid, signal.SIGKILL)
        self.running[index].wait()

    def supervise_until(self, done) -> None:
        def check() -> bool:
            for i, process in enumerate(self.running):
                if process.poll() is not None:
                    assert process.returncode == -signal.SIGKILL, self.log.read_text()[-2000:]
                    self.running[i] = self.start()
            return done()
        wait_until(check, step=0.05)

    def count(self, event: str) -> Counter:
        return Counter(map(int, re.findall(r"job (\d+) " + event, self.log.read_text())))


def jobs_in(c, mailbox: str) -> list[tuple[int, list[str]]]:
    c.select(mailbox)
    return [(int(items["BODY[]"].split()[1]), items["FLAGS"])
            for items in c.okay("UID FETCH 1:* (FLAGS BODY.PEEK[])").by_uid().values()]


@pytest.mark.parametrize("rounds, batch", [(1, 40), pytest.param(10, 100, marks=pytest.mark.slow)])
def test_every_job_ends_once_while_workers_and_nodes_are_killed(cluster, tmp_path, seed, rounds,
                                                                batch) -> None:
    rng, account, jobs = random.Random(seed), cluster.account(), range(1, rounds * batch + 1)
    cluster.admin(1).checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 1})
    workers = Workers(cluster, account, tmp_path)
    try:
        for at in range(0, len(jobs), batch):
            texts = ["Subject: %d %s job\r\n\r\n" % (n, kind_of(n)) for n in jobs[at:at + batch]]
            cluster.connect(1, account).okay(
                "APPEND INBOX" + "".join(" {%d+}\r\n%s" % (len(text), text) for text in texts))
            leader = cluster.admin(1).checked("GET", "/cluster/owner/" + account.name)["leader"]
            node = rng.choice(cluster.ids()) if at // batch % 2 else leader
            workers.supervise_until(lambda: len(workers.count("started")) > at + batch // 4)
            cluster.kill(node)
            workers.supervise_until(lambda: len(workers.count("started")) > at + batch // 2)
            workers.kill(rng.randrange(WORKERS))
            cluster.heal()
        c = cluster.connect(1, account)
        workers.supervise_until(lambda: c.okay("EXAMINE INBOX").one("EXISTS").number == 0)
    finally:
        for index in range(WORKERS):
            workers.kill(index)
    removed, failed = jobs_in(c, "Deleted mail"), jobs_in(c, "Failed")
    assert sorted(job for job, _ in removed + failed) == list(jobs)
    started, processed, completed = map(workers.count, ("started", "processed", "completed"))
    assert all("job-done" in flags and processed[job] for job, flags in removed)
    assert max(completed.values()) == 1 and set(completed) <= {job for job, _ in removed}
    assert max(started.values()) <= ATTEMPTS
    # On a busy machine, other jobs may outlast three leases too.
    assert {job for job in jobs if kind_of(job) == "poison"} <= {job for job, _ in failed}
    assert len(completed) > len(jobs) / 2
    assert any(kind_of(job) == "crash" and started[job] > 1 for job, _ in removed)
