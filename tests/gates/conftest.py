"""Small checkouts in which the real runner follows a table of the test's own."""
import json
import os
import shutil
import subprocess
import sys

import pytest

from lib.server import ROOT

RUN = """import sys
from runner import cli
from runner.model import *
from runner.sets import *
MODES = {"full": Mode("ops/test", "debug", ("slow", "ci"), lanes=((0, "a"),)),
         "ci": Mode("ops/test ci", "debug", ("slow",), lanes=((0, "a"),)),
         "long": Mode("ops/test long", "debug")}
ALL, EXCEPTIONS = tuple(MODES), {}
def stage(name, tests, modes=ALL, **row): return Stage(name, "", Row(modes, tests, **row))
%s
sys.exit(cli.main(Table(MODES, STAGES, EXCEPTIONS), sys.argv[1:]))
"""
LIB = "set -e; check_root() { :; }; install_packages() { :; }; discard_stale_build() { :; }\n"
CONFTEST = """import pytest
from runner.model import is_in_share
def pytest_addoption(parser): parser.addoption("--part", default="")
def pytest_collection_modifyitems(config, items):
    items[:] = [i for i in items if is_in_share(i.nodeid, config.getoption("--part"))]
"""


class Checkout:
    def __init__(self, path):
        self.path = path
        self.write("ops/lib.sh", LIB)
        self.write(".gitignore", "/build/\n__pycache__/\n")
        self.write("pytest.ini", "[pytest]\nmarkers =\n slow\n ci\n")
        self.write("tests/README.md", "<!-- stages -->\n<!-- end -->\n")
        self.write("tests/conftest.py", CONFTEST)
        self.write("tests/long/results.json", "{}\n")
        self.write("build/bin/cmake", "#!/bin/sh\n")  # builds nothing
        shutil.copy(os.path.join(ROOT, "ops/coverage.py"), path / "ops")
        self.git("init")

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)
        (self.path / name).chmod(0o755 if text.startswith("#!") else 0o644)

    def table(self, stages, more=""):
        self.write("build/table.py", RUN % ("%s\nSTAGES = [%s]" % (more, stages)))
        self.commit()

    def project(self, text):
        """Makes it a real project of CMake."""
        os.remove(self.path / "build/bin/cmake")
        self.write("CMakePresets.json", json.dumps({"version": 3, "configurePresets": [
            {"name": "debug", "generator": "Ninja", "binaryDir": "${sourceDir}/build/debug"}]}))
        self.write("CMakeLists.txt", "cmake_minimum_required(VERSION 4.4)\nproject(p C)\n"
                                     "enable_testing()\n" + text)

    def git(self, *arguments):
        return subprocess.check_output(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments],
            cwd=self.path, text=True, stderr=subprocess.DEVNULL).strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "next")
        return self.git("rev-parse", "--short=8", "HEAD")

    def start(self, *options):
        self.write("build/ran", "")
        environment = {"PATH": "%s/build/bin:%s" % (self.path, os.environ["PATH"]),
                       "PYTHONPATH": os.path.join(ROOT, "tests")}
        return subprocess.Popen([sys.executable, "build/table.py", *options], cwd=self.path,
                                env=environment, text=True, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT)

    def run(self, *options):
        """Returns the exit code."""
        process = self.start(*options)
        self.output = process.communicate()[0]
        assert "Traceback (most recent call last):\n  File \"%s" % self.path not in self.output
        print(self.output)
        return process.returncode

    def fails(self, text, *options):
        return self.run(*options) == 1 and text in self.output

    def results(self):
        return json.loads((self.path / "tests/long/results.json").read_text())


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)
