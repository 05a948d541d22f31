"""Runs `status` against an admin port with prepared answers."""
import os
import subprocess

from lib.clusters import ROOT

MODULES = os.path.join(ROOT, "ops", "python")
SHOW = """import json, sys
from tidemark import messages, options, status
messages.run(lambda: status.main(options.Display(quiet="--json" in sys.argv),
                                 status.Source(lambda: json.loads(sys.argv[1]), of=sys.argv[2])))"""


def partition(number, leader, followers, state):
    """As node 1 tells it."""
    return {"id": number, "version": 1, "leader": leader, "followers": followers, "state": state,
            "role": "leader" if leader == 1 else "follower"}


def show(admin, *options, **env):
    """As ops/node calls it."""
    processes = '{"nodes":[],"etcd":[{"id":"one","client":"https://10.0.0.1:7147"}]}'
    return subprocess.run(
        ["python3", "-c", SHOW, processes, admin, *options],
        env={**os.environ, "ME": "ops/node", **env, "PYTHONPATH": MODULES}, text=True,
        capture_output=True, timeout=60)
