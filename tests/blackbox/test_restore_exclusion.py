"""Commands that put messages back into one account take turns, so each message returns once."""
import json
import signal

import pytest

from lib.backups import append, expunge, mails, save, start_rescue
from tidemark.migrate.here import connect
from tidemark.migrate.tidemark import Tidemark

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

COUNT = 30


@pytest.fixture
def emptied(place):
    """The messages of joe are only in the backup, and in the directory `old`."""
    with place.client() as c:
        append(c, range(COUNT))
    place.ops("backup")
    save(place.server, place.server.path("old"))
    with place.client() as c:
        expunge(c)
    return place


def start(place, command):
    if command != "rescue":
        return place.ops(command, "joe", *["--into"] * (command == "restore"), wait=False)
    return start_rescue(place.server, place.server.path("old"))


def running_restore(place, monkeypatch):
    monkeypatch.setenv("ME", "ops/restore")
    secret = place.server.admin.checked("POST", "/accounts/joe/import", {})["secret"]
    return Tidemark(connect("127.0.0.1:%d" % place.server.ports["imap"], False), "joe", secret)


@pytest.mark.parametrize("commands", [("restore", "restore", "rescue"),
                                      ("undelete", "undelete", "rescue")], ids="+".join)
def test_concurrent_commands_add_each_message_once(emptied, monkeypatch, commands):
    first = running_restore(emptied, monkeypatch)
    started = [start(emptied, command) for command in commands]
    try:
        for process in started:
            assert any("joe: waiting for `tidemark " in line for line in process.stderr)
        with emptied.client() as c:
            assert mails(c)[1] == 0
        first.close()
        outputs = [process.communicate(timeout=300) for process in started]
    finally:
        for process in started:
            process.kill()
    assert [process.returncode for process in started] == [0, 0, 0], outputs
    assert sorted(json.loads(out)["added"] for out, _ in outputs) == [0, 0, COUNT]
    with emptied.client() as c:
        assert mails(c)[1] == COUNT


@pytest.mark.parametrize("command, change", [("rescue", "deleted and recreated"),
                                             ("restore", "secured")])
def test_a_command_stops_if_the_account_changed_while_it_waited(emptied, monkeypatch, command,
                                                                change):
    admin, first = emptied.server.admin, running_restore(emptied, monkeypatch)
    process = start(emptied, command)
    try:
        assert any("joe: waiting for `tidemark " in line for line in process.stderr)
        process.send_signal(signal.SIGSTOP)  # It must not see that the account is missing.
        first.close()
        if change == "secured":
            admin.checked("POST", "/accounts/joe/secure", {"password": "secret"})
        else:
            admin.delete("joe")
            admin.add("joe", "secret")
        process.send_signal(signal.SIGCONT)
        _, said = process.communicate(timeout=300)
    finally:
        process.kill()
    with emptied.client() as c:
        assert mails(c)[1] == 0
    assert process.returncode == 1 and "joe was %s while" % change in said, said


def test_a_command_waits_neither_for_a_user_nor_for_itself(emptied):
    with emptied.client() as c:
        c.okay('ID ("name" "tidemark restore")')
        _, result = emptied.ops("undelete", "joe", "joe", seconds=120)
        assert result["added"] == mails(c)[1] == COUNT
