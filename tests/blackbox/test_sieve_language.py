"""Extensions of Sieve that need the server: other scripts, uses of mailboxes, the spam filter in
front, time zones."""
import datetime
import os

import pytest

from sieve_scripts import NEEDS_SIEVE, Filtered, codes, told

pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def s():
    f = Filtered("keep;", ", spam-header: X-Spam-Score, spam-score: 20",
                 env={**os.environ, "TZ": "Asia/Tokyo"})
    yield f
    f.end()


def is_discarded(s, name, extra=""):
    before = len(s.mails(name))
    assert codes(s.deliver(name, extra=extra)) == [250]
    return len(s.mails(name)) == before


def test_include(s):
    """RFC 6609: of the account's own scripts. One that has changed counts at once, though the other
    is as it was."""
    main = ('require ["include", "variables"]; global "found"; include "other";\n'
            'if string "${found}" "yes" { discard; }')
    other = 'require ["include", "variables"]; global "found"; set "found" "%s";'
    for found in ("yes", "no", "yes"):
        s.activate("ann", main, other=other % found)
        assert is_discarded(s, "ann") == (found == "yes")
    s.activate("ann", 'require "include"; include :optional "nowhere"; discard;')
    assert is_discarded(s, "ann")
    s.activate("ann", 'require "include"; include "nowhere"; discard;')
    assert not is_discarded(s, "ann")
    [mail] = told(s.mails("ann"))
    assert b"nowhere" in mail


def test_the_use_of_a_mailbox(s):
    """RFC 8579: whatever it is called."""
    s.activate("bob", 'require ["fileinto", "special-use"];\n'
               'if specialuse_exists "INBOX" "\\\\Junk" { stop; }\n'
               'if specialuse_exists "Werbung" "\\\\Junk" {'
               ' fileinto :specialuse "\\\\Junk" "INBOX"; }')
    s.client("bob").okay('CREATE "Werbung" (USE (\\Junk))')
    assert codes(s.deliver("bob")) == [250]
    assert [len(s.mails("bob", m)) for m in ("Werbung", "INBOX")] == [1, 0]


def test_spamtest(s):
    """RFC 5235: 20 is certain spam."""
    s.activate("cy", 'require ["spamtestplus", "relational", "comparator-i;ascii-numeric"];\n'
               'if spamtest :percent :value "ge" :comparator "i;ascii-numeric" "50" { discard; }')
    assert is_discarded(s, "cy", "X-Spam-Score: 12.5\r\n")
    assert not is_discarded(s, "cy", "X-Spam-Score: 5.1\r\n")
    assert not is_discarded(s, "cy")


def test_the_time_here(s):
    now = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=9)))
    s.activate("dan", 'require "date"; if allof(currentdate "zone" "+0900",'
               ' currentdate "date" ["%s", "%s"]) { discard; }'
               % (now.date(), now.date() + datetime.timedelta(days=1)))
    assert is_discarded(s, "dan")


def test_the_environment(s):
    """RFC 5183."""
    s.activate("eve", 'require "environment"; if allof(environment "location" "MDA",'
               ' environment "phase" "during", environment :matches "name" "*",'
               ' environment :matches "host" "?*") { discard; }')
    assert is_discarded(s, "eve")


def test_a_mailbox_is_made_for_its_special_use(s):
    """RFC 8579: it gets the one that was asked for, and no later one does."""
    s.activate("ute", 'require ["fileinto", "mailbox", "special-use"];'
               'fileinto :specialuse "\\\\Archive" :create "Ablage";'
               'fileinto :create "Other";')
    for _ in range(2):
        assert codes(s.deliver("ute@example.net")) == [250]
    found = s.client("ute").okay('LIST (SPECIAL-USE) "" * RETURN (STATUS (MESSAGES))')
    [line] = found.all("LIST")
    assert line.values[2] == "Ablage" and "\\Archive" in line.values[0]
    assert found.one("STATUS").values[1] == ["MESSAGES", 2]
