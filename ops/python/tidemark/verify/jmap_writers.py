"""jmap_writers.py: the clients that change the mailboxes of the workload jmap, by IMAP and by JMAP.

Mails have numbers, and up to four are a thread. Only those with odd numbers ever get \\Deleted. Ops
that change a mail have {mail: its number}, and {removes: true} if the Email may be gone afterwards:

  create, destroy
  mark     by Email/set: {keyword, value}, and {if: ifInState} of a racer. A keyword without "$"
           is one client's own
  store, hide, show, expunge, copy, move
  folder   a third mailbox is made, renamed or deleted; this may change any mail in it

Those of Email/set also have {old, state}. A `changes` right after one has {must: the Email's id}.
"""
from __future__ import annotations

import itertools
import threading
import time
from typing import Any, Optional

from .jmap_cache import Scope, changes, get
from .jmap_wire import JmapClient, Json
from .wire import quote
from .work import TOKENS, Client, Run, contents, literal

BOXES = ("jmap-a", "jmap-b")
MAILS = 12  # in each of them, about
THREAD_MAILS = 4
FIRST_RECEIVED = 1767225600
PAUSE = 0.02  # seconds, at most, between two changes of a client


class Stage:
    """What all clients of the workload share."""

    def __init__(self, scope: Scope) -> None:
        self.scope = scope
        self.numbers = itertools.count(1)
        self.folder: Optional[str] = None  # the third mailbox, as far as its maker knows
        self.turn = threading.Condition()
        self.resting, self.writing = True, 0

    def begin_change(self) -> bool:
        """False: writers have to rest."""
        with self.turn:
            if not self.turn.wait_for(lambda: not self.resting, 0.1):
                return False
            self.writing += 1
            return True

    def end_change(self) -> None:
        with self.turn:
            self.writing -= 1
            self.turn.notify_all()

    def rest(self, seconds: float) -> bool:
        """False: a writer still waits for its answer."""
        with self.turn:
            self.resting = True
            return self.turn.wait_for(lambda: self.writing == 0, seconds)

    def go_on(self) -> None:
        with self.turn:
            self.resting = False
            self.turn.notify_all()

    def headers(self, number: int) -> tuple[str, str, str]:
        """(Message-ID, References, Subject)"""
        tag, thread = self.scope.tag, number // THREAD_MAILS
        return ("%s%d@verify.example" % (tag, number), "t%d.%s@verify.example" % (thread, tag),
                "%sthread %d" % (tag, thread))


def received(number: int, form: str) -> str:
    return time.strftime(form, time.gmtime(FIRST_RECEIVED + number))


class Writer(Client):
    workload = "jmap"
    role = "?"

    def __init__(self, run: Run, number: int, stage: Stage) -> None:
        super().__init__(run, number)
        self.name, self.stage = "%s-%d" % (self.role, number), stage
        self.rng.seed("%d %s" % (run.seed, self.name))

    def step(self) -> None:
        if self.stage.begin_change():
            try:
                self.change()
            finally:
                self.stage.end_change()
            self.run.over.wait(self.rng.uniform(0, PAUSE))

    def change(self) -> None:
        raise NotImplementedError


class ImapWriter(Writer):
    role = "by-imap"

    def opened(self) -> None:
        self.box, self.other = map(self.run.box, self.rng.sample(BOXES, 2))
        self.select(self.box)

    def change(self) -> None:
        if self.rng.random() < 0.1:
            self.opened()
        found = self.do("look", None, "UID SEARCH ALL", first="NOOP")[1].all("SEARCH")
        uids = [uid for r in found for uid in r.values if isinstance(uid, int)]
        if self.name.endswith("-0") and self.rng.random() < 0.08:
            self.change_folder()
        elif self.rng.random() > len(uids) / (1.5 * MAILS):
            self.create()
        else:
            uid = self.rng.choice(uids)
            op, _ = self.do("look", None, "UID FETCH %d %s" % (uid, TOKENS), note=contents)
            for _, token, _ in op["list"]:
                if (number := self.stage.scope.number(token)) is not None:
                    self.change_mail(uid, number)

    def create(self) -> None:
        number = next(self.stage.numbers)
        text = ("From: verify@example.org\r\nMessage-ID: <%s>\r\nReferences: <%s>\r\n"
                "Subject: %s\r\n\r\nHello.\r\n" % self.stage.headers(number))
        date = received(number, "%d-%b-%Y %H:%M:%S +0000")
        self.do("create", None, 'APPEND %s "%s" ' % (quote(self.box), date),
                literal(self.run, text.encode()), mail=number)

    def change_mail(self, uid: int, number: int) -> None:
        kind = self.rng.choice(["store", "store", "copy", "move"] +
                               ["hide", "show", "expunge", "expunge"] * (number % 2))
        store = "UID STORE %d %%sFLAGS.SILENT (%%s)" % uid
        if kind in ("copy", "move"):
            to = (self.rng.random() < 0.3 and self.stage.folder) or self.other
            self.do(kind, None, "UID %s %d %s" % (kind.upper(), uid, quote(to)), mail=number,
                    passing=to != self.other, removes=to != self.other)
        elif kind == "store":
            self.do(kind, None, store % (self.rng.choice("+-"), self.rng.choice(
                ["\\Seen", "\\Flagged"])), mail=number)
        elif kind == "expunge":
            self.do(kind, None, "UID EXPUNGE %d" % uid, first=store % ("+", "\\Deleted"),
                    mail=number, removes=True)
        else:
            self.do(kind, None, store % ("+" if kind == "hide" else "-", "\\Deleted"), mail=number,
                    removes=True)

    def change_folder(self) -> None:
        """One that an op of unknown fate has left behind is taken up again."""
        new = self.run.box("jmap-c%d" % next(self.stage.numbers))
        listed = self.do("look", None, 'LIST "" %s' % quote(self.run.box("jmap-c*")))[1].all("LIST")
        old = [box_of(r.values[2]) for r in listed]
        if old and self.rng.random() < 0.5:
            self.stage.folder = None
            self.do("folder", None, "DELETE " + quote(old[0]))
        elif self.do("folder", None, "RENAME %s %s" % (quote(old[0]), quote(new)) if old else
                     "CREATE " + quote(new))[1].ok:
            self.stage.folder = new


def box_of(name: Any) -> str:
    return name.decode() if isinstance(name, bytes) else str(name)


class JmapWriter(Writer, JmapClient):
    role = "by-jmap"

    def set(self, kind: str, number: int, arguments: Json, **fields: Any) -> Json:
        return self.call(kind, "Email/set", arguments, lambda op, r: op.update(
            type="Email", old=r["oldState"], state=r["newState"]), mail=number, **fields)[0]

    def mark(self, email: str, record: list[Any], keyword: str, state: Optional[str]) -> Json:
        """It gets the keyword if it has none, and else loses it."""
        value = keyword not in record[3]
        patch = {"keywords/" + keyword: value or None}
        return self.set("mark", record[0], {"update": {email: patch}, "ifInState": state},
                        keyword=keyword, value=value, **({"if": state} if state else {}))

    def change(self) -> None:
        scope = self.stage.scope
        box, other = self.rng.sample(scope.lasting, 2)
        ids = self.need("look", "Email/query", {"filter": {"inMailbox": box}})["ids"]
        if self.rng.random() > len(ids) / MAILS:
            self.create(box)
            return
        email = self.rng.choice(ids)
        record = get(self, scope, "Email", [email])["got"].get(email)
        if record is not None:
            op = self.change_mail(email, record, box, other, len(ids))
            if op["r"] == "OK" and op["k"] == "mark" and op["old"] not in (None, op["state"]):
                changes(self, "Email", op["old"], None, must=email, known_at=op["t0"])

    def change_mail(self, email: str, record: list[Any], box: str, other: str, count: int) -> Json:
        kind = self.rng.choice(["mark", "mark", "own", "own", "copy", "move", "move"] +
                               ["destroy"] * (1 + 3 * (count > MAILS)))
        if kind == "destroy":
            return self.set(kind, record[0], {"destroy": [email]}, removes=True)
        if kind in ("copy", "move"):
            patch = {"mailboxIds/" + other: True, "mailboxIds/" + box: kind == "copy" or None}
            return self.set(kind, record[0], {"update": {email: patch}})
        keyword = self.name if kind == "own" else self.rng.choice(["$seen", "$flagged"])
        return self.mark(email, record, keyword, None)

    def create(self, box: str) -> None:
        number = next(self.stage.numbers)
        message_id, references, subject = self.stage.headers(number)
        self.set("create", number, {"create": {"new": {
            "mailboxIds": {box: True}, "receivedAt": received(number, "%Y-%m-%dT%H:%M:%SZ"),
            "from": [{"email": "verify@example.org"}], "messageId": [message_id],
            "references": [references], "subject": subject,
            "textBody": [{"partId": "1", "type": "text/plain"}],
            "bodyValues": {"1": {"value": "Hello."}}}}})


class Racer(JmapWriter):
    """It changes a keyword of its own in the state in which it has read it, so each winner changes
    the state. Racers wait for each other before they read, so that they often read the same."""
    role = "racer"

    def __init__(self, run: Run, number: int, stage: Stage, start: threading.Barrier) -> None:
        super().__init__(run, number, stage)
        self.start = start

    def change(self) -> None:
        scope = self.stage.scope
        ids = self.need("look", "Email/query", scope.query("all"))["ids"]
        try:
            self.start.wait(2 * PAUSE)
        except threading.BrokenBarrierError:
            self.start.reset()
        found = get(self, scope, "Email", ids[:3])
        there = [(i, record) for i, record in found["got"].items() if record is not None]
        if there:
            self.mark(*self.rng.choice(there), self.name, found["state"])
