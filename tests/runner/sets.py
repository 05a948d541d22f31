"""sets.py: the kinds of test sets. Each says which tests it selects, and runs them.

No kind passes on silence: missing results, a test that was not run, and a time limit are failures.
"""
import concurrent.futures
import contextlib
import dataclasses
import glob
import importlib.util
import os
import re
import shlex
import shutil
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeVar

from runner import junit
from runner.commands import ALL_TARGETS, PYTHON, Lane, NotPrepared, programs_of, why_it_ended
from runner.model import Job, Test, TestSet, is_in_share
from runner.tally import Tally, last_line, lines_of, say, show_end

SKIPPED = 77  # the exit code
COUNTS = re.compile(r"(\d+) passed, (\d+) failed")
INSIDE = "inside "  # begins the names of tests that a test ran on another system
T = TypeVar("T")


def concurrently(run: Callable[[T], Tally], items: Iterable[T], workers: int = 64) -> Tally:
    total = Tally()
    pool = concurrent.futures.ThreadPoolExecutor(workers)
    try:
        for tally in pool.map(run, items):
            total.add(tally)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # An interruption must not wait for them.
    return total


def remove(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.remove(path)


def stem(path: str) -> str:
    return os.path.splitext(os.path.basename(path))[0]


def run_step(name: str, command: Sequence[str], job: Job, lane: Lane) -> Tally:
    """Runs one test, which passes if the command succeeds."""
    tally, log = Tally(), lane.log(name)
    code = lane.run(command, log, 3600, job.environment(lane))
    if code == 0:
        tally.add_pass(name)
    elif code == SKIPPED:
        say("SKIPPED %s: %s" % (name, last_line(log)))
        tally.skips[name] = last_line(log)
    else:
        tally.add_failure(name, "%s: %s" % (why_it_ended(code), last_line(log)))
        show_end(log)
    return tally


def read_results(name: str, code: int, lane: Lane) -> Tally:
    """The file of a run that ended early omits the remaining tests, so the exit code counts too."""
    tally = junit.read(lane.log(name, ".xml"))
    if code != 0 and tally.failed == 0:
        tally.add_failure(name, why_it_ended(code))
    if tally.failed:
        show_end(lane.log(name))
    return tally


@dataclasses.dataclass(frozen=True)
class Pytest(TestSet):
    paths: str  # folders, files and node ids, which may have wildcards
    workers: int = 0
    by_file: bool = False  # a file's tests share a worker, and with it their cluster
    omit: str = ""  # files
    only: str = ""  # a mark
    without: tuple[str, ...] = ()  # marks, in addition to the mode's
    keyword: str = ""
    share: str = ""  # in a short run
    seconds: int = 3600
    has_server: bool = True  # otherwise the tests build it themselves

    def targets(self, job: Job) -> Sequence[str]:
        return programs_of(job.build) if self.has_server else ()

    def expanded(self, paths: str) -> list[str]:
        return [p for word in paths.split() for p in sorted(glob.glob(word)) or [word]]

    def omitted_marks(self, job: Job) -> list[str]:
        return [mark for mark in job.mode.omits + self.without if mark != self.only]

    def select(self, job: Job, collected: Sequence[Test]) -> list[Test]:
        below = tuple(p + end for p in self.expanded(self.paths) for end in ("/", "::", "["))
        omitted, unwanted = self.expanded(self.omit), {*self.omitted_marks(job)}
        return [t for t in collected if (t.name + "[").startswith(below) and t.file not in omitted
                and self.keyword in t.name and not t.marks & unwanted
                and (not self.only or self.only in t.marks)
                and is_in_share(t.name, job.share or self.share)]

    def run(self, job: Job, lane: Lane) -> Tally:
        marks = [self.only] * bool(self.only) + ["not " + m for m in self.omitted_marks(job)]
        share = job.share or self.share
        command = [PYTHON, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                   "-m", " and ".join(marks), "-k", self.keyword, *["--part", share] * bool(share),
                   *("--ignore=" + p for p in self.expanded(self.omit)), *self.expanded(self.paths)]
        results, inner = lane.log(job.name, ".xml"), lane.log(job.name, ".inner")
        remove(results)
        shutil.rmtree(inner, ignore_errors=True)
        environment = {**job.environment(lane), "TEST_INNER": os.path.abspath(inner)}
        if self.workers > 4:  # Otherwise each worker takes ten seconds to compile the same files.
            lane.run([*command, "--collect-only"], lane.log(job.name), self.seconds, environment)
        if self.workers and importlib.util.find_spec("xdist"):
            command += ["-n", str(self.workers), "--dist", "loadfile" if self.by_file else "load"]
        code = lane.run([*command, "--durations", "20", "--junitxml", results], lane.log(job.name),
                        self.seconds, environment)
        tally = read_results(job.name, code, lane)
        for path in sorted(glob.glob(glob.escape(inner) + "/*.json")):
            found, prefix = Tally.read(path), "%s%s: " % (INSIDE, stem(path))
            tally.passes += [prefix + name for name in found.passes]
            tally.skips |= {prefix + name: why for name, why in found.skips.items()}
        return tally


@dataclasses.dataclass(frozen=True)
class Units(TestSet):
    """The `check` programs, and those that replay the fuzzers' corpora."""
    names: tuple[str, ...] = ()  # only these are built and run
    omit: str = "$^"  # a regular expression

    def select(self, job: Job, collected: Sequence[Test] = ()) -> list[Test]:
        files = sorted(glob.glob("tests/unit/test_*.c") + glob.glob("tests/fuzz/fuzz_*.c"))
        tests = [Test(re.sub("^fuzz_", "replay_", stem(file)), file) for file in files]
        return [t for t in tests if (not self.names or t.name in self.names)
                and not re.match(self.omit, t.name) and is_in_share(t.name, job.share)]

    def targets(self, job: Job) -> Sequence[str]:
        return self.names or ALL_TARGETS

    def run(self, job: Job, lane: Lane) -> Tally:
        """A program that takes 30 s alone can take ten times as long under TSan, under emulation,
        or while the lanes with priority occupy the cores."""
        name, wanted = "ctest_" + job.name, [t.name for t in self.select(job)]
        results = os.path.abspath(lane.log(name, ".xml"))
        remove(results)
        code = lane.run(["ctest", "--test-dir", "build/" + job.build, "-j3", "--timeout", "900",
                         "--output-on-failure", "--test-output-size-passed", "65536",
                         "--test-output-truncation", "middle",
                         "--output-junit", results, "-R", "^(%s)$" % "|".join(wanted)],
                        lane.log(name), environment=job.environment(lane))
        tally = read_results(name, code, lane)
        for missing in sorted({*wanted} - {*tally.passes, *tally.failures}):
            tally.add_failure(missing, "CTest did not run it")
        return tally


class Script(TestSet):
    """Commands that run concurrently. Each prints "N passed, N failed" last."""

    def __init__(self, *commands: str, seconds: int, programs: tuple[str, ...] = ()) -> None:
        self.commands, self.seconds, self.programs = commands, seconds, programs

    def targets(self, job: Job) -> Sequence[str]:
        return self.programs or programs_of(job.build)

    def select(self, job: Job, collected: Sequence[Test]) -> list[Test]:
        """A simulator is a test too, which passes with the script that runs it."""
        scripts = [Test(command, command.split()[0]) for command in self.commands]
        return scripts + [Test(scripts[0].name, file) for name in self.programs
                          for file in glob.glob("tests/*/%s.c" % name)]

    def run(self, job: Job, lane: Lane) -> Tally:
        return concurrently(lambda command: self.run_one(command, job, lane), self.commands)

    def run_one(self, command: str, job: Job, lane: Lane) -> Tally:
        tally, log = Tally(), lane.log(job.name + command.partition(" ")[2])
        code = lane.run(["bash", "-c", "exec " + command], log, self.seconds, job.environment(lane))
        counts = COUNTS.fullmatch(last_line(log))
        passed, failed = map(int, counts.groups()) if counts else (0, 0)
        if code == 0 and passed > 0 and failed == 0:
            tally.add_pass(command, passed)
            return tally
        named = [m[1] for line in lines_of(log) if (m := re.match(r"[ 0-9.]*failed: (.*)", line))]
        tally.passed += passed
        tally.add_failure(command, "; ".join(named) or "%s: %s" % (
            why_it_ended(code), last_line(log)), failed or 1)
        show_end(log)
        return tally


@dataclasses.dataclass(frozen=True)
class Steps(TestSet):
    """Commands that run one after another. Each is one test, which passes if it succeeds."""
    commands: Mapping[str, str]  # by name

    def select(self, job: Job, collected: Sequence[Test]) -> list[Test]:
        return [Test(name, shlex.split(command)[0]) for name, command in self.commands.items()]

    def run(self, job: Job, lane: Lane) -> Tally:
        return concurrently(lambda name: run_step(name, ["bash", "-c", self.commands[name]], job,
                                                  lane), self.commands, workers=1)


class Compiles(TestSet):
    """Passes if all of the build compiles. The presets turn warnings into errors."""

    def targets(self, job: Job) -> Sequence[str]:
        return ALL_TARGETS

    def select(self, job: Job, collected: Sequence[Test] = ()) -> list[Test]:
        return [Test("build " + job.build, "CMakeLists.txt")]

    def run(self, job: Job, lane: Lane) -> Tally:
        return Tally(passed=1, passes=[t.name for t in self.select(job)])


@dataclasses.dataclass(frozen=True)
class Lint(TestSet):
    """The scripts in tests/lint. They run concurrently, because most use only one core."""
    with_server: tuple[str, ...] = ()  # Only these wait for the build.

    def targets(self, job: Job) -> Sequence[str]:
        return ()

    def select(self, job: Job, collected: Sequence[Test] = ()) -> list[Test]:
        return [Test("lint " + stem(file), file) for file in sorted(glob.glob("tests/lint/*"))
                if os.path.isfile(file) and not file.endswith(".old")]

    def run(self, job: Job, lane: Lane) -> Tally:
        def check(test: Test) -> Tally:
            try:
                if stem(test.file) in self.with_server:
                    lane.build(job.build, programs_of(job.build))
            except NotPrepared as e:
                return e.tally()
            return run_step(test.name, [test.file], job, lane)
        return concurrently(check, self.select(job))


@dataclasses.dataclass(frozen=True)
class Fuzzers(TestSet):
    """Each fuzzer runs for `seconds`, and then until it has tried `inputs` inputs."""
    seconds: int
    inputs: int
    fewer: Mapping[str, tuple[int, str]]  # exceptions: a fuzzer's own count, and the reason
    more_seconds: int = 2400  # to reach the count; the slowest needs about 700

    def faults(self) -> Iterator[str]:
        for name, (inputs, reason) in self.fewer.items():
            if not os.path.exists("tests/fuzz/%s.c" % name):
                yield "the exception %s matches no fuzzer" % name
            if inputs <= 0 or not reason.strip():
                yield "the exception %s needs a count above 0 and a reason" % name

    def select(self, job: Job, collected: Sequence[Test] = ()) -> list[Test]:
        return [Test(stem(file), file) for file in sorted(glob.glob("tests/fuzz/fuzz_*.c"))
                if is_in_share(stem(file), job.share)]

    def targets(self, job: Job) -> Sequence[str]:
        return [t.name for t in self.select(job)]

    def run(self, job: Job, lane: Lane) -> Tally:
        return concurrently(lambda name: self.run_one(name, job, lane), self.targets(job), 2)

    def run_one(self, name: str, job: Job, lane: Lane) -> Tally:
        tally, log, least = Tally(), lane.log(name), self.fewer.get(name, (self.inputs, ""))[0]
        code, tried = self.fuzz(name, job, lane, self.seconds)
        if code == 0 and tried < least:
            code, more = self.fuzz(name, job, lane, self.more_seconds, least - tried)
            tried += more
        tally.inputs[name] = tried
        if code == 0 and tried >= least:
            say("  %s tried %d inputs" % (name, tried))
            tally.add_pass(name)
        else:
            tally.add_failure(name, why_it_ended(code) if code else
                              "it tried %d inputs instead of %d" % (tried, least))
            show_end(log)
        return tally

    def fuzz(self, name: str, job: Job, lane: Lane, seconds: int,
             inputs: int = 0) -> tuple[int, int]:
        """Returns the exit code and the number of new inputs. libFuzzer also counts the inputs of
        the corpora, which it runs first."""
        corpora = ["build/%s/corpus/%s" % (job.build, name),
                   *glob.glob("tests/fuzz/corpus/" + name.removeprefix("fuzz_"))]
        crashes = os.path.join(lane.out, "crashes")
        for folder in (corpora[0], crashes):
            os.makedirs(folder, exist_ok=True)
        known = sum(len(files) for corpus in corpora for _, _, files in os.walk(corpus))
        code = lane.run(["build/%s/%s" % (job.build, name), "-max_total_time=%d" % seconds,
                         "-runs=%d" % (inputs + known + 100 if inputs else -1), "-timeout=20",
                         "-rss_limit_mb=4096", "-print_final_stats=1",
                         "-artifact_prefix=%s/%s-" % (crashes, name), *corpora],
                        lane.log(name), seconds + 600)
        output = "\n".join(lines_of(lane.log(name)))
        first = re.search(r"^#(\d+)\s+INITED", output, re.M)
        last = re.search(r"^stat::number_of_executed_units: *(\d+)", output, re.M)
        return code, int(last[1]) - int(first[1]) if first and last else 0


@dataclasses.dataclass(frozen=True)
class Coverage(TestSet):
    """Runs other sets to their end. Passes if they cover more than `percent` of the lines in each
    of the folders."""
    sets: tuple[TestSet, ...]
    percent: int
    folders: tuple[str, ...]

    @property
    def name(self) -> str:
        return "coverage of " + ", ".join(self.folders)

    def targets(self, job: Job) -> Sequence[str]:
        return ALL_TARGETS

    def select(self, job: Job, collected: Sequence[Test]) -> list[Test]:
        return [Test(self.name, "ops/coverage.py"),
                *(test for tests in self.sets for test in tests.select(job, collected))]

    def run(self, job: Job, lane: Lane) -> Tally:
        for counts in glob.glob("build/%s/**/*.gcda" % job.build, recursive=True):
            os.remove(counts)
        tally = concurrently(lambda tests: tests.run(job, lane), self.sets, workers=1)
        command = [PYTHON, "ops/coverage.py", "build/" + job.build]
        lane.run(command, lane.log("coverage", ".txt"))
        say("lines covered:\n" + "\n".join(lines_of(lane.log("coverage", ".txt"))))
        tally.add(run_step(self.name, [*command, "--require", str(self.percent), *self.folders],
                           job, lane))
        return tally
