"""check.py: ops/check: runs the server's checker on a data directory."""
from __future__ import annotations

import json
import os
import re
import subprocess
import sys

from tidemark import programs
from tidemark.cli.parser import Given
from tidemark.messages import Trouble
from tidemark.output import print_result


def main(given: Given) -> int:
    if not os.path.isdir(given.data):
        raise Trouble("there is no directory %s" % given.data)
    data = os.path.abspath(given.data)
    if os.path.isdir(os.path.join(data, "mail")):
        data = os.path.join(data, "mail")
    program = programs.unbuilt_tidemarkd()
    if not os.access(program, os.X_OK):
        program = programs.tidemarkd()
    done = subprocess.run([program, "--check-store", data, "--digests"], stdout=subprocess.PIPE)
    *lines, totals = done.stdout.rstrip(b"\n").split(b"\n")
    if not re.match(rb"[0-9]+ findings", totals):  # "0 findings: 2 accounts, 3 mailboxes, .."
        raise Trouble("cannot read %s; check that it is a data directory and that its node is "
                      "stopped. If a file is missing or damaged, put it back or restore a backup; "
                      "a cluster node repairs itself when it starts" % data)
    partitions = []
    for line in lines:
        if line.startswith(b"digest "):
            _, partition, seq, version, digest = line.decode().split()
            partitions.append({"partition": int(partition), "seq": int(seq),
                               "version": int(version), "digest": digest})
        else:
            sys.stderr.buffer.write(line + b"\n")
    sys.stderr.buffer.flush()
    numbers = {name.replace(" ", "_"): int(count)
               for count, name in re.findall(r"(\d+) ([a-z ]+)", totals.decode())}
    is_consistent = numbers["findings"] == 0
    print_result(json.dumps({"consistent": is_consistent, **numbers, "partitions": partitions}),
                 "The data is %s (%s)." % ("consistent" if is_consistent else "NOT consistent",
                                           totals.decode()))
    return 0 if is_consistent else 1
