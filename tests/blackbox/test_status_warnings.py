"""`tidemark status` prints the server's diagnosis, and makes only a few checks of its own."""
import subprocess

import pytest

from lib.server import ROOT, Server
from lib.waiting import wait_until
from tidemark import figures, troubles

pytestmark = pytest.mark.tidemark_only


def test_a_node_reports_its_min_insync_to_the_others(admin):
    node, = admin.checked("GET", "/cluster/health")["nodes"]
    assert node["metrics"]["tidemark_min_insync"] == {"": 1}


def test_all_advice_can_name_its_node():
    commands = troubles.commands_of("node", "ops/node", "")
    for _, advice in troubles.ADVICE.values():
        assert "{id}" not in troubles.told(advice, commands, 7)


def test_the_checks_for_older_nodes_agree_with_the_server(tmp_path):
    server = Server(env={"RUNTIME_DIRECTORY": str(tmp_path)})
    try:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "4",
                        "-subj", "/CN=localhost", "-out", server.path("localhost.pem"),
                        "-keyout", server.path("localhost.key")], check=True, capture_output=True)
        server.start()
        at = "127.0.0.1:%d" % server.ports["admin"]
        commands = troubles.commands_of("node", "ops/node", "")

        def compared(found):  # free disk space changes between two requests
            return {(t.what, t.notice, t.soon) for t in found if "disk space" not in t.what}

        def problems():
            return server.admin.checked("GET", "/cluster/health")["problems"]

        wait_until(lambda: "expires in 3 days" in str(problems()))  # 4 during its first second
        reported = compared(map(troubles.trouble_of, problems()))
        own = compared(troubles.soon_of(1, figures.figures_of(at), commands))
        assert len(own) == 2 and own <= reported
        shown = subprocess.run([ROOT + "/ops/status", "--admin", at], capture_output=True,
                               text=True).stderr
        assert [shown.count(what) for what, _, _ in own] == [1, 1], shown
    finally:
        server.remove()
