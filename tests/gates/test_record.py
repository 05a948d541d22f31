"""`ops/test long` records what each piece proved, and continues from that record."""
import json
import os

import pytest

from lib.waiting import wait_until

pytestmark = pytest.mark.ci

# Each piece runs the shell commands in build/STAGE.
PIECE = """#!/bin/sh
echo "$1" >>build/ran
[ ! -e "build/${1%:*}" ] || . "./build/${1%:*}"
echo "5 passed, 0 failed"
"""
STAGES = """*(Stage(name, "", *(Row(LONG, Script("./piece " + name + (part and ":" + part),
                                                 seconds=600), part=part) for part in parts))
              for name, parts in (("a", [""]), ("b", ["1/2", "2/2"]), ("c", [""])))"""
ALL = ["a", "b:1/2", "b:2/2", "c"]


@pytest.fixture
def checkout(checkout):
    checkout.write("piece", PIECE)
    checkout.table(STAGES)
    return checkout


def long(checkout, *options):
    """Returns the exit code and the pieces that ran."""
    return checkout.run("long", *options), (checkout.path / "build/ran").read_text().split()


def test_only_pieces_without_a_pass_are_continued(checkout):
    checkout.write("build/c", "echo '3 passed, 1 failed'; exit 1")
    assert long(checkout, "--only", "a,c") == (1, ["a", "c"])
    assert checkout.results()["c"] == {
        "commit": checkout.git("rev-parse", "--short=8", "HEAD"), "modified": False, "minutes": 0,
        "passed": 3, "failed": 1, "failures": ["./piece c"], "skipped": {}}
    assert long(checkout, "--table") == (1, [])
    assert "failed: ./piece c" in checkout.output

    checkout.write("build/c", "")
    fix = checkout.commit()
    assert long(checkout, "--continue") == (0, ["b:1/2", "b:2/2", "c"])
    assert checkout.output.endswith("20 passed, 0 failed\n")
    assert long(checkout, "--table", "--since", fix) == (1, [])
    assert long(checkout, "--continue", "--since", fix) == (0, ["a"])
    assert long(checkout) == (0, ALL)


def test_a_result_of_an_earlier_release_is_shown_but_proves_no_test(checkout):
    assert long(checkout) == (0, ALL)
    results = checkout.results()
    del results["a"]["passes"]
    checkout.write("tests/long/results.json", json.dumps(results))
    assert long(checkout, "--table") == (1, [])
    assert "passed nowhere: ./piece a (a)\n20 passed, 1 failed" in checkout.output
    assert long(checkout, "--continue") == (0, ["a"])


def test_an_interruption_ends_the_piece_and_keeps_earlier_results(checkout):
    pid_file = checkout.path / "build/pid"
    checkout.write("build/c", "timeout 600 sh -c 'echo $$ >build/pid; exec sleep 600'")
    process = checkout.start("long")
    wait_until(lambda: pid_file.exists() and pid_file.read_text())
    process.terminate()
    assert "interrupted" in process.communicate()[0] and process.returncode == 1
    wait_until(lambda: not os.path.exists("/proc/%d/cwd" % int(pid_file.read_text())))
    checkout.write("build/c", "")
    assert long(checkout, "--continue") == (0, ["c"])


def test_further_signals_do_not_keep_the_piece_running(checkout):
    """`timeout` signals both its command and the process group."""
    pid_file = checkout.path / "build/pid"
    checkout.write("build/a", "echo $$ >build/pid; exec sleep 600")
    process = checkout.start("long")
    wait_until(lambda: pid_file.exists() and pid_file.read_text())
    wait_until(lambda: process.terminate() or process.poll() is not None, step=0.001)
    assert "interrupted" in process.communicate()[0]
    wait_until(lambda: not os.path.exists("/proc/%d/cwd" % int(pid_file.read_text())))


@pytest.mark.parametrize("edit, counts", [("echo >>piece", False), ("touch new.c", False),
                                          ("touch README.md", True)])
def test_a_pass_counts_only_for_the_files_of_its_commit(checkout, edit, counts):
    checkout.write("build/a", edit)
    assert long(checkout, "--only", "a") == (0, ["a"])
    assert long(checkout, "--only", "a", "--table")[0] == (0 if counts else 1)


def test_a_pass_on_a_discarded_commit_does_not_count(checkout):
    checkout.commit()
    assert long(checkout, "--only", "b") == (0, ["b:1/2", "b:2/2"])
    checkout.git("reset", "HEAD~")
    assert long(checkout, "--only", "b", "--table") == (1, [])


def test_mistakes_stop_the_run_before_the_first_piece(checkout):
    assert long(checkout, "--only", "a,d") == (1, []) and "'d'" in checkout.output
    assert long(checkout, "--since", "nothing") == (1, []) and "'nothing'" in checkout.output
    checkout.write("tests/long/results.json", "{\n<<<<<<< HEAD\n")
    assert long(checkout) == (1, []) and "line 2 column 1" in checkout.output
    checkout.write("tests/long/results.json", '{"a": {}, "a": {}}')
    assert long(checkout) == (1, []) and "'a' occurs twice" in checkout.output


@pytest.mark.parametrize("edit", [{"failed": "0"}, {"skipped": None}, {"passed": 0},
                                  {"failures": ["test_x"]}, {"commit": "HEAD"}, {"passes": "a"}])
def test_a_result_that_no_run_wrote_is_refused(checkout, edit):
    long(checkout, "--only", "a")
    checkout.write("tests/long/results.json", json.dumps({"a": checkout.results()["a"] | edit}))
    assert long(checkout, "--only", "a", "--table") == (1, [])
    assert checkout.output.startswith("ops/test: tests/long/results.json: ")
