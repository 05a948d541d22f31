"""Shows that the soak can fail: each compiled-in mistake must fail its own check."""
import subprocess
import sys

import sessions
from faults import VETERAN
from lib.server import with_hooks
from sites import Node

# The mistake (storage/base/mistakes.c), and the beginning of the failure that it must cause.
MISTAKES = {
    "pop3-deletion-forgotten": "audit imap: soak",
    "expunge-keeps-usage": "audit quota: user",
    "lmtp-leaks-descriptors": "resource descriptors: that of the node",
}
LEAKING_SESSIONS = 10


def provoke(site, mistake):
    """Repeats the leak after a round. On a slow machine, the clients cause it too rarely."""
    if mistake == "lmtp-leaks-descriptors":
        for _ in range(LEAKING_SESSIONS):
            with sessions.lmtp(Node(site, VETERAN)):
                pass


def run(seed):
    """Returns the exit code."""
    if not with_hooks():
        sys.exit("--mistakes needs a build with TIDEMARK_HOOKS")
    missed = 0
    for mistake, failure in MISTAKES.items():
        done = subprocess.run([sys.executable, sys.argv[0], "--seed", str(seed), "--seconds", "40",
                               "--only", "pause", "--mistake", mistake],
                              stdout=subprocess.PIPE, text=True)
        found = [line for line in done.stdout.splitlines() if " failed: " + failure in line]
        is_caught = done.returncode == 1 and bool(found)
        missed += not is_caught
        print("%s: %s" % (mistake, found[0].strip()[:200] if is_caught else
                          "not caught by its check:\n" + done.stdout), flush=True)
    print("%d passed, %d failed" % (len(MISTAKES) - missed, missed))
    return 1 if missed else 0
