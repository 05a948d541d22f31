"""verbs.py: what precedes every verb of ops/bench."""
import signal
import sys
from typing import Callable

from tidemark.bench.tool import Failed, say
from tidemark.cli.parser import Given
from tidemark.messages import Trouble


def call(verb: Callable[[Given], int], given: Given) -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))  # what was started is stopped
    try:
        return verb(given)
    except (Failed, Trouble, OSError) as e:
        say(str(e))
        return 2
    except KeyboardInterrupt:
        return 2
