"""MULTISEARCH (RFC 7377): ESEARCH over several mailboxes."""
import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.search_results import answers, found, text

pytestmark = pytest.mark.needs("MULTISEARCH")


def put(c, mailbox, subject, flags=""):
    c.okay("APPEND %s (%s) " % (mailbox, flags), Lit(simple_mail(subject=subject), plus=True))


@pytest.fixture
def tree(c):
    """Mailboxes with a mail "x1" each; in folder2/b it is the second one."""
    for name in ("folder1", "folder2/b", "folder2/b/c", "folder2/p", "folder22"):
        c.okay("CREATE " + name)
    put(c, "folder2/b", "other")
    for name in ("INBOX", "folder1", "folder2/b", "folder2/b/c", "folder2/p", "folder22"):
        put(c, name, "x1")
    c.okay("CREATE empty")
    c.okay("SUBSCRIBE folder22")
    c.okay("SUBSCRIBE gone")
    return c


@pytest.mark.parametrize("source,wanted", [
    ("personal", "INBOX folder1 folder2/b folder2/b/c folder2/p folder22"),
    ("inboxes", "INBOX folder1 folder2/b folder2/b/c folder2/p folder22"),
    ("subscribed", "folder22"),
    ("mailboxes folder1", "folder1"),
    ('mailboxes ("folder1" inbox folder1/ nowhere empty)', "INBOX folder1"),
    ("mailboxes folder2", ""), ('mailboxes "fold*"', ""),
    ("subtree folder2", "folder2/b folder2/b/c folder2/p"),
    ("subtree-one folder2", "folder2/b folder2/p"),
    ("subtree-one (folder2/b nowhere)", "folder2/b folder2/b/c"),
    ("MAILBOXES folder1 SUBTREE folder2 subtree-one folder2/b subscribed",
     "folder1 folder2/b folder2/b/c folder2/p folder22"),
])
def test_sources(tree, source, wanted):
    """2.2; without anything selected, and with one of them selected, which changes nothing."""
    uids = {name: [2] if name == "folder2/b" else [1] for name in wanted.split()}
    assert found(tree, "ESEARCH IN (%s) SUBJECT x1" % source) == uids
    tree.select("folder2/b")
    assert found(tree, "ESEARCH IN (%s) SUBJECT x1" % source) == uids
    assert tree.okay("SEARCH ALL").search() == [1, 2]


def test_each_answer_names_its_mailbox_and_uidvalidity(tree):
    got = answers(tree.okay("ESEARCH IN (personal) RETURN (MIN MAX COUNT) SUBJECT x1"))
    for name, (uidvalidity, values) in got.items():
        assert tree.okay("STATUS %s (UIDVALIDITY)" % name).one("STATUS").values[1] == [
            "UIDVALIDITY", uidvalidity]
        uid = 2 if name == "folder2/b" else 1
        assert values == {"MIN": uid, "MAX": uid, "COUNT": 1}
    assert len(got) == 6


def test_of_the_selected_mailbox(tree):
    """2, 2.1: without a source it is meant; UIDs and all correlators come nevertheless."""
    tree.select("folder2/b")
    assert found(tree, "ESEARCH SUBJECT x1") == {"folder2/b": [2]}
    assert found(tree, "ESEARCH IN (selected) SUBJECT x1") == {"folder2/b": [2]}
    assert found(tree, "ESEARCH IN (selected mailboxes folder1) SUBJECT x1") == {
        "folder2/b": [2], "folder1": [1]}
    assert found(tree, "ESEARCH SUBJECT none") == {}
    assert not tree.okay("ESEARCH RETURN (COUNT) SUBJECT none").has("ESEARCH")


def test_what_needs_a_selected_mailbox(tree):
    """2.2"""
    for command in ("ESEARCH ALL", "ESEARCH IN (selected) ALL",
                    "ESEARCH IN (personal selected) ALL",
                    "ESEARCH IN (personal) RETURN (UPDATE) ALL"):
        assert tree.cmd(command).bad, command
    tree.select()
    assert tree.cmd("ESEARCH IN (personal) RETURN (SAVE) ALL").bad
    assert tree.cmd("ESEARCH IN (selected mailboxes folder1) RETURN (SAVE) ALL").bad
    tree.okay("ESEARCH RETURN (SAVE) SUBJECT x1")
    assert tree.okay("SEARCH $").search() == [1]
    assert tree.cmd("ESEARCH IN (selected-delayed) ALL").bad
    assert tree.cmd("ESEARCH IN () ALL").bad
    assert tree.cmd("ESEARCH IN (mailboxes &) ALL").no


def test_numbers_mean_what_stands_in_each_mailbox(tree):
    """2: a range beyond the end is no error, and finds what there is of it."""
    put(tree, "folder2/b", "third", r"\Seen")
    tree.select("folder2/b")
    tree.okay(r"STORE 1 +FLAGS.SILENT (\Deleted)")
    tree.okay("EXPUNGE")
    tree.select("folder1")
    where = "ESEARCH IN (mailboxes (folder1 folder2/b)) "
    assert found(tree, where + "1") == {"folder1": [1], "folder2/b": [2]}
    assert found(tree, where + "2:100") == {"folder2/b": [3]}
    assert found(tree, where + "*") == {"folder1": [1], "folder2/b": [3]}
    assert found(tree, where + "UID *") == {"folder1": [1], "folder2/b": [3]}
    assert found(tree, where + "NOT 1") == {"folder2/b": [3]}
    tree.okay("SEARCH RETURN (SAVE) ALL")
    assert found(tree, where + "$") == {"folder1": [1]}


def test_partial_modseq_and_recent(connect, account):
    c = connect(account)
    c.okay("CREATE many")
    for n in range(5):
        put(c, "many", "m%d" % n)
    put(c, "INBOX", "one")
    got = answers(c.okay("ESEARCH IN (personal) RETURN (PARTIAL 2:3 COUNT) ALL"))
    assert got["many"][1] == {"PARTIAL": ["2:3", "2:3"], "COUNT": 5}
    assert got["INBOX"][1] == {"PARTIAL": ["2:3", "NIL"], "COUNT": 1} or \
        got["INBOX"][1]["PARTIAL"][1] is None
    got = answers(c.okay("ESEARCH IN (personal) MODSEQ 1"))
    high = c.okay("STATUS many (HIGHESTMODSEQ)").one("STATUS").values[1][1]
    assert got["many"][1] == {"ALL": "1:5", "MODSEQ": high}
    assert found(c, "ESEARCH IN (personal) NEW") == {"many": [1, 2, 3, 4, 5], "INBOX": [1]}
    connect(account, select="many").okay("NOOP")  # it has seen them first
    assert found(c, "ESEARCH IN (personal) RECENT") == {"INBOX": [1]}


def test_results_of_the_selected_mailbox_are_followed(tree, connect, account):
    """2.2, 5267 4.3: UPDATE is about the selected mailbox, whatever else is searched."""
    tree.select("folder1")
    r = tree.okay("ESEARCH IN (personal) RETURN (UPDATE ALL) SUBJECT x1")
    assert len(answers(r)) == 6
    put(connect(account), "folder1", "x1 again")
    news = tree.okay("NOOP").one("ESEARCH")
    assert [text(v) for v in news.values[0][:4]] == ["TAG", r.tagged.kind, "MAILBOX", "folder1"]
    assert [text(v) for v in news.values[1:3]] == ["UID", "ADDTO"] and news.values[3] == [0, 2]
    r = tree.okay("ESEARCH IN (mailboxes INBOX) RETURN (UPDATE ALL) SUBJECT x1")
    assert r.one("NO").code == "NOUPDATE" and list(answers(r)) == ["INBOX"]


def test_of_other_people(connect, new_account, server):
    """2.2: r is needed, and l if the mailbox is not named; what may not be read is left out."""
    owner, guest = new_account(), new_account()
    o, g = connect(owner), connect(guest)
    for name, rights in (("Box", "lr"), ("Named", "r"), ("Listed", "l"), ("Own", "")):
        o.okay("CREATE " + name)
        put(o, name, "x1")
        if rights:
            o.okay("SETACL %s %s %s" % (name, guest.name, rights))
    put(g, "INBOX", "x1")
    above = "Other Users/%s/" % owner.name
    every = " ".join('"%s%s"' % (above, n) for n in ("Box", "Named", "Listed", "Own", "None"))
    assert found(g, "ESEARCH IN (mailboxes (%s)) SUBJECT x1" % every) == {
        above + "Box": [1], above + "Named": [1]}
    assert found(g, 'ESEARCH IN (subtree "Other Users") SUBJECT x1') == {above + "Box": [1]}
    assert found(g, "ESEARCH IN (personal) SUBJECT x1") == {"INBOX": [1]}
    g.okay('SUBSCRIBE "%sBox"' % above)
    assert found(g, "ESEARCH IN (subscribed) SUBJECT x1") == {above + "Box": [1]}
    o.okay("SETACL Box %s l" % guest.name)
    assert found(g, 'ESEARCH IN (subtree "Other Users" personal) SUBJECT x1') == {"INBOX": [1]}
