"""What the operator lets people share, and how one gets rid of what others share."""
import signal
import time

import pytest

from lib.imapc import Client
from lib.server import Server

pytestmark = pytest.mark.tidemark_only


class Village:
    """A server with some accounts."""

    def __init__(self, sharing):
        self.sharing = sharing
        self.server = Server(extra="sharing: {%s}\n" % sharing)
        self.server.start()
        self.known = set()

    def log_in(self, name):
        if name not in self.known:
            self.server.admin.add(name, "p")
            self.known.add(name)
        c = Client(self.server.host, self.server.ports["imap"])
        c.login(name, "p")
        return c

    def reload(self, sharing):
        with open(self.server.config) as f:
            text = f.read()
        assert self.sharing in text
        with open(self.server.config, "w") as f:
            f.write(text.replace(self.sharing, sharing))
        self.sharing = sharing
        before = self.reloads()
        self.server.signal(signal.SIGHUP)
        while self.reloads() == before:
            time.sleep(0.01)

    def reloads(self):
        return sum('msg="reloaded"' in line for line in list(self.server.logs))


@pytest.fixture
def village():
    made = []

    def make(sharing):
        made.append(Village(sharing))
        return made[-1]
    yield make
    for v in made:
        v.server.stop()
        v.server.remove()


def text(value):
    return value.decode() if isinstance(value, bytes) else str(value)


def names(c, command='LIST "" *'):
    return [text(x.values[2]) for x in c.okay(command).all("LIST")]


def refused(r, code="NOPERM"):
    assert r.no and r.code == code, r


def rights(c, mailbox):
    """{identifier: rights} without the owner."""
    v = [text(x) for x in c.okay("GETACL " + mailbox).one("ACL").values]
    return dict(zip(v[3::2], v[4::2]))


def test_only_public_accounts_fill_everybodys_folder_list(village):
    v = village("accounts: [public], anyone: everybody")
    ann, joe, public = v.log_in("ann"), v.log_in("joe"), v.log_in("public")
    ann.okay("CREATE Old")
    ann.okay("SETACL Old anyone lr")
    v.reload("accounts: [public]")
    assert "Other Users/ann/Old" in names(joe)  # what is shared stays,
    ann.okay("SETACL Old anyone lr")  # programs may repeat it,
    refused(ann.cmd("SETACL Old anyone lrs"))
    refused(ann.cmd("SETACL INBOX anyone l"))
    ann.okay("SETACL Old joe lr")
    ann.okay("CREATE Old/New")  # and it does not spread
    assert rights(ann, "Old/New") == {"joe": "lr"}
    assert names(v.log_in("bob")) == ["INBOX", "Other Users", "Other Users/ann",
                                      "Other Users/ann/Old"]
    public.okay("CREATE News")
    public.okay("SETACL News anyone lr")
    public.okay("CREATE News/2027")
    assert "Shared/public/News/2027" in names(joe)
    end = time.monotonic() + 60  # the list is what has reached the disk
    while v.server.admin.checked("GET", "/sharing") != {"anyone": ["ann"]}:
        assert time.monotonic() < end
        time.sleep(0.05)
    v.server.admin.checked("POST", "/accounts/ann/rename", {"name": "anna"})
    assert v.server.admin.checked("GET", "/sharing") == {"anyone": ["anna"]}
    ann = v.log_in("ann")
    ann.okay("DELETEACL Old anyone")
    refused(ann.cmd("SETACL Old anyone lr"))


def test_one_account_shares_so_many_mailboxes(village):
    v = village("accounts: [public], mailboxes: 3")
    ann, public = v.log_in("ann"), v.log_in("public")
    v.log_in("joe")
    for c, fails in (ann, True), (public, False):
        c.okay("CREATE P")
        c.okay("SETACL P joe lr")
        c.okay("CREATE P/1")
        c.okay("CREATE P/2")
        c.okay("CREATE Q")
        for command in ("CREATE P/3", "SETACL Q joe lr"):
            r = c.cmd(command)
            assert r.ok if not fails else (r.no and r.code == "LIMIT"), r
        c.okay("SETACL P/1 joe lrs")  # it is shared already
    ann.okay("DELETEACL P/1 joe")
    ann.okay("SETACL Q joe lr")


def test_a_person_declines_what_others_share(village):
    v = village("accounts: [public]")
    ann, joe = v.log_in("ann"), v.log_in("joe")
    for name in "Spam", "Spam/More", "Nice":
        ann.okay("CREATE " + name)
        ann.okay("SETACL %s joe lr" % name)
    spam, nice = "Other Users/ann/Spam", "Other Users/ann/Nice"
    assert {spam, spam + "/More", nice} < set(names(joe))
    refused(joe.cmd('DELETEACL "%s" ann' % spam))  # only for oneself
    joe.okay('DELETEACL "%s" joe' % spam)
    ann.okay("CREATE Spam/Again")
    seen = ["INBOX", "Other Users", "Other Users/ann", nice]
    assert names(joe) == seen
    assert rights(ann, "Spam") == {"joe": "lr"}
    v.server.stop()
    v.server.start()
    joe = v.log_in("joe")
    assert names(joe) == seen
    joe.okay('UNSUBSCRIBE "%s"' % spam)  # some programs do, when a folder has gone
    assert names(joe) == seen
    joe.okay('SUBSCRIBE "%s"' % spam)
    assert {spam, spam + "/More", spam + "/Again"} < set(names(joe))
    assert names(joe, 'LIST (SUBSCRIBED) "" *') == [spam]


def test_sharing_within_a_domain_only(village):
    v = village("with: domain")
    ann, _, _ = [v.log_in(n) for n in ("ann@a.test", "joe@a.test", "eve@b.test")]
    ann.okay("SETACL INBOX joe@a.test lr")
    there, nowhere = [ann.cmd("SETACL INBOX %s lr" % n) for n in ("eve@b.test", "x@b.test")]
    refused(there)
    assert (there.code, there.text) == (nowhere.code, nowhere.text)  # both the same


def acl(c):
    """{identifier: rights} of INBOX, but for the owner."""
    values = [text(x) for x in c.okay("GETACL INBOX").one("ACL").values]
    return dict(zip(values[3::2], values[4::2]))


def test_the_next_owner_of_a_name_has_nothing_of_the_one_before(village):
    v = village("with: everybody")
    ann = v.log_in("ann@a.test")
    for n in "bob@b.test", "eve@a.test", "joe@a.test":
        v.log_in(n)
        ann.okay("SETACL INBOX %s lr" % n)
    ann.okay("SETACL INBOX -eve@a.test w")  # that goes by the name
    v.reload("with: domain")
    ann.okay("SETACL INBOX bob@b.test lr")  # as it is: nothing new
    for n in "bob@b.test", "eve@a.test":
        v.server.admin.delete(n)
    assert acl(ann) == {"joe@a.test": "lr", "-eve@a.test": "w"}
    v.server.admin.add("bob@b.test", "p")
    assert acl(ann) == {"joe@a.test": "lr", "-eve@a.test": "w"}
    refused(ann.cmd("SETACL INBOX bob@b.test lr"))
    assert names(v.log_in("bob@b.test")) == ["INBOX"]


def test_sharing_is_off(village):
    v = village("with: everybody")
    ann, joe = v.log_in("ann"), v.log_in("joe")
    ann.okay("SETACL INBOX joe lr")
    v.reload("with: nobody")
    assert names(joe) == ["INBOX"]
    refused(joe.cmd('SELECT "Other Users/ann/INBOX"'), "NONEXISTENT")
    refused(ann.cmd("SETACL INBOX joe lrs"), "CANNOT")
    assert "ACL" not in [c.upper() for c in v.log_in("joe").capabilities()]
    v.reload("with: everybody")
    assert "Other Users/ann/INBOX" in names(joe)
