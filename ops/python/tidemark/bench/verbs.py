"""verbs.py: what precedes every verb of ops/bench."""
import signal
from typing import Callable

from tidemark.bench.tool import Failed, say
from tidemark.cli.parser import Given
from tidemark.messages import Trouble


def interrupt(*_: object) -> None:
    """Stops the servers as Ctrl-C does. A terminal that closes can send SIGHUP twice."""
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    raise KeyboardInterrupt


def call(verb: Callable[[Given], int], given: Given) -> int:
    signal.signal(signal.SIGTERM, interrupt)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # as under nohup
        signal.signal(signal.SIGHUP, interrupt)
    try:
        return verb(given)
    except (Failed, Trouble, OSError) as e:
        say(str(e))
        return 2
    except KeyboardInterrupt:
        say("interrupted")
        return 2
