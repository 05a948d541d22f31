"""The scrubber of a standalone node: it finds damage, repairs what needs no other replica, and
names the messages that it cannot repair. tests/cluster/test_scrub.py has the other repairs."""
import contextlib
import http.client
import json
import os
import random
import signal
import time
from types import SimpleNamespace

import pytest

from lib import imapc
from lib.bitflips import (LARGE, SMALL, append_all, assert_consistent, bodies, files, flip,
                          flip_in_mail, random_mail, run_script, scrub)
from lib.cold_stores import await_packing
from lib.logfiles import newest
from lib.server import Server, binary, with_hooks
from lib.waiting import wait_until
from tidemark.configuration import Configuration
from tidemark.scrub import scrubbing

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def node():
    """A server whose account joe has small and large messages in turn."""
    server = Server().start()
    server.admin.add("joe", "secret")
    server.mails = [random_mail(random.Random(i), (SMALL, LARGE)[i % 2]) for i in range(4)]
    with client(server) as c:
        append_all(c, server.mails)
        await_packing(c, "INBOX")
    yield server
    try:
        assert server.stop() == 0
    finally:
        server.remove()


def client(server):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login("joe", "secret")
    return c


def report(server):
    return server.admin.checked("GET", "/scrub")["nodes"][0]


def scrub_now(server):
    server.admin.checked("POST", "/scrub", {})
    wait_until(lambda: not report(server)["requested"])
    return report(server)


def restart(server, extra=""):
    assert server.stop() == 0
    server.extra = extra
    server.write_config()
    server.start()


def backup(server):
    code, text, made = run_script("backup", "--admin", "127.0.0.1:%d" % server.ports["admin"],
                                  "--to", server.path("backup"))
    assert code == 0, text
    return made["time"]


@pytest.mark.slow
@pytest.mark.local_bodies("damages the files that hold bodies")
def test_it_names_the_damaged_messages_and_their_backup(node, tmp_path):
    made = backup(node)
    with client(node) as c:
        c.okay("CREATE Moved")
        c.select("INBOX")
        c.okay("UID MOVE 3 Moved")
        late = random_mail(random.Random(9), LARGE)
        append_all(c, [late])
    assert node.stop() == 0  # otherwise it may repair the blob from its cache
    flip_in_mail(node.data, "bulk/*", node.mails[1])
    flip_in_mail(node.data, "state/*.blob", node.mails[2])
    flip_in_mail(node.data, "bulk/*", late)
    node.start()
    text, [found] = scrub(node.admin, "--now", "--from", node.path("backup"), code=3)
    assert {(a["account"], a["mailbox"], a["uid"], a["backup"]) for a in found["affected"]} == {
        ("joe", "INBOX", 2, made), ("joe", "Moved", 1, made), ("joe", "INBOX", 5, None)}
    assert "joe: folder Moved, UID 1; intact in the backup of" in text
    assert "restore joe --folder INBOX --at" in text
    restart(node)  # which does not clear the alarm
    assert node.admin.metrics()["tidemark_scrub_damaged"] == 3
    wait_until(lambda: node.admin.metrics()["tidemark_scrub_affected_messages"] == 3)
    (tmp_path / "tidemarkd.yaml").write_text('admin: {listen: "127.0.0.1:%d"}' % node.admin.port)
    code, text, _ = run_script("status", "--data", tmp_path)
    assert code == 3 and "damaged data cannot be repaired" in text and "damage in 3 places" in text
    with client(node) as c:
        c.select("INBOX")
        assert c.cmd("UID FETCH 2 BODY.PEEK[]").code == "UNAVAILABLE"
    with client(node) as c:
        c.select("INBOX")
        assert c.okay("UID FETCH 4 BODY.PEEK[]").by_uid()[4]["BODY[]"] == node.mails[3]


@pytest.mark.slow
@pytest.mark.local_bodies("damages the files that hold bodies")
def test_it_names_a_damaged_message_that_is_still_cached(node):
    assert node.stop() == 0
    flip_in_mail(node.data, "state/*.blob", node.mails[2])  # so that no rebuild succeeds
    with client(node.start()) as c:
        c.select("INBOX")
        assert c.okay("UID FETCH 1 BODY.PEEK[]").by_uid()[1]["BODY[]"] == node.mails[0]
    flip_in_mail(node.data, "state/*.blob", node.mails[0])
    assert [a["uid"] for a in scrub_now(node)["affected"]] == [1, 3]


def test_the_log_and_the_index_are_repaired_without_a_replica(node):
    wait_until(lambda: node.admin.metrics()["tidemark_search_index_messages"] == 4)
    restart(node)
    fresh = random_mail(random.Random(9), SMALL)
    with client(node) as c:
        append_all(c, [fresh])
    flip_in_mail(node.data, "log/*", fresh)
    flip(newest(node.data), 13)  # in the header
    flip(files(node.data, "words/*.sst")[0], 5)
    found = scrub_now(node)
    assert found["repaired"] == 2 and not found["damage"]
    wait_until(lambda: node.admin.metrics()["tidemark_search_index_messages"] == 5)
    assert scrub_now(node)["found"] == 2  # nothing more
    node.kill()  # the next start depends on the log
    assert_consistent(node.data)
    with client(node.start()) as c:
        assert bodies(c) == node.mails + [fresh]


@pytest.mark.ci
@pytest.mark.parametrize("pattern", ["log/*", "state/CURRENT"])
def test_files_that_are_removed_from_a_running_node_are_replaced(node, pattern):
    restart(node)  # which leaves a spare file in log/
    restart(node)
    for path in files(node.data, pattern):
        os.remove(path)
    found = scrub_now(node)
    assert found["repaired"] and not found["damage"]
    fresh = random_mail(random.Random(9), SMALL)
    with client(node) as c:
        append_all(c, [fresh])
    node.kill()
    with client(node.start()) as c:
        assert bodies(c) == node.mails + [fresh]


@pytest.mark.slow
@pytest.mark.local_bodies("a large local body keeps the pass busy")
def test_a_pass_runs_by_itself_at_a_bounded_rate_and_resumes(node):
    with client(node) as c:
        append_all(c, [random_mail(random.Random(9), 40 * LARGE)])  # two minutes at this rate
    restart(node, "scrub: {period: 2s, bandwidth: 64K}\n")
    wait_until(lambda: report(node)["verified"] > 0)
    assert node.stop() == 0
    with open(os.path.join(node.data, "scrub")) as f:
        record = json.load(f)
    assert record["cursor"]["bytes"] > 0 and not record["finished"]
    restart(node, "scrub: {period: 1000d, cpu-percent: 100}\n")
    assert report(node)["started"] == record["started"]
    assert report(node)["verified"] >= record["cursor"]["bytes"]


@pytest.mark.local_bodies("a large local body keeps the pass busy")
def test_status_warns_before_a_pass_is_late(node):
    def warnings():
        return [p["what"] for p in node.admin.checked("GET", "/cluster/health")["problems"]
                if p["check"] == "scrub"]
    with client(node) as c:
        append_all(c, [random_mail(random.Random(9), 40 * LARGE)])  # two minutes at 64K
    assert node.stop() == 0
    finished = int(time.time()) - 7 * 86400 + 60  # which leaves a minute beyond the margin
    with open(os.path.join(node.data, "scrub"), "w") as f:
        json.dump({"created": 1, "started": 1, "finished": finished, "requested": False,
                   "gaps": False, "damage": [], "cursor": {
                       "directory": "", "file": 0, "last_file": 0, "key": "", "bytes": 0}}, f)
    restart(node, "scrub: {period: 8d, bandwidth: 64K, cpu-percent: auto}\n")
    wait_until(lambda: warnings() == ["node 1: the scrub is too slow to end within scrub.period"])
    assert node.admin.metrics()["tidemark_scrub_due_time_seconds"] > time.time() + 23 * 3600
    node.extra = "scrub: {period: 14d, bandwidth: 64K, cpu-percent: auto}\n"
    node.write_config()
    node.signal(signal.SIGHUP)
    wait_until(lambda: not warnings())


def test_a_new_configuration_derives_the_share_of_a_core(tmp_path):
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    config.replace("data: /srv/mail\n")
    assert config.value("scrub.cpu-percent") == "5"
    os.remove(config.path)
    config.begin("/srv/mail")
    assert config.value("scrub.cpu-percent") == "auto"


def test_a_bad_request_is_refused(node):
    for body, status in ({"node": 7}, 404), ({"node": "1"}, 400), ({"now": 1}, 400), ([], 400):
        assert node.admin.request("POST", "/scrub", body)[0] == status


def dies_in_rebuild(server):
    """Damages the padding of a table's footer, so the rebuild can read all rows. Returns False if a
    compaction has deleted the table first."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        path = files(server.data, "state/*.sst")[0]
        flip(path, os.path.getsize(path) - 14)
        scrub_now(server)
    return server.process.poll() is not None


@pytest.mark.slow
@pytest.mark.parametrize("point", ["rebuild.flushed", "rebuild.replaced"])
def test_killed_during_a_rebuild(node, point):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    node.env["TIDEMARK_CRASH_AT"] = point + ":1"
    restart(node)
    wait_until(lambda: dies_in_rebuild(node))
    assert node.wait_end(60) == -signal.SIGKILL
    del node.env["TIDEMARK_CRASH_AT"]
    node.start()
    wait_until(lambda: report(node)["repaired"] and not report(node)["damage"])
    assert scrub_now(node)["found"] == 0
    with client(node) as c:
        assert bodies(c) == node.mails
    assert node.stop() == 0
    assert_consistent(node.data)


def test_a_node_that_was_unreachable_at_the_request_is_scrubbed_when_it_returns():
    """Otherwise its earlier pass would count as the result."""
    def get(_):
        nodes = [{"node": n, "requested": False, "stopped": 0} for n in ((1, 2) if posts else (1,))]
        return {"nodes": nodes, "silent": [] if posts else [2]}
    posts = []
    scrubbing.scrub_now(SimpleNamespace(get=get, post=lambda _, body: posts.append(body)), None)
    assert posts == [{}, {"node": 2}]
