"""Reads and follows the results of ESEARCH, and waits for the search index."""
from lib.imapc import parse_set
from lib.waiting import wait_until

TAKEOVER_LIMIT = 60.0  # seconds; a takeover on a busy machine


class Result:
    """A result as a client keeps it: from the first answer on by ADDTO and REMOVEFROM alone."""

    def __init__(self, c, command, r=None):
        """`command` has %s for the options."""
        self.command, self.uid = command, command.startswith("UID")
        r = r or c.okay(command % "UPDATE ALL")
        self.tag = r.tagged.kind
        self.numbers = parse_set(r.esearch()[2].get("ALL", "")) if r.esearch()[2] else []
        self.changes = 0

    def hear(self, untagged):
        for u in untagged:
            if u.name == "ESEARCH" and u.values[0][1].decode() == self.tag:
                self.change(u.values[1:])
            elif u.name == "EXPUNGE" and not self.uid:
                assert u.number not in self.numbers, "REMOVEFROM comes before the EXPUNGE"
                self.numbers = [n - (n > u.number) for n in self.numbers]

    def change(self, values):
        assert (str(values[0]) == "UID") == self.uid
        values = values[self.uid:]
        for what, pairs in zip(values[::2], values[1::2]):
            self.changes += 1
            for at, numbers in zip(pairs[::2], pairs[1::2]):
                getattr(self, str(what).lower())(int(at), parse_set(numbers))

    def addto(self, at, numbers):
        assert not set(numbers) & set(self.numbers)
        if at == 0:
            self.numbers = sorted(self.numbers + numbers)
        else:
            assert at <= len(self.numbers) + 1
            self.numbers[at - 1:at - 1] = numbers

    def removefrom(self, at, numbers):
        if at == 0:
            assert set(numbers) <= set(self.numbers)
            self.numbers = [n for n in self.numbers if n not in numbers]
        else:
            assert self.numbers[at - 1:at - 1 + len(numbers)] == numbers
            del self.numbers[at - 1:at - 1 + len(numbers)]

    def fresh(self, c):
        got = c.okay(self.command % "ALL").esearch()[2]
        return parse_set(got["ALL"]) if "ALL" in got else []


def text(value):
    return value.decode() if isinstance(value, bytes) else str(value)


def answers(r):
    """mailbox -> (UIDVALIDITY, {name: value}); each ESEARCH must have all three correlators."""
    out = {}
    for u in r.all("ESEARCH"):
        about = {str(k).upper(): v for k, v in zip(u.values[0][::2], u.values[0][1::2])}
        assert set(about) == {"TAG", "MAILBOX", "UIDVALIDITY"} and len(u.values[0]) == 6
        assert about["TAG"].decode() == r.tagged.kind and str(u.values[1]) == "UID"
        name = text(about["MAILBOX"])
        assert name not in out, "a mailbox is answered for once"
        out[name] = (about["UIDVALIDITY"], {
            str(k).upper(): v for k, v in zip(u.values[2::2], u.values[3::2])})
    return out


def found(c, command):
    """mailbox -> UIDs"""
    return {name: parse_set(values["ALL"])
            for name, (_, values) in answers(c.okay(command)).items()}


def wait_for_index(cluster, least):
    """Waits until each node has indexed at least so many bodies, and has no backlog. A copy is no
    new body, and a shared cluster also counts those of earlier tests."""
    def is_indexed(node):
        metrics = cluster.admin(node).metrics()
        return (metrics["tidemark_search_index_messages"] >= least
                and metrics["tidemark_search_index_waiting"] == 0)
    wait_until(lambda: all(map(is_indexed, cluster.up())), TAKEOVER_LIMIT, 0.1)
