"""\\Seen in shared mailboxes: each reader's own, or common (RFC 4314 4 and 5.2; 7162)."""
import pytest

from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server
from shared_boxes import People, refused, text

pytestmark = [pytest.mark.tidemark_only, pytest.mark.needs("ACL")]
ENTRY = "/shared/vendor/tidemark/seen"


@pytest.fixture
def people(connect, new_account):
    p = People(connect, new_account)
    p.give("lrswite")
    return p


def choose(c, value, mailbox="Box"):
    return c.cmd('SETMETADATA %s (%s %s)' % (mailbox, ENTRY, value))


def chosen(c, mailbox="Box"):
    found = c.okay("GETMETADATA %s %s" % (mailbox, ENTRY)).all("METADATA")
    return [text(v) for v in found[0].values[1]][1] if found else None


def unseen(c, mailbox):
    return c.okay("STATUS %s (UNSEEN)" % mailbox).one("STATUS").values[1][1]


def flags(r):
    return {uid: {text(f) for f in items["FLAGS"]} - {"\\Recent"}
            for uid, items in r.by_uid().items()}


def test_each_has_an_own_count(people):
    owner, guest = people.owner, people.guest
    owner.okay("SELECT Box")
    guest.okay("SELECT " + people.box)
    owner.okay("STORE 1:2 +FLAGS (\\Seen)")
    assert unseen(owner, "Box") == 1 and unseen(guest, people.box) == 3
    guest.okay("STORE 3 +FLAGS.SILENT (\\Seen \\Flagged)")
    assert unseen(owner, "Box") == 1 and unseen(guest, people.box) == 2
    assert owner.okay("SEARCH UNSEEN").search() == [3]
    assert guest.okay("SEARCH UNSEEN").search() == [1, 2]
    assert owner.okay("SEARCH FLAGGED").search() == [3]
    assert flags(guest.okay("UID FETCH 1:* FLAGS")) == {1: set(), 2: set(),
                                                        3: {"\\Seen", "\\Flagged"}}
    third = people.connect(people.guest_account)
    r = third.okay("SELECT " + people.box)
    assert r.codes()["UNSEEN"][0] == 1
    listed = guest.okay('LIST "" "Other Users/*" RETURN (STATUS (UNSEEN))').all("STATUS")
    assert [x.values[1][1] for x in listed if text(x.values[0]) == people.box.strip('"')] == [2]


def test_what_others_read_changes_nothing(people):
    """No FETCH, no other HIGHESTMODSEQ, and UNCHANGEDSINCE holds (RFC 7162)."""
    owner, guest = people.owner, people.guest
    s = owner.okay("SELECT Box (CONDSTORE)").codes()["HIGHESTMODSEQ"][0]
    guest.okay("SELECT %s (CONDSTORE)" % people.box)
    guest.okay("STORE 1:3 +FLAGS (\\Seen)")
    assert not owner.okay("NOOP").has("FETCH")
    assert owner.okay("STATUS Box (HIGHESTMODSEQ)").one("STATUS").values[1][1] == s
    assert not owner.okay("FETCH 1:* FLAGS (CHANGEDSINCE %d)" % s).has("FETCH")
    assert owner.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % s).code != "MODIFIED"
    r = guest.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (his)" % s)
    assert r.code == "MODIFIED"


def test_ones_own_other_sessions_are_told(people):
    other = people.connect(people.guest_account)
    other.okay("SELECT " + people.box)
    people.guest.okay("SELECT " + people.box)
    tag = other.idle()
    people.guest.okay("STORE 2 +FLAGS (\\Seen)")
    told = other.idle_until(lambda got: any(r.name == "FETCH" for r in got))
    assert b"* 2 FETCH" in told[-1].raw and b"\\Seen" in told[-1].raw
    assert other.idle_done(tag).ok


def test_append_and_copy_set_it_for_who_does_them(people):
    owner, guest = people.owner, people.guest
    assert people.append(guest, people.box, flags="(\\Seen \\Flagged) ").ok
    owner.okay("SELECT Box")
    guest.okay("SELECT " + people.box)
    assert flags(owner.okay("UID FETCH 4 FLAGS")) == {4: {"\\Flagged"}}
    assert flags(guest.okay("UID FETCH 4 FLAGS")) == {4: {"\\Flagged", "\\Seen"}}
    guest.okay("COPY 3:4 " + people.box)
    assert flags(owner.okay("UID FETCH 5:6 FLAGS")) == {5: set(), 6: {"\\Flagged"}}
    assert flags(guest.okay("UID FETCH 5:6 FLAGS")) == {5: set(), 6: {"\\Flagged", "\\Seen"}}
    owner.okay("CREATE Mine")
    owner.okay("STORE 1 +FLAGS (\\Seen)")
    owner.okay("COPY 1:2 Mine")
    owner.okay("SELECT Mine")
    assert flags(owner.okay("UID FETCH 1:2 FLAGS")) == {1: {"\\Seen"}, 2: set()}


def test_who_may_keep_only_his_own_seen(people):
    """RFC 4314 5.2: READ-ONLY, since no shared flag may be changed; 4: with s \\Seen may."""
    people.give("lrs")
    r = people.guest.okay("SELECT " + people.box)
    assert r.code == "READ-ONLY"
    assert [text(f) for f in r.codes()["PERMANENTFLAGS"][0]] == ["\\Seen"]
    people.guest.okay("STORE 1 +FLAGS (\\Seen)")
    people.guest.okay("FETCH 2 BODY[]")
    assert people.guest.okay("SEARCH SEEN").search() == [1, 2]
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    assert people.guest.okay("SEARCH SEEN").search() == [1, 2]
    people.guest.okay("FETCH 3 BODY[]")
    assert people.guest.okay("SEARCH SEEN").search() == [1, 2]


def test_the_owner_chooses(people):
    owner, guest = people.owner, people.guest
    assert chosen(owner) == chosen(guest, people.box) == "own"
    owner.okay("SELECT Box")
    guest.okay("SELECT " + people.box)
    owner.okay("STORE 1 +FLAGS (\\Seen)")
    guest.okay("STORE 2 +FLAGS (\\Seen)")
    assert choose(owner, "common").ok
    assert chosen(owner) == "common"
    for c in owner, guest:  # what the owner had is common
        assert c.okay("SEARCH SEEN").search() == [1]
    guest.okay("STORE 3 +FLAGS (\\Seen)")
    assert owner.okay("SEARCH SEEN").search() == [1, 3]
    assert choose(owner, "own").ok
    guest.okay("STORE 3 -FLAGS (\\Seen)")
    assert guest.okay("SEARCH SEEN").search() == [1]
    assert owner.okay("SEARCH SEEN").search() == [1, 3]


def test_only_who_may_share_it_chooses(people):
    refused(choose(people.guest, "common", people.box))
    people.give("lrswa")
    assert choose(people.guest, "common", people.box).ok
    r = choose(people.owner, "both")
    assert r.no and chosen(people.owner) == "common"


def test_a_resync_is_told_what_changed_for_oneself(people):
    owner, guest = people.owner, people.guest
    r = guest.okay("SELECT %s (CONDSTORE)" % people.box).codes()
    s, validity = r["HIGHESTMODSEQ"][0], r["UIDVALIDITY"][0]
    guest.okay("UNSELECT")
    owner.okay("SELECT Box")
    owner.okay("STORE 1 +FLAGS (\\Seen)")
    owner.okay("STORE 2 +FLAGS (\\Seen \\Flagged)")
    guest.okay("ENABLE QRESYNC")
    r = guest.okay("SELECT %s (QRESYNC (%d %d))" % (people.box, validity, s))
    assert flags(r) == {2: {"\\Flagged"}}


@pytest.fixture
def own_server():
    server = Server(extra="sharing: {seen: common}\n").start()
    for name in "ann", "bob":
        server.admin.add(name, "pw")
    yield server
    server.stop()
    server.remove()


def log_in(server, name, select=None):
    c = Client(server.host, server.ports["imap"])
    c.login(name, "pw")
    if select:
        c.okay("SELECT " + select)
    return c


def test_restarts_and_the_default(own_server):
    """What is shared keeps what it has when sharing.seen changes; nothing is lost by kill -9."""
    ann = log_in(own_server, "ann")
    for box in "Old", "New":
        ann.okay("CREATE " + box)
        for _ in range(3):
            ann.okay("APPEND %s " % box, Lit(simple_mail(), plus=True))
    ann.okay("SETACL Old bob lrs")
    own_server.extra = "sharing: {seen: own}\n"
    own_server.kill()
    own_server.write_config()
    own_server.start()
    ann = log_in(own_server, "ann", "Old")
    ann.okay("SETACL New bob lrs")
    ann.okay("CREATE New/Below")
    assert [chosen(ann, box) for box in ("Old", "New", "New/Below")] == ["common", "own", "own"]
    bob = log_in(own_server, "bob", '"Other Users/ann/Old"')
    bob.okay("STORE 1 +FLAGS (\\Seen)")
    assert ann.okay("SEARCH SEEN").search() == [1]
    bob.okay('SELECT "Other Users/ann/New"')
    bob.okay("STORE 1:2 +FLAGS (\\Seen)")
    ann.okay("SELECT New")
    ann.okay("STORE 3 +FLAGS (\\Seen)")
    own_server.kill()
    own_server.start()
    ann = log_in(own_server, "ann", "New")
    bob = log_in(own_server, "bob", '"Other Users/ann/New"')
    assert ann.okay("SEARCH SEEN").search() == [3] and bob.okay("SEARCH SEEN").search() == [1, 2]
    ann.okay("STORE 1 +FLAGS (\\Deleted)")
    ann.okay("EXPUNGE")
    assert bob.okay("UID SEARCH SEEN").search() == [2]
