"""SORT, THREAD, ESEARCH over several mailboxes, and results that a session is told of (RFC 5256,
7377, 5267), while the leader dies."""
import threading
import time

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.search_results import TAKEOVER_LIMIT, Result, found, wait_for_index

MAILS = 60


def put(c, n, box):
    """Each third mail begins a thread, and the next two answer it."""
    first = n - n % 3
    extra = "References: <s%d@example.org>\r\n" % first if n != first else ""
    c.okay("APPEND %s " % box, Lit(simple_mail(
        subject="s%d" % n, extra=extra, body="x" * (n * 37 % 100) + "\r\n"), plus=True))


class Asker(threading.Thread):
    """Asks for the same order, threads and mailboxes again and again."""

    def __init__(self, client):
        super().__init__()
        self.client, self.done, self.error = client, 0, None
        self.ending = threading.Event()
        self.wanted = self.ask()
        self.start()

    def ask(self):
        return (self.client.okay("SORT (SIZE) UTF-8 ALL").sorted(),
                self.client.okay("THREAD REFERENCES UTF-8 ALL").one("THREAD").text,
                found(self.client, "ESEARCH IN (subtree (Still Tree)) BODY " + "x" * 50))

    def run(self):
        try:
            while not self.ending.is_set():
                got = self.ask()
                assert got == self.wanted, got
                self.done += 1
        except Exception as e:  # told by end()
            self.error = e

    def end(self):
        self.ending.set()
        self.join()
        if self.error:
            raise self.error


def follow(c, results):
    """What they are told must lead to what a new search finds."""
    end = time.monotonic() + TAKEOVER_LIMIT
    while True:
        untagged = c.okay("NOOP").untagged
        for r in results:
            r.hear(untagged)
        fresh = [r.fresh(c) for r in results]
        if [r.numbers for r in results] == fresh:
            return
        assert time.monotonic() < end, ([r.numbers for r in results], fresh)


def test_order_threads_and_results_through_the_death_of_the_leader(cluster):
    a = cluster.account()
    x, y = cluster.others(a.owner)
    writer = cluster.connect(y, a)
    writer.okay("CREATE Still")
    for n in range(MAILS):
        put(writer, n, "Still")
    writer.okay("SELECT Still")
    writer.okay("COPY 1:30 INBOX")
    for name in "abcdef":
        writer.okay("CREATE Tree/" + name)
        writer.okay("COPY 11:20 Tree/" + name)
    writer.okay("SELECT INBOX")
    wait_for_index(cluster, MAILS)
    asker = Asker(cluster.connect(x, a, select="Still"))
    assert asker.wanted[1].startswith("(1 (2)(3))(4 (5)(6))")
    assert len(asker.wanted[2]) == 7
    c = cluster.connect(x, a, select="INBOX")
    results = [Result(c, command) for command in (
        "SORT RETURN (%s) (REVERSE SIZE) UTF-8 ALL", "UID SORT RETURN (%s) (SUBJECT) UTF-8 FLAGGED",
        "UID SEARCH RETURN (%s) FLAGGED", "SEARCH RETURN (%s) UNSEEN")]

    cluster.kill(a.owner)
    for n in range(5):
        writer.okay("STORE %d:%d +FLAGS (\\Flagged \\Seen)" % (n * 5 + 1, n * 5 + 3))
        put(writer, n, "INBOX")
        if n % 2 == 0:
            follow(c, results)
    writer.okay("STORE 2:4 +FLAGS (\\Deleted)")
    writer.okay("EXPUNGE")
    follow(c, results)
    before, end = asker.done, time.monotonic() + TAKEOVER_LIMIT
    while asker.done < before + 2 and asker.is_alive():
        assert time.monotonic() < end
        time.sleep(0.05)
    asker.end()
    assert all(r.changes > 0 for r in results)
