"""Programs on other machines: the admin port over TLS, with tokens that may do more or less."""
import argparse
import concurrent.futures
import contextlib
import http.client
import os
import shutil
import signal
import socket
import ssl
import subprocess
import time

import pytest

from lib.server import ROOT
from panel import Panel, Reached, token
from tidemark import tokens

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def far():
    s = Reached()
    s.start()
    yield s
    s.stop()
    s.remove()


def test_a_control_panel_manages_one_domain(far):
    panel = Panel(far, token(far, "panel", "domain:Example.org"))
    far.admin.add("ann@other.test", "pw")
    assert panel.do("Create an account", {"name": "bob@example.org", "password": "pw"})[0]
    assert panel.do("Change some or all quota", {"storage": 5120000}, name="bob@example.org")[0]
    good, said = panel.do("Get an account's quota", name="Bob@example.org")
    assert good and said["storage"]["limit"] == 5120000
    good, said = panel.do("Add an application password", {"name": "phone"}, name="bob@example.org")
    assert good and len(said["password"]) > 10
    good, said = panel.do("List the accounts by name")
    assert good and [a["name"] for a in said["accounts"]] == ["bob@example.org"]

    for name in "ann@other.test", "example.org", "ann@notexample.org":
        assert panel.call("put", "/accounts/" + name, {"password": "mine"})[0] == 403
        assert panel.call("post", "/accounts", {"name": name, "password": "mine"})[0] == 403
    assert panel.call("put", "/accounts/bob@example.org/groups", {"groups": ["staff"]})[0] == 403
    for address, status in (("*@example.org", 204), ("ann@other.test", 403),
                            ("ann@notexample.org", 403)):
        assert panel.call("put", "/accounts/bob@example.org/addresses",
                          {"addresses": [address]})[0] == status
    for path in "/cluster", "/sharing", "/metrics", "/copy":
        assert panel.call("get", path)[0] in (403, 404), path
    far.wait_log('why="this token may not do that" token=panel')
    assert panel.do("Delete an account", name="bob@example.org")[0]
    far.wait_log('msg="admin change" by=panel from=127.0.0.1 method=DELETE '
                 'path=/accounts/bob@example.org status=204')


def test_a_mail_address_leads_to_no_account_of_others(far):
    """People are found by it as well, whatever its domain; not by who may see one domain."""
    far.admin.add("support", "pw")
    page = "/accounts/support@example.org"
    assert far.admin.checked("GET", page)["name"] == "support"
    panel = Panel(far, token(far, "curious", "domain:example.org"))
    assert panel.call("get", page)[0] == 404


def test_a_domain_token_cannot_end_a_suspension(far):
    panel = Panel(far, token(far, "suspended", "domain:unpaid.test"))
    page = "/accounts/joe@unpaid.test"
    far.admin.add("joe@unpaid.test", "pw")
    assert panel.call("put", page + "/access", {"blocked": "x" * 200})[0] == 204
    assert panel.call("post", page + "/import", {})[0] == 200
    assert panel.call("put", page + "/access", {"blocked": None, "networks": []})[0] == 204
    assert panel.call("get", page)[1]["blocked"] is None

    assert panel.call("put", page + "/access", {"blocked": "Unpaid"})[0] == 204
    far.admin.checked("PUT", page + "/access", {"blocked": "Unpaid"})
    for method, path, body in (("put", "/access", {"blocked": None}),
                               ("put", "/access", {"blocked": "Mine now"}),
                               ("post", "/import", {}), ("delete", "", None)):
        assert panel.call(method, page + path, body)[0] == 403, (method, path, body)
    assert panel.call("put", page, {"password": "new"})[0] == 204
    assert panel.call("put", page + "/quota", {"messages": 5})[0] == 200
    assert panel.call("get", page)[1]["blocked"] == "Unpaid"
    far.admin.checked("PUT", page + "/access", {"blocked": None})
    assert panel.call("delete", page)[0] == 204


def test_a_domain_token_cannot_lift_networks_or_rate_limits(far):
    panel = Panel(far, token(far, "limited", "domain:abuse.test"))
    page, office = "/accounts/joe@abuse.test", ["192.0.2.0/24"]
    far.admin.add("joe@abuse.test", "pw")
    far.admin.checked("PUT", page + "/access", {"networks": office})
    far.admin.checked("PUT", page + "/limits", {"commands": 5})
    for networks, status in ([], 403), (["0.0.0.0/0"], 403), (office, 204):
        assert panel.call("put", page + "/access", {"networks": networks})[0] == status
    assert panel.call("post", page + "/import", {})[0] == 403
    assert panel.call("put", page + "/limits", {"commands": None})[0] == 403
    assert panel.call("get", page + "/limits")[1]["commands"]["limit"] == 5
    assert panel.call("get", page)[1]["networks"] == office


def test_a_domain_token_manages_its_own_networks(far):
    panel = Panel(far, token(far, "office", "domain:office.test"))
    page = "/accounts/joe@office.test/access"
    far.admin.add("joe@office.test", "pw")
    for networks in ["192.0.2.0/24"], ["198.51.100.0/24"], [], ["192.0.2.0/24"]:
        assert panel.call("put", page, {"networks": networks})[0] == 204
    far.admin.checked("PUT", page, {"networks": networks})  # the operator takes the list over
    assert panel.call("put", page, {"networks": networks})[0] == 204
    assert panel.call("put", page, {"networks": []})[0] == 403


def test_who_may_only_look(far):
    grafana = Panel(far, token(far, "grafana", "read"))
    assert "tidemark_" in grafana.call("get", "/metrics")[1]
    assert grafana.do("List the accounts by name")[0]
    assert grafana.call("post", "/accounts", {"name": "eve", "password": "pw"})[0] == 403
    for path in "/copy", "/accounts/ann/history":
        assert grafana.call("get", path)[0] == 403, path


def test_without_a_token_there_is_nothing(far):
    for said in None, "x" * 43:
        stranger = Panel(far, None)
        stranger.token = said
        for path in "/healthz", "/metrics", "/accounts", "/openapi.json", "/":
            assert stranger.call("get", path)[0] == 401


def test_silent_connections_do_not_lock_out_a_panel(far):
    """Neither a new connection, nor an established one, nor a slow one from another address."""
    headers = {"Authorization": "Bearer " + token(far, "patient", "read")}
    trust = ssl.create_default_context(cafile=far.path("ca.pem"))
    port = far.ports["far"]

    def connect(stack, source):
        plain = socket.create_connection(("127.0.0.1", port), 10, (source, 0))
        return stack.enter_context(plain)

    def start_tls(stack, plain):
        c = http.client.HTTPSConnection("localhost", port, context=trust)
        c.sock = stack.enter_context(trust.wrap_socket(plain, server_hostname="localhost"))
        return c

    def status(c):
        c.request("GET", "/healthz", headers=headers)
        response = c.getresponse()
        response.read()
        return response.status

    with contextlib.ExitStack() as stack:
        established = start_tls(stack, connect(stack, "127.0.0.1"))
        assert status(established) == 200
        slow = connect(stack, "127.0.0.2")
        silent = [connect(stack, "127.0.0.1") for _ in range(400)]
        assert status(start_tls(stack, connect(stack, "127.0.0.1"))) == 200
        assert silent[0].recv(100)[:1] in (b"", b"\x15")  # closed, possibly with a TLS alert
        assert status(established) == status(start_tls(stack, slow)) == 200


def test_a_token_that_was_removed_counts_no_more(far):
    """And several machines can have the same."""
    given = "a-token-that-another-machine-has-made"
    assert token(far, "gone", "all", "--given", given=given + "\n") == ""
    panel = Panel(far, given)
    assert panel.do("Get this node's view")[0]
    subprocess.run([os.path.join(ROOT, "ops", "token"), "remove", "--data", far.data, "gone"],
                   check=True)
    assert panel.call("get", "/cluster")[0] == 401


def test_the_folder_of_a_trial_is_no_data_directory(tmp_path):
    """A token there would count nowhere."""
    (tmp_path / "tidemarkd.yaml").write_text("")
    with pytest.raises(AssertionError, match="is %s/mail" % tmp_path):
        token(argparse.Namespace(data=str(tmp_path)), "panel", "read")
    assert not (tmp_path / "admin-tokens").exists()


def test_a_link_in_the_data_directory_leads_nowhere(tmp_path):
    """Root says `tidemark token`, and the directory is the server's user's."""
    other, data = tmp_path / "other", tmp_path / "data"
    data.mkdir()
    other.write_text("of root")
    (data / "admin-tokens.new").symlink_to(other)
    token(argparse.Namespace(data=str(data)), "panel", "read")
    assert other.read_text() == "of root"
    assert (data / "admin-tokens").read_text().startswith("panel read ")
    (data / "admin-tokens").unlink()
    (data / "admin-tokens").symlink_to(other)
    with pytest.raises(AssertionError, match="symbolic link"):
        token(argparse.Namespace(data=str(data)), "panel", "read")
    assert (data / "admin-tokens").is_symlink()


def test_tokens_that_are_added_at_once_are_all_there(tmp_path, monkeypatch):
    replace = os.replace

    def replace_slowly(old, new):  # so that each would have read the file before it has changed
        time.sleep(0.2)
        replace(old, new)
    monkeypatch.setattr(tokens.os, "replace", replace_slowly)
    names = ["panel%d" % i for i in range(4)]
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(lambda name: tokens.add(str(tmp_path), name, "read", False), names))
    assert sorted(tokens.Tokens(str(tmp_path)).names()) == names


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_it_speaks_no_old_tls(far):
    """Not older than tls.min-version, as the other ports."""
    for version in ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1, ssl.TLSVersion.TLSv1_2:
        old = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        old.check_hostname, old.verify_mode = False, ssl.CERT_NONE
        old.set_ciphers("ALL:@SECLEVEL=0")
        old.minimum_version = old.maximum_version = version
        with socket.create_connection(("127.0.0.1", far.ports["far"]), 30) as plain:
            if version == ssl.TLSVersion.TLSv1_2:
                old.wrap_socket(plain).close()
                continue
            with pytest.raises(ssl.SSLError):
                old.wrap_socket(plain)


def count(server, text):
    return sum(text in line for line in list(server.logs))


def reload(server, said='msg="reloaded"'):
    """Until it has said so once more."""
    before, end = count(server, said), time.monotonic() + 30
    server.signal(signal.SIGHUP)
    while count(server, said) == before:
        assert time.monotonic() < end, server.log_tail()
        time.sleep(0.02)


def test_a_certificate_that_does_not_fit_changes_nothing(far):
    """It is being renewed, and its key is not there yet."""
    opened = 'msg="listening" service="admin over TLS"'
    before = count(far, opened)
    assert before > 0
    with open(far.path("localhost.key"), "rb") as f:
        key = f.read()
    shutil.copy(far.path("other.example.key"), far.path("localhost.key"))
    reload(far, 'msg="cannot load TLS certificates"')
    with open(far.path("localhost.key"), "wb") as f:
        f.write(key)
    reload(far)
    assert count(far, opened) == before  # it was never closed


def test_a_new_certificate_is_shown_after_a_reload(far):
    def shown():
        return ssl.get_server_certificate(("127.0.0.1", far.ports["far"]))

    before = shown()
    trust = ssl.create_default_context(cafile=far.path("ca.pem"))
    established = http.client.HTTPSConnection("localhost", far.ports["far"], context=trust)
    for end in ".pem", ".key":
        with open(far.path("other.example" + end), "rb") as f:
            new = f.read()
        with open(far.path("localhost" + end), "wb") as f:
            f.write(new)
    with contextlib.closing(established):
        established.connect()
        reload(far)
        established.request("GET", "/healthz")
        assert established.getresponse().status == 401
    assert shown() != before


def tool(server, *words, ca=True, **variables):
    env = {**os.environ, **variables, **({"SSL_CERT_FILE": server.path("ca.pem")} if ca else {})}
    return subprocess.run([os.path.join(ROOT, "ops", words[0]), *words[1:]], env=env, input="pw\n",
                          capture_output=True, text=True)


@pytest.mark.ci
def test_the_tools_use_the_tls_port(tmp_path):
    with contextlib.ExitStack() as stack:
        s = Reached()
        stack.callback(s.remove)
        s.start()
        stack.callback(s.stop)
        file, port = tmp_path / "token", "localhost:%d" % s.ports["far"]
        file.write_text(token(s, "tools", "all") + "\n")
        at = ["--admin", "https://%s/" % port]
        for words in (["account", "add", "tls@example.org"], ["status", "--json"], ["scrub"]):
            done = tool(s, *words, *at, "--token", str(file))
            assert done.returncode == 0, done.stderr
        assert "tls@example.org" in tool(s, "account", "list", *at,
                                         TIDEMARK_TOKEN_FILE=str(file)).stdout
        assert "needs a token" in tool(s, "account", "list", *at).stderr
        assert "SSL_CERT_FILE" in tool(s, "account", "list", *at, ca=False).stderr
        assert "write https://" + port in tool(s, "account", "list", "--admin", port).stderr
