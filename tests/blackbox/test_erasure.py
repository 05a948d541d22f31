"""A deleted account is in no file of the node, and in no new backup, after the deadline or after
`tidemark account erase`."""
import fcntl
import os
import signal
import subprocess
import threading
from types import SimpleNamespace

import pytest

from lib import imapc, jmapc
from lib.cold_stores import await_packing
from lib.erasure import (DAY, Clock, append, back_up, bodies, erase, fill_account, find, is_erased,
                         log_in, marker, message, places, restart, run_erase)
from lib.jmap_mail import Mail
from lib.lmtpc import Lmtp
from lib.managesievec import Sieve
from lib.ports import free_ports
from lib.server import ROOT, binary, with_hooks
from lib.standbys import run_command
from lib.waiting import wait_until
from tidemark.account.erasing import wait_for_nodes

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]


@pytest.fixture
def node(request, tmp_path):
    """A server whose accounts all share one partition. The parameter is more configuration."""
    port, = free_ports(1)
    s = jmapc.serve("partitions: 1\nsieve: {enabled: true}\nmanagesieve: {listen: '127.0.0.1:%d'}\n"
                    % port + getattr(request, "param", ""))
    s.ports["sieve"] = port
    s.clock = Clock(tmp_path)
    s.env.update(s.clock.env, TIDEMARK_SORT_CHUNK_MESSAGES="2")
    yield s.start()
    try:
        assert s.stop() == 0, s.log_tail()
        check = subprocess.run([os.path.join(ROOT, "ops", "check"), "--data", s.data], text=True,
                               capture_output=True, env=dict(os.environ, TIDEMARKD=binary()))
        assert check.returncode == 0, check.stdout + check.stderr
    finally:
        s.remove()


def wait_for_index(node, messages):
    wait_until(lambda: node.admin.metrics()["tidemark_search_index_messages"] >= messages, step=0.1)


def test_the_deadline_holds_on_an_idle_node(node, tmp_path):
    name, shared = marker(), message(marker(), 100000)
    ann = log_in(node, "ann")
    kept = [message("ann", size) for size in (0, 8000, 200000)]
    for data in kept:
        append(ann, data)
    markers = {"name": name, **fill_account(log_in(node, name))}
    with Lmtp(node.host, node.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        lmtp.deliver([name, "ann"], shared)
    wait_for_index(node, 8)
    restart(node)
    assert find(back_up(node, tmp_path / "vault"), markers).keys() == markers.keys()
    node.admin.delete(name)
    node.clock.set_ahead(14)
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_pending_seconds"] >= 14 * DAY)
    found = find(node.data, markers)
    assert found.keys() == markers.keys()
    assert places(found) >= {"log/log", "state/sst", "words/sst"}
    assert "state/blob" in places(found) or os.environ.get("TIDEMARK_COLD")
    assert node.admin.metrics()["tidemark_erasure_running"] == 0

    node.clock.set_ahead(29)
    wait_until(lambda: is_erased(node.admin), step=0.2)
    assert find(node.data, markers) == {}
    assert find(back_up(node, tmp_path / "vault"), markers) == {}
    ann = log_in(node, "ann", create=False)
    *own, delivered = bodies(ann)
    assert own == kept and delivered.endswith(shared)
    assert ann.okay("SEARCH BODY ann").search() == [1, 2, 3]


def test_the_command_erases_now_and_spares_a_new_account_of_that_name(node):
    ann = log_in(node, "ann")
    assert "no account with this name was deleted" in run_erase(node.admin, "joe").stderr
    joe = log_in(node, "joe")
    markers = {"upload": marker(), "script": marker(), "guest's annotation": marker(),
               "password hash": marker(), **fill_account(joe)}
    uploader = Mail(node, SimpleNamespace(name="joe", password="pw"))
    uploader.upload(message(markers["upload"], 50000))
    neighbour = Mail(node, SimpleNamespace(name="ann", password="pw"))
    blob = neighbour.upload(b"still needed")["blobId"]
    scripts = Sieve(node.host, node.ports["sieve"])
    assert scripts.login("joe", "pw").ok
    scripts.okay("PUTSCRIPT", "mine", "keep; # " + markers["script"])
    append(ann, message("ann"))
    ann.okay("SETACL INBOX joe lrsw")
    joe.okay('SELECT "Other Users/ann/INBOX"')
    joe.okay('STORE 1 ANNOTATION (/comment (value.priv "%s"))' % markers["guest's annotation"])
    node.admin.checked("PUT", "/accounts/joe", {"hash": "{CRYPT}$6$%s$%s" % (
        "salt", markers["password hash"].ljust(86, "."))})
    assert find(node.data, markers).keys() == markers.keys()
    node.admin.delete("joe")
    new = log_in(node, "joe")
    append(new, message("new"))

    refused = run_erase(node.admin, "joe")
    assert refused.returncode == 1 and "--earlier" in refused.stderr
    erase(node, "joe", "--earlier")
    assert find(node.data, markers) == {}
    assert bodies(new) == [message("new")]
    assert neighbour.download(blob) == b"still needed"


@pytest.mark.slow
@pytest.mark.parametrize("node", ["erasure: {messages: true}\n"], indirect=True, ids=[""])
def test_single_messages_are_erased_if_that_is_enabled(node):
    wait_until(lambda: is_erased(node.admin), step=0.2)  # of what was expunged before the option
    joe = log_in(node, "joe")
    markers = {kind: marker() for kind in ("subject", "small", "large")}
    kept = [message("kept%d" % i, 4000) for i in range(6)]
    for data in (message(markers["small"], 4000, markers["subject"]),
                 message(markers["large"], 100000), *kept):
        append(joe, data)
    await_packing(joe, "INBOX")
    wait_for_index(node, 8)
    restart(node)
    assert "words/sst" in places(find(node.data, markers))
    joe = log_in(node, "joe", create=False)
    joe.select()
    joe.okay("STORE 1:2 +FLAGS (\\Deleted)")
    joe.okay("EXPUNGE")
    node.clock.set_ahead(29)
    wait_until(lambda: is_erased(node.admin), step=0.2)
    assert find(node.data, markers) == {}
    assert bodies(joe) == kept
    assert joe.okay("SEARCH BODY kept3").search() == [4]


@pytest.mark.slow
@pytest.mark.parametrize("node", ["history: {days: 0}\n"], indirect=True, ids=[""])
def test_names_leave_the_manifest_of_rocksdb(node):
    markers = {"last key of a table": marker()}
    log_in(node, "joe")
    restart(node)  # The keys of the audit log sort last, so they must be in an earlier table.
    joe = log_in(node, "joe", create=False)
    joe.okay('SETMETADATA INBOX (/private/%s "x")' % tuple(markers.values()))
    restart(node)
    assert any("MANIFEST" in place for place in places(find(node.data, markers)))
    node.admin.delete("joe")
    erase(node, "joe")
    assert find(node.data, markers) == {}


@pytest.mark.slow
def test_expunged_messages_start_no_pass_by_default(node):
    joe = log_in(node, "joe")
    fill_account(joe)
    node.clock.set_ahead(60)
    log_in(node, "ann")
    node.admin.delete("ann")
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_pending_seconds"] > 0)
    metrics = node.admin.metrics()
    assert metrics["tidemark_erasure_pending_seconds"] < DAY
    assert metrics["tidemark_erasure_passes_total"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("contents", [None, b"tidemark-erasure 1\n"], ids=["missing", "damaged"])
def test_deletions_of_an_earlier_release_are_erased_immediately(node, contents):
    """The only difference in an earlier release's data is that it lacks the file `erasure`."""
    markers = fill_account(log_in(node, "joe"))
    node.admin.delete("joe")
    assert node.stop() == 0
    os.unlink(os.path.join(node.data, "erasure"))
    if contents:
        with open(os.path.join(node.data, "erasure"), "wb") as f:
            f.write(contents)
    node.start()
    wait_until(lambda: is_erased(node.admin), step=0.2)
    assert find(node.data, markers) == {}


@pytest.mark.slow
@pytest.mark.parametrize("node", ["erasure: {rate: 1K}\n"], indirect=True, ids=[""])
@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_pass_is_rate_limited_and_continues_after_a_restart(node, end):
    ann, kept = log_in(node, "ann"), message("ann", 900000)
    append(ann, kept)
    markers = fill_account(log_in(node, "joe"))
    node.admin.delete("joe")
    node.admin.checked("POST", "/accounts/joe/erase", {})
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_written_bytes_total"] > 0)
    getattr(node, end)()
    assert find(node.data, markers)
    node.start()
    node.wait_log("erasure pass started")
    node.extra = node.extra.replace("1K", "1G")
    node.write_config()
    node.signal(signal.SIGHUP)
    wait_until(lambda: is_erased(node.admin), step=0.2)
    assert find(node.data, markers) == {}
    assert bodies(log_in(node, "ann", create=False)) == [kept]


def test_a_crash_does_not_reopen_an_erasure_that_was_reported_as_done(node):
    def is_done():
        return node.admin.checked("GET", page)["done"]
    append(log_in(node, "joe"), message("joe"))
    node.admin.delete("joe")
    page = "/erasures/%d" % node.admin.checked("POST", "/accounts/joe/erase", {})["id"]
    wait_until(is_done)
    node.kill()
    node.start()
    wait_until(is_done)  # A node first compares its rows with its record of erasures.
    assert node.admin.metrics()["tidemark_erasure_passes_total"] == 0


def begin_upload(node, name):
    """Returns the markers, and the connection that keeps the upload open."""
    markers, c = {name: marker()}, log_in(node, name)
    c.send_raw(b"a APPEND INBOX {9000000+}\r\n" + message(markers[name], 3000000))
    wait_until(lambda: find(node.data, markers), step=0.2)
    return markers, c


def begin_delivery(node, name):
    """Like begin_upload(), but the leader does not learn whose message it is."""
    markers, c = {name: marker()}, Lmtp(node.host, node.ports["lmtp"])
    node.admin.add(name, "pw")
    for command in "LHLO test.example", "MAIL FROM:<>", "RCPT TO:<%s>" % name, "DATA":
        c.okay(command)
    c.send_raw(message(markers[name], 3000000))
    wait_until(lambda: find(node.data, markers), step=0.2)
    return markers, c


def test_an_erasure_does_not_wait_for_an_upload_that_a_restart_has_ended(node):
    node.admin.add("ann", "pw")
    markers, _ = begin_upload(node, "joe")
    restart(node)
    node.admin.delete("joe")
    page = "/erasures/%d" % node.admin.checked("POST", "/accounts/joe/erase", {})["id"]
    wait_until(lambda: node.admin.checked("GET", page)["done"], 60, step=0.2)
    assert find(node.data, markers) == {}


def test_an_interrupted_upload_delays_an_erasure_for_minutes_and_a_restart_not_at_all(node):
    def progress():
        return node.admin.checked("GET", page)["nodes"][0]
    node.admin.add("ann", "pw")
    markers, _ = begin_delivery(node, "joe")
    node.admin.delete("joe")
    page = "/erasures/%d" % node.admin.checked("POST", "/accounts/joe/erase", {})["id"]
    wait_until(lambda: "leaders" in progress()["activity"], step=0.2)
    node.clock.set_ahead(600 / DAY)
    wait_until(lambda: progress()["done"], 60, step=0.2)
    assert find(node.data, markers) == {}
    restart(node)
    wait_until(lambda: progress()["done"], step=0.2)
    assert "erasure pass started" not in "".join(node.logs)


@pytest.mark.parametrize("is_new", [False, True], ids=["restarted", "new"])
def test_an_erasure_does_not_wait_for_uploads_that_began_after_the_request(node, is_new):
    def progress():
        return node.admin.checked("GET", page)["nodes"][0]
    node.admin.add("eve", "pw")
    joe, _ = begin_delivery(node, "joe")
    node.admin.delete("joe")
    page = "/erasures/%d" % node.admin.checked("POST", "/accounts/joe/erase", {})["id"]
    wait_until(lambda: "leaders" in progress()["activity"], step=0.2)
    node.clock.set_ahead(240 / DAY)
    ann, _ = begin_upload(node, "ann")
    node.admin.delete("ann")
    node.kill()  # The start then finds the upload in the log, and keeps it open.
    if is_new:  # like a node that has not heard of the request
        os.remove(os.path.join(node.data, "erasure"))
    node.clock.set_ahead(420 / DAY)
    node.start()
    wait_until(lambda: progress()["done"], 60, step=0.2)
    assert find(node.data, joe) == {}

    assert not is_erased(node.admin)  # The later deletion keeps its deadline.
    node.clock.set_ahead(20)
    wait_until(lambda: is_erased(node.admin), 60, step=0.2)
    assert find(node.data, ann) == {}


@pytest.mark.slow
def test_a_pass_waits_for_the_copy_that_a_backup_reads(node):
    markers = fill_account(log_in(node, "joe"))
    with open(os.path.join(node.data, "node")) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        node.admin.checked("POST", "/copy", {})
        wait_until(lambda: node.admin.checked("GET", "/copy")["state"] == "ready")
        node.admin.delete("joe")
        page = "/erasures/%d" % node.admin.checked("POST", "/accounts/joe/erase", {})["id"]
        wait_until(lambda: "backup" in node.admin.checked("GET", page)["nodes"][0]["activity"],
                   step=0.2)
        assert not node.admin.checked("GET", page)["done"]
        assert find(os.path.join(node.data, "copy"), markers)
    wait_until(lambda: node.admin.checked("GET", page)["done"], step=0.2)
    assert find(node.data, markers) == {}


@pytest.mark.slow
def test_a_pass_of_many_steps_loses_nothing_while_a_neighbour_writes(node):
    if not with_hooks():
        pytest.skip("the size of a step can be changed only in a build with hooks")
    node.env["TIDEMARK_ERASE_STEP_BYTES"] = "1"
    restart(node)
    ann, joe, word = log_in(node, "ann"), log_in(node, "joe"), marker()
    kept = [message("ann", 1500) for _ in range(14000)]  # several tables of bodies
    for i in range(0, len(kept), 500):
        ann.okay("APPEND INBOX", *(x for m in kept[i:i + 500] for x in (" ", imapc.Lit(m, True))))
        append(joe, message(word, 3000))
    node.admin.delete("joe")
    is_done = threading.Event()

    def write():
        while not is_done.wait(0.05):
            kept.append(message("later", 5000))
            append(ann, kept[-1])
    writer = threading.Thread(target=write)
    writer.start()
    try:
        erase(node, "joe")
    finally:
        is_done.set()
        writer.join()
    node.kill()
    assert find(node.data, {"body": word}) == {}
    node.start()
    assert bodies(log_in(node, "ann", create=False)) == kept


def test_the_audit_log_loses_the_name_of_an_erased_target(node):
    word, ask = marker(), node.admin.checked
    leaver, others = word + "@gone.example", ["ann+x@example.org", "bob@outside.example"]
    for domain in "example.org", "gone.example":
        ask("POST", "/domains", {"name": domain})
    unlisted = word + "@never-added.example"
    for name in leaver, word, unlisted, "ann@example.org":
        node.admin.add(name, "pw")
    ask("POST", "/aliases", {"name": "sales@example.org", "targets": [unlisted]})
    ask("DELETE", "/aliases/sales@example.org")
    ask("POST", "/aliases", {"name": "info@example.org", "targets": [leaver, *others, word]})
    ask("PUT", "/aliases/info@example.org", {"targets": [  # The entry is truncated.
        "%s+%d@gone.example" % (word, i) for i in range(20)]})
    for _ in range(100):  # a page of newer entries
        ask("PUT", "/aliases/info@example.org", {"targets": others})
    for name in leaver, word, unlisted:
        node.admin.delete(name)
    ask("DELETE", "/domains/gone.example")
    ask("PUT", "/domains/example.org", {"catch_all": ["nobody@example.org"]})
    assert find(node.data, {"name": word})
    erase(node, leaver)
    assert not find(node.data, {"name": word})
    log = run_command(node.admin, "audit", "--domain", "example.org", "--limit", "200").stdout
    assert "for %s…@gone.example, %s, %s…." % (word[0], ", ".join(others), word[0]) in log
    assert "(catch all: n…@example.org)" in log and log.count("set the targets") == 101


@pytest.mark.slow
def test_an_erasure_does_not_shorten_the_audit_log(node):
    leaver, ask = marker() + "@example.org", node.admin.checked
    ask("POST", "/domains", {"name": "example.org"})
    node.admin.add(leaver, "pw")
    ask("POST", "/aliases", {"name": "first@example.org", "targets": ["bob@outside.example"]})
    ask("POST", "/aliases", {"name": "info@example.org", "targets": [leaver]})
    for i in range(3900):  # The list holds 4,000 entries.
        target = leaver if i < 200 else "bob@outside.example"
        ask("PUT", "/aliases/info@example.org", {"targets": [target]})
    node.admin.delete(leaver)
    erase(node, leaver)
    log = run_command(node.admin, "audit", "--domain", "example.org", "--limit", "4000").stdout
    assert "first@example.org" in log and leaver not in log


def test_the_command_outlasts_a_new_leader_that_has_not_heard_from_the_standby():
    def progress(standby):
        return {"id": 1, "done": standby == "done", "standby": standby,
                "nodes": [{"node": 1, "done": True, "reached": True, "activity": "done"}]}
    admin = SimpleNamespace(get=lambda _: progress("done"))
    assert wait_for_nodes(admin, progress("unreachable"))["done"]
