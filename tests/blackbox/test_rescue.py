"""ops/rescue. The tests of standbys and of rollbacks use it on their directories too."""
import os
import pathlib
import random
import shutil

import pytest

from lib.backups import Place, append, mails, rescue, save
from lib.bitflips import LARGE, append_all, bodies, flip_in_mail, random_mail
from lib.imapc import Client
from lib.server import Server

pytestmark = pytest.mark.ci


@pytest.fixture
def node():
    server = Server().start()
    server.admin.add("joe", "secret")
    yield server
    server.remove()


def log_in(server, name="joe"):
    c = Client(server.host, server.ports["imap"])
    c.login(name, "secret")
    return c


def roll_back(server, saved, old):
    """Moves the data directory to `old`, and continues from an earlier copy."""
    server.kill()
    os.renames(server.data, old)
    shutil.copytree(saved, server.data)
    server.start()
    return old


def contents(folder):
    return {p: p.read_bytes() for p in pathlib.Path(folder).rglob("*")
            if p.is_file() and p.name != "reserve"}


def test_lost_mail_returns_once_and_only_to_its_account(node, tmp_path):
    node.admin.add("ann", "secret")
    append(log_in(node), ["moved"])
    saved = save(node, tmp_path / "saved")
    c = log_in(node)
    c.okay("CREATE Work")
    c.okay("SETACL Work ann lr")
    append(c, ["lost"], "Work", "\\Flagged", size=300000)
    append(log_in(node, "ann"), ["private"])
    lost = mails(c, "Work")
    old = roll_back(node, saved, tmp_path / "old")
    before = contents(old)
    c = log_in(node)
    c.select("INBOX")
    c.okay("CREATE Other")
    c.okay("MOVE 1 Other")
    node.admin.checked("POST", "/accounts/joe/rename", {"name": "joseph"})
    node.admin.delete("ann")
    node.admin.add("ann", "secret")
    (tmp_path / "work/tidemark-rescue-killed").mkdir(parents=True)

    text, result = rescue(node, old, "--work", tmp_path / "work", code=1)
    assert (result["added"], result["problems"]) == (1, ["ann"])
    assert "Work is no longer shared with ann" in text and "another account has its name" in text
    c, ann = log_in(node, "joseph"), log_in(node, "ann")
    assert mails(c, "Work") == lost and mails(c)[1] == 0 and mails(ann)[1] == 0
    assert not os.listdir(tmp_path / "work")

    _, result = rescue(node, old, "--account", "joe", "--account", "ANN", "--by-name")
    assert result["added"] == 1 and list(mails(ann)[0]) == ["private"]
    assert contents(old) == before


def test_each_item_counts_and_a_damaged_one_fails_the_command(node, tmp_path):
    saved = save(node, tmp_path / "saved")
    for n in 1, 2, 3:
        append(log_in(node), [n])
        roll_back(node, saved, tmp_path / ("aside/%d-discarded-p0/data" % n))
    damaged = tmp_path / "aside/2-discarded-p0/data"
    shutil.rmtree(damaged / "log")
    _, result = rescue(node, tmp_path / "aside", code=1)
    assert result["unread"] == [str(damaged)] and sorted(mails(log_in(node))[0]) == ["1", "3"]


@pytest.mark.local_bodies("damages a body in its file")
def test_a_message_that_is_present_but_unreadable_is_healed(node, tmp_path):
    mail = random_mail(random.Random(1), LARGE)
    append_all(log_in(node), [mail])
    node.stop()
    shutil.copytree(node.data, tmp_path / "old")
    flip_in_mail(node.data, "bulk/*", mail)
    node.start()
    _, result = rescue(node, tmp_path / "old")
    assert (result["added"], result["healed"]) == (0, 1) and bodies(log_in(node)) == [mail]


def test_an_account_that_was_restored_since_is_recognized(tmp_path):
    site = Place()
    try:
        site.ops("backup")
        append(site.client(), ["after the backup"])
        old = save(site.server, tmp_path / "old")
        site.server.admin.delete("joe")
        site.ops("restore", "joe", "--into")
        assert rescue(site.server, old)[1]["added"] == 1
    finally:
        site.server.remove()


def test_a_wrong_directory_or_name_is_no_success(node, tmp_path):
    assert "is no data directory" in rescue(node, tmp_path, code=1)[0]
    assert "a server is using it" in rescue(node, node.data, code=1)[0]
    saved = save(node, tmp_path / "saved")
    assert "--by-name needs --account" in rescue(node, saved, "--by-name", code=2)[0]
    assert rescue(node, saved, "--account", "jo", code=1)[1]["problems"] == ["jo"]


@pytest.mark.parametrize("path", ["aside",
                                  pytest.param("aside/1-replaced", marks=pytest.mark.slow)])
def test_a_store_that_was_rebuilt_is_read_with_the_identity_of_its_node(node, tmp_path, path):
    saved = save(node, tmp_path / "saved")
    append(log_in(node), ["lost"])
    node.stop()
    node.start()
    old = roll_back(node, saved, tmp_path / "old")
    for name in "state", "bulk":
        os.renames(old / name, old / "aside/1-replaced" / name)
    rescue(node, old / path, code=1)  # Without a log, nothing proves that it is complete.
    assert list(mails(log_in(node))[0]) == ["lost"]
