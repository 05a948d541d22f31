"""Signing in to the console through an OpenID Connect provider, and why tokens are refused.
guard_console.py has the guards, and tests/clients/test_lemonldap.py a real provider."""
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import http_users, imapc
from lib.authenticator import enroll
from lib.consolec import Console
from lib.erasure import Clock
from lib.guard_site import MASTER, Site
from lib.openid_provider import CLIENT, Provider, new_key
from lib.ports import free_ports
from lib.server import ROOT, Server
from lib.slapd import LdapSite, Slapd
from lib.waiting import wait_until
from logins import bearer, ended

pytestmark = pytest.mark.tidemark_only
LINK = "/provider-link"


@pytest.fixture(scope="module")
def site():
    site = Site()
    with open(site.server.config) as f:
        site.reload(f.read().replace("\nauth: {", "\nauth: {notify-owner: true, "))
    yield site
    site.close()


def console(site):
    return Console(site.server.ports["console"])


def without_password(site):
    user = site.user()
    user.put("", {"password": None})
    return user


def signed_in(site, user, **claims):
    c = console(site)
    status, session = site.provider.sign_in(c, user.name, **claims)
    assert status == 200 and session["by_provider"], session
    return c


def refusal(site, name, **claims):
    c = console(site)
    status, answer = site.provider.sign_in(c, name, **claims)
    assert status >= 400 and c.cookie is None
    return answer["error"]


def confirm(site, c, name, **claims):
    """Returns the status and the answer."""
    flow = c.call("POST", "/me/confirmation")
    return c.send("PUT", "/api/me/confirmation", site.provider.respond(flow, name, **claims))[:2]


def link(site, c, name):
    flow = c.call("POST", "/me" + LINK, {"password": "pw"})
    return c.status("PUT", "/me" + LINK, site.provider.respond(flow, name))


# ---- responses ----

def test_the_first_sign_in_binds_the_subject(site):
    user = without_password(site)
    assert signed_in(site, user, email=user.name.upper(), role="operator").get(
        "/session")["role"] == "user"
    made = user.get()["provider_link"]
    assert (made["issuer"], made["sub"], made["made_by"]) == (
        site.provider.url, "id-" + user.name, "first-sign-in")
    assert "another user" in refusal(site, user.name, sub="successor")
    assert "successor" in user.get()["failures"][0]["detail"]
    assert "no account" in refusal(site, "nobody@example.org")


@pytest.mark.parametrize("claims, reason", [
    ({"exp": 1}, "expired"), ({"exp": None}, "(exp)"), ({"nbf": 4e9}, "(nbf)"),
    ({"iss": "https://other.example"}, "(iss)"), ({"iss": None}, "(iss)"),
    ({"aud": "webmail"}, "(aud)"), ({"aud": None}, "(aud)"), ({"azp": "webmail"}, "(azp)"),
    ({"aud": [CLIENT, "webmail"]}, "(azp)"), ({"nonce": "x"}, "(nonce)"),
    ({"nonce": None}, "(nonce)"), ({"sub": None}, "(sub)"), ({"sub": ""}, "(sub)"),
    ({"sub": "x" * 256}, "(sub)"), ({"email_verified": False}, "authentik"),
    ({"email": None}, "openid.account-claim"), ({"email": "a b"}, "cannot be"),
    ({"email": None, "userinfo": {"sub": "other", "email": "x"}}, "another user"),
    ({"alg": "none"}, "no signature"), ({"alg": "HS256"}, "HMAC"), ({"alg": "EdDSA"}, "RS256"),
    ({"auth_time": 4e9}, "in the future"), ({"key": new_key()}, "signature")],
    ids=lambda value: value if isinstance(value, str) else "")
def test_a_bad_id_token_is_refused_with_its_reason(site, claims, reason):
    user = without_password(site)
    assert reason in refusal(site, user.name, **claims)
    assert "provider_link" not in user.get()


def test_a_response_fits_only_its_own_flow_and_works_once(site):
    user, c = without_password(site), console(site)
    mine, other = (site.provider.response_for(c, user.name) for _ in range(2))
    for change in (*({key: other[key]} for key in mine), {"state": ""}, {"flow_token": "AAAA"},
                   {"iss": "https://other.example"}):
        assert c.status("POST", "/session", {**mine, **change}) == 401, change
    assert c.status("POST", "/session", {"flow_token": mine["flow_token"]}) == 401
    assert c.status("POST", "/session", {**mine, "state": 1}) == 400
    assert c.status("POST", "/session", other) == 200
    with ThreadPoolExecutor() as pool:
        statuses = pool.map(lambda _: console(site).status("POST", "/session", mine), range(4))
    assert sorted(statuses) == [200, 401, 401, 401]
    c.cookie = c.cookie.partition("=")[0] + "=" + mine["flow_token"]
    assert not c.is_signed_in()


def test_providers_differ(site, monkeypatch):
    user = without_password(site)
    signed_in(site, user, email=None, userinfo={"sub": "id-" + user.name, "email": user.name})
    signed_in(site, user, aud=["webmail", CLIENT], azp=CLIENT, auth_time=None)
    monkeypatch.setattr(site.provider, "key", new_key())
    monkeypatch.setattr(site.provider, "metadata",
                        {"token_endpoint_auth_methods_supported": ["client_secret_post"]})
    signed_in(site, user)


@pytest.mark.parametrize("metadata, reason", [
    ({"issuer": "{}/"}, "add the slash to openid.issuer"),
    ({"issuer": "https://other.example"}, "differs from openid.issuer"),
    ({"padding": "x" * 70000}, "too large"),
    ({"authorization_endpoint": "javascript:alert(1)"}, "authorization_endpoint")])
def test_a_wrong_configuration_is_named(site, monkeypatch, metadata, reason):
    monkeypatch.setattr(site.provider, "metadata",
                        {key: text.format(site.provider.url) for key, text in metadata.items()})
    status, answer, _ = console(site).send("POST", "/api/session/provider", {})
    assert status == 503 and reason in answer["error"]


# ---- links ----

def test_a_password_a_role_or_a_privilege_needs_an_explicit_link(site):
    local, staff = site.user(), without_password(site)
    staff.put("/role", {"role": "support"})
    site.admin.checked("PUT", "/accounts/" + MASTER, {"password": None})
    for name in local.name, staff.name, MASTER:
        assert "must be linked" in refusal(site, name)
        failure, = site.admin.checked("GET", "/accounts/" + name)["failures"]
        assert failure["detail"].endswith("subject id-" + name)
    staff.put(LINK, {"sub": "id-" + staff.name})
    operator = signed_in(site, staff)
    assert operator.get("/session")["role"] == "support"
    assert operator.status("PUT", local.page + LINK, {"sub": "mine"}) == 403
    assert operator.status("DELETE", "/me" + LINK) == 403
    staff.put(LINK, {"sub": "other"})
    assert not operator.is_signed_in()

    c = console(site).login(local.name)
    assert c.status("POST", "/me" + LINK, {"password": "wrong"}) == 403
    assert link(site, c, staff.name) == 403
    assert link(site, c, local.name) == 204 and link(site, c, local.name) == 409
    wait_until(lambda: local.used() == 1)  # the notice
    other = signed_in(site, local)
    c.call("DELETE", "/me" + LINK)
    assert not other.is_signed_in() and "must be linked" in refusal(site, local.name)


def test_the_operator_replaces_and_removes_a_link(site):
    def provider_link(*args):
        return subprocess.run([ROOT + "/ops/tidemark", "account", "provider-link", user.name, *args,
                               "--admin", "127.0.0.1:%d" % site.server.ports["admin"]],
                              capture_output=True, check=False).returncode

    user = without_password(site)
    signed_in(site, user)
    user.put("", {"password": "pw"})
    c = signed_in(site, user)  # The link survives a later password.
    assert provider_link("--subject", "new") == 0 and not c.is_signed_in()
    assert "another user" in refusal(site, user.name)
    c = signed_in(site, user, sub="new")
    assert provider_link("--remove") == 0 and not c.is_signed_in()
    assert provider_link("--remove") == 1
    assert "must be linked" in refusal(site, user.name, sub="new")


def test_an_application_password_changes_no_link(site):
    user = site.user()
    user.put(LINK, {"sub": "1"})
    password = site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})["password"]
    c = console(site).login(user.name, password)
    assert c.status("POST", "/me" + LINK, {"password": "pw"}) == 403
    assert c.status("DELETE", "/me" + LINK) == 403
    assert c.status("POST", "/me/confirmation") == 409


def test_the_link_follows_a_rename_and_ends_with_the_account(site):
    user = site.user()
    user.put(LINK, {"sub": "1"})
    site.admin.checked("POST", user.page + "/rename", {"name": "new-" + user.name})
    for name in user.name, "new-" + user.name:
        c = signed_in(site, user, email=name, sub="1")
        assert c.get("/session")["name"] == "new-" + user.name
    site.admin.delete("new-" + user.name)
    site.admin.add("new-" + user.name, "pw")
    assert "must be linked" in refusal(site, "new-" + user.name, sub="1")


def test_a_former_name_makes_no_link(site):
    user = site.user()
    site.admin.checked("POST", user.page + "/rename", {"name": "new-" + user.name})
    site.admin.checked("PUT", "/accounts/new-" + user.name, {"password": None})
    assert "must be linked" in refusal(site, user.name, sub="newcomer")
    signed_in(site, user, email="new-" + user.name, sub="owner")


def test_securing_removes_a_link_or_demands_a_new_sign_in(site):
    local, external = site.user(), without_password(site)
    c = console(site).login(local.name)
    assert link(site, c, local.name) == 204
    c.call("POST", "/me/secure", {"old_password": "pw"})
    assert c.is_signed_in() and "must be linked" in refusal(site, local.name, fresh=True)

    c = signed_in(site, external)
    warnings = site.admin.checked("POST", external.page + "/secure", {})["warnings"]
    assert not c.is_signed_in() and "is linked" in " ".join(warnings)
    assert site.provider.sign_in(c, external.name)[1]["fresh_required"]
    assert "another user" in refusal(site, external.name, fresh=True, sub="other")
    signed_in(site, external, fresh=True)


# ---- confirmations and the second factor ----

def test_an_application_password_needs_a_fresh_sign_in_of_the_same_user(site):
    user = without_password(site)
    c, other = signed_in(site, user), signed_in(site, user)
    for claims in {"sub": "other"}, {"auth_time": time.time() - 60}, {"auth_time": None}:
        assert confirm(site, c, user.name, **claims)[0] == 403
    response = site.provider.respond(c.call("POST", "/me/confirmation"), user.name)
    for_sign_in = site.provider.response_for(c, user.name, fresh=True)
    assert c.status("PUT", "/me/confirmation", for_sign_in) == 403
    assert c.status("PUT", "/me" + LINK, response) == 403
    assert other.status("PUT", "/me/confirmation", response) == 403
    assert console(site).status("POST", "/session", response) == 401
    confirmation = c.call("PUT", "/me/confirmation", response)["confirmation"]
    assert c.status("PUT", "/me/confirmation", response) == 403

    for client, text in (other, confirmation), (c, confirmation[:-8]), (c, ""):
        assert client.status("POST", "/me/app-passwords", {"name": "x", "password": text}) == 403
    assert console(site).try_login(user.name, confirmation) == 401
    made = c.call("POST", "/me/app-passwords", {"name": "phone", "password": confirmation})
    with imapc.Client(*site.address("imap")) as imap:
        imap.login(user.name, made["password"])
    c.call("POST", "/me/secure", {"old_password": confirmation})
    assert c.get("/me")["app_passwords"] == []
    assert not [line for line in list(site.server.logs) if confirmation[-30:] in line]


def test_the_second_factor_applies(site):
    user = without_password(site)
    c = signed_in(site, user)
    app = enroll(c, confirm(site, c, user.name)[1]["confirmation"])
    assert "another user" in refusal(site, user.name, sub="other")
    c = console(site)
    status, answer = site.provider.sign_in(c, user.name)
    assert (status, answer["code_required"], c.cookie) == (401, True, None)
    flow = {"flow_token": answer["flow_token"]}
    assert c.status("POST", "/session", flow) == 401
    assert c.status("POST", "/session", {**flow, "code": app.wrong_code()}) == 401
    assert c.call("POST", "/session", {**flow, "code": app.code(1)})["by_provider"]
    assert c.status("POST", "/session", {**flow, "code": app.recovery_codes[0]}) == 401


# ---- servers of their own ----

def test_it_is_off_until_configured():
    port, = free_ports(1)
    s = Server(extra='console: {listen: "127.0.0.1:%d"}\n' % port)
    s.start()
    c = Console(port)
    assert "provider" not in c.send("GET", "/brand.json")[1]
    assert c.status("POST", "/session/provider", {}) == 409
    assert c.status("POST", "/session", {"flow_token": ""}) == 409
    with open(s.config, "a") as f:
        f.write("openid: {issuer: 'https://login.example.org'}\n")
    check = subprocess.run([*s.command(), "--check"], capture_output=True, text=True)
    assert check.returncode != 0 and "openid.client-id" in check.stderr
    ended(s)


def test_a_link_needs_the_new_protocol_and_names_another_issuer(site, tmp_path):
    (port,), other = free_ports(1), Provider()
    s = Server(env={"TIDEMARK_PROTOCOL": "11"}, extra='console: {listen: "127.0.0.1:%d"}\n' % port +
               other.section(tmp_path / "secret"))
    s.start()
    s.admin.add("joe", None)
    c = Console(port)
    assert "provider" not in c.send("GET", "/brand.json")[1]
    assert "finalized" in c.send("POST", "/api/session/provider", {})[1]["error"]
    assert s.admin.request("PUT", "/accounts/joe" + LINK, {"sub": "1"})[0] == 409
    s.stop()
    del s.env["TIDEMARK_PROTOCOL"]
    s.start()
    assert other.sign_in(c, "joe")[0] == 200
    s.stop()
    other.close()
    s.env["TIDEMARKD_OPENID_ISSUER"] = site.provider.url
    s.start()
    assert site.provider.sign_in(c, "joe")[0] == 401
    assert "another issuer" in s.admin.checked("GET", "/accounts/joe")["failures"][0]["detail"]
    ended(s)


def test_a_first_sign_in_creates_the_account_as_a_token_does(site, tmp_path):
    port, = free_ports(1)
    s = Server(extra='console: {listen: "127.0.0.1:%d"}\nusers: {url: "%s/", create-accounts: true}'
               '\n' % (port, site.users.url) + site.provider.section(tmp_path / "secret"))
    s.start()
    assert site.provider.sign_in(Console(port), "joe")[0] == 200
    assert s.admin.checked("GET", "/accounts/joe")["provider_link"]["sub"] == "id-joe"
    ended(s)


@pytest.mark.ci
def test_a_removal_from_the_directory_ends_the_session(site):
    (port,), provider, directory = free_ports(1), site.provider, Slapd()
    env = {"TIDEMARKD_CONSOLE_LISTEN": "127.0.0.1:%d" % port, "TIDEMARKD_OPENID_CLIENT_ID": CLIENT,
           "TIDEMARKD_OPENID_ISSUER": provider.url,
           "TIDEMARKD_OPENID_CLIENT_SECRET_FILE": site.server.path("openid-secret")}
    try:
        dn, c = directory.add_user("joe"), Console(port)
        with LdapSite([directory.url], env=env):
            assert provider.sign_in(c, "joe@example.org")[0] == 200 and c.is_signed_in()
            directory.change(dn, "delete")
            wait_until(lambda: not c.is_signed_in())
            assert provider.sign_in(c, "joe@example.org")[0] == 403
    finally:
        directory.remove()


def test_flows_and_confirmations_expire(site, tmp_path):
    (port,), provider, clock = free_ports(1), site.provider, Clock(tmp_path)
    s = Server(env=clock.env, extra='console: {listen: "127.0.0.1:%d"}\n' % port +
               provider.section(tmp_path / "secret"))
    s.start()
    s.admin.add("joe", None)
    c = Console(port)
    provider.sign_in(c, "joe")
    body = {"name": "phone", "password": confirm(site, c, "joe")[1]["confirmation"]}
    response = provider.response_for(c, "joe", exp=time.time() + 3600)
    clock.set_ahead(days=11 / 24 / 60)
    assert "sign-in has expired" in c.send("POST", "/api/session", response)[1]["error"]
    assert "has expired" in c.send("POST", "/api/me/app-passwords", body)[1]["error"]
    ended(s)


@pytest.mark.parametrize("addresses", [1, 300])
def test_a_silent_provider_delays_neither_passwords_nor_the_stop(tmp_path, addresses):
    def client(n):
        return Console(port, X_Forwarded_For="10.%d.%d.1" % divmod(n % addresses, 256),
                       X_Forwarded_Proto="https")

    (port,), provider = free_ports(1), Provider()
    s = Server(extra='console: {listen: "127.0.0.1:%d", url: "https://console.example.org"}\n'
               'users: {timeout: 60s}\n' % port + provider.section(tmp_path / "secret"))
    s.start()
    s.admin.add("joe", "pw")
    provider.is_answering.clear()
    with ThreadPoolExecutor(300) as pool:
        calls = [pool.submit(client(n).status, "POST", "/session/provider", {})
                 for n in range(addresses + 20)]
        try:
            wait_until(lambda: len(provider.requests) == 8 and  # one for each thread
                       any(call.done() for call in calls))  # the rest is refused
            assert client(0).try_login("joe") == 200
        finally:
            ended(s)
    provider.close()


def test_the_log_and_the_account_name_the_check_that_an_access_token_has_failed(tmp_path):
    signer, service = http_users.Signer(tmp_path), http_users.Service()
    service.keys = [signer.public()]
    s = Server(extra='oauth: {keys-url: "%s/keys", issuer: "https://id.example/", audience: mail, '
               'scope: imap}\n' % service.url)
    s.start()
    good = {"email": "joe", "iss": "https://id.example/", "aud": "mail", "scp": "openid imap"}
    s.admin.add("joe", "pw")
    for scp in "openid imap", ["openid", "imap"]:
        assert bearer(s, "XOAUTH2", "joe", signer.token(**{**good, "scp": scp})).ok
    eddsa = ".".join((http_users.base64url(b'{"alg":"EdDSA"}'), "e30", "AAAA"))
    for n, (token, reason) in enumerate([
            ({"iss": "https://id.example"}, "remove the slash from oauth.issuer"),
            ({"scp": "imapx"}, "lacks the scope imap"), ({"aud": "web"}, "(aud) is web"),
            ({"exp": 1}, "expired"), ({"email_verified": False}, "authentik"),
            ({"email": "joe"}, "another account"), (eddsa, "RS256 or ES256"),
            ("opaque", "not a JSON Web Token")]):
        name = "u%d" % n
        s.admin.add(name, "pw")
        if isinstance(token, dict):
            token = signer.token(**{**good, "email": name, **token})
        assert not bearer(s, "XOAUTH2", name, token, refused=True).ok
        failure, = s.admin.checked("GET", "/accounts/" + name)["failures"]
        assert failure["what"] == "token" and reason in failure["detail"]
        s.wait_log('account=%s why="%s"' % (name, failure["detail"]))
    ended(s)
    service.close()
