"""Messages that users move into and out of Junk are posted to rspamd, here a mock of it.
tests/clients/test_rspamd.py uses the real one."""
import re
import uuid

import pytest

from lib import imapc
from lib.jmapc import CORE, MAIL, Jmap, serve
from lib.mails import simple_mail
from lib.waiting import wait_until
from rspamd_mock import RspamdMock

pytestmark = pytest.mark.tidemark_only


class Site:
    def __init__(self):
        self.rspamd = RspamdMock().start()
        self.server = s = serve()
        with open(s.path("password"), "w", encoding="utf-8-sig", newline="") as f:
            f.write("open sesame\r\n")
        s.extra += ('rspamd: {url: "%s/sub/", password-file: "%s"}\npartitions: 4\n'
                    "accounts: {folders: [Junk, Trash, Archive]}\n"
                    % (self.rspamd.url, s.path("password")))
        s.start()

    def user(self, *subjects):
        """Returns a client whose INBOX has these messages."""
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        c.name = "u" + uuid.uuid4().hex[:8]
        self.server.admin.add(c.name, "pw")
        c.login(c.name, "pw")
        for subject in subjects:
            c.okay("APPEND INBOX ", imapc.Lit(simple_mail(subject), plus=True))
        c.select()
        return c

    def count(self, outcome):
        return sum(value for name, value in self.server.admin.metrics().items()
                   if name.startswith("tidemark_spam_learn_total") and '"%s"' % outcome in name)

    def learned(self):
        """Waits for the queue, and returns "CLASS SUBJECT" for each new request."""
        wait_until(lambda: self.server.admin.metrics()["tidemark_spam_learn_queue"] == 0)
        self.last, self.rspamd.requests = self.rspamd.requests, []
        return ["%s %s" % (path.removeprefix("/sub/learn"),
                           re.search(rb"Subject: (\S+)", body)[1].decode())
                for path, _, body in self.last]


@pytest.fixture(scope="module")
def site():
    s = Site()
    yield s
    assert s.server.stop() == 0
    s.server.remove()
    s.rspamd.stop()


def test_imap(site):
    c = site.user("a", "b", "c", "d")
    before = site.count("learned")
    c.okay("COPY 4 Archive")
    c.okay("COPY 1 Junk")
    c.okay("MOVE 2:3 Junk")
    c.okay("APPEND Junk ", imapc.Lit(simple_mail("e"), plus=True))
    assert site.learned() == ["spam a", "spam b", "spam c"]
    _, header, body = site.last[0]
    assert body == simple_mail("a")
    assert (header["Password"], header["Deliver-To"]) == ("open sesame", c.name)
    c.select("Junk")
    for command in ("UID MOVE 1 Trash", "UID COPY 2 Junk", "UID COPY 2 Archive", "UID MOVE 3 INBOX",
                    "UID STORE 4 +FLAGS (\\Deleted)", "EXPUNGE"):
        c.okay(command)
    assert site.learned() == ["ham b", "ham c"]
    assert site.count("learned") == before + 5


def test_jmap(site):
    j = Jmap(site.server, site.user("a").name, "pw")
    account = j.session()["primaryAccounts"][MAIL]

    def call(method, **arguments):
        return j.call([method, {"accountId": account, **arguments}], using=(CORE, MAIL))[0][1]
    boxes = {m["name"]: m["id"] for m in call("Mailbox/get")["list"]}
    (mail,) = call("Email/query")["ids"]
    for target, wanted in (("Junk", ["spam a"]), ("Archive", ["ham a"]), ("Junk", ["spam a"]),
                           ("Trash", [])):
        assert call("Email/set", update={mail: {"mailboxIds": {boxes[target]: True}}})["updated"]
        assert site.learned() == wanted


def test_between_accounts(site):
    owner, guest = site.user(), site.user("a")
    for mailbox in "Junk", "Trash", "Archive":
        owner.okay("SETACL %s %s lrsite" % (mailbox, guest.name))
    guest.okay('MOVE 1 "Other Users/%s/Junk"' % owner.name)
    assert site.learned() == ["spam a"]
    guest.select("Other Users/%s/Junk" % owner.name)
    for command in "COPY 1 Junk", "COPY 1 Trash", "MOVE 1 INBOX":
        guest.okay(command)
    assert site.learned() == ["ham a"]


def test_a_stalled_rspamd_delays_no_client_and_accounts_take_turns(site):
    many, one = site.user("many"), site.user("one")
    for _ in range(10):
        many.okay("COPY 1:* INBOX")
    dropped, gone = site.count("dropped"), site.count("gone")
    site.rspamd.may_answer.clear()
    many.okay("MOVE 1 Junk")
    wait_until(lambda: site.rspamd.requests)
    many.okay("MOVE 1:* Junk")
    one.okay("MOVE 1 Junk")
    assert site.count("dropped") == dropped + 23
    many.select("Junk")
    many.okay("STORE 1:998,1002:* +FLAGS.SILENT (\\Deleted)")
    many.okay("EXPUNGE")
    site.rspamd.may_answer.set()
    assert site.learned() == ["spam many", "spam one"] + ["spam many"] * 3
    assert site.count("gone") == gone + 997


@pytest.mark.slow
def test_failures(site):
    c = site.user("a", "b", "c")
    for status, outcome in (208, "ignored"), (403, "failed"):
        before, site.rspamd.status = site.count(outcome), status
        c.okay("MOVE 1 Junk")
        assert len(site.learned()) == 1 and site.count(outcome) == before + 1
    assert "status=403" in site.server.wait_log("rspamd did not learn a message")
    site.rspamd.status = 503
    c.okay("MOVE 1 Junk")
    wait_until(lambda: site.rspamd.requests)
    site.rspamd.stop()
    site.rspamd.requests, site.rspamd.status = [], 200
    site.rspamd.start()
    assert site.learned() == ["spam c"]


@pytest.mark.slow
def test_the_server_stops_while_rspamd_stalls():
    site = Site()
    site.rspamd.may_answer.clear()
    site.user("a", "b").okay("MOVE 1:2 Junk")
    wait_until(lambda: site.rspamd.requests)
    assert site.server.stop() == 0 and len(site.rspamd.requests) == 1
    site.server.remove()
    site.rspamd.stop()
