"""The client with which operators' commands speak to a node (ops/python/tidemark/admin.py)."""
import http.server
import socket
import ssl
import threading

import pytest

from lib.ports import free_ports
from tidemark.admin import Admin, NoAnswer, Refused, path_part
from tidemark.certificates import make_missing
from tidemark.messages import Trouble

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def admin(server):
    return Admin("127.0.0.1:%d" % server.ports["admin"])


def test_accounts_by_the_admin_port(admin):
    name = "odd+name"
    admin.post("/accounts", {"name": "ada-client", "password": "x"})
    assert admin.get("/accounts/" + path_part("ada-client"))["name"] == "ada-client"
    with pytest.raises(Refused, match="no such account") as refused:
        admin.get("/accounts/" + path_part(name))
    assert refused.value.status == 404
    assert admin.is_ready() and admin.get("/cluster")["node"] == 1


def test_who_does_not_answer_is_named_in_one_line(tmp_path):
    port = free_ports(1)[0]
    with pytest.raises(NoAnswer, match="admin port 127.0.0.1:%d: Connection refused" % port):
        Admin("127.0.0.1:%d" % port).get("/cluster")
    with pytest.raises(NoAnswer, match="No such file"):
        Admin(str(tmp_path / "socket")).get("/cluster")
    with pytest.raises(Trouble, match="cannot read the token file .*: No such file"):
        Admin("127.0.0.1:%d" % port, str(tmp_path / "token")).get("/cluster")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with pytest.raises(NoAnswer, match="timed out"):
            Admin("127.0.0.1:%d" % silent.getsockname()[1], seconds=0.2).get("/cluster")


class Said(http.server.BaseHTTPRequestHandler):
    """It answers with the token that it was given."""

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"token":"%s"}' % self.headers["Authorization"].encode())

    def log_message(self, *_):
        pass


def test_a_node_elsewhere_is_asked_by_tls_with_its_token(tmp_path, monkeypatch):
    """If its certificate is good."""
    make_missing(str(tmp_path), ["localhost"])
    (tmp_path / "token").write_text("secret\n")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "server.pem", tmp_path / "server.key")
    server = http.server.HTTPServer(("127.0.0.1", 0), Said)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    at = Admin("https://localhost:%d" % server.server_port, str(tmp_path / "token"))
    try:
        with pytest.raises(NoAnswer, match="cannot verify the certificate"):
            at.get("/cluster")
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
        assert at.get("/cluster") == {"token": "Bearer secret"}
    finally:
        server.shutdown()
        server.server_close()
