"""stop.py: ops/stop: ends the server that ops/run started."""
from __future__ import annotations

import os
import signal

from tidemark.cli.parser import Given
from tidemark.machine import read
from tidemark.messages import Trouble, say
from tidemark.process import Process
from tidemark.waiting import wait_for

STOP_SECONDS = 60


def main(given: Given) -> int:
    data = os.path.realpath(given.data)
    if not os.path.isdir(data):
        advice = "; go to where you ran `ops/run`, or pass --data DIR" * (not given.passed)
        raise Trouble("there is no directory %s%s" % (given.data, advice))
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
