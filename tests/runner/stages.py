"""stages.py: runs the jobs of a stage or of a piece."""
import os
import subprocess
import sys
import time
from collections.abc import Iterable

from runner.commands import Lane, NotPrepared, shell
from runner.model import Job
from runner.tally import Tally, say

OUT = os.environ.pop("TEST_OUT", "") or "build/test"
# ASan keeps freed memory out of use, and needs new memory instead. With 16 MB of it instead of 256,
# a server costs half as much. No program ends with 99 by itself.
SHORT_ASAN_OPTIONS = "quarantine_size_mb=16:thread_local_quarantine_size_kb=256:exitcode=99"
# With these variables, the caller would choose what a piece tests.
NOT_IN_PIECES = ("TIDEMARKD", "TIDEMARK_ARGS", "TIDEMARK_COLD", "TIDEMARK_LOOPS", "PYTEST_ADDOPTS",
                 "IMAP_SERVER", "LMTP_SERVER", "CK_RUN_CASE", "CK_RUN_SUITE")


def long_environment() -> dict[str, str]:
    kept = {name: value for name, value in os.environ.items() if name not in NOT_IN_PIECES}
    return {**kept, "TIDEMARK_LONG": "1"}


def new_lane(mode: str, folder: str = "") -> Lane:
    """The unit tests and the soak get the same seed in every short run, and new ones in pieces."""
    out = os.path.join(OUT, folder)
    os.makedirs(out, exist_ok=True)
    os.makedirs("build/test", exist_ok=True)
    if mode == "long":
        return Lane(out, long_environment())
    return Lane(out, {"ASAN_OPTIONS": SHORT_ASAN_OPTIONS, "TEST_SEED": "1", **os.environ})


def install(packages: str) -> None:
    """Ends the program if that fails. The script has then printed why."""
    if subprocess.run(shell("check_root; install_packages " + packages)).returncode != 0:
        sys.exit(1)


def run_job(job: Job, lane: Lane) -> Tally:
    try:
        for script in job.row.needs:
            lane.prepare(script)
        for preset, targets in job.row.also_builds.items():
            lane.build(preset, targets)
        lane.build(job.build, job.row.tests.targets(job))
        tally = job.row.tests.run(job, lane)
    except NotPrepared as e:
        return e.tally()
    if tally.passed == tally.failed == 0:
        tally.add_failure(job.name, "no test passed, and %d were skipped" % len(tally.skips))
    return tally


def run_jobs(name: str, jobs: Iterable[Job], lane: Lane) -> Tally:
    """Lanes share the cores, so a stage's CPU time, not its duration, is what it adds to a run."""
    tally, begun, cpu_seconds = Tally(), time.monotonic(), lane.cpu_seconds
    say(name + " ...")
    for job in jobs:
        tally.add(run_job(job, lane))
    say("%s: %s, %d skipped, %d s, %d s of CPU time" % (
        name, tally.summary(), len(tally.skips), time.monotonic() - begun,
        lane.cpu_seconds - cpu_seconds))
    return tally
