"""`tidemark status` prints the server's diagnosis, and makes only a few checks of its own."""
import re
import subprocess
from pathlib import Path

import pytest

from lib.server import ROOT, Server
from lib.waiting import wait_until
from tidemark import figures, troubles
from tidemark.cluster_state import Cluster
from tidemark.health_advice import CHECKS, Commands

pytestmark = pytest.mark.tidemark_only


def test_a_node_reports_its_min_insync_to_the_others(admin):
    node, = admin.checked("GET", "/cluster/health")["nodes"]
    assert node["metrics"]["tidemark_min_insync"] == {"": 1}


@pytest.mark.parametrize("kind", ["node", "cluster", "orchestrated", "run"])
def test_all_words_in_the_advice_are_defined(kind):
    for check, entry in CHECKS.items():
        assert entry["severity"] in ("warning", "problem") and entry["impact"] and entry["advice"]
        for case in set(entry) - {"severity", "impact"}:
            assert "{" not in Commands(kind).advice(check, 7, case)


def test_each_check_has_advice_with_one_definition():
    files = [*Path(ROOT, "server/admin/reports").glob("health_*.c"), Path(troubles.__file__)]
    code = "".join(path.read_text() for path in files)
    used = set(re.findall(r'(?:(?:health_report|report_partitions)\(\s*h,\s*|advised\()"(\w+)"',
                          code))
    assert len(used) > 30 and used | set(Cluster.CHECKS) <= {*CHECKS, "others_well"}
    assert [check for check, entry in CHECKS.items() if entry["impact"][:40] in code] == []


def test_a_container_without_a_backup_gets_a_warning():
    server = Server()
    try:
        server.env["TIDEMARKD_DATA"] = server.data
        server.start()
        problem, = [p for p in server.admin.checked("GET", "/cluster/health")["problems"]
                    if p["check"] == "backup"]
        assert problem["advice"].endswith("the hourly job that runs `tidemark backup` on node 1")
        at = "127.0.0.1:%d" % server.ports["admin"]
        shown = subprocess.run([ROOT + "/ops/status", "--admin", at],
                               capture_output=True, text=True, check=True).stderr
        assert shown.count("warning  node 1: there is no backup") == 1 and "systemctl" not in shown
    finally:
        server.remove()


def test_the_checks_for_older_nodes_agree_with_the_server(tmp_path):
    server = Server(env={"RUNTIME_DIRECTORY": str(tmp_path)})
    try:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "4",
                        "-subj", "/CN=localhost", "-out", server.path("localhost.pem"),
                        "-keyout", server.path("localhost.key")], check=True, capture_output=True)
        server.start()
        at = "127.0.0.1:%d" % server.ports["admin"]
        commands = Commands("node", "ops/node", "")

        def compared(found):  # free disk space changes between two requests
            return {(t.what, t.notice, t.do, t.soon) for t in found if "disk space" not in t.what}

        def problems():
            return server.admin.checked("GET", "/cluster/health")["problems"]

        wait_until(lambda: "expires in 3 days" in str(problems()))  # 4 during its first second
        reported = compared(map(troubles.trouble_of, problems()))
        own = compared(troubles.soon_of(1, figures.figures_of(at), commands))
        assert len(own) == 2 and own <= reported
        shown = subprocess.run([ROOT + "/ops/status", "--admin", at], capture_output=True,
                               text=True).stderr
        assert [shown.count(what) for what, *_ in own] == [1, 1], shown
    finally:
        server.remove()
