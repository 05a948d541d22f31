"""setting_text.py: single settings of an account as text for a terminal."""
from __future__ import annotations

import datetime

from tidemark.account.show import app_rows
from tidemark.admin import Json
from tidemark.messages import counted
from tidemark.terminal import Terminal, clean, mail_size, time_text

SCOPES = {"all": "may use every service", "send-only": "may only send mail by SMTP",
          "no-send": "may use every service, but may not send mail"}


def origin_of(setting: Json) -> str:
    return "set for this account" if setting["own"] else "the server's default"


def amount(number: int | None, is_size: bool) -> str:
    return "none" if number is None else mail_size(number) if is_size else format(number, ",")


def quota_lines(terminal: Terminal, quota: Json) -> list[str]:
    return terminal.table(["quota", "used", "limit", ""], [
        [what, *(amount(quota[what][key], what == "storage") for key in ("used", "limit")),
         origin_of(quota[what])] for what in ("storage", "messages", "mailboxes")])


def limits_lines(terminal: Terminal, limits: Json) -> list[str]:
    return terminal.table(["rate", "limit", ""], [
        [label, amount(limits[what]["limit"], what == "traffic"), origin_of(limits[what])]
        for what, label in (("commands", "commands per second"), ("traffic", "traffic per day"))])


def app_password_lines(terminal: Terminal, answer: Json) -> list[str]:
    rows = list(app_rows(answer))
    return terminal.table(["name", "", ""], rows) if rows else [
        "The account has no application passwords."]


def new_app_password_lines(_: Terminal, made: Json) -> list[str]:
    return ["Created the application password %s. It is shown only this once:"
            % clean(made["name"]), "  " + made["password"]]


def groups(name: str, names: list[str]) -> str:
    return ("%s is in these groups: %s" % (name, ", ".join(names)) if names else
            "%s is in no group." % name)


def networks(name: str, allowed: list[str]) -> str:
    return ("%s may log in only from: %s" % (name, ", ".join(allowed)) if allowed else
            "%s may log in from any address." % name)


def role(name: str, value: str) -> str:
    return "%s has the role %s." % (name, value)


def scope(name: str, value: str) -> str:
    return "%s %s (scope %s)." % (name, SCOPES[value], value)


def provider_link(name: str, link: Json | None) -> str:
    if not link:
        return "%s is not linked to an identity provider." % name
    return "%s has been linked to the subject %s of %s since %s." % (
        name, link["sub"], link["issuer"], time_text(link["created"]))


def second_factor(name: str, factor: Json | None) -> str:
    if not factor:
        return "%s has no second factor." % name
    return "%s has had a second factor since %s, and has %s left." % (
        name, time_text(factor["created"]),
        counted(factor["recovery_codes"], "recovery code", "recovery codes"))


def addresses(name: str, setting: Json) -> str:
    if not setting["addresses"]:
        return "%s has no additional sender addresses." % name
    return "%s may also send as: %s" % (name, ", ".join(setting["addresses"]))


def forwarding(name: str, setting: Json) -> str:
    if not setting["to"]:
        return "%s does not forward mail." % name
    text = "%s forwards mail to %s, and keeps %s copy." % (
        name, ", ".join(setting["to"]), "a" if setting["keep_copy"] else "no")
    if setting.get("available", True):
        return text
    return "%s The server cannot forward now: %s" % (text, setting["why"])


def local_time(date: str) -> str:
    return time_text(datetime.datetime.fromisoformat(date[:19] + "+00:00").timestamp())


def vacation_lines(_: Terminal, reply: Json) -> list[str]:
    period = "".join(" %s %s" % (word, local_time(reply[key]))
                     for word, key in (("from", "fromDate"), ("until", "toDate")) if reply[key])
    lines = ["The vacation reply is %s." % ("on" + period if reply["isEnabled"] else "off")]
    if reply["isEnabled"] and not reply["available"]:
        lines.append("The server sends no replies without sieve.enabled and sending.relay.")
    if reply["subject"]:
        lines.append("Subject: " + reply["subject"])
    lines += ["  | " + line for line in (reply["textBody"] or reply["htmlBody"] or "").splitlines()]
    return [clean(line) for line in lines]


def names(name: str, setting: Json) -> str:
    style = setting["names"]
    return "%s sees mailbox names such as %sLists%sC (%s)." % (
        name, style if style.startswith("INBOX") else "", style[-1], origin_of(setting))


def keep_deleted(name: str, setting: Json) -> str:
    days = setting["days"]
    return "%s keeps %s (%s)." % (
        name, "deleted messages for " + counted(days, "day", "days") if days else
        "no deleted messages", origin_of(setting))


def queue(name: str, is_queue: bool) -> str:
    return "%s is %s." % (name, "a queue" if is_queue else "not a queue")


def queue_question(account: Json) -> str:
    question = retention_question(account, {"days": 1}, 0)
    return question and "A queue keeps no deleted messages. " + question


def deletion_question(quota: Json) -> str:
    return clean("Delete the account %s with %s (%s)?" % (
        quota["name"], counted(quota["messages"]["used"], "message", "messages"),
        mail_size(quota["storage"]["used"])))


def retention_question(account: Json, setting: Json, days: int | str) -> str:
    """Returns an empty string if the new retention period cannot destroy any message. The
    configured one, for "default", is not known here."""
    folder = next((f for f in account.get("folders", []) if f["deleted_mail"]), None)
    may_shrink = setting["own"] if isinstance(days, str) else days < setting["days"]
    if not folder or not folder["messages"] or not may_shrink:
        return ""
    which = ("all of them" if days == 0 else "those that exceed the default period"
             if days == "default" else "those that exceed " + counted(int(days), "day", "days"))
    return clean("%s has %s (%s). Destroy %s?" % (
        account["name"], counted(folder["messages"], "recoverable message", "recoverable messages"),
        mail_size(folder["bytes"]), which))
