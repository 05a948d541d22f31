"""FETCH PREVIEW (RFC 8970)."""
import pytest

from lib.imapc import Lit
from lib.mails import simple_mail

pytestmark = pytest.mark.needs("PREVIEW")

SOME = "Grüße\r\nan alle".encode()


def test_previews_in_a_list(c):
    mails = [b"Subject: a\r\n\r\nHello,\r\n\r\nworld\r\n", b"Subject: b\r\n\r\n",
             b"Content-Type: text/plain; charset=utf-8\r\n\r\n" + SOME]
    for mail in mails:
        c.okay("APPEND INBOX ", Lit(mail, plus=True))
    c.select()
    for what in ("PREVIEW", "PREVIEW (LAZY)", "(PREVIEW)", "(UID PREVIEW (LAZY) FLAGS)"):
        found = [items["PREVIEW"] for _, items in c.okay("FETCH 1:3 " + what).fetches()]
        assert found == [b"Hello, world", b"", "Grüße an alle".encode()], what
    assert "\\Seen" not in c.okay("FETCH 1 FLAGS").fetches()[0][1]["FLAGS"]
    assert len(c.okay("FETCH 1:3 PREVIEW (CHANGEDSINCE 3)").fetches()) == 1


@pytest.mark.parametrize("items", ["(PREVIEW (EAGER))", "PREVIEW ()", "(PREVIEW (LAZY)FLAGS)"])
def test_bad_modifiers(c, items):
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    c.select()
    assert c.cmd("FETCH 1 " + items).bad
