"""Opens sessions of each protocol with a `server`, which is a Node or a Server."""
import contextlib
import http.client
import json
import re

from lib import imapc, jmapc, lmtpc, managesievec, popc
from model import FLAGS
from tally import require

BROKEN = (OSError, EOFError, http.client.HTTPException, imapc.Closed)
# How the protocols, and the assertions of their clients, report a temporary failure.
TEMPORARY = re.compile(r"\[UNAVAILABLE\]|no answer within|<4\d\d |SYS/TEMP|TRYLATER|<BYE |"
                       r"serverUnavailable|account is busy|\b503\b|TEMP |temp|DEFER|\b4\d\d 4\.")


def is_temporary(error):
    return isinstance(error, BROKEN) or (isinstance(error, AssertionError) and
                                         TEMPORARY.search(str(error)) is not None)


@contextlib.contextmanager
def closed_on_error(client):
    try:
        yield client
    except BaseException:
        client.close()
        raise


def connect_imap(server):
    with closed_on_error(imapc.Client(server.host, server.ports["imaps"], imapc.insecure_tls(),
                                      timeout=60)) as c:
        if c.greeting.name != "OK":
            raise EOFError(c.greeting)
        return c


def imap(server, user):
    with closed_on_error(connect_imap(server)) as c:
        c.login(user.name, user.password)
        return c


def flags_in(items):
    return frozenset(flag for flag in items["FLAGS"] if flag in FLAGS)


def find_uid(c, folder, token):
    """Selects the folder, which must have the message once."""
    c.select(folder)
    uids = c.okay("UID SEARCH SUBJECT " + token).search()
    require(len(uids) == 1, "%s has %s %d times", folder, token, len(uids))
    return uids[0]


@contextlib.contextmanager
def pop3(server, user):
    with contextlib.closing(popc.Pop(server.host, server.ports["pop3s"], tls=True)) as c:
        c.login(user)
        yield c


@contextlib.contextmanager
def lmtp(server):
    with lmtpc.Lmtp(server.host, server.ports["lmtp"], timeout=60) as c:
        c.lhlo()
        yield c


@contextlib.contextmanager
def managesieve(server, user):
    with contextlib.closing(managesievec.Sieve(server.host, server.ports["sieve"])) as c:
        c.start_tls(imapc.insecure_tls())
        answer = c.login(user.name, user.password)
        assert answer.ok, answer
        yield c


class Jmap(jmapc.Jmap):
    """A user's own account."""

    def __init__(self, server, user):
        super().__init__(server, user.name, user.password, tls=True)
        with closed_on_error(self):
            self.id = self.session()["primaryAccounts"][jmapc.MAIL]
            self.folders = {"INBOX" if m["role"] == "inbox" else m["name"]: m["id"]
                            for m in self.method("Mailbox/get")["list"]}

    def method(self, name, **arguments):
        (answered, answer, _), = self.call([name, {"accountId": self.id, **arguments}],
                                           using=(jmapc.CORE, jmapc.MAIL))
        refusals = [answer.get(key) for key in ("notCreated", "notUpdated", "notDestroyed")]
        assert answered == name and not any(refusals), answer
        return answer

    def find(self, folder, token):
        ids = self.method("Email/query", filter={"inMailbox": self.folders[folder],
                                                 "subject": token})["ids"]
        require(len(ids) == 1, "%s has %s %d times", folder, token, len(ids))
        return ids[0]

    def upload(self, data):
        status, _, body = self.request("POST", "/jmap/upload/" + self.id, data,
                                       **{"Content-Type": "message/rfc822"})
        assert status in (200, 201), (status, body)
        return json.loads(body)["blobId"]

    def download(self, blob):
        status, _, body = self.request("GET", "/jmap/download/%s/%s/file" % (self.id, blob))
        assert status == 200, (status, body)
        return body
