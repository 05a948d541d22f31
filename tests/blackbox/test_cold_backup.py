"""Backups, restores, exports and trial servers when message bodies are in an object store."""
import json
import os
import shutil

import pytest

from lib import imapc
from lib.backups import Place, expunge, mails
from lib.cold_backups import (KEEP_ROUNDS, RANDOM_BYTES, add_mail, mails_at, ops, options_for,
                              wait_packed)
from lib.cold_stores import S3Mock
from lib.mails import simple_mail
from lib.ports import free_ports
from lib.server import Admin, Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def mock(tmp_path):
    with S3Mock(tmp_path) as m:
        yield m


@pytest.fixture
def place(mock):
    """A server on which joe has two packed messages."""
    p = Place(extra=options_for(mock))
    try:
        with p.client() as c:
            add_mail(c, "first")
            add_mail(c, "second")
        wait_packed(p.server.admin, 2)
        yield p
        assert p.server.stop() == 0
    finally:
        p.server.remove()


@pytest.mark.ci
def test_undelete_of_a_packed_message(place):
    said, _ = place.ops("backup", "--keep", 28, code=2)
    assert "readable for only 27 days" in said
    assert len(place.ops("restore", "--list")[1].splitlines()) == 1
    assert "warning: all backups are kept" in place.ops("backup")[0]
    with place.client() as c:
        before = mails(c)
        expunge(c, "1")
        assert place.ops("undelete", "joe")[1]["added"] == 1
        assert mails(c) == before


@pytest.mark.ci
def test_a_body_whose_pack_is_lost_is_healed(mock):
    place = Place(extra="partitions: 1\n")
    try:
        with place.client() as c:
            add_mail(c, "first")
            before = mails(c)
        place.ops("backup")
        assert place.server.stop() == 0
        place.server.extra = options_for(mock)
        place.server.write_config()
        place.server.start()
        wait_packed(place.server.admin, 1)
        place.ops("backup")
        mock.objects.clear()
        mock.fail("denied", ["PUT"])
        said, result = place.ops("restore", "joe", "--into")
        assert (result["healed"], result["added"]) == (1, 0) and "already present" not in said
        assert mails_at(place.server.ports["imap"]) == before
        wait_until(lambda: not any(value for name, value in place.server.admin.metrics().items()
                                   if name.startswith("tidemark_cold_bytes{") and '"live"' in name))
        assert place.server.stop() == 0
        ops("check", "--data", place.server.data)
    finally:
        place.server.remove()


@pytest.mark.slow
def test_tools_report_a_store_that_is_down(place, mock, tmp_path):
    assert "all backups are kept" not in place.ops("backup", "--keep", 27)[0]
    export = ("export", "--to", "maildir:%s/%%u" % tmp_path, "joe",
              "--admin", "127.0.0.1:%d" % place.server.ports["admin"],
              "--server", "127.0.0.1:%d" % place.server.ports["imap"])
    with place.client() as c:
        before = mails(c)
        expunge(c, "1")
        mock.fail("denied")
        assert "tidemark cold check" in ops("backup", "--check", "--to", place.vault).stderr
        for command in ("undelete", "joe"), ("restore", "joe", "--into"):
            assert "cannot read" in place.ops(*command, code=1)[0]
        assert "cannot read" in ops(*export, code=1).stderr
        mock.fail(None)
        assert place.ops("restore", "joe", "--into")[1]["added"] == 1
        assert mails(c) == before
    # As root, the export also complains about the owner of the directory.
    assert "cannot read" not in ops(*export, code=None).stderr
    assert ({path.read_bytes() for path in (tmp_path / "joe" / "cur").iterdir()}
            == {text for _, _, text in before[0].values()})


@pytest.mark.slow
def test_a_restored_server_runs_alongside_the_original(place, mock):
    place.ops("backup")
    clone = Server(extra=options_for(mock))
    try:
        assert mock.url in ops("restore", "--from", place.vault, "--to", clone.data).stderr
        clone.start()
        servers, expected = (place.server, clone), []
        for server, subject in zip(servers, ("original", "clone")):
            known = set(mock.objects)
            with place.client(server) as c:
                add_mail(c, subject)
                expected.append(mails(c))
            wait_packed(server.admin, 3)
        of_clone = {name for name, data in mock.objects.copy().items()
                    if name not in known and len(data) > RANDOM_BYTES}
        rounds = mock.requests["LIST"] + 2 * (KEEP_ROUNDS + 10)
        wait_until(lambda: mock.requests["LIST"] > rounds)
        assert [mails_at(s.ports["imap"]) for s in servers] == expected
        assert of_clone and of_clone <= set(mock.objects)
        assert clone.stop() == 0
    finally:
        clone.remove()
    wait_until(lambda: not of_clone & set(mock.objects))
    assert mails_at(place.server.ports["imap"]) == expected[0]


@pytest.mark.slow
def test_a_trial_cluster_reads_the_store_of_a_backup(place, mock, tmp_path):
    place.ops("backup")
    before = mails_at(place.server.ports["imap"])
    assert place.server.stop() == 0
    changes = mock.requests["PUT"], mock.requests["DELETE"]
    ops("restore", "--from", place.vault, "--to", tmp_path / "data")
    up = ("cluster", "up", "--dir", tmp_path / "trial", "--nodes", 2, "--from", tmp_path / "data",
          "--base-port", free_ports(40)[0])
    assert "already uses" in ops(*up, "--cold", tmp_path / "other", code=1).stderr
    try:
        for node in json.loads(ops(*up).stdout.splitlines()[-1])["nodes"]:
            assert mails_at(int(node["imap"].rpartition(":")[2])) == before
    finally:
        ops("cluster", "down", "--dir", tmp_path / "trial")
    assert (mock.requests["PUT"], mock.requests["DELETE"]) == changes
    place.server.start()


@pytest.mark.slow
def test_a_trial_server_keeps_its_store(tmp_path):
    ports = dict(zip(("imap", "imaps", "lmtp", "admin", "managesieve"), free_ports(5)))
    run = ["run", "--detach", "--data", tmp_path / "trial", "--account", "joe:secret",
           *(word for service, port in ports.items() for word in ("--" + service, port))]
    try:
        ops(*run, "--cold", tmp_path / "the store")
        with imapc.Client("127.0.0.1", ports["imap"]) as c:
            c.login("joe", "secret")
            add_mail(c, "first")
            before = mails(c)
        wait_packed(Admin("127.0.0.1", ports["admin"]), 1)
        ops("stop", "--data", tmp_path / "trial")
        assert "another store" in ops(*run, "--cold", tmp_path / "other", code=1).stderr
        ops(*run)
        assert mails_at(ports["imap"]) == before
    finally:
        ops("stop", "--data", tmp_path / "trial", code=None)


@pytest.mark.ci
def test_the_index_is_rebuilt_when_the_store_returns(place, mock):
    """A backup has no search index. An unavailable body must not count as indexed."""
    def indexed():
        return place.server.admin.metrics()["tidemark_search_index_messages"]
    assert place.server.stop() == 0
    shutil.rmtree(os.path.join(place.server.data, "words"))
    mock.fail("404", ["GET"])
    place.server.start()
    with place.client() as c:
        c.okay("CREATE New")
        c.okay("APPEND New ", imapc.Lit(simple_mail()))
        wait_until(lambda: place.server.admin.metrics()["tidemark_cold_read_failures_total"] > 1)
        wait_until(lambda: indexed() == 1)
        mock.fail(None)
        wait_until(lambda: indexed() == 3)
        mock.fail("404", ["GET"])
        c.select()
        assert c.okay("UID SEARCH BODY second").search() == [2]
