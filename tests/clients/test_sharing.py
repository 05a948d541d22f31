"""Client libraries with the mailboxes of two people, each in its own language (rounds/sharing*).

The owner gives the guest rights on a mailbox, sees them and the quota; the guest finds it in his
namespace, reads the mail and marks it as read; then the right is taken away. A program ends with 0
and "round done", or says what was not as it should be. And Cyrus' cyradm, in which administrators
do the same by hand.
"""
import os
import re

import pytest

from lib.mails import simple_mail
from programs import JARS, ROUNDS, need, perl, run

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def people(account, new_account, c, fill, admin):
    """Names and passwords: whose mailbox it is, and the guest."""
    guest = new_account()
    admin.checked("PUT", "/accounts/%s/quota" % account.name, {"storage": 5 << 20})
    c.okay('CREATE "Team plans"')
    fill(c, "Team plans", mails=[simple_mail(body="the plan\r\n")])
    return account.name, account.password, guest.name, guest.password


def go(server, people, *command):
    out = run(*command, server.host, server.ports["imap"], *people)
    assert out.endswith(b"round done\n"), out.decode("utf-8", "replace")


def test_perl(server, people):
    perl("Mail::IMAPClient")
    go(server, people, "perl", os.path.join(ROUNDS, "sharing.pl"))


def test_ruby(server, people):
    go(server, people, need("ruby"), os.path.join(ROUNDS, "sharing.rb"))


def test_php(server, people):
    go(server, people, need("php"), os.path.join(ROUNDS, "sharing.php"))


def test_horde(server, people):
    if not os.path.exists("/usr/share/php/Horde/Imap/Client/Base.php"):
        pytest.skip("php-horde-imap-client is not installed")
    go(server, people, need("php"), os.path.join(ROUNDS, "sharing_horde.php"))


def test_javamail(server, people, tmp_path):
    need("javac")
    if not all(map(os.path.exists, JARS)):
        pytest.skip("libmail-java is not installed")
    path = ":".join(JARS + [str(tmp_path)])
    run("javac", "-cp", path, "-d", tmp_path, os.path.join(ROUNDS, "Sharing.java"))
    go(server, people, "java", "-XX:TieredStopAtLevel=1", "-cp", path, "Sharing")


def test_cyradm(server, people):
    need("cyradm")
    owner, password, guest, _ = people

    def say(*lines):
        out = run("cyradm", "--user", owner, "--password", password, "--auth", "PLAIN", "--port",
                  server.ports["imap"], server.host, input="\n".join(lines + ("quit\n",)).encode())
        return re.sub(r"%s> " % re.escape(server.host), "", out.decode()).split("\n")
    assert "%s lrs" % guest in say('setacl "Team plans" %s read' % guest, 'listacl "Team plans"')
    assert "%s lrswipkxtecda" % guest in say('setacl "Team plans" %s all' % guest,
                                             'listacl "Team plans"')
    assert not [x for x in say('deleteacl "Team plans" %s' % guest, 'listacl "Team plans"')
                if x.startswith(guest)]
    assert "    comment: of the team" in say('mboxcfg "Team plans" comment "of the team"',
                                             'info "Team plans" /comment')
    assert say("listmailbox")[0].split("  ")[-2].strip() == "Team plans"
