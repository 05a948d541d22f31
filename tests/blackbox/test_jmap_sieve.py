"""Sieve scripts by JMAP (RFC 9661), beside what ManageSieve says of the same."""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import jmapc
from lib.lmtpc import Lmtp
from lib.managesievec import Sieve
from lib.ports import free_ports
from sieve_scripts import SIEVE, Scripts

pytestmark = pytest.mark.tidemark_only

FLAG = b'require "imap4flags";\r\naddflag "filtered";\r\n'


@pytest.fixture(scope="module")
def server():
    port, = free_ports(1)
    s = jmapc.serve("sieve: {enabled: true}\nmanagesieve: {listen: '127.0.0.1:%d'}\n" % port)
    s.ports["sieve"] = port
    yield s.start()
    assert s.stop() == 0
    s.remove()


@pytest.fixture
def scripts(server, account):
    s = Scripts(server, account)
    yield s
    s.http.close()


@pytest.fixture
def managed(server, account):
    s = Sieve(server.host, server.ports["sieve"])
    assert s.login(account.name, account.password).ok
    yield s
    s.close()


def padded(size):
    return b"keep;" + (b"\n#" + b"x" * 62) * ((size - 5) // 64) + b"\n" * ((size - 5) % 64)


def test_the_session_says_what_managesieve_says(scripts, managed):
    session = scripts.http.session()
    mine = session["accounts"][scripts.id]["accountCapabilities"][SIEVE]
    said = managed.capabilities()
    assert mine["sieveExtensions"] == said["SIEVE"].split()
    assert mine["maxNumberRedirects"] == int(said["MAXREDIRECTS"])
    assert session["capabilities"][SIEVE] == {"implementation": said["IMPLEMENTATION"]}


def test_a_script_filters_mail(scripts, managed, server, account):
    before = scripts.call("SieveScript/get")["state"]
    r = scripts.set(create={"a": {"name": None, "blobId": scripts.blob(FLAG)}},
                    onSuccessActivateScript="#a", ifInState=before)
    now = scripts.call("SieveScript/get")
    assert now["list"] == [r["created"]["a"]] and now["list"][0]["isActive"]
    assert r["oldState"] == before != r["newState"] == now["state"]
    assert managed.scripts() == [now["list"][0]["name"] + "*"]
    assert scripts.download(now["list"][0]["blobId"]) == FLAG
    with Lmtp(server.host, server.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        lmtp.deliver([account.name], b"Subject: s\r\n\r\ntext\r\n")
    assert len(scripts.find(hasKeyword="filtered")) == 1
    assert scripts.refused("SieveScript/set", ifInState=before) == "stateMismatch"


def test_ids_outlast_what_managesieve_does_and_are_not_used_again(scripts, managed):
    managed.okay("PUTSCRIPT", "a", "keep;")
    first = scripts.all()["a"]
    managed.okay("RENAMESCRIPT", "a", "b")
    managed.okay("PUTSCRIPT", "b", "stop;")
    changed = scripts.all()["b"]
    assert changed["id"] == first["id"] and changed["blobId"] != first["blobId"]
    assert scripts.download(changed["blobId"]) == b"stop;"
    managed.okay("DELETESCRIPT", "b")
    assert scripts.add("b") != first["id"]
    assert scripts.set(destroy=[first["id"]])["notDestroyed"][first["id"]]["type"] == "notFound"


def test_activating(scripts, managed):
    a, b = scripts.add("a", onSuccessActivateScript="#a"), scripts.add("b")
    assert scripts.set(onSuccessActivateScript="S9-9")["updated"] is None
    r = scripts.set(destroy=[a], onSuccessActivateScript=b)
    assert r["notDestroyed"][a]["type"] == "sieveIsActive" and managed.scripts() == ["a*", "b"]
    r = scripts.set(onSuccessActivateScript=b, onSuccessDeactivateScript=True)
    assert r["updated"] == {a: {"isActive": False}, b: {"isActive": True}}
    assert scripts.call("SieveScript/query", filter={"isActive": True})["ids"] == [b]
    assert scripts.call("SieveScript/query", sort=[{"property": "isActive", "isAscending": False}]
                        )["ids"] == [b, a]
    assert scripts.set(onSuccessDeactivateScript=True)["updated"] == {b: {"isActive": False}}
    assert scripts.set(destroy=[a, b])["destroyed"] == [a, b] and managed.scripts() == []


def test_updating(scripts):
    a, b = scripts.add("a", padded(200_000)), scripts.add("b")
    assert scripts.set(update={a: {"name": "b"}})["notUpdated"][a]["existingId"] == b
    assert scripts.add("a")["existingId"] == a
    assert scripts.set(update={a: {"name": "b"}, b: {"name": "a"}})["updated"] == {a: None, b: None}
    assert scripts.download(scripts.all()["b"]["blobId"]) == padded(200_000)
    told = scripts.set(update={a: {"blobId": scripts.blob(FLAG)}})["updated"][a]
    assert scripts.download(told["blobId"]) == FLAG, "nothing is left of the longer one"
    assert scripts.set(update={b: {"blobId": told["blobId"]}})["updated"] == {b: None}
    for wrong in ({"isActive": True}, {"id": "x"}, {"name": "a\nb"}, {"name": ""}, {"name": 1},
                  {"blobId": None}, {"size": 1}):
        assert scripts.set(update={a: wrong})["notUpdated"][a]["properties"] == list(wrong)


def test_what_is_no_script(scripts):
    def fault(text):
        error = scripts.call("SieveScript/validate", blobId=scripts.blob(text))["error"]
        assert error == scripts.add("a", text) and error["type"] == "invalidSieve"
        return error["description"]

    assert scripts.call("SieveScript/validate", blobId=scripts.blob())["error"] is None
    assert fault(b"keep;\nnonsense;").startswith("line 2")
    assert fault(b'require "nothing";') and fault(b"") and fault(b"# \xff\nkeep;")
    assert scripts.add("a", padded(256 * 1024 + 1))["type"] == "tooLarge"
    missing = ["x", "S" + "0" * 32, "U" + "0" * 32 + "_5", "B" + "0" * 32]
    r = scripts.set(create={id: {"blobId": id} for id in missing} | {"b": {}, "c": 1})
    assert [r["notCreated"][id]["notFound"] for id in missing] == [[id] for id in missing]
    assert len(r["notCreated"]) == 6 and scripts.all() == {}
    assert scripts.refused("SieveScript/validate", blobId="x") == "invalidArguments"


def test_room(scripts):
    blob = scripts.blob()
    r = scripts.set(create={str(i): {"blobId": blob} for i in range(101)})
    assert len(scripts.all()) == 100 and r["notCreated"]["100"]["type"] == "overQuota"
    assert len(scripts.set(destroy=[s["id"] for s in r["created"].values()])["destroyed"]) == 100
    big = [scripts.add(str(i), padded(256 * 1024)) for i in range(5)]
    assert [e["type"] for e in big[3:]] == ["overQuota"] * 2, "their names take room, too"


def test_of_several_clients_no_change_is_lost_and_one_has_the_state(scripts, server, account):
    def add(name, **more):
        client = Scripts(server, account)
        create = {"a": {"name": name, "blobId": client.blob()}}
        (said, _, _), = client.http.call(
            ["SieveScript/set", {"accountId": client.id, "create": create, **more}],
            using=client.using)
        client.http.close()
        return said != "error"

    with ThreadPoolExecutor(4) as pool:
        assert all(pool.map(add, "abcd")) and sorted(scripts.all()) == list("abcd")
        state = scripts.call("SieveScript/get")["state"]
        assert sum(pool.map(lambda name: add(name, ifInState=state), "efgh")) == 1


def test_a_client_goes_while_its_scripts_are_checked(scripts, server, account):
    create = {str(i): {"blobId": scripts.blob(b"keep; # %d\n" % i)} for i in range(20)}
    request = {"using": scripts.using, "methodCalls": [
        ["SieveScript/set", {"accountId": scripts.id, "create": create}, "0"]]}
    for _ in range(5):
        gone = Scripts(server, account).http
        gone.http.request("POST", "/jmap/api", json.dumps(request),
                          {**gone.headers, "Content-Type": "application/json"})
        gone.close()
    assert len(scripts.all()) % 20 == 0
