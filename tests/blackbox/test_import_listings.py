"""The import accounts for every message, whatever the source omits, reorders or refuses."""
import re

import pytest

import source_runs
from lib.variants import slow
from source_mock import DROP, Mail, mails

pytestmark = pytest.mark.tidemark_only
move = source_runs.move


def ci(*values):
    return [pytest.param(value, marks=pytest.mark.ci) for value in values]


def hide(uids, commands=""):
    """Returns a `tamper` that omits these messages from the responses to matching commands."""
    def tamper(command, response):
        if not re.match(commands, command):
            return response
        return [" ".join(word for word in line.split() if word not in map(str, uids))
                if line.startswith("SEARCH") else line for line in response
                if not any(re.search(r"\(UID %d\b" % uid, line) for uid in uids)]
    return tamper


@pytest.mark.parametrize("count, limit", [
    (130, 50), pytest.param(1200, 1000, marks=pytest.mark.ci)])
@pytest.mark.parametrize("is_announced", [True, False])
def test_a_message_limit(move, count, limit, is_announced):
    move.source.limit = limit
    move.source.inbox.add(*mails(count))
    if not is_announced:
        move.source.tamper = lambda _, response: [re.sub(" MESSAGELIMIT=.*", "", line)
                                                  for line in response]
    assert move.counts() == (count, count, {})
    assert move.said.endswith("the source has %d messages, and Tidemark has %d\n" % (count, count))
    assert move.is_exact()
    assert move.counts("--check") == (count, count, {})


def test_messages_that_one_listing_omits_arrive_and_stay(move):
    move.source.inbox.add(*mails(8))
    move.source.tamper = hide([3, 6], r"UID FETCH 1:\*")
    for _ in range(2):
        assert move.counts() == (8, 8, {})
    assert move.is_exact()


def test_only_confirmed_deletions_are_followed(move):
    source = move.source
    source.inbox.add(*mails(8))
    source.folder("Work").add(*mails(2))
    move.run()
    before = move.bodies()

    def lie(command, response):
        """The counts agree with the listing, and LIST lacks a folder."""
        return [line.replace("8 EXISTS", "6 EXISTS").replace("MESSAGES 8", "MESSAGES 6")
                for line in hide([7, 8], r"UID FETCH 1:\*")(command, response)
                if not line.startswith('LIST () "/" "Work"')]

    def empty(command, response):
        return [line.replace("8 EXISTS", "0 EXISTS") for line in hide(range(9))(command, response)]
    for source.tamper, said in ((hide([3, 6]), "counts 2 messages that it does not list"),
                                (lie, "does not confirm the deletion"),
                                (empty, "counts 8 messages that it does not list")):
        assert move.run(code=1)["removed"] == 0 and said in move.said
        assert move.bodies() == before
    source.tamper = hide([])
    source.inbox.remove(3, 6)
    del source.folders["Work"]
    assert move.run()["removed"] == 4 and move.is_exact()


def test_messages_that_were_never_listed_are_counted_and_repaired(move):
    move.source.inbox.add(*mails(8))
    move.source.tamper = hide([3, 6])
    assert move.counts(code=1) == move.counts("--check", code=1) == (8, 6, {"unlisted": 2})
    move.source.tamper = hide([])
    assert move.counts("--check", code=1) == (8, 6, {"not_copied": 2})
    assert move.counts(code=1) == (8, 6, {"needs_repair": 2})
    assert move.counts("--repair") == move.counts("--check") == (8, 8, {})


def test_check_does_not_trust_the_listing(move):
    move.source.inbox.add(*mails(8))
    move.source.tamper = lambda command, response: [
        line.replace("8 EXISTS", "6 EXISTS").replace("MESSAGES 8", "MESSAGES 6")
        for line in hide([3, 6], "(UID )?FETCH")(command, [re.sub(r"^\d+ FETCH", "1 FETCH", line)
                                                           for line in response])]
    move.run()
    assert move.run("--check", code=1)["source"] == 8 and "UID 3" in move.said


def test_a_message_without_content_is_named(move):
    move.source.inbox.add(*mails(5))
    move.source.tamper = hide([2], ".*BODY")
    assert move.counts(code=1) == (5, 4, {"unreadable": 1})
    assert "cannot read the message with UID 2" in move.said
    move.source.tamper = hide([4], ".*BODY")
    move.run("--repair")
    move.run("--check", code=1)
    assert "UID 4 was not compared" in move.said


def test_mail_that_is_expunged_during_a_run_is_no_problem(move):
    move.source.inbox.add(*mails(5))

    def tamper(command, response):
        if command.startswith("UID FETCH 1:*"):
            move.source.inbox.remove(1, 4)
            return [*response[1:-1], "1 EXPUNGE", response[-1]]
        return response
    move.source.tamper = tamper
    assert move.counts() == (3, 3, {}) and move.is_exact() and move.now == 0


THROTTLED = ["BAD Request is throttled. Suggested Backoff Time: 2500 milliseconds"]


@pytest.mark.parametrize("refusal", [THROTTLED, [DROP], *ci(
    ["NO [UNAVAILABLE] Try again"], ["BYE [OVERQUOTA] Account exceeded bandwidth limits", DROP],
    ["NO [LIMIT] Not now"], ["BAD User is authenticated but not connected."], ["NO Go away"])])
@pytest.mark.parametrize("trigger", [".*BODY", *slow("STATUS", "EXAMINE", "LIST", ".*FLAGS")])
def test_throttling_is_waited_out(move, refusal, trigger):
    move.source.inbox.add(*mails(210))
    move.source.folder("Work").add(*mails(3))
    began = []

    def tamper(command, response):
        if not began and re.match(trigger, command):
            began.append(move.now)
            return response[:-1][:70] + refusal
        is_spared = refusal == ["NO Go away"] and command.startswith(("LOGIN", "CAPABILITY"))
        return refusal if began and move.now < began[0] + 3 and not is_spared else response
    move.source.tamper = tamper
    assert move.counts() == (213, 213, {}) and move.is_exact()
    assert 3 <= move.now < 10


def test_endless_throttling_ends_the_account_and_the_next_run_resumes(move):
    move.source.inbox.add(*mails(3))
    move.source.folder("Work").add(*mails(2))
    move.source.tamper = lambda command, usual: THROTTLED if "1:2 (UID INT" in command else usual
    assert move.counts("--patience", "100", code=1) == (5, 3, {"not_copied": 2})
    assert move.now == 100 and "throttled the import for 100 seconds" in move.said
    move.source.tamper = hide([])
    assert move.run()["added"] == 2 and move.is_exact()


def test_odd_folder_names(move):
    for name in ('5" disks', "Entw\xfcrfe"):  # The mock sends them unescaped, and in Latin-1.
        move.source.folder(name).add(*mails(1))
    assert move.counts() == move.counts("--check") == (2, 2, {})


def test_a_folder_stays_if_the_source_fails_to_confirm_its_deletion(move):
    move.source.folder("Work").add(*mails(1))
    move.run()
    del move.source.folders["Work"]
    move.source.tamper = lambda command, usual: (
        ["NO [SERVERBUG] Oops"] if "Work" in command else usual)
    assert move.run(code=1)["uncounted_accounts"] == 1 and "Work" in move.bodies()


def test_responses_in_any_order_and_odd_values(move):
    source = move.source
    source.splits, source.capabilities = True, "CONDSTORE"
    header = b"Received: by a; Tue, 5 Mar 2002 10:00:00 +0100\r\nDate: 1 Jan 99 00:00 GMT\r\n\r\n"
    source.inbox.add(
        *(Mail(header, date=date) for date in ("NIL", None, '""', '"31-Feb-2020 00:00:00 +0000"')),
        Mail(b"\r\nno header", date='"5-mar-2002 10:00:00 +0100"', flags="NIL", modseq=1 << 63),
        Mail(header, flags=r'(\Seen \Junk a]b "Work" 100%)', date="NIL"),
        Mail(header, flags=None, date="NIL"), Mail(header, flags='(a"b)', date="NIL"))
    source.folder("Work").add(Mail(b"", date="NIL"))

    def tamper(command, response):
        if "FETCH" in command:
            return ["1 FETCH (FLAGS ())", *response[-2::-1], response[-1]]
        return [re.sub(r"UIDNEXT \d+", "UIDNEXT NIL", re.sub(r" UIDVALIDITY \d+", "", line))
                for line in response]
    source.tamper = tamper
    assert move.counts() == (9, 9, {}) and move.is_exact()
    assert "no valid date for 7 messages" in move.said
    inbox = move.contents()["INBOX"]
    assert {date.strip(b" 0") for _, date, _ in inbox.values()} == {b"5-Mar-2002 10:00:00 +01"}
    assert inbox[6][0] == {"\\seen", "work"}
    assert move.run()["changed"] == 0
    move.run("--check")
