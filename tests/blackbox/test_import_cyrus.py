"""ops/import from a real Cyrus, which ops/bench.d/peer installs and starts on loopback."""
import os
import shutil
import subprocess
import tempfile
from types import SimpleNamespace

import pytest

import source_runs
from lib import imapc
from lib.moves import Program, at, contents, fill, instants
from lib.ports import free_ports
from lib.server import ROOT

pytestmark = [pytest.mark.tidemark_only, pytest.mark.slow,
              pytest.mark.skipif(os.getuid() != 0, reason="not root")]
move = source_runs.move


def peer(*arguments):
    subprocess.run([os.path.join(ROOT, "ops", "bench.d", "peer"), *map(str, arguments)], check=True,
                   stdout=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def cyrus():
    peer("install")
    folder = tempfile.mkdtemp(prefix="tidemark-cyrus-")
    os.chmod(folder, 0o755)
    port, _ = free_ports(2)  # LMTP takes the second
    try:
        peer("start", "cyrus", "--dir", folder, "--port", port, "--accounts", 1)
        yield SimpleNamespace(host="127.0.0.1", port=port)
    finally:
        peer("stop", "cyrus", "--dir", folder)
        shutil.rmtree(folder)


def test_from_cyrus_as_its_administrator(cyrus, move, tmp_path, monkeypatch):
    old = SimpleNamespace(name="bench1", password="bench")
    c, program = at(cyrus, old), Program()
    for name in ("Sent Items", "Entw&APw-rfe", "a/b/c", "v1.2", "Tom &- Jerry"):
        c.okay("CREATE " + imapc.quote(name))
        fill(c, imapc.quote(name), 3)
    fill(c, "INBOX", 17)
    c.okay("SUBSCRIBE a/b/c")
    program.synchronise(c)
    monkeypatch.setenv("IMAP_PASSWORD", "bench")
    (tmp_path / "list").write_text("%s,bench1\n" % move.person.name)
    options = ("--from", "%s:%d" % (cyrus.host, cyrus.port), "--master", "cyrus",
               "--list", str(tmp_path / "list"))

    def is_exact():
        return instants(move.contents()) == instants(contents(at(cyrus, old)))
    assert move.counts(*options) == (32, 32, {}) and is_exact()
    assert program.synchronise(move.client())[0] == 0

    c = at(cyrus, old)
    fill(c, "INBOX", 2, first=20)
    c.okay("RENAME a/b/c d")
    c.okay("DELETE " + imapc.quote("Sent Items"))
    c.okay("SELECT INBOX")
    c.okay(r"UID STORE 2 +FLAGS (\Deleted)")
    c.okay(r"UID STORE 3 FLAGS (later)")
    c.okay("EXPUNGE")
    assert move.counts(*options) == (30, 30, {}) and is_exact()
    assert move.counts(*options, "--check") == (30, 30, {})
