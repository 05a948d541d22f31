"""The output of `account secure` and `account review`."""
from __future__ import annotations

import shlex
from typing import Any, Iterator

from tidemark.messages import command_of
from tidemark.terminal import clean, time_text

ACTIONS = {
    "redirect": "forwards mail to",
    "notify": "sends a notification to",
    "fileinto": "moves mail to",
    "include": "runs the filter",
    "vacation": "sends an automatic reply",
    "discard": "deletes mail",
    "reject": "rejects mail",
    "ereject": "rejects mail",
}


def findings(review: dict[str, Any]) -> Iterator[str]:
    """Yields each setting with the option that removes it."""
    if review["forwarding"]:
        yield "Forwarding to %s  (--stop-forwarding)" % ", ".join(review["forwarding"])
    for script in review["filters"]:
        yield '%s filter "%s"  (%s--delete-filter=%s)' % (
            "Active" if script["active"] else "Inactive", script["name"],
            "--stop-filters, or " * script["active"], shlex.quote(script["name"]))
        for action in script["actions"]:
            yield ("  %s %s" % (ACTIONS[action["command"]], action["target"].strip())).rstrip()
        if script["more_actions"]:
            yield "  and %d more" % script["more_actions"]
    if review["vacation"]:
        yield "A vacation reply  (--stop-vacation)"
    for identity in review["identities"]:
        yield "Mail sent as %s  (--clear-identity=%s)" % (identity["email"], identity["id"])
        for key, what in ("bcc", "hidden copies"), ("reply_to", "replies"):
            if identity[key]:
                yield "  %s go to %s" % (what, ", ".join(identity[key]))
    for period in review["retention"]:
        yield "Automatic deletion in %s after %d day%s  (--stop-deleting=%s)" % (
            period["folder"], period["days"], "s" * (period["days"] != 1),
            shlex.quote(period["folder"]))
    for share in review["shares"]:
        yield "Shared with %s: %s  (--unshare=%s)" % (
            share["who"], ", ".join(share["folders"]), shlex.quote(share["id"]))
    if review["second_factor"]:
        yield "A second factor, set up %s  (see %s second-factor)" % (
            time_text(review["second_factor"]), command_of("account"))


def review_lines(name: str, review: dict[str, Any]) -> list[str]:
    command = "%s review %s" % (command_of("account"), shlex.quote(name))
    lines = ["  " + finding for finding in findings(review)]
    if lines:
        lines = ["An intruder may have left these settings:", *lines,
                 "To remove one, run: %s OPTION" % command]
    if review["unread"]:
        lines.append("Could not read: %s. To try again, run: %s" % (
            ", ".join(review["unread"]).replace("_", " "), command))
    return [clean(line) for line in lines] or [
        "The account has no forwarding, filter, vacation reply, shared folder or second factor."]


def secured_lines(answer: dict[str, Any]) -> list[str]:
    lines = ["Ended all application passwords, sessions and push subscriptions of %s."
             % clean(answer["name"])]
    if answer["password_changed"]:
        lines.append("New password: " + answer.get("password", "as given"))
    lines += ["Warning: " + clean(warning) for warning in answer["warnings"]]
    return [*lines, "", *review_lines(answer["name"], answer["review"])]
