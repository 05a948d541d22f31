"""Started by ops/undelete, whose head explains the options.

The history of the account says what was deleted lately, and when it was where (recalling.py). What
was before it began is searched for in the backups (searching.py).
"""
from __future__ import annotations

import argparse
import os
import shlex
import time

from tidemark.backup.backups import Backups
from tidemark.backup.choose import near
from tidemark.backup.commands import guarded, tell
from tidemark.backup.elsewhere import Places, tell as tell_places
from tidemark.backup.heal_hint import same_server_words
from tidemark.backup.recalling import Recalling
from tidemark.backup.remembered import Remembered
from tidemark.backup.reviving import Reviving
from tidemark.backup.searching import Searching
from tidemark.backup.session import Server
from tidemark.backup.vault import Share, Vault
from tidemark.backup.words import counted, span_of, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.admin import page_of
from tidemark.admin import AdminError
from tidemark.messages import Trouble, say

NOW_SECONDS = 60   # what was backed up since is as good as now


class Undeleting:
    """One account."""

    def __init__(self, reviving: Reviving, backups: Backups, since: float) -> None:
        self.reviving, self.backups, self.since = reviving, backups, since
        self.account = reviving.account
        self.is_sure = True  # that nothing else is gone
        self.looked = "from %s to now" % time_text(since)
        self.names = set(reviving.present.boxes)
        self.places: Places = {}

    def remembered(self) -> Remembered:
        r, boxes = self.reviving, self.reviving.present.boxes
        try:
            history = r.here.admin.get(page_of(self.account, "/history"))
        except AdminError:  # a cluster that is not finalized has none
            history = {"folders": [], "events": []}
        return Remembered(history, self.since, r.folders, r.now.closed, {
            name for name, box in boxes.items() if box.special_use == "\\Drafts"}, r.trash)

    def all(self) -> None:
        r, remembered = self.reviving, self.remembered()
        began = max(remembered.began, self.backups.restored())
        is_older = self.since < began and (began == float("inf") or self.backups.began() < began)
        if is_older:
            r.present.learn_all()
        elif self.since < began:
            self.looked = "from %s to now" % time_text(began)
        recalling = Recalling(r, remembered, self.backups)
        recalling.all()
        self.is_sure = recalling.is_sure
        self.names |= set().union(*remembered.called.values())
        if is_older:
            # Backups from before a restore may have other messages under the same UIDs.
            self.search(began, remembered.arrivals() if began == remembered.began else {})
        r.folders_back()
        self.check_folders()
        say("%s: searched %s; %s" % (self.account, self.looked, self.found()))
        recalling.tell_lost()
        self.places = r.elsewhere.places(r.trash)

    def search(self, until: float, recorded: dict[int, set[int]]) -> None:
        """What the history does not know."""
        searching = Searching(self.reviving, recorded)
        shares = self.backups.shares_with(until)
        for share in shares:
            searching.all(share, self.since, until)
        searching.tell_undecided()
        self.is_sure = self.is_sure and searching.is_sure
        self.names |= searching.names
        self.looked = looked_at(shares, self.since)

    def check_folders(self) -> None:
        for folder in self.reviving.folders:
            if folder not in {n.lower() for n in self.names}:
                raise Trouble("there was no folder '%s'; known folders include: %s"
                              % (folder, near(folder, self.names)))

    # ---- what people read last ----

    def found(self) -> str:
        r = self.reviving
        if r.result.added:
            return "recovered %s" % counted(r.result.added, "deleted message", "deleted messages")
        if r.result.problems or not self.is_sure:
            return "no messages were recovered"
        if r.folders:
            return "there is nothing to recover in the specified folders"
        if r.drafts:
            return "there is nothing to recover (drafts are searched only with --folder)"
        return "there is nothing to recover"


def looked_at(shares: list[Share], since: float) -> str:
    """Where it was searched for in backups."""
    times = [at for share in shares for at in share.whole_times()]
    until = "now" if max(times) > time.time() - NOW_SECONDS else time_text(max(times))
    return "from %s to %s" % (time_text(max(since, min(times))), until)


def copy_back_command(options: argparse.Namespace, account: str, folder: str, at: float) -> str:
    """Returns the command that copies moved messages into their former folder."""
    words = [account, "--folder", folder, "--at", time_text(at), "--into",
             *same_server_words(options, options.server)]
    words += ["--insecure"] if options.insecure else []
    return "%s %s" % (os.environ["ME"].replace("undelete", "restore"), shlex.join(words))


def undelete(options: argparse.Namespace, here: Server, backups: Backups, name: str,
             since: float) -> Undeleting:
    try:
        reviving = Reviving(options.program, here, name, {f.lower() for f in options.folder},
                            backups.there)
    except AdminError as e:
        if e.status != 404:
            raise
        raise Trouble("there is no account %s; existing accounts include: %s"
                      % (name, near(name, here.admin.accounts()))) from e
    found = Undeleting(reviving, backups, since)
    try:
        found.all()
    except Trouble as e:
        if backups.there() or not (advice := backups.advice(name)):
            raise
        raise Trouble("%s; %s" % (e, advice)) from e
    finally:
        reviving.now.close()
    if not (found.is_sure and backups.there()) and (advice := backups.advice(name)):
        if found.is_sure:
            say("%s: to search further, %s" % (name, advice))
        else:
            reviving.result.problems.append("to search further, " + advice)
    reviving.carried.report()
    tell_places(name, found.places, lambda *what: copy_back_command(options, name, *what))
    return found


@guarded("run the same command again to continue")
def run(options: Given) -> int:
    since = time.time() - span_of(options.since)
    here = Server(options)
    backups = Backups(Vault(options.source), here.admin)
    done = [undelete(options, here, backups, name, since) for name in options.names]
    elsewhere = [{"account": u.account, "folder": folder, "messages": len(mails)}
                 for u in done for folder, mails in u.places.items()]
    return tell([u.reviving.result for u in done], {
        "backups": sum(u.reviving.moments for u in done), "elsewhere": elsewhere})
