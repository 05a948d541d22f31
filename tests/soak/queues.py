"""A marked queue account, for which every client is both a producer and a worker."""
import itertools
import threading

import sessions
from lib.imapc import Lit
from model import PASSWORD
from tally import require

BACKLOG, BATCH = 2, 3


def job_text(number):
    """Every seventh job needs several chunks."""
    line = b"job %d\r\n" % number
    return b"Subject: %d\r\n\r\n" % number + line * (1 if number % 7 else 20_000)


def swap(c, uid, modseq, flags):
    """Returns the job's new MODSEQ, or None if another worker has changed the job."""
    answer = c.okay("UID STORE %d (UNCHANGEDSINCE %d) FLAGS (%s)" % (uid, modseq, flags))
    items = answer.by_uid().get(uid, {})
    return items["MODSEQ"][0] if set(flags.split()) <= set(items.get("FLAGS", ())) else None


def list_jobs(c):
    c.okay("ENABLE IMAP4rev2 QRESYNC")
    c.select()
    found = c.okay("UID FETCH 1:* (FLAGS MODSEQ BODY.PEEK[])").by_uid()
    jobs = [(int(items["BODY[]"].split()[1]), uid, items) for uid, items in found.items()
            if items.get("BODY[]")]
    require(all(items["BODY[]"] == job_text(n) for n, _, items in jobs), "a job has changed")
    return jobs


class Queue:
    """A job whose APPEND or removal has an unknown outcome may or may not exist. Thread: any."""
    name, password = "jobs", PASSWORD

    def __init__(self):
        self.numbers, self.lock = itertools.count(1), threading.Lock()
        self.accepted, self.processed, self.completed, self.removed = set(), set(), set(), set()

    def work(self, server):
        """Takes over any claim, as if its lease had expired. Each call leaves a new keyword."""
        with sessions.imap(server, self) as c:
            for number in [next(self.numbers) for _ in range(BATCH)]:
                c.okay("APPEND INBOX ", Lit(job_text(number), plus=True))
                self.accepted.add(number)
            worker = "worker-%d" % number
            for number, uid, items in list_jobs(c)[:-BACKLOG]:
                if "job-done" in items["FLAGS"] or self.complete(c, worker, number, uid, items):
                    c.okay("UID EXPUNGE %d" % uid)
                    self.removed.add(number)

    def complete(self, c, worker, number, uid, items):
        if not (modseq := swap(c, uid, items["MODSEQ"][0], "try-1 " + worker)):
            return False
        self.processed.add(number)
        if not swap(c, uid, modseq, "\\Deleted job-done " + worker):
            return False
        with self.lock:
            require(number not in self.completed, "job %d was completed twice", number)
            self.completed.add(number)
        return True

    def check(self, server):
        """No client may be working."""
        with sessions.imap(server, self) as c:
            found = [number for number, _, _ in list_jobs(c)]
        lost, revived = self.accepted - self.processed - set(found), self.removed & set(found)
        require(not lost and not revived and len(set(found)) == len(found),
                "the queue has the jobs %s: %s are lost, and %s are revived", found, lost, revived)
        folders = server.admin.checked("GET", "/accounts/" + self.name)["queue_folders"]
        depth = sum(folder["jobs"] for folder in folders)
        require(depth == len(found), "the queue reports %d jobs instead of %d", depth, len(found))
