"""Annotations of messages (RFC 5257), in the order of its sections."""
import itertools
import os
import subprocess

import pytest

from lib.imapc import Client, Lit, parse_set
from lib.mails import simple_mail
from lib.server import ROOT, Server, binary

pytestmark = pytest.mark.needs("ANNOTATE-EXPERIMENT-1")

VALUE_MAX = 16 * 1024
NOTES_MAX = 100


def text(v):
    return v.decode("latin-1") if isinstance(v, bytes) else v


def as_dict(v):
    """(/comment (value.priv "x" ..) ..) -> {"/comment": {"value.priv": "x"}}"""
    return {text(name): {text(a): text(x) for a, x in zip(values[::2], values[1::2])}
            for name, values in zip(v[::2], v[1::2])}


def notes(c, asked="/* value.shared", n=1):
    """What FETCH says of one message: {entry: value}, or with several attributes all of them."""
    items = c.okay("FETCH %d (ANNOTATION (%s))" % (n, asked)).by_number()[n]
    found = as_dict(items.get("ANNOTATION", []))
    return {k: next(iter(v.values())) if len(v) == 1 else v for k, v in found.items()}


def put(c, what, n="1", condition=""):
    return c.okay("STORE %s %sANNOTATION (%s)" % (n, condition, what))


def names(items):
    return [text(x) for x in items.get("ANNOTATION", [])]


def modseqs(c, n="1:*"):
    return {k: v["MODSEQ"][0] for k, v in c.okay("FETCH %s (MODSEQ)" % n).by_number().items()}


# ---- 3.2 names ----

BAD_NAMES = ["comment", "/", "/comment/", "//comment", "/a//b", '"/a*"', '"/a%"', '"/\xe4"',
             "/flags", "/flags/seen", "/1", "/0/comment", "/01/comment", "/1./comment",
             "/1..2/comment", "/1a/comment", "/1.TEXT/comment", '""', "/" + "x" * 250]


@pytest.mark.parametrize("name", BAD_NAMES)
def test_invalid_entries_are_bad(box, name):
    c = box(1)
    name = name.encode("latin-1")
    assert c.cmd("STORE 1 ANNOTATION (", name, ' (value.shared "x"))').bad
    if b"*" not in name and b"%" not in name:
        assert c.cmd("FETCH 1 (ANNOTATION (", name, " value))").bad
        assert c.cmd("SEARCH ANNOTATION ", name, ' value "x"').bad


@pytest.mark.parametrize("attribute", ["value", "size.shared", "size", "value.both", "priv",
                                       "content-type.shared", "value.", "value..shared", '"*"'])
def test_only_one_of_two_values_can_be_stored(box, attribute):
    assert box(1).cmd('STORE 1 ANNOTATION (/comment (%s "x"))' % attribute).bad


@pytest.mark.parametrize("attribute", ["type", "value.*", "()", '""', "value.priv.shared"])
def test_unknown_attributes_are_bad(box, attribute):
    assert box(1).cmd("FETCH 1 (ANNOTATION (/comment %s))" % attribute).bad


def test_entries_are_compared_with_case(box):
    c = box(1)
    put(c, '/comment (value.shared "a") /Comment (value.shared "b")')
    assert notes(c) == {"/comment": "a", "/Comment": "b"}


def test_parts_have_entries(box):
    c = box(1)
    put(c, '/1/comment (value.shared "part") /1/flags/seen (value.shared "1")')
    assert notes(c, "/1/* value.shared") == {"/1/comment": "part", "/1/flags/seen": "1"}
    assert notes(c, "/% value.shared") == {}
    put(c, '/1/flags/seen (value.shared NIL)')
    for value in ('"2"', '""', '"yes"'):
        assert c.cmd("STORE 1 ANNOTATION (/1/flags/seen (value.shared %s))" % value).bad


# ---- 3.2.2 values and sizes ----

@pytest.mark.parametrize("value", [b"", b"two\r\nlines", "ä".encode(), b'a "quoted" \\ one', b"NIL",
                                   b"x" * VALUE_MAX], ids=len)
def test_values_of_all_sorts(box, value):
    c = box(1)
    assert c.okay("STORE 1 ANNOTATION (/comment (value.shared ", Lit(value), "))")
    r = c.okay("FETCH 1 (ANNOTATION (/comment (value.shared size.shared)))").by_number()[1]
    assert r["ANNOTATION"] == ["/comment", ["value.shared", value, "size.shared",
                                            str(len(value)).encode()]]


def test_a_literal8_may_have_nul(box):
    c = box(1)
    c.okay("STORE 1 ANNOTATION (/comment (value.shared ~", Lit(b"a\0b"), "))")
    r = c.okay("FETCH 1 (ANNOTATION (/comment value.shared))").one("FETCH")
    assert b"~{3}\r\na\0b" in r.raw


def test_what_does_not_exist_is_nil_and_has_no_size(box):
    assert notes(box(1), "/comment (value size)") == {"/comment": {
        "value.priv": None, "value.shared": None, "size.priv": "0", "size.shared": "0"}}


# ---- 3.3, 3.4 private and shared, rights ----

class Shared:
    """A mailbox of two messages and what its guest may do with it."""

    def __init__(self, connect, new_account, rights):
        self.owner_account, self.guest_account = new_account(), new_account()
        self.owner = connect(self.owner_account)
        self.owner.okay("CREATE Box")
        for _ in range(2):
            self.owner.okay("APPEND Box ", Lit(simple_mail(), plus=True))
        self.name = '"Other Users/%s/Box"' % self.owner_account.name
        self.give(rights)
        self.owner.okay("SELECT Box (ANNOTATE)")
        self.guest = connect(self.guest_account)
        self.guest.okay("SELECT %s (ANNOTATE)" % self.name)

    def give(self, rights):
        self.owner.okay("SETACL Box %s %s" % (self.guest_account.name, rights))


@pytest.fixture
def share(connect, new_account):
    return lambda rights="lrswn": Shared(connect, new_account, rights)


def test_private_values_are_ones_own(share):
    s = share()
    put(s.owner, '/comment (value.priv "owner" value.shared "all")')
    put(s.guest, '/comment (value.priv "guest")')
    assert notes(s.owner, "/comment value") == {
        "/comment": {"value.priv": "owner", "value.shared": "all"}}
    assert notes(s.guest, "/comment value") == {
        "/comment": {"value.priv": "guest", "value.shared": "all"}}
    for c, mine, other in ((s.owner, "owner", "guest"), (s.guest, "guest", "owner")):
        assert c.okay('SEARCH ANNOTATION * value "%s"' % mine).search() == [1]
        assert c.okay('SEARCH ANNOTATION * value "%s"' % other).search() == []
    put(s.guest, "/comment (value.priv NIL)")
    assert notes(s.owner, "/comment value.priv") == {"/comment": "owner"}
    assert notes(s.guest, "/* value.priv") == {}


def test_a_private_change_is_nobody_elses_business(share, connect):
    s = share()
    second = connect(s.guest_account)
    second.okay("SELECT %s (ANNOTATE CONDSTORE)" % s.name)
    s.owner.okay("ENABLE CONDSTORE")
    before = modseqs(s.owner)
    put(s.guest, '/comment (value.priv "guest")')
    assert not s.owner.okay("NOOP").has("FETCH") and modseqs(s.owner) == before
    r = second.okay("NOOP").by_number()
    assert names(r[1]) == ["/comment"] and r[1]["MODSEQ"][0] > before[1]
    put(s.owner, '/altsubject (value.shared "all")', condition="(UNCHANGEDSINCE %d) " % before[1])
    r = second.okay('STORE 1 (UNCHANGEDSINCE %d) ANNOTATION (/comment (value.priv "x"))'
                    % r[1]["MODSEQ"][0])
    assert r.code == "MODIFIED"
    assert '/altsubject' in names(r.by_number()[1])


def test_private_changes_count_for_ones_own_sessions(share, connect):
    """They reach CHANGEDSINCE, and of two sessions of one person one wins."""
    s = share()
    second = connect(s.guest_account)
    second.okay("SELECT %s (CONDSTORE)" % s.name)
    top = max(modseqs(second).values())
    put(s.guest, '/comment (value.priv "1")', n="2", condition="(UNCHANGEDSINCE %d) " % top)
    r = second.okay('STORE 2 (UNCHANGEDSINCE %d) ANNOTATION (/comment (value.priv "2"))' % top)
    assert r.code == "MODIFIED" and notes(second, "/* value.priv", 2) == {"/comment": "1"}
    assert set(second.okay("FETCH 1:* (FLAGS) (CHANGEDSINCE %d)" % top).by_number()) == {2}


@pytest.mark.parametrize("rights, private, shared", [
    ("lr", True, False), ("lrn", True, True), ("lrsw", True, False), ("lrswn", True, True)])
def test_rights(share, rights, private, shared):
    s = share(rights)
    assert s.guest.okay("SELECT %s" % s.name).codes()["ANNOTATIONS"] == [VALUE_MAX]
    for may, which in ((private, "priv"), (shared, "shared")):
        r = s.guest.cmd('STORE 1 ANNOTATION (/comment (value.%s "x"))' % which)
        assert r.ok if may else r.no and r.code in ("NOPERM", "READ-ONLY"), r
    both = s.guest.cmd('STORE 2 ANNOTATION (/comment (value.priv "x" value.shared "x"))')
    assert both.ok if shared else both.no
    assert notes(s.guest, "/* value.priv", 2) == ({"/comment": "x"} if shared else {})
    s.guest.okay("EXAMINE %s" % s.name)
    assert s.guest.cmd('STORE 1 ANNOTATION (/comment (value.priv "y"))').code == "READ-ONLY"


def test_append_needs_the_right_to_shared_ones(share):
    s = share("lri")
    for which, ok in (("priv", True), ("shared", False)):
        r = s.guest.cmd('APPEND %s ANNOTATION (/comment (value.%s "x")) ' % (s.name, which),
                        Lit(simple_mail()))
        assert r.ok if ok else r.no and r.code == "NOPERM"
    s.owner.okay("NOOP")
    assert notes(s.owner, "/* value", 3) == {}


def test_a_copy_has_ones_own_and_what_one_may_write(share):
    s = share("lrswi")
    put(s.owner, '/comment (value.priv "owner" value.shared "all")')
    put(s.guest, '/comment (value.priv "guest")')
    s.guest.okay("COPY 1 %s" % s.name)
    s.guest.okay("NOOP")
    s.owner.okay("NOOP")
    assert notes(s.guest, "/* value", 3) == {
        "/comment": {"value.priv": "guest", "value.shared": None}}
    assert notes(s.owner, "/* value", 3) == {}
    s.owner.okay("COPY 1 Box")
    s.owner.okay("NOOP")
    assert notes(s.owner, "/* value", 4) == {
        "/comment": {"value.priv": "owner", "value.shared": "all"}}


@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_they_go_to_another_account_and_back(share, command):
    """Shared ones and those of who copies, in both directions; nobody else's."""
    s = share("lrswiten")
    put(s.owner, '/comment (value.priv "owner" value.shared "all")', 2)
    put(s.guest, '/comment (value.priv "guest")', 2)
    both = {"/comment": {"value.priv": "guest", "value.shared": "all"}}
    s.guest.okay("%s 1:2 INBOX" % command)
    s.guest.okay("SELECT INBOX")
    assert notes(s.guest, "/* value", 1) == {}
    assert notes(s.guest, "/* value", 2) == both
    s.guest.okay("%s 2 %s" % (command, s.name))
    s.guest.okay("SELECT %s" % s.name)
    s.owner.okay("SELECT Box")
    last = s.owner.okay("SEARCH ALL").search()[-1]
    assert notes(s.guest, "/* value", last) == both
    assert notes(s.owner, "/* value", last) == {
        "/comment": {"value.priv": None, "value.shared": "all"}}


@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_an_owner_takes_his_own_to_another_account(share, command):
    s = share("lr")
    put(s.owner, '/comment (value.priv "owner" value.shared "all")')
    put(s.guest, '/comment (value.priv "guest")')
    s.guest.okay("SETACL INBOX %s lrin" % s.owner_account.name)
    theirs = '"Other Users/%s/INBOX"' % s.guest_account.name
    s.owner.okay("%s 1 %s" % (command, theirs))
    s.owner.okay("SELECT %s" % theirs)
    s.guest.okay("SELECT INBOX")
    assert notes(s.owner, "/* value") == {
        "/comment": {"value.priv": "owner", "value.shared": "all"}}
    assert notes(s.guest, "/* value") == {
        "/comment": {"value.priv": None, "value.shared": "all"}}


@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_in_another_account_shared_ones_need_the_right(share, command):
    s = share("lrswi")
    s.guest.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    s.guest.okay("SELECT INBOX")
    put(s.guest, '/comment (value.priv "mine" value.shared "all")')
    s.guest.okay("%s 1 %s" % (command, s.name))
    s.guest.okay("SELECT %s" % s.name)
    s.owner.okay("NOOP")
    assert notes(s.guest, "/* value", 3) == {
        "/comment": {"value.priv": "mine", "value.shared": None}}
    assert notes(s.owner, "/* value", 3) == {}


def test_they_count_in_the_other_account(share, server):
    """As in the one they come from; if there is no room nothing is moved."""
    def size(c, mailbox):
        return c.okay("STATUS %s (SIZE)" % mailbox).one("STATUS").values[1][1]

    s = share("lrswiten")
    bare = size(s.owner, "Box")
    put(s.owner, '/comment (value.shared "%s")' % ("x" * 3000))
    noted = size(s.owner, "Box")
    assert noted > bare + 3000

    def limit(size_bytes):
        path = "/accounts/%s/quota" % s.guest_account.name
        r = server.admin.request("PUT", path, {"storage": (size_bytes // 1024 + 2) * 1024})
        assert r[0] in (200, 204)

    limit(bare)
    for command in ("COPY", "MOVE"):
        r = s.guest.cmd("%s 1:2 INBOX" % command)
        assert r.no and r.code == "OVERQUOTA", r
    limit(noted)
    s.guest.okay("MOVE 1:2 INBOX")
    assert (size(s.owner, "Box"), size(s.guest, "INBOX")) == (0, noted)


def test_the_right_has_a_letter(share):
    s = share("lrn")
    assert "RIGHTS=TEXKN" in {x.upper() for x in s.owner.capabilities()}
    assert text(s.guest.okay("MYRIGHTS %s" % s.name).one("MYRIGHTS").values[1]) == "lrn"


def test_parts_must_exist(box):
    c = box(2)
    for command in ('STORE 1 ANNOTATION (/2/comment (value.priv "x"))',
                    'STORE 1:2 ANNOTATION (/1/comment (value.priv "x") '
                    '/1.1/comment (value.priv "x"))',
                    "FETCH 1 (ANNOTATION (/2/comment value))",
                    "FETCH 1:2 (ANNOTATION ((/comment /1.7/comment) value))"):
        assert c.cmd(command).bad, command
    put(c, '/1/comment (value.priv "x")', n="1:2")
    assert notes(c, "/1/comment value.priv", 2) == {"/1/comment": "x"}
    assert c.cmd('APPEND INBOX ANNOTATION (/3/comment (value.priv "x")) ', Lit(simple_mail())).bad
    c.okay('APPEND INBOX ANNOTATION (/1/comment (value.priv "x")) ', Lit(simple_mail()))


# ---- 4.1, 4.2 SELECT ----

def test_select_says_how_large_an_annotation_may_be(box, c):
    box(1)
    for params in ("", " (ANNOTATE)", " (CONDSTORE ANNOTATE)"):
        assert c.okay("SELECT INBOX" + params).codes()["ANNOTATIONS"] == [VALUE_MAX]
    assert c.okay("EXAMINE INBOX (ANNOTATE)").codes()["ANNOTATIONS"] == ["READ-ONLY"]
    r = c.cmd('STORE 1 ANNOTATION (/comment (value.shared "x"))')
    assert r.no and r.code == "READ-ONLY"


def test_too_large_values_are_refused(box):
    c = box(1)
    for size, plus in ((VALUE_MAX + 1, False), (70 * 1024, False), (70 * 1024, True)):
        r = c.cmd("STORE 1 ANNOTATION (/comment (value.shared ", Lit(b"x" * size, plus=plus), "))")
        assert (r.status, r.code, r.code_args) == ("NO", "ANNOTATE", ["TOOBIG"])
    assert notes(c) == {}


def test_too_many_are_refused(box):
    c = box(2)
    for i in range(NOTES_MAX):
        put(c, '/vendor/test/%d (value.shared "%d")' % (i, i))
    r = c.cmd('STORE 1:2 ANNOTATION (/comment (value.shared "x"))')
    assert (r.status, r.code, r.code_args) == ("NO", "ANNOTATE", ["TOOMANY"])
    assert len(notes(c)) == NOTES_MAX and notes(c, n=2) == {}
    put(c, '/vendor/test/0 (value.shared "changed")')
    put(c, "/vendor/test/0 (value.shared NIL)")
    put(c, '/comment (value.shared "x")')
    assert len(notes(c)) == NOTES_MAX


def test_ten_of_the_largest_find_place(box):
    c = box(1)
    for i in range(10):
        c.okay("STORE 1 ANNOTATION (/vendor/test/%d (value.shared " % i,
               Lit(bytes([65 + i]) * VALUE_MAX), "))")
    assert {k: (v[0], len(v)) for k, v in notes(c).items()} == {
        "/vendor/test/%d" % i: (chr(65 + i), VALUE_MAX) for i in range(10)}


# ---- 4.3, 4.4 FETCH ----

@pytest.fixture
def noted(box):
    c = box(2)
    put(c, '/comment (value.shared "Group note") /altsubject (value.shared "Rhinoceroses!") '
           '/1/comment (value.shared "part") /vendor/foobar/label (value.shared "label43")')
    return c


@pytest.mark.parametrize("asked, found", [
    ("/comment value.shared", {"/comment"}),
    ("(/comment /altsubject) value.shared", {"/comment", "/altsubject"}),
    ("/% value.shared", {"/comment", "/altsubject"}),
    ("/* value.shared", {"/comment", "/altsubject", "/1/comment", "/vendor/foobar/label"}),
    ("* value.shared", {"/comment", "/altsubject", "/1/comment", "/vendor/foobar/label"}),
    ("/vendor/%/label value.shared", {"/vendor/foobar/label"}),
    ("(/% /comment /*comment) value.shared", {"/comment", "/altsubject", "/1/comment"}),
    ("(/nothing /c%) value.shared", {"/comment", "/nothing"}),
    ("/nothing/* value.shared", set()),
])
def test_entries_are_found_by_name_and_by_pattern(noted, asked, found):
    assert set(notes(noted, asked)) == found


def test_both_values_come_without_a_suffix(noted):
    assert notes(noted, "/comment value") == {
        "/comment": {"value.priv": None, "value.shared": "Group note"}}
    assert notes(noted, "/comment (value.shared size.shared)") == {
        "/comment": {"value.shared": "Group note", "size.shared": "10"}}


def test_several_items_are_one_answer(noted):
    r = noted.okay("FETCH 1:2 (FLAGS ANNOTATION (/comment value.shared) BODY.PEEK[HEADER] "
                   "ANNOTATION (/altsubject size.shared))").by_number()
    assert as_dict(r[1]["ANNOTATION"]) == {"/comment": {"value.shared": "Group note"},
                                           "/altsubject": {"size.shared": "13"}}
    assert as_dict(r[2]["ANNOTATION"]) == {"/comment": {"value.shared": None},
                                           "/altsubject": {"size.shared": "0"}}


@pytest.mark.parametrize("asked", ["/comment", "()", "() value", "(/comment)", "/comment value x",
                                   "/comment  value"])
def test_fetch_wants_entries_and_attributes(box, asked):
    assert box(1).cmd("FETCH 1 (ANNOTATION (%s))" % asked).bad


def test_others_are_told_the_name_but_not_the_value(pair):
    a, b = pair(2)
    b.okay("SELECT INBOX (ANNOTATE)")
    put(a, '/comment (value.shared "secret") /altsubject (value.shared "x")')
    r = b.okay("NOOP")
    assert names(r.by_number()[1]) == ["/altsubject", "/comment"]
    assert "UID" in r.by_number()[1] and b"secret" not in r.one("FETCH").raw
    put(a, "/comment (value.shared NIL)", n="1:2")
    r = b.okay("NOOP").by_number()
    assert list(r) == [1] and names(r[1]) == ["/comment"]
    a.okay("STORE 1 +FLAGS (\\Flagged)")
    assert "ANNOTATION" not in b.okay("NOOP").by_number()[1]
    b.okay("SELECT INBOX")
    put(a, '/comment (value.shared "secret")')
    assert "ANNOTATION" not in b.okay("NOOP").by_number().get(1, {})


def test_idle_hears_of_annotations(pair):
    a, b = pair(1)
    b.okay("SELECT INBOX (ANNOTATE)")
    tag = b.idle()
    put(a, '/comment (value.shared "x")')
    b.idle_until(lambda got: any(r.name == "FETCH" and names(r.items) == ["/comment"]
                                 for r in got))
    assert b.idle_done(tag).ok


def test_own_changes_are_not_told(c, box):
    box(1)
    c.okay("SELECT INBOX (ANNOTATE)")
    assert not put(c, '/comment (value.shared "x")').has("FETCH")
    assert not c.okay("NOOP").has("FETCH")


@pytest.mark.parametrize("mine", ['ANNOTATION (/comment (value.shared "b"))', "+FLAGS (x)",
                                  "+FLAGS.SILENT (x)"])
def test_a_store_tells_what_others_did_to_the_same_message(pair, mine):
    a, b = pair(2)
    b.okay("SELECT INBOX (ANNOTATE)")
    put(a, '/altsubject (value.shared "a")', n="1:2")
    r = b.okay("STORE 1 " + mine)
    later = b.okay("NOOP")
    told = r.all("FETCH") + later.all("FETCH")
    for n in (1, 2):
        assert any("/altsubject" in names(x.items) for x in told if x.number == n), told


# ---- 4.5 STORE ----

def test_store_replaces_and_removes(box):
    c = box(1)
    put(c, '/comment (value.shared "one")')
    put(c, '/comment (value.shared "two") /altsubject (value.shared "s")')
    assert notes(c) == {"/comment": "two", "/altsubject": "s"}
    put(c, "/comment (value.shared NIL)")
    assert notes(c) == {"/altsubject": "s"}
    put(c, '/altsubject (value.shared "a" value.shared "b")')
    assert notes(c) == {"/altsubject": "b"}


@pytest.mark.parametrize("command", [
    'STORE 1 ANNOTATION ()', 'STORE 1 ANNOTATION (/comment ())',
    'STORE 1 ANNOTATION (/comment "x")',
    'STORE 1 +ANNOTATION (/comment (value.shared "x"))', 'STORE 1 ANNOTATION /comment',
    'STORE 1 ANNOTATION.SILENT (/comment (value.shared "x"))', 'STORE 1 ANNOTATION'])
def test_store_wants_entries_with_values(box, command):
    assert box(1).cmd(command).bad


def test_store_answers_with_a_modseq_only(box):
    c = box(2)
    assert not put(c, '/comment (value.shared "x")', n="1:2").has("FETCH")
    c.okay("ENABLE CONDSTORE")
    before = modseqs(c)
    r = put(c, '/comment (value.shared "y")', n="1:2").by_number()
    assert set(r) == {1, 2} and all(set(v) == {"UID", "MODSEQ"} for v in r.values())
    assert r[1]["MODSEQ"] == r[2]["MODSEQ"] > [before[2]]
    assert {n: v["MODSEQ"][0] for n, v in r.items()} == modseqs(c)
    assert not put(c, '/comment (value.shared "y")', n="1:2").has("FETCH")
    assert not put(c, "/nothing (value.shared NIL)").has("FETCH")


def test_a_change_reaches_changedsince(box):
    c = box(3)
    c.okay("ENABLE CONDSTORE")
    top = max(modseqs(c).values())
    put(c, '/comment (value.shared "x")', n="2")
    assert set(c.okay("FETCH 1:* (FLAGS) (CHANGEDSINCE %d)" % top).by_number()) == {2}
    c.okay("SELECT INBOX (ANNOTATE)")
    r = c.okay("FETCH 1:* (FLAGS) (CHANGEDSINCE %d)" % top).by_number()
    assert set(r) == {2} and names(r[2]) == ["/comment"]


def test_a_change_reaches_qresync(pair):
    a, b = pair(3)
    a.okay("ENABLE QRESYNC")
    codes = a.okay("SELECT INBOX").codes()
    a.okay("UNSELECT")
    put(b, '/comment (value.shared "x")', n="2")
    known = "%d %d" % (codes["UIDVALIDITY"][0], codes["HIGHESTMODSEQ"][0])
    r = a.okay("SELECT INBOX (QRESYNC (%s) ANNOTATE)" % known).by_number()
    assert set(r) == {2} and names(r[2]) == ["/comment"]
    a.okay("UNSELECT")
    r = a.okay("SELECT INBOX (QRESYNC (%s))" % known).by_number()
    assert set(r) == {2} and "ANNOTATION" not in r[2]


def test_of_two_who_claim_at_the_same_moment_one_wins(pair):
    a, b = pair(20, enable="CONDSTORE", enable_b="CONDSTORE")
    for n, value in modseqs(a).items():
        line = "STORE %d (UNCHANGEDSINCE %d) ANNOTATION (/vendor/test/claim (value.shared %%s))"
        tags = [(x, x.send((line % (n, value)) % who)) for x, who in ((a, '"a"'), (b, '"b"'))]
        won = [r.code != "MODIFIED" for r in (x.wait(tag) for x, tag in tags)]
        assert sorted(won) == [False, True]
        assert notes(a, "/vendor/test/claim value.shared", n) == {
            "/vendor/test/claim": "a" if won[0] else "b"}


def test_the_loser_is_told_what_changed(pair):
    a, b = pair(1, enable_b="CONDSTORE")
    b.okay("SELECT INBOX (ANNOTATE)")
    seen = modseqs(b)[1]
    put(a, '/comment (value.shared "a")')
    r = b.okay('STORE 1 (UNCHANGEDSINCE %d) ANNOTATION (/comment (value.shared "b"))' % seen)
    assert r.code == "MODIFIED" and r.code_args == [1]
    assert names(r.by_number()[1]) == ["/comment"]
    assert notes(b) == {"/comment": "a"}


def test_uid_store_names_what_is_gone(box):
    c = box(2)
    uid = c.okay("FETCH 2 (UID)").by_number()[2]["UID"]
    r = c.cmd('UID STORE %d (UNCHANGEDSINCE 0) ANNOTATION (/comment (value.shared "x"))' % uid)
    assert r.ok and r.code == "MODIFIED"
    assert c.okay('UID STORE 4000000 ANNOTATION (/comment (value.shared "x"))')


# ---- 4.6 COPY ----

@pytest.mark.parametrize("command", ["COPY", "MOVE"])
def test_copies_take_annotations_along(noted, command):
    c = noted
    before = notes(c)
    put(c, "/comment (value.shared NIL)")
    c.okay("CREATE Other")
    c.okay("%s 1:2 Other" % command)
    c.okay("SELECT Other")
    assert notes(c) == {k: v for k, v in before.items() if k != "/comment"}
    assert notes(c, n=2) == {}
    put(c, '/comment (value.shared "other")', n="2")
    c.okay("SELECT INBOX")
    if command == "COPY":
        assert notes(c, n=2) == {}


def test_a_gone_message_takes_its_annotations_with_it(noted, server, account):
    c = noted
    size = c.okay("STATUS INBOX (SIZE)").one("STATUS").values[1][1]
    c.okay("STORE 1 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    assert notes(c) == {}
    c.okay("STORE 1 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    assert size > 0 and c.okay("STATUS INBOX (SIZE)").one("STATUS").values[1][1] == 0


# ---- 4.7 APPEND ----

def test_append_brings_annotations(c):
    mail = simple_mail()
    c.okay("APPEND INBOX (\\Seen) \" 1-Jan-2020 00:00:00 +0000\" ANNOTATION "
           "(/comment (value.shared \"Don't send until I say so\")) ", Lit(mail))
    c.okay("APPEND INBOX ANNOTATION (/comment (value.shared ", Lit(b"lit"), ")) ", Lit(mail))
    c.okay("APPEND INBOX ", Lit(mail), " ANNOTATION (/comment (value.shared ", Lit(b"two"), ")) ",
           Lit(mail), " ANNOTATION (/comment (value.shared ", Lit(b"three", plus=True), ")) ",
           Lit(mail, plus=True))
    c.okay("SELECT INBOX")
    found = [notes(c, "/comment value.shared", n)["/comment"] for n in range(1, 6)]
    assert found == ["Don't send until I say so", "lit", None, "two", "three"]


def test_append_refuses_what_store_would(c):
    mail = simple_mail()
    big = c.cmd("APPEND INBOX ANNOTATION (/comment (value.shared ", Lit(b"x" * (VALUE_MAX + 1)),
                ")) ", Lit(mail))
    assert (big.status, big.code, big.code_args) == ("NO", "ANNOTATE", ["TOOBIG"])
    for bad in ('ANNOTATION (comment (value.shared "x"))', 'ANNOTATION (/comment (value "x"))',
                'ANNOTATION () ', 'ANNOTATIONS (/comment (value.shared "x"))', "ANNOTATION"):
        assert c.cmd("APPEND INBOX %s " % bad, Lit(mail)).bad
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1][1] == 0


# ---- 4.8 SEARCH ----

@pytest.mark.parametrize("criteria, found", [
    ('ANNOTATION /comment value "imap4"', [1]),
    ('ANNOTATION /comment value.shared "IMAP4"', [1]),
    ('ANNOTATION /comment value.priv "IMAP4"', []),
    ('ANNOTATION * value "IMAP4"', [1, 2]),
    ('ANNOTATION /% value "IMAP4"', [1, 2]),
    ('ANNOTATION /vendor/* value "IMAP4"', []),
    ('ANNOTATION /vendor/* value "x"', [3]),
    ('ANNOTATION /comment value ""', [1, 3]),
    ('ANNOTATION /comment value NIL', [2, 4]),
    ('NOT ANNOTATION * value ""', [4]),
    ('OR ANNOTATION /altsubject value "imap" ANNOTATION /vendor/a/b value x', [2, 3]),
    ('CHARSET UTF-8 ANNOTATION /comment value "\u00c4"', [3]),
    ('ANNOTATION /comment value "IMAP4" TEXT "mail"', [1]),
])
def test_search_looks_at_values(box, criteria, found):
    c = box(4)
    put(c, '/comment (value.shared "about IMAP4rev1")')
    put(c, '/altsubject (value.shared "IMAP4")', n="2")
    c.okay("STORE 3 ANNOTATION (/comment (value.shared ", Lit("\u00e4".encode()),
           ') /vendor/a/b (value.shared "x"))')
    assert c.okay("SEARCH " + criteria).search() == found


@pytest.mark.parametrize("criteria", [
    'ANNOTATION /comment size "1"', 'ANNOTATION /comment "x"', 'ANNOTATION comment value "x"',
    'ANNOTATION /comment value', 'ANNOTATION /comment value.other "x"'])
def test_only_values_can_be_searched(box, criteria):
    assert box(1).cmd("SEARCH " + criteria).bad


def test_search_modseq_by_entry(box):
    """RFC 7162 3.1.5: with modseqs of their own, names narrow the search."""
    c = box(3)
    c.okay("ENABLE CONDSTORE")
    put(c, '/comment (value.shared "x")', n="1:2")
    mark = max(modseqs(c).values())
    put(c, '/altsubject (value.shared "x")', n="2")
    c.okay("STORE 3 +FLAGS (\\Flagged)")

    def found(criteria):
        return c.okay("SEARCH MODSEQ %s" % criteria).search()
    assert found('"/comment" all %d' % mark) == [1, 2]
    assert found('"/comment" shared %d' % (mark + 1)) == []
    assert found('"/altsubject" shared %d' % (mark + 1)) == [2]
    assert found('"/altsubject" priv %d' % mark) == []
    assert found("%d" % (mark + 1)) == [2, 3]
    put(c, "/comment (value.shared NIL)")
    assert found('"/comment" all %d' % (mark + 1)) == [1]
    assert c.cmd('SEARCH MODSEQ "comment" all 1').bad
    assert c.cmd('SEARCH MODSEQ "/comment" both 1').bad


# ---- 4.9 SORT ----

def test_sort_by_values(box):
    """Without case, what has no value first; what is equal by the next key, then by number."""
    c = box(6)
    for n, value in ((1, "b"), (2, "C"), (4, "A"), (5, "B"), (6, "\xe9t\xe9")):
        c.okay("STORE %d ANNOTATION (/comment (value.shared " % n, Lit(value.encode()), "))")
    put(c, '/other (value.shared "x")', "1")
    for keys, order in (("%s", [3, 4, 1, 5, 2, 6]), ("REVERSE %s", [6, 2, 1, 5, 4, 3]),
                        ("%s REVERSE ANNOTATION /other value.shared", [3, 4, 1, 5, 2, 6]),
                        ("%s ANNOTATION /other value.shared", [3, 4, 5, 1, 2, 6]),
                        ("REVERSE ANNOTATION /other value.shared %s", [1, 3, 4, 5, 2, 6]),
                        ("%s REVERSE %s", [3, 4, 1, 5, 2, 6])):
        keys = keys.replace("%s", 'ANNOTATION "/comment" "value.shared"')
        assert c.okay("SORT (%s) UTF-8 ALL" % keys).sorted() == order, keys
        assert c.okay("UID SORT (%s) UTF-8 2:5" % keys).sorted() == [n for n in order if 1 < n < 6]
    key = "(ANNOTATION /comment value.shared) UTF-8 ALL"
    assert c.okay("SORT RETURN (MIN MAX COUNT) " + key).esearch()[2] == {
        "MIN": 3, "MAX": 6, "COUNT": 6}
    part = c.okay("SORT RETURN (PARTIAL 2:3) " + key).esearch()[2]["PARTIAL"]
    assert parse_set(part[1]) == [4, 1]


def test_sort_follows_changes(pair):
    a, b = pair(3)
    key = "SORT (ANNOTATION /comment value.shared) UTF-8 ALL"
    assert a.okay(key).sorted() == [1, 2, 3]
    put(b, '/comment (value.shared "x")', "1")
    assert a.okay(key).sorted() == [2, 3, 1]
    put(b, '/comment (value.shared "y")', "2")
    assert a.okay(key).sorted() == [3, 1, 2]
    put(b, "/comment (value.shared NIL)", "1")
    assert a.okay(key).sorted() == [1, 3, 2]


def test_sort_by_private_values_is_ones_own(share):
    s = share()
    put(s.owner, '/comment (value.priv "x")')
    key = "SORT (ANNOTATION /comment value.priv) UTF-8 ALL"
    assert s.owner.okay(key).sorted() == [2, 1]
    assert s.guest.okay(key).sorted() == [1, 2]


def test_sort_by_annotations_is_not_kept_up_to_date(box):
    """RFC 5267 4.3.1: the search itself is answered."""
    r = box(2).okay("SORT RETURN (UPDATE COUNT) (ANNOTATION /comment value.shared) UTF-8 ALL")
    assert r.one("NO").code == "NOUPDATE" and r.esearch()[2] == {"COUNT": 2}


@pytest.mark.parametrize("key", [
    "ANNOTATION", "ANNOTATION /comment", "ANNOTATION /comment value", "ANNOTATION /* value.shared",
    "ANNOTATION /comment size.shared", "ANNOTATION comment value.priv",
    "ANNOTATION /comment ARRIVAL"])
def test_sort_wants_one_value(box, key):
    assert box(1).cmd("SORT (%s) UTF-8 ALL" % key).bad


# ---- what stays ----

def test_a_mailbox_takes_annotations_through_renames(noted):
    c = noted
    c.okay("CREATE One")
    c.okay("COPY 1 One")
    c.okay("RENAME One Two")
    c.okay("SELECT Two")
    assert len(notes(c)) == 4


def test_many_messages_and_many_values(box):
    c = box(50)
    for i in range(3):
        put(c, " ".join('/vendor/t/%d (value.shared "%d %s")' % (k, i, "x" * k)
                        for k in range(30)), n="1:*")
    r = c.okay("FETCH 1:* (ANNOTATION (/vendor/* value.shared))").by_number()
    for n in itertools.islice(r, 0, None, 7):
        assert as_dict(r[n]["ANNOTATION"]) == {
            "/vendor/t/%d" % k: {"value.shared": "2 " + "x" * k} for k in range(30)}


@pytest.fixture
def own_server(tmp_path):
    s = Server(folder=str(tmp_path))
    s.start()
    yield s
    s.remove()


def client(s, select="INBOX"):
    c = Client(s.host, s.ports["imap"])
    c.login("ann", "secret")
    c.select(select)
    return c


@pytest.mark.slow
def test_annotations_outlive_a_restart_and_leave_nothing_behind(own_server):
    s = own_server
    s.admin.add("ann", "secret")
    s.admin.add("bob", "secret")
    for name in ("bob", "ann"):
        c = Client(s.host, s.ports["imap"])
        c.login(name, "secret")
        c.okay("CREATE Gone")
        for mailbox in ("INBOX", "INBOX", "INBOX", "Gone"):
            c.okay("APPEND %s " % mailbox, Lit(simple_mail()))
        c.select("Gone")
        put(c, '/comment (value.shared "x")')
        c.select("INBOX")
        put(c, '/comment (value.shared "kept") /altsubject (value.shared "x")', n="1:3")
    put(c, "/altsubject (value.shared NIL)", n="1")
    top = max(modseqs(c).values())
    c.okay("STORE 2 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    s.kill()
    s.start()
    c = client(s)
    assert notes(c) == {"/comment": "kept"}
    assert notes(c, n=2) == {"/comment": "kept", "/altsubject": "x"}
    assert c.okay('SEARCH MODSEQ "/altsubject" shared %d' % top).search() == [1]
    c.okay("DELETE Gone")
    s.admin.delete("bob")
    s.stop()
    r = subprocess.run([os.path.join(ROOT, "ops", "check"), "--data", s.data], timeout=120,
                       env=dict(os.environ, TIDEMARKD=binary()),
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert r.returncode == 0, r.stdout


def test_data_of_the_version_before_take_annotations(tmp_path):
    """Until all nodes know them nothing is offered, and the answer says why."""
    s = Server(folder=str(tmp_path), env={"TIDEMARK_PROTOCOL": "1"})
    try:
        s.start()
        s.admin.add("ann", "secret")
        c = client(s)
        c.okay("APPEND INBOX ", Lit(simple_mail()))
        assert "ANNOTATIONS" not in c.okay("SELECT INBOX").codes()
        assert "ANNOTATE-EXPERIMENT-1" not in c.capabilities()
        assert c.cmd("SELECT INBOX (ANNOTATE)").bad
        c.okay("SELECT INBOX")
        for line in ('STORE 1 ANNOTATION (/comment (value.shared "x"))',
                     "FETCH 1 (ANNOTATION (/comment value))", "SEARCH ANNOTATION * value NIL"):
            r = c.cmd(line)
            assert r.code == "CANNOT" and "finalize" in r.text
        s.stop()
        s.env.pop("TIDEMARK_PROTOCOL")
        s.start()
        c = client(s)
        put(c, '/comment (value.shared "x")')
        assert notes(c) == {"/comment": "x"}
    finally:
        s.remove()


@pytest.mark.tidemark_only
def test_a_guest_cannot_use_up_the_quota(connect, admin, new_account, fill):
    def annotate(session, name):
        return session.cmd('STORE 1 ANNOTATION (/%s (value.priv "%s"))' % (name, "x" * 4000))

    owner, reader = new_account(), new_account()
    admin.checked("PUT", "/accounts/%s/quota" % owner.name, {"storage": 1000 * 1024})
    c = connect(owner)
    fill(c)
    c.okay("SETACL INBOX %s lr" % reader.name)
    guest = connect(reader, select="Other Users/%s/INBOX" % owner.name)
    assert [annotate(guest, name).status for name in "abc"] == ["OK", "OK", "NO"]
    guest.okay("STORE 1 ANNOTATION (/b (value.priv NIL))")
    fill(c, mails=[b"Subject: large\r\n\r\n" + b"x" * (900 * 1024)])
    assert annotate(guest, "b").code == "OVERQUOTA"
    c.select()
    assert annotate(c, "mine").ok
