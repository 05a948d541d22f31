"""Stores mail that gets packed, and runs the backup commands on it."""
import base64
import os
import subprocess

from lib import imapc
from lib.backups import mails
from lib.cold_stores import cold_section
from lib.mails import simple_mail
from lib.server import ROOT, binary
from lib.waiting import wait_until

RANDOM_BYTES = 6000  # in each message; they cannot be compressed
KEEP_ROUNDS = 30


def add_mail(c, subject):
    body = base64.encodebytes(os.urandom(RANDOM_BYTES)).decode().replace("\n", "\r\n")
    c.okay("APPEND INBOX ", imapc.Lit(simple_mail(subject=subject, body=subject + "\r\n" + body)))


def wait_packed(admin, count):
    wait_until(lambda: sum(value for name, value in admin.metrics().items()
                           if name.startswith("tidemark_cold_bytes{") and '"live"' in name)
               >= count * RANDOM_BYTES)


def options_for(mock):
    return "partitions: 1\n" + cold_section(
        {"main": mock.store}, cache=0, keep="%dd" % KEEP_ROUNDS,
        test={"round": "300ms", "min-age": 0, "min-size": 0})


def ops(script, *args, code=0):
    done = subprocess.run([os.path.join(ROOT, "ops", script), *map(str, args)], text=True,
                          env=dict(os.environ, TIDEMARKD=binary()), capture_output=True,
                          timeout=300)
    assert code in (done.returncode, None), done.stderr
    return done


def mails_at(port):
    with imapc.Client("127.0.0.1", port) as c:
        c.login("joe", "secret")
        return mails(c)
