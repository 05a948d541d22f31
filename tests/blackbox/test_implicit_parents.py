"""A message for a name that exists only as a parent creates that mailbox (M4)."""
import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from shared_boxes import refused

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def p(people):
    return people


def count(c, mailbox):
    """Returns None if the mailbox does not exist."""
    return None if c.cmd("EXAMINE " + mailbox).no else c.mirror.exists


@pytest.mark.parametrize("command", [
    ["APPEND a/b ", Lit(simple_mail())], ["APPEND a/b ", Lit(simple_mail(), plus=True)],
    ["APPEND a/b ", Lit(simple_mail(body="0123456789\r\n" * 50000))],
    ["REPLACE 1 a/b ", Lit(simple_mail())], ["COPY 1 a/b"], ["MOVE 1 a/b"]])
def test_the_parent_is_created(p, command):
    p.owner.okay("CREATE a/b/c")
    p.owner.okay("CREATE a/xy")
    p.owner.okay("SELECT Box")
    refused(p.owner.cmd(command[0].replace("a/b", "a/x"), *command[1:]), "TRYCREATE")
    p.owner.okay(*command)
    assert [count(p.owner, name) for name in ("a", "a/b", "a/b/c")] == [None, 1, 0]


def test_a_guest_needs_the_rights_and_a_visible_child(p):
    p.owner.okay("CREATE Box/hidden/c")
    p.give("lri")
    p.owner.okay("CREATE Box/b/c")
    p.append(p.guest, "INBOX")
    p.guest.okay("SELECT INBOX")
    for rights, name in ("lri", "Box/b"), ("lrk", "Box/b"), ("lrik", "Box/hidden"):
        p.give(rights)
        refused(p.append(p.guest, p.name_of(name)), "TRYCREATE")
        refused(p.guest.cmd("MOVE 1 " + p.name_of(name)), "TRYCREATE")
        assert count(p.owner, name) is None
    p.guest.okay("MOVE 1 " + p.name_of("Box/b"))
    assert [count(p.guest, name) for name in ("INBOX", p.name_of("Box/b"))] == [0, 1]


def test_the_quota_of_mailboxes_applies(p, server):
    p.owner.okay("CREATE a/b")
    server.admin.checked("PUT", "/accounts/%s/quota" % p.owner_account.name, {"mailboxes": 3})
    refused(p.append(p.owner, "a"), "OVERQUOTA")
    assert count(p.owner, "a") is None
