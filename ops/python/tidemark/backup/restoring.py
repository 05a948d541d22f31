"""The program of ops/restore."""
from __future__ import annotations

import argparse
import fnmatch
import os
import time
from collections.abc import Iterable
from contextlib import closing, suppress

from tidemark.backup.anew import Passwords, make, passwords_in
from tidemark.backup.audit import audit_of, lack_text
from tidemark.backup.back import MADE, Back, Known, known as known_in_box
from tidemark.backup.choose import near, newest_before
from tidemark.backup.cold_faults import PackLosses, find_pack_losses
from tidemark.backup.commands import guarded, tell
from tidemark.backup.everything import restore_all
from tidemark.backup.healing import Healing, find_unreadable
from tidemark.backup.identity import Identity, identity_of, name_in_backup
from tidemark.backup.session import Server, Session
from tidemark.backup.taking import catch_up
from tidemark.backup.unpack import Wanted, past
from tidemark.backup.vault import Share, Vaults
from tidemark.backup.words import PLACE, counted, moment_of, number_text, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.here import Here
from tidemark.migrate.usage import Usage
from tidemark.migrate.mail import Result
from tidemark.migrate.tidemark import Tidemark
from tidemark.account_names import has_two_spellings, stored_name
from tidemark.admin import AdminError
from tidemark.messages import Trouble, print_json, say
from tidemark.progress import Progress


class Restoring:
    def __init__(self, options: argparse.Namespace, moment: float) -> None:
        self.options, self.moment = options, moment
        self.vaults, self.here = Vaults(options.source), Server(options)
        self.results: list[Result] = []
        self.healed = 0  # messages
        self.pack_losses: PackLosses | None = None
        self.near = ""
        self.gone: set[str] = set()  # accounts that are made again
        self.identities: dict[str, Identity] = {}  # of the renamed accounts
        self.passwords: Passwords = {}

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
        healing = Healing(self.options.program, self.vaults, self.here, result.account)
        healing.heal(unreadable, self.moment)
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

    def account(self, then: Tidemark, now: Session, name: str, at: int) -> Result:
        result = Result(name)
        progress = Progress(name + ": restoring messages", 0, number_text)
        back = Back(then, now, result, progress.add)
        only_flags = self.options.flags and not self.options.into
        beside = "" if self.options.into or only_flags else MADE + time.strftime(
            "%Y-%m-%d %H.%M/", time.localtime(at))
        folders = [folder for folder in self.folders(back.there, at)
                   if self.options.folder or not folder.startswith(MADE)]
        progress.total = sum(back.there[folder].state.messages for folder in folders)
        with progress:
            for folder in folders:
                back.folder(folder, beside + folder, self.options.flags, not only_flags)
            if self.options.into and not self.options.folder:
                back.annotations("")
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

    def look(self, data: str) -> None:
        if self.gone:
            self.passwords = passwords_in(self.options.program, data)

    def make(self, there: Here, names: set[str]) -> None:
        """All of them, before some are given rights by others."""
        listed = there.admin.ask("GET", "/accounts")["accounts"] if names else []
        rows = {row["name"]: row for row in listed}
        for name in sorted(names):
            make(there.admin, self.here.admin, rows[name], self.passwords)
            say("recreated the account %s with its previous password" % name)
        self.gone = {name for name in self.gone if stored_name(name, names) is None}

    def warn_if_earlier(self, there: Here, earlier: str, name: str) -> None:
        """Warns if the backup's account with this name is not the current account."""
        then, now = identity_of(there.admin, earlier), identity_of(self.here.admin, name)
        if not then.is_same(now):
            say("%s: warning: the backup holds an earlier account with this name (created %s). "
                "Restoring it into the current account (created %s), which may belong to a "
                "different user" % (name, time_text(then.created), time_text(now.created)))

    def from_run(self, at: int, share: Share, wanted: list[str], is_whole: bool) -> list[str]:
        """Returns the accounts that this run does not have. Unless `is_whole`, it reads only the
        partition of a single account."""
        run = share.run(at)
        is_one = len(wanted) == 1 and not has_two_spellings(wanted[0]) and not is_whole
        one = self.here.admin.partition(wanted[0], run.partitions) if is_one else None
        with past(self.options.program, Wanted(share, run, self.moment, one), self.here.admin,
                  self.look) as (there, reached):
            known = there.admin.accounts()
            recreated = {stored_name(name, known) or "" for name in self.gone} - {""}
            self.make(there, recreated)
            called = {name: name_in_backup(there.admin, name, self.identities.get(name))
                      for name in wanted}
            for name in wanted:
                if stored_name(called[name], known) is None:
                    continue
                if stored_name(name, known) not in recreated:
                    self.warn_if_earlier(there, called[name], name)
                then, now = there.account(called[name]), self.here.account(name)
                try:
                    self.results.append(self.account(then, now, name, reached))
                finally:
                    then.close()
                    now.close()
            missing = [name for name in wanted if stored_name(called[name], known) is None]
            if missing:
                self.near = near(missing[0], known)
        return missing

    def run(self) -> int:
        wanted = list(dict.fromkeys(self.options.names))
        self.vaults.open()
        if self.options.at and all(s.times()[-1] < self.moment for s in self.vaults.shares()):
            catch_up(self.vaults.all[0], self.here.admin)
        runs = newest_before(self.vaults, self.moment)
        existing = self.here.admin.accounts()
        for name in wanted:  # a former name is not listed, but finds its account
            with suppress(AdminError):
                if (identity := identity_of(self.here.admin, name)).renamed:
                    self.identities[name] = identity
        self.gone = {name.lower() for name in wanted
                     if stored_name(name, existing) is None and name not in self.identities}
        if self.gone and (not self.options.into or self.options.folder):
            raise Trouble("the account %s does not exist; to recreate it from the backup, use "
                          "--into without --folder" % min(self.gone))
        # A deleted account that had been renamed is not in the partition of its name.
        for is_whole in (False, True) if self.gone and len(wanted) == 1 else (False,):
            for at, share in runs:
                if wanted:
                    wanted = self.from_run(at, share, wanted, is_whole)
        if wanted:
            raise Trouble("there was no account %s at %s; accounts at that time include: %s. If "
                          "the account was deleted, specify an earlier time with --at"
                          % (wanted[0], time_text(runs[0][0]), self.near))
        return tell(self.results, {"healed": self.healed})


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
    if bool(options.to) == bool(options.names) and not options.list:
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
        return restore_all(Vaults(options.source), moment, options.to, options.program,
                           options.incomplete, options.cluster or "")
    restoring = Restoring(options, moment)
    return restoring.heal_only() if options.heal else restoring.run()
