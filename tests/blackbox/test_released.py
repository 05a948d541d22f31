"""Data of every released version are taken over: clients find what they had, and what is new."""
import time
from types import SimpleNamespace

import pytest

import released
from lib import compressed
from lib.bitflips import scrub
from lib.imapc import Lit
from lib.jmap_mail import Mail
from lib.jmap_sync import PROPERTIES, Cache, everything
from lib.jmapc import CORE
from lib.managesievec import needs_worker
from lib.ports import free_ports
from lib.traces import trace

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def old(tmp_path):
    """old(protocol): (a server with that release's data, what clients found there before)."""
    made = []

    def start(protocol, jmap=False):
        found = released.unpack(protocol, str(tmp_path))
        made.append(released.server(protocol, folder=str(tmp_path),
                                    args=["--collect-after", "1"]))
        if jmap:
            made[-1].ports["jmap"], = free_ports(1)
            made[-1].extra += "jmap: {listen: '127.0.0.1:%d'}\n" % made[-1].ports["jmap"]
        return made[-1].start(), found

    yield start
    for s in made:
        assert s.stop() == 0


def test_the_history_of_an_earlier_release_is_read_and_continued(old):
    s, _ = old(6)
    assert s.admin.checked("GET", "/accounts/joe")["history"]
    joe = released.log_in(s, "joe")
    joe.okay("SELECT Box")
    joe.okay("MOVE 1 INBOX")
    *older, new = [e for e in s.admin.checked("GET", "/accounts/joe/history")["events"]
                   if e["what"] == "expunged"]
    assert new["cause"] == {"what": "requested"} and not [e for e in older if "cause" in e]
    assert trace(s, "joe", "--folder", "Box")[0] == 0


@pytest.mark.parametrize("protocol", [1, 5, 6, 8, 9, 10, 11])
def test_all_is_there_and_goes_on(old, protocol):
    s, found = old(protocol)
    assert released.read(s, protocol) == found
    assert scrub(s.admin, "--now")[1][0]["found"] == 0
    joe, ann = released.log_in(s, "joe"), released.log_in(s, "ann")
    joe.okay("SETACL Box ann lrswite")
    joe.okay("APPEND Box ", Lit(released.MAIL % (5, b"new"), plus=True))
    joe.okay("SELECT Box")
    joe.okay('STORE 3 ANNOTATION (/comment (value.shared "new"))')
    ann.okay('SELECT "Other Users/joe/Box"')
    ann.okay("MOVE 1 INBOX")
    s.kill()
    s.start()
    assert released.log_in(s, "joe").okay("SELECT Box").one("EXISTS").number == 2
    c = released.log_in(s, "ann")
    c.okay("SELECT INBOX")
    assert b"Subject: mail 1" in c.okay("FETCH * BODY[]").one("FETCH").items["BODY[]"]


@pytest.mark.local_bodies("examines the files of bulk/")
def test_compressed_bodies_are_read(old):
    s, _ = old(11)
    assert compressed.files_by_partition(s.data)
    joe = released.log_in(s, "joe")
    joe.okay("EXAMINE INBOX")
    assert joe.okay("FETCH 1 BODY[]").one("FETCH").items["BODY[]"] == \
        released.MAIL % (3, b"long " * 50000)


def subscribed(s, who):
    return {str(r.values[2]) for r in released.log_in(s, who).okay('LSUB "" *').all("LSUB")}


@pytest.mark.ci
def test_folders_of_older_accounts_are_subscribed_once(old):
    """Those that were made with the account, unless its owner or another server chose."""
    s, _ = old(5)
    s.wait_log("folders of older accounts subscribed")
    assert subscribed(s, "eva") == {"INBOX", *released.FOLDERS}
    assert subscribed(s, "fay") == {"Trash"}
    assert subscribed(s, "gus") == set()
    released.log_in(s, "eva").okay("UNSUBSCRIBE Trash")
    assert s.stop() == 0
    s.start()
    while s.admin.metrics()["tidemark_reads_total"] < 20:  # by this sweep, and by others
        time.sleep(0.1)
    assert "Trash" not in subscribed(s, "eva")


@needs_worker
def test_sieve_scripts(old):
    s, _ = old(5)
    assert released.script(s) == (["filter*"], [[released.SCRIPT]])


def joe_by_jmap(s):
    return Mail(s, SimpleNamespace(name="joe", password=released.PASSWORD))


@pytest.mark.ci
@pytest.mark.parametrize("protocol", [1, 5, 6])
def test_jmap_shows_older_mail_and_follows_it(old, protocol):
    """Its rows do not say with which number it came, and each mailbox has counted alone."""
    s, _ = old(protocol, jmap=True)
    if protocol < 6:  # After the RENAME, this sweep would subscribe INBOX and change the state.
        s.wait_log("folders of older accounts subscribed")
    mail, joe = joe_by_jmap(s), released.log_in(s, "joe")
    caches = [Cache(mail, kind) for kind in PROPERTIES]
    assert sorted((e["subject"], len(e["mailboxIds"])) for e in mail.get(
        mail.find(), "subject", "mailboxIds")) == [("mail 1", 1), ("mail 3", 2), ("mail 4", 1)]
    for commands in (["SELECT INBOX", "STORE 1 +FLAGS (new)"], ["SELECT Box", "MOVE 1 INBOX"],
                     ["STORE 1 +FLAGS (\\Deleted)", "CLOSE"], ["RENAME Box Other"]):
        for command in commands:
            joe.okay(command)
        assert {c.kind: c.catch_up(1) for c in caches} == everything(mail)


@needs_worker
def test_jmap_edits_older_scripts(old):
    s, _ = old(5, jmap=True)
    mail, using = joe_by_jmap(s), (CORE, "urn:ietf:params:jmap:sieve")
    (_, got, _), = mail.http.call(["SieveScript/get", {"accountId": mail.id}], using=using)
    script, = got["list"]
    assert script["isActive"] and mail.download(script["blobId"]) == released.SCRIPT
    mail.http.call(["SieveScript/set", {"accountId": mail.id, "create": {
        "new": {"name": "second", "blobId": script["blobId"]}}}], using=using)
    assert released.script(s) == (["filter*", "second"], [[released.SCRIPT]])
