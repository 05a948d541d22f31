"""admin.py: a client of the admin port of a node."""
from __future__ import annotations

import http.client
import json
import os
import socket
import ssl
import urllib.parse
from typing import Any, Optional

from tidemark.messages import Trouble
from tidemark.text_files import read_text
from tidemark.tls import verifying_context

Json = dict[str, Any]

SOCKET = "/run/tidemarkd/admin.sock"  # of the installed service
DEFAULT = "127.0.0.1:1080"
TLS = "https://"
TOKEN_VARIABLE = "TIDEMARK_TOKEN_FILE"  # names the token file for the TLS port
CALL_SECONDS = 40.0  # a change is answered when it is on the disks of several machines
PROBE_SECONDS = 2.0
SHOWN_CHARACTERS = 200  # of an answer that is no JSON

token_files: dict[str, str] = {}  # by admin port: see use_token()


class AdminError(Trouble):
    status = 0  # of HTTP, if there was an answer


class NoAnswer(AdminError):
    """Nothing listens there, or it is too slow."""


class Refused(AdminError):
    """The node said no; why."""

    def __init__(self, status: int, why: str) -> None:
        super().__init__(why)
        self.status = status


class SocketConnection(http.client.HTTPConnection):
    def __init__(self, path: str, seconds: float) -> None:
        super().__init__("localhost", timeout=seconds)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def usual() -> str:
    """Where the admin port of this machine is, if nothing else is said."""
    return SOCKET if os.path.exists(SOCKET) else DEFAULT


def address_of(text: str) -> str:
    """Accepts a port alone, as `ops/run --admin` does, and the URL that a browser shows."""
    if text.isascii() and text.isdigit():
        return "127.0.0.1:" + text
    return text.removeprefix("http://").rstrip("/") if text.startswith(("http://", TLS)) else text


def use_token(at: str, token_file: str) -> None:
    """Makes the token the default for all requests of this process to one admin port."""
    token_files[address_of(at)] = token_file


def why_no_answer(at: str, e: Exception) -> str:
    if isinstance(e, ssl.SSLCertVerificationError):
        return ("cannot verify the certificate of the admin port %s: %s. For a private CA, set "
                "SSL_CERT_FILE to the CA's certificate" % (at, e.verify_message.rstrip(".")))
    why = "no answer from the admin port %s: %s" % (at, getattr(e, "strerror", None) or e)
    if isinstance(e, ssl.SSLError):
        return why + "; https:// works only with the port of admin.tls"
    if isinstance(e, (ConnectionResetError, http.client.BadStatusLine)) and not at.startswith(
            ("/", TLS)):
        return why + "; if this is the port of admin.tls, write %s%s" % (TLS, at)
    return why


def path_part(name: str) -> str:
    """One part of a path, such as the name of an account."""
    return urllib.parse.quote(name, safe="", errors="surrogateescape")


def why_of(body: bytes, status: int) -> str:
    try:
        return str(json.loads(body)["error"])
    except (ValueError, KeyError, TypeError):
        text = body.decode(errors="replace")[:SHOWN_CHARACTERS]
        return ("the admin port returned HTTP status %d %s" % (status, text)).strip()


class Admin:
    """Thread: any."""

    def __init__(self, at: str = DEFAULT, token_file: str = "",
                 seconds: float = CALL_SECONDS) -> None:
        """`at`: HOST:PORT, https://HOST:PORT, or the path of its Unix socket. `token_file` is for
        a node that is not on this machine, or has no socket here: its admin-token."""
        self.at, self.seconds = address_of(at), seconds
        self.token_file = token_file or token_files.get(self.at, "")
        self.uses_tls = self.at.startswith(TLS)
        if self.uses_tls and not self.token_file:
            self.token_file = os.environ.get(TOKEN_VARIABLE, "")

    def connection(self) -> http.client.HTTPConnection:
        if self.at.startswith("/"):
            return SocketConnection(self.at, self.seconds)
        if self.uses_tls:
            return http.client.HTTPSConnection(self.at.removeprefix(TLS), timeout=self.seconds,
                                               context=verifying_context())
        return http.client.HTTPConnection(self.at, timeout=self.seconds)

    def headers(self) -> dict[str, str]:
        headers = {"Content-Type": "application/json"}
        if not self.uses_tls:
            headers["Host"] = "localhost"  # whatever name leads there
        if self.token_file:
            try:
                token = read_text(self.token_file).strip().partition("\n")[0].strip()
                headers["Authorization"] = "Bearer " + token.encode("ascii").decode()
            except (OSError, ValueError) as e:
                raise Trouble("cannot read the token file %s: %s" % (
                    self.token_file, getattr(e, "strerror", None) or "it is not ASCII")) from e
        return headers

    def text(self, method: str, path: str, body: Optional[Json] = None) -> str:
        """What it answers. `path` may have a query; its parts are quoted by path_part()."""
        headers = self.headers()
        try:
            server = self.connection()
            try:
                server.request(method, path, None if body is None else json.dumps(body), headers)
                answer = server.getresponse()
                said = answer.read()
            finally:
                server.close()
        except (OSError, http.client.HTTPException) as e:
            raise NoAnswer(why_no_answer(self.at, e)) from e
        if answer.status >= 300:
            raise Refused(answer.status, why_of(said, answer.status))
        return said.decode()

    def ask(self, method: str, path: str, body: Optional[Json] = None) -> Json:
        said = self.text(method, path, body)
        try:
            found: Json = json.loads(said) if said.strip() else {}
            return found
        except ValueError as e:
            raise Trouble("the response from the admin port %s is not valid JSON" % self.at) from e

    def get(self, path: str) -> Json:
        return self.ask("GET", path)

    def post(self, path: str, body: Json) -> Json:
        return self.ask("POST", path, body)

    def create_account(self, body: Json, quota: Optional[Json]) -> bool:
        """Creates an account, and returns whether it has got the quota. A domain with a storage
        limit may need the quota in this request, and earlier releases refuse it."""
        try:
            self.post("/accounts", {**body, "quota": quota} if quota else body)
            return bool(quota)
        except Refused as e:
            if not quota or not (e.status == 400 or "finalized" in str(e)):
                raise
        self.post("/accounts", body)
        return False

    def is_ready(self) -> bool:
        """Programs can use the node now."""
        try:
            self.text("GET", "/readyz")
            return True
        except Trouble:
            return False


def local_or_given(at: str, token_file: str) -> Admin:
    """Returns the admin port `at` or, if that is empty, that of this machine's running service."""
    if at:
        return Admin(at, token_file)
    try:
        Admin(SOCKET, seconds=PROBE_SECONDS).text("GET", "/healthz")
        return Admin(SOCKET, token_file)
    except Trouble:
        return Admin(DEFAULT, token_file)
