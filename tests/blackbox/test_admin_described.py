"""/openapi.json is enough to write a control panel: what it says about pages, tokens, bodies and
answers is what the server does."""
import json
from urllib.parse import quote

import pytest

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from panel import Panel, Reached, faults, token

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

ALIAS = "info@example.org"
ANN = "ann@example.org"
RIGHTS = {"read": "read", "domain": "domain:example.org", "all": "all"}


@pytest.fixture(scope="module")
def far():
    s = Reached()
    s.start()
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module")
def panels(far):
    return {right: Panel(far, token(far, right, said)) for right, said in RIGHTS.items()}


@pytest.fixture(scope="module")
def ann(far, panels):
    """An account that has something of all that is told about one."""
    for name in ANN, "bob@example.org", "eve@example.net":
        assert panels["all"].call("post", "/accounts", {"name": name, "password": "pw"})[0] == 201
    assert panels["all"].call("post", "/domains", {"name": "example.org"})[0] == 201
    assert panels["domain"].call("post", "/aliases", {"name": ALIAS, "targets": [ANN]})[0] == 201
    page = "/accounts/" + ANN
    assert panels["all"].call("put", page + "/groups", {"groups": ["staff"]})[0] == 204
    assert panels["domain"].call("post", page + "/app-passwords", {"name": "phone"})[0] == 200
    with Lmtp(far.host, far.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        lmtp.deliver([ANN], simple_mail("a subject"))
    with pytest.raises(AssertionError):
        imapc.Client(far.host, far.ports["imap"]).login(ANN, "wrong")
    c = imapc.Client(far.host, far.ports["imap"])
    c.login(ANN, "pw")
    for command in ("CREATE Work", "CREATE Old", "SELECT INBOX", "STORE 1 +FLAGS (\\Flagged done)",
                    "MOVE 1 Work", "RENAME Old Older", "DELETE Older",
                    "SETACL Work bob@example.org lr", "SETACL Work eve@example.net lr"):
        c.okay(command)
    yield page
    c.close()


def pages(panel):
    return [(path, method, page) for path, of in panel.doc["paths"].items()
            for method, page in of.items()]


def filled(path, name=ANN):
    name = ALIAS if name == ANN and path.startswith("/aliases/") else name
    return path.format(name=quote(name), app="phone", script="main", id="1", token="none",
                       setting="filters", domain="example.org", host="none", folder="INBOX")


def test_answers_are_as_described(far, panels, ann):
    panel = panels["all"]
    with imapc.Client(far.host, far.ports["imap"]) as c:
        c.login(ANN, "pw")
        c.okay("EXAMINE Work")
        chunk = "%s-0" % c.okay("FETCH 1 EMAILID").by_number()[1]["EMAILID"][0]
    panel.call("get", "/accounts")  # waits until the message has become rows
    for path, method, page in pages(panel):
        if method != "get":
            continue
        status, said = panel.call(method, filled(path.replace("{name}/{id}", "{name}/" + chunk)))
        assert status == 200 or path == "/readyz", (path, said)
        (kind, content), = page["responses"][str(status)]["content"].items()
        assert kind.startswith("text/") == isinstance(said, str), path
        assert faults(content["schema"], said, panel.doc) == [], path
    history = panel.call("get", ann + "/history")[1]
    assert history["flags"] and {"came", "copied", "expunged", "folder-renamed"} <= {
        e["what"] for e in history["events"]}


def test_pages_have_the_described_methods(panels):
    panel = panels["all"]
    for path, of in panel.doc["paths"].items():
        status, _, headers = panel.send("patch", filled(path))
        assert status == 405, path
        described = {m.upper() for m in of} | ({"HEAD"} if "get" in of else set())
        assert set(headers["Allow"].split(", ")) == described, path
    ids = [page["operationId"] for _, _, page in pages(panel)]
    assert len(set(ids)) == len(ids)


def test_integers_are_described_as_64_bits_wide(panels):
    schemas = []
    json.loads(json.dumps(panels["all"].doc), object_hook=lambda o: schemas.append(o) or o)
    formats = [s.get("format") for s in schemas if s.get("type") == "integer"]
    assert len(formats) > 50 and set(formats) == {"int64"}


def test_tokens_may_do_what_is_described(panels, ann):
    """What changes something is only tried where it is refused."""
    for path, method, page in pages(panels["all"]):
        for right, panel in panels.items():
            may = right in page["x-tokens"]
            if method == "get" or not may:
                assert (panel.call(method, filled(path))[0] != 403) == may, (right, method, path)


BODIES = {
    ("post", "/accounts"): [
        {}, {"name": "c@example.org"}, {"name": 1, "password": "x"}, {"password": "x"},
        {"name": "c@example.org", "password": "x", "hash": "{PLAIN}x"},
        {"name": "c@example.org", "password": "x", "more": 1},
        {"name": "e@example.org", "password": None, "quota": {"storage": 0}},
        {"name": "e@example.org", "password": None, "quota": {"messages": 5}, "names": None},
        {"name": "c@example.org", "password": None}, {"name": "d@example.org", "hash": "{PLAIN}x"}],
    ("post", "/domains"): [
        {}, {"name": 1}, {"name": "a.test", "more": 1}, {"name": "a.test", "max_storage": 0},
        {"name": "a.test", "max_accounts": 0, "max_aliases": None, "alias_of": "example.org"}],
    ("put", "/domains/{domain}"): [
        {}, {"name": "b.test"}, {"max_accounts": -1}, {"catch_all": None}, {"catch_all": [ANN]},
        {"default_quota": "1G"}, {"max_accounts": 1}, {"catch_all": [], "alias_of": None}],
    ("put", "/accounts/{name}"): [{}, {"password": 1}, {"password": "pw", "hash": "{PLAIN}pw"},
                                  {"hash": "{PLAIN}pw"}, {"password": "pw"}],
    ("put", "/accounts/{name}/access"): [
        {}, {"blocked": 1}, {"networks": None}, {"more": 1}, {"networks": ["192.0.2.0/24"]},
        {"blocked": "why", "networks": []}, {"blocked": None}],
    ("put", "/accounts/{name}/addresses"): [{}, {"addresses": None}, {"addresses": [1]},
                                            {"addresses": ["a@example.org"]}, {"addresses": []}],
    ("post", "/accounts/{name}/erase"): [{}, {"earlier": 1}, {"more": 1}, {"earlier": True}],
    ("put", "/accounts/{name}/groups"): [{}, {"groups": None}, {"groups": [1]}, {"groups": []}],
    ("put", "/accounts/{name}/keep-deleted"): [{}, {"days": "default"}, {"days": 1.5}, {"days": 3},
                                               {"days": None}],
    ("put", "/accounts/{name}/limits"): [
        {}, {"commands": 0}, {"traffic": "none"}, {"more": 1}, {"commands": 5, "traffic": None},
        {"commands": "default"}],
    ("put", "/accounts/{name}/sending"): [
        {}, {"hour": 0}, {"day": "none"}, {"hour": 5, "more": 1}, {"hour": 5, "day": None}],
    ("put", "/domains/{domain}/sending"): [{}, {"day": -1}, {"day": 9}, {"day": "default"}],
    ("put", "/accounts/{name}/names"): [{}, {"names": "x"}, {"names": "INBOX."}, {"names": None}],
    ("put", "/accounts/{name}/queue"): [{}, {"queue": 1}, {"queue": False, "more": 1},
                                        {"queue": False, "delete_recoverable": True}],
    ("put", "/accounts/{name}/quota"): [
        {}, {"storage": 0}, {"storage": -1}, {"storage": 1.5}, {"storage": "10M"}, {"more": 1},
        {"storage": "default"}, {"storage": None, "messages": 5, "mailboxes": 9}],
    ("post", "/accounts/{name}/rename"): [{}, {"name": 1}, {"name": ANN, "more": 1}, {"name": ANN}],
    ("put", "/accounts/{name}/role"): [{}, {"role": "root"}, {"role": None}, {"role": "user"}],
    ("put", "/accounts/{name}/second-factor"): [
        {}, {"secret": 1, "recovery_hashes": ""},
        {"secret": "A" * 27 + "=", "recovery_hashes": ""}],
    ("post", "/accounts/{name}/restore"): [{}, {"uids": 1}, {"uids": "1", "more": 1},
                                           {"uids": "1", "folder": "Work", "from": 1}],
    ("post", "/aliases"): [{}, {"name": "a@example.org"}, {"name": "a@example.org", "targets": [1]},
                           {"name": "a@example.org", "targets": [ANN]}],
    ("put", "/aliases/{name}"): [{}, {"targets": ANN}, {"targets": [ANN, "x@example.org"]}],
    ("post", "/tokens"): [{}, {"name": "t"}, {"name": 1, "rights": "all"},
                          {"name": "t", "rights": "all", "more": 1},
                          {"name": "t", "rights": "read"}, {"name": "t", "rights": "all"}],
    ("post", "/accounts/{name}/app-passwords"): [
        {}, {"name": 1}, {"name": "tv", "more": 1}, {"name": "tv"},
        {"name": "car", "hash": "{PLAIN}x"}],
}


@pytest.mark.parametrize("method, path", BODIES)
def test_bodies_are_taken_as_described(panels, ann, method, path):
    panel = panels["all"]
    page = panel.doc["paths"][path][method]
    schema = page["requestBody"]["content"]["application/json"]["schema"]
    for body in BODIES[method, path]:
        status, said = panel.call(method, filled(path), body)
        assert (status == 400) == bool(faults(schema, body, panel.doc)), (body, said)
        assert str(status) in page["responses"], (body, status)
        answer = page["responses"][str(status)].get("content", {"": {"schema": None}})
        (_, content), = answer.items()
        assert not said if content["schema"] is None else \
            faults(content["schema"], said, panel.doc) == [], (body, said)


def test_what_is_not_there_is_404(panels, ann):
    panel = panels["all"]
    for path, method, page in pages(panel):
        if path.startswith("/accounts/{name}") and "requestBody" not in page:
            status, said = panel.call(method, filled(path, "nobody@example.org"))
            assert (status, said) == (404, {"error": "no such account"}), (method, path)
    for method in "get", "put", "delete":
        assert panel.call(method, ann + "/nothing", {})[0] == 404
    assert panel.call("get", ann)[0] == 200


def test_the_list_can_be_of_one_domain(panels, ann):
    def names(right, query):
        status, said = panels[right].call("get", "/accounts" + query)
        assert str(status) in panels[right].pages["/accounts"]["get"]["responses"]
        return {a["name"].split("@")[-1] for a in said["accounts"]} if status == 200 else status

    for right in "read", "all":
        assert names(right, "?domain=example.org") == names("domain", "") == {"example.org"}
        assert names(right, "?domain=Example.NET") == {"example.net"}
        assert names(right, "?domain=none.test") == set()
        assert names(right, "?domain=") == 400
    assert names("domain", "?domain=example.org") == {"example.org"}
    assert names("domain", "?domain=example.net") == 403


def test_a_group_is_kept_once(panels, ann):
    groups = {"groups": ["staff", "Staff", "all"]}
    assert panels["all"].call("put", ann + "/groups", groups)[0] == 204
    assert panels["all"].call("get", ann)[1]["groups"] == ["staff", "all"]


def test_a_domain_sees_nothing_of_others(far, panels, ann):
    """Neither who is busy there, nor to what they have subscribed."""
    with imapc.Client(far.host, far.ports["imap"]) as c:
        c.login("eve@example.net", "pw")
    busy = {right: {a["name"] for a in panel.call("get", "/busy")[1]["accounts"]}
            for right, panel in panels.items()}
    assert busy["domain"] == {ANN}
    assert busy["read"] == busy["all"] == {ANN, "eve@example.net"}
    work, = [f for f in panels["domain"].call("get", ann)[1]["folders"] if f["name"] == "Work"]
    assert {g["who"]: "why" in g for g in work["shared_with"]} == {
        "bob@example.org": True, "eve@example.net": False}
    assert "eve" not in json.dumps(panels["domain"].call("get", ann)[1]["odd"])
