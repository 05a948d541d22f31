"""Tidemark sends no bind that a directory would count against a user without need."""
import contextlib
import pathlib
import shlex
import subprocess

import pytest

from lib.server import binary
from lib.slapd import BASE, SERVICE, LdapSite, Slapd, user_dn
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
FAILED, UNAVAILABLE = "AUTHENTICATIONFAILED", "UNAVAILABLE"
DECOY = "cn=tidemark-unknown-user," + BASE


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
    with LdapSite([slapd.tls_url]) as site:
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


@pytest.mark.parametrize("name, settings", [
    ("local", {"password": "a local password"}), ("blocked", {"blocked": "On leave"}),
    ("distant", {"networks": ["192.0.2.0/24"]})])
def test_a_login_that_cannot_succeed_costs_only_a_decoy(site, slapd, name, settings):
    dn, address = slapd.add_user(name), name + "@example.org"
    site.server.admin.checked("POST", "/accounts", {"name": address, "password": None, **settings})
    decoys = binds(slapd, DECOY)
    assert [site.log_in(address, password) for password in ("a", "b", "pw")] == [FAILED] * 3
    assert (binds(slapd, dn), binds(slapd, DECOY) - decoys) == (0, 3)


def test_only_the_right_password_is_reported_as_expired(site, slapd):
    dn = slapd.add_user("old", pwdPolicySubentry="cn=expiring," + BASE)
    slapd.replace(dn, "userPassword", "pw")
    wait_until(lambda: site.log_in("old@example.org") == "EXPIRED", step=0.3)
    assert site.log_in("old@example.org", "wrong") == FAILED


def test_a_mistyped_password_of_the_service_account_is_sent_once(new_slapd):
    first, second = new_slapd(), new_slapd()
    with LdapSite([first.tls_url, second.tls_url], secret="mistyped") as site:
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


def test_the_next_address_of_a_name_is_tried(new_slapd, tmp_path):
    """Only the second address has a server."""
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
    with LdapSite([slapd.tls_url.replace("127.0.0.1", "dc.example.org")],
                  program=str(launcher)) as site:
        assert site.log_in("joe@example.org") == "OK", site.server.log_tail()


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
