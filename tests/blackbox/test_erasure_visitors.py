"""An erasure also removes who the account's sessions were, and what they left in other
partitions."""
import pytest

from lib.erasure import append, back_up, erase, find, log_in, marker, message, restart
from lib.server import Server

pytestmark = pytest.mark.tidemark_only

SHARED = '"Other Users/ann/INBOX"'


@pytest.fixture
def node():
    s = Server(extra="partitions: 4\n").start()
    yield s
    try:
        assert s.stop() == 0, s.log_tail()
    finally:
        s.remove()


def partition_of(node, name):
    return node.admin.checked("GET", "/cluster/owner/" + name)["partition"]


def name_outside(node, *others):
    """Returns a marker that is in none of the other names' partitions."""
    taken = {partition_of(node, other) for other in others}
    return next(name for name in iter(marker, None) if partition_of(node, name) not in taken)


def named_session(node, name, client, create=True):
    c = log_in(node, name, create)
    c.okay('ID ("name" "%s")' % client)
    return c


def history_clients(node, name):
    events = node.admin.checked("GET", "/accounts/%s/history" % name)["events"]
    return [event.get("who", {}).get("program") for event in events if event["what"] == "came"]


def test_no_file_names_the_sessions_of_an_erased_account(node, tmp_path):
    owner = name_outside(node, "ann")
    markers = {"owner": owner, "owner's client": marker(), "renamed": name_outside(node, "old"),
               "renamed's client": marker(), "successor's predecessor": marker()}
    log_in(node, "ann")
    c = named_session(node, owner, markers["owner's client"])
    append(c, message("owner"))
    c.okay("SETACL INBOX ann lr")
    node.admin.add("old", "pw")
    node.admin.checked("POST", "/accounts/old/rename", {"name": markers["renamed"]})
    append(named_session(node, markers["renamed"], markers["renamed's client"], False),
           message("renamed"))
    append(named_session(node, "again", markers["successor's predecessor"]), message("again"))
    node.admin.delete("again")
    node.admin.add("again", "pw")
    restart(node)
    assert find(node.data, markers).keys() == markers.keys()

    # This guest keeps its session, and its later changes must still be attributed.
    guest = name_outside(node, "ann")
    staying = named_session(node, guest, "staying")
    log_in(node, "ann", create=False).okay("SETACL INBOX %s lri" % guest)
    for _ in range(3):
        append(staying, message("guest"), SHARED)
    node.admin.delete(owner)
    node.admin.delete(markers["renamed"])
    erase(node, owner)
    assert find(node.data, markers) == {}
    assert find(back_up(node, tmp_path / "vault"), markers) == {}
    append(staying, message("guest"), SHARED)
    assert history_clients(node, "ann") == ["staying"] * 4
