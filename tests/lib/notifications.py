"""A client that follows its mailboxes by NOTIFY, and random changes for it to follow."""
import time

from lib.imapc import Lit, quote
from lib.mails import simple_mail

BOTH = "MessageNew MessageExpunge"
ALL_OF_OTHERS = "(personal (%s FlagChange MailboxName SubscriptionChange))" % BOTH


def text(value):
    return value.decode() if isinstance(value, bytes) else str(value)


def append(c, mailbox="INBOX", flags="", **kw):
    return c.okay("APPEND %s (%s) " % (quote(mailbox), flags), Lit(simple_mail(**kw), plus=True))


def hear(c, name, last=lambda r: True):
    """Say nothing and listen up to a response of this name; returns all that came."""
    return c.idle_until(lambda got: bool(got) and got[-1].name == name and last(got[-1]))


def statuses(untagged):
    """[(mailbox, {item: value})]"""
    return [(text(r.values[0]), dict(zip(r.values[1][::2], r.values[1][1::2])))
            for r in untagged if r.name == "STATUS"]


def lists(untagged):
    """[(mailbox, attributes in lower case, old name or None)]"""
    out = []
    for r in untagged:
        if r.name == "LIST":
            old = r.values[3] if len(r.values) > 3 else None
            assert old is None or text(old[0]).upper() == "OLDNAME"
            out.append((text(r.values[2]), {text(a).lower() for a in r.values[0]},
                        old and text(old[1][0])))
    return out


class Known:
    """What a client knows of its mailboxes, from one LIST and STATUS on by NOTIFY alone."""

    ITEMS = "MESSAGES UIDNEXT UNSEEN HIGHESTMODSEQ UIDVALIDITY"

    def __init__(self, c):
        self.boxes = self.ask(c)
        self.subscribed = {n for n, box in self.boxes.items() if box["subscribed"]}

    def ask(self, c):
        r = c.okay('LIST "" * RETURN (SUBSCRIBED STATUS (%s))' % self.ITEMS)
        boxes = {n: {"subscribed": "\\subscribed" in a} for n, a, _ in lists(r.untagged)
                 if "\\nonexistent" not in a and not n.startswith("Other Users/")}
        for name, items in statuses(r.untagged):
            if name in boxes:
                boxes[name].update(items)
        return boxes

    def hear(self, untagged):
        for r in untagged:
            for name, attributes, old in lists([r]):
                # A subscription is of a name: it stays behind when the mailbox gets another.
                (self.subscribed.add if "\\subscribed" in attributes
                 else self.subscribed.discard)(name)
                if old:
                    for n in [n for n in self.boxes if n == old or n.startswith(old + "/")]:
                        self.boxes[name + n[len(old):]] = self.boxes.pop(n)
                if "\\nonexistent" in attributes:
                    self.boxes.pop(name, None)
                else:
                    self.boxes.setdefault(name, {"MESSAGES": 0, "UIDNEXT": 1, "UNSEEN": 0,
                                                 "HIGHESTMODSEQ": 1})
            for name, items in statuses([r]):
                self.boxes[name].update(items)
        for name, box in self.boxes.items():
            box["subscribed"] = name in self.subscribed


def do_something(rng, c):
    names = ["A", "A/x", "A/y", "B", "B/x", "C"]
    name, other = rng.sample(names, 2)
    what = rng.choice(["CREATE %s" % name, "DELETE %s" % name, "RENAME %s %s" % (name, other),
                       "SUBSCRIBE %s" % name, "UNSUBSCRIBE %s" % name, "APPEND", "APPEND",
                       "APPEND", "STORE", "STORE", "EXPUNGE"])
    if what == "APPEND":
        c.cmd("APPEND %s (%s) " % (name, rng.choice(["", r"\Seen"])),
              Lit(simple_mail(), plus=True))
    elif what in ("STORE", "EXPUNGE"):
        if c.cmd("SELECT " + name).ok and c.mirror.exists:
            flag = rng.choice([r"\Seen", r"\Deleted", "mine"])
            number = rng.randint(1, c.mirror.exists)
            c.cmd("STORE %d %sFLAGS (%s)" % (number, rng.choice("+-"), flag))
            if what == "EXPUNGE":
                c.cmd("EXPUNGE")
        c.cmd("UNSELECT")
    else:
        c.cmd(what)


def settle(known, listener, other, limit=60.0):
    """In the end what a client was told must be what another one finds."""
    end = time.monotonic() + limit
    while True:
        known.hear(listener.okay("NOOP").untagged)
        truth = Known(other).boxes
        for box in [*truth.values(), *known.boxes.values()]:
            box.pop("UIDVALIDITY", None)
        if known.boxes == truth:
            return
        assert time.monotonic() < end, (known.boxes, truth)
