"""Runs the verbs of ops/bench with the programs under test, and all their files in one folder."""
import os
import subprocess
from pathlib import Path

from lib.server import ROOT, binary


def command(folder: Path, *arguments: str) -> list[str]:
    return ["env", "--default-signal=HUP", "BENCH=%s" % Path(binary()).with_name("bench"),
            "TIDEMARKD=" + binary(), os.path.join(ROOT, "ops", "bench"), *arguments,
            "--data", str(folder), "--out", str(folder)]


def bench(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command(folder, *arguments), capture_output=True, text=True, timeout=3000)
