"""ops/backup, ops/restore and ops/undelete, as somebody uses them who has read the manual: whatever
happened since, mail comes back as it was, and nothing that was given out is given out again."""
import contextlib
import glob
import json
import os
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from types import SimpleNamespace

import pytest

from lib import compressed, imapc, moves
from lib.backups import Place, append, expunge, mails, next_second, share_of
from lib.bitflips import random_mail
from lib.imapc import Lit
from lib.server import ROOT, Server, binary, with_hooks
from lib.standbys import LISTEN
from lib.traces import trace
from lib.variants import slow
from lib.waiting import let_time_pass, wait_until
from tidemark.backup import words
from tidemark.backup.back import Known, known
from tidemark.backup.identity import Identity
from tidemark.backup.node import alone, wait_for_copy
from tidemark.backup.pace import Done, Pace
from tidemark.backup.present import Moment, Present
from tidemark.backup.vault import Content, Run, Share
from tidemark.messages import Trouble
from tidemark.migrate.here import Here
from tidemark.migrate.usage import Usage

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

LARGE = 100 * 1024  # stands in bulk/


FORGETS = {"extra": "history: {days: 0}\n"}  # then undelete has to search in the backups


def with_and_without_history(marks=()):
    return pytest.mark.parametrize("place", [{}, pytest.param(FORGETS, marks=marks)],
                                   indirect=True, ids=["history", "search"])


def validity(c, folder="INBOX"):
    return int(c.select(folder).codes()["UIDVALIDITY"][0])


# ---- everything ----

def test_everything_comes_back_though_people_went_on_writing(place):
    """What was answered before the backup is in it, and all of it as it was."""
    written, ending = [], threading.Event()

    def write():
        with place.client() as c:
            while not ending.is_set():
                append(c, [len(written)], size=LARGE if len(written) % 7 == 0 else 100)
                written.append(len(written))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        while len(written) < 30:
            time.sleep(0.01)
        before = len(written)
        place.ops("backup")
    finally:
        ending.set()
        writer.join()
    with place.client() as c:
        now, _ = mails(c)
        old_validity = validity(c)
    data = place.server.path("restored")
    _, r = place.ops("restore", "--to", data)
    assert os.stat(data).st_mode & 0o077 == 0
    check = subprocess.run([binary(), "--check-store", data], stdout=subprocess.PIPE, text=True)
    assert check.returncode == 0, check.stdout
    other = place.started_with(data)
    try:
        with place.client(other) as c:
            then, count = mails(c)
            assert before <= count == len(then) <= len(now)
            assert all(then[name] == now[name] for name in then)
            assert {str(i) for i in range(before)} <= then.keys()
            assert validity(c) > old_validity
        assert other.stop() == 0
    finally:
        other.remove()


def as_part(vault, later):
    """Its run is that of a node which had not everything, and whose clock was wrong. Where its
    marks are."""
    path, = glob.glob(os.path.join(vault, "*", "runs", "*.json"))
    with open(path) as f:
        run = json.load(f)
    os.unlink(path)
    run.update(missing=1, begun=run["begun"] + later, time=run["time"] + later)
    name = time.strftime("%Y%m%dT%H%M%SZ.json", time.gmtime(run["time"]))
    with open(os.path.join(os.path.dirname(path), name), "w") as f:
        json.dump(run, f)
    file = run["files"]["marks"][0]
    return os.path.join(os.path.dirname(path), "..", "files", file[:2], file)


@pytest.mark.slow
def test_what_several_nodes_had_is_put_together(place):
    """Each had put it elsewhere. What is furthest counts, not what seems to be the newest."""
    vaults = [place.server.path(name) for name in ("one", "two")]
    for place.vault in vaults:
        with place.client() as c:
            append(c, [os.path.basename(place.vault)], size=LARGE)
        place.ops("backup")
    marks = as_part(vaults[0], 3600)
    as_part(vaults[1], 0)
    with place.client() as c:
        was = mails(c)
    for damaged in (False, True):
        if damaged:  # the one that is taken first
            with open(marks, "r+b") as f:
                f.write(b"damage")
        data = place.server.path("restored%d" % damaged)
        said, r = place.ops("restore", "--to", data, "--from", vaults[0])
        assert r["nodes"] == 2 and not r["problems"], said
        assert ("skipping the backup of node" in said) == damaged, said
        other = place.started_with(data)
        try:
            with place.client(other) as c:
                assert mails(c) == was
            assert other.stop() == 0
        finally:
            other.remove()


def test_a_restore_ignores_the_variables_of_the_running_server(place, monkeypatch):
    with place.client() as c:
        append(c, ["mail"])
        place.ops("backup")
        expunge(c, "1")
    monkeypatch.setenv("TIDEMARKD_DATA", place.server.data)
    assert place.ops("restore", "joe", "--into")[1]["added"] == 1


def test_a_deleted_account_comes_back_with_its_passwords(place):
    admin = place.server.admin
    phone = admin.checked("POST", "/accounts/joe/app-passwords", {"name": "phone"})
    admin.checked("PUT", "/accounts/joe/quota", {"messages": 7})
    admin.checked("PUT", "/accounts/joe/groups", {"groups": ["staff"]})
    admin.checked("PUT", "/accounts/joe/access", {"networks": ["127.0.0.0/8"]})
    admin.checked("PUT", "/accounts/joe/addresses", {"addresses": ["info@example.org"]})
    admin.checked("PUT", "/accounts/joe/sending", {"day": 7})
    with place.client() as c:
        append(c, ["mail"])
    place.ops("backup")
    was = admin.list()
    admin.delete("joe")
    assert "--into" in place.ops("restore", "joe", code=1)[0]
    said, r = place.ops("restore", "joe", "--into")
    assert r["added"] == 1 and not r["problems"] and "earlier account" not in said
    for password in ("secret", phone["password"]):
        with imapc.Client(place.server.host, place.server.ports["imap"]) as c:
            c.login("joe", password)
            assert mails(c)[0].keys() == {"mail"}
    assert admin.checked("GET", "/accounts/joe/addresses") == {"addresses": ["info@example.org"]}
    assert admin.checked("GET", "/accounts/joe/sending")["account"]["day"]["limit"] == 7
    now = admin.list()
    for a, b in zip(was, now):
        assert {**a, "created": 0, "last_login": 0} == {**b, "created": 0, "last_login": 0}


def test_a_deleted_account_is_restored_with_its_second_factor(place):
    factor = {"secret": "B" * 26 + "A=", "recovery_hashes": "C" * 64}
    place.server.admin.checked("PUT", "/accounts/joe/second-factor", factor)
    place.ops("backup")
    place.server.admin.delete("joe")
    place.ops("restore", "joe", "--into")
    assert place.server.stop() == 0
    restored = json.loads(subprocess.check_output([*place.server.command(), "--passwords"]))
    assert restored["hash"] and restored["second_factor"] == factor
    place.server.start()


@pytest.mark.slow
def test_pop3_programs_load_nothing_again(place):
    """Mail that came after the backup is gone; what comes instead has ids that were never given."""
    joe = SimpleNamespace(name="joe", password="secret")
    with place.client() as c:
        append(c, range(4))
        expunge(c, "2")
        place.ops("backup")
        kept = moves.unique_ids(place.server, joe)
        append(c, ["lost"])
        given = set(moves.unique_ids(place.server, joe).values())
    data = place.server.path("restored")
    place.ops("restore", "--to", data)
    other = place.started_with(data)
    try:
        for _ in range(2):
            found = moves.unique_ids(other, joe)
            assert found == kept
            with place.client(other) as c:
                append(c, ["new"])
            kept = moves.unique_ids(other, joe)
            assert len(kept) == len(found) + 1 and not given & (set(kept.values())
                                                                - set(found.values()))
            given |= set(kept.values())
            assert other.stop() == 0
            subprocess.run([binary(), "--config", other.config, "--restored"], check=True,
                           stdout=subprocess.DEVNULL)
            other.start()
        assert other.stop() == 0
    finally:
        other.remove()


def test_one_folder_as_it_was_before_an_accident(place):
    """The moment lies between two backups."""
    with place.client() as c:
        c.okay("CREATE Work")
        append(c, ["old"], "Work", "\\Seen $Important", LARGE)
        append(c, ["other"])
        place.ops("backup")
        append(c, ["new"], "Work", "\\Flagged", LARGE)
        expunge(c, "1", "Work")
        append(c, ["newer"], "Work")
        was, _ = mails(c, "Work")
        moment = next_second()
        expunge(c, "1", "Work")  # the accident
        append(c, ["later"], "Work")
        here, _ = mails(c, "Work")

        said, r = place.ops("restore", "joe", "--folder", "Work", "--at", moment)
        assert r["added"] == 2 and not r["problems"]
        beside = "Restored %s/Work" % moment[:-3].replace(":", ".")
        assert beside.split("/")[0] in said and "for the state at " + moment in said
        assert mails(c, beside) == (was, 2) and mails(c, "Work") == (here, 2)

        uidnext = int(c.select("Work").codes()["UIDNEXT"][0])
        for added in (1, 0):  # said twice, it comes once
            _, r = place.ops("restore", "joe", "--folder", "Work", "--at", moment, "--into")
            assert r["added"] == added and not r["problems"]
        both, count = mails(c, "Work")
        assert count == 3 and both == {**was, **here}
        assert c.select("Work") and c.okay("UID SEARCH SUBJECT new FLAGGED").search() == [uidnext]


def test_what_was_deleted_comes_back(place):
    with place.client() as c:
        c.okay("CREATE -rf")
        append(c, ["a", "b", "c"], "-rf")
        c.select("-rf")
        c.okay("MOVE 3 INBOX")
        place.ops("backup")
        was, _ = mails(c, "-rf")
        c.okay("DELETE -rf")
        for back, folder in ((2, ["--folder", "-rf"]), (0, [])):
            said, r = place.ops("undelete", "joe", *folder)
            assert r["added"] == back and r["backups"] <= 1, said
        assert mails(c, "-rf") == (was, 2) and mails(c)[1] == 1


@pytest.mark.slow
def test_undelete_skips_an_earlier_account_and_restore_warns(place):
    with place.client() as c:
        append(c, ["private"])
    place.ops("backup")
    backed_up = time.time()
    wait_until(lambda: int(time.time()) > backed_up)  # Backups are named by the second.
    place.server.admin.delete("joe")
    place.server.admin.add("joe", "secret")
    said, r = place.ops("undelete", "joe")
    assert r["added"] == 0 and "skipping the backups of an earlier account" in said
    with place.client() as c:
        assert mails(c) == ({}, 0)
    first = place.ops("restore", "--list")[1].splitlines()[0]
    said, r = place.ops("restore", "joe", "--at", first)
    assert r["added"] == 1 and "warning: the backup holds an earlier account" in said


def test_accounts_created_in_the_same_second_differ_by_their_ids():
    first, second, of_old_node = Identity(7, (3, 1)), Identity(7, (3, 2)), Identity(7, None)
    assert first.is_same(first) and not first.is_same(second)
    assert first.is_same(of_old_node) and not Identity(8, (3, 1)).is_same(of_old_node)


@pytest.mark.slow
def test_undelete_shares_no_folder_with_a_reused_name(place):
    admin = place.server.admin
    with place.client() as c:
        c.okay("CREATE Work")
        append(c, ["plan"], "Work")
        for name in "ann", "bob":
            admin.add(name, "secret")
            c.okay("SETACL Work %s lr" % name)
        next_second()
        place.ops("backup")
        assert "earlier account" not in place.ops("restore", "joe", "--into")[0]
        next_second()
        admin.delete("bob")
        admin.add("bob", "secret")
        c.okay("DELETE Work")
        said, r = place.ops("undelete", "joe")
        assert r["added"] == 1 and "not sharing Work with bob" in said
    work, = [f for f in admin.checked("GET", "/accounts/joe")["folders"] if f["name"] == "Work"]
    assert "ann" in json.dumps(work) and "bob" not in json.dumps(work)


def test_lists_of_messages_are_read_without_the_general_parser(place, monkeypatch):
    """That takes ten times as long, and a folder may have a million."""
    with place.client() as c:
        append(c, range(3))
    here = Here(SimpleNamespace(admin="127.0.0.1:%d" % place.server.ports["admin"], token=None,
                                server="127.0.0.1:%d" % place.server.ports["imap"], insecure=True))
    monkeypatch.delattr("tidemark.backup.back.fetched")
    with contextlib.closing(here.account("joe")) as joe:
        assert [m.uid for m in known(joe.open("INBOX"))] == [1, 2, 3]


@pytest.mark.slow
def test_what_a_large_folder_has_lost_is_found_in_one_pass():
    """Else it takes an hour."""
    then = [Known(uid, "M%d" % uid, uid, 0, frozenset()) for uid in range(1, 300000)]
    now = Present(SimpleNamespace(mailboxes=dict))
    now.add(then[1:])
    assert Moment(SimpleNamespace(mailboxes=dict), now).lost("INBOX", then) == then[:1]


@pytest.mark.slow
@with_and_without_history()
def test_undeleting_says_where_mail_is_that_was_moved(place):
    """And the command that it names puts copies back."""
    with place.client() as c:
        c.okay("CREATE Trash")
        c.okay("CREATE Work")
        append(c, range(5))
        place.ops("backup")
        was, _ = mails(c)
        c.select()
        c.okay("MOVE 1:3 Trash")
        c.okay("MOVE 1 Work")
        said, r = place.ops("undelete", "joe")
        assert r["added"] == 0
        assert " to now; there is nothing to recover\n" in said
        assert "3 messages were moved to Trash from INBOX\n" in said
        assert "1 message was moved to Work from INBOX\n" in said
        assert r["elsewhere"] == [{"account": "joe", "folder": "Trash", "messages": 3},
                                  {"account": "joe", "folder": "Work", "messages": 1}]
        command = shlex.split(said.splitlines()[-1].split(" no longer contains: ")[1])
        assert command[0] == "ops/restore"
        subprocess.run(command, cwd=ROOT, env=dict(os.environ, TIDEMARKD=binary()), check=True)
        assert mails(c) == (was, 5)
        said, r = place.ops("undelete", "joe")
        assert r["added"] == 0 and r["elsewhere"] == [], said


@pytest.mark.slow
@pytest.mark.parametrize("has_backup", [True, *slow(False)])
def test_what_is_kept_comes_back_from_there(place, has_backup):
    """A backup is needed only for what the folder was beside its mails."""
    place.server.admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": 14})
    with place.client() as c:
        c.okay("CREATE Work")
        c.okay('SETMETADATA Work (/private/comment "mine")')
        append(c, ["a", "b"], flags="\\Flagged")
        append(c, ["c"], "Work")
        was = [mails(c, folder) for folder in ("INBOX", "Work")]
        if has_backup:
            place.ops("backup")
        expunge(c, "2")
        c.okay("DELETE Work")
        for back in (2, 0):
            said, r = place.ops("undelete", "joe")
            assert (r["added"], r["elsewhere"]) == (back, []), said
            assert r["backups"] == int(has_backup), said
        assert [mails(c, folder) for folder in ("INBOX", "Work")] == was
        assert mails(c, "Deleted mail")[1] == 0
        found = c.okay("GETMETADATA Work /private/comment").one("METADATA")
        assert ("mine" in repr(found)) == has_backup


@pytest.mark.slow
@with_and_without_history()
def test_a_deleted_folder_comes_back_though_its_mails_have_copies(place):
    """What was moved out of it before stays where it is now."""
    with place.client() as c:
        for folder in ("Work", "Done", "Archive", "Twin"):
            c.okay("CREATE " + folder)
        append(c, ["a", "b", "c"], "Work", "\\Seen")
        append(c, ["d"], "Done")
        c.select("Work")
        c.okay("COPY 1:2 Archive")
        c.okay("COPY 3 Twin")
        place.ops("backup")
        was, _ = mails(c, "Work")
        c.select("Done")
        c.okay("MOVE 1 Archive")
        for folder in ("Done", "Work", "Twin"):
            c.okay("DELETE " + folder)
        for back in (4, 0):
            said, r = place.ops("undelete", "joe")
            assert r["added"] == back, said
            assert r["elsewhere"] == [{"account": "joe", "folder": "Archive", "messages": 1}], said
        assert mails(c, "Work") == (was, 3)
        assert mails(c, "Archive")[1] == 3 and mails(c, "Twin")[0].keys() == {"c"}
        assert not c.okay('LIST "" Done').has("LIST")


@pytest.mark.slow
def test_a_folder_that_was_thrown_away_comes_back_from_where_it_was(place):
    with place.client() as c:
        for folder in ("Trash", "Work", "Old"):
            c.okay("CREATE " + folder)
        append(c, ["a", "b"], "Work", "\\Seen")
        append(c, ["c"], "Old")
        was, _ = mails(c, "Work")
        place.ops("backup")
        c.okay("RENAME Work Trash/Work")
        c.okay("DELETE Trash/Work")
        c.okay("RENAME Old New")
        expunge(c, folder="New")
        for back in (3, 0):
            said, r = place.ops("undelete", "joe")
            assert r["added"] == back and r["backups"] <= 1, said
        assert mails(c, "Work") == (was, 2) and mails(c, "New")[0].keys() == {"c"}
        assert not c.okay('LIST "" (Old Trash/Work)').has("LIST")


@pytest.mark.slow
@with_and_without_history(pytest.mark.slow)
def test_what_only_a_backup_in_between_has(place):
    """All of it within a minute: first in a folder that stays, then in one that goes."""
    with place.client() as c:
        for folder in ("INBOX", "Work"):
            place.ops("backup")
            if folder != "INBOX":
                c.okay("CREATE Work")
            append(c, range(20), folder)
            was, _ = mails(c, folder)
            place.ops("backup")
            if folder == "INBOX":
                expunge(c)
            else:
                c.okay("DELETE Work")
            for back in (20, 0):
                said, r = place.ops("undelete", "joe", "--since", "1h")
                assert r["added"] == back, said
                assert "possible loss" not in said
            assert mails(c, folder) == (was, 20)


@pytest.mark.slow
@with_and_without_history()
def test_a_folder_that_no_backup_has(place):
    with place.client() as c:
        place.ops("backup")
        next_second()
        c.okay("CREATE Work")
        append(c, ["a", "b"], "Work")
        was, _ = mails(c, "Work")
        let_time_pass(5, "undelete searches by time, so the folder needs a lifetime")
        c.okay("DELETE Work")
        let_time_pass(5, "the deletion is some seconds older than the next backup")
        for back in (2, 0):
            said, r = place.ops("undelete", "joe", "--since", "1h")
            assert r["added"] == back, said
        assert mails(c, "Work") == (was, 2)


def alike(c, texts, folder="INBOX"):
    """Mails of one size and second, without Message-ID, as machines write them."""
    for text in texts:
        mail = "From: cron@example.org\r\nSubject: %s\r\n\r\nok\r\n" % text
        c.okay('APPEND %s "21-Dec-2026 10:00:00 +0000" ' % folder, Lit(mail, plus=True))


@pytest.mark.slow
@pytest.mark.parametrize("texts", [
    "abcdefghijk", pytest.param("aaaaaaaaaaa", marks=pytest.mark.slow)])
def test_mails_that_are_alike(place, texts):
    """As many are there in the end as were there before, however often it is said and deleted."""
    with place.client() as c:
        alike(c, texts)
        place.ops("backup")
        for which in ("1:10", "2:11"):
            expunge(c, which)
            for back in (10, 0):
                said, r = place.ops("undelete", "joe")
                assert r["added"] == back, said
            c.select()
            found = c.okay("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]").by_number().values()
            assert sorted(repr(i).split("Subject: ")[1][0] for i in found) == sorted(texts)


@pytest.mark.slow
@pytest.mark.parametrize("how", [["undelete", "joe"], ["restore", "joe", "--into"]])
def test_another_mail_does_not_stand_for_a_deleted_one(place, how):
    with place.client() as c:
        alike(c, "abc")
        place.ops("backup")
        expunge(c)
        alike(c, "d")
        for back in (3, 0):
            said, r = place.ops(*how)
            assert r["added"] == back, said


@pytest.mark.slow
@with_and_without_history()
def test_what_no_backup_has_is_told(place):
    """Another directory got the changes in between."""
    with place.client() as c:
        place.ops("backup")
        append(c, ["short", "stays"])
        expunge(c, "1")
        here, place.vault = place.vault, place.server.path("another")
        place.ops("backup")
        place.vault = here
        said, r = place.ops("undelete", "joe", "--since", "1h")
        assert r["added"] == 0
        assert ("cannot recover 1 message from INBOX (deleted at 20" in said) != (
            "no backup contains 1 message that arrived in INBOX after 20" in said)


def test_undelete_reports_a_lost_message_with_the_id_of_another(place):
    with place.client() as c:
        for subject in "one", "one", "two":
            c.okay("APPEND INBOX ", Lit("Message-ID: <1@x>\r\nSubject: %s\r\n\r\n" % subject))
        expunge(c, "1")
        c.okay("APPEND INBOX ", Lit("Message-ID: <1@x>\r\nSubject: six\r\n\r\n"))
    next_second()
    place.ops("backup")
    said, r = place.ops("undelete", "joe")
    assert "cannot recover 1 message from INBOX" in said and r["added"] == 0


def come_and_go(place, c, names, folder="INBOX"):
    """Adds and expunges each message, until that has happened within one second. Returns the
    number of messages."""
    def is_brief():
        came, expunged = place.server.admin.checked("GET", "/accounts/joe/history")["events"][-2:]
        return came["when"] == expunged["when"]

    count = 0
    for name in names:
        while True:
            count += 1
            append(c, ["%s%d" % (name, count)], folder)
            expunge(c, "*")
            if is_brief():
                break
    return count


@pytest.mark.slow
def test_undelete_finds_messages_that_existed_for_less_than_a_second(place):
    with place.client() as c:
        place.ops("backup")
        count = come_and_go(place, c, "ab")
        said, r = place.ops("undelete", "joe")
        assert r["added"] == count == mails(c)[1] and "cannot" not in said, said
    text = trace(place.server, "joe", "--subject", "a1")[1]
    assert text.count('"a1"') == 1 and "restored to INBOX" in text, text
    assert "by tidemark undelete (IMAP)" in text


@pytest.mark.slow
def test_undelete_reports_no_loss_in_the_first_second_of_the_history(place):
    """The search of the backups covers that second too, and cannot see the messages."""
    with place.client() as c:
        place.ops("backup")
        next_second()
        count = come_and_go(place, c, "abc")
        for back in count, 0:
            said, r = place.ops("undelete", "joe")
            assert r["added"] == back and "possible loss" not in said, said
        assert "there is nothing to recover" in said


@pytest.mark.slow
def test_undelete_reports_no_loss_of_a_folder_that_it_recovers(place):
    """No backup has the folder, but Deleted mail has its messages."""
    admin = place.server.admin
    admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": 7})
    wait_until(lambda: any(f["deleted_mail"]
                           for f in admin.checked("GET", "/accounts/joe")["folders"]))
    with place.client() as c:
        place.ops("backup")
        c.okay("CREATE Work")
        append(c, "abc", "Work")
        c.okay("DELETE Work")
        here, place.vault = place.vault, place.server.path("another")
        place.ops("backup")  # takes the changes since the first backup
        place.vault = here
        for back in 3, 0:
            said, r = place.ops("undelete", "joe")
            assert r["added"] == back and "cannot" not in said, said
        assert mails(c, "Work")[1] == 3


class Disk:
    """A model: people make `wanted` changes a second, if the disk can do so many `alone`, or
    `beside` a backup. Four times a second its speed changes, by up to `varies`."""

    def __init__(self, alone, beside, wanted, varies):
        self.alone, self.beside, self.wanted, self.varies = alone, beside, wanted, varies
        self.now = self.worked = self.possible = 0.0
        self.done = Done()

    def pass_time(self, seconds, most):
        for _ in range(round(seconds / 0.02)):
            speed = random.Random(int(self.now * 4)).uniform(1 - self.varies, 1 + self.varies)
            changes = min(self.wanted, most * speed) * 0.02
            self.now += 0.02
            self.possible += min(self.wanted, self.alone * speed) * 0.02
            self.done = Done(self.done.changes + changes,
                             self.done.syncing + changes / (most * speed))

    def backup(self, seconds):
        """How much people lose."""
        pace = Pace(lambda: self.done, lambda: self.now, lambda s: self.pass_time(s, self.alone))
        while self.now < seconds:
            self.pass_time(0.02, self.beside)
            self.worked += 0.02
            pace.rest()
        return 1 - self.done.changes / self.possible


@pytest.mark.parametrize("beside, wanted, varies, works", [
    (50, 10000, 0.5, 0.07),   # all wait for the disk
    (160, 10000, 0.5, 0.2),
    (190, 10000, 0.5, 0.5),   # they hardly notice the backup
    (190, 10000, 0, 0.75),
    (50, 5, 0.5, 0.99)])      # the disk waits for them
def test_people_lose_at_most_a_tenth_beside_a_backup(beside, wanted, varies, works):
    disk = Disk(200, beside, wanted, varies)
    lost = disk.backup(120)
    assert lost < 0.08 and disk.worked > works * disk.now, (lost, disk.worked / disk.now)


# ---- what else can happen ----

@pytest.mark.parametrize("clock, text, wanted", [
    ("00:04", "23:56", "2026-12-20 23:56:00"), ("00:04", "0:03", "2026-12-21 00:03:00"),
    ("00:04", "today 23:56", "in the future"), ("09:00", "21:30", "2026-12-20 21:30:00"),
    ("15:30", "16:00", 'on this machine is 15:30); for the previous day, use "yesterday 16:00"')])
def test_a_time_alone_is_the_last_one(clock, text, wanted):
    now = time.mktime(time.strptime("2026-12-21 " + clock, "%Y-%m-%d %H:%M"))
    try:
        assert words.time_text(words.moment_of(text, now)) == wanted
    except Usage as e:
        assert wanted in str(e)


@pytest.mark.parametrize("text, wanted", [
    ("2026-12-21 14:00", "2026-12-21 14:00:00"), ("21.12.2026, 14:00", "2026-12-21 14:00:00"),
    ("yesterday 9:05", "2026-12-20 09:05:00"), ("90 min ago", "2026-12-21 14:00:00"),
    ("2026-12-21 13:00Z", "2026-12-21 14:00:00"), ("16:00", "in the future"),
    ("2026-12-20", "has no time of day"), ("03/04/2026 10:00", "is not a valid time"),
    ("2026-10-25 02:30", "is ambiguous"), ("2026-03-29 02:30", "does not exist in this time")])
def test_times_as_people_write_them(text, wanted, monkeypatch):
    monkeypatch.setenv("TZ", "Europe/Berlin")
    time.tzset()
    try:
        now = time.mktime((2026, 12, 21, 15, 30, 0, 0, 0, -1))
        found = words.time_text(words.moment_of(text, now))
    except Usage as e:
        found = str(e)
    finally:
        monkeypatch.undo()
        time.tzset()
    assert wanted in found


@pytest.mark.slow
@pytest.mark.parametrize("how", ["stop", "kill"])
def test_any_moment_though_the_server_was_restarted(place, how):
    with place.client() as c:
        append(c, ["one"])
        place.ops("backup")
        append(c, ["two"], size=LARGE)
    moment = next_second()
    for change in (expunge, lambda c: append(c, ["three"])):
        getattr(place.server, how)()
        place.server.start()
        with place.client() as c:
            change(c)
    _, r = place.ops("restore", "joe", "--at", moment, "--into")
    assert r["added"] == 2
    with place.client() as c:
        assert mails(c)[0].keys() == {"one", "two", "three"}


@pytest.mark.slow
def test_a_moment_between_backups_that_are_2_gb_apart():
    """The new mail of the moment is in the mailbox at neither backup. Its older mail is compressed
    between them."""
    if shutil.disk_usage(tempfile.gettempdir()).free < 12 << 30:
        pytest.skip("needs 12 GiB of free space")
    place = Place(extra="retained-log: 50\nsearch: {index: false}\n",
                  args=["--collect-after", "20"], env=compressed.NEVER)
    place.server.admin.add("ann", "secret")
    filler = random_mail(random, 10_000_000)

    def deliver_a_gigabyte() -> None:
        with imapc.Client(place.server.host, place.server.ports["imap"]) as c:
            c.login("ann", "secret")
            for _ in range(100):
                c.okay("APPEND INBOX ", Lit(b"X-Id: %x\r\n" % random.getrandbits(64) + filler,
                                            plus=True))
            expunge(c)
    try:
        with place.client() as c:
            append(c, ["older"], size=300 * LARGE)
        assert place.server.stop() == 0
        place.server.start()
        place.ops("backup")
        assert not compressed.bytes_in(place.server.data, "bulk/*.zst")
        deliver_a_gigabyte()
        with place.client() as c:
            append(c, ["small"])
            append(c, ["large"], size=30 * LARGE)
            expected = mails(c)
            moment = next_second()
            expunge(c, "2:3")
        assert place.server.stop() == 0
        place.server.env.update(compressed.SOON)
        place.server.start()
        wait_until(lambda: compressed.bytes_in(place.server.data, "bulk/*.zst"), step=0.2)
        deliver_a_gigabyte()
        wait_until(lambda: place.server.admin.metrics()["tidemark_log_retained_bytes"] > 2e9)
        place.ops("backup", seconds=1200)  # It is nice, so other tests leave it little CPU time.
        wait_until(lambda: place.server.admin.metrics()["tidemark_log_retained_bytes"] < 1e6)
        with place.client() as c:
            expunge(c)
        _, r = place.ops("restore", "joe", "--at", moment, "--into")
        with place.client() as c:
            assert r["added"] == 3 and mails(c) == expected
    finally:
        place.server.remove()


@pytest.mark.slow
def test_the_log_keeps_nothing_that_was_taken():
    """Though it was on the disk as rows long before, and nothing happens afterwards."""
    place = Place(env={"TIDEMARK_UNFLUSHED_SECONDS": "1"})
    asked = "tidemark_log_truncations_total"
    try:
        for name in ("one", "two"):
            before = place.server.admin.metrics()[asked]
            with place.client() as c:
                append(c, [name])
            wait_until(lambda: place.server.admin.metrics()[asked] > before)
            place.ops("backup")
        assert place.server.stop() == 0
        check = subprocess.run([binary(), "--check-store", place.server.data], text=True,
                               stdout=subprocess.PIPE)
        assert " 0 log entries" in check.stdout
    finally:
        place.server.remove()


@pytest.mark.slow
def test_what_came_and_went_between_two_backups_comes_back(place):
    with place.client() as c:
        append(c, ["stays"])
        place.ops("backup")
        append(c, ["short"])
        let_time_pass(130, "the message outlives COPY_SECONDS, in which a backup has no moments")
        expunge(c, "2")
        let_time_pass(5, "the deletion is some seconds older than the next backup")
        _, r = place.ops("undelete", "joe", "--since", "1h")
        assert r["added"] == 1
        assert mails(c)[0].keys() == {"stays", "short"}


@pytest.mark.slow
def test_flags_notes_and_odd_names(place):
    odd = 'Entw\u00fcrfe & "Zitate" \u65e5\u672c/50% *'
    fetch = "FETCH 1:* (FLAGS ANNOTATION (/comment (value.priv value.shared)))"
    with place.client() as c:
        name = imapc.utf7(odd)
        c.okay("CREATE ", imapc.quote(name))
        append(c, ["one", "two"], imapc.quote(name), "\\Seen $Work")
        c.select(name)
        c.okay('STORE 1 ANNOTATION (/comment (value.priv "my \\"note\\"" value.shared "ours"))')
        was = [i["ANNOTATION"] for i in c.okay(fetch).by_number().values()]
        place.ops("backup")
        c.okay("STORE 1 FLAGS (\\Answered)")
        expunge(c, "2", name)
        _, r = place.ops("restore", "joe", "--folder", odd, "--into", "--flags")
        assert (r["added"], r["changed"]) == (1, 1)
        said, _ = place.ops("restore", "joe", "--folder", odd)
        beside = said.split(" into ")[1].split("\n")[0]
        for folder in (odd, beside + "/" + odd):
            c.select(imapc.utf7(folder))
            found = c.okay(fetch).by_number().values()
            assert [i["ANNOTATION"] for i in found] == was
            assert all({"\\Seen", "$Work"} == set(i["FLAGS"]) - {"\\Recent"} for i in found)


@pytest.mark.slow
def test_only_flags(place):
    """Somebody marks everything as read by accident, and has moved mail since."""
    with place.client() as c:
        c.okay("CREATE Work")
        append(c, ["read"], flags="\\Seen")
        append(c, ["new", "other", "moved"])
        place.ops("backup")
        moment = next_second()
        c.select()
        c.okay("STORE 1:* +FLAGS (\\Seen)")
        c.okay("MOVE 4 Work")
        for changed in (2, 0):
            said, r = place.ops("restore", "joe", "--at", moment, "--flags")
            assert (r["added"], r["changed"]) == (0, changed) and "%d messages" % changed in said
        assert mails(c)[1] == 3 and mails(c, "Work")[1] == 1
        c.select()
        assert c.okay("SEARCH UNSEEN").search() == [2, 3]


@pytest.mark.slow
def test_an_account_that_was_deleted(place):
    place.server.admin.add("ann", "secret")
    with place.client() as c:
        c.okay("CREATE Work (USE (\\Archive))")
        append(c, ["one"], "Work")
        c.okay('SETMETADATA Work (/private/comment "mine")')
        c.okay('SETMETADATA "" (/private/vendor/x/y "of joe")')
        c.okay("SETACL Work ann lrs")
        asked = ('GETMETADATA (DEPTH infinity) Work (/private /shared)', "GETACL Work",
                 'GETMETADATA "" /private/vendor/x/y', 'LIST "" "*" RETURN (SPECIAL-USE)')
        was = [c.okay(question).untagged for question in asked]
    place.ops("backup")
    place.server.admin.delete("joe")
    said, _ = place.ops("restore", "joe", code=1)
    assert "to recreate it from the backup" in said
    place.server.admin.add("joe", "secret")
    _, r = place.ops("restore", "joe", "--into")
    assert r["added"] == 1 and not r["problems"]
    with place.client() as c:
        assert repr([c.okay(question).untagged for question in asked]) == repr(was)
        assert mails(c, "Work")[0].keys() == {"one"}


def unneeded_files(place):
    stored = {os.path.basename(path) for path in glob.glob(place.vault + "/*/files/??/*")}
    return stored - share_of(place).uses().keys()


@pytest.mark.slow
def test_a_full_disk(place):
    os.mkdir(place.vault)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", place.vault]).returncode:
        pytest.skip("no right to mount")
    try:
        with place.client() as c:
            append(c, range(10), size=LARGE)
            place.ops("backup")
            for _ in range(80):
                c.okay("APPEND INBOX ", Lit(os.urandom(60000).hex(), plus=True))
            said, _ = place.ops("backup", code=1)
            assert "no space is left in the backup directory " + place.vault in said
            assert not unneeded_files(place)
            assert place.ops("backup", "--check")[1]["problems"] == 0
            expunge(c)
            assert place.ops("restore", "joe", "--into")[1]["added"] == 10
    finally:
        subprocess.run(["umount", place.vault], check=True)


@pytest.mark.slow
def test_a_run_that_is_broken_off_harms_nothing(place):
    with place.client() as c:
        append(c, range(20), size=LARGE)
        place.ops("backup")
        append(c, range(20, 60), size=LARGE)
        for milliseconds in (200, 300, 400, 500, 700):
            p = place.ops("backup", wait=False)
            time.sleep(milliseconds / 1000)
            p.send_signal(signal.SIGKILL)
            p.communicate()
        place.ops("backup", "--check")
        place.ops("backup")
        said, r = place.ops("backup", "--check")
        assert r["problems"] == 0 and r["runs"] >= 2 and "undamaged" in said
        assert not glob.glob(place.vault + "/*/files/new-*")
        expunge(c)
        _, r = place.ops("restore", "joe", "--into")
        assert r["added"] == 60 and mails(c)[1] == 60


def test_the_next_backup_deletes_what_a_killed_one_has_copied(place):
    with place.client() as c:
        append(c, range(3), size=LARGE)
    script = ("import os, sys; from tidemark.backup import taking, vault\n"
              "vault.Share.add = lambda *_: os._exit(9)\n"
              "taking.take(vault.Vault(sys.argv[1]), taking.Admin(sys.argv[2]), 0)")
    killed = subprocess.run([sys.executable, "-c", script, place.vault,
                             "127.0.0.1:%d" % place.server.ports["admin"]],
                            env=dict(os.environ, TIDEMARKD=binary(),
                                     PYTHONPATH=os.path.join(ROOT, "ops", "python")))
    assert killed.returncode == 9 and glob.glob(place.vault + "/*/files/??/*")
    place.ops("backup")
    assert not unneeded_files(place)


@pytest.mark.parametrize("absent,is_whole", [("1.zst", True), ("2.bulk", True), ("3.zst", False)])
def test_a_run_needs_the_compressed_files_that_the_previous_one_lacks(tmp_path, absent, is_whole):
    share = Share(str(tmp_path))
    for path in (share.runs, share.files + "/ab"):
        os.makedirs(path)
    for at, names in ((1000, ["1.zst"]), (2000, ["1.zst", "2.bulk", "3.zst"])):
        share.add(Run(at, at, 1, "a-b", 1, 0, "", {n: Content("ab" + n, [], []) for n in names}))
    for name in set(names) - {absent}:
        open(share.file_path("ab" + name), "w").close()
    assert share.is_whole(2000) == is_whole


@pytest.mark.slow
def test_damage_is_found(place):
    with place.client() as c:
        append(c, range(3), size=LARGE)
    place.ops("backup")
    path = max(glob.glob(place.vault + "/*/files/??/*"), key=os.path.getsize)
    with open(path, "r+b") as f:
        f.seek(1000)
        f.write(b"damage")
    said, r = place.ops("backup", "--check", code=1)
    assert r["problems"] == 1 and path in said and "is damaged" in said
    place.ops("backup")  # takes it again
    assert place.ops("backup", "--check")[1]["problems"] == 0
    os.unlink(path)
    said, _ = place.ops("backup", "--check", code=1)
    assert path in said and "No such file" in said
    place.ops("backup")  # takes it again
    with place.client() as c:
        expunge(c)
    _, r = place.ops("restore", "joe", "--into")
    assert r["added"] == 3


@pytest.mark.slow
def test_one_damaged_message_does_not_take_the_others_away(place):
    with place.client() as c:
        append(c, ["one", "two"], size=LARGE)
    place.ops("backup")
    path = max(glob.glob(place.vault + "/*/files/??/*"), key=os.path.getsize)
    with open(path, "r+b") as f:
        f.seek(1000)
        f.write(b"damage")
    data = place.server.path("restored")
    said, _ = place.ops("restore", "--to", data, code=1)
    assert path in said and "some large messages cannot be restored" in said
    assert "not restored: joe: folder INBOX, UID 1" in said
    other = place.started_with(data)
    try:
        with place.client(other) as c:
            assert c.select().one("EXISTS").number == 2
            text = c.okay("FETCH 2 BODY.PEEK[]").by_number()[2]["BODY[]"]
            assert b"Subject: two" in text and len(text) > LARGE
        other.stop()
    finally:
        other.remove()


@pytest.mark.slow
def test_a_copy_that_was_made_during_a_backup(place):
    """rsync had copied files/ when another run came, and then copied runs/."""
    with place.client() as c:
        append(c, ["one"])
        place.ops("backup")
        copy = place.server.path("rsync")
        shutil.copytree(place.vault, copy)
        append(c, ["two"])
        place.ops("backup")
        for path in glob.glob(place.vault + "/*/runs/*"):
            shutil.copy(path, path.replace(place.vault, copy))
        expunge(c)
        place.vault = copy
        said, r = place.ops("restore", "joe", "--into")
        assert "is incomplete in this directory" in said and r["added"] == 1
        data = place.server.path("restored")
        assert "is incomplete in this directory" in place.ops("restore", "--to", data)[0]


@pytest.mark.slow
def test_old_runs_go_with_what_only_they_need(place):
    with place.client() as c:
        append(c, range(10), size=LARGE)
        _, first = place.ops("backup")
        _, second = place.ops("backup")
        assert second["new"] < LARGE < first["new"] == first["bytes"]
        expunge(c)
        append(c, ["last"])
        _, r = place.ops("backup", "--keep", "1s")
    assert r["removed"] == 2
    _, r = place.ops("backup", "--check")
    assert r == {"runs": 1, "bytes": r["bytes"], "problems": 0}
    out = place.ops("restore", "--list")[1]
    assert len(out.splitlines()) == 1


def test_a_file_goes_with_the_last_run_that_needs_it(tmp_path):
    """Also if a run in between did not, or what is known of that is lost or too old."""
    share = Share(str(tmp_path))
    for path in (share.runs, share.files + "/ab"):
        os.makedirs(path)

    def add(at, *files):
        for name in files:
            open(share.file_path(name), "w").close()
        share.add(Run(at, at, 1, "c", 1, 1, "", {name: Content(name, [], []) for name in files}))

    add(10, "ab1", "ab2")
    add(20, "ab2")
    add(30, "ab1", "ab3")
    old = open(share.used).read()
    for before, left in ((15, {"ab1", "ab2", "ab3"}), (25, {"ab1", "ab3"})):
        assert share.remove_before(before) == 1
        assert set(os.listdir(share.files + "/ab")) == left
    add(40, "ab4")
    with open(share.used, "w") as f:
        f.write(old)
    assert share.remove_before(50) == 1
    assert os.listdir(share.files + "/ab") == ["ab4"]


@pytest.mark.slow
def test_mistakes_get_clear_words(place, tmp_path):
    def refused(script, *args, words, code=1):
        said, _ = place.ops(script, *args, code=code)
        assert words in said and "Traceback" not in said, said

    refused("restore", "joe", words="there is no backup in")
    place.ops("backup")
    refused("restore", "ann", words="the account ann does not exist")
    refused("restore", "joe", "--folder", "Inbxo", words="at that time include: INBOX")
    refused("restore", "joe", "--at", "2026-12-01", words="has no time of day", code=2)
    refused("restore", "joe", "--at", "12/01/2026 10:00", words="is not a valid time", code=2)
    refused("restore", "joe", "--at", "2001-01-01 10:00", words="the oldest backup is from")
    refused("restore", "joe", "--at", "2101-01-01 10:00", words="in the future", code=2)
    refused("undelete", "joe", "--since", "monday", words="is not a duration such as", code=2)
    refused("restore", "--to", place.server.data, words="is not empty")
    place.vault = str(tmp_path)
    (tmp_path / "letter").write_text("")
    refused("backup", words="is not a backup directory and is not empty")


@pytest.mark.slow
def test_two_backups_at_a_time(place):
    with place.client() as c:
        append(c, range(100), size=LARGE)
    some = [place.ops("backup", wait=False) for _ in range(3)]
    said = [p.communicate(timeout=300)[1] for p in some]
    assert sorted(p.returncode for p in some)[0] == 0
    for p, text in zip(some, said):
        assert p.returncode == 0 or "is running" in text or "in use" in text, text
    _, r = place.ops("backup", "--check")
    assert r["problems"] == 0


def make_snapshot(server):
    server.admin.checked("POST", "/copy")
    wait_until(lambda: server.admin.checked("GET", "/copy")["state"] == "ready")
    return os.path.join(server.data, "copy")


on_own_standby_port = pytest.mark.parametrize("place", [{"extra": LISTEN}], indirect=True, ids=[""])


def record_newer_protocol(server):
    before = os.stat(os.path.join(server.data, "node"))
    server.admin.checked("POST", "/standby")
    assert not os.path.samestat(before, os.stat(os.path.join(server.data, "node")))


@on_own_standby_port
def test_the_lock_of_a_backup_outlasts_the_file_that_it_is_on(place):
    server = place.server
    with alone(server.data):
        snapshot = make_snapshot(server)
        record_newer_protocol(server)
        said, _ = place.ops("backup", code=1)
        assert "already in progress" in said
        assert server.stop() == 0
        server.start()
        assert os.path.exists(snapshot)
        with pytest.raises(Trouble, match="has restarted"):
            wait_for_copy(SimpleNamespace(ask=server.admin.checked))
    wait_until(lambda: not os.path.exists(snapshot))
    place.ops("backup")


@pytest.mark.slow
@on_own_standby_port
def test_a_newer_protocol_does_not_remove_the_snapshot_of_a_backup(place):
    other = Server().start()
    try:
        with alone(place.server.data):
            record_newer_protocol(place.server)
            snapshot = make_snapshot(place.server)
            unused = make_snapshot(other)
            wait_until(lambda: not os.path.exists(unused))
            assert place.server.admin.checked("GET", "/copy")["state"] == "ready"
        wait_until(lambda: not os.path.exists(snapshot))
    finally:
        other.remove()


@pytest.mark.slow
def test_the_server_dies_while_it_makes_the_copy():
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    place = Place(env={"TIDEMARK_CRASH_AT": "copy.linked:1"})
    try:
        with place.client() as c:
            append(c, range(10), size=LARGE)
        place.ops("backup", code=1)
        assert place.server.wait_end() == -signal.SIGKILL
        del place.server.env["TIDEMARK_CRASH_AT"]
        place.server.start()
        place.ops("backup")
        assert not glob.glob(place.server.data + "/copy*/state")
        with place.client() as c:
            expunge(c)
            _, r = place.ops("restore", "joe", "--into")
            assert r["added"] == 10 and mails(c)[1] == 10
        assert place.server.stop() == 0
    finally:
        place.server.remove()


@pytest.mark.slow
def test_a_backup_that_is_killed_keeps_no_room(place):
    """The server's copy goes when nobody wants it any more; and who watches learns that no backup
    was made."""
    def killed():
        p = place.ops("backup", wait=False)
        wait_until(lambda: os.path.exists(copy + "/state"))
        p.send_signal(signal.SIGKILL)
        p.communicate()
        assert os.path.exists(copy)

    copy = place.server.data + "/copy"
    metric = "tidemark_backup_time_seconds"
    with place.client() as c:
        append(c, range(200), size=LARGE)  # there is time to kill it
    killed()
    wait_until(lambda: not os.path.exists(copy))
    assert place.server.admin.metrics()[metric] == 0
    killed()
    assert place.server.stop() == 0
    place.server.start()
    assert not os.path.exists(copy)
    began = int(time.time())
    place.ops("backup")
    assert began <= place.server.admin.metrics()[metric] <= time.time()


@pytest.mark.slow
def test_monitoring_knows_the_first_and_the_last_backup(place):
    def known():
        values = place.server.admin.metrics()
        return [values["tidemark_backup_%stime_seconds" % which] for which in ("oldest_", "")]
    began = int(time.time())
    assert known() == [0, 0]
    first = place.ops("backup")[1]["time"]
    place.ops("backup")
    oldest, newest = known()
    assert oldest == first and began <= first < newest <= time.time()
    assert place.server.stop() == 0
    place.server.start()
    assert known()[0] == first


@pytest.mark.slow
def test_the_clock_was_wrong_for_a_while(place):
    """What was backed up later is the newest, whatever the clock said before."""
    with place.client() as c:
        append(c, ["one"])
        place.ops("backup")
        path, = glob.glob(place.vault + "/*/runs/*")
        with open(path) as f:
            run = json.load(f)
        run["time"] = run["begun"] = 4070908800
        with open(os.path.join(os.path.dirname(path), "20990101T000000Z.json"), "w") as f:
            json.dump(run, f)
        os.unlink(path)
        append(c, ["two"])
        place.ops("backup")
        assert "2099" not in place.ops("restore", "--list")[1]
        expunge(c)
        assert place.ops("restore", "joe", "--into")[1]["added"] == 2


@pytest.mark.slow
def test_a_restore_that_is_killed_leaves_nothing_to_start_with(place):
    with place.client() as c:
        append(c, range(200), size=LARGE)
    place.ops("backup")
    data = place.server.path("restored")
    p = place.ops("restore", "--to", data, wait=False)
    wait_until(lambda: os.path.exists(data + "/unfinished/node"))
    p.send_signal(signal.SIGKILL)
    p.communicate()
    assert os.listdir(data) == ["unfinished"]
    os.mkdir(data + "/lost+found")  # another disk has it
    place.ops("restore", "--to", data)  # the same command once more
    assert "node" in os.listdir(data) and "unfinished" not in os.listdir(data)
    other = place.started_with(data)
    try:
        with place.client(other) as c:
            assert mails(c)[1] == 200
        assert other.stop() == 0
    finally:
        other.remove()


@pytest.mark.slow
def test_mail_that_is_moved_to_another_account_meanwhile(place):
    """It is with one of the two in every copy that the server makes of its data."""
    def client(name, server=place.server):
        c = imapc.Client(server.host, server.ports["imap"])
        c.login(name, "secret")
        return c

    def copy_to(data):
        admin = place.server.admin
        admin.checked("POST", "/copy")
        wait_until(lambda: admin.checked("GET", "/copy")["state"] != "in-work")
        shutil.copytree(place.server.data + "/copy", data)

    def move():
        with client("bob0") as c:
            while not ending.is_set():
                for source, target in (("Mine", theirs), (theirs, "Mine")):
                    c.select(source)
                    for _ in range(count):
                        c.okay("MOVE 1 ", imapc.quote(target))

    count, theirs, ending = 20, "Other Users/ann0/Box", threading.Event()
    for name in ("ann0", "bob0"):  # in two partitions
        place.server.admin.add(name, "secret")
    with client("ann0") as c:
        c.okay("CREATE Box")
        c.okay("SETACL Box bob0 lrswitedx")
    with client("bob0") as c:
        c.okay("CREATE Mine")
        append(c, range(count), "Mine")
    mover = threading.Thread(target=move)
    mover.start()
    copies = [place.server.path("copy%d" % i) for i in range(40)]
    try:
        for data in copies:
            copy_to(data)
    finally:
        ending.set()
        mover.join()
    for data in copies:
        other = place.started_with(data)
        try:
            with client("bob0", other) as c:
                there = mails(c, "Mine")[0].keys() | mails(c, theirs)[0].keys()
            assert there == {str(i) for i in range(count)}, data
            other.stop()
        finally:
            other.remove()


@pytest.mark.slow
def test_uidvalidity_rises_with_each_restore(place):
    """Also if the backup that is restored is older than the one before."""
    def restored(*args):
        data = place.server.path("restored")
        place.ops("restore", "--to", data, *args)
        assert place.server.stop() == 0
        shutil.rmtree(place.server.data)
        os.rename(data, place.server.data)
        place.server.start()
        with place.client() as c:
            return validity(c)

    place.ops("backup")
    first = next_second()
    with place.client() as c:
        seen = [validity(c)]
    seen.append(restored())
    place.ops("backup")
    seen.append(restored())
    seen.append(restored("--at", first))
    seen.append(restored("--at", first))
    assert seen == sorted(set(seen))
    given, = glob.glob(place.vault + "/*/uidvalidity")
    with open(given) as f:  # also where folders were made long ago, and nothing was backed up since
        assert int(f.read()) > time.time() + 2 * 1000 * 1000


# ---- without these commands ----

def told(r):
    """What a client keeps: UIDVALIDITY, HIGHESTMODSEQ."""
    codes = r.codes()
    return int(codes["UIDVALIDITY"][0]), int(codes["HIGHESTMODSEQ"][0])


def put_back(server, copy):
    shutil.rmtree(server.data)
    shutil.copytree(copy, server.data)
    subprocess.run([binary(), "--config", server.config, "--restored"], check=True,
                   stdout=subprocess.DEVNULL)


def test_a_copy_that_is_put_back_gives_nothing_out_again():
    server = Server()
    copy = server.path("copy")
    try:
        server.start()
        server.admin.add("joe", "secret")
        with session(server) as c:
            append(c, range(3))
            c.okay("CREATE other")
        server.stop()
        shutil.copytree(server.data, copy)
        server.start()
        with session(server) as c:
            append(c, range(2))
            c.select()
            c.okay("UID STORE 1 +FLAGS (\\Deleted)")
            c.okay("EXPUNGE")
            c.okay("CREATE later")
            seen = {m: told(c.select(m)) for m in ("INBOX", "other", "later")}
        server.stop()
        put_back(server, copy)
        server.start()
        with session(server) as c:
            append(c, range(2))  # with UIDs that were given out already
            c.okay("CREATE later")
            for mailbox, (number, modseq) in seen.items():
                r = c.select(mailbox, "(QRESYNC (%d %d 1:5))" % (number, modseq))
                assert told(r)[0] > number, mailbox
                assert not r.has("VANISHED") and not r.fetches()
            c.select()
            assert c.okay("UID SEARCH ALL").search() == [1, 2, 3, 4, 5]
            again = told(c.select())
        server.stop()
        server.start()
        with session(server) as c:  # once is enough
            assert told(c.select()) == again
        server.stop()
    finally:
        server.remove()


def session(server):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login("joe", "secret")
    c.okay("ENABLE QRESYNC")
    return c


def test_a_directory_in_use_is_no_copy():
    server = Server()
    try:
        server.start()
        r = subprocess.run([binary(), "--config", server.config, "--restored"],
                           stderr=subprocess.PIPE, text=True)
        assert r.returncode == 1 and "another process" in r.stderr
        server.stop()
    finally:
        server.remove()
