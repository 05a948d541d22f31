"""A test that no row selects fails CI, and one that has passed nowhere fails the long run."""
import pytest

pytestmark = pytest.mark.ci

TESTS = """import os, pytest
def test_plain(): pass
@pytest.mark.ci
def test_costly(): pass
@pytest.mark.slow
def test_memory(): os.environ.get("PLAIN") or pytest.skip("a sanitizer")
"""
A = 'stage("a", Pytest("tests/a"))'
B = 'stage("b", Pytest("tests/a"), LONG, env={"PLAIN": "1"})'
WHOLE = 'stage("a", Pytest("tests/a"), env={"PLAIN": "1"})'
MEMORY = "tests/a/test_a.py::test_memory"


@pytest.fixture
def checkout(checkout):
    checkout.write("tests/a/test_a.py", TESTS)
    return checkout


def test_a_test_that_is_skipped_everywhere(checkout):
    checkout.table(A)
    assert checkout.fails("passed nowhere: %s (a)\n2 passed, 1 failed" % MEMORY, "long")
    assert checkout.fails(MEMORY, "long", "--table")
    checkout.table(A, 'EXCEPTIONS = {"*::test_memory": "It needs more memory than we have."}')
    assert checkout.run("long", "--table") == 0


def test_a_pass_in_another_piece_counts_while_that_piece_is_valid(checkout):
    checkout.table(A + ", " + B)
    assert checkout.run("long", "--only", "a") == 0
    assert checkout.run("long", "--continue") == 0
    later = checkout.commit()
    assert checkout.run("long", "--only", "a") == 0
    assert checkout.fails(MEMORY + " (a, b)", "long", "--table", "--since", later)


def test_a_test_that_is_newer_than_the_results(checkout):
    checkout.table(WHOLE)
    assert checkout.run("long") == 0
    checkout.write("tests/a/test_a.py", TESTS + "def test_new(): pass")
    checkout.write("tests/c/test_c.py", "def test_other(): pass")
    assert checkout.fails("::test_new (a)", "long", "--table")
    assert "tests/c/test_c.py: no row" in checkout.output
    assert checkout.fails("4 passed, 1 failed", "long", "--continue")
    checkout.write("tests/c/test_c.py", "import nothing")
    assert checkout.fails("cannot list the tests in tests/c", "long", "--table")


INNER = """import os
from runner.tally import Tally
def test_system():
    os.makedirs(os.environ["TEST_INNER"])
    Tally(1, passes=["%s"], skips={"%s": "no mkfs"}).write(os.environ["TEST_INNER"] + "/new.json")
"""


def test_a_test_that_is_skipped_inside_another_system(checkout):
    checkout.write("tests/c/test_c.py", INNER % ("x", MEMORY))
    checkout.write("tests/d/test_d.py", INNER % (MEMORY, "x"))
    checkout.table(WHOLE + ', stage("c", Pytest("tests/c")), stage("d", Pytest("tests/d"))')
    assert checkout.fails("passed nowhere: inside new: " + MEMORY, "long", "--only", "a,c")
    assert "1 skipped: no mkfs" in checkout.output
    assert checkout.run("long", "--continue") == 0


def test_the_shares_of_a_row_have_each_test_once(checkout):
    checkout.write("tests/a/test_a.py", "import pytest\n"
                   "@pytest.mark.parametrize('n', [*range(40), 'a::b.c', 'ä<\\n'])\n"
                   "def test(n): pass\nclass TestClass:\n def test(self): pass")
    checkout.table('stage("a", Pytest("tests/a"), shares=2)')
    assert checkout.run("long") == 0 and checkout.output.endswith("43 passed, 0 failed\n")


@pytest.mark.parametrize("name, text, complaint", [
    ("tests/b/test_b.py", "def test_b(): pass", "tests/b/test_b.py: no row"),
    ("tests/a/test_b.py", "", "tests/a/test_b.py: no row"),
    ("tests/a/test_b.c", "", "tests/a/test_b.c: no row"),
    ("tests/sim/sim_b.c", "", "tests/sim/sim_b.c: no row"),
    ("tests/b/run", "", "tests/b/run: no row"),
    ("tests/a/checks.py", "def test_b(): pass", "pytest does not collect test_b"),
    ("tests/a/test_a.py", TESTS + "class B:\n def test_b(): pass", "not collect B::test_b"),
    ("tests/a/test_a.py", TESTS + "def test_plain(): pass", "test_plain is defined twice"),
    ("tests/a/test_a.py", TESTS.replace("slow", "slwo"), "'slwo' not found"),
    ("tests/a/test_a.py", TESTS.replace("slow", "ci"), "the mark slow, which no test has"),
    ("tests/README.md", "", "the list of stages is outdated")])
def test_the_check_of_files(checkout, name, text, complaint):
    checkout.table(A)
    assert checkout.run("--fix") == 0
    checkout.write(name, text)
    assert checkout.fails(complaint, "--check")


@pytest.mark.parametrize("stages, more, complaint", [
    (A, "", None),
    ('stage("a", Pytest("tests/a", without=("slow",)))', "", MEMORY + ": no row"),
    ('stage("a", Pytest("tests/a", keyword="plain")), ' + B, "", "test_costly: it has the mark ci"),
    (A + ', stage("b", Pytest("tests/b"))', "", "a row of b selects no test"),
    (A + ', stage("b", Fuzzers(1, 9, {"fuzz_b": (5, "Slow.")}))', "", "fuzz_b matches no fuzzer"),
    (A + ', stage("b", Fuzzers(1, 9, {"fuzz_b": (5, "")}))', "", "count above 0 and a reason"),
    (B, "", "the stage a of its lanes has no row"),
    (A, 'EXCEPTIONS = {"*::test_gone": "It is slow."}', "*::test_gone matches no test"),
    (A, 'EXCEPTIONS = {"*::test_memory": ""}', "has no reason")])
def test_the_check_of_the_table(checkout, stages, more, complaint):
    checkout.table(stages, more)
    assert checkout.run("--fix") == 0
    assert checkout.fails(complaint, "--check") if complaint else checkout.run("--check") == 0
