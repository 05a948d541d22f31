"""Helpers for the tests of erasure: accounts that are full of markers, a search for these markers
in files, and a clock that can be shifted."""
import atexit
import functools
import json
import os
import random
import shutil
import string
import struct
import subprocess
import tempfile

from lib import compressed, imapc
from lib.cold_stores import await_packing
from lib.imapc import Lit
from lib.server import ROOT, binary

DAY = 86400
PIECE = 8  # letters


def marker():
    return "".join(random.choices(string.ascii_lowercase, k=4 * PIECE))


def find(folder, markers):
    """Returns {kind: [path, ...]} for the markers ({kind: text}) that occur in the folder's files.

    LZ4 stores the first occurrence of a random text literally, except for the few letters that
    happen to repeat earlier ones. A marker therefore counts as found if any quarter of it is. The
    records of compressed files and the blocks of the search index are decompressed. The tests check
    that this search finds each marker before it is erased."""
    found = {}
    for where, _, names in os.walk(folder):
        for path in (os.path.join(where, name) for name in names if name != "reserve"):
            try:
                with open(path, "rb") as f:
                    data = f.read()
            except FileNotFoundError:
                continue
            blocks = compressed.table_blocks(data) if path.endswith(".sst") else b""
            data = (data + compressed.plain(data) + blocks).lower()
            for kind, text in markers.items():
                if any(text[i:i + PIECE].encode() in data for i in range(0, len(text), PIECE)):
                    found.setdefault(kind, []).append(os.path.relpath(path, folder))
    return found


def places(found):
    """Returns the top folders and file types in which something was found, such as state/sst."""
    return {path.split("/")[0] + "/" + path.rpartition(".")[2]
            for paths in found.values() for path in paths}


def message(word, size=0, subject="hello", headers=""):
    """Returns a message whose body starts with the word, followed by about `size` bytes."""
    filler = "".join("%076d\r\n" % random.getrandbits(250) for _ in range(size // 78))
    return ("From: a@example.org\r\nSubject: %s\r\n%s\r\n%s\r\n%s"
            % (subject, headers, word, filler)).encode()


def append(c, data, folder="INBOX"):
    c.okay("APPEND %s " % folder, Lit(data, plus=True))


def fill_account(c):
    """Stores a different marker in each kind of data. Returns {kind: marker}."""
    m = {kind: marker() for kind in (
        "small body", "medium body", "large body", "subject", "message id", "file name", "keyword",
        "folder", "deleted folder", "annotation", "metadata", "expunged")}
    append(c, message(m["small body"], subject=m["subject"],
                      headers="Message-ID: <%s@example.org>\r\n" % m["message id"]))
    append(c, message(m["medium body"], 8000,
                      headers="Content-Type: text/plain; name=%s\r\n" % m["file name"]))
    for folder in m["folder"], m["deleted folder"]:
        c.okay("CREATE " + folder)
    c.okay("SUBSCRIBE " + m["folder"])
    c.okay("DELETE " + m["deleted folder"])
    append(c, message(m["large body"], 200000), m["folder"])
    append(c, message(m["expunged"], 5000))
    c.okay('SETMETADATA INBOX (/private/comment "%s")' % m["metadata"])
    await_packing(c, "INBOX", m["folder"])
    c.select()
    c.okay("STORE 3 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    c.okay('STORE 1 ANNOTATION (/comment (value.priv "%s"))' % m["annotation"])
    c.okay("STORE 1 +FLAGS (%s)" % m["keyword"])
    return m


def bodies(c, folder="INBOX"):
    c.okay("EXAMINE " + folder)
    return [items["BODY[]"] for _, items in
            sorted(c.okay("FETCH 1:* BODY.PEEK[]").by_number().items())]


def run_erase(admin, name, *options):
    """Runs `tidemark account erase`, and returns the finished process."""
    return subprocess.run([os.path.join(ROOT, "ops", "account"), "erase", name, *options, "--admin",
                           "%s:%d" % (admin.host, admin.port)],
                          capture_output=True, text=True, timeout=600)


def is_erased(admin, passes=1):
    m = admin.metrics()
    return (m["tidemark_erasure_passes_total"] >= passes
            and m["tidemark_erasure_pending_seconds"] == 0)


@functools.cache
def clock_library():
    folder = tempfile.mkdtemp(prefix="tidemark-clock-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    path = os.path.join(folder, "clock_jump.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", path,
                    os.path.join(ROOT, "tests", "lib", "clock_jump.c")], check=True)
    return path


class Clock:
    """The time of day for the processes that are started with `env`."""

    def __init__(self, folder):
        self.path = os.path.join(folder, "clock")
        with open(self.path, "wb") as f:
            f.write(bytes(8))
        self.env = {"CLOCK_JUMP": self.path, "LD_PRELOAD": clock_library(),
                    "ASAN_OPTIONS": "verify_asan_link_order=0:exitcode=99"}

    def set_ahead(self, days):
        with open(self.path, "r+b") as f:
            f.write(struct.pack("q", int(days * DAY)))


def log_in(node, name, create=True):
    if create:
        node.admin.add(name, "pw")
    c = imapc.Client(node.host, node.ports["imap"])
    c.login(name, "pw")
    return c


def restart(node):
    """A clean stop also writes all rows and words to their files."""
    assert node.stop() == 0
    node.start()


def back_up(node, vault):
    """Returns the contents of the new backup's files, in a folder."""
    subprocess.run([os.path.join(ROOT, "ops", "backup"), "--to", vault, "--admin",
                    "127.0.0.1:%d" % node.ports["admin"]], check=True, capture_output=True,
                   env=dict(os.environ, TIDEMARKD=binary()))
    share, = vault.glob("node*")
    run = max((share / "runs").iterdir())
    folder = vault.with_name(run.stem)
    folder.mkdir()
    for name, (file, *_) in json.loads(run.read_text())["files"].items():
        os.link(share / "files" / file[:2] / file, folder / name.replace("/", "-"))
    return folder


def erase(node, name, *options):
    done = run_erase(node.admin, name, *options)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["done"] == "erased"
