"""An account is identified by its id: a new account gets nothing from a deleted account that had
the same name. test_backup.py tests the same for undelete and restore."""
import base64
import contextlib
import itertools
import json
import os
import threading

import pytest

from lib import imapc
from lib.jmap_sender import Sender, begin_sending, new_sender, serve_sending
from lib.lmtpc import Lmtp
from lib.managesievec import WORKER
from lib.smtp_relay import Relay
from sieve_scripts import activate, log_in

pytestmark = pytest.mark.tidemark_only

HAS_SIEVE = os.path.exists(WORKER)
MESSAGE = b"From: a@example.com\r\nSubject: private\r\n\r\nprivate\r\n"


@pytest.fixture(scope="module")
def relay():
    r = Relay()
    r.start()
    yield r
    r.stop()


@pytest.fixture(scope="module")
def server(relay):
    s = serve_sending(relay, more="sieve: {enabled: true}\n" if HAS_SIEVE else "").start()
    yield s
    assert s.stop() == 0
    s.remove()


def recreate(server, name):
    server.admin.delete(name)
    server.admin.add(name, "pw")


def name_in_same_partition(server, name):
    def partition(account):
        return server.admin.checked("GET", "/cluster/owner/" + account)["partition"]
    wanted = partition(name)
    return next(n for n in map("neighbour{}".format, itertools.count()) if partition(n) == wanted)


def test_only_the_uploader_can_use_an_upload(server):
    """RFC 8620 6.1."""
    def download(user):
        return user.http.request("GET", "/jmap/download/%s/%s/x" % (user.id, blob))[::2]

    def assert_is_missing(user):
        assert download(user)[0] == 404
        assert user.call("Email/parse", blobIds=[blob])["notFound"] == [blob]
        assert user.call("Email/import", emails={"k": {
            "blobId": blob, "mailboxIds": {user.inbox: True}}})["notCreated"]

    bob = new_sender(server, "uploader")
    blob = json.loads(bob.http.request("POST", "/jmap/upload/" + bob.id, MESSAGE)[2])["blobId"]
    assert download(bob) == (200, MESSAGE)
    assert_is_missing(new_sender(server, name_in_same_partition(server, bob.name)))
    recreate(server, bob.name)
    assert_is_missing(Sender(server, bob.name))


@contextlib.contextmanager
def held(relay):
    """The relay delays its reply to a message until the block ends."""
    relay.reset()
    relay.gate = threading.Event()
    try:
        yield
    finally:
        relay.gate.set()


def test_a_submission_at_the_relay_is_not_recorded_in_the_new_account(server, relay):
    bob = new_sender(server, "submitter")
    with held(relay):
        connection = begin_sending(bob, {"identityId": bob.identity, "emailId": bob.draft()})
        assert relay.reached.wait(60)
        recreate(server, bob.name)
    connection.close()
    # The server finishes its submissions before it stops.
    assert server.stop() == 0
    server.start()
    assert Sender(server, bob.name).call("EmailSubmission/get")["list"] == []


@pytest.mark.parametrize("name, script", [
    ("plain", b""),
    ("filed", b'require ["fileinto", "mailbox"]; fileinto :create "Private";'),
    ("discarded", b"discard;"),
    ("failed", b'require "fileinto"; fileinto "Nowhere/\x01";')],
    ids=["plain", "filed", "discarded", "failed"])
def test_a_delivery_in_progress_does_not_reach_the_new_account(server, name, script):
    def contents():
        shown = server.admin.checked("GET", "/accounts/" + name)
        return shown["folders"], server.admin.checked("GET", "/accounts/%s/history" % name)

    if script and not HAS_SIEVE:
        pytest.skip("built without dovecot-dev")
    server.admin.add(name, "pw")
    if script:
        activate(server, name, script)
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<a@example.com>")
        m.okay("RCPT TO:<%s>" % name)
        recreate(server, name)
        before = contents()
        assert m.cmd("DATA").code == 354
        m.send_raw(MESSAGE + b".\r\n")
        assert m.reply().code == (250 if name == "discarded" else 550)
    assert contents() == before


def test_the_new_account_has_its_own_activity_and_usage(server):
    def fail_login():
        with imapc.Client(server.host, server.ports["imap"]) as c:
            assert c.cmd("LOGIN active wrong").no

    def activity():
        shown = server.admin.checked("GET", "/accounts/active")
        return {key: shown[key] for key in keys if shown[key]}

    keys = {"sessions", "logins", "failures", "filters", "changes", "today"}
    server.admin.add("active", "pw")
    server.admin.checked("PUT", "/accounts/active/quota", {"messages": 1})
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        assert [m.deliver(["active"], MESSAGE)[1][0].code for _ in range(2)] == [250, 552]
    fail_login()
    old = log_in(server, "active")
    old.okay("CREATE Private")
    old.okay("DELETE Private")
    for _ in range(20):
        old.okay("NOOP")
    assert activity().keys() == keys
    server.admin.delete("active")
    fail_login()
    server.admin.add("active", "pw")
    assert activity() == {}
    with log_in(server, "active"):
        shown = activity()
    assert [login["times"] for login in shown["logins"]] == [1]
    assert len(shown["sessions"]) == 1 and shown["today"][0]["commands"] < 20
    old.close()


def test_an_import_secret_does_not_open_the_new_account(server):
    def authenticate():
        with imapc.Client(server.host, server.ports["imap"]) as c:
            return c.cmd("AUTHENTICATE X-TIDEMARK-IMPORT " + response)

    server.admin.add("imported", "pw")
    secret = server.admin.checked("POST", "/accounts/imported/import")["secret"]
    response = base64.b64encode(b"imported\0" + secret.encode()).decode()
    assert not authenticate().no
    recreate(server, "imported")
    assert authenticate().no
