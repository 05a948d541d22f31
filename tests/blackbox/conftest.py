"""The fixtures that several files of black-box tests use."""
import pytest

from lib.backups import Place
from lib.guard_site import Site
from lib.jmap_mail import Mail
from lib.jmap_sharing import Team
from lib.queue_workers import worker_with_clock
from shared_boxes import People


@pytest.fixture
def people(connect, new_account, server):
    p = People(connect, new_account)
    # The owner looks at what the guest may change; whose \\Seen it is: test_seen.py.
    p.owner.cmd("SETMETADATA Box (/shared/vendor/tidemark/seen common)")
    yield p
    server.admin.delete(p.owner_account.name)  # what "anyone" was given is in every other list


@pytest.fixture(params=[{}], ids=[""])
def place(request):
    p = Place(**request.param)
    yield p
    try:
        assert p.server.stop() == 0
    finally:
        p.server.remove()


@pytest.fixture(scope="module")
def site():
    site = Site()
    yield site
    site.close()


@pytest.fixture
def new_worker(server, account):
    """new_worker(ahead=seconds, **options): the example worker of docs/queues.md, in this process
    and with its own `clock`."""
    made = []

    def make(scheme="imap", user=account, ahead=0, **options):
        url = "%s://localhost:%d" % (scheme, server.ports[scheme])
        made.append(worker_with_clock(ahead, [url], user.name, user.password, **options))
        return made[-1]
    yield make
    for worker in made:
        worker.sock.close()


@pytest.fixture
def mail(server, account):
    m = Mail(server, account)
    yield m
    m.http.close()


@pytest.fixture
def inbox(mail):
    return {mail.mailboxes()["Inbox"]["id"]: True}


@pytest.fixture
def team(server, connect, new_account):
    t = Team(server, connect, new_account)
    yield t
    t.own.http.close()
    t.home.http.close()
