"""Two clients change one Email at the same moment: the outcome is that of one after the other."""
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from jmapc import jmap_server  # noqa: F401
from test_jmap_mail import Mail, wire

pytestmark = pytest.mark.tidemark_only

MAILS = 40


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def programs(server, account, c):
    """Two of them; INBOX is selected and has the mails, and Box has none."""
    c.okay("CREATE Box")
    c.okay("APPEND INBOX", *(part for i in range(MAILS) for part in (" ", wire(b"%d" % i))))
    c.select()
    both = [Mail(server, account) for _ in range(2)]
    yield both
    for m in both:
        m.http.close()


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


def test_two_moves_lose_no_mail(programs, c):
    """It is in both mailboxes, and each client takes it out of another one."""
    c.okay("COPY 1:* Box")
    a, b = (programs[0].mailboxes()[name]["id"] for name in ("Inbox", "Box"))

    def mover(mail, to):
        return lambda _, id: mail.call("Email/set", update={id: {"mailboxIds": {to: True}}})
    race(c, mover(programs[0], a), mover(programs[1], b))
    left = programs[0].get(programs[0].find(), "mailboxIds")
    assert [len(e["mailboxIds"]) for e in left] == [1] * MAILS


def copier(c):
    def copy(uid, _):
        c.okay("NOOP")  # while the other client's Email is read
        c.cmd("UID COPY %d Box" % uid)
    return copy


def test_a_copy_is_read_as_well(programs, c):
    mail = programs[0]
    race(c, copier(c), lambda _, id: mail.call("Email/set", update={id: {"keywords/$seen": True}}))
    assert mail.find(notKeyword="$seen") == []


def test_a_copy_is_destroyed_as_well(programs, c):
    mail = programs[0]
    race(c, copier(c), lambda _, id: mail.call("Email/set", destroy=[id]))
    assert mail.find() == []


def test_a_hidden_mail_is_not_changed(programs, c):
    """What /set has changed was there in its oldState."""
    mail = programs[0]

    def hide(uid, _):
        c.okay("NOOP")
        c.okay("UID STORE %d +FLAGS (\\Deleted)" % uid)

    def mark(_, id):
        r = mail.call("Email/set", update={id: {"keywords/$seen": True}})
        if r["updated"]:
            changes = mail.call("Email/changes", sinceState=r["oldState"])
            assert id in changes["updated"] + changes["destroyed"]
    race(c, hide, mark)
