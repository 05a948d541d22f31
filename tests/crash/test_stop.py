"""SIGTERM in the middle of everything: the server says good-bye, ends within seconds with exit code
0, and has freed all that it had (LeakSanitizer looks, in a build with it)."""
import os
import random
import socket
import ssl
import threading
import time

import pytest

import book as books
from checks import consistent, long_run
from lib import imapc, lmtpc
from lib.imapc import Lit
from lib.server import with_hooks
from lib.waiting import let_time_pass, wait_until

STOP_LIMIT = 60.0  # seconds, on a busy machine under ASan, where the last flush takes its time
BIG = 2 * 1024 * 1024  # more than sockets and buffers take of a slow reader
MAILS = 8


class Traffic:
    """Everything that a client can be in the middle of, at once."""

    def __init__(self, server):
        self.server = server
        self.open = []     # what is closed afterwards
        self.threads = []
        self.ended = []    # (name, how a thread's client ended)
        with books.connect(server) as c:
            for name in ("big", "busy", "copies"):
                c.okay("CREATE " + name)
            text = b"Subject: big\r\n\r\n" + b"all work and no play makes jack a dull boy\r\n" * (
                BIG // 44)
            for _ in range(MAILS):
                c.okay("APPEND big ", Lit(text, plus=True))
            for i in range(100):
                c.okay("APPEND busy ", Lit(books.mail("busy%ds" % i), plus=True))

    def keep(self, x):
        self.open.append(x)
        return x

    def raw(self, port):
        s = self.keep(socket.create_connection((self.server.host, self.server.ports[port])))
        s.settimeout(30)
        return s

    def client(self, select=None):
        return self.keep(books.connect(self.server, select))

    def run(self, work, *args):
        t = threading.Thread(target=self.guard, args=(work,) + args, daemon=True)
        self.threads.append(t)
        t.start()

    def guard(self, work, *args):
        try:
            how = work(*args)
        except (imapc.Closed, OSError, EOFError, ssl.SSLError) as e:
            how = e
        except AssertionError as e:
            how = e
        self.ended.append((work.__name__, how))

    # --- what runs in a thread until the server has gone

    def stores(self, c):
        n = 0
        while True:
            n += 1
            c.send_raw(b"".join(b"p%d UID STORE 1:100 %sFLAGS.SILENT ($w%d)\r\n" % (
                i, b"-+"[(n + i) % 2:][:1], i % 7) for i in range(50)))
            for i in range(50):
                while not c.read_line().startswith(b"p%d " % i):
                    pass

    def copies(self, c):
        while True:
            for command in ("UID COPY 1:100 copies", "UID SEARCH TEXT jack", "NOOP"):
                c.cmd(command)

    def uploads(self, c):
        while True:
            c.cmd("APPEND INBOX ", Lit(b"Subject: up\r\n\r\n" + b"x" * 300000, plus=True))

    def names(self, c):
        n = 0
        while True:
            n += 1
            c.cmd("CREATE t%d/a" % n)
            c.cmd("RENAME t%d u%d" % (n, n))
            c.cmd("DELETE u%d/a" % n)

    def searches(self, c):
        while True:
            c.cmd("SEARCH TEXT nowhere")

    def logins(self):
        while True:
            with imapc.Client(self.server.host, self.server.ports["imap"]) as c:
                c.login(books.USER, books.PASSWORD)

    def accounts(self):
        n = 0
        while True:
            n += 1
            self.server.admin.request("POST", "/accounts", {"name": "a%d" % n, "password": "x"})
            self.server.admin.request("GET", "/accounts")

    def deliveries(self):
        with lmtpc.Lmtp(self.server.host, self.server.ports["lmtp"]) as c:
            c.lhlo()
            while True:
                c.deliver([books.USER], books.mail("lmtps"))

    def waits_for_bye(self, c):
        """An idling client is told."""
        c.sock.settimeout(30)
        while True:
            r = c.read_response()
            if r.name == "BYE":
                return "BYE"

    # --- what stands still in the middle

    def begin_append(self, size, sent):
        c = self.client()
        c.send_raw(b"x APPEND INBOX {%d+}\r\n" % size + b"Subject: half\r\n\r\n" + b"y" * sent)

    def begin_multiappend(self):
        c = self.client()
        c.send_raw(b"x APPEND INBOX {%d+}\r\n" % 200000 + b"z" * 200000)
        c.send_raw(b" (\\Seen) {%d+}\r\n" % 200000 + b"z" * 150000)

    def begin_fetch(self, extra=b""):
        """Asks for much and reads nothing of it."""
        c = self.client("big")
        c.send_raw(b"x FETCH 1:* (BODY.PEEK[])\r\n" + extra)

    def begin_compressed_fetch(self):
        c = self.client("big")
        c.compress()
        c.send_raw(b"x FETCH 1:* (BODY.PEEK[TEXT] ENVELOPE)\r\n")

    def begin_tls_fetch(self):
        c = self.keep(imapc.Client(self.server.host, self.server.ports["imaps"],
                                   tls=imapc.insecure_tls()))
        c.login(books.USER, books.PASSWORD)
        c.select("big")
        c.send_raw(b"x FETCH 1:* (BODY.PEEK[])\r\n")

    def begin_lmtp(self, command):
        s = self.raw("lmtp")
        s.sendall(b"LHLO me\r\nMAIL FROM:<a@b>\r\nRCPT TO:<%s>\r\n%s\r\n" % (
            books.USER.encode(), command))
        s.sendall(b"Subject: half\r\n\r\n" + b"w\r\n" * 100000)

    def begin_handshake(self):
        """Half a ClientHello, and a whole one whose answer nobody takes."""
        context = imapc.insecure_tls()
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
        with pytest.raises(ssl.SSLWantReadError):
            tls.do_handshake()
        hello = outgoing.read()
        for port, before in (("imaps", b""), ("imap", b"a STARTTLS\r\n")):
            for part in (hello[:40], hello):
                s = self.raw(port)
                if before:
                    s.recv(4096)
                    s.sendall(before)
                    s.recv(4096)
                s.sendall(part)

    def begin_authenticate(self):
        for line in (b"a AUTHENTICATE PLAIN\r\n", b"a AUTHENTICATE SCRAM-SHA-256 "
                     b"biwsbj1qb2Uscj1yT3ByTkdmd0ViZVJXZ2JORWtxTw==\r\n", b"a LOGI"):
            s = self.raw("imap")
            s.recv(4096)
            s.sendall(line)

    def begin_admin(self):
        self.raw("admin").sendall(b"POST /accounts HTTP/1.1\r\nHost: x\r\nContent-Length: 50\r\n\r\n{")

    def start(self):
        for _ in range(2):
            self.run(self.stores, self.client("busy"))
            self.run(self.copies, self.client("busy"))
            self.run(self.searches, self.client("big"))
            self.run(self.uploads, self.client())
            self.run(self.logins)
            self.run(self.deliveries)
        self.run(self.names, self.client())
        self.run(self.accounts)
        self.begin_append(2000, 1000)
        self.begin_append(20 * 1024 * 1024, BIG)
        self.begin_multiappend()
        self.begin_fetch()
        self.begin_fetch(b"y SEARCH TEXT nowhere\r\nz UID STORE 1:* +FLAGS (a)\r\n")
        self.begin_compressed_fetch()
        self.begin_tls_fetch()
        self.begin_lmtp(b"DATA")
        self.begin_lmtp(b"BDAT 900000")
        self.begin_handshake()
        self.begin_authenticate()
        self.begin_admin()
        idler = self.client("busy")
        idler.idle()
        self.run(self.waits_for_bye, idler)

    def end(self):
        for t in self.threads:
            t.join(30)
        assert not any(t.is_alive() for t in self.threads), "a client was not told"
        for x in self.open:
            x.close()


def stop_in_time(server):
    began = time.monotonic()
    code = server.stop()
    took = time.monotonic() - began
    complaints = [x for x in server.logs if "Sanitizer" in x or "runtime error" in x]
    assert code == 0 and not complaints, "exit code %s\n%s" % (code, server.log_tail(100))
    assert took < STOP_LIMIT, "it took %.1f s" % took
    assert not any("level=error" in x for x in server.logs), server.log_tail()


@pytest.mark.parametrize("round_", range(5 if long_run() else 1))
def test_stop_in_the_middle_of_everything(make_server, round_):
    seed = int(os.environ.get("TIDEMARK_SEED") or random.randrange(2 ** 31))
    print("TIDEMARK_SEED=%d" % seed)
    server = make_server().start()
    traffic = Traffic(server)
    traffic.start()
    let_time_pass(random.Random(seed).uniform(0.1, 1.5), "the stop comes at a random moment")
    stop_in_time(server)
    traffic.end()
    assert ("waits_for_bye", "BYE") in traffic.ended
    consistent(server)


def test_stop_while_it_recovers(make_server):
    """On a full disk no version can be adopted: it waits for room, and does not wait to stop."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = make_server(env={"TIDEMARK_FAULT_AT": "log.write:1:ENOSPC:0"})
    server.start(wait=False)
    wait_until(lambda: any("service=admin" in x for x in server.logs))
    wait_until(lambda: server.admin.metrics()["tidemark_log_full"] == 1)
    assert server.admin.request("GET", "/readyz")[0] == 503
    assert server.running()
    began = time.monotonic()
    server.stop()
    assert time.monotonic() - began < STOP_LIMIT
    assert not any("Sanitizer" in x for x in server.logs), server.log_tail(100)
    assert server.process.returncode == 1  # it never was ready
    del server.env["TIDEMARK_FAULT_AT"]
    server.start()
    with books.connect(server, "claims") as c:
        assert c.mirror.exists == books.CLAIMS
    assert server.stop() == 0
    consistent(server)
