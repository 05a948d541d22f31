"""linking.py: finds the entries of a Story that are the same message to a user.

The history identifies a message by its folder and UID. Deferred deliveries and submissions have no
UID, a restored message has a new one, and a message from another account has no recorded subject.
"""
from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from tidemark.backup.story import Mail, Step, Story

RESTORERS = ("tidemark undelete", "tidemark restore", "tidemark console")  # as in the history
IDENTITY = ("message_id", "subject", "from", "size")
ACCOUNTS_MAX = 20  # other accounts whose history is read


def is_restored(step: Step) -> bool:
    return step.what in ("came", "moved") and dict(step.who).get("program") in RESTORERS


def name_from_sources(mails: list[Mail], story_of: Callable[[str], Story | None]) -> None:
    """Copies the subject and the sender from the history of the account that a message came from.
    `story_of` returns None if that history cannot be read."""
    stories: dict[str, Story | None] = {}
    for mail in reversed(mails):
        if mail.source is None:
            continue
        account, place = mail.source
        if account not in stories and len(stories) < ACCOUNTS_MAX:
            stories[account] = story_of(account)
        story = stories.get(account)
        if story is not None and place in story.ever:
            about = story.ever[place].about
            mail.about = {key: about[key] for key in IDENTITY if key in about}


def key_of(about: dict[str, Any]) -> tuple[str, ...]:
    return ((about["message_id"],) if "message_id" in about
            else tuple(about.get(key, "") for key in ("from", "subject")))


def continues(earlier: Mail, mail: Mail) -> bool:
    """Returns whether `mail` is a later stage of `earlier`, which has the same key."""
    first, last = mail.steps[0], earlier.steps[-1]
    if last.what == "deferred":
        return all(earlier.about.get(key) == mail.about.get(key)
                   for key in ("sender", "recipient", "queue_id"))
    if is_restored(first):
        return not earlier.places and earlier.about.get("size") == mail.about.get("size")
    is_incoming = "recipient" in earlier.about and earlier.steps[0].what != "submitted"
    return first.what == "submitted" and "message_id" in mail.about and not is_incoming


def append(earlier: Mail, mail: Mail) -> None:
    first, last = mail.steps[0], earlier.steps[-1]
    if first.what == last.what == "deferred" and first.decision == last.decision:
        earlier.steps[-1] = replace(last, until=first.when, changes=(last.changes or 1) + 1)
    elif first.what == "submitted":  # the draft is filed after it was sent
        at = next((i for i, s in enumerate(earlier.steps) if s.when > first.when),
                  len(earlier.steps))
        earlier.steps.insert(at, first)
    else:
        earlier.steps += mail.steps
    earlier.about = {**earlier.about, **mail.about}
    if last.what == "deferred":
        earlier.about = mail.about
    earlier.places |= mail.places


def linked(mails: list[Mail]) -> list[Mail]:
    """Returns the messages, with the steps of all stages of a message in its first entry."""
    found: list[Mail] = []
    alike: dict[tuple[str, ...], list[Mail]] = {}
    for mail in mails:
        candidates = alike.setdefault(key_of(mail.about), []) if mail.about else []
        earlier = next((m for m in reversed(candidates[-100:]) if continues(m, mail)), None)
        if earlier is None:
            found.append(mail)
            candidates.append(mail)
        else:
            append(earlier, mail)
    return found
