"""However mail is changed, a JMAP client hears of it: its state changes, and /changes leads it to
what is there, or says that it cannot. No way passes the account's number by (rule S15)."""
import os
import random
import subprocess

import pytest

from lib import history
from lib.backups import Place
from lib.jmap_mail import append, letter
from lib.jmap_sync import Phone, everything, furnish, state_of
from lib.jmapc import serve
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER
from lib.popc import Pop
from lib.server import Server, with_hooks
from lib.waiting import wait_until
from ximport import OLD, bring, enter, moved, settle

pytestmark = pytest.mark.tidemark_only

STEPS = 40
SEEN = "/shared/vendor/tidemark/seen"
SCRIPT = """require ["fileinto", "mailbox", "imap4flags", "copy"];
if header "Subject" "filtered" { fileinto :create :copy :flags "\\\\Seen" "One/Two"; addflag "x"; }
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Its days pass quickly, and it looks after its accounts all the time."""
    script = tmp_path_factory.mktemp("ways") / "all.sieve"
    script.write_text(SCRIPT)
    s = serve('sieve: {enabled: true, before: "%s"}\n' % script if os.path.exists(WORKER) else "")
    if with_hooks():
        s.args += ["--collect-after", "1"]
        s.env["TIDEMARK_DAYS_AHEAD"] = "8"
    yield s.start()
    assert s.stop() == 0
    s.remove()


@pytest.fixture
def phone(server, account, c):
    furnish(c)
    p = Phone(server, account)
    yield p
    p.ends()


@pytest.fixture
def guest(connect, new_account, account, c, phone):
    """With Box selected."""
    other = new_account()
    c.okay("SETACL Box %s lrswipkxte" % other.name)
    g = connect(other, select="Other Users/%s/Box" % account.name)
    g.box, g.account = '"Other Users/%s/Box"' % account.name, other
    return g


# --- commands

@pytest.mark.parametrize("commands", [
    ["RENAME Box Other", "RENAME Other a/b/c", "CREATE a", "RENAME a z", "DELETE z",
     "DELETE z/b/c"],
    ["RENAME INBOX Old", "DELETE Old"],
    ["FETCH 2 BODY[]", "FETCH 3 RFC822", "STORE 1:2 +FLAGS (\\Deleted)"],
    ["UID REPLACE 2 Box {13+}\r\nSubject: r\r\n\n",
     "UID REPLACE 1 INBOX {13+}\r\nSubject: r\r\n\n"],
    ["SUBSCRIBE Box", 'SETMETADATA Box (/private/specialuse "\\\\Trash")', "UNSUBSCRIBE Box",
     "SETMETADATA Box (/private/specialuse NIL)"],
], ids=["names", "inbox", "reading", "replace", "folders"])
def test_commands(phone, c, commands):
    for command in commands:
        c.okay(command)
        phone.follows()
    c.cmd("CLOSE")
    phone.follows(False)


def test_a_subscription_that_waits_for_its_mailbox(phone, c):
    for command in ("SUBSCRIBE Box", "RENAME Box Other", "CREATE Box", "DELETE Box",
                    "RENAME Other Box"):
        c.okay(command)
        phone.follows()


def test_pop3(phone, server, account):
    for command in ("RETR 2", "DELE 1", "DELE 1"):
        p = Pop(server.host, server.ports["pop3"])
        p.login(account)
        p.many(command) if command[0] == "R" else p.okay(command)
        p.okay("QUIT")
        phone.follows(everything(phone.mail) != phone.had if command[0] == "R" else True)


@pytest.mark.parametrize("subject", ["plain", pytest.param("filtered", marks=pytest.mark.skipif(
    not os.path.exists(WORKER), reason="built without dovecot-dev"))])
def test_delivery(phone, server, account, subject):
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        m.deliver([account.name + "@localhost", account.name + "+Box@localhost"],
                  simple_mail(subject=subject))
    phone.follows()
    assert ("One/Two" in phone.mail.mailboxes()) == (subject == "filtered")


# --- guests

def test_what_a_guest_does(phone, guest):
    for command in ("STORE 1 +FLAGS (x)", "STORE 2 +FLAGS (\\Deleted)", "MOVE 3 INBOX",
                    "CREATE %s/below\"" % guest.box[:-1], "UID COPY 1 %s/below\"" % guest.box[:-1],
                    "DELETE %s/below\"" % guest.box[:-1]):
        guest.okay(command)
        phone.follows()
    append(guest, letter("theirs"))
    guest.select()
    guest.okay("MOVE 1:* " + guest.box)
    phone.follows()


def test_mail_that_comes_from_another_account(server, phone, guest):
    theirs = Phone(server, guest.account)
    for command in ("COPY 1 INBOX", "MOVE 1:2 INBOX"):
        guest.okay(command)
        theirs.follows(everything(theirs.mail) != theirs.had)
    assert len(theirs.had["Email"]) >= 2
    theirs.ends()
    phone.follows()


def test_seen_of_each_reader_and_of_all(phone, guest, c):
    c.select("Box")
    for who, command, has_changed in (
            (guest, "STORE 1 +FLAGS (\\Seen)", False), (c, "STORE 2 +FLAGS (\\Seen)", True),
            (guest, "STORE 2:3 +FLAGS (\\Seen)", False),
            (c, "SETMETADATA Box (%s common)" % SEEN, False),
            (guest, "STORE 3 +FLAGS (\\Seen)", True), (c, "SETMETADATA Box (%s own)" % SEEN, False),
            (guest, "STORE 2:3 -FLAGS (\\Seen)", False), (c, "STORE 3 -FLAGS (\\Seen)", True),
            (c, "COPY 2 INBOX", True), (c, "STORE 2 -FLAGS (\\Seen)", True),
            (c, "FETCH 1 BODY[]", True), (c, "DELETEACL Box " + guest.account.name, False),
            (c, "STORE 3 +FLAGS (\\Seen)", True), (c, "SETMETADATA Box (%s common)" % SEEN, False),
            (c, "DELETE Box", True)):
        who.okay(command)
        phone.follows(has_changed)


@pytest.mark.slow
def test_a_guest_follows_while_seen_and_rights_change(server, phone, guest, c, account, seed):
    chance, name = random.Random(seed), guest.account.name
    theirs = Phone(server, guest.account, account)
    c.select("Box")
    for _ in range(STEPS):
        some = "%d:%d" % tuple(chance.choices(range(1, 5), k=2))
        who, command = chance.choice([
            *((who, "STORE %s %sFLAGS (\\Seen)" % (some, how))
              for who in (c, guest) for how in "+-"),
            (c, "SETMETADATA Box (%s %s)" % (SEEN, chance.choice(("own", "common")))),
            (c, "SETACL Box %s %s" % (name, chance.choice(("lrswite", "lrswite", "lrwite")))),
            (c, "MOVE %s Box" % some), (guest, "MOVE %s %s" % (some, guest.box))])
        who.okay("NOOP")
        who.cmd(command)
        for each in phone, theirs:
            follows_or_loads(each)
    theirs.mail.http.close()


# --- what the server does by itself

@pytest.mark.skipif(not with_hooks(), reason="the days have to pass quickly")
def test_a_rule_empties_a_folder(phone, c):
    c.okay('SETMETADATA Box (/shared/vendor/tidemark/keep "1")')
    wait_until(lambda: phone.mail.mailboxes()["Box"]["totalEmails"] == 0)
    phone.follows()


def test_the_folder_for_deleted_mail(phone, c, admin, account):
    page = "/accounts/%s/keep-deleted" % account.name
    admin.checked("PUT", page, {"days": 14})
    phone.follows(False)
    for command, has_changed in (
            ("STORE 1:* +FLAGS (\\Deleted)", True), ("EXPUNGE", False), ("DELETE Box", True),
            ('SELECT "Deleted mail"', False), ("COPY 1:2 INBOX", True), ("MOVE 1:* INBOX", True),
            ("SELECT INBOX", False), ("STORE 1:* +FLAGS (\\Deleted)", True), ("CLOSE", False)):
        c.okay(command)
        phone.follows(has_changed)
    admin.checked("PUT", page, {"days": 0})
    phone.follows(False)


@pytest.mark.parametrize("way", ["move", "role"])
def test_jmap_cannot_destroy_mail_through_junk(phone, c, admin, account, way):
    admin.checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 14})
    mail = phone.mail
    box = mail.mailboxes()["Box"]["id"]
    emails = mail.find()
    steps = [("Mailbox/set", {box: {"role": "junk"}}),
             ("Email/set", {email: {"mailboxIds": {box: True}} for email in emails})]
    for method, update in steps if way == "move" else reversed(steps):
        assert not mail.call(method, update=update)["notUpdated"]
        phone.follows()
    assert not mail.call("Email/set", destroy=emails)["notDestroyed"]
    phone.follows()
    c.okay('EXAMINE "Deleted mail"')
    found = [c.okay("SEARCH SUBJECT s%d" % n).search() for n in range(6)]
    assert all(found) and sorted(sum(found, [])) == sorted(c.okay("SEARCH ALL").search())


# --- imports

def test_an_import_ends_older_states(phone, server, connect, account, c):
    importer = enter(server, connect, account)
    moved(importer, "Old")
    phone.loads_again()
    for change in (lambda: bring(importer, "Old", [20], 3), lambda: settle(importer, "Old", 30, 60),
                   lambda: importer.okay("SELECT Old"),
                   lambda: importer.okay("UID STORE 9 (IMPORTED 30) FLAGS.SILENT (\\Seen)"),
                   lambda: importer.okay("UID STORE 5 +FLAGS.SILENT (\\Deleted)"),
                   lambda: importer.okay("EXPUNGE"), lambda: c.okay("STORE 1 +FLAGS (x)"),
                   lambda: bring(importer, "Old", [40], 4), lambda: c.okay("DELETE Old")):
        change()
        follows_or_loads(phone)
    c.okay("STORE 1 +FLAGS (y)")
    phone.follows()


def follows_or_loads(phone):
    (name, _, _), = phone.mail.http.call(
        ["Email/changes", {"accountId": phone.mail.id, "sinceState": phone.caches[0].state}],
        using=phone.mail.using)
    if name == "error":
        phone.loads_again()
    else:
        phone.follows(everything(phone.mail) != phone.had)


def test_an_import_into_the_inbox(server, connect, account, c):
    """Its UIDVALIDITY is a part of the state."""
    phone = Phone(server, account)
    moved(enter(server, connect, account))
    phone.loads_again()
    append(c, letter())
    phone.follows()
    phone.ends()


def test_a_mailbox_that_counts_alone(phone, server, connect, account, c):
    """While it is there, each change has its state, but none is told."""
    importer = enter(server, connect, account)
    importer.okay("XIMPORT High (UIDVALIDITY %d)" % OLD)
    assert bring(importer, "High", [1, 2, 3], 2 ** 53).ok
    settle(importer, "High", 4, 2 ** 53)
    for command in ("SELECT High", "STORE 1 +FLAGS (x)", "STORE 1 +FLAGS (\\Seen \\Deleted)",
                    "EXPUNGE", "MOVE 1 Box", "SELECT Box", "STORE 1 +FLAGS (x)", "COPY 1 High"):
        c.okay(command)
        phone.look()
        assert phone.mail.refused("Email/changes",
                                  sinceState=state_of(phone.mail)) == "cannotCalculateChanges"
    assert c.okay("STATUS Box (HIGHESTMODSEQ)").one("STATUS").values[1][1] < 1000
    c.okay("DELETE High")
    phone.loads_again()
    c.okay("STORE 2 +FLAGS (x)")
    phone.follows()


# --- restarts and backups

class Joe:
    name, password = "joe", "secret"


class JmapPlace(Place):
    def __init__(self):
        self.server = serve().start()
        self.vault = self.server.path("backup")
        self.server.admin.add(Joe.name, Joe.password)


@pytest.fixture
def place():
    p = JmapPlace()
    with p.client() as c:
        furnish(c)
    yield p
    assert p.server.stop() == 0
    p.server.remove()


def say(place, *commands):
    with place.client() as c:
        for command in commands:
            c.okay(command)


EMPTY = "SELECT INBOX", "STORE 1:* +FLAGS (\\Deleted)", "CLOSE", "DELETE Box"


def test_a_crash_loses_no_departure(place):
    phone = Phone(place.server, Joe)
    say(place, *EMPTY)
    place.server.kill()
    place.server.start()
    phone.mail.http.close()
    phone.follows()
    phone.ends()


def identity(server):
    with open(os.path.join(server.data, "node")) as f:
        return f.read().splitlines()


@pytest.mark.ci
@pytest.mark.local_bodies("an object store also locks older programs out")
def test_only_jmap_locks_older_programs_out(place):
    """They refuse a fifth line."""
    place.server.kill()
    place.server.start()
    assert identity(place.server)[4:] == ["protocol 6"]
    without = Server().start()
    assert identity(without)[4:] == [] and without.stop() == 0
    without.remove()


@pytest.mark.slow
def test_an_older_program_refuses_the_data(place):
    try:
        older = history.program("235d6ea", "debug")
    except LookupError as e:
        pytest.skip(str(e))
    assert place.server.stop() == 0
    r = subprocess.run([older, "--check-store", place.server.data], stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, text=True)
    assert r.returncode != 0 and "not a valid node identity of this version" in r.stdout
    place.server.start()


@pytest.mark.slow
def test_restores(place):
    phone = Phone(place.server, Joe)
    for commands, restore in ((EMPTY, ["undelete"]), (EMPTY, ["restore", "--into"]),
                              (["SELECT Box", "STORE 1:* +FLAGS (x)"], ["restore", "--flags"]),
                              ([], ["restore"])):
        place.ops("backup")  # undelete may have made one in which the mail is gone
        say(place, *commands)
        phone.follows(bool(commands))
        place.ops(restore[0], "joe", *restore[1:])
        follows_or_loads(phone)
        assert len(phone.had["Email"]) >= 6
    for n in range(5):
        say(place, "SELECT INBOX", "STORE 2 FLAGS (lost%d)" % n)
        phone.follows()
    data = place.server.path("restored")
    place.ops("restore", "--to", data)
    assert place.server.stop() == 0
    os.rename(place.server.data, data + ".before")
    os.rename(data, place.server.data)
    place.server.start()
    phone.mail.http.close()
    for n in range(len(phone.states) + 20):  # the numbers of the lost changes are given again
        say(place, "SELECT INBOX", "STORE 2 FLAGS (n%d)" % n)
        phone.look()
    phone.loads_again()
    phone.ends()
