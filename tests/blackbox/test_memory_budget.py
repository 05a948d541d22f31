"""All protocols charge one memory budget, with a limit for each account and one for the node."""
import json
import resource
import smtplib
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from large_requests import MESSAGE, MIB, REFUSALS, Login, charged, imap, running, send, status_of
from lib.imapc import Lit
from lib.jmap_mail import Mail
from lib.jmapc import CORE, serve
from lib.server import is_sanitized
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


def hold(node, client, size):
    """Starts a request that makes the node hold `size` bytes."""
    before = charged(node)
    s = send(node, client, "POST /jmap/api", "Content-Length: %d" % (size + 1), body=bytes(size))
    wait_until(lambda: charged(node) >= before + size)
    return s


def deliver(node, *names):
    with smtplib.LMTP(node.host, node.ports["lmtp"]) as lmtp:
        try:
            lmtp.sendmail("a@example.org", names, MESSAGE)
        except smtplib.SMTPDataError as e:
            return e.smtp_code
    return 250


def test_a_full_node_refuses_the_large_account_and_serves_the_modest_one():
    with running(serve("memory: {clients: 32M}\n")) as node:
        greedy, modest = Login(node, "greedy"), Login(node, "modest")
        client, c = Mail(node, greedy), imap(node, greedy)
        blob = client.upload(MESSAGE)["blobId"]
        c.okay("APPEND INBOX ", Lit(MESSAGE))
        c.select()
        held = [hold(node, client, 8 * MIB), hold(node, client, 8 * MIB),
                hold(node, Mail(node, Login(node, "third")), 64 * 1024)]

        assert b"NO [UNAVAILABLE]" in c.cmd("APPEND INBOX ", Lit(MESSAGE)).tagged.raw
        assert b"NO [UNAVAILABLE]" in c.cmd("FETCH 1 BODY[]").tagged.raw
        assert client.http.request("POST", "/jmap/upload/" + client.id, MESSAGE)[0] == 503
        assert client.http.request("GET", "/jmap/download/%s/%s/f" % (client.id, blob))[0] == 503
        assert deliver(node, "greedy") == 451
        with socket.create_connection((node.host, node.ports["pop3"]), timeout=30) as s:
            s.sendall(b"USER greedy\r\nPASS secret\r\nRETR 1\r\nQUIT\r\n")
            assert b"-ERR [SYS/TEMP]" in s.makefile("rb").read()
        assert c.okay("NOOP") and "Inbox" in client.mailboxes()
        assert node.admin.metrics()[REFUSALS % "node"] >= 6
        assert "account=greedy" in node.wait_log("memory limit reached")

        neighbour, other = imap(node, modest), Mail(node, modest)
        neighbour.okay("APPEND INBOX ", Lit(MESSAGE))
        neighbour.select()
        neighbour.okay("FETCH 1 BODY[]")
        assert other.download(other.upload(MESSAGE)["blobId"]) == MESSAGE
        assert deliver(node, "modest") == 250

        for s in held:
            s.close()
        wait_until(lambda: charged(node) == 0)
        assert c.okay("FETCH 1 BODY[]") and deliver(node, "greedy") == 250


@pytest.mark.slow
def test_attachments_count_toward_the_limit_of_the_account():
    """Other requests hold all but 4 MiB. Each file alone fits."""
    with running(serve("memory: {clients: 1G}\n")) as node:
        client = Mail(node, Login(node, "ann"))
        files = [{"blobId": client.upload(bytes([i]) * 3 * MIB)["blobId"]} for i in range(2)]

        def error(attachments):
            r = client.call("Email/set", create={"d": {"attachments": attachments, "mailboxIds": {
                client.mailboxes()["Inbox"]["id"]: True}}})
            return r["notCreated"] and r["notCreated"]["d"]["type"]
        held = [hold(node, client, size * MIB) for size in [9] * 6 + [7]]
        assert (error(files), error(files[:1])) == ("rateLimit", None)
        assert node.admin.metrics()[REFUSALS % "account"] == 1
        held.pop().close()
        wait_until(lambda: error(files) is None)


def test_unread_input_is_charged():
    with running(serve()) as node:
        c = imap(node, Login(node, "ann"))
        c.send_raw(b"a SEARCH" + (b" TEXT {60000+}\r\n" + b"x" * 60000) * 3)
        wait_until(lambda: charged(node) > 100000)
        c.close()
        wait_until(lambda: charged(node) == 0)


@pytest.mark.slow
def test_concurrent_imports_wait_for_each_other():
    """Only one of the messages fits beside the memory that other requests hold."""
    with running(serve("memory: {clients: 1G}\n")) as node:
        login = Login(node, "ann")
        clients = [Mail(node, login) for _ in range(4)]
        inbox = {clients[0].mailboxes()["Inbox"]["id"]: True}
        blobs = [c.upload(b"X: %d\r\n" % i + MESSAGE * 80)["blobId"] for i, c in enumerate(clients)]
        held = [hold(node, clients[0], 9 * MIB) for _ in range(6)]

        def errors(client, blob):
            return client.call("Email/import", emails={
                "k": {"blobId": blob, "mailboxIds": inbox}})["notCreated"]
        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(errors, clients, blobs)) == [None] * 4
        for s in held:
            s.close()
        wait_until(lambda: charged(node) == 0)


def assert_state_is_bounded(node, login, keep):
    """Opens sessions until keep(session) is refused, about 2 MiB below half of the limit."""
    held = [hold(node, Mail(node, login), size * MIB) for size in (8, 8, 8, 7)]
    sessions = [imap(node, login)]
    while keep(sessions[-1]):
        assert len(sessions) < 20
        sessions.append(imap(node, login))
    assert len(sessions) > 1
    sessions[-1].okay("APPEND INBOX ", Lit(MESSAGE))
    for c in sessions + held:
        c.close()
    wait_until(lambda: charged(node) == 0)


@pytest.mark.slow
def test_search_contexts_and_notify_are_charged():
    def search(c):
        c.select()
        r = c.okay("SEARCH RETURN (UPDATE)", *[" SUBJECT ", Lit(b"x" * 60000)] * 4)
        return not any(b"NOUPDATE" in line.raw for line in r.untagged)

    def notify(c):
        r = c.cmd("NOTIFY SET (personal (MailboxName))")
        assert r.ok or b"NOTIFICATIONOVERFLOW" in r.tagged.raw
        return r.ok

    with running(serve("memory: {clients: 1G}\n")) as node:
        login = Login(node, "ann")
        with imap(node, login) as c:
            for i in range(200):
                c.okay("CREATE %03d%s" % (i, "x" * 990))
        for keep in search, notify:
            assert_state_is_bounded(node, login, keep)


@pytest.mark.slow
def test_a_sorted_list_is_charged():
    with running(serve("memory: {clients: 1G}\n")) as node:
        login = Login(node, "ann")
        c, client = imap(node, login), Mail(node, login)
        c.okay("APPEND INBOX", *[" ", Lit(b"Subject: a\r\n\r\n", plus=True)] * 1000)
        c.select()
        for _ in range(5):
            c.okay("COPY 1:* INBOX")
        held = [hold(node, client, 9 * MIB) for _ in range(7)]
        held.append(hold(node, client, 65 * MIB - int(charged(node)) - 64 * 1024))
        assert c.okay("SORT RETURN (COUNT) (SIZE) UTF-8 ALL")
        assert b"NO [UNAVAILABLE]" in c.cmd("SORT RETURN (ALL) (SIZE) UTF-8 ALL").tagged.raw
        held.pop().close()
        wait_until(lambda: c.cmd("SORT RETURN (ALL) (SIZE) UTF-8 ALL").ok)


@pytest.mark.slow
def test_the_default_budget_follows_the_limit_of_the_process_and_exhaustion_is_logged():
    node = serve().start()
    try:
        if is_sanitized():
            pytest.skip("sanitizers need unlimited address space")
        client = Mail(node, Login(node, "ann"))
        resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (1024 * MIB, 1024 * MIB))
        node.signal(1)
        wait_until(lambda: node.admin.metrics()["tidemark_client_memory_limit_bytes"] == 256 * MIB)
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (MIB, MIB))
        body = json.dumps({"using": [CORE], "methodCalls": [
            ["Core/echo", {"a": "x" * 9 * MIB}, "0"]]}).encode()
        with pytest.raises((OSError, ValueError)):
            for _ in range(6):
                status_of(send(node, client, "POST /jmap/api", "Content-Type: application/json",
                               "Content-Length: %d" % len(body), body=body))
        assert "level=error" in node.wait_log("out of memory")
    finally:
        node.kill()
        node.remove()
