"""jmap_cache.py: what a JMAP client keeps of our mailboxes, loaded at once or kept by /changes.

It is as lazy as RFC 8620 5.2 allows: it gets what is created, and what is updated if it knows the
id. Its /get comes after its /changes, so it may see a later state. Ops:

  get      {type, state, got: {id: record, or null if it is not found}}
  changes  {type, since, state, more, most: maxChanges, created, updated, destroyed,
            known_at: when the client asked for the last whole state that it has}
  query    {list: its name, state, ids}
  splice   {list, since, state, ids: the list after Email/queryChanges, total}

The records are short: see record_of().
"""
from __future__ import annotations

import copy
from typing import Any, Optional

from tidemark.imap import Lost

from .jmap_wire import JmapClient, Json

TYPES = ("Mailbox", "Email", "Thread")
COUNTS = ["totalEmails", "unreadEmails", "totalThreads", "unreadThreads"]
PROPERTIES = {"Mailbox": ["name", *COUNTS], "Thread": ["emailIds"],
              "Email": ["messageId", "threadId", "mailboxIds", "keywords"]}
GET_MOST = 400  # ids in one call
# By name: in which of the two lasting mailboxes, what else is asked for, and collapseThreads.
LISTS: dict[str, tuple[int, dict[str, str], bool]] = {
    "all": (0, {}, False),
    "threads": (0, {}, True),
    "unread": (1, {"notKeyword": "$seen"}, False),
    "flagged threads": (1, {"hasKeyword": "$flagged"}, True),
    "in flagged threads": (0, {"someInThreadHaveKeyword": "$flagged"}, False),
}


class Scope:
    """What of the account is ours. All clients share it."""

    def __init__(self, tag: str, lasting: list[str]) -> None:
        self.tag = tag  # names of mailboxes and Message-IDs begin with it
        self.lasting = lasting  # ids of two mailboxes
        self.threads: set[str] = set()  # in which one of our Emails was seen

    def query(self, name: str) -> Json:
        box, more, collapsed = LISTS[name]
        return {"filter": {"inMailbox": self.lasting[box], **more}, "collapseThreads": collapsed,
                "sort": [{"property": "receivedAt", "isAscending": False}]}

    def number(self, message_id: Optional[str]) -> Optional[int]:
        """Of one of our mails; a higher one was received later."""
        name = (message_id or "").partition("@")[0]
        return int(name[len(self.tag):]) if name.startswith(self.tag) else None

    def record_of(self, kind: str, j: Json) -> Any:
        """None: it is not ours."""
        if kind == "Thread":
            return j["emailIds"]
        if kind == "Mailbox":
            return [j[p] for p in PROPERTIES[kind]] if j["name"].startswith(self.tag) else None
        number = self.number((j["messageId"] or [None])[0])
        if number is None:
            return None
        self.threads.add(j["threadId"])
        return [number, j["threadId"], sorted(j["mailboxIds"]), sorted(j["keywords"])]


def get(client: JmapClient, scope: Scope, kind: str, ids: Optional[list[str]]) -> Json:
    """{"state", "got"}"""
    found: Json = {}

    def note(op: Json, r: Json) -> None:
        records = {j["id"]: scope.record_of(kind, j) for j in r["list"]}
        found.update(state=r["state"], got={
            **{i: record for i, record in records.items() if record is not None},
            **dict.fromkeys(r["notFound"] or [])})
        op.update(found, type=kind)
    client.need("get", kind + "/get", {"ids": ids, "properties": PROPERTIES[kind]}, note)
    return found


def changes(client: JmapClient, kind: str, since: str, most: Optional[int],
            **fields: Any) -> Optional[Json]:
    """The op. None: the server cannot tell."""
    def note(op: Json, r: Json) -> None:
        op.update({k: r[k] for k in ("created", "updated", "destroyed")}, state=r["newState"],
                  more=r["hasMoreChanges"])
    op, _ = client.call("changes", kind + "/changes", {"sinceState": since, "maxChanges": most},
                        note, type=kind, since=since, most=most, **fields)
    if op.get("code", "cannotCalculateChanges") != "cannotCalculateChanges":
        raise Lost(op["code"])
    return op if op["r"] == "OK" else None


def spliced(ids: list[str], answer: Json) -> list[str]:
    """RFC 8620 5.6"""
    removed = set(answer["removed"])
    kept = [i for i in ids if i not in removed]
    for added in answer["added"]:
        kept.insert(added["index"], added["id"])
    return kept


class Cache:
    def __init__(self) -> None:
        self.states: dict[str, str] = {}  # by type, and by the name of a list
        self.known_at: dict[str, float] = {}
        self.records: dict[str, Json] = {kind: {} for kind in TYPES}  # None: known, but not found
        self.lists: dict[str, list[str]] = {}

    def contents(self, scope: Scope) -> Json:
        """For the history."""
        there = {kind: {i: r for i, r in self.records[kind].items() if r is not None and
                        (kind != "Thread" or i in scope.threads)} for kind in TYPES}
        return {**there, "lists": copy.deepcopy(self.lists)}

    def fetch(self, client: JmapClient, scope: Scope, kind: str, ids: list[str]) -> Json:
        got: Json = {}
        for first in range(0, len(ids), GET_MOST):
            got.update(get(client, scope, kind, ids[first:first + GET_MOST])["got"])
        return got

    def load(self, client: JmapClient, scope: Scope) -> None:
        """Right only if our mailboxes are at rest meanwhile."""
        for kind in TYPES:
            self.known_at[kind] = client.run.history.now()
            self.states[kind] = get(client, scope, kind, [])["state"]
        boxes = self.records["Mailbox"] = get(client, scope, "Mailbox", None)["got"]
        ids = {i for box in boxes for i in
               client.need("look", "Email/query", {"filter": {"inMailbox": box}})["ids"]}
        emails = self.records["Email"] = self.fetch(client, scope, "Email", sorted(ids))
        threads = {email[1] for email in emails.values() if email}
        self.records["Thread"] = self.fetch(client, scope, "Thread", sorted(threads))
        for name in LISTS:
            self.states[name], self.lists[name] = self.query(client, scope, name)

    def follow(self, client: JmapClient, scope: Scope, kind: str,
               most: Optional[int]) -> Optional[bool]:
        """One step. Are there more changes? None: the server cannot tell."""
        op = changes(client, kind, self.states[kind], most, known_at=self.known_at[kind])
        if op is None:
            return None
        records = self.records[kind]
        wanted = op["created"] + [i for i in op["updated"] if i in records]
        records.update(self.fetch(client, scope, kind, sorted(set(wanted))))
        for i in op["destroyed"]:
            records.pop(i, None)
        self.states[kind] = op["state"]
        if not op["more"]:
            self.known_at[kind] = op["t0"]
        return bool(op["more"])

    def query(self, client: JmapClient, scope: Scope, name: str) -> tuple[str, list[str]]:
        r = client.need("query", "Email/query", scope.query(name), lambda op, r: op.update(
            list=name, state=r["queryState"], ids=r["ids"]))
        return r["queryState"], r["ids"]

    def follow_list(self, client: JmapClient, scope: Scope, name: str) -> None:
        def note(op: Json, r: Json) -> None:
            op.update(state=r["newQueryState"], ids=spliced(self.lists[name], r),
                      total=r.get("total"))
        op, _ = client.call("splice", "Email/queryChanges", dict(
            sinceQueryState=self.states[name], calculateTotal=True, **scope.query(name)), note,
            list=name, since=self.states[name])
        self.states[name], self.lists[name] = (
            (op["state"], op["ids"]) if op["r"] == "OK" else self.query(client, scope, name))
