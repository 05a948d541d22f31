"""record.py: tests/long/results.json, the latest result of each piece of the long run."""
import base64
import collections
import dataclasses
import hashlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterable
from typing import Any

RESULTS = "tests/long/results.json"
DIGEST_CHARACTERS = 7


def digest_of(name: str) -> str:
    """The names of all passed tests would take megabytes. A digest has 42 bits."""
    return base64.b64encode(hashlib.sha256(name.encode()).digest()).decode()[:DIGEST_CHARACTERS]


@dataclasses.dataclass
class Result:
    commit: str
    modified: bool  # the tested files differed from the commit
    minutes: int
    passed: int
    failed: int
    failures: list[str]
    skipped: dict[str, int]  # how many tests for each reason
    inputs: dict[str, int] = dataclasses.field(default_factory=dict)  # that each fuzzer tried
    skipped_inside: list[str] = dataclasses.field(default_factory=list)  # other tests
    passes: str = ""  # the digests of the passed tests' names; absent before release 0.16.0

    def __post_init__(self) -> None:
        """Refuses what no run writes, such as the result of a careless merge."""
        if not re.fullmatch(r"[0-9a-f]{8,}", self.commit):
            raise ValueError("'%s' is not the id of a commit" % self.commit)
        counts = (self.minutes, self.passed, self.failed, *self.skipped.values(),
                  *self.inputs.values())
        if not all(isinstance(count, int) and count >= 0 for count in counts) or \
                (self.failed == 0 and (self.failures or not (self.passed or self.skipped))) or \
                len(self.passes) % DIGEST_CHARACTERS:
            raise ValueError("a result of commit %s has invalid counts" % self.commit)

    def digests(self) -> list[str]:
        return re.findall("." * DIGEST_CHARACTERS, self.passes)


def git(*arguments: str) -> str | None:
    """Returns the command's output, or None if it fails."""
    r = subprocess.run(["git", *arguments], text=True, capture_output=True)
    return r.stdout.strip() if r.returncode == 0 else None


def differs_from(commit: str) -> bool:
    """Returns whether a file differs from the commit. Pages and the results affect no piece."""
    paths = ("--", ".", ":!*.md", ":!" + RESULTS)
    return git("diff", "--name-only", commit, *paths) != "" or \
        git("ls-files", "--others", "--exclude-standard", *paths) != ""


def without_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """A merge that keeps both lines of a piece could hide its failure."""
    for name, count in collections.Counter(name for name, _ in pairs).items():
        if count > 1:
            raise ValueError("'%s' occurs twice" % name)
    return dict(pairs)


def load() -> dict[str, Result]:
    try:
        with open(RESULTS, encoding="utf-8-sig") as f:
            return {name: Result(**row) for name, row in
                    json.load(f, object_pairs_hook=without_duplicates).items()}
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError, AttributeError) as e:
        sys.exit("ops/test: %s: %s" % (RESULTS, e))


def store(piece: str, result: Result, pieces: Iterable[str]) -> None:
    """Writes one line for each piece, so that git can merge the results of several machines."""
    def line(name: str) -> str:
        fields = dataclasses.asdict(results[name])
        optional = ("inputs", "skipped_inside", "passes")
        return "%s: %s" % (json.dumps(name), json.dumps(
            {key: value for key, value in fields.items() if value or key not in optional}))

    results = {**load(), piece: result}
    temporary = "build/test/results.json"
    with open(temporary, "w", encoding="utf-8") as f:
        f.write("{\n" + ",\n".join(line(name) for name in pieces if name in results) + "\n}\n")
    os.replace(temporary, RESULTS)


def state_of(result: Result | None, since: str | None) -> str:
    """A pass counts only on a commit of this history, which must not be older than `since`."""
    if result is None:
        return "not run"
    if result.failed > 0:
        return "FAILED"
    if result.modified:
        return "uncommitted"
    if git("merge-base", "--is-ancestor", result.commit, "HEAD") is None:
        return "other branch"
    if since is not None and git("merge-base", "--is-ancestor", since, result.commit) is None:
        return "too old"
    return "passed" if result.passed > 0 else "cannot run"
