"""A deleted account or domain comes back with every stored setting, however often its restore is
interrupted. A new field, table or annotation fails here until a test sets it or a rule exempts it.
"""
import glob
import os
import pty
import re
import shutil
from types import SimpleNamespace

import pytest

from lib import domain_keys, imapc
from lib.backups import Place, append, expunge, mails
from lib.lmtpc import Lmtp
from lib.ports import free_ports
from lib.server import ROOT, binary
from lib.variants import slow
from lib.waiting import let_time_pass, wait_until
from tidemark.admin import Admin
from tidemark.backup import revocations
from tidemark.backup.choose import newest_before
from tidemark.backup.recreating import recreate
from tidemark.backup.saved import (Partition, Saved, SavedAccount, Selection, saved_settings,
                                   settings_in)
from tidemark.backup.session import Server
from tidemark.backup.single_settings import sending_limits
from tidemark.backup.vault import Vaults
from tidemark.imap import Imap
from tidemark.machine import data_says

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

SHOP = "shop.example"
ANN, BOB, OLD, INFO = (name + "@" + SHOP for name in ("ann", "bob", "old", "info"))
PAGE, DOMAIN = "/accounts/" + ANN, "/domains/" + SHOP
OURS = "/private/vendor/tidemark/"

# What is not compared. Everything else must be set by furnish(), and must come back.
NEW_IDENTITY = {
    "AccountRow": "id name current_name names_version created access_version origin restoring",
    "DomainRow": "number deleted revision applied members_to_delete restoring",
    "DirectoryRow": "version", "NameRow": "created", "CertificateRow": "uploaded",
    "MailboxRow": "id uidvalidity created former came changed"}
NO_SETTING = {
    "AccountRow": "last_login password_used ended_sessions followed follower_came kept_until",
    "DirectoryRow": "member mta standby epochs",
    "CountersRow": "uidnext highestmodseq exists unseen deleted bytes deleted_bytes horizon given "
                   "vanished_rows recent_from keywords_version floor apart mine overflow_uid",
    "TABLE": "POINTER PARTITION USAGE TOMBSTONE THREADREF DEDUP VANISHED CANDIDATE PURGE SHARE "
             "OUTBOX VISITOR HISTORY FLAGGING DEPARTURE FLAG_LOG AUDIT RECEIPT",
    "ENTRY": "RULE_CHANGE SUBMISSIONS IMPORT SIEVE_SENT"}
MAIL = {"TABLE": "KEYWORD BODYREF MESSAGE FLAGS BODY SHAPE NOTE OWN COLD PACK"}
REPORTED = {"DirectoryRow": "token push"}
# These are compared, but in another form, or no request of this test sets them.
COMPARED = {
    "AccountRow": "disabled userdb_limits networks_by_domain scope_by_domain paused block_pauses "
                  "revoked_app_passwords "
                  "disabled_elsewhere binding",
    "MailboxRow": "name special_use", "CountersRow": "own_seen seen_chosen",
    "TABLE": "ACCOUNT MAILBOX COUNTERS SUBSCRIPTION QUOTA METADATA RIGHTS DIRECTORY"}
# A restore keeps later revocations. The rules for AccountRow name their fields; for the others,
# revocations.py and carrying.py have a function, and test_restore_revocations.py a check.
REVOCABLE = {
    "AccountRow": " ".join(sum(revocations.ROW_RULES, ("paused", "suspended"))),
    "DomainRow": "state suspension", "RightsRow": "entries", "DirectoryRow": "token push standby",
    "ENTRY": "SIEVE_SCRIPTS SIEVE_LIST AWAY IDENTITIES KEEP ADDRESSES FORWARDING"}
# These let no client in, so they return as they were. Aliases and keys may be what is missing.
GRANTS_NOTHING = {
    "AccountRow": "former_names names settled commands_max traffic_max keep_deleted has_kept "
                  "userdb_limits queue",
    "DomainRow": "name created limits totals catch_all alias_of adopted",
    "DirectoryRow": "domain send_counter dkim certificate name",
    "ENTRY": "SPECIAL_USE SEEN SORT_ORDER SIEVE_DONE JMAP VACATION SENDING SUBMITTED"}
# The routes of protocol 10 record their own times and authors.
BEFORE_FINALIZE = "password password_set password_set_by secured".split()


def ruled(kind, rules=(NEW_IDENTITY, NO_SETTING, MAIL, REPORTED)):
    return {name for rule in rules for name in rule.get(kind, "").split()}


def source(path):
    with open(os.path.join(ROOT, path)) as f:
        return f.read()


def fields_of(message):
    """Returns the type of each field."""
    body = re.search(r"^message %s \{(.*?)^\}" % message, source("proto/row.proto"), re.M | re.S)
    return {name: kind for kind, name in re.findall(r"^ +(?:repeated )?(\w+) (\w+) = \d+;",
                                                    body[1], re.M)}


def entry_names():
    return [found for path in glob.glob(ROOT + "/s*/**/*.[ch]", recursive=True)
            for found in re.findall(r'#define ENTRY_(\w+) .*"(/.*)"', source(path))]


@pytest.fixture
def shop(request):
    p = Place(env=getattr(request, "param", {}), extra=(
        'accounts: {folders: [Sent, Junk, Trash]}\n'
        'openid: {issuer: "http://127.0.0.1:1", client-id: console}\n'
        'partitions: 4\nsieve: {enabled: true}\nsending: {relay: "smtp://127.0.0.1:%d"}\n'
        % free_ports(1)[0]))
    p.ask = p.server.admin.checked
    p.ask("POST", "/domains", {"name": SHOP})
    yield p
    try:
        assert p.server.stop() == 0
    finally:
        p.server.remove()


def connect(shop):
    return imapc.Client(shop.server.host, shop.server.ports["imap"])


def as_user(shop, name, *commands):
    with connect(shop) as c:
        c.login(name, "secret")
        return [c.okay(command) for command in commands]


def recipient_status(shop, address):
    with Lmtp(shop.server.host, shop.server.ports["lmtp"]) as m:
        m.lhlo()
        m.okay("MAIL FROM:<visitor@example.com>")
        return m.cmd("RCPT TO:<%s>" % address).code


def furnish(shop):
    shop.server.admin.add(OLD, "secret")
    shop.ask("POST", "/accounts", {"name": BOB, "hash": "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="})
    shop.ask("POST", "/accounts/%s/rename" % OLD, {"name": ANN})
    shop.ask("POST", PAGE + "/secure", {"password": "secret"})
    shop.phone = shop.ask("POST", PAGE + "/app-passwords", {"name": "phone"})["password"]
    shop.ask("PUT", PAGE + "/keep-deleted", {"days": 9})
    shop.ask("PUT", PAGE + "/groups", {"groups": ["staff"]})
    as_user(shop, "joe", "SETACL INBOX %s lr" % ANN, "SETACL Sent %s lrs" % ANN)
    as_user(shop, ANN, "DELETE Junk", "CREATE Work/Spam (USE (\\Junk))", "UNSUBSCRIBE Sent",
            "SETACL INBOX joe lrswi", "SETACL Work/Spam $staff lr", "SETACL Work/Spam -joe r",
            'SUBSCRIBE "Other Users/joe/INBOX"', 'DELETEACL "Other Users/joe/Sent" ' + ANN,
            'SETMETADATA INBOX (/shared/vendor/tidemark/seen "common" /private/comment "mine")',
            'SETMETADATA Trash (/shared/vendor/tidemark/keep "30" %ssort-order "4")' % OURS,
            'SETMETADATA "" ({0}sieve/script/1 "keep;" {0}sieve/list "1 5 * main" '
            '{0}sieve/done "" {0}jmap/identity/1 "{{}}")'.format(OURS))
    with connect(shop) as c:
        c.login(ANN, "secret")
        append(c, ["deleted", "present"])
        expunge(c, "1")
    for page, body in {
            "quota": {"storage": 1 << 20, "messages": None, "mailboxes": 50},
            "limits": {"commands": 500, "traffic": None}, "sending": {"hour": 3, "day": None},
            "addresses": {"addresses": ["sales@" + SHOP]}, "names": {"names": "."},
            "forwarding": {"to": ["ann@far.example"], "keep_copy": False},
            "vacation": {"isEnabled": True, "textBody": "Away"}, "role": {"role": "domain-admin"},
            "second-factor": {"secret": "B" * 26 + "A=", "recovery_hashes": "C" * 64},
            "access": {"blocked": "Spam", "networks": ["127.0.0.0/8"]}}.items():
        shop.ask("PUT", PAGE + "/" + page, body)
    shop.ask("POST", "/aliases", {"name": INFO, "targets": ["ann+Work@" + SHOP]})
    shop.ask("POST", "/aliases", {"name": "team@other.example",
                                  "targets": [ANN, BOB, "joe", "x@far.example"]})


def limit_logins(shop):
    shop.ask("POST", "/accounts/%s/app-passwords" % BOB, {"name": "printer", "scope": "send-only"})
    shop.ask("PUT", "/accounts/%s/access" % BOB, {"scope": "no-send"})


def furnish_domain(shop, *other_hosts):
    limit_logins(shop)
    shop.ask("PUT", "/accounts/%s/provider-link" % BOB, {"sub": "248289761001"})
    shop.ask("PUT", "/accounts/%s/keep-deleted" % BOB, {"days": 4})
    shop.ask("PUT", "/accounts/%s/queue" % BOB, {"queue": True})
    shop.ask("POST", "/domains", {"name": "mirror.example", "alias_of": SHOP})
    shop.ask("PUT", DOMAIN, {"max_accounts": 2, "max_aliases": 2, "max_storage": 1 << 30,
                             "default_quota": 1 << 21, "catch_all": [BOB]})
    shop.ask("PUT", DOMAIN + "/sending", {"day": 70})
    shop.ask("PUT", "/accounts/joe/addresses", {"addresses": ["*@" + SHOP]})
    shop.ask("POST", "/tokens", {"name": "panel", "rights": "domain:" + SHOP})
    for step in "rotate", "rotate", "activate", "rotate":
        domain_keys.selectors(shop.server.admin, SHOP, step)
    domain_keys.upload(shop.server.admin, SHOP, "mail." + SHOP, *other_hosts)
    shop.ask("POST", DOMAIN + "/suspend", {"mail": "defer"})
    wait_until(lambda: not shop.ask("GET", DOMAIN)["busy"])


def delete_domain(shop, name=SHOP):
    shop.ask("DELETE", "/domains/" + name)
    wait_until(lambda: shop.server.admin.request("GET", "/domains/" + name)[0] == 404)


def stored(shop):
    assert shop.server.stop() == 0
    lines = list(settings_in(binary(), shop.server.data))
    shop.server.start()
    return lines


def comparable(lines, is_finalized=True):
    """Replaces keys and ids with names. References to deleted accounts have no effect."""
    rows = [line["account"] for line in lines if "account" in line]
    names = {(row["name"], row["id"]): row["current_name"] or row["name"] for row in rows}

    def without(kind, row):
        return {k: v for k, v in row.items() if k not in ruled(kind)}

    def annotations(stored):
        return {k: sending_limits(v) if k.endswith("sending/count") else v
                for k, v in stored.items() if not k.endswith("rule-change")}

    def rights(row):
        return {who: e["rights"] for e in (row or {}).get("entries", ()) if (
            who := names.get((e["identifier"], e["account"])) if e["account"] else e["identifier"])}

    found = {}
    for line in lines:
        if "account" in line and not line["account"]["name"].startswith("/"):
            row = without("AccountRow", line["account"])
            if not is_finalized:
                row.update(dict.fromkeys(BEFORE_FINALIZE), verifiers=row["verifiers"][-1:],
                           second_factor={**(row["second_factor"] or {}), "created": 0},
                           app_passwords=[(a["name"], a["hash"]) for a in row["app_passwords"]])
            name = names[line["account"]["name"], line["account"]["id"]]
            found.update({(name, k): v for k, v in {
                **line, "account": row, "annotations": annotations(line["annotations"]),
                "folders": {k: (f["kept"], rights(f["rights"]), annotations(f["annotations"]))
                            for k, f in line["folders"].items()}}.items()})
        for kind, row in without("DirectoryRow", line.get("row", {})).items():
            if row and kind == "send_counter":
                found[line["key"]] = sending_limits(row)
            elif row and kind == "name":
                found.update({(line["key"], t["address"]): (
                    t["detail"], t["key"] and names.get((t["key"], t["account"])))
                    for t in row["targets"]})
            elif row:
                found[line["key"]] = without(fields_of("DirectoryRow")[kind], row)
    return found


def check_every_setting_has_a_rule(lines):
    accounts = [line for line in lines if "account" in line]
    samples = {"AccountRow": [a["account"] for a in accounts], "MailboxRow": [], "CountersRow": [],
               "QuotaRow": [a["quota"] for a in accounts],
               "RightsRow": [f["rights"] for a in accounts for f in a["folders"].values()],
               "DirectoryRow": [line.get("row") for line in lines]}
    for parent, field in (*(("DirectoryRow", k) for k in ("domain", "name", "dkim", "certificate")),
                          ("DomainRow", "limits")):
        samples[fields_of(parent)[field]] = [row[field] for row in samples[parent] if row]
    unset = {kind: {name for name in fields_of(kind) if not any(r and r[name] for r in rows)}
             for kind, rows in samples.items()}
    unset["TABLE"] = set(re.findall(r"\bTABLE_(\w+) = \d", source("storage/kv/keys.h")))
    entries = " ".join(name for a in accounts for owner in (a, *a["folders"].values())
                       for name in owner["annotations"])
    unset["ENTRY"] = {name for name, text in entry_names() if text not in entries}
    assert not [(kind, name) for kind, names in unset.items()
                for name in names - ruled(kind) - ruled(kind, [COMPARED])]


def test_every_setting_has_a_rule_for_later_revocations():
    kinds = {kind: set(fields_of(kind)) for kind in ("AccountRow", "DomainRow", "RightsRow",
                                                     "DirectoryRow")}
    kinds["ENTRY"] = {name for name, _ in entry_names()}
    rules = NEW_IDENTITY, NO_SETTING, REVOCABLE, GRANTS_NOTHING
    assert {kind: names ^ ruled(kind, rules) for kind, names in kinds.items()} == dict.fromkeys(
        kinds, set())


def interrupt_restores(shop, selection, check, client=Admin):
    """Ends a run after each change that no earlier run has made, and then calls `check`."""
    ports, seen = shop.server.ports, set()
    server = Server(SimpleNamespace(admin="127.0.0.1:%d" % ports["admin"], token=None,
                                    server="127.0.0.1:%d" % ports["imap"], insecure=True))
    never = float("inf")
    saved, = saved_settings(binary(), newest_before(Vaults([shop.vault]), never), never, selection)
    ask = client.ask

    def ask_and_stop(self, *request):
        answer = ask(self, *request)
        if repr(request) not in seen and re.match(r"\(b?'(P|SET|CREATE|DELETE|(UN)?SUB)",
                                                  repr(request)):
            seen.add(repr(request))
            raise InterruptedError
        return answer

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(client, "ask", ask_and_stop)
        while True:
            try:
                recreate(server, saved)
                break
            except InterruptedError:
                check()
    assert len(seen) > 5


def check_closed(shop, name):
    """Repeated logins would be throttled."""
    assert all(row.get("blocked") or row.get("suspended")
               for row in shop.server.admin.list() if row["name"] == name)


def check_mail(shop):
    with connect(shop) as c:
        assert "Spam" in c.cmd("LOGIN %s %s" % (ANN, shop.phone)).text
    shop.ask("PUT", PAGE + "/access", {"blocked": None})
    with connect(shop) as c:
        c.login(OLD, shop.phone)
        for folder, subject in ("INBOX", "present"), ("Deleted mail", "deleted"):
            found, count = mails(c, folder)
            assert (list(found), count) == ([subject], 1)
    assert recipient_status(shop, INFO) == 250


@pytest.mark.parametrize("is_interrupted", [False, *slow(True)])
def test_a_domain_comes_back_with_every_setting(shop, is_interrupted):
    furnish(shop)
    # A certificate cannot return while one of its names is in a deleted domain.
    furnish_domain(shop, *([] if is_interrupted else ["mail.mirror.example"]))
    before = stored(shop)
    check_every_setting_has_a_rule(before)
    shop.ops("backup")
    delete_domain(shop)
    if is_interrupted:
        delete_domain(shop, "mirror.example")
        interrupt_restores(shop, Selection(set(), {SHOP}), lambda: check_closed(shop, BOB))
    _, result = shop.ops("restore", "--domain", "mirror.example", "--domain", SHOP, "--into")
    assert [text.split(":")[0] for text in result["not_restored"]] == (
        [] if is_interrupted else ["the token panel"])
    assert not re.search("PRIVATE KEY|stored_key", shop.server.log_tail(10_000))
    assert comparable(stored(shop)) == comparable(before)
    shop.ask("POST", DOMAIN + "/resume")
    wait_until(lambda: not shop.ask("GET", DOMAIN)["busy"])
    check_mail(shop)
    wait_until(lambda: shop.server.admin.metrics()["tidemark_queues"] == 1)


@pytest.mark.parametrize("shop, client", [
    ({}, Admin), ({"TIDEMARK_PROTOCOL": "10"}, Admin),
    pytest.param({}, Imap, marks=pytest.mark.slow)],
    indirect=["shop"], ids=["finalized", "not-finalized", "imap"])
def test_an_interrupted_restore_keeps_a_spammer_blocked(shop, client):
    is_finalized = shop.ask("GET", "/cluster")["protocol"] > 10
    furnish(shop)
    before = stored(shop)
    shop.ops("backup")
    shop.server.admin.delete(ANN)
    interrupt_restores(shop, Selection({ANN}, set()), lambda: check_closed(shop, ANN), client)
    for added in 2, 0:
        said, result = shop.ops("restore", ANN, "--into")
        assert result["added"] == added and not (is_finalized and "warning" in said)
    assert comparable(stored(shop), is_finalized) == comparable(before, is_finalized)
    check_mail(shop)


def restart_empty(server):
    assert server.stop() == 0
    shutil.rmtree(server.data)
    server.write_config()
    server.start()


@pytest.mark.slow
def test_a_restore_before_finalize_never_widens_a_scope(shop):
    shop.server.admin.add(BOB, "secret")
    limit_logins(shop)
    shop.ops("backup")
    shop.server.admin.delete(BOB)
    shop.server.env["TIDEMARK_PROTOCOL"] = "10"
    restart_empty(shop.server)
    shop.ops("restore", BOB, "--into")
    restored = shop.ask("GET", "/accounts/" + BOB)
    assert "scope" in restored["blocked"] and restored["app_passwords"] == []


@pytest.mark.parametrize("page, body", [("provider-link", {"sub": "248289761001"}),
                                        ("queue", {"queue": True})], ids=["link", "queue"])
def test_a_restored_setting_locks_out_the_releases_that_would_ignore_it(shop, page, body):
    shop.server.admin.add(BOB, "secret")
    shop.ask("PUT", "/accounts/%s/%s" % (BOB, page), body)
    shop.ops("backup")
    restart_empty(shop.server)
    assert data_says(shop.server.data, "protocol") != "12"
    shop.ops("restore", BOB, "--into")
    assert data_says(shop.server.data, "protocol") == "12"


def test_what_was_paused_does_not_come_back_to_life(shop):
    shop.server.admin.add(ANN, "secret")
    as_user(shop, ANN, "SETACL INBOX joe lr",
            'SETMETADATA "" ({0}sieve/script/1 "notify" {0}sieve/list "1 6 * a")'.format(OURS))
    shop.ask("PUT", PAGE + "/vacation", {"isEnabled": True, "textBody": "Away"})
    shop.ask("POST", PAGE + "/secure", {})
    shop.ask("PUT", PAGE + "/access", {"blocked": "Spam", "pause_forwarding": True})
    shop.ops("backup")
    shop.server.admin.delete(ANN)
    said, result = shop.ops("restore", ANN, "--into")
    omitted, = result["not_restored"]
    assert "joe" in omitted and "paused" in omitted and "are as in the backup" not in said
    review = shop.ask("GET", PAGE + "/review")
    assert (review["paused"], review["shares"]) == (["filters", "vacation"], [])
    assert shop.ask("GET", PAGE)["pause_forwarding"]


def test_a_backup_of_a_recreated_account_may_lack_its_mail(shop):
    shop.ops("backup")
    shop.server.admin.delete("joe")
    assert "before the deletion" not in shop.ops("restore", "joe", "--into")[0]
    shop.ops("backup")
    assert "a time before the deletion" in shop.ops("restore", "joe", "--into")[0]


def test_of_two_saved_accounts_with_one_name_only_the_newer_returns():
    def partition(key, created):
        row = {"name": key, "current_name": ANN, "id": 1, "former_names": [], "created": created,
               "origin": "", "secured": 0}
        line = {"account": row, "annotations": {}, "folders": {}}
        return Partition([1, 1], [SavedAccount(line, created, selection)])
    selection = Selection({ANN}, set())
    saved = Saved([partition(OLD, 1), partition(ANN, 3), partition(BOB, 2)], selection)
    assert [account.key for account in saved.selected] == [ANN]


def begin_restore(shop, *names, domains=()):
    """Ends the run as soon as it has created the first account or domain."""
    def stop():
        raise TimeoutError

    with pytest.raises(TimeoutError):
        interrupt_restores(shop, Selection(set(names), set(domains)), stop)


def test_no_mail_bounces_while_its_domain_is_being_restored(shop):
    def statuses():
        return [recipient_status(shop, address) for address in (ANN, INFO, "nobody@" + SHOP)]
    shop.server.admin.add(ANN, "secret")
    shop.ask("POST", "/aliases", {"name": INFO, "targets": [ANN]})
    shop.ops("backup")
    delete_domain(shop)
    begin_restore(shop, domains=[SHOP])
    wait_until(lambda: statuses() == [450, 450, 450], 10, step=0.2)
    shop.ops("restore", "--domain", SHOP, "--into")
    wait_until(lambda: statuses() == [250, 250, 550], 10, step=0.2)


@pytest.mark.parametrize("shop", [{"TIDEMARK_PROTOCOL": "10"}], indirect=True)
def test_passwords_set_during_a_restore_do_not_gain_the_role(shop):
    shop.ask("POST", "/accounts", {"name": ANN, "password": None})
    shop.ask("PUT", PAGE + "/role", {"role": "operator"})
    shop.ops("backup")
    shop.server.admin.delete(ANN)
    begin_restore(shop, ANN)
    shop.ask("PUT", PAGE, {"password": "secret"})
    shop.ask("POST", PAGE + "/app-passwords", {"name": "my phone"})
    shop.ops("restore", ANN, "--into")
    now = shop.ask("GET", PAGE)
    assert (now["role"], now["password"], now["app_passwords"]) == ("operator", False, [])


@pytest.mark.parametrize("quota", [{"storage": 16384}, *slow({"messages": 5})],
                         ids=["storage", "messages"])
def test_deleted_mail_may_exceed_the_free_quota(shop, quota):
    shop.ask("PUT", "/accounts/joe/keep-deleted", {"days": 9})
    with shop.client() as c:
        append(c, range(6), size=3000)
        expunge(c, "1:3")
    shop.ask("PUT", "/accounts/joe/quota", quota)
    shop.ops("backup")
    shop.server.admin.delete("joe")
    shop.ops("restore", "joe", "--into")
    with shop.client() as c:
        assert sorted(mails(c, "Deleted mail")[0]) == ["0", "1", "2"]


def test_an_operators_block_is_not_taken_for_an_unfinished_restore(shop):
    reason = "This account is being restored"
    shop.ops("backup")
    shop.ask("PUT", "/accounts/joe", {"password": "not stolen"})
    shop.ask("PUT", "/accounts/joe/access", {"blocked": reason})
    assert "recreated the account" not in shop.ops("restore", "joe", "--into")[0]
    assert shop.ask("GET", "/accounts/joe")["blocked"] == reason


def test_an_account_stays_closed_until_the_command_is_repeated(shop):
    def status(page, body):
        return shop.server.admin.request("PUT", "/accounts/joe" + page, body)[0]

    as_user(shop, "joe", "CREATE Work")
    assert status("/quota", {"mailboxes": 2}) == 200
    shop.ops("backup")
    assert status("/settings", {"content": {"row": {}}}) == 409
    shop.server.admin.delete("joe")
    begin_restore(shop, "joe")
    assert status("/limits", {"commands": 500}) == 409
    assert shop.server.admin.request("POST", "/accounts/joe/app-passwords", {"name": "a"})[0] == 409
    assert recipient_status(shop, "joe") == 450
    assert status("/access", {"blocked": None}) == status("", {"password": "secret"}) == 409
    assert status("/settings", {"content": {"row": {"origin": "another"}}}) == 409
    for row in (None, {"more": 1}, {"role": 9}, {"names": 5}, {"blocked": "a\r\nb"},
                {"networks": ["x"]}, {"verifiers": [None]}, {"second_factor": {"secret": "AA=="}},
                {"hash": "{NONE}x"}, {"keep_deleted": -1}, {"groups": "staff"}):
        assert status("/settings", {"content": {"row": row}}) == 400, row
    assert "unfinished" in shop.ops("restore", "joe", code=1)[0]
    shop.ops("restore", "joe", "--into")
    as_user(shop, "joe", "SELECT Work")
    assert shop.ask("GET", "/accounts/joe/quota")["mailboxes"]["limit"] == 2
    assert recipient_status(shop, "joe") == 250


def test_an_account_that_has_released_its_name_is_not_recreated(shop):
    shop.server.admin.add(ANN, "secret")
    shop.ops("backup")
    shop.ask("POST", PAGE + "/rename", {"name": "anna@" + SHOP})
    shop.ask("DELETE", "/former-names/" + ANN)
    said, _ = shop.ops("restore", "--domain", SHOP, "--into")
    assert "it is now called anna@" + SHOP in said
    assert ANN not in [account["name"] for account in shop.server.admin.list()]


def test_reused_names_are_reported_and_left_alone(shop):
    furnish(shop)
    shop.ops("backup")
    for name in ANN, BOB, "joe":
        shop.server.admin.delete(name)
    for name in OLD, "joe":
        shop.server.admin.add(name, "secret")
    shop.ask("PUT", "/aliases/" + INFO, {"targets": ["joe"]})
    said, _ = shop.ops("restore", ANN, "--into")
    for what in "former name " + OLD, "alias " + INFO, "rights of joe", "rights to the folders":
        assert "cannot restore the " + what in said
    assert shop.ask("GET", "/aliases/" + INFO)["targets"] == ["joe"]
    assert ANN not in repr([a.untagged for a in as_user(shop, "joe", 'LIST "" *', "GETACL INBOX")])
    shop.ops("restore", BOB, "--into")
    team = shop.ask("GET", "/aliases/team@other.example")
    assert (team["targets"], team["deleted_targets"]) == (["x@far.example", ANN, BOB], ["joe"])


@pytest.mark.slow
def test_the_next_owner_of_a_domain_gets_nothing(shop):
    furnish(shop)
    furnish_domain(shop)
    keys, = (line["row"]["dkim"] for line in stored(shop) if line.get("row", {}).get("dkim"))
    shop.ops("backup")
    delete_domain(shop)
    assert "stays blocked" in shop.ops("restore", BOB, "--into")[0]
    check_closed(shop, BOB)
    let_time_pass(1.1, "a domain is identified by the second of its creation")
    created = shop.ask("POST", "/domains", {"name": SHOP})["created"]
    assert "added again" in shop.ops("restore", "--domain", SHOP, "--into", code=1)[0]
    assert "no domain" in shop.ops("restore", "--domain", "typo.example", "--into", code=1)[0]
    for page, row in ("/dkim", keys), ("/settings", {"created": created, "limits": {}}):
        assert shop.server.admin.request("PUT", DOMAIN + page, {"content": row})[0] == 409
    assert "cannot restore the role" in shop.ops("restore", ANN, "--into")[0]
    assert shop.ask("GET", PAGE)["role"] == "user"


def test_in_a_terminal_the_operator_confirms_a_domain_that_was_added_again(shop):
    shop.server.admin.add(ANN, "secret")
    shop.ops("backup")
    delete_domain(shop)
    let_time_pass(1.1, "a domain is identified by the second of its creation")
    shop.ask("POST", "/domains", {"name": SHOP})
    for answer, code, status in (b"no\n", 1, 404), (b"yes\n", 0, 200):
        ours, theirs = pty.openpty()
        with open(ours, "wb", buffering=0) as keyboard, open(theirs) as terminal:
            keyboard.write(answer)
            shop.ops("restore", ANN, "--into", code=code, terminal=terminal)
        assert shop.server.admin.request("GET", PAGE)[0] == status


@pytest.mark.parametrize("is_added_again", [True, False])
def test_an_account_regains_no_address_in_its_own_lost_domain(shop, is_added_again):
    shop.server.admin.add(OLD, "secret")
    shop.ask("POST", "/accounts/%s/rename" % OLD, {"name": ANN})
    shop.ask("POST", "/aliases", {"name": INFO, "targets": [ANN]})
    shop.ask("PUT", PAGE + "/addresses", {"addresses": ["sales@" + SHOP, "ann@far.example"]})
    shop.ops("backup")
    delete_domain(shop)
    if is_added_again:
        let_time_pass(1.1, "a domain is identified by the second of its creation")
        shop.ask("POST", "/domains", {"name": SHOP})
    said, _ = shop.ops("restore", ANN, "--into")
    assert shop.ask("GET", PAGE + "/addresses")["addresses"] == ["ann@far.example"]
    for page in "/aliases/" + INFO, "/accounts/" + OLD:
        assert shop.server.admin.request("GET", page)[0] == 404
    assert ("can read" in said.partition("recreated the account")[0]) == is_added_again
    as_user(shop, ANN, "SELECT INBOX")
