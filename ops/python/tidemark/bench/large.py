"""large.py: ops/bench large: fills a node for each size, and shows which costs grow with it."""
from __future__ import annotations

import argparse
import json
import math
import os
import shutil
import subprocess

from tidemark import programs
from tidemark.sizes import parse_size

from . import upkeep
from .client import Wrong
from .cost_report import Json
from .large_fill import MIXED, SMALL, Fill, check_space, own_folder
from .large_node import LargeNode
from .large_report import report
from .large_steps import Rows, Steps, measure_idle_period
from .tool import Failed, machine, say

STEPS = ("start", "clients", "lone", "kill", "check", "backup", "scrub", "rebuild", "snapshot",
         "reindex", "idle")
NEED_SCRATCH = {"backup", "rebuild", "snapshot", "reindex"}
MAILBOXES_MIN = 2
CACHES_MIB = {"memory.block-cache": 256, "memory.pages": 512}  # the defaults
SCALE = 20
# Of a new configuration, with the 32 GiB of `bench hoster`.
OPEN_FILES, INDEX_OPEN_FILES, INDEX_CACHE_MIB = 32 * 4096, 32 * 512, 1024
# The fill has the default caches, and one loop makes the largest batches.
FILL_OPTIONS = {"loops": 1, "log.level": "warn"}


def parse_fills(o: argparse.Namespace) -> list[Fill]:
    """Sizes are rounded up to whole mailboxes."""
    if o.mail is not None and o.messages is not None:
        raise Failed("--mail cannot be combined with --messages")
    option, kind, texts = ("--mail", MIXED, o.mail) if o.mail is not None else \
        ("--messages", SMALL, "1000000,10000000" if o.messages is None else o.messages)
    mailboxes = set()
    for text in texts.split(","):
        messages = (parse_size(text) or 0) / kind.message_bytes if kind is MIXED else \
            int(text) if text.isascii() and text.isdigit() and len(text) < 16 else 0
        if messages <= (MAILBOXES_MIN - 1) * kind.per_mailbox:
            raise Failed("%s: '%s' is not %s" % (option, text, "a size of at least 10M"
                                                 if kind is MIXED else "a number of at least 2000"))
        mailboxes.add(math.ceil(messages / kind.per_mailbox))
    return [Fill(kind, count) for count in sorted(mailboxes)]


def parse_steps(text: str | None) -> list[str]:
    names = STEPS if text is None else text.split(",")
    for name in names:
        if name not in ("fill", *STEPS):
            raise Failed("--only: '%s' is not one of fill, %s" % (name, ", ".join(STEPS)))
    return [name for name in STEPS if name in names]


def parse_options(texts: list[str], program: str) -> Json:
    """Returns the options of the measured nodes."""
    options: Json = {name: "%dK" % (mib * 1024 // SCALE) for name, mib in CACHES_MIB.items()}
    known = subprocess.run([program, "--print-config"], capture_output=True).stdout
    if b" open-files:" in known:
        options["memory.open-files"] = OPEN_FILES // SCALE
    if b" compaction-threads:" in known:
        options["search.open-files"] = INDEX_OPEN_FILES // SCALE
        options["search.cache"] = "%dK" % (INDEX_CACHE_MIB * 1024 // SCALE)
    for text in texts:
        name, _, value = text.partition("=")
        if not value or name.partition(".")[0] in ("data", "cluster", "cold", "standby"):
            raise Failed("--set: '%s' is not OPTION=VALUE with an option that may change" % text)
        try:
            options[name] = json.loads(value)
        except ValueError:
            options[name] = value
    return options


def fill_node(fill: Fill, measured: LargeNode) -> Rows:
    node = LargeNode(measured.program, measured.folder,
                     FILL_OPTIONS | {name: value for name, value in measured.options.items()
                                     if name.startswith("search.")})
    with node.running() as running:
        appended = fill.complete(node)
        say("waiting for the rows, the index and the compression")
        upkeep.settle([running])
        work = node.work()
    usage = upkeep.usage_of(node.data)
    return {"fill": {"appended": appended, **work, "disk_bytes": sum(usage.values()), **usage}}


def measure(all_steps: list[Steps], names: list[str], idle_seconds: float, lines: list[Json],
            path: str) -> None:
    """Adds to `lines`, and saves them after each step."""
    def add(steps: Steps, rows: Rows) -> None:
        lines.extend({"run": "large", "mail": steps.fill.kind.name, "messages": steps.fill.messages,
                      "row": row, **amounts} for row, amounts in rows.items())
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(json.dumps(line) + "\n" for line in lines)
    for steps in all_steps:
        add(steps, fill_node(steps.fill, steps.node))
    for name in names:
        say("measuring '%s'" % name)
        results = measure_idle_period(all_steps, idle_seconds) if name == "idle" else \
            (getattr(steps, name)() for steps in all_steps)
        for steps, rows in zip(all_steps, results):
            add(steps, rows)


def main(o: argparse.Namespace) -> int:
    fills, names = parse_fills(o), parse_steps(o.only)
    if not 0 < o.idle <= 86400:
        raise Failed("--idle must be above 0 and at most 86400")
    program, parent = os.path.abspath(programs.tidemarkd()), os.path.abspath(o.data)
    options, path = parse_options(o.set, program), os.path.join(o.out, "large.jsonl")
    os.makedirs(o.out, exist_ok=True)
    with own_folder(parent) as folder:
        scratch = os.path.join(folder, "scratch")
        shutil.rmtree(scratch, ignore_errors=True)  # of a run that was killed
        check_space(parent, fills, not NEED_SCRATCH.isdisjoint(names))
        lines = [machine(folder), {"run": "assumed", "program": program, "options": options}]
        try:
            measure([Steps(LargeNode(program, os.path.join(folder, fill.name), options), fill,
                           fills[0], scratch, o.idle) for fill in fills],
                    names, o.idle, lines, path)
        except Wrong as e:
            say("wrong result: %s" % e)
            return 1
        finally:
            if any(line["run"] == "large" for line in lines):
                print(report(lines), flush=True)
                say("the results are in " + path)
            say("the mail stays in %s for the next run; delete it to free the space" % folder)
    return 0
