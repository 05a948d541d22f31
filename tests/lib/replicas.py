"""Compares the replicas of a stopped cluster by the digests that ops/check prints."""
import collections
import json
import os
import subprocess

from lib.server import ROOT, binary


def check(data):
    """Runs ops/check, and returns its JSON with its findings under "text"."""
    done = subprocess.run([os.path.join(ROOT, "ops", "check"), "--data", data], text=True,
                          capture_output=True, env=dict(os.environ, TIDEMARKD=binary()))
    assert "ThreadSanitizer" not in done.stderr, done.stderr
    report = json.loads(done.stdout or '{"consistent": false, "partitions": []}')
    return {**report, "text": done.stderr}


def compare(reports):
    """Takes the results of check() by node. Returns the number of partitions of which two replicas
    could be compared, and a description of each difference."""
    digests = collections.defaultdict(dict)
    for node, report in reports.items():
        for p in report["partitions"]:
            digests[p["partition"], p["seq"], p["version"]][node] = p["digest"]
    compared = {position[0] for position, found in digests.items() if len(found) > 1}
    return len(compared), ["partition %d at entry %d, version %d: %s" % (*position, found)
                           for position, found in digests.items() if len(set(found.values())) > 1]


def assert_identical(cluster):
    """Stops the cluster, and checks each node's data and that replicas have the same rows."""
    cluster.close_clients()
    cluster.ops("down")
    reports = {node: check(cluster.data(node)) for node in cluster.ids()}
    assert all(report["consistent"] for report in reports.values()), reports
    compared, differences = compare(reports)
    assert not differences, differences
    assert compared > 0, "no two replicas stopped at the same position: %s" % reports
    return reports
