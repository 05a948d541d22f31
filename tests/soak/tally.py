"""Counts the work that a soak has done, and collects its failures."""
import collections
import contextlib
import threading
import time
import traceback


class Wrong(Exception):
    """The site has given an answer that no fault can justify."""


def require(condition, text, *values):
    if not condition:
        raise Wrong(text % values)


class Tally:
    """A kind of work has a name such as "audit pop3". Thread: any."""

    def __init__(self):
        self.begun = time.monotonic()
        self.done = collections.Counter()
        self.failed = {}  # kind -> the first failure
        self.lock = threading.RLock()

    def say(self, text):
        with self.lock:
            print("%6.1f %s" % (time.monotonic() - self.begun, text), flush=True)

    def count(self, kind):
        with self.lock:
            self.done[kind] += 1

    def fail(self, kind, text):
        with self.lock:
            self.failed.setdefault(kind, text)
            self.say("failed: %s: %s" % (kind, text))

    @contextlib.contextmanager
    def checking(self, kind):
        """Records an exception as a failure of this kind of work."""
        try:
            yield
        except Wrong as e:
            self.fail(kind, str(e))
        except Exception as e:  # The record of the long run keeps only the first line.
            self.fail(kind, "%s\n%s" % (repr(e)[:500], traceback.format_exc()[-5000:]))

    def must_stop(self):
        """Returns False as long as the failures leave the model and the site usable."""
        with self.lock:
            return bool(self.failed.keys() - {"check logs", "action erase"})

    def missing(self, kinds):
        return [kind for kind in kinds if not self.done[kind]]

    def finish(self, expected):
        """Prints the result, and returns the exit code."""
        for kind in [] if self.failed else self.missing(expected):
            self.fail(kind, "it has never done its work")
        groups = collections.defaultdict(list)
        for kind, count in sorted(self.done.items()):
            group, _, name = kind.partition(" ")
            groups[group].append("%s %d" % (name, count))
        for group, counts in groups.items():
            print("%s: %s" % (group, ", ".join(counts)))
        print("%d passed, %d failed" % (len(self.done.keys() - self.failed), len(self.failed)))
        return 1 if self.failed else 0
