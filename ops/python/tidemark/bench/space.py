"""space.py: ops/bench space: measures the disk space of mail, and the cost of keeping it small."""
from __future__ import annotations

import argparse
import os
import shutil
import tempfile

from . import mail
from .client import Wrong
from .cost import parse_builds, publish, running
from .cost_report import Json
from .cost_runs import for_all
from .measured import run_measured
from .servers import free_ports
from .space_report import report
from .space_runs import ACCOUNTS, LARGE_BYTES, Trial
from .systems import TrialSystem
from .tool import Failed, say
from .upkeep import NODE_BYTES, require_space

MESSAGES_MAX = 1000
ROUNDS = 5
SPACE_FACTOR = 2  # a node may hold its mail twice


def measure_zstd(sizes: list[int], parent: str) -> Json:
    """Returns the median CPU time of zstd for the large messages, and their sizes."""
    def cpu_us(*arguments: str) -> float:
        runs = [run_measured("zstd", "-q", "-f", *arguments) for _ in range(ROUNDS)]
        if any(done.returncode for done, _ in runs):
            raise Failed("zstd has failed: " + runs[0][0].stderr.strip())
        return sorted(used["cpu_us"] for _, used in runs)[ROUNDS // 2]
    with tempfile.TemporaryDirectory(prefix="tidemark-zstd-", dir=parent) as folder:
        path = os.path.join(folder, "mail")
        with open(path, "wb") as f:
            f.writelines(mail.mixed(n) for n, size in enumerate(sizes) if size >= LARGE_BYTES)
        return {"run": "zstd", "compress_us": cpu_us("-1", "--single-thread", path),
                "decompress_us": cpu_us("--test", path + ".zst"),
                "large_bytes": os.path.getsize(path),
                "compressed_bytes": os.path.getsize(path + ".zst")}


def measure(systems: list[TrialSystem], o: argparse.Namespace) -> list[Json]:
    """The systems work at the same time, or in alternation, so that they share the machine's
    changes of speed."""
    trials = [Trial(system, o.messages, o.settle) for system in systems]
    say("storing the mail, and waiting for its compression")
    for_all(Trial.store, trials)
    zstd = measure_zstd(trials[0].sizes, o.data)
    for _ in range(ROUNDS):
        for trial in trials:
            trial.fetch_large()
    for_all(Trial.age, trials)
    return [zstd, *(trial.line for trial in trials)]


def main(o: argparse.Namespace) -> int:
    for option, most in (("messages", MESSAGES_MAX), ("settle", 3600)):
        if not 0 < getattr(o, option) <= most:
            raise Failed("--%s must be above 0 and at most %d" % (option, most))
    builds, nodes = parse_builds(o.builds), int(o.nodes)
    if not shutil.which("zstd"):
        raise Failed("the program zstd is missing; install it")
    require_space(o.data, len(builds) * (nodes + 1) * (
        NODE_BYTES + SPACE_FACTOR * ACCOUNTS * o.messages * mail.MEAN_BYTES))
    os.makedirs(o.out, exist_ok=True)
    ports = 10 * (nodes + 2)  # with etcd and a replacement
    first = free_ports(len(builds) * ports)
    systems = [TrialSystem(name, program, nodes, 0, first + i * ports, True)
               for i, (name, program) in enumerate(builds.items())]
    try:
        with running(systems, o.data) as hardware:
            publish([hardware, *measure(systems, o)], o.out, "space.jsonl", report)
    except Wrong as e:
        say("wrong result: %s" % e)
        return 1
    return 0
