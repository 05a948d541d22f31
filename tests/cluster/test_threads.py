"""A cluster's whole life, for a build with TSan, and the proof that a report fails a test."""
import os
import shutil
import subprocess
import sys
import xml.etree.ElementTree as ET

import pytest

from lib import replicas
from lib.erasure import run_erase
from lib.server import ROOT, binary
from loads import Load

PARTITIONS = 4

# The node that has logged the report is killed, and then runs without a complaint.
REPORTING_TESTS = '''
from lib.clusters import Cluster

REPORT = """==================
WARNING: ThreadSanitizer: data race (pid=1)
    #0 racing_function
"""


def report_and_restart(cluster, ending="SUMMARY: ThreadSanitizer: data race\\n"):
    with open(cluster.dir + "/node2/log", "a") as log:
        log.write(REPORT + ending)
    cluster.kill(2)
    cluster.start(2)


def test_own(make_cluster):
    report_and_restart(make_cluster(partitions=1), ending="")


def test_without_a_fixture():
    cluster = Cluster(partitions=1)
    try:
        report_and_restart(cluster)
    finally:
        cluster.end()


def test_shared(cluster):
    report_and_restart(cluster)


def test_innocent(cluster):
    pass


def test_last():
    """The shared cluster ends after this test, and repeats its reports."""
'''


@pytest.mark.slow
def test_replication_a_failover_a_snapshot_and_a_clean_stop(make_cluster, seed):
    cluster = make_cluster(partitions=PARTITIONS)
    gone = cluster.account().owner
    with Load(cluster, PARTITIONS, seed) as load:  # It includes large bodies.
        load.await_progress()
        cluster.kill(gone)
        load.await_progress()
        admin, erased = cluster.admin(cluster.others(gone)[0]), cluster.account().name
        admin.delete(erased)
        run_erase(admin, erased)  # This truncates the logs, so the node needs a snapshot.
        cluster.start(gone)
        cluster.wait_healthy()
        load.await_progress()
    assert "snapshot installed" in cluster.log(gone)
    replicas.assert_identical(cluster)
    for n in cluster.ids():
        assert 'level=info msg="stopped"' in cluster.log(n)


@pytest.mark.slow
def test_a_report_of_tsan_fails_the_test_that_caused_it(tmp_path):
    shutil.copy(os.path.join(ROOT, "tests/cluster/conftest.py"), tmp_path)
    (tmp_path / "test_reporting.py").write_text(REPORTING_TESTS)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "--junitxml", "results.xml"], cwd=tmp_path, text=True,
        capture_output=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path),
             "TIDEMARKD": os.path.abspath(binary())})
    assert done.returncode == pytest.ExitCode.TESTS_FAILED, done.stdout + done.stderr
    faults = {case.get("name"): fault.get("message")
              for case in ET.parse(tmp_path / "results.xml").iter("testcase")
              for fault in case if fault.tag in ("error", "failure")}
    assert set(faults) == {"test_own", "test_without_a_fixture", "test_shared", "test_last"}, faults
    assert all("racing_function" in message for message in faults.values()), faults
