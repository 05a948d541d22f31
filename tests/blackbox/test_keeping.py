"""Trash and Junk are emptied after as many days as the configuration says, other folders if people
want it; what came into them later stays."""
from types import SimpleNamespace

import pytest

from lib.imapc import Client
from lib.jmap_mail import Mail
from lib.jmapc import serve
from lib.server import with_hooks
from lib.waiting import wait_until
from metadata_entries import get
from retention import fill, is_emptied, left, logged_in

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.skipif(not with_hooks(), reason="the days have to pass quickly")]
RULE_CHANGE = "/private/vendor/tidemark/rule-change"


def test_old_mail_goes_where_a_rule_says_so():
    with logged_in(31) as (s, c):
        for name, days in (("Lists", "7"), ("Bills", "90")):
            c.okay("CREATE " + name)
            c.okay('SETMETADATA %s (/shared/vendor/tidemark/keep "%s")' % (name, days))
        c.okay('SETMETADATA Junk (/shared/vendor/tidemark/keep "20d")')
        fill(c, "INBOX", "Bills", "Trash", "Junk", "Lists")
        for name in "Trash", "Junk", "Lists":
            is_emptied(s, c, name)
        s.wait_log("mail removed that was kept long enough")
        assert left(c, "INBOX") == left(c, "Bills") == 1
        changes = s.admin.checked("GET", "/accounts/joe")["changes"]
        assert ("rule", "Trash", 1) in {(e["service"], e["detail"], e["messages"]) for e in changes}


def test_mail_stays_for_all_its_days():
    """And one's own rule counts more than that of the configuration."""
    with logged_in(29) as (s, c):  # midnight may come meanwhile
        c.okay("CREATE Lists")
        c.okay('SETMETADATA Lists (/shared/vendor/tidemark/keep "1")')
        fill(c, "Trash", "Lists")
        is_emptied(s, c, "Lists")
        assert left(c, "Trash") == 1


@pytest.mark.slow
def test_minutes_that_were_meant_as_months_delete_nothing():
    with logged_in(400, "accounts: {folders: Trash, keep-trash: 6m, keep-deleted: 3m}\n") as (s, c):
        for option in ("keep-trash", "keep-deleted"):
            assert "m means minutes" in s.wait_log("accounts." + option)
        wait_until(lambda: c.okay('LIST "" "Deleted mail"').has("LIST"))
        c.okay("CREATE Witness")
        c.okay('SETMETADATA Witness (/shared/vendor/tidemark/keep "1")')
        fill(c, "Trash")
        for expired in (1, 2):  # The second sweep starts after the first one has ended.
            fill(c, "Witness")
            is_emptied(s, c, "Witness")
            assert (left(c, "Trash"), left(c, '"Deleted mail"')) == (1, expired)


def test_a_rule_that_means_nothing_is_refused():
    with logged_in(0) as (_, c):
        for value in "soon", "", "30 days", "-1", "1000000":
            r = c.cmd('SETMETADATA Trash (/shared/vendor/tidemark/keep "%s")' % value)
            assert r.status == "NO", value
        c.okay("SETMETADATA Trash (/shared/vendor/tidemark/keep NIL)")


def test_a_new_rule_or_role_spares_old_mail_for_seven_days():
    s = serve("accounts: {keep-trash: 1d, keep-junk: 1d}\n")
    s.args += ["--collect-after", "1"]
    s.env["TIDEMARK_DAYS_AHEAD"] = "6"  # midnight may pass during the test
    folders = "ByRule", "ByImap", "ByJmap"
    try:
        s.start().admin.add("joe", "pw")
        with Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            for name in *folders, "Witness":
                c.okay("CREATE " + name)
            fill(c, *folders)
            c.okay('SETMETADATA ByRule (/shared/vendor/tidemark/keep "1")')
            c.okay('SETMETADATA ByImap (/private/specialuse "\\\\Trash")')
            mail = Mail(s, SimpleNamespace(name="joe", password="pw"))
            change = {mail.mailboxes()["ByJmap"]["id"]: {"role": "junk"}}
            assert mail.call("Mailbox/set", update=change)["updated"]
            mail.http.close()

            # The sweep visits mailboxes in the order of their names, so Witness is the last one.
            c.okay('SETMETADATA Witness (/shared/vendor/tidemark/keep "1")')
            fill(c, "Witness")
            is_emptied(s, c, "Witness")
            assert [left(c, name) for name in folders] == [1, 1, 1]
            assert c.cmd("SETMETADATA ByRule (%s NIL)" % RULE_CHANGE).no
            assert get(c, "ByRule", RULE_CHANGE) == {RULE_CHANGE: None}
        assert s.stop() == 0
        s.env["TIDEMARK_DAYS_AHEAD"] = "8"
        s.start()
        with Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            for name in folders:
                is_emptied(s, c, name)
    finally:
        s.remove()
