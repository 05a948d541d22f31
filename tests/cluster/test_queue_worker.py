"""The example worker of docs/queues.md, while workers and nodes are killed.

Job n has the UID n. Unless the account is marked as a queue, it keeps its deleted mail, so the
server shows how each job ended."""
import random
import re
import signal
from collections import Counter
from pathlib import Path

import pytest

from lib.queue_workers import kill_worker, released_worker, start_worker
from lib.waiting import let_time_pass, wait_until

LEASE_SECONDS = 2
KINDS = ("poison", "crash", "long", *17 * ["good"])
# A job of the kind "crash" kills the first worker that runs it. The file `down` fails all jobs.
COMMAND = """read -r _ n kind _
echo "job $n started"
[ "$kind" != poison ] && [ ! -e down ] || exit 1
[ "$kind" != crash ] || ! mkdir "crash$n" 2>/dev/null || { kill -9 $PPID; exit; }
[ "$kind" != long ] || sleep %g
sleep 0.05
echo "job $n processed"
""" % (1.5 * LEASE_SECONDS)


def kind_of(job: int) -> str:
    return KINDS[(job - 1) % len(KINDS)]


class Workers:
    """Runs one worker for each of the `kinds`, which are its options and start_worker()'s."""

    def __init__(self, cluster, folder: Path, *kinds: tuple[str, dict], is_marked=False) -> None:
        self.cluster, self.account = cluster, cluster.account()
        self.folder, self.log, self.kinds = folder, folder / "log", kinds
        cluster.admin(1).checked("PUT", "/accounts/%s/keep-deleted" % self.account.name,
                                 {"days": 1})
        if is_marked:
            cluster.admin(1).checked("PUT", "/accounts/%s/queue" % self.account.name,
                                     {"queue": True})
        self.jobs, self.is_marked = 0, is_marked

    def __enter__(self) -> "Workers":
        self.running = [self.start(*kind) for kind in self.kinds]
        return self

    def __exit__(self, *_) -> None:
        for process in self.running:
            kill_worker(process)

    def start(self, arguments: str, options: dict):
        return start_worker([node["imap"] for node in self.cluster.nodes.values()], self.account,
                            self.folder, "--lease=%d" % LEASE_SECONDS, *arguments.split(),
                            "--", "sh", "-c", COMMAND, **options)

    def add(self, numbers) -> None:
        texts = ["Subject: %d %s job\r\n\r\n" % (n, kind_of(n)) for n in numbers]
        self.cluster.connect(1, self.account).okay(
            "APPEND INBOX" + "".join(" {%d+}\r\n%s" % (len(text), text) for text in texts))
        self.jobs += len(texts)

    def supervise_until(self, done) -> None:
        def check() -> bool:
            for i, process in enumerate(self.running):
                if process.poll() is not None:
                    assert process.returncode in (0, -signal.SIGKILL), self.log.read_text()[-2000:]
                    self.running[i] = self.start(*self.kinds[i])
            return done()
        wait_until(check, step=0.2)

    def count(self, event: str) -> Counter:
        return Counter(map(int, re.findall(r"job (\d+) " + event, self.log.read_text())))

    def finish(self) -> set[int]:
        """Checks that every job ends exactly once, and returns the failed ones."""
        c = self.cluster.connect(1, self.account)
        self.supervise_until(lambda: c.okay("EXAMINE INBOX").one("EXISTS").number == 0)
        jobs, failed = range(1, self.jobs + 1), [job for job, _ in jobs_in(c, "Failed")]
        if self.is_marked:
            assert not c.cmd('EXAMINE "Deleted mail"').ok
            removed = [job for job in jobs if job not in failed]
        else:
            removed = [job for job, flags in jobs_in(c, "Deleted mail") if "job-done" in flags]
        assert sorted(removed + failed) == list(jobs)
        completed = self.count("completed")
        assert set(completed) <= set(removed) <= set(self.count("processed"))
        assert max(completed.values()) == 1 and len(completed) > self.jobs / 2
        return set(failed)


def jobs_in(c, mailbox: str) -> list[tuple[int, list[str]]]:
    c.select(mailbox)
    return [(int(items["BODY[]"].split()[1]), items["FLAGS"])
            for items in c.okay("UID FETCH 1:* (FLAGS BODY.PEEK[])").by_uid().values()]


@pytest.mark.parametrize("is_mixed, is_marked, rounds, batch", [
    (False, True, 1, 40), pytest.param(True, False, 1, 40, marks=pytest.mark.ci),
    pytest.param(False, False, 5, 200, marks=pytest.mark.slow),
    pytest.param(True, True, 5, 200, marks=pytest.mark.slow)])
def test_every_job_ends_once_while_workers_and_nodes_are_killed(cluster, tmp_path, seed, is_mixed,
                                                                is_marked, rounds, batch) -> None:
    """Mixed workers include the released one, and clocks that differ by more than a lease."""
    rng, options = random.Random(seed), "--attempts=5 --delay=0.01"
    kinds = [(options, {}), (options, {}), (options + " --drain", {})]
    if is_mixed:
        kinds[1:] = [(options, dict(ahead=5)), (options + " --drain", dict(ahead=-5)),
                     ("", dict(program=released_worker(tmp_path)))]
    with Workers(cluster, tmp_path, *kinds, is_marked=is_marked) as workers:
        for at in range(0, rounds * batch, batch):
            workers.add(range(at + 1, at + batch + 1))
            owner = cluster.admin(1).checked("GET", "/cluster/owner/" + workers.account.name)
            node = rng.choice(cluster.ids()) if at // batch % 2 else owner["leader"]
            workers.supervise_until(lambda: len(workers.count("started")) > at + batch // 4)
            cluster.kill(node)
            workers.supervise_until(lambda: len(workers.count("started")) > at + batch // 2)
            kill_worker(rng.choice(workers.running))
            cluster.heal()
        failed = workers.finish()
    poison = {job for job in range(1, workers.jobs + 1) if kind_of(job) == "poison"}
    assert poison <= failed if is_mixed else poison == failed
    started = workers.count("started")
    assert max(started.values()) <= 5
    assert any(kind_of(job) == "crash" and started[job] > 1 for job in set(started) - failed)


@pytest.mark.ci
def test_no_healthy_job_fails_in_an_outage(cluster, tmp_path) -> None:
    """First the command fails more than three times, and then no node answers for three leases."""
    (tmp_path / "down").touch()
    with Workers(cluster, tmp_path, *2 * [("--delay=0.2", {})]) as workers:
        workers.add(range(1, 21))
        workers.supervise_until(lambda: workers.count("failed in attempt 4"))
        (tmp_path / "down").unlink()
        workers.supervise_until(lambda: workers.count("completed"))
        for node in cluster.ids():
            cluster.pause(node)
        let_time_pass(3 * LEASE_SECONDS, "the duration of the outage")
        cluster.heal()
        c = cluster.connect(1, workers.account, select="INBOX")
        c.okay("UID STORE 1 FLAGS (job-failed)")  # The poisoned job would need 15 attempts.
        assert workers.finish() == {1}


@pytest.mark.ci
def test_a_new_leader_frees_the_jobs_and_reports_the_depth(make_cluster) -> None:
    """The new leader has led the partition before, and found no jobs then."""
    def metrics(name: str) -> list[float]:
        return [value for key, value in cluster.admin(heir).metrics().items()
                if key.startswith(name)]

    # With this option, a leader looks for garbage every second.
    cluster = make_cluster(2, partitions=1, args="--collect-after 3600")
    account = cluster.account()
    heir, (leader,) = account.owner, cluster.others(account.owner)
    cluster.admin(heir).checked("PUT", "/accounts/%s/queue" % account.name, {"queue": True})
    cluster.kill(leader)
    cluster.env["TIDEMARK_JOB_COLLECT_SECONDS"] = "3600"  # so that only the heir can free them
    cluster.start(leader)
    cluster.wait_healthy()
    cluster.pause(heir)
    c = cluster.connect(leader, account, select="INBOX")
    cluster.heal()

    depth = 'tidemark_queue_jobs{account="%s",folder="INBOX"}' % account.name
    wait_until(lambda: not metrics(depth))
    c.okay("APPEND INBOX" + 2 * " (\\Deleted) {3+}\r\njob" + " {3+}\r\njob")
    c.okay("EXPUNGE")
    cluster.kill(leader)
    wait_until(lambda: metrics(depth) == [1], 60)
    cluster.heal()  # One replica alone cannot commit.
    wait_until(lambda: metrics("tidemark_queue_freed_jobs_total") == [2], 60, step=0.5)
