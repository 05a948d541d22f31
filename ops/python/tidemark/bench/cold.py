"""cold.py: ops/bench cold: measures reading old mail from an object store that is slow."""
from __future__ import annotations

import argparse
import base64
import contextlib
import os
import random
import re
import shutil
import tempfile
import time
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tidemark.imap import Imap, Lost, Refused, fetched

from .cold_node import ACCOUNTS, ColdNode, wait_for
from .tool import Failed, Results, measure, say

Json = dict[str, Any]

IDLE: Json = {"read-only": True, "test": {"round": "24h"}}  # no background requests
OPENED, SEARCHED_PART, HANGING_SESSIONS = 50, 5, 32
FLAG_SECONDS = 2
TEXT_WORDS = 400
DEFAULT_MIN_BYTES = 4096  # by which a packed body exceeds its header


def generate(number: int, size: int) -> bytes:
    """Returns a message with a text and a random attachment. The index finds both words of the
    phrase "old mail" in every text, but only every tenth text has the phrase."""
    rng = random.Random(number)
    words = ["w%x" % int(rng.paretovariate(0.4)) for _ in range(TEXT_WORDS)]
    start = ("From: sender%d@example.org\r\nTo: bench1@example.org\r\nSubject: Message %d\r\n"
             "Message-ID: <%d@example.org>\r\nMIME-Version: 1.0\r\n"
             "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n%s\r\n%s\r\n--b\r\n"
             "Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n"
             % (number % 100, number, number, "mail of old" if number % 10 else "old mail",
                "\r\n".join(" ".join(words[i:i + 10]) for i in range(0, TEXT_WORDS, 10)))).encode()
    text = base64.b64encode(rng.randbytes(max(size - len(start), 0) // 78 * 57))
    return start + b"\r\n".join([text[i:i + 76] for i in range(0, len(text), 76)] + [b"--b--\r\n"])


def header_bytes(message: bytes) -> int:
    return message.find(b"\r\n\r\n") + 4 if b"\r\n\r\n" in message else len(message)


def read_files(folder: str) -> Iterator[bytes]:
    """Yields the messages that are large enough to be packed."""
    for path in sorted(p for p in Path(folder).rglob("*") if p.is_file()):
        message = re.sub(rb"\r?\n", b"\r\n", re.sub(rb"\AFrom .*\n", b"", path.read_bytes()))
        if len(message) - header_bytes(message) >= DEFAULT_MIN_BYTES and b"\0" not in message:
            yield message


class Run:
    def __init__(self, node: ColdNode, results: Results) -> None:
        self.node, self.results = node, results
        self.checksums: list[int] = []  # by UID - 1
        self.header_bytes = self.message_bytes = 0

    def record(self, messages: Iterator[bytes]) -> Iterator[bytes]:
        for message in messages:
            self.checksums.append(zlib.crc32(message))
            self.header_bytes += header_bytes(message)
            self.message_bytes += len(message)
            yield message

    def fetch(self, imap: Imap, uids: str) -> int:
        """Returns the number of messages that arrived intact."""
        return sum(zlib.crc32(items["BODY[]"]) == self.checksums[items["UID"] - 1] for items in
                   fetched(imap.answers(imap.say("UID FETCH %s BODY.PEEK[]" % uids))))

    @contextlib.contextmanager
    def reading(self, name: str, messages: int) -> Iterator[tuple[Imap, Json]]:
        """Measures the block, starting with an empty cache. The block sets "ok"."""
        line: Json = {"run": name, "messages": messages}
        with self.node.session() as imap:
            self.node.configure(IDLE | {"cache": 0})
            self.fetch(imap, "1")
            self.node.configure(IDLE)
            self.node.store.reset_counts()
            began, cpu = time.monotonic(), self.node.cpu_seconds()
            yield imap, line
            seconds, cpu = time.monotonic() - began, self.node.cpu_seconds() - cpu
        self.results.add(line | {
            "seconds": round(seconds, 2), "requests": self.node.store.requests,
            "peak_requests_in_flight": self.node.store.peak,
            "cpu_ms_per_message": round(1000 * cpu / messages, 2)})

    def measure_reads(self) -> None:
        count = len(self.checksums)
        some = range(1, count + 1, max(count // OPENED, 3))
        with self.reading("open", len(some)) as (imap, line):
            line["ok"] = all(self.fetch(imap, str(uid)) == 1 for uid in some)
        with self.reading("fetch", count) as (imap, line):
            line["ok"] = self.fetch(imap, "1:*") == count
        searched = count // SEARCHED_PART
        with self.reading("search", searched) as (imap, line):
            found = imap.ask('UID SEARCH UID 1:%d BODY "old mail"' % searched)
            line["ok"] = found[-1].split()[1:] == [b"%d" % u for u in range(10, searched + 1, 10)]
        with self.reading("fetch-singly", count) as (imap, line):
            line["ok"] = all(self.fetch(imap, str(uid + 1)) == 1 for uid in range(count))

    def measure_flags(self, name: str) -> None:
        line = measure("flags-own", self.node.server.args() + [
            "--clients", ACCOUNTS, "--messages", 100, "--seconds", FLAG_SECONDS, "--warm-up", 0])
        self.results.add({"run": name} | {
            key: line[key] for key in ("ok", "per_second", "p50_us", "p99_us", "max_us")})

    def measure_hanging(self) -> None:
        self.node.configure(IDLE | {"cache": 0})
        with contextlib.ExitStack() as stack:
            sessions = [stack.enter_context(self.node.session()) for _ in range(HANGING_SESSIONS)]
            self.node.store.is_answering.clear()
            for i, imap in enumerate(sessions):
                imap.say("UID FETCH %d BODY.PEEK[]" % (i + 1))
            self.measure_flags("flags-while-store-hangs")
            self.node.store.is_answering.set()

    def measure_space(self) -> None:
        self.node.reclaim_space()
        count, sizes = len(self.checksums), self.node.local_bytes()
        totals = {"message": self.message_bytes, "header": self.header_bytes,
                  "stored": self.node.store.stored_bytes(), "local": sum(sizes.values())} | sizes
        self.results.add({"run": "bytes-per-message", "messages": count}
                         | {name: total // count for name, total in totals.items()})

    def wait_until_packed(self) -> None:
        say("packing")
        wait_for("packing", lambda: self.node.packed_bodies() >= len(self.checksums))

    def run_generated(self, count: int, size: int) -> None:
        self.node.fill(self.record(generate(n + 1, size) for n in range(count)))
        self.measure_flags("flags")
        self.node.configure({})
        wait_for("the first pack", self.node.store.stored_bytes)
        self.measure_flags("flags-while-packing")
        self.wait_until_packed()
        self.measure_reads()
        self.measure_hanging()
        self.measure_space()

    def run_files(self, folder: str) -> None:
        if next(read_files(folder), None) is None:
            raise Failed("%s has no message file that is large enough to be packed" % folder)
        self.node.fill(self.record(read_files(folder)))
        self.node.configure({})
        self.wait_until_packed()
        self.measure_space()


def main(o: argparse.Namespace) -> int:
    for option, least, most in (("messages", 50, 10**6), ("size", 10000, 10**6),
                                ("latency", 0, 5000)):
        if not least <= getattr(o, option) <= most:
            raise Failed("--%s must be between %d and %d" % (option, least, most))
    data = tempfile.mkdtemp(prefix="tidemark-bench-", dir=o.data)
    run = Run(ColdNode(data, o.latency / 1000), Results(os.path.join(o.out, "cold.jsonl")))
    try:
        say("storing the messages")
        run.node.start()
        if o.mail is None:
            run.run_generated(o.messages, o.size)
        else:
            run.run_files(o.mail)
    except (Lost, Refused) as e:
        raise Failed(str(e)) from e
    finally:
        run.node.stop()
        shutil.rmtree(data, ignore_errors=True)
    return 1 if run.results.failed else 0
