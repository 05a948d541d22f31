"""bitflips.py: flips bits in the files of a node, and runs ops/scrub and ops/check."""
import base64
import glob
import json
import os
import subprocess

from lib import compressed
from lib.imapc import Lit
from lib.logfiles import used
from lib.mails import simple_mail
from lib.server import ROOT, binary
from lib.waiting import wait_until

SMALL, LARGE = 6000, 200_000  # a body in a blob file of state/; chunks in bulk/
KINDS = ("log/*.log", "bulk/*", "words/*.sst", "state/*.sst", "state/*.blob")


def random_mail(rng, size):
    """It cannot be compressed, so its text can be found in the files."""
    body = base64.encodebytes(rng.randbytes(size * 3 // 4)).decode().replace("\n", "\r\n")
    return simple_mail(subject="mail %x" % rng.getrandbits(48), body=body)


def append_all(c, mails):
    for mail in mails:
        c.okay("APPEND INBOX ", Lit(mail, plus=True))


def bodies(c):
    c.okay("EXAMINE INBOX")
    found = c.okay("FETCH 1:* (BODY.PEEK[])").by_number()
    return [found[n]["BODY[]"] for n in sorted(found)]


def write_to_files(admin):
    """Makes RocksDB flush its memtables. The copy keeps hard links to the files."""
    admin.checked("POST", "/copy")
    wait_until(lambda: admin.checked("GET", "/copy")["state"] == "ready")


def files(data, kind):
    return sorted(glob.glob(os.path.join(data, kind)))


def flip(path, offset, bit=0):
    with open(path, "r+b") as f:
        old = os.pread(f.fileno(), 1, offset)
        if old:
            os.pwrite(f.fileno(), bytes([old[0] ^ 1 << bit]), offset)


def flip_in_mail(data, kind, mail):
    """Returns the file in which it has damaged the mail."""
    for path in files(data, kind):
        try:
            with open(path, "rb") as f:
                stored = f.read()
        except FileNotFoundError:  # Its bodies have just been moved, maybe to a new file.
            return flip_in_mail(data, kind, mail)
        for start in range(len(mail) // 2, len(mail) // 2 + 400, 20):
            if (at := compressed.offset_of(stored, mail[start:start + 24])) >= 0:
                flip(path, at)
                return path
    raise AssertionError("the mail is in no file %s" % kind)


def flip_anywhere(rng, data, kind):
    """Flips a random bit in a random file, unless there is none or it has just been deleted."""
    try:
        path = rng.choice(files(data, kind))
        size = used(path) if kind.startswith("log") else os.path.getsize(path)
        flip(path, rng.randrange(max(size, 1)), rng.randrange(8))
    except (IndexError, FileNotFoundError):
        pass


def run_script(script, *args):
    """Returns the exit code, the text on stderr and the JSON."""
    r = subprocess.run([os.path.join(ROOT, "ops", script), *map(str, args)], text=True,
                       env=dict(os.environ, TIDEMARKD=binary()), capture_output=True, timeout=600)
    assert r.stdout, r.stderr
    return r.returncode, r.stderr, json.loads(r.stdout.splitlines()[-1])


def scrub(admin, *args, code=0):
    """Returns what ops/scrub has printed, and its reports of the nodes."""
    got, text, report = run_script("scrub", "--admin", "%s:%d" % (admin.host, admin.port), *args)
    assert got == code, text
    return text, report["nodes"]


def assert_consistent(data):
    code, text, _ = run_script("check", "--data", data)
    assert code == 0, text
