"""People find in a folder what was deleted for good, and take it out; none is lost there."""
import contextlib
import json
import os
import subprocess

import pytest

from lib import imapc
from lib.bitflips import assert_consistent
from lib.mails import simple_mail
from lib.popc import Pop
from lib.server import ROOT, Server, binary, with_hooks
from lib.waiting import wait_until
from shared_boxes import names

pytestmark = pytest.mark.tidemark_only
FOLDER = '"Deleted mail"'


@pytest.fixture
def keeping(admin, account):
    """The account finds deleted mail for 14 days."""
    def ops(*args):
        r = subprocess.run([ROOT + "/ops/account", "keep-deleted", account.name, *args, "--admin",
                            "%s:%d" % (admin.host, admin.port)], stdout=subprocess.PIPE, text=True)
        return r.returncode, json.loads(r.stdout or "null")
    assert ops("14") == (0, {"name": account.name, "done": "changed"})
    assert ops() == (0, {"days": 14, "own": True})
    return account


def subjects(c, mailbox=FOLDER):
    c.okay("EXAMINE " + mailbox)
    found = c.okay("UID FETCH 1:* (BODY.PEEK[HEADER.FIELDS (SUBJECT)])").fetches()
    return sorted(next(v for k, v in items.items() if k.startswith("BODY["))
                  .decode().strip().partition(": ")[2] for _, items in found)


def put(c, *titles, mailbox="INBOX", flags=""):
    for title in titles:
        assert c.cmd("APPEND %s (%s) " % (mailbox, flags),
                     imapc.Lit(simple_mail(subject=title), plus=True)).ok


def delete(c, mailbox="INBOX"):
    c.okay("SELECT " + mailbox)
    c.okay("STORE 1:* +FLAGS.SILENT (\\Deleted)")
    c.okay("EXPUNGE")


def test_deleted_mail_is_there_and_comes_back(connect, keeping):
    c = connect(keeping)
    assert "Deleted mail" in names(c) and c.okay('LSUB "" ' + FOLDER).has("LSUB")
    assert subjects(c) == []
    put(c, "one", "two", flags="\\Seen \\Flagged blue")
    c.select()
    ids = {r["EMAILID"][0] for r in c.okay("FETCH 1:* EMAILID").by_number().values()}
    delete(c)
    c.okay("SELECT " + FOLDER)
    found = c.okay("UID FETCH 1:* (FLAGS EMAILID)").by_uid()
    assert {r["EMAILID"][0] for r in found.values()} == ids
    assert {frozenset(r["FLAGS"]) - {"\\Recent"} for r in found.values()} == {
        frozenset(("\\Seen", "\\Flagged", "blue"))}
    c.okay("UID MOVE %d INBOX" % min(found))
    c.okay("UID COPY %d INBOX" % max(found))
    assert subjects(c, "INBOX") == ["one", "two"]
    assert subjects(c) == ["two"]


def test_mail_is_neither_put_nor_deleted_there(connect, keeping):
    c = connect(keeping)
    put(c, "stays", "mine")
    delete(c)
    put(c, "other")
    for command in ('APPEND %s {25+}\r\nSubject: new\r\n\r\nMail.\r\n\r\n', 'DELETE %s',
                    'RENAME %s Mine', 'CREATE "Deleted mail/below"', 'SETACL %s anyone lr',
                    'SETMETADATA %s (/shared/vendor/tidemark/keep "0")',
                    'SETMETADATA %s (/private/specialuse "\\\\Archive")'):
        r = c.cmd(command.replace("%s", FOLDER))
        assert r.no and r.code in ("NOPERM", "CANNOT"), (command, r)
    c.select()
    assert c.cmd("COPY 1 " + FOLDER).code == "NOPERM"
    assert c.cmd("MOVE 1 " + FOLDER).code == "NOPERM"
    assert c.okay("MYRIGHTS " + FOLDER).one("MYRIGHTS").values[1] in ("lrst", b"lrst", "lrstd")
    r = c.okay("SELECT " + FOLDER)
    assert r.code == "READ-WRITE"
    assert {str(f) for f in r.codes()["PERMANENTFLAGS"][0]} == {"\\Seen", "\\Deleted"}
    assert c.cmd("STORE 1 +FLAGS (\\Flagged)").no
    c.okay("STORE 1:* +FLAGS (\\Deleted)")  # as programs without MOVE do after a COPY
    assert c.cmd("EXPUNGE").code == "NOPERM"
    c.okay("CLOSE")
    assert subjects(c) == ["mine", "stays"]


def test_mail_that_is_sent_there_goes_to_the_inbox(connect, keeping, lmtp):
    m = lmtp()
    m.lhlo()
    to = '"%s+Deleted mail"@example.org' % keeping.name
    assert m.deliver([to], simple_mail(subject="new"))[1][0].code == 250
    c = connect(keeping)
    assert subjects(c, "INBOX") == ["new"] and subjects(c) == []


def test_ways_to_delete(server, connect, keeping):
    """A folder with its mail, by POP3, by CLOSE; but no drafts, and nothing that was only moved."""
    c = connect(keeping)
    c.okay("CREATE Work/Old")
    put(c, "of a folder", mailbox="Work/Old")
    c.okay("DELETE Work/Old")
    put(c, "by pop")
    pop = Pop(server.host, server.ports["pop3"])
    pop.login(keeping)
    pop.okay("DELE 1")
    pop.okay("QUIT")
    put(c, "by close", flags="\\Deleted")
    c.select()
    c.okay("CLOSE")
    c.okay("CREATE Drafts (USE (\\Drafts))")
    put(c, "a draft", mailbox="Drafts")
    delete(c, "Drafts")
    wanted = ["by close", "by pop", "of a folder"]
    assert subjects(c) == wanted

    c.okay("CREATE Elsewhere")
    put(c, "moved", "moved by copy")
    c.select()
    c.okay("MOVE 1 Elsewhere")
    c.okay("COPY 1 Elsewhere")
    delete(c)
    assert subjects(c) == wanted
    delete(c, "Elsewhere")
    assert subjects(c) == sorted(wanted + ["moved", "moved by copy"])


def test_the_quota_counts_it_once(admin, connect, keeping):
    c = connect(keeping)
    admin.checked("PUT", "/accounts/%s/quota" % keeping.name, {"storage": 100 * 1024})

    def used():
        q = admin.checked("GET", "/accounts/%s/quota" % keeping.name)
        return q["storage"]["used"], q["messages"]["used"], q["mailboxes"]["used"]

    before = used()
    for turn in range(4):  # 60 KB each: never more than the limit
        put(c, "large %d" % turn)
        assert c.cmd("APPEND INBOX ", imapc.Lit(simple_mail(subject="large %d" % turn,
                                                            body="x" * 60000), plus=True)).ok
        delete(c)
        assert used() == before
    c.okay("SELECT " + FOLDER)
    sizes = [r["RFC822.SIZE"] for r in c.okay("FETCH 1:* RFC822.SIZE").by_number().values()]
    assert 100 * 1024 < sum(sizes) < 200 * 1024  # it was full after two turns
    c.okay("MOVE 1:2 INBOX")
    assert used()[0] == sum(sizes[:2])


def test_other_sessions_follow_it(connect, admin, account):
    admin.checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 3})
    a, b = connect(account), connect(account)
    put(a, "first")
    delete(a)
    b.okay("ENABLE QRESYNC")
    r = b.okay("SELECT " + FOLDER)
    highest, validity = r.codes()["HIGHESTMODSEQ"][0], r.codes()["UIDVALIDITY"][0]
    put(a, "second")
    delete(a)
    assert b.okay("NOOP").has("EXISTS")
    a.okay("SELECT " + FOLDER)
    a.okay("UID MOVE 1 INBOX")
    assert b.okay("NOOP").vanished() == [1]
    again = connect(account)
    again.okay("ENABLE QRESYNC")
    r = again.okay("SELECT %s (QRESYNC (%d %d))" % (FOLDER, validity, highest))
    assert r.vanished(earlier=True) == [1] and 2 in r.by_uid()


@pytest.mark.slow
def test_turning_it_off_for_all_takes_nothing_away(admin, connect, keeping):
    """A node may have an older configuration, or the operator may have slipped."""
    c = connect(keeping)

    def after(days, name):
        admin.checked("PUT", "/accounts/%s/keep-deleted" % keeping.name, {"days": days})
        put(c, name)
        delete(c)
        found = subjects(c)
        c.okay("UNSELECT")
        return found
    assert after(14, "a") == ["a"]
    assert after(None, "b") == after(None, "c") == ["a"]
    assert after(5, "d") == ["a", "d"]


def test_it_goes_when_it_is_turned_off(admin, connect, keeping):
    c = connect(keeping)
    put(c, "kept")
    delete(c)
    c.okay("UNSELECT")
    page = "/accounts/%s/keep-deleted" % keeping.name
    admin.checked("PUT", page, {"days": 0})
    assert "Deleted mail" not in names(c)
    put(c, "gone")
    delete(c)
    for bad in {}, {"days": -1}, {"days": "many"}, {"days": 100000}:
        assert admin.request("PUT", page, bad)[0] == 400
    admin.checked("PUT", page, {"days": None})
    assert admin.checked("GET", page) == {"days": 0, "own": False}


@pytest.mark.skipif(not with_hooks(), reason="the days have to pass quickly")
def test_after_that_it_goes():
    with server_that_keeps(0, 'deleted-folder: Lost', {"TIDEMARK_KEPT_LEFT_SECONDS": "1"}) as s:
        s.admin.add("joe", "pw")
        s.admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": 9})
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            s.admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": None})
            assert "Lost" in names(c)
            wait_until(lambda: "Lost" not in names(c))


@contextlib.contextmanager
def server_that_keeps(days_ahead, options="keep-deleted: 14d, deleted-folder: Lost", env=()):
    s = Server(args=("--collect-after", "1"),
               env={"TIDEMARK_DAYS_AHEAD": str(days_ahead), **dict(env)},
               extra="accounts: {folders: [Trash], %s}\n" % options)
    s.start()
    try:
        yield s
        assert s.stop() == 0
        r = subprocess.run([ROOT + "/ops/check", "--data", s.path("data")],
                           env=dict(os.environ, TIDEMARKD=binary()), stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True)
        assert r.returncode == 0, r.stdout
    finally:
        s.remove()


def test_the_check_finds_a_folder_that_is_newer_than_other_accounts():
    s = Server(extra="partitions: 1\n").start()
    try:
        for name in "ann", "bob", "eve", "joe":
            s.admin.add(name, "pw")
        s.admin.checked("PUT", "/accounts/ann/keep-deleted", {"days": 1})
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("ann", "pw")
            put(c, "one")
            delete(c)
        assert s.stop() == 0
        assert_consistent(s.data)
    finally:
        s.remove()


@pytest.mark.slow
@pytest.mark.skipif(not with_hooks(), reason="the days have to pass quickly")
def test_the_configuration_gives_it_to_all_and_it_is_emptied():
    with server_that_keeps(16) as s:
        s.admin.add("joe", "pw")
        s.admin.add("ann", "pw")
        s.admin.checked("PUT", "/accounts/ann/keep-deleted", {"days": 90})
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("ann", "pw")
            put(c, "longer")
            delete(c)
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            wait_until(lambda: "Lost" in names(c))
            put(c, "old")
            delete(c)
            wait_until(lambda: subjects(c, "Lost") == [])
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("ann", "pw")
            assert subjects(c, "Lost") == ["longer"]


@pytest.fixture
def thief(connect, admin, account):
    """A session of an account with one message in the recovery folder and one in INBOX."""
    admin.checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 14})
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 100 * 1024})
    c = connect(account)
    put(c, "deleted")
    delete(c)
    put(c, "live")
    return c


def move_all(c, target):
    for source in FOLDER, "INBOX":
        c.okay("SELECT " + source)
        c.okay("MOVE 1:* " + target)


@pytest.mark.parametrize("use", ["Junk", "Drafts"])
@pytest.mark.parametrize("detour", [False, True])
def test_mail_cannot_be_destroyed_through_junk_or_drafts(thief, use, detour):
    thief.okay("CREATE Sink (USE (\\%s))" % use)
    put(thief, "not worth keeping", mailbox="Sink")
    if detour:
        thief.okay("SELECT " + FOLDER)
        thief.okay("MOVE 1:* INBOX")
        thief.select()
        thief.okay("MOVE 1:* Sink")
    else:
        move_all(thief, "Sink")
    assert len(subjects(thief, "Sink")) == 3
    delete(thief, "Sink")
    assert subjects(thief) == ["deleted", "live"]


@pytest.mark.parametrize("ending", [
    ["STORE 1:* +FLAGS (\\Deleted)", "EXPUNGE"], ["UNSELECT", "DELETE Sink"],
    ["MOVE 1:* Sink", "STORE 1:* +FLAGS (\\Deleted)", "EXPUNGE"]],
    ids=["expunge", "delete", "move"])
def test_a_new_special_use_does_not_expose_old_mail(thief, ending):
    thief.okay("CREATE Sink")
    move_all(thief, "Sink")
    thief.okay('SETMETADATA Sink (/private/specialuse "\\\\Junk")')
    put(thief, "spam", mailbox="Sink")
    thief.okay("SELECT Sink")
    for command in ending:
        thief.okay(command)
    assert subjects(thief) == ["deleted", "live"]


def test_mail_cannot_be_destroyed_by_replace(thief):
    thief.select()
    thief.okay("REPLACE 1 INBOX ", imapc.Lit(simple_mail(subject="empty"), plus=True))
    assert subjects(thief) == ["deleted", "live"]


def test_mail_cannot_be_destroyed_through_another_account(thief, account, connect, new_account):
    other = new_account()
    accomplice = connect(other)
    accomplice.okay("SETACL INBOX %s lri" % account.name)
    move_all(thief, '"Other Users/%s/INBOX"' % other.name)
    assert subjects(accomplice, "INBOX") == subjects(thief) == ["deleted", "live"]


def test_a_move_out_of_a_full_recovery_folder_purges_nothing(thief):
    thief.okay("CREATE Junk")
    large = simple_mail(subject="large", body="x" * 60000)
    thief.okay("APPEND INBOX ", imapc.Lit(large, plus=True))
    delete(thief)
    thief.okay("SELECT " + FOLDER)
    thief.okay("MOVE 3 Junk")
    assert subjects(thief) == ["deleted", "large", "live"]


def flood(c, turns):
    c.okay("CREATE Flood")
    for _ in range(turns):
        c.okay("APPEND Flood ", imapc.Lit(simple_mail("flood", body="x" * 60000), plus=True))
        delete(c, "Flood")


@pytest.mark.parametrize("commands", [
    [], ["MOVE 1:* Flood"], ["COPY 1:* Flood"], ["RENAME INBOX Flood/Old"],
    ["SELECT " + FOLDER, "MOVE 1 Flood"]], ids=["delete", "move", "copy", "rename", "recover"])
def test_a_flood_destroys_no_older_mail(thief, commands):
    flood(thief, 5)
    for command in ["SELECT INBOX", *commands]:
        thief.okay(command)
    for name in sorted(set(names(thief)) - {"Deleted mail"}):
        put(thief, "flood", mailbox=name)
        delete(thief, name)
    assert subjects(thief) == ["deleted", "flood", "flood", "live"]


def test_a_folder_with_room_keeps_new_mail_again(thief, admin, account):
    flood(thief, 2)
    put(thief, "while full")
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 200 * 1024})
    put(thief, "later")
    delete(thief)
    assert subjects(thief) == ["deleted", "flood", "flood", "later", "live", "while full"]


@pytest.mark.slow
def test_a_full_folder_stays_bounded_across_a_restart():
    with server_that_keeps(0, "keep-deleted: 14d") as s:
        s.admin.add("joe", "pw")
        s.admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": 14})
        s.admin.checked("PUT", "/accounts/joe/quota", {"storage": 100 * 1024})
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            put(c, "old")
            flood(c, 2)
            put(c, "while full")
        assert s.stop() == 0
        with imapc.Client(s.start().host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            delete(c)
            assert subjects(c) == ["flood", "flood", "old"]


def test_annotations_there_are_refused(thief):
    """The folder is outside the quota, so an expunge would not give their space back."""
    thief.okay("SELECT " + FOLDER)
    assert thief.cmd('STORE 1 ANNOTATION (/comment (value.priv "x"))').code == "NOPERM"


@pytest.mark.slow
def test_a_folder_with_more_mail_than_can_be_kept_is_not_deleted(connect, keeping):
    c = connect(keeping)
    c.okay("CREATE Big")
    put(c, "padding")
    c.select()
    for _ in range(16):
        c.okay("COPY 1:* INBOX")
    for _ in range(2):
        c.okay("COPY 1:* Big")
    assert c.cmd("DELETE Big").code == "LIMIT"
    assert "Big" in names(c)
