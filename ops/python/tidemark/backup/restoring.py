"""The program of ops/restore."""
from __future__ import annotations

import argparse
import fnmatch
import functools
import os
import time
from collections.abc import Iterable
from contextlib import closing, suppress

from tidemark.backup.account_settings import CLOSED, unfinished_origin
from tidemark.backup.audit import audit_of, lack_text
from tidemark.backup.back import MADE, Back, Known, known as known_in_box
from tidemark.backup.carrying import Carried, carry_into_acl, carry_into_saved, warn_of_old_access
from tidemark.backup.choose import near, newest_before
from tidemark.backup.cold_faults import PackLosses, find_pack_losses
from tidemark.backup.commands import guarded, tell
from tidemark.backup.coverage import listed_as_lacking, lost_after_run, substitutes_for
from tidemark.backup.deleted_mail import restore_deleted_mail
from tidemark.backup.everything import restore_all
from tidemark.backup.exclusion import exclusive_session
from tidemark.backup.healing import Healing, find_unreadable
from tidemark.backup.identity import Identity, await_identity, identity_of, name_in_backup
from tidemark.backup.later import Base, Later
from tidemark.backup.outdated import Outdated
from tidemark.backup.positions import Runs, partitions_behind
from tidemark.backup.recreating import recreate
from tidemark.backup.saved import Selection, saved_settings
from tidemark.backup.session import Server, Session
from tidemark.backup.taking import catch_up
from tidemark.backup.unpack import Wanted, past
from tidemark.backup.vault import Share, Vaults
from tidemark.backup.words import PLACE, counted, moment_of, number_text, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.admin import page_of
from tidemark.migrate.usage import Usage
from tidemark.migrate.mail import Result
from tidemark.migrate.tidemark import Tidemark
from tidemark.account_names import ascii_domain, has_two_spellings, name_key, stored_name
from tidemark.admin import AdminError, Json
from tidemark.messages import Trouble, command_of, print_json, say
from tidemark.progress import Progress


class Restoring:
    outdated: Outdated  # among the runs that run() has selected

    def __init__(self, options: argparse.Namespace, moment: float) -> None:
        self.options, self.moment = options, moment
        self.vaults, self.here = Vaults(options.source), Server(options)
        self.results: list[Result] = []
        self.healed = 0  # messages
        self.pack_losses: PackLosses | None = None
        self.near = ""
        self.recreated: set[str] = set()  # by name_key()
        self.identities: dict[str, Identity] = {}  # of the renamed accounts
        self.not_restored: list[str] = []
        self.carried = Carried()
        self.skipped: dict[str, tuple[int, Share]] = {}  # by account: an outdated run that has it

    def later_for(self, lineages: set[str]) -> Later:
        return Later(self.options.program, [] if self.options.old_access else self.vaults.shares(),
                     self.here.admin, lineages)

    def folders(self, names: Iterable[str], at: int) -> list[str]:
        """Those that are asked for; a * stands for anything."""
        names, found = sorted(names), []
        for wanted in self.options.folder or ["*"]:
            some = [n for n in names if n == wanted or n.lower() == wanted.lower() == "inbox"
                    or ("*" in wanted and fnmatch.fnmatchcase(n, wanted))]
            if not some:
                raise Trouble("there was no folder '%s' at %s; folders at that time include: %s. "
                              "If the folder was deleted, specify an earlier time with --at"
                              % (wanted, time_text(at), near(wanted, names)))
            found += [n for n in some if n not in found]
        return found

    def heal(self, now: Session, folders: dict[str, list[Known]],
             result: Result) -> set[tuple[str, int]]:
        """Heals those of the messages that are unreadable, and returns their folders and UIDs."""
        if self.pack_losses is None:
            self.pack_losses = find_pack_losses(self.here.admin, self.options.heal)
        if not self.pack_losses.is_complete:
            result.problems.append("the check of the object store has not named all lost messages; "
                                   "repeat the command")
        unreadable = find_unreadable(now, folders,
                                     self.pack_losses.of_account(self.here.admin, result.account))
        found = {copy for lost in unreadable.values() for copy in lost.copies}
        healing = Healing(self.options.program, self.here, result.account)
        healing.heal(self.vaults, unreadable, self.moment)
        self.healed += len(healing.healed)
        result.problems += healing.problems()
        return found

    def heal_only(self) -> int:
        self.vaults.open()
        for name in dict.fromkeys(self.options.names):
            with closing(self.here.account(name)) as now:
                names = self.folders([*now.mailboxes(), *now.closed], int(time.time()))
                folders = {folder: known_in_box(now.open(folder)) for folder in names}
                self.results.append(Result(name, len(folders)))
                if not self.heal(now, folders, self.results[-1]):
                    say("%s: %s read; none needs healing" % (name, counted(
                        sum(map(len, folders.values())), "message was", "messages were")))
        return tell(self.results, {"healed": self.healed})

    def account(self, then: Tidemark, now: Session, name: str, base: Base,
                identities: tuple[Identity, Identity]) -> Result:
        """If the backup's account was deleted, all its folders are needed."""
        is_successor = not identities[0].is_same(identities[1])
        result, at = Result(name), int(base.time)
        progress = Progress(name + ": restoring messages", 0, number_text)
        back = Back(then, now, result, progress.add, identities=identities)
        back.narrow = functools.partial(carry_into_acl, self.later_for({identities[0].lineage()}),
                                        base, self.carried, (name, identities[0]))
        only_flags = self.options.flags and not self.options.into
        beside = "" if self.options.into or only_flags else MADE + time.strftime(
            "%Y-%m-%d %H.%M/", time.localtime(at))
        is_complete = is_successor and self.options.into and not self.options.folder
        folders = [folder for folder in self.folders(back.there, at)
                   if self.options.folder or is_complete or not folder.startswith(MADE)]
        progress.total = sum(back.there[folder].state.messages for folder in folders)
        with progress:
            for folder in folders:
                back.folder(folder, beside + folder, self.options.flags, not only_flags)
            if self.options.into and not self.options.folder:
                back.annotations("")
            if is_complete:
                restore_deleted_mail(back)
        self.not_restored += back.omissions
        if self.options.flags:
            say("%s: reset the flags of %s to their state at %s"
                % (name, counted(result.changed, "message", "messages"), time_text(at)))
        if only_flags:
            return result
        present = len(back.twins - self.heal(now, back.present, result))
        say("%s: restored %s as of %s%s%s" % (
            name, counted(result.added, "message", "messages"), time_text(at),
            " into " + beside[:-1] if beside else "",
            "; %s already present" % counted(present, "was", "were") if present else ""))
        return result

    def recreate(self, runs: list[tuple[int, Share]], selection: Selection) -> list[str]:
        """Returns the accounts whose mail is to be restored."""
        names = []
        for saved in saved_settings(self.options.program, runs, self.moment, selection,
                                    self.outdated):
            carry_into_saved(saved, self.carried, self.later_for)
            done = recreate(self.here, saved)
            self.recreated.update(name_key(account.name) for account in done.closed)
            self.not_restored += done.omissions
            names += done.names
        if self.recreated and self.options.old_access:
            warn_of_old_access()
        return names

    def warn_if_earlier(self, then: Identity, now: Identity, name: str) -> None:
        """Warns if the backup's account with this name is not the current account."""
        if not then.has_same_user(now) and name_key(name) not in self.recreated:
            say("%s: warning: the backup holds an earlier account with this name (created %s). "
                "Restoring it into the current account (created %s), which may belong to a "
                "different user" % (name, time_text(then.created), time_text(now.created)))

    def warn_if_recreated(self, then: Identity, name: str) -> None:
        """Warns if the newest backup may have saved the result of an interrupted restore."""
        if then.origin and not self.options.at:
            say("%s: warning: the backup was made after a restore had recreated this account (%s). "
                "If that restore was interrupted, repeat it with --at and a time before the "
                "deletion" % (name, time_text(then.created)))

    def warn_if_access_stays(self, name: str) -> None:
        if self.options.old_access and name_key(name) not in self.recreated:
            say("%s: warning: --old-access does not change an existing account's passwords and "
                "shares. To lock out an intruder, run `%s secure %s`"
                % (name, command_of("account"), name))

    def from_run(self, at: int, share: Share, wanted: list[str], is_whole: bool,
                 others: Runs) -> list[str]:
        """Returns the accounts that this run does not have, or of which one of the `others` has a
        later state. Unless `is_whole`, it reads only the partition of a single account."""
        run = share.run(at)
        behind, postponed = partitions_behind(Wanted(share, run, self.moment), others), []
        lost = lost_after_run(Wanted(share, run, self.moment))
        is_one = len(wanted) == 1 and not has_two_spellings(wanted[0]) and not is_whole
        one = self.here.admin.partition(wanted[0], run.partitions) if is_one else None
        with past(self.options.program, Wanted(share, run, self.moment, one),
                  self.here.admin) as (there, reached):
            known = there.admin.accounts()
            called = {name: name_in_backup(there.admin, name, self.identities.get(name))
                      for name in wanted}
            for name in wanted:
                if stored_name(called[name], known) is None:
                    continue
                earlier = await_identity(there.admin, called[name])
                if earlier is None:
                    raise Trouble("the backup lists the account %s, but cannot open it" % name)
                if earlier.id is not None and earlier.id[0] in behind:
                    postponed.append(name)
                    continue
                current = identity_of(self.here.admin, name)
                if (not self.options.at and not earlier.is_same(current)
                        and earlier.id is not None and self.outdated.has(share, earlier.id[0])):
                    self.skipped.setdefault(name, (at, share))
                    postponed.append(name)
                    continue
                if earlier.id is not None and earlier.id[0] in listed_as_lacking(share, at):
                    say("%s: warning: node %d had no current replica of this account at %s, so its "
                        "latest changes may be missing" % (name, run.node, time_text(at)))
                if earlier.id is not None and earlier.id[0] in lost:
                    say("%s: warning: node %d had no current replica of this account at its next "
                        "backup, so changes after %s may be missing"
                        % (name, run.node, time_text(at)))
                self.warn_if_earlier(earlier, current, name)
                self.warn_if_recreated(earlier, name)
                self.warn_if_access_stays(name)
                then, now = there.account(called[name]), exclusive_session(self.here, name)
                try:
                    self.results.append(self.account(then, now, name, Base(run, reached, {}),
                                                     (earlier, current)))
                finally:
                    then.close()
                    now.close()
            missing = [name for name in wanted if stored_name(called[name], known) is None]
            if missing:
                self.near = near(missing[0], known)
        return missing + postponed

    def is_open(self, name: str, existing: dict[str, Json]) -> bool:
        """Returns False if the account is deleted, or still lacks its settings."""
        row = existing.get(stored_name(name, existing) or "")
        with suppress(AdminError):  # a former name is not listed, but finds its account
            row = row or self.here.admin.get(page_of(name))
            if (identity := identity_of(self.here.admin, name)).renamed or identity.origin:
                self.identities[name] = identity
        if row and row.get("blocked") == CLOSED:  # The list does not show the server's mark.
            row = self.here.admin.get(page_of(name))
        return row is not None and not unfinished_origin(row)

    def run(self) -> int:
        wanted = list(dict.fromkeys(self.options.names))
        self.vaults.open()
        if self.options.at and all(s.times()[-1] < self.moment for s in self.vaults.shares()):
            catch_up(self.vaults.all, self.here.admin)
        runs = newest_before(self.vaults, self.moment)
        self.outdated = Outdated(self.here.admin, runs, bool(self.options.at))
        runs += substitutes_for(runs[0][1].run(runs[0][0]), runs)
        existing = {row["name"]: row for row in self.here.admin.get("/accounts")["accounts"]}
        gone = [name for name in wanted if not self.is_open(name, existing)]
        if gone and (not self.options.into or self.options.folder):
            raise Trouble("the account %s does not exist, or its restore is unfinished; to "
                          "recreate it from the backup, use --into without --folder" % min(gone))
        domains = {ascii_domain(name) for name in self.options.domain or ()}
        if gone or domains:
            wanted = list(dict.fromkeys([name for name in wanted if name not in gone]
                                        + self.recreate(runs, Selection(set(map(name_key, gone)),
                                                                        domains))))
        # A deleted account that had been renamed is not in the partition of its name.
        is_whole = bool(gone or domains) or any(i.origin for i in self.identities.values())
        # The second pass finds the accounts that the latest state of their partition lacks.
        passes: list[Runs] = [runs, []] if len(runs) > 1 else [[]]
        try:
            for others in passes:
                for at, share in runs:
                    if wanted:
                        wanted = self.from_run(at, share, wanted, is_whole, others)
        finally:  # A repeated command finds the accounts open, and has nothing to report.
            self.carried.report()
        if wanted and wanted[0] in self.skipped:
            self.outdated.admit(wanted[0], *self.skipped[wanted[0]])
        if wanted:
            raise Trouble("there was no account %s at %s; accounts at that time include: %s. If "
                          "the account was deleted, specify an earlier time with --at"
                          % (wanted[0], time_text(runs[0][0]), self.near))
        return tell(self.results, {"healed": self.healed, "not_restored": self.not_restored,
                                   **self.carried.result()})


def list_runs(vaults: Vaults, as_json: bool) -> int:
    vaults.open()
    shares = vaults.shares()
    if not shares:
        raise Trouble("there is no backup in %s yet" % vaults.path)
    backups = []
    for share in shares:
        for at in share.times():
            audit = audit_of(share, at)
            backups.append({"time": at, "source": share.name,
                            "complete": None if audit is None else audit.is_complete()})
            if as_json:
                continue
            print(time_text(at) + ("  " + share.name if len(shares) > 1 else ""), flush=True)
            if audit is not None and not audit.is_complete():
                say("the backup of %s is %s" % (time_text(at), (
                    "incomplete: it lacks " + lack_text(audit.missing)
                    if audit.missing else "damaged")))
    if as_json:
        print_json({"backups": backups})
    return 0


def check_options(options: Given) -> None:
    if options.domain and (options.folder or not options.into):
        raise Usage("--domain needs --into, and excludes --folder")
    if bool(options.to) == bool(options.names or options.domain) and not options.list:
        raise Usage("specify either the accounts to restore, or --to with a new data directory for "
                    "a full restore")
    if options.heal and (options.to or options.into or options.flags):
        raise Usage("--heal changes nothing else, so it excludes --to, --into and --flags")
    if options.cluster and not options.to:
        raise Usage("--cluster needs --to")
    options.source = options.source or [PLACE]


@guarded("run the same command again to continue")
def run(options: Given) -> int:
    check_options(options)
    os.umask(0o077)
    if options.list:
        return list_runs(Vaults(options.source), options.json)
    moment = moment_of(options.at) if options.at else float("inf")
    if options.at:
        say("searching the backups for the state at %s" % time_text(moment))
    if options.to:
        return restore_all(Vaults(options.source), moment, options)
    restoring = Restoring(options, moment)
    return restoring.heal_only() if options.heal else restoring.run()
