"""Client libraries, each through a round in its own language (rounds/), over each connection.

A round logs in, makes mailboxes (one with an umlaut), lists and subscribes, appends odd mails with
flags and a date, reads every one back byte by byte with envelope and structure, searches, changes
flags and keywords, copies, moves, expunges, asks STATUS, waits in IDLE for what a second
connection appends, resynchronises where the library can, renames, deletes, logs out. Its program
ends with 0 and "round done", or says what was not as it should be.
"""
import os
import shutil

import pytest

from lib.mails import all_names, load
from programs import JARS, ROUNDS, need, perl, run

FEW = ["reply.eml", "similar_boundaries.eml",
       "attachment.eml", "subject_with_a_broken_word.eml"]
HOW = ["plain", "starttls", "tls"]
pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def go(server, account, tmp_path):
    """go(command, how, names of mails): run a round to its end."""
    def call(command, how, names=FEW):
        files = []
        for i, name in enumerate(names):
            files.append(tmp_path / ("%d.eml" % i))
            files[-1].write_bytes(load(name))
        port = server.ports["imaps" if how == "tls" else "imap"]
        out = run(*command, "localhost", port, account.name, account.password, how,
                  server.path("ca.pem"), *files)
        assert out.endswith(b"round done\n"), out.decode("utf-8", "replace")
    return call


@pytest.mark.parametrize("how", HOW)
def test_perl_mail_imapclient(go, how):
    perl("Mail::IMAPClient")
    go(["perl", os.path.join(ROUNDS, "mail_imapclient.pl")], how)


@pytest.mark.parametrize("how", HOW)
def test_ruby_net_imap(go, how):
    go([need("ruby"), os.path.join(ROUNDS, "net_imap.rb")], how)


# c-client offers nothing above TLS 1.0 after STARTTLS, which nobody takes any more.
@pytest.mark.parametrize("how", ["plain", "tls"])
def test_php_imap(go, how):
    go([need("php"), os.path.join(ROUNDS, "php_imap.php")], how)


@pytest.fixture(scope="module")
def javamail(tmp_path_factory):
    """The command that runs the round, compiled once."""
    need("javac")
    if not all(map(os.path.exists, JARS)):
        pytest.skip("libmail-java is not installed")
    classes = tmp_path_factory.mktemp("java")
    run("javac", "-cp", ":".join(JARS), "-d", classes, os.path.join(ROUNDS, "JavaMail.java"))
    return ["java", "-Xshare:auto", "-XX:TieredStopAtLevel=1", "-cp",
            ":".join(JARS + [str(classes)]), "JavaMail"]


@pytest.mark.parametrize("how", HOW)
def test_javamail(go, javamail, how):
    go(javamail, how)


@pytest.mark.parametrize("how", HOW)
def test_python_imap_tools(go, how):
    python = "/usr/bin/python3"
    if not shutil.which(python):
        pytest.skip("no Debian python3")
    try:
        run(python, "-c", "import imap_tools")
    except AssertionError:
        pytest.skip("imap_tools is not installed")
    go([python, os.path.join(ROUNDS, "imap_tools_round.py")], how)


def test_perl_reads_every_odd_mail(go):
    perl("Mail::IMAPClient")
    go(["perl", os.path.join(ROUNDS, "mail_imapclient.pl")], "plain", all_names())


def test_javamail_reads_every_odd_mail(go, javamail):
    go(javamail, "plain", all_names())


def test_ruby_reads_every_odd_mail(go):
    go([need("ruby"), os.path.join(ROUNDS, "net_imap.rb")], "plain", all_names())
