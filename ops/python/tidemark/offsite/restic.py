"""restic.py: runs restic on the repository that the environment or offsite.env names.

Several nodes may share a repository. Pruning then needs it for itself, so a command waits while
another one has it locked.
"""
from __future__ import annotations

import io
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import IO

from tidemark.messages import Trouble, say
from tidemark.text_files import read_text

ENV_FILE = "/etc/tidemark/offsite.env"
TAG = "tidemark-offsite"
LEGACY_TAG = "tidemark"  # The unit of 0.12.0 prunes all snapshots with this tag.
EXIT_UNREADABLE_FILES = 3  # `restic backup` has made a snapshot without them
LOCKED = "repository is already locked"
LOCK_WAIT_SECONDS = 40 * 60  # restic considers another machine's lock stale after 30 minutes
LOCK_PAUSE_MAX_SECONDS = 60
QUOTED = re.compile(r"""^\s*("(\\.|[^"\\])*"|'[^']*')""")


@dataclass
class Snapshot:
    id: str
    time: float
    host: str
    tags: list[str]

    @property
    def short_id(self) -> str:
        return self.id[:8]

    @property
    def is_legacy(self) -> bool:
        return TAG not in self.tags


def read_variables(path: str, is_new: bool) -> dict[str, str]:
    """Reads NAME=VALUE lines, with the quoting of systemd's EnvironmentFile. A comment after a
    value is part of it, and an existing repository may have such a password."""
    variables = {}
    text = (read_text(path, "surrogateescape") + "\n").replace("\\\n", "")
    for name, value in re.findall(r"^[ \t]*(?:export +)?(\w+)[ \t]*=(.*)", text, re.M):
        if re.search(r"\s#", QUOTED.sub("", value)):
            flaw = "%s: the comment after %s is part of its value" % (path, name)
            if is_new:
                raise Trouble(flaw + "; put it on its own line, or quote the whole value")
            say("warning: " + flaw)
        value = value.strip()
        if value.startswith('"'):
            value = re.sub(r"\\(.)", lambda m: m[1] if m[1] in "$`" else m[0], value)
        try:
            variables[name] = ("".join(shlex.split(value)) if value.startswith(("'", '"'))
                               else re.sub(r"\\(.)", r"\1", value))
        except ValueError:
            raise Trouble("%s: the value of %s has no closing quote" % (path, name)) from None
    return variables


def names_repository(env: dict[str, str]) -> bool:
    return bool(env.get("RESTIC_REPOSITORY") or env.get("RESTIC_REPOSITORY_FILE"))


def take_text(file: IO[str]) -> str:
    """Returns the contents of the file, and empties it."""
    file.seek(0)
    text = file.read()
    file.truncate(0)
    return text


class Restic:
    """Unless it `is_locking`, it reads without locks, and so needs no right to write.
    `is_new` means that the repository is about to be created."""

    def __init__(self, env_file: str, is_locking: bool = False, is_new: bool = False) -> None:
        if shutil.which("restic") is None:
            raise Trouble("restic is missing; install the package restic")
        self.env = dict(os.environ)
        self.lock_options = [] if is_locking else ["--no-lock"]
        self.waited = 0.0  # seconds, for locks
        if env_file or not names_repository(self.env):
            self.env.update(read_variables(env_file or ENV_FILE, is_new))
        if not names_repository(self.env):
            raise Trouble("%s does not set RESTIC_REPOSITORY" % (env_file or ENV_FILE))

    def run(self, *arguments: str, cwd: str | None = None, tolerated: int = 0,
            is_quiet: bool = True) -> str:
        """Returns restic's output. Its error messages go to stderr."""
        while True:
            done = subprocess.run(["restic", *["--quiet"] * is_quiet, *arguments], env=self.env,
                                  cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True,
                                  errors="replace")
            if not self.wait_for_lock(done.returncode, done.stderr):
                break
        if done.returncode not in (0, tolerated):
            raise Trouble("restic %s has failed with exit code %d"
                          % (arguments[0], done.returncode))
        return done.stdout

    def wait_for_lock(self, code: int, errors: str) -> bool:
        """Returns True, after a pause, if a command that has ended like this must be repeated.
        Otherwise it passes the command's error messages on."""
        is_locked = code != 0 and LOCKED in errors
        if not is_locked or self.waited >= LOCK_WAIT_SECONDS:
            sys.stderr.write(errors)
            return False
        if not self.waited:
            say("waiting, because another process has locked the repository")
        # Two commands that start together both fail, so they must not pause equally long.
        seconds = min(1 + self.waited / 4, LOCK_PAUSE_MAX_SECONDS) * random.uniform(0.5, 1.5)
        time.sleep(seconds)
        self.waited += seconds
        self.remove_stale_locks()
        return True

    def remove_stale_locks(self) -> None:
        self.run("unlock")

    def snapshots(self) -> list[Snapshot]:
        """Returns Tidemark's snapshots, oldest first."""
        listed = json.loads(self.run("snapshots", *self.lock_options, "--json", "--tag", TAG,
                                     "--tag", LEGACY_TAG))
        found = [Snapshot(s["id"], datetime.fromisoformat(s["time"]).timestamp(),
                          s.get("hostname", ""), s["tags"]) for s in listed or []]
        return sorted(found, key=lambda s: s.time)

    def backup(self, directory: str, tags: list[str], excluded: list[str]) -> str:
        """Returns the id of the new snapshot, which may be abbreviated."""
        self.remove_stale_locks()
        # The directory may be a symbolic link, which restic would not follow as an argument.
        output = self.run("backup", "--json", "--tag", ",".join([TAG, *tags]),
                          *("--exclude=" + pattern for pattern in excluded), ".",
                          cwd=directory, tolerated=EXIT_UNREADABLE_FILES)
        found = re.search(r'"snapshot_id": *"([0-9a-f]+)"', output)
        if found is None:
            raise Trouble("restic backup has not reported a snapshot")
        return found[1]

    def sizes(self, snapshot: str) -> dict[str, int]:
        """Returns the size of each file of a snapshot, by its path without the leading slash."""
        # Older versions of `restic ls` take no lock.
        output = self.run("find", *self.lock_options, "--json", "--snapshot", snapshot, "*")
        return {n["path"][1:]: n.get("size", 0) for found in json.loads(output or "[]")
                for n in found["matches"] if n.get("type") == "file"}

    def changed(self, old: str, new: str) -> set[str]:
        """Returns the paths, without the leading slash, whose contents differ between snapshots."""
        # With --quiet, newer versions of restic omit the changes.
        lines = self.run("diff", *self.lock_options, "--json", old, new,
                         is_quiet=False).splitlines()
        return {change["path"][1:] for change in map(json.loads, lines) if "path" in change}

    @contextmanager
    def dump(self, snapshot: str, path: str) -> Iterator[IO[bytes]]:
        """Yields a file, or a directory as a tar archive. The stream ends early if restic fails."""
        command = ["restic", "--quiet", "dump", *self.lock_options, snapshot, "/" + path]
        while True:
            with (tempfile.TemporaryFile("w+", errors="replace") as errors,
                  subprocess.Popen(command, env=self.env, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=errors) as process):
                assert isinstance(process.stdout, io.BufferedReader)
                if not process.stdout.peek(1):
                    if self.wait_for_lock(process.wait(), take_text(errors)):
                        continue
                yield process.stdout
                while process.stdout.read(1 << 20):  # a closed pipe would make restic complain
                    pass
                process.wait()
                sys.stderr.write(take_text(errors))
                return

    def find(self, *patterns: str) -> dict[str, list[str]]:
        """Returns the matching paths by snapshot id, for all snapshots of Tidemark."""
        output = self.run("find", *self.lock_options, "--json", "--tag", TAG, "--tag", LEGACY_TAG,
                          *patterns)
        return {found["snapshot"]: [match["path"] for match in found["matches"]]
                for found in json.loads(output or "[]")}

    def forget(self, snapshots: list[Snapshot]) -> None:
        if snapshots:
            self.run("forget", "--prune", *(s.id for s in snapshots))
