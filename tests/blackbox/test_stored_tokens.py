"""Admin tokens that are stored in the cluster, and the token file beside them."""
import hashlib
import os
import subprocess

import pytest

from lib.server import ROOT, Admin
from lib.waiting import wait_until
from panel import Panel, Reached, token

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def server():
    s = Reached()
    s.start()
    yield s
    assert s.stop() == 0
    s.remove()


def command(server, *words):
    return subprocess.run([os.path.join(ROOT, "ops", "token"), *words, "--admin",
                           "127.0.0.1:%d" % server.ports["admin"]], capture_output=True, text=True)


def create(server, name, rights):
    return server.admin.checked("POST", "/tokens", {"name": name, "rights": rights})["token"]


def status(server, secret, method="get", path="/accounts", body=None):
    panel = Panel(server, None)
    panel.token = secret
    return panel.call(method, path, body)[0]


def test_a_token_is_valid_until_it_is_revoked(server, tmp_path):
    secret = command(server, "add", "ann@shop", "all").stdout.strip()
    assert "already exists" in command(server, "add", "ann@shop", "read").stderr
    server.kill()
    server.start()
    assert status(server, secret, "post", "/tokens", {"name": "second", "rights": "read"}) == 201
    server.wait_log('msg="admin change" by=ann@shop')
    assert command(server, "list").stdout.split()[:2] == ["ann@shop", "all"]
    assert secret not in str(server.admin.checked("GET", "/tokens")) + "".join(server.logs)

    assert command(server, "remove", "ann@shop").returncode == 0
    assert "no such token" in command(server, "remove", "ann@shop").stderr
    assert status(server, secret) == 401
    create(server, "ann@shop", "all")
    assert status(server, secret) == 401
    (tmp_path / "token").write_text(secret)
    as_root = Admin(server.host, server.ports["admin"], str(tmp_path / "token"))
    assert as_root.request("GET", "/accounts")[0] == 401


def test_a_token_has_only_its_rights(server):
    reader, customer = create(server, "reader", "read"), create(server, "shop", "domain:Shop.test")
    account = {"name": "joe@shop.test", "password": "pw"}
    assert status(server, reader, "post", "/accounts", account) == 403
    assert status(server, customer, "post", "/accounts", account) == 201
    assert status(server, customer, "post", "/accounts", {**account, "name": "joe@b.test"}) == 403
    for secret in reader, customer:
        assert status(server, secret) == 200
        assert status(server, secret, "get", "/tokens") == 403
        assert status(server, secret, "post", "/tokens", {"name": "x", "rights": "all"}) == 403
        assert status(server, secret, "delete", "/tokens/reader") == 403
    assert command(server, "list", "--domain", "SHOP.test").stdout.split() == [
        "shop", "domain:shop.test"]


def test_forged_tokens_are_refused(server):
    mark, name, secret = create(server, "strong", "all").split(".")
    other = create(server, "weak", "read").split(".")[2]
    for parts in ((mark, name, other), (mark, name, ""), (mark, name), (mark, "", secret),
                  (mark, "AA", secret), (mark, name, secret + "A"), (mark, "%" * 9, secret),
                  (mark, name * 50, secret)):
        assert status(server, ".".join(parts)) == 401, parts


@pytest.mark.parametrize("name, rights", [("", "all"), ("a/b", "all"), ("a" * 65, "all"),
                                          ("a", "root"), ("a", "domain:"), ("a", "domain:a b")])
def test_invalid_names_and_rights_are_refused(server, name, rights):
    assert server.admin.request("POST", "/tokens", {"name": name, "rights": rights})[0] == 400


def test_the_list_is_paged_and_searchable(server):
    names = ["page-a", "Page-B", "page-b", "page-c"]
    for name in names:
        create(server, name, "read")
    found, page = [], {"next": ""}
    while "next" in page:
        page = server.admin.checked("GET", "/tokens?search=PAGE-&limit=2&after=" + page["next"])
        found.append(sorted(t["name"] for t in page["tokens"]))
    assert found == [sorted(names[:3]), names[3:]]


def test_deleting_a_domain_voids_its_tokens_for_good(server):
    def new_tokens(name):
        return [create(server, name, "domain:gone.test"), token(server, name, "domain:Gone.test")]

    old = new_tokens("before")
    server.admin.checked("POST", "/domains", {"name": "gone.test"})
    old += new_tokens("during")
    assert {status(server, secret) for secret in old} == {200}
    server.admin.checked("DELETE", "/domains/gone.test")
    assert {status(server, secret) for secret in old} == {401}
    wait_until(lambda: server.admin.request("GET", "/domains/gone.test")[0] == 404)
    assert "add it again" in command(server, "add", "late", "domain:gone.test").stderr
    server.admin.checked("POST", "/domains", {"name": "gone.test"})
    assert {status(server, secret) for secret in new_tokens("after")} == {200}
    assert {status(server, secret) for secret in old} == {401}


def test_the_token_file_may_be_long(server):
    with open(os.path.join(server.data, "admin-tokens"), "a") as f:
        f.write("# " + "long " * 5000 + "\n")
        for n in range(2000):
            digest = hashlib.sha256(b"%032d" % n).hexdigest()
            f.write("panel%d domain:d%d.test %s\r\n" % (n, n, digest))
    assert status(server, "%032d" % 1999) == 200
    assert status(server, token(server, "last", "domain:last.test")) == 200
