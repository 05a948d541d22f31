"""slow_store.py: a bucket on loopback that delays requests and counts reads. It implements only
as much of S3 as a node uses, and checks no signature."""
from __future__ import annotations

import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit


class SlowStore(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, folder: str, latency_seconds: float) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        os.mkdir(folder)
        self.folder, self.latency_seconds = folder, latency_seconds
        self.url = "http://127.0.0.1:%d/mail" % self.server_address[1]
        self.lock = threading.Lock()
        self.sizes: dict[str, int] = {}
        self.requests = self.in_flight = self.peak = 0
        self.is_answering = threading.Event()
        self.is_answering.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def reset_counts(self) -> None:
        with self.lock:
            self.requests = self.peak = 0

    def stored_bytes(self) -> int:
        return sum(self.sizes.copy().values())

    def file_of(self, name: str) -> str:
        return os.path.join(self.folder, name.encode().hex())

    def delay(self, is_read: bool) -> None:
        with self.lock:
            self.requests += is_read
            self.in_flight += is_read
            self.peak = max(self.peak, self.in_flight)
        self.is_answering.wait()
        time.sleep(self.latency_seconds)
        with self.lock:
            self.in_flight -= is_read

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), OSError):  # A node may abandon a request.
            super().handle_error(request, client_address)


class Handler(BaseHTTPRequestHandler):
    server: SlowStore
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def object_name(self) -> str:
        return urlsplit(self.path).path[1:].partition("/")[2]

    def respond(self, status: int, body: bytes = b"", content_range: str = "") -> None:
        self.server.delay(status == 206)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if content_range:
            self.send_header("Content-Range", content_range)
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self) -> None:
        name = self.object_name()
        with open(self.server.file_of(name), "wb") as f:
            size = f.write(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.sizes[name] = size
        self.respond(200)

    def do_DELETE(self) -> None:
        if self.server.sizes.pop(self.object_name(), None) is not None:
            os.remove(self.server.file_of(self.object_name()))
        self.respond(204)

    def do_GET(self) -> None:
        name = self.object_name()
        if not name:
            self.respond(200, self.listing(dict(parse_qsl(urlsplit(self.path).query))))
        elif name not in self.server.sizes:
            self.respond(404, b"<Error><Code>NoSuchKey</Code></Error>")
        else:
            first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
            with open(self.server.file_of(name), "rb") as f:
                part = os.pread(f.fileno(), last + 1 - first, first)
            self.respond(206, part, "bytes %d-%d/%d" % (first, first + len(part) - 1,
                                                        self.server.sizes[name]))

    def listing(self, query: dict[str, str]) -> bytes:
        entries = ["<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (name, size)
                   for name, size in sorted(self.server.sizes.copy().items())
                   if name.startswith(query.get("prefix", ""))]
        return ("<ListBucketResult><IsTruncated>false</IsTruncated>%s</ListBucketResult>"
                % "".join(entries)).encode()
