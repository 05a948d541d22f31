"""Follows a running ops/verify by its --history file."""
import collections
import json
import os

from lib.waiting import wait_until

ANSWERS = 3


def answered(history):
    """Returns how many commands of each workload got OK, apart from logins."""
    if not os.path.exists(history):
        return collections.Counter()
    with open(history) as f:
        ops = map(json.loads, f.read().split("\n")[1:-1])  # the last line is incomplete
    return collections.Counter(op["w"] for op in ops if op["r"] == "OK" and op["k"] != "connect")


def wait_for_progress(checker, history, workloads):
    """Waits until each of the workloads has had more answers, or the checker has ended."""
    before = answered(history)

    def has_progressed():
        new = answered(history) - before
        return all(new[w] >= ANSWERS for w in workloads)
    wait_until(lambda: has_progressed() or checker.poll() is not None, step=0.1)
