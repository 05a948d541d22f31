"""The program of ops/rescue.

It reads the directories one by one. Merging them would keep only the furthest state of each
partition, but after a rollback each state may have mail of its own.
"""
from __future__ import annotations

import os
from contextlib import closing

from tidemark.account_names import name_key
from tidemark.backup import old_data
from tidemark.backup.back import Back, known
from tidemark.backup.cold_faults import find_pack_losses
from tidemark.backup.commands import guarded, tell
from tidemark.backup.exclusion import exclusive_session
from tidemark.backup.healing import Healing, find_unreadable
from tidemark.backup.identity import (Identity, UserFinder, await_identity, find_identity,
                                      identity_of)
from tidemark.backup.present import Moment, Present
from tidemark.backup.private_server import DamagedPartitions
from tidemark.backup.session import Server, Session
from tidemark.backup.words import counted, number_text
from tidemark.cli.parser import Given
from tidemark.imap import Refused
from tidemark.messages import Trouble, say
from tidemark.migrate.mail import Result
from tidemark.migrate.usage import Usage
from tidemark.progress import Progress


class Rescue:
    def __init__(self, options: Given) -> None:
        self.options, self.here = options, Server(options)
        self.wanted = {name_key(name): name for name in options.names}
        self.results: dict[str, Result] = {}  # by the name that the account had
        self.healed = 0  # messages
        self.users = UserFinder(self.here.admin)
        self.pack_losses = find_pack_losses(self.here.admin, False)

    def current_name(self, name: str, identity: Identity) -> str | None:
        """Returns the account that receives the mail of this one, or None if there is none."""
        if found := self.users.name_of(name, identity):
            return found
        return name if self.options.by_name and find_identity(self.here.admin, name) else None

    def heal(self, there: Server, name: str, now: Session, present: Present,
             emailids: set[str]) -> list[str]:
        """Heals those of the messages that are unreadable, and returns the problems."""
        folders = {folder: [m for m in some if m.emailid in emailids]
                   for folder, some in present.folders.items()}
        healing = Healing(self.options.program, self.here, now.name)
        healing.unreadable = find_unreadable(
            now, folders, self.pack_losses.of_account(self.here.admin, now.name))
        healing.explain(list(healing.unreadable), "the directory has no intact copy either")
        healing.from_server(there.admin, name, now, list(healing.unreadable))
        if healing.healed:
            say("%s: healed %s" % (now.name, counted(len(healing.healed), "message", "messages")))
            healing.refresh_cold_status()
        self.healed += len(healing.healed)
        return healing.problems()

    def add_missing(self, there: Server, then: Session, now: Session, result: Result,
                    identity: Identity) -> None:
        def refuse_rights(folder: str, identifier: str) -> bool:
            """The owner may have revoked them since, or the name may have a new holder."""
            say("%s: the recreated folder %s is no longer shared with %s"
                % (now.name, folder, identifier))
            return False

        present = Present(now)
        present.learn_all()
        moment, before = Moment(then, present), result.added
        emailids: set[str] = set()
        with Progress(now.name + ": rescuing messages", 0, number_text) as progress:
            back = Back(then, now, result, progress.add, refuse_rights,
                        (identity, identity_of(self.here.admin, now.name)))
            for folder in sorted(back.there):
                messages = known(then.open(folder))
                emailids.update(m.emailid for m in messages)
                if lost := moment.lost(folder, messages):
                    progress.total += len(lost)
                    result.folders += 1
                    back.put_back(then.open(folder), folder, lost, folder)
        if added := result.added - before:
            say("%s: added %s" % (now.name, counted(added, "message", "messages")))
        result.problems += self.heal(there, then.name, now, present, emailids)

    def rescue_account(self, there: Server, name: str, result: Result) -> None:
        identity = await_identity(there.admin, name)
        if identity is None:
            raise Trouble("the directory lists this account, but cannot open it")
        with closing(there.account(name)) as then:
            if current := self.current_name(name, identity):
                with closing(exclusive_session(self.here, current)) as now:
                    self.add_missing(there, then, now, result, identity)
            elif count := sum(box.state.messages for box in then.mailboxes().values()):
                why = ("another account has its name now. If that belongs to the same user,"
                       if find_identity(self.here.admin, name) else
                       "the server does not have this account. Unless it was deleted on purpose, "
                       "give its user an account with that name, and")
                result.problems.append(
                    "%s not rescued, because %s repeat the command with --by-name and --account"
                    % (counted(count, "message was", "messages were"), why))

    def rescue_accounts(self, data: str, *server_options: str) -> None:
        with old_data.opened(self.options.program, data, self.options.work, self.here.admin,
                             *server_options) as there:
            for name in sorted(there.admin.accounts()):
                if self.wanted and name_key(name) not in self.wanted:
                    continue
                result = self.results.setdefault(name_key(name), Result(name))
                try:
                    self.rescue_account(there, name, result)
                except (Trouble, Refused) as e:
                    result.problems.append("not rescued completely from %s: %s" % (data, e))

    def rescue_directory(self, data: str) -> bool:
        """Returns whether all of its partitions could be read."""
        say("reading " + data)
        try:
            try:
                self.rescue_accounts(data)
                return True
            except DamagedPartitions as e:
                say("%s; rescuing what remains" % e)
                self.rescue_accounts(data, "--accept-loss")
        except (Trouble, OSError) as e:
            say("cannot read %s: %s" % (data, e))
        return False

    def run(self, directories: list[str]) -> int:
        unread = [data for data in directories if not self.rescue_directory(data)]
        compared = len(self.results)
        for key in sorted(self.wanted.keys() - self.results.keys()):
            self.results[key] = Result(self.wanted[key])
            self.results[key].problems.append("no directory that was read has this account")
        results = list(self.results.values())
        if not self.pack_losses.is_complete:
            say("the check of the object store has not named all lost messages; repeat the command")
        is_complete = self.pack_losses.is_complete and not unread and not any(
            r.problems for r in results)
        say("compared %s and added %s; %s" % (
            counted(compared, "account", "accounts"),
            counted(sum(r.added for r in results), "message", "messages"),
            "the server has all their mail" if is_complete else "the rescue is incomplete"))
        tell(results, {"healed": self.healed, "unread": unread})
        return 0 if is_complete else 1


@guarded("run the same command again to continue")
def run(options: Given) -> int:
    if options.by_name and not options.names:
        raise Usage("--by-name needs --account, because a name may belong to another user now")
    if not os.path.isdir(options.work):
        raise Usage("--work: %s is no directory" % options.work)
    os.umask(0o077)
    options.work = os.path.abspath(options.work)
    directories = [data for path in options.directories
                   for data in old_data.data_directories(os.path.abspath(path))]
    return Rescue(options).run(list(dict.fromkeys(directories)))
