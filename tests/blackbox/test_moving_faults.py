"""ops/import from a real Dovecot, where something is in its way: none of the mail is lost, and what
is said names what to do."""
import os
import re
import threading

import pytest

from lib import dovecots
from lib.imapc import Lit
from lib.moves import Person, Program, at, bring, contents, fill, fill_many, unique_ids
from tidemark.migrate import dovecot_version

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")]


@pytest.fixture(scope="module")
def dovecot():
    d = dovecots.Dovecot(location="maildir:~/Maildir").start()
    yield d
    d.stop()


def maildir(dovecot, person):
    return os.path.join(dovecot.dir, "mail", person.name, "Maildir")


def texts(found):
    return {name: sorted(body for _, _, body in box.values()) for name, box in found.items()}


@pytest.mark.slow
def test_mail_that_comes_during_a_run(dovecot, server):
    p = Person(server, "busy-there")
    fill_many(at(dovecot, p), 1000)
    ended = threading.Event()

    def deliver():
        c, i = at(dovecot, p), 0
        while not ended.wait(0.02):
            i += 1
            c.okay("APPEND INBOX ", Lit(b"Subject: meanwhile %d\r\n\r\n" % i, plus=True))

    thread = threading.Thread(target=deliver)
    thread.start()
    try:
        for _ in range(3):
            bring(dovecot, server, p.name)
    finally:
        ended.set()
        thread.join()
    bring(dovecot, server, p.name)
    assert contents(at(server, p)) == contents(at(dovecot, p))
    bring(dovecot, server, p.name, more=["--check"])


@pytest.mark.slow
def test_folders_that_look_the_same(dovecot, server):
    """Dovecot tells one character from two that look like it; here that is one name."""
    p = Person(server, "twice")
    c = at(dovecot, p)
    one, two = "Entw&APw-rfe", "Entwu&Awg-rfe"
    for box, count in ((two, 4), (one, 3), (two + "/b", 2)):
        c.okay("CREATE " + box)
        fill(c, box, count)
    c.okay("SUBSCRIBE " + two)
    _, said = bring(dovecot, server, p.name)
    assert "twice: Entwürfe (2): the folder was given this name" in said
    here, there = contents(at(server, p)), contents(c)
    assert here[one] == there[one]
    assert here[one + " (2)"] == there[two] and here[one + " (2)/b"] == there[two + "/b"]
    r = at(server, p).okay('LIST (SUBSCRIBED) "" "*"').all("LIST")
    assert [line.values[2] for line in r] == [(one + " (2)").encode()]
    assert bring(dovecot, server, p.name)[0]["added"] == 0
    bring(dovecot, server, p.name, more=["--check"])


def damage(dovecot, person, number):
    """Dovecot ends the connection where this mail is read. The name that its file had."""
    folder = os.path.join(maildir(dovecot, person), "cur")
    good = sorted(os.listdir(folder),  # A name begins with the seconds and microseconds, unpadded.
                  key=lambda name: [int(n) for n in re.findall(r"\d+", name)[:2]])[number]
    bad = re.sub(r"S=\d+", "S=3", good)
    os.rename(os.path.join(folder, good), os.path.join(folder, bad))
    return os.path.join(folder, bad), os.path.join(folder, good)


def settled(dovecot, person):
    """Mail is no longer new, so its files stay where they are."""
    c = at(dovecot, person)
    c.okay("SELECT INBOX")
    c.okay("LOGOUT")


def remove(c, uid):
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE %d +FLAGS (\Deleted)" % uid)
    c.okay("EXPUNGE")


@pytest.mark.slow
def test_a_damaged_mail_keeps_no_others_away(dovecot, server):
    p = Person(server, "damaged")
    fill(at(dovecot, p), "INBOX", 9)
    at(dovecot, p).okay("CREATE other")
    fill(at(dovecot, p), "other", 2)
    settled(dovecot, p)
    pairs = [damage(dovecot, p, n) for n in (3, 4, 7)]
    report, said = bring(dovecot, server, p.name, code=1)
    assert report["added"] == 8
    assert said.count("damaged: INBOX: the source server cannot read the message with UID ") == 3
    assert "S=3" in said and "--repair" in said  # its file, and what to do
    remove(at(server, p), 2)  # by its owner: that stays so
    for bad, good in pairs:
        os.rename(bad, good)  # Dovecot takes them for new ones
    report, said = bring(dovecot, server, p.name, more=["--repair"])
    assert report["added"] == 3 and "INBOX: 1 message was deleted or moved in Tidemark" in said
    remove(at(dovecot, p), 2)
    assert texts(contents(at(server, p))) == texts(contents(at(dovecot, p)))


@pytest.mark.slow
def test_a_repair_brings_what_is_missing(dovecot, server):
    p = Person(server, "repaired")
    c = at(dovecot, p)
    fill(c, "INBOX", 6)
    c.okay("CREATE gone")
    fill(c, "gone", 2)
    bring(dovecot, server, p.name)
    program, here = Program(), at(server, p)
    program.synchronise(here)
    here.okay("SELECT INBOX")
    here.okay(r"UID STORE 2,4 +FLAGS (\Deleted)")
    here.okay("EXPUNGE")
    here.okay(r"UID STORE 1 FLAGS (mine)")
    here.okay("DELETE gone")
    _, said = bring(dovecot, server, p.name, more=["--check"], code=1)
    assert "INBOX: UID 2 was deleted or moved in Tidemark; use --repair --deleted to copy" in said
    ids = unique_ids(dovecot, p)
    report, said = bring(dovecot, server, p.name, more=["--repair"])
    assert report["added"] == 0 and "INBOX: 2 messages were deleted or moved in Tidemark" in said
    assert "gone: the folder was deleted in Tidemark" in said

    report, said = bring(dovecot, server, p.name, more=["--repair", "--deleted"])
    assert report["added"] == 4 and "INBOX: 2 messages got new UIDs because" in said
    assert texts(contents(at(server, p))) == texts(contents(c))
    assert contents(at(server, p))["INBOX"][1][0] == {"mine"}  # nothing else is changed
    assert sorted(unique_ids(server, p).values()) == sorted(ids.values())
    # Only "gone" is loaded; INBOX is told to a program that was offline.
    assert program.synchronise(at(server, p)) == (2, 1, 3)
    assert len(program.boxes["INBOX"][2]) == 6
    assert bring(dovecot, server, p.name, more=["--repair"])[0]["added"] == 0

    fill(c, "INBOX", 1, first=20)
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE 2 FLAGS (later)")
    c.okay(r"UID STORE 4 +FLAGS (\Deleted)")
    c.okay("EXPUNGE")
    _, said = bring(dovecot, server, p.name, code=1)  # its UID is below those that were given
    assert "--repair" in said
    bring(dovecot, server, p.name, more=["--repair"])
    bring(dovecot, server, p.name)
    bring(dovecot, server, p.name, more=["--check"])
    assert texts(contents(at(server, p))) == texts(contents(c))


@pytest.mark.slow
def test_unique_ids_where_pop3_shows_less(dovecot, server):
    """Each message is matched by itself: POP3 hides some, or has the names of another server."""
    p = Person(server, "popped")
    fill(at(dovecot, p), "INBOX", 4)
    settled(dovecot, p)
    path = os.path.join(maildir(dovecot, p), "dovecot-uidlist")
    with open(path) as f:
        text = f.read()
    with open(path, "w") as f:
        f.write(text.replace("\n3 ", "\n3 Pold-name.3 "))
    c = at(dovecot, p)
    c.okay("SELECT INBOX")
    c.okay("UID STORE 1 +FLAGS (Hidden)")
    config = os.path.join(dovecot.dir, "hidden.conf")
    with open(dovecot.config) as f:
        text = f.read()
    with open(config, "w") as f:
        f.write(text + "pop3_deleted_flag = Hidden\npop3_uidl_format = %s\n" %
                ("%{guid}" if dovecot_version.is_2_4() else "%g"))
    bring(dovecot, server, p.name, source="dovecot:" + config)
    found = unique_ids(server, p)
    assert found[3] == "old-name.3"
    assert all(re.match(r"\d+\.M\d+P\d+", found[n]) for n in (2, 4))
    assert re.fullmatch("[0-9a-f]{16}", found[1])

    here = at(server, p)  # an import that did not know them
    here.okay("SELECT INBOX")
    here.okay("UID STORE 2:3 ANNOTATION (/vendor/tidemark/pop3-uidl (value.priv NIL))")
    assert unique_ids(server, p) != found
    _, said = bring(dovecot, server, p.name, source="dovecot:" + config, more=["--check"], code=1)
    assert ("2 messages have a different UIDL in Tidemark, so POP3 clients will download them "
            "again; use --repair") in said
    bring(dovecot, server, p.name, source="dovecot:" + config, more=["--repair"])
    assert unique_ids(server, p) == found


@pytest.mark.slow
def test_a_name_that_another_folder_takes(dovecot, server):
    """"new" is older than what was called so, and comes between two runs or later."""
    p = Person(server, "renamed")
    c = at(dovecot, p)
    program = Program()

    def check():
        bring(dovecot, server, p.name)
        program.synchronise(at(dovecot, p))
        assert program.synchronise(at(server, p)) == (0, 0, 0)

    for box, count in (("old", 3), ("older", 2), ("new", 1), ("newer", 2)):
        c.okay("CREATE " + box)
        fill(c, box, count)
    check()
    c.okay("DELETE new")
    c.okay("RENAME old new")
    c.okay("DELETE newer")
    check()
    c.okay("RENAME older newer")
    check()
    bring(dovecot, server, p.name, more=["--check"])


@pytest.mark.slow
def test_several_mailboxes_for_sent_mail(dovecot, server):
    """As Dovecot's own configuration has them."""
    p = Person(server, "sender")
    config = os.path.join(dovecot.dir, "sent.conf")
    with open(dovecot.config) as f:
        text = f.read()
    with open(config, "w") as f:
        f.write(text.replace("  mailbox Trash {", '  mailbox "Sent Messages" {\n'
                             "    special_use = \\Sent\n  }\n  mailbox Trash {"))
    c = at(dovecot, p)
    for box, count in (("Sent Items", 2), ("Sent Messages", 3)):
        c.okay('CREATE "%s"' % box)
        fill(c, '"%s"' % box, count)
    for more in ([], [], ["--check"]):
        bring(dovecot, server, p.name, source="dovecot:" + config, more=more)
        lines = at(server, p).okay('LIST (SPECIAL-USE) "" "*"').all("LIST")
        assert [line.values[2] for line in lines] == [b"Sent Messages"]


@pytest.mark.slow
def test_folders_that_a_program_has_made_here(dovecot, server):
    """As they do at the first login. Unused ones are replaced; with mail they stay."""
    p = Person(server, "early")
    c, here, program = at(dovecot, p), at(server, p), Program()
    for n in range(5):  # or both servers give the UIDVALIDITY of the same second
        here.okay("CREATE %d" % n)
        here.okay("DELETE %d" % n)
    for box in ("Drafts", "Work"):
        c.okay("CREATE " + box)
        fill(c, box, 2)
        here.okay("CREATE " + box)
    fill(here, "Work", 1, first=50)
    program.synchronise(c)
    _, said = bring(dovecot, server, p.name, code=1)
    assert "early: Work: this folder in Tidemark contains, or once contained, messages" in said
    assert "--repair" in said
    bring(dovecot, server, p.name, more=["--repair"])
    assert program.synchronise(at(server, p))[:2] == (3, 1)
    assert len(contents(at(server, p))["Work"]) == 3


@pytest.mark.slow
def test_an_inbox_that_was_begun_anew(dovecot, server):
    """With another UIDVALIDITY, as after a change of the format."""
    p = Person(server, "anew")
    fill(at(dovecot, p), "INBOX", 3)
    bring(dovecot, server, p.name)
    dovecot.doveadm("mailbox", "update", "-u", p.name, "--uid-validity", "77", "INBOX")
    fill(at(dovecot, p), "INBOX", 2, first=10)
    for _ in range(2):
        bring(dovecot, server, p.name)
        assert texts(contents(at(server, p))) == texts(contents(at(dovecot, p)))
