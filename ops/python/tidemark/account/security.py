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


def finding_line(what: str, changed: int | None, remedy: str, confirmation: str = "") -> str:
    """`confirmation` is the option that ends the setting's pause, if it is paused."""
    if changed:
        what += ", changed " + time_text(changed)
    return "%s  (%s)" % (what, "paused: %s, or %s" % (confirmation, remedy) if confirmation
                         else remedy)


def findings(review: dict[str, Any]) -> Iterator[str]:
    """Yields each setting with the option that removes it. An earlier release reports no times,
    pauses or signatures."""
    paused = {name: "--confirm=" + name for name in review.get("paused", ())}
    if review["forwarding"]:
        yield finding_line("Forwarding to " + ", ".join(review["forwarding"]),
                           review.get("forwarding_changed"), "--stop-forwarding",
                           paused.get("forwarding", ""))
    for script in review["filters"]:
        yield finding_line(
            '%s filter "%s"' % ("Active" if script["active"] else "Inactive", script["name"]),
            script.get("changed"), "%s--delete-filter=%s" % (
                "--stop-filters, or " * script["active"], shlex.quote(script["name"])))
        for action in script["actions"]:
            yield ("  %s %s" % (ACTIONS[action["command"]], action["target"].strip())).rstrip()
        if script["more_actions"]:
            yield "  and %d more" % script["more_actions"]
    if "filters" in paused:
        yield "Sending by all filters  (paused: %s)" % paused["filters"]
    if review["vacation"]:
        yield finding_line("A vacation reply", review.get("vacation_changed"), "--stop-vacation",
                           paused.get("vacation", ""))
    for identity in review["identities"]:
        yield finding_line("Mail sent as " + identity["email"], identity.get("changed"),
                           "--clear-identity=" + identity["id"])
        for key, what in ("bcc", "hidden copies"), ("reply_to", "replies"):
            if identity[key]:
                yield "  %s go to %s" % (what, ", ".join(identity[key]))
    for signature in review.get("signatures", ()):
        yield finding_line("A signature of " + signature["email"], signature["changed"],
                           "--clear-signature=" + signature["id"])
        for line in signature["text"].splitlines() + signature["html"].splitlines():
            yield "  | " + line
    for period in review["retention"]:
        yield finding_line(
            "Automatic deletion in %s after %d day%s" % (
                period["folder"], period["days"], "s" * (period["days"] != 1)),
            period.get("changed"), "--stop-deleting=" + shlex.quote(period["folder"]))
    for share in review["shares"]:
        guest, folders = shlex.quote(share["id"]), share.get("paused_folders", [])
        yield finding_line("Shared with %s: %s" % (share["who"], ", ".join(share["folders"])),
                           share.get("changed"), "--unshare=" + guest,
                           "--confirm-share=" + guest if folders else "")
        if folders and folders != share["folders"]:
            yield "  paused only for " + ", ".join(folders)
    if review["second_factor"]:
        yield "A second factor, set up %s  (see %s second-factor)" % (
            time_text(review["second_factor"]), command_of("account"))


def review_lines(name: str, review: dict[str, Any]) -> list[str]:
    command = "%s review %s" % (command_of("account"), shlex.quote(name))
    lines = ["  " + finding for finding in findings(review)]
    if lines:
        lines = ["An intruder may have left these settings:", *lines,
                 "To remove or confirm one, run: %s OPTION" % command]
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
    if "paused" not in answer["review"]:
        lines.append("Warning: Nothing was paused, because the server is not upgraded.")
    lines += ["Warning: " + clean(warning) for warning in answer["warnings"]]
    return [*lines, "", *review_lines(answer["name"], answer["review"])]
