"""Neither the server nor the backup tools mistake an empty directory for the installation."""
import dataclasses
import json
import os
import shutil
import subprocess
import time
from pathlib import Path
from unittest import mock

import pytest

from lib.backups import Place, append, mails
from lib.erasure import run_erase
from lib.server import binary
from lib.standbys import LISTEN, Link, Site, run_command, standby_port
from lib.waiting import wait_until
from tidemark.admin import Admin
from tidemark.backup import everything
from tidemark.backup.abandoned import Membership, find_abandoned, record_directory
from tidemark.backup.unfinished import whole_or_nothing
from tidemark.backup.vault import Run, Share
from tidemark.messages import Trouble
from tidemark.offsite.copying import report_time

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]


@pytest.fixture
def place(tmp_path):
    (tmp_path / "keys").mkdir()
    p = Place(extra=LISTEN + "partitions: 2\ninstallation-record: %s\nmta: {keys: %s}\n"
              % (tmp_path / "record", tmp_path / "keys"))
    with p.client() as c:
        append(c, ["first"])
    yield p
    p.server.remove()


def refusal(server):
    server.start(wait=False)
    assert server.ready.wait(180) and not server.is_up
    assert server.wait_end() == 1
    return server.log_tail()


def lose_disk(server):
    assert server.stop() == 0
    shutil.rmtree(server.data)


def run_once(server, *options, **env):
    return subprocess.run([*server.command(), *options], capture_output=True, text=True,
                          env=server.env | env, timeout=180)


def test_an_empty_directory_is_refused_until_it_is_restored(place, tmp_path):
    def keys():
        return {p: p.read_bytes() for p in (tmp_path / "keys").rglob("*") if p.is_file()}
    server, record = place.server, tmp_path / "record"
    place.ops("backup")
    lose_disk(server)
    before, recorded = keys(), record.read_text()
    assert "--forget-installation" in refusal(server) and not os.path.exists(server.data)
    for name in "lost+found", "state", "log":  # mount points
        os.makedirs(os.path.join(server.data, name))
    assert "standalone node 1" in refusal(server)
    for damaged in b"", b"\xff" * 5000:
        record.write_bytes(damaged)
        assert "tidemark restore --to" in refusal(server)
    assert keys() == before != {}

    shutil.rmtree(server.data)
    place.ops("restore", "--to", server.data)
    server.start()
    assert record.read_text() == recorded
    with place.client() as c:
        assert list(mails(c)[0]) == ["first"]


def test_a_useless_place_for_the_record_is_reported(place, tmp_path):
    server = place.server
    (tmp_path / "link").symlink_to(server.data)
    for inside in server.data + "/record", str(tmp_path / "link/record"):
        done = run_once(server, "--check", TIDEMARKD_INSTALLATION_RECORD=inside)
        assert done.returncode == 1 and "must be outside the data directory" in done.stderr
    assert "absolute" in run_once(server, "--check", TIDEMARKD_INSTALLATION_RECORD="record").stderr
    assert "is empty, but" in run_once(server, "--check",
                                       TIDEMARKD_DATA=str(tmp_path / "typo")).stderr
    done = run_once(server, "--forget-installation", TIDEMARKD_INSTALLATION_RECORD=server.config)
    assert "is not an installation record" in done.stderr and os.path.exists(server.config)
    assert "--found-cluster requires" in run_once(server, "--fo").stderr
    server.env["TIDEMARKD_INSTALLATION_RECORD"] = str(tmp_path / "missing/record")
    assert "cannot write the installation record" in run_once(server, "--check").stderr
    server.stop()
    server.start().wait_log("cannot record the installation")
    lose_disk(server)
    assert "cannot write the installation record" in refusal(server)


def test_an_empty_standby_does_not_become_a_main_site(place, tmp_path):
    record = tmp_path / "standby-record"
    link = Link(lambda: standby_port(place.server.logs))
    standby = Site(env={"TIDEMARKD_INSTALLATION_RECORD": str(record)})
    try:
        standby.join(place.server.admin, [link]).start().wait_synced()
        lose_disk(standby)
        assert "node join --standby" in refusal(standby)
        place.server.admin.checked("DELETE", "/standby")
        standby.join(place.server.admin, [link]).start().wait_synced()
        standby.stop()
        standby.succeed("force-promote")
        assert "role standalone" in record.read_text()
    finally:
        standby.remove()
        link.close()


def test_an_unfinished_restore_is_refused_without_a_record():
    server = Site()
    try:
        os.mkdir(server.data + "/unfinished")
        assert "repeat `tidemark restore --to" in refusal(server)
        server.refuses("join", "has not finished")
        checked = subprocess.run([binary(), "--config", server.config, "--check"], text=True,
                                 capture_output=True)
        assert checked.returncode == 0 and checked.stderr.count("has not finished") == 1
        server.env["TIDEMARKD_DATA"] = server.data + "/unfinished/"
        assert "has not finished" in refusal(server)
        assert [p.name for p in Path(server.data).rglob("*")] == ["unfinished"]
    finally:
        server.remove()


@pytest.mark.parametrize("interrupted", ["log", "marks", "node"])
def test_a_restore_that_has_moved_some_files_can_be_repeated(tmp_path, interrupted):
    def restore(text):
        with whole_or_nothing(str(tmp_path)) as work:
            for name in "log", "marks", "node":
                Path(work, name).write_text(text)
            with pytest.raises(Trouble, match="another restore"):
                restore("concurrent")

    def rename(source, target, real=os.rename):
        if os.path.basename(source) == interrupted:
            raise KeyboardInterrupt
        real(source, target)
    with mock.patch("os.rename", rename), pytest.raises(KeyboardInterrupt):
        restore("first")
    assert (tmp_path / "unfinished").exists()
    restore("second")
    with pytest.raises(Trouble, match="not empty"):
        restore("third")
    assert [p.read_text() for p in tmp_path.iterdir()] == ["second"] * 3


def test_no_tool_writes_into_the_mount_point_of_a_missing_disk(tmp_path):
    record_directory(str(tmp_path), mock.Mock(path="/backups"))
    report_time(str(tmp_path), 1)
    assert not os.listdir(tmp_path)


def test_no_other_machine_is_asked_for_its_backups():
    """It would log a refused request at each `status`."""
    with mock.patch.object(Admin, "text") as request:
        assert find_abandoned(Admin("192.0.2.1:1080")) is None
    request.assert_not_called()


def test_the_backups_of_a_reinstalled_server(place):
    server, target = place.server, place.server.path("restored")
    old = place.ops("backup")[1]["share"]
    assert "reinstalled" not in run_command(server.admin, "status").stderr
    lose_disk(server)
    assert run_once(server, "--forget-installation").returncode == 0
    assert server.start().admin.list() == []
    new = place.ops("backup")[1]["share"]

    for choice in (), ("--cluster", "typo"):
        text, _ = place.ops("restore", "--to", target, *choice, code=1)
        assert all("--cluster " + name[-8:] in text for name in (old, new))
        assert not os.path.exists(target)
    place.ops("restore", "--to", target, "--cluster", old[-8:])
    assert "cluster " + old[-8:] in Path(target, "node").read_text()

    server.admin.add("joe", "secret")
    server.admin.delete("joe")
    erased = run_erase(server.admin, "joe")
    assert json.loads(erased.stdout)["abandoned_backups"] == [os.path.join(place.vault, old)]
    for done in erased, run_command(server.admin, "status"):
        assert done.returncode == 0 and new not in done.stderr
        assert "backup --forget %s --to %s" % (old, place.vault) in done.stderr
    for name in new, "../backup/" + old:
        place.ops("backup", "--forget", name, "--force", code=1)
    assert "only copy" in place.ops("backup", "--forget", old, code=1)[0]
    assert place.ops("backup", "--forget", old, "--force")[1] == {"share": old, "removed": 1}
    assert sorted(os.listdir(place.vault)) == ["format", new]


def test_superseded_backups_are_deleted_without_force(place):
    server = place.server
    old = place.ops("backup")[1]["share"]
    server.stop()
    node = Path(server.data, "node")  # The restore of a cluster changes the id in this way.
    node.write_text(node.read_text().replace(old[-8:], "0" * 8))
    server.start()
    place.ops("backup", "--forget", old, code=1)
    place.ops("backup")
    assert "installation" not in place.ops("restore", "--to", server.path("restored"))[0]
    with Share(os.path.join(place.vault, old)).locked(False):
        assert "in use" in place.ops("backup", "--forget", old, code=1)[0]
    place.ops("backup", "--forget", old)


def back_up_later(place):
    """Returns the result of a backup that is newer than all others."""
    now = int(time.time())
    wait_until(lambda: time.time() > now + 2)
    return place.ops("backup")[1]


def test_a_deleted_account_returns_from_a_replaced_node_only_with_a_time(place):
    server = place.server
    server.admin.add("ann", "secret")
    old = place.ops("backup")[1]["share"]
    lose_disk(server)
    place.ops("restore", "--to", server.data)
    node = Path(server.data, "node")  # The restore of a cluster changes the id in this way.
    node.write_text(node.read_text().replace(old[-8:], "0" * 8))
    server.start()
    server.admin.checked("PUT", "/accounts/joe/access", {"blocked": "Spam"})
    for name in "joe", "ann":
        server.admin.delete(name)
    back_up_later(place)
    server.admin.add("ann", "another user")
    for name in "ann", "joe":
        said, _ = place.ops("restore", name, "--into", code=1)
        assert os.path.join(place.vault, old) in said
    assert [row["name"] for row in server.admin.list()] == ["ann"]
    said, result = place.ops("restore", "joe", "--into", "--at", said.split('"')[-2])
    assert result["added"] == 1
    server.admin.delete("joe")
    back_up_later(place)
    assert old in place.ops("restore", "joe", "--into", "--at", "0s")[0]


def test_the_accounts_of_a_lost_server_return_for_a_week_without_a_time(place):
    server = place.server
    old = place.ops("backup")[1]["share"]
    lose_disk(server)
    assert run_once(server, "--forget-installation").returncode == 0
    server.start()
    share = Share(os.path.join(place.vault, back_up_later(place)["share"]))
    assert place.ops("restore", "joe", "--into")[1]["added"] == 1
    server.admin.delete("joe")
    run = share.run(share.times()[-1])
    share.add(dataclasses.replace(run, time=run.time + 8 * 86400))
    assert old in place.ops("restore", "joe", "--into", code=1)[0]


def test_an_old_site_that_still_makes_backups_does_not_displace_the_new_one(place):
    server, standby = place.server, Site()
    link = Link(lambda: standby_port(server.logs))
    old = place.ops("backup")[1]["share"]
    try:
        standby.join(server.admin, [link]).start().wait_synced()
        standby.stop()
        standby.succeed("switch")
        done = run_command(standby.start().admin, "backup", "--to", place.vault)
    finally:
        standby.remove()
        link.close()
    made = json.loads(done.stdout)
    new = made["share"]
    wait_until(lambda: time.time() > made["time"] + 1)
    place.ops("backup")
    assert "--cluster " + new[-8:] in place.ops("restore", "--to", server.path("to"), code=1)[0]
    for name in old, new:
        said, _ = place.ops("restore", "--to", server.path(name), "--cluster", name[-8:])
        assert ("resume --force" in said) == (name == old)
    assert "is retired" in place.ops("backup", "--forget", new, "--force", code=1)[0]
    server.admin.checked("POST", "/standby/resume", {"force": True})  # as after a promotion
    assert "only copy" in place.ops("backup", "--forget", new, code=1)[0]


def test_a_standby_does_not_count_the_backups_of_its_main_site_as_abandoned():
    share = Share("node1-0123abcd")
    share.times = lambda: [10, 30]
    assert [Membership("", "other", [], at).is_abandoned(share) for at in (20, 40)] == [False, True]


def test_clusters_of_one_lineage_are_one_installation():
    parts = [everything.Part(Share(""), Run(1, 1, 1, cluster, 1, 1, "", {}))
             for cluster in ("a-1-1-x-y", "b-2-2-x-y", "c-1-1-z-y")]
    assert everything.choose_cluster(parts[:2], "", False) is parts[0].run
    assert everything.choose_cluster(parts, "", True) is parts[0].run
    assert everything.choose_cluster(parts, "B", False) is parts[1].run


def test_only_removed_nodes_of_a_cluster_have_abandoned_backups():
    members = Membership("", "0123abcd-", [{"id": 2, "state": "removed"},
                                           {"id": 3, "state": "member", "reached": False}])
    assert [n for n in range(1, 5) if members.is_abandoned(Share("node%d-0123abcd" % n))] == [1, 2]
