"""Programs that fetch mail and take it away: fetchmail, getmail, mailutils' movemail."""
import re

import pytest

from lib.mails import load, simple_mail
from programs import left, need, run

ODD = ["reply.eml", "similar_boundaries.eml",
       "attachment.eml", "subject_with_a_broken_word.eml"]


def bodies(data):
    """What a fetcher leaves as it is: the bodies (it adds headers of its own), without CR."""
    return [m.replace(b"\r\n", b"\n").partition(b"\n\n")[2].rstrip(b"\n") for m in data]


def delivered(folder):
    """What the shell commands in the configurations below were given."""
    return bodies((folder / "got").read_bytes().split(b"===end===\n")[:-1])


FETCHMAIL = """\
poll {host} service {port} protocol {protocol}
  user "{user}" password "{password}" {how}
  mda "cat >> {folder}/got; echo ===end=== >> {folder}/got"
  {more}
"""


@pytest.mark.tidemark_only
@pytest.mark.parametrize("protocol", ["IMAP", "POP3"])
@pytest.mark.parametrize("how", ["plain", "starttls", "tls"])
def test_fetchmail_takes_it_all(server, account, c, fill, tmp_path, how, protocol):
    need("fetchmail")
    mails = fill(c, "INBOX", mails=[load(n) for n in ODD] + [simple_mail(body=".\r\n..\r\n")])
    tls = "sslcertck sslcertfile %s sslcommonname localhost" % server.path("ca.pem")
    rc = tmp_path / "rc"
    rc.write_text(FETCHMAIL.format(
        host="localhost", port=server.ports[protocol.lower() + "s" * (how == "tls")],
        protocol=protocol, user=account.name, password=account.password, folder=tmp_path,
        how={"plain": "sslproto ''", "starttls": "sslproto TLS1.2+ " + tls, "tls": "ssl " + tls}[how],
        more="fetchall"))
    rc.chmod(0o600)
    fetch = ("fetchmail", "-f", rc, "--nosyslog", "--nodetach", "--pidfile", tmp_path / "pid",
             "-i", tmp_path / "ids")
    run(*fetch, env={"HOME": str(tmp_path), "FETCHMAILHOME": str(tmp_path)})
    assert delivered(tmp_path) == bodies(mails)
    assert left(c) == 0


@pytest.mark.parametrize("protocol", [
    "IMAP", pytest.param("POP3 uidl", marks=pytest.mark.tidemark_only)])
def test_fetchmail_keeps_and_knows_what_it_has(server, account, c, fill, tmp_path, protocol):
    need("fetchmail")
    fill(c, "INBOX", 3)
    rc = tmp_path / "rc"
    rc.write_text(FETCHMAIL.format(
        host=server.host, port=server.ports[protocol[:4].lower()], protocol=protocol,
        user=account.name, password=account.password, folder=tmp_path, how="sslproto ''",
        more="keep"))
    rc.chmod(0o600)
    for code in (0, 1):  # 1: there was nothing new
        out = run("fetchmail", "-v", "-f", rc, "--nosyslog", "--nodetach", "--pidfile", tmp_path / "pid",
                  check=False, env={"HOME": str(tmp_path), "FETCHMAILHOME": str(tmp_path)})
        assert len(delivered(tmp_path)) == 3, out
    assert left(c) == 3
    c.select()
    # By POP3 it reads with TOP, so as to mark nothing.
    assert c.okay("SEARCH SEEN").search() == ([1, 2, 3] if protocol == "IMAP" else [])


GETMAIL = """\
[retriever]
type = Simple{ssl}Retriever
server = localhost
port = {port}
username = {user}
password = {password}
mailboxes = {boxes}
{more}
[destination]
type = MDA_external
path = /bin/sh
arguments = ("-c", "cat >> {folder}/got; echo ===end=== >> {folder}/got")
allow_root_commands = true
[options]
read_all = false
delete = {delete}
"""


@pytest.mark.tidemark_only
@pytest.mark.parametrize("ssl", ["IMAP", "IMAPSSL"])
def test_getmail_twice_and_with_delete(server, account, c, fill, tmp_path, ssl):
    need("getmail")
    mails = fill(c, "INBOX", mails=[load(n) for n in ODD])
    c.okay("CREATE Lists/One")
    mails += fill(c, "Lists/One", 1)
    more = "ca_certs = %s\n" % server.path("ca.pem") if ssl == "IMAPSSL" else ""
    rc = tmp_path / "rc"

    def fetch(delete):
        rc.write_text(GETMAIL.format(
            ssl=ssl, port=server.ports["imaps" if ssl == "IMAPSSL" else "imap"],
            user=account.name, password=account.password, folder=tmp_path, more=more,
            boxes='("INBOX", "Lists/One")', delete=delete))
        return run("getmail", "--getmaildir", tmp_path, "--rcfile", rc,
                   env={"HOME": str(tmp_path)})
    fetch("false")
    assert delivered(tmp_path) == bodies(mails)
    new = fill(c, "INBOX", 1)
    fetch("true")
    assert delivered(tmp_path) == bodies(mails + new)
    assert left(c) == 0 and left(c, "Lists/One") == 0


def test_mailutils_moves_and_lists(server, account, c, fill, tmp_path):
    need("movemail")
    mails = fill(c, "INBOX", mails=[load(n) for n in ODD])
    box = "imap://%s:%s@%s:%d/INBOX" % (account.name, account.password, server.host,
                                        server.ports["imap"])
    assert run("messages", box, env={"HOME": str(tmp_path)}).strip().endswith(b": 4")
    assert b"Tide tables for April" in run("frm", box, check=False,  # 1: nothing new
                                env={"HOME": str(tmp_path)})
    run("movemail", box, "mbox:%s/got" % tmp_path, env={"HOME": str(tmp_path)})
    got = (tmp_path / "got").read_bytes()
    assert len(re.findall(rb"(?m)^From ", got)) >= len(mails)
    assert left(c) == 0
