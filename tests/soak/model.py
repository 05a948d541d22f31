"""The model: what the site must hold, according to the answers that the clients have received.

A message has a set of possible states, and each state is a set of places. An acknowledged change
replaces every state. A change with an unknown outcome adds states instead, and clients then leave
the message alone until an audit has seen which state is true.
"""
import base64
import collections
import contextlib
import hashlib
import itertools
import re
import threading
import time

from tally import require

FOLDERS = ("INBOX", "Work", "Lists", "Trash", "Team")
SHARED = "Team"  # with the user's guest
RECOVERY = "Deleted mail"  # is not modeled, because of its many exceptions
FLAGS = {"\\Flagged": "$flagged", "\\Answered": "$answered", "urgent": "urgent"}  # IMAP -> JMAP
TOPICS = ("quarterly", "gardening", "logistics", "astronomy")
DOMAINS = ("one.example", "two.example")
PASSWORD = "plum-tree-42x"
# The most bytes, and the weight. They cross the limits of packing, blob files, chunks, log entries
# and an upload's window.
SIZES = {"tiny": (200, 30), "small": (3000, 35), "medium": (30_000, 24), "chunked": (150_000, 8),
         "large": (1_000_000, 1), "huge": (6_000_000, 0.15)}
# The bodies of messages with this date never go to the object store, so they are compressed.
LOCAL_DATE = '"01-Jan-2100 00:00:00 +0000"'

Place = collections.namedtuple("Place", "user folder flags")
# What a protocol shows of a message in one folder. `data` is None if it has not been downloaded.
Sighting = collections.namedtuple("Sighting", "token place data")


class User:
    """An account. A thread holds `lock` while it uses or changes the account."""

    def __init__(self, number):
        self.number, self.password = number, PASSWORD
        self.name = "user%d@%s" % (number, DOMAINS[number % 2])
        self.alias = "alias%d@%s" % (number, DOMAINS[0])
        self.host = self.guest = None  # who shares a folder with this user, and the reverse
        self.filters = set()  # the folders into which the active script may file
        self.signed_out = 0.0  # when the operator has last ended its sessions
        self.is_subscribed = False  # to push messages
        self.lock = threading.Lock()

    def __repr__(self):
        return "user%d" % self.number


class Message:
    def __init__(self, token, topic, data):
        self.token, self.topic = token, topic
        self.size, self.digest = len(data), hashlib.sha1(data).digest()
        self.states = {frozenset()}
        self.is_plain = True  # It has one recipient, and has never been copied or left its account.
        self.unsettled_until = 0.0  # An interrupted change may still take effect.
        self.story = []

    def places(self, user):
        """Returns its places in the account, or nothing if they are uncertain."""
        states = self.states
        return sorted((p for s in states for p in s if p.user is user and len(states) == 1),
                      key=lambda p: p.folder)

    def check_data(self, data):
        """Delivery prepends header fields."""
        require(hashlib.sha1(data[-self.size:]).digest() == self.digest and
                len(data) < self.size + 1000, "%s has other contents: %d bytes instead of %d, %r",
                self.token, len(data), self.size, data[:300])


def token_in(text):
    found = re.search(r"soak\d{7}x", text if isinstance(text, str) else text.decode("latin-1"))
    return found and found[0]


def script(folder):
    return ('require "fileinto";\r\n'
            'if address :is "from" "list@example.net" { fileinto "%s"; }\r\n' % folder)


def compose(rng, token, topic, size, sender):
    head = "From: %s\r\nSubject: %s\r\nMessage-ID: <%s@example.net>\r\n" % (sender, token, token)
    words = " ".join("w%x" % rng.getrandbits(10) for _ in range(12))
    text = "About %s.\r\n.%s\r\n" % (topic, words)
    if size < 4000:
        return (head + "\r\n" + text + (words + "\r\n") * (size // 64)).encode()
    attachment = base64.encodebytes(rng.randbytes(size * 3 // 4)).replace(b"\n", b"\r\n")
    return (head + 'Content-Type: multipart/mixed; boundary="=b"\r\n\r\n--=b\r\n\r\n' + text +
            "--=b\r\nContent-Type: application/octet-stream\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\n").encode() + attachment + b"--=b--\r\n"


def describe(state):
    return sorted("%r/%s%s" % (p.user, p.folder, sorted(p.flags) or "") for p in state)


class Model:
    """Thread: any."""

    def __init__(self, count):
        self.users = [User(number) for number in range(count)]
        for i, user in enumerate(self.users):
            user.host = self.users[i - 1]
            user.host.guest = user
        self.messages = {}
        self.numbers = itertools.count(1)
        self.lock = threading.Lock()

    def new_message(self, rng, size, sender="ann@example.net"):
        """Returns a message that is nowhere yet, and its contents."""
        token, topic = "soak%07dx" % next(self.numbers), rng.choice(TOPICS)
        data = compose(rng, token, topic, rng.randint(size // 2, size), sender)
        with self.lock:
            message = self.messages[token] = Message(token, topic, data)
        return message, data

    def held_by(self, user):
        """Returns (message, place) for everything that is certainly in the account."""
        with self.lock:
            return [(m, place) for m in self.messages.values() for place in m.places(user)]

    def is_certain(self, user):
        with self.lock:
            return not any(p.user is user for m in self.messages.values() if len(m.states) > 1
                           for state in m.states for p in state)

    @contextlib.contextmanager
    def changing(self, message, what, remove=None, add=(), settles=0.0):
        """Surrounds a request that removes one place, and adds one of the places `add`. Unless it
        succeeds, it may take effect within `settles` seconds, or never."""
        def record(outcome):
            with self.lock:
                after = {state - {remove} | set(filter(None, [place]))
                         for state in message.states for place in add or [None]}
                message.states = after if outcome == "OK" else after | message.states
                message.story.append("%s %s: %s" % (time.strftime("%T", time.gmtime()), what,
                                                    outcome))
        try:
            yield
        except BaseException:
            record("unknown")
            message.unsettled_until = time.monotonic() + settles
            raise
        record("OK")

    def compare(self, sightings, is_visible=lambda place: True, has_flags=True):
        """Requires that a protocol shows a possible state of every message, as far as it can see
        it. Returns the matching states by token. No client may be working."""
        def visible(places):
            return collections.Counter(p if has_flags else p._replace(flags=frozenset())
                                       for p in places if is_visible(p))
        seen = collections.defaultdict(list)
        for token, place, data in sightings:
            require(token in self.messages, "%s has %s, which was deleted before the last audit "
                    "or never stored", describe([place]), token)
            seen[token].append(place)
            if data is not None:
                self.messages[token].check_data(data)
        matches = {}
        for token, m in self.messages.items():
            matches[token] = {s for s in m.states if visible(s) == visible(seen[token])}
            require(matches[token] or time.monotonic() < m.unsettled_until,
                    "%s is in %s instead of %s, after: %s", token, describe(seen[token]),
                    " or ".join(str(describe(s)) for s in m.states), "; ".join(m.story))
        return matches

    def settle(self, matches):
        """Takes the result of a complete compare(), and forgets the deleted messages."""
        for token, m in list(self.messages.items()):
            if time.monotonic() >= m.unsettled_until and matches[token]:
                m.states = matches[token]
            if m.states == {frozenset()}:
                del self.messages[token]
