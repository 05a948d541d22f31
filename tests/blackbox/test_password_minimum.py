"""auth.min-password-length refuses short new passwords, and leaves existing ones alone."""
import imaplib

import pytest

from server import Server
from tidemark.migrate.admin import Admin

pytestmark = pytest.mark.tidemark_only


class Strict(Server):
    def write_config(self):
        super().write_config()
        with open(self.config) as f:
            text = f.read()
        assert "auth: {" in text
        with open(self.config, "w") as f:
            f.write(text.replace("auth: {", "auth: {min-password-length: 10, "))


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
