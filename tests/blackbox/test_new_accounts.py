"""What hosters set up for every account: its first folders, and a way in for the mail server."""
import json
import os
import socket
import stat
import subprocess

import pytest

from lib.imapc import Client, Closed, utf7
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import ROOT, Server

pytestmark = pytest.mark.tidemark_only


def uses(c):
    """{name: special use}, of those that have one."""
    out = {}
    for r in c.okay('LIST "" "*" RETURN (SPECIAL-USE)').all("LIST"):
        flags, _, name = r.values[:3]
        special = [str(f) for f in flags if str(f) in (r"\Sent", r"\Drafts", r"\Trash", r"\Junk",
                                                       r"\Archive")]
        if special:
            out[str(name)] = special[0]
    return out


def test_a_new_account_has_its_folders():
    s = Server(extra="accounts: {folders: [Sent, Drafts, Papierkorb, Deleted Items, Spam, Bills,"
                     " Sent]}\n").start()
    s.admin.add("ann", "secret")
    c = Client(s.host, s.ports["imap"])
    c.okay("LOGIN ann secret")
    assert uses(c) == {"Sent": r"\Sent", "Drafts": r"\Drafts", "Papierkorb": r"\Trash",
                       "Spam": r"\Junk"}  # one for each use
    assert len(c.okay('LIST "" "*"').all("LIST")) == 7
    subscribed = [r.values[2] for r in c.okay('LSUB "" "*"').all("LSUB")]
    assert {n.decode() if isinstance(n, bytes) else str(n) for n in subscribed} == {
        "Sent", "Drafts", "Papierkorb", "Deleted Items", "Spam", "Bills"}
    assert c.okay("STATUS Bills (MESSAGES UIDVALIDITY)")
    assert s.stop() in (None, 0)
    s.start()
    assert Client(s.host, s.ports["imap"]).okay("LOGIN ann secret")
    assert s.stop() in (None, 0)
    s.remove()


@pytest.mark.parametrize("folders, why", [("[a/b]", "has an invalid character"),
                                          ("[inbox]", "always exists")])
def test_a_folder_that_cannot_be_is_a_mistake(folders, why):
    s = Server(extra="accounts: {folders: %s}\n" % folders)
    with pytest.raises(AssertionError, match=why):
        s.start()
    s.remove()


@pytest.mark.parametrize("name, use", [
    ("Sent Items", r"\Sent"), ("INBOX/Trash", r"\Trash"),
    ("&AMk-l&AOk-ments envoy&AOk-s", r"\Sent"), ("BROUILLONS", r"\Drafts"),
    (utf7("已删除邮件"), r"\Trash"), (utf7("Gönderilmiş Öğeler"), r"\Sent"),
    (utf7("Odstraněná pošta"), r"\Trash"),
    (utf7("Нежелательная почта"), r"\Junk"), ("Slettet post", r"\Trash"), ("Skickat", r"\Sent"),
    (utf7("削除済みアイテム"), r"\Trash"), (utf7("LÄHETETYT"), r"\Sent"),
    ("Work/Trash", None), ("Trash2", None),
])
def test_a_folder_is_for_what_it_is_called(connect, new_account, name, use):
    c = connect(new_account())
    c.okay('CREATE "%s"' % name)
    assert list(uses(c).values()) == ([use] if use else [])


def test_a_use_that_somebody_has_stays_there(connect, new_account):
    c = connect(new_account())
    c.okay(r"CREATE Rubbish (USE (\Trash))")
    c.okay("CREATE Trash")
    c.okay("CREATE Junk")
    assert uses(c) == {"Rubbish": r"\Trash", "Junk": r"\Junk"}


def test_mail_comes_by_a_unix_socket(tmp_path):
    path = str(tmp_path / "lmtp.sock")
    s = Server(extra="", loops=2)
    s.write_config()
    with open(s.config) as f:
        text = f.read().replace('lmtp: {listen: "', 'lmtp: {socket: "%s", listen: "' % path)
    with open(s.config, "w") as f:
        f.write(text)
    s.start()
    s.admin.add("ann", "secret")
    assert stat.S_IMODE(os.stat(path).st_mode) == 0o666
    for _ in range(4):  # whichever loop takes them
        sock = socket.socket(socket.AF_UNIX)
        sock.connect(path)
        m = Lmtp(sock=sock)
        m.lhlo()
        assert m.deliver(["ann@localhost"], simple_mail())[1][0].code == 250
    c = Client(s.host, s.ports["imap"])
    c.okay("LOGIN ann secret")
    assert c.okay("SELECT INBOX").one("EXISTS").number == 4
    assert b"(on this machine)" in c.okay("FETCH 1 BODY.PEEK[HEADER]").all("FETCH")[0].raw
    s.kill()
    s.start()  # over what the killed one left
    assert s.stop() in (None, 0)
    assert not os.path.exists(path)
    s.remove()


def test_an_operator_ends_the_sessions_of_an_account(server, connect, new_account):
    ann, joe = new_account(), new_account()
    idle, busy, other = connect(ann, select="INBOX"), connect(ann), connect(joe, select="INBOX")
    idle.send_raw("i IDLE\r\n")
    r = subprocess.run([os.path.join(ROOT, "ops", "account"), "kick", ann.name, "--admin",
                        "127.0.0.1:%d" % server.ports["admin"]], stdout=subprocess.PIPE, check=True)
    assert json.loads(r.stdout) == {"name": ann.name, "done": "kicked"}
    for c in (idle, busy):
        with pytest.raises(Closed):
            while True:
                c.read_response()
    assert other.okay("NOOP")
    assert connect(ann, select="INBOX").okay("NOOP")
    assert server.admin.request("POST", "/accounts/nobody-at-all/kick", {})[0] == 404
