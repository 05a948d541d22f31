"""A body that a standalone node has lost is named, stops nothing else, and comes back with a good
copy. tests/cluster/test_lost_replicated_bodies.py covers snapshots and repairs."""
import os
import random
import shutil

import pytest

from lib import imapc
from lib.backups import expunge
from lib.bitflips import (LARGE, SMALL, append_all, assert_consistent, files, flip, flip_in_mail,
                          random_mail, scrub)
from lib.erasure import find, marker, message, run_erase
from lib.lost_bodies import (LIMIT_SECONDS, SMALL_FILES, assert_served, erase, named, reports,
                             scrub_now)
from lib.server import Server
from lib.waiting import wait_until

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.local_bodies("damages the files that hold bodies")]


def client(server, name="joe"):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login(name, "secret")
    return c


@pytest.fixture
def node():
    """A stopped server. Its only file in bulk/ has joe's UID 2, and a message of ann."""
    server = Server(env=SMALL_FILES).start()
    server.mails = [random_mail(random.Random(i), size)
                    for i, size in enumerate((SMALL, 2 * LARGE, SMALL))]
    server.markers = {"small": marker(), "large": marker()}
    for name, mails in ("joe", server.mails), ("ann", [message(server.markers["small"], SMALL),
                                                       message(server.markers["large"], LARGE)]):
        server.admin.add(name, "secret")
        with client(server, name) as c:
            append_all(c, mails)
    assert server.stop() == 0
    yield server
    try:
        assert server.stop() == 0
    finally:
        server.remove()


def assert_named(server, uids):
    wait_until(lambda: named(reports(server.admin)[0]) == [("joe", "INBOX", uid) for uid in uids])
    assert server.admin.metrics()["tidemark_scrub_affected_messages"] == len(uids)
    with client(server) as c:
        assert_served(c, server.mails, uids)


def erase_ann(server):
    erase(server.admin, "ann")
    assert find(server.data, server.markers) == {}


@pytest.mark.parametrize("what", ["newest", pytest.param("directory", marks=pytest.mark.slow),
                                  pytest.param("older", marks=pytest.mark.slow)])
def test_a_missing_file_is_damage_until_it_is_put_back(node, what):
    def append_one():
        node.mails.append(random_mail(random.Random(len(node.mails)), LARGE))
        with client(node) as c:
            append_all(c, node.mails[-1:])

    [path] = files(node.data, "bulk/*")
    if what == "older":
        node.start()
        append_one()
        assert node.stop() == 0
    os.rename(path, node.path("removed"))
    if what == "directory":
        shutil.rmtree(os.path.dirname(path))
    node.start()
    append_one()
    assert not os.path.exists(path)  # its number is not used again
    wait_until(lambda: ("ann", "INBOX", 2) in named(reports(node.admin)[0]))  # without a scrub
    erase_ann(node)
    [report] = scrub_now(node.admin)
    assert {(d["directory"], d["file"]) for d in report["damage"]} == {
        ("bulk", os.path.basename(path))}
    assert_named(node, [2])
    os.rename(node.path("removed"), path)
    assert_named(node, [])
    assert not reports(node.admin)[0]["damage"]


def search_for_end(c, mail):
    return c.okay('UID SEARCH BODY "%s"' % mail.split(b"\r\n")[-4][:20].decode()).search()


@pytest.mark.ci
def test_a_lost_body_stops_neither_the_replay_nor_the_index(node):
    node.mails += [random_mail(random.Random(7), LARGE), random_mail(random.Random(8), SMALL)]
    with client(node.start()) as c:
        append_all(c, node.mails[-2:])
    node.kill()
    path = files(node.data, "bulk/*")[-1]
    os.rename(path, node.path("removed"))
    shutil.rmtree(os.path.join(node.data, "words"))
    with client(node.start()) as c:
        assert_served(c, node.mails, [4])
        wait_until(lambda: node.admin.metrics()["tidemark_search_index_messages"] == 7)
        assert (search_for_end(c, node.mails[3]), search_for_end(c, node.mails[4])) == ([], [5])
        os.rename(node.path("removed"), path)
        assert_served(c, node.mails)
        assert search_for_end(c, node.mails[3]) == [4]


@pytest.mark.ci
def test_an_erasure_passes_lost_bodies_in_any_file(node):
    flip_in_mail(node.data, "state/*.blob", node.mails[0])
    flip_in_mail(node.data, "bulk/*", node.mails[1])
    erase_ann(node.start())
    [report] = scrub_now(node.admin)
    assert report["complete"] and [d["directory"] for d in report["damage"]] == ["bulk"] * 2
    assert_named(node, [1, 2])


@pytest.mark.ci
def test_a_repeated_erasure_covers_a_file_that_was_put_back(node):
    [path] = files(node.data, "bulk/*")
    os.rename(path, node.path("removed"))
    erase_ann(node.start())
    os.rename(node.path("removed"), path)
    assert find(node.data, node.markers)
    assert run_erase(node.admin, "ann").returncode == 0
    assert find(node.data, node.markers) == {}
    with client(node) as c:
        assert_served(c, node.mails, [])


@pytest.mark.ci
def test_an_erasure_passes_a_missing_blob_file(node):
    [path] = files(node.data, "state/*.blob")
    os.remove(path)
    assert scrub_now(node.start().admin)[0]["damage"]
    erase_ann(node)
    assert_named(node, [1, 2, 3])  # the last chunk of UID 2 was too short for bulk/


@pytest.mark.ci
def test_a_rebuild_salvages_the_bodies_of_a_truncated_blob_file(node):
    erase_ann(node.start())  # so that the log cannot supply them
    assert node.stop() == 0
    for path in files(node.data, "state/*.blob"):
        os.truncate(path, os.path.getsize(path) - 20)  # into the footer
    [report] = scrub_now(node.start().admin)
    assert report["repaired"] and not report["damage"]
    assert_named(node, [])


@pytest.mark.ci
def test_a_rebuild_waits_for_a_file_to_be_put_back(node):
    [path] = files(node.data, "state/*.blob")
    shutil.copy(path, node.path("intact"))
    flip_in_mail(node.data, "state/*.blob", node.mails[0])
    [report] = scrub_now(node.start().admin)
    assert [d["file"] for d in report["damage"]] == [os.path.basename(path)]
    assert_named(node, [1])
    assert node.stop() == 0
    shutil.copy(node.path("intact"), path)
    assert not scrub_now(node.start().admin)[0]["damage"]
    assert_named(node, [])


@pytest.mark.ci
def test_an_overdue_rebuild_gives_up_the_bodies_of_a_damaged_table(node):
    erase_ann(node.start())  # so that the log cannot supply them
    assert node.stop() == 0
    for path in files(node.data, "state/*.sst"):
        with open(path, "rb") as f:
            if b"namebody" in f.read():
                flip(path, 10)
    node.env["TIDEMARK_REBUILD_PATIENCE_SECONDS"] = "1"
    node.start()
    scrub_now(node.admin)
    wait_until(lambda: {d["directory"] for d in reports(node.admin)[0]["damage"]} == {"bulk"})
    assert reports(node.admin)[0]["repaired"] == 0
    assert_named(node, [1, 2, 3])
    # The bodies are still intact in the old store, so an erasure has to wait for the operator.
    node.admin.add("bob", "secret")
    node.admin.delete("bob")
    page = "/erasures/%d" % node.admin.checked("POST", "/accounts/bob/erase", {})["id"]
    wait_until(lambda: (p := node.admin.checked("GET", page))["done"] or "aside/" in str(p))
    scrub_now(node.admin)
    [item] = files(node.data, "aside/*")
    assert files(item, "state/*.blob") and {"protected", "bulk"} <= set(os.listdir(item))
    assert not node.admin.checked("GET", page)["done"]
    shutil.rmtree(item)
    wait_until(lambda: node.admin.checked("GET", page)["done"])


@pytest.mark.parametrize("damage", ["flip", pytest.param("remove", marks=pytest.mark.slow)])
def test_no_damage_remains_once_the_lost_messages_are_expunged(node, damage):
    if damage == "flip":
        flip_in_mail(node.data, "bulk/*", node.mails[1])
    else:
        os.remove(*files(node.data, "bulk/*"))
    node.start()
    assert ("joe", "INBOX", 2) in named(scrub_now(node.admin)[0])
    for name in "ann", "joe":
        with client(node, name) as c:
            expunge(c, "2")
    wait_until(lambda: not reports(node.admin)[0]["damage"], LIMIT_SECONDS)
    assert "no known damage" in scrub(node.admin, "--now")[0]
    assert node.admin.metrics()["tidemark_scrub_damaged"] == 0 and node.stop() == 0
    assert_consistent(node.data)
    assert scrub_now(node.start().admin)[0]["found"] == 0
