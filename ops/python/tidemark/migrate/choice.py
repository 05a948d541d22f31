"""choice.py: decides which folders of an account are imported, and under which names.

The defaults for Exchange and Gmail are chosen at an account's first import and stored with the
account, so an account that began without them continues without them. Renames are stored too,
because a run that forgot one would import the folder a second time.
"""
from __future__ import annotations

import argparse
import json
import re
import unicodedata
from dataclasses import asdict, dataclass, field, replace

from tidemark.imap import Refused
from tidemark.migrate import names
from tidemark.migrate.usage import Usage
from tidemark.migrate.hidden_mail import NO_ALL_MAIL, SHOW_ALL_MAIL, HiddenMail
from tidemark.migrate.imap_mailbox import GMAIL
from tidemark.migrate.imap_store import ImapStore
from tidemark.migrate.mail import Folder, Mailbox, Result, State
from tidemark.migrate.tidemark import MARK, Target, Tidemark

SETTINGS = MARK + "/folders"
CUT_OFF_FOLDERS = MARK + "/cut-off"  # HiddenMail.cut_off
EXCHANGE = re.compile(rb"Microsoft.Exchange", re.I)
EXCHANGE_FOLDERS = {"Calendar", "Contacts", "Deleted Items", "Outbox"}
ALL_MAIL = ("[Gmail]/All Mail", "[Google Mail]/All Mail")  # if the attribute \All is missing
# Exchange names its folders in the language of the mailbox, and gives them no attribute.
NOT_MAIL = [names.split("|") for names in (
    "Calendar|Contacts|Suggested Contacts|Tasks",
    "Kalender|Kontakte|Vorgeschlagene Kontakte|Aufgaben",
    "Calendrier|Contacts|Contacts suggérés|Tâches",
    "Calendario|Contactos|Contactos sugeridos|Tareas",
    "Calendario|Contatti|Contatti suggeriti|Attività", "Agenda|Contactpersonen|Taken",
    "Calendário|Contatos|Tarefas", "Calendário|Contactos|Tarefas", "Kalender|Kontakter|Uppgifter",
    "Kalender|Kontakter|Oppgaver", "Kalender|Kontakter|Opgaver", "Kalender|Kontaktpersoner|Opgaver",
    "Kalenteri|Yhteystiedot|Tehtävät", "Kalendarz|Kontakty|Zadania", "Kalendář|Kontakty|Úkoly",
    "Naptár|Névjegyalbum|Feladatok", "Takvim|Kişiler|Görevler", "Календарь|Контакты|Задачи",
    "予定表|連絡先|タスク", "日历|联系人|任务")]


@dataclass
class Settings:
    mail_only: bool = False  # Exchange's calendar, contacts and tasks are left out
    all_mail: str = "full"
    renames: dict[str, str] = field(default_factory=dict)


def folder_name(text: str) -> str:
    return names.from_levels(text.strip("/").split("/")) if text.strip("/") else ""


def is_given(options: argparse.Namespace) -> bool:
    return bool(options.exclude or options.include or options.rename or options.all_mail)


def renames_of(options: argparse.Namespace) -> dict[str, str]:
    found: dict[str, str] = {}
    for text in options.rename:
        old, equals, new = text.rpartition("=")
        old, new = folder_name(old), folder_name(new)
        if not equals or not old:
            raise Usage("--rename: expected OLD=NEW instead of '%s'" % text)
        if "INBOX" in (old, new):
            raise Usage("--rename: INBOX cannot be renamed or replaced")
        if found.setdefault(old, new) != new:
            raise Usage("--rename: %s is renamed twice" % old)
    return found


def patterns_of(options: argparse.Namespace) -> dict[str, str]:
    """Returns the folder pattern of each option, by the option's text."""
    return {"%s %s" % (option, pattern): pattern for option, patterns in (
        ("--exclude", options.exclude), ("--include", options.include),
        ("--rename", list(renames_of(options)))) for pattern in patterns}


def check_options(options: argparse.Namespace) -> None:
    renames_of(options)
    if "INBOX" in map(folder_name, options.exclude):
        raise Usage("--exclude: INBOX cannot be left out")


def renamed(name: str, renames: dict[str, str]) -> str:
    """Applies the rule for the folder itself, or for its nearest parent that has one."""
    old = max((old for old in renames if matches(old, name, is_exact=True)), key=len, default="")
    return ((renames[old] + name[len(old):]).lstrip("/") or name) if old else name


def matches(pattern: str, name: str, is_exact: bool = False) -> bool:
    """Returns whether the pattern matches the folder or a parent. Only * is special, because
    Gmail's names contain brackets."""
    if is_exact:
        return (name + "/").startswith(pattern + "/")
    parts = unicodedata.normalize("NFC", pattern).strip("/").split("*")
    return re.fullmatch(".*".join(map(re.escape, parts)) + "(/.*)?", name, re.I) is not None


def is_exchange(store: ImapStore, folders: list[Folder]) -> bool:
    """An administrator can change the greeting."""
    return (EXCHANGE.search(store.imap.greeting) is not None
            or bool(store.imap.capabilities & {"CLIENTACCESSRULES", "XPROXY3"})
            or (store.session.is_remote and EXCHANGE_FOLDERS <= {f.name for f in folders}))


def is_all_mail(folder: Folder) -> bool:
    return folder.special_use == "\\All" or folder.name in ALL_MAIL


def not_mail(folders: list[Folder]) -> list[str]:
    """Returns the names in one language only, because the others may be mail folders."""
    present = {folder.name.partition("/")[0] for folder in folders}
    return max(NOT_MAIL, key=lambda language: len(present.intersection(language)))


class ChosenStore:
    """Presents the source account as it is to be in Tidemark."""

    def __init__(self, store: ImapStore, target: Tidemark, options: argparse.Namespace,
                 result: Result) -> None:
        self.store, self.target, self.options, self.result = store, target, options, result
        self.here = target.mailboxes()
        self.copies = {name: box for name, box in self.here.items() if box.copied.uidvalidity}
        listed = store.folders()
        store.session.sizes.are_ignored = options.keep_truncated
        store.session.sizes.are_estimates = is_exchange(store, listed) or store.imap.can(GMAIL)
        self.stored = self.load_settings(listed)
        self.settings = replace(self.stored, all_mail=options.all_mail or self.stored.all_mail,
                                renames=self.stored.renames | renames_of(options))
        self.instead = store.instead
        self.original = listed + self.omitted(listed)
        self.not_mail = not_mail(listed) if self.settings.mail_only else []
        self.chosen = [self.as_here(f) for f in self.original if not self.reason(f.name)]
        self.chosen.sort(key=lambda folder: folder.is_rest)  # it depends on all the others
        result.matched = {option for option, pattern in patterns_of(options).items()
                          if any(matches(pattern, f.name, is_exact=option.startswith("--rename"))
                                 for f in self.original)}
        self.check_names()
        self.follow_renames()
        self.kept = self.leave_out()
        self.hidden = HiddenMail(result.problems, save=self.save_cut_off)
        if store.imap.can(GMAIL):
            self.find_hidden_mail()

    def find_hidden_mail(self) -> None:
        self.hidden.lacks_all_mail = not any(map(is_all_mail, self.original))
        if self.hidden.lacks_all_mail and self.options.without_all_mail:
            self.result.remarks.append(NO_ALL_MAIL)
        elif self.hidden.lacks_all_mail:
            self.result.problems.append(NO_ALL_MAIL + SHOW_ALL_MAIL)
        earlier = json.loads(self.target.entry(CUT_OFF_FOLDERS) or "{}")
        states = {} if self.options.no_size_limit else self.store.states(self.original)
        if not self.options.no_size_limit:
            self.hidden.learn_sizes([state.messages for state in states.values()])
        for name, limit in earlier.items():
            self.hidden.check(name, limit)
        if earlier and not self.hidden.cut_off:
            self.save_cut_off({})
        for name, state in states.items():
            if not self.reason(name):
                self.hidden.check(self.name_here(name), state.messages)

    def save_cut_off(self, folders: dict[str, int]) -> None:
        self.target.annotate(CUT_OFF_FOLDERS, json.dumps(folders) if folders else "")

    # ---- settings ----

    def load_settings(self, listed: list[Folder]) -> Settings:
        self.text = self.target.entry(SETTINGS)
        if self.text:
            values = json.loads(self.text)
            return Settings(values["mail_only"], values["all_mail"], values["renames"])
        if self.copies:
            return Settings()
        return Settings(mail_only=is_exchange(self.store, listed),
                        all_mail="rest" if self.store.imap.can(GMAIL) else "full")

    def save_settings(self) -> None:
        text = json.dumps(asdict(self.settings))
        if text != (self.text or json.dumps(asdict(Settings()))) and not self.options.check:
            self.target.annotate(SETTINGS, text)

    # ---- names ----

    def name_here(self, name: str) -> str:
        return renamed(name, self.settings.renames)

    def earlier_name(self, name: str) -> str:
        return renamed(name, self.stored.renames)

    def as_here(self, folder: Folder) -> Folder:
        is_rest = (self.settings.all_mail == "rest" and self.store.imap.can(GMAIL)
                   and is_all_mail(folder))
        return replace(folder, name=self.name_here(folder.name), is_rest=is_rest,
                       special_use="" if is_rest else folder.special_use)

    def origins_of(self, name: str) -> list[str]:
        """Returns the names on the source that an earlier run may have imported as `name`."""
        rules = self.stored.renames
        guesses = {name} | {old + "/" + name if not new else old + name[len(new):]
                            for old, new in rules.items()}
        return sorted(guess for guess in guesses if self.earlier_name(guess) == name)

    def omitted(self, listed: list[Folder]) -> list[Folder]:
        """Returns the folders that have a copy and still exist, although LIST lacks them."""
        unlisted = self.copies.keys() - {self.earlier_name(f.name) for f in listed}
        return [folder for name in sorted(unlisted) if (folder := self.find(name)) is not None]

    def find(self, name: str) -> Folder | None:
        """The source's own spelling comes first, because the translation of a name cannot always be
        reversed, and the source's prefix or separator may have changed."""
        origins = self.origins_of(name) or [name]
        if raw := self.target.raw_name(name):
            spelled = names.from_wire(raw, self.store.separator, self.store.prefix)
            if folder := self.store.find(spelled if spelled in origins else origins[0], raw):
                return folder
        return next(filter(None, map(self.store.find, origins)), None)

    def check_names(self) -> None:
        first: dict[str, str] = {}
        for folder in self.original:
            name = self.name_here(folder.name)
            if first.setdefault(name, folder.name) != folder.name:
                raise Refused("--rename", "the folders %s and %s would both be named %s, and the "
                              "import does not merge folders" % (first[name], folder.name, name))

    def follow_renames(self) -> None:
        """Renames the copies that arrived under earlier rules, and then stores the settings."""
        moves = [(self.copies[self.earlier_name(f.name)], self.name_here(f.name))
                 for f in sorted(self.original, key=lambda f: f.name.count("/"))
                 if self.earlier_name(f.name) in self.copies]
        for box, new in moves if self.settings.renames != self.stored.renames else ():
            now = next(b for b in self.here.values() if b.number == box.number)
            if now.name != new:
                self.move(now, new)
        self.save_settings()

    def move(self, box: Target, new: str) -> None:
        if self.options.check or self.options.repair:
            raise Refused(box.name, "the folder was imported under this name; run the import "
                                    "without --check or --repair to rename it")
        other = self.here.get(new)
        if other is not None and (other.copied.uidvalidity or other.state.uidnext > 1):
            raise Refused(box.name, "cannot rename the folder to %s, which is in use in Tidemark"
                          % new)
        if other is not None:
            self.target.delete(new)
        self.target.goes(box)
        self.target.rename(box.name, new)
        self.result.changed += 1
        self.here = self.target.mailboxes()

    # ---- folders that are left out ----

    def reason(self, name: str) -> str:
        """Returns why the source's folder is left out, as a key of tally.REASONS, or ""."""
        if name == "INBOX" or any(matches(p, name) for p in self.options.include):
            return ""
        if any(matches(p, name) for p in self.options.exclude):
            return "excluded"
        if name.partition("/")[0] in self.not_mail and self.earlier_name(name) not in self.copies:
            return "calendar_or_contacts"
        return ""

    def leave_out(self) -> set[str]:
        """Reports those folders. Returns the names in Tidemark that the import must not touch."""
        folders = [f for f in self.original if self.reason(f.name)]
        states = self.store.states(folders)
        for f in folders:
            count = states[f.name].messages if f.name in states else 0
            self.result.tally.leave_out(self.name_here(f.name), count, self.reason(f.name))
        for reason, text in (("excluded", "left out because of --exclude"), (
                "calendar_or_contacts", "left out Exchange's calendar, contact and task folders, "
                                        "which --include would import")):
            if some := [f.name for f in folders if self.reason(f.name) == reason]:
                self.result.remarks.append("%s: %s" % (text, ", ".join(some)))
        # A folder may also have been renamed on the source to a name that is left out.
        validities = {state.uidvalidity for name, state in states.items()
                      if self.name_here(name) not in self.here}
        kept = {name for name, box in self.here.items() if box.copied.uidvalidity in validities
                or any(self.reason(origin) == "excluded" for origin in self.origins_of(name))}
        return (kept | {self.name_here(f.name) for f in folders}) - {f.name for f in self.chosen}

    # ---- mail.Store ----

    def folders(self) -> list[Folder]:
        return self.chosen

    def subscriptions(self) -> set[str]:
        return {self.name_here(name) for name in self.store.subscriptions()
                if not self.reason(name)}

    def states(self, folders: list[Folder]) -> dict[str, State]:
        return self.store.states(folders)

    def open(self, folder: Folder) -> Mailbox:
        return self.store.open(folder)

    def close(self) -> None:
        self.store.close()
