"""The program of ops/trace."""
from __future__ import annotations

import argparse
import json
import time
from collections import Counter
from typing import Any

from tidemark.admin import AdminError
from tidemark.backup.commands import guarded
from tidemark.backup.linking import linked, name_from_sources
from tidemark.backup.story import Mail, Step, Story
from tidemark.backup.trace_text import ATTEMPTS, print_attempts, print_folder_steps, print_mails
from tidemark.backup.words import DAY_SECONDS, counted, moment_of, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.admin import Admin, page_of
from tidemark.migrate.here import Usage
from tidemark.messages import say

Json = dict[str, Any]


def matches(mail: Mail, o: argparse.Namespace, folders: set[int]) -> bool:
    """`folders` are those that --folder names."""
    about = mail.about
    addresses = " ".join(about.get(key, "") for key in ("from", "sender", "recipient"))
    return ((not o.message_id or about.get("message_id") == o.message_id.strip(" <>"))
            and o.subject.casefold() in about.get("subject", "").casefold()
            and o.address.casefold() in addresses.casefold()
            and (not o.folder or any(folders.intersection(s.folders) for s in mail.steps)))


def last_time(mail: Mail) -> int:
    return max(max(s.when, s.until) for s in mail.steps)


def folder_steps(story: Story, o: argparse.Namespace, since: float) -> list[Step]:
    """Returns deletions and renames of folders, which also affect messages without any event."""
    if o.message_id or o.subject or o.address:
        return []
    named = story.called(o.folder)
    return [s for s in story.folder_steps
            if s.when >= since and (not o.folder or s.folders[0] in named)]


def unrecorded_attempts(report: Json, history: Json, o: argparse.Namespace,
                        since: float) -> list[Json]:
    """Returns the failed deliveries that the nodes remember and that the history lacks."""
    recorded = Counter((a["what"], a["detail"]) for e in history["events"]
                       for about in e.get("mails", ()) for a in about.get("actions", ()))
    has_old_notes = any(f["what"] == "not-stored" for f in report["filters"])
    found = [{**f, "times": f["times"] - recorded[f["what"], f["detail"]]}
             for f in report["filters"] if f["what"] in ATTEMPTS and f["last"] >= since
             and not (has_old_notes and f["what"] in ("refused", "discarded"))
             and (f["tried"] or o.address.casefold() in f["detail"].casefold())]
    return [f for f in found if f["times"] > 0 and not o.folder]


def why_nothing_matches(story: Story, o: argparse.Namespace, history: Json) -> str:
    """Points to the MTA only if neither the period nor a filter can have hidden the message."""
    if not story.began:
        return "this account has no history yet"
    text = "the account history, which begins at %s, has no " % time_text(story.began)
    if o.folder:
        return text + ("message in a folder with exactly this name. Omit --folder to see the "
                       "messages of all folders")
    if o.subject:
        text += ("message with this subject. Subjects are recorded only while history.subjects is "
                 "true; try --message-id or --address")
    else:
        text += ("%s. If the message was sent after that time, check in the log of your MTA "
                 "whether the message was delivered to this account" % (
                     "message with this Message-ID" if o.message_id
                     else "message from or to this address" if o.address else "messages"))
    if nameless := sum(not m.about for m in story.mails):
        text += (". The history also has events of %s whose subject and sender are unknown; use "
                 "--folder or only --since to see them" % counted(nameless, "message", "messages"))
    if limited := [e["when"] for e in history["events"] if e.get("at_limit")]:
        text += (". Too many deliveries failed in the hour of %s for all of them to be recorded; "
                 "see the server's log" % time_text(limited[-1]))
    return text


def story_of(admin: Admin, account: str) -> Story | None:
    try:
        return Story({**admin.get(page_of(account, "/history")), "flags": []})
    except AdminError:
        return None


@guarded("nothing was changed")
def run(o: Given) -> int:
    if len(o.only("message_id", "subject", "folder")) > 1:
        raise Usage("specify only one of --message-id, --subject and --folder")
    asked = bool(o.message_id or o.subject or o.folder or o.address)
    if "" in (o.account, o.since):
        raise Usage("the account name and --since must not be empty")
    since = moment_of(o.since) if o.since else 0 if asked else time.time() - DAY_SECONDS
    admin = Admin(o.admin, o.token or "")
    report = admin.get(page_of(o.account, ""))
    name = report["name"]
    history = admin.get(page_of(name, "/history"))
    story = Story(history)
    name_from_sources(story.mails, lambda account: story_of(admin, account))
    named = story.called(o.folder)
    matching = [m for m in linked(story.mails) if matches(m, o, named)]
    mails = [m for m in matching if last_time(m) >= since]
    folders = folder_steps(story, o, since)
    is_answered = bool(mails and (o.message_id or o.subject))
    attempts = [] if is_answered else unrecorded_attempts(report, history, o, since)
    if o.json:
        print(json.dumps({"account": name, "since": story.began, "mails": [
            {**m.about, "steps": [s.json() for s in m.steps], "folders": story.folders(m)}
            for m in mails], "folder_steps": [s.json() for s in folders], "attempts": attempts}))
    else:
        print_mails(story, mails, name, {f["id"] for f in history["folders"] if f.get("sent_mail")})
        print_folder_steps(folders, name)
        print_attempts(attempts)
    if mails or folders:
        return 0
    if matching:
        say("no matching message has an event since %s; use an earlier --since to see older events"
            % time_text(since))
    elif attempts:
        say("no stored message matches; the message may be one of the failed deliveries above")
    else:
        say(why_nothing_matches(story, o, history))
    return 1
