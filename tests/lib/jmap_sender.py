"""jmap_sender.py: an account that sends mail by JMAP, and a node with a relay, for tests."""
from __future__ import annotations

import itertools
import json
from typing import Any

from lib.jmapc import CORE, MAIL, Jmap, serve
from lib.server import Server
from lib.smtp_relay import Relay

SUBMISSION = "urn:ietf:params:jmap:submission"
VACATION = "urn:ietf:params:jmap:vacationresponse"
NUMBERS = itertools.count()


def serve_sending(relay: Relay, sending: str = "", more: str = "") -> Server:
    """Not started. Its accounts have addresses at example.org and example.net."""
    s = serve()
    s.extra += ('sending: {relay: "smtp://127.0.0.1:%d"%s}\n%s' % (relay.port, sending, more))
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("lmtp: {", "lmtp: {domains: [example.org, example.net], "))
    return s


def new_sender(server: Server, name: str = "") -> Sender:
    name = name or "joe%d" % next(NUMBERS)
    server.admin.add(name, "pw")
    return Sender(server, name)


class Sender:
    def __init__(self, server: Any, name: str, password: str = "pw") -> None:
        self.server, self.name, self.password = server, name, password
        self.http = Jmap(server, name, password)
        session = self.http.session()
        self.id = session["primaryAccounts"][MAIL]
        self.using = [c for c in (CORE, MAIL, SUBMISSION, VACATION) if c in session["capabilities"]]
        first = self.call("Identity/get")["list"][0]
        self.identity, self.address = first["id"], first["email"]
        self.inbox, = self.call("Mailbox/query", filter={"role": "inbox"})["ids"]

    def calls(self, method: str, **arguments: Any) -> list[Any]:
        return self.http.call([method, {"accountId": self.id, **arguments}], using=self.using)

    def call(self, method: str, **arguments: Any) -> Any:
        (said, answer, _), = self.calls(method, **arguments)
        assert said == method, answer
        return answer

    def refused(self, method: str, **arguments: Any) -> str:
        (said, answer, _), = self.calls(method, **arguments)
        assert said == "error", answer
        return answer["type"]

    def create(self, kind: str, **properties: Any) -> Any:
        """What is said of the new object, or the SetError."""
        r = self.call(kind + "/set", create={"k": properties})
        return (r["created"] or r["notCreated"])["k"]

    def update(self, kind: str, id: str, /, **patch: Any) -> Any:
        """None, or the SetError."""
        r = self.call(kind + "/set", update={id: patch})
        return (r["updated"] or r["notUpdated"])[id]

    def draft(self, text: bytes = b"") -> str:
        text = text or b"From: $me\r\nTo: ann@example.com\r\nSubject: Hi\r\n\r\nHello.\r\n"
        status, _, body = self.http.request("POST", "/jmap/upload/" + self.id,
                                            text.replace(b"$me", self.address.encode()))
        assert status in (200, 201), body  # 200: jmap.client-workarounds
        return self.call("Email/import", emails={"k": {
            "blobId": json.loads(body)["blobId"], "mailboxIds": {self.inbox: True},
            "keywords": {"$draft": True}}})["created"]["k"]["id"]

    def send(self, text: bytes = b"", **more: Any) -> Any:
        return self.create("EmailSubmission", **{"identityId": self.identity,
                                                 "emailId": self.draft(text), **more})

    def give(self, *addresses: str) -> None:
        self.server.admin.checked("PUT", "/accounts/%s/addresses" % self.name,
                                  {"addresses": addresses})


def envelope(sender: str, *recipients: str) -> dict[str, Any]:
    return {"mailFrom": {"email": sender, "parameters": None},
            "rcptTo": [{"email": r, "parameters": None} for r in recipients]}


def begin_sending(who, wish, **more):
    """The connection, whose answer is not read."""
    c = Jmap(who.server, who.name, who.password)
    c.http.request("POST", "/jmap/api", json.dumps({"using": who.using, "methodCalls": [[
        "EmailSubmission/set", {"accountId": who.id, "create": {"k": wish}, **more}, "0"]]}),
        {**c.headers, "Content-Type": "application/json"})
    return c.http.sock
