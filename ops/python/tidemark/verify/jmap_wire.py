"""jmap_wire.py: one HTTP connection to one endpoint of JMAP (RFC 8620), and a client on it that
writes down its calls.

An error of a method is the answer "NO": it has changed nothing (RFC 8620 3.6.2). serverPartialFail,
an error of HTTP and a broken connection leave the fate of a call unknown.
"""
from __future__ import annotations

import base64
import http.client
import json
import urllib.parse
from collections.abc import Callable
from typing import Any, Optional

from tidemark.imap import Lost

from .history import UNKNOWN
from .wire import CONNECT_SECONDS, Target, Unwilling
from .work import Client

MAIL = "urn:ietf:params:jmap:mail"
USING = ["urn:ietf:params:jmap:core", MAIL]
REDIRECTIONS = 3

Json = dict[str, Any]
Note = Callable[[Json, Json], None]  # adds to an op what the checks need of its response


class JmapTarget(Target):
    def connect(self, k: int, account: Optional[str] = None) -> Any:
        host, port = self.endpoints[k % len(self.endpoints)]
        c = JmapConnection(self, host, port)
        try:
            c.enter()
        except BaseException:
            c.close()
            raise
        return c


class JmapConnection:
    def __init__(self, target: Target, host: str, port: int) -> None:
        self.http: Any = (
            http.client.HTTPSConnection(host, port, timeout=CONNECT_SECONDS,
                                        context=target.context()) if target.tls else
            http.client.HTTPConnection(host, port, timeout=CONNECT_SECONDS))
        self.target, self.api, self.account_id = target, "", ""
        login = "%s:%s" % (target.accounts[0], target.password)
        self.headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode(),
                        "Content-Type": "application/json"}

    def close(self) -> None:
        self.http.close()

    def is_connected(self) -> bool:
        return self.http.sock is not None

    def request(self, url: str, body: Optional[Json] = None) -> Json:
        """It goes to this endpoint, whatever host the URL names."""
        data = None if body is None else json.dumps(body).encode()
        try:
            for _ in range(REDIRECTIONS):
                if not self.is_connected():
                    self.http.connect()
                self.http.sock.settimeout(self.target.timeout)
                self.http.request("POST" if data else "GET", urllib.parse.urlsplit(url).path, data,
                                  self.headers)
                response = self.http.getresponse()
                text, url = response.read(), response.headers.get("Location", "")
                if response.status // 100 != 3:
                    break
        except (OSError, http.client.HTTPException) as e:
            raise Lost(str(e) or repr(e)) from e
        if response.status >= 500 or response.status in (408, 429):
            raise Lost("HTTP %d" % response.status)
        if response.status != 200:
            raise Unwilling("JMAP: HTTP %d %r" % (response.status, text[:200]))
        return dict(json.loads(text))

    def enter(self) -> None:
        session = self.request("/.well-known/jmap")
        if MAIL not in session.get("primaryAccounts", {}):
            raise Unwilling("JMAP: the session has no primary mail account")
        self.api, self.account_id = session["apiUrl"], session["primaryAccounts"][MAIL]

    def call(self, method: str, arguments: Json) -> tuple[str, Json]:
        """(the name of the response, its arguments)"""
        calls = [[method, dict(arguments, accountId=self.account_id), "0"]]
        answer = self.request(self.api, {"using": USING, "methodCalls": calls})
        name, result, _ = answer["methodResponses"][0]
        if name == "error" and result["type"] == "serverPartialFail":
            raise Lost(result["type"])
        return name, result


class JmapClient(Client):
    workload = "jmap"
    conn: Any

    def call(self, kind: str, method: str, arguments: Json, note: Optional[Note] = None,
             **fields: Any) -> tuple[Json, Json]:
        """One call, written down: (op, the response). A /set that refuses its object is "NO"."""
        op = self.begin(kind, None, "%s %s" % (method, json.dumps(arguments)))
        op.update(fields)
        try:
            name, result = self.conn.call(method, arguments)
        except Lost as e:
            op["why"] = str(e)[:80]
            self.end(op, UNKNOWN)
            raise
        errors = [result] if name == "error" else [
            error for refused in ("notCreated", "notUpdated", "notDestroyed")
            for error in (result.get(refused) or {}).values()]
        if errors:
            op["code"] = errors[0]["type"]
        elif note:
            note(op, result)
        self.end(op, "NO" if errors else "OK")
        return op, result

    def need(self, kind: str, method: str, arguments: Json, note: Optional[Note] = None) -> Json:
        """The response; Lost if it is an error."""
        op, result = self.call(kind, method, arguments, note)
        if op["r"] != "OK":
            raise Lost("%s: %s" % (method, op["code"]))
        return result
