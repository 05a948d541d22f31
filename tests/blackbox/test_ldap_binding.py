"""Accounts belong to entries of a real slapd: joiners, renames, leavers and accidents."""
import contextlib
import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import slowness
from lib.backups import Place
from lib.bound_site import (BLOCKED, FAILED, OFTEN, UNAVAILABLE, account, command, departure, inbox,
                            log_in_by_token, problems, session, wait_for_bye, wait_for_problem)
from lib.http_users import Signer
from lib.slapd import LdapSite, Slapd, user_dn
from lib.standbys import Link
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
JOE, ANN, BOSS, NEW = (uid + "@example.org" for uid in ("joe", "ann", "boss", "new"))


@pytest.fixture
def new_slapd():
    def start(*uids):
        s = Slapd()
        stack.callback(s.remove)
        for uid in uids:
            s.add_user(uid)
        return s

    with contextlib.ExitStack() as stack:
        yield start


@pytest.fixture
def slapd(new_slapd):
    return new_slapd("joe", "ann", "boss")


@pytest.fixture
def oauth(tmp_path):
    """Returns the server's variables, and a function that logs in with a token."""
    signer, keys = Signer(tmp_path), tmp_path / "keys.json"
    keys.write_text(json.dumps({"keys": [signer.public()]}))
    return ({"TIDEMARKD_OAUTH_KEYS": str(keys)},
            lambda site, name, acts_for=None: log_in_by_token(site, signer.token(email=name), name,
                                                              acts_for))


def greet(site, *names):
    assert [site.deliver(name) for name in names] == [250] * len(names)
    assert all("entry" in site.accounts()[name] for name in names)


def restart(site):
    assert site.server.stop() == 0
    site.server.start()


@pytest.mark.parametrize("users", [{}, {"follow-userdb": False}])
def test_a_new_employee_does_not_get_the_leavers_account(slapd, oauth, users):
    env, by_token = oauth
    with LdapSite([slapd.url], users, env=env) as site:
        greet(site, JOE, ANN)
        account(site, "role", JOE, "operator")
        app, leaver = site.app_password(JOE), session(site, JOE)
        slapd.change(user_dn("joe"), "delete")
        slapd.add_user("joanna", mail=JOE, userPassword="hers")
        assert site.log_in(JOE, "hers") == BLOCKED
        wait_for_bye(leaver)
        assert [site.log_in(JOE, app), by_token(site, JOE)] == [BLOCKED, BLOCKED]
        assert site.deliver(JOE) == 450
        status = command(site, "status")
        assert status.returncode != 0 and JOE in status.stdout + status.stderr
        assert command(site, "account", "set-aside", ANN).returncode != 0
        old = account(site, "set-aside", JOE)["name"]
        assert not problems(site)
        assert inbox(site, JOE, "hers")[0] == 0 and site.deliver(JOE) == 250
        assert [site.log_in(name, app) for name in (JOE, old)] == [FAILED, BLOCKED]
        accounts = site.accounts()
        assert "role" not in accounts[JOE] and accounts[old]["messages"] == 1
        assert accounts[old]["blocked"] and "blocked" not in accounts[ANN]


def test_a_name_can_be_set_aside_several_times_in_a_day(slapd):
    with LdapSite([slapd.url]) as site:
        names = []
        for leaver, successor in (("joe", "joanna"), ("joanna", "joel"), ("joel", "joey")):
            greet(site, JOE)
            slapd.change(user_dn(leaver), "delete")
            slapd.add_user(successor, mail=JOE)
            names.append(account(site, "set-aside", JOE)["name"])
        assert len(set(names)) == 3
        assert [site.accounts()[name]["messages"] for name in names] == [1, 1, 1]


def test_a_cached_password_does_not_open_the_next_users_account(slapd):
    with LdapSite([slapd.url], {"cache": "1h"}) as site:
        assert site.log_in(JOE) == "OK"
        slapd.change(user_dn("joe"), "delete")
        slapd.add_user("joanna", mail=JOE, userPassword="hers")
        account(site, "block", JOE)
        old = account(site, "set-aside", JOE)["name"]
        assert account(site, "show", old, "--json")["pause_forwarding"]
        assert site.deliver(JOE) == 250
        assert site.log_in(JOE) != "OK" and inbox(site, JOE, "hers")[0] == 1


def test_the_manager_inherits_the_address_but_not_the_credentials(slapd, oauth):
    env, by_token = oauth
    with LdapSite([slapd.url], env=env) as site:
        greet(site, JOE, BOSS)
        app = site.app_password(JOE)
        slapd.change(user_dn("joe"), "delete")
        slapd.replace(user_dn("boss"), "mail", [BOSS, JOE])
        assert [site.log_in(JOE, app), by_token(site, JOE)] == [BLOCKED, BLOCKED]
        assert site.deliver(JOE) == site.deliver("joe+x@example.org") == 250
        assert inbox(site, JOE)[0] == inbox(site, BOSS)[0] == 3
        assert site.accounts()[JOE]["messages"] == 1 and not problems(site)


def test_a_recreated_entry_is_rebound_on_request(slapd):
    with LdapSite([slapd.url]) as site:
        greet(site, JOE, ANN)
        before = inbox(site, JOE)
        slapd.change(user_dn("joe"), "delete")
        assert command(site, "account", "rebind", JOE).returncode != 0
        slapd.add_user("joe")
        assert account(site, "rebind", JOE, "--dry-run")["rebound"] == [JOE]
        assert site.log_in(JOE) == BLOCKED
        skipping = command(site, "account", "rebind", "--all")
        assert skipping.returncode == 1 and "has left" in skipping.stderr
        account(site, "rebind", JOE)
        assert inbox(site, JOE) == before and not departure(site, JOE) and not problems(site)


def test_all_accounts_are_rebound_after_a_change_of_directory(slapd):
    with LdapSite([slapd.url]) as site:
        greet(site, JOE, ANN, BOSS)
        for uid in "joe", "ann", "boss":
            slapd.change(user_dn(uid), "delete")
            slapd.add_user(uid)
        assert [site.log_in(JOE), site.deliver(ANN)] == [BLOCKED, 451]
        assert "ldap_vanished" in problems(site) and not departure(site, JOE)
        assert account(site, "rebind", "--all", "--dry-run")["rebound"] == [ANN, BOSS, JOE]
        assert site.deliver(ANN) == 451
        account(site, "rebind", "--all")
        assert [inbox(site, name)[0] for name in (JOE, ANN, BOSS)] == [1, 1, 1]
        wait_until(lambda: not problems(site))


@pytest.mark.parametrize("first", ["login", "delivery", "token", "sweep"])
def test_a_new_address_renames_the_account(slapd, oauth, first):
    env, by_token = oauth
    with LdapSite([slapd.url], env=env, **(OFTEN if first == "sweep" else {})) as site:
        greet(site, JOE)
        validity, app = inbox(site, JOE)[1], site.app_password(JOE)
        slapd.replace(user_dn("joe"), "mail", [NEW, JOE])
        assert inbox(site, NEW) == inbox(site, JOE) == (1, validity)
        assert list(site.accounts()) == [JOE]
        slapd.replace(user_dn("joe"), "mail", NEW)
        if first == "login":
            assert inbox(site, NEW) == (1, validity)
        elif first == "delivery":
            assert site.deliver(NEW) == 250
        elif first == "token":
            assert by_token(site, NEW) == "OK"
        else:
            wait_until(lambda: NEW in site.accounts())
        assert list(site.accounts()) == [NEW]
        assert site.deliver(JOE) == 250 and inbox(site, JOE, app)[1] == validity


def test_clients_keep_the_former_name_with_the_directorys_password(slapd):
    with LdapSite([slapd.url], {"follow-userdb": False},
                  filter="(&(mail=%u)(!(description=gone)))") as site:
        greet(site, JOE, ANN)
        before = inbox(site, JOE)
        slapd.replace(user_dn("joe"), "mail", NEW)
        assert inbox(site, JOE) == inbox(site, NEW) == inbox(site, JOE) == before
        assert list(site.accounts()) == [ANN, NEW] and site.log_in(JOE, "wrong") == FAILED
        slapd.replace(user_dn("joe"), "description", "gone")
        assert site.log_in(JOE) == FAILED


def test_a_new_address_gets_mail_at_once_without_create_accounts(slapd):
    with LdapSite([slapd.url], {"create-accounts": False}) as site:
        site.server.admin.add(JOE, None)
        greet(site, JOE)
        slapd.replace(user_dn("joe"), "mail", NEW)
        assert [site.deliver(NEW), site.deliver(ANN)] == [250, 550]
        assert {name: a["messages"] for name, a in site.accounts().items()} == {NEW: 2}
        slapd.kill()
        assert site.deliver(BOSS) == 550


def test_a_short_login_name_finds_the_account_of_a_reordered_entry(slapd):
    with LdapSite([slapd.url], filter="(|(mail=%u)(uid=%u))") as site:
        greet(site, JOE)
        app = site.app_password(JOE)
        slapd.replace(user_dn("joe"), "mail", [NEW, JOE])
        assert [inbox(site, name, app)[0] for name in ("joe", NEW)] == [1, 1]
        assert 'BIND dn="%s"' % user_dn("joe") not in slapd.log()


def test_concurrent_renames_of_one_account_report_no_conflict(slapd):
    with LdapSite([slapd.url], env=slowness.environment()) as site:
        greet(site, JOE)
        slapd.replace(user_dn("joe"), "mail", NEW)
        with slowness.slow_disk(site.server.process.pid, 0.2), ThreadPoolExecutor() as pool:
            replies = list(pool.map(site.deliver, [NEW, JOE, NEW]))
        assert site.deliver(NEW) == 250 and 550 not in replies
        assert {name: a["messages"] for name, a in site.accounts().items()} == {
            NEW: 2 + replies.count(250)}
        assert not [line for line in site.server.logs if "disagree" in line]


def interrupted(link, piece, interruption, request):
    """Runs `request`, with the interruption before that piece of LDAP traffic. Returns whether
    there was such a piece."""
    pieces, lock = itertools.count(), threading.Lock()

    def before_piece():
        with lock:  # The server's probes have their own connections.
            if next(pieces) == piece:
                interruption()

    link.before_piece = before_piece
    request()
    with lock:
        link.before_piece = lambda: None
        return next(pieces) > piece


@pytest.mark.parametrize("recipient", ["old", "new"])
def test_a_rename_spares_an_account_that_reuses_the_name_meanwhile(slapd, recipient):
    def replace_account():
        """It is refused if a probe triggers it after the rename."""
        request = site.server.admin.request
        request("DELETE", "/accounts/" + old)
        if request("POST", "/accounts", {"name": old, "password": "local"})[0] == 201:
            reused.append(old)

    reused = []
    with contextlib.closing(Link(lambda: slapd.port)) as link, \
            LdapSite(["ldap://" + link.address]) as site:
        greet(site, ANN)
        for piece in itertools.count():
            old, new = "old%d@example.org" % piece, "new%d@example.org" % piece
            slapd.add_user("old%d" % piece)
            greet(site, old)
            slapd.replace(user_dn("old%d" % piece), "mail", new)
            if not interrupted(link, piece, replace_account,
                               lambda: site.deliver(old if recipient == "old" else new)):
                break
            assert site.deliver(new) == 250
        accounts = site.accounts()
        assert reused and all(accounts[name]["messages"] <= (recipient == "old") for name in reused)


def test_names_that_conflict_are_reported(slapd, oauth):
    env, by_token = oauth
    with LdapSite([slapd.url], env={**env, "TIDEMARKD_AUTH_MASTER_USERS": "root@example.org"},
                  **OFTEN) as site:
        greet(site, JOE, ANN)
        site.server.admin.add(NEW, "local")
        for name, why in ("root@example.org", "a master user"), (NEW, "another account"):
            slapd.replace(user_dn("joe"), "mail", name)
            wait_for_problem(site, "ldap_rename", why)
            assert inbox(site, name)[0] == 1 if name != NEW else site.log_in(NEW) == FAILED
        site.server.admin.delete(NEW)
        wait_until(lambda: NEW in site.accounts() and not problems(site))
        assert site.server.admin.request("POST", "/accounts/%s/rename" % NEW,
                                         {"name": "x@example.org"})[0] == 409
        slapd.add_user("joanna", mail=JOE, userPassword="hers")
        wait_for_problem(site, "ldap_former_name", JOE)
        assert [site.log_in(JOE, "hers"), by_token(site, JOE)] == [BLOCKED, BLOCKED]
        account(site, "release", JOE)
        assert inbox(site, JOE, "hers")[0] == 0
        wait_until(lambda: not problems(site))


def test_a_local_password_does_not_detach_an_account(slapd):
    with LdapSite([slapd.url]) as site:
        site.server.admin.add(BOSS, "own")
        greet(site, JOE, ANN)
        site.server.admin.passwd(JOE, "from support")
        assert site.log_in(JOE, "from support") == site.log_in(BOSS, "own") == "OK"
        for uid in "joe", "boss":
            slapd.change(user_dn(uid), "delete")
        assert [site.log_in(JOE, "from support"), site.deliver(JOE)] == [BLOCKED, 550]
        assert [site.log_in(BOSS, "own"), site.deliver(BOSS)] == ["OK", 250]
        for name in JOE, ANN:
            account(site, "detach", name)
        assert [site.log_in(JOE, "from support"), site.deliver(JOE)] == ["OK", 250]
        assert site.log_in(ANN) == FAILED and "entry" not in site.accounts()[ANN]
        account(site, "rebind", ANN)
        assert site.log_in(ANN) == "OK"


def test_detaching_a_leaver_warns_of_the_credentials_that_return(slapd):
    with LdapSite([slapd.url]) as site:
        greet(site, JOE, ANN)
        app = site.app_password(JOE)
        slapd.change(user_dn("joe"), "delete")
        assert site.log_in(JOE, app) == BLOCKED
        assert ["account secure" in command(site, "account", "detach", name).stderr
                for name in (JOE, ANN)] == [True, False]
        assert site.log_in(JOE, app) == "OK"
        account(site, "secure", JOE, "--json")
        assert site.log_in(JOE, app) == FAILED


def test_accounts_of_the_last_release_are_bound_after_finalize(slapd):
    with LdapSite([slapd.url], env={"TIDEMARK_PROTOCOL": "11"}, **OFTEN) as site:
        assert site.deliver(JOE) == site.deliver(ANN) == 250
        slapd.replace(user_dn("ann"), "mail", [NEW, ANN])
        assert inbox(site, ANN)[0] == 0
        assert not any("entry" in a for a in site.accounts().values())
        del site.server.env["TIDEMARK_PROTOCOL"]
        restart(site)
        wait_until(lambda: "entry" in site.accounts()[JOE])
        wait_for_problem(site, "ldap_ambiguous", ANN + " (the entry new@example.org); " + NEW)
        assert inbox(site, ANN)[0] == 0
        account(site, "rebind", ANN)
        assert command(site, "account", "rebind", NEW).returncode != 0
        account(site, "set-aside", NEW)
        assert inbox(site, NEW)[0] == 1
        wait_until(lambda: not problems(site))


def test_a_namesake_does_not_get_an_account_whose_user_left_before_the_upgrade(slapd):
    with LdapSite([slapd.url], env={"TIDEMARK_PROTOCOL": "11"}, **OFTEN) as site:
        assert site.log_in(JOE) == site.log_in(ANN) == "OK"
        wait_until(lambda: "last_login" in site.accounts()[JOE])
        app = site.app_password(JOE)
        site.server.admin.add(NEW, None)  # Its user has not joined yet.
        slapd.change(user_dn("joe"), "delete")
        del site.server.env["TIDEMARK_PROTOCOL"]
        restart(site)
        wait_until(lambda: departure(site, JOE) == "removed")
        assert site.deliver(JOE) == 550 and not problems(site)
        slapd.add_user("joanna", mail=JOE, userPassword="hers")
        slapd.add_user("new")
        assert [site.log_in(JOE, "hers"), site.log_in(JOE, app)] == [BLOCKED, BLOCKED]
        assert site.log_in(NEW) == "OK" and JOE in problems(site)["ldap_newcomer"]
        account(site, "rebind", JOE)
        assert site.log_in(JOE, "hers") == "OK"


def test_an_option_names_the_id_and_without_one_the_name_decides(slapd):
    slapd.replace(user_dn("ann"), "employeeNumber", "No. 7 (*)")
    with LdapSite([slapd.url], **{"id-attribute": "employeeNumber"}) as site:
        assert site.deliver(JOE) == site.deliver(ANN) == 250
        assert JOE in problems(site)["ldap_id"] and "entry" not in site.accounts()[JOE]
        for uid in "joe", "ann":
            slapd.change(user_dn(uid), "delete")
        slapd.add_user("joe")
        slapd.add_user("new", employeeNumber="No. 7 (*)")
        assert inbox(site, JOE)[0] == inbox(site, NEW)[0] == 1


def test_a_departure_ends_sessions_unprompted_and_outlasts_an_outage(slapd, oauth):
    env, by_token = oauth
    with LdapSite([slapd.url], env={**env, "TIDEMARKD_AUTH_MASTER_USERS": JOE}, **OFTEN) as site:
        sessions = {name: session(site, name) for name in (JOE, ANN, BOSS)}
        apps = {name: site.app_password(name) for name in sessions}
        assert by_token(site, JOE, acts_for=BOSS) == "OK"
        slapd.change(user_dn("joe"), "delete")
        slapd.replace(user_dn("ann"), "nsAccountLock", "TRUE")
        wait_for_bye(sessions[JOE])
        wait_for_bye(sessions[ANN])
        assert sessions[BOSS].cmd("NOOP").ok
        assert [departure(site, name) for name in apps] == ["removed", "disabled", None]
        assert [site.deliver(JOE), site.deliver(ANN)] == [550, 250]
        slapd.kill()
        restart(site)
        assert [site.log_in(*login) for login in apps.items()] == [BLOCKED, BLOCKED, "OK"]
        assert [by_token(site, name) for name in apps] == [BLOCKED, BLOCKED, "OK"]
        assert by_token(site, JOE, acts_for=BOSS) == BLOCKED
        account(site, "unblock", ANN)
        assert departure(site, ANN) == "disabled"
        slapd.start()
        slapd.replace(user_dn("ann"), "nsAccountLock", "FALSE")
        wait_until(lambda: not departure(site, ANN))
        assert site.log_in(ANN, apps[ANN]) == "OK"


def test_an_entry_that_leaves_the_filter_and_returns_keeps_its_account(slapd):
    with LdapSite([slapd.url], filter="(&(mail=%u)(!(description=gone)))") as site:
        greet(site, JOE, ANN)
        slapd.replace(user_dn("joe"), "description", "gone")
        assert site.deliver(JOE) == 550 and departure(site, JOE) == "removed"
        slapd.replace(user_dn("joe"), "description", "back")
        assert inbox(site, JOE)[0] == 1 and not departure(site, JOE)


def test_a_departure_ends_the_sessions_of_a_master_user(slapd):
    with LdapSite([slapd.url], env={"TIDEMARKD_AUTH_MASTER_USERS": JOE}, **OFTEN) as site:
        greet(site, JOE, ANN)
        acting = session(site, ANN + "*" + JOE)
        slapd.change(user_dn("joe"), "delete")
        wait_for_bye(acting)


@pytest.mark.parametrize("first", ["token", "password"])
def test_a_master_user_without_an_account_departs_too(slapd, oauth, first):
    env, by_token = oauth
    with LdapSite([slapd.url], env={**env, "TIDEMARKD_AUTH_MASTER_USERS": BOSS}) as site:
        greet(site, JOE, ANN)
        assert (by_token(site, BOSS, acts_for=JOE) if first == "token"
                else site.log_in(JOE + "*" + BOSS)) == "OK"
        slapd.change(user_dn("boss"), "delete")
        assert by_token(site, BOSS, acts_for=JOE) == BLOCKED
        slapd.kill()
        restart(site)
        assert by_token(site, BOSS, acts_for=JOE) == BLOCKED


def place_of(site):
    place = Place.__new__(Place)
    place.server, place.vault = site.server, site.server.path("backup")
    return place


def test_a_restored_account_has_its_entry_and_its_departure(slapd):
    with LdapSite([slapd.url]) as site:
        place = place_of(site)
        greet(site, JOE, ANN, BOSS)
        app = site.app_password(ANN)
        slapd.replace(user_dn("joe"), "mail", NEW)
        assert site.log_in(NEW) == "OK"
        slapd.change(user_dn("ann"), "delete")
        assert site.deliver(ANN) == 550
        place.ops("backup")
        for name in NEW, ANN:
            site.server.admin.delete(name)
            place.ops("restore", name, "--into")
        assert site.server.admin.checked("GET", "/accounts/" + NEW)["former_names"] == [JOE]
        slapd.replace(user_dn("joe"), "mail", "third@example.org")
        assert inbox(site, "third@example.org")[0] == 1
        slapd.kill()
        assert departure(site, ANN) == "removed" and site.log_in(ANN, app) == BLOCKED


@pytest.mark.slow
def test_a_restored_account_departs_although_its_entry_has_another_one(slapd):
    with LdapSite([slapd.url], **OFTEN) as site:
        place = place_of(site)
        greet(site, JOE, ANN, BOSS)
        app = site.app_password(JOE)
        place.ops("backup")
        site.server.admin.delete(JOE)
        slapd.replace(user_dn("joe"), "mail", NEW)
        greet(site, NEW)
        place.ops("restore", JOE, "--into")
        wait_for_problem(site, "ldap_rename", JOE)
        assert site.log_in(JOE, app) == "OK"
        slapd.change(user_dn("joe"), "delete")
        wait_until(lambda: departure(site, JOE) == departure(site, NEW) == "removed")
        assert site.log_in(JOE, app) == BLOCKED


def replicas(new_slapd):
    pair = new_slapd(), new_slapd()
    for s in pair:
        for number, uid in enumerate(("joe", "ann", "boss")):
            s.add_user(uid, employeeNumber=str(number))
    return pair


def test_a_stale_server_readmits_no_user_and_the_first_one_returns(new_slapd):
    first, second = replicas(new_slapd)
    with LdapSite([first.url, second.url], **{"id-attribute": "employeeNumber"}) as site:
        greet(site, JOE, ANN, BOSS)
        apps = {name: site.app_password(name) for name in (JOE, ANN)}
        first.replace(user_dn("joe"), "nsAccountLock", "TRUE")
        first.change(user_dn("ann"), "delete")
        first.replace(user_dn("boss"), "mail", NEW)
        assert [site.log_in(*login) for login in apps.items()] == [BLOCKED, BLOCKED]
        assert site.log_in(NEW) == "OK"
        first.kill()
        assert {site.log_in(name, password) for name, app in apps.items()
                for password in (app, "pw")} == {BLOCKED}
        assert site.log_in(BOSS) == "OK" and NEW in site.accounts()
        second.replace(user_dn("boss"), "nsAccountLock", "TRUE")
        assert site.log_in(BOSS) == BLOCKED
        wait_until(lambda: departure(site, NEW))
        first.start()
        wait_until(lambda: site.log_in(NEW) == "OK", step=0.2)


def test_an_empty_server_is_not_believed(new_slapd):
    first, empty = new_slapd("joe", "ann", "new"), new_slapd()
    with LdapSite([first.url, empty.url]) as site:
        greet(site, JOE, ANN)
        first.kill()
        for _ in "running", "restarted":
            assert [site.deliver(name) for name in (JOE, ANN, NEW)] == [451] * 3
            assert site.log_in(JOE) == UNAVAILABLE and not departure(site, JOE)
            assert command(site, "status").returncode != 0
            restart(site)
        first.start()
        assert [site.deliver(name) for name in (JOE, NEW, BOSS)] == [250, 250, 550]
        wait_until(lambda: not problems(site))


def test_an_unknown_login_name_costs_no_search_for_witnesses(slapd):
    with LdapSite([slapd.url]) as site:
        greet(site, JOE)
        assert site.deliver(NEW) == 550
        before = slapd.log().count("(|(entryUUID=")
        assert before > 0 and {site.log_in(NEW) for _ in range(20)} == {FAILED}
        assert slapd.log().count("(|(entryUUID=") - before < 10  # The probe sends some.


@pytest.mark.parametrize("leavers, env", [(6, {}), (3, {"TIDEMARK_LDAP_MISSING_MAX": "2"})])
def test_many_departures_wait_for_the_operator(new_slapd, leavers, env):
    uids = ["u%d" % i for i in range(9)]
    slapd, names = new_slapd(*uids), [uid + "@example.org" for uid in uids]
    with LdapSite([slapd.url], env=env, **OFTEN) as site:
        greet(site, *names)
        assert site.server.stop() == 0
        for uid in uids[:leavers]:
            slapd.change(user_dn(uid), "delete")
        site.server.start()
        wait_for_problem(site, "ldap_vanished")
        assert [site.deliver(names[0]), site.deliver(names[-1])] == [451, 250]
        assert not any("departed" in a for a in site.accounts().values())
        wait_until(lambda: site.server.admin.metrics()["tidemark_ldap_vanished"] == 1)
        assert account(site, "confirm-departures", "--dry-run")["departed"] == names[:leavers]
        assert not departure(site, names[0])
        account(site, "confirm-departures")
        assert [site.deliver(names[0]), site.deliver(names[-1])] == [550, 250]
        assert site.accounts()[names[0]]["messages"] == 1
        wait_until(lambda: not problems(site))


def test_a_round_takes_one_search_for_fifty_accounts(new_slapd):
    def searches():
        return [line for line in slapd.log().splitlines() if "SRCH base" in line and "(|(&" in line]

    def rounds():
        return sum("directory reread" in line for line in site.server.logs)

    uids = ["u%d" % i for i in range(120)]
    slapd = new_slapd(*uids)
    with LdapSite([slapd.url], env={"TIDEMARKD_LOG_LEVEL": "debug"}, **OFTEN) as site:
        for uid in uids:
            site.server.admin.add(uid + "@example.org", None)
        wait_until(lambda: all("entry" in a for a in site.accounts().values()))
        first, before = rounds(), len(searches())
        wait_until(lambda: rounds() >= first + 2)
        assert len(searches()) - before <= 3 * 4  # three pages, and the sample
        site.server.admin.delete("u0@example.org")
        assert site.log_in("u0@example.org") == "OK"
        assert "entry" in site.accounts()["u0@example.org"]
