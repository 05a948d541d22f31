"""GETMETADATA and SETMETADATA (RFC 5464), special uses by them (RFC 6154 4), LIST with annotations
(RFC 9590)."""
import time

import pytest

from lib.imapc import Lit
from lib.server import Server
from metadata_entries import get, pairs, text
from shared_boxes import People

pytestmark = pytest.mark.tidemark_only

VALUE_MAX = 64 * 1024
ENTRIES_MAX = 200
ACCOUNT_MAX = 1024 * 1024


def put(c, mailbox, entries):
    return c.okay('SETMETADATA "%s" (%s)' % (mailbox, entries))


def news(r):
    """Unsolicited responses: (mailbox, entry) of each."""
    return {(text(x.values[0]), text(e)) for x in r.all("METADATA") for e in x.values[1:]}


def code(r):
    return r.status, r.code, r.code_args


# ---- values ----

def test_entries_are_set_replaced_and_removed(c):
    c.okay("CREATE Work")
    assert get(c, "Work", "/private/comment") == {"/private/comment": None}
    put(c, "Work", '/private/comment "My new comment" /shared/comment "For you!"')
    assert get(c, "Work", "(/shared/comment /private/comment)") == {
        "/private/comment": "My new comment", "/shared/comment": "For you!"}
    assert get(c, "INBOX", "/shared/comment") == {"/shared/comment": None}
    put(c, "Work", '/private/comment NIL /shared/comment ""')
    assert get(c, "Work", "(/shared/comment /private/comment)") == {
        "/private/comment": None, "/shared/comment": ""}


def test_names_are_compared_without_case(c):
    put(c, "INBOX", '/Private/Comment "x"')
    assert get(c, "INBOX", "/private/comment") == {"/private/comment": "x"}
    assert get(c, "INBOX", "/PRIVATE/comment") == {"/PRIVATE/comment": "x"}


@pytest.mark.parametrize("value", [b"two\r\nlines", "ä".encode(), b'a "quoted" \\ one', b"",
                                   b"x" * VALUE_MAX])
def test_values_of_all_sorts(c, value):
    c.okay("SETMETADATA INBOX (/private/comment ", Lit(value), ")")
    c.okay("SETMETADATA INBOX (/shared/comment ", Lit(value, plus=True), ")")
    r = c.okay("GETMETADATA INBOX (/private/comment /shared/comment)").one("METADATA")
    assert r.values[1][1] == r.values[1][3] == value


def test_a_literal8_may_have_nul(c):
    c.okay("SETMETADATA INBOX (/private/comment ~", Lit(b"a\0b"), ")")
    r = c.okay("GETMETADATA INBOX /private/comment").one("METADATA")
    assert r.values[1][1] == b"a\0b" and b"~{3}\r\n" in r.raw
    assert c.cmd("SETMETADATA INBOX (/private/comment ", Lit(b"a\0b"), ")").bad


@pytest.mark.parametrize("entry", [
    "/private", "/shared/", "/comment", "comment", "/private//x", "/private/x/", '"/private/*"',
    '"/shared/a%"', '"/private/\xe4"'.encode("latin-1"), "/shared/vendor/x", "/privately/x",
    "/private/" + 250 * "x"])
def test_invalid_names_are_bad(c, entry):
    assert c.cmd("SETMETADATA INBOX (", entry, ' "x")').bad
    if entry not in ("/private", "/shared/vendor/x"):
        assert c.cmd("GETMETADATA INBOX ", entry).bad


@pytest.mark.parametrize("line", [
    "GETMETADATA INBOX", "GETMETADATA INBOX ()", "GETMETADATA (DEPTH 2) INBOX /private/x",
    "GETMETADATA (WIDTH 2) INBOX /private/x", "GETMETADATA (MAXSIZE x) INBOX /private/x",
    "SETMETADATA INBOX", "SETMETADATA INBOX ()", "SETMETADATA INBOX (/private/x)",
    "SETMETADATA INBOX /private/x NIL", 'LIST "" * RETURN (METADATA)'])
def test_bad_syntax(c, line):
    assert c.cmd(line).bad


def test_mailboxes_that_do_not_exist(c):
    c.okay("CREATE a/b")
    for mailbox in ("nope", "a"):
        assert c.cmd("GETMETADATA %s /shared/comment" % mailbox).code == "NONEXISTENT"
        assert c.cmd('SETMETADATA %s (/shared/comment "x")' % mailbox).code == "NONEXISTENT"


# ---- options ----

TREE = {"/private/f": "top", "/private/f/a": "1", "/private/f/a/b": "22", "/private/ff": "no"}


def below(depth):
    return {k: v for k, v in TREE.items()
            if k == "/private/f" or (k.startswith("/private/f/") and k.count("/") - 2 <= depth)}


@pytest.mark.parametrize("depth,levels", [("0", 0), ("1", 1), ("infinity", 9)])
def test_depth(c, depth, levels):
    put(c, "INBOX", " ".join('%s "%s"' % kv for kv in TREE.items()))
    assert get(c, "INBOX", "/private/f", "(DEPTH %s) " % depth) == below(levels)
    r = c.okay('GETMETADATA (DEPTH %s) "INBOX" (/private/f)' % depth)
    assert pairs(r.one("METADATA")) == below(levels)


def test_depth_of_what_does_not_exist_itself(c):
    put(c, "INBOX", '/private/f/a "1"')
    assert get(c, "INBOX", "/private/f", "(DEPTH 1) ") == {"/private/f/a": "1"}
    assert get(c, "INBOX", "/private", "(DEPTH infinity) ") == {"/private/f/a": "1"}
    assert get(c, "INBOX", "/private/none", "(DEPTH 1) ") == {"/private/none": None}


def test_an_entry_is_said_once(c):
    put(c, "INBOX", '/private/f/a "1"')
    r = c.okay("GETMETADATA (DEPTH 1) INBOX (/private/f /private/f/a /private/f)")
    assert r.one("METADATA").values[1] == ["/private/f/a", b"1"]


def test_maxsize(c):
    put(c, "INBOX", '/private/a "12345" /private/b "1234567" /shared/comment "1234"')
    r = c.okay("GETMETADATA INBOX (MAXSIZE 4) (/private/a /private/b /shared/comment)")
    assert pairs(r.one("METADATA")) == {"/shared/comment": "1234"}
    assert code(r) == ("OK", "METADATA", ["LONGENTRIES", 7])
    r = c.okay("GETMETADATA (MAXSIZE 7 DEPTH infinity) INBOX /private")
    assert pairs(r.one("METADATA")) == {"/private/a": "12345", "/private/b": "1234567"}
    assert r.code is None
    assert not c.okay("GETMETADATA (MAXSIZE 1) INBOX /private/a").has("METADATA")


# ---- bounds ----

def test_too_large_a_value(c):
    for plus in (False, True):
        r = c.cmd("SETMETADATA INBOX (/private/comment ", Lit(b"x" * (VALUE_MAX + 1), plus), ")")
        assert code(r) == ("NO", "METADATA", ["MAXSIZE", VALUE_MAX])
    c.okay("NOOP")


def test_too_many_entries_and_nothing_is_done(c):
    names = ["/private/n%d" % i for i in range(ENTRIES_MAX)]
    put(c, "INBOX", " ".join('%s "x"' % n for n in names[:-1]))
    r = c.cmd('SETMETADATA INBOX (%s "y" /private/m1 "x" /private/m2 "x")' % names[0])
    assert code(r) == ("NO", "METADATA", ["TOOMANY"])
    assert get(c, "INBOX", "(%s /private/m1)" % names[0]) == {names[0]: "x", "/private/m1": None}
    put(c, "INBOX", '%s NIL /private/m1 "x" /private/m2 "x"' % names[0])
    assert c.cmd('SETMETADATA INBOX (/private/m3 "x")').no
    put(c, "INBOX", '/private/m1 "changed"')


def test_all_of_an_account_together_are_bounded(c):
    big = Lit(b"x" * VALUE_MAX, plus=True)
    for i in range(ACCOUNT_MAX // VALUE_MAX - 1):
        c.okay("SETMETADATA INBOX (/private/n%d " % i, big, ")")
    c.okay("CREATE other")
    r = c.cmd("SETMETADATA other (/private/last ", big, ")")
    assert code(r) == ("NO", "METADATA", ["TOOMANY"])
    put(c, "INBOX", "/private/n0 NIL")
    c.okay("SETMETADATA other (/private/last ", big, ")")


# ---- what becomes of them ----

def test_rename_and_delete(c):
    c.okay("CREATE a/b")
    put(c, "a/b", '/shared/comment "b"')
    c.okay("RENAME a x")
    assert get(c, "x/b", "/shared/comment") == {"/shared/comment": "b"}
    c.okay("DELETE x/b")
    c.okay("CREATE x/b")
    assert get(c, "x/b", "/shared/comment") == {"/shared/comment": None}


def test_rename_of_inbox_copies_them(c):
    """5464 4.1"""
    put(c, "INBOX", '/shared/comment "s" /private/comment "p"')
    c.okay("RENAME INBOX old")
    for mailbox in ("INBOX", "old"):
        assert get(c, mailbox, "(/shared/comment /private/comment)") == {
            "/shared/comment": "s", "/private/comment": "p"}


# ---- the server ----

def test_server_entries(c, connect, new_account):
    """The account's own are private; what is shared is the operator's."""
    put(c, "", '/private/vendor/x/y "mine"')
    other = connect(new_account())
    assert get(c, "", "/private/vendor/x/y") == {"/private/vendor/x/y": "mine"}
    assert get(other, "", "/private/vendor/x/y") == {"/private/vendor/x/y": None}
    for entry in ("/shared/admin", "/shared/comment"):
        assert c.cmd('SETMETADATA "" (%s "x")' % entry).code == "CANNOT"
        assert get(c, "", entry) == {entry: None}


def test_what_the_operator_says_and_a_restart():
    server = Server(extra="about: {admin: mailto:root@x.test, comment: Ours}\n")
    try:
        server.start()
        check_restart(server)
        assert server.stop() == 0
    finally:
        server.remove()


def check_restart(server):
    from lib.imapc import Client
    server.admin.add("u", "p")
    c = Client(server.host, server.ports["imap"])
    c.login("u", "p")
    assert get(c, "", "(/shared/admin /shared/comment)") == {
        "/shared/admin": "mailto:root@x.test", "/shared/comment": "Ours"}
    c.okay("CREATE gone")
    for mailbox in ("", "INBOX", "gone"):
        put(c, mailbox, '/private/a "%s" /private/b "x"' % mailbox)
    put(c, "INBOX", "/private/b NIL")
    c.okay("DELETE gone")
    server.kill()
    server.start()
    c = Client(server.host, server.ports["imap"])
    c.login("u", "p")
    assert get(c, "", "/private", "(DEPTH 1) ") == {"/private/a": "", "/private/b": "x"}
    assert get(c, "INBOX", "/private", "(DEPTH 1) ") == {"/private/a": "INBOX"}


def test_until_all_nodes_know_it():
    """A node of a cluster that is not finalized: nothing is offered, and the answer says why."""
    from lib.imapc import Client
    server = Server(env={"TIDEMARK_PROTOCOL": "1"})
    try:
        server.start()
        server.admin.add("u", "p")
        c = Client(server.host, server.ports["imap"])
        c.login("u", "p")
        assert not {"METADATA", "LIST-METADATA"} & set(c.capabilities())
        assert c.okay("ENABLE METADATA").one("ENABLED").values == []
        for line in ("GETMETADATA INBOX /shared/comment", "SETMETADATA INBOX (/shared/comment NIL)",
                     'LIST "" * RETURN (METADATA (/shared/comment))'):
            r = c.cmd(line)
            assert r.code == "CANNOT" and "finalize" in r.text
        assert server.stop() == 0
    finally:
        server.remove()


# ---- special uses ----

def uses(c):
    return {text(x.values[2]): [a for a in x.values[0] if a in ("\\Sent", "\\Drafts", "\\Trash")]
            for x in c.okay('LIST (SPECIAL-USE) "" *').all("LIST")}


def test_special_use(c):
    c.okay("CREATE d (USE (\\Drafts))")
    c.okay("CREATE e")
    assert get(c, "d", "/private/specialuse") == {"/private/specialuse": "\\Drafts"}
    assert get(c, "e", "/private/specialuse") == {"/private/specialuse": None}
    assert c.cmd('SETMETADATA e (/private/specialuse "\\\\Drafts")').code == "USEATTR"
    assert c.cmd('SETMETADATA e (/private/a "x" /private/specialuse "\\\\Odd")').code == "USEATTR"
    assert get(c, "e", "/private/a") == {"/private/a": None}
    put(c, "d", "/private/specialuse NIL")
    put(c, "e", '/private/specialuse "\\\\Drafts \\\\Sent" /private/a "x"')
    assert uses(c) == {"e": ["\\Drafts", "\\Sent"]}
    assert get(c, "e", "/private", "(DEPTH 1) ") == {
        "/private/specialuse": "\\Drafts \\Sent", "/private/a": "x"}


# ---- LIST ----

def test_list(c):
    c.okay("CREATE a/b")
    put(c, "a/b", '/shared/comment "long" /private/comment "p"')
    r = c.okay('LIST "" * RETURN (METADATA (/shared/comment) SPECIAL-USE)')
    assert [text(x.values[2]) for x in r.all("LIST")] == ["INBOX", "a", "a/b"]
    assert {text(x.values[0]): pairs(x) for x in r.all("METADATA")} == {
        "INBOX": {"/shared/comment": None}, "a/b": {"/shared/comment": "long"}}
    r = c.okay('LIST "" a/b RETURN (METADATA (DEPTH 1 MAXSIZE 2) (/shared /private))')
    assert pairs(r.one("METADATA")) == {"/private/comment": "p"}
    assert code(r) == ("OK", "METADATA", ["LONGENTRIES", 4])


def test_list_of_subscriptions(c):
    """9590 4: a level that is shown for what is below it has no METADATA."""
    c.okay("CREATE a")
    c.okay("CREATE a/b")
    c.okay("SUBSCRIBE a/b")
    r = c.okay('LIST (SUBSCRIBED RECURSIVEMATCH) "" % RETURN (METADATA (/shared/comment))')
    assert [text(x.values[2]) for x in r.all("LIST")] == ["a"]
    assert not r.has("METADATA")


def test_list_does_not_say_without_end_what_is_not_there(c):
    for i in range(180):
        c.send("CREATE m%d" % i)
    c.okay("NOOP")
    asked = " ".join("/private/" + 230 * "x" + str(i) for i in range(ENTRIES_MAX))
    assert c.cmd('LIST "" * RETURN (METADATA (%s))' % asked).code == "LIMIT"


# ---- what others change ----

def test_changes_of_others_are_told(pair):
    a, b = pair()
    a.okay("CREATE box")
    put(a, "box", '/shared/comment "1" /private/x "1"')
    assert b.okay("ENABLE METADATA").one("ENABLED").values == ["METADATA"]
    assert not news(b.okay("NOOP"))
    put(a, "box", '/shared/comment "2" /private/x NIL')
    put(a, "", '/private/y "1"')
    assert news(b.okay("NOOP")) == {("box", "/shared/comment"), ("box", "/private/x"),
                                    ("", "/private/y")}
    assert not news(b.okay("NOOP"))
    assert not news(a.okay("NOOP"))  # not enabled there


def test_ones_own_changes_are_not_told(pair):
    a, b = pair()
    b.okay("ENABLE METADATA")
    put(a, "INBOX", '/shared/comment "1"')
    assert news(put(b, "INBOX", '/private/x "1" /private/specialuse "\\\\Sent"')) == {
        ("INBOX", "/shared/comment")}
    assert not news(put(b, "INBOX", "/private/x NIL /private/specialuse NIL"))
    assert not news(b.okay("NOOP"))


def test_special_uses_renames_and_deletes(pair):
    a, b = pair()
    a.okay("CREATE old")
    a.okay("CREATE gone")
    put(a, "gone", '/private/x "1"')
    b.okay("ENABLE METADATA")
    put(a, "old", '/private/specialuse "\\\\Sent"')
    a.okay("RENAME old new")
    a.okay("DELETE gone")
    assert news(b.okay("NOOP")) == {("new", "/private/specialuse")}


@pytest.mark.parametrize("selected", [True, False])
def test_idle_hears_it_at_once(pair, selected):
    a, b = pair()
    b.okay("ENABLE METADATA")
    if not selected:
        b.okay("UNSELECT")
    tag = b.idle()
    for value in ("1", "2"):
        put(a, "INBOX", '/shared/comment "%s"' % value)
        got = b.idle_until(lambda got: any(r.name == "METADATA" for r in got))
        assert [text(v) for r in got if r.name == "METADATA" for v in r.values] == [
            "INBOX", "/shared/comment"]
    assert b.idle_done(tag).ok


# ---- ... in others' mailboxes ----

@pytest.fixture
def people(connect, new_account, server):
    p = People(connect, new_account)
    p.give("lr")
    p.guest.okay("ENABLE METADATA")
    yield p
    server.admin.delete(p.owner_account.name)


def heard(c):
    """The next news, when somebody else's leader has given a hint."""
    end = time.monotonic() + 30
    while time.monotonic() < end:
        found = news(c.okay("NOOP"))
        if found:
            return found
    raise AssertionError("nothing is told")


def in_idle(people, act):
    """What the guest hears of it, as (name, entries)."""
    tag = people.guest.idle()
    act()
    got = people.guest.idle_until(lambda got: any(r.name == "METADATA" for r in got))
    assert people.guest.idle_done(tag).ok
    return [[text(v) for v in r.values] for r in got if r.name == "METADATA"]


def test_changes_in_others_mailboxes_are_told(people):
    box, owner, guest = people.box.strip('"'), people.owner, people.guest
    owner.okay("CREATE Secret")
    put(owner, "Secret", '/shared/x "not this"')
    put(owner, "Box", '/private/x "nor this" /shared/x "1"')
    assert heard(guest) == {(box, "/shared/x")}
    assert in_idle(people, lambda: put(owner, "Box", "/shared/x NIL")) == [[box, "/shared/x"]]
    people.give("lrw")
    put(guest, box, '/shared/mine "1"')
    put(owner, "Box", '/shared/x "2"')
    assert heard(guest) == {(box, "/shared/x")}  # one's own is no news


def test_who_shares_later_is_heard_of_too(people, new_account):
    another = new_account()
    c = people.connect(another)
    c.okay("SETACL INBOX %s lr" % people.guest_account.name)
    assert not news(people.guest.okay("NOOP"))
    told = in_idle(people, lambda: put(c, "INBOX", '/shared/comment "new"'))
    name = "Other Users/%s/INBOX" % another.name
    assert told == [[name, "/shared/comment"]]
    people.guest.okay('DELETEACL "%s"' % name + " " + people.guest_account.name)  # hidden
    put(c, "INBOX", '/shared/comment "2"')
    put(people.owner, "Box", '/shared/comment "2"')
    assert heard(people.guest) == {(people.box.strip('"'), "/shared/comment")}
    c.okay("DELETEACL INBOX " + people.guest_account.name)


def test_notify_decides_whose_annotations_are_told(people):
    people.guest.okay("NOTIFY NONE")
    put(people.owner, "Box", '/shared/x "1"')
    people.guest.okay("NOTIFY SET (PERSONAL (MailboxMetadataChange))")
    assert not news(people.guest.okay("NOOP"))


@pytest.mark.tidemark_only
def test_a_guest_needs_the_rights_to_delete_to_change_the_retention_period(people):
    entry = "/shared/vendor/tidemark/keep"
    put(people.owner, "Box", entry + ' "0"')
    for rights in "lrw", "lrwt", "lrwe":
        people.give(rights)
        for value in '"1"', "NIL":
            r = people.guest.cmd('SETMETADATA %s (/shared/comment "x" %s %s)'
                                 % (people.box, entry.upper(), value))
            assert r.no and r.code == "NOPERM", (rights, value, r)
    assert get(people.owner, "Box", entry) == {entry: "0"}
    people.give("lrwte")
    people.guest.okay('SETMETADATA %s (%s "1")' % (people.box, entry))


@pytest.mark.tidemark_only
@pytest.mark.parametrize("sizes", [[1], [60000, 5000, 400, 1]], ids=["entries", "bytes"])
def test_a_guest_cannot_use_up_the_owners_metadata_limits(people, sizes):
    people.give("lrw")
    count = 0
    for size in sizes:
        while (r := people.guest.cmd("SETMETADATA %s (/shared/n%d " % (people.box, count),
                                     Lit(b"x" * size, plus=True), ")")).ok:
            count += 1
        assert code(r) == ("NO", "METADATA", ["TOOMANY"])
    people.owner.okay("SETMETADATA Box (/private/comment ", Lit(b"x" * 60000, plus=True), ")")
    people.guest.okay("SETMETADATA %s (/shared/n0 NIL)" % people.box)
