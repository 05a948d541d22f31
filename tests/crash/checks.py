"""What the crash tests check in the data directory and the log of a server."""
import os
import re
import subprocess
import time

from lib.server import binary

EXTRA = "partitions: 4\n"


def long_run():
    return bool(os.environ.get("TIDEMARK_LONG"))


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
