"""Quotas by JMAP (RFC 9425)."""
import pytest

from lib.imapc import Lit
from lib.jmap_mail import Mail
from lib.jmapc import CORE, MAIL, jmap_server  # noqa: F401

pytestmark = pytest.mark.tidemark_only

QUOTA = "urn:ietf:params:jmap:quota"
TEXT = b"Subject: s\r\n\r\n" + b"x" * 84 + b"\r\n"


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


class Quotas(Mail):
    using = (CORE, MAIL, QUOTA)

    def __init__(self, server, account):
        super().__init__(server, account)
        self.limit = lambda **limits: server.admin.checked(
            "PUT", "/accounts/%s/quota" % account.name, limits)

    def state(self):
        return self.call("Quota/get", ids=[])["state"]


@pytest.fixture
def quotas(server, account):
    q = Quotas(server, account)
    yield q
    q.http.close()


def test_each_limit_is_a_quota(quotas, connect, account):
    assert quotas.http.session()["primaryAccounts"][QUOTA] == quotas.id
    assert quotas.call("Quota/get")["list"] == []
    quotas.limit(storage=4096, messages=10)
    connect(login=account).okay("APPEND INBOX ", Lit(TEXT))
    storage, messages = quotas.call("Quota/get")["list"]
    assert storage == {"id": "Qstorage", "name": "storage", "resourceType": "octets",
                       "types": ["Email"], "scope": "account", "used": 100, "hardLimit": 4096,
                       "warnLimit": None, "softLimit": None, "description": None}
    assert (messages["resourceType"], messages["used"], messages["hardLimit"]) == ("count", 1, 10)
    r = quotas.call("Quota/get", ids=["Qmessages", "Qmailboxes"], properties=["used"])
    assert (r["list"], r["notFound"]) == ([{"id": "Qmessages", "used": 1}], ["Qmailboxes"])
    assert quotas.refused("Quota/get", properties=["size"]) == "invalidArguments"
    quotas.using = (CORE, QUOTA)
    assert quotas.call("Quota/get")["list"] == [], "it knows none of their types"


def test_changes(quotas, connect, account):
    def since(state, **more):
        r = quotas.call("Quota/changes", sinceState=state, **more)
        assert r["oldState"] == state and r["hasMoreChanges"] == (r["newState"] != quotas.state())
        return r["newState"], (r["created"], r["updated"], r["destroyed"], r["updatedProperties"])

    none = quotas.state()
    quotas.limit(storage=4096, messages=10)
    half, said = since(none, maxChanges=1)
    assert said == (["Qstorage"], [], [], None)
    both, said = since(half, maxChanges=1)
    assert said == (["Qmessages"], [], [], None)
    connect(login=account).okay("APPEND INBOX ", Lit(TEXT))
    used, said = since(both)
    assert said == ([], ["Qstorage", "Qmessages"], [], ["used"])
    quotas.limit(storage=8192, messages=None)
    assert since(used)[1] == ([], ["Qstorage"], ["Qmessages"], None)
    for odd in ("", "x", "x-x-x-", "1.-x-x", "01.2-x-x", "1-2-3", "9" * 99 + ".1-x-x"):
        assert quotas.refused("Quota/changes", sinceState=odd) == "cannotCalculateChanges"
    assert quotas.refused("Quota/changes", sinceState=used, maxChanges=0) == "invalidArguments"


def test_queries(quotas, connect, account):
    def find(**arguments):
        return [id[1:] for id in quotas.call("Quota/query", **arguments)["ids"]]

    quotas.limit(storage=4096, messages=10, mailboxes=50)
    by_name, by_use = [{"property": "name"}], [{"property": "used", "isAscending": False}]
    assert find(sort=by_name) == ["mailboxes", "messages", "storage"]
    assert find(sort=by_name, position=-2, limit=1) == ["messages"]
    assert find(sort=by_name, anchor="Qstorage", anchorOffset=-1) == ["messages", "storage"]
    assert find(filter={"type": "Email", "resourceType": "count"}) == ["messages"]
    assert find(filter={"operator": "NOT", "conditions": [{"name": "AGE"}]}) == ["mailboxes"]
    assert find(filter={"scope": "domain"}) == []
    for error, wrong in (("unsupportedFilter", {"filter": {"used": 1}}),
                         ("unsupportedFilter", {"filter": {"operator": "OR",
                                                           "conditions": [{}] * 200}}),
                         ("invalidArguments", {"filter": {"name": 1}}),
                         ("unsupportedSort", {"sort": [{"property": "scope"}]}),
                         ("anchorNotFound", {"anchor": "Qx"})):
        assert quotas.refused("Quota/query", **wrong) == error

    old = quotas.call("Quota/query", sort=by_use)
    assert old["canCalculateChanges"]
    connect(login=account).okay("APPEND INBOX ", Lit(TEXT))
    since = dict(sort=by_use, sinceQueryState=old["queryState"])
    r = quotas.call("Quota/queryChanges", calculateTotal=True, **since)
    ids = [id for id in old["ids"] if id not in r["removed"]]
    for added in r["added"]:
        ids.insert(added["index"], added["id"])
    assert old["ids"] != ids == quotas.call("Quota/query", sort=by_use)["ids"] and r["total"] == 3
    assert quotas.refused("Quota/queryChanges", maxChanges=1, **since) == "tooManyChanges"
