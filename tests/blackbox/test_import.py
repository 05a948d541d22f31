"""A session that brings mail of another server (server/imap/command/cmd_import.c): what clients
of that server then find, and that nobody else can do it."""
import base64

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.server import Server
from ximport import MAIL, OLD, bring, enter, moved, settle

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def importer(server, connect, account):
    return enter(server, connect, account)


def resync(connect, account, modseq, box="INBOX", known="1:99"):
    """What a client is told that knew the mailbox at the other server as of `modseq`."""
    c = connect(account)
    c.okay("ENABLE QRESYNC")
    r = c.okay("SELECT %s (QRESYNC (%d %d %s))" % (box, OLD, modseq, known))
    gone = [v.values for v in r.untagged if v.name == "VANISHED"]
    return r, [f.items["UID"] for f in r.untagged if f.name == "FETCH"], gone


def test_mailbox_is_what_it_was(importer, connect, account):
    moved(importer)
    r, changed, gone = resync(connect, account, 50)
    codes = r.codes()
    assert codes["UIDVALIDITY"] == [OLD]
    assert codes["UIDNEXT"] == [12]
    assert codes["HIGHESTMODSEQ"] == [50]
    assert (changed, gone) == ([], [])
    c = connect(account, select="INBOX")
    found = {f.items["UID"]: f.items
             for f in c.okay("UID FETCH 1:* (FLAGS INTERNALDATE MODSEQ BODY.PEEK[])").all("FETCH")}
    assert sorted(found) == [3, 5, 6, 9]
    assert found[5]["BODY[]"] == MAIL % (5, 5)
    assert found[5]["INTERNALDATE"] == b"01-Feb-2003 04:05:06 +0100"
    assert {str(f) for f in found[5]["FLAGS"]} == {r"\Seen", "$Work"}
    assert (found[5]["MODSEQ"], found[9]["MODSEQ"]) == ([40], [20])


def test_older_client_is_told_what_changed_since(importer, connect, account):
    moved(importer)
    _, changed, gone = resync(connect, account, 30)
    assert changed == [3, 5, 6]
    assert [g[-1] for g in gone] == ["1:2,4,7:8,10:11"]


def test_changes_in_a_large_mailbox(importer, connect, account):
    """Those with the highest mod-sequences do not come last."""
    importer.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    assert bring(importer, "INBOX", range(1, 6), 40).ok
    for first in range(6, 1006, 100):
        assert bring(importer, "INBOX", range(first, first + 100), 20).ok
    settle(importer, "INBOX", 1006, 50)
    assert resync(connect, account, 30, known="1:1005")[1] == [1, 2, 3, 4, 5]
    c = connect(account, select="INBOX")
    found = c.okay("UID FETCH 1:* (FLAGS) (CHANGEDSINCE 30)").all("FETCH")
    assert [f.items["UID"] for f in found] == [1, 2, 3, 4, 5]


def test_second_run(importer, connect, account):
    moved(importer)
    c = importer
    c.okay("SELECT INBOX")
    c.okay("UID EXPUNGE 6")
    c.okay(r"UID STORE 3 (IMPORTED 55) FLAGS.SILENT (\Flagged)")
    c.okay(r"UID STORE 9 (IMPORTED 60) FLAGS.SILENT ()")  # changed there, and changed back
    assert bring(c, "INBOX", [14], 58).ok
    settle(c, "INBOX", 20, 60)
    assert resync(connect, account, 60)[1:] == ([], [])
    _, changed, gone = resync(connect, account, 56, known="1:5,7:99")
    assert changed == [9, 14]
    _, changed, gone = resync(connect, account, 50, known="3,5,6,9")
    assert (changed, [g[-1] for g in gone]) == ([3, 9], [6])


def test_after_it_the_mailbox_goes_on(importer, connect, account):
    moved(importer)
    c = connect(account)
    assert c.okay("APPEND INBOX ", Lit(MAIL % (1, 1))).code_args == [OLD, 12]
    _, changed, _ = resync(connect, account, 50)
    assert changed == [12]


def test_used_uids_are_refused(importer):
    moved(importer)
    for uids in ([11], [13, 13], [15, 14]):
        r = bring(importer, "INBOX", uids, 60)
        assert r.no and r.code == "ALREADYEXISTS"


def test_other_server_without_modseqs(importer, connect, account):
    """Nothing is new to clients that have been told of it there."""
    importer.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    importer.okay("APPEND INBOX IMPORTED (UID 3) ", Lit(MAIL % (3, 3), plus=True))
    settle(importer, "INBOX", 4, 0)
    assert connect(account).okay("SELECT INBOX").one("RECENT").number == 0


def test_only_some_messages_have_modseqs(importer, connect, account):
    importer.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    importer.okay("APPEND INBOX IMPORTED (UID 3) ", Lit(MAIL % (3, 3), plus=True),
                  " IMPORTED (UID 4 MODSEQ 900) ", Lit(MAIL % (4, 4), plus=True))
    c = connect(account)
    assert c.okay("SELECT INBOX").codes()["HIGHESTMODSEQ"] == [901]
    found = c.okay("FETCH 1:* MODSEQ").all("FETCH")
    assert [f.items["MODSEQ"] for f in found] == [[901], [900]]


def test_new_mailboxes_get_a_higher_uidvalidity(importer, connect, account):
    """So the highest of all would leave none for them."""
    for box in ("INBOX", "high"):
        r = importer.cmd("XIMPORT %s (UIDVALIDITY 4294967295)" % box)
        assert r.no and r.code == "LIMIT"
    connect(account).okay("CREATE high")


def test_mod_sequences_are_left_for_changes(importer, connect, account):
    """The highest ones that IMAP has would be the last."""
    moved(importer)
    high = 2 ** 62
    importer.okay("SELECT INBOX")
    for r in (importer.cmd("XIMPORT INBOX (UIDVALIDITY %d HIGHESTMODSEQ %d)" % (OLD, high)),
              bring(importer, "INBOX", [20], high),
              importer.cmd(r"UID STORE 9 (IMPORTED %d) FLAGS.SILENT (\Seen)" % high)):
        assert r.no and r.code == "LIMIT" and "too high" in r.text
    settle(importer, "INBOX", 20, high - 1)
    c = connect(account, select="INBOX")
    c.okay(r"STORE 1 +FLAGS (new)")
    assert c.okay("FETCH 1 MODSEQ").one("FETCH").items["MODSEQ"] == [high]


def test_new_folder_and_one_that_was_deleted(importer, connect, account):
    moved(importer, '"Old &AOk-/x"')
    c = connect(account)
    r = c.okay('STATUS "Old &AOk-/x" (UIDVALIDITY MESSAGES)')
    assert r.one("STATUS").values[1] == ["MESSAGES", 4, "UIDVALIDITY", OLD]
    c.okay('DELETE "Old &AOk-/x"')
    r = importer.cmd('XIMPORT "Old &AOk-/x" (UIDVALIDITY %d)' % OLD)
    assert r.no and r.code == "CANNOT"


def test_mailbox_with_other_mail_keeps_it(importer, connect, account):
    connect(account).okay("APPEND INBOX ", Lit(MAIL % (1, 1)))
    r = importer.cmd("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    assert r.no and r.code == "ALREADYEXISTS"


def test_mail_comes_whole(server, importer, connect, account):
    """Whatever its owner may have, whatever is in it."""
    server.admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 10})
    c = importer
    c.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    c.okay("APPEND INBOX IMPORTED (UID 2) ", Lit(b"", plus=True))
    odd = b"Subject: \0\r\n\r\n\0\0 bytes\r\n" * 5000
    c.okay("APPEND INBOX IMPORTED (UID 4) ~", Lit(odd, plus=True))
    user = connect(account, select="INBOX")
    sizes = [f.items["RFC822.SIZE"] for f in user.okay("FETCH 1:* RFC822.SIZE").untagged]
    assert sizes == [0, len(odd)]
    assert user.okay("FETCH 2 BINARY.PEEK[]").one("FETCH").items["BINARY[]"] == odd


def test_only_who_has_the_secret(server, connect, account, new_account):
    c = connect(account)
    assert "IMPORT" not in " ".join(c.capabilities())
    assert c.cmd("XIMPORT INBOX (UIDVALIDITY 1)").bad
    assert bring(c, "INBOX", [7], 1).bad
    c.okay("SELECT INBOX")
    assert c.cmd(r"STORE 1 (IMPORTED 4) FLAGS (\Seen)").bad
    secret = server.admin.checked("POST", "/accounts/%s/import" % account.name)
    for name, word in ((new_account().name, secret["secret"]), (account.name, "0" * 96),
                       (account.name, "x"), ("nobody-there", secret["secret"])):
        token = base64.b64encode(("%s\0%s" % (name, word)).encode()).decode()
        r = connect().cmd("AUTHENTICATE X-TIDEMARK-IMPORT " + token)
        assert r.no and r.code == "AUTHENTICATIONFAILED"


class Joe:
    name, password = "joe", "pw"


@pytest.fixture
def own():
    """own(protocol=...): a server of the test's own, with the account joe; then connect(login)."""
    made = []

    def start(**env):
        s = Server(env=env).start()
        made.append(s)
        s.admin.add(Joe.name, Joe.password)

        def connect(login=None):
            c = imapc.Client(s.host, s.ports["imap"])
            if login:
                c.login(login.name, login.password)
            return c

        return s, connect

    yield start
    for s in made:
        s.stop()
        s.remove()


def test_all_is_there_after_a_crash(own):
    s, connect = own()
    moved(enter(s, connect, Joe))
    s.kill()
    s.start()
    assert resync(connect, Joe, 50)[1:] == ([], [])
    _, changed, gone = resync(connect, Joe, 30)
    assert changed == [3, 5, 6] and [g[-1] for g in gone] == ["1:2,4,7:8,10:11"]


def test_what_went_before_the_horizon_moved(own):
    """The log, from which a mailbox is loaded, still has it."""
    s, connect = own()
    c = enter(s, connect, Joe)
    moved(c)
    c.okay("SELECT INBOX")
    c.okay("UID EXPUNGE 6")
    settle(c, "INBOX", 12, 60)
    s.kill()
    s.start()
    assert resync(connect, Joe, 60)[1:] == ([], [])
    _, changed, gone = resync(connect, Joe, 50, known="3,5,6,9")
    assert (changed, [g[-1] for g in gone]) == ([], [6])


def test_shared_before_its_mail_comes(own):
    """Sharing puts a floor under all mod-sequences, from then on and after a restart."""
    s, connect = own()
    s.admin.add("ann", "pw")
    c = enter(s, connect, Joe)
    c.okay("XIMPORT Box (UIDVALIDITY %d)" % OLD)
    c.okay("SETACL Box ann lrs")
    assert bring(c, "Box", [3], 1).ok

    def known():
        user = connect(Joe)
        user.okay("EXAMINE Box")
        return user.okay("FETCH 1 MODSEQ").one("FETCH").items["MODSEQ"]

    before = known()
    s.kill()
    s.start()
    assert known() == before


def test_not_before_finalize_and_data_of_the_version_before(own):
    s, connect = own(TIDEMARK_PROTOCOL="1")
    c = connect(Joe)
    c.okay("CREATE kept")
    c.okay("APPEND kept ", Lit(MAIL % (1, 1), plus=True))
    c = enter(s, connect, Joe)
    c.okay("SELECT kept")
    for r in (c.cmd("XIMPORT INBOX (UIDVALIDITY %d)" % OLD), bring(c, "INBOX", [3], 1),
              c.cmd(r"UID STORE 1 (IMPORTED 9) FLAGS (\Seen)")):
        assert r.no and r.code == "CANNOT" and "finalized" in r.text
    assert s.stop() == 0
    del s.env["TIDEMARK_PROTOCOL"]
    s.start()
    moved(enter(s, connect, Joe))
    assert resync(connect, Joe, 50)[1:] == ([], [])
    assert connect(Joe).okay("SELECT kept").one("EXISTS").number == 1
