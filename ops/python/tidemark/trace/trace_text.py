"""trace_text.py: the text that ops/trace prints for messages and their steps."""
from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Protocol

from tidemark.account.show import SCRAM_REASONS
from tidemark.backup.words import size_text, time_text
from tidemark.trace.traced import Step, TracedMail, about_of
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
PROBLEMS = {"error": "a filter has an error: ", "not-sent": "a filter could not send to ",
            "not-forwarded": "forwarding failed: "}
ATTEMPTS = {  # failed deliveries that the nodes remember
    "deferred": "deferred: %s",
    "refused": "refused: %s",
    "discarded": "discarded a message from %s",
    "recipient-unknown": "refused: no account has the address %s",
    "recipient-deferred": "deferred: the account of %s could not be looked up",
}
NOT_STORED = ("not-kept", "deferred", "submitted")  # steps that changed no folder
RESTORERS = ("tidemark undelete", "tidemark restore", "tidemark console")  # as in the history
FLAG_STEPS = 8  # of a mail that are told one by one
JOINED_SECONDS = 60


class Account(Protocol):
    recovery: set[int]  # the ids of the folders for deleted mail


def is_restored(step: Step) -> bool:
    return step.what in ("came", "moved") and dict(step.who).get("program") in RESTORERS


def shown(text: str) -> str:
    """What others wrote, so that it does nothing to a terminal."""
    return clean(text, lambda c: c.encode("unicode_escape").decode())


def who_text(step: Step, account: str) -> str:
    who = dict(step.who)
    service, program = who.get("service", ""), shown(who.get("program", ""))
    if step.cause == "folder-full":
        return "the server, to make room for newly deleted messages"
    if not service:
        return ("a client of " + shown(who["account"]) if "account" in who
                else "a client or the server (not recorded)")
    if service in ("rule", "admin"):
        return program
    if service == "console":
        return "the user, in the web console"
    if service == "lmtp":
        text = "MTA " + program
    else:
        text = "%s (%s)" % (program or "an unidentified client", service.upper())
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


def arrival_text(step: Step) -> str:
    folder, decision = shown(step.folder), shown(step.decision)
    flags = ["already " + flag_text(f, True) for f in step.flags]
    if step.account:
        return "%s to %s from the account %s" % (
            "moved" if step.cause == "moved-in" else "copied", folder, shown(step.account))
    if decision.startswith(("filed into " + folder, "kept in " + folder)):
        return ", ".join([decision, *flags])
    verb = "restored to " if is_restored(step) else "arrived in "
    return ", ".join([verb + folder, *flags, *([decision] if decision else [])])


def result_text(step: Step, about: dict[str, Any]) -> str:
    """Describes a delivery or a submission that changed no folder."""
    if step.decision == "refused: the account is over quota" and "actions" not in about:
        return "refused or deferred: the account is over quota"  # recorded alike before 0.11.0
    text = shown(step.decision) or "not stored"
    if step.what == "submitted":
        return "submitted for sending; " + text
    return text + (" (%d times, until %s)" % (step.changes, time_text(step.until))
                   if step.changes else "")


def what_text(step: Step, about: dict[str, Any], story: Account) -> str:
    folder, to = shown(step.folder), shown(step.to)
    copy = "; a copy was kept in " + to if to else ""
    if step.what == "flagged":
        return flags_text(step)
    if step.what == "came":
        return arrival_text(step)
    if step.what in NOT_STORED:
        return result_text(step, about)
    if step.what == "folder-deleted":
        return "deleted with the folder " + folder + copy
    if step.what == "folder-renamed":
        return "the folder %s was renamed to %s" % (folder, to)
    if step.what == "removed":
        return "deleted from %s, or moved to another account%s" % (folder, copy)
    if step.what == "deleted":
        return ("replaced by a new version in " if step.cause == "replaced"
                else "deleted from ") + folder + copy
    if step.account:
        return "moved from %s to %s of the account %s" % (folder, to or "a folder",
                                                          shown(step.account))
    if step.folders[1] in story.recovery:
        return "a copy was kept in " + to
    return "%s from %s to %s" % ("restored" if is_restored(step) else step.what, folder, to)


def title(mail: TracedMail) -> str:
    about = mail.about
    if not about:
        return ("A message whose subject and sender were not recorded"
                if mail.steps[0].what == "came"
                else "A message that arrived before the account history begins")
    parts = ['"%s"' % shown(about["subject"]) if "subject" in about
             else "A message without a recorded subject"]
    author, sender = about.get("from"), about.get("sender", "<>" if "recipient" in about else None)
    parts += ["from " + shown(author)] if author else []
    parts += ["envelope sender " + shown(sender)] if sender and sender != author else []
    parts += ["to " + shown(about["recipient"])] if "recipient" in about else []
    parts += [size_text(about["size"])] if "size" in about else []
    parts += ["<%s>" % shown(about["message_id"])] if "message_id" in about else []
    parts += ["queue id " + shown(about["queue_id"])] if "queue_id" in about else []
    return ", ".join(parts)


def remarks(mail: TracedMail, sent_folders: set[int]) -> Iterable[str]:
    """Yields the facts that belong to no step, and where to look next."""
    for action in mail.about.get("actions", ()):
        if action["what"] in PROBLEMS:
            yield PROBLEMS[action["what"]] + shown(action["detail"])
    kinds = {s.what for s in mail.steps}
    if mail.steps[-1].what == "deferred":
        yield "the MTA retries deferred messages; check whether this one is still in its queue"
    elif any(s.what == "submitted" and s.decision.startswith("accepted") for s in mail.steps):
        yield "the relay's log shows whether the recipient's server accepted the message"
    elif (mail.steps[0].what == "came" and mail.steps[0].folders[0] in sent_folders
          and "submitted" not in kinds and "recipient" not in mail.about):
        yield ("a client saved this copy of a sent message; the log of your MTA shows whether the "
               "message was sent")


def joined(steps: Iterable[Step]) -> list[Step]:
    """Flags that one client changed together are reported together."""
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


def print_event(step: Step, what: str, account: str) -> None:
    modseq = ", mod-sequence %d" % step.modseq if step.modseq else ""
    print("  %s  %s\n%21s  by %s%s" % (time_text(step.when), what, "", who_text(step, account),
                                       modseq))


def print_mails(story: Account, mails: Iterable[TracedMail], account: str,
                sent_folders: set[int]) -> None:
    """Messages without a subject that had the same fate are printed together."""
    together: dict[Any, list[TracedMail]] = {}
    for mail in mails:
        key = id(mail) if mail.about else (tuple(mail.steps), *mail.folders)
        together.setdefault(key, []).append(mail)
    for same in together.values():
        mail = same[0]
        print(title(mail).replace("A message", "%d messages" % len(same)) if len(same) > 1
              else title(mail))
        for step in shortened(joined(mail.steps)):
            if step is None:
                print("%21s  ... older flag changes omitted; use --json to see them" % "")
            else:
                print_event(step, what_text(step, mail.about, story), account)
        for remark in remarks(mail, sent_folders):
            print("  note: " + remark)
        print_whereabouts(mail.folders)


def print_whereabouts(folders: list[str]) -> None:
    print("  now: %s\n" % ("in " + ", ".join(map(shown, folders)) if folders
                           else "not in any folder of this account"))


def print_folder_steps(steps: list[Step], account: str) -> None:
    if steps:
        print("Folders")
    for step in steps:
        print_event(step, "%s was %s" % (shown(step.folder), "renamed to " + shown(step.to)
                                         if step.to else "deleted with all its messages"), account)


def print_worded(answer: dict[str, Any]) -> None:
    """Prints the answer of a node of release 0.12.0, which has each step only as a sentence."""
    def print_steps(steps: list[dict[str, Any]]) -> None:
        for s in steps:
            print("  %s  %s\n%21s  by %s" % (time_text(s["when"]), shown(s["text"]), "",
                                             shown(s["by"])))

    for m in reversed(answer["mails"]):
        text = title(TracedMail(about_of(m), [Step(s["when"], s["what"]) for s in m["steps"]]))
        print(text.replace("A message", "%d messages" % m["count"]) if m["count"] > 1 else text)
        print_steps(m["steps"])
        for note in m["notes"]:
            print("  note: " + shown(note))
        print_whereabouts(m["folders"])
    if answer["folder_steps"]:
        print("Folders")
    print_steps(answer["folder_steps"][::-1])


def print_attempts(attempts: list[dict[str, Any]]) -> None:
    if attempts:
        print("Failed deliveries of which only the sender or the recipient is known")
    for a in attempts:
        print("  %s  %s%s" % (time_text(a["last"]), ATTEMPTS[a["what"]] % shown(
            a["tried"] or a["detail"]), " (%d times)" % a["times"] if a["times"] > 1 else ""))


def print_scram_failures(failures: list[dict[str, Any]]) -> None:
    if not failures:
        return
    print("Failed logins")
    for f in failures:
        print("  %s  %s from %s: %s" % (time_text(f["last"]), f["service"].upper(),
                                        shown(f["address"]), SCRAM_REASONS[f["what"]]))
    print("  note: remove SCRAM from auth.mechanisms, or set the client to PLAIN")
