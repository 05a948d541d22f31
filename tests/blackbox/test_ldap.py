"""The section `ldap`, with a real slapd. clients/test_samba.py has Active Directory."""
import contextlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, Iterator, Optional
from urllib.parse import quote

import pytest

from lib import imapc
from lib.http_users import Service
from lib.mails import simple_mail
from lib.mtac import tidemark
from lib.server import binary
from lib.slapd import BASE, LdapSite, Slapd, user_dn
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]
FAILED, BLOCKED, UNAVAILABLE = "AUTHENTICATIONFAILED", "CONTACTADMIN", "UNAVAILABLE"
LARGE = simple_mail(body=("x" * 98 + "\r\n") * 530)
JOE, ANN = "joe@example.org", "ann@example.org"
MAPPINGS: dict[str, Any] = {"filter": "(|(mail=%u)(uid=%u))", "quota-attribute": "mailQuota",
                            "group-filter": "(|(member=%D)(memberUid=%U))"}
NewSlapd = Callable[..., Slapd]


@pytest.fixture(scope="module")
def slapd() -> Iterator[Slapd]:
    s = Slapd()
    s.add_user("joe")
    yield s
    s.remove()


@pytest.fixture(scope="module")
def site(slapd: Slapd) -> Iterator[LdapSite]:
    with LdapSite([slapd.tls_url], **MAPPINGS) as s:
        yield s


@pytest.fixture
def new_slapd() -> Iterator[NewSlapd]:
    def start(*names: Optional[str]) -> Slapd:
        s = Slapd(*names)
        stack.callback(s.remove)
        s.add_user("joe")
        s.add_user("ann")
        return s

    with contextlib.ExitStack() as stack:
        yield start


def add_group(slapd: Slapd, name: str, *members: str) -> str:
    dn = "cn=%s,%s" % (name, BASE)
    slapd.add(dn, objectClass="groupOfNames", member=members)
    return dn


def test_a_login_opens_the_account_that_the_entry_names(site: LdapSite, slapd: Slapd) -> None:
    slapd.add_user("kim", mail=["Kim@Example.org", "k.lee@example.org"])
    before = set(site.accounts())
    # slapd matches full-width letters with their ASCII forms.
    for name in ("kim", "KIM@example.org", "k.lee@example.org", "\uff4bim"):
        assert [site.log_in(name), site.log_in(name, "wrong")] == ["OK", FAILED]
    assert site.log_in("nobody") == FAILED
    assert set(site.accounts()) - before == {"kim@example.org"}
    slapd.replace(user_dn("kim"), "userPassword", "n\u00e9w")
    assert [site.log_in("kim"), site.log_in("kim", "n\u00e9w")] == [FAILED, "OK"]


def test_an_empty_password_never_binds(site: LdapSite, slapd: Slapd) -> None:
    dn = slapd.add_user("empty")
    assert site.log_in("empty", "") == FAILED
    for plain in (b"\0empty\0", b"\0empty\0\0"):
        with site.connect() as c:
            assert not c.authenticate("PLAIN", plain).ok
    assert 'BIND dn="%s"' % dn not in slapd.log()
    assert site.log_in("empty") == "OK" and 'BIND dn="%s"' % dn in slapd.log()


def test_names_cannot_change_the_filter(site: LdapSite, slapd: Slapd) -> None:
    for name in ("j*@example.org", "joe)(uid=joe", "x)(|(uid=joe)", "\\6aoe", "joe\\", "(", "%u",
                 "joe\\00", "@", user_dn("joe"), "j" * 250):
        assert site.log_in(name) == FAILED, name
    assert site.deliver("jo*@example.org") == site.deliver("*@example.org") == 550
    assert "(mail=jo\\2A@example.org)" in slapd.log()
    add_group(slapd, "odd", slapd.add_user("a(b)", mail="ab@example.org"))
    assert site.log_in("a(b)") == "OK" and site.accounts()["ab@example.org"]["groups"] == ["odd"]


def test_an_ambiguous_or_nameless_entry_opens_nothing(site: LdapSite, slapd: Slapd) -> None:
    for uid in ("twin1", "twin2", "twin3"):
        slapd.add_user(uid, mail="twin@example.org")
        if uid != "twin1":
            assert site.log_in("twin@example.org") == FAILED
            assert site.deliver("twin@example.org") == 451
    site.server.wait_log("several entries match")
    slapd.add_user("nameless", mail=[])
    assert site.log_in("nameless") == FAILED


@pytest.mark.parametrize("attribute, active, disabled", [
    ("userAccountControl", "66048", "66050"), ("nsAccountLock", "FALSE", "TRUE"),
    ("accountExpires", "9223372036854775807", "132000000000000000"), ("shadowExpire", "-1", "1"),
    ("pwdAccountLockedTime", [], "000001010000Z")])
def test_a_disabled_user_gets_mail_but_cannot_log_in(site: LdapSite, slapd: Slapd, attribute: str,
                                                     active: Any, disabled: str) -> None:
    dn = slapd.add_user(attribute, **{attribute: active})
    name = attribute.lower() + "@example.org"
    assert site.log_in(name) == "OK"
    app = site.app_password(name)
    assert site.log_in(name, app) == "OK"
    slapd.replace(dn, attribute, disabled)
    assert site.log_in(name) in (BLOCKED, FAILED)
    assert [site.log_in(name, app), site.log_in(name, "wrong")] == [BLOCKED, FAILED]
    assert site.deliver(name) == 250


def test_mail_arrives_from_the_creation_to_the_removal(site: LdapSite, slapd: Slapd) -> None:
    name = "new@example.org"
    assert site.deliver(name) == 550
    dn = slapd.add_user("new", mail=[name, "alias@example.org"])
    assert site.deliver("alias@example.org") == site.deliver("new+x@example.org") == 250
    with site.connect() as c:
        c.login(name, "pw")
        assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[-1][1] == 2
    app = site.app_password(name)
    slapd.change(dn, "delete")
    assert [site.deliver(name), site.log_in(name), site.log_in(name, app)] == [550, FAILED, BLOCKED]


def test_a_local_password_and_a_local_block_prevail(site: LdapSite, slapd: Slapd) -> None:
    slapd.add_user("local")
    site.server.admin.add("local@example.org", "own")
    assert site.log_in("local@example.org") == site.log_in("local") == FAILED
    assert site.log_in("local@example.org", "own") == "OK"
    slapd.add_user("barred")
    site.server.admin.checked("POST", "/accounts", {"name": "barred@example.org", "password": None,
                                                    "blocked": "Unpaid"})
    assert [site.log_in("barred@example.org"), site.log_in("barred")] == [FAILED, FAILED]


def test_the_quota_follows_the_entry(site: LdapSite, slapd: Slapd) -> None:
    dn, name = slapd.add_user("small", mailQuota="10240"), "small@example.org"
    assert site.deliver(name, LARGE) == 552
    for value, limit in (("1M", 1 << 20), ("*:storage=2M", 2 << 20), ("much", None)):
        slapd.replace(dn, "mailQuota", value)
        assert site.deliver(name, LARGE) == 250
        assert site.accounts()[name]["quota"]["storage"] == limit
    site.server.wait_log("the quota is invalid")


def test_groups_grant_access_from_the_first_login(site: LdapSite, slapd: Slapd) -> None:
    group = add_group(slapd, "Sales Team", slapd.add_user("sam"), user_dn("joe"))
    slapd.add("cn=unix," + BASE, objectClass="posixGroup", gidNumber="1", memberUid="sam")
    examine = 'EXAMINE "Other Users/%s/INBOX"' % JOE
    with site.connect() as owner, site.connect() as first, site.connect() as second:
        owner.login("joe", "pw")
        owner.okay("SETACL INBOX $sales-team lr")
        first.login("sam", "pw")
        first.okay(examine)
        assert site.accounts()["sam@example.org"]["groups"] == ["sales-team", "unix"]
        slapd.replace(group, "member", user_dn("joe"))
        second.login("sam@example.org", "pw")
        assert second.cmd(examine).no
        assert first.read_response().name == "BYE"


def test_a_slash_in_the_name_of_a_group_becomes_a_hyphen(site: LdapSite, slapd: Slapd) -> None:
    add_group(slapd, "R&D / S\u00fcd (neu)", slapd.add_user("rita"))
    name = "r&d---s\u00fcd-(neu)"
    with site.connect() as owner, site.connect() as member:
        member.login("rita", "pw")
        owner.login("joe", "pw")
        owner.okay("SETACL INBOX ", imapc.Lit(("$" + name).encode()), " lr")
        member.okay('EXAMINE "Other Users/%s/INBOX"' % JOE)
    assert site.accounts()["rita@example.org"]["groups"] == [name]
    with LdapSite([slapd.url], env={"TIDEMARK_PROTOCOL": "11"}, **MAPPINGS) as unfinalized:
        assert unfinalized.log_in("rita") == "OK"
        assert "groups" not in unfinalized.accounts()["rita@example.org"]


@pytest.mark.parametrize("options, groups", [
    ({}, "team"), ({"indirect-groups": True}, "all department team unix unix-users"),
    ({"indirect-groups": True, "group-filter": "(&(!(cn=unix))(|(member=%D)(memberUid=%U)))"},
     "all department team"),
    ({"indirect-groups": True, "group-filter": "memberUid=%U"}, "unix")])
def test_indirect_groups(new_slapd: NewSlapd, options: Any, groups: str) -> None:
    slapd = new_slapd()
    team = add_group(slapd, "team", slapd.add_user("kim", gidNumber="7"), "cn=all," + BASE)
    add_group(slapd, "all", add_group(slapd, "department", team))
    add_group(slapd, "others", user_dn("joe"))
    slapd.add("cn=unix," + BASE, objectClass="posixGroup", gidNumber="7")
    add_group(slapd, "unix-users", "cn=unix," + BASE)
    with LdapSite([slapd.url], **{**MAPPINGS, **options}) as site:
        assert site.log_in("kim") == "OK"
        assert site.accounts()["kim@example.org"]["groups"] == groups.split()


def test_an_account_that_is_only_an_alias_gets_no_groups(site: LdapSite, slapd: Slapd) -> None:
    add_group(slapd, "board", slapd.add_user("boss", mail=["boss@example.org", "pa@example.org"]))
    site.server.admin.add("pa@example.org", None)
    assert site.deliver("pa@example.org") == 250
    assert "groups" not in site.accounts()["pa@example.org"]


def test_the_cache_serves_concurrent_first_logins(new_slapd: NewSlapd) -> None:
    def work(_: int) -> None:
        with site.connect() as c:
            c.login(JOE, "pw")
            c.select()

    def searches() -> int:
        return sum("SRCH base" in line for line in slapd.clients_log())

    slapd = new_slapd()
    add_group(slapd, "staff", user_dn("joe"))
    with LdapSite([slapd.url], {"cache": "1h"}, **MAPPINGS) as site:
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(work, range(6)))
        before = searches()
        work(0)
        assert searches() == before
        site.server.admin.checked("PUT", "/accounts/%s/groups" % JOE, {"groups": ["other"]})
        work(0)
        assert site.accounts()[JOE]["groups"] == ["staff"]


def test_no_password_reaches_an_unverified_server(new_slapd: NewSlapd) -> None:
    slapd, misnamed, plain = new_slapd(), new_slapd("DNS:other.example"), new_slapd(None)
    for servers, options in (([misnamed.url, misnamed.tls_url, plain.url], {}),
                             ([slapd.url, slapd.tls_url], {"ca": None})):
        before = [s.log().count("BIND dn") for s in (slapd, misnamed, plain)]
        with LdapSite(servers, {"timeout": "60s"}, **options) as site:
            assert site.log_in(JOE) == UNAVAILABLE and site.deliver(JOE) == 451
            for url in servers:
                site.server.wait_log('url=%s why="TLS failed' % url)
        assert [s.log().count("BIND dn") for s in (slapd, misnamed, plain)] == before


@pytest.mark.parametrize("options, why", [
    ({"secret": "wrong"}, "ldap.bind-dn failed"),
    ({"base": "ou=typo," + BASE}, "No such object"),
    pytest.param({"bind_dn": None, "password-file": None, "starttls": False},
                 "Insufficient access", marks=pytest.mark.slow)])
def test_a_misconfiguration_rejects_no_mail(slapd: Slapd, options: Any, why: str) -> None:
    with LdapSite([slapd.url], **options) as site:
        assert site.log_in(JOE) == UNAVAILABLE and site.deliver(JOE) == 451
        site.server.wait_log(why)


def test_a_server_that_dies_midway_leaves_the_cache(new_slapd: NewSlapd) -> None:
    slapd = new_slapd()
    with LdapSite([slapd.url], {"timeout": "60s"}) as site, ThreadPoolExecutor(1) as pool:
        assert site.log_in(JOE) == "OK"
        slapd.freeze()
        login = pool.submit(site.log_in, JOE)
        wait_until(slapd.has_unread_request)
        slapd.kill()
        assert login.result() == "OK"
        assert site.log_in(JOE, "wrong") == site.log_in(ANN) == UNAVAILABLE
        assert [site.deliver(JOE), site.deliver(ANN)] == [250, 451]
        slapd.start()
        assert site.log_in(ANN) == "OK"
        slapd.kill()
        slapd.start()
        assert [site.log_in(ANN, "wrong") for _ in range(8)] == [FAILED] * 8
        slapd.freeze()
        pool.submit(site.log_in, JOE)
        wait_until(slapd.has_unread_request)
        site.server.process.terminate()
        assert site.server.wait_end(45) == 0  # The request would wait for 60 seconds.


def test_an_outage_does_not_let_a_disabled_or_removed_user_back_in(new_slapd: NewSlapd) -> None:
    slapd, kim = new_slapd(), "kim@example.org"
    slapd.add_user("kim", mail="Kim@Example.org")
    with LdapSite([slapd.url], {"timeout": "60s"}, **MAPPINGS) as site:
        assert {site.log_in(name) for name in (JOE, ANN, kim, "kim")} == {"OK"}
        apps = {name: site.app_password(name) for name in (JOE, ANN, kim)}
        for uid, state in (("kim", "TRUE"), ("joe", "TRUE"), ("joe", "FALSE")):
            slapd.replace(user_dn(uid), "nsAccountLock", state)
            assert site.deliver(uid + "@example.org") == 250
        slapd.change(user_dn("ann"), "delete")
        assert site.deliver(ANN) == 550
        slapd.kill()
        assert {site.log_in(name) for name in (ANN, kim, "kim")} == {UNAVAILABLE}
        assert [site.log_in(*login) for login in apps.items()] == ["OK", BLOCKED, BLOCKED]
        assert site.log_in(JOE) == "OK" and site.deliver(kim) == 250


def test_a_disabled_user_stays_locked_out_after_a_restart(new_slapd: NewSlapd) -> None:
    slapd, kim = new_slapd(), "kim@b\u00fccher.example"
    slapd.add_user("kim", mail="Kim@xn--bcher-kva.example")
    with LdapSite([slapd.url], {"timeout": "60s"}, **MAPPINGS) as site:
        for name in JOE, ANN, kim:
            site.server.admin.add(name, None)
        apps = {name: site.app_password(quote(name)) for name in (JOE, ANN, kim)}
        for count, (uid, state) in enumerate((("kim", "TRUE"), ("joe", "TRUE"), ("joe", "FALSE"))):
            slapd.replace(user_dn(uid), "nsAccountLock", state)
            assert site.log_in(uid, "wrong") == FAILED
            wait_until(lambda: sum("user's status" in line for line in site.server.logs) > count)
        assert site.log_in(kim, apps[kim]) == BLOCKED
        slapd.kill()
        assert site.server.stop() == 0
        site.server.start()
        assert [site.log_in(name, app) for name, app in apps.items()] == ["OK", "OK", BLOCKED]


def test_a_disabled_user_stays_locked_out_after_the_removal(new_slapd: NewSlapd) -> None:
    slapd = new_slapd()
    with LdapSite([slapd.url], {"follow-userdb": False}) as site:
        assert site.log_in(JOE) == "OK"
        app = site.app_password(JOE)
        slapd.replace(user_dn("joe"), "nsAccountLock", "TRUE")
        assert site.log_in(JOE, app) == BLOCKED
        site.server.wait_log("user's status")
        slapd.change(user_dn("joe"), "delete")
        assert site.log_in(JOE, app) == BLOCKED


def test_a_second_source_does_not_let_a_disabled_user_in(new_slapd: NewSlapd) -> None:
    slapd = new_slapd()
    with contextlib.closing(Service()) as service, \
            LdapSite([slapd.url], {"url": service.url, "timeout": "60s"}) as site:
        service.passwords = {JOE: "former", ANN: "former"}
        assert site.log_in(JOE, "former") == site.log_in(ANN, "former") == "OK"
        slapd.replace(user_dn("joe"), "nsAccountLock", "TRUE")
        assert site.log_in(JOE, "former") == BLOCKED
        site.server.wait_log("user's status")
        slapd.kill()
        assert [site.log_in(name, "former") for name in (JOE, ANN)] == [BLOCKED, "OK"]


def test_an_entry_may_spell_the_domain_in_ascii(new_slapd: NewSlapd) -> None:
    slapd, kim = new_slapd(), "kim@b\u00fccher.example"
    slapd.add_user("kim", mail="kim@xn--bcher-kva.example")
    with LdapSite([slapd.url], {"cache": "1h", "timeout": "60s"}) as site:
        site.server.admin.add(kim, None)
        app = site.app_password(quote(kim))
        assert [site.log_in(kim), site.log_in(kim, "wrong")] == ["OK", FAILED]
        assert site.deliver(kim) == site.deliver(kim) == 250
        slapd.kill()
        assert site.log_in(kim, app) == "OK"


def test_a_disabled_or_removed_master_user_opens_no_account(new_slapd: NewSlapd) -> None:
    def acts_for_joe() -> Any:
        tls = imapc.insecure_tls()
        tls.load_cert_chain(site.server.path("alice.pem"), site.server.path("alice.key"))
        with imapc.Client(site.server.host, site.server.ports["imaps"], tls=tls) as c:
            result = c.authenticate("EXTERNAL", initial=JOE.encode())
            return "OK" if result.ok else result.code

    slapd = new_slapd()
    dn = slapd.add_user("alice", mail="alice")
    with LdapSite([slapd.url], env={"TIDEMARKD_AUTH_MASTER_USERS": "alice"}, **MAPPINGS) as site:
        assert site.log_in("alice") == acts_for_joe() == "OK"
        for state, outcome in ("TRUE", BLOCKED), ("FALSE", "OK"):
            slapd.replace(dn, "nsAccountLock", state)
            assert acts_for_joe() == outcome
        slapd.change(dn, "delete")
        assert acts_for_joe() == BLOCKED


def test_securing_voids_the_cached_password_of_every_login_name(new_slapd: NewSlapd) -> None:
    slapd, names = new_slapd(), ("joe", JOE)
    with LdapSite([slapd.url], {"cache": "1h"}, **MAPPINGS) as site:
        assert [site.log_in(name) for name in names] == ["OK", "OK"]
        slapd.replace(user_dn("joe"), "userPassword", "new")
        assert [site.log_in(name) for name in names] == ["OK", "OK"]
        site.server.admin.checked("POST", "/accounts/%s/secure" % JOE, {})
        assert [site.log_in(name) for name in names] == [FAILED, FAILED]
        assert [site.log_in("joe", "new") for _ in range(2)] == ["OK", "OK"]
        slapd.kill()
        assert [site.log_in("joe", "new"), site.log_in("joe")] == ["OK", UNAVAILABLE]


def test_a_password_accepted_after_securing_works_in_an_outage(new_slapd: NewSlapd) -> None:
    slapd = new_slapd()
    with LdapSite([slapd.url], **MAPPINGS) as site:
        assert site.log_in(JOE) == "OK"
        site.server.admin.checked("POST", "/accounts/%s/secure" % JOE, {})
        second = int(time.time())
        wait_until(lambda: time.time() >= second + 1)
        assert site.log_in("joe") == "OK"
        slapd.kill()
        assert site.log_in("joe") == "OK"


def test_status_warns_while_all_servers_are_down(new_slapd: NewSlapd) -> None:
    def warns() -> bool:
        return "ldap" in [problem["check"] for problem
                          in site.server.admin.checked("GET", "/cluster/health")["problems"]]

    slapd = new_slapd()
    with LdapSite([slapd.url], {"timeout": "60s"}) as site:
        assert site.log_in(JOE) == "OK" and not warns()
        slapd.kill()
        wait_until(warns)  # No client is needed.
        shown = tidemark("status", "--admin", "127.0.0.1:%d" % site.server.ports["admin"])
        assert "no LDAP server answers" in shown.stdout + shown.stderr
        slapd.start()
        assert site.log_in(ANN) == "OK"
        wait_until(lambda: not warns())


def test_the_next_server_replaces_a_frozen_or_stopped_one(new_slapd: NewSlapd) -> None:
    first, second = new_slapd(), new_slapd()
    first.freeze()  # in the TLS handshake
    with LdapSite([first.tls_url, second.url], {"timeout": "6s"}) as site:
        wait_until(lambda: site.log_in(JOE) == "OK")
        site.server.wait_log("url=%s why=timeout" % first.tls_url)
        first.thaw()
        second.kill()
        assert site.log_in(ANN) == "OK"


@pytest.mark.slow
def test_a_frozen_server_counts_as_down_after_30_seconds(new_slapd: NewSlapd) -> None:
    slapd = new_slapd()
    with LdapSite([slapd.tls_url], {"timeout": "2s"}) as site:
        wait_until(lambda: site.log_in(JOE) == "OK")
        slapd.freeze()
        assert site.log_in(JOE) == UNAVAILABLE and site.deliver(JOE) == 250
        with ThreadPoolExecutor(20) as pool:  # more than there are workers
            assert set(pool.map(site.deliver, ["u%d@example.org" % i for i in range(20)])) == {451}
        wait_until(lambda: site.log_in(JOE) == "OK")
        assert site.log_in(ANN) == UNAVAILABLE
        slapd.thaw()
        wait_until(lambda: site.log_in(ANN) == "OK")


@pytest.mark.parametrize("options, why", [
    ("servers: ldap://192.0.2.1, starttls: false", "only for servers on this machine"),
    ("servers: ldap://127.0.0.1.example, starttls: false", "only for servers on this machine"),
    ("servers: https://127.0.0.1", "not the URL of an LDAP server"),
    ("bind-dn: cn=a", "together with ldap.password-file"),
    ("bind-dn: cn=a, password-file: /dev/null", "empty first line"),
    ("filter: (uid=joe)", "must contain %u"), ("filter: (uid=%u%s)", "no other variable"),
    ("filter: (uid=%u", "not a valid LDAP filter"),
    ("address-attributes: [mail=x]", "not the name of an LDAP attribute"),
    ("group-filter: (member=%D)", "requires users.follow-userdb")])
def test_check_refuses_unsafe_settings(tmp_path: Path, options: str, why: str) -> None:
    servers = "" if "servers" in options else "servers: ldaps://127.0.0.1/, "
    (tmp_path / "c.yaml").write_text("data: data\nsieve: {enabled: false}\n"
                                     "ldap: {base: o=a, %s%s}\n" % (servers, options))
    done = subprocess.run([binary(), "--config", "c.yaml", "--check"], cwd=tmp_path, text=True,
                          capture_output=True)
    assert done.returncode != 0 and why in done.stderr
