"""admin_replay.py: sends the requests of admin_replay.txt with every kind of credential.

Run as a program with PYTHONPATH=tests:ops/python, it prints that table with the statuses of the
server in $TIDEMARKD. With --details it prints each answer's Allow header, error or keys, and the
audit log, so that `diff` can compare two releases.
"""
import http.client
import json
import os
import re
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

from guard_admin import BODIES
from lib.consolec import Console
from lib.guard_site import DOMAIN, Site
from lib.imapc import insecure_tls

TABLE = os.path.join(os.path.dirname(__file__), "admin_replay.txt")
# The listener, and the scope of a token or the role of an account.
CREDENTIALS = [("far", ""), ("metrics", ""), ("admin", ""), ("far", "read"), ("far", "domain"),
               ("far", "all"), ("console", ""), ("console", "read"), ("console", "user"),
               ("console", "support"), ("console", "domain-admin"), ("console", "operator")]


class Line(NamedTuple):
    path: str
    methods: list[str]
    statuses: list[int]


class Answer(NamedTuple):
    status: int
    allow: str
    content: object


def read_table() -> list[Line]:
    with open(TABLE, encoding="ascii") as f:
        rows = [line.split() for line in f if not line.startswith("#")]
    return [Line(path, methods.split(","), [int(s) for s in statuses])
            for *statuses, methods, path in rows]


class Caller:
    """One connection with one credential."""

    def __init__(self, site: Site, listener: str, who: str) -> None:
        self.site, self.who = site, who
        self.prefix = "/api" if listener == "console" else ""
        self.headers = {"Content-Type": "application/json", "X-Tidemark-Console": "1"}
        host, port = site.address(listener)
        self.connection = site.keep(
            http.client.HTTPSConnection(host, port, timeout=60, context=insecure_tls())
            if listener == "far" else http.client.HTTPConnection(host, port, timeout=60))
        if who in site.tokens:
            self.headers["Authorization"] = "Bearer " + site.tokens[who]
        elif who:
            site.admin.add(f"{who}@{DOMAIN}", "pw")
            site.admin.checked("PUT", f"/accounts/{who}@{DOMAIN}/role", {"role": who})
            self.sign_in()

    def sign_in(self) -> None:
        console = Console(self.site.server.ports["console"]).login(f"{self.who}@{DOMAIN}")
        self.headers["Cookie"] = console.cookie

    def send(self, method: str, path: str, body: str | None) -> Answer:
        self.connection.request(method, self.prefix + path, body and body.encode(), self.headers)
        r = self.connection.getresponse()
        text = r.read()
        if "Cookie" in self.headers and r.status == 204 and path in ("/session", "/me/sign-out"):
            self.sign_in()
        content: Any = r.headers["Content-Type"]
        if content == "application/json" and text:
            content = json.loads(text)
            content = content["error"] if r.status >= 400 else sorted(content)
        return Answer(r.status, r.headers.get("Allow", ""), content)


class Replay:
    def __init__(self, site: Site) -> None:
        self.site, self.accounts = site, 0
        self.callers = [Caller(site, *credential) for credential in CREDENTIALS]

    def send(self, caller: Caller, method: str, path: str) -> Answer:
        """{name} stands for a new account, and selects a valid body. Other bodies are invalid."""
        if "{name}" not in path:
            return caller.send(method, path, "[]" if method in ("POST", "PUT") else None)
        self.accounts += 1
        name = f"a{self.accounts}@{DOMAIN}"
        self.site.admin.checked("POST", "/accounts", {"name": name, "password": None})
        body = BODIES.get(f"{method} {path}")
        return caller.send(method, path.replace("{name}", name),
                           None if body is None else json.dumps(body).replace("{name}", name))

    def answers(self, lines: list[Line]) -> Iterator[tuple[Line, str, list[Answer]]]:
        for line in lines:
            for method in line.methods:
                yield line, method, [self.send(c, method, line.path) for c in self.callers]


def print_table(replay: Replay) -> None:
    groups: dict[tuple[str, str], list[str]] = {}
    for line, method, answers in replay.answers(read_table()):
        groups.setdefault((" ".join(str(a.status) for a in answers), line.path), []).append(method)
    for (statuses, path), methods in groups.items():
        print(statuses, ",".join(methods), path)


def print_details(replay: Replay) -> None:
    for line, method, answers in replay.answers(read_table()):
        for credential, answer in zip(CREDENTIALS, answers):
            print(method, line.path, *credential, *answer)
    replay.site.admin.add("last", "pw")
    replay.site.server.wait_log("name: last")
    for entry in replay.site.server.logs:
        if found := re.search('msg="admin change.*', entry):
            print(found[0])


def main() -> None:
    site = Site()
    try:
        (print_details if "--details" in sys.argv else print_table)(Replay(site))
    finally:
        site.close()


if __name__ == "__main__":
    main()
