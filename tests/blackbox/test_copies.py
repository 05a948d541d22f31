"""COPY and MOVE between accounts (RFC 3501 6.4.7, 4314 4, 4315, 6851, 8474, 8514, 9208)."""
import threading

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from shared_boxes import People, refused

pytestmark = pytest.mark.needs("ACL")
FACTS = "UID FETCH %s (FLAGS INTERNALDATE EMAILID THREADID SAVEDATE RFC822.SIZE BODY.PEEK[])"


@pytest.fixture
def people(connect, new_account, server):
    """The guest has an INBOX of his own, and may do with Box whatever a test gives him."""
    p = People(connect, new_account)
    yield p
    server.admin.delete(p.owner_account.name)


def facts(c, uid="*"):
    r = c.okay(FACTS % uid)
    return {k: v for f in r.by_uid().values() for k, v in f.items()}


def test_copy_into_ones_own_account(people):
    """Date, EMAILID, THREADID, text, flags and keywords are kept; COPYUID is right."""
    people.give("lrswite")
    people.owner.okay("SELECT Box")
    people.owner.okay("STORE 2 FLAGS (\\Flagged \\Answered Tick $Forwarded)")
    guest = people.guest
    people.append(guest, "INBOX", "own")
    guest.okay("SELECT " + people.box)
    before = facts(guest, 2)
    r = guest.okay("UID COPY 2 INBOX")
    assert r.code == "COPYUID" and r.code_args[1:] == [2, 2], r
    validity = int(r.code_args[0])
    assert guest.okay("SELECT INBOX").codes()["UIDVALIDITY"] == [validity]
    after = facts(guest, 2)
    for name in ("INTERNALDATE", "EMAILID", "THREADID", "RFC822.SIZE", "BODY[]"):
        assert after[name] == before[name], name
    assert {str(f).lower() for f in after["FLAGS"]} >= {"\\flagged", "\\answered", "tick",
                                                        "$forwarded"}
    people.owner.okay("SELECT Box")
    assert len(people.owner.okay("UID SEARCH ALL").search()) == 3


def test_many_at_once_keep_their_order(people):
    people.give("lrswite")
    for i in range(20):
        people.append(people.owner, "Box", "more %d" % i, "(k%d) " % (i % 3))
    people.guest.okay("SELECT " + people.box)
    r = people.guest.okay("COPY 1:23 INBOX")
    assert r.code_args[1:] == ["1:23", "1:23"]
    there = people.guest.okay("UID FETCH 1:* (EMAILID FLAGS)").by_uid()
    people.guest.okay("SELECT INBOX")
    here = people.guest.okay("UID FETCH 1:* (EMAILID FLAGS)").by_uid()
    assert [x["EMAILID"] for x in here.values()] == [x["EMAILID"] for x in there.values()]
    for uid in range(1, 24):
        assert ({str(f) for f in here[uid]["FLAGS"]} - {"\\Recent"} ==
                {str(f) for f in there[uid]["FLAGS"]} - {"\\Recent"})


def test_a_large_message_goes_in_chunks(people):
    people.give("lrswite")
    mail = simple_mail(subject="large") + b"0123456789abcdef" * 20000
    people.owner.okay("APPEND Box ", Lit(mail, plus=True))
    people.guest.okay("SELECT " + people.box)
    people.guest.okay("MOVE 4 INBOX")
    people.guest.okay("SELECT INBOX")
    assert facts(people.guest)["BODY[]"] == mail


def test_move_takes_it_away(people):
    """The untagged COPYUID comes before the expunge (6851 4.3); other sessions hear of both."""
    people.give("lrte")
    people.owner.okay("SELECT Box")
    idle = people.owner.idle()
    people.guest.okay("SELECT " + people.box)
    r = people.guest.okay("MOVE 1:2 INBOX")
    kinds = ["COPYUID" if u.code == "COPYUID" else u.name for u in r.untagged]
    assert kinds.index("COPYUID") < kinds.index("EXPUNGE")
    assert r.codes()["COPYUID"][1:] == ["1:2", "1:2"] and sorted(r.expunged()) == [1, 2]
    people.owner.idle_until(lambda got: sum(x.name == "EXPUNGE" for x in got) == 2)
    people.owner.idle_done(idle)
    assert people.owner.okay("UID SEARCH ALL").search() == [3]
    assert people.guest.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1][1] == 2


def test_move_to_somebody_elses_mailbox_and_back(people):
    people.give("lrswite")
    people.append(people.guest, "INBOX", "mine")
    people.guest.okay("SELECT INBOX")
    email = facts(people.guest)["EMAILID"]
    people.guest.okay("MOVE 1 " + people.box)
    people.guest.okay("SELECT " + people.box)
    assert facts(people.guest)["EMAILID"] == email
    people.guest.okay("UID MOVE 4 INBOX")
    people.guest.okay("SELECT INBOX")
    assert facts(people.guest)["EMAILID"] == email


def test_rights_at_the_source_and_at_the_target(people):
    """MOVE needs t and e at the source, i at the target (RFC 4314 4, 6851 4.2)."""
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    people.guest.okay("COPY 1 INBOX")
    refused(people.guest.cmd("MOVE 1 INBOX"), "READ-ONLY")
    for rights in ("lrt", "lre", "lrsw"):
        people.give(rights)
        people.guest.okay("SELECT " + people.box)
        refused(people.guest.cmd("MOVE 1 INBOX"))
    people.guest.okay("SELECT INBOX")
    refused(people.guest.cmd("COPY 1 " + people.box))
    refused(people.guest.cmd("MOVE 1 " + people.box))
    people.give("")
    refused(people.guest.cmd("COPY 1 " + people.box), "TRYCREATE")
    assert people.guest.okay("UID SEARCH ALL").search() == [1]


@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_a_refused_copy_sends_nothing_ahead(people, server, command):
    """Else whoever may not insert could fill the owner's disk. Nor is told who exists."""
    size = 4 * 1024 * 1024
    guest = people.guest
    mail = simple_mail() + b"0123456789abcde\n" * (size // 16)
    guest.okay("APPEND INBOX ", Lit(mail, plus=True))
    guest.okay("SELECT INBOX")
    before = server.admin.metrics()["tidemark_log_bytes_total"]
    for target in (people.box, people.name_of("Nowhere"), '"Other Users/nobody-there/Box"'):
        refused(guest.cmd("%s 1 %s" % (command, target)), "TRYCREATE")
    people.give("lrswte")
    refused(guest.cmd("%s 1 %s" % (command, people.box)))
    people.give("lrswite")
    people.append(guest, "INBOX", "small")
    path = "/accounts/%s/quota" % people.owner_account.name
    for limits in ({"messages": 3}, {"messages": 4, "storage": 2 * size},
                   {"messages": 9, "storage": size // 2}):  # the last two have room for one mail
        server.admin.checked("PUT", path, limits)
        refused(guest.cmd("%s 1:2 %s" % (command, people.box)), "OVERQUOTA")
    assert server.admin.metrics()["tidemark_log_bytes_total"] < before + size // 4


def test_flags_that_may_not_be_set_are_left_out(people):
    people.owner.okay("SETMETADATA Box (/shared/vendor/tidemark/seen common)")
    people.append(people.guest, "INBOX", "f", "(\\Seen \\Deleted \\Flagged mine) ")
    people.guest.okay("SELECT INBOX")
    for n, (rights, want) in enumerate((("lri", set()), ("lris", {"\\Seen"}),
                                        ("lrit", {"\\Deleted"}),
                                        ("lriw", {"\\Flagged", "mine"}))):
        people.give(rights)
        people.guest.okay("COPY 1 " + people.box)
        people.owner.okay("SELECT Box")
        flags = people.owner.okay("UID FETCH %d (FLAGS)" % (4 + n)).by_uid()[4 + n]["FLAGS"]
        assert {str(f) for f in flags} - {"\\Recent"} == want, rights


@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_ones_own_seen_goes_along(people, command):
    """Where each reader has his own \\Seen it is that of who copies, at both sides."""
    people.give("lrswite")
    people.owner.okay("SETMETADATA Box (/shared/vendor/tidemark/seen own)")
    people.append(people.guest, "INBOX", "read", "(\\Seen) ")
    people.guest.okay("SELECT INBOX")
    people.guest.okay("%s 1 %s" % (command, people.box))
    people.guest.okay("SELECT " + people.box)
    people.guest.okay("STORE 1 +FLAGS (\\Seen)")
    assert people.guest.okay("UID SEARCH SEEN").search() == [1, 4]
    people.owner.okay("SELECT Box")
    assert people.owner.okay("UID SEARCH SEEN").search() == []
    people.guest.okay("CREATE new")
    people.guest.okay("%s 1:2 new" % command)
    people.guest.okay("SELECT new")
    assert people.guest.okay("UID SEARCH SEEN").search() == [1]


def test_what_does_not_exist(people):
    """UIDs that do not exist are ignored; without a match there is no COPYUID (RFC 4315 3)."""
    people.give("lrswite")
    people.guest.okay("SELECT " + people.box)
    assert people.guest.okay("UID COPY 2:9 INBOX").code_args[1:] == ["2:3", "1:2"]
    assert people.guest.okay("UID COPY 50:60 INBOX").code != "COPYUID"
    assert "COPYUID" not in people.guest.okay("UID MOVE 50:60 INBOX").codes()
    refused(people.guest.cmd("COPY 1 Nowhere"), "TRYCREATE")
    refused(people.guest.cmd("MOVE 1 Nowhere"), "TRYCREATE")
    assert people.guest.okay("UID SEARCH ALL").search() == [1, 2, 3]


def test_a_refused_move_leaves_everything_as_it_was(people, server):
    """Over quota; afterwards the messages can be changed, and moved."""
    people.give("lrswite")
    admin, guest = server.admin, people.guest
    path = "/accounts/%s/quota" % people.guest_account.name
    assert admin.request("PUT", path, {"messages": 2})[0] in (200, 204)
    guest.okay("SELECT " + people.box)
    refused(guest.cmd("MOVE 1:3 INBOX"), "OVERQUOTA")
    refused(guest.cmd("COPY 1:3 INBOX"), "OVERQUOTA")
    assert guest.okay("UID SEARCH ALL").search() == [1, 2, 3]
    assert guest.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1][1] == 0
    guest.okay("STORE 1:3 +FLAGS (still)")
    guest.okay("MOVE 1:2 INBOX")
    refused(guest.cmd("MOVE 1 INBOX"), "OVERQUOTA")
    people.owner.okay("SELECT Box")
    people.owner.okay("STORE 1 +FLAGS (\\Deleted)")
    people.owner.okay("EXPUNGE")


def test_usage_is_exact_on_both_sides(people):
    people.give("lrswite")
    size = people.owner.okay("STATUS Box (SIZE)").one("STATUS").values[1][1]
    people.guest.okay("SELECT " + people.box)
    people.guest.okay("MOVE 1:* INBOX")
    assert people.guest.okay("STATUS INBOX (SIZE)").one("STATUS").values[1][1] == size
    assert people.owner.okay("STATUS Box (MESSAGES SIZE)").one("STATUS").values[1] == [
        "MESSAGES", 0, "SIZE", 0]


def test_of_two_who_move_the_same_mail_one_gets_it(people, connect, new_account):
    rounds, movers = 8, []
    for i in range(rounds):
        people.append(people.owner, "Box", "race %d" % i)
    for _ in range(2):
        account = new_account()
        people.give("lrte", who=account.name)
        movers.append(connect(account))
    for c in movers:
        c.okay("SELECT " + people.box)
    have = people.owner.okay("STATUS Box (MESSAGES)").one("STATUS").values[1][1]
    assert have == 3 + rounds
    got = [[], []]

    def run(i):
        for uid in range(1, have + 1):
            r = movers[i].cmd("UID MOVE %d INBOX" % uid)
            assert r.ok, r
            if "COPYUID" in r.codes():
                got[i].append(uid)

    threads = [threading.Thread(target=run, args=(i,)) for i in range(2)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert sorted(got[0] + got[1]) == list(range(1, have + 1))
    for i in range(2):
        status = movers[i].okay("STATUS INBOX (MESSAGES)").one("STATUS")
        assert status.values[1][1] == len(got[i])


@pytest.mark.slow
def test_too_many_messages(people):
    """All or nothing, up to the same limit as within an account (RFC 9738)."""
    people.give("lrswite")
    c = people.owner
    c.okay("SELECT Box")
    have = 3
    while have <= 100000:
        more = min(have, 100001 - have)
        if more == 0:
            break
        c.okay("COPY 1:%d Box" % more)
        have += more
    people.guest.okay("SELECT " + people.box)
    for command in ("COPY", "MOVE"):
        r = people.guest.cmd(command + " 1:* INBOX")
        refused(r, "MESSAGELIMIT")
    people.guest.timeout = 600
    r = people.guest.okay("MOVE 2:20001 INBOX")
    assert r.codes()["COPYUID"][1:] == ["2:20001", "1:20000"]
    assert people.guest.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1][1] == 20000


def test_rename_between_accounts_is_refused(people):
    people.give("lrswitexk")
    refused(people.guest.cmd("RENAME %s mine" % people.box), "CANNOT")
