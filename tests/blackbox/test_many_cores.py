"""A node with many event loops has several flusher and indexer threads, which lose nothing."""
import glob
import os
import subprocess

import pytest

from lib import imapc
from lib.erasure import append, find, marker, message, run_erase
from lib.server import ROOT, Server, binary
from lib.waiting import wait_until

NAMES = ["user%d" % n for n in range(8)]


def log_in(server, name):
    c = imapc.Client(server.host, server.ports["imap"])
    c.login(name, "pw")
    return c


def thread_names(server):
    names = []
    for path in glob.glob("/proc/%d/task/*/comm" % server.process.pid):
        try:
            with open(path) as f:
                names.append(f.read().strip().partition("-")[0])
        except OSError:  # the thread has ended
            pass
    return names


def wait_for_index(server, messages):
    wait_until(lambda: server.admin.metrics()["tidemark_search_index_messages"] == messages,
               step=0.1)


def assert_intact(server, name, word):
    with log_in(server, name) as c:
        c.select("INBOX")
        assert c.okay("SEARCH FLAGGED BODY " + word).search() == [2]
    history = server.admin.checked("GET", "/accounts/%s/history" % name)
    assert [event["set"] for event in history["flags"]] == [["\\Flagged"]]


@pytest.mark.ci
def test_rows_and_index_are_written_by_several_threads():
    server = Server(loops=12, extra="partitions: 8\n").start()
    try:
        words = {name: marker() for name in NAMES}
        for name, word in words.items():
            server.admin.add(name, "pw")
            with log_in(server, name) as c:
                append(c, message("other"))
                append(c, message(word))
        wait_for_index(server, 2 * len(NAMES))
        threads = thread_names(server)
        assert [threads.count(kind) for kind in ("flusher", "indexer", "loader")] == [4, 3, 6]
        for name in NAMES:
            with log_in(server, name) as c:
                c.select("INBOX")
                c.okay("STORE 2 +FLAGS (\\Flagged)")
        assert_intact(server, NAMES[0], words[NAMES[0]])
        server.kill()  # the other flag changes are probably only in the log
        server.start()
        wait_for_index(server, 2 * len(NAMES))

        gone = {NAMES[0]: words.pop(NAMES[0])}
        server.admin.delete(NAMES[0])
        assert run_erase(server.admin, NAMES[0]).returncode == 0, server.log_tail()
        assert find(server.data, gone) == {}
        for name, word in words.items():
            assert_intact(server, name, word)
        assert server.stop() == 0
        subprocess.run([os.path.join(ROOT, "ops", "check"), "--data", server.data], check=True,
                       capture_output=True, env=dict(os.environ, TIDEMARKD=binary()))
    finally:
        server.remove()
