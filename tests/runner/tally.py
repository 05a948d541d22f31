"""tally.py: which tests have passed, failed or were skipped."""
import dataclasses
import json
import re
import sys

END_LINES = 40
COMPLAINT = re.compile(r"\.c:\d+:[FE]:|(ERROR|WARNING): \w+Sanitizer|runtime error: ")


def say(text: str) -> None:
    sys.stderr.write("ops/test: %s\n" % text)
    sys.stderr.flush()


def lines_of(log: str) -> list[str]:
    with open(log, encoding="utf-8", errors="replace") as f:
        return f.read().splitlines()


def last_line(log: str) -> str:
    return "".join(lines_of(log)[-1:])


def show_end(log: str) -> None:
    """Prints the end of a log, and the failed assertions and sanitizers' reports above it."""
    lines = lines_of(log)
    found = [n for n, line in enumerate(lines[:-END_LINES]) if COMPLAINT.search(line)]
    above = {m for n in found[:2] for m in range(n, n + 9)} | set(found[-20:])
    shown = [line for n, line in enumerate(lines) if n in above or n >= len(lines) - END_LINES]
    say("from %s:\n%s" % (log, "\n".join(shown)))


@dataclasses.dataclass
class Tally:
    """The counts can exceed the names, because a unit test or a script has many checks."""
    passed: int = 0
    failed: int = 0
    passes: list[str] = dataclasses.field(default_factory=list)
    failures: dict[str, str] = dataclasses.field(default_factory=dict)  # with their reasons
    skips: dict[str, str] = dataclasses.field(default_factory=dict)  # likewise
    inputs: dict[str, int] = dataclasses.field(default_factory=dict)  # that each fuzzer tried

    def add_pass(self, name: str, checks: int = 1) -> None:
        self.passed += checks
        self.passes.append(name)

    def add_failure(self, name: str, why: str, checks: int = 1) -> None:
        self.failed += checks
        self.failures[name] = why
        say("FAILED %s: %s" % (name, why))

    def add(self, other: "Tally") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.passes += other.passes
        self.failures |= other.failures
        self.skips |= other.skips
        self.inputs |= other.inputs

    def summary(self) -> str:
        return "%d passed, %d failed" % (self.passed, self.failed)

    def write(self, path: str) -> None:
        with open(path, "w", encoding="utf-8") as f:
            json.dump(dataclasses.asdict(self), f, indent=0)

    @staticmethod
    def read(path: str) -> "Tally":
        with open(path, encoding="utf-8") as f:
            return Tally(**json.load(f))
