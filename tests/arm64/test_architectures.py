"""The server for arm64, under emulation, beside the one for this machine (TIDEMARKD)."""
import random
import shlex
import subprocess
from pathlib import Path

import pytest

from lib import imapc
from lib.bitflips import append_all
from lib.compressed import NEVER, SOON, await_compression, files_by_partition, wordy_mail
from lib.server import ROOT, Server, binary
from lib.waiting import wait_until

NAMES = "joe", "zo\u00eb@b\u00fccher.example"
ODD_MAILS = [path.read_bytes() for path in sorted(Path(ROOT, "tests/mail").glob("*.eml"))
             if b"\0" not in path.read_bytes() and path.stat().st_size > 0]
# The answers to these depend only on the messages.
PARSING = ("FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE BODYSTRUCTURE PREVIEW BODY.PEEK[])",
           "SEARCH TEXT example", "SEARCH BODY needle", "SORT (SUBJECT FROM) UTF-8 ALL",
           "THREAD REFERENCES UTF-8 ALL")
IDENTITIES = ("FETCH 1:* (UID MODSEQ EMAILID THREADID INTERNALDATE)",
              "STATUS INBOX (UIDVALIDITY UIDNEXT HIGHESTMODSEQ MAILBOXID)")


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    emulated = tmp_path_factory.mktemp("arm64") / "tidemarkd"
    command = ["qemu-aarch64", "-L", ROOT + "/build/arm64-root", ROOT + "/build/arm64/tidemarkd"]
    emulated.write_text('#!/bin/sh\nexec %s "$@"\n' % shlex.join(command))
    emulated.chmod(0o755)
    return {"native": binary(), "arm64": str(emulated)}


@pytest.fixture
def node():
    server = Server(extra="partitions: 4\n")
    yield server
    server.remove()


def start(node, program, env):
    node.program = program
    node.env.update(env)
    node.start()


def log_in(node, name, create=False):
    if create:
        node.admin.add(name, "pw")
    c = imapc.Client(node.host, node.ports["imap"], timeout=300)
    c.okay("LOGIN ", imapc.Lit(name.encode()), " pw")
    return c


def answers(node, commands):
    found = []
    for name in NAMES:
        with log_in(node, name) as c:
            c.okay("EXAMINE INBOX")
            found += [(command, [(r.name, r.number, r.items or r.values)
                                 for r in c.okay(command).untagged]) for command in commands]
    return found


@pytest.mark.parametrize("writer, reader", [("native", "arm64"), ("arm64", "native")])
def test_the_data_of_one_architecture_opens_on_the_other(node, programs, writer, reader):
    rng = random.Random(1)
    start(node, programs[writer], SOON)
    for name in NAMES:
        with log_in(node, name, create=True) as c:
            append_all(c, ODD_MAILS + [wordy_mail(rng, 300_000, "needle")])
    await_compression(node.admin)
    indexed = len(NAMES) * (len(ODD_MAILS) + 1)
    wait_until(lambda: node.admin.metrics()["tidemark_search_index_messages"] == indexed)
    assert node.stop() == 0 and files_by_partition(node.data)

    start(node, programs[writer], NEVER)  # The following stays in the log and a landing file.
    with log_in(node, NAMES[1]) as c:
        append_all(c, [wordy_mail(rng, 300_000, "needle")])
        c.select()
        c.okay("STORE 2:4 +FLAGS (\\Flagged $Later)")
    before = answers(node, PARSING + IDENTITIES)
    node.kill()

    start(node, programs[reader], SOON)
    assert node.admin.metrics()["tidemark_search_index_messages"] >= indexed
    assert answers(node, PARSING + IDENTITIES) == before
    await_compression(node.admin)
    assert node.stop() == 0
    for program in programs.values():
        subprocess.run([program, "--check-store", node.data], check=True)


def test_both_architectures_parse_mail_alike(programs):
    found = []
    for program in programs.values():
        node = Server(program=program)
        try:
            node.start()
            for name in NAMES:
                with log_in(node, name, create=True) as c:
                    append_all(c, ODD_MAILS)
            found.append(answers(node, PARSING))
        finally:
            node.remove()
    assert found[0] == found[1]
