"""stop.py: ops/stop: ends the server that ops/run started."""
from __future__ import annotations

import os
import signal
import sys

from tidemark.machine import read
from tidemark.messages import Trouble, Usage, run, say
from tidemark.process import Process
from tidemark.waiting import wait_for

STOP_SECONDS = 60


def main() -> int:
    if len(sys.argv) != 3 or sys.argv[1] != "--data":
        raise Usage("usage: ops/stop --data DIR")
    data = os.path.realpath(sys.argv[2])
    if not os.path.isdir(data):
        raise Trouble("there is no directory %s" % sys.argv[2])
    process = Process(os.path.join(data, "tidemarkd.pid"), os.path.join(data, "tidemarkd.yaml"))
    known = read(process.pid_file)
    if not known:
        raise Trouble("no server was started in %s by `ops/run`" % data)
    if not process.signal(signal.SIGTERM):
        process.forget()
        raise Trouble("the server in %s is not running (process %s no longer exists)" %
                      (data, known))
    if not wait_for(STOP_SECONDS, process.is_gone):
        raise Trouble("the server (pid %s) did not stop within %d s" % (known, STOP_SECONDS))
    process.forget()
    say("stopped the server (pid %s)" % known)
    return 0


if __name__ == "__main__":
    run(main)
