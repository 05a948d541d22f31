"""REPLACE (RFC 8508): a draft and its next version change places, in one step."""
import threading

import pytest

from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server
from shared_boxes import People

pytestmark = pytest.mark.needs("REPLACE")


@pytest.fixture
def drafts(c):
    c.okay("CREATE Drafts")
    for i in range(3):
        c.okay("APPEND Drafts (\\Draft) ", Lit(simple_mail(subject="v%d" % i), plus=True))
    c.okay("SELECT Drafts")
    return c


def subjects(c):
    return [f["BODY[HEADER.FIELDS (SUBJECT)]"].split()[1].decode()
            for _, f in c.okay("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]").fetches()]


@pytest.mark.parametrize("command", ["REPLACE 2", "UID REPLACE 2"])
@pytest.mark.parametrize("plus", [False, True])
def test_the_new_one_is_told_before_the_old_one_goes(drafts, command, plus):
    mail = Lit(simple_mail(subject="new"), plus=plus)
    r = drafts.okay(command + " Drafts (\\Seen \\Draft) ", mail)
    names = [u.name for u in r.untagged]
    assert names.index("OK") < names.index("EXPUNGE"), r
    assert r.codes()["APPENDUID"][-1] == 4, r
    assert r.expunged() == [2]
    assert subjects(drafts) == ["v0", "v2", "new"]


def test_into_another_mailbox(drafts):
    """From Drafts to Sent, after a mail was sent."""
    drafts.okay("CREATE Sent")
    drafts.okay("REPLACE 1 Sent ", Lit(simple_mail(subject="sent"), plus=True))
    assert subjects(drafts) == ["v1", "v2"]
    drafts.okay("SELECT Sent")
    assert subjects(drafts) == ["sent"]


def test_with_qresync_it_vanishes(drafts):
    drafts.okay("ENABLE QRESYNC")
    r = drafts.okay("UID REPLACE 1 Drafts ", Lit(simple_mail(), plus=True))
    assert r.vanished() == [1] and r.code == "HIGHESTMODSEQ"


def test_put_together_of_the_old_one(drafts):
    """RFC 8508 4.2."""
    old = drafts.okay("UID FETCH 3 BODY.PEEK[]").fetches()[0][1]["BODY[]"]
    drafts.okay("UID REPLACE 3 Drafts CATENATE (TEXT ", Lit(b"To: x@y.example\r\n", plus=True),
                ' URL "/Drafts/;UID=3")')
    new = drafts.okay("UID FETCH 4 BODY.PEEK[]").fetches()[0][1]["BODY[]"]
    assert new == b"To: x@y.example\r\n" + old


def test_only_what_is_more_needs_room(drafts, admin, account):
    """3.4: the quota counts as if the old one were gone."""
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"messages": 3})
    mail = Lit(simple_mail(subject="new"), plus=True)
    assert drafts.cmd("APPEND Drafts ", mail).code == "OVERQUOTA"
    drafts.okay("REPLACE 1 Drafts ", mail)


def test_refusals_change_nothing(drafts, connect, account):
    mail = Lit(simple_mail(subject="new"), plus=True)
    assert drafts.cmd("REPLACE 9 Drafts ", mail).bad
    assert drafts.cmd("REPLACE 0 Drafts ", mail).bad
    assert drafts.cmd("UID REPLACE 9 Drafts ", mail).no
    assert drafts.cmd("REPLACE 1 Nowhere ", mail).code == "TRYCREATE"
    assert drafts.cmd("REPLACE 1 Drafts ", mail, " ", mail).bad
    assert subjects(drafts) == ["v0", "v1", "v2"]
    drafts.okay("EXAMINE Drafts")
    assert drafts.cmd("REPLACE 1 Drafts ", mail).code == "READ-ONLY"
    other = connect(account)
    assert other.cmd("REPLACE 1 Drafts ", mail).bad
    drafts.okay("SELECT Drafts")
    assert subjects(drafts) == ["v0", "v1", "v2"]


def test_of_two_programs_one_replaces_it(drafts, connect, account):
    """What is gone cannot be replaced: no second version appears."""
    clients = [drafts] + [connect(account, select="Drafts") for _ in range(4)]
    answers = []

    def replace(c, n):
        answers.append(c.cmd("UID REPLACE 2 Drafts ",
                             Lit(simple_mail(subject="by%d" % n), plus=True)).ok)
    threads = [threading.Thread(target=replace, args=(c, n)) for n, c in enumerate(clients)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert sorted(answers) == [False] * 4 + [True]
    drafts.okay("NOOP")
    assert len(subjects(drafts)) == 3


def test_rights_and_other_accounts(connect, new_account, server):
    """4.1: t and e where the old one is, i where the new one comes."""
    people = People(connect, new_account)
    guest = people.guest
    mail = Lit(simple_mail(subject="new"), plus=True)
    people.give("lrswi")
    guest.okay("SELECT " + people.box)
    count = len(guest.okay("UID SEARCH ALL").search())
    assert guest.cmd("REPLACE 1 %s " % people.box, mail).code == "NOPERM"
    people.give("lrswite")
    guest.okay("REPLACE 1 %s " % people.box, mail)
    guest.okay("REPLACE 1 INBOX ", mail)
    assert len(guest.okay("UID SEARCH ALL").search()) == count - 1
    guest.okay("SELECT INBOX")
    assert subjects(guest) == ["new"]


def test_it_survives_a_kill():
    """Both or none, also when the node dies right behind the answer."""
    server = Server().start()
    try:
        server.admin.add("ann", "pw")
        c = Client(server.host, server.ports["imap"])
        c.login("ann", "pw")
        c.okay("APPEND INBOX ", Lit(simple_mail(subject="old"), plus=True))
        c.select()
        c.okay("REPLACE 1 INBOX ", Lit(simple_mail(subject="new"), plus=True))
        server.kill()
        server.start()
        with Client(server.host, server.ports["imap"]) as c:
            c.login("ann", "pw")
            c.select()
            assert subjects(c) == ["new"]
        assert server.stop() == 0
    finally:
        if server.running():
            server.stop()
        server.remove()
