"""Roundcube in a browser: people who share a folder, and one with many mails, as they see it."""
import datetime

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from programs import left, until
from roundcube import LIMIT, Person, Webmail, open_browser

pytestmark = [pytest.mark.tidemark_only, pytest.mark.slow]


@pytest.fixture
def webmail(server, tmp_path):
    w = Webmail(tmp_path, server.host, server.ports["imap"])
    yield w
    w.stop()


@pytest.fixture
def browser(webmail):
    b = open_browser()
    yield b
    b.quit()


def test_two_people_share_a_folder(webmail, browser, account, new_account, connect, c, fill, admin):
    guest = new_account()
    g = connect(guest)
    box = "Other Users/%s/Plans" % account.name
    c.okay("CREATE Plans")
    fill(c, "Plans", mails=[simple_mail(subject="the %s plan" % n) for n in ("old", "new")])
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 2048})

    ann = Person(browser, webmail, account)
    ann.see("#quotadisplay .count", "50%")
    ann.share("Plans", "nobody-there")
    until(lambda: webmail.refusals() == ["NO [NONEXISTENT] No such account"], LIMIT, "refused")
    ann.share("Plans", guest.name)
    ann.see("#acltable td.user", guest.name)

    joe = Person(browser, webmail, guest)
    joe.subscribe("Plans")
    until(lambda: g.okay('LIST (SUBSCRIBED) "" *').all("LIST"), LIMIT, "subscribed")
    joe.open_folder(box)
    joe.see("#mailboxlist a", "Plans\n2")
    joe.see("#messagelist td.subject a", "the new plan")

    ann = Person(browser, webmail, account)
    ann.unshare("Plans", guest.name)
    until(lambda: not g.okay('LIST "" "Other Users/*"').all("LIST"), LIMIT, "unshared")
    joe = Person(browser, webmail, guest)
    assert joe.texts("#mailboxlist a") == ["Inbox"]
    assert len(webmail.refusals()) == 1


def test_a_mail_of_others_goes_to_ones_own_trash(webmail, browser, account, new_account, connect, c,
                                                 fill):
    guest = new_account()
    g = connect(guest)
    box = "Other Users/%s/Plans" % account.name
    c.okay("CREATE Plans")
    fill(c, "Plans", mails=[simple_mail(subject="the %s plan" % n) for n in ("old", "new")])
    c.okay("SETACL Plans %s lrswite" % guest.name)
    g.okay('SUBSCRIBE "%s"' % box)

    joe = Person(browser, webmail, guest)
    joe.open_folder(box)
    joe.click("#messagelist td.subject a", "the new plan")
    joe.see("#mailboxlist a", "Plans\n1")  # it is read
    joe.click("a.delete")
    until(lambda: left(c, "Plans") == 1, LIMIT, "moved")
    assert left(g, "Trash") == 1
    assert webmail.refusals() == ["NO [TRYCREATE] No such mailbox"]


def test_deleted_mail_comes_back_without_help(webmail, browser, account, c, fill, admin):
    admin.checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 14})
    fill(c, mails=[simple_mail(subject=s) for s in ("a letter", "the bill")])
    c.select()
    c.okay("STORE 1:* +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")

    ann = Person(browser, webmail, account)
    ann.open_folder("Deleted mail")
    ann.click("#messagelist td.subject a", "the bill")
    until(lambda: browser.execute_script("return rcmail.message_list.get_selection().length"),
          LIMIT, "a selection")
    ann.command("move", "INBOX")
    until(lambda: left(c) == 1, LIMIT, "moved")
    assert left(c, '"Deleted mail"') == 1
    ann.open_folder("INBOX")
    ann.see("#messagelist td.subject a", "the bill")
    assert webmail.refusals() == []


MAILS = 20000
COLUMNS = ("arrival", "date", "subject", "from", "to", "cc", "size")


def shuffled(n, column):
    """Another order of the same numbers for each column; by arrival they ascend."""
    return n * (1 + 7910 * COLUMNS.index(column)) % MAILS


def subject(n):
    return "s%05d" % shuffled(n, "subject")


def numbered(n):
    """Each tenth mail begins a thread."""
    date = datetime.datetime(2020, 1, 1) + datetime.timedelta(minutes=shuffled(n, "date"))
    answers = "References: <m%d@example.org>\r\n" % (n - n % 10) if n % 10 else ""
    return ("From: p%05d@example.org\r\nTo: q%05d@example.org\r\nCc: r%05d@example.org\r\n"
            "Subject: %s\r\nDate: %s\r\nMessage-ID: <m%d@example.org>\r\n%s\r\n%s %s\r\n" % (
                shuffled(n, "from"), shuffled(n, "to"), shuffled(n, "cc"), subject(n),
                date.strftime("%a, %d %b %Y %H:%M:%S +0000"), n, answers,
                "x" * (shuffled(n, "size") // 20), "needle" if n == 777 else "")).encode()


def fill_inbox(c):
    """Returns which mail each column has first."""
    first = {column: [n for n in range(MAILS) if shuffled(n, column) == 0] for column in COLUMNS}
    sizes = []
    for at in range(0, MAILS, 500):
        parts = ["APPEND INBOX"]
        for n in range(at, at + 500):
            parts += [" ", Lit(numbered(n), plus=True)]
            sizes.append(len(parts[-1].data))
        c.okay(*parts)
    first["size"] = [sizes.index(min(sizes))]
    return {column: subject(n) for column, (n, *_) in first.items()}


def test_20000_mails_are_sorted_threaded_and_searched(webmail, browser, account, c):
    first = fill_inbox(c)
    for box in "Old", "Older":
        c.okay("CREATE " + box)
        c.okay("SUBSCRIBE " + box)
        c.okay("APPEND %s " % box, Lit(simple_mail(subject="in " + box, body="a needle\r\n")))
    ann = Person(browser, webmail, account)
    for column in COLUMNS:
        for order in "DESC", "ASC":
            ann.list_by(column, order)
        ann.see("#messagelist tbody tr:first-child td.subject a", first[column])
    ann.list_by("arrival", "ASC", threads=1)
    ann.see("#messagelist tr.thread td.subject a", subject(0))
    ann.search_everywhere("needle")
    for wanted in subject(777), "in Old", "in Older":
        ann.see("#messagelist td.subject a", wanted)
    assert webmail.refusals() == []
