"""Behind a real reverse proxy, a refused upload gets its own answer and harms no other request."""
import os
import socket
import subprocess

import pytest

from lib.jmapc import MAIL, Jmap, serve
from lib.ports import free_ports
from lib.server import ROOT
from programs import need, until

pytestmark = pytest.mark.slow

NGINX = """\
daemon off;
master_process off;
pid %(dir)s/pid;
events {}
http {
    access_log off;
    client_body_temp_path %(dir)s/body;
    proxy_temp_path %(dir)s/proxy;
    fastcgi_temp_path %(dir)s/fastcgi;
    uwsgi_temp_path %(dir)s/uwsgi;
    scgi_temp_path %(dir)s/scgi;
    server {
        listen 127.0.0.1:%(port)d;
        location / {
            proxy_pass http://127.0.0.1:%(backend)d;
            proxy_http_version 1.1;
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-Proto https;
            client_max_body_size 100m;
        }
    }
}
"""
HAPROXY = """\
listen jmap
    mode http
    timeout connect 60s
    timeout client 60s
    timeout server 60s
    http-reuse always
    bind 127.0.0.1:%(port)d
    server one 127.0.0.1:%(backend)d
"""


def nginx(config):
    """ops/test unpacks the package into build/."""
    unpacked = os.path.join(ROOT, "build", "nginx", "usr", "sbin", "nginx")
    return [unpacked if os.path.exists(unpacked) else need("nginx"), "-e", "stderr", "-c", config]


def haproxy(config):
    return [need("haproxy"), "-db", "-f", config]


@pytest.fixture(params=((nginx, NGINX), (haproxy, HAPROXY)), ids=("nginx", "haproxy"))
def proxied(request, tmp_path):
    """A server whose JMAP port is that of the proxy."""
    command, template = request.param
    argv = command(str(tmp_path / "proxy.conf"))
    node = serve().start()
    port, = free_ports(1)
    (tmp_path / "proxy.conf").write_text(
        template % {"dir": tmp_path, "port": port, "backend": node.ports["jmap"]})
    process = subprocess.Popen(argv)
    try:
        until(lambda: socket.socket().connect_ex(("127.0.0.1", port)) == 0, what="proxy listens")
        node.ports["jmap"] = port
        yield node
    finally:
        process.terminate()
        process.wait(30)
        node.kill()
        node.remove()


def upload(node, path, size, authorization):
    """Returns the status. Like a browser, it reads the answer even if it cannot send all."""
    with socket.create_connection((node.host, node.ports["jmap"]), timeout=60) as s:
        try:
            s.sendall(("POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n%s\r\n" % (
                path, size, authorization)).encode() + bytes(size))
        except ConnectionError:
            pass
        return int(s.recv(12, socket.MSG_WAITALL)[9:])


def test_a_refused_upload_behind_a_proxy(proxied):
    proxied.admin.add("ann", "secret")
    ann = Jmap(proxied, "ann", "secret")
    path = "/jmap/upload/" + ann.session()["primaryAccounts"][MAIL]
    login = "Authorization: %s\r\n" % ann.headers["Authorization"]
    for megabytes, authorization, status in (
            *[(2, "", 401)] * 8, (30, "", 401), (70, login, 413), (2, login, 201)):
        assert upload(proxied, path, megabytes << 20, authorization) == status
        assert Jmap(proxied, "ann", "secret").session()["username"] == "ann"
