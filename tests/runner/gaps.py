"""gaps.py: finds tests that no row selects, and tests that have passed nowhere."""
import ast
import collections
import fnmatch
import re
from collections.abc import Iterator, Mapping, Sequence

from runner import collect
from runner.model import Table, Test
from runner.record import Result, digest_of
from runner.sets import INSIDE

TEST_FILES = (":(glob)tests/**/test_*", ":(glob)tests/**/*_test.*", ":(glob)tests/**/fuzz_*.c",
              ":(glob)tests/**/run", "tests/sim/sim_*.c", ":!tests/sim/*/*", ":!tests/fuzz/corpus")
CI_MARK = "ci"


def matches(name: str, pattern: str) -> bool:
    """Only * is special, because the names of tests have brackets."""
    return fnmatch.fnmatchcase(name, re.sub(r"([\[?])", r"[\1]", pattern))


def pieces_of_tests(table: Table, collected: Sequence[Test]) -> dict[str, list[str]]:
    """Returns every test's name with the pieces that select it, which may be none."""
    found: dict[str, list[str]] = {test.name: [] for test in collected}
    for job in table.all_jobs("long"):
        for name in {test.name for test in job.row.tests.select(job, collected)}:
            found.setdefault(name, []).append(job.piece)
    return found


def passed_nowhere(table: Table, collected: Sequence[Test],
                   results: Mapping[str, Result]) -> dict[str, list[str]]:
    """Returns the tests without a pass or an exception, with the pieces that select them."""
    tests = pieces_of_tests(table, collected)
    for piece, result in results.items():
        for name in result.skipped_inside:
            tests.setdefault(name, []).append(piece)
    digests = {digest for result in results.values() for digest in result.digests()}
    return {name: tests[name] for name in sorted(tests) if digest_of(name) not in digests
            and not any(matches(name, pattern) for pattern in table.exceptions)}


def hidden_tests(path: str, collected: set[str]) -> Iterator[str]:
    """pytest overlooks the tests in other files and classes than it expects, and a test that a
    later one of the same name replaces. `collected` has names without parameters."""
    with open(path, encoding="utf-8") as f:
        module = ast.parse(f.read(), path)
    scopes = {"": module.body,
              **{c.name + "::": c.body for c in module.body if isinstance(c, ast.ClassDef)}}
    names = collections.Counter(
        scope + f.name for scope, body in scopes.items() for f in body
        if isinstance(f, (ast.FunctionDef, ast.AsyncFunctionDef)) and f.name.startswith("test_"))
    for name, count in names.items():
        if count > 1:
            yield "%s: %s is defined twice, so the first never runs" % (path, name)
        elif "%s::%s" % (path, name) not in collected:
            yield "%s: pytest does not collect %s" % (path, name)


def faults_of_rows(table: Table, collected: Sequence[Test]) -> Iterator[str]:
    for name, mode in table.modes.items():
        for stage in (stage for _, stages in mode.lanes for stage in stages.split()):
            if stage not in table.stages_with_rows(name):
                yield "%s: the stage %s of its lanes has no row" % (mode.command, stage)
        for job in table.all_jobs(name):
            yield from job.row.tests.faults()
            if not job.row.tests.select(job, collected):
                yield "%s: a row of %s selects no test" % (mode.command, job.piece)
        for mark in mode.omits:
            if not any(mark in test.marks for test in collected):
                yield "%s omits the mark %s, which no test has" % (mode.command, mark)


def faults_of_tests(table: Table, collected: Sequence[Test]) -> Iterator[str]:
    def selected_in(mode: str) -> set[Test]:
        return {t for job in table.all_jobs(mode) for t in job.row.tests.select(job, collected)}

    in_long, in_ci = selected_in("long"), selected_in("ci")
    files = {test.file for test in in_long}
    for path in collect.checked_in(*TEST_FILES):
        if path not in files:
            yield "%s: no row of the long run selects a test of this file" % path
    for test in collected:
        if test.file in files and test not in in_long:
            yield "%s: no row of the long run selects it" % test.name
        if CI_MARK in test.marks and not test.marks & {*table.modes["ci"].omits} \
                and test not in in_ci:
            yield "%s: it has the mark ci, but no row of ops/test ci selects it" % test.name
    functions = {test.name.partition("[")[0] for test in collected}
    for path in collect.checked_in("tests/*.py"):
        yield from hidden_tests(path, functions)
    for pattern, reason in table.exceptions.items():
        inner = pattern.partition(": ")[2] if pattern.startswith(INSIDE) else pattern
        if not any(matches(test.name, inner.partition(": ")[0]) for test in in_long):
            yield "the exception %s matches no test" % pattern
        if not reason.strip():
            yield "the exception %s has no reason" % pattern


def faults_of(table: Table, collected: Sequence[Test]) -> list[str]:
    """Runs no test, and needs no build."""
    return list(dict.fromkeys([*faults_of_rows(table, collected),
                               *faults_of_tests(table, collected)]))
