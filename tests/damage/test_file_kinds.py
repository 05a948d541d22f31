"""The table has a row for every kind of file, and its logs are truncated."""
import fnmatch
import json
import os
import re

import pytest

from damage_sites import run_tool
from file_kinds import ROWS, has_row
from lib.server import ROOT


def documented_names():
    with open(os.path.join(ROOT, "storage", "README.md")) as f:
        section = f.read().partition("\n## The data directory\n")[2].partition("\n#")[0]
    cells = re.findall(r"^\| (`.*?) \|", section, re.M)
    return {name.rstrip("/") for cell in cells for name in re.findall("`(.*?)`", cell)}


def test_the_rows_and_the_manual_list_the_same_files():
    patterns = {p.partition("/")[0] for row in ROWS for p in row.patterns} - {"."}
    names = {name.partition("/")[0] for name in documented_names()}
    assert not [name for name in names if not any(fnmatch.fnmatch(name, p) for p in patterns)]
    assert not [p for p in patterns if not fnmatch.filter(names, p)]


@pytest.mark.ci
def test_each_file_of_a_real_node_has_a_row(one_node, three_nodes):
    seen = one_node.files_seen | three_nodes.files_seen
    assert {"state/CURRENT", "words/CURRENT", "boots"} <= seen
    assert not [path for path in sorted(seen) if not has_row(path)]
    assert not has_row("state/UNKNOWN") and not has_row("unknown")


@pytest.mark.ci
def test_the_logs_cannot_replace_the_state(one_node, three_nodes):
    for site in one_node, three_nodes:
        site.reset("stopped")
        report = json.loads(run_tool("check", "--data", site.data).stdout)
        assert report["consistent"] and report["log_entries"] < len(site.accounts) * 3, report
