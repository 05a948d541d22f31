"""collect.py: lists all of pytest's tests, as the long run sees them.

Each folder is collected by a process of its own, because several have files of the same name.
"""
import concurrent.futures
import json
import os
import subprocess
import sys
import tempfile
from typing import Any

from runner.commands import PYTHON
from runner.model import Test
from runner.stages import long_environment


class NotCollected(Exception):
    """A file cannot be imported, or uses a mark that is not registered."""


class Lister:
    """A plugin for pytest."""

    def __init__(self, path: str) -> None:
        self.path = path

    def pytest_collection_finish(self, session: Any) -> None:
        with open(self.path, "w", encoding="utf-8") as f:
            json.dump([(i.nodeid, [m.name for m in i.iter_markers()]) for i in session.items], f)


def checked_in(*patterns: str) -> list[str]:
    """Returns the checkout's files, including those that are not yet added."""
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others",
                                     "--exclude-standard", *patterns], text=True).split("\0")
    return sorted(filter(os.path.isfile, set(names)))


def collect_folder(folder: str) -> list[Test]:
    """The tests' names must not depend on the build, so any file can stand for the server."""
    environment = {**long_environment(), "TIDEMARKD": "/bin/false",
                   "PYTHONPATH": os.path.dirname(os.path.dirname(os.path.abspath(__file__)))}
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as listed:
        done = subprocess.run([PYTHON, "-m", __name__, folder, listed.name], env=environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode not in (0, 5):  # 5: it has no tests
            raise NotCollected("pytest cannot list the tests in %s:\n%s" % (
                folder, done.stdout[-3000:]))
        return [Test(name, name.partition("::")[0], frozenset(marks))
                for name, marks in json.load(listed)]


def all_tests() -> list[Test]:
    folders = {"/".join(path.split("/")[:2]) for path in checked_in(":(glob)tests/**/test_*.py")}
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        return [test for tests in pool.map(collect_folder, sorted(folders)) for test in tests]


if __name__ == "__main__":
    import pytest
    sys.exit(pytest.main(["--collect-only", "-qq", "--strict-markers", "--assert=plain", "-p",
                          "no:cacheprovider", sys.argv[1]], plugins=[Lister(sys.argv[2])]))
