"""Outlook's autodiscover and the profile for Apple devices. Python's parsers stand in for both.
test_mta.py has Thunderbird's file and the DNS records."""
import plistlib
from xml.etree import ElementTree

import pytest

from console_users import console
from lib import imapc
from lib.client_setup import (AUTODISCOVER_PATHS, OUTLOOK, PROFILE, SCHEMAS, autodiscover,
                              mail_payload, outlook_request)
from lib.guard_site import DOMAIN, Site

pytestmark = pytest.mark.tidemark_only

OPTIONS = 'about: {hostname: mail.example.org}\nbrand: {name: "<A> & B"}\n'


def test_outlook_gets_the_preferred_servers(site: Site) -> None:
    request = outlook_request("\n o'neil&amp;&lt;x&gt;%s@bücher.example ")
    prefixed = request.replace(b"EMailAddress", b"a:EMailAddress")
    with site.reloaded_with(OPTIONS):
        for path, body in zip(AUTODISCOVER_PATHS, (request, b"\xef\xbb\xbf" + prefixed, request)):
            status, answer = autodiscover(site.address("jmap"), body, path)
            found = [[each.findtext("{*}" + key)
                      for key in ("Type", "Server", "Port", "Encryption", "LoginName")]
                     for each in ElementTree.fromstring(answer).iter("{%s}Protocol" % OUTLOOK)]
            assert status == 200 and found == [
                [kind, "mail.example.org", str(port), "SSL", "o'neil&<x>%s@bücher.example"]
                for kind, port in (("IMAP", site.server.ports["imaps"]), ("SMTP", 465))]


def test_a_bad_autodiscover_request_gets_an_error(site: Site) -> None:
    def error(body: bytes) -> str | None:
        status, answer = autodiscover(site.address("jmap"), body)
        assert status == 200
        return ElementTree.fromstring(answer).findtext(".//{*}ErrorCode")

    good = outlook_request("a@b.example")
    for body in (b"", b"text", good[:-5], b"<a>" * 1300, good.replace(b"a@", b"\xff@"),
                 good.replace(b"a@", b"\0@"),
                 b'<!DOCTYPE a [<!ENTITY e "a@b">]>' + outlook_request("&e;"),
                 *map(outlook_request, ("", "a", "a b@c", "a&#1;@b", "a" * 255 + "@b"))):
        assert error(body) == "600", body
    assert error(outlook_request("a@b", SCHEMAS + "mobilesync/responseschema/2006")) == "601"
    assert error(good.ljust(4096)) is None
    assert autodiscover(site.address("jmap"), good.ljust(4097))[0] == 413


def test_a_profile_has_the_settings_and_no_password(site: Site) -> None:
    name = "o'neil&co@" + DOMAIN
    for each in name, "short":
        site.admin.add(each, "pw")
    c = console(site).login(name)
    with site.reloaded_with(OPTIONS):
        texts = [c.get(PROFILE)["profile"] for _ in range(2)]
        other = console(site).login("short").get(PROFILE)["profile"]
    first, second, foreign = (plistlib.loads(text.encode()) for text in (*texts, other))
    assert (first["PayloadType"], first["PayloadOrganization"]) == ("Configuration", "<A> & B")
    assert first["PayloadIdentifier"] == second["PayloadIdentifier"] != foreign["PayloadIdentifier"]
    mail = mail_payload(texts[0])
    assert (mail["PayloadType"], mail["EmailAddress"]) == ("com.apple.mail.managed", name)
    for way, port in ("Incoming", site.server.ports["imaps"]), ("Outgoing", 465):
        assert [mail[way + "MailServer" + key]
                for key in ("HostName", "PortNumber", "UseSSL", "Username")] == [
            "mail.example.org", port, True, name]
        assert way + "Password" not in mail
    assert "EmailAddress" not in mail_payload(other) and c.get("/me")["app_passwords"] == []


def test_a_profile_has_a_new_application_password_only_once(site: Site) -> None:
    user, main = site.user(), "the main password"
    user.put("", {"password": main})
    c, good = console(site).login(user.name, main), {"name": "iPhone", "password": main}
    for body in ({"name": "iPhone"}, {**good, "hash": "{PLAIN}x"}, {**good, "scope": "no-send"},
                 {**good, "name": "a/b"}, []):
        assert c.status("POST", PROFILE, body) == 400, body
    assert c.status("POST", PROFILE, {**good, "password": "wrong"}) == 403
    assert user.get()["app_passwords"] == []

    status, answer, headers = c.send("POST", "/api" + PROFILE, good)
    assert (status, list(answer), headers["Cache-Control"]) == (200, ["profile"], "no-store")
    mail = mail_payload(answer["profile"])
    secret = mail["IncomingPassword"]
    assert secret == mail["OutgoingPassword"] and main not in answer["profile"]
    with imapc.Client(*site.address("imap")) as imap:
        imap.login(mail["IncomingMailServerUsername"], secret)
    assert c.status("POST", PROFILE, good) == 409
    audit = c.get("/me/audit")["entries"]
    assert 'application password "iPhone"' in audit[0]["text"]
    kept = str([c.get(PROFILE), c.get("/me"), audit, list(site.server.logs)])
    assert secret not in kept and main not in kept
