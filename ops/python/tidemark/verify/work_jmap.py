"""work_jmap.py: JMAP clients beside IMAP clients, on the same mailboxes.

Writers of both kinds change them (jmap_writers.py), while followers keep caches (jmap_cache.py).
Now and then the judge lets the writers rest. It reads the mailboxes by IMAP, loads them by JMAP,
and the followers catch up. If IMAP then says that nothing has changed, the round counts. Ops:

  cache  {round, Mailbox, Email, Thread: {id: record}, lists: {name: ids}}; the judge's has
         {fresh: true}
  truth  {round, until: a cache that is shown later does not count, lasting: ids of two mailboxes,
         boxes: {id: [name, messages]}}; a message is [number of the mail, EMAILID, THREADID, flags]
"""
from __future__ import annotations

import copy
import threading
import time
from typing import Any, Optional

from tidemark.imap import Lost

from .jmap_cache import LISTS, TYPES, Cache, Scope
from .jmap_duels import Duelist
from .jmap_wire import JmapClient, JmapTarget, Json
from .jmap_writers import BOXES, ImapWriter, JmapWriter, Racer, Stage, box_of
from .wire import flags_text, quote
from .work import Client, Run, Setup, token_of

WRITING = 0.6  # seconds, at most, from a round to the next
REST = 2.0  # seconds that the judge waits for the writers, and then for the followers
LAST_ROUND = 60.0  # seconds in which the last one is tried again
RACERS = 3
MOST = [None, None, 1, 2, 3, 10]  # maxChanges
SMALL_STEPS = 30  # then a follower takes all that is left at once
MESSAGES = "(EMAILID THREADID FLAGS BODY.PEEK[HEADER.FIELDS (MESSAGE-ID)])"


class Rounds:
    """Between the judge and the followers."""

    def __init__(self) -> None:
        self.open = 0  # the number of the round in which followers are to show their caches
        self.is_last = False
        self.answered: dict[str, int] = {}  # by follower: the last round that it has dealt with
        self.start: Optional[Cache] = None  # of the last round that counted


class Follower(JmapClient):
    is_in_last_round = True

    def __init__(self, run: Run, number: int, scope: Scope, rounds: Rounds) -> None:
        super().__init__(run, number)
        self.name, self.scope, self.rounds = "cache-%d" % number, scope, rounds
        self.cache: Optional[Cache] = None
        self.is_lazy = number % 2 == 1  # it is away for some rounds, as a phone is
        self.back_at = 0.0
        rounds.answered[self.name] = 0

    def step(self) -> None:
        number = self.rounds.open
        is_asked = number > self.rounds.answered[self.name]
        if self.cache is None:
            self.cache = copy.deepcopy(self.rounds.start)
        if self.cache is None or (time.monotonic() < self.back_at and not self.rounds.is_last):
            self.run.over.wait(0.02)
        elif is_asked:
            self.show(self.cache, number)
        else:
            self.follow_some(self.cache)
        if is_asked:
            self.rounds.answered[self.name] = number

    def follow(self, cache: Cache, kind: str, most: Optional[int]) -> bool:
        """Are there more changes?"""
        more = cache.follow(self, self.scope, kind, most)
        if more is None:
            self.cache = None
        return bool(more)

    def follow_some(self, cache: Cache) -> None:
        what = self.rng.choice([*TYPES, *TYPES, *LISTS])
        if what in TYPES:
            self.follow(cache, what, self.rng.choice(MOST))
        else:
            cache.follow_list(self, self.scope, what)
            cache.query(self, self.scope, what)  # to compare with, if the state is the same
        self.run.over.wait(self.rng.uniform(0, 0.01))

    def show(self, cache: Cache, number: int) -> None:
        for kind in TYPES:
            most, steps = self.rng.choice(MOST), 0
            while self.follow(cache, kind, most if steps < SMALL_STEPS else None):
                steps += 1
                if steps > 2 * SMALL_STEPS or self.run.over.is_set():
                    return
        for name in LISTS:
            cache.follow_list(self, self.scope, name)
        if self.cache is not None:
            write_cache(self, cache, self.scope, number)
        if self.is_lazy:
            self.back_at = time.monotonic() + self.rng.uniform(0, 5 * WRITING)


def write_cache(client: Client, cache: Cache, scope: Scope, number: int, **more: Any) -> None:
    op = client.begin("cache", None, "its cache in round %d" % number)
    op.update(cache.contents(scope), round=number, **more)
    client.end(op, "OK")


class Judge(Client):
    workload = "jmap"
    leave = 0.0
    is_in_last_round = True

    def __init__(self, run: Run, by_jmap: Run, stage: Stage, rounds: Rounds) -> None:
        super().__init__(run, 0)
        self.name, self.stage, self.rounds = "jmap-judge", stage, rounds
        self.loader = JmapClient(by_jmap, 0)
        self.loader.name, self.loader.is_in_last_round = "jmap-loader", True
        self.number, self.counted = 0, False

    def live(self) -> None:
        """It ends with a round that counts, after the time is up."""
        try:
            while not self.run.time_up.is_set():
                self.turn()
                self.stage.go_on()
                self.run.time_up.wait(self.rng.uniform(0, WRITING))
            self.rounds.is_last, self.counted = True, False
            end = time.monotonic() + LAST_ROUND
            while not self.counted and time.monotonic() < end and not self.run.over.is_set():
                self.turn()
        except Exception as e:  # a fault of ours: the verdict must say that it is none
            self.run.failed.append((self.name, repr(e)))
            raise
        finally:
            self.hang_up()

    def hang_up(self) -> None:
        super().hang_up()
        self.loader.hang_up()

    def step(self) -> None:
        if not self.stage.rest(REST):
            return
        self.number += 1
        op = self.begin("truth", None, "all messages in round %d" % self.number)
        before = self.marks()
        boxes = {box_id: [name, self.messages(name)] for name, (box_id, _) in before.items()}
        fresh = Cache()
        if self.loader.conn is None:
            self.loader.connect()
        fresh.load(self.loader, self.stage.scope)
        write_cache(self.loader, fresh, self.stage.scope, self.number, fresh=True)
        self.ask_followers()
        op["until"] = self.run.history.now()
        if self.marks() == before:
            own = len(self.run.target.own)
            op.update(round=self.number, lasting=self.stage.scope.lasting,
                      boxes={i: [name[own:], some] for i, (name, some) in boxes.items()})
            self.end(op, "OK")
            # The followers have caches only after the first round, so that cannot be the last.
            self.rounds.start, self.counted = fresh, self.rounds.start is not None

    def ask_followers(self) -> None:
        self.rounds.open = self.number
        end = time.monotonic() + (self.run.target.timeout if self.rounds.is_last else REST)
        while min(self.rounds.answered.values()) < self.number and time.monotonic() < end:
            time.sleep(0.005)

    def sure(self, command: str) -> Any:
        r = self.do("look", None, command)[1]
        if not r.ok:
            raise Lost("%s: %s" % (command, r.text))
        return r

    def marks(self) -> dict[str, tuple[str, str]]:
        """By name: the id of a mailbox, and what changes with each change in it."""
        listed = self.sure('LIST "" ' + quote(self.run.box("jmap-*"))).all("LIST")
        names = [box_of(r.values[2]) for r in listed]
        return {name: status_of(self.sure(STATUS % quote(name))) for name in names}

    def messages(self, name: str) -> list[list[Any]]:
        self.sure("EXAMINE " + quote(name))
        found = self.sure("UID FETCH 1:* " + MESSAGES).by_uid().values()
        self.sure("CLOSE")
        return [[self.stage.scope.number(token_of(header)), box_of(items["EMAILID"][0]),
                 box_of(items["THREADID"][0]), flags_text(items["FLAGS"])]
                for items in found for key, header in items.items() if key.startswith("BODY[")]


STATUS = "STATUS %s (MAILBOXID HIGHESTMODSEQ UIDNEXT MESSAGES)"


def status_of(r: Any) -> tuple[str, str]:
    pairs = r.all("STATUS")[0].values[1]
    items: Json = {str(k).upper(): v for k, v in zip(pairs[::2], pairs[1::2])}
    return box_of(items["MAILBOXID"][0]), repr(sorted(items.items()))


def runs_of(run: Run, endpoints: list[tuple[str, int]], user: str) -> tuple[Run, Run]:
    """The run as the clients of IMAP and those of JMAP see it: `user` is alone in it."""
    by_imap, by_jmap, t = copy.copy(run), copy.copy(run), run.target
    by_imap.target = copy.copy(t)
    by_imap.target.accounts, by_imap.target.owners = [user], {}
    by_jmap.target = JmapTarget(endpoints, [user], t.password, t.tls, t.timeout)
    return by_imap, by_jmap


def prepare(setup: Setup) -> Stage:
    ids = []
    for name in map(setup.run.box, BOXES):
        setup.create(name)
        ids.append(status_of(setup.do("look", None, STATUS % quote(name))[1])[0])
    return Stage(Scope(setup.run.box("jmap-")[len(setup.run.target.own):], ids))


def make_clients(by_imap: Run, by_jmap: Run, stage: Stage, n: int) -> tuple[list[Client], Judge]:
    rounds, start = Rounds(), threading.Barrier(RACERS)
    writers = range(max(2, n // 2))
    return [*(ImapWriter(by_imap, k, stage) for k in writers),
            *(JmapWriter(by_jmap, k, stage) for k in writers),
            *(Racer(by_jmap, k, stage, start) for k in range(RACERS)),
            Duelist(by_jmap, stage),
            *(Follower(by_jmap, k, stage.scope, rounds) for k in range(n))], Judge(
                by_imap, by_jmap, stage, rounds)
