"""POP3: poplib and curl (fetchmail: test_fetchers.py)."""
import poplib
import ssl

import pytest

from lib.mails import simple_mail
from programs import left, need, run

pytestmark = pytest.mark.tidemark_only


@pytest.mark.parametrize("how", ["plain", "stls", "pop3s"])
def test_poplib(server, account, c, fill, how):
    mails = fill(c, n=2)
    context = ssl.create_default_context(cafile=server.path("ca.pem"))
    if how == "pop3s":
        p = poplib.POP3_SSL("localhost", server.ports["pop3s"], context=context)
    else:
        p = poplib.POP3("localhost", server.ports["pop3"])
    if how == "stls":
        p.stls(context)
    p.user(account.name)
    p.pass_(account.password)
    assert p.stat() == (2, sum(map(len, mails)))
    assert b"\r\n".join(p.retr(1)[1]) + b"\r\n" == mails[0]
    assert len(p.uidl()[1]) == len(p.list()[1]) == 2
    p.dele(1)
    p.quit()
    assert left(c) == 1


def test_curl(server, account, c, fill):
    need("curl")
    mails = fill(c, mails=[simple_mail(body="..\r\n.x\r\n.\r\n"), simple_mail()])

    def curl(path, *args):
        return run("curl", "-sS", "--max-time", 60, "--ssl-reqd", "--cacert",
                   server.path("ca.pem"), "-u", "%s:%s" % (account.name, account.password),
                   "pop3://localhost:%d/%s" % (server.ports["pop3"], path), *args)
    assert curl("1") == mails[0]
    assert curl("").splitlines() == [b"%d %d" % (n, len(m)) for n, m in enumerate(mails, 1)]
    assert curl("", "-X", "UIDL").startswith(b"1 00000001")
    curl("2", "-X", "DELE", "-I")
    assert left(c) == 1
