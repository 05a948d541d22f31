"""show.py: the answer of GET /accounts/NAME on one screen; first what is odd."""
from __future__ import annotations

from typing import Any, Callable, Iterator

from tidemark import sending
from tidemark.terminal import Terminal, clean, mail_size, time_text

Item = dict[str, Any]

SCRAM_REASONS = {
    "scram-no-verifier": "the client chose SCRAM, which cannot verify an imported hash or an "
                         "external password",
    "scram-app-password": "the client chose SCRAM, which cannot verify an application password, "
                          "or the password is wrong",
}
REASONS = {  # of a login that failed
    **SCRAM_REASONS,
    "password": "wrong password",
    "no-account": "no such account",
    "needs-app-password": "an application password is needed because of the second factor",
    "revoked-app-password": "a revoked application password",
    "needs-main-password": "an application password cannot open the console",
    "code": "the password was right, but the second factor was not",
    "refused-elsewhere": "rejected by the external authentication server",
    "other-server": "the external authentication server did not respond",
    "blocked": "the account is blocked",
    "network": "login from this network is not allowed",
    "scope": "outside the scope of the account or application password",
    "expired": "the password has expired",
    "token": "invalid token",
    "provider": "refused sign-in through the identity provider",
    "tls": "the client did not use TLS",
    "too-many": "too many concurrent login attempts",
    "sessions": "too many sessions",
    "unavailable": "the account could not be read",
    "not-allowed": "not authorized to log in as another user",
    "mechanism": "unsupported authentication mechanism",
    "malformed": "malformed authentication request",
    "cancelled": "canceled by the client",
}
FILTERS = {  # what deliveries did, and what the text beside it is
    "error": "Sieve script error",
    "refused": "message rejected",
    "discarded": "discarded a message from",
    "redirected": "redirected (no local copy) to",
    "sent": "sent to",
    "filed": "filed into",
    "forwarded": "forwarded to",
    "not-forwarded": "forwarding failed",
    "not-sent": "could not send to",
    "deferred": "message deferred",
    "not-stored": "message not stored",
    "repeated": "retry of a delivered message ignored, from",
    "recipient-unknown": "rejected, no account for",
    "recipient-deferred": "deferred, lookup failed for",
    "submitted": "sent by JMAP to",
    "submission-failed": "JMAP could not send to",
}
CHANGES = {
    "moved": "moved",
    "expunged": "expunged",
    "removed": "moved or expunged",
    "folder-deleted": "folder deleted",
    "folder-renamed": "folder renamed",
}
HIDDEN = {  # why an account does not see what is shared with it
    "declined": "declined",
    "lookup-missing": "not visible: the lookup right (l) is missing",
    "paused": "not visible: paused until it is confirmed",
    "earlier-account": "not visible: shared with a deleted account of the same name",
    "no-account": "no such account",
    "sharing-off": "not visible: sharing is disabled",
    "parent-hidden": "the parent folder is hidden",
    "not-subscribed": "the guest is not subscribed",
}


def at(when: Any) -> str:
    return time_text(when) if when else "never"


def times(item: Item) -> str:
    return "%dx" % item["times"] if item["times"] > 1 else ""


def program_of(item: Item) -> str:
    return clean(item.get("program") or "")


def doer_of(change: Item) -> str:
    rule = "the folder's retention rule"
    return program_of(change) or (rule if change["service"] == "rule"
                                  else change["service"] or "not recorded")


def folder_rows(account: Item) -> Iterator[list[str]]:
    for f in account["folders"]:
        shares = ["%s (%s%s)" % (clean(s["who"]), clean(s["rights"]),
                                 ", " + HIDDEN.get(s["why"], s["why"]) if s.get("why") else "")
                  for s in f["shared_with"]]
        is_hidden = not f["subscribed"] and f["name"] != "INBOX"  # which all programs show
        yield [clean(f["name"]), str(f["messages"]), str(f["unread"] or ""), mail_size(f["bytes"]),
               "exempt from quota" if f["deleted_mail"] else clean(f["special_use"] or ""),
               "not subscribed" if is_hidden else "",
               ", ".join(shares)]


def queue_rows(account: Item) -> Iterator[list[str]]:
    for f in account.get("queue_folders", []):
        yield [clean(f["name"]), "{:,}".format(f["jobs"]), at(f["oldest"]) if f["oldest"] else ""]


def received_rows(account: Item) -> Iterator[list[str]]:
    for f in account["shared_by_others"]:
        yield [clean(f["owner"]), clean(f["folder"]), clean(f["rights"]),
               HIDDEN.get(f["why"], f["why"]) if f["why"] else ""]


def session_rows(account: Item) -> Iterator[list[str]]:
    for s in account["sessions"]:
        yield [at(s["since"]), s["service"], clean(s["address"]), program_of(s),
               "node %d" % s["node"]]
    if account["more_sessions"]:
        yield ["", "", "and %d more" % account["more_sessions"], "", ""]


def limits_text(today: Item) -> str:
    """ "at most 1,000 commands a second, 200 GB a day" """
    most = []
    if today["commands_limit"]:
        most.append("{:,} commands per second".format(today["commands_limit"]))
    if today["traffic_limit"]:
        most.append(mail_size(today["traffic_limit"]) + " per day")
    return "limit: " + ", ".join(most) if most else ""


def today_rows(account: Item) -> Iterator[list[str]]:
    for t in account["today"]:
        yield [t["service"], "{:,}".format(t["commands"]), mail_size(t["traffic"]),
               "throttled %dx" % t["slowed"] if t["slowed"] else "", limits_text(t),
               "node %d" % t["node"]]


def login_rows(account: Item) -> Iterator[list[str]]:
    for e in account["logins"]:
        yield [at(e["last"]), e["service"], clean(e["address"]), program_of(e), times(e)]


def failure_rows(account: Item) -> Iterator[list[str]]:
    for e in account["failures"]:
        why = REASONS.get(e["what"], e["what"])
        if e["tried"] and e["tried"] != account["name"]:
            why += ": " + clean(e["tried"])
            if "@" in e["tried"] and "@" not in account["name"]:
                why += " (login name includes a domain)"
        elif e["detail"]:
            why += ": " + clean(e["detail"])
        yield [at(e["last"]), e["service"], clean(e["address"]), why, times(e)]


def filter_rows(account: Item) -> Iterator[list[str]]:
    for e in account["filters"]:
        yield [at(e["last"]), FILTERS.get(e["what"], e["what"]), clean(e["tried"] or e["detail"]),
               times(e)]


def change_rows(account: Item) -> Iterator[list[str]]:
    for e in account["changes"]:
        count = e["messages"]
        mails = "{:,} message{}".format(count, "s" * (count > 1)) if count else ""
        yield [at(e["last"]), CHANGES.get(e["what"], e["what"]), mails, clean(e["detail"]),
               doer_of(e), clean(e["address"])]


def script_rows(account: Item) -> Iterator[list[str]]:
    for s in account["scripts"]:
        yield [clean(s["name"]), mail_size(s["bytes"]), "active" if s["active"] else ""]


def made(when: int, by: str | None) -> str:
    return at(when) + (" by " + clean(by) if by else "")


def password_lines(account: Item) -> list[str]:
    facts = []
    if account["password"] and account.get("password_set"):
        facts.append("set " + made(account["password_set"], account["password_set_by"]))
    if facts or account.get("password_last_used"):
        facts.append("last used " + at(account["password_last_used"]))
    return ["  password " + ", ".join(facts)] if facts else []


def app_rows(account: Item) -> Iterator[list[str]]:
    for a in account["app_passwords"]:
        scope = "" if a.get("scope", "all") == "all" else " (%s)" % a["scope"]
        yield [clean(a["name"]) + scope, "created " + made(a["created"], a.get("created_by")),
               "last used " + at(a["last_used"])]


def push_rows(account: Item) -> Iterator[list[str]]:
    for s in account.get("push_subscriptions", []):  # nodes before 0.12.0 do not report them
        login = ("master user " + s["master"] if s["master"] else
                 "application password " + s["app_password"] if s["app_password"] else
                 s["credential"])
        state = "paused" if s["paused"] else "" if s["verified"] else "not verified"
        yield [clean(s["service"]), clean(s["device"])[:16], clean(login), at(s["expires"]), state]


Rows = Callable[[Item], Iterator[list[str]]]
SECTIONS: list[tuple[str, list[str], Rows]] = [
    ("Queue", ["folder", "jobs", "oldest"], queue_rows),
    ("Folders", ["folder", "messages", "unread", "size", "use", "", "shared with"], folder_rows),
    ("Shared by other users", ["owner", "folder", "rights", ""], received_rows),
    ("Current sessions", ["since", "", "address", "client", ""], session_rows),
    ("Client activity today", ["", "commands", "traffic", "", "", ""], today_rows),
    ("Recent logins", ["last", "", "address", "client", ""], login_rows),
    ("Failed logins", ["last", "", "address", "reason", ""], failure_rows),
    ("Filters", ["script", "size", ""], script_rows),
    ("Recent deliveries and filter actions", ["last", "", "", ""], filter_rows),
    ("Recent changes", ["last", "", "", "", "by", "address"], change_rows),
    ("Application passwords", ["name", "", ""], app_rows),
    ("Push subscriptions", ["service", "device", "created with", "expires", ""], push_rows),
]


def usage_text(account: Item) -> str:
    """ "4.9 GB of 5.0 GB, 12,345 mails, 7 folders" """
    parts = []
    for what, unit in (("storage", ""), ("messages", " messages"), ("mailboxes", " folders")):
        found = account["quota"][what]
        shown = [format(n, ",") if unit else mail_size(n)
                 for n in (found["used"], found["limit"]) if n is not None]
        parts.append(" of ".join(shown) + (unit[:-1] if shown[-1] == "1" else unit))
    return ", ".join(parts)


def title(terminal: Terminal, account: Item) -> list[str]:
    facts = ["created " + at(account["created"])]
    if account.get("queue"):
        facts.append("a queue")
    if not account["password"]:
        facts.append("no local password")
    if factor := account.get("second_factor"):
        facts.append("second factor since " + at(factor["created"]))
    if link := account.get("provider_link"):
        facts.append("linked to " + clean(link["issuer"]))
    if account.get("former_names"):
        facts.append("former names: " + clean(", ".join(account["former_names"])))
    if account.get("role", "user") != "user":
        facts.append("role: " + account["role"])
    if to := account.get("forwarding", {}).get("to"):
        facts.append("forwards to " + clean(", ".join(to)) +
                     ("" if account["forwarding"]["keep_copy"] else " without a copy") +
                     (" (paused)" if account.get("pause_forwarding") or
                      "forwarding" in account.get("paused", ()) else ""))
    if account["groups"]:
        facts.append("groups: " + clean(", ".join(account["groups"])))
    if account.get("scope", "all") != "all":
        facts.append("scope: " + account["scope"])
    if account["networks"]:
        facts.append("logins only from " + clean(", ".join(account["networks"])))
    return [terminal.paint(clean(account["name"]), "bold") + "  " + "; ".join(facts),
            "  " + usage_text(account), *password_lines(account)]


def coverage(account: Item) -> str:
    """Says which events a restart has removed from the report."""
    since = "only since %s, when a node last started." % at(account["activity_since"])
    if account["history"]:
        return ("Changes, deliveries and filter actions are from the account history. Logins, "
                "failed logins, and deliveries that failed during an outage or found no account "
                "are complete " + since)
    return ("The account history is turned off or unavailable, so changes by JMAP are missing, and "
            "all other activity is complete " + since)


def lines(terminal: Terminal, account: Item) -> list[str]:
    out = title(terminal, account)
    if account["odd"]:
        out += ["", terminal.paint("Warnings", "red")]
    for one in account["odd"]:
        out += terminal.folded("  - ", clean(one["text"]))
    out += sending.section(terminal, account)
    for name, head, rows_of in SECTIONS:
        rows = list(rows_of(account))
        if rows:
            out += ["", terminal.paint(name, "bold"), *terminal.table(head, rows)]
    if "activity_since" in account:  # nodes before 0.11.0 do not report it
        out += ["", *terminal.folded("", coverage(account))]
    return out
