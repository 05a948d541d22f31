"""Each kind of test set passes with a proof, and fails without one."""
import os
import subprocess
import sys

import pytest

from lib.server import ROOT
from runner import junit, table

pytestmark = pytest.mark.ci
PASSES = "def test_good(): pass\n"


@pytest.mark.parametrize("text, complaint", [
    (PASSES + "def test_bad(): assert 1 == 2", "FAILED tests/a/test_a.py::test_bad: assert 1 == 2"),
    (PASSES + "def test_stop(): raise KeyboardInterrupt", "exit code 2"),
    (PASSES + "def test_end(): import os; os._exit(0)", "it has no results"),
    ("import nothing", "FAILED tests.a.test_a: collection failure"),
    ("", "exit code 5"),
    ("import pytest\ndef test_a(): pytest.skip('why')", "no test passed, and 1 were skipped")])
def test_pytest(checkout, text, complaint):
    checkout.write("tests/a/test_a.py", PASSES)
    checkout.table('stage("a", Pytest("tests/a"))')
    assert checkout.run() == 0 and checkout.output.endswith("1 passed, 0 failed\n")
    checkout.write("tests/a/test_a.py", text)
    assert checkout.fails(complaint)
    assert (checkout.path / "build/test/notes").read_text().startswith("failed: ")


def test_pytest_that_is_cut_off(checkout):
    checkout.write("tests/a/test_a.py", PASSES + "def test_long(): import signal; signal.pause()")
    checkout.table('stage("a", Pytest("tests/a", seconds=2))')
    assert checkout.run() == 1


def test_a_mode_omits_its_marks(checkout):
    checkout.write("tests/a/test_a.py", "import pytest\n" + PASSES + "".join(
        "@pytest.mark.%s\ndef test_%s(): pass\n" % (mark, mark) for mark in ("ci", "slow")))
    checkout.table('stage("a", Pytest("tests/a"))')
    for count, mode in enumerate(([], ["ci"], ["long"]), 1):
        assert checkout.run(*mode) == 0
        assert checkout.output.endswith("%d passed, 0 failed\n" % count)


@pytest.mark.parametrize("commands, complaint", [
    ("echo '3 passed, 0 failed'", None),
    ("echo 'failed: seed 7'; echo '3 passed, 1 failed'", "seed 7"),
    ("echo '0 passed, 0 failed'", "0 passed"),
    ("echo '3 passed, 0 failed'; kill -9 $$", "exit code -9"),
    ("echo '3 passed, 0 failed'; exec tail -f /dev/null", "cut off"),
    (":", "exit code 0")])
def test_a_script(checkout, commands, complaint):
    checkout.write("run", "#!/bin/sh\n" + commands)
    checkout.table('stage("a", Script("./run", seconds=%d))' % (1 if "tail" in commands else 600))
    assert checkout.fails(complaint) if complaint else checkout.run() == 0


@pytest.mark.parametrize("second, complaint", [
    ("#!/bin/sh\n", None), ("#!/bin/sh\nexit 77", None), ("#!/bin/sh\necho no; exit 1", "1: no"),
    ("not executable", "FAILED lint second")])
def test_lint(checkout, second, complaint):
    checkout.write("tests/lint/first", "#!/bin/sh\n")
    checkout.write("tests/lint/second", second)
    checkout.table('stage("a", Lint())')
    assert checkout.fails(complaint) if complaint else checkout.run() == 0


def test_steps_and_preparations(checkout):
    checkout.table('stage("a", Steps({"one": "true", "two": "test -e two"}), needs=("ls need",))')
    assert checkout.fails("FAILED ls need") and checkout.output.endswith("0 passed, 1 failed\n")
    checkout.write("need", "")
    assert checkout.fails("FAILED two") and checkout.output.endswith("1 passed, 1 failed\n")
    checkout.write("two", "")
    assert checkout.run() == 0


def test_a_failure_in_one_lane_fails_the_run(checkout):
    checkout.table('stage("a", Steps({"a": "true"})), stage("b", Steps({"b": "false"}))',
                   'MODES["ci"] = Mode("ci", "debug", lanes=((0, "a"), (5, "b")))')
    assert checkout.fails("1 passed, 1 failed", "ci")


def test_a_stage_without_a_row_is_refused(checkout):
    checkout.table('stage("a", Steps({"a": "true"})), stage("b", Steps({"b": "true"}), LONG)')
    assert checkout.fails("ops/test has no stage 'b'", "--only", "a,b")


PROGRAMS = """add_executable(test_a tests/unit/test_a.c storage/mail/mail.c)
add_test(NAME test_a COMMAND test_a)
target_compile_options(test_a PRIVATE --coverage)
target_link_options(test_a PRIVATE --coverage)
"""
CHECKED = 'puts("100%: Checks: 7, Failures: 0, Errors: 0")'
MAIL = "int pick(int x)\n{\n\tif (x)\n\t\treturn 1;\n\treturn 0;\n}\n"


def unit(checkout, statements):
    checkout.write("tests/unit/test_a.c",
                   "#include <stdio.h>\nint pick(int);\nint main(void) { %s; }\n" % statements)


def test_units_and_builds(checkout):
    checkout.project(PROGRAMS)
    checkout.write("storage/mail/mail.c", MAIL)
    checkout.table('stage("a", Units()), stage("b", Compiles())')
    unit(checkout, CHECKED)
    assert checkout.run("--only", "a,b") == 0 and checkout.output.endswith("8 passed, 0 failed\n")
    for statements, complaint in (
            ("return 1", "FAILED test_a"),
            ('puts("50%: Checks: 4, Failures: 1, Errors: 1")', "2 passed, 2 failed"),
            ('puts("100%: Checks: 0, Failures: 0, Errors: 0")', "it ran no check"),
            ("return 0", "it ran no check"),
            ("no C", "FAILED build debug")):
        unit(checkout, statements)
        assert checkout.fails(complaint, "--only", "a")
    assert checkout.fails("FAILED build debug", "--only", "b")

    unit(checkout, CHECKED)
    checkout.write("tests/unit/test_b.c", "")
    assert checkout.fails("FAILED test_b: CTest did not run it", "--only", "a")
    with open(checkout.path / "CMakeLists.txt", "a") as f:
        f.write("add_test(NAME test_b COMMAND not-built)\n")
    assert checkout.fails("FAILED test_b", "--only", "a")


def test_a_unit_test_that_is_skipped_inside_its_program(checkout):
    checkout.project(PROGRAMS)
    checkout.write("storage/mail/mail.c", MAIL)
    checkout.table('stage("a", Units())')
    unit(checkout, 'puts("skipped: as_root: needs root"); ' + CHECKED)
    assert checkout.fails("passed nowhere: test_a: as_root", "long")


def test_coverage(checkout):
    checkout.project(PROGRAMS)
    checkout.write("storage/mail/mail.c", MAIL)
    checkout.table('stage("a", Coverage((Units(),), 90, ("storage/mail",))), '
                   'stage("b", Coverage((Units(),), 90, ("storage/mial",)))')
    unit(checkout, "pick(0); pick(1); " + CHECKED)
    assert checkout.run("--only", "a") == 0
    assert checkout.fails("storage/mial: the build has no lines", "--only", "b")
    unit(checkout, "pick(0); " + CHECKED)
    assert checkout.fails("storage/mail: 75.0 % of lines covered", "--only", "a")
    unit(checkout, "pick(0); return pick(1)")
    assert checkout.fails("FAILED test_a", "--only", "a")


@pytest.mark.parametrize("options", [[], ["--require", "90", "storage/mail"]])
def test_coverage_without_counts(tmp_path, options):
    done = subprocess.run([sys.executable, os.path.join(ROOT, "ops/coverage.py"), tmp_path,
                           *options], capture_output=True, text=True)
    assert done.returncode == 1 and "has no counts" in done.stderr


def fuzzer(checkout, inputs, code=0):
    """Each run tries so many inputs, after the 50 of its corpus."""
    checkout.write("tests/fuzz/fuzz_a.c", "")
    checkout.write("build/debug/fuzz_a", "#!/bin/sh\nprintf '#50\\tINITED cov: 1\\n"
                   "stat::number_of_executed_units: %d\\n'; exit %d" % (50 + inputs, code))


def test_fuzzers(checkout):
    checkout.table('stage("a", Fuzzers(1, 1000, {})), '
                   'stage("b", Fuzzers(1, 1000, {"fuzz_a": (400, "It is slow.")}))')
    fuzzer(checkout, 499)
    assert checkout.fails("fuzz_a: it tried 998 inputs instead of 1000")
    assert checkout.run("--only", "b") == 0
    fuzzer(checkout, 5000, code=1)
    assert checkout.fails("fuzz_a: exit code 1")
    checkout.write("build/debug/fuzz_a", "#!/bin/sh\n")
    assert checkout.fails("fuzz_a: it tried 0 inputs")
    fuzzer(checkout, 500)
    assert checkout.run("long", "--only", "a") == 0
    assert checkout.results()["a"]["inputs"] == {"fuzz_a": 1000}
    assert "fuzz_a tried 1000 inputs" in checkout.output


def test_the_budgets_of_the_pages(tmp_path):
    """It runs the real check on a copy of the checkout's index, with two longer pages."""
    subprocess.run(["git", "checkout-index", "-a", "--prefix", "%s/" % tmp_path], cwd=ROOT,
                   check=True)
    for page, words in (("docs/install.md", 47_000), ("tests/README.md", 28_000)):
        with open(tmp_path / page, "a") as f:
            f.write("word " * words)
    subprocess.run("git init -q && git add -A", shell=True, cwd=tmp_path, check=True)
    done = subprocess.run(["tests/lint/pages"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 1
    assert "limit is 47000" in done.stderr and "limit is 28000" in done.stderr


@pytest.mark.parametrize("result,reason", [
    ('<failure message="assert 1 == 2"/>', "assert 1 == 2"),
    ('<failure message=""/><system-out>a\nt.c:7:F:t:one:0: wrong\nb</system-out>',
     "t.c:7:F:t:one:0: wrong"),
    ('<failure message=""/><system-out>cannot\nstart</system-out>', "cannot start"),
    ('<failure message="too late">wait()\na/test_b.py:7: \n_ _\nlib/c.py:9: Error</failure>',
     "too late (test_b.py:7, c.py:9)"),
    ('<failure message=""/>', "it printed nothing")])
def test_a_failure_has_its_reason(tmp_path, result, reason):
    (tmp_path / "r.xml").write_text(
        '<all><testcase classname="a.test_b.C" name="d[1.2]">%s</testcase></all>' % result)
    assert junit.read(tmp_path / "r.xml").failures == {"a/test_b.py::C::d[1.2]": reason}


@pytest.mark.parametrize("result, total", [("3 passed, 0 failed", "6 passed, 0 failed"),
                                           ("3 passed, 1 failed", "6 passed, 2 failed"),
                                           ("0 passed, 0 failed", "0 passed, 2 failed"),
                                           ("", "0 passed, 2 failed")])
def test_the_script_of_ci(checkout, result, total):
    with open(os.path.join(ROOT, ".ci/run")) as f:
        checkout.write(".ci/run", f.read())
    checkout.write("ops/test", "#!/bin/sh\necho '%s'" % result)
    done = subprocess.run([checkout.path / ".ci/run"], env={"PATH": os.environ["PATH"]},
                          stdout=subprocess.PIPE, text=True)
    assert (done.stdout, done.returncode == 0) == (total + "\n", total.endswith(" 0 failed"))


@pytest.mark.parametrize("arguments, has_mistakes", [("plain 50", False), ("50", True)])
def test_only_a_plain_simulation_omits_the_mistakes(tmp_path, arguments, has_mistakes):
    for program in table.sim().programs:
        (tmp_path / program).symlink_to("/bin/echo")
    commands = subprocess.check_output([os.path.join(ROOT, "tests/sim/run"), *arguments.split()],
                                       env={"PATH": os.environ["PATH"], "SIM_BUILD": str(tmp_path)},
                                       text=True)
    assert "--slow --seeds" in commands and ("--mistake" in commands) == has_mistakes
