"""A cluster gets a new version node by node: from each release to this one, and from this one to
the next, which is this one as well, told to speak the protocol's next version."""
import os
import re
from types import SimpleNamespace

import pytest

import releases
from accidents import empty_etcd
from lib import replicas
from lib.clusters import OpsError
from lib.imapc import Lit, box_of
from lib.mails import simple_mail
from lib.server import ROOT, binary
from loads import STALL_LIMIT, Tally, subjects

with open(os.path.join(ROOT, "storage/base/features.h")) as f:
    NOW = int(re.search(r"PROTOCOL_NEWEST = (\d+)", f.read())[1])


def protocols(cluster):
    return [cluster.admin(n).checked("GET", "/cluster")["protocol"] for n in cluster.ids()]


@pytest.mark.slow
@pytest.mark.parametrize("release", [*releases.RELEASES, "current"])
def test_an_upgrade_node_by_node(make_cluster, release):
    is_current = release == "current"
    old = NOW if is_current else release
    before = {"TIDEMARKD": binary() if is_current else releases.program(old),
              "TIDEMARK_PROTOCOL": str(old)}
    after = {"TIDEMARKD": binary(), "TIDEMARK_PROTOCOL": str(NOW + 1 if is_current else NOW)}
    new = int(after["TIDEMARK_PROTOCOL"])
    cluster = make_cluster(program=before["TIDEMARKD"])
    assert protocols(cluster) == [old] * 3
    a = cluster.account(owner=2)
    cluster.env.update(after)
    t = Tally(cluster.connect(1, a))
    cluster.restart(2)
    assert protocols(cluster) == [old, new, old]
    both_ways(cluster, frames=min(old, 2))
    if old == 5:
        nothing_is_misunderstood(cluster)
    if old < 7:
        assert add_with_new_hash(cluster) == 409
    if old < new:
        with pytest.raises(OpsError, match="an older version of Tidemark is running on node 1, 3"):
            cluster.ops("finalize")
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    cluster.ops("restart", "--rolling")
    assert protocols(cluster) == [new] * 3
    empty_etcd(cluster)
    cluster.ops("recover")  # finalizes nothing
    assert new_things(cluster, a) == ({None} if old >= 5 else {"CANNOT"})
    the_old_version_may_come_back(cluster, before, after)
    cluster.ops("finalize")
    cluster.wait_until(lambda _: new_things(cluster, a) == {None}, what="finalized everywhere")
    cluster.wait_until(lambda _: add_with_new_hash(cluster) == 201, what="new hashes are accepted")
    for n in cluster.ids():
        cluster.connect(n, SimpleNamespace(name="cram", password="pass"))
    if old < 6:
        cluster.wait_until(lambda _: settled(cluster) > 0, what="older accounts are settled")
    if old < new:
        the_old_version_is_refused(cluster, before, after)
    cluster.wait_healthy()
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done
    replicas.assert_identical(cluster)


def add_with_new_hash(cluster):
    """Nodes before protocol 7 could not check it, so its user could not log in there."""
    cram = "{CRAM-MD5}ff5d74b19e3cb9b2b9f4fcb548fe023aeb44f67f231a5a89714d08b5fec22b78"
    return cluster.admin(2).request("POST", "/accounts", {"name": "cram", "hash": cram})[0]


def settled(cluster):
    """Accounts whose first folders were looked at (server/jobs/settle_sweep.h)."""
    return sum(cluster.admin(n).metrics()['tidemark_ops_total{op="SettleAccount"}']
               for n in cluster.ids())


def new_things(cluster, a):
    """The codes with which all nodes refuse what the first release did not know; None: they do
    not."""
    return {c.cmd(line).code for c in [cluster.connect(n, a, select="INBOX") for n in cluster.ids()]
            for line in ("GETQUOTAROOT INBOX", "GETACL INBOX",
                         'STORE 1 ANNOTATION (/comment (value.shared "x"))')}


def both_ways(cluster, frames):
    """Each version leads what the other holds and asks for, in frames of the old one's form."""
    for owner in (1, 2):
        a = cluster.account(owner=owner)
        for n in cluster.ids():
            cluster.connect(n, a).okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        for n in cluster.ids():
            c = cluster.connect(n, a)
            assert c.okay("SELECT INBOX").one("EXISTS").number == 3
            assert len(c.okay("FETCH 1:* (FLAGS BODY[])").all("FETCH")) == 3
            assert c.okay("SEARCH SUBJECT x").search() == []
    forms = [x.rpartition(" frames=")[2] for x in cluster.log(2).splitlines() if " frames=" in x]
    assert set(forms) == {str(frames)}, forms


def nothing_is_misunderstood(cluster):
    """An older leader would take it for UNSUBSCRIBE, and say OK; FUZZY it does not know."""
    owner, guest = cluster.account(owner=1), cluster.account(owner=1)
    cluster.connect(1, owner).okay("SETACL INBOX %s lr" % guest.name)
    r = cluster.connect(2, guest).cmd("DELETEACL %s %s" % (box_of(owner, "INBOX"), guest.name))
    assert r.code == "CANNOT" and "finalized" in r.text
    c = cluster.connect(2, guest, select="INBOX")
    assert "SEARCH=FUZZY" not in c.capabilities()
    assert c.cmd("SEARCH FUZZY SUBJECT x").code == "CANNOT"


def the_old_version_may_come_back(cluster, before, after):
    """Until somebody says that it is final."""
    cluster.env.update(before)
    cluster.restart(3)
    assert protocols(cluster)[2] == int(before["TIDEMARK_PROTOCOL"])
    cluster.env.update(after)
    cluster.restart(3)


def the_old_version_is_refused(cluster, before, after):
    cluster.env.update(before)
    cluster.ops("stop", "--node", 3)
    with pytest.raises(OpsError, match="newer protocol|protocol that this program does not know"):
        cluster.ops("start", "--node", 3)
    cluster.env.update(after)
    cluster.ops("start", "--node", 3)
