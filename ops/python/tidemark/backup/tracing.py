"""Started by ops/trace, whose head explains the options."""
from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from tidemark.backup.commands import admin_options, main, words_of
from tidemark.backup.story import Mail, Step, Story, chosen
from tidemark.backup.words import DAY_SECONDS, moment_of, size_text, time_text
from tidemark.migrate.admin import Admin, page_of
from tidemark.migrate.here import Usage
from tidemark.messages import say
from tidemark.terminal import clean

FLAGS = {  # what people call it when it is set, and when it is cleared
    "\\Seen": ("marked as read", "marked as unread"),
    "\\Flagged": ("flagged", "flag removed"),
    "\\Deleted": ("marked as deleted", "no longer marked as deleted"),
    "\\Answered": ("marked as answered", "no longer marked as answered"),
    "\\Draft": ("marked as a draft", "no longer marked as a draft"),
    "$forwarded": ("marked as forwarded", "no longer marked as forwarded"),
    "$junk": ("marked as junk", "no longer marked as junk"),
    "junk": ("marked as junk", "no longer marked as junk"),
    "$notjunk": ("marked as not junk", "no longer marked as not junk"),
    "nonjunk": ("marked as not junk", "no longer marked as not junk"),
}
FLAG_STEPS = 8  # of a mail that are told one by one
JOINED_SECONDS = 60


def shown(text: str) -> str:
    """What others wrote, so that it does nothing to a terminal."""
    return clean(text, lambda c: c.encode("unicode_escape").decode())


def who_text(who: dict[str, Any], account: str) -> str:
    if not who:
        return "the server"
    program = shown(who.get("program") or "an unidentified client")
    if who.get("service") == "lmtp":
        text = "MTA " + shown(who.get("program", ""))
    else:
        text = "%s (%s)" % (program, who.get("service", "").upper())
    if who.get("account", account) != account:
        text += " logged in as " + shown(who["account"])
    text += ", " + shown(who["address"]) if "address" in who else ""
    return text + (", session %d" % who["session"] if "session" in who else "")


def flag_text(name: str, on: bool) -> str:
    known = FLAGS.get(name) or FLAGS.get(name.lower())
    if known:
        return known[0 if on else 1]
    return ("tagged \"%s\"" if on else "tag \"%s\" removed") % shown(name)


def flags_text(step: Step) -> str:
    text = ", ".join([flag_text(f, True) for f in step.set] +
                     [flag_text(f, False) for f in step.cleared]) or "other flags changed"
    text += " in " + shown(step.folder)
    if step.some:
        return "possibly %s: the history groups %d such changes up to %s" % (
            text, step.changes, time_text(step.until or step.when)[11:])
    if step.changes:
        text += ", %d times" % step.changes
    if step.changes or step.until > step.when + JOINED_SECONDS:
        text += " until %s" % time_text(step.until or step.when)[11:]
    return text


def what_text(step: Step, about: dict[str, Any]) -> str:
    folder, to = shown(step.folder), shown(step.to)
    decision = shown(about.get("decision", ""))
    if step.what == "flagged":
        return flags_text(step)
    if step.what == "came":
        flags = ["already " + flag_text(f, True) for f in about.get("flags", ())]
        if decision.startswith(("filed into " + folder, "kept in " + folder)):
            return ", ".join([decision, *flags])
        return ", ".join(["arrived in " + folder, *flags, *([decision] if decision else [])])
    if step.what == "not-kept":
        return decision or "not stored"
    if step.what == "folder-deleted":
        return "deleted with the folder %s" % folder
    return "%s from %s%s" % (step.what, folder, " to " + to if to else "")


def title(about: dict[str, Any]) -> str:
    if not about:
        return "A message that arrived before the account history begins"
    parts = ['"%s"' % shown(about["subject"]) if "subject" in about
             else "A message without a subject"]
    sender = about.get("from") or about.get("sender")
    parts += ["from " + shown(sender)] if sender else []
    parts += [size_text(about["size"])] if "size" in about else []
    parts += ["<%s>" % shown(about["message_id"])] if "message_id" in about else []
    parts += ["queue id " + shown(about["queue_id"])] if "queue_id" in about else []
    return ", ".join(parts)


def joined(steps: Iterable[Step]) -> list[Step]:
    """Flags that one program changed at once are told at once."""
    told: list[Step] = []
    for s in steps:
        last = told[-1] if told else None
        if (last and s.what == last.what == "flagged" and (s.who, s.folder) == (
                last.who, last.folder) and not s.some and not last.some
                and s.when <= last.when + JOINED_SECONDS
                and not (set(s.set) & set(last.cleared) or set(s.cleared) & set(last.set))):
            told[-1] = replace(last, set=last.set + s.set, cleared=last.cleared + s.cleared,
                               until=max(last.until, s.until), modseq=s.modseq)
        else:
            told.append(s)
    return told


def shortened(steps: list[Step]) -> Iterable[Step | None]:
    """Of flags the newest changes. None: here some were left out."""
    flags = [i for i, s in enumerate(steps) if s.what == "flagged"]
    left_out = set(flags[:-FLAG_STEPS])
    for i, s in enumerate(steps):
        if i not in left_out:
            yield s
        elif i - 1 not in left_out:
            yield None


def print_step(step: Step, about: dict[str, Any], account: str) -> None:
    modseq = ", mod-sequence %d" % step.modseq if step.modseq else ""
    print("  %s  %s\n%21s  by %s%s" % (time_text(step.when), what_text(step, about), "",
                                       who_text(dict(step.who), account), modseq))


def print_mails(story: Story, mails: Iterable[Mail], account: str) -> None:
    """Old mails that had the same fate are told together."""
    together: dict[Any, list[Mail]] = {}
    for mail in mails:
        key = id(mail) if mail.about else (tuple(mail.steps), *story.folders(mail))
        together.setdefault(key, []).append(mail)
    for same in together.values():
        mail = same[0]
        print(title(mail.about) if len(same) == 1 else
              "%d messages that arrived before the account history begins" % len(same))
        for step in shortened(joined(mail.steps)):
            if step is None:
                print("%21s  ... older flag changes omitted; use --json to see them" % "")
            else:
                print_step(step, mail.about, account)
        folders = [shown(name) for name in story.folders(mail)]
        print("  now: %s\n" % ("in " + ", ".join(folders) if folders else "not in any folder"))


def options() -> argparse.Namespace:
    p = admin_options()
    p.add_argument("account")
    which = p.add_mutually_exclusive_group()
    which.add_argument("--message-id", default="")
    which.add_argument("--subject", default="")
    which.add_argument("--folder", default="")
    p.add_argument("--since")
    p.add_argument("--token")
    p.add_argument("--json", action="store_true")
    return p.parse_args(words_of(sys.argv[1:]))


def why_nothing_matches(story: Story, o: argparse.Namespace, since: float) -> str:
    """Points to the MTA only if neither the period nor a filter can have hidden the message."""
    if not story.began:
        return "this account has no history yet"
    if any(chosen(story, o.message_id, o.subject, o.folder)):
        return ("no matching message has an event since %s; use an earlier --since to see older "
                "events" % time_text(since))
    history = "the account history, which begins at %s," % time_text(story.began)
    if o.subject:
        return ("%s has no message with this subject. Subjects are recorded only while "
                "history.subjects is true; try --message-id" % history)
    if o.folder:
        return ("%s has no message in a folder with exactly this name. Omit --folder to see the "
                "messages of all folders" % history)
    return ("%s has no %s. If the message was sent after that time, check in the log of your MTA "
            "whether the message was delivered to this account"
            % (history, "message with this Message-ID" if o.message_id else "messages"))


def run() -> int:
    o = options()
    asked = bool(o.message_id or o.subject or o.folder)
    if "" in (o.account, o.since):
        raise Usage("the account name and --since must not be empty")
    since = moment_of(o.since) if o.since else 0 if asked else time.time() - DAY_SECONDS
    history = Admin(o.admin, o.token or "").get(page_of(o.account, "/history"))
    story = Story(history)
    mails = list(chosen(story, o.message_id, o.subject, o.folder, since))
    if o.json:
        print(json.dumps({"account": history["name"], "since": story.began, "mails": [
            {**m.about, "steps": [s.json() for s in m.steps], "folders": story.folders(m)}
            for m in mails]}))
    else:
        print_mails(story, mails, history["name"])
    if not mails:
        say(why_nothing_matches(story, o, since))
    return 0 if mails else 1


if __name__ == "__main__":
    sys.exit(main(run, "nothing was changed"))
