"""IMAP4rev2 (RFC 9051) beside IMAP4rev1: what ENABLE IMAP4rev2 changes, and what it leaves.

imapc.py raises in every test if such a session is told of RECENT, UNSEEN, SEARCH or \\Recent.

Appendix E lists what is new. Here are 1 (numbers of 63 bits), 3 (STATUS), 4 (ESEARCH), 6 (RFC
2231), 8 (TRYCREATE), 9 and 10 (CLOSED, LIST), 11 and 12 (UNSEEN, RECENT), 15 (keywords), 16
(UTF-8). What 2 names has tests of its own, as have 5, 7 (COPYUID of MOVE), 13 (PERMANENTFLAGS), 21
(UID in FETCH) and 28 (the time to be idle). CHECK, RFC822 and LSUB (17 to 19) stay, for IMAP4rev1.
Of 20 and 24 no use is made: IDLE tells of no other mailbox, and all texts are ASCII. The others are
words for clients.
"""
import pytest

from lib.imapc import Client, Closed, Lit, quote
from lib.mails import simple_mail

pytestmark = pytest.mark.needs("IMAP4REV2")


@pytest.fixture
def c(connect, account):
    """A client with IMAP4rev2 enabled."""
    made = connect(account)
    made.account = account.name
    assert made.okay("ENABLE IMAP4rev2").one("ENABLED").values == ["IMAP4rev2"]
    return made


def text(value):
    return value if isinstance(value, str) else value.decode()


def line(r):
    """(attributes, name, extended items) of the one LIST response."""
    values = r.one("LIST").values
    extended = values[3] if len(values) > 3 else []
    return ({a.lower() for a in values[0]}, text(values[2]),
            {k.decode(): [text(x) for x in v] for k, v in zip(extended[::2], extended[1::2])})


def test_it_is_announced_before_login(server):
    """6.1.1."""
    c = Client(server.host, server.ports["imap"])
    assert "IMAP4REV2" in {name.upper() for name in c.capabilities()}


def test_rev1_stays_as_it_is(connect, account, fill):
    """A, 7.2.2: what was not enabled is not said."""
    c = connect(account)
    fill(c, n=1)
    r = c.select()
    assert r.has("RECENT") and "UNSEEN" in r.codes() and not r.has("LIST")
    assert c.okay("SEARCH ALL").search() == [1]
    before = c.capabilities()
    c.okay("UNSELECT")
    c.okay("ENABLE IMAP4rev2")
    assert c.capabilities() == before, "6.3.1: ENABLE changes no capability"


def test_select_says_list(c, fill):
    """6.3.2: with the attributes that LIST would say."""
    fill(c, n=2)
    c.okay(r"CREATE Sent (USE (\Sent))")
    c.okay("CREATE Sent/2024")
    for command in ("SELECT", "EXAMINE"):
        for name in ("INBOX", "Sent", "Sent/2024"):
            listed = line(c.okay('LIST "" ' + name))
            r = c.okay("%s %s" % (command, name))
            assert line(r) == listed == (listed[0], name, {})
            assert {"FLAGS", "EXISTS"} <= {u.name for u in r.untagged}
            assert {"PERMANENTFLAGS", "UIDNEXT", "UIDVALIDITY"} <= set(r.codes())
    assert r"\sent" in line(c.okay("SELECT Sent"))[0]
    assert line(c.okay("SELECT inbox"))[1:] == ("INBOX", {"OLDNAME": ["inbox"]})


def test_recent_is_nobodys(c, connect, account, fill):
    """E 12: and who asks for it all the same learns that there is none."""
    old = connect(account)
    fill(c, n=2)
    c.select()
    fill(old, n=1)
    c.okay("NOOP")
    assert c.mirror.exists == 3
    assert c.okay("SEARCH RECENT").esearch()[2] == {}
    assert c.okay("SEARCH NOT RECENT").esearch()[2] == {"ALL": "1:3"}
    assert c.okay("STATUS INBOX (RECENT)").one("STATUS").values[1] == ["RECENT", 0]
    assert old.select().one("RECENT").number == 3, "they are left to who wants to know"
    c.okay("EXAMINE INBOX")
    assert c.okay("FETCH 1:3 FLAGS").by_number()[3]["FLAGS"] == []


def test_search_answers_by_esearch(c, fill):
    """6.4.4: also without RETURN, also if nothing was found."""
    fill(c, n=5)
    c.select()
    tag = "t%d" % (c.tags + 1)
    assert c.okay("SEARCH ALL").esearch() == (tag, False, {"ALL": "1:5"})
    assert c.okay("UID SEARCH 2:3").esearch()[1:] == (True, {"ALL": "2:3"})
    assert c.okay("SEARCH SUBJECT nowhere").esearch()[2] == {}
    assert c.okay("SEARCH RETURN (MIN COUNT) ALL").esearch()[2] == {"MIN": 1, "COUNT": 5}
    assert c.okay("SEARCH CHARSET UTF-8 SUBJECT mail").esearch()[2] == {"ALL": "1:5"}
    assert c.cmd("SEARCH CHARSET X-NONE SUBJECT mail").code == "BADCHARSET"


def test_names_are_utf8(c, connect, account):
    """5.1: both ways, and "&" means itself; IMAP4rev1 sees the same in modified UTF-7."""
    old = connect(account)
    for name, wire in (("Entwürfe", "Entw&APw-rfe"), ("日本", "&ZeVnLA-"), ("A&B", "A&-B"),
                       ("&APw-", "&-APw-")):
        c.okay("CREATE " + quote(name))
        assert line(c.okay('LIST "" ' + quote(name)))[1] == name
        assert line(c.okay("SELECT " + quote(name)))[1] == name
        assert line(old.okay('LIST "" ' + quote(wire)))[1] == wire
        assert text(c.okay("STATUS %s (MESSAGES)" % quote(name)).one("STATUS").values[0]) == name
    assert line(c.okay('LIST "" "Entw%f*"'))[1] == "Entwürfe"
    assert c.okay("STATUS ", Lit("Entwürfe"), " (MESSAGES)").has("STATUS")
    assert c.cmd(b'CREATE "Entw\xfcrfe"').bad, "no UTF-8"
    assert c.cmd("CREATE ", Lit(b"Entw\xfcrfe")).code == "CANNOT"


def test_other_spellings_of_a_name(c):
    """5.1, 6.3.9.7: what is not in NFC means the same mailbox, and the client is told its name."""
    written, name = "Cafe\u0301", "Caf\u00e9"
    old = {"OLDNAME": [written]}
    assert line(c.okay("CREATE " + quote(written))) == ({r"\hasnochildren"}, name, old)
    assert line(c.okay("SELECT " + quote(written)))[1:] == (name, old)
    r = c.okay("APPEND %s " % quote(written), Lit(simple_mail(), plus=True))
    assert line(r)[1:] == (name, old) and r.code == "APPENDUID"
    assert not c.okay("APPEND %s " % quote(name), Lit(simple_mail(), plus=True)).has("LIST")
    c.okay("UNSELECT")
    assert line(c.okay("DELETE " + quote(written))) == ({r"\nonexistent"}, name, old)


def test_rename_tells_the_old_name(c):
    c.okay(r"CREATE a (USE (\Trash))")
    c.okay("CREATE a/b")
    assert line(c.okay("RENAME a c")) == ({r"\trash", r"\haschildren"}, "c", {"OLDNAME": ["a"]})
    assert not c.okay("RENAME INBOX old").has("LIST"), "6.3.6: INBOX is still there"


def test_a_level_is_nonexistent(c):
    """9, mbx-list-sflag: one of \\NonExistent and \\Noselect, not both."""
    c.okay("CREATE a/b")
    assert line(c.okay('LIST "" a'))[0] == {r"\nonexistent", r"\haschildren"}


@pytest.mark.parametrize("command", [
    "NOOP", "FETCH 1 FLAGS", r"STORE 1 +FLAGS (\Seen)", "CLOSE", "SEARCH ALL", "FETCH 1 BODY[]",
    "EXPUNGE", "UID FETCH 1:* UID", "COPY 1 INBOX", "STATUS x (MESSAGES)", "SORT (DATE) UTF-8 ALL",
    "SEARCH 5:*", "SEARCH RETURN (SAVE) *", "UID STORE 1:* FLAGS x", "SELECT INBOX", "LOGOUT"])
def test_deleted_under_the_session(c, connect, account, fill, command):
    """3.3 (6): an unsolicited CLOSED leads back to the authenticated state; no BYE."""
    c.okay("CREATE x")
    fill(c, "x", n=1)
    c.select("x")
    c.okay("SEARCH RETURN (UPDATE) ALL")
    connect(account).okay("DELETE x")
    r = c.cmd(command)
    if command == "LOGOUT":
        return
    if command != "CLOSE":
        assert "CLOSED" in r.codes()
    if command == "NOOP":
        assert r.ok
    if command != "SELECT INBOX":
        assert c.cmd("FETCH 1 FLAGS").bad, "nothing is selected"
    c.select()


def test_deleted_while_idle(c, connect, account):
    c.okay("CREATE x")
    c.select("x")
    tag = c.idle()
    connect(account).okay("DELETE x")
    c.idle_until(lambda got: any(r.code == "CLOSED" for r in got))
    assert c.idle_done(tag).ok
    c.select()


def test_deleted_under_rev1(connect, account):
    a = connect(account)
    a.okay("CREATE x")
    a.select("x")
    connect(account).okay("DELETE x")
    with pytest.raises(Closed):
        a.cmd("NOOP")
        a.cmd("NOOP")


NESTED = (b"Subject: outer\r\nMIME-Version: 1.0\r\nContent-Type: message/global\r\n\r\n"
          b"From: j\xc3\xb6rg@example.org\r\nSubject: gr\xc3\xbc\xc3\x9fe\r\n\r\none\r\ntwo\r\n")


def test_message_global(c, connect, account):
    """7.5.2: as message/rfc822; for IMAP4rev1 it is a part like others (RFC 3501)."""
    c.okay("APPEND INBOX ", Lit(NESTED, plus=True))
    c.select()
    body = c.okay("FETCH 1 BODYSTRUCTURE").fetches()[0][1]["BODYSTRUCTURE"]
    assert [x.lower() for x in body[:2]] == [b"message", b"global"]
    assert body[7][1] == "grüße".encode() and body[8][:2] == [b"text", b"plain"] and body[9] == 5
    assert c.okay("FETCH 1 BODY.PEEK[1.TEXT]").fetches()[0][1]["BODY[1.TEXT]"] == b"one\r\ntwo\r\n"
    old = connect(account, select="INBOX")
    assert old.okay("FETCH 1 BODY").fetches()[0][1]["BODY"] == body[:7]


def test_parameters_are_decoded(c, connect, account):
    """7.5.2: RFC 2231's continuations and charsets."""
    mail = (b"Content-Type: text/plain; name*0*=iso-8859-1'de'f%FCr; name*1*=%20euro\r\n"
            b"Content-Disposition: attachment; filename*=UTF-8''%E2%82%AC%20x\r\n\r\nx\r\n")
    c.okay("APPEND INBOX ", Lit(mail, plus=True))
    c.select()
    body = c.okay("FETCH 1 BODYSTRUCTURE").fetches()[0][1]["BODYSTRUCTURE"]
    assert dict(zip(body[2][::2], body[2][1::2]))[b"name*"] == "für euro".encode()
    assert body[9] == [b"attachment", [b"filename*", "€ x".encode()]]
    old = connect(account, select="INBOX").okay("FETCH 1 BODYSTRUCTURE").fetches()[0][1]
    assert old["BODYSTRUCTURE"][9][1][1] == b"UTF-8''%E2%82%AC%20x"


def test_status(c, fill):
    """6.3.11: DELETED and SIZE."""
    mails = fill(c, n=3)
    c.select()
    c.okay(r"STORE 1:2 +FLAGS.SILENT (\Deleted)")
    c.okay("UNSELECT")
    values = c.okay("STATUS INBOX (MESSAGES DELETED SIZE)").one("STATUS").values[1]
    assert dict(zip(values[::2], values[1::2])) == {"MESSAGES": 3, "DELETED": 2,
                                                    "SIZE": sum(map(len, mails))}


def test_keywords(c, fill):
    """2.3.2: kept by APPEND and COPY, found by SEARCH."""
    words = ["$Forwarded", "$MDNSent", "$Junk", "$NotJunk", "$Phishing"]
    c.okay("CREATE x")
    for w in words:
        c.okay("APPEND INBOX (%s) " % w, Lit(simple_mail(), plus=True))
    c.select()
    c.okay("COPY 1:* x")
    c.select("x")
    for i, w in enumerate(words, 1):
        assert c.okay("SEARCH KEYWORD " + w).esearch()[2] == {"ALL": i}


def test_response_codes(c, new_account):
    """7.1."""
    c.okay("CREATE a/b")
    assert c.cmd("CREATE a/b").code == "ALREADYEXISTS"
    assert c.cmd("RENAME a/b INBOX").code == "ALREADYEXISTS"
    assert c.cmd("RENAME none x").code == "NONEXISTENT"
    assert c.cmd("DELETE none").code == "NONEXISTENT"
    assert c.cmd("DELETE a").code == "HASCHILDREN", "a level with something below it"
    assert c.cmd("SELECT none").code == "NONEXISTENT"
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    c.select()
    for command in ("COPY 1 none", "MOVE 1 none", "UID MOVE 1 none"):
        assert c.cmd(command).code == "TRYCREATE"
    assert "CLOSED" in c.okay("SELECT a/b").codes()


def test_uids_of_who_may_not_read(c, new_account, connect):
    """6.3.12, 6.4.7: neither APPENDUID nor COPYUID for who can only insert."""
    other = new_account()
    c.okay("CREATE drop")
    c.okay("SETACL drop %s li" % other.name)
    guest = connect(other)
    name = quote("Other Users/%s/drop" % c.account)
    for put in ("APPEND %s " % name, "APPEND INBOX "):
        r = guest.okay(put, Lit(simple_mail(), plus=True))
        assert (r.code == "APPENDUID") == (put == "APPEND INBOX ")
    guest.select()
    assert "COPYUID" not in guest.okay("COPY 1 " + name).codes()
    assert "COPYUID" not in guest.okay("MOVE 1 " + name).codes()
    assert c.okay("STATUS drop (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 3]


def test_large_numbers(c, fill):
    """E 1: sizes have 63 bits."""
    mail, = fill(c, n=1)
    c.select()
    largest = 2 ** 63 - 1
    assert c.okay("SEARCH SMALLER %d NOT LARGER %d" % (largest, largest)).esearch()[2] == {"ALL": 1}
    r = c.okay("FETCH 1 BODY.PEEK[]<%d.%d>" % (2 ** 40, largest))
    assert r.fetches()[0][1]["BODY[]<%d>" % 2 ** 40] == b""
    r = c.okay("FETCH 1 BODY.PEEK[]<0.%d>" % largest)
    assert r.fetches()[0][1]["BODY[]<0>"] == mail
    assert c.cmd("APPEND INBOX {%d}" % largest).code == "TOOBIG"


def test_enable_while_selected(connect, account, fill):
    c = connect(account)
    fill(c, n=2)
    c.select()
    c.okay("ENABLE IMAP4rev2")
    assert c.okay("FETCH 1:2 FLAGS").by_number()[1]["FLAGS"] == []
    assert c.okay("SEARCH ALL").esearch()[2] == {"ALL": "1:2"}


def test_unauthenticate_ends_it(c, account):
    c.okay("UNAUTHENTICATE")
    c.rev2 = c.utf8 = False
    c.login(account.name, account.password)
    assert c.select().has("RECENT")
    assert c.okay("SEARCH ALL").has("SEARCH")


@pytest.mark.needs("NOTIFY")
def test_names_and_deletions_by_notify(c, connect, account, fill):
    """What comes between commands speaks the same IMAP."""
    other = connect(account)
    c.okay("CREATE x")
    c.select("x")
    c.okay("NOTIFY SET (SELECTED (MessageNew MessageExpunge)) "
           "(PERSONAL (MailboxName MessageNew MessageExpunge))")
    other.okay("CREATE &AOQ-")
    heard = c.idle_until(lambda got: any(r.name == "LIST" for r in got))
    assert text(heard[-1].values[2]) == "ä"
    fill(other, "&AOQ-", n=1)
    heard = c.idle_until(lambda got: any(r.name == "STATUS" for r in got))
    assert text([r for r in heard if r.name == "STATUS"][0].values[0]) == "ä"
    other.okay("DELETE x")
    c.idle_until(lambda got: any(r.code == "CLOSED" for r in got))
    c.okay("NOOP")
    assert c.cmd("FETCH 1 FLAGS").bad, "nothing is selected"
