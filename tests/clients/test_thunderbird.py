"""Thunderbird: what somebody shares appears and goes, how full the account is, and POP3."""
import pytest

from lib import dovecots
from lib.mails import simple_mail
from lib.moves import at, bring
from programs import left, until
from thunderbird import LIMIT, Thunderbird

pytestmark = [pytest.mark.tidemark_only, pytest.mark.slow]


@pytest.fixture
def thunderbird(server, account, tmp_path):
    t = Thunderbird(tmp_path, account, server.ports["imap"])
    yield t
    t.stop()


@pytest.fixture
def full_account(account, c, fill, admin):
    """Must precede Thunderbird, which reads the quota when the message arrives, and not again."""
    fill(c, "INBOX", 1)
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 1024})


def test_a_shared_folder_and_the_quota(new_account, connect, account, c, fill, full_account,
                                       thunderbird):
    owner = new_account()
    ann = connect(owner)
    ann.okay("CREATE Plans")
    fill(ann, "Plans", 2)
    ann.okay("SETACL Plans %s lrsw" % account.name)
    box = "Other Users/%s/Plans" % owner.name

    until(lambda: box in thunderbird.folders(), LIMIT, box)
    thunderbird.open_folder(box)
    until(lambda: thunderbird.run("return pane.gDBView?.rowCount;") == 2, LIMIT, "two mails")
    thunderbird.run("pane.threadTree.selectedIndex = 0;")
    until(lambda: c.okay('STATUS "%s" (UNSEEN)' % box).one("STATUS").values[1][1] == 1, LIMIT,
          "read")
    thunderbird.open_folder("INBOX")
    until(lambda: thunderbird.run("return main.getElementById('quotaLabel').value;") == "100%",
          LIMIT, "the quota")
    ann.okay("DELETEACL Plans " + account.name)
    until(lambda: box not in thunderbird.folders(), LIMIT, "gone")


# As "Search Messages" does it, with "Run search on server".
SEARCH = """
const session = Cc["@mozilla.org/messenger/searchSession;1"].createInstance(Ci.nsIMsgSearchSession);
const folder = server.rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags.Inbox);
const term = session.createTerm(), value = term.value;
term.attrib = value.attrib = Ci.nsMsgSearchAttrib.Body;
term.op = Ci.nsMsgSearchOp.Contains;
value.str = arguments[0];
term.value = value;
session.appendTerm(term);
session.addScopeTerm(Ci.nsMsgSearchScope.onlineMail, folder);
window.found = { subjects: [], done: false };
session.registerListener({
  onSearchHit(header) { window.found.subjects.push(header.subject); },
  onSearchDone() { window.found.done = true; },
  onNewSearch() {},
});
session.search(null);
"""


def test_threads_and_a_search_on_the_server(c, fill, thunderbird):
    fill(c, "INBOX", mails=[
        simple_mail(subject="first", body="some hay\r\n"),
        simple_mail(subject="another", body="a needle\r\n"),
        simple_mail(subject="answer", extra="References: <first@example.org>\r\n")])
    thunderbird.open_folder("INBOX")
    until(lambda: thunderbird.run("return pane.gDBView?.rowCount;") == 2, LIMIT, "two threads")
    thunderbird.run(SEARCH, "needle")
    until(lambda: thunderbird.run("return window.found.done;"), LIMIT, "the end of the search")
    assert thunderbird.run("return window.found.subjects;") == ["another"]


@pytest.fixture
def pop3(account, tmp_path):
    """pop3(port): Thunderbird, once it has fetched the first three mails and left them there."""
    started = []

    def start(port):
        t = Thunderbird(tmp_path, account, port, pop3=True)
        started.append(t)
        t.run("server.getNewMessages(inbox, null, null);")
        wait_for(t, 3)
        return t
    yield start
    for t in started:
        t.stop()


def wait_for(thunderbird, count):
    """Until it has that many mails, and has said good-bye to the server."""
    until(lambda: thunderbird.run(
        "return !server.serverBusy && inbox.getTotalMessages(false) >= arguments[0];", count),
        LIMIT, "%d mails" % count)
    assert thunderbird.run("return [...inbox.messages].length;") == count


def retrieved(server):
    return server.admin.metrics()["tidemark_pop3_messages_retrieved_total"]


def test_by_pop3_it_fetches_only_what_is_new(server, c, fill, pop3):
    fill(c, n=3)
    before = retrieved(server)
    thunderbird = pop3(server.ports["pop3"])
    assert retrieved(server) == before + 3
    fill(c, n=1)
    thunderbird.restart(server.ports["pop3"])
    wait_for(thunderbird, 4)
    assert retrieved(server) == before + 4
    assert left(c) == 4


@pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")
def test_by_pop3_it_fetches_nothing_again_after_a_dovecot(server, account, connect, fill, pop3):
    server.admin.passwd(account.name, "pass")
    account.password = "pass"
    dovecot = dovecots.Dovecot().start()
    try:
        old = at(dovecot, account)
        fill(old, n=5)
        old.select()
        old.okay(r"STORE 1:2 +FLAGS (\Deleted)")
        old.okay("EXPUNGE")  # so that its UIDs are not those of any new mailbox
        thunderbird = pop3(dovecot.pop3)
        bring(dovecot, server, account.name)
    finally:
        dovecot.stop()
    before = retrieved(server)
    fill(connect(account), n=1)
    thunderbird.restart(server.ports["pop3"])
    wait_for(thunderbird, 4)
    assert retrieved(server) == before + 1
