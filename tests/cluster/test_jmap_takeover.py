"""What JMAP tells of mail (RFC 8621) while the leader dies: the same as before, and whole."""
import threading
import time

import pytest

from lib.imapc import Lit
from lib.jmap_mail import Mail, append, letter
from lib.jmap_sharing import Shared
from lib.jmap_sync import Phone, furnish, state_of
from lib.jmapc import CORE, MAIL, Jmap, Node

LIMIT = 60.0  # seconds; a takeover on a busy machine
LARGE = b"Subject: large\r\n\r\n" + b"".join(b"%08d\r\n" % n for n in range(400000))


class Program:
    def __init__(self, node, account):
        self.http = Jmap(node, account.name, account.password)
        self.id, = self.http.session()["accounts"]

    def page(self):
        """The newest of each conversation, what a list shows of them, and all folders."""
        answers = self.http.call(
            ["Email/query", {"accountId": self.id, "collapseThreads": True,
                             "calculateTotal": True}],
            ["Email/get", {"accountId": self.id, "properties": ["subject", "preview", "threadId"],
                           "#ids": {"resultOf": "0", "name": "Email/query", "path": "/ids"}}],
            ["Mailbox/get", {"accountId": self.id}], using=(CORE, MAIL))
        assert [name for name, _, _ in answers] == ["Email/query", "Email/get", "Mailbox/get"]
        return answers

    def blob(self, subject):
        _, (_, got, _) = self.http.call(
            ["Email/query", {"accountId": self.id, "filter": {"subject": subject}}],
            ["Email/get", {"accountId": self.id, "properties": ["blobId"],
                           "#ids": {"resultOf": "0", "name": "Email/query", "path": "/ids"}}],
            using=(CORE, MAIL))
        return got["list"][0]["blobId"]


def download_slowly(program, blob, begun, to):
    program.http.http.request("GET", "/jmap/download/%s/%s/file" % (program.id, blob), None,
                              program.http.headers)
    answer = program.http.http.getresponse()
    while part := answer.read(65536):
        to.append(part)
        begun.set()
        time.sleep(0.02)


def test_lists_and_downloads_go_on_when_the_leader_dies(cluster):
    account = cluster.account()
    here, there = cluster.others(account.owner)
    writer = cluster.connect(there, account)
    for n in range(30):
        mail = b"Subject: s%d\r\nReferences: <t%d@example.org>\r\n\r\nx\r\n" % (n, n % 7)
        writer.okay("APPEND INBOX ", Lit(mail, plus=True))
    writer.okay("APPEND INBOX ", Lit(LARGE, plus=True))
    reader, loader = (Program(Node(cluster, here), account) for _ in range(2))
    wanted = reader.page()
    assert wanted[0][1]["total"] == 8

    begun, parts = threading.Event(), []
    download = threading.Thread(target=download_slowly,
                                args=(loader, loader.blob("large"), begun, parts))
    download.start()
    assert begun.wait(LIMIT)
    other = cluster.account(owner=account.owner)
    c = cluster.connect(there, other)
    furnish(c)
    phone = Phone(Node(cluster, here), other)
    for command in ("STORE 1:2 +FLAGS (\\Deleted)", "UID EXPUNGE 2", "DELETE Box"):
        c.okay(command)
    cluster.kill(account.owner)  # before these are rows
    phone.follows()
    for _ in range(5):
        assert reader.page() == wanted
    assert cluster.owner(account.name) != account.owner
    download.join(LIMIT)
    assert b"".join(parts) == LARGE


@pytest.mark.slow
def test_a_guest_goes_on_when_the_owners_leader_dies(cluster):
    """The guest's state counts what the guest has read, which the next leader has to load."""
    ann = cluster.account()
    here, there = cluster.others(ann.owner)
    bob = cluster.account(owner=there)
    owner = cluster.connect(there, ann)
    for subject in ("one", "two"):
        append(owner, letter(subject))
    owner.okay("SETACL INBOX %s lrs" % bob.name)
    home = Mail(Node(cluster, here), bob)
    shared = Shared(home, ann)
    (one, two), first = shared.find(), state_of(shared)
    state = shared.call("Email/set", update={one: {"keywords/$seen": True}})["newState"]
    cluster.kill(ann.owner)
    assert shared.id in home.http.session()["accounts"]
    assert shared.call("Mailbox/set")["newState"] == state
    assert shared.call("Email/set", ifInState=state, update={two: {"keywords/$seen": True}})
    assert set(shared.call("Email/changes", sinceState=first)["updated"]) == {one, two}
    inbox = home.mailboxes()["Inbox"]["id"]
    assert home.call("Email/copy", fromAccountId=shared.id,
                     create={"a": {"id": one, "mailboxIds": {inbox: True}}})["created"]
