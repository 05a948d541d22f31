"""The fixtures of the crash tests: servers that are meant to die.

A folder with an account and mailboxes is prepared once; each test gets a copy of it. TIDEMARK_LONG
set: more rounds.
"""
import os
import shutil
import subprocess
import tempfile

import pytest

import book
from checks import EXTRA
from full_disks import SIZE
from lib.server import Server, binary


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


@pytest.fixture
def small_disk(request):
    size = getattr(request, "param", SIZE)
    where = tempfile.mkdtemp(prefix="tidemark-disk-")
    r = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % size, "none", where],
                       stderr=subprocess.PIPE, text=True)
    if r.returncode != 0:
        os.rmdir(where)
        pytest.skip("a small tmpfs cannot be mounted here: " + r.stderr.strip())
    yield where
    subprocess.run(["umount", "-l", where], check=True)
    os.rmdir(where)
