"""ops/fail2ban: what fail2ban sees of the log."""
import os
import shutil
import socket

import pytest

from lib import jmapc
from lib.server import ROOT, Server
from programs import run

UNPACKED = os.path.join(ROOT, "build", "fail2ban")  # by ops/test: installed, it would ban people


@pytest.fixture
def fail2ban_regex(tmp_path):
    """Call it with a log; the addresses that it finds, in order."""
    env, root = {}, "/"
    if shutil.which("fail2ban-regex") is None:
        if not os.path.exists(UNPACKED):
            pytest.skip("fail2ban is not there")
        root = UNPACKED
        env["PYTHONPATH"] = os.path.join(root, "usr/lib/python3/dist-packages")
    config = tmp_path / "fail2ban"
    shutil.copytree(os.path.join(root, "etc/fail2ban"), config)
    shutil.copy(os.path.join(ROOT, "ops/fail2ban/tidemark.conf"), config / "filter.d")

    def found(log, kind="tidemark"):
        out = run("/usr/bin/python3", os.path.join(root, "usr/bin/fail2ban-regex"), "-c", config,
                  "-o", "ip", log, kind, env=env)
        return out.decode().split()
    return found


def line(rest, begin="ts=2026-12-20T12:00:00.123456Z "):
    return begin + 'level=info msg="not authenticated" session=1 account=' + rest + "\n"


def test_only_who_guesses_is_found(tmp_path, fail2ban_regex):
    log = tmp_path / "log"
    log.write_text(
        line("joe mechanism=PLAIN address=192.0.2.1 outcome=failed")
        + line(r'"a\" address=192.0.2.66 outcome=failed" mechanism=PLAIN address=192.0.2.2 '
               "outcome=failed left_out=3")
        + line("joe mechanism=LOGIN address=192.0.2.66 outcome=needs-tls")
        + line("joe mechanism=LOGIN address=192.0.2.66 outcome=unavailable")
        + line("joe mechanism=LOGIN address=2001:db8::1 outcome=too-many",
               "Dec 20 12:00:00 mx tidemarkd[7]: ts=2026-12-20T12:00:00.123456Z "))
    assert fail2ban_regex(log) == ["192.0.2.1", "192.0.2.2", "2001:db8::1"]


def test_in_the_journal(tmp_path, fail2ban_regex):
    """As fail2ban's systemd backend shows its lines; the time is the journal's."""
    log = tmp_path / "log"
    log.write_text(line("joe mechanism=LOGIN address=192.0.2.1 outcome=failed",
                        "mx tidemarkd[7]: ts=2026-12-20T12:00:00.123456Z "))
    assert fail2ban_regex(log, "tidemark[logtype=journal]") == ["192.0.2.1"]


def test_every_address_is_seen(fail2ban_regex):
    """At once, and more than a person would ever send."""
    server = Server().start()
    addresses = ["127.0.1.%d" % i for i in range(1, 151)]
    try:
        clients = [socket.create_connection((server.host, server.ports["imap"]), 30, (a, 0))
                   for a in addresses]
        for c in clients:
            c.sendall(b"a LOGIN joe wrong\r\n")
        for c in clients:
            said = c.makefile("rb")
            assert said.readline().startswith(b"* OK")
            assert b"AUTHENTICATIONFAILED" in said.readline()
            c.close()
        server.stop()
        assert sorted(fail2ban_regex(server.path("log"))) == sorted(addresses)
    finally:
        server.kill()
        server.remove()


def test_who_guesses_by_jmap(fail2ban_regex):
    """Also behind a web server. A browser that first asks without a password does not guess."""
    server = jmapc.serve().start()
    try:
        def status(address, password):
            return jmapc.Jmap(server, "joe", password, X_Forwarded_For=address,
                              X_Forwarded_Proto="https").request("GET", "/.well-known/jmap")[0]

        assert status("192.0.2.7", "wrong") == 401
        assert jmapc.say(server, b"GET /.well-known/jmap HTTP/1.0\r\n\r\n").split()[1] == b"401"
        server.stop()
        assert fail2ban_regex(server.path("log")) == ["192.0.2.7"]
    finally:
        server.kill()
        server.remove()
