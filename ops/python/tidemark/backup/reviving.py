"""reviving.py: what an account had at a moment and has nowhere now comes back into its folder."""
from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tidemark.backup.back import MADE, Back, Known, known
from tidemark.backup.carrying import Carried, carry_into_acl
from tidemark.backup.elsewhere import Elsewhere, is_in
from tidemark.backup.exclusion import exclusive_session
from tidemark.backup.identity import Identity, identity_of, is_name_reused, name_in_backup
from tidemark.backup.later import Base, Later
from tidemark.backup.present import Moment, Present
from tidemark.backup.session import Server
from tidemark.backup.unpack import Wanted, past
from tidemark.backup.vanished import Last, Vanished, copied
from tidemark.backup.vault import Share
from tidemark.backup.words import counted, number_text, time_text
from tidemark.migrate.admin import Admin
from tidemark.migrate.mail import Result
from tidemark.migrate.tidemark import Target, Tidemark
from tidemark.admin import AdminError
from tidemark.imap import Refused
from tidemark.messages import say
from tidemark.progress import Progress

ALL = "1:*"


class Reviving:
    """`folders`: their names in lower case; none: all."""
    backup: tuple[Admin, float]  # the server and the time of the backup that account_at() has open
    base: Base                   # likewise
    earlier: Identity            # of the account in it

    def __init__(self, program: str, here: Server, account: str, folders: set[str],
                 shares: Callable[[], list[Share]]) -> None:
        self.program, self.here, self.account, self.folders = program, here, account, folders
        self.now = exclusive_session(here, account)
        self.identity = identity_of(here.admin, account)
        self.shares = shares
        self.carried = Carried()
        self.has_skipped_earlier = False
        self.present = Present(self.now)
        self.elsewhere = Elsewhere(self.present)
        boxes = self.present.boxes
        self.names = {box.number: name for name, box in boxes.items()}
        self.trash = next((name for name, box in boxes.items() if box.special_use == "\\Trash"),
                          "Trash")
        self.vanished = Vanished(boxes, self.trash)
        self.result = Result(account)
        self.kept: dict[str, int] = {}  # deleted mail that is still in a folder: UIDs by EMAILID
        self.moments = 0  # that were looked at
        self.drafts = "" if folders else next((  # a folder that is not looked at
            name for name, box in boxes.items()
            if box.special_use == "\\Drafts" and box.state.messages), "")

    @functools.cached_property
    def later(self) -> Later:
        """It is made late, because a search may first make a new backup."""
        return Later(self.program, self.shares(), self.here.admin, {self.identity.lineage()})

    def is_wanted(self, box: Target) -> bool:
        """Mail programs expunge old versions of drafts all the time."""
        if self.folders:
            return box.name.lower() in self.folders
        return box.special_use != "\\Drafts" and not box.name.startswith(MADE)

    @contextmanager
    def account_at(self, share: Share, moment: float,
                   entry: int = 0) -> Iterator[tuple[Tidemark | None, float]]:
        """The account as it was, if it was there; and when that was. An earlier account with the
        same name is treated as absent. With `entry`, the changes after the last run before `moment`
        are replayed up to that log entry."""
        run = share.run(max(t for t in share.whole_times() if t <= moment))
        only = self.here.admin.partition(self.account, run.partitions)
        self.moments += 1
        with past(self.program, Wanted(share, run, moment, only, entry),
                  self.here.admin) as (there, reached):
            name = name_in_backup(there.admin, self.account, self.identity)
            try:
                then = there.account(name)
            except AdminError as e:
                if e.status != 404:
                    raise
                yield None, reached
                return
            try:
                self.backup, self.base = (there.admin, reached), Base(run, reached, {})
                yield then if self.is_in_backup(there.admin, name) else None, reached
            finally:
                then.close()

    def is_in_backup(self, backup: Admin, name: str) -> bool:
        """Returns whether the backup's account with this name is the current account."""
        found = self.earlier = identity_of(backup, name)
        if found.is_same(self.identity):
            return True
        if not self.has_skipped_earlier:
            self.has_skipped_earlier = True
            say("%s: skipping the backups of an earlier account with this name (created %s)"
                % (self.account, time_text(found.created)))
        return False

    def may_grant(self, folder: str, identifier: str) -> bool:
        """Returns False for the name of a deleted account that another account has reused."""
        if (identifier == "anyone" or identifier.startswith("$")
                or not is_name_reused(self.here.admin, *self.backup, identifier)):
            return True
        say("%s: not sharing %s with %s, because the rights belonged to an earlier account with "
            "that name" % (self.account, folder, identifier))
        return False

    def folder(self, moment: Moment, share: Share, box: Target, at: float,
               uids: str = ALL) -> list[Known]:
        """What it had and nobody has now comes back. All of these messages that it had."""
        name = box.name
        here = known(moment.then.open(name), uids)
        self.present.learn_sizes({m.size for m in here})
        if self.folders or not is_in(name, self.trash):  # nobody misses it there
            self.elsewhere.add(name, here, at)
        lost = moment.lost(name, here)
        if lost:
            self.put_back(moment.then, box, lost)
            self.present.add(lost)
        if uids == ALL:
            copies = len(self.vanished.missing(name, here))
            self.vanished.add(box.state.uidvalidity, Last(name, at, share, len(here), copies))
        return here

    def put_back(self, then: Tidemark, box: Target, some: list[Known]) -> None:
        """Also if the folder has another name now."""
        with Progress("restoring messages", len(some), number_text) as progress:
            back = Back(then, self.now, self.result, progress.add, self.may_grant,
                        (self.earlier, self.identity))
            back.narrow = functools.partial(carry_into_acl, self.later, self.base, self.carried,
                                            (self.account, self.earlier))
            into = self.names.get(box.number, box.name)
            kept = [m.emailid for m in some if m.emailid in self.kept]
            back.put_back(then.open(box.name), box.name,
                          [m for m in some if m.emailid not in self.kept], into)
            self.take_out([self.kept.pop(emailid) for emailid in kept], into)
        self.present.texts.update(back.texts)
        self.vanished.came_back(box.name, some)

    def take_out(self, uids: list[int], into: str) -> None:
        """Of the folder where the server keeps deleted mail."""
        if not uids:
            return
        try:
            self.now.move(next(iter(self.now.closed)), sorted(uids), into)
            self.result.added += len(uids)
        except Refused as e:
            self.result.problems.append("%s: cannot move the deleted messages back: %s"
                                        % (into, e.text))

    def folders_back(self) -> None:
        """Once all moments were looked at: those whose mails have copies elsewhere."""
        for last in self.vanished.folders():
            with self.account_at(last.share, last.time) as (then, _):
                some = self.vanished.missing(last.name, copied(then, last.name)) if then else []
                if then and some:
                    self.put_back(then, then.mailboxes()[last.name], some)
                    self.elsewhere.forget(last.name, some)
                    say("%s: recovered the folder %s; %s in other folders" % (
                        self.account, last.name, counted(len(some), "of its messages also exists",
                                                         "of its messages also exist")))
