"""A folder that a command recreates never grants more than it did, whatever its parent grants."""
import shutil
from contextlib import closing
from types import SimpleNamespace

import pytest

from lib import imapc
from lib.backups import Place, append, mails, next_second, rescue
from lib.standbys import run_command
from tidemark.backup.back import Back
from tidemark.backup.session import Server
from tidemark.imap import Imap, Refused
from tidemark.migrate.mail import Result

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

PRIVATE = ("Work/Denied", "Work/Removed", "Work/Removed/2026")


@pytest.fixture
def site():
    p = Place(extra="partitions: 2\n")
    p.server.admin.add("ann", "secret")
    p.server.admin.checked("PUT", "/accounts/ann/groups", {"groups": ["staff"]})
    yield p
    p.server.remove()


def furnish(c):
    for command in ("CREATE Work", "SETACL Work ann lr", "CREATE Work/Open", "CREATE Work/Denied",
                    "SETACL Work/Denied $staff lr", "SETACL Work/Denied -ann lr",
                    "CREATE Work/Removed", "DELETEACL Work/Removed ann",
                    "CREATE Work/Removed/2026"):
        c.okay(command)
    for folder in "Work/Open", *PRIVATE:
        append(c, [folder], folder)


def readable(site, *folders):
    with imapc.Client(site.server.host, site.server.ports["imap"]) as c:
        c.login("ann", "secret")
        return [f for f in folders if c.cmd('EXAMINE "Other Users/joe/%s"' % f).status == "OK"]


def connect(site):
    ports = site.server.ports
    return Server(SimpleNamespace(admin="127.0.0.1:%d" % ports["admin"], token=None,
                                  server="127.0.0.1:%d" % ports["imap"], insecure=True))


@pytest.mark.parametrize("command", ["rescue", "restore", "undelete"])
def test_a_recreated_folder_inherits_no_rights(site, tmp_path, command):
    furnish(site.client())
    if command == "rescue":
        site.server.stop()
        shutil.copytree(site.server.data, tmp_path / "old",
                        ignore=shutil.ignore_patterns("reserve"))
        site.server.start()
    else:
        site.ops("backup")
        next_second()
    c = site.client()
    for folder in "Work/Open", *reversed(PRIVATE):
        c.okay("DELETE " + folder)
    if command == "rescue":
        rescue(site.server, tmp_path / "old", "--work", tmp_path)
    else:
        site.ops(command, "joe", *["--into"] * (command == "restore"))
    assert [list(mails(c, folder)[0]) for folder in PRIVATE] == [[folder] for folder in PRIVATE]
    assert readable(site, "Work/Open", *PRIVATE) == ["Work/Open"] * (command != "rescue")


def test_a_recreated_folder_inherits_no_paused_rights(site):
    furnish(site.client())
    site.ops("backup")
    next_second()
    for folder in reversed(PRIVATE):
        site.client().okay("DELETE " + folder)
    site.server.admin.checked("POST", "/accounts/joe/secure", {"password": "secret"})
    site.ops("undelete", "joe")
    run_command(site.server.admin, "account", "review", "joe", "--confirm-share", "ann")
    assert readable(site, "Work/Open", *PRIVATE) == ["Work/Open"]


@pytest.mark.parametrize("command, is_backup_later", [
    ("restore", False), pytest.param("restore", True, marks=pytest.mark.slow),
    pytest.param("undelete", False, marks=pytest.mark.slow)])
def test_an_intruders_settings_do_not_return(site: Place, command: str,
                                             is_backup_later: bool) -> None:
    admin, c = site.server.admin, site.client()
    ours = "/private/vendor/tidemark/"
    for request in ("CREATE Work", "SETACL Work ann lr", "SETACL INBOX ann lr",
                    'SETMETADATA Work (/shared/vendor/tidemark/keep "1")',
                    'SETMETADATA "" ({0}sieve/script/1 "notify" {0}sieve/list "1 6 * a" '
                    '{0}jmap/away "0 0")'.format(ours)):
        c.okay(request)
    append(c, ["one"], "Work")
    if command == "undelete":  # Otherwise it replays the changes, and with them the securing.
        next_second()
    if not is_backup_later:
        site.ops("backup")
    admin.checked("POST", "/accounts/joe/secure", {"password": "secret"})
    if is_backup_later:
        site.ops("backup")
    if command == "undelete":
        next_second()
    admin.checked("DELETE", "/accounts/joe/shares/ann")
    admin.delete("ann")
    c = site.client()
    c.okay('SETMETADATA "" ({0}sieve/script/1 NIL {0}sieve/list NIL {0}jmap/away NIL)'.format(ours))
    c.okay("DELETE Work")
    said, _ = site.ops(command, "joe", *["ann", "--into"] * (command == "restore"))
    assert list(mails(c, "Work")[0]) == ["one"] and "an intruder's settings" in said
    review = admin.checked("GET", "/accounts/joe/review")
    assert not (review["filters"] or review["vacation"] or review["shares"])
    assert bool(review["retention"]) == is_backup_later


@pytest.mark.parametrize("fault", ["interruption", "refused denial"])
def test_a_folder_stays_private_if_a_step_fails(site, monkeypatch, fault):
    """The account `old` stands in for the backup."""
    site.server.admin.add("old", "secret")
    with imapc.Client(site.server.host, site.server.ports["imap"]) as c:
        c.login("old", "secret")
        furnish(c)
    c = site.client()
    for command in "CREATE Work/Removed/2026", "CREATE Work/Open", "SETACL Work/Open ann lr":
        c.okay(command)
    ask, seen, result = Imap.ask, set(), Result("old")

    def ask_and_fail(self, request):
        text = request if isinstance(request, str) else request.decode()
        if fault == "refused denial" and text.startswith("SETACL") and "-ann" in text:
            raise Refused(text, "[LIMIT] No")
        answer = ask(self, request)
        if fault == "interruption" and text not in seen and text.startswith(
                ("CREATE", "RENAME", "SETACL")):
            seen.add(text)
            raise InterruptedError
        return answer

    monkeypatch.setattr(Imap, "ask", ask_and_fail)
    server = connect(site)
    for folder in "Work", *PRIVATE:
        while True:
            with closing(server.account("old")) as then, closing(server.account("joe")) as now:
                try:
                    Back(then, now, result, lambda _: None).folder(folder, folder, False, True)
                    break
                except InterruptedError:
                    pass
        if folder == "Work":
            c.okay("SETACL Work ann lr")
    assert all(mails(c, folder)[1] == 1 for folder in PRIVATE) and not readable(site, *PRIVATE)
    assert bool(result.problems) == (fault == "refused denial")
    assert "Restored" not in repr(c.okay('LIST "" *').untagged)


def test_the_next_holder_of_the_owners_name_gets_no_rights(site):
    admin = site.server.admin
    admin.checked("POST", "/accounts/ann/rename", {"name": "anna"})
    with closing(connect(site).account("joe")) as then:
        then.create("Work")
        with closing(connect(site).account("anna")) as now:
            Back(then, now, Result("anna"), lambda _: None).folder("Work", "Work", False, True)
    assert site.client().cmd('EXAMINE "Other Users/anna/Work"').status == "NO"
