"""The index of words (search.index): every answer is the same as without it."""
import base64
import quopri
import random
import shutil
import time

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.mails import all_names, load, simple_mail
from lib.server import Server

LIMIT = 120.0
WORDS = ("Überweisung Straße STRASSE naïve café cafe\u0301 Ångström résumé İstanbul ılık ἀρχή "
         "ΟΔΥΣΣΕΥΣ "
         "Привет встреча ЁЛКА שלום مرحبا السلام สวัสดีครับ ภาษาไทย नमस्ते 設定を変更する 设定 会議室 東京都 "
         "회의실 ﬁnal Ⅷ x² 🎉🎂 a1b2c3 don't e-mail user@example.org https://example.org/?q=1 "
         "Donaudampfschifffahrtsgesellschaftskapitänsmützenabzeichen 2026-12-20 C++ _ %").split()


def text_of(rng, words):
    return rng.choice(("", " ", " ", "\r\n", ", ")).join(rng.choice(WORDS) for _ in range(words))


def coded(rng, text):
    """A text part's header and body, in one of the ways that programs write them."""
    kind = "text/" + rng.choice(("plain", "html"))
    data = text.encode()
    head = "Content-Type: %s; charset=utf-8\r\nContent-Transfer-Encoding: %s\r\n\r\n"
    way = rng.randrange(3)
    if way == 0:
        return (head % (kind, "8bit")).encode() + data
    if way == 1:
        lines = quopri.encodestring(data).replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")
        return (head % (kind, "quoted-printable")).encode() + lines
    return (head % (kind, "base64")).encode() + base64.encodebytes(data).replace(b"\n", b"\r\n")


def random_mail(rng):
    if rng.random() < 0.2:
        return load(rng.choice(all_names()))
    plain = text_of(rng, 2).replace("\r\n", " ")
    word = "=?utf-8?B?%s?=" % base64.b64encode(plain.encode()).decode()
    top = ("From: %s <%s@example.org>\r\nSubject: %s\r\nX-Odd: %s\r\nMIME-Version: 1.0\r\n" % (
        word, rng.choice("abc"), word, rng.choice(WORDS))).encode()
    if rng.random() < 0.5:
        return top + coded(rng, text_of(rng, rng.randrange(40))) + b"\r\n"
    parts = b"".join(b"--b\r\n" + coded(rng, text_of(rng, 5)) + b"\r\n" for _ in range(2))
    return top + b'Content-Type: multipart/mixed; boundary="b"\r\n\r\n' + parts + b"--b--\r\n"


def random_needle(rng):
    """A piece of what may be there, from the middle of a word to the middle of another."""
    text = text_of(rng, rng.randrange(1, 4)).replace("\r\n", " ")
    at = rng.randrange(len(text) + 1)
    needle = text[at:at + rng.choice((1, 2, 3, 5, 8, 30))]
    return rng.choice((str, str.upper, str.lower))(needle)


def random_key(rng, depth=2):
    if depth and rng.random() < 0.2:
        return ["OR "] + random_key(rng, depth - 1) + [" "] + random_key(rng, depth - 1)
    if depth and rng.random() < 0.2:
        return ["NOT "] + random_key(rng, depth - 1)
    if depth and rng.random() < 0.3:
        return ["FUZZY "] + random_key(rng, 0)
    where = rng.choice(("BODY", "BODY", "TEXT", "TEXT", "SUBJECT", "FROM", "HEADER X-Odd",
                        "HEADER Subject", "LARGER 300 TEXT", "UID 5:40 BODY"))
    return [where + " ", Lit(random_needle(rng).encode(), plus=True)]


class Both:
    """The same done by two servers, one of which has no index."""

    def __init__(self):
        self.servers = [Server(loops=1),
                        Server(extra="search: {index: false}\n", loops=1)]
        self.clients = []
        for s in self.servers:
            s.start()
            s.admin.add("joe", "secret")

    def connect(self):
        self.clients = []
        for s in self.servers:
            self.clients.append(imapc.Client(s.host, s.ports["imap"]))
            self.clients[-1].login("joe", "secret")

    def okay(self, *parts):
        return [c.okay(*parts) for c in self.clients]

    def restart(self, kill):
        s = self.servers[0]
        s.kill() if kill else s.stop()
        s.start()
        self.connect()

    def figure(self, name):
        return self.servers[0].admin.metrics()["tidemark_search_index_" + name]

    def settle(self, least):
        """Until the index has everything."""
        end = time.monotonic() + LIMIT
        while self.figure("waiting") > 0 or self.figure("messages") < least:
            assert time.monotonic() < end, self.servers[0].admin.metrics()
            time.sleep(0.05)

    def close(self):
        for s in self.servers:
            s.remove()


@pytest.fixture
def both():
    b = Both()
    b.connect()
    yield b
    b.close()


def change(rng, both):
    """New mail; some is copied, some moved, some expunged."""
    for _ in range(rng.randrange(1, 12)):
        both.okay("APPEND %s " % rng.choice(("INBOX", "INBOX", "b")),
                  Lit(random_mail(rng), plus=True))
    both.okay("SELECT INBOX")
    for command in ("UID COPY %d:%d b", "UID MOVE %d:%d b", "UID COPY %d:%d INBOX"):
        at = rng.randrange(1, 60)
        if rng.random() < 0.4:
            both.okay(command % (at, at + 3))
    if rng.random() < 0.6:
        some = rng.randrange(1, 60), rng.randrange(1, 60)
        both.okay("UID STORE %d,%d +FLAGS.SILENT (\\Deleted)" % some)
        both.okay("EXPUNGE")


def compare(rng, both, count):
    hits = 0
    for box in ("INBOX", "b"):
        both.okay("SELECT " + box)
        for _ in range(count):
            key = ["UID SEARCH CHARSET UTF-8 "] + random_key(rng)
            indexed, plain = [r.search() for r in both.okay(*key)]
            assert indexed == plain, (box, [getattr(k, "data", k) for k in key])
            hits += len(plain) > 0
    return hits


def run(rng, both, rounds, needles):
    both.okay("CREATE b")
    hits = 0
    for i in range(rounds):
        change(rng, both)
        if rng.random() < 0.5:
            both.settle(1)
        hits += compare(rng, both, needles)
        if i % 3 == 2:
            both.restart(kill=rng.random() < 0.5)
    both.settle(1)
    hits += compare(rng, both, needles)
    assert hits > rounds


@pytest.mark.tidemark_only
def test_random_searches_find_the_same(both, seed):
    run(random.Random(seed), both, rounds=6, needles=12)


@pytest.mark.slow
@pytest.mark.tidemark_only
def test_many_random_searches_find_the_same(both, seed):
    run(random.Random(seed), both, rounds=60, needles=60)


@pytest.mark.slow
@pytest.mark.tidemark_only
def test_what_is_gone_is_forgotten_and_what_is_renumbered_is_not_mixed_up(both):
    """A name that is used again, a copy that is put back: the same UIDs are other mails."""
    server = both.servers[0]

    def put(c, text):
        c.okay("APPEND INBOX ", Lit(simple_mail(body=text + "\r\n"), plus=True))

    put(both.clients[0], "apples")
    both.settle(1)
    server.stop()
    copy = server.path("copy")
    shutil.copytree(server.data, copy)
    server.start()
    both.connect()
    for text in ("pears", "plums"):
        put(both.clients[0], text)
    both.settle(3)
    server.stop()
    # Of the copy everything but the index, which is newer: as a careless hand may do it.
    shutil.move(server.data + "/words", server.path("words"))
    shutil.rmtree(server.data)
    shutil.copytree(copy, server.data)
    shutil.rmtree(server.data + "/words")
    server.args.append("--restored")
    server.launch()
    assert server.wait_end() == 0
    server.args.remove("--restored")
    shutil.move(server.path("words"), server.data + "/words")
    server.start()
    both.connect()
    c = both.clients[0]
    for text in ("plums", "pears"):
        put(c, text)
    c.select()
    for _ in range(2):
        for word, uids in (("apples", [1]), ("plums", [2]), ("pears", [3])):
            assert c.okay("UID SEARCH BODY " + word).search() == uids
        both.settle(3)
