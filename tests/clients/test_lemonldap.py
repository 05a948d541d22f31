"""The console's sign-in through LemonLDAP::NG, in a browser. The provider is on another site, has
the users of its Demo module, and sends the address only from its UserInfo endpoint."""
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import imapc
from lib.browser import Browser
from lib.ports import free_ports
from lib.server import Server, openssl
from lib.slapd import accepts_connections
from lib.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.tidemark_only]
PORTAL = "/usr/share/lemonldap-ng/portal"
USER, ADDRESS = "dwho", "dwho@badwolf.org"
APP = """use Plack::Builder;
use Lemonldap::NG::Portal::Main;
builder {
    enable "Static", path => qr{^/static/}, root => "%s/htdocs";
    enable "Static", path => qr{^/javascript/}, root => "/usr/share";
    Lemonldap::NG::Portal::Main->run({});
};
""" % PORTAL
INI = """[all]
logger = Lemonldap::NG::Common::Logger::Std
logLevel = info
[configuration]
type = File
dirName = {0}
[portal]
staticPrefix = /static
templateDir = {1}/templates
languages = en
"""


def configuration(folder: Path, url: str, console: str) -> dict[str, object]:
    openssl("genrsa", "-out", "key.pem", "2048", cwd=folder)
    openssl("rsa", "-in", "key.pem", "-pubout", "-out", "public.pem", cwd=folder)
    storage = {"Directory": str(folder), "LockDirectory": str(folder),
               "generateModule": "Lemonldap::NG::Common::Apache::Session::Generate::SHA256"}
    client = {"ClientID": "console", "ClientSecret": "secret", "IDTokenSignAlg": "RS256",
              "RedirectUris": console, "BypassConsent": 1, "RequirePKCE": 1}
    return {
        "cfgNum": 1, "cfgDate": 1, "portal": url, "domain": "localhost", "key": "0123456789abcdef",
        "authentication": "Demo", "userDB": "Same", "whatToTrace": "uid", "locationRules": {},
        "globalStorage": "Apache::Session::File", "globalStorageOptions": storage,
        "persistentStorage": "Apache::Session::File", "persistentStorageOptions": storage,
        "localSessionStorage": "", "portalForceAuthnInterval": 0,
        "issuerDBOpenIDConnectActivation": 1, "oidcServiceMetaDataIssuer": url,
        "oidcServicePrivateKeySig": (folder / "key.pem").read_text(),
        "oidcServicePublicKeySig": (folder / "public.pem").read_text(), "oidcServiceKeyIdSig": "1",
        "oidcRPMetaDataExportedVars": {"console": {"email": "mail"}},
        "oidcRPMetaDataOptions": {"console": {"oidcRPMetaDataOptions" + key: value
                                              for key, value in client.items()}}}


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    if not os.path.isdir(PORTAL) or not shutil.which("plackup"):
        pytest.skip("LemonLDAP::NG is not installed")
    port, console = free_ports(2)
    url = "http://localhost:%d/" % port
    for name, text in {
            "lmConf-1.json": json.dumps(configuration(tmp_path, url,
                                                      "http://127.0.0.1:%d/" % console)),
            "llng.ini": INI.format(tmp_path, PORTAL), "app.psgi": APP, "secret": "secret"}.items():
        (tmp_path / name).write_text(text)
    s = Server(extra='console: {listen: "127.0.0.1:%d"}\nopenid: {issuer: "%s", name: LemonLDAP, '
               'client-id: console, client-secret-file: "%s/secret"}\n' % (console, url, tmp_path))
    s.ports["console"] = console
    with open(tmp_path / "portal.log", "w") as log:
        portal = subprocess.Popen(
            ["plackup", "-E", "deployment", "--listen", "127.0.0.1:%d" % port, "app.psgi"],
            cwd=tmp_path, env={**os.environ, "LLNG_DEFAULTCONFFILE": str(tmp_path / "llng.ini")},
            stdout=log, stderr=log)
    try:
        s.start()
        wait_until(lambda: accepts_connections("127.0.0.1", port) or portal.poll() is not None)
        assert portal.poll() is None, (tmp_path / "portal.log").read_text()
        yield s
    finally:
        portal.kill()
        portal.wait()
        s.stop()
        s.remove()


def enter_password(browser: Browser) -> None:
    browser.until("() => document.readyState === 'complete'"
                  " && document.querySelector('#lform [type=password]')")
    browser.run("""name => { const { user, password } = document.querySelector('#lform').elements;
                             user.value = password.value = name; password.focus(); }""", USER)
    browser.press("Enter")


def test_a_user_without_a_password_makes_an_application_password(server, tmp_path):
    server.admin.add(ADDRESS, None)
    with Browser(tmp_path) as browser:
        browser.open("http://127.0.0.1:%d/#/me/password" % server.ports["console"])
        browser.click("Sign in with LemonLDAP")
        enter_password(browser)
        browser.see("Linked")
        browser.click("New application password")
        browser.click("Continue")
        browser.until("() => document.readyState === 'complete' && location.search")
        browser.click("Renew session")
        enter_password(browser)
        browser.fill("Name", "phone")
        browser.click("Create")
        browser.see("Application password created")
        password, = browser.texts("dialog code")
    with imapc.Client(server.host, server.ports["imap"]) as c:
        c.login(ADDRESS, password)
    assert server.admin.checked("GET", "/accounts/" + ADDRESS)["provider_link"]["sub"] == USER
