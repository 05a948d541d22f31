"""The import deletes a copy only after a confirmation, and accepts only whole messages."""
import pytest

import source_runs
from source_mock import EXCHANGE, Folder, Mail, mails

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
move = source_runs.move

TEXT = b"Subject: long\r\n\r\n" + b"text line\r\n" * 200
MULTIPART = b'Content-Type: multipart/mixed; boundary="b"\r\n\r\n--b\r\n\r\ntext\r\n--b--\r\n'


def honest(_, response):
    return response


def unlisted(name, refusal=None):
    """Returns a `tamper` that omits the folder from LIST, and may refuse commands that name it."""
    def tamper(command, response):
        if refusal and '"%s"' % name in command:
            return [refusal]
        return [line for line in response
                if not (line.startswith("LIST") and line.endswith('"%s"' % name))]
    return tamper


# ---- deletions ----

@pytest.mark.parametrize("attribute", [r"\Noselect", r"\NonExistent"])
def test_a_folder_that_is_listed_as_unselectable_is_asked_for(move, attribute):
    work = move.source.folder("Work", attribute).add(*mails(2))
    for _ in range(2):
        assert move.counts() == (2, 2, {})
    move.source.tamper = lambda command, usual: (
        ["NO Mailbox isn't selectable"] if '"Work"' in command else usual)
    assert move.run()["removed"] == len(work.mails)


@pytest.mark.parametrize("is_alias", [True, False])
def test_inbox_is_not_copied_again_below_the_prefix(move, is_alias):
    source = move.source
    source.capabilities = "NAMESPACE"
    source.tamper = lambda command, usual: (
        ['NAMESPACE (("INBOX/" "/")) NIL NIL', "OK done"] if "NAMESPACE" in command else usual)
    source.inbox.add(*mails(2))
    validity = source.inbox.validity if is_alias else 99
    source.folders["INBOX/INBOX"] = Folder(validity, r"\Noselect").add(*mails(2))
    assert move.counts() == ((2, 2, {}) if is_alias else (4, 4, {}))


def test_only_a_refusal_that_states_the_absence_deletes_a_folder(move):
    move.source.folder("Not found").add(*mails(1))
    move.source.folder("Temporary").add(*mails(1))
    move.run()
    for refusal in ("NO Internal error", "BAD No such command", "NO Cannot open Not found",
                    "NO [NOPERM] No such right", "NO Backend not found, try again later"):
        move.source.tamper = unlisted("Not found", refusal)
        assert move.run(code=1)["removed"] == 0 and "delete it in Tidemark" in move.said
    move.source.tamper = unlisted("Temporary", "NO Mailbox doesn't exist: Temporary")
    assert move.run()["removed"] == 1


def test_a_folder_is_asked_for_as_the_source_has_spelled_it(move):
    source, names = move.source, ("Work", "work", "Entwu&Awg-rfe")
    for name in names:
        source.folder(name).add(*mails(1))
    move.run()
    for name in names[1:]:
        source.tamper = unlisted(name)
        assert move.counts() == (3, 3, {})
    source.capabilities = "NAMESPACE"
    source.tamper = lambda command, usual: (
        ['NAMESPACE (("INBOX." ".")) NIL NIL', "OK done"] if command == "NAMESPACE" else usual)
    assert move.counts("--names", "/") == (3, 3, {})


def test_a_new_uidvalidity_replaces_a_copy_only_with_the_same_mail(move):
    folders = move.source.folders
    move.source.inbox.add(*mails(4, 10))
    move.source.folder("Work").add(*mails(3))
    move.run()
    before = move.bodies()
    unreadable = Mail(b"", size=30)
    for name, content in (("Work", []), ("Work", mails(3, 20)), ("Work", [*mails(2), unreadable]),
                          ("INBOX", []), ("INBOX", mails(5, 30))):
        original, folders[name] = folders[name], Folder(500).add(*content)
        assert move.run(code=1)["removed"] == 0 and move.bodies() == before
        folders[name] = original
    folders["Work"] = Folder(500).add(*mails(3, 2))
    assert move.counts() == (7, 7, {}) and move.is_exact()


def test_a_folder_stays_until_its_mail_has_arrived_elsewhere(move):
    source = move.source
    source.folder("Old").add(*mails(1))
    move.run()
    source.folder("New").add(*source.folders.pop("Old").mails.values())
    source.tamper = lambda command, usual: ["NO Failed"] if "BODY" in command else usual
    assert move.run(code=1)["removed"] == 0
    source.tamper = honest
    move.run("--repair")
    assert move.run()["removed"] == 1 and move.bodies().keys() == {"New"}


def test_all_mail_takes_the_messages_of_a_deleted_label(move):
    move.source.capabilities, two = "X-GM-EXT-1", mails(2)
    move.source.folder("[Gmail]/All Mail", r"\All").add(*two)
    move.source.folder("Work").add(*two)
    move.run()
    del move.source.folders["Work"]
    assert move.counts() == (2, 2, {}) and set(move.source.downloads.values()) == {1}


def test_copies_stay_if_the_source_was_restored_from_an_older_backup(move):
    inbox = move.source.inbox.add(*mails(5))
    move.run()
    inbox.remove(2, 4, 5)
    inbox.uidnext = 4
    assert move.run(code=1)["removed"] == 1 and "keeps 2 messages from UID 4" in move.said


# ---- the wrong account ----

def log_in_as(move, folder, login):
    """Returns the options for another login name on the source."""
    (folder / "list").write_text("%s,%s\n" % (move.person.name, login))
    return "--list", str(folder / "list")


@pytest.mark.parametrize("offer", ["", "X-GM-EXT-1"])
def test_another_account_with_the_same_uidvalidity_changes_nothing(move, tmp_path, offer):
    source, other = move.source, log_in_as(move, tmp_path, "other")
    source.capabilities = offer
    all_mail = source.folder("[Gmail]/All Mail")
    source.inbox.add(*mails(4))
    source.folder("Work").add(*mails(2, 5))
    move.run()
    before, right = move.contents(), source.folders
    turned_over = Folder(7, uidnext=9).add(*mails(2, 20))
    for inbox, options, said in (
            (Folder(7).add(*mails(2, 20)), (), "other messages under the UIDs"),
            (Folder(7).add(*mails(9, 20)), (*other, "--repair"), "other messages under the UIDs"),
            (Folder(7), (), "the UIDNEXT of INBOX has decreased"),
            (turned_over, other, "they came from %s at" % move.person.name)):
        source.folders = {"INBOX": inbox}
        move.run(*options, code=1)
        assert said in move.said and move.contents() == before
    source.folders = right
    source.inbox.remove(1)
    assert move.run(*other)["removed"] == 1  # The account was renamed on the source.
    source.folders = {"INBOX": turned_over, "[Gmail]/All Mail": all_mail}
    assert move.run(*other)["removed"] == 5 and move.is_exact()


def test_a_source_that_formats_messages_differently_each_time_is_recognized(move):
    inbox = move.source.inbox.add(*(Mail(b"Message-ID: <%d@a>\r\n\r\n" % n) for n in range(3)))
    move.run()
    for mail in inbox.mails.values():
        mail.body = b"Status: RO\r\n" + mail.body
    inbox.remove(2)
    assert move.run()["removed"] == 1


# ---- contents ----

@pytest.mark.parametrize("greeting, parts", [
    ("ready", [b"", TEXT[:100], TEXT[:17 + 11 * 50], MULTIPART[:-7]]),
    (EXCHANGE, [b"", TEXT[:100], TEXT[:15], MULTIPART[:-7]])], ids=["exact", "estimates"])
def test_a_truncated_message_has_not_arrived(move, greeting, parts):
    move.source.greeting = greeting
    cut = [Mail(part, size=len(TEXT)) for part in parts]
    move.source.inbox.add(*cut, *mails(3))
    assert move.counts(code=1) == move.counts("--repair", code=1) == (7, 3, {"unreadable": 4})
    assert "only 100 of its 2217 bytes" in move.said
    cut[0].body = cut[1].body = TEXT
    assert move.counts("--repair", code=1) == (7, 5, {"unreadable": 2})
    for mode in ("--repair", "--check"):
        assert move.counts(mode, "--keep-truncated") == (7, 7, {})


@pytest.mark.parametrize("greeting", ["ready", EXCHANGE], ids=["unknown", "Exchange"])
def test_estimated_sizes_cost_no_message(move, greeting):
    move.source.greeting = greeting
    move.source.inbox.add(Mail(TEXT, size=9000), Mail(TEXT, size=2300), Mail(TEXT, size=100),
                          Mail(MULTIPART, size=9000), Mail(b"A: b\n\nno end", size=14))
    assert move.counts() == move.counts("--check") == (5, 5, {})
    move.source.inbox.add(Mail(TEXT, size=5000))
    assert move.counts() == (6, 6, {}) and move.is_exact() and move.now == 0


@pytest.mark.parametrize("size", [9000, 100], ids=["too high", "too low"])
def test_a_message_with_an_estimated_size_must_arrive_twice_alike(move, size):
    move.source.greeting, cuts = EXCHANGE, [50, 200, 60, 200]
    mail = move.source.inbox.add(Mail(TEXT[:17 + 11 * 40], size=size)).mails[1]

    def cut_differently(command, response):
        if "BODY" in command and cuts:
            mail.body = TEXT[:17 + 11 * cuts.pop(0)]
        return response
    move.source.tamper = cut_differently
    assert move.counts() == (1, 1, {}) and move.bodies() == {"INBOX": {1: TEXT}}
    assert ("at the end of 1 message, first INBOX, UID 1" in move.said) == (size > len(TEXT))


def test_keep_truncated_accepts_all_but_empty_messages(move):
    parts = [TEXT[:100], TEXT[:17 + 11 * 50], MULTIPART[:-7], b""]
    move.source.inbox.add(*(Mail(part, size=len(TEXT)) for part in parts))
    assert move.counts("--keep-truncated", code=1) == (4, 3, {"unreadable": 1})
    assert list(move.bodies()["INBOX"].values()) == parts[:3]
    move.run("--check", code=1)
    assert "add --keep-truncated" in move.said


def test_repair_replaces_copies_that_differ(move):
    notice = b"Subject: Retrieval using the IMAP4 protocol failed for the following message\r\n\r\n"
    wrong = [Mail(b""), Mail(TEXT[:100]), Mail(notice), Mail(b"Subject: other\r\n\r\n"), Mail(TEXT)]
    move.source.inbox.add(*wrong, *mails(1))
    move.run(code=1)
    assert "only a notice instead of 1 message" in move.said
    for mail in wrong:
        mail.body = TEXT
    wrong[4].date = '"02-Mar-2019 11:22:33 +0000"'
    move.run("--check", code=1)
    assert move.said.count("use --repair to replace the copy") == 5
    c = move.client()
    c.okay("SELECT INBOX")
    c.okay("UID STORE 1 FLAGS (mine)")
    assert move.run("--repair")["added"] == 5
    found = move.contents()
    assert [body for _, _, body in found["INBOX"].values()][1:] == [TEXT] * 5
    assert {"mine"} in [flags for flags, _, _ in found["INBOX"].values()]
    assert [body for _, _, body in found["Replaced by repair"].values()] == [
        b"Subject: other\r\n\r\n"]
    assert move.run("--repair")["added"] == move.run()["added"] == 0
    move.run("--check")
    wrong[0].body = notice
    assert move.run("--repair")["added"] == 0 and "1 message could not be compared" in move.said
