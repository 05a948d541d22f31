"""The program of ops/backup."""
from __future__ import annotations

import json
import os
import time
from collections import defaultdict
from collections.abc import Collection

from tidemark.backup import checksums, cold_stores
from tidemark.backup.abandoned import forget
from tidemark.backup.audit import is_audited, lack_text, missing_lines, outdated_partitions
from tidemark.backup.commands import guarded
from tidemark.backup.pace import Pace, done_by
from tidemark.backup.taking import Taken, share_name, take
from tidemark.backup.vault import Content, Share, Vault
from tidemark.backup.words import counted, retention_of, size_text, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.admin import Admin
from tidemark.migrate.usage import Usage
from tidemark.messages import Trouble, command_of, complain, say, some
from tidemark.output import REPORTED, confirm_deletion, print_result
from tidemark.progress import Progress
from tidemark.terminal import clean

AFFECTED_TOLD = 3
NICE = 10  # people come first, also where no timer has begun it


def report_losses(t: Taken, keep: float) -> None:
    if t.audit.damaged:
        complain("damaged or missing on the server: " + ", ".join(t.audit.damaged))
    for line in missing_lines(t.audit.missing):
        complain("not in this backup: " + line)
    if t.audit.missing or not t.audit.is_whole:
        complain("this backup is incomplete: it lacks %s" % lack_text(t.audit.missing))
    if keep and not t.expiry.removed:
        say("no old backups are deleted")
    say("run `%s --now`, which repairs the damage or prints how to heal it, and then make another "
        "backup" % command_of("scrub"))


def expiry_question(vault: Vault, admin: Admin, keep: float) -> str:
    """The count is an upper limit, because an expired backup stays if later ones lack its mail."""
    times = vault.share(share_name(admin.get("/cluster"))).times()
    old = [at for at in times if at < time.time() - keep]
    if not old:
        return ""
    return "Delete up to %d of this node's %s, those until %s?" % (
        len(old), counted(len(times), "backup", "backups"), time_text(old[-1]))


def save(vault: Vault, admin: Admin, keep: float, is_confirmed: bool) -> int:
    confirm_deletion(is_confirmed or not keep, lambda: expiry_question(vault, admin, keep))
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
    if t.replaced:
        say("warning: the previous backup supplied what is damaged or missing on the server: %s; "
            "run `%s --now`" % (some(t.replaced), command_of("scrub")))
    if t.near:
        say("warning: the backup directory %s is on the same disk as the mail; keep a copy "
            "elsewhere in case this disk fails" % vault.path)
    for at in t.expiry.spared:
        say("keeping the expired backup of %s, because later backups lack some of its mail"
            % time_text(at))
    if t.expiry.doubt:
        say("warning: keeping expired backups, which may have the only copy of old messages, "
            "because a recent backup found that %s; run `%s check`"
            % (clean(t.expiry.doubt), command_of("cold")))
    if not t.audit.is_complete():
        report_losses(t, keep)
    print_result(json.dumps({"time": t.run.time, "bytes": total, "new": t.new,
                             "removed": t.expiry.removed, "share": t.share.name,
                             "damaged": t.audit.damaged, "complete": t.audit.is_complete(),
                             "missing": t.audit.missing}), REPORTED)
    if not t.audit.is_complete():
        return 1
    cold_stores.check_retention(cold_stores.stores_of_server(admin), keep)
    return 0


def check(vault: Vault) -> int:
    """Reads everything back."""
    vault.open()
    progress, count, size = Progress("checking backups", 0, size_text), 0, 0
    problems: list[str] = []
    details: list[str] = []
    has_bad_files = False
    superseded = 0  # problems that affect only backups before a node's newest
    for share in vault.shares():
        with share.locked(False):
            count += len(share.times())
            readable, longest = longest_contents(share, problems)
            size += sum(content.size for content in longest.values())
            changed = changed_files(share, longest, progress)
            copied, incomplete = verify_runs(share, readable, progress)
            found = {**copied, **changed}
            has_bad_files = has_bad_files or bool(found)
            users = users_of(share, readable, found)
            for file, problem in sorted(found.items()):
                share.distrust(longest[file])
                problems.append("%s; %s" % (problem, needed_by(users[file])))
            explained = {at for file in found for at in users[file]}
            for text, times in incomplete.items():
                (details if explained.issuperset(times) else problems).append(
                    "%s %s" % (backups_text(times), text))
                superseded += share.times()[-1] not in times
    progress.end()
    if not count:
        problems.append("there is no backup in %s yet" % vault.path)
    for problem in problems + details:
        complain(problem)
    if not problems:
        say("%s complete and undamaged (%s checked)"
            % (counted(count, "backup is", "backups are"), size_text(size)))
    elif has_bad_files:
        say("the next backup copies the damaged files again if the server has intact copies; run "
            "--check again after that backup")
    elif superseded == len(problems):
        say("the newest backup is complete; the incomplete ones are reported until they expire")
    elif count:
        say("run `%s --now`, which prints how to heal messages that are still lost, and then make "
            "another backup" % command_of("scrub"))
    if has_cold_mail(vault):
        say("the backups do not contain the message bodies that are in the object store; verify "
            "those with `tidemark cold check --read`")
    print_result(json.dumps({"runs": count, "bytes": size, "problems": len(problems)}), REPORTED)
    return 1 if problems else 0


def has_cold_mail(vault: Vault) -> bool:
    return any(cold_stores.FILE in run.files for share in vault.shares()
               if (run := share.newest()) is not None)


def backups_text(times: list[int]) -> str:
    more = len(times) - AFFECTED_TOLD
    return "the backup%s of %s%s" % (
        "s" * (len(times) > 1), ", ".join(time_text(at) for at in times[:AFFECTED_TOLD]),
        " and %d more" % more if more > 0 else "")


def needed_by(times: list[int]) -> str:
    return "this file is needed by " + backups_text(times)


def longest_contents(share: Share, problems: list[str]) -> tuple[list[int], dict[str, Content]]:
    """Returns the readable runs, and for each file the most that any of them needs."""
    readable = []
    longest: dict[str, Content] = {}
    for at in share.times():
        try:
            contents = share.run(at).files.values()
        except Trouble as e:
            problems.append(str(e))
            continue
        readable.append(at)
        for content in contents:
            if content.file not in longest or content.size > longest[content.file].size:
                longest[content.file] = content
    return readable, longest


def users_of(share: Share, times: list[int], files: Collection[str]) -> dict[str, list[int]]:
    """Returns the runs that need each of the files."""
    users: dict[str, list[int]] = {file: [] for file in files}
    for at in times if files else []:
        for file in {content.file for content in share.run(at).files.values()} & users.keys():
            users[file].append(at)
    return users


def changed_files(share: Share, longest: dict[str, Content], progress: Progress) -> dict[str, str]:
    """Describes each file that differs from what was copied."""
    found = {}
    progress.total += 2 * sum(content.size for content in longest.values())
    for file, content in sorted(longest.items()):
        try:
            for data in share.read(content):
                progress.add(len(data))
        except Trouble as e:
            found[file] = str(e)
    return found


def loss_text(findings: checksums.Findings) -> str:
    """Describes what a backup lacks, or returns an empty string."""
    if not findings.is_audited:
        return "cannot be verified against the rows, because the message store cannot be opened"
    lost = missing_lines(findings.missing) + ["the file " + name for name in findings.absent]
    return "cannot restore all mail; missing: " + "; ".join(lost) if lost else ""


def verify_runs(share: Share, times: list[int],
                progress: Progress) -> tuple[dict[str, str], dict[str, list[int]]]:
    """Describes each file that fails the server's checksums, and lists the incomplete runs by what
    they lack. Each byte is verified with the first run that has it, and each message of the newest
    run is read."""
    damaged = {}
    verified: dict[str, int] = defaultdict(int)
    incomplete: dict[str, list[int]] = {}
    overlap: dict[str, int] = {}
    for at in times:
        files = share.run(at).files
        if not is_audited(share, share.run(at)):
            verified.update({files[name].file: min(offset, verified[files[name].file])
                             for name, offset in overlap.items() if name in files})
        offsets = {name: verified[c.file] for name, c in files.items() if verified[c.file] < c.size}
        if at == times[-1]:
            progress.total += sum(content.size for content in files.values())
        findings = checksums.verify(share, files, offsets, progress.add, at == times[-1])
        for name, verdict in findings.files.items():
            content = files[name]
            if verdict == checksums.INTACT:
                verified[content.file] = content.size
            elif verdict == checksums.DAMAGED:
                damaged[content.file] = "%s is damaged, because %s was damaged on the server" % (
                    share.file_path(content.file), name)
        findings.missing += outdated_partitions(share, at)
        if text := loss_text(findings):
            incomplete.setdefault(text, []).append(at)
        overlap = checksums.overlap_of(files)
    return damaged, incomplete


@guarded("earlier backups are not affected, and you can run the backup again")
def run(options: Given) -> int:
    os.umask(0o077)
    vault = Vault(options.to)
    if options.forget:
        if options.check or retention_of(options.keep):
            raise Usage("--forget excludes --check and --keep")
        return forget(vault, Admin(options.admin), options.forget, options.force, options.yes)
    if options.force:
        raise Usage("--force needs --forget")
    return check(vault) if options.check else save(vault, Admin(options.admin),
                                                   retention_of(options.keep), options.yes)
