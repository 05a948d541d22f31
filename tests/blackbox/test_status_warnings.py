"""`tidemark status` prints the server's diagnosis, and makes only a few checks of its own."""
import ast
import re
import subprocess
from pathlib import Path

import pytest

from lib.server import ROOT, Server
from lib.waiting import wait_until
from tidemark import cluster_state, figures, probes, troubles
from tidemark.cluster_state import Cluster
from tidemark.health_advice import CHECKS, TABLE, Commands

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

PYTHON_FILES = sorted(Path(troubles.__file__).parent.rglob("*.py"))
C_FILES = sorted(Path(ROOT, "server/admin/reports").glob("health_*.c"))
PHRASE_WORDS = 8  # Shorter phrases, such as references to the manual, recur by chance.
INSTRUCTION = re.compile(r"`|(^|[:;,.] |\b(or|then) )(add|check|fix|join|open|remove|replace|"
                         r"restart|restore|run|see|set|start|try|wait) ", re.I)


def strings_in(tree: ast.AST) -> list[str]:
    """Returns the string literals, except for docstrings."""
    docstrings = {node.value for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    return [node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)
            and isinstance(node.value, str) and node not in docstrings]


def strings_of(path: Path) -> list[str]:
    """Returns the string literals of a Python or C file. Adjacent ones count as one."""
    if path.suffix == ".py":
        return strings_in(ast.parse(path.read_text()))
    code = re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)
    return re.findall(r'"((?:\\.|[^"\\\n])*)"', re.sub(r'"\s+"', "", code))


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
    code = "".join(path.read_text() for path in C_FILES + PYTHON_FILES)
    used = set(re.findall(r'(?:(?:health_report|report_partitions)\(\s*h,\s*|advised\()"(\w+)"',
                          code))
    assert len(used) > 30 and used | set(Cluster.CHECKS) <= {*CHECKS, "others_well"}
    texts = [entry["impact"] for entry in CHECKS.values()]
    texts += [line for entry in CHECKS.values() for case in set(entry) - {"severity", "impact"}
              for line in entry[case]]
    texts += [text for kinds in TABLE["words"].values() for text in kinds.values()]
    phrases = {" ".join(words[at:at + PHRASE_WORDS]) for words in map(str.split, texts)
               for at in range(len(words) - PHRASE_WORDS + 1)}
    for path in C_FILES + PYTHON_FILES:
        strings = "\n".join(strings_of(path))
        assert [phrase for phrase in phrases if phrase in strings] == [], path


def test_the_checks_only_state_what_is_wrong() -> None:
    """Finds advice that is worded differently from the table. These methods of Cluster are exempt,
    because they explain why a command refuses."""
    refusals = ("left", "undo_drain")
    state = ast.parse(Path(cluster_state.__file__).read_text())
    strings = [text for node in ast.walk(state) if isinstance(node, ast.FunctionDef)
               and node.name not in refusals for text in strings_in(node)]
    for path in *C_FILES, Path(probes.__file__), Path(troubles.__file__):
        strings += strings_of(path)
    assert [text for text in strings if INSTRUCTION.search(text)] == []


def test_only_the_table_and_the_server_supply_impact_and_advice() -> None:
    """A Trouble with one argument is the exception of messages.py."""
    makers = {function.name for path in PYTHON_FILES
              for function in ast.walk(ast.parse(path.read_text()))
              if isinstance(function, ast.FunctionDef) for call in ast.walk(function)
              if isinstance(call, ast.Call) and ast.unparse(call.func).endswith("Trouble")
              and len(call.args) + len(call.keywords) > 2}
    assert makers == {"advised", "trouble_of"}


def test_a_path_in_the_advice_stays_unchanged() -> None:
    path = "'/{me}/{log}/`tidemark x'"
    assert Commands().advice("abandoned_backups", subdirectory=path).endswith("--forget " + path)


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
        metrics = figures.figures_of(at)
        own = compared([*troubles.soon_of(1, metrics, commands),
                        *troubles.backups_of({}, {1: metrics}, commands)])
        assert len(own) == 2 and own <= reported
        shown = subprocess.run([ROOT + "/ops/status", "--admin", at], capture_output=True,
                               text=True).stderr
        assert [shown.count(what) for what, *_ in own] == [1, 1], shown
    finally:
        server.remove()
