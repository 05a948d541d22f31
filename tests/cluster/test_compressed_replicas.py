"""The replicas compress their large bodies after `finalize`, and repair them for each other."""
import os
import random
import shutil

import pytest

from accidents import mounted
from lib.backups import expunge
from lib.bitflips import append_all, files, flip_anywhere, flip_in_mail, random_mail, scrub
from lib.compressed import (AS_RELEASED, CONVERTED, LIMIT_SECONDS, NEVER, SOON, await_compression,
                            bytes_in, wordy_mail)
from lib.erasure import marker
from lib.erasure_groups import GROUPS, Accounts, files_with
from lib.lmtpc import Lmtp
from lib.lost_bodies import erase
from lib.server import with_hooks
from lib.waiting import wait_until
from loads import Load
from repairs import assert_repaired

LARGE, DISK_BYTES = 300_000, 128 << 20


@pytest.fixture(autouse=True)
def needs_hooks():
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")


def fill(cluster, count):
    rng = random.Random(1)
    account, mails = cluster.account(), [wordy_mail(rng, LARGE) for _ in range(count)]
    append_all(cluster.connect(1, account), mails)
    return account, mails


def await_compression_everywhere(cluster):
    for n in cluster.ids():
        await_compression(cluster.admin(n))


@pytest.mark.slow
def test_the_old_format_stays_until_finalize(make_cluster):
    cluster = make_cluster(partitions=2, env={**SOON, **AS_RELEASED})
    account, mails = fill(cluster, 6)
    mails.append(random_mail(random.Random(2), LARGE))
    append_all(cluster.connect(1, account), mails[-1:])
    del cluster.env["TIDEMARK_PROTOCOL"]
    for n in cluster.ids():
        cluster.restart(n)
        cluster.wait_healthy()
    erase(cluster.admin(1), cluster.account().name)
    await_compression_everywhere(cluster)
    for n in cluster.ids():
        assert bytes_in(cluster.data(n), "state/*.blob") > LARGE
        assert not files(cluster.data(n), "bulk/*")

    flip_in_mail(cluster.data(2), "state/*.blob", mails[-1])  # The conversion meets it first.
    cluster.ops("finalize")
    wait_until(lambda: all(CONVERTED in cluster.log(n) for n in cluster.ids()),
               LIMIT_SECONDS, 0.5)
    assert all(bytes_in(cluster.data(n), "state/*.blob") < LARGE for n in cluster.ids())
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.slow
def test_a_snapshot_goes_into_compressed_files(make_cluster):
    cluster = make_cluster(2, partitions=2, env=NEVER)
    account, mails = fill(cluster, 6)
    erase(cluster.admin(1), cluster.account().name)  # which truncates the logs
    cluster.add()
    cluster.wait_healthy()
    assert 0 < bytes_in(cluster.data(3), "bulk/*.zst") < len(mails) * LARGE / 2
    assert bytes_in(cluster.data(3), "state/*.blob") < LARGE
    assert_repaired(cluster, [(account, mails)])


def fill_groups(cluster, count):
    """Returns the names of new accounts, and their mail."""
    accounts = {account.name: account for account in (cluster.account() for _ in range(count))}
    return list(accounts), Accounts(accounts, lambda name: cluster.connect(1, accounts[name]))


@pytest.mark.ci
def test_the_files_of_a_snapshot_have_groups(make_cluster):
    """The last two accounts are in the groups of the first two. The first is erased before the
    snapshot."""
    cluster = make_cluster(2, partitions=1, env=NEVER)
    first = cluster.account()
    (leaver, peer), a = fill_groups(cluster, 2)
    for _ in range(GROUPS - 3):
        cluster.account()
    (mate, _), b = fill_groups(cluster, 2)
    shared = marker()
    with Lmtp(cluster.host(1), cluster.port(1, "lmtp")) as lmtp:
        lmtp.lhlo()
        lmtp.deliver([peer, leaver], a.mail(shared))
    erase(cluster.admin(1), first.name)  # which truncates the logs
    cluster.add()
    cluster.wait_healthy()
    data = cluster.data(3)
    before = b.files(data, mate)
    assert files_with(data, shared) and a.files(data, leaver)
    b.expunge_one(mate)
    with a.connect(peer) as c:
        expunge(c, "*")
    erase(cluster.admin(1), leaver)
    assert a.traces(data, leaver) == {} and not files_with(data, shared)
    assert b.files(data, mate) == before
    a.assert_intact(peer)


@pytest.mark.slow
def test_files_have_groups_only_after_finalize(make_cluster):
    cluster = make_cluster(partitions=1, env={**SOON, "TIDEMARK_PROTOCOL": "11"})
    del cluster.env["TIDEMARK_PROTOCOL"]
    for n in cluster.ids():
        cluster.restart(n)
        cluster.wait_healthy()
    for has_groups in False, True:
        if has_groups:
            cluster.ops("finalize")
        names, a = fill_groups(cluster, 2)
        await_compression_everywhere(cluster)
        for n in cluster.ids():
            assert set.isdisjoint(*a.files(cluster.data(n), *names)) == has_groups
            with open(os.path.join(cluster.data(n), "node")) as f:
                assert ("protocol 12" in f.read()) == has_groups


@pytest.mark.slow
def test_a_node_is_filled_with_automatic_bandwidth_under_load(make_cluster):
    cluster = make_cluster(2, partitions=2, options=["snapshot-bandwidth: auto"])
    account, mails = fill(cluster, 200)
    erase(cluster.admin(1), cluster.account().name)  # which truncates the logs
    with Load(cluster, 2, 1) as load:
        load.await_progress()
        cluster.add()
        cluster.wait_healthy()
        load.await_progress()
    assert "snapshot received" in cluster.log(3)
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.slow
def test_nodes_that_are_85_percent_full_repair_each_kind_of_file(make_cluster):
    """All nodes have damage, in other messages. The copy of state/ leaves less than 12 % free."""
    cluster = mounted(make_cluster, partitions=2, small_disks=(1, 2, 3), disk_bytes=DISK_BYTES,
                      env={**SOON, "TIDEMARK_BULK_FILE_BYTES": str(2 << 20)})
    rng, account, mails = random.Random(1), cluster.account(), []

    def settled_free_share():
        """The sweeper waits until enough is due. The nodes' indexes differ by 5 % of a disk."""
        wait_until(lambda: all(bytes_in(cluster.data(n), "bulk/*.bulk") < DISK_BYTES / 64
                               for n in cluster.ids()), LIMIT_SECONDS, 0.5)
        return min(shutil.disk_usage(cluster.data(n)).free for n in cluster.ids()) / DISK_BYTES
    with cluster.connect(1, account) as c:
        while (share := settled_free_share()) > 0.15:
            for _ in range(1 + int((share - 0.15) * DISK_BYTES * 0.4 / LARGE)):
                new = [random_mail(rng, LARGE), random_mail(rng, LARGE // 20)]
                append_all(c, new)
                mails += new
    for i, n in enumerate(cluster.ids()):
        flip_in_mail(cluster.data(n), "bulk/*.zst", mails[2 * i])
        flip_in_mail(cluster.data(n), "state/*.blob", mails[2 * i + 1])
        flip_anywhere(random.Random(i), cluster.data(n), "state/*.sst")
    assert all(node["found"] > 0 for node in scrub(cluster.admin(1), "--now")[1])
    mails.append(random_mail(rng, LARGE))
    leader = cluster.owner(account.name)
    append_all(cluster.connect(1, account), mails[-1:])
    flip_in_mail(cluster.data(leader), "bulk/*", mails[-1])  # usually still in a landing file
    for n, kind in zip(cluster.ids(), ("log/*.log", "words/*.sst", "state/MANIFEST-*")):
        assert files(cluster.data(n), kind)
        flip_anywhere(rng, cluster.data(n), kind)
    assert_repaired(cluster, [(account, mails)])
