"""The rules for new passwords, which leave existing ones alone."""
import imaplib

import pytest

from lib.consolec import Console
from lib.ports import free_ports
from lib.server import Server, binary
from tidemark.configuration import Configuration
from tidemark.migrate.admin import Admin

pytestmark = pytest.mark.tidemark_only


class Strict(Server):
    rules = "min-password-length: 10"

    def write_config(self):
        super().write_config()
        with open(self.config) as f:
            text = f.read()
        assert "auth: {" in text
        with open(self.config, "w") as f:
            f.write(text.replace("auth: {", "auth: {%s, " % self.rules))


def logs_in(server, name, password):
    with imaplib.IMAP4("127.0.0.1", server.ports["imap"]) as client:
        return client.login(name, password)[0] == "OK"


def test_new_passwords_have_a_minimum_length():
    server = Strict()
    server.start()
    try:
        server.admin.add("joe", "0123456789")
        for short in "012345678", "\u00e4" * 9, "a\u0308" * 9:
            for method, path, more in (("POST", "/accounts", {"name": "ann"}),
                                       ("PUT", "/accounts/joe", {})):
                answer = server.admin.request(method, path, {"password": short, **more})
                assert answer[0] == 400 and "at least 10 characters" in str(answer)
        assert logs_in(server, "joe", "0123456789")
        Admin("127.0.0.1:%d" % server.ports["admin"]).create("imported", "short")
        assert logs_in(server, "imported", "short")
    finally:
        server.stop()
        server.remove()


def test_a_new_configuration_rejects_weak_passwords(tmp_path):
    config = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    config.begin(str(tmp_path))
    server, (port,) = Strict(), free_ports(1)
    server.rules = ", ".join("%s: %s" % (option, config.value("auth." + option))
                             for option in ("min-password-length", "reject-weak-passwords"))
    server.extra += 'console: {listen: "127.0.0.1:%d"}\n' % port
    server.write_config()
    server.start()
    try:
        name, good = "xaver.quirin@example.org", "kx7vq2mp"
        server.admin.add(name, good)
        c = Console(port).login(name, good)
        for weak in (good[:7], name.upper(), "Xaver.Quirin", name + "1", "password", "12345678",
                     "Password123", "qwertyuiop", "iloveyou", "a" * 20):
            for method, path, more in (("POST", "/accounts", {"name": name}),
                                       ("POST", "/accounts/%s/secure" % name, {}),
                                       ("PUT", "/accounts/" + name, {})):
                assert server.admin.request(method, path, {"password": weak, **more})[0] == 400
            assert c.status("PUT", "/me/password", {"old_password": good, "password": weak}) == 400
        for odd in "", "@", "ü@", "a" * 999:
            server.admin.request("POST", "/accounts", {"name": odd, "password": "üü" + good})
        c.call("PUT", "/me/password", {"old_password": good, "password": "drei grüne Äpfel"})
        Admin("127.0.0.1:%d" % server.ports["admin"]).create("imported", "password")
        assert logs_in(server, "imported", "password")
    finally:
        server.stop()
        server.remove()
