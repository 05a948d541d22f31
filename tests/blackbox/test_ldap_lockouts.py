"""Tidemark sends no bind that a directory would count against a user without need."""
import contextlib
import pathlib
import re
import shlex
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.server import binary
from lib.slapd import BASE, SERVICE, LdapSite, Slapd, user_dn
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
FAILED, UNAVAILABLE = "AUTHENTICATIONFAILED", "UNAVAILABLE"
DECOY = "cn=tidemark-unknown-user," + BASE
# A hash that takes slapd about a third of a second, and that no password fits.
SLOW_HASH = "{CRYPT}$6$rounds=1000000$salt$" + "x" * 86


@pytest.fixture
def new_slapd():
    def start(*names):
        slapd = Slapd(*names)
        stack.callback(slapd.remove)
        slapd.add_user("joe")
        return slapd
    with contextlib.ExitStack() as stack:
        yield start


@pytest.fixture(scope="module")
def slapd():
    slapd = Slapd()
    for name, policy in (("locking", {"pwdLockout": "TRUE", "pwdMaxFailure": "3"}),
                         ("expiring", {"pwdMaxAge": "1"})):
        slapd.add("cn=%s,%s" % (name, BASE), objectClass=["device", "pwdPolicy"],
                  pwdAttribute="userPassword", **policy)
    yield slapd
    slapd.remove()


@pytest.fixture(scope="module")
def site(slapd):
    with LdapSite([slapd.tls_url], filter="(|(mail=%u)(uid=%u))") as site:
        yield site


def binds(slapd, dn):
    return slapd.log().count('BIND dn="%s" method' % dn)


def test_a_repeated_wrong_password_locks_no_account(site, slapd):
    dn = slapd.add_user("phone", pwdPolicySubentry="cn=locking," + BASE)
    decoys = binds(slapd, DECOY)
    assert {site.log_in("phone@example.org", "old") for _ in range(8)} == {FAILED}
    assert binds(slapd, dn) <= 2 and binds(slapd, dn) + binds(slapd, DECOY) - decoys == 8
    assert site.log_in("phone@example.org") == "OK"


def test_a_refused_password_works_as_soon_as_it_is_set(site, slapd):
    dn = slapd.add_user("early")
    assert [site.log_in("early@example.org", "next") for _ in range(2)] == [FAILED] * 2
    assert binds(slapd, dn) == 1
    slapd.replace(dn, "userPassword", "next")
    assert site.log_in("early@example.org", "next") == "OK"


def test_the_right_password_works_as_soon_as_a_lockout_ends(site, slapd):
    dn = slapd.add_user("locked", pwdPolicySubentry="cn=locking," + BASE)
    for password in "a", "b", "c", "pw":
        assert site.log_in("locked@example.org", password) == FAILED
    slapd.change(dn, "modify", "delete: pwdAccountLockedTime\n")
    assert site.log_in("locked@example.org") == "OK"


def test_a_valid_application_password_needs_no_bind_under_any_name(site, slapd):
    dn = slapd.add_user("valid", mail=["valid@example.org", "second@example.org"])
    assert site.deliver("valid@example.org") == 250
    app = site.app_password("valid@example.org")
    assert {site.log_in(name, app) for name in ("valid", "second@example.org")} == {"OK"}
    with site.connect() as c:
        assert c.authenticate("LOGIN", b"valid", app.encode()).ok
    assert site.log_in("nobody", app) == FAILED and binds(slapd, dn) == 0


def test_revoked_application_passwords_never_reach_the_directory(site, slapd):
    dn, name, admin = slapd.add_user("robbed"), "robbed@example.org", site.server.admin
    page = "/accounts/" + name
    assert site.deliver(name) == 250
    revoked = [site.app_password(name)]
    admin.checked("DELETE", page + "/app-passwords/phone")
    revoked += [site.app_password(name), "secret"]
    admin.checked("POST", page + "/app-passwords",
                  {"name": "imported", "hash": "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="})
    admin.checked("POST", page + "/secure", {})
    assert site.server.stop() == 0
    site.server.start()
    assert {site.log_in(login, app) for login in (name, "robbed") for app in revoked} == {FAILED}
    assert binds(slapd, dn) == 0
    assert "revoked-app-password" in str(admin.checked("GET", page)["failures"])
    assert site.log_in("robbed") == "OK"


def test_revocations_are_recorded_only_after_finalize(new_slapd):
    slapd, name = new_slapd(), "joe@example.org"
    with LdapSite([slapd.tls_url], env={"TIDEMARK_PROTOCOL": "11"}) as site:
        assert site.deliver(name) == 250
        early = site.app_password(name)
        site.server.admin.checked("DELETE", "/accounts/%s/app-passwords/phone" % name)
        late = site.app_password(name)
        assert site.server.stop() == 0
        del site.server.env["TIDEMARK_PROTOCOL"]
        site.server.start()
        site.server.admin.checked("DELETE", "/accounts/%s/app-passwords/phone" % name)
        assert site.log_in(name, late) == FAILED and binds(slapd, user_dn("joe")) == 0
        assert site.log_in(name, early) == FAILED and binds(slapd, user_dn("joe")) == 1


def test_parallel_connections_with_an_old_password_cost_one_bind(new_slapd):
    slapd = new_slapd()
    dn = slapd.add_user("slow", userPassword=SLOW_HASH)
    with LdapSite([slapd.tls_url], {"timeout": "60s"}) as site, ThreadPoolExecutor(3) as pool:
        assert set(pool.map(site.log_in, ["slow@example.org"] * 3)) == {FAILED}
    assert binds(slapd, dn) == 1


def test_an_unknown_name_takes_as_long_as_a_slow_refusal(new_slapd):
    def seconds(name):
        began = time.monotonic()
        assert site.log_in(name) == FAILED
        return time.monotonic() - began

    slapd = new_slapd()
    slapd.add_user("slow", userPassword=SLOW_HASH)
    with LdapSite([slapd.tls_url], {"timeout": "60s"}) as site:
        seconds("slow@example.org")
        refusal = re.compile(r"tag=97 err=49 .*etime=(\S+) ")
        wait_until(lambda: refusal.search(slapd.log()))
        bind = float(refusal.search(slapd.log())[1])
        assert bind > 0.05
        for name in "nobody@example.org", "slow@example.org":
            assert seconds(name) >= min(bind, 1) / 2


@pytest.mark.parametrize("cache", ["0s", "1h"])
def test_every_failure_costs_the_same_requests(new_slapd, cache):
    def requests():
        lines = slapd.clients_log()
        return [sum("SRCH base" in line for line in lines),
                sum(" method=" in line and SERVICE not in line for line in lines)]

    def cost_since(before):
        return [now - earlier for now, earlier in zip(requests(), before)]

    slapd = new_slapd()
    for uid in "unseen", "local":
        slapd.add_user(uid)
    with LdapSite([slapd.tls_url], {"cache": cache}, filter="(|(mail=%u)(uid=%u))") as site:
        site.server.admin.add("local@example.org", "own")
        assert site.log_in("joe") == "OK"
        for uid in "joe", "unseen", "local", "nobody":
            for name in uid, uid + "@example.org":
                for password in "wrong", "wrong", "x" * 2000:
                    before = requests()
                    assert site.log_in(name, password) == FAILED
                    assert cost_since(before) == [2, 1], (name, password)
        with site.connect() as c:  # Nor may the prompt for the password wait for the directory.
            before, costs = requests(), []
            c.authenticate("LOGIN", b"nobody", lambda _: costs.append(cost_since(before)) or b"x")
            assert costs == [[0, 0]]


@pytest.mark.parametrize("name, settings", [
    ("local", {"password": "a local password"}), ("blocked", {"blocked": "On leave"}),
    ("distant", {"networks": ["192.0.2.0/24"]})])
def test_a_login_that_cannot_succeed_costs_only_a_decoy(site, slapd, name, settings):
    dn, address = slapd.add_user(name), name + "@example.org"
    site.server.admin.checked("POST", "/accounts", {"name": address, "password": None, **settings})
    decoys = binds(slapd, DECOY)
    for login in address, name:
        assert [site.log_in(login, password) for password in ("a", "b", "pw")] == [FAILED] * 3
    assert site.log_in(name, "a local password") == FAILED
    assert (binds(slapd, dn), binds(slapd, DECOY) - decoys) == (0, 7)


def test_a_second_factor_keeps_mail_logins_from_the_directory(site, slapd):
    dn, name = slapd.add_user("careful"), "careful@example.org"
    assert site.deliver(name) == 250
    site.server.admin.checked("PUT", "/accounts/%s/second-factor" % name,
                              {"secret": "A" * 27 + "=", "recovery_hashes": ""})
    assert {site.log_in("careful", password) for password in ("a", "pw")} == {FAILED}
    assert site.log_in("careful", site.app_password(name)) == "OK" and binds(slapd, dn) == 0


def test_only_the_right_password_is_reported_as_expired(site, slapd):
    dn = slapd.add_user("old", pwdPolicySubentry="cn=expiring," + BASE)
    slapd.replace(dn, "userPassword", "pw")
    wait_until(lambda: site.log_in("old@example.org") == "EXPIRED", step=0.3)
    assert site.log_in("old@example.org", "wrong") == FAILED


def test_a_mistyped_password_of_the_service_account_is_sent_once(new_slapd):
    first, second = new_slapd(), new_slapd()
    first.replace(SERVICE, "userPassword", SLOW_HASH)
    with LdapSite([first.tls_url, second.tls_url], {"timeout": "60s"}, "mistyped") as site, \
            ThreadPoolExecutor(6) as pool:
        assert set(pool.map(site.deliver, ["u%d@example.org" % i for i in range(6)])) == {451}
        site.server.wait_log("refuses the service account")
        assert {site.log_in("joe@example.org") for _ in range(3)} == {UNAVAILABLE}
        assert site.deliver("joe@example.org") == 451
        assert binds(first, SERVICE) + binds(second, SERVICE) == 1


def test_a_service_account_that_has_worked_is_tried_again_soon(new_slapd):
    slapd = new_slapd()
    with LdapSite([slapd.tls_url], env={"TIDEMARK_LDAP_PAUSE_MILLISECONDS": "5000"}) as site:
        assert site.log_in("joe@example.org") == "OK"
        slapd.replace(SERVICE, "userPassword", "rotated")
        wait_until(lambda: site.log_in("joe@example.org") == UNAVAILABLE)
        slapd.replace(SERVICE, "userPassword", "service")
        wait_until(lambda: site.log_in("joe@example.org") == "OK", step=0.5)


@pytest.mark.parametrize("stalls", [False, True])
def test_the_next_address_of_a_name_is_tried(new_slapd, tmp_path, stalls):
    """The first address refuses connections, or accepts them and stays silent."""
    hosts, launcher = tmp_path / "hosts", tmp_path / "tidemarkd"
    hosts.write_text("127.0.0.1 dc.example.org\n127.0.0.2 dc.example.org\n")
    enter = "unshare --mount sh -c 'mount --bind \"$0\" /etc/hosts && exec \"$@\"' %s" % hosts
    if subprocess.run(enter + " true", shell=True, capture_output=True).returncode != 0:
        pytest.skip("needs root and mount namespaces")
    launcher.write_text('#!/bin/sh\nexec %s %s "$@"\n' % (enter, shlex.quote(binary())))
    launcher.chmod(0o755)
    slapd = new_slapd("DNS:dc.example.org")
    slapd.kill()
    slapd.urls = "%s %s" % (slapd.url, slapd.tls_url.replace("127.0.0.1", "127.0.0.2"))
    slapd.start()
    with socket.socket() as first:
        first.bind(("127.0.0.1", int(slapd.tls_url.rpartition(":")[2])))
        if stalls:
            first.listen()
        with LdapSite([slapd.tls_url.replace("127.0.0.1", "dc.example.org")], {"timeout": "60s"},
                      program=str(launcher)) as site:
            assert site.deliver("nobody@example.org") == 550, site.server.log_tail()


def test_a_refusal_of_one_server_is_final(new_slapd):
    """The first server answers users' binds with 53, as FreeIPA does for a lockout."""
    first, second = new_slapd(), new_slapd()
    for slapd, restriction in (first, "restrict bind\n"), (second, ""):
        slapd.kill()
        config = pathlib.Path(slapd.folder, "slapd.conf")
        config.write_text(config.read_text().replace("read by anonymous auth", "read by * read")
                          .replace("overlay ppolicy", restriction + "overlay ppolicy"))
        slapd.start()
    anonymous = {"bind_dn": None, "password-file": None}
    with LdapSite([first.tls_url, second.tls_url], **anonymous) as site:
        assert site.log_in("joe@example.org") == FAILED
        assert "err=53" in first.log() and binds(second, user_dn("joe")) == 0
