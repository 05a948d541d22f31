"""An account that the operator has marked as a queue."""
import contextlib
import subprocess
import time

import pytest

from lib import imapc
from lib.bitflips import assert_consistent
from lib.mails import simple_mail
from lib.server import ROOT, Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only
PAGE = "/accounts/jobs"
MEGABYTE = 1 << 20


@contextlib.contextmanager
def node(extra="", **options):
    s = Server(extra="partitions: 1\n" + extra, **options)
    s.start()
    try:
        s.admin.add("jobs", "secret")
        yield s
        assert s.stop() == 0
        assert_consistent(s.data)
    finally:
        s.remove()


def mark(s, is_queue=True, **more):
    return s.admin.request("PUT", PAGE + "/queue", {"queue": is_queue, **more})[0]


def connect(s, name="jobs"):
    c = imapc.Client(s.host, s.ports["imap"])
    c.login(name, "secret")
    return c


def put(c, *texts, flags=""):
    for text in texts:
        r = c.cmd("APPEND INBOX (%s) " % flags, imapc.Lit(simple_mail(body=text), plus=True))
        assert r.ok, r.text


def remove_all(c):
    c.okay("STORE 1:* +FLAGS.SILENT (\\Deleted)")
    c.okay("EXPUNGE")


def folders(s):
    return {f["name"]: f["messages"] for f in s.admin.checked("GET", PAGE)["folders"]}


def series(s, name, folder):
    return s.admin.metrics().get('tidemark_queue_%s{account="jobs",folder="%s"}' % (name, folder))


def test_a_queue_keeps_no_deleted_messages_until_the_mark_is_removed():
    with node("accounts: {keep-deleted: 14d}\n") as s, connect(s) as c:
        s.admin.checked("PUT", PAGE + "/keep-deleted", {"days": 9})
        put(c, "one")
        c.select()
        remove_all(c)
        assert mark(s) == 409 and folders(s)["Deleted mail"] == 1
        assert not s.admin.checked("GET", PAGE)["queue"]
        assert [mark(s, delete_recoverable=True), mark(s)] == [204, 204]
        put(c, "two")
        remove_all(c)
        assert not any(folders(s).values()) and "Deleted mail" not in folders(s)
        for days in 3, None:
            assert s.admin.request("PUT", PAGE + "/keep-deleted", {"days": days})[0] == 409
        assert [mark(s, False), mark(s, False)] == [204, 204]
        assert s.admin.checked("GET", PAGE + "/keep-deleted") == {"days": 9, "own": True}
        put(c, "three")
        remove_all(c)
        assert folders(s)["Deleted mail"] == 1


def test_jobs_form_no_threads():
    with node() as s, connect(s) as c:
        put(c, "mail", "with the same id")
        assert mark(s) == 204
        put(c, "jobs", "with that id")
        c.select()
        found = c.okay("FETCH 1:* THREADID").by_number()
        assert len({found[n]["THREADID"][0] for n in found}) == 3


def test_the_mark_waits_for_finalize():
    with node(env={"TIDEMARK_PROTOCOL": "11"}) as s:
        assert mark(s) == 409 and not s.admin.checked("GET", PAGE)["queue"]


def test_the_index_leaves_a_queue_out_and_search_stays_correct():
    def await_index(messages):
        def is_settled():
            assert c.okay("UID SEARCH BODY walrus").search() == walruses
            now = s.admin.metrics()
            return (now["tidemark_search_index_messages"],
                    now["tidemark_search_index_waiting"]) == (messages, 0)
        wait_until(is_settled)

    with node(env={"TIDEMARK_INDEX_QUIET_MILLISECONDS": "50"}) as s, connect(s) as c:
        s.admin.add("ann", "secret")
        put(c, "a walrus", "a seal")
        c.select()
        walruses = [1]
        await_index(2)
        assert mark(s) == 204
        await_index(0)
        put(c, "another walrus")
        walruses = [1, 3]
        with connect(s, "ann") as other:
            put(other, "mail")
        await_index(1)
        assert mark(s, False) == 204
        await_index(4)


def test_unused_keywords_are_dropped_only_in_a_queue():
    def keywords(name="jobs"):
        with connect(s, name) as c:
            line = c.select().one("FLAGS").raw.decode().strip()
        return {word for word in line[9:-1].split() if not word.startswith("\\")}

    many = {"worker-%d" % n for n in range(300)}
    with node(args=("--collect-after", "1")) as s:
        s.admin.add("ann", "secret")
        assert mark(s) == 204
        with connect(s) as c, connect(s, "ann") as other:
            for session in other, c:
                put(session, "job", flags=" ".join(many))
                session.select()
                session.okay("STORE 1 FLAGS (worker-7 kept)")
            wait_until(lambda: keywords() == {"worker-7", "kept"})
            assert keywords("ann") == many | {"kept"}
            c.okay("STORE 1 +FLAGS (worker-8 new)")  # They reuse the slots of others.
        assert s.stop() == 0
        s.start()
        with connect(s) as c:
            c.select()
            flags = c.okay("FETCH 1 FLAGS").by_number()[1]["FLAGS"]
        assert set(flags) == keywords() == {"worker-7", "worker-8", "kept", "new"}


def test_a_queue_has_room_for_more_sessions_and_commands():
    with node("limits: {sessions-per-account: 1, commands: 5, traffic: 1G}\n") as s:
        assert mark(s) == 204
        assert s.admin.checked("GET", PAGE + "/limits") == dict.fromkeys(
            ("commands", "traffic"), {"limit": None, "own": False})
        with contextlib.ExitStack() as stack:
            sessions = [stack.enter_context(connect(s)) for _ in range(25)]
            with imapc.Client(s.host, s.ports["imap"]) as c:
                assert not c.cmd("LOGIN jobs secret").ok
            for c in sessions * 20:
                c.okay("NOOP")
            today, = s.admin.checked("GET", PAGE)["today"]
            assert today["commands"] >= 500 and not today["slowed"]
        own = s.admin.checked("PUT", PAGE + "/limits", {"commands": 70})
        assert own["commands"] == {"limit": 70, "own": True}


def test_depth_and_age_are_metrics_and_in_the_overview():
    with node() as s, connect(s) as c:
        began = int(time.time())
        c.okay("CREATE Failed")
        for n in range(60):
            c.okay("CREATE more-%d" % n)
        put(c, "one", "two")
        assert not any(name.startswith("tidemark_queue_jobs") for name in s.admin.metrics())
        assert mark(s) == 204
        # The next count of the accounts, which has found no queue, is a minute away.
        wait_until(lambda: (series(s, "oldest_job_seconds", "INBOX") or 0) >= 2, 40)
        assert series(s, "oldest_job_seconds", "INBOX") <= time.time() - began + 1
        assert [series(s, "jobs", "INBOX"), series(s, "jobs", "Failed")] == [2, 0]
        assert series(s, "oldest_job_seconds", "Failed") == 0
        assert sum(name.startswith("tidemark_queue_jobs") for name in s.admin.metrics()) == 50
        later = int(time.time())
        put(c, "three")
        c.select()
        c.okay("MOVE 1:2 Failed")
        found = {f["name"]: f for f in s.admin.checked("GET", PAGE)["queue_folders"]}
        assert found["INBOX"]["jobs"] == 1 and found["INBOX"]["oldest"] >= later
        shown = subprocess.check_output([ROOT + "/ops/account", "show", "jobs", "--admin",
                                         "%s:%d" % (s.host, s.ports["admin"])], text=True)
        assert "a queue" in shown and ["Failed", "2"] in [
            line.split()[:2] for line in shown.split("\nFolders")[0].splitlines()], shown
        assert mark(s, False) == 204
        wait_until(lambda: series(s, "jobs", "INBOX") is None)


def freed(s):
    return s.admin.metrics()["tidemark_queue_freed_jobs_total"]


def pass_large_jobs(s):
    """Returns the answers for 320 MB of jobs, which pass one at a time."""
    s.admin.checked("PUT", PAGE + "/quota", {"storage": 20 * MEGABYTE})
    assert mark(s) == 204
    job, answers = imapc.Lit(simple_mail(body=("x" * 998 + "\r\n") * 16000), plus=True), []
    with connect(s) as c:
        c.select()
        for _ in range(20):
            answers.append(c.cmd("APPEND INBOX ", job))
            if answers[-1].ok:
                remove_all(c)
    return answers


@pytest.mark.ci
def test_removed_jobs_do_not_fill_the_quota_and_are_freed_soon():
    with node() as s:
        assert all(answer.ok for answer in pass_large_jobs(s))
        wait_until(lambda: freed(s) == 20)


@pytest.mark.ci
def test_a_queue_is_throttled_while_the_collection_is_behind():
    with node(env={"TIDEMARK_JOB_COLLECT_SECONDS": "3600",
                   "TIDEMARK_JOB_OVERDUE_SECONDS": "0"}) as s:
        # No job is overdue in the second of its removal, or of a walk that precedes its row.
        wait_until(lambda: any(answer.code == "LIMIT" for answer in pass_large_jobs(s)), 120)


@pytest.mark.thorough
def test_many_jobs_are_freed_but_not_a_copy_or_other_mail():
    with node() as s:
        s.admin.add("ann", "secret")
        assert mark(s) == 204
        with connect(s, "ann") as other, connect(s) as c:
            put(other, "mail")
            other.select()
            remove_all(other)
            jobs = [part for n in range(2500)
                    for part in (" ", imapc.Lit(simple_mail(body="job %d" % n), plus=True))]
            c.okay("APPEND INBOX", *jobs)
            c.okay("CREATE Failed")
            c.select()
            c.okay("MOVE 7 Failed")
            remove_all(c)
            wait_until(lambda: freed(s) == 2499)
            c.select("Failed")
            assert b"job 6" in c.okay("FETCH 1 BODY.PEEK[]").by_number()[1]["BODY[]"]
