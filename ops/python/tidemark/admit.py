"""admit.py: lets machines into a cluster that have a one-time token (`ops/node token`). Started by
ops/node for as long as a token is valid, never by hand. It imports nothing else of ops/: the
service that runs it may see a copy of this file alone.

A machine connects by TLS, knows this one by the hash of its public key, which stands in the token,
and sends the token's secret. It gets what every machine of the cluster has: the cluster's key, the
CA that signs for etcd, and where etcd is. A token is a file in TOKENS named by the SHA-256 of its
secret, which holds the time until which it is valid; it is removed before anything is answered, so
it admits one machine at most. Without a token the port is closed.

What is sent was read before this process gave up being root; it can write to TOKENS alone.
"""
from __future__ import annotations

import argparse
import hashlib
import http.server
import io
import os
import pwd
import re
import socket
import ssl
import sys
import tarfile
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

SECRET_MAX_BYTES = 64
CALLERS_MAX = 8       # at once; others wait in the listening queue
CALLER_SECONDS = 10   # for everything that one of them says
LOOK_SECONDS = 1.0
REST_MAX_BYTES = 1 << 20  # of what a refused one is still sending
REST_SECONDS = 1.0


def say(text: str) -> None:
    print("admit: " + text, file=sys.stderr, flush=True)


class Tokens:
    def __init__(self, folder: str) -> None:
        self.folder = folder

    def take(self, secret: bytes) -> bool:
        """True once for each token, if it is still valid."""
        path = os.path.join(self.folder, hashlib.sha256(secret).hexdigest())
        try:
            valid_until = self.until(path)
            os.unlink(path)  # of two callers with one token this succeeds for one
        except (OSError, ValueError):
            return False
        return time.time() < valid_until

    def until(self, path: str) -> int:
        with open(path, encoding="ascii") as f:
            return int(f.read())

    def any_left(self) -> bool:
        left = False
        for name in os.listdir(self.folder):
            path = os.path.join(self.folder, name)
            with suppress(OSError, ValueError):
                if re.fullmatch("[0-9a-f]{64}", name) is None:
                    continue  # it is being written
                if time.time() < self.until(path):
                    left = True
                else:
                    os.unlink(path)
        return left


class Door(http.server.ThreadingHTTPServer):
    allow_reuse_address = True
    daemon_threads = False  # an answer is finished before the process ends
    block_on_close = True

    def __init__(self, address: tuple[str, int], tls: ssl.SSLContext, tokens: Tokens,
                 bundle: bytes) -> None:
        self.address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        super().__init__(address, Caller)
        self.tls, self.tokens, self.bundle = tls, tokens, bundle
        self.room = threading.BoundedSemaphore(CALLERS_MAX)

    def process_request(self, request: Any, client_address: Any) -> None:
        self.room.acquire()
        super().process_request(request, client_address)

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """The handshake is the caller's own matter, on its own thread and time."""
        s = self.tls.wrap_socket(request, server_side=True, do_handshake_on_connect=False)
        end = threading.Timer(CALLER_SECONDS, cut, (s,))
        end.daemon = True
        end.start()
        try:
            s.settimeout(CALLER_SECONDS)
            s.do_handshake()
            self.finish_request(s, client_address)
        except OSError:  # ssl.SSLError is one
            pass
        finally:
            end.cancel()
            self.shutdown_request(s)
            self.room.release()


def cut(s: socket.socket) -> None:
    """A caller that says one byte now and then would stay for ever."""
    with suppress(OSError):
        socket.socket.shutdown(s, socket.SHUT_RDWR)


class Caller(http.server.BaseHTTPRequestHandler):
    server: Door

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not re.fullmatch("[0-9]{1,3}", length) or int(length) > SECRET_MAX_BYTES:
            self.refuse()
        elif not self.server.tokens.take(self.rfile.read(int(length))):
            self.refuse()
        else:
            say("admitted %s, which presented a valid token" % self.client_address[0])
            self.answer(200, self.server.bundle)

    def refuse(self) -> None:
        say("rejected %s, which did not present a valid token" % self.client_address[0])
        self.answer(403, b"the token is not valid, has expired or was already used\n")
        self.take_rest()

    def take_rest(self) -> None:
        """A caller that is still sending would be cut off, and never read the answer."""
        left = REST_MAX_BYTES
        with suppress(OSError):
            self.connection.settimeout(REST_SECONDS)
            while left > 0:
                got = len(self.connection.recv(65536))
                left = left - got if got else 0

    def answer(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


def pack(files: Iterable[str]) -> bytes:
    """A tar of regular files, each by its last name."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for path in files:
            with open(path, "rb") as f:
                data = f.read()
            info = tarfile.TarInfo(os.path.basename(path))
            info.size, info.mode = len(data), 0o600
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def drop_root(name: str) -> None:
    user = pwd.getpwnam(name)
    os.setgroups([])
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)


def open_door(given: argparse.Namespace, tokens: Tokens) -> Door:
    host, _, port = given.listen.rpartition(":")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.minimum_version = ssl.TLSVersion.TLSv1_3
    tls.load_cert_chain(given.certificate, given.key)
    return Door((host.strip("[]"), int(port)), tls, tokens, pack(given.files))


def main() -> int:
    args = argparse.ArgumentParser(description=__doc__,
                                   formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--listen", required=True, help="HOST:PORT")
    args.add_argument("--certificate", required=True)
    args.add_argument("--key", required=True)
    args.add_argument("--tokens", required=True)
    args.add_argument("--user", required=True)
    args.add_argument("files", nargs="+")
    given = args.parse_args()
    tokens = Tokens(given.tokens)
    door = open_door(given, tokens)
    drop_root(given.user)
    say("listening on %s for machines with a token" % given.listen)
    door.timeout = LOOK_SECONDS
    while tokens.any_left():
        door.handle_request()
    door.server_close()
    say("exiting, because all tokens have been used or have expired")
    return 0


if __name__ == "__main__":
    sys.exit(main())
