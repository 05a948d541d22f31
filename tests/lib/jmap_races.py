"""Lets several clients change the same messages at the same moment."""
import threading
from concurrent.futures import ThreadPoolExecutor

MAILS = 40


def race(c, *clients):
    """Each is called with (UID, id) of each mail, at the same moment as the others."""
    mails = [(uid, str(items["EMAILID"][0]))
             for uid, items in c.okay("UID FETCH 1:* EMAILID").by_uid().items()]
    start = threading.Barrier(len(clients))

    def run(client):
        for mail in mails:
            try:
                start.wait(30)
                client(*mail)
            except threading.BrokenBarrierError:
                return  # the other one says why
            except BaseException:
                start.abort()
                raise
    with ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(run, clients))
    assert not start.broken


def updater(mail, patch):
    def update(_, id):
        assert mail.call("Email/set", update={id: patch})["updated"]
    return update


def all_keywords(mail):
    return {frozenset(e["keywords"]) for e in mail.get(mail.find(), "keywords")}
