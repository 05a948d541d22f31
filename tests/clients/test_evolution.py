"""Evolution asks with NOTIFY to be told of all its folders."""
import os
import subprocess

import pytest

from lib.mails import simple_mail
from programs import until

LIMIT = 120
PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "evolution.py")

pytestmark = [pytest.mark.tidemark_only, pytest.mark.slow]


@pytest.fixture
def evolution(server, account, tmp_path):
    """evolution(): starts it; evolution.log() is what it and the server say."""
    if subprocess.run(["/usr/bin/python3", "-c", "import gi; gi.require_version('Camel', '1.2')"],
                      stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("gir1.2-camel-1.2 is not installed")
    said, started = tmp_path / "said", []

    def start():
        with open(said, "wb") as out:
            started.append(subprocess.Popen(
                ["/usr/bin/python3", PROGRAM, str(tmp_path), server.host,
                 str(server.ports["imap"]), account.name, account.password],
                env=dict(os.environ, HOME=str(tmp_path), CAMEL_DEBUG="imapx:io"),
                stdout=out, stderr=subprocess.STDOUT))
    start.log = lambda: said.read_text(errors="replace")
    yield start
    for p in started:
        p.kill()
        p.wait()


def test_it_searches_and_is_told_of_all_folders(evolution, c, fill):
    c.okay("CREATE Old")
    fill(c, "INBOX", mails=[simple_mail(body="hay\r\n"), simple_mail(body="a needle\r\n")])
    evolution()
    until(lambda: ":: found 2\n" in evolution.log(), LIMIT, "a search")
    assert ":: messages 2\n" in evolution.log() and "NOTIFY completed" in evolution.log()
    until(lambda: "+ idling" in evolution.log(), LIMIT, "IDLE")
    fill(c, "INBOX", 1)
    fill(c, "Old", 1)
    until(lambda: ":: messages 3\n" in evolution.log(), LIMIT, "a new mail")
    until(lambda: "* STATUS Old (MESSAGES 1 " in evolution.log(), LIMIT, "one elsewhere")
