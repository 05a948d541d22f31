"""accounts.names, and that of an account: mailboxes are called as on the server that it came from.

The same commands go to two accounts, one with plain names and one with others. All that is answered
has to be the same but for the names, so no command can forget them."""
import json
import os
import re
import subprocess
import time

import pytest

from lib.imapc import Client, Lit, Response
from lib.server import ROOT, Server

pytestmark = pytest.mark.tidemark_only

STYLES = (".", "INBOX/", "INBOX.")

# Commands that neither take nor answer a mailbox's name. A new command stands here, or in STEPS.
NAMELESS = set("""
    AUTHENTICATE CANCELUPDATE CAPABILITY CHECK CLOSE COMPRESS EXPUNGE FETCH GETQUOTA ID IDLE LOGIN
    LOGOUT NOOP SEARCH SETQUOTA SORT STARTTLS STORE THREAD UNAUTHENTICATE UNSELECT XIMPORT ENABLE
    """.split())

# <name>: a mailbox; ~: a literal. "2:" is said by another session of the account, and with the NOOP
# behind it the first one waits until it hears of that.
STEPS = r"""
CREATE <Qa.b/Qc.d>
CREATE <Qa.b/Qc.d>
CREATE <Qsent> (USE (\Sent))
CREATE <Q&ANw-bung/Q 1.5>
CREATE <Qa.b//Qx>
SUBSCRIBE <Qa.b/Qc.d>
SUBSCRIBE <Other Users/{ann}/Qteam/Q.1>
SUBSCRIBE <Qnone.1/Qnone>
LSUB "" *
LSUB "" <Qa.b/%>
LIST "" *
LIST "" <Qa.b/%>
LIST <Qa.b/> %
LIST "" (<Qsent> <Qa.b/%>) RETURN (SUBSCRIBED CHILDREN STATUS (MESSAGES) MYRIGHTS)
LIST (SPECIAL-USE) "" * RETURN (METADATA (/private/comment))
LIST (SUBSCRIBED RECURSIVEMATCH) "" *
UNSUBSCRIBE <Qnone.1/Qnone>
APPEND <Qa.b/Qc.d> ~
APPEND <Qa.b/Qnone> ~
APPEND <Other Users/{ann}/Qteam/Q.1> (\Seen) ~
STATUS <Qa.b/Qc.d> (MESSAGES UNSEEN)
STATUS <Other Users/{ann}/Qteam/Q.1> (MESSAGES)
STATUS <Qa/b.Qc/d> (MESSAGES)
SETMETADATA <Qa.b/Qc.d> (/private/comment "x")
GETMETADATA <Qa.b/Qc.d> /private/comment
GETMETADATA (DEPTH infinity) <Qsent> /private
GETQUOTAROOT <Qa.b/Qc.d>
MYRIGHTS <Qa.b/Qc.d>
MYRIGHTS <Other Users/{ann}/Qteam/Q.1>
SETACL <Qa.b/Qc.d> {ann} lr
GETACL <Qa.b/Qc.d>
GETACL <Other Users/{ann}/Qteam/Q.1>
LISTRIGHTS <Qa.b/Qc.d> {ann}
DELETEACL <Qa.b/Qc.d> {ann}
ESEARCH IN (subtree <Qa.b> mailboxes (<Other Users/{ann}/Qteam/Q.1>)) ALL
ESEARCH IN (subtree-one <Other Users/{ann}/Qteam> subscribed) RETURN (COUNT) ALL
ESEARCH IN (personal) RETURN (MIN) ALL
SELECT <Other Users/{ann}/Qteam/Q.1>
COPY 1 <Qa.b/Qc.d>
SELECT <Qa.b/Qc.d>
ESEARCH IN (selected) RETURN (ALL UPDATE) SEEN
STORE 1 +FLAGS (\Seen)
COPY 1 <Qsent>
COPY 1 <Qnone>
MOVE 1 <Q&ANw-bung/Q 1.5>
APPEND <Qsent> CATENATE (URL "/<Qa.b/Qc.d>/;UID=2")
APPEND <Qsent> CATENATE (URL "/<Qnone/Qc.d>/;UID=2")
REPLACE 1 <Qsent> ~
EXAMINE <Qsent>
UNSELECT
ENABLE METADATA
NOTIFY SET (subtree <Qa.b> (MessageNew MessageExpunge MailboxName SubscriptionChange))
  (mailboxes (<Qsent> <Other Users/{ann}/Qteam/Q.1>)
  (MessageNew MessageExpunge MailboxMetadataChange))
2:CREATE <Qa.b/Qnew>
NOOP
2:RENAME <Qa.b/Qnew> <Qa.b/Qold.1>
NOOP
2:APPEND <Qsent> ~
NOOP
2:APPEND <Other Users/{ann}/Qteam/Q.1> ~
NOOP
2:SETMETADATA <Qsent> (/private/comment "y")
NOOP
2:SUBSCRIBE <Qa.b/Qold.1>
NOOP
2:DELETE <Qa.b/Qold.1>
NOOP
NOTIFY NONE
ENABLE IMAP4rev2
SELECT <Qa.b/Qc.d>
RENAME <Qa.b/Qc.d> <Qz.1/Qz>
CREATE "<Qzu>̈"
DELETE "<Qzu>̈"
RENAME <Other Users/{ann}/Qteam/Q.1> <Other Users/{ann}/Qteam/Q.2>
RENAME <Other Users/{ann}/Qteam/Q.2> <Qteam>
RENAME INBOX <Qfrom/Qinbox.1>
LIST "" * RETURN (SPECIAL-USE SUBSCRIBED)
DELETE <Qz.1/Qz>
DELETE <Qnone.1/x>
""".strip().replace("\n ", "").splitlines()


def told(name, style):
    """What a mailbox is called in a style: the sentence of the manual, once more."""
    if style.startswith("INBOX") and name != "INBOX" and not name.startswith("Other Users"):
        name = "INBOX/" + name
    return name.translate(str.maketrans("./", "/.")) if style.endswith(".") else name


def command(step, style, ann):
    """For Client.cmd()."""
    def written(m):
        name = told(m[1], style)
        return '"%s"' % name if " " in name and '"' not in m.string[:m.start()][-2:] else name

    line = re.sub("<(.*?)>", written, step.replace("{ann}", ann))
    parts = [line.strip("~")]
    return parts + [Lit("Subject: x\r\n\r\ntext", plus=True)] if "~" in line else parts


def known_names(style, ann):
    """What is answered -> the plain name, of all that the steps name and the levels above."""
    names = {"INBOX", "Qzu\u0308", "Qz\u00fc", "Q\u00dcbung", "Q\u00dcbung/Q 1.5"}
    for step in STEPS:
        for name in re.findall("<(.*?)>", step):
            levels = name.rstrip("/%").split("/")
            names |= {"/".join(levels[:i + 1]) for i in range(len(levels))}
    return {told(name.replace("{ann}", ann), style): name for name in names}


def comparable(value, rename):
    """What differs from account to account is left out: times, ids, the accounts' names."""
    if isinstance(value, (list, tuple)):
        return [comparable(v, rename) for v in value]
    if isinstance(value, int):
        return "time" if value > 10 ** 9 else value
    text = value.decode() if isinstance(value, bytes) else str(value)
    url = re.fullmatch("/(.*)(/;UID=.*)", text)
    if url:
        return "/" + rename.get(url[1], url[1]) + url[2]
    return re.sub(r"^F\d+-\d+$", "id", rename.get(text, text))


def lines(result, rename, style):
    """All that was answered."""
    out = []
    for r in result.untagged + [result.tagged]:
        assert isinstance(r, Response)
        values = comparable(r.values, rename)
        if r.name in ("LIST", "LSUB"):
            assert values[1] == style[-1]
            values[1] = "/"
            if values[2] == "INBOX":  # has those below it that stand beside it elsewhere
                values[0] = [v for v in values[0] if v not in ("\\HasChildren", "\\HasNoChildren")]
        out.append([r.name, r.number, values, r.code, comparable(r.code_args, rename),
                    comparable(r.items and list(r.items.items()), rename), r.text])
    listed = [x for x in out if x[0] in ("LIST", "LSUB", "ESEARCH")]
    return [x for x in out if x not in listed] + sorted(listed, key=repr)


class Person:
    """Two sessions, and ann, who shares a mailbox with them."""

    def __init__(self, server, connect, new_account, style):
        ann, account = new_account(), new_account()
        server.admin.checked("PUT", "/accounts/%s/names" % account.name, {"names": style})
        c = connect(ann)
        c.okay("CREATE Qteam/Q.1")
        c.okay("SETACL Qteam/Q.1 %s lrswipkxte" % account.name)
        self.style, self.ann = style, ann.name
        self.sessions = [connect(account), connect(account)]
        self.rename = dict(known_names(style, ann.name), **{
            ann.name: "ann", account.name: "me", "user/" + account.name: "user/me"})

    def answers(self, step):
        who, step = (1, step[2:]) if step.startswith("2:") else (0, step)
        result = self.sessions[who].cmd(*command(step, self.style, self.ann))
        return lines(result, self.rename, self.style)


def test_every_command_is_here():
    with open(os.path.join(ROOT, "server", "imap", "command", "commands.c")) as f:
        commands = set(re.findall(r'\[CMD_\w+\] = \{ "(\w+)"', f.read()))
    used = {re.sub("^2:", "", step).split()[0] for step in STEPS}
    assert commands - NAMELESS - {"NAMESPACE"} == used - NAMELESS


def wait_for_news(*people):
    """All hear the same, be it sooner or later."""
    heard, end = [[] for _ in people], time.monotonic() + 60
    while not heard[0] or any(h != heard[0] for h in heard):
        assert time.monotonic() < end, heard
        for news, person in zip(heard, people):
            news += [line for line in person.answers("NOOP") if line[0] != "OK"]
            news.sort(key=repr)


@pytest.mark.parametrize("style", STYLES)
def test_all_commands(server, connect, new_account, style):
    plain, other = (Person(server, connect, new_account, s) for s in ("/", style))
    for step in STEPS:
        if step == "NOOP":
            wait_for_news(plain, other)
        else:
            assert other.answers(step) == plain.answers(step), step


def listed(c, pattern="*"):
    """{name: attributes}"""
    return {str(r.values[2]) if isinstance(r.values[2], str) else r.values[2].decode():
            set(r.values[0]) for r in c.okay('LIST "" "%s"' % pattern).all("LIST")}


def set_names(server, account, *style, code=0):
    r = subprocess.run(["ops/account", "names", account.name, *style, "--admin",
                        "127.0.0.1:%d" % server.ports["admin"]], cwd=ROOT, capture_output=True,
                       text=True, timeout=120)
    assert r.returncode == code, r.stderr
    return r


def test_below_inbox(server, connect, account):
    """As Dovecot answers with `prefix = INBOX.` and `separator = .`."""
    set_names(server, account, "INBOX.")
    c = connect(account)
    assert b'* NAMESPACE (("INBOX." ".")) (("Other Users." ".")) NIL' \
        in c.okay("NAMESPACE").untagged[0].raw
    assert c.okay('LIST "" ""').one("LIST").values[1:] == [b".", b""]
    assert listed(c) == {"INBOX": {"\\HasNoChildren"}}
    for name in ("INBOX.Sent.2020", "inbox.inbox.x", "iNbOx.Lists."):
        c.okay("CREATE " + name)
    level = {"\\HasChildren", "\\Noselect", "\\NonExistent"}
    assert listed(c, "%") == {"INBOX": {"\\HasChildren"}}
    assert listed(c, "inbox.%") == {"INBOX.INBOX": level, "INBOX.Sent": level,
                                    "INBOX.Lists": {"\\HasNoChildren"}}
    assert listed(c, "INBOX.INBOX.%").keys() == {"INBOX.INBOX.x"}
    c.okay('SUBSCRIBE "Other Users"')
    for name in ("Sent", "Sent.2020", "INBOX.INBOX", "INBOXES.x", "Shared.x",
                 "INBOX.Other Users.ann.x"):
        for verb in ("CREATE", "SELECT", "SUBSCRIBE", "DELETE", "STATUS"):
            more = " (MESSAGES)" if verb == "STATUS" else ""
            assert c.cmd('%s "%s"%s' % (verb, name, more)).no, (verb, name)
    assert "begin with INBOX." in c.cmd("RENAME INBOX.Lists Lists").text
    long = "x" * 1000  # as long as a name may be elsewhere
    c.okay("CREATE INBOX." + long)
    assert "INBOX." + long in listed(c) and c.okay("SELECT inbox." + long)
    assert c.cmd("CREATE INBOX.y" + long).code == "LIMIT"


@pytest.mark.ci
def test_of_one_account(server, connect, account):
    """It counts at once, since programs that are logged in have to log in again."""
    first = connect(account)
    first.okay("CREATE a/b")
    for style, name in (("INBOX.", "INBOX.a.b"), (".", "a.b"), ("/", "a/b"),
                        ("inbox/", "INBOX/a/b")):
        set_names(server, account, style)
        assert first.expect_closed()[-1].code == "EXPIRED"
        first = connect(account)
        assert name in listed(first)
        assert [a["names"] for a in server.admin.list() if a["name"] == account.name] \
            == [style.upper()]
    assert json.loads(set_names(server, account).stdout) == {"names": "INBOX/", "own": True}
    set_names(server, account, "default")
    assert json.loads(set_names(server, account).stdout) == {"names": "/", "own": False}
    first.expect_closed()
    assert "a/b" in listed(connect(account))
    assert not [a for a in server.admin.list() if a["name"] == account.name and "names" in a]
    assert "INBOX." in set_names(server, account, "INBOX", code=1).stderr


def log_in(s, name):
    c = Client(s.host, s.ports["imap"])
    c.login(name, "pw")
    return c


def folders(s, name):
    return listed(log_in(s, name)).keys() - {"INBOX"}


def test_of_the_whole_server():
    """In a cluster that is upgraded all nodes have to know it; no program sees others before."""
    s = Server(extra="accounts: {names: INBOX., folders: [Sent]}\nsharing: {accounts: [ann]}\n",
               env={"TIDEMARK_PROTOCOL": "5"})
    try:
        s.start()
        for name in ("joe", "ann"):
            s.admin.add(name, "pw")
        status, said, _ = s.admin.request("PUT", "/accounts/ann/names", {"names": "/"})
        assert status == 409 and b"finalized" in said
        assert folders(s, "joe") == {"Sent"}
        s.stop()
        del s.env["TIDEMARK_PROTOCOL"]
        s.start()
        s.admin.checked("PUT", "/accounts/ann/names", {"names": "/"})
        assert folders(s, "joe") == {"INBOX.Sent"} and folders(s, "ann") == {"Sent"}
        c = log_in(s, "ann")
        c.okay("CREATE News/1.5")
        c.okay("SETACL News/1.5 anyone lr")
        assert folders(s, "joe") == {"INBOX.Sent", "Shared", "Shared.ann", "Shared.ann.News",
                                     "Shared.ann.News.1/5"}
        c = log_in(s, "joe")
        assert c.okay("NAMESPACE").one("NAMESPACE").values == [
            [[b"INBOX.", b"."]], [[b"Other Users.", b"."]], [[b"Shared.", b"."]]]
        c.okay("SELECT Shared.ann.News.1/5")
    finally:
        s.stop()
        s.remove()
