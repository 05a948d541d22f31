"""The fixtures of the crash tests: servers that are meant to die.

A folder with an account and mailboxes is prepared once; each test gets a copy of it. TIDEMARK_LONG
set: more rounds.
"""
import os
import re
import shutil
import subprocess
import tempfile
import time

import pytest

import book
from lib.server import Server, binary, with_hooks  # noqa: F401 (the tests take it from here)

EXTRA = "partitions: 4\n"


def long_run():
    return bool(os.environ.get("TIDEMARK_LONG"))


@pytest.fixture(scope="session")
def template():
    if not os.path.exists(binary()):
        pytest.skip("%s is not built" % binary())
    s = Server(extra=EXTRA).start()
    book.prepare(s)
    assert s.stop() == 0
    yield s.folder
    s.remove()


@pytest.fixture
def make_server(template):
    """make_server(env=..., args=...): a stopped server with a copy of the prepared folder."""
    made = []

    def make(parent=None, **kw):
        folder = tempfile.mkdtemp(prefix="tidemark-crash-", dir=parent)
        shutil.copytree(template, folder, dirs_exist_ok=True)
        os.remove(os.path.join(folder, "tidemarkd.yaml"))
        kw.setdefault("extra", EXTRA)
        s = Server(folder=folder, **kw)
        made.append(s)
        return s
    yield make
    for s in made:
        if s.running():
            s.kill()
        shutil.rmtree(s.folder, ignore_errors=True)


def check_store(server):
    """(exit code, findings and the last line) of --check-store; the server is stopped."""
    checker = os.environ.get("TIDEMARK_CHECKER") or binary()
    r = subprocess.run([checker, "--check-store", server.data], stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, text=True, timeout=120)
    return r.returncode, r.stdout


def consistent(server):
    code, text = check_store(server)
    assert code == 0 and "\n0 findings" in "\n" + text, text[-3000:]


def bodies(server):
    """How many bodies are stored; the server is stopped."""
    code, text = check_store(server)
    assert code == 0, text[-3000:]
    return int(re.search(r"(\d+) bodies", text).group(1))


def errors(server):
    return [line for line in server.logs if "level=error" in line]


def says_error(server, what=""):
    """It says, or will have said in a moment, an error with these words: what it wrote before it
    answered a client may still be on its way through the thread that reads its log."""
    end = time.monotonic() + 30.0
    while not any(what in line for line in errors(server)) and time.monotonic() < end:
        time.sleep(0.02)
    return any(what in line for line in errors(server))
