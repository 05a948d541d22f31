"""jmap_duels.py: two clients update one Email or one Mailbox at the same moment, without ifInState.

The other writers change one keyword at a time, and such updates commute even if a server computes
them from an outdated read. The patches of a duel overlap: they replace whole properties or name
several members. The objects are outside the scope of the caches, and no other client changes them.

  duel  {before, after: the object's properties; patches: those that the server has accepted}
"""
from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tidemark.imap import Lost

from .jmap_wire import JmapClient, Json
from .jmap_writers import Stage, Writer
from .work import Run

KEYWORDS = ("red", "green", "blue", "$seen")
PROPERTIES = {"Email": ["keywords", "mailboxIds"], "Mailbox": ["name", "parentId", "sortOrder"]}
RIVALS = 2


class Duelist(Writer, JmapClient):
    role = "duelist"

    def __init__(self, run: Run, stage: Stage) -> None:
        super().__init__(run, 0, stage)
        self.rivals = [JmapClient(run, number) for number in range(RIVALS)]
        for number, rival in enumerate(self.rivals):
            rival.name = "rival-%d" % number
        self.boxes: list[str] = []  # ids of the mailboxes that the objects move between
        self.objects: dict[str, str] = {}  # ids by type

    def hang_up(self) -> None:
        super().hang_up()
        for rival in self.rivals:
            rival.hang_up()

    def create(self, kind: str, properties: Json) -> str:
        return str(self.need("prepare", kind + "/set",
                             {"create": {"new": properties}})["created"]["new"]["id"])

    def new_name(self) -> str:
        return "%sduel-%d" % (self.stage.scope.tag.removesuffix("jmap-"), next(self.stage.numbers))

    def new_mailbox(self, **more: Any) -> str:
        return self.create("Mailbox", {"name": self.new_name(), "isSubscribed": False, **more})

    def new_object(self, kind: str) -> str:
        if kind == "Mailbox":
            return self.new_mailbox(parentId=self.boxes[0])
        return self.create("Email", {
            "mailboxIds": {self.boxes[0]: True}, "subject": self.new_name(),
            "from": [{"email": "verify@example.org"}], "bodyValues": {"1": {"value": "Hello."}},
            "textBody": [{"partId": "1", "type": "text/plain"}]})

    def set_patch(self, name: str, members: list[str], least: int) -> Json:
        """Returns a patch that replaces the property `name`, or changes two of its members."""
        if self.rng.random() < 0.6:
            return {name: dict.fromkeys(self.rng.sample(members, self.rng.randint(least, 2)), True)}
        return {"%s/%s" % (name, member): self.rng.choice([True, None])
                for member in self.rng.sample(members, 2)}

    def patch(self, kind: str) -> Json:
        choices: list[Json]
        if kind == "Mailbox":
            choices = [{"name": self.new_name()}, {"parentId": self.rng.choice(self.boxes)},
                       {"sortOrder": self.rng.randint(1, 2)}]
        else:
            choices = [self.set_patch("keywords", list(KEYWORDS), 0),
                       self.set_patch("mailboxIds", self.boxes, 1)]
        chosen = self.rng.sample(choices, self.rng.randint(1, 2))
        return {path: value for part in chosen for path, value in part.items()}

    def read(self, kind: str, key: str) -> Json:
        found = self.need("look", kind + "/get", {"ids": [key], "properties": PROPERTIES[kind]})
        return {name: one[name] for one in found["list"] for name in PROPERTIES[kind]}

    def race(self, kind: str, key: str) -> list[Json]:
        """Returns the patches that the server has accepted."""
        start = threading.Barrier(RIVALS)
        patches = [self.patch(kind) for _ in self.rivals]

        def send(rival: JmapClient, patch: Json) -> bool:
            start.wait()
            op, _ = rival.call("update", kind + "/set", {"update": {key: patch}})
            return bool(op["r"] == "OK")

        with ThreadPoolExecutor(RIVALS) as pool:
            accepted = list(pool.map(send, self.rivals, patches))
        return [patch for patch, is_accepted in zip(patches, accepted) if is_accepted]

    def change(self) -> None:
        while len(self.boxes) < 3:
            self.boxes.append(self.new_mailbox())
        for rival in self.rivals:
            if rival.conn is None:
                rival.connect()
        kind = self.rng.choice(["Email", "Email", "Mailbox"])
        if kind not in self.objects:
            self.objects[kind] = self.new_object(kind)
        key = self.objects[kind]
        op = self.begin("duel", None, "concurrent updates of %s %s" % (kind, key))
        before = self.read(kind, key)
        try:
            patches = self.race(kind, key)
        except Lost:
            del self.objects[kind]  # an update with an unknown outcome may take effect at any time
            raise
        op.update(before=before, patches=patches, after=self.read(kind, key))
        self.end(op, "OK")
        if not op["after"]:
            del self.objects[kind]
