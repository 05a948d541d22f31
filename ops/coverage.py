#!/usr/bin/env python3
"""coverage.py BUILD [--require PERCENT FOLDER...]: lines covered, per folder, from gcov's counts.

Without --require it prints a table. With it, it fails unless each of the folders exceeds PERCENT.
A build or a folder without counts fails too.
"""
import argparse
import collections
import json
import os
import subprocess
import sys

FILES_PER_CALL = 40


def lines_of(build: str) -> dict[str, dict[int, bool]]:
    """Returns for each source file whether its lines ran, in any of the objects."""
    with open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8") as f:
        root = next(x.partition("=")[2].strip() for x in f if x.startswith("CMAKE_HOME_DIRECTORY"))
    lines: dict[str, dict[int, bool]] = collections.defaultdict(dict)
    notes = [os.path.join(d, f) for d, _, fs in os.walk(build) for f in fs if f.endswith(".gcno")]
    for i in range(0, len(notes), FILES_PER_CALL):
        done = subprocess.run(["gcov", "--json-format", "--stdout", *notes[i:i + FILES_PER_CALL]],
                              capture_output=True, text=True, cwd=build)
        if done.returncode != 0:
            sys.exit("gcov failed: " + done.stderr[-2000:])
        for file in (file for text in done.stdout.splitlines()
                     for file in json.loads(text)["files"]):
            path = os.path.relpath(os.path.join(build, file["file"]), root)
            for line in file["lines"] if path.startswith(("server/", "storage/",
                                                          "replication/")) else ():
                n = line["line_number"]
                lines[path][n] = lines[path].get(n, False) or line["count"] > 0
    return lines


def percent(lines: list[bool]) -> float:
    return 100 * sum(lines) / len(lines)


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("build")
    parser.add_argument("--require", nargs="+")
    options = parser.parse_args()
    folders: dict[str, list[bool]] = {}
    if os.path.exists(os.path.join(options.build, "CMakeCache.txt")):
        for path, lines in lines_of(os.path.abspath(options.build)).items():
            folders.setdefault(os.path.dirname(path), []).extend(lines.values())
    everything = [ran for lines in folders.values() for ran in lines]
    if not any(everything):
        sys.exit("%s has no counts; build the preset coverage, and run its tests" % options.build)
    if options.require is None:
        for name, ran in [*sorted(folders.items()), ("all", everything)]:
            print("  %-20s %6.1f %% of %5d lines" % (name, percent(ran), len(ran)))
        return 0
    least, *wanted = options.require
    if not wanted or not least.replace(".", "", 1).isdigit():
        parser.error("--require needs a percentage and at least one folder")
    faults = []
    for name in (folder.rstrip("/") for folder in wanted):
        if name not in folders:
            faults.append("%s: the build has no lines of this folder" % name)
        elif percent(folders[name]) <= float(least):
            faults.append("%s: %.1f %% of lines covered, wanted above %s" % (
                name, percent(folders[name]), least))
    print("".join(fault + "\n" for fault in faults), end="")
    return 1 if faults else 0


sys.exit(main())
