"""ops/import from a real Dovecot: what its users' programs find here afterwards."""
import glob
import os
import shutil
import threading

import pytest

from lib import dovecots
from lib.imapc import Lit
from lib.moves import (FOLDERS, Person, Program, at, bring, contents, export, fill, fill_many,
                       instants, unique_ids, use)
from lib.server import ROOT, Server
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only,
              pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")]


@pytest.fixture(scope="module")
def dovecot():
    d = dovecots.Dovecot().start()
    yield d
    d.stop()


@pytest.mark.slow
def test_programs_notice_nothing(dovecot, server):
    people = [Person(server, "moved%d" % i) for i in range(5)]
    programs = {}
    for p in people:
        c = at(dovecot, p)
        use(c)
        programs[p] = Program()
        programs[p].synchronise(c)
    yesterday = Program()
    yesterday.synchronise(at(dovecot, people[0]))
    c = at(dovecot, people[0])
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE 3 FLAGS (\Seen later)")
    c.okay(r"UID STORE 6 +FLAGS (\Deleted)")
    c.okay("EXPUNGE")
    programs[people[0]].synchronise(c)

    report, _ = bring(dovecot, server, *(p.name for p in people))
    assert report["added"] == report["messages"] == 5 * (8 + 3 * len(FOLDERS)) - 1
    for p in people:
        assert contents(at(server, p)) == contents(at(dovecot, p))
        assert programs[p].synchronise(at(server, p)) == (0, 0, 0)
    assert yesterday.synchronise(at(server, people[0])) == (0, 0, 1)
    assert yesterday.boxes.keys() == programs[people[0]].boxes.keys()
    lines = at(server, people[0]).okay('LIST (SPECIAL-USE) "" "*"').all("LIST")
    assert [line.values[2] for line in lines] == [b"Sent Items"]
    bring(dovecot, server, *(p.name for p in people), more=["--check"])


def test_later_runs_take_what_changed(dovecot, server):
    p = Person(server, "later")
    c = at(dovecot, p)
    use(c)
    bring(dovecot, server, p.name)
    program = Program()
    program.synchronise(at(dovecot, p))

    assert bring(dovecot, server, p.name)[0]["added"] == 0
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE 2:3 FLAGS (\Flagged NewOne)")
    c.okay(r"UID STORE 7 +FLAGS (\Deleted)")
    c.okay("EXPUNGE")
    fill(c, "INBOX", 4, first=20)
    c.okay("RENAME a/b a/new")
    c.okay('DELETE "100%"')
    c.okay("CREATE another")
    c.okay('UNSUBSCRIBE "a/b/c"')
    assert bring(dovecot, server, p.name)[0]["added"] == 4
    assert contents(at(server, p)) == contents(at(dovecot, p))
    load, anew, told = program.synchronise(at(server, p))
    assert (load, anew) == (3, 2)  # the renamed one has another name, and one is new
    program.synchronise(at(dovecot, p))
    assert program.synchronise(at(server, p)) == (0, 0, 0)
    bring(dovecot, server, p.name, more=["--check"])


@pytest.fixture
def opened(tmp_path, monkeypatch):
    """How often ops/import has had Dovecot open an account since the last time."""
    log, program = tmp_path / "log", tmp_path / "doveadm"
    program.write_text('#!/bin/sh\necho "$*" >>%s\nexec %s "$@"\n' % (log, shutil.which("doveadm")))
    program.chmod(0o755)
    monkeypatch.setenv("PATH", "%s:%s" % (tmp_path, os.environ["PATH"]))

    def count():
        text = log.read_text()
        log.write_text("")
        return text.count(" exec imap ")
    return count


@pytest.mark.slow
def test_accounts_without_news_are_not_opened(dovecot, server, opened):
    people = [Person(server, "quiet%d" % i) for i in range(3)]
    names = [p.name for p in people]
    for p in people:
        use(at(dovecot, p))
    first = bring(dovecot, server, *names)[0]
    assert opened() == 3
    again = bring(dovecot, server, *names)[0]
    assert opened() == 0
    assert again == {**first, "added": 0, "changed": 0, "removed": 0, "bytes": 0}

    def news(where, p, *commands):
        c = at(where, p)
        for command in commands:
            c.okay(command)
        bring(dovecot, server, *names)
        assert opened() == 1, commands
        assert contents(at(server, p)) == contents(at(dovecot, p))
    news(dovecot, people[0], "SELECT INBOX", r"STORE 2 FLAGS (\Flagged)")
    news(dovecot, people[1], 'UNSUBSCRIBE "a/b/c"')
    news(dovecot, people[2], 'RENAME "100%" more')
    news(server, people[0], 'DELETE "Sent Items"')
    for times in (1, 0):  # clients load that one again: a run with something to say is repeated
        bring(dovecot, server, *names)
        assert opened() == times
    bring(dovecot, server, *names, more=["--check"])
    assert opened() == 3


@pytest.mark.slow
def test_mailboxes_that_accounts_are_made_with(dovecot, server):
    """"Sent Items" has the special use there: an unused "Sent" goes, and one with mail stays."""
    for name, mails in (("fresh", 0), ("used", 1)):
        p = Person(server, name)
        here = at(server, p)
        here.okay("CREATE Sent")
        fill(here, "Sent", mails)
        at(dovecot, p).okay('CREATE "Sent Items"')
        bring(dovecot, server, p.name)
        assert ("Sent" in Program.names(here)) == (mails > 0)
        lines = here.okay('LIST (SPECIAL-USE) "" "*"').all("LIST")
        assert b"Sent Items" in [line.values[2] for line in lines]


def test_mailboxes_of_others_stay_theirs(server, tmp_path):
    """Else everybody had a copy of what is shared."""
    owner, guest, new = (Person(server, name) for name in ("owner", "guest", "newguest"))
    c = at(server, owner)
    c.okay("CREATE Projects")
    c.okay("SETACL Projects guest lr")
    fill(at(server, guest), "INBOX", 1)
    assert "Other Users/owner/Projects" in Program.names(at(server, guest))
    (tmp_path / "list").write_text("newguest,guest,pass\n")
    bring(None, server, source="127.0.0.1:%d" % server.ports["imap"],
          more=["--list", str(tmp_path / "list")])
    assert Program.names(at(server, new)) == ["INBOX"]


def test_odd_mails_byte_for_byte(dovecot, server):
    p = Person(server, "odd")
    c = at(dovecot, p)
    paths = sorted(glob.glob(os.path.join(ROOT, "tests", "mail", "*.eml")))
    assert paths
    for path in paths:
        with open(path, "rb") as f:
            data = f.read().replace(b"\0", b"")
        c.okay("APPEND INBOX ", Lit(data, plus=True))
    assert bring(dovecot, server, p.name)[0]["added"] == len(paths)
    assert contents(at(server, p)) == contents(at(dovecot, p))


def test_from_a_maildir(dovecot, server):
    """As `doveadm backup` writes it; nothing has to run there."""
    p = Person(server, "files@example.org")
    c = at(dovecot, p)
    use(c)
    fill(c, "INBOX", 1)
    c.okay(r"STORE * +FLAGS (\Deleted)")
    c.okay("EXPUNGE")  # UIDNEXT is higher than any UID shows
    program = Program()
    program.synchronise(c)
    place = "maildir:%s/mail/copy-" % dovecot.dir
    dovecot.doveadm("backup", "-u", p.name, place + p.name)
    bring(dovecot, server, p.name, source=place + "%n@%d")
    here = contents(at(server, p))
    assert {k: v for k, v in here.items() if v or k not in ("a", "a/b")} \
        == contents(at(dovecot, p))  # a Maildir has levels as mailboxes
    load, anew, _ = program.synchronise(at(server, p))
    assert (load, anew) == (0, 2)  # `doveadm backup` gives new mod-sequences: flags are told


@pytest.mark.slow
def test_uidls_of_another_time(dovecot, server):
    """A message that POP3 programs know by another name than the usual one keeps that."""
    p = Person(server, "pop")
    fill(at(dovecot, p), "INBOX", 3)
    place = "maildir:%s/mail/pop3" % dovecot.dir
    dovecot.doveadm("backup", "-u", p.name, place)
    path = os.path.join(dovecot.dir, "mail", "pop3", "dovecot-uidlist")
    with open(path) as f:
        text = f.read()
    with open(path, "w") as f:
        f.write(text.replace("\n2 ", "\n2 Pold-name.2 "))
    bring(dovecot, server, p.name, source=place)
    c = at(server, p)
    c.okay("SELECT INBOX")
    found = {f.items["UID"]: f.items["ANNOTATION"] for f in c.okay(
        "UID FETCH 1:* (ANNOTATION (/vendor/tidemark/pop3-uidl value.priv))").all("FETCH")}
    assert [found[uid][1][1] for uid in (1, 2, 3)] == [None, b"old-name.2", None]
    assert unique_ids(server, p)[2] == "old-name.2"


def test_pop3_programs_load_nothing_again(dovecot, server):
    p = Person(server, "popper")
    c = at(dovecot, p)
    fill(c, "INBOX", 12)
    c.okay("SELECT INBOX")
    c.okay(r"STORE 2,7:8 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    bring(dovecot, server, p.name)
    assert unique_ids(server, p) == unique_ids(dovecot, p)


def test_by_imap_with_a_master_user(dovecot, server, tmp_path):
    p = Person(server, "remote")
    use(at(dovecot, p))
    accounts = tmp_path / "accounts.csv"
    accounts.write_bytes(b"\xef\xbb\xbfaccount;old name\r\nremote;remote\r\n\r\n")
    source = "127.0.0.1:%d" % dovecot.port
    bring(dovecot, server, source=source, more=["--master", "admin", "--list", str(accounts)])
    assert contents(at(server, p)) == contents(at(dovecot, p))


def test_what_is_wrong_is_said(dovecot, server):
    assert "--create" in bring(dovecot, server, "never-seen", code=2)[1]


def test_mail_that_came_here_stays(dovecot, server):
    p = Person(server, "busy")
    fill(at(dovecot, p), "INBOX", 2)
    fill(at(server, p), "INBOX", 1)
    report, said = bring(dovecot, server, p.name, code=1)
    assert report["problems"] == [p.name] and "busy: INBOX: " in said
    assert len(contents(at(server, p))["INBOX"]) == 1


@pytest.mark.slow
def test_mail_that_came_later_stays(dovecot, server):
    """Whether its UID is unused on the other server, or another mail has it there."""
    p = Person(server, "switched")
    old = at(dovecot, p)
    fill(old, "INBOX", 3)
    old.okay("CREATE quiet")
    fill(old, "quiet", 1)
    bring(dovecot, server, p.name)
    for box in ("INBOX", "quiet"):
        at(server, p).okay("APPEND %s " % box, Lit(b"Subject: new\r\n\r\nonly here\r\n"))

    def new_is_here():
        found = contents(at(server, p))
        return [b"only here" in found[box][uid][2] for box, uid in (("INBOX", 4), ("quiet", 2))]

    old.okay("SELECT INBOX")
    old.okay(r"UID STORE 1 +FLAGS (\Deleted)")
    old.okay("EXPUNGE")
    _, said = bring(dovecot, server, p.name, code=1)
    assert "INBOX: 1 message in Tidemark did not come from the import" in said
    assert "quiet: 1 message in Tidemark did not come from the import" in said
    assert new_is_here() == [True, True]
    assert sorted(contents(at(server, p))["INBOX"]) == [2, 3, 4]

    fill(old, "INBOX", 2, first=40)  # UIDs 4 and 5
    for _ in range(2):
        _, said = bring(dovecot, server, p.name, code=1)
        assert "INBOX: 1 message is missing in Tidemark" in said
        assert new_is_here() == [True, True]
        here, there = contents(at(server, p))["INBOX"], contents(old)["INBOX"]
        assert sorted(here) == [2, 3, 4, 5] and here[5] == there[5]


@pytest.mark.slow
def test_names_that_look_like_numbers(dovecot, server):
    p = Person(server, "numbers")
    c = at(dovecot, p)
    boxes = {"007": 1, "7": 2, "2024": 3}
    for box, count in boxes.items():
        c.okay("CREATE " + box)
        fill(c, box, count)
    bring(dovecot, server, p.name)
    here = at(server, p)
    assert boxes == {box: here.okay('STATUS "%s" (MESSAGES)' % box).one("STATUS").values[1][1]
                     for box in boxes}


def test_accounts_are_made(dovecot, server):
    fill(at(dovecot, type("P", (), {"name": "made", "password": "pass"})), "INBOX", 2)
    assert bring(dovecot, server, "made", more=["--create"])[0]["added"] == 2
    assert "made" in [a["name"] for a in server.admin.list()]


def flags(c):
    """As a program knows them that has just begun."""
    program = Program()
    program.synchronise(c)
    return {name: known for name, (_, _, known) in program.boxes.items()}


@pytest.mark.slow
def test_way_back_to_dovecot(server):
    d = dovecots.Dovecot(location="maildir:~/Maildir").start()
    try:
        p = Person(server, "back")
        c = at(server, p)
        use(c)
        program = Program()
        program.synchronise(c)
        place = "maildir:%s/mail/%%u/Maildir" % d.dir
        home = os.path.join(d.dir, "mail", p.name)
        os.mkdir(home)
        shutil.chown(home, "mail", "mail")
        c.okay("SELECT INBOX")
        c.okay(r"UID STORE 8 FLAGS (\Flagged)")
        c.okay(r"UID STORE 10 +FLAGS (\Deleted)")
        c.okay("EXPUNGE")  # the last change, of which the program has not heard
        export(server, place, p.name)
        assert instants(contents(at(d, p))) == instants(contents(c))
        assert program.synchronise(at(d, p))[:2] == (0, 0)
        assert {name: known for name, (_, _, known) in program.boxes.items()} == flags(at(d, p))

        c.okay("SELECT INBOX")
        c.okay(r"UID STORE 2:3 FLAGS (\Answered new)")
        c.okay(r"UID STORE 7 +FLAGS (\Deleted)")
        c.okay("EXPUNGE")
        fill(c, "INBOX", 2, first=30)
        c.okay('DELETE "100%"')
        assert export(server, place, p.name)["added"] == 2
        assert instants(contents(at(d, p))) == instants(contents(at(server, p)))
        assert program.synchronise(at(d, p))[:2] == (0, 0)  # it was offline meanwhile
        assert {name: known for name, (_, _, known) in program.boxes.items()} == flags(at(d, p))

        fill(at(d, p), "a/b/c", 1)  # Dovecot is in use
        c.okay("DELETE a/b/c")
        before = contents(at(d, p))["a/b/c"]
        assert export(server, place, p.name, code=1)["problems"] == [p.name]
        assert contents(at(d, p))["a/b/c"] == before
        fill(at(d, p), "INBOX", 1)
        before = contents(at(d, p))
        assert export(server, place, p.name, code=1)["problems"] == [p.name]
        assert contents(at(d, p)) == before
    finally:
        d.stop()


@pytest.mark.slow
def test_none_of_many_is_left_out(dovecot, server):
    """More than Dovecot writes at once, which then mixes answers to several commands."""
    p = Person(server, "many")
    c = at(dovecot, p)
    size = fill_many(c, 1500)
    assert bring(dovecot, server, p.name)[0]["added"] == 1500
    r = at(server, p).okay("STATUS INBOX (MESSAGES SIZE)").one("STATUS")
    assert r.values[1] == ["MESSAGES", 1500, "SIZE", size]
    bring(dovecot, server, p.name, more=["--check"])


@pytest.mark.slow
def test_a_run_goes_on_after_the_server_died(dovecot):
    """Nothing twice, nothing left out."""
    s = Server().start()
    try:
        p = Person(s, "restarted")
        fill_many(at(dovecot, p), 1200)
        run = threading.Thread(target=bring, args=(dovecot, s, p.name))
        run.start()
        wait_until(lambda: s.admin.list()[0]["messages"] > 0)
        s.kill()
        s.start()
        run.join()
        assert s.admin.list()[0]["messages"] == 1200
        bring(dovecot, s, p.name, more=["--check"])
    finally:
        s.stop()
        s.remove()
