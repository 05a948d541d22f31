"""Started by ops/backup, whose head explains the options."""
from __future__ import annotations

import json
import os
import sys
import time

from tidemark.backup.commands import admin_options, main
from tidemark.backup.pace import Pace, done_by
from tidemark.backup.taking import take
from tidemark.backup.vault import Content, Share, Vault
from tidemark.backup.words import PLACE, counted, retention_of, size_text, time_text
from tidemark.migrate.admin import Admin
from tidemark.messages import Trouble, complain, say
from tidemark.progress import Progress

AFFECTED_TOLD = 3
NICE = 10  # people come first, also where no timer has begun it


def save(vault: Vault, admin: Admin, keep: float) -> int:
    began = time.monotonic()
    os.nice(NICE)
    t = take(vault, admin, keep, Pace(lambda: done_by(admin)).rest)
    total = sum(content.size for content in t.run.files.values())
    say("%s: backed up %s (%s new) in %.1f s" % (
        time_text(t.run.time), size_text(total), size_text(t.new), time.monotonic() - began))
    if t.run.missing:
        say("this node holds only %d of %d partitions; a full restore also needs the backups of "
            "the other nodes" % (t.run.partitions - t.run.missing, t.run.partitions))
    if t.trouble:
        say("warning: no old backups are deleted, because the server reports a problem: %s"
            % t.trouble)
    if t.near:
        say("warning: the backup directory %s is on the same disk as the mail; keep a copy "
            "elsewhere in case this disk fails" % vault.path)
    print(json.dumps({"time": t.run.time, "bytes": total, "new": t.new, "removed": t.removed,
                      "share": t.share.name}))
    return 0


def check(vault: Vault) -> int:
    """Reads everything back."""
    vault.open()
    progress, problems, count = Progress("checking backups", 0, size_text), [], 0
    for share in vault.shares():
        with share.locked(False):
            users: dict[str, dict[int, Content]] = {}
            for at in share.times():
                count += 1
                try:
                    for content in share.run(at).files.values():
                        users.setdefault(content.file, {})[at] = content
                except Trouble as e:
                    problems.append(str(e))
            problems += damaged(share, users, progress)
    progress.end()
    for problem in problems:
        complain(problem)
    if problems:
        say("the next backup copies the damaged files again if the server still has them; run "
            "--check again after that backup")
    else:
        say("%s complete and undamaged (%s checked)"
            % (counted(count, "backup is", "backups are"), size_text(progress.done)))
    print(json.dumps({"runs": count, "bytes": int(progress.done), "problems": len(problems)}))
    return 1 if problems else 0


def damaged(share: Share, users: dict[str, dict[int, Content]], progress: Progress) -> list[str]:
    """`users`: of each file, the runs that need it; what one has of it, a later one has as well."""
    found = []
    longest = {file: max(runs.values(), key=lambda c: c.size) for file, runs in users.items()}
    progress.total += sum(content.size for content in longest.values())
    for file, runs in sorted(users.items()):
        try:
            for data in share.read(longest[file]):
                progress.add(len(data))
        except Trouble as e:
            share.distrust(next(iter(runs.values())))
            times = ", ".join(time_text(at) for at in sorted(runs)[:AFFECTED_TOLD])
            more = len(runs) - AFFECTED_TOLD
            found.append("%s; this file is needed by the backup%s of %s%s" % (
                e, "s" * (len(runs) > 1), times, " and %d more" % more if more > 0 else ""))
    return found


def run() -> int:
    p = admin_options()
    p.add_argument("--to", default=PLACE)
    p.add_argument("--keep", default="0")
    p.add_argument("--check", action="store_true")
    options = p.parse_args()
    os.umask(0o077)
    vault = Vault(options.to)
    return check(vault) if options.check else save(vault, Admin(options.admin),
                                                   retention_of(options.keep))


sys.exit(main(run, "earlier backups are not affected, and you can run the backup again"))
