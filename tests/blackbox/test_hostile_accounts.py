"""Hostile accounts cost a node bounded memory, and do not hold its event loop.

Both quantities are independent of the machine's load: the growth of the peak resident memory, and
the CPU time that the loop uses while a neighbour's NOOP is unanswered."""
import contextlib
import glob
import itertools
import json
import resource
import select
import threading

import pytest

from large_requests import (MESSAGE, MIB, REFUSALS, Login, charged, imap, multipart, running, send,
                            status_of)
from lib.imapc import Lit
from lib.jmap_mail import Mail, path_of
from lib.jmapc import CORE, MAIL, serve
from lib.server import is_sanitized, with_hooks
from lib.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.tidemark_only]

LARGE = b"Subject: large\r\n\r\n" + (b"x" * 998 + b"\r\n") * 20000


class Attack:
    """A node with one event loop and 3 GB of address space, and a hostile account on it."""

    def __init__(self, node):
        self.node, self.login = node, Login(node, "hostile")
        self.mail, self.imap = Mail(node, self.login), imap(node, self.login)
        self.imap.timeout = 600
        self.inbox = {self.mail.mailboxes()["Inbox"]["id"]: True}
        self.neighbour = imap(node, Login(node, "neighbour"))
        self.proc = "/proc/%d/" % node.process.pid
        self.loop, = (t for t in glob.glob(self.proc + "task/*/") if read(t + "comm") == "loop-0\n")
        self.open = []  # connections that stay open until the test ends
        self.longest_ms = 0

    def status_mib(self, key):
        return int(read(self.proc + "status").split(key + ":")[1].split()[0]) // 1024

    def loop_ms(self):
        return int(read(self.loop + "schedstat").split()[0]) // 1000000

    def watch(self, stop):
        """Takes only readings after which the NOOP is still unanswered."""
        while not stop.wait(0.005):
            tag = self.neighbour.send("NOOP")
            began = now = self.loop_ms()
            while not select.select([self.neighbour.sock], [], [], 0.005)[0]:
                self.longest_ms, now = max(self.longest_ms, now - began), self.loop_ms()
            self.neighbour.wait(tag)

    @contextlib.contextmanager
    def measured(self, max_mib=160):
        with open(self.proc + "clear_refs", "w") as f:
            f.write("5")  # resets VmHWM
        before, stop = self.status_mib("VmRSS"), threading.Event()
        watcher = threading.Thread(target=self.watch, args=(stop,))
        watcher.start()
        try:
            yield
        finally:
            stop.set()
            watcher.join()
        grown = self.status_mib("VmHWM") - before
        print("peak memory: +%d MiB; longest wait: %d ms of CPU" % (grown, self.longest_ms))
        self.neighbour.okay("APPEND INBOX ", Lit(MESSAGE))
        assert grown <= max_mib
        assert self.longest_ms <= (1000 if with_hooks() else 250)  # debug builds are slower

    def append(self, message, count=1):
        self.imap.okay("APPEND INBOX", *[" ", Lit(message, plus=True)] * count)

    def call(self, name, times=1, **arguments):
        return self.mail.http.call(*[[name, {"accountId": self.mail.id, **arguments}]] * times,
                                   using=(CORE, MAIL))[0][1]

    def create(self, count=1, **fields):
        return self.call("Email/set", create={
            str(i): {"mailboxIds": self.inbox, **fields} for i in range(count)})

    def unread(self, client, *calls):
        body = json.dumps({"using": [CORE, MAIL], "methodCalls": calls}).encode()
        self.open.append(send(self.node, client, "POST /jmap/api", "Content-Type: application/json",
                              "Content-Length: %d" % len(body), body=body))
        return status_of(self.open[-1])

    def stall(self, login, commands, count):
        """Opens IMAP sessions that all send the same commands, and then read nothing."""
        clients = [imap(self.node, login) for _ in range(count)]
        self.open += clients
        for c in clients:
            c.send_raw(commands)

    def wait_flushed(self):
        """On a busy machine, RocksDB's threads fall behind, and its write buffers pile up. They
        have a limit of their own, which all accounts share."""
        wait_until(lambda: sum(value for name, value in self.node.admin.metrics().items()
                               if name.startswith("tidemark_rocksdb_memtable_bytes")) < 48 * MIB)

    def wait_idle(self):
        last = [self.loop_ms() - 1000]

        def is_idle():
            last.append(self.loop_ms())
            return last[-1] - last[-2] < 50
        wait_until(is_idle, step=1)


def read(path):
    with open(path) as f:
        return f.read()


@pytest.fixture
def attack():
    node = serve()
    node.loops = 1
    with running(node):
        if is_sanitized():
            pytest.skip("sanitizers change memory use and speed")
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (3 * 10**9, 3 * 10**9))
        node.signal(1)
        a = Attack(node)
        yield a
        for c in a.open:
            c.close()
        wait_until(lambda: charged(node) == 0)


def test_unread_downloads(attack):
    blob = attack.mail.upload(multipart([b"\r\n" + LARGE * 2, b"\r\n" + LARGE[:10**7]]))["blobId"]
    with attack.measured(64):
        for path in [blob] * 30 + [blob + "-2"] * 5:
            attack.open.append(send(attack.node, attack.mail, "GET " + path_of(attack.mail, path)))
        assert {status_of(s) for s in attack.open} == {200}
        attack.wait_idle()


def test_unread_responses_of_many_accounts(attack):
    clients = [Mail(attack.node, Login(attack.node, "user%d" % i)) for i in range(12)]
    echo = ["Core/echo", {"a": "x" * 9 * MIB}, "0"]
    with attack.measured(500):
        for c in clients * 5:
            attack.unread(c, echo)
    assert attack.node.admin.metrics()[REFUSALS % "node"] > 0


def test_large_requests_that_end_together(attack):
    body = json.dumps({"using": [CORE], "methodCalls": [
        ["Core/echo", {"a": "x" * 9900000}, "0"]]}).encode()
    with attack.measured():
        attack.open += [send(attack.node, attack.mail, "POST /jmap/api",
                             "Content-Type: application/json", "Content-Length: %d" % len(body),
                             body=body[:-1]) for _ in range(5)]
        attack.wait_idle()
        for s in attack.open:
            s.sendall(body[-1:])
        assert {status_of(s) for s in attack.open} == {200}


def test_unread_email_get(attack):
    attack.append(LARGE)
    get = ["Email/get", {"accountId": attack.mail.id, "ids": attack.mail.find(),
                         "properties": ["bodyValues"], "fetchAllBodyValues": True}, "0"]
    with attack.measured():
        for _ in range(30):
            attack.unread(attack.mail, get)


def test_unread_fetches(attack):
    attack.append(LARGE)
    with attack.measured(220):
        attack.stall(attack.login, b"a EXAMINE INBOX\r\nb FETCH 1 BODY[]\r\n", 190)
        attack.wait_idle()


def test_unfinished_multiappends(attack):
    message = LARGE[:45000]
    commands = b"a APPEND INBOX" + (b" {%d+}\r\n" % len(message) + message) * 600
    clients = [imap(attack.node, attack.login) for _ in range(60)]
    attack.open += clients
    with attack.measured(250):
        for c in clients:
            c.send_raw(commands)
            assert charged(attack.node) <= 65 * MIB
            attack.wait_flushed()
    clients[-1].send_raw(b"\r\n")
    assert clients[-1].read_line().startswith(b"a OK")


def test_unfinished_appends_of_many_parts(attack):
    with attack.measured():
        attack.stall(attack.login, b"a APPEND INBOX {9000000+}\r\n" +
                     multipart([b"Content-Type: message/rfc822\r\n\r\n\r\n"] * 9000), 190)
        attack.wait_idle()


def test_header_fields(attack):
    attack.append(multipart([b"a:\r\n" * 60000 + b"\r\ntext"] * 200))
    attack.append(b"To: %s\r\n\r\n" % b",\r\n ".join([b"a@b"] * 34000))
    blob = attack.mail.upload(b"a:\r\n" * 10**7)["blobId"]
    spellings = ["header:%s:as%s%s" % names for names in itertools.product(
        ("to", "To", "tO", "TO"), ("Addresses", "GroupedAddresses"), ("", ":all"))]
    with attack.measured(200):
        attack.call("Email/get", ids=attack.mail.find(), bodyProperties=["headers"])
        attack.call("Email/get", ids=attack.mail.find(), properties=spellings)
        attack.call("Email/parse", blobIds=[blob], properties=["headers"])
        assert attack.call("Email/import", emails={
            "m": {"blobId": blob, "mailboxIds": attack.inbox}})["created"]


def test_many_parts(attack):
    attack.append(multipart([b"Content-Transfer-Encoding: base64\r\n\r\neA=="] * 3000), 100)
    ids = attack.mail.find()
    blob = attack.mail.get(ids[:1], "blobId")[0]["blobId"]
    with attack.measured():
        attack.call("Email/get", ids=ids, fetchAllBodyValues=True)
        attack.call("Email/parse", blobIds=["%s-%d" % (blob, i + 1) for i in range(500)])


def test_references(attack):
    reference = {"resultOf": "0", "name": "Core/echo", "path": "/a/*"}
    with attack.measured():
        attack.mail.http.call(["Core/echo", {"a": [[]] * 10000}],
                              ["Core/echo", {"#%d" % i: reference for i in range(10000)}])
        attack.mail.http.call(["Core/echo", {"a": [{}] * 90000}],
                              *[["Core/echo", {"#a": reference}]] * 63)
        attack.mail.http.call(["Core/echo", {"a": "\x01" * 1600000}])


def test_a_new_email_with_large_contents(attack):
    files = [{"blobId": attack.mail.upload(LARGE + bytes([i]))["blobId"]} for i in range(2)]
    with attack.measured(200):
        assert attack.create(attachments=files)["created"]
        assert attack.create(bodyValues={"t": {"value": "=" * 9 * MIB}}, attachments=[
            {"partId": "t", "type": "text/plain"}] * 7)["notCreated"]["0"]["type"] == "tooLarge"


def test_new_emails_with_large_structures(attack):
    part = {"partId": "t", "name": "ü" * 20, "cid": "c"}
    values = {"t": {"value": "x"}}
    with attack.measured():
        assert attack.create(bodyValues=values, attachments=[part] * 999)["created"]
        assert attack.create(bodyValues=values, attachments=[part] * 16000)["notCreated"]
        assert attack.create(40, bodyValues=values, attachments=[part] * 900 + [{}])["notCreated"]


@pytest.mark.parametrize("fields", (
    {"subject": "ü a " * 50000}, {"subject": "ü" * 120000}, {"subject": "a" * 250000},
    {"to": [{"name": "ü, a " * 40000, "email": "a@b"}]},
    {"attachments": [{"partId": "t", "name": "ü" * 120000}]},
    {"attachments": [{"partId": "t", "name": "ü" * 1500000}]},
    {"attachments": [{"partId": "t", "location": "ü a" * 60000}]},
    {"attachments": [{"partId": "t", "type": "a/b" + "".join(
        ";p%d=v" % i for i in range(25000))}]},
    {"attachments": [{"partId": "t", **{"header:X%d" % i: "v" for i in range(14000)}}]},
    {"attachments": [{"partId": "t", "header:" + "X" * 5000000: "v"}]},
), ids=itertools.count())
def test_a_new_email_with_large_fields(attack, fields):
    with attack.measured():
        attack.create(bodyValues={"t": {"value": "x"}}, **fields)


def test_searches_and_snippets(attack):
    attack.append(b"Subject: %s\r\n\r\n%s" % (b"a" * 200000, b"a" * 250000), 4)
    ids = attack.mail.find()
    with attack.measured():
        for text in "a" * 30000 + "b", " ".join("a%d" % i for i in range(900)):
            attack.call("SearchSnippet/get", emailIds=ids, filter={"text": text})
            attack.call("Email/query", times=4, filter={"text": text})


def test_many_mailboxes(attack):
    names = {"operator": "OR", "conditions": [{"name": "Ü%d" % i} for i in range(60)]}
    with attack.measured():
        for batch in range(20):
            assert not attack.call("Mailbox/set", create={
                str(i): {"name": "%s%d-%d" % ("ü" * 15, batch, i)} for i in range(1000)})[
                    "notCreated"]
        attack.call("Mailbox/query", filter=names)
        attack.call("Mailbox/query", sort=[{"property": "sortOrder"}] * 60 + [{"property": "name"}])
        attack.call("Mailbox/get", times=8)
        attack.imap.okay('LIST "" * RETURN (STATUS (MESSAGES))')


def test_unread_lists_of_many_mailboxes(attack):
    for i in range(5000):
        tag = attack.imap.send("SUBSCRIBE %s%d" % ("x" * 900, i))
        if i % 100 == 99:
            attack.imap.wait(tag)
    with attack.measured(250):
        attack.stall(attack.login, b'a LSUB "" *\r\n' * 3, 190)
        attack.wait_idle()


def test_a_list_of_deep_names(attack):
    for i in range(2000):
        attack.imap.okay("SUBSCRIBE %d%s" % (i, "/xxxxxxxx" * 99))
    with attack.measured():
        assert not attack.imap.cmd('LIST "" *').ok


def test_one_object_with_very_many_properties(attack):
    names = ["k%d" % i for i in range(190000)]
    with attack.measured():
        for method, patch in [("Email/set", {"keywords/" + name: True for name in names}),
                              ("Email/set", {"keywords": dict.fromkeys(names, True)}),
                              ("Mailbox/set", dict.fromkeys(names, 1))]:
            result = attack.call(method, update={next(iter(attack.inbox)): patch})
            assert result["type"] == "requestTooLarge"
