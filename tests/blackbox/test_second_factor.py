"""The second factor of the web console, and the password that users must give again there."""
import base64
import json

import pytest

import guard_logins
import guard_mta
from console_users import console, signed_in, tool, with_role
from guard_logins import access_token, application_password, master_password, master_token
from lib.authenticator import ROUTE, Authenticator, enroll
from lib.consolec import Console
from lib.guard_site import HAS_SIEVE, MASTER, Site
from lib.ports import free_ports
from lib.server import Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

IMAP = guard_logins.Imap("imap.listen", "PLAIN", guard_logins.password)


@pytest.fixture(scope="module")
def site():
    site = Site()
    yield site
    site.close()


def enrolled(site, role="user"):
    user = with_role(site, role)
    c = console(site).login(user.name)
    return user, c, enroll(c)


def test_an_enrollment_needs_the_password_and_a_code_and_ends_other_sessions(site):
    user = site.user()
    phone = application_password(site, user).secret
    c, other, limited = (console(site).login(user.name, each) for each in ("pw", "pw", phone))
    imap = IMAP.log_in(site, user)
    assert limited.status("POST", ROUTE, {"password": "pw"}) == 403
    app = Authenticator(c.call("POST", ROUTE, {"password": "pw"})["secret"])
    valid = {"password": "pw", "secret": app.secret, "code": app.code(1)}
    for wrong, status in (({"password": "wrong"}, 403), ({"password": phone}, 403),
                          ({"code": app.wrong_code()}, 403), ({"code": ""}, 403),
                          ({"code": 1}, 400), ({"secret": "A" * 26 + "======"}, 400)):
        assert c.status("PUT", ROUTE, {**valid, **wrong}) == status, wrong
    assert "second_factor" not in user.get()
    assert len(set(c.call("PUT", ROUTE, valid)["recovery_codes"])) == 10
    assert c.status("PUT", ROUTE, valid) == 409
    assert c.is_signed_in() and not other.is_signed_in() and not limited.is_signed_in()
    assert IMAP.has_ended(imap)
    assert other.try_login(user.name, code=valid["code"]) == 401


def test_a_sign_in_takes_the_main_password_and_each_code_once(site):
    user, owner, app = enrolled(site)
    c, code, recovery = console(site), app.code(1), app.recovery_codes[3]
    status, answer, _ = c.send("POST", "/api/session", {"name": user.name, "password": "pw"})
    assert (status, answer["code_required"], c.cookie) == (401, True, None)
    for password in "wrong", application_password(site, user).secret:
        assert c.try_login(user.name, password) == 401
        assert c.try_login(user.name, password, code=code) == 401
    for wrong in "", code[:5], code + "0", recovery + "a", "ü" * 999:
        assert c.try_login(user.name, code=wrong) == 401 and c.cookie is None
    for typed in code[:3] + " " + code[3:], recovery.upper():
        assert [c.try_login(user.name, code=typed) for _ in range(2)] == [200, 401]
    assert owner.get("/me")["second_factor"]["recovery_codes"] == 9

    user.put("/role", {"role": "support"})
    wait_until(lambda: sum(user.page + "/role" in line for line in list(site.server.logs)) == 2)
    wait_until(lambda: "set up a second factor" in json.dumps(user.get("/audit")))
    visible = json.dumps([user.get(), user.get("/audit"), user.get("/review"), site.admin.list(),
                          list(site.server.logs)]).lower()
    for secret in (app.secret, base64.b64encode(base64.b32decode(app.secret)).decode(),
                   *app.recovery_codes):
        assert secret.lower() not in visible


def test_guessing_is_bounded_but_does_not_lock_the_owner_out(site):
    user, c, app = enrolled(site)
    assert [c.try_login(user.name, code=app.wrong_code()) for _ in range(6)] == [401] * 5 + [429]
    user.put("", {"password": "pw"})
    assert c.try_login(user.name, code=app.code(1)) == 429
    assert "code" in [failure["what"] for failure in user.get()["failures"]]
    assert c.try_login(user.name, code=app.recovery_codes[0]) == 200
    assert c.try_login(user.name, code=app.code(1)) == 200


def mail_logins():
    for row in guard_logins.rows() + guard_mta.rows():
        credential = getattr(row, "credential", guard_logins.import_secret)
        if credential is not guard_logins.import_secret and (HAS_SIEVE or not row.needs_sieve):
            is_main = type(row) is guard_logins.Imap or credential is guard_logins.password and (
                row.mechanism in ("PLAIN", "Basic"))
            yield pytest.param(row, id=row.name, marks=[] if is_main else pytest.mark.slow)


@pytest.mark.parametrize("row", mail_logins())
def test_mail_protocols_take_only_application_passwords_and_oauth(site, row):
    def logs_in():
        if isinstance(row, guard_mta.Submission):
            return row.logs_in(site, login)
        return bool(row.try_login(site, user, login) or row.try_login(site, user, login))

    user = row.new_user(site) if hasattr(row, "new_user") else site.user()
    login = row.credential(site, user)
    assert logs_in()  # which fills the caches
    enroll(console(site).login(user.name))
    assert logs_in() == (row.credential in (application_password, access_token, master_token))


def test_the_password_of_a_master_user_with_a_second_factor_opens_no_account(site):
    user = site.user()
    enroll(console(site).login(MASTER))
    refused = IMAP.try_login(site, user, master_password(site, user)) is None
    site.admin.checked("DELETE", "/accounts/%s/second-factor" % MASTER)
    assert refused and IMAP.try_login(site, user, master_password(site, user))


def test_of_all_staff_only_the_operator_removes_it(site):
    user, c, _ = enrolled(site)
    for staff in signed_in(site, "support"), signed_in(site, "domain-admin"):
        assert staff.status("DELETE", user.page + "/second-factor") == 403
        for method, path, body in (("PUT", "", {"password": None}), ("POST", "/kick", None),
                                   ("PUT", "", {"password": "new"}),
                                   ("POST", "/secure", {"password": "pw"}),
                                   ("POST", "/rename", {"name": "new-" + user.name}),
                                   ("POST", "/rename", {"name": user.name})):
            staff.call(method, user.page + path, body)
    assert c.try_login(user.name) == 401
    assert IMAP.try_login(site, user, guard_logins.password(site, user)) is None
    assert json.loads(tool(site, "account", "second-factor", user.name).stdout)["second_factor"]
    assert tool(site, "account", "second-factor", user.name, "--remove").returncode == 0
    assert c.try_login(user.name) == 200 and IMAP.log_in(site, user)


def test_its_owner_changes_it_with_the_password_and_a_code(site):
    user, c, app = enrolled(site, "operator")
    assert c.status("DELETE", user.page + "/second-factor") == 403
    renewed = c.call("POST", ROUTE + "/recovery-codes", {"password": "pw", "code": app.code(1)})
    old, new = app.recovery_codes[0], renewed["recovery_codes"][0]
    for password, code, status in ("pw", old, 403), ("wrong", new, 403), ("pw", new, 204):
        assert c.status("POST", ROUTE + "/remove", {"password": password, "code": code}) == status
    assert "second_factor" not in c.get("/me")


def test_an_application_password_for_the_own_account_needs_the_password(site):
    user = with_role(site, "operator")
    phone = application_password(site, user).secret
    site.admin.checked("POST", user.page + "/rename", {"name": "new-" + user.name})
    c = console(site).login(user.name)
    for n, base in enumerate(("/me", user.page, "/accounts/NEW-" + user.name)):
        for more, status in (({}, 400), ({"password": "wrong"}, 403), ({"password": phone}, 403),
                             ({"password": "pw"}, 200)):
            assert c.status("POST", base + "/app-passwords", {"name": str(n), **more}) == status
    assert ("password", "console") in [(f["what"], f["service"]) for f in user.get()["failures"]]
    c.call("POST", site.user().page + "/app-passwords", {"name": "for a customer"})


def test_a_role_requires_it_once_the_cluster_is_finalized():
    port, = free_ports(1)
    server = Server(env={"TIDEMARK_PROTOCOL": "9"})
    server.extra += 'console: {listen: "127.0.0.1:%d", require-second-factor: [support]}\n' % port
    server.write_config()
    server.start()
    try:
        for name in "help", "joe":
            server.admin.add(name, "pw")
        server.admin.checked("PUT", "/accounts/help/role", {"role": "support"})
        phone = server.admin.checked("POST", "/accounts/help/app-passwords", {"name": "phone"})
        c = Console(port).login("help")
        assert c.get("/accounts") and c.status("POST", ROUTE, {"password": "pw"}) == 409
        assert c.copy().status("DELETE", "/session") == 204
        assert server.stop() == 0
        del server.env["TIDEMARK_PROTOCOL"]
        server.start()
        assert not c.is_signed_in(), "this sign-out was only in memory"

        assert c.try_login("help", phone["password"]) == 401
        assert c.login("help").get("/session")["must_enroll"]
        for request in (("GET", "/accounts"), ("GET", "/me"),
                        ("POST", "/me/app-passwords", {"name": "new", "password": "pw"})):
            assert c.status(*request) == 403
        enroll(c)
        assert c.get("/accounts") and Console(port).login("joe").get("/me")
    finally:
        server.stop()
        server.remove()
