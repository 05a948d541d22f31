"""guard_console.py: the rows of test_guards.py for the sign-ins of the web console."""
from collections.abc import Iterator

from guard_admin import ROUTES, method_and_path
from guard_logins import (COMMAND, Login, LoginRow, application_password, external_password,
                          master_password, password)
from lib.authenticator import enroll
from lib.client_setup import PROFILE
from lib.consolec import Console
from lib.guard_site import BLOCK, ELSEWHERE, MASTER, OTHER_CUSTOMER, SEND_ONLY, Row, Site, User


class ConsoleLogin(LoginRow):
    sender = "A user can set no sender addresses here, as the cell for rights checks."
    quota = "A user stores no mail here. test_console.py checks the quota of a restore."
    history = "test_console_search.py checks the history of a restore."
    memory = "A request has at most 16 KiB. test_console.py checks the number of requests."

    def __init__(self, listener, credential):
        super().__init__(listener, COMMAND, credential)
        self.is_main = listener == "console.listen" and credential is password
        self.covers += ["login auth_ticket_login"]

    def try_login(self, site, user, login):
        tls = self.listener == "console.tls"
        c = Console(site.server.ports["console_tls" if tls else "console"], tls)
        return c if c.try_login(login.name, login.secret) == 200 else None

    def has_ended(self, c):
        return not c.is_signed_in()

    def count(self, c):
        return c.get("/me")["quota"]["messages"]["used"]

    def rights(self, site):
        """A user may use no route of the admin API, not even for the user's own account."""
        user = site.user()
        c = self.log_in(site, user)
        for route in set(ROUTES) - {"GET /openapi.json"}:
            assert c.status(*method_and_path(route, user.name), {}) == 403, route

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        other, port = site.user(), site.server.ports["console"]
        code = enroll(Console(port).login(other.name)).recovery_codes[0]
        yield
        assert Console(port).try_login(other.name, code=code) == 200
        c = self.log_in(site, user, login)
        assert self.count(c) == 1
        assert c.status("PUT", "/me/vacation", {"isEnabled": True}) == 503


def provider_link(site: Site, user: User) -> Login:
    user.put("/provider-link", {"sub": "id-" + user.name})
    return Login(user.name, "", user.name)


class ProviderLogin(ConsoleLogin):
    def __init__(self) -> None:
        super().__init__("console.listen", provider_link)
        self.covers = ["login auth_provider_login"]
        self.is_main = True

    def try_login(self, site: Site, user: User, login: Login) -> Console | None:
        c = Console(site.server.ports["console"])
        return c if site.provider.sign_in(c, login.name)[0] == 200 else None

    def log_in_again(self, site: Site, user: User, login: Login) -> None:
        """The new account has a password, and has not inherited the link."""
        assert self.try_login(site, user, login) is None


class ConsoleWithoutAccount(Row):
    name, covers = "console.listen-no-account", ["listener console.listen"]
    blocked = networks = reused_name = sender = quota = full_disk = memory = history = (
        "A token has the same rights here as on admin.listen. Each route has its rows.")
    login_scope = networks

    def rights(self, site):
        """Neither the loopback address nor a master user's password gives any rights."""
        c, user = Console(site.server.ports["console"]), site.user()
        assert c.try_login(*master_password(site, user)[:2]) == 403
        for route in ROUTES:
            assert c.status(*method_and_path(route, OTHER_CUSTOMER), {}) == 401, route
        assert c.login(MASTER).get("/session")["role"] == "user"


class AppleProfile(Row):
    name = "console.listen-apple-profile"
    sender = quota = history = "A profile changes no mail. It adds only an application password."
    memory = ConsoleLogin.memory

    def statuses(self, c: Console) -> list[int]:
        body = {"name": "iPhone", "password": "pw"}
        return [c.status("GET", PROFILE), c.status("POST", PROFILE, body)]

    def signed_in(self, site: Site) -> tuple[User, Console]:
        user = site.user()
        return user, Console(site.server.ports["console"]).login(user.name)

    def check_restriction(self, site: Site, restriction: object) -> None:
        user, c = self.signed_in(site)
        with site.restricted(user.name, restriction):
            assert self.statuses(c) == [401, 401]

    def blocked(self, site: Site) -> None:
        self.check_restriction(site, BLOCK)

    def networks(self, site: Site) -> None:
        self.check_restriction(site, ELSEWHERE)

    def login_scope(self, site: Site) -> None:
        self.check_restriction(site, SEND_ONLY)

    def reused_name(self, site: Site) -> None:
        user, c = self.signed_in(site)
        user.recreate()
        assert self.statuses(c) == [401, 401]

    def rights(self, site: Site) -> None:
        """Only a session from the main password gets a new application password."""
        c, login = Console(site.server.ports["console"]), application_password(site, site.user())
        assert self.statuses(c) == [401, 401]
        assert self.statuses(c.with_token(site.tokens["all"])) == [403, 403]
        assert self.statuses(c.login(login.name, login.secret)) == [200, 403]

    def full_disk(self, site: Site) -> Iterator[None]:
        """A profile never has a password that was not stored."""
        user, c = self.signed_in(site)
        yield
        stored = {(200, 200): 1, (200, 503): 0}[tuple(self.statuses(c))]
        assert len(user.get()["app_passwords"]) == stored


def rows():
    return [*(ConsoleLogin("console.listen", credential)
              for credential in (password, application_password, external_password)),
            ConsoleLogin("console.tls", password), ProviderLogin(), ConsoleWithoutAccount(),
            AppleProfile()]
