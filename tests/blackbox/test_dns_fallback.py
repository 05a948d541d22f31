"""`tidemark domain dns` needs only the configuration file."""
import types

import pytest

from lib.mtac import serve_mta
from lib.server import binary
from tidemark.admin import Admin
from tidemark.mta import dns

pytestmark = pytest.mark.tidemark_only


def test_records_without_a_token_or_a_server(monkeypatch, capsys):
    def check(token):
        admin = Admin("127.0.0.1:%d" % s.ports["admin"], token)
        monkeypatch.setattr(dns, "local_or_given", lambda *_: admin)
        given = types.SimpleNamespace(admin="", token="", config=s.config)
        assert dns.find_records(given, "example.org")["records"][0]["type"] == "MX"
        assert "are missing" in capsys.readouterr().err

    s = serve_mta().start()
    try:
        monkeypatch.setenv("TIDEMARKD", binary())
        monkeypatch.setattr(dns, "CONFIG", types.SimpleNamespace(default=s.config))
        check(s.path("unreadable"))
        assert s.stop() == 0
        check("")
    finally:
        s.remove()
