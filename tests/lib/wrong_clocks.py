"""Helpers for the tests in which a wrong clock must delete nothing."""
from lib.waiting import wait_until


def clock_problems(admin):
    return [problem["what"] for problem in admin.checked("GET", "/cluster/health")["problems"]
            if problem["check"].startswith("clock")]


def await_sweeps(admin, rounds=3):
    """With --collect-after 1, the sweeps and the janitor run each second. Nothing else reads on an
    idle node, so the counter rises once for each round at most."""
    for _ in range(rounds):
        before = admin.metrics()["tidemark_reads_total"]
        wait_until(lambda: admin.metrics()["tidemark_reads_total"] > before, step=1)
