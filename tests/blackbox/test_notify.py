"""NOTIFY (RFC 5465): a client is told of all its mailboxes, also while it says nothing."""
import random

import pytest

from lib.imapc import parse_set, quote
from lib.notifications import (ALL_OF_OTHERS, BOTH, Known, append, do_something, hear, lists,
                               settle, statuses, text)

pytestmark = pytest.mark.needs("NOTIFY")

EVENTS = ["MessageNew", "MessageExpunge", "FlagChange", "AnnotationChange", "MailboxName",
          "SubscriptionChange", "MailboxMetadataChange", "ServerMetadataChange"]


@pytest.fixture
def two(connect, account):
    """two(command): who says NOTIFY, and somebody else who does things."""
    def make(command=None, select=None, enable=None):
        a, b = connect(account), connect(account)
        if enable:
            a.okay("ENABLE " + enable)
        if select:
            a.select(select)
        if command:
            a.okay("NOTIFY " + command)
        return a, b
    return make


def quiet(c):
    """Nothing more came, up to the end of a NOOP."""
    r = c.okay("NOOP")
    assert not r.untagged, r


# ---- the command


@pytest.mark.parametrize("command, status", [
    ("NONE", "OK"),
    ("SET (selected NONE)", "OK"),
    ("set (SELECTED-DELAYED (messagenew messageexpunge))", "OK"),
    ("SET (inboxes (%s)) (personal (MailboxName))" % BOTH, "OK"),
    ("SET (selected MessageNew (uid flags) MessageExpunge)", "OK"),  # as 3.1 writes it
    ('SET STATUS (mailboxes ("INBOX" nowhere) (%s))' % BOTH, "OK"),
    ("SET (subtree a/b (%s FlagChange AnnotationChange)) (mailboxes x NONE)" % BOTH, "OK"),
    ("", "BAD"),
    ("SET", "BAD"),
    ("SET STATUS", "BAD"),
    ("SOMETIMES", "BAD"),
    ("NONE (selected NONE)", "BAD"),
    ("SET (selected ())", "BAD"),
    ("SET (selected)", "BAD"),
    ("SET (nobody (%s))" % BOTH, "BAD"),
    ("SET (subtree (%s))" % BOTH, "BAD"),
    ("SET (mailboxes () (%s))" % BOTH, "BAD"),
    ("SET (selected (MessageNew))", "BAD"),  # 5: these two go together
    ("SET (personal (MessageExpunge))", "BAD"),
    ("SET (personal (FlagChange))", "BAD"),
    ("SET (personal (AnnotationChange MessageNew))", "BAD"),
    ("SET (selected (%s MailboxName))" % BOTH, "BAD"),  # 6.1
    ("SET (selected (%s)) (selected-delayed (%s))" % (BOTH, BOTH), "BAD"),
    ("SET (personal (MessageNew (uid) MessageExpunge))", "BAD"),  # 8
    ("SET (selected (MessageNew (nothing) MessageExpunge))", "BAD"),
])
def test_grammar(c, command, status):
    assert c.cmd("NOTIFY " + command).status == status


def test_an_unknown_event_is_refused_with_all_that_are_known(c):
    r = c.cmd("NOTIFY SET (personal (%s X-Moon)) (selected NONE)" % BOTH)
    assert r.no and r.code == "BADEVENT" and r.code_args == [EVENTS]


def test_too_many_names(c):
    names = " ".join("m%d" % i for i in range(2001))
    r = c.cmd("NOTIFY SET (mailboxes (%s) (%s))" % (names, BOTH))
    assert r.no and r.code == "NOTIFICATIONOVERFLOW"


def test_status_says_how_all_is_at_first(two):
    a, b = two()
    b.okay("CREATE Lists/one")
    b.okay("CREATE Other")
    append(b, "Lists/one")
    r = a.okay("NOTIFY SET STATUS (subtree Lists (%s)) (mailboxes Nowhere (%s))" % (BOTH, BOTH))
    (name, got), = statuses(r.untagged)
    assert name == "Lists/one" and set(got) == {"MESSAGES", "UIDNEXT", "UIDVALIDITY"}
    assert got["MESSAGES"] == 1 and got["UIDNEXT"] == 2
    r = a.okay("NOTIFY SET STATUS (subtree Lists (%s FlagChange))" % BOTH)
    assert statuses(r.untagged)[0][1]["HIGHESTMODSEQ"] > 1
    a.select("Lists/one")
    assert not a.okay("NOTIFY SET STATUS (subtree Lists (%s))" % BOTH).has("STATUS")
    assert not a.okay("NOTIFY SET (personal (%s))" % BOTH).has("STATUS")


# ---- the selected mailbox


def test_new_messages_are_told_with_what_was_asked_for(two):
    a, b = two("SET (selected (MessageNew (UID BODY.PEEK[HEADER.FIELDS (Subject)]) "
               "MessageExpunge))", select="INBOX")
    append(b, subject="hello")
    got = hear(a, "FETCH")
    assert [r.name for r in got if r.name != "RECENT"] == ["EXISTS", "FETCH"]
    assert got[-1].number == 1 and got[-1].items == {
        "UID": 1, "BODY[HEADER.FIELDS (SUBJECT)]": b"Subject: hello\r\n\r\n"}
    append(b, subject="x" * 300000)  # more than one frame between nodes
    assert len(hear(a, "FETCH")[-1].items["BODY[HEADER.FIELDS (SUBJECT)]"]) > 300000
    quiet(a)


def test_a_command_during_the_contents_does_not_make_them_repeat(two):
    a, b = two("SET (selected (MessageNew (UID BODY.PEEK[TEXT]) MessageExpunge))", select="INBOX")
    b.okay("CREATE Source")
    for _ in range(20):  # more than the sockets hold
        append(b, "Source", body=("x" * 998 + "\r\n") * 500)
    b.select("Source")
    b.okay("COPY 1:* INBOX")
    got = hear(a, "FETCH")
    for _ in range(2):
        got += a.okay("NOOP").untagged
    assert [r.number for r in got if r.name == "FETCH"] == list(range(1, 21))


def test_contents_do_not_set_seen(two):
    a, b = two("SET (selected (MessageNew (BODY[TEXT]) MessageExpunge FlagChange))",
               select="INBOX")
    append(b, body="text\r\n")
    assert hear(a, "FETCH")[-1].items["BODY[TEXT]"] == b"text\r\n"
    assert "\\Seen" not in a.okay("FETCH 1 FLAGS").by_number()[1]["FLAGS"]


def test_flags_and_expunges_between_commands(two, fill):
    a, b = two()
    fill(b, "INBOX", 3)
    a.select()
    b.select()
    a.okay("NOTIFY SET (selected (%s FlagChange))" % BOTH)
    b.okay(r"STORE 2 +FLAGS (\Deleted mine)")
    got = hear(a, "FETCH")[-1]
    assert got.number == 2 and got.items["UID"] == 2
    assert {"\\Deleted", "mine"} <= set(got.items["FLAGS"])
    b.okay("EXPUNGE")
    assert [(r.number, r.name) for r in hear(a, "RECENT")] == [(2, "EXPUNGE"), (2, "RECENT")]
    quiet(a)


def test_qresync_and_modseqs(two, fill):
    a, b = two(enable="QRESYNC")
    fill(b, "INBOX", 3)
    a.select()
    b.select()
    a.okay("NOTIFY SET (selected (%s FlagChange))" % BOTH)
    b.okay(r"UID STORE 2 +FLAGS.SILENT (\Deleted)")
    assert hear(a, "FETCH")[-1].items["MODSEQ"]
    b.okay("EXPUNGE")
    assert parse_set(hear(a, "VANISHED")[-1].values[0]) == [2]


def test_delayed_expunges_wait_for_a_command(two, fill):
    a, b = two()
    fill(b, "INBOX", 2)
    a.select()
    b.select()
    a.okay("NOTIFY SET (selected-delayed (%s FlagChange))" % BOTH)
    b.okay(r"STORE 1 +FLAGS (\Deleted)")
    hear(a, "FETCH")
    b.okay("EXPUNGE")
    append(b)
    assert hear(a, "EXISTS")[-1].number == 3  # the mirror would not allow an EXPUNGE here
    assert a.okay("NOOP").expunged() == [1]
    b.okay(r"STORE 1 +FLAGS (\Deleted)")
    hear(a, "FETCH")
    tag = a.idle()
    b.okay("EXPUNGE")
    assert hear(a, "EXPUNGE")[-1].number == 1
    a.send_raw("DONE\r\n")
    a.wait(tag)


def test_what_is_not_asked_for_is_not_told(two, fill):
    """Not even with a NOOP. What was kept back is told when it is wanted."""
    a, b = two(enable="CONDSTORE")
    fill(b, "INBOX", 2)
    before = a.select().codes()["HIGHESTMODSEQ"][0]
    b.select()
    a.okay("NOTIFY SET (selected (%s))" % BOTH)
    b.okay("STORE 1 +FLAGS (mine)")
    append(b)
    hear(a, "EXISTS")
    assert not a.okay("NOOP").fetches()
    r = a.okay("STATUS INBOX (HIGHESTMODSEQ)")
    assert statuses(r.untagged)[0][1]["HIGHESTMODSEQ"] == before  # else the flag would be missed
    r = a.okay("NOTIFY SET (selected (%s FlagChange))" % BOTH)
    assert "mine" in r.by_uid()[1]["FLAGS"]
    quiet(a)


@pytest.mark.parametrize("command", ["NONE", "SET (selected NONE)", "SET (personal (%s))" % BOTH])
def test_none_leaves_the_mailbox_as_it_was(two, fill, command):
    """A snapshot (5), until a command names what came later."""
    a, b = two()
    fill(b, "INBOX", 2)
    a.select()
    b.select()
    a.okay("NOTIFY " + command)
    append(b)
    b.okay(r"STORE 1 +FLAGS (\Deleted)")
    b.okay("EXPUNGE")
    quiet(a)
    assert a.okay("SEARCH ALL").search() == [2]
    assert a.okay("UID FETCH 2 FLAGS").by_number()[2]["UID"] == 2
    tag = a.idle()
    append(b)
    a.send_raw("DONE\r\n")
    assert not a.wait(tag).untagged
    r = a.okay("UID FETCH 3:* UID")
    assert r.one("EXISTS").number == 3 and sorted(r.by_uid()) == [3, 4]
    r = a.okay("NOTIFY SET (selected (%s))" % BOTH)
    assert r.expunged() == [] or r.expunged() == [1]
    assert a.okay("UID FETCH 1:* UID").by_uid().keys() == {2, 3, 4}


def test_annotations_of_messages(two, fill):
    a, b = two()
    fill(b, "INBOX", 1)
    a.select()
    b.select()
    a.okay("NOTIFY SET (selected (%s AnnotationChange))" % BOTH)
    b.okay("STORE 1 +FLAGS (mine)")
    b.okay('STORE 1 ANNOTATION (/comment (value.shared "hm"))')
    got = hear(a, "FETCH")[-1]
    assert got.items["UID"] == 1 and got.items["ANNOTATION"] == ["/comment"]
    quiet(a)


def test_what_a_client_adds_itself_is_not_fetched(two, fill):
    """5.2: it has the UID from APPENDUID and COPYUID."""
    a, b = two()
    fill(b, "INBOX", 1)
    a.select()
    a.okay("NOTIFY SET (selected (MessageNew (UID FLAGS) MessageExpunge FlagChange))")
    for r in (append(a), a.okay("COPY 1 INBOX"), a.okay("MOVE 1 INBOX")):
        assert r.has("EXISTS") and not r.fetches()
    append(b)
    assert [r.items["UID"] for r in hear(a, "FETCH") if r.name == "FETCH"] == [5]


def test_idle_tells_the_same(two):
    a, b = two("SET (selected (MessageNew (UID) MessageExpunge)) (personal (%s MailboxName))"
               % BOTH, select="INBOX")
    b.okay("CREATE Box")
    hear(a, "LIST")
    tag = a.idle()
    append(b)
    assert hear(a, "FETCH")[-1].items == {"UID": 1}
    append(b, "Box")
    assert statuses(hear(a, "STATUS")) == [("Box", {"MESSAGES": 1, "UIDNEXT": 2})]
    b.select()
    b.okay("STORE 1 +FLAGS (mine)")
    b.okay("CREATE Third")
    assert "FETCH" not in [r.name for r in hear(a, "LIST")]
    a.send_raw("DONE\r\n")
    a.wait(tag)


def test_results_that_change(two, fill):
    """5.1, 5.2, 7: FETCH of flags comes before ESEARCH, of new messages after it, and once."""
    a, b = two()
    fill(b, "INBOX", 1)
    a.select()
    b.select()
    a.okay("NOTIFY SET (selected (MessageNew (UID FLAGS) MessageExpunge FlagChange))")
    a.okay("UID SEARCH RETURN (UPDATE (UID BODY.PEEK[HEADER.FIELDS (Subject)])) FLAGGED")
    b.okay(r"STORE 1 +FLAGS (\Flagged)")
    assert [r.name for r in hear(a, "ESEARCH")] == ["FETCH", "ESEARCH"]
    append(b, flags=r"\Flagged", subject="wanted")
    got = hear(a, "FETCH")
    assert [r.name for r in got if r.name != "RECENT"] == ["EXISTS", "ESEARCH", "FETCH"]
    assert got[-1].items["BODY[HEADER.FIELDS (SUBJECT)]"] == b"Subject: wanted\r\n\r\n"
    assert "\\Flagged" in got[-1].items["FLAGS"]
    append(b, subject="not wanted")
    assert set(hear(a, "FETCH")[-1].items) == {"UID", "FLAGS"}
    quiet(a)


def test_contents_for_a_result_without_notify(pair):
    a, b = pair(1)
    a.okay("SEARCH RETURN (UPDATE (BODY.PEEK[TEXT]) ALL) SUBJECT boss")
    append(b, subject="from the boss", body="come\r\n")
    append(b, subject="nothing")
    r = a.okay("NOOP")
    (number, items), = r.fetches()
    assert number == 2 and items["BODY[TEXT]"] == b"come\r\n"


# ---- other mailboxes


def test_numbers_of_other_mailboxes(two):
    a, b = two()
    b.okay("CREATE Box")
    a.okay("NOTIFY SET (personal (%s FlagChange))" % BOTH)
    append(b, "Box")
    assert statuses(hear(a, "STATUS")) == [("Box", {"MESSAGES": 1, "UIDNEXT": 2, "UNSEEN": 1})]
    b.select("Box")
    b.okay("STORE 1 +FLAGS (mine)")  # nothing that STATUS can say without CONDSTORE
    b.okay(r"STORE 1 +FLAGS (\Seen \Deleted)")
    assert statuses(hear(a, "STATUS")) == [("Box", {"UNSEEN": 0})]
    b.okay("EXPUNGE")
    assert statuses(hear(a, "STATUS")) == [("Box", {"MESSAGES": 0, "UIDNEXT": 2})]
    quiet(a)


def test_modseqs_of_other_mailboxes(two):
    a, b = two(enable="CONDSTORE")
    b.okay("CREATE Box")
    append(b, "Box")
    a.okay("NOTIFY SET (mailboxes Box (%s FlagChange))" % BOTH)
    b.select("Box")
    highest = b.okay("STORE 1 +FLAGS (mine)", ) and b.okay("STATUS Box (HIGHESTMODSEQ)")
    (_, got), = statuses(hear(a, "STATUS"))
    assert set(got) == {"UIDVALIDITY", "HIGHESTMODSEQ"}
    assert got["HIGHESTMODSEQ"] == statuses(highest.untagged)[0][1]["HIGHESTMODSEQ"]
    append(b, "Box")
    assert {"MESSAGES", "UIDNEXT", "HIGHESTMODSEQ"} <= set(statuses(hear(a, "STATUS"))[0][1])


def test_the_selected_mailbox_is_not_told_as_another(two):
    """And what it was not told there it hears when it leaves."""
    a, b = two("SET (personal (%s))" % BOTH, select="INBOX")
    append(b)
    quiet(a)
    a.okay("UNSELECT")
    assert statuses(hear(a, "STATUS")) == [("INBOX", {"MESSAGES": 1, "UIDNEXT": 2})]
    a.okay("NOTIFY SET (selected (%s)) (personal (%s))" % (BOTH, BOTH))
    a.select()
    a.okay(r"STORE 1 +FLAGS (\Deleted)")
    a.okay("CLOSE")
    quiet(a)  # it knows that
    append(b)
    assert statuses(hear(a, "STATUS")) == [("INBOX", {"MESSAGES": 1, "UIDNEXT": 3})]


def test_names(two):
    a, b = two("SET (personal (MailboxName))")
    b.okay("CREATE Work")
    assert lists(hear(a, "LIST")) == [("Work", {"\\hasnochildren"}, None)]
    b.okay("CREATE Work/2024")
    assert lists(hear(a, "LIST", lambda r: r.values[2] == "Work/2024")) == [
        ("Work", {"\\haschildren"}, None), ("Work/2024", {"\\hasnochildren"}, None)]
    b.okay("RENAME Work Done")  # its children go along silently
    assert lists(hear(a, "LIST")) == [("Done", {"\\haschildren"}, "Work")]
    b.okay("DELETE Done/2024")
    got = lists(hear(a, "LIST", lambda r: r.values[2] == "Done/2024"))
    assert got == [("Done", {"\\hasnochildren"}, None), ("Done/2024", {"\\nonexistent"}, None)]
    b.okay("CREATE a/b")  # a level that is no mailbox
    got = dict(x[:2] for x in lists(hear(a, "LIST", lambda r: r.values[2] == "a/b")))
    assert got["a"] == {"\\nonexistent", "\\noselect", "\\haschildren"}
    b.okay("SUBSCRIBE Done")
    b.okay("CREATE &AOQ- (USE (\\Archive))")
    assert lists(hear(a, "LIST")) == [("&AOQ-", {"\\hasnochildren", "\\archive"}, None)]
    quiet(a)


def test_subscriptions(two):
    a, b = two()
    b.okay("CREATE Box")
    a.okay("NOTIFY SET (personal (SubscriptionChange))")
    b.okay("SUBSCRIBE Box")
    assert lists(hear(a, "LIST")) == [("Box", {"\\subscribed", "\\hasnochildren"}, None)]
    b.okay("UNSUBSCRIBE Box")
    assert lists(hear(a, "LIST")) == [("Box", {"\\hasnochildren"}, None)]
    b.okay("SUBSCRIBE Nowhere")
    assert lists(hear(a, "LIST")) == [("Nowhere", {"\\subscribed", "\\nonexistent"}, None)]
    b.okay("CREATE Third")
    quiet(a)


def test_annotations_of_mailboxes(two):
    a, b = two()
    b.okay("CREATE Box")
    a.okay("NOTIFY SET (mailboxes Box (MailboxMetadataChange))")
    b.okay('SETMETADATA INBOX (/private/comment "not this")')
    b.okay('SETMETADATA "" (/private/comment "nor this")')
    b.okay('SETMETADATA Box (/private/comment "this")')
    assert hear(a, "METADATA")[-1].values == ["Box", "/private/comment"]
    a.okay("NOTIFY SET (personal (ServerMetadataChange))")
    b.okay('SETMETADATA Box (/private/comment NIL)')
    b.okay('SETMETADATA "" (/private/comment NIL)')
    assert hear(a, "METADATA")[-1].values == [b"", "/private/comment"]
    quiet(a)


def test_groups_count_together_and_none_hides_less_exact_ones(two):
    a, b = two()
    for name in ("Lists/one", "Lists/two", "Spam", "Box"):
        b.okay("CREATE " + name)
    a.okay("NOTIFY SET (personal (%s)) (mailboxes Spam NONE) (subtree Lists NONE) "
           "(mailboxes (Lists/two Nowhere) (%s))" % (BOTH, BOTH))
    for name in ("Lists/one", "Spam", "Lists/two", "Box"):
        append(b, name)
    heard = a.idle_until(lambda got: len(statuses(got)) >= 2)  # in any order
    got = statuses(heard + a.okay("NOOP").untagged)
    assert sorted(n for n, _ in got) == ["Box", "Lists/two"]


def test_subscribed_follows_the_subscriptions(two):
    a, b = two()
    b.okay("CREATE One")
    b.okay("CREATE Two")
    b.okay("SUBSCRIBE One")
    a.okay("NOTIFY SET (subscribed (%s)) (mailboxes INBOX (%s))" % (BOTH, BOTH))
    append(b, "Two")
    append(b, "One")
    assert statuses(hear(a, "STATUS"))[0][0] == "One"
    b.okay("UNSUBSCRIBE One")
    b.okay("SUBSCRIBE Two")
    append(b, "INBOX")
    hear(a, "STATUS")  # by now it has heard of that
    append(b, "One")
    append(b, "Two")
    assert statuses(hear(a, "STATUS")) == [("Two", {"MESSAGES": 2, "UIDNEXT": 3})]


def test_what_a_client_does_itself_is_no_news(two):
    a, b = two("SET (selected (%s FlagChange)) (personal (%s FlagChange MailboxName "
               "SubscriptionChange MailboxMetadataChange ServerMetadataChange))" % (BOTH, BOTH),
               select="INBOX")
    assert not append(a).has("STATUS")
    for command in ("CREATE a", "CREATE a/b/c", "SUBSCRIBE a/b/c", "RENAME a x", "COPY 1 x/b/c",
                    "MOVE 1 x/b/c", "SELECT x/b/c", r"STORE 1:2 +FLAGS (\Seen \Deleted)",
                    "EXPUNGE", "UNSELECT", "DELETE x/b/c", "DELETE x", "UNSUBSCRIBE a/b/c",
                    'SETMETADATA INBOX (/private/comment "x")'):
        r = a.okay(command)
        assert not any(r.has(n) for n in ("STATUS", "LIST", "METADATA")), r
    quiet(a)
    b.okay("CREATE last")
    assert lists(hear(a, "LIST")) == [("last", {"\\hasnochildren"}, None)]


# ---- others' mailboxes


@pytest.mark.needs("ACL")
def test_who_may_not_look_any_more_hears_nothing_more(connect, new_account):
    joe, ann = new_account(), new_account()
    owner, guest = connect(joe), connect(ann)
    box = "Other Users/%s/Box" % joe.name
    owner.okay("CREATE Box")
    owner.okay("CREATE Secret")
    guest.okay("NOTIFY SET (mailboxes %s (%s))" % (quote(box), BOTH))
    append(owner, "Box")
    owner.okay("SETACL Box %s lr" % ann.name)
    got = hear(guest, "STATUS")
    assert lists(got) == [(box, {"\\hasnochildren"}, None)]
    assert statuses(got) == [(box, {"MESSAGES": 1, "UIDNEXT": 2})]
    owner.okay("SETACL Box %s l" % ann.name)
    assert lists(hear(guest, "LIST")) == [(box, {"\\noaccess", "\\hasnochildren"}, None)]
    append(owner, "Box")
    owner.okay("SETACL Box %s lr" % ann.name)
    assert statuses(hear(guest, "STATUS")) == [(box, {"MESSAGES": 2, "UIDNEXT": 3})]
    owner.okay("DELETEACL Box %s" % ann.name)
    gone = hear(guest, "LIST")[-1].raw
    append(owner, "Box")
    quiet(guest)
    owner.okay("SETACL Box %s lr" % ann.name)
    hear(guest, "STATUS")
    owner.okay("DELETE Box")
    assert hear(guest, "LIST")[-1].raw == gone  # nobody can tell one from the other


@pytest.mark.needs("ACL")
def test_all_that_others_share(connect, new_account):
    joe, ann = new_account(), new_account()
    owner, guest = connect(joe), connect(ann)
    guest.okay('NOTIFY SET (subtree "Other Users" (%s MailboxName))' % BOTH)
    owner.okay("CREATE Box")
    owner.okay("SETACL Box %s lr" % ann.name)
    box = "Other Users/%s/Box" % joe.name
    assert lists(hear(guest, "LIST"))[-1][0] == box
    append(owner, "Box")
    assert statuses(hear(guest, "STATUS"))[-1][0] == box


def annotated(c):
    return [(text(r.values[0]), *r.values[1:]) for r in hear(c, "METADATA")]


@pytest.mark.needs("ACL", "METADATA")
def test_annotations_of_what_others_share(connect, new_account):
    joe, ann = new_account(), new_account()
    owner, guest = connect(joe), connect(ann)
    for box in "Box", "Mute", "Secret":
        owner.okay("CREATE " + box)
        owner.okay('SETMETADATA %s (/shared/comment "old")' % box)
    for box in "Box", "Mute":
        owner.okay("SETACL %s %s lr" % (box, ann.name))
    there = "Other Users/%s/" % joe.name
    guest.okay("NOTIFY SET (mailboxes (%s %s) (MailboxMetadataChange)) (mailboxes %s (%s))"
               % (quote(there + "Box"), quote(there + "Secret"), quote(there + "Mute"), BOTH))
    owner.okay('SETMETADATA Secret (/shared/comment "new")')
    owner.okay('SETMETADATA Mute (/shared/comment "new")')
    owner.okay('SETMETADATA Box (/private/comment "new")')
    owner.okay('SETMETADATA "" (/private/comment "new")')
    quiet(guest)
    owner.okay('SETMETADATA Box (/shared/comment "new")')
    assert annotated(guest) == [(there + "Box", "/shared/comment")]
    owner.okay("SETACL Box %s lrswte" % ann.name)
    guest.okay('SETMETADATA %s (/shared/comment "mine")' % quote(there + "Box"))
    quiet(guest)
    owner.okay("SETMETADATA Box (/shared/comment NIL)")
    assert annotated(guest) == [(there + "Box", "/shared/comment")]
    quiet(guest)


# ---- all together


def test_what_was_told_is_what_is(two, connect, account, seed):
    """Others do things at random; a client that only listens knows in the end how all is."""
    rng = random.Random(seed)
    a, b = two(enable="CONDSTORE")
    d = connect(account)
    known = Known(a)
    a.okay("NOTIFY SET " + ALL_OF_OTHERS)
    for i in range(8):
        for _ in range(rng.randint(1, 25)):
            do_something(rng, rng.choice([b, d]))
        b.okay("CREATE last%d" % i)
        known.hear(hear(a, "LIST", lambda r: r.values[2] == "last%d" % i))
        settle(known, a, d)
