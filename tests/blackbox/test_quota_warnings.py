"""Quota warnings: one message each time an account crosses a percentage of its quota."""
import email
import email.policy
import signal
import subprocess
import uuid

import pytest

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import Server, binary
from lib.waiting import wait_until
from ximport import OLD, bring, enter

pytestmark = pytest.mark.tidemark_only
WARNINGS = """partitions: 4
quota-warnings:
  percent: [95, 80%]
  from: Köln Support <help@example.org>
  subject: "{percent} % belegt"
  text: |
    Grüße, {account}!
    {used} von {limit} {a b}
"""
FETCH = "FETCH %s (BODY.PEEK[])"


@pytest.fixture(scope="module")
def warning_server():
    s = Server(extra=WARNINGS).start()
    yield s
    assert s.stop() == 0
    s.remove()


class User:
    def __init__(self, server, **quota):
        self.server, self.name = server, "u%s@example.org" % uuid.uuid4().hex[:8]
        server.admin.add(self.name, "pw")
        self.limit(**quota)

    def limit(self, **quota):
        self.server.admin.checked("PUT", "/accounts/%s/quota" % self.name, quota)

    def client(self):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        c.login(self.name, "pw")
        c.select()
        return c

    def deliver(self, size):
        mail = simple_mail(body="")
        mail += (b"x" * 98 + b"\r\n") * ((size - len(mail) - 300) // 100)
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            assert m.deliver([self.name], mail)[1][0].code == 250

    def warnings(self):
        """The leader queues a warning before it answers the change that caused it, so the warning
        is stored before any later change."""
        with self.client() as c:
            c.okay("SUBSCRIBE INBOX")
            c.okay("UNSUBSCRIBE INBOX")
            found = c.okay("SEARCH HEADER Auto-Submitted auto-generated").search()
            return [email.message_from_bytes(c.okay(FETCH % n).fetches()[0][1]["BODY[]"],
                                             policy=email.policy.default) for n in found]

    def percents(self):
        return [int(w["Subject"].split()[0]) for w in self.warnings()]

    def expunge(self, uids):
        with self.client() as c:
            c.okay("UID STORE %s +FLAGS (\\Deleted)" % uids)
            c.okay("EXPUNGE")


def test_one_warning_for_each_crossing(warning_server):
    user = User(warning_server, storage=100 * 1024)
    user.deliver(70000)
    assert user.percents() == []
    user.deliver(14000)
    user.deliver(1000)
    (warning,) = user.warnings()
    assert warning["From"] == "Köln Support <help@example.org>" and warning["To"] == user.name
    assert warning["Subject"] == "80 % belegt"
    greeting, amounts = warning.get_content().splitlines()
    assert greeting == "Grüße, %s!" % user.name
    assert amounts.startswith("8") and amounts.endswith(" KB von 100.0 KB {a b}")
    user.deliver(13000)
    assert user.percents() == [80, 95]
    user.expunge(5)  # to between the thresholds
    user.deliver(1000)
    assert user.percents() == [80, 95]
    user.expunge(2)
    user.deliver(14000)
    assert user.percents() == [80, 95, 80]
    assert warning_server.admin.metrics()["tidemark_quota_warnings_total"] >= 3


def test_a_full_mailbox_gets_the_highest_warning_only(warning_server):
    user = User(warning_server, messages=2)
    with user.client() as c:
        c.okay("APPEND INBOX ", imapc.Lit(simple_mail(), plus=True))
        c.okay("COPY 1 INBOX")
        assert user.percents() == [95]
        assert c.cmd("COPY 1 INBOX").code == "OVERQUOTA"
    assert "2 von 2" in user.warnings()[0].get_content()


def test_a_changed_quota_is_a_crossing(warning_server):
    user = User(warning_server, storage=1000000)
    user.deliver(85000)
    user.limit(storage=100000)
    assert user.percents() == [80]
    user.limit(storage=200000)
    user.deliver(85000)
    assert user.percents() == [80, 80]


def test_no_warning_takes_a_uid_during_an_import(warning_server):
    user = User(warning_server, messages=5)
    importer = enter(warning_server, lambda: imapc.Client(
        warning_server.host, warning_server.ports["imap"]), user)
    importer.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    assert bring(importer, "INBOX", [1, 2, 3], 40).ok
    user.limit(messages=3)
    assert user.percents() == [] and bring(importer, "INBOX", [4], 41).ok
    user.limit(messages=6)
    user.deliver(1000)
    assert user.percents()[0] == 80


def test_no_warning_follows_the_copies_of_an_import(warning_server):
    user = User(warning_server, messages=5)
    importer = enter(warning_server, lambda: imapc.Client(
        warning_server.host, warning_server.ports["imap"]), user)
    importer.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    assert bring(importer, "INBOX", [1, 2], 40).ok
    for command in ("XIMPORT Label (UIDVALIDITY 5)", "EXAMINE INBOX", "UID COPY 1:2 Label"):
        importer.okay(command)
    assert user.percents() == [] and bring(importer, "INBOX", [3], 41).ok


def test_no_second_warning_after_a_crash(warning_server):
    user = User(warning_server, storage=100000)
    user.deliver(82000)
    assert user.percents() == [80]
    warning_server.kill()
    warning_server.start()
    user.deliver(1000)
    assert user.percents() == [80]


@pytest.mark.slow
def test_an_unsent_warning_follows_when_the_account_is_next_used():
    s = Server(extra="partitions: 4\n").start()
    try:
        user = User(s, storage=100000)
        user.deliver(82000)
        assert user.percents() == []
        s.kill()
        s.extra = WARNINGS
        s.write_config()
        s.start()
        assert user.percents() == [80]
    finally:
        s.remove()


@pytest.mark.slow
def test_a_lower_default_quota_warns_with_the_built_in_text():
    s = Server(extra="partitions: 4\n", args=["--collect-after", "1"]).start()
    try:
        user = User(s, mailboxes=5)
        user.deliver(82000)
        s.extra += "quota: {storage: 100000}\nquota-warnings: {percent: 80}\n"
        s.write_config()
        s.signal(signal.SIGHUP)
        wait_until(user.warnings)
        (warning,) = user.warnings()
        assert warning["Subject"] == "Your mailbox is 80% full"
        assert warning["From"] == "Postmaster <postmaster@example.org>"
    finally:
        s.remove()


@pytest.mark.slow
@pytest.mark.parametrize("option, complaint", [
    ("percent: [80, 101]", "is not a percentage"), ("percent: 0", "is not a percentage"),
    ("text: 'Dear {user}'", "unknown variable"), ("from: Support", "is not a mail address")])
def test_invalid_options_are_reported(tmp_path, option, complaint):
    config = tmp_path / "t.yaml"
    config.write_text("data: %s\nquota-warnings: {%s}\n" % (tmp_path, option))
    done = subprocess.run([binary(), "--config", config, "--check"], capture_output=True, text=True)
    assert done.returncode != 0 and "t.yaml:2:" in done.stderr and complaint in done.stderr
