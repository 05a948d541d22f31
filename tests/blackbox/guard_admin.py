"""guard_admin.py: the rows of test_guards.py for each admin route with each token scope."""
import http.client
import json
import os
import re
import uuid

from lib import imapc
from lib.guard_site import BLOCK, DOMAIN, ELSEWHERE, MASTER, OTHER_CUSTOMER, SCOPES, SEND_ONLY, Row
from lib.server import ROOT
from panel import Panel

ROLES = {"read": "FOR_(READ_ONLY|STAFF|ALL)", "domain": "FOR_(DOMAIN|STAFF|ALL)", "all": ""}
DEPARTURE = "POST /accounts/{name}/departure"
ERASE = "POST /accounts/{name}/erase"
RESTORE = "POST /accounts/{name}/restore"
RENAME = "POST /accounts/{name}/rename"
SECOND_FACTOR = {"secret": "A" * 27 + "=", "recovery_hashes": ""}
SECURE = "POST /accounts/{name}/secure"
SETTINGS = "PUT /accounts/{name}/settings"
GUEST = "share-guest@" + DOMAIN
CONFIRMATIONS = ("DELETE /accounts/{name}/pauses/{setting}",
                 "DELETE /accounts/{name}/share-pauses/{id}")

# Valid bodies for the routes that need one. None of them changes the cluster.
FORWARD = "PUT /accounts/{name}/forwarding"
BODIES = {
    "PUT /domains/{domain}": {"catch_all": []},
    "POST /accounts": {"name": "{name}", "password": "pw"},
    "PUT /accounts/{name}": {"password": "pw"},
    "PUT /accounts/{name}/access": {"blocked": None, "networks": ["127.0.0.0/8"]},
    "PUT /accounts/{name}/addresses": {"addresses": ["info@" + DOMAIN]},
    ERASE: {"earlier": True},
    FORWARD: {"to": ["joe@elsewhere.example"]},
    "PUT /accounts/{name}/vacation": {"isEnabled": True},
    "PUT /accounts/{name}/groups": {"groups": ["staff"]},
    "PUT /accounts/{name}/keep-deleted": {"days": 3},
    "PUT /accounts/{name}/limits": {"commands": 777},
    "PUT /accounts/{name}/sending": {"hour": 777},
    "PUT /domains/{domain}/sending": {"hour": None},
    "PUT /accounts/{name}/names": {"names": "."},
    "PUT /accounts/{name}/queue": {"queue": True, "delete_recoverable": True},
    "PUT /accounts/{name}/quota": {"messages": 1},
    "POST /accounts/{name}/app-passwords": {"name": "phone"},
    RENAME: {"name": "new-{name}"},
    "PUT /accounts/{name}/provider-link": {"sub": "1"},
    "PUT /accounts/{name}/role": {"role": "domain-admin"},
    "PUT /accounts/{name}/second-factor": SECOND_FACTOR,
    RESTORE: {"uids": "1"},
    SECURE: {"password": "pw"},
    SETTINGS: {"content": {"row": {"origin": "1-2-3"}}},
    "PUT /chunks/{name}/{id}": {"size": 1, "content": "eA=="},
    "POST /aliases": {"name": "{name}", "targets": ["joe@elsewhere.example"]},
    "PUT /aliases/{name}": {"targets": ["joe@elsewhere.example"]},
    "POST /cluster/accept": {"etcd": 0},
    "POST /standby": {"config_content": 0},
}


def read_routes():
    """Returns the scopes that may call each route, and a body, from the server's table. The cells
    check that the server enforces them, and admin_replay.txt that released ones do not change."""
    with open(os.path.join(ROOT, "server/admin/routes/api.c")) as f:
        rows = re.findall(r'^\t\{ "([A-Z]+)", "(.+?)",(.*?) \},$', f.read(), re.M | re.S)
    routes = {}
    for method, path, columns in rows:
        route = "%s %s" % (method, path.replace("...", ""))
        scopes = [scope for scope, roles in ROLES.items() if re.search(roles, columns)]
        routes[route] = scopes, BODIES.get(route, {} if ".body =" in columns else None)
    return routes


ROUTES = read_routes()
# A domain token gets 403 for these routes while the operator restricts the account.
REFUSED_IF_BLOCKED = {FORWARD, "DELETE /accounts/{name}", "PUT /accounts/{name}/access",
                      "PUT /accounts/{name}/keep-deleted", "POST /accounts/{name}/import", RENAME,
                      *CONFIRMATIONS}
REFUSED_WITH_NETWORKS = {"PUT /accounts/{name}/access", "POST /accounts/{name}/import"}
OPEN_PAGES = {"/healthz", "/readyz", "/serving", "/metrics", "/status"}  # except on admin.tls
REMEDIES = {"PUT /accounts/{name}/access": BLOCK, "PUT /accounts/{name}/keep-deleted": {"days": 0}}
LISTS = "GET /accounts", "GET /busy", "GET /usage/accounts", "GET /usage/accounts.csv"
VOLATILE = {"id", "created", "uidvalidity", "now", "password_set", "password_set_by",
            "password_last_used", "secured"}


def method_and_path(route, name):
    """Fills in the route's placeholders for the account or alias `name`."""
    for shares in "shares/", "share-pauses/":
        route = route.replace(shares + "{id}", shares + GUEST)
    return route.format(name=name, app="old", script="mine", id=1, token="none", host="none",
                        folder="INBOX", setting="filters",
                        domain=name.rpartition("@")[2]).split(" ", 1)


def request(site, route, scope, name, body=None):
    """Returns the status and the text of the response."""
    body = ROUTES[route][1] if body is None else body
    headers = {"Authorization": "Bearer " + site.tokens[scope], "Content-Type": "application/json"}
    c = site.keep(http.client.HTTPConnection(*site.address("admin"), timeout=60))
    c.request(*method_and_path(route, name),
              None if body is None else json.dumps(body).replace("{name}", name), headers)
    response = c.getresponse()
    return response.status, response.read().decode()


def settings_of(site, user):
    """Returns all that the admin port reports about the account, except for ids and times."""
    def stable(pairs):
        return {k: v for k, v in pairs if k not in VOLATILE}

    return {route: json.loads(request(site, route, "all", user.name)[1], object_pairs_hook=stable)
            for route in ROUTES if route.startswith("GET /accounts/")
            and not route.endswith("/audit")}  # test_account_security.py checks it


class Route(Row):
    measures_memory = False

    def __init__(self, route, scope):
        self.route, self.scope = route, scope
        self.name, self.covers = "admin-%s-%s" % (route.replace(" ", "-"), scope), [
            "route %s %s" % (route, scope), "listener admin.listen"]
        self.needs_sieve = route == FORWARD
        scopes, self.body = ROUTES[route]
        self.is_allowed, self.changes = scope in scopes, not route.startswith("GET")
        self.names_account = route.split()[1].startswith("/accounts/") or route == "POST /accounts"
        self.names_alias = "/aliases/" in route or "/former-" in route or route == "POST /aliases"
        for guards, reason in self.exemptions():
            vars(self).update(dict.fromkeys(guards.split(), reason))
        if not callable(self.networks):  # Both restrict only logins.
            vars(self)["login_scope"] = self.networks

    def exemptions(self):
        """Yields the guards that do not apply, with the reason; a later reason overrides."""
        if not self.route.endswith("/addresses"):
            yield "sender", "The route does not affect sender addresses."
        if not self.route.endswith("/quota"):
            yield "quota", "The route stores no mail and changes no quota."
        if self.body is None:
            yield "memory", "The route takes no body."
        if not self.changes:
            yield "sender quota history", "The route changes nothing."
        if not self.names_account:
            yield "blocked networks reused_name", "The route is not about one account."
        if not self.names_account and self.changes:
            yield "full_disk", "The route changes the cluster or makes a backup, but no account."
        if "/domains" in self.route and self.changes:
            yield "full_disk", "The route stores no mail; op_table.c lets a domain be suspended."
        if self.names_alias:
            yield "sender reused_name", "test_aliases.py and test_account_rename.py check it."
            yield "full_disk", "The route stores no mail; op_table.c lets names be removed."
        if self.route == ERASE:
            yield ("blocked networks reused_name", "The route changes no existing account. "
                   "test_erasure.py checks that it spares a new account with the same name.")
        if self.route == RESTORE:
            yield "quota", "test_console.py restores into an account that is over quota."
            yield "reused_name", "The route stores only mail, which is deleted with the account."
            yield "full_disk", "The route sends a MOVE, which op_table.c allows on a full disk."
        if self.route == DEPARTURE:
            yield ("blocked networks reused_name full_disk history",
                   "The route needs an LDAP directory, so test_ldap_binding.py checks it.")
        if self.route == SETTINGS:
            yield "sender", "Only the operator can call it, who may assign any address."
        if "/chunks/" in self.route:
            yield "quota", "The route only replaces the bytes of a message that exists."
            yield "full_disk", "The route needs a message; op_table.c refuses it on a full disk."
        if "eras" in self.route:
            yield "full_disk", "tests/crash/test_disk_full.py erases on a full disk."
        if not self.is_allowed:
            yield ("blocked networks reused_name sender quota full_disk memory history",
                   "Tokens with this scope cannot call the route, as the cell for rights checks.")

    def is_slow(self, guard):
        if guard == "full_disk":
            return self.route not in REMEDIES
        return guard != "rights" and not (self.scope == "domain" and self.changes and
                                          guard in ("blocked", "networks", "sender"))

    def call(self, site, name, body=None):
        return request(site, self.route, self.scope, name, body)[0]

    def new_user(self, site, messages=0):
        user = site.user(messages)
        if self.route == "DELETE /accounts/{name}/second-factor":
            user.put("/second-factor", SECOND_FACTOR)
        if self.route == "DELETE /accounts/{name}/provider-link":
            user.put("/provider-link", {"sub": "1"})
        if "{app}" in self.route:
            site.admin.checked("POST", user.page + "/app-passwords", {"name": "old"})
        if "filter" in self.route:
            user.activate("keep;")
        if "/identity-" in self.route:
            user.imap(r'SETMETADATA "" (/private/vendor/tidemark/jmap/identity/1 '
                      r'"{\"email\":\"\"}")')
        if "/share" in self.route:
            site.admin.request("POST", "/accounts", {"name": GUEST, "password": None})
            user.imap("SETACL INBOX %s lr" % GUEST)
        if "/share-pauses/" in self.route:
            site.admin.checked("POST", user.page + "/secure", {"password": "pw"})
        if self.route == RESTORE:
            user.put("/keep-deleted", {"days": 1})
            assert site.deliver(user) == 250
            user.imap("SELECT INBOX", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")
        return user

    def rights(self, site):
        if (path := self.route.split()[1]) in OPEN_PAGES:
            panel = Panel(site.server, None)
            panel.token = site.tokens[self.scope]
            assert panel.call("get", path)[0] == (200 if self.is_allowed else 403)
            return
        missing = "%s@%s" % (uuid.uuid4().hex, DOMAIN)
        assert (self.call(site, missing) == 403) != self.is_allowed
        if self.scope != "domain" or not self.is_allowed:
            return
        if self.route in LISTS:
            with imapc.Client(*site.address("imap")) as c:
                c.login(OTHER_CUSTOMER, "pw")
                assert OTHER_CUSTOMER in request(site, self.route, "all", "")[1]
                assert OTHER_CUSTOMER not in request(site, self.route, "domain", "")[1]
        elif "{domain}" in self.route:
            for name in OTHER_CUSTOMER, "not" + DOMAIN, DOMAIN + ".example":
                assert self.call(site, name) == 403, name
        elif self.names_account or self.names_alias:
            for name in OTHER_CUSTOMER, "ann@not" + DOMAIN, DOMAIN, "ann@%s.example" % DOMAIN:
                assert self.call(site, name) == 403, name
            if self.changes:  # the token's domain contains a master user
                assert request(site, self.route, "hoster", MASTER,
                               {"addresses": []} if "addresses" in self.route else None)[0] == 403

    def check_restriction(self, site, restriction, refused):
        """The route works for a restricted account. Only the operator lifts the restriction."""
        user = self.new_user(site)
        user.put("/access", restriction)
        status = self.call(site, user.name)
        if self.scope == "domain" and self.route in refused:
            assert status == 403
        elif self.route == SETTINGS:  # It changes only an account that is being restored.
            assert status == 409
        else:
            assert status == 409 if self.route == "POST /accounts" else status < 300, status
        if status < 300 and self.route in ("DELETE /accounts/{name}",
                                           "PUT /accounts/{name}/access"):
            return
        if self.route == "PUT /accounts/{name}/second-factor" and restriction == SEND_ONLY:
            # With a second factor, IMAP refuses the main password before it checks the scope.
            assert request(site, self.route.replace("PUT", "DELETE"), "all", user.name)[0] < 300
        with imapc.Client(*site.address("imap")) as c:
            assert c.cmd("LOGIN %s pw" % user.name).code == "CONTACTADMIN"

    def blocked(self, site):
        self.check_restriction(site, BLOCK, REFUSED_IF_BLOCKED)

    def networks(self, site):
        self.check_restriction(site, ELSEWHERE, REFUSED_WITH_NETWORKS)

    def login_scope(self, site):
        self.check_restriction(site, SEND_ONLY, {"POST /accounts/{name}/import"})

    def reused_name(self, site):
        """Nothing that the route has stored or would show reaches the next account."""
        user = site.user()
        new = settings_of(site, user)
        assert site.deliver(user) == 250
        user.imap("CREATE Private")
        if self.route == SETTINGS:
            assert self.call(site, user.name) == 409
        for route in [self.route] if self.changes else ROUTES:
            if (route.startswith(("PUT /accounts/", "POST /accounts/")) and
                    route not in (DEPARTURE, ERASE, RESTORE, SETTINGS)):
                assert request(site, route, self.scope if self.changes else "all",
                               user.name)[0] < 300
        deleter, creator = (self.scope if self.route == route else "all"
                            for route in ("DELETE /accounts/{name}", "POST /accounts"))
        assert request(site, "DELETE /accounts/{name}", deleter, user.name)[0] == 204
        if self.route != "POST /accounts":
            assert self.call(site, user.name) == 404
        assert request(site, "POST /accounts", creator, user.name)[0] == 201
        assert settings_of(site, user) == new

    def sender(self, site):
        user = site.user()
        for address in OTHER_CUSTOMER, "*@other.example", "*@not" + DOMAIN:
            status = self.call(site, user.name, {"addresses": ["info@" + DOMAIN, address]})
            assert status == (403 if self.scope == "domain" else 204)

    def quota(self, site):
        """A changed quota applies immediately, and deletes nothing."""
        user = site.user(messages=2)
        user.put("/quota", {"messages": 2 if self.body is None else None})
        assert self.call(site, user.name) == 200 and user.used() == 2
        assert site.deliver(user) == (250 if self.body is None else 552)

    def full_disk(self, site):
        """Reads and the remedies for a full disk work. Other changes are refused for now."""
        user = self.new_user(site)
        if self.route == "PUT /accounts/{name}/keep-deleted":
            user.put("/keep-deleted", {"days": 14})
        if self.route.startswith("GET /domains/{domain}"):
            assert site.admin.request("POST", "/domains", {"name": DOMAIN})[0] in (201, 409)
        yield
        status = self.call(site, "new-" * (self.route == "POST /accounts") + user.name)
        writes = self.changes and self.route not in ("DELETE /accounts/{name}", SECURE,
                                                     "DELETE /accounts/{name}/sending",
                                                     "DELETE /accounts/{name}/provider-link",
                                                     "POST /accounts/{name}/import")
        if self.route != "GET /serving":  # its answer depends on the other nodes
            assert status == 503 if writes or self.route == "GET /readyz" else status < 300, status
        if self.route in REMEDIES:
            assert self.call(site, user.name, REMEDIES[self.route]) == 204
            assert "Deleted mail" not in [folder["name"] for folder in user.get()["folders"]]

    def memory(self, site):
        assert self.call(site, "large@" + DOMAIN, {"padding": "x" * 200_000}) == 413

    def history(self, site):
        """The log names the token that made a change."""
        user = self.new_user(site)
        status = self.call(site, user.name)
        method, path = method_and_path(self.route, user.name)
        site.server.wait_log('msg="admin change" by=%s from=127.0.0.1 method=%s path=%s status=%d'
                             % (self.scope, method, path, status))


class ExtraListener(Row):
    blocked = networks = reused_name = sender = quota = full_disk = memory = history = (
        "The listener serves the same routes as admin.listen, or fewer. Each route has its rows.")
    login_scope = networks

    def __init__(self, listener):
        self.name, self.covers = listener, ["listener " + listener]


class TlsListener(ExtraListener):
    def rights(self, site):
        """Unlike admin.listen, this listener does not trust local users."""
        for route in ROUTES:
            method, path = method_and_path(route, OTHER_CUSTOMER)
            assert Panel(site.server, None).call(method, path)[0] == 401, route

    def is_slow(self, guard):
        return True


class MetricsListener(ExtraListener):
    def rights(self, site):
        served = set()
        for route in ROUTES:
            c = site.keep(http.client.HTTPConnection(*site.address("metrics"), timeout=60))
            c.request(*method_and_path(route, OTHER_CUSTOMER),
                      headers={"Authorization": "Bearer " + site.tokens["all"]})
            if c.getresponse().status < 400:
                served.add(route.split()[1])
        assert served == OPEN_PAGES


class StandbyListener(ExtraListener):
    blocked = networks = reused_name = rights = sender = quota = full_disk = memory = history = (
        "It copies whole partitions, and changes no account. test_standby.py checks its key.")
    login_scope = networks


def rows():
    return [*(Route(route, scope) for route in ROUTES for scope in SCOPES),
            TlsListener("admin.tls"), MetricsListener("admin.metrics"),
            StandbyListener("standby.listen")]
