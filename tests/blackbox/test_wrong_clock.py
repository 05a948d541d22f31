"""A clock that jumps makes nothing expire early (storage/base/expiry_clock.h). test_erasure.py
shows that it delays no erasure."""
import json
import os
import subprocess

import pytest

from lib import jmapc
from lib.erasure import Clock, log_in, restart
from lib.mails import simple_mail
from lib.retries import attempt, counts
from lib.server import ROOT, binary
from lib.waiting import let_time_pass, wait_until
from lib.wrong_clocks import await_sweeps, clock_problems
from retention import fill

pytestmark = pytest.mark.tidemark_only

ALL = {"Trash": 1, "Junk": 1, "Deleted mail": 1}


@pytest.fixture
def node(tmp_path):
    s = jmapc.serve("partitions: 1\naccounts: {folders: [Trash, Junk], keep-trash: 30d, "
                    "keep-junk: 30d, keep-deleted: 14d}\n")
    s.clock = Clock(tmp_path)
    s.env.update(s.clock.env)
    s.args += ["--collect-after", "1"]
    yield s.start()
    s.remove()


def throw_away(node):
    """Puts one message into each folder with a retention period."""
    c = log_in(node, "joe")
    wait_until(lambda: c.cmd('EXAMINE "Deleted mail"').ok)
    fill(c, "Trash", "Junk")
    c.okay("APPEND INBOX (\\Deleted) {14+}\r\nSubject: x\r\n\r\n")
    c.select()
    c.okay("EXPUNGE")
    assert counts(node.admin, "joe") == ALL


def run(node, command, *arguments):
    return subprocess.run([os.path.join(ROOT, "ops", command), *arguments, "--admin",
                           "127.0.0.1:%d" % node.ports["admin"]], capture_output=True, text=True,
                          env=dict(os.environ, TIDEMARKD=binary(), **node.clock.env))


def test_a_jump_expires_no_mail_and_is_reported(node):
    throw_away(node)
    node.clock.set_ahead(40)
    await_sweeps(node.admin)
    assert counts(node.admin, "joe") == ALL
    status = run(node, "status").stderr
    assert "the clock has jumped forward by 40 days" in status and "timedatectl" in status
    node.clock.set_ahead(0)
    wait_until(lambda: not clock_problems(node.admin))


@pytest.mark.ci
def test_a_restart_keeps_the_protection_until_the_file_is_deleted(node):
    throw_away(node)
    node.clock.set_ahead(40)
    node.wait_log("the clock has jumped")
    node.kill()
    node.extra = node.extra.replace("keep-junk: 30d", "keep-junk: 1d")
    node.write_config()
    node.env["TIDEMARK_DAYS_AHEAD"] = "3"  # What is really old still expires.
    node.start()
    wait_until(lambda: "Junk" not in counts(node.admin, "joe"))
    await_sweeps(node.admin)
    assert "Trash" in counts(node.admin, "joe") and clock_problems(node.admin)
    assert node.stop() == 0
    os.remove(os.path.join(node.data, "clock"))
    node.start()
    wait_until(lambda: "Trash" not in counts(node.admin, "joe"))
    assert not clock_problems(node.admin)


@pytest.mark.ci
@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_mail_survives_the_return_of_a_clock_that_was_behind(node, is_stopped):
    node.clock.set_ahead(-40)
    throw_away(node)
    wait_until(lambda: clock_problems(node.admin) ==
               ["node 1: the clock has jumped back by 40 days"])
    if is_stopped:
        assert node.stop() == 0
    node.clock.set_ahead(0)
    if is_stopped:
        node.start()
    await_sweeps(node.admin)
    assert counts(node.admin, "joe") == ALL


@pytest.mark.ci
def test_uploads_receipts_and_history_survive(node):
    def deliver_others():
        for n in range(300):  # One receipt in 32 deletes the expired ones.
            assert attempt(node.ports["lmtp"], ["joe"], simple_mail(), "other%d" % n) == [250]
    node.args = node.args[:-1] + ["600"]  # which is also how long an upload is kept
    restart(node)
    node.admin.add("joe", "pw")
    assert attempt(node.ports["lmtp"], ["joe"]) == [250]
    restart(node)
    client = jmapc.Jmap(node, "joe", "pw")
    account, = client.session()["accounts"]
    blob = json.loads(client.request("POST", "/jmap/upload/" + account, b"x" * 200000)[2])
    node.clock.set_ahead(400)
    restart(node)  # The janitor's first round checks everything.
    let_time_pass(4, "the janitor has some rounds")
    client.http.close()
    assert client.request("GET", "/jmap/download/%s/%s/x" % (account, blob["blobId"]))[0] == 200
    assert "arrived in INBOX" in run(node, "trace", "joe", "--since", "500d").stdout
    deliver_others()
    restart(node)
    assert attempt(node.ports["lmtp"], ["joe"]) == [250]
    assert counts(node.admin, "joe") == {"INBOX": 301}


@pytest.mark.ci
def test_backups_survive(node, tmp_path):
    def removed(keep):
        done = run(node, "backup", "--to", str(tmp_path / "vault"), "--keep", keep, "--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)["removed"]
    node.admin.add("joe", "pw")
    assert removed("14") == 0
    node.clock.set_ahead(40)
    assert removed("14") == 0
    let_time_pass(3, "the jump and both backups are older than the next period")
    assert removed("1s") == 2
