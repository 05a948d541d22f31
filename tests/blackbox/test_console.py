"""The server side of the web console: its listener, sessions, roles and routes."""
import concurrent.futures
import io
import json
import os
import re
import shlex
import socket
import subprocess
import uuid
from urllib.parse import quote

import pytest

from console_users import console, signed_in, tool, with_role
from guard_admin import ROUTES, method_and_path
from lib import imapc
from lib.consolec import Console
from lib.guard_site import BLOCK, DOMAIN, MASTER, OTHER_CUSTOMER
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.ports import free_ports
from lib.server import ROOT, Server, binary
from lib.waiting import wait_until
from panel import faults
from tidemark import panels
from tidemark.account import table
from tidemark.terminal import Terminal

pytestmark = pytest.mark.tidemark_only

PROXIED = {"Host": "console.example.org", "X_Forwarded_For": "203.0.113.9, 192.0.2.7",
           "X_Forwarded_Proto": "https", "Origin": "https://console.example.org"}


def deliver(site, user, subject):
    with Lmtp(*site.address("lmtp")) as m:
        m.lhlo()
        m.deliver([user.name], simple_mail(subject))


# ---- the listener ----

def test_pages_are_served_with_a_strict_policy(site):
    c = console(site)
    for path, kind in ("/", "text/html"), ("/chart.min.js", "text/javascript"):
        status, _, headers = c.send("GET", path)
        assert status == 200 and headers["Content-Type"].startswith(kind)
    with open(os.path.join(ROOT, "server/console/pages/index.html")) as f:
        assert c.send("GET", "/")[1] == f.read()
    for path in "/", "/api/session", "/nothing":
        headers = c.send("GET", path)[2]
        policy = headers["Content-Security-Policy"]
        assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy
        assert "unsafe" not in policy and headers["X-Content-Type-Options"] == "nosniff"
    for path in "/accounts", "/metrics", "/../CMakeLists.txt", "/index.html%00", "/api%00/accounts":
        assert c.send("GET", path)[0] == 404, path


def test_other_sites_are_refused(site):
    c, own = signed_in(site, "operator"), "http://127.0.0.1:%d" % site.server.ports["console"]
    kick = "POST", site.user().page + "/kick"
    assert c.status(*kick, Origin=own, Sec_Fetch_Site="same-origin") == 204
    for headers in ({"X_Tidemark_Console": None}, {"Origin": "http://other.example"},
                    {"Origin": "null"}, {"Origin": own + "1"}, {"Origin": "http://127.0.0.1"},
                    {"Sec_Fetch_Site": "same-site"}, {"Host": "rebound.example"}):
        assert c.status(*kick, **headers) == 403, headers
        assert c.status("POST", "/session", {"token": site.tokens["all"]}, **headers) == 403
    assert c.status(*kick, {}, Content_Type="text/plain") == 415
    assert c.send("GET", "/", Host="rebound.example")[0] == 403
    status, _, headers = c.send("OPTIONS", "/api/accounts", Origin="http://other.example")
    assert status == 403 and "Access-Control-Allow-Origin" not in headers
    admin = Console(site.server.ports["admin"])
    assert admin.send(*kick, Origin=own)[0] == 403
    assert admin.send("GET", "/session")[0] == admin.send("GET", "/")[0] == 404


def test_a_reverse_proxy_reports_the_client(site):
    user = site.user()
    user.put("/access", {"networks": ["192.0.2.0/24"]})
    assert console(site).try_login(user.name) == 403
    c = console(site, **PROXIED)
    cookie = c.send("POST", "/api/session", {"name": user.name, "password": "pw"})[2]["Set-Cookie"]
    assert cookie.startswith("__Host-")
    assert {"Secure", "HttpOnly", "SameSite=Strict"} <= set(cookie.split("; "))
    assert [(e["service"], e["address"], e["times"]) for e in c.get("/me")["logins"]] == [
        ("console", "192.0.2.7", 1)]
    assert c.status("GET", "/me", X_Forwarded_For="192.0.2.7, 203.0.113.9") == 401
    assert c.status("GET", "/me", X_Forwarded_Proto="http") == 403
    assert c.status("GET", "/me", X_Forwarded_For="unknown") == 403


def test_plain_http_needs_a_loopback_address(tmp_path):
    (tmp_path / "c.yaml").write_text('data: /d\nconsole: {listen: "192.0.2.1:1081"}\n')
    done = subprocess.run([binary(), "--config", tmp_path / "c.yaml", "--print-config"],
                          capture_output=True, text=True)
    assert done.returncode != 0 and "c.yaml:2:" in done.stderr and "console.tls" in done.stderr


# ---- sessions ----

def test_bad_sign_ins_and_cookies_are_refused(site):
    user, c = site.user(), console(site)
    for body in [], {}, {"name": user.name}, {"token": 1}, {"token": "x", "name": "x"}:
        assert c.status("POST", "/session", body) == 400, body
    for token in "", "x" * 64, "x" * 5000, "tm.eA." + "A" * 43:
        assert c.status("POST", "/session", {"token": token}) == 401
    answers = [c.send("POST", "/api/session", {"name": name, "password": "wrong"})[:2]
               for name in (user.name, "nobody@" + DOMAIN, "", "\n<b>" * 300)]
    assert answers == [(401, {"error": "wrong name or password"})] * 4
    assert c.try_login(user.name, "x" * 20000) == 413 and c.cookie is None
    assert [(e["what"], e["service"]) for e in user.get()["failures"]] == [("password", "console")]
    name, _, value = c.login(user.name).cookie.partition("=")
    for forged in "", "AAAA", value[:-8], value[:30] + "AB"[value[30] == "A"] + value[31:]:
        assert c.status("GET", "/session", Cookie=name + "=" + forged) == 401


def test_signing_out_ends_only_that_session(site):
    user = site.user()
    c, other = console(site).login(user.name), console(site).login(user.name)
    copied = c.copy()
    c.call("DELETE", "/session")
    assert not copied.is_signed_in() and other.is_signed_in()
    third = console(site).login(user.name)
    with imapc.Client(*site.address("imap")) as imap:
        imap.login(user.name, "pw")
        assert [s["service"] for s in other.get("/me")["sessions"]] == ["imap"]
        other.call("POST", "/me/sign-out")
        wait_until(lambda: user.get()["sessions"] == [])
    assert not other.is_signed_in() and not third.is_signed_in()


@pytest.mark.parametrize("page, change, undo", [
    ("", {"password": "new"}, {"password": "pw"}), ("/access", BLOCK, {"blocked": None}),
    ("/role", {"role": "user"}, {"role": "support"})])
def test_an_ended_session_stays_ended(site, page, change, undo):
    user = with_role(site, "support")
    c = console(site).login(user.name)
    user.put(page, change)
    assert not c.is_signed_in()
    user.put(page, undo)
    assert not c.is_signed_in() and c.login(user.name).get("/session")["role"] == "support"


def test_a_session_ends_with_its_token_or_its_domain(site):
    operator = console(site).with_token(site.tokens["all"])
    operator.call("POST", "/domains", {"name": "gone.example"})
    operator.call("POST", "/accounts", {"name": "boss@gone.example", "password": "pw"})
    operator.call("PUT", "/accounts/boss@gone.example/role", {"role": "domain-admin"})
    first, second = (console(site).with_token(operator.call(
        "POST", "/tokens", {"name": name, "rights": "domain:gone.example"})["token"])
        for name in ("first", "second"))
    assert first.get("/session")["domain"] == "gone.example"
    assert first.status("GET", "/me") == 403
    operator.call("DELETE", "/tokens/first")
    assert not first.is_signed_in() and second.is_signed_in()
    boss = console(site).login("boss@gone.example")
    operator.call("POST", "/domains/gone.example/suspend", {})
    wait_until(lambda: not boss.is_signed_in())
    assert console(site).try_login("boss@gone.example") == 403
    operator.call("DELETE", "/domains/gone.example")
    wait_until(lambda: operator.status("POST", "/domains", {"name": "gone.example"}) == 201)
    operator.call("POST", "/accounts", {"name": "boss@gone.example", "password": "pw"})
    assert not second.is_signed_in() and not boss.is_signed_in()
    assert boss.login("boss@gone.example").get("/session")["role"] == "user"


def start_with_long_delays():
    """Returns a server whose login delays outlast a test, and its console's port."""
    port, = free_ports(1)
    s = Server(extra='partitions: 2\nconsole: {listen: "127.0.0.1:%d", session-time: 1s}\n' % port)
    s.write_config()
    with open(s.config) as f:
        text = f.read().replace("\nauth: {", "\nauth: {failure-delay: 10s, ")
    with open(s.config, "w") as f:
        f.write(text)
    return s.start(), port


def test_the_addresses_of_one_ipv6_network_share_the_limit_of_sign_ins():
    s, port = start_with_long_delays()
    answers = []

    def guess(number):
        c = Console(port, X_Forwarded_For="2001:db8::%x" % number, X_Forwarded_Proto="https")
        answers.append(str(c.send("POST", "/api/session", {"name": "u%d" % number,
                                                           "password": "wrong"})[1]))

    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        try:
            for number in range(20):  # free; in parallel, more would pass before these count
                guess(number)
            pool.map(guess, range(20, 50))  # the throttle alone would let 32 wait
            wait_until(lambda: any("too many concurrent requests" in a for a in answers))
        finally:
            s.stop()
            s.remove()


def test_sessions_expire_and_waiting_sign_ins_are_bounded():
    s, port = start_with_long_delays()
    try:
        s.admin.add("ann", "pw")
        c = Console(port).login("ann")
        wait_until(lambda: not c.is_signed_in())

        def guess(number):
            try:
                return Console(port, **{**PROXIED, "Host": None, "Origin": None}).try_login(
                    "ann", "wrong %d" % number)
            except OSError:  # the server has stopped
                return 503

        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            guesses = [pool.submit(guess, number) for number in range(30)]
            wait_until(lambda: any(g.done() and g.result() == 429 for g in guesses))
            assert Console(port).try_login("ann") == 200
            assert s.stop() == 0, s.log_tail()  # while the throttle delays logins
        assert 503 in [g.result() for g in guesses]
    finally:
        s.stop()
        s.remove()


def test_a_restart_revives_no_session(site):
    def restart():
        assert site.server.stop() == 0
        site.server.start()

    user = console(site).login(site.user().name)
    operator = console(site).with_token(site.tokens["all"])
    user.copy().call("DELETE", "/session")
    restart()
    assert operator.is_signed_in() and not user.is_signed_in()
    operator.copy().call("DELETE", "/session")
    restart()
    assert not operator.is_signed_in()


def test_a_restart_keeps_sessions_and_any_number_of_sign_outs(site):
    name = site.user().name
    token = site.admin.checked("POST", "/tokens", {"name": "kept", "rights": "all"})["token"]
    ended = [console(site).with_token(token) for _ in range(70)] + [console(site).login(name)]
    kept = console(site).with_token(token), console(site).login(name)
    for c in ended[35:] + ended[:35]:
        c.copy().call("DELETE", "/session")
    assert site.server.stop() == 0
    site.server.start()
    assert all(c.is_signed_in() for c in kept) and not any(c.is_signed_in() for c in ended)


@pytest.mark.slow
def test_idle_connections_do_not_lock_users_out(site):
    idle = [socket.create_connection(site.address("console")) for _ in range(900)]
    try:
        assert console(site).try_login(site.user().name) == 200
    finally:
        for s in idle:
            s.close()


# ---- roles ----

SUPPORT_CHANGES = {
    "POST /accounts/{name}/secure", "DELETE /accounts/{name}/active-filter",
    "DELETE /accounts/{name}/filters/{script}", "DELETE /accounts/{name}/shares/{id}",
    "DELETE /accounts/{name}/identity-addresses/{id}", "DELETE /accounts/{name}/retention/{folder}",
    "DELETE /accounts/{name}/identity-signatures/{id}", "DELETE /accounts/{name}/pauses/{setting}",
    "DELETE /accounts/{name}/share-pauses/{id}",
    "DELETE /accounts/{name}/sending", "DELETE /domains/{domain}/sending",
    "POST /accounts", "PUT /accounts/{name}", "PUT /accounts/{name}/access",
    "PUT /accounts/{name}/addresses", "POST /accounts/{name}/kick", "PUT /accounts/{name}/quota",
    "DELETE /accounts/{name}/quota", "DELETE /accounts/{name}/forwarding",
    "PUT /accounts/{name}/vacation", "DELETE /accounts/{name}/provider-link",
    "DELETE /accounts/{name}/app-passwords/{app}", "POST /accounts/{name}/rename",
    "POST /accounts/{name}/restore", "DELETE /former-names/{name}", "POST /aliases",
    "PUT /aliases/{name}", "DELETE /aliases/{name}"}


def test_each_role_has_the_described_routes(site):
    support, admin = signed_in(site, "support"), signed_in(site, "domain-admin")
    paths = support.get("/openapi.json")["paths"]
    for route, (scopes, _) in ROUTES.items():
        method, path = route.split()
        allowed = {"domain-admin": "domain" in scopes,
                   "support": route in SUPPORT_CHANGES or (
                       method == "GET" and "domain" in scopes and path != "/audit")}
        for role, c in ("domain-admin", admin), ("support", support):
            assert (role in paths[path][method.lower()]["x-roles"]) == allowed[role], (role, route)
            status = c.status(*method_and_path(route, "missing@" + DOMAIN), {})
            assert (status != 403) == allowed[role], (role, route)
    new = {"name": "new@" + DOMAIN, "password": "pw"}
    assert support.status("POST", "/accounts", {**new, "groups": ["staff"]}) == 403
    assert support.status("POST", "/accounts", {**new, "role": "operator"}) == 400


def test_lower_roles_cannot_change_or_grant_higher_ones(site):
    clients = (signed_in(site, "support"), signed_in(site, "domain-admin"),
               console(site).with_token(site.tokens["domain"]))
    for role in "domain-admin", "support", "operator":
        user = with_role(site, role)
        site.admin.checked("POST", user.page + "/rename", {"name": "new-" + user.name})
        for c in clients[:1] if role == "domain-admin" else clients:
            for route, (_, body) in ROUTES.items():
                if re.match("(PUT|POST|DELETE) /(accounts|former-names)/", route):
                    body = json.loads(json.dumps(body).replace("{name}", user.name))
                    assert c.status(*method_and_path(route, user.name), body) == 403, route
            assert c.status("PUT", site.user().page + "/role", {"role": role}) == 403
    assert clients[0].status("PUT", "/accounts/" + MASTER, {"password": "x"}) == 403
    user = site.user()
    clients[0].call("PUT", user.page, {"password": "from support"})
    clients[1].call("PUT", user.page + "/role", {"role": "domain-admin"})
    assert clients[0].get(user.page)["role"] == "domain-admin"
    clients[1].call("PUT", user.page, {"password": "new"})
    c = console(site).login(user.name, "new")
    assert c.get("/session")["domain"] == DOMAIN
    assert c.status("PUT", user.page, {"password": "without the old one"}) == 403


def test_a_domain_administrator_learns_nothing_about_other_domains(site):
    user = with_role(site, "domain-admin")
    c = console(site).login(user.name)
    for route in ROUTES:
        if "{name}" in route or "{domain}" in route:
            existing, missing = (c.send(method, "/api" + path, {})[:2] for method, path in (
                method_and_path(route, name) for name in (OTHER_CUSTOMER, "no@none.example")))
            assert existing == missing and existing[0] == 403, route
        elif route.startswith("GET"):
            assert "other.example" not in str(c.send("GET", "/api" + route.split()[1])[1])
    for query in "/accounts?domain=other.example", "/aliases?target=" + OTHER_CUSTOMER:
        assert c.status("GET", query) == 403
    moved = uuid.uuid4().hex + "@other.example"
    site.admin.checked("POST", user.page + "/rename", {"name": moved})
    assert not c.is_signed_in() and c.login(moved).get("/session")["role"] == "user"


def test_the_command_sets_a_role_and_the_log_names_who_acts(site):
    user, customer = site.user(), site.user()
    assert tool(site, "account", "role", user.name, "support").returncode == 0
    assert user.get()["role"] == "support"
    c = console(site, **PROXIED).login(user.name)
    c.call("PUT", customer.page, {"password": "top secret"})
    c.call("PUT", "/me/password", {"old_password": "pw", "password": "top secret"})
    for path in customer.page, "/me/password":
        site.server.wait_log('msg="admin change" by=account:%s from=192.0.2.7 method=PUT path=%s '
                             "status=204" % (user.name, path))
    assert not any("top secret" in line for line in site.server.logs)


# ---- a user's own account ----

def test_a_user_changes_the_password(site):
    user = site.user()
    c = console(site).login(user.name)
    app = c.call("POST", "/me/app-passwords", {"name": "phone", "password": "pw"})["password"]
    for old, new, status in ("wrong", "new", 403), (app, "new", 403), ("pw", "", 400):
        assert c.status("PUT", "/me/password", {"old_password": old, "password": new}) == status
    assert c.status("PUT", "/me/password", {"password": "new"}) == 400
    c.call("PUT", "/me/password", {"old_password": "pw", "password": "nëw"})
    assert not c.is_signed_in() and c.try_login(user.name) == 401
    assert c.try_login(user.name, "nëw") == 200


def test_a_password_of_another_server_cannot_be_changed(site):
    user = site.user()
    user.put("", {"password": None})
    site.users.passwords[user.name] = "pw"
    c = console(site).login(user.name)
    assert not c.get("/session")["can_change_password"]
    assert c.status("PUT", "/me/password", {"old_password": "pw", "password": "new"}) == 403


def test_an_application_password_has_few_rights(site):
    user = with_role(site, "operator")
    c = console(site).login(user.name)
    assert c.status("POST", "/me/app-passwords", {"name": "weak", "hash": "{PLAIN}x"}) == 400
    app = c.call("POST", "/me/app-passwords", {"name": "<b> phone", "password": "pw"})["password"]
    limited, page = console(site).login(user.name, app), "/me/app-passwords/" + quote("<b> phone")
    assert limited.get("/session")["role"] == "user"
    for request in (("GET", "/accounts"), ("POST", "/me/app-passwords", {"name": "more"}),
                    ("PUT", "/me/password", {"old_password": "pw", "password": "new"}),
                    ("DELETE", page)):
        assert limited.status(*request) == 403, request
    c.call("DELETE", page)
    assert c.get("/me/app-passwords") == {"app_passwords": []}
    assert not limited.is_signed_in() and limited.try_login(user.name, app) == 401


def test_the_vacation_reply_is_that_of_jmap(site):
    user = site.user()
    c = console(site).login(user.name)
    for body in {}, {"isEnabled": 1}, {"fromDate": "soon"}, {"id": "other"}, {"more": 1}:
        assert c.status("PUT", "/me/vacation", body) == 400, body
    c.call("PUT", "/me/vacation", {"isEnabled": True, "subject": "Away", "textBody": "Until May"})
    assert user.jmap.call("VacationResponse/get")["list"][0]["textBody"] == "Until May"
    user.jmap.call("VacationResponse/set", update={"singleton": {"subject": "Gone"}})
    vacation = c.call("PUT", "/me/vacation", {"textBody": "Until June"})
    assert vacation == c.get("/me/vacation") and vacation["subject"] == "Gone"
    if vacation["available"]:
        assert site.deliver(user) == 250
        wait_until(lambda: any(b"Until June" in mail.data for mail in site.relay.take()))


def test_the_routes_of_the_console_are_as_described(site):
    c = console(site).login(site.user(messages=1).name)
    doc = c.get("/openapi.json")
    own = {path: of for path, of in doc["paths"].items() if re.match("/(me|session)(/|$)", path)}
    assert {"/session", "/me", "/me/vacation", "/me/trace"} < set(own)
    for path, of in own.items():
        allowed = c.send("PATCH", "/api" + re.sub("{.*}", "x", path))[2]["Allow"].split(", ")
        assert set(allowed) - {"HEAD"} == {method.upper() for method in of}, path
        if "get" in of:
            schema = of["get"]["responses"]["200"]["content"]["application/json"]["schema"]
            assert faults(schema, c.get(path), doc) == [], path
    assert c.get("/me/settings")["servers"][0]["port"] == site.server.ports["imaps"]


# ---- where is my mail? ----

def expunge(user, folder):
    user.imap("SELECT " + folder, "STORE 1:* +FLAGS (\\Deleted)", "EXPUNGE")


def test_a_deleted_message_is_found_and_restored(site):
    user, c = site.user(), signed_in(site, "support")
    user.put("/keep-deleted", {"days": 7})
    deliver(site, user, "Invoice <script>")
    user.imap("CREATE Work", "SELECT INBOX", "MOVE 1 Work", "SELECT Work", "MOVE 1 Trash")
    deliver(site, user, "Other")

    def traced():
        mail, = c.get(user.page + "/trace?search=INVOICE")["mails"]
        return mail

    assert traced()["restore"]["folder"] == "Work"
    expunge(user, "Trash")
    mail = traced()
    assert mail["folders"] == ["Deleted mail"]
    assert [step["text"] for step in mail["steps"]] == [
        "arrived in INBOX", "moved from INBOX to Work", "moved from Work to Trash",
        "marked as deleted in Trash", "deleted from Trash; a copy was kept in Deleted mail"]
    assert mail["subject"] == "Invoice <script>" and "(IMAP), 127.0.0.1" in mail["steps"][-1]["by"]
    user.put("/quota", {"messages": 1})
    assert c.status("POST", user.page + "/restore", mail["restore"]) == 409
    user.put("/quota", {"messages": None})
    assert c.call("POST", user.page + "/restore", mail["restore"]) == {"folder": "Work"}
    assert c.status("POST", user.page + "/restore", mail["restore"]) == 404
    mail = traced()
    assert (mail["folders"], mail["restore"], mail["undelete"]) == (["Work"], None, None)
    assert mail["steps"][-1]["text"] == "restored from Deleted mail to Work"
    with imapc.Client(*site.address("imap")) as imap:
        imap.login(user.name, "pw")
        imap.select("Work")
        imap.okay("EXPUNGE")
        assert imap.mirror.exists == 1


def test_only_discarded_messages_can_be_restored(site):
    user, c = site.user(messages=2), signed_in(site, "support")
    user.imap("SELECT INBOX", "MOVE 1 Trash")
    restore, = [m["restore"] for m in c.get(user.page + "/trace")["mails"] if m["restore"]]
    inbox, = [f["id"] for f in user.get("/history")["folders"] if f["name"] == "INBOX"]
    page = user.page + "/restore"
    assert c.status("POST", page, {"uids": "2", "from": inbox, "folder": "Trash"}) == 404
    for uids in "", "0", "3:1", "1,", "1:*", "1:4294967295", "99999999999999999999", 1:
        assert c.status("POST", page, {"uids": uids}) == 400, uids
    assert c.call("POST", page, {**restore, "folder": "Missing"}) == {"folder": "INBOX"}
    for query in "limit=0", "since=-1", "search=%ff":
        assert c.status("GET", user.page + "/trace?" + query) == 400


def test_the_timeline_agrees_with_the_trace_command(site):
    user, folder = site.user(messages=3), "-it's $HOME"
    user.imap('CREATE "%s"' % folder, "CREATE Old", "SELECT INBOX", 'MOVE 1 "%s"' % folder,
              "COPY 1:2 Old", "RENAME Old Older")
    expunge(user, '"%s"' % folder)
    user.put("/keep-deleted", {"days": 7})
    user.imap("DELETE Older")
    expunge(user, "INBOX")

    def stories(mails):
        return {m["subject"]: (sorted(set(m["folders"])), [
            s["what"] for s in m["steps"] if s["what"] not in ("flagged", "folder-renamed")])
            for m in mails}

    mails = user.get("/trace")["mails"]
    assert len(mails) == 3
    assert stories(mails) == stories(json.loads(tool(site, "trace", user.name, "--json").stdout)[
        "mails"])
    assert [shlex.split(m["undelete"]) for m in mails if not m["restore"]] == [
        ["tidemark", "undelete", user.name, "--folder=" + folder, "--since", "2d"]]
    assert len(user.get("/trace?limit=1")["mails"]) == 1


@pytest.mark.slow
def test_a_message_with_thousands_of_copies_is_traced(site):
    user = site.user(messages=1)
    user.put("/keep-deleted", {"days": 7})
    user.imap("SELECT INBOX", *["COPY 1:* INBOX"] * 14, "STORE 1:* +FLAGS.SILENT (\\Deleted)",
              "CLOSE")
    trace = user.get("/trace")
    assert len(trace["mails"]) == 50 and all(mail["restore"] for mail in trace["mails"])


@pytest.mark.slow
def test_messages_from_before_the_history_are_restored_together():
    s = Server(extra="history: {days: 0}\n").start()
    try:
        s.admin.add("ann", "pw")
        s.admin.checked("PUT", "/accounts/ann/keep-deleted", {"days": 7})
        with Lmtp(s.host, s.ports["lmtp"]) as m:
            m.lhlo()
            for _ in range(3):
                m.deliver(["ann"], simple_mail())
        assert s.stop() == 0
        s.extra = ""
        s.write_config()
        s.start()
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("ann", "pw")
            for command in "SELECT INBOX", "STORE 1:* +FLAGS (\\Deleted)", "EXPUNGE":
                c.okay(command)
        mail, = s.admin.checked("GET", "/accounts/ann/trace")["mails"]
        assert mail["count"] == 3 and "subject" not in mail
        s.admin.checked("POST", "/accounts/ann/restore", mail["restore"])
        assert s.admin.checked("GET", "/accounts/ann/quota")["messages"]["used"] == 3
    finally:
        s.stop()
        s.remove()


# ---- domains and health ----

def test_the_dns_records_agree_with_the_command(site):
    printed = subprocess.run([os.path.join(ROOT, "ops/domain"), "dns", "bücher.example", "--config",
                              site.server.config], capture_output=True, text=True, check=True,
                             env=dict(os.environ, TIDEMARKD=binary())).stdout
    answer = site.admin.checked("GET", quote("/domains/bücher.example/dns"))
    assert [line.split(None, 3) for line in printed.splitlines() if line[0] != ";"] == [
        [r["name"] + ".", "IN", r["type"], r["value"]]
        for r in answer["records"] + answer["operator_records"]]


def test_the_aliases_of_an_account_are_listed(site):
    user, other = site.user(), site.user()
    for one in user, other:
        site.admin.checked("POST", "/aliases", {"name": "to-" + one.name, "targets": [one.name]})
    aliases = signed_in(site, "domain-admin").get("/aliases?limit=1&target=" + user.name)
    assert [a["name"] for a in aliases["aliases"]] == ["to-" + user.name]


def test_health_has_the_metrics_of_all_plots(site):
    c = signed_in(site, "operator")
    site.user(messages=1).imap("NOOP")
    health = c.get("/cluster/health")
    node, = health["nodes"]
    assert health["healthy"] and (node["state"], node["leads"]) == ("up", 4)
    exported = {name.partition("{")[0] for name in site.admin.metrics()}
    wanted = {p.metric + "_bucket" * (p.how == "percentile") for p in panels.PANELS}
    assert wanted & exported <= set(node["metrics"])
    assert node["metrics"]["tidemark_lmtp_deliveries_total"]["delivered"] >= 1
    assert (node["metrics"]["tidemark_command_seconds_bucket"]["imap"]["+Inf"] ==
            node["metrics"]["tidemark_command_seconds_count"]["imap"] > 0)
    logins = [n["metrics"]["tidemark_auth_attempts_total"]
              for n in (node, c.get("/cluster/health")["nodes"][0])]
    assert logins[0] == logins[1], "the requests of a session are not logins"


@pytest.mark.slow
def test_the_accounts_with_a_role_are_listed(site):
    domain = "roles.example"
    roles = {"b@" + domain: "support", "d@" + domain: "domain-admin", "e@" + domain: "operator"}
    site.admin.checked("POST", "/domains", {"name": domain})
    for name in "abcde":
        site.admin.add("%s@%s" % (name, domain), "pw")
    for name, role in roles.items():
        site.admin.checked("PUT", "/accounts/%s/role" % name, {"role": role})
    elsewhere = with_role(site, "support").name

    def listed(query):
        page = site.admin.checked("GET", "/accounts?" + query)
        return {a["name"]: a.get("role") for a in page["accounts"]}, page.get("next")

    assert listed("with_role=false&domain=" + domain)[0] == {
        "a@" + domain: None, "c@" + domain: None, **roles}
    everywhere = listed("with_role=true")[0]
    assert all(everywhere.values()) and {elsewhere, *roles} <= set(everywhere)
    first, after = listed("with_role=true&limit=2&domain=" + domain)
    rest, end = listed("with_role=true&limit=2&domain=%s&after=%s" % (domain, after))
    assert (len(first), first | rest, end) == (2, roles, None)
    assert site.admin.request("GET", "/accounts?with_role=support")[0] == 400
    own = console(site).login("d@" + domain, "pw").get("/accounts?with_role=true")
    assert [a["name"] for a in own["accounts"]] == list(roles)
    printed = tool(site, "account", "list", "--with-role", "--domain", domain)
    both = own, json.loads(printed.stdout)
    for account in both[0]["accounts"] + both[1]["accounts"]:
        account.pop("last_login", None)  # It is written in the background.
    assert both[0] == both[1]
    assert "domain-admin" in "".join(table.lines(Terminal(io.StringIO()), own))
    assert "--with-role is valid only" in tool(site, "account", "show", "x", "--with-role").stderr
