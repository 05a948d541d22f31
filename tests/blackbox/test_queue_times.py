"""The example worker of docs/queues.md over time: leases, time limits, delays and signals."""
import math
import signal
import time

import pytest

from lib.queue_workers import due, kill_worker, never, reasons, released_worker, start_worker
from lib.waiting import let_time_pass, wait_until

pytestmark = pytest.mark.tidemark_only
# It ends when the file `end` appears, or its worker has died.
LONG_JOB = ("--", "sh", "-c",
            "echo started; while [ ! -e end ] && kill -0 $PPID; do sleep 0.1; done")


@pytest.fixture
def start(server, account, tmp_path):
    started = []

    def call(*arguments: str, **options):
        started.append(start_worker(["localhost:%d" % server.ports["imap"]], account, tmp_path,
                                    *arguments, **options))
        return started[-1]
    yield call
    for process in started:
        kill_worker(process)


@pytest.fixture
def logged(tmp_path):
    return lambda text: (tmp_path / "log").read_text().count(text)


def flags(c) -> set[str]:
    c.select()
    return set(c.okay("FETCH 1 FLAGS").by_number()[1]["FLAGS"]) - {"\\Recent"}


def due_time(c) -> float:
    return sum(float(flag[4:]) for flag in flags(c) if flag.startswith("due-"))


def test_delays_grow_and_each_failure_has_its_reason(new_worker, c, fill) -> None:
    jobs, worker, delays = fill(c), new_worker(), []
    worker.clock.is_frozen = True

    def fail(job: bytes) -> None:
        raise ValueError("failure %d" % (len(delays) + 1))
    for _ in range(14):
        worker.step(fail)
        delays.append(due_time(c) - worker.clock.time())
        worker.clock.ahead += delays[-1] - 0.5
        assert worker.pick() == []
        worker.clock.ahead += 1
    assert all(1 <= delay / min(10 * 2 ** n, 3600) <= 1.3 for n, delay in enumerate(delays))
    worker.step(fail)
    worker.step(never)
    assert c.select().one("EXISTS").number == 0
    assert reasons(c, "Failed") == {n: "failure %d" % n for n in range(1, 16)}
    assert c.okay("UID FETCH 1 BODY[]").by_uid()[1]["BODY[]"] == jobs[0]


def test_a_job_that_kills_its_last_worker_fails_with_a_reason(new_worker, c, fill) -> None:
    fill(c, flags="try-1 try-2 worker-0 due-1e9")
    worker = new_worker(attempts=2)
    for _ in range(2):
        worker.step(never)
    assert reasons(c, "Failed") == {2: "the lease has expired"}


def test_a_renewed_claim_outlasts_its_lease(new_worker, c, fill) -> None:
    fill(c)
    worker, rival = new_worker(), new_worker()

    def long_job(job: bytes) -> None:
        for _ in range(10):
            rival.clock.ahead = worker.clock.ahead = worker.clock.ahead + 25
            assert worker.renew() and rival.pick() == []
    worker.step(long_job)
    assert c.select().one("EXISTS").number == 0


def test_an_idle_worker_takes_expired_and_delayed_jobs_within_five_seconds(new_worker, c,
                                                                           fill) -> None:
    worker, lateness = new_worker(), []
    for state in "", "try-1 worker-0 ":
        when, times = math.ceil(time.time() + 0.5), []
        fill(c, flags=state + due(when))
        while not times:
            worker.step(lambda job: times.append(time.time()))
        lateness.append(times[0] - when)
    assert all(0 <= seconds < 5 for seconds in lateness)


def test_a_short_lived_worker_takes_over_from_a_killed_one(start, logged, c, fill) -> None:
    fill(c)
    first = start(*LONG_JOB)
    wait_until(lambda: logged("started"))
    kill_worker(first)
    assert start("--drain", "true").wait(60) == 0 and not logged("completed")
    assert start("--drain", "true", ahead=62).wait(60) == 0 and logged("completed") == 1


def test_the_time_limit_kills_the_command_and_its_children(start, logged, c, fill,
                                                           tmp_path) -> None:
    fill(c, mails=[b"Subject: more than a pipe holds\r\n\r\n" + 20000 * b"unread\r\n"])
    worker = start("--timeout=1", "--attempts=1", "--drain", "--", "sh", "-c",
                   "flock lock sleep 300; true")
    assert worker.wait(60) == 0
    assert reasons(c, "Failed") == {1: "the time limit of 1 s has passed"}
    fill(c)
    assert start("--drain", "--", "flock", "-w", "30", "lock", "true").wait(60) == 0
    assert logged("completed") == 1


@pytest.mark.parametrize("script, reason", [("exit 3", "exit code 3"), ("kill -9 $$", "signal 9")])
def test_the_reason_says_how_the_command_ended(start, c, fill, script, reason) -> None:
    fill(c)
    assert start("--drain", "--delay=600", "--", "sh", "-c", script).wait(60) == 0
    assert reasons(c, "INBOX") == {1: reason}


def test_a_lost_claim_ends_the_command(start, logged, c, fill) -> None:
    fill(c)
    worker = start("--lease=1", "--drain", *LONG_JOB)
    wait_until(lambda: logged("started"))
    c.select()
    c.okay("STORE 1 FLAGS (try-2 worker-0 due-9e9)")
    assert worker.wait(60) == 0 and flags(c) == {"try-2", "worker-0", "due-9e9"}


def test_sigterm_lets_the_job_finish_and_starts_no_other(start, logged, c, fill, tmp_path) -> None:
    fill(c, n=2)
    worker = start("--grace=100", *LONG_JOB)
    wait_until(lambda: logged("started"))
    worker.terminate()
    (tmp_path / "end").touch()
    assert worker.wait(60) == 0 and logged("completed") == 1
    assert c.select().one("EXISTS").number == 1 and flags(c) == set()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_stop_hands_a_long_job_to_an_idle_worker(start, logged, c, fill, number) -> None:
    fill(c)
    first = start("--grace=0.1", "--lease=600", *LONG_JOB)
    wait_until(lambda: logged("started"))
    second = start("--attempts=1", "true")
    first.send_signal(number)
    assert first.wait(60) == 0
    wait_until(lambda: logged("completed"))
    second.send_signal(number)
    assert second.wait(30) == 0 and not logged("failed")


@pytest.mark.ci
@pytest.mark.parametrize("holder", ["current", "released"])
def test_the_released_and_the_current_worker_respect_each_other(start, logged, c, fill, tmp_path,
                                                                holder) -> None:
    released = dict(program=released_worker(tmp_path))
    if holder == "current":  # The released worker does not know the keyword of this attempt.
        fill(c, flags="try-1 try-2 try-3 due-1e9")
        start("--lease=4", *LONG_JOB)
        wait_until(lambda: logged("started"))
        start("--lease=4", *LONG_JOB, **released)
        let_time_pass(7, "the job outlasts its lease")
    else:
        fill(c)
        start(*LONG_JOB, **released)
        wait_until(lambda: logged("started"))
        assert start("--drain", *LONG_JOB).wait(60) == 0
    (tmp_path / "end").touch()
    wait_until(lambda: logged("completed") or logged("outlasted"))
    assert (logged("started"), logged("completed")) == (1, 1)
