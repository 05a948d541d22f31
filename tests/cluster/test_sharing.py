"""A mailbox that its owner shares: owner, guest and the leaders of both are on different nodes, and
the owner's leader dies."""
import json
import os
import subprocess
import time

import pytest

from lib.checker_progress import wait_for_progress
from lib.clusters import ROOT
from lib.imapc import Closed, Lit, box_of
from lib.mails import simple_mail

LIMIT = 60.0  # seconds; a takeover on a busy machine


def listed(c):
    names = [x.values[2].decode() for x in c.okay('LIST "" "Other Users/*"').all("LIST")]
    return [n for n in names if n.count("/") > 1]


def told(c, name):
    c.idle_until(lambda got: any(r.name == name for r in got), LIMIT)


def test_shared_through_the_death_of_the_owners_leader(cluster):
    owner, guest = cluster.account(owner=2), cluster.account(owner=3)
    host = cluster.connect(3, owner)
    host.okay("CREATE Box")
    for _ in range(3):
        host.okay("APPEND Box ", Lit(simple_mail(), plus=True))
    reader = cluster.connect(1, guest)
    assert listed(reader) == []
    host.okay("SETACL Box %s lrsw" % guest.name)
    assert listed(reader) == [box_of(owner).strip('"')]
    n = int(reader.okay("SELECT %s (CONDSTORE)" % box_of(owner)).codes()["HIGHESTMODSEQ"][0])
    idler = cluster.connect(3, guest)
    idler.okay("SELECT " + box_of(owner))
    idle = idler.idle()

    cluster.kill(2)
    assert reader.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % n).code != "MODIFIED"
    host.okay("SELECT Box")
    assert host.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % n).code == "MODIFIED"
    host.okay("APPEND Box ", Lit(simple_mail(), plus=True))
    told(idler, "EXISTS")
    idler.idle_done(idle)
    assert listed(reader) == [box_of(owner).strip('"')]

    idler.idle()
    host.okay("SETACL Box %s l" % guest.name)
    try:  # nothing succeeds after the answer
        r = reader.cmd("STORE 2 +FLAGS (late)")
        assert not r.ok, r
    except Closed:
        pass
    told(idler, "BYE")
    assert cluster.connect(1, guest).cmd("SELECT " + box_of(owner)).code == "NOPERM"


@pytest.mark.slow
def test_a_deleted_guest_is_out_everywhere(cluster):
    owner, guest = cluster.account(owner=1), cluster.account(owner=3)
    host = cluster.connect(1, owner)
    host.okay("SETACL INBOX %s lr" % guest.name)
    c = cluster.connect(2, guest)
    c.okay("SELECT " + box_of(owner, "INBOX"))
    cluster.admin(1).delete(guest.name)
    start = time.monotonic()
    assert c.expect_closed()[-1].code == "EXPIRED"
    assert time.monotonic() - start < 10


@pytest.mark.slow
@pytest.mark.thorough
def test_what_people_are_told_through_two_deaths(cluster, tmp_path):
    """ops/verify, whose owner and guests are led by different nodes and spread over all of them."""
    people = [cluster.account(owner=n) for n in (2, 1, 3)]
    for a in people:
        cluster.admin(2).passwd(a.name, "shared by all")
    history, workloads = tmp_path / "history", ("claims", "replicas", "rights")
    checker = subprocess.Popen(
        [os.path.join(ROOT, "ops", "verify"), "--server",
         *["%s:%d" % (cluster.host(n), cluster.port(n)) for n in cluster.ids()],
         "--user", people[0].name, "--guests", people[1].name, people[2].name, "--strict",
         "--seconds", "12", "--clients", "3", "--only", ",".join(workloads), "--history", history],
        env=dict(os.environ, IMAP_PASSWORD="shared by all"), stdout=subprocess.PIPE, text=True)
    for node in (2, 1):
        wait_for_progress(checker, history, workloads)
        cluster.kill(node)
        cluster.start(node)
    said = json.loads(checker.communicate(timeout=300)[0].splitlines()[-1])
    assert said["ok"], said
    assert sum(w["unknown"] for w in said["workloads"].values()) > 0
    assert said["notes"]["commands without the right to them"] > 10


@pytest.mark.ci
def test_what_each_has_read_survives_the_leader(cluster):
    """\\Seen is each reader's own, on any node and through the death of the leader."""
    owner, guest = cluster.account(owner=2), cluster.account(owner=3)
    host, reader = cluster.connect(3, owner), cluster.connect(1, guest)
    host.okay("CREATE Box")
    for _ in range(4):
        host.okay("APPEND Box ", Lit(simple_mail(), plus=True))
    host.okay("SETACL Box %s lrs" % guest.name)
    first = reader.okay("SELECT %s (CONDSTORE)" % box_of(owner)).codes()
    reader.okay("STORE 1:2 +FLAGS (\\Seen)")
    n = host.okay("SELECT Box (CONDSTORE)").codes()["HIGHESTMODSEQ"][0]
    host.okay("STORE 4 +FLAGS (\\Seen)")

    cluster.kill(2)
    assert reader.okay("SEARCH UNSEEN").search() == [3, 4]
    assert host.okay("SEARCH UNSEEN").search() == [1, 2, 3]
    reader.okay("STORE 3 +FLAGS (\\Seen)")
    assert host.okay("STORE 3 (UNCHANGEDSINCE %d) +FLAGS (\\Seen)" % n).code != "MODIFIED"
    again = cluster.connect(3, guest)
    again.okay("ENABLE QRESYNC")
    r = again.okay("SELECT %s (QRESYNC (%d %d))" % (
        box_of(owner), first["UIDVALIDITY"][0], first["HIGHESTMODSEQ"][0]))
    assert sorted(r.by_uid()) == [1, 2, 3]
