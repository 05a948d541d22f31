"""A restore brings back the mail of the past, but not the access that was taken away since."""
import copy
import glob
import re
import shutil

import pytest

from lib import history, imapc
from lib.backups import Place, append, mails, next_second, share_of, take_copy
from lib.consolec import Console
from lib.ports import free_ports
from lib.server import binary
from lib.variants import slow
from lib.waiting import let_time_pass, wait_until
from tidemark.backup import revocations
from tidemark.backup.private_server import offline
from tidemark.backup.words import time_text

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

ANN, BOB, EVE, GONE = (name + "@shop.example" for name in ("ann", "bob", "eve", "gone"))
PAGE = "/accounts/" + ANN
SCRIPT = ('SETMETADATA "" ({0}script/1 "redirect" {0}list "1 8 * a")'
          .format("/private/vendor/tidemark/sieve/"))


class Site(Place):
    def __init__(self):
        self.port, relay = free_ports(2)
        super().__init__(extra=(
            'partitions: 4\nconsole: {listen: "127.0.0.1:%d"}\nsieve: {enabled: true}\n'
            'sending: {relay: "smtp://127.0.0.1:%d"}\n' % (self.port, relay)))
        self.ask = self.server.admin.checked
        self.ask("POST", "/domains", {"name": "shop.example"})
        for name in ANN, BOB, EVE, GONE:
            self.server.admin.add(name, "pw")

    def backup(self):
        """Returns its time. Whatever follows has a later second."""
        self.ops("backup")
        let_time_pass(1.1, "a backup's time is rounded up")
        return time_text(share_of(self).times()[-1])

    def connect(self):
        return imapc.Client(self.server.host, self.server.ports["imap"])

    def admits(self, name, password):
        with self.connect() as c:
            return c.cmd('LOGIN %s "%s"' % (name, password)).ok

    def imap(self, name, *commands, password="pw"):
        with self.connect() as c:
            c.login(name, password)
            return [c.okay(command) for command in commands][-1]

    def acl(self, folder, password="pw"):
        text = repr(self.imap(ANN, "GETACL " + folder, password=password).untagged)
        return {who for who in (BOB, EVE, GONE, "-" + GONE) if re.search(r"(?<!-)" + who, text)}

    def restore_server(self, *options):
        assert self.server.stop() == 0
        shutil.rmtree(self.server.data)
        said, result = self.ops("restore", "--to", self.server.data, *options)
        offline(binary(), self.server.data, "--check-store", self.server.data)
        self.server.start()
        return said, result


@pytest.fixture
def site():
    s = Site()
    yield s
    try:
        assert s.server.stop() == 0
    finally:
        s.server.remove()


def grant(site):
    site.phone = site.ask("POST", "/accounts/%s/app-passwords" % BOB, {"name": "phone"})["password"]
    site.laptop = site.ask("POST", "/accounts/%s/app-passwords" % BOB, {"name": "pc"})["password"]
    site.tokens = {name: site.ask("POST", "/tokens", {"name": name, "rights": "all"})["token"]
                   for name in ("stolen", "panel")}
    site.ask("PUT", PAGE + "/role", {"role": "operator"})
    site.ask("PUT", PAGE + "/groups", {"groups": ["staff", "board"]})
    site.ask("PUT", PAGE + "/addresses", {"addresses": ["a@far.example", "b@far.example"]})
    site.ask("PUT", PAGE + "/forwarding", {"to": ["thief@far.example"]})
    site.ask("PUT", PAGE + "/vacation", {"isEnabled": True, "textBody": "Pay here"})
    site.imap(ANN, "CREATE Work", "SETACL Work %s lr" % BOB, "SETACL Work %s lr" % EVE, SCRIPT,
              'SETMETADATA Work (/shared/vendor/tidemark/keep "1")')
    with site.connect() as c:
        c.login(ANN, "pw")
        append(c, ["old"], "Work")


def revoke_ann(site):
    site.ask("POST", PAGE + "/secure", {"password": "new"})
    for page in ("/forwarding", "/filters/a", "/retention/Work", "/share-pauses/" + BOB,
                 "/shares/" + EVE):
        site.ask("DELETE", PAGE + page)
    site.ask("PUT", PAGE + "/role", {"role": "user"})
    site.ask("PUT", PAGE + "/groups", {"groups": ["staff", "later"]})
    site.ask("PUT", PAGE + "/addresses", {"addresses": ["a@far.example", "later@far.example"]})
    site.later = site.ask("POST", PAGE + "/app-passwords", {"name": "later"})["password"]


def check_ann(site):
    assert [site.admits(ANN, password) for password in ("new", site.later, "pw")] == [
        True, False, False]
    account, review = site.ask("GET", PAGE), site.ask("GET", PAGE + "/review")
    assert (account["role"], account["groups"]) == ("user", ["staff"])
    assert site.ask("GET", PAGE + "/addresses")["addresses"] == ["a@far.example"]
    assert (sorted(review["paused"]), review["retention"]) == (
        ["filters", "forwarding", "vacation"], [])
    assert site.acl("Work", "new") == {BOB}
    with site.connect() as c:
        c.login(ANN, "new")
        assert list(mails(c, "Work")[0]) == ["old"]


def has_token(site, name):
    return Console(site.port).status("POST", "/session", {"token": site.tokens[name]}) == 200


def test_a_restored_server_keeps_later_revocations(site):
    grant(site)
    sessions = [Console(site.port).login(ANN), Console(site.port).login("joe", "secret"),
                Console(site.port).with_token(site.tokens["panel"])]
    first = site.backup()
    revoke_ann(site)
    site.imap(ANN, "DELETE Work", password="new")
    site.ask("DELETE", "/accounts/%s/app-passwords/phone" % BOB)
    site.ask("PUT", "/accounts/%s/access" % EVE, {"blocked": "Spam"})
    site.ask("PUT", "/accounts/%s/role" % BOB, {"role": "operator"})
    site.ask("DELETE", "/tokens/stolen")
    site.tokens["later"] = site.ask("POST", "/tokens", {"name": "later", "rights": "all"})["token"]
    site.backup()
    site.ask("PUT", "/accounts/" + GONE, {"password": "last"})
    site.server.admin.delete(GONE)
    site.server.admin.add(GONE, "another customer")
    site.backup()
    site.backup()

    said, result = site.restore_server("--at", first)
    assert not any(session.is_signed_in() for session in sessions)
    check_ann(site)
    assert [has_token(site, name) for name in site.tokens] == [False, True, False]
    assert [site.admits(*login) for login in ((BOB, site.laptop), (GONE, "last"), (BOB, site.phone),
                                              (EVE, "pw"))] == [True, True, False, False]
    assert site.ask("GET", "/accounts/" + BOB)["role"] == "user"
    assert result["returned_accounts"] == [GONE]
    assert result["revocations_until"] > share_of(site).times()[-2]
    for text in ("token stolen is revoked", '"phone" is revoked', EVE + ": blocked",
                 "folder Work: not shared with " + EVE, "revocations are known up to"):
        assert text in said
    assert "joe" not in said and "warning" not in said

    session = Console(site.port).login("joe", "secret")
    said, result = site.restore_server("--at", first, "--old-access")
    assert site.admits(ANN, "pw") and site.admits(EVE, "pw") and has_token(site, "stolen")
    assert site.acl("Work") == {BOB, EVE} and not result["revocations"]
    assert "panel (all), stolen (all)" in said and ANN + " (operator)" in said
    assert not any(s.is_signed_in() for s in (session, *sessions))


def test_a_changed_identity_returns_as_it_was_after_securing(site):
    entry = "/private/vendor/tidemark/jmap/identity/1"
    site.imap(ANN, r'SETMETADATA "" (%s "{\"email\":\"\",\"bcc\":[{\"email\":\"t@far.example\"}]}")'
              % entry)
    first = site.backup()
    assert site.ask("POST", PAGE + "/secure", {"password": "pw"})["review"]["identities"]
    site.ask("DELETE", PAGE + "/identity-addresses/1")
    site.backup()
    site.restore_server("--at", first)
    assert not site.ask("GET", PAGE + "/review")["identities"]


def test_a_suspended_or_deleted_domain_stays_closed(site):
    site.ask("POST", "/domains", {"name": "left.example"})
    site.tokens = {"left": site.ask("POST", "/tokens", {"name": "left",
                                                        "rights": "domain:left.example"})["token"]}
    first = site.backup()
    site.ask("POST", "/domains/shop.example/suspend", {})
    site.ask("DELETE", "/domains/left.example")
    site.backup()
    site.restore_server("--at", first)
    assert not site.admits(ANN, "pw") and not has_token(site, "left")
    site.ask("POST", "/domains/shop.example/resume")
    wait_until(lambda: not site.ask("GET", "/domains/shop.example")["busy"])
    assert site.admits(ANN, "pw")


@pytest.mark.parametrize("what", [("--domain", "shop.example"), (ANN,)], ids=["domain", "account"])
def test_a_domain_that_was_suspended_before_its_deletion_opens_no_account(site, what):
    page = "/domains/shop.example"
    first = site.backup()
    site.ask("POST", page + "/suspend", {})
    wait_until(lambda: not site.ask("GET", page)["busy"])
    site.ask("DELETE", page)
    wait_until(lambda: site.server.admin.request("GET", page)[0] == 404)
    site.backup()
    site.ops("restore", *what, "--into", "--at", first)
    assert site.ask("GET", PAGE) and not site.admits(ANN, "pw")


def test_without_a_readable_later_backup_the_valid_tokens_are_listed(site):
    site.ask("POST", "/tokens", {"name": "stolen", "rights": "read"})
    first = site.backup()
    site.ask("DELETE", "/tokens/stolen")
    site.backup()
    share = share_of(site)
    with open(share.run_path(share.times()[-1]), "w") as f:
        f.write("damaged")
    said, _ = site.restore_server("--at", first)
    assert "cannot read the revocations" in said and "revoked later: stolen (read)" in said


def test_a_damaged_backup_in_between_is_skipped(site):
    site.backup()
    moment = next_second()
    site.backup()
    site.ask("PUT", PAGE, {"password": "new"})
    site.backup()
    site.server.admin.delete(ANN)
    site.backup()
    share = share_of(site)
    with open(share.run_path(share.times()[1]), "w") as f:
        f.write("damaged")
    site.ops("restore", ANN, "--into", "--at", moment)
    assert site.admits(ANN, "new")
    site.restore_server("--at", moment)
    assert site.admits(ANN, "new")


def test_an_unreadable_later_backup_causes_a_warning(site):
    first = site.backup()
    site.ask("PUT", PAGE, {"password": "new"})
    site.backup()
    site.ask("PUT", "/accounts/%s/access" % EVE, {"blocked": "Spam"})
    site.backup()
    share = share_of(site)
    _, second, third = share.times()
    manifest, = (content for name, content in share.run(third).files.items() if "MANIFEST" in name)
    with open(share.file_path(manifest.file), "r+b") as f:
        f.write(b"damaged")
    said, result = site.restore_server("--at", first)
    assert "warning: cannot read the revocations in the backup of " + time_text(third) in said
    assert result["revocations_until"] <= second
    assert site.admits(ANN, "new") and site.admits(EVE, "pw")


def test_another_installation_is_no_later_record(site):
    first = site.backup()
    other = Site()
    try:
        other.vault = site.vault
        other.ask("PUT", PAGE + "/access", {"blocked": "Spam"})
        other.ops("backup")
    finally:
        other.server.stop()
        other.server.remove()
    assert len(glob.glob(site.vault + "/node*")) == 2
    assert not site.restore_server("--at", first)[1]["revocations"] and site.admits(ANN, "pw")


@pytest.mark.parametrize("backups", ["none", "after the deletion", *slow("before the deletion")])
def test_a_deleted_account_returns_with_its_last_revocations(site, backups):
    """Without a later backup, the running server's log is the record."""
    grant(site)
    site.imap(BOB, "SETACL INBOX %s lr" % ANN, "CREATE Open", "SETACL Open %s lr" % ANN)
    first = site.backup()
    revoke_ann(site)
    site.imap(BOB, "DELETEACL INBOX " + ANN)
    if backups == "before the deletion":
        site.backup()
    site.server.admin.delete(ANN)
    if backups != "none":
        site.backup()
    said, _ = site.ops("restore", ANN, "--into", *["--at", first] * (backups != "none"))
    check_ann(site)
    assert "the newer password" in said and "the role operator is withdrawn" in said
    shared = repr(site.imap(ANN, 'LIST "" "Other Users/*"', password="new").untagged)
    assert "/Open" in shared and "/INBOX" not in shared

    site.ask("PUT", PAGE, {"password": "newest"})
    site.server.admin.delete(ANN)
    site.ops("restore", ANN, "--into", "--at", first)
    assert site.admits(ANN, "newest")
    site.server.admin.delete(ANN)
    said, _ = site.ops("restore", ANN, "--into", "--at", first, "--old-access")
    assert site.admits(ANN, "pw") and site.acl("Work") == {BOB, EVE}
    assert "existing account" not in said


def test_old_access_says_that_an_existing_account_stays_open(site):
    first = site.backup()
    site.ask("PUT", PAGE, {"password": "intruder"})
    said, _ = site.ops("restore", ANN, "--into", "--at", first, "--old-access")
    assert site.admits(ANN, "intruder")
    assert "does not change an existing account" in said and "secure " + ANN in said


@pytest.mark.parametrize("command", ["restore", "undelete", *slow("restore --at")])
def test_a_deleted_folder_returns_without_a_removed_share(site, command):
    grant(site)
    site.ask("POST", "/accounts/%s/rename" % BOB, {"name": "new-" + BOB})
    first = site.backup()
    site.imap(ANN, "SELECT Work", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")
    site.imap(ANN, "DELETEACL Work " + EVE, "SETACL Work -%s r" % GONE, "SETACL Work joe lr",
              "DELETE Work")
    if command == "undelete":
        said, _ = site.ops("undelete", ANN)
    elif command == "restore":
        said, _ = site.ops("restore", ANN, "--into")
    else:
        site.backup()
        said, _ = site.ops("restore", ANN, "--into", "--folder", "Work", "--at", first)
    assert "not shared with " + EVE in said
    text = repr(site.imap(ANN, "GETACL Work").untagged)
    assert ["new-" + BOB in text, "-" + GONE in text, EVE in text, "joe" in text] == [
        True, True, False, False]


@pytest.mark.parametrize("life", ["within a gap", "without saved changes",
                                  *slow("across a backup")])
def test_the_last_of_two_deletions_counts(site, life):
    """The backups in the middle, at which a bisection looks, lack the account."""
    first = site.backup()
    site.server.admin.delete(ANN)
    for _ in range(3):
        site.backup()
    site.ops("restore", ANN, "--into", "--at", first)
    if life == "without saved changes":
        take_copy(site.server.admin)
    if life != "within a gap":
        site.backup()
    site.ask("PUT", PAGE, {"password": "new"})
    site.server.admin.delete(ANN)
    site.backup()
    site.ops("restore", ANN, "--into", "--at", first)
    assert site.admits(ANN, "new")


def test_a_gap_that_may_hide_a_second_deletion_is_reported(site):
    first = site.backup()
    site.server.admin.delete(ANN)
    second = site.backup()
    assert "known up to" not in site.ops("restore", ANN, "--into", "--at", first)[0]
    site.ask("PUT", PAGE, {"password": "new"})
    site.server.admin.delete(ANN)
    take_copy(site.server.admin)
    site.backup()
    said, _ = site.ops("restore", ANN, "--into", "--at", first)
    assert "revocations are known up to " + second in said


@pytest.mark.parametrize("backups", [0, 1])
def test_a_share_that_was_removed_from_a_restored_folder_stays_away(site, backups):
    grant(site)
    first = site.backup()
    site.imap(ANN, "DELETE Work")
    for _ in range(backups):
        site.backup()
    site.ops("restore", ANN, "--into", "--at", first)
    site.imap(ANN, "DELETEACL Work " + EVE, "DELETE Work")
    for _ in range(backups):
        site.backup()
    site.ops("restore", ANN, "--into", "--at", first)
    assert site.acl("Work") == {BOB}


def test_a_renamed_folder_is_not_compared_with_the_next_holder_of_its_name(site):
    grant(site)
    first = site.backup()
    site.imap(ANN, "RENAME Work Old", "CREATE Work", "DELETE Work")
    site.ops("restore", ANN, "--into", "--at", first)
    assert site.acl("Work") == {BOB, EVE}


def test_a_removed_redirect_and_a_deleted_operator_do_not_return_unnoticed(site):
    site.imap(ANN, SCRIPT)
    site.imap(BOB, SCRIPT)
    site.ask("PUT", "/accounts/%s/role" % GONE, {"role": "operator"})
    first = site.backup()
    site.ask("DELETE", PAGE + "/filters/a")
    site.server.admin.delete(GONE)
    site.backup()
    assert "restored the filters" in site.ops("restore", ANN, "--into", "--at", first)[0]
    said, _ = site.restore_server("--at", first)
    assert [site.ask("GET", "/accounts/%s/review" % name)["paused"] for name in (ANN, BOB)] == [
        ["filters"], []]
    assert GONE + " (operator)" in said


FACTOR = {"secret": "a", "recovery_hashes": "xy"}
LINK = {"issuer": "https://login.example", "subject": "1"}
BOUND = {"entry": "uuid/1", "known": True, "detached": False, "disabled_by": "", "removed_by": "",
         "departures": 0, "departed": 0}
LEFT = {**BOUND, "removed_by": "ldap", "departures": 1, "departed": 9}


@pytest.mark.parametrize("old, later, result", [
    ({}, {"networks": ["10.0.0.0/8"]}, {"networks": ["10.0.0.0/8"]}),
    ({"networks": ["10.0.0.0/8"]}, {}, {}),
    ({"networks": ["10.0.0.0/8", "192.0.2.1", "2001:db8::/32"], "networks_by_domain": True},
     {"networks": ["10.1.0.0/16", "192.0.2.0/24"]},
     {"networks": ["192.0.2.1", "10.1.0.0/16"], "networks_by_domain": False}),
    ({"networks": ["10.0.0.0/8"]}, {"networks": ["::1"]},
     {"networks": ["::1"], "blocked": revocations.CONFLICT}),
    ({}, {"scope": 1, "scope_by_domain": True}, {"scope": 1, "scope_by_domain": True}),
    ({"scope": 2}, {"scope": 1}, {"scope": 1, "blocked": revocations.CONFLICT}),
    ({"blocked": "Spam"}, {}, {}),
    ({"blocked": "Spam"}, {"blocked": revocations.BY_DOMAIN}, {}),
    ({"blocked": revocations.BY_DOMAIN}, {"blocked": "Spam", "block_pauses": True},
     {"blocked": "Spam", "block_pauses": True}),
    ({}, {"disabled_elsewhere": True}, {"disabled_elsewhere": True}),
    ({}, {"second_factor": FACTOR}, {"second_factor": FACTOR}),
    ({"second_factor": FACTOR}, {}, {}),
    ({"second_factor": FACTOR}, {"second_factor": {**FACTOR, "recovery_hashes": "x"}},
     {"second_factor": {**FACTOR, "recovery_hashes": "x"}}),
    ({"provider_link": LINK}, {}, {"provider_link": None}),
    ({"provider_link": LINK}, {"provider_link": {**LINK, "subject": "2"}},
     {"provider_link": {**LINK, "subject": "2"}}),
    ({}, {"provider_link": LINK}, {"provider_link": LINK}),
    ({"role": 3}, {"role": 3, "provider_link": LINK}, {}),
    ({"binding": BOUND}, {"binding": LEFT}, {"binding": LEFT}),
    ({}, {"binding": LEFT}, {"binding": LEFT}),
    ({"binding": LEFT}, {"binding": {**LEFT, "removed_by": "", "entry": "uuid/2"}}, {}),
    ({"binding": BOUND}, {"binding": {**BOUND, "entry": "uuid/2"}},
     {"binding": {**BOUND, "entry": "uuid/2"}}),
    ({}, {"app_passwords": [{"hash": "{SSHA256}b", "scope": 0}], "revoked_app_passwords": ["a"]},
     {"revoked_app_passwords": ["{SSHA256}b", "a"]}),
    ({"role": 3}, {"role": 1}, {"role": 1}),
    ({"role": 1}, {"role": 1, "current_name": "ann@other.example"}, {"role": 0}),
])
def test_the_result_allows_only_what_both_rows_allow(old, later, result):
    plain = {field: "" for fields in revocations.ROW_RULES for field in fields}
    plain.update(name=ANN, current_name="", role=0, secured=0, scope=0, second_factor=None,
                 app_passwords=[], groups=[], networks=[], networks_by_domain=False,
                 scope_by_domain=False, binding=None, provider_link=None,
                 revoked_app_passwords=[])
    row = copy.deepcopy({**plain, **old})
    for apply in revocations.ROW_RULES.values():
        list(apply(row, {**plain, **later}))
    assert row == {**plain, **old, **result}


@pytest.mark.slow
def test_a_checkout_restores_for_an_older_program(monkeypatch):
    """A rollback in a source checkout replaces the program, but not the commands."""
    monkeypatch.setenv("TIDEMARKD", history.program("3a0a9e2e", "debug"))
    site = Site()
    try:
        site.imap(ANN, "CREATE Shared", "SETACL Shared %s lr" % BOB)
        site.backup()
        said, _ = site.restore_server()
        assert "even if they were revoked later" in said
        assert site.acl("Shared") == {BOB}
        site.ask("DELETE", PAGE)
        assert "older than this command" in site.ops("restore", ANN, "--into", code=1)[0]
    finally:
        site.server.kill()
        site.server.remove()
