"""etcd.py: a client of etcd, by its JSON gateway: members, and rows. Whatever fails is Silent."""
from __future__ import annotations

import base64
import http.client
import itertools
import json
import os
import time
import urllib.parse
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Callable, Optional, TypeVar

from tidemark.tls import verifying_context

Json = dict[str, Any]
Result = TypeVar("Result")

CALL_SECONDS = 5.0
PAUSE_SECONDS = 0.3
ROWS_AT_ONCE = 100  # etcd takes 128 in one transaction
WITNESS_PREFIX = "witness-"  # of the name of a member on a machine without a node
ANY_KEY = "x"  # whether it is there or not, the answer proves that most members are


class Silent(Exception):
    """Etcd gave no answer, or said no; why."""


@dataclass(frozen=True)
class Member:
    id: str
    name: str  # empty: it has never run
    peer: str  # its URLs
    client: str
    learner: bool

    @property
    def host(self) -> str:
        """As in a URL: IPv6 in brackets."""
        return self.peer.removeprefix("https://").rpartition(":")[0]

    @property
    def is_witness(self) -> bool:
        return self.name.startswith(WITNESS_PREFIX)


def voters(members: list[Member]) -> list[Member]:
    return [m for m in members if not m.learner]


def at(members: list[Member], peer: str) -> Optional[Member]:
    """The one with this URL."""
    return next((m for m in members if m.peer == peer), None)


def text64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def text_of(value: str) -> str:
    return base64.b64decode(value).decode()


def end_of(prefix: str) -> str:
    """Up to where keys begin with it, for etcd."""
    key = prefix.encode()
    return base64.b64encode(key[:-1] + bytes([key[-1] + 1])).decode()


class Etcd:
    """`urls` of clients: the first that answers is asked. `tls`: a folder with ca.pem, client.pem
    and client.key, or empty for plain HTTP. Thread: any."""

    def __init__(self, urls: list[str], tls: str, seconds: float = CALL_SECONDS) -> None:
        """`seconds`: for each answer."""
        self.urls, self.seconds = urls, seconds
        self.context = None
        if not tls:
            return
        try:
            self.context = verifying_context(os.path.join(tls, "ca.pem"))
            self.context.load_cert_chain(os.path.join(tls, "client.pem"),
                                         os.path.join(tls, "client.key"))
        except OSError as e:
            raise Silent("cannot load the etcd certificates in %s: %s" %
                         (tls, e.strerror or e)) from e

    # ---- any call ----

    def ask(self, url: str, call: str, body: Json) -> Json:
        """One member; `call` without its "/v3/"."""
        return self.request(url, "/v3/" + call, json.dumps(body))

    def request(self, url: str, path: str, body: Optional[str] = None) -> Json:
        place = urllib.parse.urlsplit(url)
        at = (place.hostname or "", place.port)
        server = (http.client.HTTPSConnection(*at, timeout=self.seconds, context=self.context)
                  if self.context else http.client.HTTPConnection(*at, timeout=self.seconds))
        try:
            server.request("GET" if body is None else "POST", path, body)
            answer = server.getresponse()
            said: Json = json.loads(answer.read())
        except (OSError, http.client.HTTPException, ValueError) as e:
            raise Silent("%s: %s" % (url, e)) from e
        finally:
            server.close()
        if answer.status != 200:
            raise Silent(str(said.get("message") or said.get("error", answer.status)))
        return said

    def call(self, call: str, **body: Any) -> Json:
        why = Silent("no etcd endpoint is configured")
        for url in self.urls:
            try:
                answer = self.ask(url, call, body)
                # A machine that is off costs a timeout, so the next call starts with this one.
                self.urls = [url, *(other for other in self.urls if other != url)]
                return answer
            except Silent as e:
                why = e
        raise why

    def is_there(self) -> bool:
        """Most members are."""
        try:
            self.get(ANY_KEY)
            return True
        except Silent:
            return False

    # ---- members ----

    def look(self) -> tuple[str, list[Member]]:
        """The id of this etcd, and its members; only if most of them are there."""
        self.get(ANY_KEY)
        said = self.call("cluster/member/list")
        return said["header"]["cluster_id"], [
            Member(m["ID"], m.get("name", ""), m["peerURLs"][0], m.get("clientURLs", [""])[0],
                   m.get("isLearner", False)) for m in said["members"]]

    def members(self) -> list[Member]:
        return self.look()[1]

    def answers(self, member: Member) -> bool:
        """This very one."""
        try:
            self.ask(member.client, "kv/range", {"key": text64(ANY_KEY)})
            return True
        except Silent:
            return False

    def cluster_version(self) -> str:
        """Returns the version that the members have agreed on, such as "3.5.0"."""
        why = Silent("no etcd endpoint is configured")
        for url in self.urls:
            try:
                return str(self.request(url, "/version").get("etcdcluster", ""))
            except Silent as e:
                why = e
        raise why

    def add_learner(self, peer: str) -> None:
        self.call("cluster/member/add", peerURLs=[peer], isLearner=True)

    def promote(self, member: Member) -> None:
        """It has everything, and may vote; else Silent."""
        self.call("cluster/member/promote", ID=member.id)

    def move(self, member: Member, peer: str) -> None:
        """It has another address now."""
        self.call("cluster/member/update", ID=member.id, peerURLs=[peer])

    def remove(self, member: Member) -> None:
        self.call("cluster/member/remove", ID=member.id)

    # ---- rows ----

    def get(self, key: str) -> Optional[str]:
        """None: there is none."""
        rows = self.call("kv/range", key=text64(key)).get("kvs")
        return text_of(rows[0].get("value", "")) if rows else None

    def below(self, prefix: str) -> dict[str, str]:
        """All rows whose keys begin with it."""
        rows = self.call("kv/range", key=text64(prefix), range_end=end_of(prefix)).get("kvs", [])
        return {text_of(r["key"]): text_of(r.get("value", "")) for r in rows}

    def put(self, key: str, value: str) -> None:
        self.call("kv/put", key=text64(key), value=text64(value))

    def put_all(self, rows: Iterable[tuple[str, str]]) -> None:
        """In this order: when the last is there, all are."""
        rest = iter(rows)
        while some := list(itertools.islice(rest, ROWS_AT_ONCE)):
            self.call("kv/txn", success=[{"request_put": {"key": text64(k), "value": text64(v)}}
                                         for k, v in some])

    def create(self, key: str, value: str) -> bool:
        """Unless it is there."""
        said = self.call("kv/txn", compare=[{"key": text64(key), "target": "CREATE",
                                             "create_revision": "0"}],
                         success=[{"request_put": {"key": text64(key), "value": text64(value)}}])
        return bool(said.get("succeeded", False))

    def replace(self, key: str, old: str, new: str) -> bool:
        """Returns False, and changes nothing, unless the value is `old`."""
        said = self.call("kv/txn", compare=[{"key": text64(key), "target": "VALUE",
                                             "value": text64(old)}],
                         success=[{"request_put": {"key": text64(key), "value": text64(new)}}])
        return bool(said.get("succeeded", False))

    def delete(self, key: str) -> None:
        self.call("kv/deleterange", key=text64(key))


def repeat(seconds: float, step: Callable[[], Optional[Result]]) -> Result:
    """Until it returns something. When the time is over, Silent with the last reason why not."""
    end = time.monotonic() + seconds
    why = Silent("the operation timed out")
    while time.monotonic() < end:
        try:
            result = step()
            if result is not None:
                return result
        except Silent as e:
            why = e
        time.sleep(PAUSE_SECONDS)
    raise why
