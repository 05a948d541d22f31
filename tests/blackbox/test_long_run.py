"""`ops/test long` records what each piece proved, and continues from that record."""
import json
import os
import shutil
import subprocess
import sys

import pytest

from lib.server import ROOT
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

# It stands in for ops/test. Each piece runs the shell commands in build/STAGE.
STAGES = """#!/bin/sh
[ "$1" != --pieces ] || exec printf '%s 30\\n' a b:1/2 b:2/2 c
echo "$3" >>build/ran
[ ! -e "build/${3%:*}" ] || . "./build/${3%:*}"
echo "5 passed, 0 failed"
"""
ALL = ["a", "b:1/2", "b:2/2", "c"]


class Checkout:
    def __init__(self, path):
        self.path = path
        for folder in ("ops", "build", "tests/long"):
            (path / folder).mkdir(parents=True)
        (path / "ops/test").write_text(STAGES)
        (path / "ops/test").chmod(0o755)
        (path / ".gitignore").write_text("/build/\n")
        self.git("init")
        self.commit()

    def git(self, *arguments):
        return subprocess.check_output(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments],
            cwd=self.path, text=True, stderr=subprocess.DEVNULL).strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "next")
        return self.git("rev-parse", "--short=8", "HEAD")

    def stage(self, name, commands):
        (self.path / "build" / name).write_text(commands + "\n")

    def start(self, *options):
        (self.path / "build/ran").write_text("")
        return subprocess.Popen([os.path.join(ROOT, "tests/long/run"), *options], cwd=self.path,
                                text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, *options):
        """Returns the exit code and the pieces that ran."""
        process = self.start(*options)
        self.output = process.communicate()[0]
        return process.returncode, (self.path / "build/ran").read_text().split()

    def results(self):
        return json.loads((self.path / "tests/long/results.json").read_text())


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_only_pieces_without_a_pass_are_continued(checkout):
    checkout.stage("c", """printf 'failed: test_x\\nskipped: no root\\nskipped: no root\\n' \\
        >>"$TEST_OUT/notes"; echo '3 passed, 1 failed'; exit 1""")
    assert checkout.run("--only", "a,c") == (1, ["a", "c"])
    assert checkout.results()["c"] == {
        "commit": checkout.git("rev-parse", "--short=8", "HEAD"), "modified": False, "minutes": 0,
        "passed": 3, "failed": 1, "failures": ["test_x"], "skipped": {"no root": 2}}
    assert checkout.run("--table") == (1, [])
    assert "2 skipped: no root" in checkout.output and "failed: test_x" in checkout.output
    assert checkout.output.endswith("8 passed, 3 failed\n")

    checkout.stage("c", "")
    fix = checkout.commit()
    assert checkout.run("--continue") == (0, ["b:1/2", "b:2/2", "c"])
    assert checkout.output.endswith("20 passed, 0 failed\n")
    assert checkout.run("--table", "--since", fix) == (1, [])
    assert checkout.run("--continue", "--since", fix) == (0, ["a"])
    assert checkout.run() == (0, ALL)


def test_an_interruption_ends_the_piece_and_keeps_earlier_results(checkout):
    pid_file = checkout.path / "build/pid"
    checkout.stage("c", "timeout 600 sh -c 'echo $$ >build/pid; exec sleep 600'")
    process = checkout.start()
    wait_until(lambda: pid_file.exists() and pid_file.read_text())
    process.terminate()
    assert "interrupted" in process.communicate()[0] and process.returncode == 1
    wait_until(lambda: not os.path.exists("/proc/%d/cwd" % int(pid_file.read_text())))
    checkout.stage("c", "")
    assert checkout.run("--continue") == (0, ["c"])


@pytest.mark.parametrize("commands", ["exit 0", "echo '5 passed, 0 failed'; kill -9 $$",
                                      "echo '0 passed, 0 failed'; exit 0"])
def test_a_piece_that_proves_nothing_fails(checkout, commands):
    checkout.stage("a", commands)
    assert checkout.run("--only", "a") == (1, ["a"])
    assert checkout.results()["a"]["failed"] == 1


@pytest.mark.parametrize("edit, counts", [("echo >>ops/test", False), ("touch new.c", False),
                                          ("touch README.md", True)])
def test_a_pass_counts_only_for_the_files_of_its_commit(checkout, edit, counts):
    checkout.stage("a", edit)
    assert checkout.run("--only", "a") == (0, ["a"])
    assert checkout.run("--only", "a", "--table")[0] == (0 if counts else 1)


def test_a_pass_on_a_discarded_commit_does_not_count(checkout):
    checkout.commit()
    assert checkout.run("--only", "b") == (0, ["b:1/2", "b:2/2"])
    checkout.git("reset", "HEAD~")
    assert checkout.run("--only", "b", "--table") == (1, [])


def test_mistakes_stop_the_run_before_the_first_piece(checkout):
    assert checkout.run("--only", "a,d") == (1, []) and "'d'" in checkout.output
    assert checkout.run("--since", "nothing") == (1, []) and "'nothing'" in checkout.output
    (checkout.path / "tests/long/results.json").write_text("{\n<<<<<<< HEAD\n")
    assert checkout.run() == (1, []) and "line 2 column 1" in checkout.output


@pytest.mark.parametrize("edit", [{"failed": "0"}, {"skipped": None}, {"passed": 0},
                                  {"failures": ["test_x"]}, {"commit": "HEAD"}])
def test_a_result_that_no_run_wrote_is_refused(checkout, edit):
    checkout.run("--only", "a")
    (checkout.path / "tests/long/results.json").write_text(
        json.dumps({"a": checkout.results()["a"] | edit}))
    assert checkout.run("--only", "a", "--table") == (1, [])
    assert checkout.output.startswith("ops/test: tests/long/results.json: ")


def test_the_parts_of_a_stage_hold_each_test_once(tmp_path):
    (tmp_path / "test_many.py").write_text(
        "import pytest\n@pytest.mark.parametrize('n', range(40))\ndef test(n): pytest.skip('why')")
    shutil.copy(os.path.join(ROOT, "tests/conftest.py"), tmp_path)

    def run(part):
        out = subprocess.check_output(
            [sys.executable, "-m", "pytest", "-v", "--part", part, "--junitxml", "r.xml"],
            cwd=tmp_path, text=True, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})
        subprocess.run([sys.executable, os.path.join(ROOT, "ops/results.py"), "r.xml", "notes"],
                       cwd=tmp_path, check=True)
        return [line.split()[0] for line in out.splitlines() if "::" in line]
    first, second = run("1/2"), run("2/2")
    assert first and second and len(first + second) == len(set(first + second)) == 40
    assert (tmp_path / "notes").read_text() == "skipped: why\n" * 40


@pytest.mark.parametrize("result,reason", [
    ('<failure message="assert 1 == 2"/>', "assert 1 == 2"),
    ('<failure message=""/><system-out>a\nt.c:7:F:t:one:0: wrong\nb</system-out>',
     "t.c:7:F:t:one:0: wrong"),
    ('<failure message=""/><system-out>cannot\nstart</system-out>', "cannot start"),
    ('<failure message=""/>', "it printed nothing")])
def test_the_notes_say_why_a_test_failed(tmp_path, result, reason):
    results, notes = tmp_path / "results.xml", tmp_path / "notes"
    results.write_text('<all><testcase classname="a" name="b">%s</testcase></all>' % result)
    counts = subprocess.check_output(
        [sys.executable, os.path.join(ROOT, "ops/results.py"), results, notes], text=True)
    assert (counts, notes.read_text()) == ("0 1 0\n", "failed: a::b\nbecause: %s\n" % reason)


def test_an_interrupted_run_fails(tmp_path):
    (tmp_path / "test_two.py").write_text(
        "def test_first(): pass\ndef test_second(): raise KeyboardInterrupt")
    done = subprocess.run([sys.executable, "-m", "pytest", "--junitxml", "r.xml"], cwd=tmp_path)
    counts = subprocess.check_output([sys.executable, os.path.join(ROOT, "ops/results.py"), "r.xml",
                                      "notes", str(done.returncode)], cwd=tmp_path, text=True)
    assert counts.split()[1] == "1"
    assert (tmp_path / "notes").read_text() == "failed: pytest was interrupted\n"
