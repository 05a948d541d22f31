"""interimap: two accounts are kept the same by QRESYNC alone, changes on both sides."""
import pytest

from lib.mails import load
from programs import need, run

CONFIG = """\
database = {folder}/db
[local]
{transport}
host = localhost
port = {local_port}
username = {local.name}
password = {local.password}
[remote]
type = imap
STARTTLS = NO
host = localhost
port = {port}
username = {remote.name}
password = {remote.password}
"""


@pytest.fixture
def both(connect, new_account, server, tmp_path):
    """(client of one account, client of the other, a function that makes them the same)"""
    need("interimap")
    local, remote = new_account(), new_account()
    (tmp_path / "rc").write_text(CONFIG.format(
        folder=tmp_path, local=local, remote=remote, port=server.ports["imap"],
        local_port=server.ports["imaps"],
        transport="type = imaps\ncompress = YES\nSSL_CAfile = %s" % server.path("ca.pem")))
    (tmp_path / "rc").chmod(0o600)

    def sync():
        out = run("interimap", "--config", tmp_path / "rc", "--quiet",
                  env={"XDG_DATA_HOME": str(tmp_path)})
        assert b"rror" not in out and b"arning" not in out, out.decode("utf-8", "replace")
    return connect(local), connect(remote), sync


def state(c, mailbox="INBOX"):
    """What a mailbox holds, whatever its UIDs are."""
    c.select(mailbox)
    rows = c.okay("FETCH 1:* (FLAGS INTERNALDATE BODY.PEEK[])").fetches() if c.mirror.exists else []
    return sorted((i["BODY[]"], i["INTERNALDATE"], sorted(set(i["FLAGS"]) - {r"\Recent"}))
                  for _, i in rows)


@pytest.mark.tidemark_only
def test_two_accounts_become_the_same_again_and_again(both, fill):
    a, b, sync = both
    fill(a, "INBOX", mails=[load("similar_boundaries.eml")], flags=r"\Seen work")
    fill(a, "INBOX", 4)
    fill(b, "INBOX", mails=[load("subject_with_a_broken_word.eml")])
    a.okay("CREATE Deep/Folder/Below")
    fill(a, "Deep/Folder/Below", 2)
    sync()
    assert len(state(a)) == 6 and state(a) == state(b)
    assert state(a, "Deep/Folder/Below") == state(b, "Deep/Folder/Below")
    a.select()
    a.okay(r"STORE 1:3 +FLAGS.SILENT (\Flagged)")
    a.okay(r"STORE 2,4 +FLAGS.SILENT (\Deleted)")
    a.okay("EXPUNGE")
    b.select()
    b.okay(r"STORE 1 +FLAGS.SILENT ($Late)")
    b.okay(r"STORE 6 FLAGS.SILENT (\Answered)")
    b.okay(r"MOVE 4 Deep/Folder/Below")
    fill(b, "INBOX", 3)
    sync()
    assert len(state(a)) == 6 and state(a) == state(b)
    assert len(state(a, "Deep/Folder/Below")) == 3
    assert state(a, "Deep/Folder/Below") == state(b, "Deep/Folder/Below")
    before = state(a)
    sync()
    assert state(a) == before == state(b)
