"""docs/queues.md: its commands, its traps and its example worker, on one node.
tests/cluster/test_queue_worker.py kills workers and nodes."""
import json
import os
import re
import runpy
import subprocess
import sys
import threading
from types import SimpleNamespace

import pytest

from lib.imapc import Client, Lit
from lib.jmap_mail import Mail
from lib.jmapc import CORE, MAIL, serve
from lib.mails import simple_mail
from lib.push_service import Device, PushService, push_section
from lib.server import ROOT
from lib.waiting import wait_until
from tidemark.bench.queue_tidemark import WORKER
from tidemark.machine import read

pytestmark = pytest.mark.tidemark_only
PAGE = read(os.path.join(ROOT, "docs", "queues.md"))
LIST, CLAIM, READ, COMPLETE, REMOVE = re.findall(r"`(UID (?:FETCH|STORE|EXPUNGE) .*?)`", PAGE)
JMAP_CLAIM, SUBSCRIBE, VERIFY = re.findall(r"```json\n(.*?)```", PAGE, re.S)
EXAMPLE = runpy.run_path(WORKER)


def filled(template: str, **values: object) -> str:
    return re.sub(r"\w+", lambda word: str(values.get(word[0], word[0])), template)


@pytest.fixture
def new_worker(server, account):
    made = []

    def make(scheme="imap", user=account, **options):
        url = "%s://localhost:%d" % (scheme, server.ports[scheme])
        made.append(EXAMPLE["Worker"]([url], user.name, user.password, **options))
        return made[-1]
    yield make
    for worker in made:
        worker.sock.close()


def never(job: bytes) -> None:
    pytest.fail("the worker has processed %r" % job)


def test_the_commands_of_the_page_complete_a_job(pair) -> None:
    a, b = pair(1, enable="QRESYNC")
    claim = filled(CLAIM, uid=1, modseq=a.okay(LIST).by_uid()[1]["MODSEQ"][0])
    won = a.okay(claim).by_uid()[1]
    assert set(won["FLAGS"]) - {"\\Recent"} == {"try-1", "worker-7f3a"}
    lost = b.okay(claim.replace("7f3a", "0000"))
    assert lost.code == "MODIFIED" and "worker-0000" not in lost.by_uid()[1]["FLAGS"]
    assert a.okay(filled(READ, uid=1)).by_uid()[1]["BODY[]"]
    done = a.okay(filled(COMPLETE, uid=1, modseq=won["MODSEQ"][0])).by_uid()[1]
    assert "job-done" in done["FLAGS"]
    b.okay(filled(REMOVE, uid=1))
    assert a.okay(LIST).by_uid() == {}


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
@pytest.mark.parametrize("step", [b"(try-1", b"job-done"])
def test_the_worker_finds_out_what_a_lost_store_did(new_worker, c, fill, step, is_executed) -> None:
    jobs, worker, processed = fill(c), new_worker(), []
    exchange = worker.exchange

    def lose_once(text: bytes, idle: float = 0) -> object:
        if step not in text:
            return exchange(text, idle)
        worker.exchange = exchange
        if is_executed:
            c.select()
            c.okay(text.decode())
        raise ConnectionError("lost by the test")
    worker.exchange = lose_once
    worker.step(processed.append)
    assert worker.exchange is exchange and processed == jobs
    assert c.select().one("EXISTS").number == 0


def test_a_worker_whose_job_was_taken_over_does_not_complete_it(new_worker, c, fill,
                                                                caplog) -> None:
    caplog.set_level("INFO")
    jobs, late, successor, processed = fill(c), new_worker(), new_worker(lease=0), []
    late.step(lambda job: successor.step(processed.append))
    assert processed == jobs
    assert caplog.messages == ["job 1 completed", "job 1 outlasted its lease"]


def test_the_worker_speaks_tls(new_worker, server, c, fill, monkeypatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", server.path("ca.pem"))
    jobs, processed = fill(c), []
    new_worker("imaps").step(processed.append)
    assert processed == jobs


def test_a_job_that_keeps_failing_is_moved(new_worker, c, fill) -> None:
    jobs, worker, attempts = fill(c), new_worker(lease=0), []

    def fail(job: bytes) -> None:
        attempts.append(job)
        raise ValueError
    for _ in range(5):
        worker.step(fail)
    assert attempts == 3 * jobs and c.select().one("EXISTS").number == 0
    c.select("Failed")
    assert c.okay("UID FETCH 1 BODY[]").by_uid()[1]["BODY[]"] == jobs[0]


def test_a_job_that_was_completed_is_only_removed(new_worker, c, fill) -> None:
    fill(c, flags="\\Deleted job-done worker-0")
    new_worker(lease=0).step(never)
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


@pytest.mark.parametrize("password, arguments, complaint", [
    ("", "true", "set IMAP_PASSWORD"),
    ("pw", "no-such-command", "COMMAND must"),
    ("pw", "--server=imapz://127.0.0.1:{port} true", "--server must"),
    ("pw", "--lease=0 true", "--lease must"),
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
    c.okay("APPEND INBOX" + " (try-1 worker-0) {3+}\r\nx\r\n" * (EXAMPLE["SPREAD"] + 1))
    worker, processed = new_worker(), []

    def work() -> None:
        while not processed:
            worker.step(processed.append)
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    wait_until(lambda: len(worker.jobs) > EXAMPLE["SPREAD"] and not worker.has_more)
    jobs = fill(c)
    thread.join(EXAMPLE["TIMEOUT"] / 2)
    assert processed == jobs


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
