"""command.py: the program of ops/import, and the steps for one account."""
from __future__ import annotations

import argparse
import getpass
import os
import secrets
import sys
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus

from tidemark.cli.parser import Given
from tidemark.migrate import choice, dovecot, here, logins
from tidemark.migrate.accounts import Account
from tidemark.migrate.bring import Bringing
from tidemark.migrate.check import compare
from tidemark.migrate.comparing import Comparing
from tidemark.migrate.here import accounts_of, connect_sieve, sieve_beside
from tidemark.migrate.usage import Usage
from tidemark.migrate.imap_store import ImapStore
from tidemark.migrate.mail import Result, Store
from tidemark.migrate.many import move_all
from tidemark.migrate.nodes import Nodes
from tidemark.migrate.recognition import Recognition
from tidemark.migrate.repair import Repairing
from tidemark.migrate.report import tell
from tidemark.migrate.script_names import as_here, with_renames
from tidemark.migrate.scripts import (BringingScripts, Scripts, bring_missing, compare_scripts,
                                      confirmed_scripts, original_name)
from tidemark.migrate.session import GivenUp, Session
from tidemark.migrate.survey import Look, Survey, is_as_before, keep
from tidemark.migrate.tidemark import Tidemark
from tidemark.account.user_list import BLOCKED
from tidemark.account_names import name_key, stored_name
from tidemark.admin import AdminError
from tidemark.imap import Lost, Refused
from tidemark.list_rules import rules_of
from tidemark.messages import counted, read_secret_line, say
from tidemark.output import print_result


def password_for(options: argparse.Namespace, accounts: list[Account]) -> str:
    """Of the master user, or of all accounts whose passwords the list does not say."""
    if (dovecot.is_here(options.source) or logins.uses_oauth(options)
            or all(a.password for a in accounts)):
        return ""
    password = os.environ.get("IMAP_PASSWORD")
    if password is None and sys.stdin.isatty():
        password = getpass.getpass("password for the source server: ")
    elif password is None:
        password = read_secret_line("password")
        if not password:
            raise Usage("expected the password for the source server on stdin")
    return password


def count_here(target: Tidemark, result: Result) -> dict[str, int]:
    return result.tally.close({name: box.state.messages
                               for name, box in target.mailboxes().items()})


class Importing:
    def __init__(self, options: argparse.Namespace, password: str) -> None:
        self.options, self.here = options, Nodes(options)
        self.logins = logins.Logins(options, password)
        self.no_scripts = False  # the other server has none
        self.survey: Survey | None = None  # where it can say who has news

    def store(self, account: Account) -> ImapStore:
        return dovecot.store_of(self.options.source, account.there) or ImapStore(
            Session(lambda: self.logins.log_in(account), self.options.patience, account.name))

    def keep_names(self, account: Account, store: ImapStore, result: Result) -> bool:
        """Do programs see names here as they did there? Before its sessions: they end with a
        change. What somebody has set for the account stays, unless --names says more."""
        wanted: str | None = self.options.style or store.style
        now, own = self.here.names(account.name)
        if wanted is None or wanted == now or (own and not self.options.style):
            return wanted == now
        why = "run tidemark account names %s %s" % (account.name, wanted)
        if not self.options.check and not self.options.repair:
            try:
                self.here.set_names(account.name, wanted)
                result.names = wanted
                return True
            except AdminError as e:
                if e.status != HTTPStatus.CONFLICT:  # the cluster is not finalized
                    raise
                why = "%s; then %s" % (e, why)
        result.problems.append("folder names differ from those on the source server, so clients "
                               "will download the folders again: " + why)
        return False

    def has_news(self, there: Look, account: Account, result: Result) -> bool:
        target = self.here.account(account.name)
        try:
            return not is_as_before(there, target, self.here.names(account.name)[0], result)
        finally:
            target.close()

    def move(self, account: Account, result: Result, progress: Callable[[int], None]) -> None:
        there = self.survey.look(account.there) if self.survey else None
        if there and not self.has_news(there, account, result):
            progress(result.messages)
            return
        store = self.store(account)
        try:
            same_names = self.keep_names(account, store, result)
            target = self.here.account(account.name)
            try:
                chosen = choice.ChosenStore(store, target, self.options, result)
                source = "%s at %s" % (account.there, self.options.source)
                if not self.options.check:
                    Recognition(chosen, target, source).check(self.options.repair)
                self.move_mail(chosen, target, source, result, progress)
                result.remarks += store.session.sizes.remarks()
                self.move_scripts(account, store, target, result, same_names, chosen.name_here)
                if there:
                    keep(there, target, self.here.names(account.name)[0], result)
            finally:
                target.close()
        finally:
            store.close()

    def move_mail(self, store: Store, target: Tidemark, source: str, result: Result,
                  progress: Callable[[int], None]) -> None:
        try:
            if self.options.check:
                compare(store, Comparing(target, source), result, progress)
            elif self.options.repair:
                repairing = Repairing(store, target, result, progress, source)
                repairing.with_deleted = self.options.deleted
                repairing.all()
            else:
                Bringing(store, target, result, progress).all()
        except (Lost, Refused, GivenUp):
            with suppress(Lost, Refused):
                count_here(target, result)
            raise
        result.tally.is_whole &= not store.hidden.exists
        for name, deficit in count_here(target, result).items():
            if not any(text.startswith(name + ": ") for text in result.problems):
                result.problems.append("%s: Tidemark has %s fewer than the source server; run the "
                                       "import with --check"
                                       % (name, counted(deficit, "message", "messages")))

    def report(self, results: list[Result]) -> None:
        matched = {option for result in results for option in result.matched}
        for option in choice.patterns_of(self.options):
            if option not in matched and any(result.tally.is_counted for result in results):
                say("warning: %s matches no folder; write names as Lists/Old, without a prefix "
                    "such as INBOX." % option)
        tell(results, has_tally=True)

    # ---- Sieve ----

    def old_scripts(self, account: Account, store: ImapStore, expected: set[str]) -> Scripts | None:
        """None: the other server has no ManageSieve. It is asked by name for the `expected` scripts
        that it does not list."""
        if isinstance(store, dovecot.DovecotStore):
            return confirmed_scripts(store.programs, expected)
        if self.no_scripts:
            return None
        address = self.options.old_sieve or sieve_beside(self.options.source)
        try:
            sieve = connect_sieve(address, self.options.insecure)
        except Lost as e:
            if self.options.old_sieve:
                raise
            self.no_scripts = True
            print("%s: Sieve scripts are not imported, because the source server's ManageSieve is "
                  "unreachable: %s" % (os.environ["ME"], e), file=sys.stderr)
            return None
        try:
            offered = set(sieve.capabilities.get("SASL", "").upper().split())
            sieve.log_in(*self.logins.sasl(account, offered))
            return confirmed_scripts(sieve, expected)
        finally:
            sieve.close()

    def move_scripts(self, account: Account, store: ImapStore, target: Tidemark,
                     result: Result, same_names: bool, rename: Callable[[str], str]) -> None:
        copied = target.copied_scripts()
        there = self.old_scripts(account, store, set(map(original_name, copied)))
        if there is None or not (there.texts or copied):
            return
        if not same_names:
            there.texts = {name: as_here(text, store.delimiter, store.prefix)
                           for name, text in there.texts.items()}
        style = (store.delimiter, store.prefix) if same_names else ("/", "")
        there.texts = {name: with_renames(text, rename, *style)
                       for name, text in there.texts.items()}
        sieve = self.here.scripts(account.name)
        try:
            if self.options.check:
                compare_scripts(there, sieve.scripts(), result)
            elif self.options.repair:
                bring_missing(there, sieve, () if self.options.deleted else copied, result)
            else:
                target.mark_scripts(BringingScripts(there, sieve, copied, result).all())
        finally:
            sieve.close()

    # ---- accounts ----

    def missing_accounts(self, accounts: list[Account]) -> list[Account]:
        """Returns those that --create is to create."""
        there = self.here.accounts()
        missing = [a for a in accounts if stored_name(a.name, there) is None]
        first: dict[str, str] = {}
        for a in accounts:
            other = first.setdefault(stored_name(a.name, there) or name_key(a.name), a.name)
            if other != a.name:
                raise Usage("%s and %s are the same account in Tidemark; use --list to import one "
                            "of them under another name" % (other, a.name))
        if missing and (self.options.check or not self.options.create):
            raise Usage("%s: no such account in Tidemark; use --create to create missing accounts, "
                        "or `tidemark account import` if their passwords stay in LDAP"
                        % ", ".join(a.name for a in missing[:5]))
        return missing

    def make_accounts(self, accounts: list[Account]) -> None:
        """With passwords that nobody knows, until the operator sets others."""
        missing = self.missing_accounts(accounts)
        new_names = {account.name for account in missing}
        for account in accounts:
            if account.is_disabled and account.name not in new_names:
                say("warning: %s is disabled in the list, but the import does not block existing "
                    "accounts; use tidemark account block" % account.name)
        for account in missing:
            self.here.create(account.name, secrets.token_urlsafe(32),
                             BLOCKED if account.is_disabled else "")
            if account.is_disabled:
                say("%s: blocked because of the status in the list" % account.name)

    def preview(self, accounts: list[Account]) -> None:
        """Does not connect to the source."""
        missing = {account.name for account in self.missing_accounts(accounts)}
        for a in accounts:
            first = "" if a.name not in missing else (
                "created, blocked and " if a.is_disabled else "created and ")
            say("%s: would be %s%s %s%s" % (
                a.name, first, "compared with" if self.options.check else "copied from", a.there,
                ", with the password in the list" * bool(a.password)))
        print_result({"accounts": len(accounts), "created": len(missing), "dry_run": True},
                     "Nothing was changed, because this is a dry run.")


def run(options: Given) -> int:
    if options.check and options.repair:
        raise Usage("--check and --repair cannot be used together")
    if options.deleted and not options.repair:
        raise Usage("--deleted is valid only with --repair")
    if options.patience < 0:
        raise Usage("--patience: expected a number of seconds")
    logins.check_options(options)
    choice.check_options(options)
    accounts = accounts_of(options, rules_of(options))
    if options.dry_run:
        Importing(options, "").preview(accounts)
        return 0
    importing = Importing(options, password_for(options, accounts))
    importing.make_accounts(accounts)
    if not (options.check or options.repair or options.style or choice.is_given(options)):
        importing.survey = dovecot.survey_of(options.source, [a.there for a in accounts])
    return move_all(importing.move, accounts, options.jobs, importing.report)


def main(given: Given) -> int:
    return here.main(lambda: run(given))
