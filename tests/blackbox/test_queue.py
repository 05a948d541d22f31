"""docs/queues.md: its commands, its traps and its example worker, on one node.
test_queue_times.py has the worker's leases, delays and signals, and
tests/cluster/test_queue_worker.py kills workers and nodes."""
import imaplib
import json
import os
import re
import ssl
import subprocess
import sys
import threading
import time
from types import SimpleNamespace

import pytest

from lib.imapc import Client, Lit
from lib.jmap_mail import Mail
from lib.jmapc import CORE, MAIL, serve
from lib.mails import simple_mail
from lib.push_service import Device, PushService, push_section
from lib.queue_workers import EXAMPLE, PAGE, due, never, reasons
from lib.waiting import wait_until
from tidemark.bench.queue_tidemark import WORKER

pytestmark = pytest.mark.tidemark_only
LIST, CLAIM, READ, COMPLETE, REMOVE, WINDOW = re.findall(
    r"`(UID (?:FETCH|STORE|EXPUNGE) .*?)`", PAGE.replace(" DUE)", " due-2e9)"))
JMAP_CLAIM, SUBSCRIBE, VERIFY = re.findall(r"```json\n(.*?)```", PAGE, re.S)


def filled(template: str, **values: object) -> str:
    return re.sub(r"\w+", lambda word: str(values.get(word[0], word[0])), template)


def append_jobs(c, count: int, flags: str = "", size: int = 3) -> None:
    c.okay("APPEND INBOX" + " (%s) {%d+}\r\n%s\r\n" % (flags, size, "x" * (size - 2)) * count)


def round_trips(worker) -> list[tuple[bytes, ...]]:
    """Returns a list that receives the commands of each further round trip."""
    trips, exchange = [], worker.exchange

    def record(*commands: bytes, **options) -> object:
        trips.append(commands)
        return exchange(*commands, **options)
    worker.exchange = record
    return trips


def test_the_commands_of_the_page_complete_a_job(pair) -> None:
    a, b = pair(1, enable="QRESYNC")
    claim = filled(CLAIM, uid=1, modseq=a.okay(LIST).by_uid()[1]["MODSEQ"][0])
    won = a.okay(claim).by_uid()[1]
    assert set(won["FLAGS"]) - {"\\Recent"} == {"try-1", "worker-7f3a", "due-2e9"}
    lost = b.okay(claim.replace("7f3a", "0000"))
    assert lost.code == "MODIFIED" and "worker-0000" not in lost.by_uid()[1]["FLAGS"]
    assert a.okay(filled(READ, uid=1)).by_uid()[1]["BODY[]"]
    done = a.okay(filled(COMPLETE, uid=1, modseq=won["MODSEQ"][0])).by_uid()[1]
    assert "job-done" in done["FLAGS"]
    b.okay(filled(REMOVE, uid=1))
    assert a.okay(LIST).by_uid() == {}


def test_the_window_of_the_page_has_ten_jobs_and_no_claims_of_others(pair) -> None:
    a, b = pair(0, enable="QRESYNC")
    append_jobs(a, 750)
    a.okay(re.search(r"`(NOTIFY .*?)`", PAGE)[1])
    b.okay("UID STORE 1 FLAGS (try-1)")
    assert list(a.okay(WINDOW).by_uid()) == list(range(731, 741))


def test_the_producer_of_the_page_adds_a_delayed_job(server, account, new_worker,
                                                     monkeypatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", server.path("ca.pem"))
    before = time.time()
    exec(re.search(r"```python\n(.*?)```", PAGE, re.S)[1],
         dict(imaplib=imaplib, ssl=ssl, time=time, HOST="localhost", PORT=server.ports["imaps"],
              USER=account.name, PASSWORD=account.password))
    worker = new_worker()
    worker.list_oldest()
    assert before + 59 < worker.jobs[1].due <= time.time() + 60


def test_trap_a_late_select_lets_a_second_claim_succeed(pair) -> None:
    a, b = pair(1, enable="CONDSTORE")
    for c in a, b:
        highest = c.select().codes()["HIGHESTMODSEQ"][0]
        assert ("mine" in c.okay("FETCH 1 (FLAGS MODSEQ)").by_number()[1]["FLAGS"]) == (c is b)
        assert c.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % highest).code != "MODIFIED"


def test_trap_a_claim_of_a_reported_expunge_gets_ok_without_a_fetch(pair) -> None:
    a, b = pair(2, enable="QRESYNC")
    claim = filled(CLAIM, uid=1, modseq=b.okay(LIST).by_uid()[1]["MODSEQ"][0])
    a.okay("STORE 1 +FLAGS (\\Deleted)")
    a.okay("EXPUNGE")
    assert b.okay("NOOP").has("VANISHED")
    answer = b.okay(claim)
    assert answer.code != "MODIFIED" and answer.by_uid() == {}


@pytest.mark.parametrize("flag, winners", [("\\Seen", 2), ("mine", 1)])
def test_trap_two_guests_both_win_seen(people, connect, new_account, flag, winners) -> None:
    people.owner.okay("SETMETADATA Box (/shared/vendor/tidemark/seen own)")
    guests = []
    for account in people.guest_account, new_account():
        people.give("rsw", who=account.name)
        guests.append(connect(account))
        guests[-1].okay("SELECT " + people.box)
    seen = [guest.okay(LIST).by_uid()[1]["MODSEQ"][0] for guest in guests]
    codes = [guest.okay("UID STORE 1 (UNCHANGEDSINCE %d) +FLAGS (%s)" % (modseq, flag)).code
             for guest, modseq in zip(guests, seen)]
    assert len(guests) - codes.count("MODIFIED") == winners


@pytest.mark.parametrize("is_executed", [False, True])
@pytest.mark.parametrize("step", [b"try-1", b"job-done"])
def test_the_worker_finds_out_what_a_lost_store_did(new_worker, c, fill, step, is_executed) -> None:
    jobs, worker, processed = fill(c, n=2), new_worker(), []
    exchange = worker.exchange

    def lose_once(*commands: bytes, **options) -> object:
        if step not in commands[0]:
            return exchange(*commands, **options)
        worker.exchange = exchange
        if is_executed:
            c.select()
            for command in commands:
                c.okay(command.decode())
        raise ConnectionError("lost by the test")
    worker.exchange = lose_once
    while len(processed) < len(jobs):
        worker.step(processed.append, 2)
    assert worker.exchange is exchange and sorted(processed) == sorted(jobs)
    assert c.select().one("EXISTS").number == 0


def test_a_worker_whose_job_was_taken_over_does_not_complete_it(new_worker, c, fill,
                                                                caplog) -> None:
    caplog.set_level("INFO")
    jobs, late, successor, processed = fill(c), new_worker(), new_worker(ahead=100), []
    late.step(lambda job: successor.step(processed.append))
    assert processed == jobs
    assert caplog.messages == ["job 1 failed in attempt 1: the lease has expired",
                               "job 1 completed", "job 1 outlasted its lease"]


def test_a_reader_of_the_mailbox_does_not_end_a_claim(new_worker, c, fill) -> None:
    fill(c)
    c.select()
    new_worker().step(lambda job: c.okay("FETCH 1 BODY[]"))
    assert c.select().one("EXISTS").number == 0


def test_the_worker_speaks_tls(new_worker, server, c, fill, monkeypatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", server.path("ca.pem"))
    jobs, processed = fill(c), []
    new_worker("imaps").step(processed.append)
    assert processed == jobs


@pytest.mark.parametrize("deadline, lease", [("due-1e9", 60), ("", 0)])
def test_a_job_that_was_completed_is_only_removed(new_worker, c, fill, deadline, lease) -> None:
    fill(c, flags=("\\Deleted job-done worker-0 " + deadline).strip())
    new_worker(lease=lease).step(never)
    assert c.select().one("EXISTS").number == 0


def test_the_worker_respects_a_claim_under_any_name(new_worker, c, fill) -> None:
    fill(c, flags="try-1 host7")
    worker = new_worker()
    worker.command(LIST.encode())
    assert list(worker.jobs) == [1] and worker.free_jobs() == []


def test_a_job_that_cannot_be_moved_does_not_stop_the_others(new_worker, c, fill, caplog) -> None:
    fill(c, flags="job-failed")
    worker, processed = new_worker(failed="no//name"), []
    worker.step(never)
    assert "[CANNOT]" in caplog.text
    jobs = fill(c)
    while not processed:
        worker.step(processed.append)
    assert processed == jobs and c.select().one("EXISTS").number == 1


@pytest.mark.parametrize("rights", ["rte", "rwe", "rwte"])
def test_a_guest_works_only_with_the_rights_for_its_flags(new_worker, people, rights) -> None:
    people.give(rights)
    worker = new_worker(user=people.guest_account, mailbox=people.box.strip('"'))
    if rights == "rwte":
        worker.step(len)
        assert people.owner.select("Box").one("EXISTS").number == 2
    else:
        with pytest.raises(RuntimeError, match="rwte"):
            worker.step(never)


@pytest.mark.parametrize("rights, recorded", [("rwte", {}), ("rwten", {1: "no\r\nluck"})])
def test_a_refused_reason_does_not_stop_the_worker(new_worker, people, rights, recorded) -> None:
    people.give(rights)
    people.owner.select("Box")
    people.owner.okay("STORE 2:* +FLAGS (due-9e9)")

    def fail(job: bytes) -> None:
        raise ValueError("no\r\nluck")
    new_worker(user=people.guest_account, mailbox=people.box.strip('"')).step(fail)
    assert reasons(people.owner, "Box") == recorded
    flags = people.owner.okay(LIST).by_uid()[1]["FLAGS"]
    assert "try-1" in flags and not any(flag.startswith("worker-") for flag in flags)


@pytest.mark.parametrize("password, arguments, complaint", [
    ("", "true", "set IMAP_PASSWORD"),
    ("pw", "no-such-command", "COMMAND must"),
    ("pw", "--server=imapz://127.0.0.1:{port} true", "--server must"),
    ("pw", "--lease=0 true", "--lease must"),
    ("pw", "--timeout=nan true", "--timeout must"),
    ("pw", "--attempts=100 true", "--attempts must"),
    ("pw", "--failed=inbox true", "--failed must")])
def test_wrong_arguments_end_the_worker_before_it_claims(server, monkeypatch, capsys, password,
                                                         arguments, complaint) -> None:
    monkeypatch.setenv("IMAP_PASSWORD", password)
    line = "worker --user=nobody --server=imap://127.0.0.1:{port} " + arguments
    monkeypatch.setattr(sys, "argv", line.format(port=server.ports["imap"]).split())
    with pytest.raises(SystemExit):
        EXAMPLE["main"]()
    assert complaint in capsys.readouterr().err


def test_the_program_hides_the_password_and_ends_with_one_line(server, account, c, fill) -> None:
    c.okay("CREATE Jobs")
    fill(c, "Jobs")
    with subprocess.Popen(
            [sys.executable, WORKER, "--server=imap://localhost:%d" % server.ports["imap"],
             "--user", account.name, "--mailbox=Jobs", "--", "sh", "-c", 'echo "<$IMAP_PASSWORD>"'],
            env=dict(os.environ, IMAP_PASSWORD=account.password), text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as worker:
        try:
            assert worker.stdout
            assert [worker.stdout.readline() for _ in range(2)] == ["<>\n", "job 1 completed\n"]
            c.okay("DELETE Jobs")
            assert worker.wait(EXAMPLE["TIMEOUT"]) == 1
            rest = worker.stdout.read()
        finally:
            worker.kill()
    assert "Traceback" not in rest and "mailbox" in rest.splitlines()[-1]


def test_the_worker_looks_beyond_claimed_jobs_and_then_waits(new_worker, c, fill) -> None:
    append_jobs(c, EXAMPLE["HEAD"] + 1, "try-1 worker-0 due-9e9")
    worker, processed = new_worker(), []

    def work() -> None:
        while not processed:
            worker.step(processed.append)
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    wait_until(lambda: len(worker.jobs) > EXAMPLE["HEAD"])
    jobs = fill(c)
    thread.join(EXAMPLE["TIMEOUT"] / 2)
    assert processed == jobs


def test_the_claims_of_dead_workers_may_hold_every_keyword(new_worker, c) -> None:
    c.okay("APPEND INBOX" + "".join(" (try-1 due-1e9 worker-%d) {3+}\r\njob" % n
                                    for n in range(1022)))
    assert c.cmd("APPEND INBOX (one-more) {3+}\r\njob").code == "LIMIT"
    worker, processed = new_worker(), []
    wait_until(lambda: worker.step(processed.append) or len(processed) == 20)
    assert c.select().one("EXISTS").number == 1002


def test_a_backlog_costs_less_than_two_round_trips_per_job(new_worker, c) -> None:
    append_jobs(c, 400)
    worker, processed = new_worker(), []
    worker.clock.is_frozen = True
    trips = round_trips(worker)
    while len(processed) < 200:
        worker.step(processed.append, EXAMPLE["WINDOW"])
    assert len(trips) < 1.6 * len(processed)
    assert c.select().one("EXISTS").number == 400 - len(processed)


@pytest.mark.parametrize("size", [EXAMPLE["SMALL"], 3 * EXAMPLE["SMALL"]])
def test_large_jobs_arrive_whole_and_end_the_prefetching(new_worker, c, size) -> None:
    append_jobs(c, 1)
    worker, processed = new_worker(), []
    worker.step(processed.append)
    append_jobs(c, 25, size=size)
    trips = round_trips(worker)
    while len(processed) < 26:
        worker.step(processed.append, EXAMPLE["WINDOW"])
    assert list(map(len, processed)) == [3] + 25 * [size]
    assert sum(b"PEEK[]<" in trip[0] for trip in trips) == 1


def test_overdue_jobs_pass_a_backlog_at_the_next_listing(new_worker, c) -> None:
    """The worker has listed them as free, and hears nothing of their claims."""
    append_jobs(c, 1500)
    append_jobs(c, 30, size=4)
    worker, processed = new_worker(), []
    worker.clock.is_frozen = True
    worker.step(len, EXAMPLE["WINDOW"])
    c.select()
    c.okay("UID STORE 1501:1515 FLAGS (try-1 worker-0 %s)" % due(worker.clock.time() + 1))
    c.okay("UID STORE 1516:1530 FLAGS (%s)" % due(worker.clock.time() + 1))
    worker.clock.ahead += 4
    while len(processed) < 30:
        worker.step(processed.append, EXAMPLE["WINDOW"])
    assert list(map(len, processed)) == 30 * [4]


def test_one_job_wakes_few_idle_workers(new_worker, c) -> None:
    workers, processed = [new_worker() for _ in range(20)], []
    trips = [round_trips(worker) for worker in workers]
    for worker in workers:  # The pauses may grow until they exceed a claim on a slow machine.
        worker.idle.__globals__["MAX_PAUSE"] = 30

    def work(worker) -> None:
        while worker.stop_at == float("inf"):
            worker.step(processed.append)

    def commands_for_a_job() -> int:
        count, before = len(processed), sum(len(trip) for each in trips for trip in each)
        append_jobs(c, 1)
        wait_until(lambda: len(processed) > count and all(
            each[-1][-1] == b"IDLE" and not worker.exists for worker, each in zip(workers, trips)))
        return sum(len(trip) for each in trips for trip in each) - before
    threads = [threading.Thread(target=work, args=(worker,), daemon=True) for worker in workers]
    for thread in threads:
        thread.start()
    try:
        assert any(commands_for_a_job() < len(workers) for _ in range(20))
    finally:
        for worker in workers:
            worker.stop(0)
        for thread in threads:
            thread.join()


def test_the_worker_stops_if_its_mailbox_was_replaced(new_worker, c, fill) -> None:
    c.okay("CREATE Jobs")
    fill(c, "Jobs")
    worker = new_worker(mailbox="Jobs")

    def replace(job: bytes) -> None:
        worker.sock.close()
        c.okay("DELETE Jobs")
        c.okay("CREATE Jobs")
    with pytest.raises(RuntimeError, match="replaced"):
        worker.step(replace)


def test_the_webhook_announces_a_job_and_jmap_claims_it() -> None:
    server, service = serve(push_section()), PushService()
    account = SimpleNamespace(name="jobs", password="pw")
    try:
        server.start().admin.add(account.name, account.password)
        hook = Device(service, server, account.name, account.password, encrypts=False)

        def call(template: str, **values: object) -> dict:
            return hook.jmap.call(json.loads(filled(template, ACCOUNT=hook.account, **values)),
                                  using=(CORE, MAIL))[0][1]
        assert call(SUBSCRIBE, URL=service.origin + hook.path)["created"]
        first = hook.receive()
        assert call(VERIFY, ID=first["pushSubscriptionId"],
                    CODE=first["verificationCode"])["updated"]
        with Client(server.host, server.ports["imap"]) as c:
            c.login(account.name, account.password)
            c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        assert list(hook.changes()) == ["EmailDelivery"]
        mail = Mail(server, account)
        job, = mail.find()
        free = mail.call("Email/get", ids=[job], properties=["keywords"])
        assert free["list"][0]["keywords"] == {}
        assert list(call(JMAP_CLAIM, STATE=free["state"], EMAIL=job)["updated"]) == [job]
        assert call(JMAP_CLAIM, STATE=free["state"], EMAIL=job)["type"] == "stateMismatch"
        claimed = mail.call("Email/get", ids=[job], properties=["keywords"])
        assert claimed["list"][0]["keywords"] == {"try-1": True, "worker-7f3a": True}
        assert mail.refused("Email/set", ifInState=free["state"], destroy=[job]) == "stateMismatch"
        assert mail.call("Email/set", ifInState=claimed["state"], destroy=[job])["destroyed"]
        mail.http.close()
    finally:
        service.close()
        server.remove()
