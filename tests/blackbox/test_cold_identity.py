"""A body leaves the nodes only for the right store, and only while no rule would delete it."""
import json
import os
import random
import subprocess

import pytest

from lib import imapc
from lib.backups import Place
from lib.bitflips import SMALL, append_all, bodies, random_mail, run_script
from lib.cold_backups import (add_mail, mails_at, ops, options_for,
                              wait_packed as wait_messages_packed)
from lib.cold_commands import cold, health_problems, node_reports, wait_packed
from lib.cold_stores import S3Mock, cold_section, file_store, identities, pack_objects
from lib.packing import (DAILY, FAST, HEARTBEAT_BYTES, Node, packs, reasons, reload_with,
                         store_mails, total, wait_rounds)
from lib.server import Server, binary
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

EXPIRY = ("<LifecycleConfiguration><Rule><ID>all</ID><Filter/><Status>Enabled</Status>"
          "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>")


@pytest.fixture
def mock(tmp_path):
    with S3Mock(tmp_path) as m:
        yield m


@pytest.fixture
def node():
    n = Node()
    try:
        yield n.start_with_account()
        assert n.stop() == 0, n.log_tail()
    finally:
        n.remove()


def check_warnings(server):
    return subprocess.run([binary(), "--config", server.config, "--check"], text=True, check=True,
                          capture_output=True, timeout=300).stderr


def status_text(server, folder):
    (folder / "tidemarkd.yaml").write_text(  # as if ops/run had started it
        'admin: {listen: "127.0.0.1:%d"}\n' % server.ports["admin"])
    return run_script("status", "--data", folder)[1]


def wait_use_recorded(server):
    def recorded():
        with open(os.path.join(server.data, "stores")) as f:
            return json.load(f)["in_use"].get("main")
    wait_until(recorded)


def test_no_partition_packs_into_a_mistyped_prefix(mock, tmp_path):
    def reload(url):
        # No heartbeat may expire, because it would be unknown if a round saw half of the copy.
        reload_with(server, cold_section({"main": mock.store | {"url": url}}, test=FAST, cache=0,
                                         keep="3000d"))

    def log_in(name):
        c = imapc.Client(server.host, server.ports["imap"])
        c.login(name, "password")
        return c

    server, mail = Server(extra="partitions: 2\n"), random_mail(random, SMALL)
    names = ["user%d" % i for i in range(6)]
    try:
        server.start()
        for name in names:
            server.admin.add(name, "password")
        append_all(log_in(names[0]), [mail])
        reload(mock.url + "/mail")
        wait_packed(server.admin, [mail])
        wait_use_recorded(server)
        reload(mock.url + "/mial")
        for name in names:
            append_all(log_in(name), [mail])
        # Only one of the two partitions has a pack.
        wait_until(lambda: [2] == [r["partitions"] for r in node_reports(server.admin)[0]
                                   ["packing_paused"] if "wrong identity" in r["reason"]])
        # A heartbeat that was in flight at the reload may arrive there.
        assert not [name for name, data in mock.objects.copy().items() if name.startswith("mial/")
                    and (len(data) != HEARTBEAT_BYTES or "/identity/" in name)]
        assert server.admin.metrics()['tidemark_cold_store_wrong{store="main"}'] == 1
        for text in (health_problems(server.admin), status_text(server, tmp_path),
                     cold(server.admin, "status", code=3)[0], check_warnings(server)):
            assert "has the wrong identity" in text

        # A copy of the bucket is the same store.
        mock.objects.update({"mial" + name[4:]: data for name, data in mock.objects.copy().items()})
        wait_packed(server.admin, [mail] * 7)
        assert bodies(log_in(names[0])) == [mail] * 2
        assert "no problems found" in cold(server.admin, "check")[0]
        assert total(server.admin, "unknown") == 0 and len(identities(mock)) == 2
        assert server.stop() == 0
    finally:
        server.remove()


def test_no_partition_packs_into_a_copy_that_has_only_the_identity(mock):
    def reload(prefix):
        reload_with(server, cold_section({"main": mock.store | {"url": mock.url + prefix}},
                                         test=FAST, cache=0))

    def deliver(name):
        with imapc.Client(server.host, server.ports["imap"]) as c:
            c.login(name, "password")
            append_all(c, [mail])

    def copy(objects):
        mock.objects.update({"copy" + name[4:]: mock.objects[name] for name in objects})

    server, mail = Server(extra="partitions: 2\n"), random_mail(random, SMALL)
    names = ["user%d" % i for i in range(6)]
    try:
        server.start()
        for name in names:
            server.admin.add(name, "password")
        deliver(names[0])
        reload("/mail")
        wait_packed(server.admin, [mail])
        first = packs(mock)
        copy(identities(mock))
        reload("/copy")
        for name in names:
            deliver(name)
        # Only one of the two partitions has a pack.
        wait_until(lambda: [2] == [r["partitions"] for r in node_reports(server.admin)[0]
                                   ["packing_paused"] if "lacks too many" in r["reason"]])
        assert packs(mock) == first
        wait_until(lambda: "packing is paused" in health_problems(server.admin))
        # The alerts ColdPackUnreadable and ColdBacklog depend on these.
        wait_until(lambda: {"tidemark_cold_unreadable_pack", "tidemark_cold_due_bytes"} <= {
            name.partition("{")[0] for name, value in server.admin.metrics().items() if value > 0})
        assert "lacks too many" in cold(server.admin, "status", code=3)[0]
        copy(first)
        wait_packed(server.admin, [mail] * 7)
        assert server.stop() == 0
    finally:
        server.remove()


def test_one_lost_pack_does_not_pause_packing_but_two_do(node, mock):
    node.configure({"main": mock.store})
    for lost in 1, 2:
        wait_packed(node.admin, store_mails(node, SMALL))
        del mock.objects[min(packs(mock))]
        wait_until(lambda: total(node.admin, "lost_packs") == lost)
    store_mails(node, SMALL)
    wait_until(lambda: "lacks too many" in reasons(node.admin, "packing_paused"))
    assert not packs(mock)


def test_a_deleted_identity_returns_and_a_deleting_rule_pauses_packing(node, mock):
    mails = store_mails(node, SMALL)
    node.configure({"main": mock.store})
    wait_packed(node.admin, mails)
    identity, = identities(mock)
    del mock.objects[identity]
    wait_until(lambda: identity in mock.objects)

    mock.lifecycle, before = EXPIRY, packs(mock)
    wait_until(lambda: node.admin.metrics()['tidemark_cold_rules_deleting{store="main"}'])
    mock.fail("denied", ["LIFECYCLE"])  # The rule counts until an answer lacks it.
    mails += store_mails(node, SMALL)
    wait_until(lambda: '"all" deletes packs' in reasons(node.admin, "packing_paused"))
    assert "NOT SAFE" in cold(node.admin, "check", code=3)[0]
    assert "deletes packs" in health_problems(node.admin) and packs(mock) == before
    mock.fail(None)
    assert "deletes packs" in check_warnings(node)
    mock.lifecycle = None
    wait_packed(node.admin, mails)

    mock.fail("denied", ["LIFECYCLE"])
    wait_until(lambda: "does not show its lifecycle rules" in health_problems(node.admin))
    wait_packed(node.admin, mails + store_mails(node, SMALL))
    text, _ = cold(node.admin, "status")
    assert "s3:GetLifecycleConfiguration" in text and "run `tidemark backup`" in text


def test_a_restore_verifies_the_packs_and_a_server_without_the_section_is_unhealthy(mock, tmp_path):
    def restore(name, code=0):
        done = ops("restore", "--from", place.vault, "--to", tmp_path / name, code=code)
        return done.stderr, json.loads(done.stdout.splitlines()[-1])

    place, restored = Place(extra=options_for(mock)), Server(extra="partitions: 1\n")
    try:
        with place.client() as c:
            add_mail(c, "first")
        wait_messages_packed(place.server.admin, 1)
        before = mails_at(place.server.ports["imap"])
        place.ops("backup")
        assert "no backup" not in cold(place.server.admin, "status")[0]
        assert place.server.stop() == 0

        name, = packs(mock)
        pack = mock.objects.pop(name)
        text, result = restore("missing", code=1)
        assert "MISSING: store main, object " + name in text and result["missing_packs"]
        assert "pack: joe: folder INBOX, UID 1" in text
        mock.objects[name] = pack
        credentials = mock.store["credentials"]
        os.rename(credentials, credentials + ".away")
        text, result = restore(restored.data)
        assert "were not verified" in text and not result["packs_verified"]
        os.rename(credentials + ".away", credentials)
        section = text[text.index("cold:\n"):text.index("\n", text.index(mock.url)) + 1]
        assert "keep: 30d" in section and mock.secret not in text

        restored.start()
        wait_until(lambda: "store main is not configured" in health_problems(restored.admin))
        for text in (status_text(restored, tmp_path), check_warnings(restored),
                     cold(restored.admin, "status", code=3)[0],
                     cold(restored.admin, "check", code=3)[0]):
            assert "is not configured" in text
        assert restored.stop() == 0
        restored.extra += section
        restored.write_config()
        assert mails_at(restored.start().ports["imap"]) == before
        assert "no problems found" in cold(restored.admin, "check")[0]
        assert restored.stop() == 0
    finally:
        place.server.remove()
        restored.remove()


@pytest.mark.slow
@pytest.mark.parametrize("fault", [None, "503", "truncated"])
def test_what_a_restore_says_about_the_store(mock, tmp_path, fault):
    place = Place(extra=options_for(mock))
    try:
        with place.client() as c:
            add_mail(c, "first")
        wait_messages_packed(place.server.admin, 1)
        place.ops("backup")
        assert place.server.stop() == 0
        name, = packs(mock)
        if fault == "truncated":
            mock.objects[name] = mock.objects[name][:-1]
        else:
            mock.fail(fault)
        text = ops("restore", "--from", place.vault, "--to", tmp_path / "data",
                   code=int(fault == "truncated")).stderr
        assert {None: "No contents were read", "503": "were not verified",
                "truncated": "DAMAGED: store main"}[fault] in text
    finally:
        place.server.remove()


@pytest.mark.slow
def test_swapped_directories_are_neither_written_nor_drained_into(node, tmp_path):
    def files():
        return {path for path in tmp_path.glob("*/*/*/*")}

    a, b = (file_store(tmp_path / name) for name in "ab")
    mails = []
    for name in "ab":
        mails += store_mails(node, SMALL)
        node.configure({"a": a, "b": b}, write=name, test=DAILY)
        wait_packed(node.admin, mails)
    before = files()
    mails += store_mails(node, SMALL)
    node.configure({"a": b | {"drain": True}, "b": a}, keep="1d")
    wait_until(lambda: "wrong identity" in reasons(node.admin, "packing_paused"))
    wait_until(lambda: all(s["wrong"] for s in node_reports(node.admin)[0]["stores"]))
    assert files() == before
    node.configure({"a": a | {"drain": True}, "b": b}, keep="1d")
    wait_until(lambda: not list(tmp_path.glob("a/*/0/*")))
    assert bodies(node.connect()) == mails


@pytest.mark.slow
def test_nothing_is_deleted_in_a_wrong_store_and_a_new_store_is_a_way_out(node, mock):
    mails = store_mails(node, SMALL)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    foreign = "other/" + min(packs(mock))[:-32] + "0" * 32
    mock.objects[foreign] = b"x"
    wrong = mock.store | {"url": mock.url + "/other"}
    node.configure({"main": wrong}, keep="1d")
    wait_rounds(mock, 15)
    assert foreign in mock.objects and "wrong identity" in reasons(node.admin, "deletion_paused")
    mails += store_mails(node, SMALL)
    node.configure({"main": wrong, "new": mock.store | {"url": mock.url + "/new"}}, write="new")
    wait_packed(node.admin, mails)


@pytest.mark.slow
def test_two_clusters_share_a_prefix(node, mock):
    other = Node()
    try:
        for n in node, other.start_with_account():
            mails = store_mails(n, SMALL)
            n.configure({"main": mock.store}, keep="1d")
            wait_packed(n.admin, mails)
        node.admin.delete("joe")
        wait_until(lambda: len({name.split("/")[0] for name in pack_objects(mock)}) == 1)
        assert bodies(other.connect()) == mails and len(identities(mock)) == 2
    finally:
        other.remove()
