"""A folder is renamed with all its subfolders in one change, however many they are."""
from types import SimpleNamespace
from typing import Any, Iterator

import pytest

from lib.bitflips import assert_consistent
from lib.erasure import log_in
from lib.jmap_mail import Mail
from lib.jmap_mailboxes import succeed
from lib.jmapc import serve
from lib.large_trees import listed, moved, plant
from lib.server import with_hooks

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def node() -> Iterator[Any]:
    server = serve("partitions: 1\n")
    yield server
    server.remove()


@pytest.mark.parametrize("count, padding", [
    (2500, 0), pytest.param(10000, 190, marks=pytest.mark.slow)])
def test_by_imap_and_jmap(node: Any, count: int, padding: int) -> None:
    """With the padding, the names and subscriptions nearly fill the account."""
    c = log_in(node.start(), "joe")
    names = plant(c, "A", count, padding)
    mail = Mail(node, SimpleNamespace(name="joe", password="pw"))
    top, = mail.call("Mailbox/query", filter={"parentId": None, "hasAnyRole": False})["ids"]
    succeed(mail, update={top: {"name": "B"}})
    assert listed(c) == listed(c, "SUBSCRIBED") == moved(names, "B")
    succeed(mail, update={top: {"name": "C"}}, create={"new": {"name": "B"}})
    assert listed(c) - {"B"} == listed(c, "SUBSCRIBED") - {"B"} == moved(names, "C")

    c.okay("CREATE D/%s" % max(names).partition("/")[2])
    assert "ALREADYEXISTS" in c.cmd("RENAME C D").codes()
    c.okay("DELETE D/%s" % max(names).partition("/")[2])
    if padding:
        assert "LIMIT" in c.cmd("RENAME C " + "D" * 30).codes()
    c.okay("RENAME C D")
    node.kill()
    assert listed(log_in(node.start(), "joe", create=False)) - {"B"} == moved(names, "D")
    assert node.stop() == 0
    assert_consistent(node.data)


@pytest.mark.skipif(not with_hooks(), reason="needs a build for tests")
def test_not_before_finalize(node: Any) -> None:
    node.env["TIDEMARK_PROTOCOL"] = "10"
    c = log_in(node.start(), "joe")
    names = plant(c, "A", 100, 500)
    assert "LIMIT" in c.cmd("RENAME A B").codes()
    assert listed(c) == names
