"""The console offers no page and no control that the server refuses, and counts what it destroys.

The browser opens every page and uses every control, but its changes are only recorded. Each is then
sent for a new account in the same state, so that none depends on an earlier one."""
import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from lib.authenticator import enroll
from lib.browser import Browser
from lib.consolec import Console
from lib.guard_site import BLOCK, DOMAIN, HAS_SIEVE, MASTER, NO_SEND, NUMBERS, Site, User
from lib.ports import free_ports
from lib.slapd import LdapSite, Slapd
from lib.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")]

# Presses each button of the page, and submits each form with all its boxes ticked. Returns the
# changes that the page tried to send.
USE_CONTROLS = """async () => {
  const send = fetch, changes = [];
  let reading = 0, label;
  window.fetch = (url, options) => {
    if (options.method === 'GET') return reading++, send(url, options).finally(() => reading--);
    changes.push([label, options.method, url.slice(3), options.body ?? 'null']);
    return Promise.resolve(new Response('', { status: 418 }));
  };
  const rest = async () => {
    for (let i = 0; i < 10 || reading > 0; i++) await new Promise(done => setTimeout(done, 5));
  };
  const name = 'NEW', own = { old_password: 'pw', repeated: 'new password' };
  const texts = { ...own, name, to: 'a@b.example', targets: 'a@b.example', textBody: 'Away' };
  const submit = async form => {
    for (const input of form.querySelectorAll('input, textarea')) {
      const caption = input.labels[0];
      if (input.type === 'checkbox') input.checked = true;
      else if (caption?.querySelector('.name')) input.value = caption.children[0].innerText;
      else if (input.name === 'password')
        input.value = caption.innerText === 'Your password' ? 'pw' : own.repeated;
      else input.value ||= texts[input.name] ?? '';
    }
    form.requestSubmit();
    await rest();
  };
  for (const button of document.querySelectorAll('main button')) {
    label = button.ariaLabel ?? button.innerText;
    if (label.startsWith('Copy')) continue;
    if (button.form) await submit(button.form);
    else await rest(button.click());
    const form = document.querySelector('dialog form');
    if (form) await submit(form);
    for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  }
  window.fetch = send;
  return changes;
}"""
LINKS = "() => [...document.querySelectorAll('nav a[href^=\"#\"]')].map(a => a.hash)"
# Returns a signed-in client, and the name of a new account for it to work on.
Scene = Callable[[], tuple[Console, str]]


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    site = Site()
    yield site
    site.close()


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with Browser(tmp_path_factory.mktemp("browser")) as browser:
        yield browser


def open_with_session(browser: Browser, console: Console) -> None:
    url = "http://127.0.0.1:%d/" % console.port
    name, _, value = console.cookie.partition("=")
    browser.call("Network.clearBrowserCookies")
    browser.call("Network.setCookie", name=name, value=value, url=url)
    browser.open(url)
    browser.until("() => document.querySelector('nav.menu')")
    browser.settle()


def refusals(browser: Browser, scene: Scene, *pages: str) -> list[Any]:
    """Begins at the pages, in which NAME stands for the account, and follows their tabs."""
    console, name = scene()
    open_with_session(browser, console)
    seen, left = set(), {page.replace("NAME", quote(name, safe="")) for page in pages}
    refused, changes = [], {}
    while left:
        seen.add(page := left.pop())
        browser.go(page)
        browser.settle()
        refused += [(page, text) for text in browser.texts(".failure")]
        family = "#/me/" if page.startswith("#/me/") else page + "/"
        left |= {link for link in browser.run(LINKS) if link.startswith(family)} - seen
        for label, *change in browser.run(USE_CONTROLS):
            changes[tuple(change)] = label
    assert browser.errors == [] and (changes or console.get("/session")["role"] != "operator")
    for (method, path, body), label in changes.items():
        console, other = scene()
        for old, new in zip(name.split("@"), other.split("@")):
            path, body = (text.replace(old, new) for text in (path, body))
        body = body.replace("NEW", "new%d" % next(NUMBERS))
        status, answer, _ = console.send(method, "/api" + path, json.loads(body))
        if status >= 400:
            refused.append((label, status, answer))
    return refused


def secured_user(site: Site) -> User:
    """Returns an account with every setting that securing pauses or lists."""
    user = site.user()
    user.put("/forwarding", {"to": ["far@outside.example"]})
    user.put("/vacation", {"isEnabled": True, "textBody": "Away"})
    user.activate('redirect "far@outside.example";')
    user.imap("SETACL INBOX %s lr" % MASTER)
    site.admin.checked("POST", user.page + "/secure", {"password": "pw"})
    site.admin.checked("POST", user.page + "/app-passwords", {"name": "phone"})
    site.admin.checked("POST", "/aliases", {"name": "to-" + user.name, "targets": [user.name]})
    return user


def console_of(site: Site) -> Console:
    return Console(site.server.ports["console"])


def sign_in_as_owner(site: Site, user: User, login: str) -> Console:
    console = console_of(site)
    if login == "no-send":
        user.put("/access", NO_SEND)
    elif login in ("support", "domain-admin", "operator"):
        user.put("/role", {"role": login})
    elif login == "provider":
        user.put("", {"password": None})
        wait_until(lambda: site.provider.sign_in(  # It must be later than the securing.
            console, user.name, auth_time=int(time.time()))[0] == 200, step=0.5)
        return console
    elif login.startswith("app-"):
        return console.login(user.name, site.admin.checked("POST", user.page + "/app-passwords", {
            "name": "browser", "scope": login[4:]})["password"])
    return console.login(user.name)


@pytest.mark.parametrize("login", ["password", "no-send", "app-all", "app-no-send", "provider",
                                   "support", "domain-admin", "operator"])
def test_the_own_account(site: Site, browser: Browser, login: str) -> None:
    def scene() -> tuple[Console, str]:
        user = secured_user(site)
        return sign_in_as_owner(site, user, login), user.name

    is_staff = login in ("support", "domain-admin", "operator")
    assert refusals(browser, scene, "#/accounts/NAME" if is_staff else "#/me/storage") == []


def with_second_factor(site: Site, user: User) -> None:
    enroll(console_of(site).login(user.name))


STATES: dict[str, Callable[[Site, User], object]] = {
    "factor": with_second_factor,
    "blocked": lambda _, user: user.put("/access", {**BLOCK, **NO_SEND}),
    "external": lambda _, user: user.put("", {"password": None}),
    "queue": lambda _, user: user.put("/queue", {"queue": True}),
    "staff": lambda _, user: user.put("/role", {"role": "support"}),
    "suspended": lambda site, _: site.admin.checked("POST", "/domains/%s/suspend" % DOMAIN, {}),
}


def sign_in_as_staff(site: Site, role: str) -> Console:
    if role != "support":
        return console_of(site).with_token(site.tokens[role])
    name = "help%d@hoster.example" % next(NUMBERS)
    site.admin.add(name, "pw")
    site.admin.checked("PUT", "/accounts/%s/role" % name, {"role": role})
    return console_of(site).login(name)


@pytest.mark.parametrize("state", STATES)
@pytest.mark.parametrize("role", ["all", "support", "domain", "read"])
def test_the_account_of_another_user(site: Site, browser: Browser, role: str, state: str) -> None:
    def scene() -> tuple[Console, str]:
        site.admin.request("POST", "/domains/%s/resume" % DOMAIN)
        user = secured_user(site)
        STATES[state](site, user)
        return console, user.name

    site.admin.request("POST", "/domains", {"name": DOMAIN})
    console = sign_in_as_staff(site, role)
    try:
        assert refusals(browser, scene, "#/accounts/NAME") == []
    finally:
        site.admin.request("POST", "/domains/%s/resume" % DOMAIN)


@pytest.mark.parametrize("state", ["active", "suspended", "alias", "not added"])
@pytest.mark.parametrize("role", ["all", "support", "domain", "read"])
def test_a_domain(site: Site, browser: Browser, role: str, state: str) -> None:
    def scene() -> tuple[Console, str]:
        name = "d%d.example" % next(NUMBERS)
        if state != "not added":
            site.admin.checked("POST", "/domains", {
                "name": name, **({"alias_of": DOMAIN} if state == "alias" else {})})
        if state == "suspended":
            site.admin.checked("POST", "/domains/%s/suspend" % name, {})
        if role != "domain":
            return sign_in_as_staff(site, role), name
        token = site.admin.checked("POST", "/tokens", {"name": name, "rights": "domain:" + name})
        return console_of(site).with_token(token["token"]), name

    site.admin.request("POST", "/domains", {"name": DOMAIN})
    assert refusals(browser, scene, "#/domains/NAME") == []


@pytest.mark.parametrize("is_owner", [True, False])
def test_an_account_of_an_ldap_entry(browser: Browser, is_owner: bool) -> None:
    def scene() -> tuple[Console, str]:
        slapd.add_user(uid := "ldap%d" % next(NUMBERS))
        owner = Console(port).login(name := uid + "@" + DOMAIN)
        assert site.accounts()[name]["entry"]
        return owner if is_owner else Console(port).with_token(token), name

    slapd, (port,) = Slapd(), free_ports(1)
    try:
        with LdapSite([slapd.url], env={"TIDEMARKD_CONSOLE_LISTEN": "127.0.0.1:%d" % port}) as site:
            token = Path(site.server.data, "admin-token").read_text().strip()
            assert refusals(browser, scene, "#/me/storage" if is_owner else "#/accounts/NAME") == []
    finally:
        slapd.remove()


def test_a_question_states_how_much_mail_it_destroys(site: Site, browser: Browser) -> None:
    user = site.user(messages=2)
    user.put("/keep-deleted", {"days": 9})
    user.imap("SELECT INBOX", "STORE 1:2 +FLAGS (\\Deleted)", "EXPUNGE")
    site.admin.checked("POST", "/domains", {"name": "empty.example"})
    open_with_session(browser, sign_in_as_staff(site, "all"))
    browser.go("#/accounts/" + user.name)
    browser.click("Change keeping deleted messages")
    browser.fill("Days", "0")
    browser.click("Save")
    browser.see("has 2 recoverable messages")
    browser.go("#/domains/empty.example")
    browser.click("Delete domain")
    browser.see("0 messages (0")
