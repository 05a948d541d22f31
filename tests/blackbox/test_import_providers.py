"""The import's logins and its choice of folders, with mocks of Gmail and Exchange."""
import pytest

import source_runs
from lib import dovecots
from lib.imapc import Lit
from lib.moves import at, fill
from source_mock import DROP, EXCHANGE, mails
from tidemark.migrate import hidden_mail
from tidemark.migrate.dovecot_version import is_2_4
from tidemark.migrate.tidemark import Tidemark

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
move = source_runs.move

ALL_MAIL = "[Gmail]/All Mail"


# ---- logins ----

@pytest.mark.parametrize("offer, message", [
    ("AUTH=XOAUTH2", "user=%s\1auth=Bearer %s\1\1"),
    ("SASL-IR AUTH=OAUTHBEARER", "n,a=%s,\1auth=Bearer %s\1\1")])
def test_a_token_is_read_for_each_login(move, tmp_path, offer, message):
    source, name = move.source, move.person.name
    source.capabilities = "ID LOGINDISABLED " + offer
    source.inbox.add(*mails(2))
    valid, path = ["first"], tmp_path / name
    source.accepts = lambda *login: login == (offer.rpartition("=")[2], message % (name, valid[0]))
    path.write_text("wrong\n")
    move.run("--oauth-file", str(tmp_path / "%u"), code=1)
    assert "Invalid credentials" in move.said and "wrong" not in move.said

    def expire(command, response):
        if "BODY" not in command or valid[0] != "first":
            return response
        valid[0] = "second"
        path.write_text('{"token_type": "Bearer", "access_token": "second"}')
        return ["BYE Session invalidated - AccessTokenExpired", DROP]
    source.tamper = expire
    path.write_bytes("first\r\n".encode("utf-16"))
    move.run("--oauth-command", 'cat %s/"$IMAP_USER"' % tmp_path)
    assert move.is_exact() and any(command.startswith("ID (") for command in source.commands)
    move.run("--oauth-command", "exit 3", code=1)
    assert "exit code 3" in move.said


def test_a_master_user_by_authorization_identity(move):
    move.source.capabilities = "AUTH=PLAIN"
    wanted = ("PLAIN", move.person.name + "\0admin\0secret")
    move.source.accepts = lambda *login: login == wanted
    move.run("--master", "admin")
    move.source.logins.clear()
    move.run("--master", "admin", "--auth", "plain")
    assert move.source.logins == [wanted]
    move.run("--master", "admin", "--separator", "*", code=1)


@pytest.mark.skipif(not dovecots.here() or is_2_4(), reason="needs Dovecot 2.3, and root")
def test_the_logins_with_a_real_server(move, monkeypatch):
    """Dovecot 2.3 checks a token as if it were the password."""
    dovecot = dovecots.Dovecot()
    with open(dovecot.config, "a") as f:
        f.write("auth_mechanisms = plain xoauth2 oauthbearer\nauth_failure_delay = 0\n")
    dovecot.start()
    try:
        fill(at(dovecot, move.person), "INBOX", 2)
        monkeypatch.setenv("IMAP_PASSWORD", "master")
        source = ("--from", "%s:%d" % (dovecot.host, dovecot.port))
        for login in (("--master", "admin", "--auth", "plain"), ("--oauth-command", "echo pass"),
                      ("--oauth-command", "echo pass", "--auth", "oauthbearer")):
            assert move.counts(*source, *login) == (2, 2, {})
        move.run(*source, "--oauth-command", "echo wrong", "--auth", "oauthbearer", code=1)
        assert "Authentication failed" in move.said
    finally:
        dovecot.stop()


def test_a_disabled_account_gets_its_mail_and_is_blocked(move, tmp_path):
    name, path = move.person.name + "-off", tmp_path / "list"
    path.write_text("username,password,active\n%s,****,0\n" % name)
    move.source.inbox.add(*mails(1))
    assert move.run("--list", str(path), "--create", "--strict", code=2) is None
    for _ in range(2):
        assert move.run("--list", str(path), "--create", "--dry-run")["created"] == 1
    assert not move.source.logins
    assert move.run("--list", str(path), "--create")["added"] == 1
    assert move.source.logins == [("LOGIN", "\0%s\0secret" % name)]
    assert ["blocked" in a for a in move.server.admin.list() if a["name"] == name] == [True]
    audit = move.server.admin.checked("GET", "/audit")["entries"]
    assert not [e for e in audit if "blocked " + name in e["text"]]  # It was never open.
    assert "does not block existing accounts" not in move.said
    move.run("--list", str(path))
    assert "does not block existing accounts" in move.said


# ---- Gmail ----

def gmail(move):
    """Ten messages, which its folders show as 22."""
    source, ten = move.source, mails(10)
    source.capabilities = "X-GM-EXT-1 CONDSTORE"
    ten[2].flags = r"(\Flagged)"
    source.folder(ALL_MAIL, r"\All").add(*ten)
    source.inbox.add(*ten[:6])
    source.folder("Work").add(ten[0], ten[1], ten[1], ten[6], ten[3]).remove(3)
    source.folder("[Gmail]/Starred", r"\Flagged").add(ten[2], ten[7])
    return ten


def email_ids(move):
    """Returns the EMAILIDs of each body."""
    c, found = move.client(), {}
    for name in move.bodies():
        c.okay('EXAMINE "%s"' % name)
        for f in c.okay("FETCH 1:* (EMAILID BODY.PEEK[])").all("FETCH"):
            found.setdefault(f.items["BODY[]"], set()).add(f.items["EMAILID"][0])
    return found


def test_a_message_with_labels_is_downloaded_once(move):
    source, ten = move.source, gmail(move)
    assert move.counts() == (22, 14, {"in_other_folders": 8})
    found = move.bodies()
    assert list(found[ALL_MAIL].values()) == [ten[8].body, ten[9].body]
    assert found["Work"] == {uid: mail.body for uid, mail in source.folders["Work"].mails.items()}
    assert move.contents()["[Gmail]/Starred"][1][0] == {"\\flagged"}
    assert move.run()["changed"] == 0

    source.inbox.remove(5)  # It is archived.
    source.inbox.add(ten[6])
    source.folders[ALL_MAIL].add(*mails(1, 11))
    assert move.counts() == (23, 16, {"in_other_folders": 7})
    assert ten[4].body in move.bodies()[ALL_MAIL].values()
    assert move.counts("--all-mail", "full") == (23, 23, {})
    assert set(source.downloads.values()) == {1}
    assert [len(ids) for ids in email_ids(move).values()] == [1] * 11
    assert move.counts("--all-mail", "rest") == move.counts("--check") == (23, 23, {})


def test_mail_that_takes_the_uid_of_a_copy_is_noticed(move, monkeypatch):
    gmail(move)
    settle, intruder = Tidemark.settle, [Lit(b"Subject: new\r\n\r\n", plus=True)]

    def settle_and_deliver(self, name, *rest):
        settle(self, name, *rest)
        if name == "Work" and intruder:
            move.client().okay("APPEND Work ", intruder.pop())
    monkeypatch.setattr(Tidemark, "settle", settle_and_deliver)
    assert move.counts(code=1)[2]["needs_repair"] == 2
    assert move.counts("--repair")[2] == {"in_other_folders": 8}
    assert len(move.bodies()["Work"]) == 5


def test_all_mail_has_the_messages_of_a_label_that_is_left_out(move):
    ten = gmail(move)
    expected = (22, 13, {"excluded": 2, "in_other_folders": 7})
    for mode in ((), ("--check",), ("--repair",)):
        assert move.counts("--exclude", "[Gmail]/Star*", *mode) == expected
    assert ten[7].body in move.bodies()[ALL_MAIL].values()


def test_labels_in_an_account_that_is_over_its_quota(move):
    gmail(move)
    move.server.admin.request("PUT", "/accounts/%s/quota" % move.person.name, {"messages": 3})
    assert move.counts() == (22, 14, {"in_other_folders": 8})
    assert "stored once for each" in move.said


@pytest.mark.parametrize("limit", [10, pytest.param(1000, marks=pytest.mark.slow)])
def test_a_folder_size_limit_is_reported_and_deletes_nothing(move, monkeypatch, limit):
    monkeypatch.setattr(hidden_mail, "SIZE_LIMITS", (10, *hidden_mail.SIZE_LIMITS))
    source, every = move.source, mails(limit + 5)
    source.capabilities = "X-GM-EXT-1 CONDSTORE"
    full = (source.inbox, source.folder(ALL_MAIL, r"\All"))
    source.folder("Work").add(every[3])
    for folder in full:
        folder.add(*every[:-2]).remove(1, 2, 3)
    for mode in ((), (), ("--check",)):
        assert move.run(*mode, code=1)["uncounted_accounts"] == 1
        assert "Folder size limits" in move.said
    for folder in full:
        folder.add(*every[-2:]).remove(4, 5)
    del source.folders["Work"]
    line = move.run(code=1)
    assert (line["added"], line["removed"]) == (2, 0)

    for folder in full:  # The limit is turned off.
        folder.mails.update(enumerate(every[:5], 1))
    move.run("--repair")
    assert set(move.bodies()["INBOX"].values()) == {mail.body for mail in every}


@pytest.mark.parametrize("first", [10, 9])
def test_a_folder_just_below_a_limit_may_hide_mail(move, monkeypatch, first: int) -> None:
    monkeypatch.setattr(hidden_mail, "SIZE_LIMITS", (10,))
    source, every = move.source, mails(first + 3)
    source.capabilities = "X-GM-EXT-1 CONDSTORE"
    all_mail = source.folder(ALL_MAIL, r"\All")
    for folder in source.inbox, all_mail:
        folder.add(*every[:first])
    move.run(code=int(first == 10))
    for folder in source.inbox, all_mail:  # New mail hides the oldest, and leaves 9 messages.
        folder.add(*every[first:]).remove(*range(1, first - 5))
    assert move.run(code=1)["removed"] == 0 and "Folder size limits" in move.said
    source.inbox.remove(*list(source.inbox.mails))
    assert move.run(code=1)["removed"] == 0 and len(move.bodies()["INBOX"]) == len(every)
    assert move.run("--no-size-limit")["removed"] == len(every)
    move.run()


def test_a_folder_may_have_the_size_of_a_limit(move, monkeypatch):
    monkeypatch.setattr(hidden_mail, "SIZE_LIMITS", (6, 9))
    gmail(move)
    move.run()  # INBOX has 6 messages, but All Mail has more.
    move.source.folders[ALL_MAIL].remove(10)
    assert move.run(code=1)["removed"] == 0
    assert move.run("--no-size-limit")["removed"] == 1


def test_a_hidden_all_mail_is_reported_and_deletes_nothing(move):
    gmail(move)
    move.run()
    before, all_mail = move.bodies(), move.source.folders.pop(ALL_MAIL)
    move.source.inbox.remove(5)  # It is archived.
    for mode in ((), ("--check",)):
        move.run(*mode, code=1)
        assert "Show in IMAP" in move.said
        move.run(*mode, "--without-all-mail")
    assert move.bodies() == before
    move.source.folders[ALL_MAIL] = all_mail
    assert move.counts() == (21, 14, {"in_other_folders": 7})


def test_a_check_downloads_each_message_once_and_resumes(move):
    source, ten = move.source, gmail(move)
    move.run()
    before = move.client().okay("STATUS INBOX (HIGHESTMODSEQ)").all("STATUS")
    served = []

    def limit_downloads(command, response):
        """Serves four messages a day."""
        if "BODY" not in command:
            return response
        allowed = response[:-1][:4 * day - len(served)]
        served.extend(allowed)
        return allowed + (response[-1:] if allowed == response[:-1] else
                          ["NO [OVERQUOTA] Account exceeded command or bandwidth limits"])
    source.tamper = limit_downloads
    for day in (1, 2, 3):
        move.run("--check", "--patience", "0", code=int(day < 3))
    assert len(served) == 10
    assert repr(move.client().okay("STATUS INBOX (HIGHESTMODSEQ)").all("STATUS")) == repr(before)

    source.tamper = lambda command, response: response
    source.downloads.clear()
    ten[0].body = b"Subject: other\r\n\r\ntext\r\n"  # After a success, a check starts again.
    for _ in range(2):
        move.run("--check", code=1)
        assert all(name + ": UID 1 has different content" in move.said
                   for name in ("INBOX", "Work"))
    assert [source.downloads[mail.body] for mail in ten] == [2] + [1] * 9
    move.run("--repair")
    move.run("--check")


# ---- leaving out and renaming ----

def exchange(move):
    move.source.inbox.add(*mails(1))
    for name in ("Calendar", "Calendar/Birthdays", "Contacts", "Kalender"):
        move.source.folder(name).add(*mails(2))


def test_calendar_and_contacts_are_left_out(move):
    exchange(move)
    move.source.greeting = EXCHANGE
    for mode in ((), (), ("--check",)):
        assert move.counts(*mode) == (9, 3, {"calendar_or_contacts": 6})
        assert "Calendar, Calendar/Birthdays, Contacts" in move.said
    move.run("--include", "Contacts")
    assert move.counts() == (9, 5, {"calendar_or_contacts": 4})


def test_tasks_are_left_out_in_the_language_of_the_mailbox(move):
    move.source.greeting = EXCHANGE
    for name in ("Kalender", "Kontakte", "Aufgaben", "Tasks"):
        move.source.folder(name).add(*mails(1))
    move.run()
    assert move.bodies().keys() == {"Tasks"}


def test_the_defaults_apply_only_to_a_first_import(move):
    move.source.inbox.add(*mails(1))
    move.run()
    move.source.greeting = EXCHANGE
    move.source.folder("Calendar").add(*mails(2, 20))
    gmail(move)
    assert move.counts() == (25, 25, {}) and move.is_exact()


def test_leaving_out_deletes_nothing(move):
    exchange(move)
    move.run()
    before, folders = move.bodies(), move.source.folders
    folders["Calendar"].remove(1)
    del folders["Calendar/Birthdays"]
    folders["Cards"] = folders.pop("Contacts")
    assert move.run("--exclude", "calendar", "--exclude", "Cards")["removed"] == 0
    assert move.bodies() == before
    move.run("--exclude", "*", "--exclude", "INBOX.Cards")
    assert "--exclude INBOX.Cards matches no folder" in move.said and move.bodies() == before
    assert move.run("--exclude", "INBOX", code=2) is None


def test_renames_are_remembered_and_move_what_has_arrived(move):
    source = move.source
    for name in ("Sent Items", "A", "A/x", "A/y"):
        source.folder(name).add(*mails(1)).validity = 14  # as on Exchange
    move.run("--rename", "Sent Items=Sent")
    move.run("--rename", "A=B", "--check", code=1)
    assert move.run("--rename", "A=B/C", "--rename", "A/y=Y")["added"] == 0
    assert move.counts() == move.counts("--check") == (4, 4, {})
    assert move.bodies().keys() == {"Sent", "B/C", "B/C/x", "Y"}
    move.run("--rename", "A/x=Y", code=1)
    assert "does not merge" in move.said
    del source.folders["A/x"]
    assert move.run()["removed"] == 1
