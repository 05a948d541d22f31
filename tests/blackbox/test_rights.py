"""Who may do what: a session has the rights of the person who logged in, and no longer than he has
them himself."""
import time

import pytest

from lib.imapc import Closed, Lit
from lib.mails import simple_mail
from lib.waiting import let_time_pass

pytestmark = pytest.mark.tidemark_only

SOON = 3.0  # seconds; it takes milliseconds, but the machine may be busy


def ends(c):
    """The session is told that it is over, and closed, without having said anything."""
    start = time.monotonic()
    last = c.expect_closed()
    assert last and last[-1].name == "BYE" and last[-1].code == "EXPIRED", last
    assert time.monotonic() - start < 5 * SOON


@pytest.fixture
def sessions(connect, account, fill):
    """What a person may have open: logged in only, a mailbox selected, one in IDLE."""
    quiet, selected, idle = (connect(account) for _ in range(3))
    fill(selected, "INBOX", 1)
    selected.select()
    idle.select()
    idle.idle()
    return quiet, selected, idle


def test_a_changed_password_ends_all_sessions(connect, account, admin, sessions):
    admin.passwd(account.name, "another")
    for c in sessions:
        ends(c)
    c = connect()
    assert c.cmd("LOGIN %s another" % account.name).ok
    let_time_pass(SOON, "the end of the earlier sessions is announced repeatedly for a while")
    assert c.select().one("EXISTS").number == 1


def test_a_deleted_account_ends_all_sessions(account, admin, sessions):
    admin.delete(account.name)
    for c in sessions:
        ends(c)


def test_nobody_reads_the_mail_of_who_has_his_name_next(connect, account, admin, fill):
    """Whatever he asks at the very moment in which the name changes hands."""
    old = connect(account, select="INBOX")
    admin.delete(account.name)
    admin.add(account.name, account.password)
    new = connect(account)
    fill(new, "INBOX", 1)
    seen = b""
    try:
        old.send_raw(b"a SELECT INBOX\r\nb FETCH 1:* BODY[]\r\nc LIST \"\" *\r\nd NOOP\r\n")
        while True:
            seen += old.read_line()
    except (Closed, OSError):
        pass
    assert b"FETCH" not in seen and b"LIST" not in seen and b"1 EXISTS" not in seen
    assert new.select().one("EXISTS").number == 1


def test_another_accounts_changes_end_nobody(connect, account, new_account, admin):
    c = connect(account, select="INBOX")
    tag = c.idle()
    other = new_account()
    admin.passwd(other.name, "another")
    admin.delete(other.name)
    time.sleep(0.5)
    assert c.idle_done(tag).ok
    assert c.okay("APPEND INBOX ", Lit(simple_mail()))
