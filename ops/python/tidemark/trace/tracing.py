"""The program of ops/trace."""
from __future__ import annotations

import argparse
import json
import math
import time
from typing import Any

from tidemark.account.show import SCRAM_REASONS
from tidemark.backup.commands import guarded
from tidemark.backup.words import DAY_SECONDS, counted, moment_of, time_text
from tidemark.cli.parser import Given
from tidemark.migrate.admin import Admin, page_of
from tidemark.migrate.usage import Usage
from tidemark.messages import say
from tidemark.trace.trace_text import (ATTEMPTS, print_attempts, print_folder_steps, print_mails,
                                       print_scram_failures, print_worded)
from tidemark.trace.traced import Trace, about_of, read_trace

Json = dict[str, Any]

OLDER_NODE_MAILS_MAX = 200


def unrecorded_attempts(report: Json, trace: Trace, o: argparse.Namespace,
                        since: float) -> list[Json]:
    """Returns the failed deliveries that the nodes remember and that the history lacks."""
    has_old_notes = any(f["what"] == "not-stored" for f in report["filters"])
    found = [{**f, "times": f["times"] - trace.actions.get((f["what"], f["detail"]), 0)}
             for f in report["filters"] if f["what"] in ATTEMPTS and f["last"] >= since
             and not (has_old_notes and f["what"] in ("refused", "discarded"))
             and (f["tried"] or o.address.casefold() in f["detail"].casefold())]
    return [f for f in found if f["times"] > 0 and not o.folder]


def why_nothing_matches(trace: Trace, o: argparse.Namespace) -> str:
    """Points to the MTA only if neither the period nor a filter can have hidden the message."""
    if not trace.began:
        return "this account has no history yet"
    text = "the account history, which begins at %s, has no " % time_text(trace.began)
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
                     else "message with all these words" if o.search
                     else "message from or to this address" if o.address else "messages"))
    if nameless := trace.nameless:
        text += (". The history also has events of %s whose subject and sender are unknown; use "
                 "--folder or only --since to see them" % counted(nameless, "message", "messages"))
    if trace.at_limit:
        text += (". Too many deliveries failed in the hour of %s for all of them to be recorded; "
                 "see the server's log" % time_text(trace.at_limit))
    return text


def trace_on_older_node(admin: Admin, name: str, o: argparse.Namespace, since: int) -> int:
    """A node of release 0.12.0 has only the search of the web console."""
    answer = read_trace(admin, name, since=since, limit=OLDER_NODE_MAILS_MAX,
                        search=o.search or o.message_id or o.subject or o.folder or o.address)
    if o.json:
        print(json.dumps({"account": name, "since": answer["since"], "mails": [
            {**about_of(m), "steps": m["steps"], "folders": m["folders"]}
            for m in reversed(answer["mails"]) for _ in range(m["count"])],
            "folder_steps": answer["folder_steps"][::-1], "attempts": []}))
    else:
        print_worded(answer)
    say("this node runs an earlier release, so this trace is incomplete: it has at most %d "
        "messages, one filter that matches any field, fewer details, and no subjects from other "
        "accounts or failed deliveries. Use --admin with an upgraded node" % OLDER_NODE_MAILS_MAX)
    return 0 if answer["mails"] or answer["folder_steps"] else 1


@guarded("nothing was changed")
def run(o: Given) -> int:
    if len(o.only("message_id", "subject", "folder")) > 1:
        raise Usage("specify only one of --message-id, --subject and --folder")
    asked = bool(o.search or o.message_id or o.subject or o.folder or o.address)
    if "" in (o.account, o.since):
        raise Usage("the account name and --since must not be empty")
    since = moment_of(o.since) if o.since else 0 if asked else time.time() - DAY_SECONDS
    admin = Admin(o.admin, o.token or "")
    report = admin.get(page_of(o.account, ""))
    name = report["name"]
    first_second = max(math.ceil(since), 0)
    trace = Trace.read(admin, name, since=first_second, message_id=o.message_id, subject=o.subject,
                       folder=o.folder, address=o.address, search=o.search)
    if trace is None:
        return trace_on_older_node(admin, name, o, first_second)
    mails, folders = trace.mails, trace.folder_steps
    is_answered = bool(mails and (o.search or o.message_id or o.subject))
    attempts = [] if is_answered else unrecorded_attempts(report, trace, o, since)
    logins = [] if is_answered else [f for f in report["failures"]
                                     if f["what"] in SCRAM_REASONS and f["last"] >= since]
    if o.json:
        print(json.dumps({"account": name, "since": trace.began, "mails": [
            {**m.about, "steps": [s.json() for s in m.steps], "folders": m.folders}
            for m in mails], "folder_steps": [s.json() for s in folders], "attempts": attempts,
            **({"failed_logins": logins} if logins else {})}))
    else:
        print_mails(trace, mails, name, trace.sent_folders)
        print_folder_steps(folders, name)
        print_attempts(attempts)
        print_scram_failures(logins)
    if trace.is_truncated:
        say("the account history is too long to be traced whole, so some events are missing; "
            "GET %s lists them all" % page_of(name, "/history"))
    if mails or folders:
        return 0
    if trace.matching:
        say("no matching message has an event since %s; use an earlier --since to see older events"
            % time_text(since))
    elif attempts:
        say("no stored message matches; the message may be one of the failed deliveries above")
    else:
        say(why_nothing_matches(trace, o))
    return 1
