"""Who may do what at the admin port: as root, as another user of the machine, as who has the token;
and who may read what the server keeps."""
import io
import json
import os
import subprocess

import pytest

from lib.server import ROOT, Server
from tidemark import first_accounts, messages

pytestmark = pytest.mark.tidemark_only

STRANGER = 4242


@pytest.fixture(scope="module")
def doors(tmp_path_factory):
    """A server with a runtime directory, as systemd gives it one."""
    run = tmp_path_factory.mktemp("run")
    s = Server(env={"RUNTIME_DIRECTORY": str(run)})
    s.start()
    s.socket = str(run / "admin.sock")
    s.token = os.path.join(s.data, "admin-token")
    yield s
    assert s.stop() in (None, 0)
    assert not os.path.exists(s.socket)
    s.remove()


def ask(s, path, *args, user=0):
    """The status with which curl is answered."""
    if user and os.geteuid() != 0:
        pytest.skip("only root can be somebody else")
    r = subprocess.run(["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", *args,
                        "http://127.0.0.1:%d%s" % (s.ports["admin"], path)], cwd="/",
                       stdout=subprocess.PIPE, timeout=60, user=user or None)
    return int(r.stdout)


def account(*args, password=None, code=0):
    r = subprocess.run([os.path.join(ROOT, "ops", "account"), *args], input=password, text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60)
    assert r.returncode == code, r.stderr
    return r.stdout if code == 0 else r.stderr


def test_another_user_sees_health_and_changes_nothing(doors):
    doors.admin.add("joe", "pw")
    for path in ("/healthz", "/readyz", "/metrics", "/status"):
        assert ask(doors, path, user=STRANGER) == 200
    for path in ("/accounts", "/cluster", "/cluster/owner/joe"):
        assert ask(doors, path, user=STRANGER) == 401
        assert ask(doors, path) == 200
    json_type = ("-H", "Content-Type: application/json")
    assert ask(doors, "/accounts/joe", "-X", "PUT", *json_type, "-d", '{"password":"x"}',
               user=STRANGER) == 401
    assert ask(doors, "/accounts/joe", "-X", "DELETE", user=STRANGER) == 401
    assert ask(doors, "/healthz", "--unix-socket", doors.socket, user=STRANGER) == 0
    doors.wait_log("user=%d" % STRANGER)
    assert "joe" in [a["name"] for a in doors.admin.list()]


def test_a_foreign_name_for_this_host_shows_nothing(doors):
    assert ask(doors, "/accounts", "-H", "Host: evil.example") == 403
    assert ask(doors, "/metrics", "-H", "Host: prometheus.example") == 200


def test_the_tools_come_by_port_socket_and_token(doors):
    port = "127.0.0.1:%d" % doors.ports["admin"]
    account("add", "ann", "--admin", doors.socket, password="one\n")
    account("passwd", "ann", "--admin", port, password="two\n")
    names = json.loads(account("list", "--admin", port, "--token", doors.token))["accounts"]
    assert "ann" in [a["name"] for a in names]
    assert "cannot read the file" in account("list", "--admin", port, "--token", "/nowhere", code=1)
    account("delete", "ann", "--admin", doors.socket)


def in_lib(script, said=""):
    """(stdout, stderr) of a line of shell with the functions that the scripts share."""
    r = subprocess.run(["bash", "-c", "ME=ops/x; . ops/lib.sh; " + script], cwd=ROOT,
                       input=said, text=True, capture_output=True, timeout=60)
    return r.stdout, r.stderr


def test_secrets_are_read_and_not_shown(doors, monkeypatch, capsys):
    monkeypatch.setattr("sys.stdin", io.StringIO("o ne\\ \ntwo:2"))
    assert [first_accounts.account("--account", name) for name in ("ann", "bob")] == [
        ("ann", "o ne\\ "), ("bob", "two:2")]
    assert capsys.readouterr().err == ""
    with pytest.raises(messages.Usage, match="no password"):
        first_accounts.account("--account", "ann")
    assert first_accounts.account("--account", "ann:one") == ("ann", "one")
    assert "warning" in capsys.readouterr().err
    out, err = in_lib('hide_password --user u --password "p w" --tls; '
                      'printf "%s|" "${ARGUMENTS[@]}"; printenv IMAP_PASSWORD')
    assert out == "--user|u|--tls|p w\n" and "warning" in err

    port = "127.0.0.1:%d" % doors.ports["admin"]
    r = subprocess.run([os.path.join(ROOT, "ops", "account"), "add", "old", "--password", "way",
                        "--admin", port], capture_output=True, text=True, timeout=60, check=True)
    assert json.loads(r.stdout)["done"] == "added" and "warning" in r.stderr


def test_what_the_server_keeps_is_its_own(tmp_path):
    s = Server()
    os.makedirs(s.data)
    os.chmod(s.data, 0o755)  # as mkdir makes it
    s.write_config()
    os.chmod(s.path("localhost.key"), 0o644)
    old = os.umask(0)
    try:
        s.start()
    finally:
        os.umask(old)
    try:
        assert os.stat(s.data).st_mode & 0o777 == 0o700
        s.wait_log("the data directory was accessible to other users")
        s.wait_log("private key is readable by all users")
        modes = {os.path.join(d, f): os.stat(os.path.join(d, f)).st_mode & 0o077
                 for d, _, files in os.walk(s.data) for f in files}
        assert modes and not any(modes.values()), modes
        with open("/proc/%d/limits" % s.process.pid) as f:
            assert [x.split()[4] for x in f if x.startswith("Max core file size")] == ["0"]
    finally:
        s.stop()
        s.remove()


def test_who_has_the_token_is_let_in(doors):
    with open(doors.token) as f:
        token = f.read().strip()
    assert os.stat(doors.token).st_mode & 0o777 == 0o600
    header = "Authorization: Bearer "
    assert ask(doors, "/accounts", "-H", header + token, user=STRANGER) == 200
    assert ask(doors, "/accounts", "-H", header + token[::-1], user=STRANGER) == 401
