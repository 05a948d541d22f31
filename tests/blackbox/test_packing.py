"""Which bodies move into packs, what a failing store cannot do, and when packs are deleted."""
import random
import shutil
import time

import pytest

from lib import compressed
from lib.bitflips import LARGE, SMALL, append_all, assert_consistent, bodies, random_mail, scrub
from lib.cold_commands import node_reports, wait_packed
from lib.cold_stores import S3Mock, flipped, pack_objects
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.packing import DAILY, FAST, Node, packs, reasons, store_mails, total, wait_rounds
from lib.variants import slow
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def mock(tmp_path):
    with S3Mock(tmp_path) as m:
        yield m


@pytest.fixture
def node():
    n = Node()
    # While the indexer reads a packed body, that is in memory, and would count as local.
    n.env["TIDEMARK_INDEX_QUIET_MILLISECONDS"] = str(60 * 60 * 1000)
    try:
        yield n.start_with_account()
        assert n.stop() == 0, n.log_tail()
    finally:
        n.remove()


def expunge(node, numbers):
    c = node.connect()
    c.select("INBOX")
    c.okay(r"STORE %s +FLAGS.SILENT (\Deleted)" % numbers)
    c.okay("EXPUNGE")


def local_messages(node, mock):
    """Returns the numbers of the messages that are readable without the store."""
    c = node.connect()
    c.okay("EXAMINE INBOX")
    mock.fail("denied", ["GET"])
    found = c.cmd("FETCH 1:* (BODY.PEEK[])").by_number()
    mock.fail(None)
    return sorted(found)


def test_only_old_and_large_bodies_move_and_only_after_they_were_read_back(node, mock):
    c, old = node.connect(), 'APPEND INBOX "01-Jan-2020 00:00:00 +0000" '
    mails = [random_mail(random, size) for size in (SMALL, LARGE, 3000, SMALL)]
    mails.append(simple_mail(subject="long " * 150 + "\r\n long" * 900, body="short\r\n"))
    for i, mail in enumerate(mails):
        c.okay("APPEND INBOX " if i == 3 else old, Lit(mail, plus=True))
    mock.fail("corrupt", ["PUT"])
    node.configure({"main": mock.store}, after="90d", test={"round": "100ms", "min-age": 0})
    wait_until(lambda: "returned other bytes" in reasons(node.admin, "packing_paused"))
    assert total(node.admin, "due_bodies") == 2 and total(node.admin, "live_packs") == 0
    mock.fail(None)
    wait_packed(node.admin, mails[:2])
    assert local_messages(node, mock) == [3, 4, 5]
    assert bodies(c) == mails
    assert not any(mails[0][-40:] in data for data in list(mock.objects.values()))


@pytest.mark.slow
def test_a_new_body_stays_local_whatever_its_date(node, mock):
    store_mails(node, SMALL)
    node.configure({"main": mock.store}, test={"round": "100ms", "min-age": "1h"})
    scrub(node.admin, "--now")  # starts the job, which otherwise waits a minute
    wait_rounds(mock, 3)
    assert not mock.objects and total(node.admin, "due_bodies") == 0


@pytest.mark.slow
@pytest.mark.parametrize("fault, method", [
    ("false-200", "PUT"), ("corrupt", "PUT"), ("503", "PUT"), ("full", "PUT"), ("close", "PUT"),
    ("truncate", "GET"), ("corrupt", "GET"), ("404", "GET")])
def test_a_fault_after_the_heartbeat_drops_nothing(node, mock, fault, method):
    mails = store_mails(node, SMALL, LARGE)
    node.configure({"main": mock.store}, test=DAILY, bandwidth="1K")
    wait_until(lambda: mock.requests["GET"] and not mock.in_flight)  # the pack waits for its turn
    mock.fail(fault, [method])
    node.configure({"main": mock.store}, test=DAILY)
    wait_until(lambda: reasons(node.admin, "packing_paused"))
    assert local_messages(node, mock) == [1, 2]
    wait_packed(node.admin, mails)
    assert local_messages(node, mock) == []
    assert bodies(node.connect()) == mails


@pytest.mark.slow
def test_changes_and_the_shutdown_do_not_wait_for_a_stalled_upload(node, mock):
    store_mails(node, LARGE)
    mock.fail("stall", ["PUT"])
    node.configure({"main": mock.store}, timeout="5m")
    wait_until(lambda: mock.requests["PUT"])
    store_mails(node, LARGE)
    expunge(node, 1)
    assert node.stop() == 0


@pytest.mark.ci
def test_a_sparse_pack_is_repacked_and_a_full_store_becomes_empty(node, mock):
    mails = store_mails(node, LARGE, SMALL)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    first = packs(mock)
    expunge(node, 1)
    wait_until(lambda: not first & packs(mock))
    assert bodies(node.connect()) == mails[1:] and len(packs(mock)) == 1
    mock.fail("full", ["PUT"])
    node.admin.delete("joe")
    wait_until(lambda: not pack_objects(mock))


@pytest.mark.slow
def test_a_store_that_refuses_deletions_does_not_keep_the_packs_of_another(node, mock, tmp_path):
    mails = store_mails(node, SMALL)
    mock.fail("denied", ["DELETE"])
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    with S3Mock(tmp_path) as second:
        second.fail("denied", ["DELETE"])
        node.configure({"main": mock.store, "second": second.store}, keep="1d", write="second")
        wait_packed(node.admin, mails + store_mails(node, SMALL))
        wait_until(lambda: len(second.objects) > 30)  # heartbeats
        node.admin.delete("joe")
        second.fail(None)
        wait_until(lambda: not pack_objects(second))


def test_without_its_store_a_node_sends_local_mail_and_leaves_the_rest_unread(node, mock):
    mails = store_mails(node, SMALL)
    node.configure({"main": mock.store})
    wait_packed(node.admin, mails)
    node.configure({})
    mails += store_mails(node, SMALL)
    c = node.connect()
    c.select("INBOX")
    r = c.cmd("FETCH 1:2 BODY[]")
    assert r.no and r.code == "UNAVAILABLE"
    assert [items["BODY[]"] for _, items in r.fetches() if "BODY[]" in items] == mails[1:]
    assert c.okay("SEARCH UNSEEN").search() == [1]


@pytest.mark.slow
@pytest.mark.parametrize("options, reason", [({"keep": "forever"}, "cold.keep is forever"),
                                             ({"read-only": True}, "cold.read-only is set")])
def test_options_that_prevent_deletion(node, mock, options, reason):
    mails = store_mails(node, LARGE, SMALL)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    node.configure({"main": mock.store}, **{"keep": "1d"} | options)
    wait_rounds(mock, 2)
    before, requests = packs(mock), mock.requests.copy()
    node.admin.delete("joe")
    if "read-only" in options:
        node.admin.add("joe", "password")
        store_mails(node, SMALL)
    wait_until(lambda: total(node.admin, "live_packs") == 0)
    wait_rounds(mock, 6)
    assert packs(mock) == before and mock.requests["DELETE"] == requests["DELETE"]
    assert "read-only" not in options or mock.requests["PUT"] == requests["PUT"]
    assert reason in reasons(node.admin, "deletion_paused")


@pytest.mark.parametrize("via_second_store", [False, *slow(True)])
def test_draining_brings_all_mail_back(node, mock, tmp_path, via_second_store):
    mails = store_mails(node, SMALL, LARGE, 300)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    stores = {"main": mock.store | {"drain": True}}
    with S3Mock(tmp_path) as second:
        if via_second_store:
            node.configure(stores | {"second": second.store}, keep="1d")
            wait_until(lambda: not pack_objects(mock))
            assert local_messages(node, second) == [] and bodies(node.connect()) == mails
            stores["second"] = second.store | {"drain": True}
        node.configure(stores, keep="1d")
        wait_until(lambda: not pack_objects(mock) and not pack_objects(second))
    assert node.stop() == 0
    assert_consistent(node.data)
    assert bodies(node.start().connect()) == mails


@pytest.mark.slow
def test_drained_mail_is_compressed(node, mock):
    mails = store_mails(node, *[LARGE] * 5)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    assert node.stop() == 0
    node.env.update(compressed.SOON)
    node.start()
    wait_until(lambda: not compressed.bytes_in(node.data, "bulk/*"), step=0.2)
    node.configure({"main": mock.store | {"drain": True}}, keep="1d")
    wait_until(lambda: not pack_objects(mock))
    compressed.await_compression(node.admin)
    assert 0 < compressed.bytes_in(node.data, "bulk/*") < len(mails) * LARGE * 0.8
    assert compressed.bytes_in(node.data, "state/*.blob") < LARGE
    assert bodies(node.connect()) == mails


@pytest.mark.slow
def test_draining_rescues_the_intact_bodies_of_a_damaged_pack(node, mock):
    mails = store_mails(node, SMALL, SMALL, SMALL)
    node.configure({"main": mock.store})
    wait_packed(node.admin, mails)
    name, = packs(mock)
    intact, mock.objects[name] = mock.objects[name], mock.objects[name][:-100]
    node.configure({"main": mock.store | {"drain": True}})
    node.wait_log("bodies recalled")
    wait_until(lambda: total(node.admin, "lost_bodies") == 1)
    assert local_messages(node, mock) == [1, 2]
    mock.objects[name] = intact
    wait_until(lambda: not any(s["live_packs"] + s["lost_packs"]
                               for s in node_reports(node.admin)[0]["stores"]))
    assert local_messages(node, mock) == [1, 2, 3]


@pytest.mark.slow
def test_a_clone_deletes_nothing_until_its_original_stops(node, mock):
    mails = store_mails(node, SMALL)
    options = {"keep": "10d", "test": FAST | {"round": "300ms"}}
    node.configure({"main": mock.store}, **options)
    wait_packed(node.admin, mails)
    assert node.stop() == 0
    clone = Node()
    try:
        shutil.copytree(node.data, clone.data)
        mails += store_mails(node.start(), SMALL)
        wait_packed(node.admin, mails)
        clone.extra = node.extra
        clone.start().admin.delete("joe")
        wait_until(lambda: total(clone.admin, "live_packs") == 0)
        wait_rounds(mock, 2 * 15)
        assert "did not write" in reasons(clone.admin, "deletion_paused")
        assert bodies(node.connect()) == mails
        assert node.stop() == 0
        wait_until(lambda: not pack_objects(mock))
    finally:
        clone.remove()


@pytest.mark.slow
def test_a_renamed_store_keeps_its_packs(node, mock):
    mails = store_mails(node, SMALL)
    node.configure({"main": mock.store}, keep="1d")
    wait_packed(node.admin, mails)
    node.configure({"other": mock.store}, keep="1d")
    wait_rounds(mock, 6)
    assert "store main has live packs" in reasons(node.admin, "failures")
    node.configure({"main": mock.store})
    assert bodies(node.connect()) == mails


@pytest.mark.slow
def test_the_scrubber_names_missing_and_damaged_packs(node, mock):
    mails = store_mails(node, SMALL)
    node.configure({"main": mock.store}, test=DAILY)
    wait_packed(node.admin, mails)
    name, = packs(mock)
    intact = mock.objects.pop(name)
    assert "MISSING: store main, object " + name in scrub(node.admin, "--now", code=3)[0]
    assert name in node.wait_log("cold object is missing")
    mock.objects[name] = flipped(intact)
    assert "DAMAGED: store main, object " + name in scrub(node.admin, "--now", code=3)[0]
    mock.objects[name] = intact
    scrub(node.admin, "--now")


@pytest.mark.slow
def test_the_bandwidth_limit_covers_the_upload_and_the_read_back(node, mock):
    mails = store_mails(node, *[LARGE] * 5)
    start = time.monotonic()
    node.configure({"main": mock.store}, test=DAILY, bandwidth="500K")
    wait_packed(node.admin, mails)
    assert time.monotonic() - start > 0.95 * 2 * total(node.admin, "live_bytes") / (500 * 1024)


@pytest.mark.slow
def test_a_backlog_with_copies_long_previews_and_a_huge_message(node, mock):
    preview = "Content-Type: text/plain; charset=utf-8\r\n\r\n" + "\U0001F600" * 200 + "\r\n"
    mails = [("Subject: %d\r\n%s" % (i, preview)).encode() for i in range(1200)]
    mails.insert(700, random_mail(random, 34 << 20))
    c = node.connect()
    append_all(c, mails)
    c.select("INBOX")
    c.okay("COPY 1:20 INBOX")
    previews = c.okay("FETCH 1:* (PREVIEW)").by_number()
    node.configure({"main": mock.store}, test=DAILY, bandwidth=0)
    wait_packed(node.admin, mails)
    packed = [int(line.split("bodies=")[1].split()[0]) for line in node.logs
              if "bodies packed" in line]
    assert sum(packed) == len(mails) and 1 in packed and len(packed) < 12
    assert bodies(c) == mails + mails[:20]
    mock.fail("denied")
    assert c.okay("FETCH 1:* (PREVIEW)").by_number() == previews
