"""A standalone server that is started or checked with a damaged data directory destroys nothing.
tests/cluster/test_damaged_start.py has the repair from other replicas."""
import json
import os
import random
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from lib import imapc
from lib.bitflips import LARGE, SMALL, append_all, bodies, files, flip, random_mail, write_to_files
from lib.damaged_store import contents, flip_record_length, manifest, record_offsets
from lib.erasure import run_erase
from lib.logfiles import newest, used
from lib.lost_bodies import scrub_now
from lib.server import ROOT, Server, binary, with_hooks
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only,
              pytest.mark.local_bodies("damages the files of bodies")]
EXTRA = "partitions: 4\n"
MAILS = [random_mail(random.Random(i), (SMALL, LARGE)[i % 2]) for i in range(6)]


def client(server):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login("joe", "secret")
    return c


def store(server, mails):
    """A backup's copy makes the server flush the rows and then truncate the log."""
    with client(server) as c:
        append_all(c, mails)
    write_to_files(server.admin)
    server.admin.checked("PUT", "/copy", {"taken": "a-backup"})
    server.admin.checked("DELETE", "/copy")


@pytest.fixture(scope="module")
def template():
    """A stopped server with all MAILS in `data`, and with the first two in `older`."""
    server = Server(extra=EXTRA).start()
    server.admin.add("joe", "secret")
    store(server, MAILS[:2])
    assert server.stop() == 0
    shutil.copytree(server.data, server.path("older"), ignore=shutil.ignore_patterns("reserve"))
    server.start()
    store(server, MAILS[2:4])
    store(server, MAILS[4:])
    assert server.stop() == 0
    yield server
    server.remove()


@pytest.fixture
def node(template):
    server = Server(extra=EXTRA)
    shutil.copytree(template.data, server.data, ignore=shutil.ignore_patterns("reserve"))
    server.older = template.path("older")
    yield server
    if server.running():
        server.kill()
    server.remove()


def path(server, name):
    return os.path.join(server.data, name)


def items(server, reason="*"):
    return files(server.data, "aside/*-" + reason)


def check(server):
    """Returns the exit code and the output. No file may change."""
    before = contents(server.data)
    done = subprocess.run([binary(), "--check-store", server.data], text=True, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert contents(server.data) == before
    return done.returncode, done.stdout


def put_back(server, template, name):
    shutil.rmtree(path(server, name), ignore_errors=True)
    shutil.copytree(path(template, name), path(server, name))


def assert_serves_everything(server):
    server.start()
    with client(server) as c:
        assert bodies(c) == MAILS


def no_current(server):
    os.remove(path(server, "state/CURRENT"))
    return "state/CURRENT"


def older_current(server):
    shutil.copy(os.path.join(server.older, "state/CURRENT"), path(server, "state"))
    return "state/CURRENT"


def no_state(server):
    shutil.rmtree(path(server, "state"))
    return "state is missing"


def empty_state(server):
    no_state(server)
    os.mkdir(path(server, "state"))
    return "state/CURRENT"


def flipped_length(server):
    flip_record_length(manifest(server.data))
    return os.path.basename(manifest(server.data))


def truncated_manifest(server):
    offsets = record_offsets(manifest(server.data))
    os.truncate(manifest(server.data), offsets[-6])
    return os.path.basename(manifest(server.data))


def older_state(server):
    no_state(server)
    shutil.copytree(os.path.join(server.older, "state"), path(server, "state"))
    return os.path.basename(manifest(server.data))


def no_tables(server):
    tables = files(server.data, "state/*.sst")
    for table in tables:
        os.remove(table)
    return os.path.basename(tables[0])


@pytest.mark.parametrize("damage", [
    no_current, no_state, flipped_length, older_state, older_current, empty_state, no_tables,
    truncated_manifest])
def test_it_refuses_a_bad_store_and_changes_nothing(node, template, damage):
    name = damage(node)
    shutil.copytree(path(template, "state"), path(node, "state.new"))
    before = contents(node.data)
    code, text = check(node)
    assert code == 1 and name in text, text
    node.start(wait=False)
    assert node.wait_end(60) == 1
    line = node.wait_log("cannot open the data directory")
    assert name in line and "put back" in line
    assert contents(node.data) == before
    put_back(node, template, "state")
    assert_serves_everything(node)
    assert not items(node) and not os.path.exists(path(node, "state.new"))


@pytest.mark.parametrize("damage", [older_state, no_current])
def test_an_accepted_loss_keeps_the_files_aside(node, damage):
    damage(node)
    before = {name: data for name, data in contents(node.data).items()
              if name.startswith(("state/", "bulk/", "log/"))}
    node.args.append("--accept-loss")
    node.start()
    if damage is older_state:
        with client(node) as c:
            assert bodies(c) == MAILS[:2]
    node.admin.add("ann", "secret")
    assert node.stop() == 0
    item, = items(node, "discarded")
    assert before.items() <= contents(item).items()
    node.args.remove("--accept-loss")
    node.start()
    assert not [line for line in node.logs if "level=error" in line]


def test_check_reads_an_intact_directory_without_changing_it(node):
    assert_serves_everything(node)
    with client(node) as c:
        append_all(c, MAILS[:2])
    node.kill()
    os.remove(path(node, "lock"))
    code, text = check(node)
    assert code == 0, text


@pytest.mark.parametrize("kind", [
    "state/*.blob", "marks", "state/*.sst", "bulk/*.bulk", "words/*.sst"])
def test_check_finds_a_missing_file(node, kind):
    os.remove(files(node.data, kind)[-1])
    code, text = check(node)
    assert code == 1, text


def test_a_missing_blob_file_can_be_put_back_after_a_start(node):
    """A compaction that needs the file fails, and leaves an unlisted table."""
    missing = files(node.data, "state/*.blob")[-1]
    os.rename(missing, node.path("missing"))
    shutil.copy(files(node.data, "state/*.sst")[0], path(node, "state/999999.sst"))
    node.start()
    node.wait_log("damaged data found")
    node.stop()
    assert not [line for line in node.logs if "damaged data repaired" in line]
    os.rename(node.path("missing"), missing)
    assert_serves_everything(node)


def test_an_interrupted_table_is_not_the_successor_of_a_missing_one(node):
    def has_bodies(table):
        with open(table, "rb") as f:
            return b"namebody" in f.read()

    missing = next(filter(has_bodies, files(node.data, "state/*.sst")))
    os.rename(missing, node.path("missing"))
    shutil.copy(node.path("missing"), unlisted := path(node, "state/999999.sst"))
    node.start(wait=False)
    assert node.wait_end(60) == 1
    os.truncate(unlisted, os.path.getsize(unlisted) // 2)
    node.start()
    node.wait_log("its files are kept aside")
    node.stop()
    os.rename(node.path("missing"), missing)
    assert_serves_everything(node)


def test_a_log_that_lacks_entries_is_kept_aside_once(node):
    node.start()
    with client(node) as c:
        append_all(c, MAILS[:2])
    node.kill()
    segment = newest(node.data)
    flip(segment, used(segment) // 8)
    log = contents(path(node, "log"))
    for _ in range(2):
        node.start()
        node.wait_log("log is missing acknowledged entries")
        node.stop()
    item, = items(node, "discarded")
    assert contents(os.path.join(item, "log")) == log


def test_an_interrupted_first_start_is_repeated(node):
    for name in os.listdir(node.data):
        if name != "node":
            (shutil.rmtree if os.path.isdir(path(node, name)) else os.remove)(path(node, name))
    for name in "state", "log":
        os.mkdir(path(node, name))
    for name in "marks", "state/LOCK", "state/MANIFEST-000001":
        open(path(node, name), "w").close()
    node.start()
    node.admin.add("ann", "secret")
    assert not items(node)


def test_the_marks_confirm_the_number_of_partitions(node):
    with open(path(node, "node")) as f:
        text = f.read()
    with open(path(node, "node"), "w") as f:
        f.write(text.replace("partitions 4", "partitions 5"))
    node.start(wait=False)
    assert node.wait_end(60) == 1
    node.wait_log("specifies 5 partitions")
    os.remove(path(node, "node"))
    node.extra = ""
    node.write_config()
    assert_serves_everything(node)


def identity(server):
    with open(path(server, "node")) as f:
        return f.read()


def write_identity(server, text):
    with open(path(server, "node"), "w") as f:
        f.write(text)


def test_it_starts_with_a_damaged_identity_unless_that_may_be_newer(node):
    text = identity(node)
    for newer in text.replace("format 1", "format 3"), text.replace("node", "nodd") + "lock 1\n":
        write_identity(node, newer)
        node.start(wait=False)
        assert node.wait_end(60) == 1 and identity(node) == newer
    write_identity(node, text.replace("cluster", "clustes").replace("ions 4", "ions $"))
    assert_serves_everything(node)
    assert node.stop() == 0 and identity(node) == text
    write_identity(node, text[:30])
    assert_serves_everything(node)
    node.wait_log("gets a new identity")


def test_it_replaces_a_damaged_secret_and_self_signed_certificate(node):
    node.write_config()
    config = Path(node.config)
    config.write_text(re.sub("^tls:.*", "", config.read_text(), flags=re.M))
    damaged = [Path(node.data, name) for name in ("secret", "self-signed.pem", "self-signed.key")]
    for file in damaged:
        file.write_text("damage")
    assert_serves_everything(node)
    assert b"damage" not in map(Path.read_bytes, damaged)


def test_the_scrubber_restores_the_identity(node):
    node.start()
    node.admin.checked("POST", "/domains", {"name": "example.org"})
    text = identity(node)
    assert "protocol" in text
    os.remove(path(node, "node"))
    report, = scrub_now(node.admin)
    assert (report["repaired"], report["damage"], identity(node)) == (1, [], text)

    # Without its lock, the directory may be another server's.
    os.rename(path(node, "lock"), path(node, "lock.away"))
    write_identity(node, other := text.replace("node 1", "node 2"))
    node.admin.checked("POST", "/scrub", {})
    wait_until(lambda: "obstacle" in str(node.admin.checked("GET", "/scrub")))
    done = status(node)
    assert done.returncode == 3 and "damaged data is not repaired yet" in done.stderr
    assert not json.loads(done.stdout)["healthy"] and identity(node) == other
    assert not node.admin.checked("GET", "/cluster/health")["healthy"]
    os.rename(path(node, "lock.away"), path(node, "lock"))
    assert not scrub_now(node.admin)[0]["damage"] and identity(node) == text


def test_the_advice_for_the_only_copy_needs_no_other_node(node):
    os.remove(path(node, "marks"))
    node.start()

    def advice():
        problems = node.admin.checked("GET", "/cluster/health")["problems"]
        return "".join(p["advice"] for p in problems if p["check"] == "undamaged")
    wait_until(advice)
    status = subprocess.run([ROOT + "/ops/status", "--admin", "127.0.0.1:%d" % node.ports["admin"]],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
    for text in advice(), status.stdout:
        assert "--accept-loss" in text and "--lost" not in text


def test_the_scrubber_restores_the_marks(node):
    marks = path(node, "marks")
    node.start()
    for count, damage in enumerate((lambda: shutil.copy(os.path.join(node.older, "marks"), marks),
                                    lambda: os.remove(marks)), 1):
        damage()
        report, = scrub_now(node.admin)
        assert (report["repaired"], report["damage"]) == (count, [])
    with client(node) as c:
        append_all(c, MAILS[:1])
    assert scrub_now(node.admin)[0]["found"] == 2  # the new file has received that mark
    node.kill()
    with client(node.start()) as c:
        assert bodies(c) == MAILS + MAILS[:1]


def test_a_damaged_manifest_that_the_log_bridges_is_kept_until_a_scrub(node):
    with open(manifest(node.data), "ab") as f:
        f.write(b"\1\2\3\4\xff\x10\1torn")
    shutil.copy(files(node.data, "state/*.sst")[0], path(node, "state/999999.sst"))
    assert_serves_everything(node)
    node.wait_log("its files are kept aside")
    wait_until(lambda: not items(node))
    assert node.admin.checked("GET", "/scrub")["nodes"][0]["finished"]


@pytest.mark.parametrize("point", ["open.kept", "open.emptied"])
def test_killed_while_the_store_is_replaced(node, point):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    no_current(node)
    before = contents(path(node, "state"))
    node.args.append("--accept-loss")
    node.env["TIDEMARK_CRASH_AT"] = point + ":1"
    node.start(wait=False)
    assert node.wait_end(60) == -signal.SIGKILL
    del node.env["TIDEMARK_CRASH_AT"]
    node.start()
    node.admin.add("ann", "secret")
    assert contents(os.path.join(items(node)[0], "state")) == before


def test_a_manifest_that_is_damaged_while_the_server_runs_loses_nothing(node):
    """An erasure opens the store again from its files."""
    node.start()
    for name in "ann", "bob":
        node.admin.add(name, "secret")
        write_to_files(node.admin)
        node.admin.checked("DELETE", "/copy")
    flip_record_length(manifest(node.data))
    node.admin.delete("ann")
    assert run_erase(node.admin, "ann").returncode == 0
    node.wait_log("message store rebuilt")
    assert not items(node)
    assert node.stop() == 0
    assert_serves_everything(node)
    assert check_after_stop(node) == 0


def check_after_stop(server):
    assert server.stop() == 0
    return check(server)[0]


def status(server):
    return subprocess.run([os.path.join(ROOT, "ops", "status"), "--admin",
                           "127.0.0.1:%d" % server.ports["admin"]], text=True, capture_output=True)


def test_discarded_changes_of_its_partition_block_an_erasure(node):
    for partition in range(4):
        os.makedirs(path(node, "aside/1000-discarded-p%d" % partition))
    os.makedirs(path(node, "aside/1000-discarded"))
    node.start()
    assert node.admin.metrics()['tidemark_aside_items{reason="discarded"}'] == 5
    assert "keeps aside 5 items of discarded data" in status(node).stderr
    node.admin.delete("joe")
    wait_until(lambda: node.admin.metrics()["tidemark_erasure_pending_seconds"])
    assert node.stop() == 0
    node.start()
    for _ in range(2):
        done = run_erase(node.admin, "joe")
        assert done.returncode == 1 and "delete the items in aside/" in done.stderr, done.stderr
        assert len(items(node)) == 5
        assert node.admin.metrics()["tidemark_erasure_pending_seconds"] > 0
        assert "an erasure waits for data that is kept aside" in status(node).stderr
        assert node.stop() == 0
        node.start()
    for mark in files(node.data, "aside/*/unerased"):
        shutil.rmtree(os.path.dirname(mark))
    assert run_erase(node.admin, "joe").returncode == 0
    assert len(items(node)) == len(items(node, "discarded-p?")) == 3
