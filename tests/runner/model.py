"""model.py: the terms in which table.py is written, and what follows from a table."""
import dataclasses
import hashlib
import os
from collections.abc import Iterator, Mapping, Sequence

from runner.commands import Lane, programs_of
from runner.tally import Tally

EVERY = ("quick", "full", "ci", "long")  # `ops/test` without a word is "full"
SHORT = ("quick", "full", "ci")
LONG = ("long",)
PIECE_MINUTES = 30


def is_in_share(name: str, share: str) -> bool:
    """The share "K/N" is the Kth of N, and "" is all. A test's share depends on its name alone, so
    shares that ran on different commits omit none."""
    k, n = map(int, (share or "1/1").split("/"))
    return int(hashlib.sha256(name.encode()).hexdigest(), 16) % n == k - 1


@dataclasses.dataclass(frozen=True)
class Test:
    name: str  # as in the results
    file: str
    marks: frozenset[str] = frozenset()


@dataclasses.dataclass(frozen=True)
class Mode:
    """Its lanes run concurrently. Each is a nice value and a sequence of stages."""
    command: str
    build: str  # the preset of the rows that name none
    omits: tuple[str, ...] = ()  # pytest marks
    packages: str = "build test"  # kinds in ops/packages.txt
    lanes: tuple[tuple[int, str], ...] = ()


class TestSet:
    """What a row runs. sets.py has the kinds."""

    def targets(self, job: "Job") -> Sequence[str]:
        """Returns what must be built in the row's build."""
        return programs_of(job.build)

    def faults(self) -> Iterator[str]:
        """Yields the mistakes in the set's own fields."""
        return iter(())

    def select(self, job: "Job", collected: Sequence[Test]) -> list[Test]:
        """Returns the tests that run() is to run. `collected` has all of pytest's."""
        raise NotImplementedError

    def run(self, job: "Job", lane: Lane) -> Tally:
        raise NotImplementedError


@dataclasses.dataclass(frozen=True)
class Row:
    """In these modes, its stage runs these tests on this build."""
    modes: tuple[str, ...]
    tests: TestSet
    build: str = ""  # a preset; by default the mode's
    part: str = ""  # the rows with the same part form the piece STAGE:PART of the long run
    shares: int = 0  # or the long run divides the row into the pieces STAGE:K/N
    minutes: int = PIECE_MINUTES  # that its piece may take on two cores
    scope: str = ""  # tells tests/README.md that the row runs only some of the stage's tests
    needs: tuple[str, ...] = ()  # scripts that may use ops/lib.sh
    also_builds: Mapping[str, tuple[str, ...]] = dataclasses.field(default_factory=dict)
    env: Mapping[str, str] = dataclasses.field(default_factory=dict)  # may use {root} and {build}


class Stage:
    def __init__(self, name: str, purpose: str, *rows: Row) -> None:
        self.name, self.purpose, self.rows = name, purpose, rows


@dataclasses.dataclass(frozen=True)
class Job:
    """A row, or a share of one, in one mode."""
    stage: str
    row: Row
    mode: Mode
    share: str = ""

    @property
    def build(self) -> str:
        return self.row.build or self.mode.build

    @property
    def piece(self) -> str:
        return ":".join(filter(None, (self.stage, self.row.part or self.share)))

    @property
    def name(self) -> str:
        """Names its logs. ops/test ci repeats stages of ops/test."""
        return "_".join(filter(None, (self.stage, self.build, self.row.scope)))

    def environment(self, lane: Lane) -> dict[str, str]:
        """The caller's TIDEMARKD replaces only the mode's usual build."""
        given = "" if self.row.build else lane.environment.get("TIDEMARKD")
        build = os.path.abspath("build/" + self.build)
        return {"TIDEMARKD": given or build + "/tidemarkd",
                **{k: v.format(root=os.getcwd(), build=build) for k, v in self.row.env.items()}}


@dataclasses.dataclass(frozen=True)
class Table:
    modes: Mapping[str, Mode]
    stages: Sequence[Stage]
    exceptions: Mapping[str, str]  # patterns of tests that need not pass anywhere, with reasons

    def jobs(self, mode: str, stage: str) -> Iterator[Job]:
        for row in (r for s in self.stages if s.name == stage for r in s.rows if mode in r.modes):
            count = row.shares if mode == "long" else 0
            for share in ["%d/%d" % (k + 1, count) for k in range(count)] or [""]:
                yield Job(stage, row, self.modes[mode], share)

    def stages_with_rows(self, mode: str) -> list[str]:
        """Returns the stages that --only accepts."""
        return [s.name for s in self.stages if any(self.jobs(mode, s.name))]

    def all_jobs(self, mode: str) -> list[Job]:
        """Returns what the mode runs without --only. The long run has no lanes, and runs all."""
        in_lanes = [name for _, names in self.modes[mode].lanes for name in names.split()]
        return [job for s in in_lanes or self.stages_with_rows(mode) for job in self.jobs(mode, s)]

    def pieces(self) -> dict[str, list[Job]]:
        pieces: dict[str, list[Job]] = {}
        for job in self.all_jobs("long"):
            pieces.setdefault(job.piece, []).append(job)
        return pieces
