"""ops/bench: see its --help."""
import signal
import sys

from tidemark.messages import Trouble

from . import cold, compare, cost, growth, real_cluster, report, trial_cluster
from .tool import Failed, say


def main(argv):
    verbs = {"compare": compare.main, "growth": growth.main, "report": report.main,
             "cost": cost.main, "cold": cold.main, "cluster": real_cluster.main,
             "trial-cluster": trial_cluster.main}
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))  # what was started is stopped
    try:
        return verbs[argv[0]](argv[1:])
    except (Failed, Trouble, OSError) as e:
        say(str(e))
        return 2
    except KeyboardInterrupt:
        return 2


sys.exit(main(sys.argv[1:]))
