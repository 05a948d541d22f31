"""ops/import, broken off wherever it can be, while mail comes to both sides: none of it is lost.

Both sides are models in memory, whose UIDs work as those of the servers."""
from types import SimpleNamespace

import pytest

from lib.variants import slow
from tidemark.imap import Lost, Refused
from tidemark.migrate import bring, putting
from tidemark.migrate.hidden_mail import HiddenMail
from tidemark.migrate.mail import Entry, Folder, Message, Result, State, timestamp
from tidemark.migrate.repair import Repairing
from tidemark.migrate.tidemark import ORIGIN, UIDL, Target

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

THEN, NOW = "01-Mar-2019 11:22:33 +0000", "21-Dec-2026 10:00:00 +0000"
OTHER = "only here"


class Box:
    """A mailbox on either side: texts by UID. What it says of itself is true now, also of mail that
    came after its messages were listed."""

    def __init__(self, texts=(), uidnext=1, validity=7):
        self.texts, self.uidnext, self.validity = dict(texts), uidnext, validity
        self.copied = State(0, 0, 0)
        self.origins, self.named, self.faults = {}, {}, {}
        self.missing = 0, set()
        self.unlisted = 0

    @property
    def state(self):
        return State(self.validity, self.uidnext, self.uidnext + 100, len(self.texts))

    @property
    def uids(self):
        return sorted(self.texts)

    def entries(self):
        return {uid: Entry(frozenset(), 0) for uid in self.texts}

    def gone(self, uids):
        return set(uids) - self.texts.keys()

    def dates(self, first):
        return {uid: timestamp(NOW if text == OTHER else THEN)
                for uid, text in self.texts.items() if uid >= first}

    def messages(self, uids):
        return (Message(uid, self.texts[uid].encode(), THEN) for uid in uids)

    def uidls(self):
        return {}

    def is_known(self):
        """Has it been written down that all of it are copies?"""
        return self.copied.uidvalidity != 0 and all(uid < self.copied.uidnext for uid in self.texts)


class There:
    instead, kept, hidden = {}, set(), HiddenMail([])

    def __init__(self):
        self.boxes = {name: Box({uid: "copy %d" % uid for uid in (2, 3, 5, 6, 8)}, 10)
                      for name in ("INBOX", "work")}

    def deliver(self, name):
        box = self.boxes[name]
        box.texts[box.uidnext] = "copy %d" % box.uidnext
        box.uidnext += 1

    def folders(self):
        return [Folder(name) for name in self.boxes]

    def subscriptions(self):
        return set()

    def states(self, folders):
        return {f.name: self.boxes[f.name].state for f in folders}

    def open(self, folder):
        return self.boxes[folder.name]


class Here:
    def __init__(self):
        self.boxes = {"INBOX": Box(validity=3)}
        self.selected = None

    def deliver(self, name):
        if name in self.boxes:
            box = self.boxes[name]
            box.texts[box.uidnext] = OTHER
            box.uidnext += 1

    def others(self, name):
        return name in self.boxes and list(self.boxes[name].texts.values()).count(OTHER)

    def mailboxes(self):
        return {name: Target(name, b.state, "", b.copied) for name, b in self.boxes.items()}

    def make(self, name, uidvalidity):
        if name in self.boxes and self.boxes[name].uidnext > 1:
            raise Refused(name, "[ALREADYEXISTS] it has another UIDVALIDITY")
        self.boxes.setdefault(name, Box()).validity = uidvalidity
        return uidvalidity

    def settle(self, name, uidvalidity, state):
        self.boxes[name].uidnext = max(self.boxes[name].uidnext, state.uidnext)

    def mark(self, name, copied):
        self.boxes[name].copied = copied

    def note_raw_name(self, name, raw):
        pass

    def note_missing(self, name, uidnext, uids):
        self.boxes[name].missing = uidnext, uids

    def deleted(self, name, uids):
        uidnext, known = self.boxes[name].missing
        return {uid for uid in uids if uid < uidnext and uid not in known}

    def is_deleted(self, name, uidvalidity):
        return False

    def open(self, name):
        self.selected = box = self.boxes[name]
        return SimpleNamespace(state=box.state, entries=box.entries, dates=box.dates,
                               messages=box.messages)

    def origins(self, uidvalidity, uids):
        return {uid: self.selected.origins[uid] for uid in uids if uid in self.selected.origins}

    def uidls(self, name):
        return self.boxes[name].named

    def set_uidls(self, name, uidls):
        self.boxes[name].named.update(uidls)

    def since(self, name, first):
        self.selected = self.boxes[name]
        return [uid for uid in self.boxes[name].texts if uid >= first]

    def select(self, name):
        self.selected = self.boxes[name]

    def expunge(self, uids):
        for uid in uids:
            del self.selected.texts[uid]

    def move_up(self, name, uids):
        box = self.boxes[name]
        for uid in uids:
            box.texts[box.uidnext] = box.texts.pop(uid)
            box.uidnext += 1

    def gone(self):
        return {}

    def goes(self, box):
        pass

    def delete(self, name):
        del self.boxes[name]

    def append(self, name, messages, entries, notes):
        box = self.boxes[name]
        if messages[0].uid < box.uidnext:
            raise Refused(name, "[ALREADYEXISTS] the UID was given away")
        box.texts.update((m.uid, m.body.decode()) for m in messages)
        box.origins.update((m.uid, int(notes[m.uid][ORIGIN].split()[1])) for m in messages
                           if ORIGIN in notes.get(m.uid, {}))
        box.named.update((m.uid, notes[m.uid][UIDL]) for m in messages
                         if UIDL in notes.get(m.uid, {}))
        box.uidnext = messages[-1].uid + 1

    def subscriptions(self):
        return set()


class Watched:
    """Calls event(n) before the n-th thing that is asked of either side."""

    def __init__(self, event):
        self.event, self.asked = event, 0

    def at(self, side):
        return Side(side, self)


class Side:
    def __init__(self, side, watched):
        self.side, self.watched = side, watched

    def __getattr__(self, name):
        what = getattr(self.side, name)
        if not callable(what):
            return what

        def ask(*arguments):
            self.watched.event(self.watched.asked)
            self.watched.asked += 1
            return what(*arguments)
        return ask


def run(there, here, event=lambda _: None, how=bring.Bringing):
    """How often something was asked."""
    watched, result = Watched(event), Result("joe")
    how(watched.at(there), watched.at(here), result, lambda _: None).all()
    return watched.asked, result


def broken_off(breaks, comes=None, name="", why=Lost("broken off"), to=None):
    """A first run that ends at event `breaks`; one mail comes at event `comes`, here or there."""
    there, here = There(), Here()

    def event(now):
        if now == comes:
            (there if to == "there" else here).deliver(name)
        if now == breaks:
            raise why
    try:
        run(there, here, event)
    except (Lost, Refused):
        pass
    return there, here


def later(there):
    """Copies go, and what had perhaps not been copied yet, mail comes, a mailbox goes."""
    inbox = there.boxes["INBOX"]
    del inbox.texts[2], inbox.texts[8]
    there.deliver("INBOX")
    del there.boxes["work"]


def texts(side):
    return {name: box.texts for name, box in side.boxes.items()}


@pytest.fixture
def events(monkeypatch):
    monkeypatch.setattr(putting, "BATCH_MESSAGES", 2)
    return run(There(), Here())[0]


@pytest.mark.parametrize("name", ["INBOX", *slow("work")])
def test_mail_that_came_here_stays_wherever_a_run_ends(events, name):
    for breaks in range(events + 8):
        for comes in range(breaks + 1):
            there, here = broken_off(breaks, comes, name)
            came = here.others(name)
            later(there)
            for _ in range(2):
                here.deliver("INBOX")
                run(there, here)
                assert here.others(name) >= came, (breaks, comes)


def test_copies_follow_the_other_server_after_a_run_that_was_broken_off(events):
    exact = 0
    for breaks in range(events):
        there, here = broken_off(breaks)
        known = all(box.is_known() for box in here.boxes.values())
        later(there)
        run(there, here)
        if known:  # else it ended between a batch and its mark
            exact += 1
            assert texts(here) == texts(there), breaks
    assert exact > events / 3


@pytest.mark.parametrize("name", ["INBOX", *slow("work")])
@pytest.mark.parametrize("why", [Lost("broken off"), *slow(
    Refused("here", "[UNAVAILABLE] Disk full"), Refused("here", "[OVERQUOTA] Quota exceeded"),
    Refused("here", "it cannot say why"))])
def test_mail_that_comes_there_during_a_run_comes_here(events, name, why):
    """At any moment, wherever the run ends, and whatever is refused for a while."""
    for breaks in [None, *range(events)]:
        for comes in range(events if breaks is None else breaks + 1):
            there, here = broken_off(breaks, comes, name, why, to="there")
            for _ in range(2):
                _, result = run(there, here)
            assert texts(here) == texts(there), (breaks, comes)
            assert result.problems == []


@pytest.mark.parametrize("name", ["INBOX", *slow("work")])
def test_a_repair_brings_all_that_other_mail_keeps_away(events, name):
    """Also if it is broken off; each mail comes once, and what programs know as a UID of the other
    server means no other mail here."""
    for comes in range(events):
        for breaks in (None, *range(comes % 7, events, 7)):
            there, here = broken_off(None, comes, name)
            came = here.others(name)
            there.deliver(name)
            run(there, here)

            def event(now):
                if now == breaks:
                    raise Lost("broken off")
            try:
                run(there, here, event, how=Repairing)
            except Lost:
                pass
            _, result = run(there, here, how=Repairing)
            assert result.problems == []
            there.deliver(name)
            for how in (bring.Bringing, Repairing, bring.Bringing):
                _, result = run(there, here, how=how)
            assert not any("missing in Tidemark" in text for text in result.problems)
            for box, old in there.boxes.items():
                new, same = here.boxes[box].texts, here.boxes[box].validity == old.validity
                assert sorted(t for t in new.values() if t != OTHER) == sorted(old.texts.values())
                assert all(text == old.texts.get(uid) for uid, text in new.items()
                           if same and uid < old.uidnext), (comes, breaks)
            assert here.others(name) == came


def test_copies_stay_when_the_other_disk_is_not_there():
    """Dovecot makes a new INBOX then, without a mail."""
    there, here = There(), Here()
    run(there, here)
    before = texts(here)
    gone = There()
    gone.boxes = {"INBOX": Box(validity=99)}
    with pytest.raises(Refused, match="mail storage is mounted"):
        run(gone, here)
    assert texts(here) == before
    assert run(there, here)[1].problems == []


def test_messages_that_cannot_be_here_keep_no_others_away():
    """Where a limit can be raised, they wait, and what comes after them does, too."""
    class Picky(Here):
        why = ""

        def append(self, name, messages, entries, notes):
            if any(m.uid == 5 for m in messages) and self.why:
                raise Refused(name, self.why, bad=self.why.startswith("Invalid"))
            super().append(name, messages, entries, notes)

    there, here = There(), Picky()
    here.why = "[TOOBIG] Message too large"
    _, result = run(there, here)
    assert sorted(here.boxes["INBOX"].texts) == [2, 3]
    assert "UID 5" in result.problems[0] and "limits.message-size" in result.problems[0]
    here.why = ""
    assert run(there, here)[1].problems == []
    assert texts(here) == texts(there)

    here = Picky()
    here.why = "Invalid date"
    _, result = run(there, here)
    assert sorted(here.boxes["INBOX"].texts) == [2, 3, 6, 8]
    assert "UID 5" in result.problems[0]
